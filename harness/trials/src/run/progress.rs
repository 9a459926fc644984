mod dashboard;
mod estimates;
mod forecast;
mod screen;
mod steal_watch;

use std::fmt;
use std::path::Path;
use std::time::{Duration, Instant};

use clusters::runtime::StopSignals;
use clusters::{Cluster, Node, Rebuilt, SetupStep};
use experiment::Experiment;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};
use results::{Interval, ResultsError, RunDir, table};
use tokio::task::JoinHandle;
use vocab::ids::NodeName;
use vocab::terminal::is_rich_terminal;

use self::dashboard::{Dashboard, Second};
use self::estimates::Estimates;
use self::forecast::Forecast;
use self::screen::Screen;
use self::steal_watch::StealWatch;
use super::report::Detail;
use crate::plan::{LikelyTime, PlannedTrial};
use crate::trial::{Attempt, MAX_TRIAL_ATTEMPTS, TrialUpdate};

/// How much a run prints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verbosity {
    /// A line a second, and a bar where there is a terminal.
    Live,
    /// A dashboard instead of those lines; needs a terminal.
    Dashboard,
    /// A line for each trial and for each new estimate.
    Brief,
    /// Only the answer at the end.
    Quiet,
    /// Only warnings and the set-up of machines, for a command that reports its trials itself.
    Warnings,
}

impl Verbosity {
    /// Chooses the dashboard on a terminal and brief lines elsewhere, unless all `detail` or the dashboard is asked for.
    pub fn usual(detail: Detail, wants_dashboard: bool) -> Verbosity {
        match detail {
            _ if is_rich_terminal() && (wants_dashboard || detail == Detail::Brief) => {
                Verbosity::Dashboard
            }
            Detail::Brief => Verbosity::Brief,
            Detail::Full => Verbosity::Live,
        }
    }

    fn shows_trials(self) -> bool {
        !matches!(self, Verbosity::Quiet | Verbosity::Warnings)
    }
}

/// Prints the progress of a run. Everything goes to standard error except the final table.
pub(super) struct ProgressDisplay {
    verbosity: Verbosity,
    screen: Screen,
    /// The number of trials, which is a lower bound with `measure`.
    trials: usize,
    /// If `measure` may add trials, when the run will have ended at the latest.
    latest_end: Option<Instant>,
    /// With `measure`, the latest end that was announced at the start.
    promised_end: Option<Instant>,
    forecast: Forecast,
    estimates: Estimates,
    /// When the last trial ended, or a cluster was up.
    last_end: Instant,
    /// The total length of the phases of this trial.
    length: Duration,
    /// How long the trials after this one will take.
    later: Duration,
    dashboard: Dashboard,
    steal_watch: Option<StealWatch>,
    /// The second that has not been shown yet, merged over all kinds of operation.
    second: Option<Interval>,
}

impl ProgressDisplay {
    pub(super) fn new(verbosity: Verbosity) -> ProgressDisplay {
        let target = if verbosity.shows_trials() && is_rich_terminal() {
            ProgressDrawTarget::stderr()
        } else {
            ProgressDrawTarget::hidden()
        };
        let bar = ProgressBar::with_draw_target(None, target);
        let style = ProgressStyle::with_template("{prefix}{bar:20} {left}  {wide_msg}")
            .expect("the template is well-formed")
            .with_key("left", |state: &ProgressState, out: &mut dyn fmt::Write| {
                let left = state
                    .len()
                    .unwrap_or_default()
                    .saturating_sub(state.elapsed().as_millis() as u64);
                // If the bar cannot be written, there is nowhere to report that.
                let _unwritten = match left {
                    ..1000 => out.write_str("finishing"),
                    _ => write!(out, "up to {} left", minutes(Duration::from_millis(left))),
                };
            })
            .progress_chars("█▉▊▋▌▍▎▏ ");
        bar.set_style(style);
        ProgressDisplay {
            verbosity,
            screen: Screen::new(bar),
            trials: 0,
            latest_end: None,
            promised_end: None,
            forecast: Forecast::default(),
            estimates: Estimates::default(),
            last_end: Instant::now(),
            length: Duration::ZERO,
            later: Duration::ZERO,
            dashboard: Dashboard::default(),
            steal_watch: None,
            second: None,
        }
    }

