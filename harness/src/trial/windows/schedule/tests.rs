//! Whole paired phases against modelled systems, on a clock of ticks.

use results::stats::{Bound, Outlasting};
use results::{Interval, OpKind};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;
use workloads::TICK;

use super::super::WindowMeter;
use super::*;

/// What a system knows of its fault at a tick.
#[derive(Debug, Clone, Copy, Default)]
struct Moment {
    tick: usize,
    faulty: bool,
    /// For how many ticks the fault has been in or out.
    since: u32,
    /// Whether there has been a fault at all.
    was_hit: bool,
}

struct Outcome {
    ratios: PairedRatios,
    took: Duration,
}

impl Outcome {
    fn verdict(&self) -> BoundVerdict {
        Bound::AtLeast(0.9).judge(self.ratios.rps)
    }
}

/// Measures with windows of half a second until "at least 0.9 of the throughput" is decided. `served` gives the operations of a tick.
fn measure(seed: u64, mut served: impl FnMut(Moment) -> f64) -> Outcome {
    let paired: Paired = serde_json::from_str(r#"{"on": "500ms", "off": "500ms"}"#).unwrap();
    let expected: Vec<Expectation> =
        serde_json::from_str(r#"[{"of": "throughput", "at_least": "0.9x"}]"#).unwrap();
    let rule = StoppingRule {
        until: Goal::Decided,
        total: None,
        longest: Span::seconds(180),
    };
    let mut schedule = Schedule::new(&paired, Some(rule), &expected);
    let (mut meter, mut coin, mut pairs) = (WindowMeter::new(true), ShuffleRng::new(seed), 0);
    let mut moment = Moment::default();
    let time = |moment: &Moment| TICK.duration() * moment.tick as u32;
    let mut run =
        |meter: &mut WindowMeter, moment: &mut Moment, phase, faulty, length: Duration| {
            if meter.switching(faulty, time(moment)) {
                meter.switched(faulty, time(moment));
                *moment = Moment {
                    faulty,
                    since: 0,
                    was_hit: true,
                    ..*moment
                };
            }
            for _ in 0..length.as_millis() / 100 {
                let start = TrialTime::from_nanos(time(moment).as_nanos() as i64);
                let ok = served(*moment).round() as u64;
                meter.interval(&Interval {
                    ok,
                    ..Interval::new(phase, start, TICK, OpKind::Write)
                });
                (moment.tick, moment.since) = (moment.tick + 1, moment.since + 1);
            }
        };
    let baseline = Duration::from_secs(3);
    run(&mut meter, &mut moment, Phase::Baseline, false, baseline);
    let end = baseline + rule.longest.duration();
    while let Some(step) = schedule.next(meter.log(), end.saturating_sub(time(&moment))) {
        let windows = step.windows(time(&moment), &mut pairs, &mut coin);
        meter.plan(&windows);
        for window in windows {
            run(
                &mut meter,
                &mut moment,
                Phase::Fault,
                window.faulty,
                window.length,
            );
        }
        run(
            &mut meter,
            &mut moment,
            Phase::Fault,
            false,
            TICK.duration() * 2,
        );
    }
    assert!(time(&moment) <= end + TICK.duration() * 2);
    Outcome {
        ratios: PairedRatios::of_log(meter.log()).unwrap(),
        took: time(&moment) - baseline,
    }
}

/// A system that serves this share of 1000 operations a tick, give or take 5 %.
fn model(mut share: impl FnMut(Moment) -> f64) -> Outcome {
    let mut noise = ShuffleRng::new(1);
    measure(7, |moment| share(moment) * (950 + noise.below(101)) as f64)
}

#[test]
fn a_clear_case_stops_at_the_first_look() {
    let harmless = model(|_| 1.0);
    assert_eq!(
        (harmless.verdict(), harmless.ratios.pairs),
        (BoundVerdict::Inside, 10)
    );
    assert_eq!(harmless.took.as_secs(), 10 + 20);
    assert_eq!(harmless.ratios.notes(), [""; 0]);
    let harmful = model(|now| if now.faulty { 0.5 } else { 1.0 });
    assert_eq!(
        (harmful.verdict(), harmful.took.as_secs()),
        (BoundVerdict::Outside, 15)
    );
}

#[test]
fn a_case_on_the_bound_uses_its_time_and_stays_open() {
    let outcome = model(|now| if now.faulty { 0.9 } else { 1.0 });
    assert_eq!(outcome.verdict(), BoundVerdict::Inconclusive);
    assert!(outcome.took.as_secs() > 170);
}

#[test]
fn a_leak_that_shows_after_ten_seconds_is_measured_in_held_windows() {
    let outcome = model(|now| {
        if now.faulty && now.since > 100 {
            0.6
        } else {
            1.0
        }
    });
    let choice = outcome.ratios.choice;
    assert!(
        matches!(choice.lengthened, Some(Outlasting::LateLoss(..))),
        "{choice:?}"
    );
    assert_eq!(
        (choice.series, outcome.verdict()),
        (WindowSeries::Held, BoundVerdict::Outside)
    );
    assert!((outcome.ratios.rps.unwrap().estimate - 0.6).abs() < 0.02);
}

#[test]
fn a_leak_from_which_the_system_never_recovers_is_not_called_harmless() {
    let mut is_ruined = false;
    let outcome = model(|now| {
        is_ruined |= now.faulty && now.since > 100;
        if is_ruined { 0.5 } else { 1.0 }
    });
    assert!(matches!(
        outcome.ratios.choice.outlasted,
        Some(Outlasting::LastingLoss(_))
    ));
    assert_ne!(outcome.verdict(), BoundVerdict::Inside);
    assert!(
        outcome
            .ratios
            .notes()
            .concat()
            .contains("Measure whole trials")
    );
}

#[test]
fn damage_by_the_first_fault_is_not_called_harmless() {
    let outcome = model(|now| if now.was_hit { 0.5 } else { 1.0 });
    assert!(matches!(
        outcome.ratios.choice.outlasted,
        Some(Outlasting::LastingLoss(_))
    ));
    assert_ne!(outcome.verdict(), BoundVerdict::Inside);
}

#[test]
fn a_system_that_dies_during_the_hold_is_not_called_harmless() {
    let outcome = model(|now| if now.tick > 160 { 0.0 } else { 1.0 });
    assert_eq!(
        outcome.ratios.choice.outlasted,
        Some(Outlasting::LastingLoss(0.0))
    );
    assert_ne!(outcome.verdict(), BoundVerdict::Inside);
}

/// The loss begins with the fault, and goes on for so many ticks after it.
fn lingering(ticks: u32) -> Outcome {
    model(|now| {
        if now.faulty || (now.was_hit && now.since < ticks) {
            0.6
        } else {
            1.0
        }
    })
}

#[test]
fn an_effect_that_outlasts_short_windows_is_measured_in_longer_ones() {
    for (ticks, series) in [(5, WindowSeries::Longer), (40, WindowSeries::Held)] {
        let outcome = lingering(ticks);
        assert_eq!(
            (outcome.ratios.choice.series, outcome.verdict()),
            (series, BoundVerdict::Outside),
            "{ticks}"
        );
        assert!(
            (outcome.ratios.rps.unwrap().estimate - 0.6).abs() < 0.03,
            "{ticks}: {:?}",
            outcome.ratios.rps
        );
    }
}

/// Rounds on each recorded trace, from a random place in it and with a coin of their own, in which the fault leaves this share.
fn on_recorded_noise(share: f64) -> Vec<Outcome> {
    const ROUNDS: usize = 100;
    let mut random = ShuffleRng::new(2026);
    let mut outcomes = Vec::new();
    for trace in include_str!("traces.txt").split("\n\n").skip(1) {
        let words = trace.lines().skip(1).flat_map(str::split_whitespace);
        let trace: Vec<f64> = words.map(|word| word.parse().unwrap()).collect();
        for _ in 0..ROUNDS {
            let from = random.below(trace.len());
            outcomes.push(measure(random.next(), |now| {
                trace[(from + now.tick / 5) % trace.len()] * if now.faulty { share } else { 1.0 }
            }));
        }
    }
    outcomes
}

#[test]
fn on_recorded_noise_the_interval_at_the_stop_covers_the_truth() {
    // The last is the worst case for stopping early: the truth lies on the bound.
    for share in [1.0, 0.8, 0.9] {
        let outcomes = on_recorded_noise(share);
        let percent = |test: &dyn Fn(&Outcome) -> bool| {
            100.0 * outcomes.iter().filter(|one| test(one)).count() as f64 / outcomes.len() as f64
        };
        let covered = percent(&|one| {
            let (low, high) = one.ratios.rps.unwrap().interval.unwrap();
            (low..=high).contains(&share)
        });
        let [holds, open, broken] =
            BoundVerdict::ALL.map(|verdict| percent(&|one| one.verdict() == verdict));
        let doubted = percent(&|one| !one.ratios.notes().is_empty());
        let mut times: Vec<Duration> = outcomes.iter().map(|one| one.took).collect();
        times.sort();
        let found = format!(
            "share {share}: covered {covered} %, holds {holds} %, open {open} %, broken {broken} %, doubted {doubted} %, median {:?}",
            times[times.len() / 2]
        );
        println!("{found}");
        assert!(covered >= 95.0, "{found}");
        assert!(share < 1.0 || holds >= 90.0, "{found}");
        assert!(share > 0.8 || broken >= 95.0, "{found}");
    }
}
