use std::net::SocketAddr;
use std::time::Duration;

use history::Operation;
use vocab::time::{Monotonic, TrialTime};

use crate::clock;
use crate::driver::KeyReader;
use crate::drivers::{DriverKind, DriverSettings};
use crate::load::Found;

/// The client id of the final reads, which no load uses.
pub const FINAL_READER: u32 = u32::MAX;

/// The pause between attempts, so that a cluster that is down is not flooded.
const PAUSE: Duration = Duration::from_millis(20);

/// The parameters for reading the sampled keys back.
#[derive(Debug, Clone, Copy)]
pub struct ReadBack<'s> {
    /// The driver for the target's client protocol.
    pub driver: DriverKind,
    /// The driver-specific settings.
    pub settings: &'s DriverSettings,
    /// The client addresses of the target's members.
    pub servers: &'s [SocketAddr],
    /// The number of sampled keys. They are numbered from 0.
    pub sample_keys: u32,
    /// The start of the load, to which the operations' times are relative.
    pub start: Monotonic,
    /// The timeout for reading all keys.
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
    /// The timeout for reading all keys.
    pub timeout: Duration,
    /// The error of the last attempt.
    pub failure: String,
}

/// Reads each sampled key once, after a load or a restart of the servers. Together with the load's operations, these reads show
/// whether acknowledged writes were lost. This function blocks.
///
/// Each read is retried until a member answers. [`history::check`] then checks the result.
///
/// # Errors
/// Fails if a key could not be read in time.
///
/// # Panics
/// Panics if there are no servers.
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
    reader: &mut dyn KeyReader,
    give_up: Monotonic,
) -> Result<Operation, ReadBackError> {
    let name = wanted.settings.key_prefix.key(key);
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
