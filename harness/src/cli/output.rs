pub(super) use results::sheet::aligned as table;
use trials::run::RunError;
use vocab::terminal;
pub(super) use vocab::terminal::print_error;

use super::CliError;

/// Prints to standard output.
pub(super) fn print(text: &str) -> Result<(), CliError> {
    terminal::print(text).map_err(|error| RunError::Output(error).into())
}

/// Refuses a directory for results that already has files.
pub(super) fn refuse_used_directory(dir: Option<&std::path::Path>) -> Result<(), CliError> {
    match dir.filter(|dir| dir.read_dir().is_ok_and(|mut files| files.next().is_some())) {
        Some(dir) => Err(CliError::Refused(format!(
            "{} is not empty; name another directory",
            dir.display()
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let row = |cells: [&str; 2]| cells.map(str::to_owned).to_vec();
        assert_eq!(
            table(&[row(["etcd", "one"]), row(["depfast-raft", "two"])]),
            "etcd          one\ndepfast-raft  two\n"
        );
    }
}
