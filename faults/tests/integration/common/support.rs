//! Helpers that the unit tests and the integration tests share.

/// Reports that a test is skipped, in the form that `scripts/test.sh` counts as not run.
pub(crate) fn skip(test: &str, reason: &str) {
    println!("skipped: {test}: {reason}");
}

/// The rows of a table, whose columns are separated by `|`.
pub(crate) fn rows<const N: usize>(table: &str) -> impl Iterator<Item = [&str; N]> {
    table.trim().lines().map(|row| {
        let columns: Vec<&str> = row.split('|').map(str::trim).collect();
        columns.try_into().unwrap()
    })
}
