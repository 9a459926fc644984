use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use records::{Latency, Ops};

use super::names::{is_counted_already, is_failure};
use super::ycsb_names::{Measurement, YcsbOutcome};

/// The property that sets the prefix of YCSB's log files.
const YCSB_PREFIX: &str = "hdrhistogram.output.path=";

/// The start of a YCSB log, which is followed by the name of the measurement.
const YCSB_HEADER: &str = "#[Logging for: ";

/// The HdrHistogram interval logs in microseconds, `NAME.hdr`, that a program writes. `NAME` is an operation as YCSB calls it, or
/// any other word without a dash for all operations together. YCSB's own logs name their operation in the first line.
#[derive(Debug)]
pub(super) struct Histograms {
    dir: PathBuf,
    /// The prefix of the file names.
    prefix: String,
    /// Files that were last written before this time belong to another run.
    since: SystemTime,
    logs: BTreeMap<PathBuf, Log>,
    unused: Vec<PathBuf>,
}

#[derive(Debug)]
struct Log {
    /// The name of the measured operation.
    name: String,
    /// The number of bytes that have been read.
    read: u64,
}

impl Histograms {
    /// Locates the histogram files of a program that was started in `dir` with these arguments, at `since`.
    pub(super) fn of(dir: &Path, arguments: &[String], since: SystemTime) -> Histograms {
        let mut last_first = arguments.iter().rev();
        let path = last_first.find_map(|argument| argument.strip_prefix(YCSB_PREFIX));
        let path = path.unwrap_or_default();
        let (folder, prefix) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        Histograms {
            dir: dir.join(folder),
            prefix: prefix.to_owned(),
            since,
            logs: BTreeMap::new(),
            unused: Vec::new(),
        }
    }

    /// Returns the histograms that were appended since the last call.
    ///
    /// # Errors
    /// Fails if a log cannot be read or parsed.
    pub(super) fn next(&mut self) -> Result<Vec<(Ops, Latency)>, String> {
        let with_path = |path: &Path, error: String| format!("{}: {error}", path.display());
        let mut added = Vec::new();
        for (path, stem) in self
            .files()
            .map_err(|error| with_path(&self.dir, error.to_string()))?
        {
            let mut read = self.logs.get(&path).map_or(0, |log| log.read);
            let lines = read_lines(&path, &mut read)
                .map_err(|error| with_path(&path, error.to_string()))?;
            let Some(first) = lines.lines().next() else {
                continue;
            };
            let log = self.logs.entry(path.clone()).or_insert_with(|| {
                let header = first
                    .strip_prefix(YCSB_HEADER)
                    .and_then(|rest| rest.strip_suffix(']'));
                if header.is_none() && !is_understood(&stem) {
                    self.unused.push(path.clone());
                }
                let name = header.map_or(stem, str::to_owned);
                Log { name, read }
            });
            log.read = read;
            added.push((path, log.name.clone(), lines));
        }
        let names = self.logs.values().map(|log| log.name.clone()).collect();
        let mut found = Vec::new();
        for (path, name, lines) in added {
            let Some(ops) = operations(&name, &names) else {
                continue;
            };
            // Skip the comments and the column headers.
            let lines = lines.lines().filter(|line| !line.starts_with(['#', '"']));
            for histogram in lines.filter_map(|line| line.rsplit(',').next()) {
                let latency = Latency::decode(histogram)
                    .map_err(|error| with_path(&path, error.to_string()))?;
                found.push((ops, latency));
            }
        }
        Ok(found)
    }

    /// Returns the logs found since the last call whose names do not identify an operation.
    pub(super) fn take_unused(&mut self) -> Vec<PathBuf> {
        std::mem::take(&mut self.unused)
    }

    /// The logs of this run, each with its name between the prefix and `.hdr`.
    fn files(&self) -> io::Result<Vec<(PathBuf, String)>> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut files = Vec::new();
        for entry in entries {
            let entry = entry?;
            let name = entry.file_name().into_string().unwrap_or_default();
            if let Some(stem) = name
                .strip_prefix(&self.prefix)
                .and_then(|name| name.strip_suffix(".hdr"))
                && entry.metadata()?.modified()? >= self.since
            {
                files.push((entry.path(), stem.to_owned()));
            }
        }
        Ok(files)
    }
}

/// Whether a log of this name is either used, or left out on purpose.
fn is_understood(name: &str) -> bool {
    operations(name, &BTreeSet::new()).is_some() || is_failure(name) || is_counted_already(name)
}

/// Returns the operations that the log `name` covers, or `None` if they are failures or another log covers them too.
fn operations(name: &str, all: &BTreeSet<String>) -> Option<Ops> {
    match Measurement::of(name) {
        Some(measured) => {
            let mut others = all.iter().filter_map(|other| Measurement::of(other));
            let is_used = match measured.outcome {
                YcsbOutcome::OkFromDueTime => true,
                YcsbOutcome::Ok => !others.any(|other| other.is_from_due_time_of(measured)),
                YcsbOutcome::Failed | YcsbOutcome::Unknown => false,
            };
            is_used.then_some(measured.ops)
        }
        None => (!name.contains('-') && !is_failure(name) && !is_counted_already(name))
            .then_some(Ops::All),
    }
}

