//! The scheduler's time slice, which determines how soon a node's threads run on a contended core.

use std::mem::{size_of, zeroed};
use std::time::Duration;

use nix::libc;

/// The requested time slice. It is shorter than the default (1.4 ms on two cores, 2.8 ms on eight), but longer than the
/// work for a flush or a batch.
const SLICE: Duration = Duration::from_micros(300);

/// Asks for short slices for this thread and those it will start.
///
/// Since Linux 6.12, a waking thread with a shorter slice preempts one with a longer slice immediately, instead of at
/// the next tick (4 ms on many kernels). It gets no larger share of the core. A node waits far more often than it
/// computes, so this wake-up latency is what a CPU-bound neighbour costs it. Earlier kernels ignore the request, and so
/// may a sandbox.
pub(super) fn ask_for_short_slices() {
    let mut attributes: libc::sched_attr = {
        // SAFETY: the structure consists of integers, for which zero is a valid value.
        unsafe { zeroed() }
    };
    let size = size_of::<libc::sched_attr>() as libc::c_uint;
    // SAFETY: both calls concern only this thread, and the size that they are given is that of the structure.
    unsafe {
        if libc::syscall(libc::SYS_sched_getattr, 0, &raw mut attributes, size, 0) != 0 {
            return;
        }
        let fair = attributes.sched_policy == libc::SCHED_OTHER as u32;
        if fair {
            attributes.sched_runtime = SLICE.as_nanos() as u64;
            libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_that_are_started_later_have_the_slice_too() {
        let slice = || {
            // SAFETY: as above.
            unsafe {
                let mut attributes: libc::sched_attr = zeroed();
                let size = size_of::<libc::sched_attr>() as libc::c_uint;
                libc::syscall(libc::SYS_sched_getattr, 0, &raw mut attributes, size, 0);
                attributes.sched_runtime
            }
        };
        let [before, after, inherited] = std::thread::spawn(move || {
            let before = slice();
            ask_for_short_slices();
            [before, slice(), std::thread::spawn(slice).join().unwrap()]
        })
        .join()
        .unwrap();
        if before == 0 {
            println!("skipped: this kernel knows no slices of one's own");
            return;
        }
        assert_eq!(Duration::from_nanos(after), SLICE);
        assert_eq!(inherited, after);
    }
}
