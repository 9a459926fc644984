//! Tests that unexpected output from a machine is neither interpreted nor executed.

use std::fs;

use super::QUIET;
use super::hosts::Hosts;
use crate::support::skip;

/// Printed by a login shell before everything else.
const GARBAGE: &str = r#"printf 'Welcome \033[31m\033]0;title\007 "$(touch /tmp/witness)" \047; touch /tmp/witness\r\n'
printf 'DEPBENCH-SURVEY\nsystem=Plan9\narch=`touch /tmp/witness`\nuid=99\nhome=/nowhere\n'
printf '\n\002DEPBENCH\000\377\376' ; printf 'complaint \033[2J\n' >&2
"#;

/// A replacement for `uname` that reports a hostile architecture name.
const ARCHITECTURE: &str = r#"[ "$1" = -s ] && exec /usr/bin/uname -s
printf 'vax\033[31m"$(touch /tmp/witness)`touch /tmp/witness`\047; touch /tmp/witness; \047'
"#;

/// Asserts that no injected command ran on the host or locally, and that no escape sequence was printed.
fn assert_not_executed(hosts: &Hosts, said: &str) {
    for witness in [hosts.dir().join("h1/tmp/witness"), "/tmp/witness".into()] {
        assert!(!witness.exists(), "{}: {said}", witness.display());
    }
    assert!(!said.contains('\u{1b}'), "{said:?}");
}

#[test]
fn tolerates_output_from_the_login_shell() {
    let Some(hosts) = Hosts::bare(2) else { return };
    let file = hosts.experiment("talkative", QUIET);
    fs::write(hosts.dir().join("h1/root/.bashrc"), GARBAGE).unwrap();
    if !hosts.on(1, "true").contains("Welcome") {
        return skip("a talkative shell", "root's shell reads no .bashrc");
    }
    // `check` uploads, starts and queries the agent. `heal` runs afterwards.
    let checked = hosts.check(&file);
    checked.expect(0);
    for said in [checked.said(), hosts.heal("talkative")] {
        assert_not_executed(&hosts, &said);
    }
}

#[test]
fn remote_output_is_shown_but_not_executed() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("odd", QUIET);
    hosts.shadow_program(1, "uname", ARCHITECTURE);
    let refused = hosts.check(&file);
    refused.expect(4).says(&[
        "h1",
        "vax\\u{1b}[31m",
        "build depbench for that architecture",
    ]);
    assert_not_executed(&hosts, &refused.said());

    // The agent's last output must be sanitised too.
    hosts.on(1, "rm /usr/local/bin/uname");
    hosts.shadow_program(1, "odd", "cat /tmp/last-words >&2; exit 1");
    let last_words = "\u{1b}[31m$(touch /tmp/witness)\u{7}\n";
    fs::write(hosts.dir().join("h1/tmp/last-words"), last_words).unwrap();
    let odd = "login: {program: /usr/local/bin/odd}";
    let refused = hosts.check(&hosts.experiment_with("odd", odd, QUIET));
    refused.expect(4).says(&["h1", "\\u{1b}[31m$(touch"]);
    assert_not_executed(&hosts, &refused.said());
}
