//! Names the rules between a second of load and the verdict. `docs/method/statistics.md` has the same list.
//!
//! A test switches off each rule in turn, and requires that a simulated store then gets a worse verdict.

use std::cell::Cell;

use records::string_enum;

string_enum! {
    /// A rule of the verdict.
    pub enum Rule {
        /// Seconds in which depbench was restarting its clients do not count.
        LostClients = "Lost clients",
        /// A second counts only if its faults were in their planned state.
        FaultInForce = "Fault in force",
        /// A second does not count if most of its successes came just before or after the fault.
        HealthyMoment = "Healthy moment",
        /// A request that began under the fault counts for it, even if it was answered later.
        LateAnswers = "Late answers",
        /// An outage at the end of a phase adds the requests that it kept the clients from sending.
        Unanswered = "Unanswered requests",
        /// A trial whose baseline had a long outage is invalid.
        WorkingBaseline = "Working baseline",
        /// A baseline far below the others of its cell is no reference.
        LowBaseline = "Low baseline",
        /// The seconds that no other work disturbed give the interval.
        QuietSeconds = "Quiet seconds",
        /// The other baselines stand in there for one that was disturbed throughout.
        StandIn = "Stand-in",
        /// The interval of a few trials ends near them.
        FewTrials = "Few trials",
        /// A percentile with too few requests has no upper end.
        FewRequests = "Few requests",
        /// A pass does not rest on a fault that took almost nothing.
        FeltFault = "Felt fault",
        /// A failure does not rest on requests that waited for one of depbench's own clients.
        EnoughClients = "Enough clients",
        /// A pass does not overlook the trials that were not served.
        AllServed = "All served",
        /// A pass rests on all trials, because those without a ratio may be the worst.
        AllCompared = "All compared",
        /// Other work on the machines cannot have brought the verdict about.
        Undisturbed = "Undisturbed",
        /// A pass does not rest on a baseline that dipped or was still rising.
        SteadyBaseline = "Steady baseline",
        /// A verdict must also hold without the change that the control trials show.
        Drift = "Drift",
        /// One trial has a longer fault, and must keep the bound too.
        LongerTrial = "Longer trial",
        /// Harm that grew during that trial counts on top of its ratio.
        LateHarm = "Late harm",
        /// An outage that only that trial was long enough to meet rules out a pass.
        LateOutage = "Late outage",
        /// An early pass takes five trials.
        FiveTrials = "Five trials",
        /// Trials that differ widely are followed by longer ones.
        ErraticTrials = "Erratic trials",
        /// Harm in a shorter trial still rules out a pass if no longer one has met the like.
        UnrepeatedHarm = "Unrepeated harm",
    }
}

thread_local! {
    static SWITCHED_OFF: Cell<Option<Rule>> = const { Cell::new(None) };
}

impl Rule {
    /// Whether the rule is in force, which it always is outside [`Rule::switched_off`].
    pub fn applies(self) -> bool {
        SWITCHED_OFF.get() != Some(self)
    }

    /// Runs `work` without this rule, so that a test can show what the rule is needed for.
    pub fn switched_off<T>(self, work: impl FnOnce() -> T) -> T {
        let before = SWITCHED_OFF.replace(Some(self));
        let result = work();
        SWITCHED_OFF.set(before);
        result
    }
}
