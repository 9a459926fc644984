use std::io;
use std::path::Path;

use clap::Args;
use clusters::StateDir;
use clusters::running::{self, Follow, RunningError};
use clusters::runtime;
use results::RunDir;
use results::record::LogLine;
use vocab::terminal::not_one_of;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::output;
use super::{CliError, Exit};

/// Shows what the servers have printed, in a finished run or on a running cluster.
///
/// For a finished run, the lines of all servers and depbench's own events are merged in the order of time.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  depbench logs runs/etcd-20260101T120000Z s1 s2 --from 12s --to 16s\n  depbench logs s1 --follow"
)]
pub(super) struct LogsArgs {
    /// The nodes: `s1`, or `RUN/s1` if several runs are active. The default is all nodes. To read finished trials, begin with
    /// the directory of a run, a cell or a trial.
    nodes: Vec<String>,
    /// Keep printing new output until the nodes stop.
    #[arg(long, short)]
    follow: bool,
    /// Show only the lines from this time of each finished trial on, counted from the start of its load.
    #[arg(long, value_name = "TIME", conflicts_with = "follow")]
    from: Option<Span>,
    /// Show only the lines up to this time of each finished trial.
    #[arg(long, value_name = "TIME", conflicts_with = "follow")]
    to: Option<Span>,
}

impl LogsArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let dir = self
            .nodes
            .first()
            .and_then(|first| Path::new(first).canonicalize().ok());
        if let Some(dir) = dir
            && let Some(run) = dir
                .ancestors()
                .find(|run| run.join("environment.json").exists())
        {
            return self.show_finished(&RunDir::open(run)?, &dir);
        }
        if self.from.or(self.to).is_some() {
            return Err(CliError::Refused(
                "--from and --to need the directory of a run".to_owned(),
            ));
        }
        match runtime::block_on(self.show())? {
            // The reader has closed the pipe.
            Err(RunningError::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
                Ok(Exit::Pass)
            }
            shown => shown.map(|()| Exit::Pass).map_err(CliError::from),
        }
    }

    /// Prints the trials of `run` that lie in `dir`.
    fn show_finished(&self, run: &RunDir, dir: &Path) -> Result<Exit, CliError> {
        let (nodes, known) = (
            &self.nodes[1..],
            Vec::from_iter(
                run.environment()
                    .nodes
                    .iter()
                    .map(|node| node.node.as_str()),
            ),
        );
        if let Some(node) = nodes.iter().find(|node| !known.contains(&node.as_str())) {
            return Err(CliError::Refused(format!(
                "this run has no node `{node}`: {}",
                not_one_of(node, known)
            )));
        }
        let time = |span| TrialTime::default().plus(span);
        let is_wanted = |line: &LogLine| {
            (nodes.is_empty()
                || line.source == LogLine::EVENTS
                || nodes
                    .iter()
                    .any(|node| line.source.starts_with(&format!("{node}-"))))
                && self
                    .from
                    .is_none_or(|from| line.at.is_some_and(|at| at >= time(from)))
                && self
                    .to
                    .is_none_or(|to| line.at.is_some_and(|at| at <= time(to)))
        };
        for trial in run
            .trials()?
            .iter()
            .filter(|trial| trial.path().starts_with(dir))
        {
            let lines = trial
                .log_lines()?
                .into_iter()
                .filter(is_wanted)
                .map(|line| {
                    let at = line
                        .at
                        .map_or("-".to_owned(), |at| format!("{:.2}s", at.seconds()));
                    format!("{at:>8}  {:8}  {}\n", line.source, line.text)
                });
            output::print(&format!(
                "trial {}\n{}",
                trial.record().setup.id,
                String::from_iter(lines)
            ))?;
        }
        Ok(Exit::Pass)
    }

    async fn show(self) -> Result<(), RunningError> {
        let up = running::everywhere(&StateDir::of_this_user()).await?;
        let named = self.nodes.iter().map(|name| running::find(&up, name));
        let named: Vec<_> = named.collect::<Result<_, _>>()?;
        let nodes = if named.is_empty() { up } else { named };
        if nodes.is_empty() {
            return Err(RunningError::Unknown {
                wanted: "*".to_owned(),
                up: Vec::new(),
            });
        }
        let follow = if self.follow { Follow::Yes } else { Follow::No };
        running::show_logs(&nodes, follow, &mut io::stdout().lock()).await
    }
}
