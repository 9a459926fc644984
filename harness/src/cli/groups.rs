//! Groups the commands in `--help` by task. clap has headings for options, but not for subcommands.

use std::fmt::Write as _;

use clap::Command;

/// The width of help texts on a wide terminal.
pub(super) const MAX_WIDTH: usize = 100;

/// Adds headings to the list of subcommands. Each group is given as the name of its first subcommand and its heading.
pub(super) fn with_headings(command: Command, groups: &[(&str, &str)]) -> Command {
    // clap still aligns and wraps the list.
    let list = command.clone().help_template("Commands\n{subcommands}");
    let mut list = list.disable_help_subcommand(true).max_term_width(MAX_WIDTH);
    let style = *command.get_styles().get_header();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for line in list.render_help().to_string().lines().skip(1) {
        let starts_group = |(first, _): &&(&str, &str)| line.starts_with(&format!("  {first} "));
        if let Some((_, heading)) = groups.iter().find(starts_group) {
            let _ = writeln!(template, "\n{style}{heading}:{style:#}");
        }
        let _ = writeln!(template, "{line}");
    }
    let _ = write!(
        template,
        "\n{style}Options:{style:#}\n{{options}}{{after-help}}"
    );
    command.help_template(template)
}
