/// The bytes between the socket of a connection and its protocol.
#[derive(Debug, Default)]
pub(crate) struct Buffers {
    /// Encoded requests; those before `written` are gone.
    out: Vec<u8>,
    written: usize,
    /// The start of a reply whose end has not arrived.
    partial: Vec<u8>,
}

impl Buffers {
    /// Where requests are encoded to.
    pub(crate) fn out(&mut self) -> &mut Vec<u8> {
        &mut self.out
    }

    /// What is to be written next.
    pub(crate) fn unwritten(&self) -> &[u8] {
        &self.out[self.written..]
    }

    /// Notes that `count` bytes of it were written.
    pub(crate) fn wrote(&mut self, count: usize) {
        self.written += count;
        if self.written == self.out.len() {
            self.out.clear();
            self.written = 0;
        }
    }

    /// Forgets everything, for a new connection.
    pub(crate) fn clear(&mut self) {
        self.out.clear();
        self.written = 0;
        self.partial.clear();
    }

    /// Has `parse` read `bytes`, reply by reply: it gives the length of the one at the front, or `None` when that is not
    /// complete. Gives how many bytes remain for later.
    pub(crate) fn receive<E>(
        &mut self,
        bytes: &[u8],
        mut parse: impl FnMut(&[u8]) -> Result<Option<usize>, E>,
    ) -> Result<usize, E> {
        let mut joined = std::mem::take(&mut self.partial);
        let mut rest = if joined.is_empty() {
            bytes
        } else {
            joined.extend_from_slice(bytes);
            &joined
        };
        while let Some(length) = parse(rest)? {
            rest = &rest[length..];
        }
        let left = rest.len();
        if joined.is_empty() {
            self.partial.extend_from_slice(&bytes[bytes.len() - left..]);
        } else {
            // A long reply must not be copied anew with each of its pieces.
            joined.drain(..joined.len() - left);
            self.partial = joined;
        }
        Ok(left)
    }
}
