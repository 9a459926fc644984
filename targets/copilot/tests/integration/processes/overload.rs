//! A client that sends far more at once than the group takes in.

use testkit::process::{DEFAULTS, Group, expect_large_requests_served};

#[test]
fn large_pipelines_are_served_and_depose_nobody() {
    for role in ["pilot", "follower"] {
        // The kernel counts no written bytes for a folder in memory.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let mut group = Group::start(folder, 3, &DEFAULTS);
        let at = group.with_role(role, &group.ids());
        assert_eq!(group.retry_until_served(&[at], &["SET", "k", "v"]), "OK");
        let term = |group: &Group| {
            let info = group.info(at).unwrap();
            let line = info.lines().find(|line| line.starts_with("term:"));
            line.unwrap().to_owned()
        };
        let before = term(&group);
        expect_large_requests_served(&mut group, at);
        assert_eq!(term(&group), before, "with a client at the {role}");
    }
}
