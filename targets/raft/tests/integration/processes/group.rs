//! DepFast-Raft replicas as processes.

use std::fmt;
use std::time::Duration;

use depfast_raft::{Config, Durability, Timing, serve};
use testkit::process::{DEFAULTS, Group};

/// The replica settings that vary between tests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    pub(crate) election_timeout: Duration,
    pub(crate) durability: Durability,
    pub(crate) mitigation: bool,
    pub(crate) snapshot_bytes: u64,
}

/// Options with which the leader stays, however busy the machine is. They suit tests in which a change of leader is an
/// error.
pub(crate) const STEADY: Options = Options {
    election_timeout: Duration::from_secs(3),
    durability: Durability::Memory,
    mitigation: false,
    snapshot_bytes: 16 << 10,
};

/// The options of a replica that waits to be added to a group.
pub(crate) const JOINS: &str = "joins";

/// The settings of the product, with the election timeout of [`STEADY`].
pub(crate) const PATIENT: &str = "patient";

/// Formats the options for a replica's process to parse.
impl fmt::Display for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (timeout, mitigation) = (self.election_timeout.as_millis(), u8::from(self.mitigation));
        write!(
            f,
            "{},{timeout},{mitigation},{}",
            self.durability, self.snapshot_bytes
        )
    }
}

/// Becomes a replica if this process was started to be one; does not return then.
pub(crate) fn become_replica_if_asked() {
    testkit::process::become_replica_if_asked(|id, mut members, data_dir, options| {
        if options == DEFAULTS {
            return serve(Config::new(id, members, data_dir));
        }
        if options == PATIENT {
            return serve(Config {
                timing: Timing::new(STEADY.election_timeout, Timing::default().heartbeat),
                ..Config::new(id, members, data_dir)
            });
        }
        if options == JOINS {
            members.retain(|member, _| *member == id);
            return serve(Config {
                joins: true,
                ..Config::new(id, members, data_dir)
            });
        }
        let (durability, numbers) = options.split_once(',').unwrap();
        let mut numbers = numbers.split(',').map(|number| number.parse().unwrap());
        let mut next = || numbers.next().unwrap();
        let timeout = Duration::from_millis(next());
        serve(Config {
            durability: durability.parse().unwrap(),
            timing: Timing::new(timeout, timeout / 10),
            mitigation: next() == 1,
            snapshot_bytes: next(),
            log_memory: 1000,
            segment_bytes: 64 << 10,
            ..Config::new(id, members, data_dir)
        })
    });
}

pub(crate) fn start(size: usize) -> Group {
    start_with(size, STEADY)
}

pub(crate) fn start_with(size: usize, options: Options) -> Group {
    Group::start(tempfile::tempdir().unwrap(), size, &options)
}
