use std::time::Duration;

use nix::sys::time::TimeValLike;
use nix::unistd::Pid;
use node::identity::ProcessId;
use node::procfs::children_cpu_time;

/// CPU time of all threads of the processes together. A process that has ended counts once its parent has waited for it.
pub(crate) fn cpu_time(processes: &[ProcessId]) -> Duration {
    let clocks = processes.iter().filter_map(|process| {
        let clock = nix::time::clock_getcpuclockid(Pid::from_raw(process.pid)).ok()?;
        clock.now().ok()
    });
    clocks
        .map(|time| Duration::from_nanos(time.num_nanoseconds().max(0) as u64))
        .chain(
            processes
                .iter()
                .filter_map(|process| children_cpu_time(process.pid)),
        )
        .sum()
}
