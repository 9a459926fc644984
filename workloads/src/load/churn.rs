use std::time::Duration;

use vocab::time::Monotonic;

use crate::spec::Workload;

/// When each connection is to be made again; by default never.
#[derive(Debug, Default)]
pub(crate) struct Churn {
    life: Duration,
    ends: Vec<Monotonic>,
}

impl Churn {
    /// The first lives are spread evenly, so that the connections do not all end at once.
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
