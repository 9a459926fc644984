//! The encoding of messages and records: little-endian numbers of fixed width, one tag byte for each choice.
//!
//! ```
//! use depfast::NodeId;
//! use depfast::wire::{Wire, fields};
//!
//! #[derive(Debug, PartialEq)]
//! struct Vote {
//!     term: u64,
//!     candidate: Option<NodeId>,
//! }
//! fields!(Vote: term, candidate);
//!
//! let vote = Vote { term: 7, candidate: Some(NodeId(2)) };
//! assert_eq!(vote.encode()[..], [7, 0, 0, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0]);
//! assert_eq!(Vote::decode(vote.encode()), Some(vote));
//! ```

#[cfg(feature = "serde")]
mod bounded;
#[cfg(feature = "serde")]
mod serde;

use bytes::{Buf, BufMut, Bytes, BytesMut};

#[cfg(feature = "serde")]
pub use self::serde::Serde;
use crate::id::NodeId;

/// A type with a binary encoding for messages and storage.
pub trait Wire: Sized {
    /// Appends the encoding of this value to `out`.
    fn put(&self, out: &mut BytesMut);

    /// Decodes a value from the front of `from` and consumes its bytes. Returns `None` if they are invalid.
    fn take(from: &mut Bytes) -> Option<Self>;

    /// Encodes this value into a new buffer.
    fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(64);
        self.put(&mut out);
        out.freeze()
    }

    /// Decodes a whole message. Returns `None` if it is invalid or has trailing bytes.
    fn decode(mut bytes: Bytes) -> Option<Self> {
        Self::take(&mut bytes).filter(|_| bytes.is_empty())
    }
}

/// Implements [`Wire`](crate::wire::Wire) for a structure: the bytes of its fields, in the order in which they are named.
#[doc(hidden)]
#[macro_export]
macro_rules! wire_fields {
    ($type:ident: $($field:tt),*) => {
        impl $crate::wire::Wire for $type {
            fn put(&self, out: &mut ::bytes::BytesMut) {
                $($crate::wire::Wire::put(&self.$field, out);)*
            }

            fn take(from: &mut ::bytes::Bytes) -> Option<Self> {
                Some(Self { $($field: $crate::wire::Wire::take(from)?),* })
            }
        }
    };
}
#[doc(inline)]
pub use wire_fields as fields;

macro_rules! tuple {
    ($($name:ident $place:tt),*) => {
        impl<$($name: Wire),*> Wire for ($($name),*) {
            fn put(&self, out: &mut BytesMut) {
                $(self.$place.put(out);)*
            }

            fn take(from: &mut Bytes) -> Option<Self> {
                Some(($($name::take(from)?),*))
            }
        }
    };
}

tuple!(A 0, B 1);
tuple!(A 0, B 1, C 2);
tuple!(A 0, B 1, C 2, D 3);
fields!(NodeId: 0);

impl Wire for () {
    fn put(&self, _out: &mut BytesMut) {}

    fn take(_from: &mut Bytes) -> Option<Self> {
        Some(())
    }
}

impl Wire for u64 {
    fn put(&self, out: &mut BytesMut) {
        out.put_u64_le(*self);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        from.try_get_u64_le().ok()
    }
}

impl Wire for u32 {
    fn put(&self, out: &mut BytesMut) {
        out.put_u32_le(*self);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        from.try_get_u32_le().ok()
    }
}

impl Wire for bool {
    fn put(&self, out: &mut BytesMut) {
        out.put_u8((*self).into());
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        match from.try_get_u8().ok()? {
            0 => Some(false),
            1 => Some(true),
            _ => None,
        }
    }
}

impl Wire for Bytes {
    fn put(&self, out: &mut BytesMut) {
        let length = u32::try_from(self.len()).expect("messages are bounded far below 4 GiB");
        length.put(out);
        out.put_slice(self);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let length = u32::take(from)? as usize;
        (length <= from.len()).then(|| from.split_to(length))
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut BytesMut) {
        self.is_some().put(out);
        if let Some(value) = self {
            value.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        if bool::take(from)? {
            T::take(from).map(Some)
        } else {
            Some(None)
        }
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut BytesMut) {
        let count = u32::try_from(self.len()).expect("lists are bounded");
        count.put(out);
        for item in self {
            item.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let count = u32::take(from)?;
        (0..count).map(|_| T::take(from)).collect()
    }
}

/// Success begins with a zero, so an error must begin with another byte.
impl<T: Wire, E: Wire> Wire for Result<T, E> {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Ok(value) => {
                out.put_u8(0);
                value.put(out);
            }
            Err(error) => error.put(out),
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        if from.first() == Some(&0) {
            from.advance(1);
            T::take(from).map(Ok)
        } else {
            E::take(from).map(Err)
        }
    }
}
