use openssh::{Command, Session};

/// Builds a command that runs a script with `sh` on a machine. Each line must be a complete command. The lines are
/// joined, because some login shells, such as csh, reject line breaks in quotes.
pub(super) fn script<'s>(
    session: &'s Session,
    text: &str,
    arguments: impl IntoIterator<Item = impl AsRef<str>>,
) -> Command<'s> {
    let mut command = session.command("sh");
    command.args(["-c", &on_one_line(text), "sh"]);
    command.args(arguments);
    command
}

fn on_one_line(text: &str) -> String {
    text.trim().lines().collect::<Vec<_>>().join("; ")
}
