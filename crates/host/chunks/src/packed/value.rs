//! Compact encoding of values. It is only used in memory, so the format may change freely.

use althing_protocol::Hash;
use std::sync::Arc;
use uuid::Uuid;

/// A value of a [`PackedMap`](super::PackedMap).
pub trait Packed: Sized {
    /// Appends the value to `out`.
    fn pack(&self, out: &mut Vec<u8>);

    /// Decodes a value and advances `bytes`. Returns `None` only for input not produced by `pack`.
    fn unpack(bytes: &mut &[u8]) -> Option<Self>;
}

/// Packs a struct as the sequence of its fields.
#[macro_export]
macro_rules! packed_fields {
    ($name:ident { $($field:ident),+ $(,)? }) => {
        impl $crate::packed::Packed for $name {
            fn pack(&self, out: &mut Vec<u8>) {
                $($crate::packed::Packed::pack(&self.$field, out);)+
            }

            fn unpack(bytes: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::packed::Packed::unpack(bytes)?),+ })
            }
        }
    };
}

impl Packed for () {
    fn pack(&self, _: &mut Vec<u8>) {}

    fn unpack(_: &mut &[u8]) -> Option<Self> {
        Some(())
    }
}

/// A varint: seven bits per byte, lowest first. The high bit marks a continuation.
impl Packed for u64 {
    fn pack(&self, out: &mut Vec<u8>) {
        let mut rest = *self;
        while rest >= 0x80 {
            out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        out.push(rest as u8);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        let mut number = 0;
        let mut shift = 0;
        while let [byte, rest @ ..] = *bytes {
            *bytes = rest;
            number |= Self::from(byte & 0x7f) << shift;
            if *byte < 0x80 {
                return Some(number);
            }
            shift += 7;
        }
        None
    }
}

impl Packed for u32 {
    fn pack(&self, out: &mut Vec<u8>) {
        u64::from(*self).pack(out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        u64::unpack(bytes)?.try_into().ok()
    }
}

impl Packed for bool {
    fn pack(&self, out: &mut Vec<u8>) {
        out.push((*self).into());
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Some(*bytes.split_off_first()? == 1)
    }
}

impl<T: Packed> Packed for Option<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        self.is_some().pack(out);
        if let Some(value) = self {
            value.pack(out);
        }
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        if bool::unpack(bytes)? { T::unpack(bytes).map(Some) } else { Some(None) }
    }
}

impl<T: Packed> Packed for Vec<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        (self.len() as u64).pack(out);
        self.iter().for_each(|item| item.pack(out));
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        (0..u64::unpack(bytes)?).map(|_| T::unpack(bytes)).collect()
    }
}

impl Packed for Uuid {
    fn pack(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.as_bytes());
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        unpack_array(bytes).map(Self::from_bytes)
    }
}

impl Packed for Hash {
    fn pack(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        unpack_array(bytes).map(Self)
    }
}

impl Packed for String {
    fn pack(&self, out: &mut Vec<u8>) {
        pack_slice(self.as_bytes(), out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        str::from_utf8(unpack_slice(bytes)?).ok().map(Self::from)
    }
}

impl Packed for Arc<str> {
    fn pack(&self, out: &mut Vec<u8>) {
        pack_slice(self.as_bytes(), out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        str::from_utf8(unpack_slice(bytes)?).ok().map(Self::from)
    }
}

fn unpack_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

pub(super) fn pack_slice(slice: &[u8], out: &mut Vec<u8>) {
    (slice.len() as u64).pack(out);
    out.extend_from_slice(slice);
}

pub(super) fn unpack_slice<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u64::unpack(bytes)? as usize;
    bytes.split_off(..length)
}
