//! The main features for a user without any rights, in user namespaces.

use crate::support::features::{self, Testbed};
use crate::support::lab::Lab;
use crate::support::needs_program;

fn as_nobody(test: &str, servers: usize, check: fn(&Testbed<'_>)) {
    let test = format!("user-{test}");
    let Some(lab) = Lab::as_root(&test).filter(|_| needs_program(&test, "setpriv")) else {
        return;
    };
    check(&Testbed {
        dir: lab.path(),
        name: lab.name(),
        cluster: &format!("{{local: {{servers: {servers}, mode: user}}}}"),
        depbench: &|arguments| lab.as_nobody(arguments).end(),
    });
    lab.assert_clean();
}

#[test]
fn a_delay_is_measured_in_both_directions() {
    as_nobody("bothways", 3, features::delay);
}

#[test]
fn explain_finds_the_follower_that_writes_wait_for() {
    as_nobody("explain", 2, features::explain);
}

#[test]
fn a_comparison_runs_each_side_with_its_own_build() {
    as_nobody("compare", 1, features::comparison);
}

#[test]
fn an_adapter_is_checked_and_generates_the_load() {
    as_nobody("adapter", 1, features::adapter);
}
