mod injector;

use node::cgroup;
use vocab::units::{Cpus, Share, Span};

use self::injector::QuotaInjector;
use super::prelude::*;
use crate::backend::lacks_cpu;

/// Parameters of `cpu.quota`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CpuQuota {
    /// The quota as a share of what `of` names, above 0% and below 100%. Either this or `cpus` is required.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<Share>,
    /// What `share` refers to (default: `capacity`). Only `usage` slows a server down on a machine of any size.
    #[serde(default, skip_serializing_if = "ShareBase::is_default")]
    pub of: ShareBase,
    /// The quota as an amount of CPU time. It must be at least 0.01cpu, and less than the node's capacity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpus: Option<Cpus>,
    /// The period of the quota, from 1ms to 1s. The default of 100ms is lengthened if the server would get less than 1ms per
    /// period, which is the kernel's minimum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<Span>,
}

/// The amount of CPU time that a `share` refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ShareBase {
    /// The node's CPU budget. Without one, it is the cores that the server is pinned to, or all CPUs of the machine.
    #[default]
    Capacity,
    /// One CPU, or the node's CPU budget if that is smaller.
    Core,
    /// The server's average over the baseline, or over the last 3.5 s if the baseline is shorter or the fault starts later. The
    /// quota is never below 0.001 CPUs.
    Usage,
}

impl ShareBase {
    fn is_default(&self) -> bool {
        *self == ShareBase::default()
    }
}

/// The setting that makes a quota take effect on any machine.
const REMEDY: &str = "to slow it down on any machine, write `{cpu.quota: {share: 5%, of: usage}}`";

/// `cpu.max` or `cpu.cfs_quota_us` on the server's cgroup.
pub(super) const CGROUP: Backend = Backend {
    name: "cgroup quota",
    needs: "root, cgroup controller cpu",
    site: Site::Node,
    missing: |facts, _| lacks_cpu(facts, "quotas"),
};

/// Alternates `SIGSTOP` and `SIGCONT` according to the CPU time used.
const DUTY_CYCLE: Backend = Backend {
    name: "duty cycle (SIGSTOP/SIGCONT)",
    ..Backend::SIGNALS
};

const CASES: &[FidelityCase] = &[
    case("cpu.quota=2%", 2.0),
    case("cpu.quota=5%", 5.0),
    case("cpu.quota=10%", 10.0),
    case("cpu.quota=25%", 25.0),
    case("cpu.quota=50%", 50.0),
    case("cpu.quota=75%", 75.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase {
        proof: DemandProof::Throttled,
        ..FidelityCase::new(fault, Work::Compute, Measure::During(CPU_SHARE), asked)
    }
}

const PRESETS: &str = "
    atc22-slow-cpu-follower | ATC'22 table 2, follower (there with `period: 1s`)   | {cpu.quota: {share: 5%}}
    atc22-slow-cpu-leader   | ATC'22 table 2, leader (there with `period: 1s`)     | {cpu.quota: {share: 50%}}
    hotos21-slow-cpu        | HotOS'21 table 1, follower (there with `period: 1s`) | {cpu.quota: {share: 5%}}
";

/// New throttling in a larger share of the periods after the fault counts as a residue.
const MAX_RESIDUAL_THROTTLED_PERCENT: f64 = 50.0;

impl FaultKind for CpuQuota {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "limits the CPU time of the server",
            examples: &["cpu.quota=5%", "cpu.quota=2%", "cpu.quota=81%"],
            backends: &[CGROUP, DUTY_CYCLE],
            tolerance: Some(Tolerance::Points(1.0)),
            cases: CASES,
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::CpuShare
    }

    fn parameter_for(value: &str) -> Option<&'static str> {
        Some(if value.ends_with("cpu") {
            "cpus"
        } else {
            "share"
        })
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.share.is_some() == self.cpus.is_some() {
            problems.add_with_help(
                at.clone(),
                "the quota needs exactly one size, expected either `share` or `cpus`",
                "write `{share: 5%, of: usage}` for a twentieth of what the server uses, or `{cpus: 0.05cpu}`",
            );
        } else if self.cpus.is_some() && !self.of.is_default() {
            problems.add(
                at.key("of"),
                "`of` says what a `share` refers to, so it cannot be combined with `cpus`",
            );
        }
        if let Some(Err(error)) = self.period.map(cgroup::CpuBandwidth::check_period) {
            problems.add(at.key("period"), error.to_string());
        }
        if self.share == Some(Share::NONE) {
            problems.add_with_help(
                at.key("share"),
                "a server with 0% of its CPU is stopped, not slow, expected above 0% and below 100%",
                "use `process.pause` to stop it",
            );
        }
        if self.share == Some(Share::ALL) {
            problems.add(
                at.key("share"),
                "100% is no limit, expected above 0% and below 100%",
            );
        }
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        (backend == DUTY_CYCLE).then(|| {
            "without cgroups the server is stopped and continued by signals, and runs up to a fifth of a millisecond too long each time"
                .to_owned()
        })
    }

    /// Falls back to signals if the node has no cgroups of its own, even though the machine supports them.
    fn backend_on(&self, context: &FaultContext, best: Backend) -> Backend {
        match context.cgroup {
            Some(_) => best,
            None => DUTY_CYCLE,
        }
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(QuotaInjector::new(self, backend, context)?))
    }

    fn in_words(&self, place: &Place) -> String {
        let its = place.its();
        let size = match (self.share.map(spaced), self.of) {
            (Some(share), ShareBase::Capacity) => format!("at {share} of {its} CPU"),
            (Some(share), ShareBase::Core) => format!("at {share} of {its} core"),
            (Some(share), ShareBase::Usage) => format!("at {share} of {its} usual CPU time"),
            (None, _) => format!("limited to {} CPUs", self.cpus.map_or(0.0, Cpus::get)),
        };
        format!("{place} {size}{}", spaced(self.periods()))
    }

    fn slack(&self, readings: &BeforeAndAfter<'_>) -> Option<Slack> {
        let usage = readings.before(CPUS_USED)?;
        let limit = self.limit(readings.before(CPU_CAPACITY)?, usage);
        (limit >= usage && self.of != ShareBase::Usage).then(|| Slack {
            reason: format!(
                "the server uses {usage:.3} CPUs, and the quota allows {limit:.3}; {}",
                self.remedy()
            ),
            // An absolute quota may be meant for a later peak, whereas a share is most likely just too large for this
            // server.
            may_end_trial: self.share.is_some(),
        })
    }

    fn counts_demand(&self) -> bool {
        true
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        throttling(readings, self.remedy())
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        residual_throttling(readings)
    }
}

