//! Measures how fast the CPUs of this machine are, while a local cluster runs on them.
//!
//! A virtual CPU shares its core and its caches with other guests, so the same work takes a varying amount of CPU time. The work
//! here is a round trip over TCP, whose cost follows that of a server more closely than the cost of plain arithmetic does.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use nix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

/// The pause between two round trips. A shorter one would be more precise, but this one already costs about 1 % of one CPU.
const PAUSE: Duration = Duration::from_millis(5);

/// The longest random extension of a pause, which keeps the probe from falling into step with the periods of CPU budgets.
const JITTER_US: u32 = 2000;

/// When a round trip ended, and how many of them a second of CPU time would have allowed.
type Measured = (Instant, f64);

/// A thread that measures until this value is dropped.
pub(in crate::trial) struct SpeedProbe {
    zero: Instant,
    measured: Receiver<Measured>,
    unused: Vec<Measured>,
}

impl SpeedProbe {
    /// Starts measuring. Times count from `zero`.
    pub(in crate::trial) fn start(zero: Instant) -> io::Result<SpeedProbe> {
        let (ends, (report, measured)) = (connection()?, mpsc::channel());
        thread::Builder::new()
            .name("speed-probe".into())
            .spawn(move || measure(ends, &report))?;
        Ok(SpeedProbe {
            zero,
            measured,
            unused: Vec::new(),
        })
    }

    /// Returns the mean speed in a stretch of time, if it was measured, and forgets everything before that stretch.
    pub(in crate::trial) fn during(&mut self, start: Duration, length: Duration) -> Option<f64> {
        let start = self.zero + start;
        self.unused.extend(self.measured.try_iter());
        self.unused.retain(|(at, _)| *at >= start);
        let within = &self.unused[..self.unused.partition_point(|(at, _)| *at < start + length)];
        let total: f64 = within.iter().map(|(_, speed)| speed).sum();
        Some(total / within.len() as f64).filter(|speed| speed.is_normal())
    }
}

/// Returns both ends of a connection over loopback. Its port is closed again before anything is sent.
fn connection() -> io::Result<[TcpStream; 2]> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, peer) = listener.accept()?;
    if peer != near.local_addr()? {
        return Err(io::Error::other("another program connected first"));
    }
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    Ok([near, far])
}

fn measure([near, far]: [TcpStream; 2], report: &Sender<Measured>) -> io::Result<()> {
    let used = || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from);
    let mut message = [0; 64];
    loop {
        let before = used()?;
        for [mut from, mut to] in [[&near, &far], [&far, &near]] {
            from.write_all(&message)?;
            to.read_exact(&mut message)?;
        }
        let after = used()?;
        let speed = after.saturating_sub(before).as_secs_f64().recip();
        if report.send((Instant::now(), speed)).is_err() {
            return Ok(());
        }
        thread::sleep(PAUSE + Duration::from_micros((after.subsec_nanos() % JITTER_US).into()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stretch_gets_the_mean_of_its_own_measurements() {
        let (zero, (report, measured)) = (Instant::now(), mpsc::channel());
        let mut probe = SpeedProbe {
            zero,
            measured,
            unused: Vec::new(),
        };
        let ms = Duration::from_millis;
        for (at, speed) in [(50, 9.0), (110, 1.0), (190, 3.0), (310, 7.0)] {
            report.send((zero + ms(at), speed)).unwrap();
        }
        // Each kind of operation asks for the same stretch.
        let found = [100, 100, 200, 300].map(|start| probe.during(ms(start), ms(100)));
        assert_eq!(found, [Some(2.0), Some(2.0), None, Some(7.0)]);
    }

    #[test]
    fn measures_a_positive_speed() {
        let probe = SpeedProbe::start(Instant::now()).unwrap();
        assert!(probe.measured.recv().unwrap().1 > 0.0);
    }
}
