//! Messages whose encoding is derived with serde.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Wire, bounded};

/// The first byte. It is not zero, so that the value can be the error of a `Result`.
const TAG: u8 = 1;

/// Gives a [`Wire`] encoding to a type that implements serde's traits. It needs the feature `serde`.
///
/// ```
/// use depfast::wire::{Serde, Wire};
///
/// #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
/// enum Command {
///     Add { key: String, amount: i64 },
///     Clear,
/// }
///
/// depfast::service! {
///     trait Ledger, stub LedgerStub {
///         1 => fn apply(term: u64, command: Serde<Command>) -> Serde<Result<i64, String>>;
///     }
/// }
///
/// let bytes = Serde(Command::Clear).encode();
/// assert_eq!(Serde::decode(bytes), Some(Serde(Command::Clear)));
/// ```
///
/// The encoding is the byte 1, a four-byte length, and the value in the format of [`postcard`]. That format has no names,
/// so both sides need the same fields and variants in the same order. It does not support serde's attributes `flatten`,
/// `tag`, `untagged` and `skip_serializing_if`.
///
/// Decoding returns `None` for malformed bytes. It also refuses a value that is nested more than 128 levels deep, or whose
/// lists and maps have over 65,536 more elements than it has bytes, which only empty types such as `()` allow.
///
/// # Panics
///
/// Encoding panics if the value cannot be serialized, as with a flattened field or a path that is not UTF-8.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Serde<T>(pub T);

impl<T: Serialize + DeserializeOwned> Wire for Serde<T> {
    fn put(&self, out: &mut BytesMut) {
        let body = postcard::to_extend(&self.0, Vec::new()).unwrap_or_else(|error| {
            let name = std::any::type_name::<T>();
            panic!("a value of type {name} cannot be encoded: {error}")
        });
        out.put_u8(TAG);
        Bytes::from(body).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        from.try_get_u8().ok().filter(|tag| *tag == TAG)?;
        bounded::decode(&<Bytes as Wire>::take(from)?).map(Self)
    }
}
