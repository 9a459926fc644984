//! Checks for half a second before a run whether other programs keep the machines busy.

use std::collections::BTreeMap;
use std::time::Duration;

use clusters::agent::wire::{ProcessGroup, Spawn};
use clusters::{Cluster, Node};
use futures_util::future::join_all;
use tokio::process::Command;
use tokio::time::{sleep, timeout};
use vocab::terminal::escape_control;

/// How long the counters are observed.
const SAMPLE_PERIOD: Duration = Duration::from_millis(500);

/// The longest the user waits for this check. A very busy machine needs more than a second to answer; those that answer later
/// than this are ignored.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the kernel's counters of the whole machine, and then those of each process.
const READ: &str = "cat /proc/uptime /proc/stat /proc/pressure/io /proc/[0-9]*/stat 2>/dev/null";

/// The thresholds for a warning, as shares of CPU time in use, of CPU time taken by the hypervisor, and of time in which
/// something waits for a disk.
const MAX_BUSY_SHARE: f64 = 0.1;
const MAX_STEAL_SHARE: f64 = 0.03;
const MAX_IOWAIT_SHARE: f64 = 0.1;

/// A program is named if it uses at least this share of the CPU time in use.
const MIN_NAMED_SHARE: f64 = 0.25;

/// The warning about this machine, if it is busy.
pub(super) async fn here() -> Option<String> {
    let read = async || {
        let read = Command::new("sh").args(["-c", READ]).output().await.ok()?;
        Some(String::from_utf8_lossy(&read.stdout).into_owned())
    };
    notice("this machine", &[], read).await
}

/// The warnings about the machines of a cluster that are busy.
pub(super) async fn on_machines(cluster: &Cluster) -> Vec<String> {
    let described = cluster.environment();
    let notices = cluster
        .nodes()
        .zip(&described)
        .map(async |(node, described)| {
            let name = format!("the machine of {}", node.name());
            notice(&name, &described.pinned_to, async || read_on(node).await).await
        });
    join_all(notices).await.into_iter().flatten().collect()
}

/// Looks at the CPUs that a node is `pinned` to, or at all if there are none.
async fn notice(
    machine: &str,
    pinned: &[u32],
    read: impl AsyncFn() -> Option<String>,
) -> Option<String> {
    let look = async {
        let before = MachineCounters::of(&read().await?, pinned)?;
        sleep(SAMPLE_PERIOD).await;
        let after = MachineCounters::of(&read().await?, pinned)?;
        after.disturbance(&before)
    };
    let disturbance = timeout(CHECK_TIMEOUT, look).await.ok()??;
    Some(format!("{machine} is not quiet: {disturbance}"))
}

async fn read_on(node: &Node) -> Option<String> {
    let read = ["sh", "-c", READ].map(str::to_owned).to_vec();
    let spawn = Spawn::new("quiet", read, ProcessGroup::Outside);
    let mut job = node.run_job(spawn, Vec::new()).await.ok()?;
    let mut text = String::new();
    while let Some(line) = job.next_line().await {
        text = text + &line + "\n";
    }
    Some(text)
}

/// Counters of a machine since its boot.
#[derive(Debug, Clone, PartialEq)]
struct MachineCounters {
    seconds: f64,
    cpus: f64,
    /// CPU time in ticks.
    busy: f64,
    stolen: f64,
    /// The idle ticks during which a task waited for a disk.
    waiting: f64,
    all: f64,
    /// Seconds in which something waited for a disk, if the kernel counts them.
    waited: Option<f64>,
    /// The name of each process and its CPU time in ticks, by PID.
    processes: BTreeMap<u32, (String, f64)>,
}

