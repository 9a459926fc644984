use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use rand_distr::Zipf;
use records::OpKind;
use vocab::time::Monotonic;

use super::key_chooser::KeyChooser;
use super::values::{SAMPLED, write_value};
use crate::job::LoadJob;
use crate::key_prefix::{KEY_DIGITS, KeyPrefix};
use crate::spec::{ValueSizes, Workload};

/// What follows the key behind which an inserted one is sorted. The digits are replaced by the number of the inserted key.
const INSERTED_SUFFIX: &str = "-0000000000000";

/// Whether a request reads or writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
}

/// A request that a client sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LoadRequest {
    pub(crate) op: Access,
    /// The kind under which the request is counted. A read-modify-write is two requests, the second of which is counted.
    pub(crate) kind: OpKind,
    /// The number of the key.
    pub(crate) key: u64,
    /// For a write, a number that is unique within the trial and is embedded in the value.
    pub(crate) write: u64,
    /// The size of the value in bytes for a write, or the number of keys for a scan.
    pub(crate) size: u32,
    /// The number of failed attempts.
    pub(crate) failures: u8,
    /// Whether it is sent besides the load, and counts towards no result but the history.
    pub(crate) is_extra: bool,
}

impl LoadRequest {
    pub(crate) fn of(kind: OpKind, key: u64, write: u64) -> LoadRequest {
        let op = if kind == OpKind::Write {
            Access::Write
        } else {
            Access::Read
        };
        LoadRequest {
            op,
            kind,
            key,
            write,
            size: 0,
            failures: 0,
            is_extra: false,
        }
    }

    /// Returns the number of keys to read, if the request is a scan.
    pub(crate) fn scan(&self) -> Option<u32> {
        (self.kind == OpKind::Scan).then_some(self.size)
    }
}

/// A request that was sent and not answered yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InFlight {
    pub(crate) client: u32,
    pub(crate) request: LoadRequest,
    /// The time at which the request was due, from which its latency is measured.
    pub(crate) due: Monotonic,
    /// The time at which the request was first sent.
    pub(crate) sent: Monotonic,
}

