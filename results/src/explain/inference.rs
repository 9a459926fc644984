//! Finds the quorums that a request waits for.
//!
//! A request that needs k of n members is held up as soon as n − k + 1 of them are delayed. Trying all sets would take too
//! long, so the search goes like this:
//!
//! 1. If delaying everybody adds nothing, the request waits for nobody.
//! 2. A member whose delay alone holds the request up is a quorum of its own.
//! 3. If the rest hold it up together, members are left out one by one for as long as they still do. Whoever can stand in
//!    for a member of the remaining set belongs to the same quorum; a member without a vote cannot.
//! 4. Step 3 is repeated for those who are in no quorum yet.
//!
//! At the end the quorums must predict every set that was measured. The search keeps no state but the measurements: it runs
//! from its start after each round, and stops where it lacks one.

use serde::Serialize;

use super::{Estimate, Gradient, Members};

/// A wait for some of several members, or for one alone.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Quorum {
    /// The number of members that the request needs.
    pub needed: usize,
    /// The members from which the quorum is formed.
    pub of: Members,
    /// The gradient of a minimal set of members whose delay holds the request up.
    pub gradient: Estimate,
}

impl Quorum {
    /// Whether the quorum cannot be reached without one of the `delayed` members.
    pub(super) fn is_held_up_by(&self, delayed: &Members) -> bool {
        self.of.difference(delayed).count() < self.needed
    }
}

/// The search for one kind of component, and what it has found.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Inference {
    /// The members that can be delayed.
    pub members: Members,
    /// The waits that were found. Unless something is unknown, there are no others.
    pub quorums: Vec<Quorum>,
    /// The reason why the list of quorums may be incomplete.
    pub unknown: Option<String>,
    /// All measurements.
    pub gradients: Vec<Gradient>,
    /// Whether no more windows will come. A certain wait then counts, even if it is not known how often it occurs.
    #[serde(skip)]
    pub is_out_of_time: bool,
}

/// The reason why the search cannot continue.
enum Stop {
    Needs(Vec<Members>),
    Unclear(String),
}

impl Inference {
    /// A search among these members.
    pub fn among(members: Members) -> Inference {
        Inference {
            members,
            ..Inference::default()
        }
    }

    /// Adds a window in which a set was delayed.
    pub fn record(&mut self, delayed: Members, gradient: Option<f64>) {
        match self
            .gradients
            .iter_mut()
            .find(|gradient| gradient.delayed == delayed)
        {
            Some(known) => known.windows.push(gradient),
            None => self.gradients.push(Gradient {
                delayed,
                windows: vec![gradient],
            }),
        }
    }

    /// Updates the quorums from the windows so far, and returns the sets that need another window.
    pub fn advance(&mut self) -> Vec<Members> {
        if self.unknown.is_some() || self.members.is_empty() {
            return Vec::new();
        }
        let mut quorums = Vec::new();
        let outcome = self.search(&mut quorums);
        self.quorums = quorums;
        match outcome {
            Err(Stop::Needs(sets)) => return sets,
            Err(Stop::Unclear(reason)) => self.unknown = Some(reason),
            Ok(()) => {}
        }
        Vec::new()
    }

    /// The gradient when all members are delayed.
    pub fn total(&self) -> Option<Estimate> {
        self.gradient(&self.members)?.estimate()
    }

    fn search(&self, quorums: &mut Vec<Quorum>) -> Result<(), Stop> {
        if self.holds_up(&self.members)?.is_none() {
            return Ok(());
        }
        let alone = Vec::from_iter(
            self.members
                .iter()
                .map(|member| Members::from([member.clone()])),
        );
        self.require(&alone)?;
        let mut rest = self.members.clone();
        for of in alone {
            if let Some(gradient) = self.holds_up(&of)? {
                rest = &rest - &of;
                quorums.push(Quorum {
                    needed: 1,
                    of,
                    gradient,
                });
            }
        }
        while let Some(quorum) = self.quorum_among(&rest)? {
            rest = &rest - &quorum.of;
            quorums.push(quorum);
        }
        self.check(quorums)
    }

