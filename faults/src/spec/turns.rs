//! A fault that takes each follower in turn.
//!
//! The turns lie within one trial. Which follower matters, such as the synchronous standby, may change with every start, so
//! one trial for each could miss it every time.

use vocab::ids::{NodeName, Role};
use vocab::units::Span;

use super::{Count, FaultSpec};

/// The shortest phase that gives each follower a turn of three seconds, with a second between the turns.
pub fn shortest_phase_for_turns(followers: usize) -> Span {
    Span::seconds(4 * followers.max(1) as u64 - 1)
}

impl FaultSpec {
    /// Whether it takes each follower in turn.
    pub fn takes_turns(&self) -> bool {
        self.on.count == Count::Each
    }

    /// One fault for each turn in a phase of this length, or only the fault itself if it takes no turns.
    pub fn turns(&self, phase: Span, members: &[(NodeName, Option<Role>)]) -> Vec<FaultSpec> {
        let followers = members
            .iter()
            .filter(|(_, role)| *role == Some(Role::Follower));
        let count = followers.clone().count() as u64;
        if !self.takes_turns() || count == 0 {
            return vec![self.clone()];
        }
        // Use whole seconds, because the load is reported per second. The pause lets a follower catch up before the
        // quorum needs it.
        let seconds = phase.duration().as_secs();
        let pause = (seconds / (4 * count)).max(1);
        let length = seconds.saturating_sub((count - 1) * pause) / count;
        let turns = followers.zip(0..).map(|((node, _), number)| {
            let mut turn = self.clone();
            turn.on.node = Some(node.clone());
            turn.at = Span::seconds(number * (length + pause));
            turn.length = Some(Span::seconds(length));
            turn
        });
        turns.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_follower_gets_an_equal_turn_unless_it_is_promoted() {
        let text = r#"{"name": "slow", "type": {"process.pause": {}}, "on": {"role": "follower", "count": "each"}}"#;
        let fault: FaultSpec = serde_json::from_str(text).unwrap();
        let mut members = [
            ("s1", Role::Follower),
            ("s2", Role::Leader),
            ("s3", Role::Follower),
        ]
        .map(|(name, role)| (name.parse().unwrap(), Some(role)));
        let turns = fault.turns(Span::seconds(20), &members);
        let found = turns
            .iter()
            .map(|turn| format!("{} {} {}", turn.on, turn.at, turn.length.unwrap()));
        assert_eq!(Vec::from_iter(found), ["s1 0s 9s", "s3 11s 9s"]);
        assert!(turns[1].on.pick(&members).is_ok());
        members[2].1 = Some(Role::Leader);
        assert!(turns[1].on.pick(&members).is_err());
    }
}
