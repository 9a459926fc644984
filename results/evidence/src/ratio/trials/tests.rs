use rand::prelude::*;
use rand_distr::{StandardNormal, StudentT};

use super::*;
use crate::bound::Bound;
use crate::bound::BoundVerdict::{self, Inside, Outside, Undecided};

const NEVER: f64 = f64::INFINITY;

fn of(ratios: &[f64]) -> Option<Ratio> {
    at_looks(ratios, Looks::Once)
}

fn at_looks(ratios: &[f64], looks: Looks) -> Option<Ratio> {
    let pairs = Vec::from_iter(ratios.iter().map(|ratio| [*ratio, 1.0]));
    Ratio::of_pairs(&pairs, &Metric::Throughput, looks)
}

/// Draws the ratio of a trial. The geometric mean of each kind is 1.
type Noise = fn(&mut StdRng) -> f64;

fn normal(random: &mut StdRng, deviation: f64) -> f64 {
    (deviation * random.sample::<f64, _>(StandardNormal)).exp()
}

const NOISES: [(&str, Noise); 5] = [
    ("a quiet machine", |random| normal(random, 0.02)),
    ("a shared machine", |random| normal(random, 0.125)),
    ("a restless p99", |random| normal(random, 0.3)),
    ("heavy tails", |random| {
        (0.1 * random.sample(StudentT::<f64>::new(2.0).unwrap())).exp()
    }),
    ("a job that halves a fifth of the phases", |random| {
        let [value, baseline] = [(); 2].map(|()| if random.random_bool(0.2) { 0.5 } else { 1.0 });
        normal(random, 0.05) * value / baseline
    }),
];

const ROUNDS: usize = 4000;

/// Returns how often `happens` is true, in per cent. Near 95, the standard error is 0.35.
fn how_often(mut happens: impl FnMut() -> bool) -> f64 {
    (0..ROUNDS).filter(|_| happens()).count() as f64 * 100.0 / ROUNDS as f64
}

fn draw(random: &mut StdRng, noise: Noise, count: usize) -> Vec<f64> {
    (0..count).map(|_| noise(random)).collect()
}

fn covers(ratio: Option<Ratio>) -> bool {
    let (low, high) = ratio.unwrap().interval.unwrap();
    low <= 1.0 && 1.0 <= high
}

#[test]
fn the_interval_covers_the_true_ratio_for_any_trial_count() {
    let mut random = StdRng::seed_from_u64(1);
    for (name, noise) in NOISES {
        let coverage = |count| how_often(|| covers(of(&draw(&mut random, noise, count))));
        let found: Vec<f64> = (2..=20).map(coverage).collect();
        println!("{name}, 2 to 20 trials: {found:.1?}");
        assert!(
            found.iter().all(|percent| *percent >= 94.0),
            "{name}: {found:?}"
        );
    }
}

#[test]
fn the_intervals_of_all_looks_cover_together() {
    let mut random = StdRng::seed_from_u64(2);
    let looks = Looks::Three;
    for (name, noise) in NOISES {
        let (mut wrong, rounds) = (0, ROUNDS as f64);
        let covered = how_often(|| {
            let values = draw(&mut random, noise, 10);
            let all = [3, 5, 10].map(|count| at_looks(&values[..count], looks));
            let mut verdicts = all.iter().map(|ratio| Bound::AtLeast(1.0).judge(*ratio));
            wrong += u32::from(verdicts.find(|verdict| *verdict != Undecided) == Some(Outside));
            all.into_iter().all(covers)
        });
        let wrong = f64::from(wrong) * 100.0 / rounds;
        println!("{name}, stopping early: {covered:.1} covered, {wrong:.1} wrongly broken");
        assert!(covered >= 95.0 && wrong <= 4.5, "{name}: {covered} {wrong}");
    }
}

#[test]
fn few_trials_are_rarely_wrong_even_if_the_truth_is_on_the_bound() {
    let mut random = StdRng::seed_from_u64(3);
    for (name, noise) in NOISES {
        let broken = |count| {
            how_often(|| Bound::AtLeast(1.0).judge(of(&draw(&mut random, noise, count))) == Outside)
        };
        let found: Vec<f64> = (2..=5).map(broken).collect();
        println!("{name}, 2 to 5 trials, wrongly broken: {found:.1?}");
        assert!(
            found.iter().all(|percent| *percent <= 4.0),
            "{name}: {found:?}"
        );
    }
}

