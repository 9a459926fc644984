//! A system that is healthy except for one episode. It has unlimited capacity, and its times are seconds since the load started.

use std::collections::HashMap;
use std::ops::Range;

use rand::prelude::*;
use rand_distr::StandardNormal;
use records::{ErrorKind, OpKind};

use crate::load::{Access, Found, LoadRequest, OperationOutcome};

/// No latency lies more than this many standard deviations from the median.
const MAX_DEVIATIONS: f64 = 3.0;

/// What happens to the requests that an episode affects.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Trouble {
    /// They are served when the episode ends.
    Stop,
    /// They are never answered.
    Swallow,
    /// They get an error at once.
    Refuse,
    /// They take this many times as long.
    Slow(f64),
    /// They are served, but their writes vanish when the episode ends.
    Forget,
}

/// The requests that an episode affects.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Scope {
    All,
    /// Those of one in this many members.
    Member(u32),
    /// Those of this many tenths of the keys.
    Keys(u64),
    Kind(OpKind),
}

#[derive(Debug, Clone)]
pub(super) struct System {
    /// The median latency.
    pub(super) latency: f64,
    /// The standard deviation of the latency's logarithm.
    pub(super) spread: f64,
    pub(super) trouble: Trouble,
    pub(super) scope: Scope,
    pub(super) episode: Range<f64>,
}

/// The values of a system that can forget. Each key has its writes in their order, and whether they will vanish.
pub(super) type Store = HashMap<u64, Vec<(u64, bool)>>;

impl System {
    /// The highest latency of the healthy system.
    pub(super) fn slowest(&self) -> f64 {
        self.latency * (MAX_DEVIATIONS * self.spread).exp()
    }

    /// Returns when a request is answered, and how. It takes effect at the moment at which it is sent.
    pub(super) fn answer(
        &self,
        (request, member, now): (&LoadRequest, u32, f64),
        store: &mut Store,
        random: &mut impl Rng,
    ) -> (f64, OperationOutcome) {
        let deviations: f64 = random.sample(StandardNormal);
        let took =
            self.latency * (self.spread * deviations.clamp(-MAX_DEVIATIONS, MAX_DEVIATIONS)).exp();
        let is_affected = self.episode.contains(&now)
            && match self.scope {
                Scope::All => true,
                Scope::Member(count) => member.is_multiple_of(count),
                Scope::Keys(tenths) => request.key % 10 < tenths,
                Scope::Kind(kind) => request.kind == kind,
            };
        let served = OperationOutcome::Ok(None);
        match self.trouble {
            Trouble::Forget => {
                let found = self.access(request, now, is_affected, store);
                (now + took, OperationOutcome::Ok(found))
            }
            _ if !is_affected => (now + took, served),
            Trouble::Stop => (self.episode.end + took, served),
            Trouble::Swallow => (f64::INFINITY, served),
            Trouble::Refuse => (now + took, OperationOutcome::Failed(ErrorKind::Server)),
            Trouble::Slow(factor) => (now + factor * took, served),
        }
    }

    fn access(
        &self,
        request: &LoadRequest,
        now: f64,
        vanishes: bool,
        store: &mut Store,
    ) -> Option<Found> {
        if request.op == Access::Write {
            let writes = store.entry(request.key).or_default();
            writes.push((request.write, vanishes));
            return None;
        }
        let mut writes = store.get(&request.key)?.iter();
        let (value, _) = writes.rfind(|(_, vanishes)| !vanishes || now < self.episode.end)?;
        Some(Found::Write(*value))
    }
}
