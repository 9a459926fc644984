//! The answer to the command `INFO`: a line `name:value` for each field.

/// The value of a field, if the answer has it.
pub fn info_field<'i>(info: &'i str, name: &str) -> Option<&'i str> {
    info.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
        .map(str::trim)
}
