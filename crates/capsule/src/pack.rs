//! Writing the packed format.

use alloc::vec::Vec;

use crate::format::{Depth, FORMAT_VERSION, MAX_PACKED_LEN};
use crate::path::{Located, Step};
use crate::{ConvertError, Kind, Map, Value};

type Result<T = ()> = core::result::Result<T, ConvertError>;

/// Packs a capsule, which is given as its map. With a kind, the packing can be used wherever a packed [`Value`] can.
pub(crate) fn pack(kind: Option<Kind>, map: &Map) -> Result<Vec<u8>> {
    finish(|out| {
        out.extend(kind.map(|kind| kind as u8));
        map.write(Depth::ROOT, out)
    })
}

/// Packs a single value.
pub(crate) fn pack_value(value: &Value) -> Result<Vec<u8>> {
    finish(|out| value.write(Depth::ROOT, out))
}

fn finish(write: impl FnOnce(&mut Vec<u8>) -> Result) -> Result<Vec<u8>> {
    let mut packed = Vec::from([FORMAT_VERSION]);
    write(&mut packed)?;
    let len = packed.len();
    if len > MAX_PACKED_LEN {
        let reason = alloc::format!("takes {len} bytes when packed, more than {MAX_PACKED_LEN}");
        return Err(ConvertError::new(reason));
    }
    packed.shrink_to_fit();
    Ok(packed)
}

impl Map {
    /// Writes the entries, without the tag that distinguishes a map from a capsule.
    fn write(&self, depth: Depth, out: &mut Vec<u8>) -> Result {
        let depth = depth.in_container()?;
        write_varint(self.len() as u64, out);
        for (name, value) in self {
            write_bytes(name.as_bytes(), out);
            let written = value.write(depth, out);
            written.map_err(|error| error.inside(Step::Name(name)))?;
        }
        Ok(())
    }
}

impl Value {
    fn write(&self, depth: Depth, out: &mut Vec<u8>) -> Result {
        out.push(self.kind() as u8);
        match self {
            Value::Bool(value) => out.push(u8::from(*value)),
            Value::I8(value) => out.push(value.cast_unsigned()),
            Value::I16(value) => write_varint(zigzag((*value).into()), out),
            Value::I32(value) => write_varint(zigzag((*value).into()), out),
            Value::I64(value) => write_varint(zigzag(*value), out),
            Value::U8(value) => out.push(*value),
            Value::U16(value) => write_varint((*value).into(), out),
            Value::U32(value) => write_varint((*value).into(), out),
            Value::U64(value) => write_varint(*value, out),
            Value::F32(value) => out.extend(value.to_le_bytes()),
            Value::F64(value) => out.extend(value.to_le_bytes()),
            Value::String(text) => write_bytes(text.as_bytes(), out),
            Value::Bytes(bytes) => write_bytes(bytes, out),
            Value::List(items) => {
                let depth = depth.in_container()?;
                write_varint(items.len() as u64, out);
                for (index, item) in items.iter().enumerate() {
                    let written = item.write(depth, out);
                    written.map_err(|error| error.inside(Step::Item(index)))?;
                }
            }
            Value::Map(map) => map.write(depth, out)?,
            Value::Capsule(capsule) => capsule.write(depth, out)?,
        }
        Ok(())
    }
}

fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    write_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

fn write_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.push(value.to_le_bytes()[0]);
}

/// Returns the zigzag form of a signed integer.
fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}