    /// Announces the remaining work: `open` of `all` trials, which take `total`, or up to `longest` if `measure` may add
    /// some. A run that has not begun yet also knows its `likely` time.
    pub(super) fn plan(
        &mut self,
        all: usize,
        open: usize,
        total: Duration,
        longest: Option<Duration>,
        likely: Option<LikelyTime>,
    ) {
        self.trials = all;
        self.promised_end = longest.and_then(|longest| Instant::now().checked_add(longest));
        self.later = total.max(longest.unwrap_or_default());
        self.show_left(Duration::ZERO);
        self.screen.bar(move |bar| {
            bar.enable_steady_tick(Duration::from_millis(500));
        });
        let trials = if all == 1 { "trial" } else { "trials" };
        let rest = if open < all {
            format!(", {open} of them still to do")
        } else {
            String::new()
        };
        let time = minutes(self.later);
        self.say(&match (longest, likely.filter(|_| open == all)) {
            (None, _) => format!("{all} {trials}{rest}, about {time}"),
            (Some(_), Some(likely)) => format!("{}; at most about {time}", likely.in_words(minutes)),
            (Some(_), None) => format!(
                "at least {all} {trials}{rest}, measured until the result is clear; at most about {time}"
            ),
        });
    }

    /// Sets the time for which trials may still be added.
    pub(super) fn at_most(&mut self, left: Duration) {
        self.latest_end = Instant::now().checked_add(left);
    }

    /// Reports the start of a search's trial, which is not part of the plan.
    pub(super) fn point(&mut self, search: &str, planned: &PlannedTrial) {
        self.begin(planned);
        self.say(&format!("search for {search}: {}", planned.id.cell));
    }

    /// Records how long it took to create and check a cluster.
    pub(super) fn cluster_is_up(&mut self) {
        let took = self.lap();
        self.forecast.learn_cluster(took);
    }

    fn lap(&mut self) -> Duration {
        std::mem::replace(&mut self.last_end, Instant::now()).elapsed()
    }

    /// Reports the start of a trial, with or without a twin, after `done` others. It is the first of those that are
    /// still to be `measured`, unless it is skipped.
    pub(super) fn trial(
        &mut self,
        done: usize,
        planned: &PlannedTrial,
        has_twin: bool,
        measured: &[&PlannedTrial],
    ) {
        let time = |trial: &PlannedTrial| self.forecast.of(trial);
        let first = measured
            .first()
            .map(|first| time(first))
            .unwrap_or_default();
        let until = |end: Instant| end.saturating_duration_since(Instant::now());
        let allowed = self.latest_end.map(until);
        let planned_later = match allowed {
            Some(_) => measured.iter().skip(1).map(|trial| time(trial)).sum(),
            None => self.forecast.after_first(measured),
        };
        self.later = planned_later.max(allowed.unwrap_or_default().saturating_sub(first));
        if let Some(end) = self.promised_end {
            let least = measured.iter().skip(1).map(|trial| trial.estimate()).sum();
            self.later = self.later.min(until(end).saturating_sub(first)).max(least);
        }
        self.begin(planned);
        let left = minutes(self.later + first);
        let (of, left) = match allowed {
            None => (format!(" of {}", self.trials), left),
            Some(_) => (String::new(), format!("at most {left}")),
        };
        // A warning has already named the cells that are skipped.
        if !has_twin && measured.first().is_none_or(|first| first.id != planned.id) {
            return;
        }
        self.say(&if has_twin {
            format!(
                "trials {} and {}{of}: {}/{}, both sides at once; the lines show the candidate ({left} left)",
                done + 1,
                done + 2,
                planned.cell.name_of_both_sides(),
                planned.id.number
            )
        } else {
            format!("trial {}{of}: {} ({left} left)", done + 1, planned.id)
        });
    }

    fn begin(&mut self, planned: &PlannedTrial) {
        self.length = planned.cell.phases.total().duration();
        self.dashboard = Dashboard::default();
        self.screen.bar(|bar| bar.set_prefix(""));
        self.show_left(self.forecast.of(planned));
    }

    /// Reports the end of a trial, or of a pair of twins.
    pub(super) fn trials_done(&mut self, trials: &[(&PlannedTrial, &Attempt)]) {
        self.flush();
        let took = self.lap();
        self.show_left(Duration::ZERO);
        for (planned, attempt) in trials {
            self.forecast.learn(planned, took);
            if let Some(reason) = attempt.validity.reason()
                && attempt.validity.cause() != Some(results::InvalidCause::Impossible)
            {
                let outcome = match attempt.files.record().crash {
                    Some(_) => "crashed",
                    None => "is invalid",
                };
                self.say(&format!("trial {} {outcome}: {reason}", planned.id));
            }
        }
    }

