//! The status lines of YCSB (`-s`), of version 0.1 and later, and of YCSB-cpp.

use std::collections::BTreeMap;

use results::{LatencyFigures, Ops};

use super::status::{Amount, OperationStatus, kind};

/// What YCSB puts before an operation whose latencies count from the moment it was due (`measurement.interval=both`).
const FROM_DUE_TIME: &str = "Intended-";

/// What a line tells; `None` if it is no status line.
pub(super) fn read(line: &str) -> Option<Vec<OperationStatus>> {
    let (head, rest) = line.split_once(" operations;")?;
    let total = head.rsplit_once(" sec: ")?.1.parse().ok()?;
    let mut found = BTreeMap::new();
    for section in rest.split('[').skip(1) {
        if let Some((name, numbers)) = section.split_once(':')
            && let Some(measured) = Measurement::of(name)
        {
            let numbers = Numbers(numbers.split(']').next().unwrap_or_default());
            add(&mut found, &measured, &numbers);
        }
    }
    if found.is_empty() && total > 0.0 {
        // With another `measurementtype` there is only this number.
        let all = OperationStatus {
            errors: None,
            ok: Amount::Total(total),
            ..nothing("", Ops::All)
        };
        return Some(vec![all]);
    }
    Some(found.into_values().collect())
}

fn add(
    found: &mut BTreeMap<String, OperationStatus>,
    measured: &Measurement<'_>,
    numbers: &Numbers<'_>,
) {
    let Measurement { op, ops, outcome } = *measured;
    let count = numbers.get("Count").unwrap_or(0.0);
    let status = found
        .entry(op.to_owned())
        .or_insert_with(|| nothing(op, ops));
    match outcome {
        YcsbOutcome::Ok => {
            status.ok = Amount::New(count);
            if status.latency == LatencyFigures::default() {
                status.latency = numbers.latency();
            }
        }
        YcsbOutcome::OkFromDueTime => {
            status.latency = numbers.latency();
            if status.ok == Amount::New(0.0) {
                status.ok = Amount::New(count);
            }
        }
        YcsbOutcome::Failed => {
            if let Some(Amount::New(errors)) = &mut status.errors {
                *errors += count;
            }
        }
    }
}

/// YCSB names failures from the first one on, so none are none.
fn nothing(name: &str, ops: Ops) -> OperationStatus {
    OperationStatus {
        name: name.to_owned(),
        ops,
        ok: Amount::New(0.0),
        errors: Some(Amount::New(0.0)),
        latency: LatencyFigures::default(),
    }
}

/// What YCSB has measured under a name, such as `READ`, `Intended-READ` or `UPDATE-FAILED`.
pub(super) struct Measurement<'a> {
    /// The operation.
    op: &'a str,
    pub(super) ops: Ops,
    pub(super) outcome: YcsbOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum YcsbOutcome {
    Ok,
    /// The same operations once more, with other latencies.
    OkFromDueTime,
    /// Also `-NOT_FOUND` and other answers, if YCSB is told to list them.
    Failed,
}

impl Measurement<'_> {
    /// `None` for what is no operation on the store, or counted under other names already.
    pub(super) fn of(name: &str) -> Option<Measurement<'_>> {
        let (plain, from_due_time) = match name.strip_prefix(FROM_DUE_TIME) {
            Some(plain) => (plain, true),
            None => (name, false),
        };
        let (op, outcome) = match plain.split_once('-') {
            None if from_due_time => (plain, YcsbOutcome::OkFromDueTime),
            None => (plain, YcsbOutcome::Ok),
            // Its read and its update count.
            Some((_, "MODIFY-WRITE")) => return None,
            Some(_) if from_due_time => return None,
            Some((op, _)) => (op, YcsbOutcome::Failed),
        };
        let ops = kind(op);
        (ops != Ops::All).then_some(Measurement { op, ops, outcome })
    }
}

/// `Count=188431, Max=154495, …, 99=3513`, in YCSB-cpp without commas.
struct Numbers<'a>(&'a str);

