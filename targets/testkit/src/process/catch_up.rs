//! Measures how long a replica that is far behind takes to catch up under load.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use resp::info_field;

use super::{Client, Group, pause};
use crate::number;
use crate::reply::command;

const MISSED_VALUE_BYTES: usize = 16 << 10;
const KEYS_PER_MIB: u64 = (1 << 20) / MISSED_VALUE_BYTES as u64;
/// The number of pipelined writes in each period, which amounts to 2,000 a second.
const LOAD_PIPELINE: u64 = 20;
const LOAD_PERIOD: Duration = Duration::from_millis(10);
const LOAD_VALUE_BYTES: usize = 1 << 10;
const TIMEOUT: Duration = Duration::from_mins(10);

/// Kills a follower, writes `DEPFAST_BEHIND_MIB` (1,024 by default), restarts it under load, and describes the result.
///
/// It has caught up when it has all keys and has applied what a peer had committed 25 ms earlier. `role` names the replica that
/// gets the writes.
///
/// # Panics
///
/// Panics if the follower does not catch up.
pub fn measure_catch_up(mut group: Group, role: &str) -> String {
    let mebibytes = number("DEPFAST_BEHIND_MIB").unwrap_or(1024);
    let keys = mebibytes * KEYS_PER_MIB;
    let mut writer = Writer { role, client: None };
    writer.write(&group, keys..keys + LOAD_PIPELINE, LOAD_VALUE_BYTES);
    let behind = group.follower();
    group.kill(behind);
    let peer = group.with_role(role, &group.ids());
    for first in (0..keys).step_by(KEYS_PER_MIB as usize) {
        writer.write(&group, first..first + KEYS_PER_MIB, MISSED_VALUE_BYTES);
    }

    let (began, mut pipelines) = (Instant::now(), 0);
    group.start_replica(behind);
    let field = |id, name| info_field(&group.info(id)?, name)?.parse::<u64>().ok();
    let seconds = thread::scope(|scope| {
        let watcher = scope.spawn(|| {
            loop {
                let goal = field(peer, "commit").unwrap_or(u64::MAX);
                pause();
                if field(behind, "applied") >= Some(goal)
                    && field(behind, "keys") == Some(keys + LOAD_PIPELINE)
                {
                    return began.elapsed().as_secs_f64();
                }
                assert!(
                    began.elapsed() < TIMEOUT,
                    "it does not catch up: {:?}",
                    group.info(behind)
                );
            }
        });
        while !watcher.is_finished() {
            writer.write(&group, keys..keys + LOAD_PIPELINE, LOAD_VALUE_BYTES);
            pipelines += 1;
            thread::sleep((LOAD_PERIOD * pipelines).saturating_sub(began.elapsed()));
        }
        watcher.join().unwrap()
    });
    let rate = f64::from(pipelines) * LOAD_PIPELINE as f64 / began.elapsed().as_secs_f64();
    format!("caught up on {mebibytes} MiB in {seconds:.1} s, under {rate:.0} writes per second")
}

struct Writer<'a> {
    role: &'a str,
    client: Option<Client>,
}

impl Writer<'_> {
    /// Writes keys in one pipeline, and repeats it until all are acknowledged.
    fn write(&mut self, group: &Group, keys: Range<u64>, bytes: usize) {
        let (began, value) = (Instant::now(), "x".repeat(bytes));
        let requests = Vec::from_iter(keys.map(|key| command(&["SET", &key.to_string(), &value])));
        loop {
            if let Some(client) = &mut self.client {
                client.send(&requests.concat());
                if requests
                    .iter()
                    .all(|_| client.reply().as_deref() == Some("OK"))
                {
                    return;
                }
            }
            assert!(began.elapsed() < TIMEOUT, "the group takes no writes");
            pause();
            self.client = group.connect(group.with_role(self.role, &group.ids()));
        }
    }
}
