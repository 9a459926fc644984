//! A controller in a process of its own, to be killed.

use std::io::{self, Write as _};
use std::num::NonZeroU8;
use std::path::PathBuf;

use clusters::agent::wire::{FaultOrder, Layer, ProcessGroup, Spawn};
use clusters::inject::process::order;
use clusters::spec::{ClusterSpec, DiskSpec, LocalSpec};
use clusters::{Adopted, Cluster, ClusterError, Node, Settings, StateDir};
use faults::spec::between;
use faults::{FaultScope, FaultType, LatencyNeeds};
use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::getppid;
use serde::{Deserialize, Serialize};
use trials::plan::ShuffleRng;
use vocab::ids::RunName;
use vocab::terminal::print_error;
use vocab::units::{Bytes, Span};

/// The configuration of a controller that holds faults until it is killed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Hold {
    /// The name that tags all created resources.
    pub run: RunName,
    /// The state directory.
    pub state: PathBuf,
    /// How long agents live without hearing from this process.
    pub lease: Span,
    /// The faults to inject.
    pub faults: Vec<FaultType>,
    /// The PID of the victim. Without one, the victim is a node of a new cluster.
    pub process: Option<i32>,
    /// The PID of the parent, which kills this controller. The controller also dies if the parent does.
    pub killer: i32,
}

impl Hold {
    /// Makes the kernel kill this process when its parent dies. Call it before starting other threads, because the
    /// setting is per thread.
    ///
    /// # Errors
    /// Fails if the parent has already exited.
    pub fn end_with_killer(&self) -> io::Result<()> {
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        if getppid().as_raw() == self.killer {
            Ok(())
        } else {
            Err(io::Error::other("the soak that started this has ended"))
        }
    }
}

/// A lease that outlasts any round.
const FAULT_LEASE: Span = Span::seconds(3600);

/// The server's script, which computes, writes, syncs and spawns processes.
const SERVER: &str = "while :; do i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; \
                      dd if=/dev/zero of=x bs=4k count=4 conv=fsync 2>/dev/null; done";

/// The faults that apply to an adopted process, which has no link or disk of its own.
const PROCESS_FAULTS: [&str; 4] = [
    "cpu.quota",
    "cpu.contention",
    "process.pause",
    "memory.limit",
];

/// A fault with random values, between two of its examples.
pub(super) fn random_fault(random: &mut ShuffleRng, on_node: bool) -> FaultType {
    let types = faults::list().iter();
    let types = types.filter(|kind| on_node || PROCESS_FAULTS.contains(&kind.name));
    let types: Vec<_> = types.collect();
    let examples = types[random.below(types.len())].about.examples;
    let [one, other] = [(); 2].map(|()| -> FaultType {
        let text = examples[random.below(examples.len())];
        text.parse()
            .unwrap_or_else(|error| panic!("{text}: {error}"))
    });
    let part = random.below(100) as f64 / 100.0;
    between(&one, &other, part).unwrap_or(one)
}

/// Injects the faults, reports that on standard output, and waits to be killed.
///
/// # Errors
/// Fails if the cluster cannot be created, or the process cannot be adopted.
pub async fn hold(hold: Hold) -> Result<(), ClusterError> {
    let latency = LatencyNeeds::of(&hold.faults);
    let settings = Settings {
        state: StateDir::at(&hold.state)
            .map_err(|error| ClusterError::Impossible(error.to_string()))?,
        lease: hold.lease,
        layer: latency.map_or(Layer::None, Layer::Latency),
        ..Settings::new(hold.run.clone())?
    };
    let faults = (0..)
        .map(|number| format!("fault-{number}"))
        .zip(&hold.faults);
    let mut count = 0;
    if let Some(pid) = hold.process {
        let adopted = Adopted::take(pid, &settings).await?;
        let node = adopted.node();
        for (name, kind) in faults {
            count += usize::from(inject(node, order(node, &name, kind)).await);
        }
        return up(&adopted, count).await;
    }
    let one = NonZeroU8::MIN;
    let spec = ClusterSpec::Local(LocalSpec {
        disk: DiskSpec::Own(Bytes(64 << 20)),
        ..LocalSpec::new(one, one)
    });
    let cluster = Cluster::up(&spec, settings, |_| {}).await?;
    let Some(server) = cluster.servers().next() else {
        return Ok(());
    };
    let argv = ["sh", "-c", SERVER].map(str::to_owned).to_vec();
    server
        .spawn(Spawn::new("server", argv, ProcessGroup::Server))
        .await?;
    let (sites, place) = (
        cluster.injection_sites(),
        FaultScope::node(server.name().clone()),
    );
    for (name, kind) in faults {
        let name = name.parse().expect("a name");
        match sites.order(&name, kind, &place, server.name()).await {
            Ok((site, order)) => count += usize::from(inject(&site, order).await),
            Err(reason) => print_error(&format!("not injected: {reason}\n")),
        }
    }
    up(&cluster, count).await
}

/// Injects a fault and reports on standard error. Returns whether it is in force.
async fn inject(site: &Node, order: FaultOrder) -> bool {
    let injected = site.inject(order, FAULT_LEASE).await;
    print_error(&match &injected {
        Ok(injected) => format!("{}\n", injected.detail),
        Err(error) => format!("not injected: {error}\n"),
    });
    injected.is_ok()
}

/// Prints the number of injected faults, and keeps `_held` alive until this process ends.
async fn up<T>(_held: &T, count: usize) -> Result<(), ClusterError> {
    let mut out = std::io::stdout();
    let _unheard = writeln!(out, "{count}").and_then(|()| out.flush());
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_faults_cover_every_type() {
        let mut random = ShuffleRng::new(1);
        let mut names = std::collections::BTreeSet::new();
        for _ in 0..2000 {
            random_fault(&mut random, false);
            names.insert(random_fault(&mut random, true).name());
        }
        assert_eq!(names.len(), faults::list().len(), "{names:?}");
    }
}
