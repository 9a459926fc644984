//! Who led at which time of a trial.

use std::ops::Range;

use records::EventKind;
use vocab::ids::NodeName;

use super::TrialData;

impl TrialData {
    fn first_leaders(&self) -> impl Iterator<Item = &NodeName> {
        let roles = self.record.roles.iter();
        roles.filter(|(_, role)| role.leads()).map(|(node, _)| node)
    }

    /// Whether several members led when the load began.
    pub(crate) fn has_shards(&self) -> bool {
        self.first_leaders().count() > 1
    }

    /// Each leader, with the seconds in which it is known to have led. They have no end if it still led after the load.
    pub fn leaders(&self) -> Vec<(Range<f64>, &NodeName)> {
        let has_shards = self.has_shards();
        let mut leaders: Vec<(Range<f64>, &NodeName)> = Vec::new();
        for event in &self.events {
            let Some(node) = &event.node else { continue };
            let elected = match event.kind {
                EventKind::LoadStarted if has_shards => self.first_leaders().collect(),
                EventKind::LoadStarted | EventKind::LeaderChanged => vec![node],
                EventKind::LeaderSteppedDown => Vec::new(),
                _ => continue,
            };
            let at = event.at.seconds();
            for (time, leader) in &mut leaders {
                if !has_shards || *leader == node {
                    time.end = time.end.min(at);
                }
            }
            leaders.extend(elected.into_iter().map(|node| (at..f64::INFINITY, node)));
        }
        leaders
    }

    pub(crate) fn leaders_at(&self, seconds: f64) -> Vec<&NodeName> {
        let leaders = self.leaders().into_iter();
        let present = leaders.filter(|(time, _)| time.contains(&seconds.min(f64::MAX)));
        present.map(|(_, leader)| leader).collect()
    }

    /// The leader, if there is exactly one.
    pub(crate) fn leader_at(&self, seconds: f64) -> Option<&NodeName> {
        match self.leaders_at(seconds)[..] {
            [only] => Some(only),
            _ => None,
        }
    }
}
