//! The line that redis-benchmark 6.2 and later, and valkey-benchmark, renew four times a second.

use results::LatencyFigures;

use super::status::{Amount, OperationStatus, kind};

/// What a line tells; `None` if it is no status line.
pub(super) fn read(line: &str) -> Option<Vec<OperationStatus>> {
    let (test, numbers) = line.split_once(": rps=")?;
    let first = |text: &str| text.split(' ').next()?.parse::<f64>().ok();
    let (_, mean) = numbers.split_once("avg_msec=")?;
    Some(vec![OperationStatus {
        name: test.to_owned(),
        ops: kind(test),
        ok: Amount::Rate(first(numbers)?),
        errors: None,
        latency: LatencyFigures {
            // When nothing was answered it is `nan`.
            mean: first(mean).filter(|mean| mean.is_finite()),
            ..LatencyFigures::default()
        },
    }])
}

#[cfg(test)]
mod tests {
    use results::OpKind;

    use super::*;

    #[test]
    fn lines_of_redis_benchmark_are_read() {
        let line = "SET: rps=98932.0 (overall: 97251.7) avg_msec=0.259 (overall: 0.263)";
        let found = read(line).unwrap().remove(0);
        assert_eq!(
            (found.ops, found.ok),
            (OpKind::Write.into(), Amount::Rate(98_932.0))
        );
        assert_eq!((found.latency.mean, found.errors), (Some(0.259), None));
        let outage = "GET: rps=0.0 (overall: 51200.4) avg_msec=-nan (overall: 0.412)";
        let found = read(outage).unwrap().remove(0);
        assert_eq!((found.ok, found.latency.mean), (Amount::Rate(0.0), None));
        for other in [
            "====== SET ======",
            "  throughput summary: 97370.98 requests per second",
        ] {
            assert_eq!(read(other), None, "{other}");
        }
    }
}
