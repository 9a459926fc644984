use std::fs;

/// Time in which at least one process waited for a resource, in microseconds, from the text of a pressure stall file.
pub(crate) fn waited_us(text: &str) -> Option<u64> {
    let line = text.lines().find(|line| line.starts_with("some "))?;
    line.rsplit_once("total=")?.1.trim().parse().ok()
}

/// Time in which at least one process of the machine waited, in microseconds; `None` where the kernel does not count it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MachinePressure {
    /// The microseconds that tasks have waited for a CPU.
    pub cpu_us: Option<u64>,
    /// The microseconds that tasks have waited for I/O.
    pub io_us: Option<u64>,
    /// The microseconds that tasks have waited for memory.
    pub memory_us: Option<u64>,
}

impl MachinePressure {
    /// Reads `/proc/pressure`.
    pub fn read() -> MachinePressure {
        let read = |name| waited_us(&fs::read_to_string(format!("/proc/pressure/{name}")).ok()?);
        MachinePressure {
            cpu_us: read("cpu"),
            io_us: read("io"),
            memory_us: read("memory"),
        }
    }

    /// Whether the kernel counts any pressure.
    pub fn is_present(&self) -> bool {
        *self != MachinePressure::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pressure_files_are_read() {
        let text = "some avg10=1.00 avg60=0.00 avg300=0.00 total=12345\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=7\n";
        assert_eq!(waited_us(text), Some(12345));
        // Before Linux 5.13 the CPU's file has one line.
        let cpu = "some avg10=0.00 avg60=0.00 avg300=0.00 total=3\n";
        assert_eq!(waited_us(cpu), Some(3));
        assert_eq!(waited_us(""), None);
    }
}
