//! Measures the limits of this machine's disk and loopback interface, without any system under test.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::num::NonZero;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fmt, fs, thread};

use clap::Args;
use clusters::StateDir;
use results::Latency;
use results::Metric;
use results::sheet::Sheet;
use targets::Durability;
use vocab::units::Span;

/// Each writer overwrites a file of this size repeatedly.
const FILE_BYTES: usize = 16 << 20;
const SMALL_WRITE: usize = 256;
const LARGE_WRITE: usize = 1 << 20;
const WRITERS: usize = 3;

/// Measures this machine's limits: disk flushes, disk throughput and loopback round trips.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench bench limit --dir /mnt/data")]
pub struct LimitArgs {
    /// A directory on the disk to measure. The default is the state directory, where local nodes keep their data.
    #[arg(long)]
    pub(super) dir: Option<PathBuf>,
    /// How long each of the six measurements takes.
    #[arg(long = "for", default_value = "2s", value_name = "TIME")]
    pub(super) length: Span,
}

/// The rates and latencies of flushes and round trips, with idle and with busy CPUs.
#[derive(Debug)]
pub struct MachineLimits {
    flush: OperationTimes,
    flush_together: OperationTimes,
    flush_under_load: OperationTimes,
    large_writes: OperationTimes,
    echo: OperationTimes,
    echo_under_load: OperationTimes,
}

/// The rate and latency of an operation that was repeated without a pause.
#[derive(Debug, Default)]
struct OperationTimes {
    per_second: f64,
    latency: Latency,
}

impl LimitArgs {
    /// Takes the measurements one after the other. The files are unnamed, so even a crash leaves nothing behind.
    ///
    /// # Errors
    /// Fails if the directory is not writable or its disk is full.
    pub fn measure(&self) -> io::Result<MachineLimits> {
        let dir = self
            .dir
            .clone()
            .unwrap_or_else(|| StateDir::of_this_user().nodes());
        let named =
            |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", dir.display()));
        if self.dir.is_none() {
            fs::create_dir_all(&dir).map_err(named)?;
        }
        let files_for = |bytes| {
            (0..WRITERS)
                .map(|_| written_file(&dir, bytes))
                .collect::<io::Result<Vec<_>>>()
                .map_err(named)
        };
        let files = files_for(SMALL_WRITE)?;
        let length = self.length.duration();
        Ok(MachineLimits {
            flush: flushes(&files[..1], SMALL_WRITE, length)?,
            flush_together: flushes(&files, SMALL_WRITE, length)?,
            flush_under_load: under_load(length, || flushes(&files, SMALL_WRITE, length))?,
            large_writes: flushes(&files_for(LARGE_WRITE)?, LARGE_WRITE, length)?,
            echo: echoes(length)?,
            echo_under_load: under_load(length, || echoes(length))?,
        })
    }
}

/// Creates a filled file. Overwriting it allocates no blocks, which is the best case for a log.
fn written_file(dir: &Path, bytes: usize) -> io::Result<File> {
    let mut file = tempfile::tempfile_in(dir)?;
    // These writes determine the size of the file's pages in the cache, which should match the later writes.
    let block = vec![1; bytes.max(4096)];
    (0..FILE_BYTES / block.len()).try_for_each(|_| file.write_all(&block))?;
    file.sync_all()?;
    Ok(file)
}

fn repeat(
    length: Duration,
    mut operation: impl FnMut() -> io::Result<()>,
) -> io::Result<OperationTimes> {
    let (start, mut latency) = (Instant::now(), Latency::new());
    while latency.is_empty() || start.elapsed() < length {
        let began = Instant::now();
        operation()?;
        latency.record(began.elapsed());
    }
    Ok(OperationTimes {
        per_second: latency.count() as f64 / start.elapsed().as_secs_f64(),
        latency,
    })
}

