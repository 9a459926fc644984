//! Tests which owners are healed and how often, and how entries from an earlier boot are handled.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;

use node::identity::{BootId, ProcessId};
use node::journal::{self, Undo, UndoOutcome};
use node::namespace::{Namespace, NamespaceId};

use crate::Test;
use crate::stage::{Stage, ready};

pub(crate) const TESTS: &[Test] = tests![
    a_live_owner_is_never_touched,
    each_entry_is_healed_once,
    kernel_state_ends_with_its_boot,
    distinguishes_a_namespace_with_a_reused_inode,
    a_later_version_is_left_alone,
    a_tampered_entry_is_refused,
    rejects_undos_of_foreign_resources,
    does_not_follow_an_inserted_symlink,
];

fn a_live_owner_is_never_touched() {
    let stage = Stage::new();
    let mut holder = stage.command("holder").spawn().unwrap();
    ready(&mut holder);
    let report = journal::heal(&stage.journal()).unwrap();
    assert_eq!((report.healed.len(), report.live.len()), (0, 1));
    assert!(stage.tagged("held").exists());

    holder.kill().unwrap();
    holder.wait().unwrap();
    let report = journal::heal(&stage.journal()).unwrap();
    assert_eq!((report.healed.len(), report.live.len()), (1, 0));
    assert!(!stage.tagged("held").exists());
    let again = journal::heal(&stage.journal()).unwrap();
    assert_eq!(again.to_string(), "nothing to heal");
}

/// A journal whose owner is gone, with entries for directories that exist.
fn stale(stage: &Stage, numbers: std::ops::Range<u32>) {
    let journal = stage.open();
    for number in numbers {
        let path = stage.tagged(&number.to_string());
        std::fs::create_dir(&path).unwrap();
        drop(journal.record(Undo::RemoveDir { path }).unwrap());
    }
}

fn each_entry_is_healed_once() {
    let stage = Stage::new();
    stale(&stage, 0..20);
    stale(&stage, 20..40);
    let dir = stage.journal();
    let heals: Vec<_> = (0..8)
        .map(|_| {
            let dir = dir.clone();
            std::thread::spawn(move || journal::heal(&dir).unwrap())
        })
        .collect();
    let reports: Vec<_> = heals.into_iter().map(|heal| heal.join().unwrap()).collect();
    let healed: usize = reports.iter().map(|report| report.healed.len()).sum();
    assert_eq!(healed, 40);
    assert!(reports.iter().all(journal::HealReport::is_complete));
    assert!(stage.owners().is_empty());
}

/// Edits the text of every pending entry.
fn edit(stage: &Stage, change: impl Fn(&str) -> String) {
    for owner in stage.owners() {
        for entry in std::fs::read_dir(owner).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|found| found == "json") {
                let text = std::fs::read_to_string(&path).unwrap();
                std::fs::write(&path, change(&text)).unwrap();
            }
        }
    }
}

fn kernel_state_ends_with_its_boot() {
    let stage = Stage::new();
    let mut bystander = Command::new("sleep").arg("600").spawn().unwrap();
    let process = ProcessId::of(bystander.id() as i32).unwrap().unwrap();
    stale(&stage, 0..1);
    drop(stage.open().record(Undo::Kill { process }).unwrap());
    let boot = BootId::current().unwrap().to_string();
    edit(&stage, |text| text.replace(&boot, "another-boot"));

    let report = journal::heal(&stage.journal()).unwrap();
    for healed in &report.healed {
        let expected = match healed.undo {
            Undo::RemoveDir { .. } => UndoOutcome::Undone,
            _ => UndoOutcome::EndedWithItsBoot,
        };
        assert_eq!(healed.outcome, expected, "{healed}");
    }
    assert_eq!(report.healed.len(), 2);
    assert!(!stage.tagged("0").exists());
    assert!(
        bystander.try_wait().unwrap().is_none(),
        "the process of this boot lives"
    );
    bystander.kill().unwrap();
    bystander.wait().unwrap();
    assert!(stage.owners().is_empty());
}

