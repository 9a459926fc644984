//! Formats quantities for the sentences of a diagnosis.

use vocab::numbers::significant;

pub(super) fn bytes(amount: f64) -> String {
    let mut units = [(1e9, "GB"), (1e6, "MB"), (1e3, "KB")].into_iter();
    match units.find(|(size, _)| amount >= *size) {
        Some((size, unit)) => format!("{} {unit}", significant(amount / size)),
        None => format!("{:.0} B", amount.max(0.0).abs()),
    }
}

pub(super) fn rate(per_second: f64) -> String {
    format!("{}/s", bytes(per_second))
}

pub(super) fn percent(share: f64) -> String {
    format!("{:.0} %", 100.0 * share.abs())
}