/// Runs one writer for each file at the same time, and combines their results.
fn flushes(files: &[File], bytes: usize, length: Duration) -> io::Result<OperationTimes> {
    let mut random = trials::plan::ShuffleRng::new(1);
    let block: Vec<u8> = (0..bytes).map(|_| random.draw() as u8).collect();
    let write = |file: &File| {
        let mut offset = 0;
        repeat(length, || {
            offset = (offset + bytes) % FILE_BYTES;
            file.write_all_at(&block, offset as u64)?;
            file.sync_data()
        })
    };
    thread::scope(|scope| {
        let writers: Vec<_> = files
            .iter()
            .map(|file| scope.spawn(move || write(file)))
            .collect();
        writers
            .into_iter()
            .try_fold(OperationTimes::default(), |mut all, writer| {
                let times = writer.join().expect("a writer does not panic")?;
                all.per_second += times.per_second;
                all.latency.merge(&times.latency);
                Ok(all)
            })
    })
}

/// Measures while every CPU is busy.
fn under_load<T>(length: Duration, measure: impl FnOnce() -> T) -> T {
    let start = Instant::now();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| while start.elapsed() < length {});
        }
        measure()
    })
}

fn echoes(length: Duration) -> io::Result<OperationTimes> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    let (mut server, _) = listener.accept()?;
    let mut message = [0; 64];
    // The client is closed when this closure returns, which ends the server.
    thread::scope(move |scope| {
        scope.spawn(move || {
            while server
                .read_exact(&mut message)
                .and_then(|()| server.write_all(&message))
                .is_ok()
            {}
        });

        repeat(length, || {
            client
                .write_all(&message)
                .and_then(|()| client.read_exact(&mut message))
        })
    })
}

impl OperationTimes {
    fn ms(&self, quantile: f64) -> f64 {
        self.latency.quantile_ms(quantile).unwrap_or_default()
    }
}

impl MachineLimits {
    /// Returns an upper bound on the writes per second of a closed loop. Each write takes a round trip and a flush, and adds
    /// `bytes` to all logs together.
    pub(super) fn most_writes(&self, clients: u32, bytes: u64, durability: Durability) -> f64 {
        let by_latency = |ms: f64| f64::from(clients) * 1e3 / ms;
        match durability {
            Durability::Memory => by_latency(self.echo.ms(0.5)),
            Durability::Fsync => by_latency(self.echo.ms(0.5) + self.flush.ms(0.5))
                .min(self.bytes_per_second() / bytes as f64),
        }
    }

    fn bytes_per_second(&self) -> f64 {
        self.large_writes.per_second * LARGE_WRITE as f64
    }
}

impl fmt::Display for MachineLimits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sheet = Sheet::new(["limit of this machine", "total rate", "p50", "p99", "p99.9"]);
        let rows = [
            ("flushes, one writer", &self.flush),
            ("flushes, three writers", &self.flush_together),
            (
                "flushes, three writers, all CPUs busy",
                &self.flush_under_load,
            ),
            ("round trips", &self.echo),
            ("round trips, all CPUs busy", &self.echo_under_load),
        ];
        for (name, timing) in rows {
            sheet.push([
                name,
                &Metric::Throughput.show(timing.per_second),
                &Metric::P50.show(timing.ms(0.5)),
                &Metric::P99.show(timing.ms(0.99)),
                &Metric::P99.show(timing.ms(0.999)),
            ]);
        }
        sheet.push([
            "synced bytes, three writers",
            &format!("{:.0} MB/s", self.bytes_per_second() / 1e6),
        ]);
        f.write_str(sheet.text().trim_end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_writes_are_limited_by_latency_and_large_ones_by_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        let limits = LimitArgs {
            dir: Some(dir.path().to_owned()),
            length: Span::millis(10),
        }
        .measure()
        .unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        let synced = |clients, bytes| limits.most_writes(clients, bytes, Durability::Fsync);
        assert_eq!(synced(2, 0), 2.0 * synced(1, 0));
        assert!(synced(1, 0) < limits.most_writes(1, 0, Durability::Memory));
        assert_eq!(
            synced(u32::MAX, LARGE_WRITE as u64),
            limits.large_writes.per_second
        );
    }
}
