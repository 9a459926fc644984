use std::net::SocketAddr;
use std::time::Duration;

use history::Operation;
use vocab::time::{Monotonic, TrialTime};

use crate::clock;
use crate::driver::ReadOne;
use crate::drivers::{DriverKind, DriverSettings};
use crate::load::Found;

/// The values are read in the name of a client that no load has.
pub const FINAL_READER: u32 = u32::MAX;

/// Between attempts, so that a cluster that is down is not flooded.
const PAUSE: Duration = Duration::from_millis(20);

/// What is to be read.
#[derive(Debug, Clone, Copy)]
pub struct ReadBack<'s> {
    /// The driver for the target's client protocol.
    pub driver: DriverKind,
    /// What its driver must know.
    pub settings: &'s DriverSettings,
    /// Where the members of the target take requests of clients.
    pub servers: &'s [SocketAddr],
    /// The keys from 0 on, as many as the load sampled.
    pub sample_keys: u32,
    /// Zero of the operations' time: when the load started.
    pub start: Monotonic,
    /// How long all of it may take.
    pub timeout: Duration,
}

/// A key could not be read in time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "key {key} could not be read within the {timeout:?} allowed for all keys; last error: {failure}"
)]
pub struct ReadBackError {
    /// The number of the key.
    pub key: u64,
    /// The time there was.
    pub timeout: Duration,
    /// What went wrong with the last attempt.
    pub failure: String,
}

/// Reads the sampled keys once each, after a load or a restart of the servers: together with the operations of the
/// load these reads tell whether acknowledged writes were lost. Blocks.
///
/// Every key is asked for until a member answers; [`history::check`] judges.
///
/// # Errors
/// When a key could not be read in time.
///
/// # Panics
/// Without servers.
pub fn read_back(wanted: ReadBack<'_>) -> Result<Vec<Operation>, ReadBackError> {
    if wanted.sample_keys == 0 {
        return Ok(Vec::new());
    }
    let reader = wanted
        .driver
        .driver()
        .reader(wanted.servers, wanted.settings);
    let mut reader = reader.map_err(|error| wanted.failed(0, error.to_string()))?;
    let give_up = clock::now() + wanted.timeout;
    let keys = 0..u64::from(wanted.sample_keys);
    keys.map(|key| read_key(&wanted, key, reader.as_mut(), give_up))
        .collect()
}

fn read_key(
    wanted: &ReadBack<'_>,
    key: u64,
    reader: &mut dyn ReadOne,
    give_up: Monotonic,
) -> Result<Operation, ReadBackError> {
    let name = format!("key:{key:012}");
    let since_start = |moment: Monotonic| {
        TrialTime::from_nanos(moment.nanos() as i64 - wanted.start.nanos() as i64)
    };
    let mut failure = "no attempt was made".to_owned();
    loop {
        let invoked = clock::now();
        let left = give_up.since(invoked);
        if left.is_zero() {
            return Err(wanted.failed(key, failure));
        }
        let server = reader.server();
        match reader.read_one(name.as_bytes(), left) {
            Ok(value) => {
                let moments = (since_start(invoked), since_start(clock::now()));
                let read = Operation::read(FINAL_READER, key, value.map(Found::number));
                return Ok(Operation {
                    server: Some(server.ip()),
                    corrupt: value.and_then(Found::corrupt),
                    ..read.took(moments.0, moments.1)
                });
            }
            Err(error) => failure = error,
        }
        std::thread::sleep(PAUSE);
    }
}

impl ReadBack<'_> {
    fn failed(&self, key: u64, failure: String) -> ReadBackError {
        ReadBackError {
            key,
            timeout: self.timeout,
            failure,
        }
    }
}
