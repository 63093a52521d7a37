//! Decides which versions of an application work together. Nodes tell each other their versions in the handshake.

use core::{fmt, str::FromStr};

use thiserror::Error;

use crate::cursor::{DecodeError, Full, Reader, Writer};

/// A version of an application: up to three numbers, compared in order. Missing numbers are zero.
///
/// ```
/// use hobnob_wire::AppVersion;
///
/// let version: AppVersion = "1.4.2-rc1".parse().expect("numbers at the front");
/// assert_eq!(version, AppVersion([1, 4, 2]));
/// assert!(version < "2".parse().expect("a number"));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppVersion(pub [u32; 3]);

/// The text is neither a version nor a range of versions. A version has one to three numbers below 2^32 with points
/// between them, and may be followed by a `-` or `+` and further text, which is ignored. A range has two versions with
/// `..` between them, the first one below the second. Either may be left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("no version, such as 1.4.2, and no range of versions, such as 1.2..2")]
pub struct NoAppVersion;

/// A range of versions. It includes its beginning, but not its end.
///
/// ```
/// use hobnob_wire::AppVersions;
///
/// let versions: AppVersions = "1.2..2".parse().expect("a range");
/// assert!(versions.contains("1.9.7".parse().expect("a version")));
/// assert!(!versions.contains("2.0.0".parse().expect("a version")));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct AppVersions {
    from: Option<AppVersion>,
    until: Option<AppVersion>,
}

/// What a node declares about its application: its own version, and the versions that it works with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct AppRelease {
    /// The version of the node. `None` if it has none, or one that is not an [`AppVersion`].
    pub version: Option<AppVersion>,
    /// The versions that the node works with. `None` if it works with all, even with nodes without a version.
    pub compatible_with: Option<AppVersions>,
}

impl AppVersion {
    const BYTES: usize = 12;

    fn encode(self, w: &mut Writer<'_>) -> Result<(), Full> {
        self.0.iter().try_for_each(|number| w.u32(*number))
    }

    fn decode(r: &mut Reader<'_>, field: &'static str) -> Result<Self, DecodeError> {
        Ok(Self([r.u32(field)?, r.u32(field)?, r.u32(field)?]))
    }
}

impl FromStr for AppVersion {
    type Err = NoAppVersion;

    fn from_str(text: &str) -> Result<Self, NoAppVersion> {
        let numbers = text.split(['-', '+']).next().unwrap_or_default();
        let mut version = Self::default();
        for (place, part) in numbers.split('.').enumerate() {
            let number = version.0.get_mut(place).ok_or(NoAppVersion)?;
            let digits = part.bytes().all(|byte| byte.is_ascii_digit());
            let parsed = part.parse().ok().filter(|_| digits);
            *number = parsed.ok_or(NoAppVersion)?;
        }
        Ok(version)
    }
}

impl fmt::Display for AppVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

impl AppVersions {
    /// Returns the range from `from` on, up to but without `until`. `None` means no bound. Returns `None` if the range
    /// would be empty.
    pub fn new(from: Option<AppVersion>, until: Option<AppVersion>) -> Option<Self> {
        let least = from.unwrap_or_default();
        let is_empty = until.is_some_and(|until| until <= least);
        (!is_empty).then_some(Self { from, until })
    }

    /// Returns whether a version is in the range.
    pub fn contains(self, version: AppVersion) -> bool {
        self.from.is_none_or(|from| from <= version)
            && self.until.is_none_or(|until| version < until)
    }
}

impl FromStr for AppVersions {
    type Err = NoAppVersion;

    fn from_str(text: &str) -> Result<Self, NoAppVersion> {
        let (from, until) = text.split_once("..").ok_or(NoAppVersion)?;
        let bound = |text: &str| match text.trim() {
            "" => Ok(None),
            text => text.parse().map(Some),
        };
        Self::new(bound(from)?, bound(until)?).ok_or(NoAppVersion)
    }
}

impl fmt::Display for AppVersions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = |f: &mut fmt::Formatter<'_>, bound: Option<AppVersion>| {
            bound.map_or(Ok(()), |version| version.fmt(f))
        };
        bound(f, self.from)?;
        f.write_str("..")?;
        bound(f, self.until)
    }
}

const HAS_VERSION: u8 = 1;
const HAS_RANGE: u8 = 2;
const HAS_FROM: u8 = 4;
const HAS_UNTIL: u8 = 8;

impl AppRelease {
    /// Bytes on the wire.
    pub const BYTES: usize = 1 + 3 * AppVersion::BYTES;

    /// Returns whether the two nodes may talk to each other: neither declares that it does not work with the other. A
    /// node without a version is in no range.
    pub fn is_compatible_with(self, other: Self) -> bool {
        self.accepts(other) && other.accepts(self)
    }

    fn accepts(self, other: Self) -> bool {
        self.compatible_with.is_none_or(|versions| {
            other
                .version
                .is_some_and(|version| versions.contains(version))
        })
    }

    pub(crate) fn encode(self, w: &mut Writer<'_>) -> Result<(), Full> {
        let range = self.compatible_with.unwrap_or_default();
        let parts = [
            (HAS_VERSION, self.version),
            (HAS_FROM, range.from),
            (HAS_UNTIL, range.until),
        ];
        let has = |flag: u8, is_there: bool| if is_there { flag } else { 0 };
        let flags = parts.iter().map(|(flag, part)| has(*flag, part.is_some()));
        w.u8(flags.sum::<u8>() + has(HAS_RANGE, self.compatible_with.is_some()))?;
        for (_, part) in parts {
            part.unwrap_or_default().encode(w)?;
        }
        Ok(())
    }

    pub(crate) fn decode(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let field = "application release";
        let invalid = DecodeError::Invalid { field };
        let flags = r.u8(field)?;
        let has_range = flags & HAS_RANGE != 0;
        let bounds = HAS_FROM | HAS_UNTIL;
        if flags > HAS_VERSION | HAS_RANGE | bounds || !has_range && flags & bounds != 0 {
            return Err(invalid);
        }
        let mut part = |flag: u8| {
            let version = AppVersion::decode(r, field)?;
            match flags & flag != 0 {
                true => Ok(Some(version)),
                false if version == AppVersion::default() => Ok(None),
                false => Err(invalid),
            }
        };
        let (version, from, until) = (part(HAS_VERSION)?, part(HAS_FROM)?, part(HAS_UNTIL)?);
        let range = AppVersions::new(from, until).ok_or(invalid)?;
        Ok(Self {
            version,
            compatible_with: has_range.then_some(range),
        })
    }
}