/// Generates requests deterministically from a seed.
#[derive(Debug)]
pub(crate) struct Requests {
    random: Xoshiro256PlusPlus,
    keys: KeyChooser,
    shares: [f64; 4],
    /// The number of keys, from the first one on, that belong to another load.
    spared_keys: u64,
    /// For health checks, the kinds take turns, and this has the last turn and the number of kinds.
    turn: Option<(u32, u32)>,
    longest_scan: u32,
    /// The size of the smallest value, in bytes.
    smallest: u32,
    skewed_sizes: Option<Zipf<f64>>,
    next_write: u64,
    prefix: KeyPrefix,
    /// The key buffer, with room for the number of an inserted key that is sorted among the others.
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Requests {
    pub(crate) fn new(workload: &Workload, seed: u64) -> Requests {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let value = (0..workload.value.as_usize())
            .map(|_| random.random_range(b'!'..=b'~'))
            .collect();
        let smallest = workload.smallest_value().0;
        let is_skewed = matches!(workload.value_sizes, Some(ValueSizes::Zipfian { .. }));
        Requests {
            random,
            keys: KeyChooser::new(workload.keys),
            shares: workload.shares(),
            spared_keys: 0,
            turn: None,
            longest_scan: workload.scan.map_or(1, |scans| scans.longest.get()),
            smallest: smallest as u32,
            skewed_sizes: Zipf::new((workload.value.0 - smallest + 1) as f64, 0.99)
                .ok()
                .filter(|_| is_skewed),
            // Workers of one trial have seeds that differ in their low bits.
            next_write: (seed << 40) & !SAMPLED,
            prefix: KeyPrefix::default(),
            key: key_buffer(&KeyPrefix::default()),
            value,
        }
    }

    /// Creates the requests of one worker.
    pub(crate) fn of_job(job: &LoadJob) -> Requests {
        let mut requests = Requests::new(&job.workload, job.seed);
        requests.keys.worker = job.worker;
        requests.prefix = job.settings.key_prefix.clone();
        requests.key = key_buffer(&requests.prefix);
        if let Some(sampled) = job.checks_beside {
            // A rare kind of operation needs as many checks as a frequent one.
            let has_gets = job.workload.kinds().contains(&OpKind::Read);
            let others = requests.shares.iter().filter(|share| **share > 0.0).count();
            let kinds = others as u32 + u32::from(has_gets);
            let each = 1.0 / f64::from(kinds);
            requests.turn = Some((0, kinds));
            requests.shares = requests
                .shares
                .map(|share| if share > 0.0 { each } else { 0.0 });
            requests.spared_keys = sampled.into();
        }
        requests
    }

    pub(crate) fn next(&mut self) -> LoadRequest {
        let [write, insert, modify, scan] = self.shares;
        let key = self.keys.next(&mut self.random).max(self.spared_keys);
        let drawn = if write >= 1.0 {
            0.0
        } else if let Some((turn, kinds)) = &mut self.turn {
            *turn = (*turn + 1) % *kinds;
            (f64::from(*turn) + 0.5) / f64::from(*kinds)
        } else {
            self.random.random()
        };
        if drawn < write {
            self.writing(OpKind::Write, key)
        } else if drawn < write + insert {
            let key = self.keys.insert();
            self.writing(OpKind::Write, key)
        } else if drawn < write + insert + modify {
            self.writing(OpKind::Modify, key)
        } else if drawn < write + insert + modify + scan {
            LoadRequest {
                size: self.random.random_range(1..=self.longest_scan),
                ..LoadRequest::of(OpKind::Scan, key, 0)
            }
        } else {
            LoadRequest::of(OpKind::Read, key, 0)
        }
    }

    pub(super) fn writing(&mut self, kind: OpKind, key: u64) -> LoadRequest {
        let write = self.next_write;
        self.next_write = write.wrapping_add(1);
        let largest = self.value.len() as u32;
        let size = match self.skewed_sizes {
            _ if self.smallest == largest => largest,
            Some(ranks) => largest.min(self.smallest + self.random.sample(ranks) as u32 - 1),
            None => self.random.random_range(self.smallest..=largest),
        };
        LoadRequest {
            size,
            ..LoadRequest::of(kind, key, write)
        }
    }

    /// The key of `request` and the value it writes, as the target sees them.
    pub(crate) fn texts(&mut self, request: &LoadRequest) -> (&[u8], &[u8]) {
        let behind = self.keys.sorted_behind(request.key);
        let end = self.key.len() - INSERTED_SUFFIX.len();
        write_digits(
            &mut self.key[end - KEY_DIGITS..end],
            behind.unwrap_or(request.key),
        );
        let length = match behind {
            None => end,
            Some(_) => {
                write_digits(&mut self.key[end + 1..], request.key);
                self.key.len()
            }
        };
        let size = if request.op == Access::Write {
            write_value(&mut self.value[..request.size as usize], request.write);
            request.size as usize
        } else {
            0
        };
        (&self.key[..length], &self.value[..size])
    }

    /// Returns an exclusive end key that covers the whole scan, provided that the original keys were preloaded.
    pub(crate) fn end_of_scan(&self, request: &LoadRequest) -> Option<String> {
        let count = request.scan()?;
        let first = self.keys.sorted_behind(request.key).unwrap_or(request.key);
        Some(self.prefix.key(first + u64::from(count)))
    }

    /// Records the outcome of a write to an inserted key.
    pub(super) fn insert_ended(&mut self, key: u64, succeeded: bool) {
        self.keys.insert_ended(key, succeeded);
    }
}

fn key_buffer(prefix: &KeyPrefix) -> Vec<u8> {
    (prefix.key(0) + INSERTED_SUFFIX).into_bytes()
}

/// Fills `digits` with the last decimal digits of `number`.
fn write_digits(digits: &mut [u8], mut number: u64) {
    for digit in digits.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::read_value;
    use vocab::units::{Bytes, Share};

    fn drawn(workload: &str) -> Vec<LoadRequest> {
        let workload: Workload = serde_json::from_str(workload).unwrap();
        let mut requests = Requests::new(&workload.with_ycsb_expanded(), 1);
        (0..100_000).map(|_| requests.next()).collect()
    }

    #[test]
    fn ycsb_workloads_have_the_standard_mix() {
        for (name, percent) in [
            ("a", [50, 50, 0, 0]),
            ("b", [95, 5, 0, 0]),
            ("c", [100, 0, 0, 0]),
            ("d", [95, 5, 0, 0]),
            ("e", [0, 5, 95, 0]),
            ("f", [50, 0, 0, 50]),
        ] {
            let drawn = drawn(&format!(r#"{{"ycsb": "{name}"}}"#));
            let of = |kind| drawn.iter().filter(move |request| request.kind == kind);
            let kinds = [OpKind::Read, OpKind::Write, OpKind::Scan, OpKind::Modify];
            assert_eq!(
                kinds.map(|kind| (of(kind).count() + 500) / 1000),
                percent,
                "{name}"
            );
            assert!(
                of(OpKind::Write).all(|request| (request.key >= 100_000) == "de".contains(name)),
                "{name}"
            );
        }
    }

    #[test]
    fn inserts_of_ycsb_land_among_the_other_keys() {
        let workload: Workload = serde_json::from_str(r#"{"ycsb": "e"}"#).unwrap();
        let mut requests = Requests::new(&workload.with_ycsb_expanded(), 1);
        let (mut names, mut tenths) = (std::collections::BTreeSet::new(), [0; 10]);
        while names.len() < 1000 {
            let request = requests.next();
            let name = String::from_utf8(requests.texts(&request).0.to_vec()).unwrap();
            if request.kind == OpKind::Write {
                tenths[name[4..16].parse::<usize>().unwrap() / 10_000] += 1;
                assert!(name.len() > 16 && names.insert(name));
            } else {
                assert_eq!(name, format!("key:{:012}", request.key));
            }
        }
        assert!(
            tenths.iter().all(|count| (60..140).contains(count)),
            "{tenths:?}"
        );
    }

    #[test]
    fn sizes_follow_their_distribution() {
        for (name, median) in [("uniform", 540..560), ("zipfian", 115..130)] {
            let drawn = drawn(&format!(
                r#"{{"value": "1kB", "value_sizes": {{"{name}": {{"from": "100B"}}}}}}"#
            ));
            let mut sizes: Vec<_> = drawn.iter().map(|request| request.size).collect();
            sizes.sort_unstable();
            assert_eq!((sizes[0], sizes[99_999]), (100, 1000));
            assert!(median.contains(&sizes[50_000]), "{name}: {}", sizes[50_000]);
        }
    }

    #[test]
    fn keys_and_values_have_the_right_length_and_round_trip() {
        for size in [1, 8, 16, 100] {
            let workload = Workload {
                value: Bytes(size),
                ..Workload::default()
            };
            let mut requests = Requests::new(&workload, 5);
            let request = requests.next();
            let (key, value) = requests.texts(&request);
            assert_eq!(key, format!("key:{:012}", request.key).as_bytes());
            assert_eq!(value.len() as u64, size);
            if size >= 16 {
                assert_eq!(read_value(value).number(), request.write);
            }
        }
        assert_eq!(read_value(b"not from any write").number(), u64::MAX);
    }

    #[test]
    fn requests_follow_the_configured_mix() {
        let workload = Workload {
            write: Share::from_fraction(0.25).unwrap(),
            ..Workload::default()
        };
        let draw = |seed| {
            let mut requests = Requests::new(&workload, seed);
            (0..10_000).map(|_| requests.next()).collect::<Vec<_>>()
        };
        let drawn = draw(1);
        let writes = drawn
            .iter()
            .filter(|request| request.kind == OpKind::Write)
            .count();
        assert!((2300..2700).contains(&writes), "{writes}");
        assert!(drawn.iter().all(|request| request.key < 100_000));
        assert_eq!(drawn, draw(1));
        assert_ne!(drawn, draw(2));
    }
}
