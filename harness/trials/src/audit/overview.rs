//! Reads finished audits, and reports them side by side.

use std::path::{Path, PathBuf};

use results::audit::Overview;
use vocab::terminal;

use super::directory::{self, RESULT};
use crate::run::RunError;
use crate::sudo::Handover;

/// The figure has a column for each audit, and a wider one is of no use.
const MAX_AUDITS: usize = 50;

/// Reads the audit of one system from each directory. Columns are named after the directories, because the audits of two
/// versions or settings have the same system.
///
/// # Errors
/// Fails if a directory holds no audit, or if there are too many.
pub fn read(dirs: &[PathBuf]) -> Result<Overview, String> {
    if dirs.len() > MAX_AUDITS {
        return Err(format!("an overview can show at most {MAX_AUDITS} audits"));
    }
    let audits = dirs.iter().map(|dir| {
        let audit = directory::read_result(dir).map_err(|error| {
            format!(
                "{} does not hold the audit of one system ({RESULT}: {error})",
                dir.display()
            )
        })?;
        let is_unique = |name: &_| dirs.iter().filter(|other| other.ends_with(name)).count() == 1;
        let name = dir.file_name().filter(is_unique).unwrap_or(dir.as_os_str());
        Ok((name.to_string_lossy().into_owned(), audit))
    });
    audits.collect::<Result<_, _>>().map(Overview)
}

/// Prints the overview, and writes its page and figure into `dir`.
///
/// # Errors
/// Fails if a file or the terminal cannot be written.
pub fn report(overview: &Overview, dir: &Path) -> Result<(), RunError> {
    let _handover = Handover::of_new(dir);
    directory::create(dir)?;
    let page = plots::write_audit_overview(dir, overview)?;
    let table = overview.sheet().text();
    terminal::print(&format!("\n{table}\nreport: {}\n", page.display())).map_err(RunError::Output)
}
