//! Competes for the CPUs of a node that has them to itself.

use std::num::NonZeroU32;

use node::cgroup::{Child, CpuBandwidth, NodeCgroup, Scope};
use vocab::units::Weight;

use super::CpuContention;
use crate::applied::AppliedChanges;
use crate::helpers::spinner::SpinnerJob;
use crate::injector::competitor::Competitor;
use crate::injector::cpu_window::CpuWindow;
use crate::kinds::prelude::*;
use crate::process::REPLY_TIMEOUT;
use crate::reading::value;
use crate::servers::Servers;

const CONTENTION: Scope = Scope::Child(Child::Contention);
const SERVER: Scope = Scope::Child(Child::Server);

/// The largest weight that both cgroup versions can give the spinner; beyond it the server's is lowered.
const MAX_SPINNER_WEIGHT: f64 = 100.0;

/// Busy threads beside the server, in a cgroup with a weight of its own.
pub(super) struct Spinners {
    spec: CpuContention,
    group: NodeCgroup,
    servers: Servers,
    machine: f64,
    window: CpuWindow,
    used: Duration,
    /// The number of the server's CPUs, while a spinner runs on each of them.
    contended: Option<f64>,
    spinner: Competitor,
    applied: AppliedChanges,
}

impl Spinners {
    pub(super) fn new(spec: &CpuContention, context: &FaultContext) -> Result<Self, FaultError> {
        let group = context.group(CpuContention::NAME)?;
        let servers = Servers::of(context);
        let machine = context.machine_cpus();
        Ok(Spinners {
            spec: spec.clone(),
            window: CpuWindow::open(&servers, machine),
            used: used(&group),
            group,
            servers,
            machine,
            contended: None,
            spinner: Competitor::new("spinner", context),
            applied: AppliedChanges::new(&context.journal),
        })
    }
}

fn used(group: &NodeCgroup) -> Duration {
    Duration::from_nanos(group.stat(CONTENTION).cpu_ns.unwrap_or_default())
}

/// The weights of spinner and server with the ratio asked for.
fn weights(ratio: Weight) -> (Weight, Weight) {
    let weight = |ratio: f64| format!("{ratio}x").parse().ok();
    let scaled = |most: f64| Some((weight(most)?, weight(most / ratio.ratio())?));
    let plain = weight(1.0).map(|unit_weight| (ratio, unit_weight));
    if ratio.ratio() > MAX_SPINNER_WEIGHT {
        scaled(MAX_SPINNER_WEIGHT).or(plain)
    } else {
        plain
    }
    .unwrap_or((ratio, ratio))
}

impl Injector for Spinners {
    fn inject(&mut self) -> Result<String, FaultError> {
        // Weights apply per CPU, so a spinner on any other CPU would only consume the node's budget.
        let cpus = self.servers.cpus();
        let each = NonZeroU32::new(cpus.len() as u32).unwrap_or(NonZeroU32::MIN);
        let threads = self.spec.threads.unwrap_or(each);
        // The server is not limited on a CPU without a spinner.
        self.contended = (threads >= each).then(|| f64::from(each.get()));
        let (spinner, server) = weights(self.spec.weight);
        self.applied
            .add(self.group.set_weight(CONTENTION, spinner)?);
        self.applied.add(self.group.set_weight(SERVER, server)?);

        let detail = format!(
            "{threads} busy threads on CPUs {cpus:?} with {} the server's weight",
            self.spec.weight
        );
        self.spinner
            .start(&SpinnerJob { threads, cpus }, REPLY_TIMEOUT)?;
        Ok(detail)
    }

    fn mark(&mut self) {
        self.window.restart();
        self.used = used(&self.group);
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let measured = self.window.measure();
        let used = used(&self.group).saturating_sub(self.used);
        let share = self.window.share(used, measured.length);
        let mut readings = measured.readings;
        readings.push(CONTENTION_SHARE.reading(share));
        if let Some(cpus) = self.contended {
            let (weight, period) = (self.spec.weight.ratio(), CpuBandwidth::FAULT_PERIOD);
            let most = self.machine.min(cpus) / (1.0 + weight);
            // The weights divide only what other programs leave. A single thread has the server's whole weight on its CPU,
            // whereas the spinners' weight is spread over all.
            let both = share + value(&readings, CPU_SHARE).unwrap_or_default();
            let least = both / 100.0 * self.machine / (cpus + weight);
            readings.push(self.window.allowed(most, period, measured.length));
            readings.push(self.window.least(least, period, measured.length));
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.contended = None;
        let ended = self.spinner.end();
        self.applied.undo().and(ended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_have_the_requested_ratio() {
        for text in ["0.5x", "1x", "15x", "100x", "400x", "1000x"] {
            let asked: Weight = text.parse().unwrap();
            let (spinner, server) = weights(asked);
            assert!(spinner.ratio() <= MAX_SPINNER_WEIGHT);
            let ratio = spinner.ratio() / server.ratio();
            assert!(
                (ratio / asked.ratio() - 1.0).abs() < 0.01,
                "{text}: {ratio}"
            );
        }
    }
}
