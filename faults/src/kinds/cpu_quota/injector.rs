//! Enforces a CPU quota, with the server's cgroup or with signals.

use std::any::Any;

use node::cgroup::{CgroupStat, Child, CpuBandwidth, NodeCgroup, Scope};
use vocab::units::Span;

use super::{CGROUP, CPU_QUOTA, CpuQuota, REMEDY, ShareBase};
use crate::applied::AppliedChanges;
use crate::helpers::duty_cycle::StopRule;
use crate::injector::cpu_window::{CpuWindow, percent};
use crate::injector::duty::Duty;
use crate::kinds::prelude::*;
use crate::reading::value;
use crate::servers::Servers;

const DEFAULT_PERIOD: Span = CpuBandwidth::FAULT_PERIOD;

/// The server's usage before the fault.
const USUAL_CPUS: Probe = Probe::new("usual_cpus", "cpu");

/// The largest share of its usage that a server may keep because the kernel has no smaller quota.
const MAX_RAISED_SHARE: f64 = 0.5;

const SERVER: Scope = Scope::Child(Child::Server);

pub(super) struct QuotaInjector {
    spec: CpuQuota,
    capacity: f64,
    /// The CPUs that the server used from the first probe to the first injection. It is measured once, because a server that
    /// catches up between two injections uses more than usual, and one that is in the middle of a ramp uses less.
    usage: Option<f64>,
    /// Whether the server has been watched for long enough to tell its usage without waiting.
    is_probed: bool,
    /// The CPUs and the period of the quota that is in force.
    active: Option<(f64, Span)>,
    window: CpuWindow,
    throttle: Throttle,
}

/// The mechanism that holds the server back.
enum Throttle {
    Cgroup {
        group: NodeCgroup,
        start: Box<CgroupStat>,
        applied: AppliedChanges,
    },
    Signals(Box<Duty>),
}

impl Throttle {
    /// Reads how often the server was throttled since the last mark.
    fn measure(&mut self) -> Result<Vec<Reading>, FaultError> {
        match self {
            Throttle::Cgroup { group, start, .. } => Ok(Vec::from_iter(throttled_periods(
                start,
                &group.stat(SERVER),
            ))),
            Throttle::Signals(duty) => duty.measure(),
        }
    }
}

fn throttled_periods(start: &CgroupStat, now: &CgroupStat) -> Option<Reading> {
    let ended = now.periods?.saturating_sub(start.periods?);
    let throttled = now
        .throttled_periods?
        .saturating_sub(start.throttled_periods?);
    Some(THROTTLED_PERIODS.reading(percent(throttled, ended)))
}

impl QuotaInjector {
    pub(super) fn new(
        spec: &CpuQuota,
        backend: Backend,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let capacity = context.machine_cpus();
        // A quota that does not depend on the usage can be refused before its fault is due.
        if spec.of != ShareBase::Usage {
            let cpus = checked_limit(spec, capacity, 0.0)?;
            if backend == CGROUP {
                bandwidth(spec, cpus)?;
            }
        }
        let throttle = if backend == CGROUP {
            let group = context.group(CpuQuota::NAME)?;
            Throttle::Cgroup {
                start: Box::new(group.stat(SERVER)),
                group,
                applied: AppliedChanges::new(&context.journal),
            }
        } else {
            Throttle::Signals(Box::new(Duty::new(context)))
        };
        Ok(QuotaInjector {
            spec: spec.clone(),
            capacity,
            usage: None,
            is_probed: false,
            active: None,
            window: CpuWindow::open(&Servers::of(context), capacity),
            throttle,
        })
    }
}

fn checked_limit(spec: &CpuQuota, capacity: f64, usage: f64) -> Result<f64, FaultError> {
    let limit = spec.limit(capacity, usage);
    if limit > capacity || (limit == capacity && spec.cpus.is_some()) {
        let reason = format!(
            "the server has only {capacity:.3} CPUs, so a quota of {limit} is no limit; {REMEDY}"
        );
        return Err(FaultError::unavailable(CpuQuota::NAME, reason));
    }
    if spec.of == ShareBase::Usage
        && limit == CpuBandwidth::MIN_CPUS
        && limit > MAX_RAISED_SHARE * usage
    {
        let reason = format!(
            "the server is nearly idle: it used {usage:.4} CPUs, and the smallest quota is {limit}; give it more work, or use `process.pause`"
        );
        return Err(FaultError::unavailable(CpuQuota::NAME, reason));
    }
    Ok(limit)
}

