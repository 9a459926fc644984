//! Helpers that the unit tests and the integration tests share.

/// Why a test cannot run here.
#[derive(Clone, Copy)]
pub(crate) enum Reason<'a> {
    /// Only another kernel could run it.
    Kernel(&'a str),
    /// Root, a package or a setting of this machine would help.
    Machine(&'a str),
}

/// Reports that a test is skipped, in the form that `scripts/test.sh` counts as not run.
pub(crate) fn skip(test: &str, reason: Reason<'_>) {
    match reason {
        Reason::Kernel(reason) => println!("skipped: {test}: not on this kernel: {reason}"),
        Reason::Machine(reason) => println!("skipped: {test}: {reason}"),
    }
}

/// The rows of a table, whose columns are separated by `|`.
pub(crate) fn rows<const N: usize>(table: &str) -> impl Iterator<Item = [&str; N]> {
    table.trim().lines().map(|row| {
        let columns: Vec<&str> = row.split('|').map(str::trim).collect();
        columns.try_into().unwrap()
    })
}
