use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use vocab::units::{Share, Span};

/// A larger quota is taken for a mistake, because it would limit nothing on any likely machine.
const MAX_CPUS: f64 = 4096.0;

/// The kernel rejects a shorter quota.
const MIN_QUOTA_US: u64 = 1000;

/// A CPU quota per period. For example, 0.66 CPUs with a period of 10 ms allow 6.6 ms in each period.
///
/// The period is how long a group that used up its quota may have to sleep: with the kernel's default of 100 ms a busy
/// server at a third of a CPU sleeps 67 ms of each, which becomes its tail latency; hence 10 ms for a node's budget.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct CpuBandwidth {
    cpus: f64,
    period: Span,
}

/// A quota that the kernel cannot enforce.
#[derive(Debug, Clone, Copy, PartialEq, thiserror::Error)]
pub enum QuotaError {
    /// The kernel's minimum quota is 1 ms per period.
    #[error(
        "a quota of {cpus:.4} CPUs in periods of {period} is below the kernel's minimum of 1ms per period: use a longer period"
    )]
    TooSmall {
        /// The CPUs asked for.
        cpus: f64,
        /// The period asked for.
        period: Span,
    },
    /// The period is outside the kernel's range of 1 ms to 1 s.
    #[error("a quota period of {0} is not between 1ms and 1s")]
    Period(Span),
    /// The number of CPUs is out of range or not a number.
    #[error("{0} is not a number of CPUs above 0 and up to 4096")]
    Cpus(f64),
}

impl CpuBandwidth {
    /// The default period of a node's budget.
    pub const BUDGET_PERIOD: Span = Span::millis(10);
    /// The default period of a fault, which is also the kernel's.
    pub const FAULT_PERIOD: Span = Span::millis(100);
    /// The kernel's smallest quota: 1 ms in a period of 1 s.
    pub const MIN_CPUS: f64 = 0.001;

    /// Creates a quota of `cpus` CPUs, averaged over each period.
    pub fn new(cpus: f64, period: Span) -> Result<CpuBandwidth, QuotaError> {
        if !(cpus > 0.0 && cpus <= MAX_CPUS) {
            return Err(QuotaError::Cpus(cpus));
        }
        CpuBandwidth::check_period(period)?;
        let quota = CpuBandwidth { cpus, period };
        if quota.quota_us() < MIN_QUOTA_US {
            return Err(QuotaError::TooSmall { cpus, period });
        }
        Ok(quota)
    }

    /// Checks that the kernel supports periods of this length.
    pub fn check_period(period: Span) -> Result<(), QuotaError> {
        if (Span::millis(1)..=Span::seconds(1)).contains(&period) {
            Ok(())
        } else {
            Err(QuotaError::Period(period))
        }
    }

    /// Returns the shortest period, in whole milliseconds, in which `cpus` reaches the kernel's minimum quota.
    pub fn shortest_period(cpus: f64) -> Span {
        Span::from(Duration::from_millis((1.0 / cpus).ceil() as u64))
    }

    /// Returns a share of this quota, with a new period.
    pub fn share(self, share: Share, period: Span) -> Result<CpuBandwidth, QuotaError> {
        CpuBandwidth::new(self.cpus * share.fraction(), period)
    }

    /// Returns the quota divided by the period, which is the average number of CPUs allowed.
    pub fn cpus(self) -> f64 {
        self.cpus
    }

    /// Returns the period over which the quota is enforced.
    pub fn period(self) -> Span {
        self.period
    }

    pub(super) fn period_us(self) -> u64 {
        self.period.duration().as_micros() as u64
    }

    pub(super) fn quota_us(self) -> u64 {
        (self.cpus * self.period_us() as f64).round() as u64
    }
}

impl fmt::Display for CpuBandwidth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cpus = format!("{:.3}", self.cpus);
        let cpus = cpus.trim_end_matches('0').trim_end_matches('.');
        write!(f, "{cpus} CPUs in periods of {}", self.period)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_quotas_to_kernel_units() {
        let budget = CpuBandwidth::new(0.66, CpuBandwidth::BUDGET_PERIOD).unwrap();
        assert_eq!((budget.quota_us(), budget.period_us()), (6600, 10_000));
        let five = "5%".parse().unwrap();
        let fault = budget.share(five, CpuBandwidth::FAULT_PERIOD).unwrap();
        assert_eq!((fault.quota_us(), fault.period_us()), (3300, 100_000));
        assert_eq!(fault.to_string(), "0.033 CPUs in periods of 100ms");
    }

    #[test]
    fn the_shortest_period_is_valid_for_the_kernel() {
        for (cpus, millis) in [(4.0, 1), (1.0 / 3.0, 3), (0.33, 4), (0.1, 10)] {
            let period = CpuBandwidth::shortest_period(cpus);
            assert_eq!(period, Span::millis(millis));
            assert!(CpuBandwidth::new(cpus, period).is_ok());
        }
    }

    #[test]
    fn rejects_quotas_outside_the_kernels_range() {
        let one_cpu = CpuBandwidth::new(1.0, CpuBandwidth::BUDGET_PERIOD).unwrap();
        let share = "5%".parse().unwrap();
        let error = one_cpu
            .share(share, CpuBandwidth::BUDGET_PERIOD)
            .unwrap_err();
        assert!(error.to_string().contains("use a longer period"), "{error}");
        assert!(CpuBandwidth::new(f64::NAN, CpuBandwidth::BUDGET_PERIOD).is_err());
        assert!(CpuBandwidth::new(1.0, Span::seconds(2)).is_err());
        assert!(CpuBandwidth::new(0.0, CpuBandwidth::BUDGET_PERIOD).is_err());
    }
}
