//! The load and the system of a seed.

use std::ops::Range;

use rand::prelude::*;
use records::OpKind;
use serde_json::json;
use vocab::ids::Phase;
use vocab::units::Span;

use super::system::{Scope, System, Trouble};
use crate::Workload;

const BASELINE: u64 = 3;

#[derive(Debug)]
pub(super) struct Scenario {
    pub(super) workload: Workload,
    /// The requests per second of the healthy system.
    pub(super) rate: f64,
    pub(super) phases: Vec<(Phase, Span)>,
    pub(super) fault: Range<f64>,
    pub(super) system: System,
}

fn log_uniform(range: Range<f64>, random: &mut StdRng) -> f64 {
    random.random_range(range.start.ln()..range.end.ln()).exp()
}

fn one_of<T: Copy>(all: &[T], random: &mut StdRng) -> T {
    all[random.random_range(0..all.len())]
}

impl Scenario {
    pub(super) fn draw(random: &mut StdRng) -> Scenario {
        // Low rates are drawn more often, because they are both harder to judge and quicker to simulate.
        let rate = (5.0 * 1000_f64.powf(random.random::<f64>().powf(1.5))).round();
        let mut latency = log_uniform(0.0002..0.02, random);
        let writes = one_of(&[100.0, 100.0, 50.0, 50.0, 5.0, 95.0, 99.8], random);
        let mut workload = json!({"write": format!("{writes}%"), "clients": 1024});
        match one_of(&["constant", "poisson", "closed", "thinking"], random) {
            "closed" => {
                let clients = (rate * latency).ceil();
                (workload["clients"], latency) = (json!(clients as u32), clients / rate);
            }
            "thinking" => {
                let clients = (rate * latency).ceil() + f64::from(random.random_range(1..16));
                workload["clients"] = json!(clients as u32);
                workload["think"] = json!(format!("{:.0}us", 1e6 * (clients / rate - latency)));
            }
            arrivals => {
                workload["mode"] =
                    json!({"open": {"rate": format!("{rate}/s"), "arrivals": arrivals}});
            }
        }
        let factor = log_uniform(10.0..100.0, random).min(2.0 / latency);
        let troubles = [
            Trouble::Stop,
            Trouble::Swallow,
            Trouble::Refuse,
            Trouble::Slow(factor),
            Trouble::Forget,
        ];
        let trouble = one_of(&troubles, random);
        if trouble == Trouble::Forget {
            workload["sample_keys"] = json!(16);
        }
        let kind = one_of(&[OpKind::Write, OpKind::Read], random);
        let scope = match random.random_range(0..6) {
            0 if trouble != Trouble::Forget => Scope::Member(one_of(&[3, 5], random)),
            1 => Scope::Keys(random.random_range(2..10)),
            2 if writes < 100.0 && trouble != Trouble::Forget => Scope::Kind(kind),
            _ => Scope::All,
        };
        let length = random.random_range(5..=7);
        let mut phases = vec![(Phase::Baseline, BASELINE), (Phase::Fault, length)];
        phases.extend(random.random_bool(0.75).then_some((Phase::Recovery, 10)));
        let fault = BASELINE as f64..(BASELINE + length) as f64;
        let start = match random.random_range(0..3) {
            0 => fault.start,
            _ => random.random_range(fault.start - 0.3..fault.end),
        };
        let end = match random.random_range(0..8) {
            0 if trouble != Trouble::Forget => f64::INFINITY,
            1 => fault.end,
            // This leaves the system healthy.
            2 => start,
            _ => start + log_uniform(0.1..15.0, random),
        };
        Scenario {
            workload: serde_json::from_value(workload).unwrap(),
            rate,
            phases: Vec::from_iter(
                phases
                    .into_iter()
                    .map(|(phase, seconds)| (phase, Span::seconds(seconds))),
            ),
            system: System {
                latency,
                spread: random.random_range(0.1..0.5),
                trouble,
                scope,
                episode: start..if trouble == Trouble::Forget {
                    end.min(fault.end)
                } else {
                    end
                },
            },
            fault,
        }
    }

    /// The planned end of the load.
    pub(super) fn end(&self) -> f64 {
        self.phases.iter().map(|(_, span)| span.as_secs_f64()).sum()
    }

    /// The share of the requests that the episode affects.
    pub(super) fn affected_share(&self) -> f64 {
        let writes = self.workload.write.fraction();
        match self.system.scope {
            Scope::All => 1.0,
            Scope::Member(count) => 1.0 / f64::from(count),
            Scope::Keys(tenths) => tenths as f64 / 10.0,
            Scope::Kind(OpKind::Write) => writes,
            Scope::Kind(_) => 1.0 - writes,
        }
    }
}