    fn quorum_among(&self, members: &Members) -> Result<Option<Quorum>, Stop> {
        let Some(mut gradient) = self.holds_up(members)? else {
            return Ok(None);
        };
        let without = |set: &Members, member| {
            Members::from_iter(set.iter().filter(|other| *other != member).cloned())
        };
        if members.len() <= 3 {
            // All of these will be needed, and sets that are measured together share the windows without a delay.
            self.require(&Vec::from_iter(
                members.iter().map(|member| without(members, member)),
            ))?;
        }
        let mut smallest = members.clone();
        for member in members {
            let fewer = without(&smallest, member);
            if let Some(found) = self.holds_up(&fewer)? {
                (smallest, gradient) = (fewer, found);
            }
        }
        let others = members - &smallest;
        let stand_ins = others
            .iter()
            .map(|other| smallest.iter().skip(1).chain([other]).cloned().collect());
        let stand_ins: Vec<Members> = stand_ins.collect();
        self.require(&stand_ins)?;
        let mut of = smallest.clone();
        for set in stand_ins {
            if self.holds_up(&set)?.is_some() {
                of.extend(set);
            }
        }
        // The sets so far are biased towards the last members. If votes are unequal, sets of the first members give a
        // different result.
        let first = |count| Members::from_iter(of.iter().take(count).cloned());
        let controls = [
            first(smallest.len()),
            first(smallest.len() - 1),
            &first(smallest.len() - 1) | &(members - &of),
        ];
        self.require(&controls)?;
        Ok(Some(Quorum {
            needed: of.len() - smallest.len() + 1,
            of,
            gradient,
        }))
    }

    fn check(&self, quorums: &mut Vec<Quorum>) -> Result<(), Stop> {
        for Gradient { delayed, .. } in &self.gradients {
            let is_predicted = quorums.iter().any(|quorum| quorum.is_held_up_by(delayed));
            if self.holds_up(delayed)?.is_some() != is_predicted {
                quorums.retain(|quorum| quorum.of.len() == 1);
                return Err(Stop::Unclear(format!(
                    "no quorum of equal votes fits both the delay of {} and the other measurements",
                    super::words::names(delayed)
                )));
            }
        }
        Ok(())
    }

    /// The gradient of a set if the request waits for it.
    fn holds_up(&self, set: &Members) -> Result<Option<Estimate>, Stop> {
        if set.is_empty() {
            return Ok(None);
        }
        self.require(std::slice::from_ref(set))?;
        let names = super::words::names(set);
        let Some(estimate) = self.gradient(set).and_then(Gradient::estimate) else {
            return Err(Stop::Unclear(format!(
                "too few requests were answered in the windows for {names}; the members' logs may show why"
            )));
        };
        match estimate.waits() {
            Some(waits) => Ok(waits.then_some(estimate)),
            None => Err(Stop::Unclear(format!(
                "delaying {names} added {estimate} times the delay, which may or may not be a wait; a longer --delay \
                 distinguishes a wait from noise and from a timeout"
            ))),
        }
    }

    fn require(&self, sets: &[Members]) -> Result<(), Stop> {
        let is_known = |gradient: &Gradient| {
            gradient.is_final()
                || self.is_out_of_time && gradient.estimate().and_then(Estimate::waits).is_some()
        };
        let is_open = |set: &&Members| !set.is_empty() && !self.gradient(set).is_some_and(is_known);
        let mut open = Vec::from_iter(sets.iter().filter(is_open).cloned());
        open.dedup();
        if open.is_empty() {
            Ok(())
        } else {
            Err(Stop::Needs(open))
        }
    }

