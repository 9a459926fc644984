//! Tests that the output of servers can neither fill the disk nor send escape sequences to the terminal.

use std::fs;
use std::os::unix::fs::MetadataExt;

use results::EventKind;

use crate::support::lab::{LIGHT, Lab};
use crate::support::{needs_program, wait_until};

const MIB: u64 = 1 << 20;

#[test]
fn a_flood_leaves_the_beginning_and_the_end_of_its_log() {
    if !needs_program("flood", "redis-server") {
        return;
    }
    let lab = Lab::new("flood");
    let run = lab.keep(&format!(
        r#"cluster: {{local: {{servers: 1, clients: 1, disk: shared}}}}
targets:
  - command:
      name: loud
      driver: redis
      port: 23117
      durability: memory
      start:
        - sh
        - -c
        - >-
          echo first words; yes "$(printf %0999d 0)" | head -c 40000000; printf '\033[31mlast words\n';
          exec redis-server --bind {{address}} --port {{port}} --protected-mode no --save '' >&2
{LIGHT}phases: {{warmup: 0s, baseline: 1s}}
"#
    ));
    let trial = &lab.results().trials().unwrap()[0];
    let kept = fs::read_to_string(trial.path().join("logs/s1-loud-out.log")).unwrap();
    let (beginning, rest) = kept.split_once("\n[depbench: ").unwrap();
    let (left_out, end) = rest
        .split_once(" bytes of this log are left out here]\n")
        .unwrap();
    assert!(beginning.starts_with("first words\n000") && end.ends_with("0\n\x1b[31mlast words\n"));
    assert_eq!([beginning, end].map(|part| part.len() as u64 / MIB), [4, 4]);
    let printed = beginning.len() + left_out.parse::<usize>().unwrap() + end.len();
    assert_eq!(printed, 12 + 40_000_000 + 16);
    let events = trial.events().unwrap();
    let mut warnings = events
        .iter()
        .filter(|event| event.kind == EventKind::Warning);
    assert!(warnings.any(|event| event.detail.starts_with("loud printed so much")));

    let name = lab.results().environment().run.to_string();
    let on_node = format!("nodes/depbench-{name}-s1/logs/loud.out");
    wait_until("the middle of the log is freed", || {
        fs::metadata(lab.state().join(&on_node)).unwrap().blocks() * 512 < 11 * MIB
    });
    let shown = lab.depbench(&["logs", &format!("{name}/s1")]).end();
    assert!(!shown.out.contains(['\0', '\x1b']));
    for line in [
        "s1/loud.out: first words\n",
        "s1/loud.out: [depbench: ",
        "s1/loud.out: \\u{1b}[31mlast words\n",
    ] {
        assert!(shown.out.contains(line), "{line}");
    }
    run.interrupt();
    lab.assert_clean();
}

#[test]
fn escape_sequences_from_a_member_are_shown_as_text() {
    let lab = Lab::new("escapes");
    lab.file(
        r#"cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets:
  - command:
      name: odd
      driver: redis
      port: 23118
      durability: memory
      start: [sh, -c, 'printf "\033[31mred\n" >&2; exit 3']
      version: [printf, '\033[33myellow']
"#,
    );
    let checked = lab.depbench(&["check", "experiment.yaml"]).end();
    assert!(!checked.to_string().contains('\x1b'), "{checked}");
    checked.says(&["\\u{1b}[33myellow", "\\u{1b}[31mred"]);
    lab.assert_clean();
}
