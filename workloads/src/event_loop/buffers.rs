/// The send and receive buffers of a connection.
#[derive(Debug, Default)]
pub(crate) struct Buffers {
    /// The encoded requests. The bytes before `written` have been sent.
    out: Vec<u8>,
    written: usize,
    /// The start of a reply whose end has not arrived.
    partial: Vec<u8>,
}

impl Buffers {
    /// Returns the buffer into which requests are encoded.
    pub(crate) fn out(&mut self) -> &mut Vec<u8> {
        &mut self.out
    }

    /// Returns the bytes that have not been written yet.
    pub(crate) fn unwritten(&self) -> &[u8] {
        &self.out[self.written..]
    }

    /// Marks `count` more bytes as written.
    pub(crate) fn wrote(&mut self, count: usize) {
        self.written += count;
        if self.written == self.out.len() {
            self.out.clear();
            self.written = 0;
        }
    }

    /// Empties the buffers for a new connection.
    pub(crate) fn clear(&mut self) {
        self.out.clear();
        self.written = 0;
        self.partial.clear();
    }

    /// Passes the received bytes to `parse`, which returns the length of the first reply, or `None` if it is incomplete. Repeats
    /// this for every reply, and returns the number of bytes that remain buffered.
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