#[test]
fn a_ratio_is_the_quotient_of_two_geometric_means_with_the_interval_of_the_textbook() {
    let pairs = [[100.0 / 1.1, 200.0], [400.0, 800.0], [27.5, 50.0]];
    let ratio = Ratio::of_pairs(&pairs, &Metric::P99, Looks::Once).unwrap();
    assert_eq!(format!("{:.3?}", ratio.values), "[100.000, 200.000]");
    // The ends are 0.5 × exp(± 4.303 × ln 1.1 / √3).
    assert_eq!(ratio.show(3), "0.500x [0.395, 0.634]");
}

#[test]
fn a_trial_that_was_not_served_enters_no_mean() {
    let ratio = |values: [f64; 5]| {
        let pairs = values.map(|value| [value, if value > 0.0 { 100.0 } else { 400.0 }]);
        let ratio = Ratio::of_pairs(&pairs, &Metric::Throughput, Looks::Once).unwrap();
        (
            ratio.values,
            ratio.unserved,
            Bound::AtLeast(0.9).judge(Some(ratio)),
        )
    };
    assert_eq!(
        ratio([100.0, 100.0, 100.0, 100.0, 0.0]),
        ([100.0; 2], 1, Undecided)
    );
    assert_eq!(
        ratio([50.0, 50.0, 50.0, 0.0, 0.0]),
        ([50.0, 100.0], 2, Outside)
    );
    assert_eq!(
        ratio([100.0, 100.0, 0.0, 0.0, 0.0]),
        ([0.0, 400.0], 3, Outside)
    );
}

#[test]
fn errors_are_a_pooled_share() {
    let share = Ratio::of_failures(&[(10, 0), (0, 990)], Looks::Once).unwrap();
    assert_eq!(share.estimate, 0.01);
}

#[test]
fn an_interval_of_two_trials_ends_near_them_but_has_some_width() {
    assert_eq!(of(&[0.9, 1.1]).unwrap().show(2), "0.99x [0.58, 1.71]");
    assert_eq!(of(&[1.0; 2]).unwrap().show(3), "1.000x [0.957, 1.045]");
    assert_eq!(of(&[0.9]).unwrap().show(2), "0.90x");
    assert_eq!(of(&[0.0, 1.0]).unwrap().show(2), "1.00x [0.00, 1.55]");
    assert_eq!(of(&[NEVER; 2]).unwrap().show(2), "not served");
    assert_eq!(of(&[]), None);
}

#[test]
fn few_trials_decide_clear_cases_only() {
    for (ratios, least, expected) in [
        (&[0.95, 1.1][..], 0.5, Inside),
        (&[0.97, 0.99], 0.95, Undecided),
        (&[0.8, 0.85], 0.95, Undecided),
        (&[0.2, 0.6], 0.95, Outside),
        (&[0.0, 0.0], 0.1, Outside),
        (&[0.0, 1.0], 0.5, Undecided),
        // A fixed rate that was served in full.
        (&[1.0, 1.001], 0.95, Inside),
        (&[0.995, 1.0, 1.004], 0.95, Inside),
        (&[0.7, 0.9, 1.2], 0.5, Inside),
        (&[1.0, 1.0, 1.0, 1.0, 3.0], 0.8, Inside),
        (&[0.0], 0.5, Undecided),
    ] {
        assert_eq!(
            Bound::AtLeast(least).judge(of(ratios)),
            expected,
            "{ratios:?}"
        );
    }
    assert_eq!(Bound::AtMost(2.0).judge(of(&[3.5, NEVER])), Outside);
    assert_eq!(Bound::AtMost(1000.0).judge(of(&[NEVER; 2])), Outside);
}

#[test]
fn an_interval_that_was_left_open_is_no_clear_case() {
    let judge = |bound: Bound, interval| {
        let ratio = of(&[1.0, 1.0, 1.01]).unwrap();
        bound.judge(Some(Ratio {
            interval: Some(interval),
            ..ratio
        }))
    };
    assert_eq!(judge(Bound::AtLeast(0.5), (0.0, 1.1)), Undecided);
    assert_eq!(judge(Bound::AtMost(2.0), (0.9, NEVER)), Undecided);
    assert_eq!(Bound::AtLeast(0.5).judge(of(&[0.0, 0.3])), Outside);
}