/// Judges a quota. The `remedy` is advised if the server did not need more.
pub(super) fn throttling(readings: &BeforeAndAfter<'_>, remedy: &str) -> Effect {
    if let Some(outside) = readings.outside_cpu_share().or_else(|| overrun(readings)) {
        return outside;
    }
    match (readings.now(THROTTLED_PERIODS), readings.now(ALLOWED_SHARE)) {
        (Some(0.0), _) => {}
        (None, Some(allowed)) => {
            let reason = "no period of the quota had ended when it was probed";
            // A server that used more than the quota before, and now keeps it, has been held back.
            let quota = readings.now(CPU_QUOTA).zip(readings.before(CPUS_USED));
            return if readings.before(CPU_SHARE) > Some(allowed)
                || quota.is_some_and(|(quota, used)| used > quota)
            {
                Effect::unproven(reason)
            } else {
                Effect::unmeasured(format!(
                    "{reason}; let the fault last longer, or shorten `period`"
                ))
            };
        }
        _ => return readings.confirmed_by(&[THROTTLED_PERIODS]),
    }
    let [used, limit] = [CPUS_USED, CPU_QUOTA].map(|probe| readings.now(probe).unwrap_or_default());
    Effect::none(format!(
        "the server used {used:.3} CPUs and never needed more than its quota of {limit:.3}; {remedy}"
    ))
}

/// Checks only for throttling. The CPU share proves nothing, because a healthy server may be catching up or idle.
pub(super) fn residual_throttling(readings: &BeforeAndAfter<'_>) -> Option<String> {
    let throttled = readings.now(THROTTLED_PERIODS)?;
    let is_new = readings.before(THROTTLED_PERIODS)? == 0.0;
    (is_new && throttled > MAX_RESIDUAL_THROTTLED_PERCENT)
        .then(|| format!("the server is still throttled in {throttled:.0}% of all periods"))
}

/// The quota that is in force.
pub(super) const CPU_QUOTA: Probe = Probe::new("cpu_quota", "cpu");

/// The most CPUs by which a server may exceed what its quota allows. On a large machine, the tolerance of one percentage point of
/// the capacity is more than a whole server uses, so it would accept a quota that does not work.
const MAX_OVERRUN: f64 = 0.02;

