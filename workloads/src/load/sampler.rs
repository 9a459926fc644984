//! Steers requests to the sampled keys, which a load on many keys would hardly ever touch by chance.

use std::time::Duration;

use records::OpKind;
use vocab::time::Monotonic;

use super::requests::LoadRequest;
use super::values;
use crate::job::LoadJob;

/// At most one in this many reads is steered, and likewise for writes, so that a light load keeps its distribution of keys.
const MIN_DISTANCE: u32 = 10;

/// The minimum time between two steered reads or writes, so that a heavy load gets neither hot keys nor a huge history.
const MIN_PAUSE: Duration = Duration::from_millis(20);

/// After this time a request is steered in any case, so that a rare kind of operation appears in the history.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// Chooses the requests that go to sampled keys, and numbers their writes.
#[derive(Debug)]
pub(super) struct Sampler {
    sample_keys: u64,
    first_inserted_key: u64,
    seed: u64,
    sequence: u32,
    last_written: Option<u64>,
    writes: Throttle,
    reads: Throttle,
    has_reads: bool,
    /// When the load last read a sampled key, or else when it first wrote one.
    last_read: Option<Monotonic>,
    /// The keys that are to be read besides the load.
    to_read: Vec<u64>,
    next_extra: Option<Monotonic>,
}

#[derive(Debug, Default)]
struct Throttle {
    to_skip: u32,
    not_before: Option<Monotonic>,
    steered: u64,
}

impl Throttle {
    /// If this request should be steered, returns the number of requests that were steered before it.
    fn admit(&mut self, now: Monotonic) -> Option<u64> {
        self.to_skip = self.to_skip.saturating_sub(1);
        let is_rare = self.not_before.is_some_and(|at| now.since(at) >= MAX_PAUSE);
        ((self.to_skip == 0 || is_rare) && self.not_before <= Some(now)).then(|| {
            self.steered += 1;
            self.steered - 1
        })
    }

    fn restart(&mut self, now: Monotonic) {
        (self.to_skip, self.not_before) = (MIN_DISTANCE, Some(now + MIN_PAUSE));
    }
}

impl Sampler {
    /// `None` if the job samples no keys.
    pub(super) fn of(job: &LoadJob) -> Option<Sampler> {
        (job.workload.sample_keys > 0).then(|| {
            values::prepare();
            Sampler {
                sample_keys: job.workload.sample_keys.into(),
                first_inserted_key: job.workload.keys.count(),
                seed: job.seed,
                sequence: 0,
                last_written: None,
                writes: Throttle::default(),
                reads: Throttle::default(),
                has_reads: job.workload.has_reads(),
                last_read: None,
                to_read: Vec::new(),
                next_extra: None,
            }
        })
    }

    /// May change the key of a request, but never its kind or size.
    pub(super) fn steer(&mut self, request: &mut LoadRequest, now: Monotonic) {
        match request.kind {
            OpKind::Read => self.steer_read(request, now),
            OpKind::Write | OpKind::Modify => self.steer_write(request, now),
            OpKind::Scan => {}
        }
    }

    /// Returns the reads that are sent besides a load that has too few of its own.
    pub(super) fn extra_reads(&mut self) -> impl Iterator<Item = LoadRequest> {
        self.to_read.drain(..).map(|key| LoadRequest {
            is_extra: true,
            ..LoadRequest::of(OpKind::Read, key, 0)
        })
    }

    fn steer_write(&mut self, request: &mut LoadRequest, now: Monotonic) {
        // Later requests rely on an insert having created its key.
        if (self.sample_keys..self.first_inserted_key).contains(&request.key)
            && let Some(turn) = self.writes.admit(now)
        {
            request.key = turn % self.sample_keys;
        }
        if request.key < self.sample_keys {
            let unread_for = now.since(*self.last_read.get_or_insert(now));
            let lacks_reads = !self.has_reads || unread_for > 2 * MAX_PAUSE;
            if lacks_reads && self.next_extra <= Some(now) {
                // The newest write exposes a stale read. The next one would hide the loss of its key's value.
                self.to_read.extend(self.last_written);
                self.to_read.push((request.key + 1) % self.sample_keys);
                self.next_extra = Some(now + MIN_PAUSE);
            }
            self.writes.restart(now);
            self.last_written = Some(request.key);
        }
        self.number(request);
    }

    /// Assigns a unique value to a write of a sampled key.
    pub(super) fn number(&mut self, request: &mut LoadRequest) {
        if request.key < self.sample_keys {
            request.write = values::sampled_number(self.seed, self.sequence, request.size);
            self.sequence = self.sequence.wrapping_add(1);
        }
    }

    fn steer_read(&mut self, request: &mut LoadRequest, now: Monotonic) {
        if request.key >= self.sample_keys
            && let Some(newest) = self.last_written
            && let Some(turn) = self.reads.admit(now)
        {
            // The newest write exposes stale reads, and older ones expose losses.
            request.key = match turn % 2 {
                0 => newest,
                _ => turn / 2 % self.writes.steered.clamp(1, self.sample_keys),
            };
        }
        if request.key < self.sample_keys {
            self.last_read = Some(now);
            self.reads.restart(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DriverKind;
    use crate::load::Requests;

    /// How many writes and reads reach the sampled keys in one second.
    fn sampled(mix: &str, rate: u64) -> [usize; 2] {
        let workload = format!(
            r#"{{{mix}, "sample_keys": 8, "keys": {{"uniform": {{"count": 1000000000}}}}}}"#
        );
        let job = LoadJob::new(
            DriverKind::Resp,
            Vec::new(),
            serde_json::from_str(&workload).unwrap(),
            &[],
        );
        let (mut requests, mut sampler) =
            (Requests::new(&job.workload, 1), Sampler::of(&job).unwrap());
        let mut counts = [0; 2];
        for turn in 0..rate {
            let mut request = requests.next();
            sampler.steer(
                &mut request,
                Monotonic::from_nanos(turn * 1_000_000_000 / rate),
            );
            counts[usize::from(request.kind == OpKind::Read)] += usize::from(request.key < 8);
        }
        counts
    }

    #[test]
    fn steers_a_bounded_share_and_rate() {
        let light = sampled(r#""write": "50%""#, 200);
        assert!(
            light.iter().all(|count| (8..=12).contains(count)),
            "{light:?}"
        );
        assert_eq!(sampled(r#""write": "50%""#, 100_000), [50, 50]);
    }

    #[test]
    fn a_rare_kind_is_always_steered() {
        let [writes, _] = sampled(r#""write": "1%""#, 1000);
        assert!(writes >= 2, "{writes}");
    }

    #[test]
    fn leaves_inserts_alone() {
        assert_eq!(sampled(r#""write": "0%", "insert": "50%""#, 200), [0, 0]);
    }
}
