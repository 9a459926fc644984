//! The experiments that earlier releases stored with their runs.

use experiment::{Experiment, Unconvertible, convert};
use serde_json::Value;

use crate::experiment;

const HEAD: &str = "name: x\ncluster: {local: {servers: 1}}\ntargets: [{etcd: {}}]\ntrials: 2\n";

/// Converts an experiment, and asserts that a second conversion would change nothing.
fn converted(rest: &str) -> (Value, Result<(), Unconvertible>) {
    let mut stored: Value = serde_yaml::from_str(&format!("{HEAD}{rest}")).unwrap();
    let outcome = convert(&mut stored);
    let mut again = stored.clone();
    let _same_or_gone = convert(&mut again);
    assert_eq!(again, stored);
    (stored, outcome)
}

fn today(rest: &str) -> Experiment {
    experiment(&format!("{HEAD}{rest}"))
}

#[test]
fn uniform_keys_become_those_of_ycsb_only_in_its_cells() {
    const NINE: &str = "keys: {uniform: {count: 9}}";
    const DEFAULT: &str = "keys: {uniform: {count: 100000}}";
    let cases =
        |set: &str| format!("cases: [{{labels: {{n: 1}}}}, {{labels: {{n: 2}}, set: {{{set}}}}}]");
    let with_keys = "workload.ycsb: b, workload.keys: {ycsb: {count: 9}}";
    for (before, after) in [
        (format!("workload: {{{NINE}}}"), format!("workload: {{{NINE}}}")),
        (format!("workload: {{ycsb: a, {DEFAULT}}}"), "workload: {ycsb: a}".to_owned()),
        (
            format!("workload: {{ycsb: a, {NINE}}}\nsweep: {{workload.ycsb: [a, d], workload.clients: [1, 2]}}"),
            "workload: {ycsb: a, keys: {ycsb: {count: 9}}}\nsweep: {workload.ycsb: [a, d], workload.clients: [1, 2]}".to_owned(),
        ),
        (
            format!("workload: {{ycsb: a, {DEFAULT}}}\n{}", cases("workload.ycsb: null")),
            format!("workload: {{ycsb: a}}\n{}", cases("workload.ycsb: null")),
        ),
        (
            format!("workload: {{{NINE}}}\n{}", cases("workload.ycsb: b")),
            format!("workload: {{{NINE}}}\n{}", cases(with_keys)),
        ),
        (
            format!("workload: {{{NINE}}}\n{}", cases("sweep.workload.ycsb: [a, b]")),
            format!("workload: {{{NINE}}}\n{}", cases("sweep.workload.ycsb: [a, b], workload.keys: {ycsb: {count: 9}}")),
        ),
        (
            format!("workload: {{{NINE}}}\n{}", cases(with_keys)),
            format!("workload: {{{NINE}}}\n{}", cases(with_keys)),
        ),
        (
            format!("workload: {{{NINE}}}\ncompare: {{candidate: {{workload.ycsb: b}}}}"),
            format!("workload: {{{NINE}}}\ncompare: {{candidate: {{{with_keys}}}}}"),
        ),
    ] {
        let (stored, outcome) = converted(&before);
        assert_eq!(outcome, Ok(()), "{before}");
        assert_eq!(experiment(&stored.to_string()).cells, today(&after).cells, "{before}");
    }
}

#[test]
fn keys_that_would_get_other_labels_or_reach_other_loads_are_not_converted() {
    for varied in [
        "sweep: {workload.keys.uniform.count: [9, 10]}",
        "sweep: {workload.ycsb: [a, null]}",
        "cases: [{labels: {n: 1}}, {labels: {n: 2}, set: {workload.ycsb: null}}]",
    ] {
        let (_, outcome) = converted(&format!(
            "workload: {{ycsb: a, keys: {{uniform: {{count: 9}}}}}}\n{varied}"
        ));
        assert_eq!(outcome, Err(Unconvertible::VariedKeys), "{varied}");
    }
}

#[test]
fn a_figure_is_judged_again_only_if_its_claims_keep_their_meaning() {
    let figure =
        |panel: &str, rest: &str| format!("{{name: f, panels: [{{draw: bars, {panel}}}], {rest}}}");
    let claimed =
        "title: T, within: 2x, claim: {says: Half is left, at_least: 0.4x, at_most: 0.6x}";
    let captioned = "title: 'T (published: Half is left)'";
    let stated = "published: {source: s}, claims: [{says: x, at_least: 0.8x}]";
    let lenient = stated.replace("0.8x", "0.8x, accept: 0.5x");
    let implied = Err(Unconvertible::ImpliedClaims);
    for (before, after, expected) in [
        (figure("", ""), figure("", ""), Ok(())),
        (figure("", stated), figure("", stated), Ok(())),
        (figure(claimed, stated), figure(captioned, stated), Ok(())),
        (
            figure("", &lenient),
            figure("", stated),
            Err(Unconvertible::WiderMargin),
        ),
        (
            figure("", "published: {source: s, data: atc22}"),
            figure("", ""),
            implied,
        ),
        (
            figure(claimed, "published: {source: s}"),
            figure(captioned, ""),
            implied,
        ),
    ] {
        // The second figure shows that an obstacle does not end the rewriting.
        let both = |figure: &str| {
            format!(
                "figures: [{figure}, {}]",
                figure.replace("name: f", "name: g")
            )
        };
        let (stored, outcome) = converted(&both(&before));
        assert_eq!(outcome, expected, "{before}");
        assert_eq!(
            experiment(&stored.to_string()).spec,
            today(&both(&after)).spec
        );
    }
}
