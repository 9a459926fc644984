//! The Redis serialization protocol, for servers (RESP2, and RESP3 as far as replies need it) and clients (RESP2).
//!
//! A server reads requests with a [`RequestParser`] and appends replies with the functions of [`encode`]; a client
//! appends requests with [`encode::command`] and reads replies with [`parse_reply`], or with [`scan_reply`] when it
//! only needs to know where the reply ends and whether it is an error. Nothing here does input or output: a parser
//! takes bytes that were already read, and returns `None` if they are incomplete or [`Malformed`] if they are invalid.
//!
//! ```
//! use depbench_resp::{Limits, RequestParser, encode};
//!
//! let mut parser = RequestParser::new(Limits::default());
//! let received = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPI";
//! let mut out = Vec::new();
//! let request = parser.next(received).unwrap().expect("the first request is complete");
//! if request.is("get") {
//!     encode::bulk(&mut out, request.arg(1));
//! }
//! let rest = &received[request.length()..];
//! assert!(parser.next(rest).unwrap().is_none(), "the second one is not all there yet");
//! assert_eq!(out, b"$1\r\nk\r\n");
//! ```

pub mod encode;
mod info;
mod line;
mod malformed;
mod protocol;
mod reply;
mod request;
mod slot;

pub use info::info_field;
pub use malformed::Malformed;
pub use protocol::RespVersion;
pub use reply::{ErrorReply, Reply, Scanned, parse_reply, scan_reply};
pub use request::{KeptRequest, Limits, Request, RequestParser};
pub use slot::{SLOTS, slot};
