use std::path::{Path, PathBuf};

use clap::Args;
use clusters::runtime::{self, StopSignals};
use results::RunDir;
use trials::run;
use trials::sudo::Handover;

use super::{CliError, Exit, output};
use crate::archive::server;
use crate::flags;

/// Regenerates the tables, figures and report of a run from its result files.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  depbench report runs/quickstart-20260101T120000Z\n  depbench report --serve runs"
)]
pub(super) struct ReportArgs {
    /// The directory of the run. With --serve, a folder that contains runs (default: `runs`).
    #[arg(required_unless_present = "serve")]
    dir: Option<PathBuf>,
    /// Serve the runs to a browser on this machine instead, where you can search and compare them. Stop with Ctrl-C.
    #[arg(long)]
    serve: bool,
    /// The port to listen on at 127.0.0.1. The default is any free port.
    #[arg(long, requires = "serve", value_parser = flags::whole(0..=u16::MAX))]
    port: Option<u16>,
    #[command(flatten)]
    detail: flags::Verbose,
}

impl ReportArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let dir = self.dir.unwrap_or_else(|| "runs".into());
        if self.serve {
            return runtime::block_on(serve(&dir, self.port.unwrap_or(0)))?;
        }
        let dir = RunDir::open(&dir)?;
        let _handover = Handover::of_results(dir.path());
        let report = match run::RunReport::of(&dir) {
            Err(kept @ run::RunError::KeptAsStored { .. }) => return show_stored(dir.path(), kept),
            report => report?,
        };
        // The text is printed first, because the disk may have no room for the files.
        let printed = report
            .print(dir.path(), self.detail.detail())
            .map_err(run::RunError::Output);
        report.judge(&dir)?;
        let page = report.draw(&dir)?;
        printed?;
        output::print(&format!("report: {}\n", page.display()))?;
        Ok(Exit::Pass)
    }
}

/// Points to the report that an earlier version has drawn.
fn show_stored(dir: &Path, kept: run::RunError) -> Result<Exit, CliError> {
    let page = dir.join("report.html");
    if !page.exists() {
        return Err(kept.into());
    }
    output::print(&format!("{kept}\nreport: {}\n", page.display()))?;
    Ok(Exit::Pass)
}

async fn serve(dir: &Path, port: u16) -> Result<Exit, CliError> {
    let folder = dir.canonicalize().ok().filter(|folder| folder.is_dir());
    let folder = folder.ok_or_else(|| {
        CliError::Refused(format!(
            "{} is not a folder; name the one that holds your runs",
            dir.display()
        ))
    })?;
    let mut stop = StopSignals::catch().map_err(CliError::system("catch signals"))?;
    let listener = server::listen(port)
        .await
        .map_err(CliError::system(format!("listen on port {port}")))?;
    let address = listener
        .local_addr()
        .map_err(CliError::system("find the port"))?;
    output::print(&format!(
        "until you press Ctrl-C, the runs are at http://{address}/\n"
    ))?;
    tokio::select! {
        never = server::serve(listener, folder) => match never {},
        () = stop.stopped() => Ok(Exit::Interrupted),
    }
}