impl MachineCounters {
    fn of(text: &str, pinned: &[u32]) -> Option<MachineCounters> {
        let seconds = text.split_whitespace().next()?.parse().ok()?;
        let labels = match pinned {
            [] => vec!["cpu ".to_owned()],
            _ => Vec::from_iter(pinned.iter().map(|cpu| format!("cpu{cpu} "))),
        };
        let mut ticks = [0.0; 8];
        for label in &labels {
            let line = text.lines().find_map(|line| line.strip_prefix(label))?;
            let mut numbers = line.split_whitespace();
            for sum in &mut ticks {
                *sum += numbers.next()?.parse::<f64>().ok()?;
            }
        }
        let [user, nice, system, idle, waiting, irq, softirq, stolen] = ticks;
        let busy = user + nice + system + irq + softirq;
        let is_cpu = |line: &&str| line.starts_with("cpu") && !line.starts_with("cpu ");
        let some = text.lines().find_map(|line| line.strip_prefix("some "));
        let waited = some.and_then(|line| line.rsplit_once("total=")?.1.trim().parse::<f64>().ok());
        Some(MachineCounters {
            seconds,
            cpus: match pinned.len() {
                0 => text.lines().filter(is_cpu).count(),
                count => count,
            } as f64,
            busy,
            stolen,
            waiting,
            all: busy + idle + waiting + stolen,
            waited: waited.map(|micros| micros / 1e6),
            processes: text.lines().filter_map(process).collect(),
        })
    }

    /// The program that used most of the CPU time, if it stands out.
    fn busiest(&self, before: &MachineCounters, busy: f64) -> Option<String> {
        let mut programs: BTreeMap<&str, f64> = BTreeMap::new();
        for (number, (name, used)) in &self.processes {
            let earlier = before.processes.get(number);
            // A smaller value belongs to another process with the same PID.
            let more = used - earlier.map_or(0.0, |(_, used)| *used);
            *programs.entry(name).or_default() += more.max(0.0);
        }
        let most = programs.into_iter().max_by(|a, b| a.1.total_cmp(&b.1));
        let (name, _) = most.filter(|(_, used)| *used >= busy * MIN_NAMED_SHARE)?;
        Some(escape_control(name))
    }

    fn disturbance(&self, before: &MachineCounters) -> Option<String> {
        let grown = |of: fn(&MachineCounters) -> f64| (of(self) - of(before)).max(0.0);
        let all = grown(|counters| counters.all);
        let seconds = grown(|counters| counters.seconds);
        if all <= 0.0 || seconds <= 0.0 {
            return None;
        }
        let busy = grown(|counters| counters.busy) / all;
        let stolen = grown(|counters| counters.stolen) / all;
        let waiting = match (self.waited, before.waited) {
            (Some(after), Some(before)) => (after - before) / seconds,
            _ => grown(|counters| counters.waiting) / all * self.cpus,
        };
        let percent = |share: f64| share.min(1.0) * 100.0;
        let found = [
            (busy >= MAX_BUSY_SHARE).then(|| {
                let (used, cpus) = (busy * self.cpus, self.cpus);
                let busiest = self.busiest(before, grown(|counters| counters.busy));
                let busiest = busiest.map_or(String::new(), |name| format!(", mainly {name}"));
                format!("other programs use {used:.1} of its {cpus:.0} CPUs{busiest}")
            }),
            (stolen >= MAX_STEAL_SHARE).then(|| {
                let stolen = percent(stolen);
                format!("its host gives {stolen:.0} % of its CPU time to other machines (steal)")
            }),
            (waiting >= MAX_IOWAIT_SHARE).then(|| {
                let waiting = percent(waiting);
                format!("programs wait for a disk {waiting:.0} % of the time")
            }),
        ];
        let found: Vec<String> = found.into_iter().flatten().collect();
        (!found.is_empty()).then(|| found.join("; "))
    }
}