/// Converts `cpus` to a kernel quota. Only the default period is lengthened if the quota is too small for it.
fn bandwidth(spec: &CpuQuota, cpus: f64) -> Result<CpuBandwidth, FaultError> {
    let longer = match spec.of {
        // The usage varies between trials, and a small difference must not make the stalls ten times as long.
        ShareBase::Usage => CpuBandwidth::shortest_period(cpus),
        ShareBase::Capacity | ShareBase::Core => Span::seconds(1),
    };
    let within = |period| CpuBandwidth::new(cpus, period);
    let bandwidth = match spec.period {
        Some(period) => within(period),
        None => within(DEFAULT_PERIOD).or_else(|_| within(longer)),
    };
    bandwidth.map_err(|error| {
        FaultError::unavailable(
            CpuQuota::NAME,
            format!("{error} (the share is too small for this node)"),
        )
    })
}

impl Injector for QuotaInjector {
    fn inject(&mut self) -> Result<String, FaultError> {
        let is_relative = self.spec.of == ShareBase::Usage;
        if self.usage.is_none() && (is_relative || self.is_probed) {
            self.usage = value(&self.window.measure().readings, CPUS_USED);
        }
        let usage = self.usage.unwrap_or_default();
        let cpus = checked_limit(&self.spec, self.capacity, usage)?;
        let (period, detail) = match &mut self.throttle {
            Throttle::Cgroup { group, applied, .. } => {
                let quota = bandwidth(&self.spec, cpus)?;
                applied.add(group.set_quota(SERVER, quota)?);
                (
                    quota.period(),
                    format!(
                        "server limited to {quota} of a machine of {} CPUs",
                        self.capacity
                    ),
                )
            }
            Throttle::Signals(duty) => {
                let period = self.spec.period.unwrap_or(DEFAULT_PERIOD);
                let budget = period.duration().mul_f64(cpus);
                duty.start(period.duration(), StopRule::AfterUse(budget))?;
                (
                    period,
                    format!(
                        "server stopped in each period of {period} after {budget:.1?} of CPU time"
                    ),
                )
            }
        };
        self.active = Some((cpus, period));
        Ok(if is_relative {
            format!("{detail}; it used {usage:.3} CPUs before")
        } else {
            detail
        })
    }

    fn change(&mut self, kind: &dyn FaultKind) -> Result<Option<String>, FaultError> {
        let Some(spec) = (kind as &dyn Any).downcast_ref::<CpuQuota>() else {
            return Ok(None);
        };
        self.clear()?;
        self.spec = spec.clone();
        self.inject().map(Some)
    }

    fn mark(&mut self) {
        self.window.restart();
        if let Throttle::Cgroup { group, start, .. } = &mut self.throttle {
            **start = group.stat(SERVER);
        }
    }

    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let Some((cpus, period)) = self.active else {
            let readings = self.window.measure().readings;
            self.is_probed = true;
            return Ok([readings, self.throttle.measure()?].concat());
        };
        let is_unthrottled = |readings: &[Reading]| value(readings, THROTTLED_PERIODS) == Some(0.0);
        let is_throttled = || {
            !self
                .throttle
                .measure()
                .is_ok_and(|readings| is_unthrottled(&readings))
        };
        self.window
            .wait_for_throttling(period.duration(), patience, is_throttled);
        let measured = self.window.measure();
        let mut throttling = self.throttle.measure()?;
        if is_unthrottled(&throttling) && !measured.covers(period.duration()) {
            throttling.retain(|reading| reading.probe != THROTTLED_PERIODS);
        }
        let mut limits = vec![
            CPU_QUOTA.reading(cpus),
            self.window.allowed(cpus, period, measured.length),
            self.window.least(cpus, period, measured.length),
        ];
        limits.extend(self.usage.map(|usage| USUAL_CPUS.reading(usage)));
        Ok([measured.readings, limits, throttling].concat())
    }

    fn probe_passively(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        self.probe(patience)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.active = None;
        match &mut self.throttle {
            Throttle::Cgroup { applied, .. } => applied.undo(),
            Throttle::Signals(duty) => duty.end(),
        }
    }

    /// Keeps the measured usage for the next injection.
    fn suspend(&mut self) -> Result<bool, FaultError> {
        self.clear().map(|()| true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(fields: &str, cpus: f64) -> String {
        let quota = bandwidth(&serde_yaml::from_str(fields).unwrap(), cpus);
        quota.map_or_else(
            |error| error.to_string(),
            |quota| quota.period().to_string(),
        )
    }

    #[test]
    fn an_explicit_period_is_kept_or_refused() {
        assert_eq!(period("{share: 5%, period: 100ms}", 0.05), "100ms");
        assert!(period("{share: 5%, period: 100ms}", 0.002).contains("use a longer period"));
    }

    #[test]
    fn small_quotas_get_longer_periods() {
        assert_eq!(period("{share: 5%}", 0.05), "100ms");
        assert_eq!(period("{share: 5%}", 0.002), "1s");
        assert!(period("{share: 5%}", 0.0001).contains("too small"));
        assert_eq!(period("{share: 5%, of: usage}", 0.008), "125ms");
        assert_eq!(
            period("{share: 5%, of: usage}", CpuBandwidth::MIN_CPUS),
            "1s"
        );
    }
}