impl Numbers<'_> {
    fn get(&self, name: &str) -> Option<f64> {
        let mut fields = self.0.split([',', ' ']);
        let number = fields.find_map(|field| field.strip_prefix(name)?.strip_prefix('='))?;
        number
            .parse()
            .ok()
            .filter(|number: &f64| number.is_finite())
    }

    /// From microseconds.
    fn latency(&self) -> LatencyFigures {
        if self.get("Count").unwrap_or(0.0) == 0.0 {
            return LatencyFigures::default();
        }
        let millis = |name| self.get(name).map(|micros| micros / 1000.0);
        LatencyFigures {
            mean: millis("Avg"),
            p50: millis("50"),
            p99: millis("99"),
            max: millis("Max"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a line tells, an operation after the other.
    fn told(line: &str) -> Vec<String> {
        let found = read(line).unwrap_or_else(|| panic!("no status line: {line}"));
        let told = found.iter().map(|status| {
            let (Amount::New(ok), Some(Amount::New(errors))) = (status.ok, status.errors) else {
                panic!("{status:?}");
            };
            let millis = |number: Option<f64>| number.map_or("?".into(), |ms| format!("{ms:.3}"));
            let LatencyFigures {
                mean,
                p50,
                p99,
                max,
            } = status.latency;
            let latency = [mean, p50, p99, max].map(millis).join(" ");
            format!(
                "{} ({}): {ok} ok, {errors} failed, {latency}",
                status.name, status.ops
            )
        });
        told.collect()
    }

    #[test]
    fn lines_of_ycsb_are_read() {
        let line = "2017-05-20 18:55:44:512 10 sec: 376385 operations; 37634.74 current ops/sec; est completion in \
                    2 minutes [READ: Count=188431, Max=154495, Min=157, Avg=548.39, 90=739, 99=3513, 99.9=15359, \
                    99.99=44991] [INSERT: Count=189530, Max=160383, Min=177, Avg=534.86, 90=744, 99=2779, 99.9=11935, \
                    99.99=41439] ";
        let expected = [
            "INSERT (write): 189530 ok, 0 failed, 0.535 ? 2.779 160.383",
            "READ (read): 188431 ok, 0 failed, 0.548 ? 3.513 154.495",
        ];
        assert_eq!(told(line), expected);
        // The first line of every run.
        let first = "2017-05-20 18:55:34:606 0 sec: 0 operations; est completion in 0 seconds ";
        assert_eq!(read(first), Some(Vec::new()));
        for other in [
            "[OVERALL], RunTime(ms), 20892",
            "DBWrapper: report latency for each error is false",
            "",
        ] {
            assert_eq!(read(other), None, "{other}");
        }
    }

    #[test]
    fn lines_of_ycsb_cpp_are_read() {
        let line = "2022-12-16 10:55:27 10 sec: 1489546 operations; [INSERT: Count=1489546 Max=17268.74 Min=4.42 \
                    Avg=7.89 90=8.83 99=15.62 99.9=49.47 99.99=2351.10]";
        let expected = ["INSERT (write): 1489546 ok, 0 failed, 0.008 ? 0.016 17.269"];
        assert_eq!(told(line), expected);
    }

    #[test]
    fn each_operation_counts_once() {
        let line = "2020-06-03 11:21:32:197 5150 sec: 4500101 operations; 824.7 current ops/sec; est completion in 14 \
                    hours 27 minutes [READ: Count=1649, Max=274175, Min=604, Avg=1935.02, 90=3375, 99=6399, \
                    99.9=21471, 99.99=274175] [READ-MODIFY-WRITE: Count=792, Max=274943, Min=1065, Avg=2940.32, \
                    90=4159, 99=7103, 99.9=42655, 99.99=274943] [VERIFY: Count=1651, Max=141, Min=27, Avg=56.92, \
                    90=74, 99=92, 99.9=114, 99.99=141] [CLEANUP: Count=1, Max=5, Min=5, Avg=5, 90=5, 99=5, 99.9=5, \
                    99.99=5] [READ-FAILED: Count=3, Max=9, Min=7, Avg=8, 90=9, 99=9, 99.9=9, 99.99=9] \
                    [Intended-READ: Count=1649, Max=974175, Min=604, Avg=2935.02, 90=3375, 99=9399, 99.9=91471, \
                    99.99=974175] [Intended-READ-FAILED: Count=3, Max=9, Min=7, Avg=8, 90=9, 99=9, 99.9=9, 99.99=9] ";
        // Latencies from the due time say more.
        let expected = ["READ (read): 1649 ok, 3 failed, 2.935 ? 9.399 974.175"];
        assert_eq!(told(line), expected);
    }

    #[test]
    fn an_outage_has_no_latency() {
        let line = "2026-11-23 10:00:07:001 7 sec: 900 operations; 0 current ops/sec; [UPDATE: Count=0, Max=0, \
                    Min=9223372036854775807, Avg=NaN, 90=0, 99=0, 99.9=0, 99.99=0] ";
        assert_eq!(told(line), ["UPDATE (write): 0 ok, 0 failed, ? ? ? ?"]);
    }

    #[test]
    fn other_measurements_leave_the_total() {
        let line = "2016-01-05 10:00:10:001 10 sec: 9021 operations; 902.1 current ops/sec; \
                    [READ AverageLatency(us)=530.25] ";
        let found = read(line).unwrap();
        assert_eq!(
            (found[0].ok, found[0].errors),
            (Amount::Total(9021.0), None)
        );
    }
}