/// The whole lines of a file after the first `read` bytes.
fn read_lines(path: &Path, read: &mut u64) -> io::Result<String> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(*read))?;
    let mut added = Vec::new();
    file.read_to_end(&mut added)?;
    let whole = added.iter().rposition(|byte| *byte == b'\n');
    added.truncate(whole.map_or(0, |end| end + 1));
    *read += added.len() as u64;
    Ok(String::from_utf8_lossy(&added).into_owned())
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use records::OpKind;

    use super::*;

    /// Two lines as YCSB 0.17 and Java's HdrHistogram 2.1 write them, of 3 operations each.
    const HEAD: &str = "#[Logging for: READ]\n#[Histogram log format version 1.3]\n\
                        #[StartTime: 1795000000.123 (seconds since epoch), Mon Nov 18 2026]\n\
                        \"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\n";

    fn line(micros: &[u64]) -> String {
        let mut latency = Latency::new();
        micros
            .iter()
            .for_each(|value| latency.record_micros(*value));
        format!("0.127,1.007,2.769,{}\n", latency.encode())
    }

    fn found(histograms: &mut Histograms) -> Vec<(Ops, u64, f64)> {
        let found = histograms.next().unwrap().into_iter();
        let found = found.map(|(ops, latency)| (ops, latency.count(), latency.max_ms().unwrap()));
        found.collect()
    }

    #[test]
    fn logs_are_read_while_they_grow() {
        let dir = tempfile::tempdir().unwrap();
        let mut histograms = Histograms::of(dir.path(), &[], SystemTime::UNIX_EPOCH);
        assert_eq!(found(&mut histograms), []);
        let mut log = File::create(dir.path().join("READ.hdr")).unwrap();
        let (whole, half) = (line(&[1000, 2000]), line(&[1500]));
        let (begin, rest) = half.split_at(30);
        write!(log, "{HEAD}{whole}{begin}").unwrap();
        let read = Ops::Only(OpKind::Read);
        assert_eq!(found(&mut histograms), [(read, 2, 2.0)]);
        write!(log, "{rest}").unwrap();
        assert_eq!(found(&mut histograms), [(read, 1, 1.5)]);
        assert_eq!(found(&mut histograms), []);
        writeln!(log, "something else").unwrap();
        let error = histograms.next().unwrap_err();
        assert!(
            error.contains("READ.hdr: not a compressed HdrHistogram"),
            "{error}"
        );
    }

    #[test]
    fn finds_logs_with_a_path_prefix() {
        let dir = tempfile::tempdir().unwrap();
        let log = |path: &str, head: &str| {
            fs::write(dir.path().join(path), format!("{head}{}", line(&[1000]))).unwrap();
            File::open(dir.path().join(path)).unwrap()
        };
        let since = SystemTime::now() - std::time::Duration::from_secs(60);
        let read = [(Ops::Only(OpKind::Read), 1, 1.0)];
        // A prefix that is set in a properties file is unknown to the worker.
        log("run-1-READ.hdr", HEAD);
        log("my-numbers.hdr", "");
        let mut histograms = Histograms::of(dir.path(), &[], since);
        assert_eq!(found(&mut histograms), read);
        assert_eq!(
            histograms.take_unused(),
            [dir.path().join("my-numbers.hdr")]
        );

        fs::create_dir(dir.path().join("logs")).unwrap();
        log("logs/a-READ.hdr", HEAD);
        log("logs/b-READ.hdr", HEAD);
        let earlier = log("logs/a-UPDATE.hdr", &HEAD.replace("READ", "UPDATE"));
        earlier.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        let arguments = [format!("{YCSB_PREFIX}logs/a-")];
        assert_eq!(
            found(&mut Histograms::of(dir.path(), &arguments, since)),
            read
        );
    }

    #[test]
    fn maps_log_names_to_operations() {
        let names = [
            "READ",
            "Intended-READ",
            "UPDATE",
            "UPDATE-FAILED",
            "latency",
        ];
        let all: BTreeSet<String> = names.into_iter().map(str::to_owned).collect();
        let of = |name| operations(name, &all);
        assert_eq!(of("READ"), None);
        assert_eq!(of("Intended-READ"), Some(OpKind::Read.into()));
        assert_eq!(of("UPDATE"), Some(OpKind::Write.into()));
        assert_eq!(of("UPDATE-FAILED"), None);
        assert_eq!(of("READ-MODIFY-WRITE"), None);
        assert_eq!(of("SCAN-LATENCY-PER-RECORD"), None);
        assert_eq!(of("READ_ERROR"), None);
        assert_eq!(of("latency"), Some(Ops::All));
    }
}
