//! The round with which a recovery resolves a doubt. `core/validate.rs` has the rules, and explains why they are safe.

use std::rc::Rc;
use std::time::Duration;

use super::Copilot;
use super::round::Round;
use crate::core::{Ballot, Choice, Conflicts, Doubt, Index, PilotRole, Resolution};
use crate::message::{VALIDATE, Validate};
use crate::wire::Wire;

impl Copilot {
    /// Returns a safe choice, unless the round fails, conflicting entries stay undecided for `patience`, or `is_moot` holds.
    pub(super) async fn validate(
        self: &Rc<Self>,
        (role, index, ballot): (PilotRole, Index, Ballot),
        doubt: &Doubt,
        patience: Duration,
        is_moot: impl Fn() -> bool,
    ) -> Option<Choice> {
        let resolve = |answers: &[_]| {
            self.state
                .borrow()
                .core
                .resolve(role, index, doubt, answers)
        };
        // A pilot that takes over has often committed a conflicting entry itself.
        if let Resolution::Chosen(choice) = resolve(&[]) {
            return Some(choice);
        }
        let dep = doubt.proposal.dep;
        let own = {
            let mut state = self.state.borrow_mut();
            let own = state.core.validate(role, index, ballot, dep);
            self.record_changes(&mut state);
            own.ok()?
        };
        self.env.mark("validations");
        let request = Validate {
            role,
            index,
            ballot,
            dep,
        };
        let place = (role, index, ballot.view);
        let round = Round::<Conflicts, _>::ask(self, place, VALIDATE, request.encode(), |_, _| {});
        self.wal.flushed("own fence").await;
        round.add(self.me, own);
        if !round.majority("majority of fences").await {
            return None;
        }
        let resolution = || resolve(&round.answers.borrow());
        if let Resolution::Pending(conflicting) = resolution() {
            self.env.mark("validations that wait");
            let view = self.state.borrow().core.view_state(role.other()).current;
            for (index, _) in conflicting.into_iter().zip(0..self.sizes.recoveries) {
                self.recover_soon(role.other(), index, view);
            }
            let is_over = |(): &()| is_moot() || matches!(resolution(), Resolution::Chosen(_));
            let decided = self.progressed.wait("conflicting entries", is_over);
            let _either_way = self.env.within("validation time", patience, decided).await;
        }
        match resolution() {
            Resolution::Chosen(choice) => Some(choice),
            Resolution::Pending(_) => None,
        }
    }
}
