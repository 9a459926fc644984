use std::fmt;

use serde::{Deserialize, Serialize};

/// The scheduling priority of a helper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Priority {
    /// Real-time priority, which preempts every ordinary process.
    Realtime,
    /// The highest priority of an ordinary process.
    Raised,
    /// The default priority, at which the helper is late when the machine is busy.
    Ordinary,
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Priority::Realtime => "realtime",
            Priority::Raised => "raised",
            Priority::Ordinary => "ordinary",
        })
    }
}

impl Priority {
    /// Raises this thread to the highest permitted priority. Real-time priority is refused without privileges, and
    /// inside a v1 cpu cgroup.
    pub(crate) fn raise_to_highest() -> Priority {
        let parameters = libc::sched_param { sched_priority: 10 };
        // SAFETY: both calls change only this thread's scheduling and are given valid arguments.
        unsafe {
            let reset_on_fork = libc::SCHED_FIFO | libc::SCHED_RESET_ON_FORK;
            if libc::sched_setscheduler(0, reset_on_fork, &raw const parameters) == 0 {
                Priority::Realtime
            } else if libc::setpriority(libc::PRIO_PROCESS, 0, -20) == 0 {
                Priority::Raised
            } else {
                Priority::Ordinary
            }
        }
    }
}
