//! How large the values of a run are, and how many bytes its links carry.

use depfast::Rng;
use kv::store::VALUE_BYTES;

use super::cluster::{Setup, SimCluster};
use super::draw::pick;
use super::life::Life;

/// The share of the seeds with large values. Each costs as much time as ten others.
const LARGE_VALUES: f64 = 0.04;
/// The share of the other seeds whose links are narrow.
const NARROW_LINKS: f64 = 0.04;

/// The sizes of one run.
#[derive(Clone, Copy, Debug)]
pub struct Traffic {
    /// The [size of large values](super::ClientOptions::value_bytes), or zero if there are none.
    pub value_bytes: usize,
    /// The bytes that each link between two replicas carries in a second, if that is limited.
    pub bandwidth: Option<u64>,
}

impl Traffic {
    /// The names of its counters in a [`Life`].
    pub const COUNTS: [&str; 2] = ["runs with large values", "runs on narrow links"];

    /// Draws with a generator of its own, so that the runs of all other seeds stay as they are.
    pub fn draw(seed: u64) -> Self {
        let rng = &mut Rng::new(seed ^ u64::from_le_bytes(*b"traffic."));
        let is_large = rng.chance(LARGE_VALUES);
        let size = VALUE_BYTES >> pick(rng, &[0, 0, 2, 4, 6, 8]);
        // A value of that size takes from 4 ms to a quarter of a second.
        let bandwidth = size as u64 * pick(rng, &[4, 16, 64, 256]);
        let is_narrow = rng.chance(if is_large { 0.6 } else { NARROW_LINKS });
        Self {
            value_bytes: if is_large { size } else { 0 },
            bandwidth: is_narrow.then_some(bandwidth),
        }
    }

    /// Limits the links of a group until it is [healed](SimCluster::heal).
    pub fn limit_links<S: Setup>(self, cluster: &SimCluster<S>) {
        let Some(bandwidth) = self.bandwidth else {
            return;
        };
        for from in &cluster.ids {
            for to in &cluster.ids {
                cluster.sim.set_bandwidth(*from, *to, bandwidth);
            }
        }
    }

    /// Adds this run to the [counters](Self::COUNTS).
    pub fn count(self, life: &mut Life) {
        let [large, narrow] = Self::COUNTS;
        life.count(large, (self.value_bytes > 0).into());
        life.count(narrow, self.bandwidth.is_some().into());
    }
}