/// Returns a failing verdict if the server exceeded its quota by more than [`MAX_OVERRUN`], which counts for each CPU
/// of a large quota.
fn overrun(readings: &BeforeAndAfter<'_>) -> Option<Effect> {
    let allowed = readings.now(ALLOWED_SHARE)? / 100.0 * readings.now(CPU_CAPACITY)?;
    let used = readings.now(CPUS_USED)?;
    (used > allowed + MAX_OVERRUN * allowed.max(1.0)).then(|| {
        Effect::outside(format!(
            "the server got {used:.3} CPUs, but should get at most {allowed:.3}"
        ))
    })
}

impl fmt::Display for CpuQuota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.share
            .iter()
            .try_for_each(|share| write!(f, "{share}"))?;
        self.cpus.iter().try_for_each(|cpus| write!(f, "{cpus}"))?;
        let base = match self.of {
            ShareBase::Capacity => "",
            ShareBase::Core => " of a core",
            ShareBase::Usage => " of usage",
        };
        write!(f, "{base}{}", self.periods())
    }
}

impl CpuQuota {
    /// A quota that leaves the server this share of what it uses.
    pub fn of_usage(share: Share) -> CpuQuota {
        CpuQuota {
            share: Some(share),
            of: ShareBase::Usage,
            cpus: None,
            period: None,
        }
    }

    /// The quota in CPUs, for a server that uses `usage` CPUs of its node's `capacity`.
    fn limit(&self, capacity: f64, usage: f64) -> f64 {
        let Some(share) = self.share.map(Share::fraction) else {
            return self.cpus.map_or(capacity, Cpus::get);
        };
        match self.of {
            ShareBase::Capacity => share * capacity,
            ShareBase::Core => share * capacity.min(1.0),
            // The user cannot foresee the usage, so a quota that the kernel would refuse is raised instead.
            ShareBase::Usage => (share * usage.min(capacity)).max(cgroup::CpuBandwidth::MIN_CPUS),
        }
    }

    fn remedy(&self) -> &'static str {
        match self.of {
            ShareBase::Usage => {
                "it needed less than it had used before, so let it settle in a longer `warmup`"
            }
            ShareBase::Capacity | ShareBase::Core => REMEDY,
        }
    }

    /// Returns the suffix that names the period in tables and sentences.
    fn periods(&self) -> String {
        let named = self.period.map(|period| format!(" in periods of {period}"));
        named.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_quota_is_confirmed_when_the_server_wants_more() {
        let probes = [
            CPU_SHARE,
            THROTTLED_PERIODS,
            ALLOWED_SHARE,
            CPUS_USED,
            CPU_QUOTA,
            CPU_CAPACITY,
        ];
        let table = "
            80 | 5.2 100                | the fault took effect
            1  | 1.0 0 - 0.01 0.05      | no effect: the server used 0.010 CPUs and never needed more than its quota of 0.050; to slow
            80 | 6.0 9 5.1              | the fault took effect
            80 | 6.2 9 5.1              | not have the requested severity: the server got 6.2% of its machine, but should get at most 5.1%
            80 | 5.0 - 5.1              | not be fully verified: no period
            4  | 4.0 - 5.1              | was not proven: no period
            1  | 0.5 9 0.1 0.32 0.05 64 | the server got 0.320 CPUs, but should get at most 0.064
        ";
        assert_effects("cpu.quota=5%", probes, table);
    }

    #[test]
    fn a_busy_server_must_get_its_quota() {
        let probes = [
            CPU_SHARE,
            LEAST_SHARE,
            RUNNABLE_TIME,
            STOPPED_TIME,
            THROTTLED_PERIODS,
        ];
        let table = "
            | 45 48 100 - 90 | the fault took effect
            | 11 48 100   | the server was busy and got 11.0% of its machine, but should get at least 48.0%
            | 11 48 12 85 | the server was busy and got 11.0%
            | 11 48 60 - 5 | the fault took effect
        ";
        assert_effects("cpu.quota=50%", probes, table);
    }

    #[test]
    fn only_a_share_of_the_capacity_grows_with_the_machine() {
        for (fields, expected) in [
            ("{share: 50%}", [0.25, 1.0, 32.0]),
            ("{share: 50%, of: core}", [0.25, 0.5, 0.5]),
            ("{share: 50%, of: usage}", [0.1; 3]),
            ("{share: 0.1%, of: usage}", [0.001; 3]),
            ("{cpus: 0.05cpu}", [0.05; 3]),
        ] {
            let quota: CpuQuota = serde_yaml::from_str(fields).unwrap();
            let limits = [0.5, 2.0, 64.0].map(|capacity| quota.limit(capacity, 0.2));
            assert_eq!(limits, expected, "{fields}");
        }
    }
}
