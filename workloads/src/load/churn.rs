use std::time::Duration;

use vocab::time::Monotonic;

use crate::spec::Workload;

/// The schedule for replacing connections. By default they are never replaced.
#[derive(Debug, Default)]
pub(crate) struct Churn {
    life: Duration,
    ends: Vec<Monotonic>,
}

impl Churn {
    /// The initial lifetimes are staggered, so that the connections do not all close at once.
    pub(crate) fn new(workload: &Workload, connections: u32, now: Monotonic) -> Churn {
        workload
            .reconnect_every
            .map_or_else(Churn::default, |life| Churn {
                life: life.duration(),
                ends: (1..=connections)
                    .map(|turn| now + life.duration() * turn / connections)
                    .collect(),
            })
    }

    pub(crate) fn is_due(&self, connection: usize, now: Monotonic) -> bool {
        self.ends.get(connection).is_some_and(|end| *end <= now)
    }

    pub(crate) fn renewed(&mut self, connection: usize, now: Monotonic) {
        self.ends[connection] = now + self.life;
    }
}
