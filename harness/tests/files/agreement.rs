//! Sends simulated runs through every command and format. The same samples and bound must get the same verdict everywhere, and
//! every ratio that is printed or drawn must be that of the answer.

use std::fs;

use model::{Harm, Machine, Simulation, fixture, seeds};
use rand::prelude::*;
use results::answer::Tone;
use results::figure::{PanelContent, Series};
use results::stats::{Bound, BoundVerdict, Ratio};
use results::{Expectation, Metric, RunDir, TrialSetup, Validity};
use tempfile::TempDir;
use trials::run::RunReport;
use vocab::ids::Phase;

use crate::{assert_has, depbench_in, experiment, printed, text};

const FAULT: &str = "faults: [{name: slow, type: {net.delay: {delay: 100ms}}, on: {node: s2}}]";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Design {
    Trials,
    Candidate,
}

/// A run that asks one question in every way that its design allows.
struct Case {
    folder: TempDir,
    run: RunDir,
    report: RunReport,
    metric: Metric,
}

impl Case {
    fn draw(design: Design, seed: u64) -> Case {
        let mut random = StdRng::seed_from_u64(seed);
        let harm = Harm::ALL[seed as usize % Harm::ALL.len()];
        let (mut store, _) = harm.draw(&mut random);
        // Claims judge only the total, and cannot bound failures. Other tests cover what they say of both.
        (store.mix, store.failing) = (vec![(store.mix[0].0, 1.0, 5.0)], [0.0; 2]);
        let metric = Metric::COMPARED.choose(&mut random).unwrap().clone();
        let percent: u32 = random.random_range(5..50);
        let bound = Bound::no_worse(&metric, Some(f64::from(percent) / 100.0));
        let limit = match bound {
            Bound::AtLeast(least) => format!("of: {metric}, at_least: {least:.2}x"),
            Bound::AtMost(most) => format!("of: {metric}, at_most: {most:.2}x"),
        };
        let trials = random.random_range(2..7);
        let (question, cells) = match design {
            Design::Trials => (
                format!(
                    "phases: {{warmup: 0s, baseline: 3s, fault: 10s}}\n{FAULT}\nexpect: [{{{limit}}}]"
                ),
                "",
            ),
            Design::Candidate => (
                format!(
                    "phases: {{warmup: 0s, baseline: 10s}}\ncompare: {{metrics: [{metric}], tolerance: {percent}%}}"
                ),
                ", where: {side: candidate}, against: {side: reference}",
            ),
        };
        let series = if design == Design::Candidate {
            "[side]"
        } else {
            "[]"
        };
        let yaml = format!("name: model\ncluster: {{local: {{servers: 3}}}}\ntargets: [{{etcd: {{}}}}]\ntrials: {trials}\n{question}
figures:
  - name: f
    panels: [{{draw: bars, y: {metric}, series: {series}}}, {{draw: cdf, series: {series}}}]
    published: {{source: x}}
    claims: [{{says: x, {limit}{cells}}}]\n");
        let machine = *Machine::ALL.choose(&mut random).unwrap();
        println!("DEPBENCH_SEED={seed}: {harm:?}, {machine:?}\n{yaml}");
        let mut simulation = Simulation::new(store, machine, random);
        let folder = tempfile::tempdir().unwrap();
        let run =
            RunDir::create(&folder.path().join("run"), &yaml, &fixture::environment()).unwrap();
        for (cell_index, cell) in (0..).zip(&experiment(&yaml).cells) {
            for number in 1..=trials {
                let recording = simulation.trial(&cell.phases.list(), |phase| {
                    (phase == Phase::Fault || cell.is_candidate(), 1.0)
                });
                let mut setup = TrialSetup {
                    cell_index,
                    parameters: cell.parameters(),
                    ..fixture::setup("x", number)
                };
                setup.id.cell = cell.id.clone();
                recording
                    .write(&run, setup, "s2")
                    .finish(Validity::Valid, fixture::wall())
                    .unwrap();
            }
        }
        Case {
            report: RunReport::of(&run).unwrap(),
            folder,
            run,
            metric,
        }
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.run.path().join(file)).unwrap()
    }

