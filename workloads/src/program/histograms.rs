use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use results::{Latency, Ops};

use super::ycsb::{Measurement, YcsbOutcome};

/// The HdrHistogram interval logs in microseconds, `NAME.hdr`, that a program writes into its working directory. `NAME` is an
/// operation as YCSB calls it, or any other word without a dash for all operations together.
#[derive(Debug)]
pub(super) struct Histograms {
    dir: PathBuf,
    /// How much of each was read.
    read: BTreeMap<String, u64>,
}

impl Histograms {
    pub(super) fn of(dir: PathBuf) -> Histograms {
        Histograms {
            dir,
            read: BTreeMap::new(),
        }
    }

    /// What was added since the last time.
    ///
    /// # Errors
    /// When a log cannot be read, or holds something else.
    pub(super) fn next(&mut self) -> Result<Vec<(Ops, Latency)>, String> {
        let names = self.names().map_err(|error| error.to_string())?;
        let mut found = Vec::new();
        for name in &names {
            let path = self.dir.join(format!("{name}.hdr"));
            let told = |error: String| format!("{}: {error}", path.display());
            let read = self.read.entry(name.clone()).or_default();
            let added = read_lines(&path, read).map_err(|error| told(error.to_string()))?;
            let Some(ops) = operations(name, &names) else {
                continue;
            };
            // Comments, and the names of the columns.
            let lines = added.lines().filter(|line| !line.starts_with(['#', '"']));
            for histogram in lines.filter_map(|line| line.rsplit(',').next()) {
                let latency =
                    Latency::decode(histogram).map_err(|error| told(error.to_string()))?;
                found.push((ops, latency));
            }
        }
        Ok(found)
    }

    fn names(&self) -> io::Result<BTreeSet<String>> {
        let mut names = BTreeSet::new();
        for entry in fs::read_dir(&self.dir)? {
            let name = entry?.file_name().into_string().unwrap_or_default();
            names.extend(name.strip_suffix(".hdr").map(str::to_owned));
        }
        Ok(names)
    }
}

/// The operations of which the log `name` has the latencies; `None` for those that failed, or are in another log too.
fn operations(name: &str, all: &BTreeSet<String>) -> Option<Ops> {
    match Measurement::of(name) {
        Some(Measurement { ops, outcome, .. }) => match outcome {
            YcsbOutcome::OkFromDueTime => Some(ops),
            YcsbOutcome::Ok => (!all.contains(&format!("Intended-{name}"))).then_some(ops),
            YcsbOutcome::Failed => None,
        },
        None => (!name.contains('-')).then_some(Ops::All),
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

    use results::OpKind;

    use super::*;

    /// Two lines as YCSB 0.17 and Java's HdrHistogram 2.1 write them, of 3 operations each.
    const HEAD: &str = "#[Logging for: READ]\n#[Histogram log format version 1.3]\n\
                        #[StartTime: 1795000000.123 (seconds since epoch), Mon Nov 18 2026]\n\
                        \"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\n";

    fn line(micros: &[u64]) -> String {
        let mut latency = Latency::new();
        micros.iter().for_each(|one| latency.record_micros(*one));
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
        let mut histograms = Histograms::of(dir.path().to_owned());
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
    fn names_say_which_operations_a_log_has() {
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
        assert_eq!(of("latency"), Some(Ops::All));
    }
}