/// Judges trials, each given as its ratio and the noise in the phase and in the baseline.
fn judged(metric: &Metric, trials: &[(f64, [f64; 2])]) -> BoundVerdict {
    let pair = |&(ratio, noise): &(f64, [f64; 2])| TrialPair {
        values: [ratio, 1.0],
        noise,
    };
    let ratio = Ratio::of_trials(
        &Vec::from_iter(trials.iter().map(pair).map(Some)),
        metric,
        Looks::Once,
    );
    Bound::no_worse(metric, None).judge(ratio)
}

#[test]
fn harm_in_a_minority_of_the_trials_prevents_a_pass() {
    for (metric, harmed) in [
        (Metric::Throughput, 0.0),
        (Metric::P99, NEVER),
        (Metric::P99, 5.0),
    ] {
        let mut trials = [(1.0, [0.0; 2]); 20];
        assert_eq!(judged(&metric, &trials), Inside);
        trials[..4].fill((harmed, [0.0; 2]));
        assert_eq!(judged(&metric, &trials), Undecided, "{metric}");
    }
}

#[test]
fn noise_withholds_only_verdicts_that_it_could_explain() {
    let (calm, phase, baseline, both) = ([0.0; 2], [1.0, 0.0], [0.0, 1.0], [0.9, 1.0]);
    for (noise, [same, loss, outage]) in [
        (calm, [Inside, Outside, Outside]),
        (both, [Inside, Outside, Outside]),
        (phase, [Inside, Undecided, Outside]),
        (baseline, [Undecided, Outside, Outside]),
    ] {
        for (ratio, expected) in [(1.0, same), (0.42, loss), (0.0, outage)] {
            let found = [
                judged(&Metric::Throughput, &[(ratio, noise); 5]),
                judged(&Metric::P99, &[(1.0 / ratio, noise); 5]),
            ];
            assert_eq!(found, [expected; 2], "{ratio} with {noise:?}");
        }
    }
    let with_three_disturbed = |others: &[(f64, [f64; 2])]| {
        judged(&Metric::Throughput, &[&[(0.4, phase); 3], others].concat())
    };
    assert_eq!(with_three_disturbed(&[(0.42, calm)]), Outside);
    assert_eq!(with_three_disturbed(&[(0.8, calm)]), Undecided);
    assert_eq!(with_three_disturbed(&[(0.5, calm), (0.6, both)]), Outside);
    assert_eq!(with_three_disturbed(&[(0.5, baseline); 3]), Outside);
}

#[test]
fn a_job_that_prefers_the_fault_phase_is_not_taken_for_the_fault() {
    let mut random = StdRng::seed_from_u64(4);
    for count in [2, 3, 5, 8, 12, 20] {
        for often in [0.3, 0.7, 1.0] {
            let broken = how_often(|| {
                let mut trial = |_| {
                    if random.random_bool(often) {
                        (normal(&mut random, 0.125) / 2.0, [1.0, 0.0])
                    } else {
                        (normal(&mut random, 0.125), [0.0; 2])
                    }
                };
                let trials = Vec::from_iter((0..count).map(&mut trial));
                judged(&Metric::Throughput, &trials) == Outside
            });
            assert!(broken <= 2.5, "{count} trials, {often}: {broken}");
        }
    }
}

#[test]
fn a_trial_without_a_baseline_prevents_a_pass_but_not_a_failure() {
    let judge = |values: [f64; 2]| {
        let pair = |values| {
            Some(TrialPair {
                values,
                noise: [0.0; 2],
            })
        };
        let trials = [values, values, [0.0, 0.0]].map(pair);
        Bound::AtLeast(0.9).judge(Ratio::of_trials(&trials, &Metric::Throughput, Looks::Once))
    };
    let verdicts = [[1.0, 1.0], [0.1, 1.0], [0.0, 0.0]].map(judge);
    assert_eq!(verdicts, [Undecided, Outside, Undecided]);
}
