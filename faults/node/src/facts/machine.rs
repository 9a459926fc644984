use std::time::Duration;

use nix::time::{ClockId, clock_getres};
use vocab::units::Span;

/// Returns the default TCP congestion control algorithm of this network namespace, such as `cubic` or `bbr`.
pub(super) fn congestion_control() -> Option<String> {
    let text = std::fs::read_to_string("/proc/sys/net/ipv4/tcp_congestion_control").ok()?;
    Some(text.trim().to_owned())
}

/// The resolution of the kernel's timers.
pub fn tick() -> Span {
    let grain = clock_getres(ClockId::CLOCK_MONOTONIC_COARSE);
    grain.map_or(Span::millis(10), |grain| Duration::from(grain).into())
}

pub(super) fn system() -> String {
    field("/etc/os-release", "PRETTY_NAME", '=')
}

pub(super) fn processor() -> String {
    // On Arm, the kernel reports no model name.
    field("/proc/cpuinfo", "model name", ':')
}

/// Returns the value of `key` in a text file.
fn field(path: &str, key: &str, separator: char) -> String {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix(key)?.trim_start().strip_prefix(separator));
    value.map_or_else(
        || "unknown".to_owned(),
        |value| value.trim().trim_matches('"').to_owned(),
    )
}
