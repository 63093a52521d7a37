//! The parts of a value, while a serde type reads it.

use alloc::string::String;
use alloc::vec::Vec;
use core::iter::Enumerate;
use core::slice;

use serde::de::value::BorrowedStrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::{Exporter, Result};
use crate::path::{Located, Step};
use crate::{ConvertError, Map, Value};

/// The items of a list. The exporter is that of the inside of the list.
pub(super) struct Items<'de>(
    pub(super) Exporter<'de>,
    pub(super) Enumerate<slice::Iter<'de, Value>>,
);

impl Items<'_> {
    /// Returns an error if the type left items over: a list of three cannot be read as a pair.
    pub(super) fn end(&self, len: usize) -> Result<()> {
        match self.1.len() {
            0 => Ok(()),
            left => {
                let wanted = len - left;
                let reason = alloc::format!("the list has {len} items, not {wanted}");
                Err(ConvertError::custom(reason))
            }
        }
    }
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = ConvertError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        match self.1.next() {
            Some((index, item)) => self.0.give(item, Step::Item(index), seed).map(Some),
            None => Ok(None),
        }
    }
}

/// The names and values of a map or a capsule.
pub(super) struct Entries<'de> {
    inside: Exporter<'de>,
    entries: slice::Iter<'de, (String, Value)>,
    /// The entry whose name was read, but not its value.
    current: Option<&'de (String, Value)>,
}

impl<'de> Entries<'de> {
    pub(super) fn new(container: Exporter<'de>, map: &'de Map) -> Result<Entries<'de>> {
        Ok(Entries {
            inside: container.in_container()?,
            entries: map.entries.iter(),
            current: None,
        })
    }
}

impl<'de> MapAccess<'de> for Entries<'de> {
    type Error = ConvertError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>> {
        self.current = self.entries.next();
        let Some((name, _)) = self.current else {
            return Ok(None);
        };
        let key = seed.deserialize(Name(name)).map(Some);
        key.map_err(|error| error.inside(Step::Name(name)))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value> {
        let Some((name, value)) = self.current else {
            return Err(ConvertError::custom(
                "a value was asked for before its name",
            ));
        };
        self.inside.give(value, Step::Name(name), seed)
    }
}

/// A name, which can be read as any type that the keys of a map may have.
struct Name<'de>(&'de str);

macro_rules! parsed {
    ($($method:ident $visit:ident $key:ty, $wanted:literal;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            let wrong = |_| ConvertError::custom(concat!("the name is not ", $wanted));
            visitor.$visit(self.0.parse::<$key>().map_err(wrong)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for Name<'de> {
    type Error = ConvertError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_borrowed_str(self.0)
    }

    parsed! {
        deserialize_bool visit_bool bool, "a bool";
        deserialize_i8 visit_i8 i8, "an i8";
        deserialize_i16 visit_i16 i16, "an i16";
        deserialize_i32 visit_i32 i32, "an i32";
        deserialize_i64 visit_i64 i64, "an i64";
        deserialize_i128 visit_i128 i128, "an i128";
        deserialize_u8 visit_u8 u8, "a u8";
        deserialize_u16 visit_u16 u16, "a u16";
        deserialize_u32 visit_u32 u32, "a u32";
        deserialize_u64 visit_u64 u64, "a u64";
        deserialize_u128 visit_u128 u128, "a u128";
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_enum(BorrowedStrDeserializer::new(self.0))
    }

    forward_to_deserialize_any! {
        f32 f64 char str string bytes byte_buf option unit unit_struct seq tuple tuple_struct map
        struct identifier ignored_any
    }
}

/// A packing, in the way a binary format returns it.
pub(super) struct Packing(pub(super) Vec<u8>);

impl<'de> Deserializer<'de> for Packing {
    type Error = ConvertError;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_byte_buf(self.0)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option
        unit unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}
