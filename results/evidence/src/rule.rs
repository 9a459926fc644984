//! Names the rules between a second of load and the verdict on plain trials. `docs/method/statistics.md` has the same list.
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
        /// Ratios leave out the seconds that other work disturbed.
        QuietSeconds = "Quiet seconds",
        /// They count after all if the faults may have caused the disturbance.
        SuspectDisturbance = "Suspect disturbance",
        /// A trial whose baseline had a long outage is invalid.
        WorkingBaseline = "Working baseline",
        /// A baseline is converted to the speed that the CPUs had later.
        Gauge = "Gauge",
        /// The drift of the control trials is divided out.
        Controls = "Controls",
        /// The median of all baselines counts beside a trial's own one.
        CommonBaseline = "Common baseline",
        /// That median stands in for a baseline that was disturbed throughout.
        StandIn = "Stand-in",
        /// Controls excuse nothing in a trial that is longer than they are.
        ShortControls = "Short controls",
        /// The interval of a few trials ends near them.
        FewTrials = "Few trials",
        /// The interval includes the trials that rank next to the median.
        MiddleTrials = "Middle trials",
        /// The interval includes the one without a single control.
        SingleControl = "Single control",
        /// The interval includes the one without the gauge, if the fault may have moved that.
        MovedGauge = "Moved gauge",
        /// A percentile with too few requests has no upper end.
        FewRequests = "Few requests",
        /// A pass does not rest on a fault that took almost nothing.
        FeltFault = "Felt fault",
        /// A failure does not rest on requests that waited for one of depbench's own clients.
        EnoughClients = "Enough clients",
        /// A pass rests on all trials, because those without a ratio may be the worst.
        AllCompared = "All compared",
        /// Without controls, other work on the machines cannot have brought the verdict about.
        Undisturbed = "Undisturbed",
        /// Without controls, a pass does not rest on a baseline that dipped or was still rising.
        SteadyBaseline = "Steady baseline",
        /// A system that was still improving as its controls ended may have gone on improving.
        WarmingUp = "Warming up",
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