    /// Checks the claim, the documents and a comparison of the run with itself against the answer.
    fn assert_told(&self, verdict: BoundVerdict, ratio: Ratio, throughput: Ratio) {
        let claim = &self.report.analysis.figures[0].claims[0].comparisons[0];
        assert_eq!(
            (claim.verdict.agreement(), claim.ratio),
            (verdict, Some(ratio))
        );
        let (outcome, shown) = (verdict.outcome(), throughput.show(2));
        let digest = self.report.digest(self.run.path());
        assert_eq!(digest.tone, Tone::Judged(verdict));
        let brief = printed(self.folder.path(), "report run", 0);
        assert!(
            brief.starts_with(&format!("{}  {}", outcome.to_uppercase(), digest.headline)),
            "{brief}"
        );
        for file in ["summary.md", "report.html", "junit.xml"] {
            assert_has(&self.read(file), &[&digest.headline]);
        }
        let terminal = printed(self.folder.path(), "report run --verbose", 0);
        assert_has(
            &terminal,
            &[&format!("Verdict: {outcome}."), &ratio.show(2), &shown],
        );
        assert_has(
            &self.read("summary.md").replace('\\', ""),
            &[
                &format!(": {outcome}\n"),
                &ratio.show(2),
                &format!("{:.2}", throughput.estimate),
            ],
        );
        assert_has(
            &self.read("report.html"),
            &[
                &format!("Verdict: {outcome}."),
                &ratio.show(2),
                &format!("{:.2}", throughput.estimate),
            ],
        );
        let [failures, errors] =
            [BoundVerdict::Outside, BoundVerdict::Undecided].map(|kind| u8::from(kind == verdict));
        assert_has(
            &self.read("junit.xml"),
            &[&format!(r#"failures="{failures}" errors="{errors}""#)],
        );
        let compared = depbench_in(self.folder.path(), &["compare", "run", "run/metrics.json"]);
        assert!(
            matches!(compared.status.code(), Some(0 | 2)),
            "{compared:?}"
        );
    }

    /// Returns the series of a panel with the fault and without it.
    fn panel(&self, index: usize) -> [&Series; 2] {
        let PanelContent::Chart(chart) = &self.report.analysis.figures[0].panels[index].ours else {
            panic!("panel {index} is no chart")
        };
        [&chart.series[0], &chart.series[1]]
    }

    /// Returns the first value with the fault and without it in the data of a figure, of those rows whose next column reaches `least`.
    fn drawn(&self, figure: &str, least: f64) -> [f64; 2] {
        let data = self.read(&format!("figures/{figure}.csv"));
        ["fault", "baseline"].map(|phase| {
            let mut rows = data.lines().map(|line| Vec::from_iter(line.split(',')));
            let row = rows.find(|row| row[1] == phase && row[3].parse::<f64>().unwrap() >= least);
            row.map_or(f64::INFINITY, |row| row[2].parse().unwrap())
        })
    }
}

/// Allows for the steps of a drawn distribution.
#[track_caller]
fn assert_between([value, reference]: [f64; 2], (low, high): (f64, f64)) {
    let drawn = value / reference;
    assert!(
        low / 1.03 <= drawn && drawn <= high * 1.03,
        "{drawn} is drawn, but {low} to {high} is answered"
    );
}

#[test]
fn whole_trials_tell_one_story() {
    for seed in seeds(Harm::ALL.len() as u64) {
        let case = Case::draw(Design::Trials, seed);
        let (analysis, metric) = (&case.report.analysis, &case.metric);
        let cell = &analysis.cells[0];
        let (verdict, ratio) = (cell.expectations[0].verdict, |metric: &Metric| {
            cell.ratio(metric, Phase::Fault).unwrap()
        });
        case.assert_told(verdict, ratio(metric), ratio(&Metric::Throughput));
        // The medians of several trials have a ratio within their range.
        assert_between(
            case.drawn("throughput", 0.0),
            ratio(&Metric::Throughput).range,
        );
        assert_between(
            case.panel(0)
                .map(|series| series.marks[0].as_ref().unwrap().y.value),
            ratio(metric).range,
        );
        for percent in [50, 99] {
            // A distribution pools the trials, so each of its sides lies between theirs.
            let [fault, free] = [Phase::Fault, Phase::Baseline].map(|phase| {
                let all = cell.phase(phase).unwrap().of_all.unwrap();
                if percent == 50 { all.p50 } else { all.p99 }
            });
            let interval = (fault.min / free.max, fault.max / free.min);
            assert_between(case.drawn("latency-cdf", percent as f64 / 100.0), interval);
            assert_between(
                case.panel(1)
                    .map(|series| series.marks[percent - 1].as_ref().unwrap().x),
                interval,
            );
        }
        let proposed = text(&depbench_in(case.folder.path(), &["calibrate", "run"]).stdout);
        for line in proposed
            .lines()
            .filter_map(|line| line.strip_prefix("  - "))
        {
            let result = serde_yaml::from_str::<Expectation>(line)
                .unwrap()
                .judge(cell)
                .unwrap();
            assert_eq!(
                result.verdict,
                BoundVerdict::Inside,
                "a calibrated bound is {result}"
            );
        }
    }
}

#[test]
fn candidates_tell_one_story() {
    for seed in seeds(6) {
        let case = Case::draw(Design::Candidate, seed);
        let analysis = &case.report.analysis;
        let judged = analysis.comparisons[0].judged().next().unwrap();
        let ratio = judged.ratio.unwrap();
        case.assert_told(
            judged.outcome.verdict(),
            ratio,
            analysis.comparisons[0].metrics[0].ratio.unwrap(),
        );
    }
}
