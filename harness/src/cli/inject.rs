use clap::{ArgGroup, Args};
use clusters::control::{FaultRequest, InjectionEvent};
use clusters::inject;
use clusters::runtime::{self, StopSignals};
use clusters::{Settings, StateDir, run_of, running};
use faults::presets::{PRESETS, Preset};
use faults::spec::{ClientTraffic, Link};
use faults::{FaultScope, FaultType};
use node::journal::NodeRef;
use vocab::ids::NodeName;
use vocab::problem::{FieldPath, Problem};
use vocab::terminal::not_one_of;
use vocab::units::Span;

use super::{CliError, Exit, heal, output};
use crate::flags;

/// Injects a fault into a node of a running cluster, or into any process on this machine.
///
/// With --node, the `depbench run` or `depbench run --keep` that owns the node injects the fault. With --pid, the process and all
/// its threads are moved into depbench's cgroups, and moved back afterwards. The fault is cleared when its time is up, when you
/// press Ctrl-C, or when one of depbench's processes is killed. If all of them are killed, run `depbench heal`.
#[derive(Debug, Args)]
#[command(
    group(ArgGroup::new("victim").required(true).args(["node", "pid"])),
    group(ArgGroup::new("what").required(true).args(["fault", "preset"])),
    after_help = "Write a fault as TYPE=VALUE, TYPE=PARAMETER=VALUE,…, TYPE alone, or as you would after `type:` in a file:
  cpu.quota=5%   net.delay=40ms,jitter=5ms   process.pause=for=100ms,period=1s
  '{cpu.quota: {share: 5%}}'
`depbench list` shows all types, their parameters, and the presets.

Examples:
  depbench inject --node s2 --fault cpu.quota=5%,of=usage --for 30s
  depbench inject --node s1 --to s3 --fault net.delay=40ms
  sudo depbench inject --pid 4711 --preset atc22-slow-cpu-follower"
)]
pub(super) struct InjectArgs {
    /// The node: `s2`, or `RUN/s2` if several runs are active.
    #[arg(long, value_name = "NODE")]
    node: Option<String>,
    /// The ID of a process on this machine.
    #[arg(long, value_name = "PID", value_parser = flags::whole(2..=i32::MAX))]
    pid: Option<i32>,
    /// The fault to inject, in one of the forms shown below.
    #[arg(long, value_name = "FAULT")]
    fault: Option<FaultType>,
    /// The name of a fault from the papers, as shown by `depbench list`.
    #[arg(long, value_name = "NAME", value_parser = preset)]
    preset: Option<FaultType>,
    /// How long the fault lasts. By default it lasts until Ctrl-C.
    #[arg(long = "for", value_name = "TIME")]
    length: Option<Span>,
    /// Affect only the packets that are sent to this node (network faults only).
    #[arg(long, value_name = "NODE", requires = "node")]
    to: Option<NodeName>,
    /// Do not affect the traffic with clients (network faults only).
    #[arg(long, requires = "node", conflicts_with = "to")]
    spare_clients: bool,
}

fn preset(name: &str) -> Result<FaultType, String> {
    let preset = Preset::named(name).map(|preset| preset.fault());
    preset.ok_or_else(|| not_one_of(name, PRESETS.iter().map(|preset| preset.name)))
}

impl InjectArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        runtime::block_on(self.inject())?
    }

    async fn inject(self) -> Result<Exit, CliError> {
        let kind = self.fault.clone().or(self.preset.clone());
        let kind = kind.expect("one of the two is required");
        if let Some(length) = self.length.filter(|length| *length < Span::seconds(1)) {
            let message =
                format!("{length} is too short to have a measurable effect, expected at least 1s");
            return Err(wrong("for", message));
        }
        let interrupted = std::cell::Cell::new(false);
        let mut signals = StopSignals::catch().map_err(CliError::system("catch signals"))?;
        let stop = async {
            signals.stopped().await;
            interrupted.set(true);
        };
        let mut without_effect = false;
        let mut lost_output = None;
        let on_event = |event: InjectionEvent| {
            without_effect |= matches!(&event, InjectionEvent::Judged(effect) if effect.invalid_reason().is_some());
            if let Err(error) = output::print(&event_line(&event, self.length)) {
                lost_output = Some(error);
            }
        };
        match (&self.node, self.pid) {
            (Some(node), _) => {
                let up = running::everywhere(&StateDir::of_this_user()).await?;
                let node = running::find(&up, node)?;
                let NodeRef { run, node } = node.purpose();
                let request = FaultRequest {
                    place: self.place(node, &kind)?,
                    length: self.length,
                    kind,
                };
                inject::running::inject(run, request, stop, on_event).await?;
            }
            (None, pid) => {
                let pid = pid.expect("one of the two is required");
                heal::before_a_run();
                let settings = Settings::new(run_of("inject"))?;
                inject::process::inject(pid, &kind, self.length, &settings, stop, on_event).await?;
            }
        }
        if let Some(error) = lost_output {
            return Err(error);
        }
        Ok(match without_effect {
            // Without a length, a signal is the normal way to end the fault, so it does not count as an interruption.
            _ if interrupted.get() && self.length.is_some() => Exit::Interrupted,
            true => Exit::Undecided,
            false => Exit::Pass,
        })
    }

    fn place(&self, node: &NodeName, kind: &FaultType) -> Result<FaultScope, CliError> {
        let from = node.clone();
        let (option, mut place) = match self.to.clone() {
            Some(to) => ("to", FaultScope::link(Link { from, to })),
            None => ("spare-clients", FaultScope::node(from)),
        };
        if self.spare_clients {
            place.clients = ClientTraffic::Exempt;
        }
        if place.is_network_related() && !kind.is_network_related() {
            let message = format!("{} applies to a node, not a link", kind.name());
            return Err(wrong(option, message));
        }
        Ok(place)
    }
}

/// The error for the value of an option.
fn wrong(option: &str, message: String) -> CliError {
    CliError::Option(Problem {
        at: FieldPath::root().key(option),
        message,
        help: None,
    })
}

fn event_line(event: &InjectionEvent, length: Option<Span>) -> String {
    match event {
        InjectionEvent::Injected(detail) => {
            let until = length.map_or("until Ctrl-C".to_owned(), |length| format!("for {length}"));
            format!("injected, {until}: {detail}\n")
        }
        InjectionEvent::Judged(effect) => format!("{effect}\n"),
        InjectionEvent::Cleared => "cleared\n".to_owned(),
    }
}
