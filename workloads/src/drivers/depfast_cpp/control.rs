//! The control RPC of the artifact's client. Numbers are little-endian, except for counts, which have a variable-length encoding.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use records::OpKind;

use super::START_TIMEOUT;
use crate::exchange::{Blocking, Exchange, invalid, length_at, set_length};

/// The type of the transactions that write.
const WRITE: u32 = 100;

/// The numbers of the procedures in one build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Procedures {
    ready: u32,
    start: u32,
    response: u32,
}

impl Procedures {
    pub(super) fn read(header: &Path) -> Result<Procedures, String> {
        let text = std::fs::read_to_string(header).map_err(|error| error.to_string());
        let found = text.and_then(|text| Procedures::parse(&text));
        found.map_err(|reason| {
            format!(
                "{}: {reason}; `path` must be the checkout in which the artifact was built",
                header.display()
            )
        })
    }

    fn parse(header: &str) -> Result<Procedures, String> {
        let number = |name: &str| {
            let digits = header
                .lines()
                .find_map(|line| line.trim().strip_prefix(name)?.strip_prefix(" = 0x"));
            let number = digits
                .and_then(|digits| u32::from_str_radix(digits.trim_end_matches(','), 16).ok());
            number.ok_or_else(|| format!("it has no number for {name}"))
        };
        Ok(Procedures {
            ready: number("CLIENT_READY_BLOCK")?,
            start: number("CLIENT_START")?,
            response: number("CLIENT_RESPONSE")?,
        })
    }
}

/// The requests of one kind that have ended since the client was last asked.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EndedRequests {
    pub(super) op: OpKind,
    /// The latencies of the successful requests.
    pub(super) latencies: Vec<Duration>,
    pub(super) failed: u32,
}

/// A connection to the client.
pub(super) struct ControlConnection {
    exchange: Exchange,
    blocking: Blocking,
    procedures: Procedures,
    /// Reads and writes that have failed so far.
    failed: [u32; 2],
}

impl ControlConnection {
    pub(super) fn connect(
        address: SocketAddr,
        procedures: Procedures,
    ) -> io::Result<ControlConnection> {
        let blocking = Blocking::new()?;
        let exchange = blocking.within(START_TIMEOUT, Exchange::connect(address.into()))?;
        Ok(ControlConnection {
            exchange,
            blocking,
            procedures,
            failed: [0; 2],
        })
    }

    /// Waits until the client has connected to all servers, and then starts its load.
    pub(super) fn start(&mut self) -> io::Result<()> {
        self.call(self.procedures.ready, &[])?;
        self.call(self.procedures.start, &[]).map(drop)
    }

    pub(super) fn progress(&mut self) -> io::Result<Vec<EndedRequests>> {
        // The argument is a dependency, which consists of a name and a number.
        let reply = self.call(self.procedures.response, b"\x03dep\0\0\0\0\0\0\0\0")?;
        read_progress(&reply, &mut self.failed)
            .ok_or_else(|| invalid("its statistics cannot be read"))
    }

    fn call(&mut self, procedure: u32, arguments: &[u8]) -> io::Result<Vec<u8>> {
        // The header holds a length and the call number, which is always 1.
        let mut request = [&[0, 0, 0, 0, 1][..], &procedure.to_le_bytes(), arguments].concat();
        set_length(&mut request, 0, 4);
        let parse =
            |bytes: &[u8]| match length_at(bytes, 0)?.and_then(|length| bytes.get(4..4 + length)) {
                None => Ok(None),
                Some([1, 0, result @ ..]) => Ok(Some((result.to_vec(), 6 + result.len()))),
                Some(_) => Err(invalid(
                    "it does not know the call: rcc_rpc.h is of another build",
                )),
            };
        self.blocking
            .within(START_TIMEOUT, self.exchange.ask(&request, parse))
    }
}

fn read_progress(mut rest: &[u8], failed_before: &mut [u32; 2]) -> Option<Vec<EndedRequests>> {
    let rest = &mut rest;
    let mut all = Vec::new();
    for _ in 0..count(rest)? {
        let numbers: &[[u8; 4]; 6] = items(rest, 6)?.first_chunk()?;
        let [kind, _started, ended, _tries, committed, _exhausted] =
            numbers.map(u32::from_le_bytes);
        // The fourth of the five lists holds the latencies of all successful requests.
        let [_, _, _, millis, _] = [
            list(rest)?,
            list(rest)?,
            list(rest)?,
            list(rest)?,
            list(rest)?,
        ];
        let _tries = list::<4>(rest)?;
        // The artifact uses the wall clock, which may jump backwards.
        let latency = |ms: &[u8; 8]| {
            Duration::try_from_secs_f64(f64::from_le_bytes(*ms) / 1e3).unwrap_or_default()
        };
        let failed = ended.wrapping_sub(committed);
        let before = std::mem::replace(&mut failed_before[usize::from(kind == WRITE)], failed);
        all.push(EndedRequests {
            op: if kind == WRITE {
                OpKind::Write
            } else {
                OpKind::Read
            },
            latencies: millis.iter().map(latency).collect(),
            failed: failed.saturating_sub(before),
        });
    }
    Some(all)
}

/// Parses a big-endian count whose first byte has a leading one bit for each additional byte.
fn count(rest: &mut &[u8]) -> Option<usize> {
    let first = *rest.split_off_first()?;
    let further = Some(first.leading_ones() as usize).filter(|further| *further < 4)?;
    let bytes = rest.split_off(..further)?.iter();
    Some(
        bytes.fold(usize::from(first & (0x7f >> further)), |sum, byte| {
            (sum << 8) | usize::from(*byte)
        }),
    )
}

fn list<'b, const SIZE: usize>(rest: &mut &'b [u8]) -> Option<&'b [[u8; SIZE]]> {
    let count = count(rest)?;
    items(rest, count)
}

fn items<'b, const SIZE: usize>(rest: &mut &'b [u8], count: usize) -> Option<&'b [[u8; SIZE]]> {
    Some(rest.split_off(..count * SIZE)?.as_chunks().0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipelined::testing::damaged;

    #[test]
    fn numbers_of_procedures_are_found_by_their_whole_name() {
        let header = "CLIENT_READY = 0x1,\n  CLIENT_READY_BLOCK = 0x2a,\n CLIENT_START = 0x3,\r\nCLIENT_RESPONSE = 0x4,";
        assert_eq!(
            Procedures::parse(header),
            Ok(Procedures {
                ready: 42,
                start: 3,
                response: 4
            })
        );
        assert!(
            Procedures::parse("")
                .unwrap_err()
                .contains("CLIENT_READY_BLOCK")
        );
    }

    #[test]
    fn statistics_have_latencies_and_new_failures() {
        let mut reply = vec![1];
        reply.extend(
            [WRITE, 310, 305, 305, 300, 0]
                .into_iter()
                .flat_map(u32::to_le_bytes),
        );
        reply.extend([0, 0, 0, 0x81, 0x2c]);
        reply.extend(2.5f64.to_le_bytes().repeat(300));
        reply.extend([0, 0]);
        let expected = EndedRequests {
            op: OpKind::Write,
            latencies: vec![Duration::from_micros(2500); 300],
            failed: 2,
        };
        assert_eq!(read_progress(&reply, &mut [0, 3]), Some(vec![expected]));
        for cut in 0..reply.len() {
            assert_eq!(read_progress(&reply[..cut], &mut [0; 2]), None);
        }
        for damaged in damaged(&reply) {
            let _must_not_panic = read_progress(&damaged, &mut [0; 2]);
        }
    }
}