    fn gradient(&self, set: &Members) -> Option<&Gradient> {
        self.gradients
            .iter()
            .find(|gradient| gradient.delayed == *set)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// `"13"` is s1 and s3.
    pub(in crate::explain) fn set(digits: &str) -> Members {
        digits
            .chars()
            .map(|digit| format!("s{digit}").parse().unwrap())
            .collect()
    }

    /// Runs a complete search on a model system that returns the gradient of each set.
    pub(in crate::explain) fn infer(
        members: &str,
        mut system: impl FnMut(&Members) -> Option<f64>,
    ) -> Inference {
        let mut inference = Inference::among(set(members));
        while let sets @ [_, ..] = &inference.advance()[..] {
            for delayed in sets {
                inference.record(delayed.clone(), system(delayed));
            }
        }
        inference
    }

    /// The gradient in a system that waits for these quorums in turn.
    pub(in crate::explain) fn in_turn(quorums: &[(usize, &str)], delayed: &Members) -> f64 {
        let is_late = |(needed, of): &&(usize, &str)| (&set(of) - delayed).len() < *needed;
        quorums.iter().filter(is_late).count() as f64
    }

    fn shape(inference: &Inference) -> Vec<(usize, Members)> {
        inference
            .quorums
            .iter()
            .map(|quorum| (quorum.needed, quorum.of.clone()))
            .collect()
    }

    fn assert_found(members: &str, quorums: &[(usize, &str)]) {
        let found = infer(members, |delayed| Some(in_turn(quorums, delayed)));
        let wanted = Vec::from_iter(quorums.iter().map(|(needed, of)| (*needed, set(of))));
        assert_eq!((shape(&found), &found.unknown), (wanted, &None));
        assert!(found.gradients.len() <= 4 * members.len(), "{quorums:?}");
    }

    #[test]
    fn every_quorum_of_up_to_seven_is_found() {
        for size in 2..=7 {
            let all = &"1234567"[..size];
            assert_found(all, &[]);
            (1..size).for_each(|needed| assert_found(all, &[(needed, all)]));
            (1..size - 1).for_each(|needed| assert_found(all, &[(1, "1"), (needed, &all[1..])]));
        }
    }

    #[test]
    fn a_certain_wait_is_kept_when_no_time_is_left_to_count_it() {
        let mut found = Inference::among(set("2"));
        for gradient in [3.2, 2.7, 3.9] {
            found.record(set("2"), Some(gradient));
        }
        assert_eq!(found.advance(), [set("2")]);
        found.is_out_of_time = true;
        assert!(found.advance().is_empty());
        assert_eq!(shape(&found), [(1, set("2"))]);
    }

    #[test]
    fn one_stall_of_the_machine_changes_no_answer() {
        for (stalled, error) in (0..12).flat_map(|window| [(window, 6.3), (window, -6.3)]) {
            let mut windows = 0..;
            let found = infer("123", |delayed| {
                let is_stalled = windows.next() == Some(stalled);
                Some(in_turn(&[(1, "3")], delayed) + error * f64::from(is_stalled))
            });
            assert_eq!(
                (shape(&found), &found.unknown),
                (vec![(1, set("3"))], &None)
            );
            assert_eq!(found.quorums[0].gradient.times(), Some(1));
        }
    }

    #[test]
    fn a_wait_in_every_other_window_is_not_taken_for_stalls() {
        let mut gradients = [0.0, 1.0].into_iter().cycle();
        assert!(infer("1", |_| gradients.next()).unknown.is_some());
    }

    #[test]
    fn special_members_are_found() {
        assert_found("2345", &[(1, "4")]);
        assert_found("23", &[(1, "2"), (1, "3")]);
        assert_found("12345", &[(2, "135")]);
        assert_found("1234", &[(1, "34"), (1, "12")]);
    }

    #[test]
    fn unequal_votes_are_not_taken_for_a_quorum() {
        for heavy in set("1234") {
            let votes = |delayed: &Members| delayed.len() + usize::from(delayed.contains(&heavy));
            let found = infer("1234", |delayed| Some(f64::from(votes(delayed) >= 3)));
            assert!(
                found.unknown.is_some() && found.quorums.is_empty(),
                "{heavy}: {:?}",
                shape(&found)
            );
        }
    }

    #[test]
    fn missing_answers_and_ambiguous_gradients_are_unknown() {
        assert!(infer("12", |_| None).unknown.unwrap().contains("too few"));
        assert!(
            infer("12", |_| Some(0.5))
                .unknown
                .unwrap()
                .contains("may or may not")
        );
    }

    #[test]
    fn noise_makes_answers_unknown_before_it_makes_them_wrong() {
        let mut state = 42_u64;
        let mut noise = || {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 40) as f64 / f64::from(1 << 23) - 1.0
        };
        for (size, least) in [(0.3, 100), (0.8, 20)] {
            let runs = (0..100).map(|_| {
                infer("123", |delayed| {
                    Some(in_turn(&[(2, "123")], delayed) + size * noise())
                })
            });
            let decided = Vec::from_iter(runs.filter(|found| found.unknown.is_none()));
            assert!(decided.len() >= least, "{size}: {}", decided.len());
            assert!(
                decided
                    .iter()
                    .all(|found| shape(found) == [(2, set("123"))])
            );
        }
    }
}
