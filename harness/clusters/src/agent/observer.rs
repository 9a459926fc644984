//! Observes a node's member from outside, so that the report can say why a fault spread: its threads, connections, memory and log.
//!
//! The observer runs outside the node's budget, and limits its own CPU time: a member with more threads is sampled less often.

mod log_kinds;
mod traffic;

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{self, Receiver, Sender, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use nix::time::{ClockId, clock_gettime};
use node::procfs::{MachineMemory, ProcessUsage, ThreadState, Threads};
use records::Activity;

use super::clock;
use super::resources::NodeResources;
use super::wire::Observe;
use log_kinds::LogKinds;
use traffic::TrafficMeter;

/// The share of the node's CPU budget, or of one CPU if that is less, which the observer may use.
const CPU_SHARE: f64 = 0.015;

/// The pause between two samples, in microseconds. It varies, so that samples do not fall into step with a period of the system.
const PAUSE_US: std::ops::Range<u64> = 30_000..90_000;

/// The minimum duration and the minimum number of samples of an observation.
const OBSERVATION: (Duration, u64) = (Duration::from_millis(450), 3);

/// How often new threads and processes are looked for.
const RESCAN_INTERVAL: Duration = Duration::from_secs(2);

/// A thread that observes until this value is dropped.
pub(super) struct Observer {
    servers: Sender<Vec<i32>>,
    observed: Receiver<(Instant, Activity)>,
}

impl Observer {
    /// Starts to observe these processes and their descendants.
    pub(super) fn start(
        order: Observe,
        resources: &NodeResources,
        roots: Vec<i32>,
    ) -> io::Result<Observer> {
        let (servers, told) = mpsc::channel();
        let (report, observed) = mpsc::channel();
        let budget = resources
            .groups
            .as_ref()
            .and_then(|groups| Some(groups.budget()?.cpus()));
        let watch = Watch {
            cpus: CPU_SHARE * budget.unwrap_or(1.0).min(1.0),
            memory_size: resources.memory_size,
            log: LogKinds::of(&resources.spawn_context.logs, &order.program),
            traffic: TrafficMeter::open(order),
            threads: Threads::default(),
            usage: BTreeMap::new(),
        };
        thread::Builder::new()
            .name("observer".into())
            .spawn(move || watch.run(roots, &told, &report))?;
        Ok(Observer { servers, observed })
    }

    /// Returns the observations since the last call, each with its age. `roots` are the current servers, which a fault
    /// may have restarted.
    pub(super) fn take(&self, roots: Vec<i32>) -> Vec<(Duration, Activity)> {
        let _ended = self.servers.send(roots);
        self.observed
            .try_iter()
            .map(|(ended, activity)| (ended.elapsed(), activity))
            .collect()
    }
}

struct Watch {
    /// The share of a CPU that the observer may use.
    cpus: f64,
    memory_size: Option<u64>,
    log: LogKinds,
    traffic: Option<TrafficMeter>,
    threads: Threads,
    /// The usage of each process at the end of the last observation.
    usage: BTreeMap<i32, ProcessUsage>,
}

impl Watch {
    fn run(
        mut self,
        mut roots: Vec<i32>,
        told: &Receiver<Vec<i32>>,
        report: &Sender<(Instant, Activity)>,
    ) {
        let start = Instant::now();
        self.threads.find(&roots);
        self.count(&mut Activity::default());
        let (mut began, mut searched, mut used) = (Instant::now(), start, cpu_time());
        let mut activity = Activity::default();
        let mut lengths = self.log.lengths();
        activity.log_lengths.push((0, lengths));
        loop {
            let pause = Duration::from_micros(
                PAUSE_US.start + clock::now().nanos() % (PAUSE_US.end - PAUSE_US.start),
            );
            let debt = cpu_time()
                .div_f64(self.cpus)
                .saturating_sub(start.elapsed());
            thread::sleep(debt + pause);
            let mut is_stale = searched.elapsed() >= RESCAN_INTERVAL;
            loop {
                match told.try_recv() {
                    Ok(now) => is_stale |= std::mem::replace(&mut roots, now) != roots,
                    Err(TryRecvError::Empty) => break,
                    Err(TryRecvError::Disconnected) => return,
                }
            }
            if is_stale {
                self.threads.find(&roots);
                searched = Instant::now();
            }
            self.sample(&mut activity);
            if std::mem::replace(&mut lengths, self.log.lengths()) != lengths {
                activity
                    .log_lengths
                    .push((began.elapsed().as_nanos() as u64, lengths));
            }
            if began.elapsed() >= OBSERVATION.0 && activity.samples >= OBSERVATION.1 {
                self.count(&mut activity);
                let (now, used_now) = (Instant::now(), cpu_time());
                activity.length_ns = (now - began).as_nanos() as u64;
                activity.observer_cpu_ns = used_now.saturating_sub(used).as_nanos() as u64;
                (began, used) = (now, used_now);
                let _stopped = report.send((now, std::mem::take(&mut activity)));
            }
        }
    }

    /// Adds a sample of the member's current state to `activity`.
    fn sample(&mut self, activity: &mut Activity) {
        activity.samples += 1;
        let states = self.threads.states();
        if !states.is_empty() {
            let [running, reading, writing] = [
                ThreadState::Running,
                ThreadState::ReadingFile,
                ThreadState::WritingFile,
            ]
            .map(|state| u64::from(states.contains(&state)));
            let threads = activity.threads.get_or_insert_default();
            threads.running += running;
            threads.reading += reading;
            threads.writing += writing;
            threads.busy += running | reading | writing;
        }
        if let Some(traffic) = &mut self.traffic {
            traffic.sample(&states, activity);
        }
    }

    /// Adds the increase of the counters since the last call to `activity`.
    fn count(&mut self, activity: &mut Activity) {
        let earlier = std::mem::replace(&mut self.usage, self.threads.usage());
        for (pid, now) in &self.usage {
            let before = earlier.get(pid).unwrap_or(now);
            activity.cpu_ns += now.cpu_ns.saturating_sub(before.cpu_ns);
            activity.read_bytes += now.read_bytes.saturating_sub(before.read_bytes);
            activity.disk_read_bytes += now.disk_read_bytes.saturating_sub(before.disk_read_bytes);
            activity.memory_bytes += now.anonymous_bytes;
        }
        if let Some(traffic) = &mut self.traffic {
            traffic.count(activity);
        }
        let of_node = self
            .memory_size
            .map(|size| size.saturating_sub(activity.memory_bytes));
        let of_machine = MachineMemory::read().ok().map(|memory| memory.available.0);
        activity.memory_left_bytes = of_node.into_iter().chain(of_machine).min();
        activity.new_log_lines = self.log.new_lines();
    }
}

fn cpu_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map_or(Duration::ZERO, Duration::from)
}
