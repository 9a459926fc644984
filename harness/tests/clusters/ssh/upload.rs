//! Tests the upload of depbench: its progress display, interruption, resumption and integrity check.

use std::env::consts::ARCH;
use std::fs;
use std::path::PathBuf;

use super::QUIET;
use super::hosts::{Hosts, change};
use crate::support::{PROGRAM, wait_until};

/// The number of bytes that the host reads before it stalls.
const BYTES_BEFORE_STALL: usize = 5_000_000;

/// Where the first host keeps programs.
pub(super) fn cache(hosts: &Hosts) -> PathBuf {
    hosts.dir().join("h1/root/.cache/depbench")
}

fn mebibytes(bytes: usize) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}

/// Returns whether the screen shows an upload's percentage.
fn shows_share(screen: &str) -> bool {
    let mut after = screen.split("uploading depbench to h").skip(1);
    after.any(|text| {
        let share = text
            .split_once(" %")
            .and_then(|(share, _)| share.split_once(": "));
        share.is_some_and(|(_, digits)| digits.parse::<u8>().is_ok())
    })
}

/// The stalled process also keeps the file open until the host is removed.
#[test]
fn an_interrupted_upload_stops_promptly_and_resumes() {
    let Some(hosts) = Hosts::bare(2) else { return };
    let file = hosts.experiment("uploaded", QUIET);
    let stalling = format!(
        "[ $# -gt 0 ] && exec /bin/cat \"$@\"\nhead -c {BYTES_BEFORE_STALL}\nexec sleep 100000"
    );
    hosts.shadow_program(1, "cat", &stalling);
    let mut controller = hosts.at_terminal(&["run", file.to_str().unwrap(), "--out", "out"]);
    let partial = || {
        let mut entries = fs::read_dir(cache(&hosts)).into_iter().flatten().flatten();
        entries.find(|entry| entry.path().extension().is_some_and(|end| end == "part"))
    };
    wait_until("the upload stalls, and is shown", || {
        let taken = partial().map_or(0, |entry| entry.metadata().unwrap().len());
        taken == BYTES_BEFORE_STALL as u64 && shows_share(&controller.said())
    });
    controller.press_ctrl_c();
    let ended = controller.end();
    ended
        .expect(130)
        .says(&["interrupted; everything was undone"]);
    assert!(!file.with_file_name("out").exists(), "{ended}");
    hosts.assert_no_masters();

    hosts.on(1, "rm /usr/local/bin/cat");
    let told = format!(
        "of which {} are already there\n",
        mebibytes(BYTES_BEFORE_STALL)
    );
    hosts.check(&file).expect(0).says(&[&told]);
    assert!(partial().is_none());
}

#[test]
fn resumes_a_partial_upload() {
    let Some(hosts) = Hosts::bare(2) else { return };
    let file = hosts.experiment("resumed", QUIET);
    let program = fs::read(PROGRAM).unwrap();
    let size = mebibytes(program.len());
    let told = ["h1", "h2"].map(|host| format!("uploading depbench to {host}: {size}\n"));
    hosts.check(&file).expect(0).says(&[&told[0], &told[1]]);
    let listed: Vec<_> = fs::read_dir(cache(&hosts)).unwrap().flatten().collect();
    let [whole] = listed.as_slice() else {
        panic!("{listed:?}")
    };
    let whole = whole.path();
    assert!(
        fs::read(&whole).unwrap() == program,
        "another program arrived"
    );
    let part = PathBuf::from(format!("{}.h1.part", whole.display()));
    let half = &program[..program.len() / 2];

    fs::remove_file(&whole).unwrap();
    fs::write(&part, half).unwrap();
    let there = mebibytes(half.len());
    let told = format!("uploading depbench to h1: {size}, of which {there} are already there\n");
    let checked = hosts.check(&file);
    checked
        .expect(0)
        .says(&[&told, "depbench has been uploaded to h1\n"]);
    assert!(fs::read(&whole).unwrap() == program && !part.exists());

    // Detecting the damage proves that the partial upload is reused. It must not block the next attempt.
    fs::remove_file(&whole).unwrap();
    let mut damaged = half.to_vec();
    *damaged.last_mut().unwrap() ^= 1;
    fs::write(&part, damaged).unwrap();
    let refused = hosts.check(&file);
    refused
        .expect(4)
        .says(&["the uploaded file is damaged ", "h1"]);
    assert!(!part.exists() && !whole.exists());
    hosts.check(&file).expect(0);
    assert!(fs::read(&whole).unwrap() == program);
}

#[test]
fn a_program_that_needs_other_libraries_is_not_called_damaged() {
    let Some(hosts) = Hosts::up(2) else { return };
    let linked = fs::read("/bin/true").unwrap();
    // A newer C library than any machine has, and the loader of another system.
    for (from, to) in [("GLIBC_2.", "GLIBC_9."), ("/ld-linux", "/ld-other")] {
        let mut program = linked.clone();
        let mut places = program.windows(from.len());
        let at = places.position(|bytes| bytes == from.as_bytes()).unwrap();
        program[at..][..to.len()].copy_from_slice(to.as_bytes());
        let path = hosts.file("linked", "");
        fs::write(&path, program).unwrap();
        let file = hosts.experiment("libraries", QUIET);
        let programs = format!("    programs: {{{ARCH}: {}}}\n    config:", path.display());
        change(&file, "    config:", &programs);
        hosts
            .check(&file)
            .expect(4)
            .says(&["libraries that the machine lacks", "not found"])
            .never_says(&["try again"]);
    }
}
