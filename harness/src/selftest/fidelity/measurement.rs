//! Measures one severity of one fault.

use std::time::{Duration, Instant};

use clusters::agent::wire::FaultOrder;
use clusters::{Cluster, Node, NodeError};
use faults::bench::{BackgroundWork, DemandProof, FidelityCase, Measure};
use faults::probes::{OOM_KILLS, THROTTLED_PERIODS};
use faults::{Availability, FaultScope, Probe, Reading, available};
use results::ProbeMoment;
use vocab::units::Span;

use super::line::MeasuredValue;
use super::work::full_load;

/// How many echoes each reading of a network probe sends.
const ECHOES_PER_READING: u32 = 200;

/// The percentage of periods that must be throttled. Below it, the rest of the machine
/// has limited the server, and not the fault.
const MIN_SATURATION_PERCENT: f64 = 95.0;

/// Measures the severity, or returns the reason why that failed.
pub(super) async fn measure(
    cluster: &Cluster,
    server: &Node,
    case: &FidelityCase,
    hold: Span,
) -> Result<MeasuredValue, String> {
    let said = |error: NodeError| error.to_string();
    let kind = case.kind();
    let facts = cluster.facts(server).await.map_err(said)?;
    if let no @ Availability::No { .. } = available(&kind, &facts, cluster.topology()) {
        return Err(no.to_string());
    }
    let place = FaultScope::node(server.name().clone());
    let name = "fidelity".parse().expect("a name");
    let (site, order) = cluster
        .injection_sites()
        .order(&name, &kind, &place, server.name())
        .await?;
    let hold = hold.max(case.min_hold);
    let _load = (case.beside == BackgroundWork::FullLoad).then(|| full_load(facts.cpus));
    let before = site.probe(order.clone(), ProbeMoment::Before).await;
    let before = before.map_err(said)?;
    let lease = Span::from(hold.duration() + Duration::from_secs(120));
    site.inject(order.clone(), lease).await.map_err(said)?;
    let during = hold_in(&site, &order, case.measure, hold).await;
    site.clear(order).await.map_err(said)?;
    let during = during.map_err(said)?;
    judged(case, &before, &during)
}

/// Keeps a fault in force and reads its probes: at the end, or repeatedly if each reading counts echoes.
async fn hold_in(
    site: &Node,
    order: &FaultOrder,
    measure: Measure,
    hold: Span,
) -> Result<Vec<Vec<Reading>>, NodeError> {
    let begun = Instant::now();
    let mut readings = Vec::new();
    if let Measure::Echoes(_) = measure {
        while begun.elapsed() < hold.duration() {
            readings.push(site.probe(order.clone(), ProbeMoment::During).await?);
        }
    }
    tokio::time::sleep(hold.duration().saturating_sub(begun.elapsed())).await;
    if readings.is_empty() {
        readings.push(site.probe(order.clone(), ProbeMoment::During).await?);
    }
    Ok(readings)
}

/// Computes the severity from the readings, unless something other than the fault has determined them.
fn judged(
    case: &FidelityCase,
    before: &[Reading],
    during: &[Vec<Reading>],
) -> Result<MeasuredValue, String> {
    let last = during.last().map_or(&[][..], Vec::as_slice);
    let probe = case.measure.probe();
    if value(last, OOM_KILLS).is_ok_and(|kills| kills > 0.0) {
        return Err(
            "the kernel killed the server for lack of memory and did not slow it".to_owned(),
        );
    }
    match case.proof {
        DemandProof::None => {}
        DemandProof::Throttled => {
            let throttled = value(last, THROTTLED_PERIODS)?;
            if throttled < MIN_SATURATION_PERCENT {
                return Err(format!(
                    "the rest of the machine left the server less than its quota in {:.0}% of all periods",
                    100.0 - throttled
                ));
            }
        }
    }
    let value = match case.measure {
        Measure::During(_) => value(last, probe)?,
        Measure::Gained(_) => value(last, probe)? - value(before, probe)?,
        Measure::Echoes(_) => {
            let values: Result<Vec<f64>, String> = during
                .iter()
                .map(|readings| value(readings, probe))
                .collect();
            values?.iter().sum::<f64>() / during.len() as f64
        }
    };
    let draws = match case.measure {
        Measure::Echoes(_) => ECHOES_PER_READING * during.len() as u32,
        Measure::During(_) | Measure::Gained(_) => 1,
    };
    Ok(MeasuredValue { value, draws })
}

fn value(readings: &[Reading], probe: Probe) -> Result<f64, String> {
    let found = readings.iter().find(|reading| reading.probe == probe);
    found
        .map(|reading| reading.value)
        .ok_or_else(|| format!("no reading of {}", probe.name()))
}

#[cfg(test)]
mod tests {
    use faults::probes::{CPU_SHARE, LOST_ECHOES, MEMORY_USAGE, ROUND_TRIP};

    use super::*;

    fn case(fault: &str) -> &'static FidelityCase {
        let mut cases = faults::bench::cases();
        cases.find(|case| case.fault == fault).expect("a case")
    }

    #[test]
    fn rejects_readings_limited_by_the_machine() {
        let readings = |share, throttled| {
            vec![vec![
                CPU_SHARE.reading(share),
                THROTTLED_PERIODS.reading(throttled),
            ]]
        };
        let quota = case("cpu.quota=50%");
        let got = judged(quota, &[], &readings(49.8, 100.0));
        assert_eq!(got.map(|got| got.value), Ok(49.8));
        let starved = judged(quota, &[], &readings(24.9, 40.0));
        assert!(starved.is_err_and(|reason| reason.contains("in 60% of all periods")));
    }

    #[test]
    fn killed_server_is_not_reported_as_low_usage() {
        let readings = |kills| vec![vec![MEMORY_USAGE.reading(49e6), OOM_KILLS.reading(kills)]];
        let limit = case("memory.limit=50MB");
        assert!(judged(limit, &[], &readings(0.0)).is_ok());
        let killed = judged(limit, &[], &readings(1.0));
        assert!(killed.is_err_and(|reason| reason.contains("killed the server")));
    }

    #[test]
    fn subtracts_baseline_latency_from_delays() {
        let trip = |ms| vec![ROUND_TRIP.reading(ms)];
        let got = judged(case("net.delay=40ms"), &trip(0.5), &[trip(40.75)]);
        assert_eq!(
            got,
            Ok(MeasuredValue {
                value: 40.25,
                draws: 1
            })
        );
    }

    #[test]
    fn counts_echoes_over_all_readings() {
        let lost = |share| vec![LOST_ECHOES.reading(share)];
        let got = judged(case("net.loss=10%"), &[], &[lost(8.0), lost(13.0)]);
        assert_eq!(
            got,
            Ok(MeasuredValue {
                value: 10.5,
                draws: 400
            })
        );
    }
}