    /// Shows what the cells of a `group` have shown so far.
    pub(super) fn estimate(
        &mut self,
        group: &[PlannedTrial],
        experiment: &Experiment,
        run: &RunDir,
    ) -> Result<(), ResultsError> {
        if self.verbosity.shows_trials()
            && let Some(words) = self.estimates.after(group, experiment, run)?
        {
            self.say(&format!("  so far: {words}"));
        }
        Ok(())
    }

    /// Reports that a trial is retried. `number` is the new attempt's number.
    pub(super) fn again(&mut self, planned: &PlannedTrial, number: usize, reason: &str) {
        self.flush();
        self.lap();
        self.begin(planned);
        self.say(&format!("trial {} is tried again (attempt {number} of {MAX_TRIAL_ATTEMPTS}), because a cluster broke before any fault: {reason}", planned.id));
    }

    /// Reports a step that may take a while.
    pub(super) fn doing(&self, what: &str) {
        self.label(what);
        if self.verbosity == Verbosity::Live {
            self.screen.step(what);
        }
    }

    /// Ends the current step.
    pub(super) fn over(&self) {
        self.screen.over();
    }

    /// Confirms an interruption at once, because finishing the steps in progress can take a while.
    pub(super) fn announce_stop(&self, mut stop: StopSignals) -> JoinHandle<()> {
        let screen = (self.verbosity != Verbosity::Quiet).then(|| self.screen.clone());
        tokio::task::spawn_local(async move {
            stop.stopped().await;
            if let Some(screen) = screen {
                screen.line("stopping: undoing all changes");
            }
        })
    }

    /// Reports that an earlier run is resumed.
    pub(super) fn resumed(&self, dir: &Path) {
        self.say(&format!(
            "resuming with the experiment saved in {}: changes to the original file are ignored",
            dir.join("experiment.yaml").display()
        ));
    }

    /// Warns of something that may distort the results.
    pub(super) fn warn(&self, what: &str) {
        self.notify(&format!("warning: {what}"));
    }

    /// Warns that machines are busy with other programs.
    pub(super) fn disturbed(&self, machines: impl IntoIterator<Item = String>) {
        for machine in machines {
            self.warn(&format!("{machine}; this may affect the results"));
        }
    }

    /// Warns from now on if one of these machines is starved.
    pub(super) fn watch_steal(&mut self, environment: &results::Environment) {
        self.steal_watch
            .get_or_insert_with(|| StealWatch::new(environment.clone()));
    }

    /// Reports a step in setting up a cluster.
    pub(super) fn step(&mut self, step: &SetupStep) {
        if let Some(line) = step.line() {
            self.notify(&line);
        }
        match step {
            SetupStep::UploadStarted { .. }
            | SetupStep::UploadFinished(_)
            | SetupStep::SendingFiles { .. } => {}
            SetupStep::FilesProgress { node, percent, .. } => {
                self.doing(&format!("uploading files to {node}: {percent} %"));
            }
            SetupStep::Mode(mode) => self.doing(&format!("making nodes ({mode})")),
            SetupStep::Failed { mode, reason } => {
                self.say(&format!("not possible here: {mode}: {reason}"));
            }
            SetupStep::Upload { node, done, total } => {
                let percent = done * 100 / total.max(&1);
                self.doing(&format!("uploading depbench to {node}: {percent} %"));
            }
            SetupStep::Formatting { node, device } => {
                self.doing(&format!("formatting {} on {node}", device.display()));
            }
            SetupStep::Up(node) => self.doing(&format!("node {node} is up")),
        }
    }

    /// Displays an update of the trial.
    pub(super) fn live(&mut self, live: &TrialUpdate<'_>) {
        self.dashboard.update(live);
        match live {
            TrialUpdate::Sample(sample) => {
                if let Some(watch) = &mut self.steal_watch
                    && let Some(starvation) = watch.observe(sample.at, &sample.usage)
                {
                    self.warn(&format!(
                        "a machine is starved: {starvation}; this can change the effect of a fault"
                    ));
                }
            }
            TrialUpdate::Roles(_) => {}
            TrialUpdate::Doing(what) => self.doing(what),
            TrialUpdate::Note(note) => self.say(note),
            TrialUpdate::Phase => {
                self.flush();
                self.over();
            }
            TrialUpdate::Interval(interval) => self.interval(interval),
            TrialUpdate::Event { at, what, .. } => {
                self.flush();
                self.detail(&format!("{:>6.1}s  {what}", at.seconds()));
            }
        }
    }