fn distinguishes_a_namespace_with_a_reused_inode() {
    let stage = Stage::new();
    let process = ProcessId::current().unwrap();
    let path = stage.tagged("layer");
    for undo in [Undo::Resume { process }, Undo::Unmount { path }] {
        drop(stage.open().record(undo).unwrap());
    }
    // Start times count in hundredths of a second.
    std::thread::sleep(Duration::from_millis(30));
    let mut later = Command::new("unshare")
        .args(["--map-root-user", "--mount", "--pid", "--kill-child"])
        .args([
            "sh",
            "-c",
            "stat -L -c %i /proc/self/ns/pid /proc/self/ns/mnt; read end",
        ])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let numbers = BufReader::new(later.stdout.take().unwrap()).lines();
    let numbers: Vec<String> = numbers.take(2).map(Result::unwrap).collect();
    if numbers.is_empty() {
        later.wait().unwrap();
        return println!("skipped: user namespaces are not allowed");
    }
    for (kind, number) in [Namespace::Pid, Namespace::Mount].into_iter().zip(numbers) {
        let own = NamespaceId::current(kind).unwrap().to_string();
        edit(&stage, |text| text.replace(&own, &number));
    }
    let report = journal::heal(&stage.journal()).unwrap();
    assert_eq!(report.healed.len(), 2, "{report}");
    drop(later.stdin.take());
    later.wait().unwrap();
}

fn a_later_version_is_left_alone() {
    let stage = Stage::new();
    stale(&stage, 0..1);
    edit(&stage, |text| {
        text.replace("\"version\": 1", "\"version\": 2")
    });
    let report = journal::heal(&stage.journal()).unwrap();
    assert!(
        report.unhealed[0].reason.contains("has version 2"),
        "{report}"
    );
    assert!(stage.tagged("0").exists());
    assert_eq!(stage.owners().len(), 1, "the entry stays for who knows it");
}

fn a_tampered_entry_is_refused() {
    let stage = Stage::new();
    stale(&stage, 0..1);
    let precious = stage.dir().join("precious");
    std::fs::create_dir(&precious).unwrap();
    edit(&stage, |text| {
        text.replace("depbench-0", "depbench-0/../precious")
    });
    let report = journal::heal(&stage.journal()).unwrap();
    assert!(!report.is_complete(), "{report}");
    edit(&stage, |_| "{".to_owned());
    let report = journal::heal(&stage.journal()).unwrap();
    assert!(
        report.unhealed[0].reason.contains("not a journal entry"),
        "{report}"
    );
    assert!(precious.exists());
}

fn does_not_follow_an_inserted_symlink() {
    let stage = Stage::new();
    let tagged = stage.tagged("linked");
    let precious = stage
        .dir()
        .parent()
        .unwrap()
        .join(format!("precious-{}", std::process::id()));
    std::fs::create_dir_all(precious.join("data")).unwrap();
    let undo = Undo::RemoveDir {
        path: tagged.join("data"),
    };
    drop(stage.open().record(undo).unwrap());
    std::os::unix::fs::symlink(&precious, &tagged).unwrap();
    let report = journal::heal(&stage.journal()).unwrap();
    assert!(
        report.unhealed[0]
            .reason
            .contains("depbench did not create"),
        "{report}"
    );
    assert!(precious.join("data").exists());
    std::fs::remove_dir_all(precious).unwrap();
}

fn rejects_undos_of_foreign_resources() {
    let stage = Stage::new();
    let journal = stage.open();
    let dirs = ["/etc", "depbench-x", "/tmp/depbench-x/../../etc"];
    let dirs = dirs.map(|path| Undo::RemoveDir { path: path.into() });
    let groups = ["/sys/fs/cgroup/cpu", "/tmp/depbench-x"];
    let groups = groups.map(|path| Undo::RemoveCgroup {
        paths: vec![path.into()],
    });
    let files = ["/etc/passwd", "/sys/../etc/passwd"].map(|path| Undo::write_file(path, ""));
    let link = Undo::DeleteLink {
        name: "eth0".parse().unwrap(),
    };
    let refused = dirs.into_iter().chain(groups).chain(files).chain([link]);
    for undo in refused {
        let error = journal.record(undo.clone()).unwrap_err();
        assert!(
            error.to_string().starts_with("undo refused"),
            "{undo}: {error}"
        );
    }
    journal.close().unwrap();
    assert!(stage.owners().is_empty());
}