/// Parses `/proc/PID/stat`. Its format is `PID (NAME) STATE …`, where the name may contain any character.
fn process(line: &str) -> Option<(u32, (String, f64))> {
    let (number, rest) = line.split_once(" (")?;
    let (name, rest) = rest.rsplit_once(") ")?;
    // The CPU times follow the state and ten more fields.
    let mut ticks = rest.split(' ').skip(11).map(str::parse::<f64>);
    let used = ticks.next()?.ok()? + ticks.next()?.ok()?;
    Some((number.parse().ok()?, (name.to_owned(), used)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the counters of a machine with two CPUs.
    fn text(uptime: f64, cpu: &str, pressure: Option<u64>) -> String {
        let pressure = pressure.map_or(String::new(), |total| {
            format!(
                "some avg10=0.00 avg60=0.00 avg300=0.00 total={total}\n\
                 full avg10=0.00 avg60=0.00 avg300=0.00 total=7\n"
            )
        });
        format!(
            "{uptime} 1234.56\ncpu  {cpu} 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\ncpu1 1 1 1 1 1 1 1 1 0 0\n\
             intr 99 0 1\nctxt 12345\n{pressure}"
        )
    }

    fn told(cpu: &str, pressure: Option<u64>) -> Option<String> {
        let before = text(
            100.0,
            "1000 50 500 9000 70 5 5 10",
            pressure.map(|_| 1_000_000),
        );
        let after = text(100.5, cpu, pressure.map(|more| 1_000_000 + more));
        MachineCounters::of(&after, &[])?.disturbance(&MachineCounters::of(&before, &[])?)
    }

    #[test]
    fn reports_background_load() {
        // 100 ticks of 10 ms in half a second.
        assert_eq!(told("1002 50 501 9097 70 5 5 10", Some(100)), None);
        let busy = told("1050 50 520 9030 70 5 5 10", Some(0)).unwrap();
        assert_eq!(busy, "other programs use 1.4 of its 2 CPUs");
        let stolen = told("1001 50 500 9087 70 5 5 22", Some(0)).unwrap();
        assert!(
            stolen.starts_with("its host gives 12 % of its CPU time"),
            "{stolen}"
        );
        let disk = told("1001 50 500 9099 70 5 5 10", Some(450_000)).unwrap();
        assert_eq!(disk, "programs wait for a disk 90 % of the time");
        // Without pressure files: one of two CPUs was idle only because of the disk.
        let disk = told("1000 50 500 9050 120 5 5 10", None).unwrap();
        assert_eq!(disk, "programs wait for a disk 100 % of the time");
    }

    #[test]
    fn a_pinned_node_is_judged_by_its_own_cpus() {
        let counters = |uptime: u32, pinned: &[u32]| {
            let ticks = 100 * uptime;
            let text = format!(
                "{uptime} 0\ncpu {ticks} 0 0 {} 0 0 0 0\ncpu0 {ticks} 0 0 0 0 0 0 0\ncpu1 0 0 0 {ticks} 0 0 0 0\n",
                63 * ticks
            );
            MachineCounters::of(&text, pinned).unwrap()
        };
        let told = |pinned| counters(2, pinned).disturbance(&counters(1, pinned));
        assert!(told(&[0]).unwrap().starts_with("other programs use 1.0 of"));
        assert_eq!((told(&[1]), told(&[])), (None, None));
    }

    #[test]
    fn names_the_busiest_program() {
        let of = |processes: [(u32, &str, u32); 3], cpu: &str| {
            let stat = |(number, name, used): (u32, &str, u32)| {
                format!("{number} ({name}) R 1 9 9 0 -1 4194304 7 0 0 0 {used} 5 0 0 20 0 1 0 99\n")
            };
            MachineCounters::of(
                &(text(100.0, cpu, None) + &processes.map(stat).concat()),
                &[],
            )
            .unwrap()
        };
        let before = of(
            [(7, "idle", 9000), (8, "cc (1) x", 10), (9, "old", 800)],
            "1000 50 500 9000 70 5 5 10",
        );
        // One process has changed its name, and another has reused a PID.
        let after = of(
            [(7, "idler", 9001), (8, "cc (1) x", 30), (9, "cc (1) x", 20)],
            "1060 50 500 9040 70 5 5 10",
        );
        let named = |busy| after.busiest(&before, busy);
        assert_eq!(named(60.0).as_deref(), Some("cc (1) x"));
        assert_eq!(named(600.0), None);
    }

    #[test]
    fn missing_counters_cause_no_warning() {
        assert_eq!(MachineCounters::of("", &[]), None);
        assert_eq!(MachineCounters::of("100.0 5.0\nintr 5\n", &[]), None);
        assert_eq!(told("1000 50 500 9000 70 5 5 10", None), None);
    }
}