    fn interval(&mut self, interval: &Interval) {
        let end = interval.start.plus(interval.length).seconds().max(0.0);
        self.show_left(self.length.saturating_sub(Duration::from_secs_f64(end)));
        match &mut self.second {
            Some(second) if second.start == interval.start => second.merge(interval),
            _ => {
                self.flush();
                self.second = Some(interval.clone());
            }
        }
    }

    /// Shows the second that is complete.
    fn flush(&mut self) {
        let Some(second) = self.second.take() else {
            return;
        };
        let end = second.start.plus(second.length).seconds();
        let phase = second.phase.to_string();
        self.label(&phase);
        let rps = second.ok as f64 / second.length.as_secs_f64();
        let p99 = second.latency.quantile_ms(0.99).or(second.figures.p99);
        if self.verbosity == Verbosity::Dashboard {
            self.dashboard.add(Second {
                phase: second.phase,
                rps,
                p99,
                errors: second.error_count(),
            });
            let text = self.dashboard.text();
            return self.screen.bar(move |bar| bar.set_prefix(text));
        }
        let rate = table::thousands(rps);
        let (name, latency) = match (p99, second.figures.mean) {
            (None, Some(mean)) => ("mean", Some(mean)),
            _ => ("p99", p99),
        };
        let latency = latency.map_or("-".to_owned(), table::significant);
        let errors = match second.error_count() {
            0 => String::new(),
            count => format!("  {count} errors"),
        };
        self.detail(&format!(
            "{end:>6.0}s  {phase:<9} {rate:>9}/s  {name} {latency:>7} ms{errors}"
        ));
    }

    /// Reports that a node that lost its agent is up again.
    pub(super) fn rebuilt(&mut self, node: &NodeName, rebuilt: Rebuilt) {
        self.say(&match rebuilt {
            Rebuilt::AfterReboot => {
                format!("node {node} is back: {rebuilt}; `depbench check` says what is missing now")
            }
            Rebuilt::NewAgent | Rebuilt::GivenUp => format!("rebuilt node {node}"),
        });
    }

    /// Reports that the cluster stays up.
    pub(super) fn kept(&mut self, cluster: &Cluster) {
        self.flush();
        self.screen.bar(ProgressBar::finish_and_clear);
        self.over();
        let nodes = cluster.servers();
        let nodes = nodes.map(|node| format!("{} at {}", node.name(), node.address()));
        let nodes = nodes.collect::<Vec<_>>().join(", ");
        let line = format!("the cluster stays up until Ctrl-C: {nodes}");
        self.screen.line(&line);
        if let Some(first) = cluster.servers().next().map(Node::name) {
            self.screen.line(&format!(
                "in another terminal: depbench exec {first} -- ip addr; depbench logs {first}"
            ));
        }
    }

    /// Clears the display when the run ends, whether or not it succeeded.
    pub(super) fn finish(&mut self) {
        self.flush();
        self.over();
        self.screen.clear();
    }

    pub(super) fn say(&self, line: &str) {
        if self.verbosity.shows_trials() {
            self.notify(line);
        }
    }

    fn detail(&self, line: &str) {
        if self.verbosity == Verbosity::Live {
            self.notify(line);
        }
    }

    fn notify(&self, line: &str) {
        if self.verbosity != Verbosity::Quiet {
            self.screen.line(line);
        }
    }

    /// Updates the bar, whose length is the expected duration of the run.
    fn show_left(&self, of_trial: Duration) {
        let left = of_trial + self.later;
        self.screen.bar(move |bar| {
            bar.set_length((bar.elapsed() + left).as_millis() as u64);
            bar.set_position(bar.elapsed().as_millis() as u64);
        });
    }

    fn label(&self, doing: &str) {
        let doing = vocab::terminal::escape_control(doing);
        self.screen.bar(move |bar| bar.set_message(doing));
    }
}

pub(crate) fn minutes(span: Duration) -> String {
    let seconds = span.as_secs();
    if seconds < 120 {
        format!("{seconds} s")
    } else if seconds < 1800 {
        format!("{} min {} s", seconds / 60, seconds % 60)
    } else {
        format!("{} min", seconds.div_ceil(60))
    }
}
