//! Tests failures to connect to a machine or to upload depbench to it.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::QUIET;
use super::accounts::ACCOUNT;
use super::hosts::{Hosts, change};
use super::upload::cache;
use crate::support::{PROGRAM, needs_program, skip};

#[test]
fn explains_connection_failures() {
    let Some(hosts) = Hosts::up(2) else { return };
    let config = hosts.ssh_config();
    let sane = fs::read_to_string(&config).unwrap();
    let address = "HostName 10.78.0.11";
    for (from, to, remedy) in [
        ("/known_hosts", "/no_known_hosts", "accept-new"),
        ("IdentityFile", "IdentityFile /dev/null #", "identity"),
        (address, "HostName no-such-host.invalid", "alias"),
        (
            address,
            "HostName 10.78.0.11\n    Port 9",
            "is sshd running",
        ),
    ] {
        let odd = hosts.file("odd_config", &sane);
        change(&odd, from, to);
        let file = hosts.experiment("odd", QUIET);
        change(&file, config.to_str().unwrap(), odd.to_str().unwrap());
        hosts.check(&file).expect(4).says(&["h1", remedy]);
    }
}

#[test]
fn nothing_from_the_file_reaches_a_shell() {
    let Some(hosts) = Hosts::up(2) else { return };
    let outside = format!("/tmp/witness-{}", std::process::id());
    let witness = hosts.dir().join(format!("h1{outside}"));
    for hostile in [
        "/tmp/a'; touch WITNESS; '",
        "/tmp/$(touch WITNESS)",
        "/tmp/`touch WITNESS`",
        "/tmp/a\\\"; touch WITNESS; \\\"",
        "/tmp/a\\n touch WITNESS",
        "/tmp/a && touch WITNESS",
        "/tmp/a | tee WITNESS",
        "/tmp/a > WITNESS",
    ] {
        let hostile = hostile.replace("WITNESS", &outside);
        // The string is an unusual but valid path. No program, account or host has that name.
        let fields = [
            ("login: {state_dir: HOSTILE}", [0, 4]),
            ("login: {identity: HOSTILE}", [0, 4]),
            ("login: {program: HOSTILE}", [3, 4]),
            ("login: {user: HOSTILE}", [3, 4]),
            ("host: HOSTILE", [3, 4]),
        ];
        let checks = fields.iter().enumerate().map(|(number, (field, codes))| {
            let field = field.replace("HOSTILE", &format!("\"{hostile}\""));
            let file = hosts.experiment_with(&format!("hostile{number}"), &field, QUIET);
            let check = hosts.start(&["check", file.to_str().unwrap()]);
            (field, codes, check)
        });
        // The checks mostly wait, so they run concurrently.
        let checks: Vec<_> = checks.collect();
        for (field, codes, check) in checks {
            let ended = check.end();
            assert!(!witness.exists(), "on the node: {field}: {ended}");
            assert!(!Path::new(&outside).exists(), "here: {field}: {ended}");
            let code = ended.status.code().unwrap_or(-1);
            assert!(codes.contains(&code), "{field}: {ended}");
        }
    }
}

#[test]
fn explains_upload_failures() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("reach", QUIET);
    for (options, remedy) in [
        ("noexec", "mounted `noexec`"),
        ("size=1m", "free some space on the node's file system"),
    ] {
        let mount =
            format!("mkdir -p /root/.cache && mount -t tmpfs -o {options} tmpfs /root/.cache");
        hosts.on(1, &mount);
        hosts.check(&file).expect(4).says(&["h1", remedy]);
        hosts.on(1, "umount /root/.cache");
    }
    if needs_program("an account that may not become root", "sudo") {
        hosts.on(1, ACCOUNT);
        let file = hosts.experiment_with("sudo", "login: {user: bench}", QUIET);
        hosts.check(&file).expect(4).says(&["h1", "NOPASSWD"]);
    }
}

/// The start of an ELF header for 32-bit x86, with nothing after it.
const FOREIGN: &[u8] = b"\x7fELF\x01\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x03\0\x01\0\0\0";

#[test]
fn a_machine_of_another_architecture_needs_a_program_of_its_own() {
    let test = "another architecture";
    if !cfg!(target_arch = "x86_64") {
        return skip(test, "only x86_64 can pass for another one");
    }
    if !needs_program(test, "setarch") {
        return;
    }
    let Some(hosts) = Hosts::bare(2) else { return };
    let check = |programs: &str| {
        let file = hosts.experiment("architecture", QUIET);
        let programs = format!("    programs: {{{programs}}}\n    config:");
        change(&file, "    config:", &programs);
        hosts.check(&file)
    };

    // Machines receive the build that is configured for their architecture, which here differs from the controller's.
    let mut program = fs::read(PROGRAM).unwrap();
    program.extend(b"another build");
    let build = hosts.file("build", "");
    fs::write(&build, &program).unwrap();
    check(&format!("x86_64: {}", build.display())).expect(0);
    let listed: Vec<_> = fs::read_dir(cache(&hosts)).unwrap().flatten().collect();
    let [brought] = listed.as_slice() else {
        panic!("{listed:?}")
    };
    assert!(fs::read(brought.path()).unwrap() == program);

    // With this personality, the kernel reports the other architecture to the process.
    let key = fs::read_to_string(hosts.dir().join("key.pub")).unwrap();
    let forced = r#"command="exec setarch i686 sh -c \"$SSH_ORIGINAL_COMMAND\"" "#;
    fs::write(hosts.dir().join("h1/tmp/keys"), format!("{forced}{key}")).unwrap();
    hosts.on(1, "cat /tmp/keys > /run/authorized_keys");
    let foreign = hosts.file("foreign", "");
    fs::write(&foreign, FOREIGN).unwrap();
    let expected = "expected one for i686";
    for (programs, parts) in [
        (
            String::new(),
            [
                "cannot start node h1: the machine is i686 and",
                "`programs: {ARCHITECTURE: FILE}`",
            ],
        ),
        (
            format!("i686: {PROGRAM}"),
            ["that program is for x86_64,", expected],
        ),
        (
            format!("i686: {}", hosts.ssh_config().display()),
            ["that file is not a Linux executable", expected],
        ),
        (
            "i686: /no/such".to_owned(),
            ["cannot read the program /no/such", "No such file"],
        ),
        (
            format!("i686: {}", foreign.display()),
            ["cannot start node h1: ", "for another architecture"],
        ),
    ] {
        check(&programs).expect(4).says(&parts);
    }
}

#[test]
fn reports_a_program_that_is_missing_on_one_machine() {
    let Some(hosts) = Hosts::up(3) else { return };
    let file = hosts.experiment("missing", QUIET);
    change(
        &file,
        "{depfast-raft: {durability: memory}}",
        "{etcd: {path: /tmp/etcd}}",
    );
    hosts.on(1, "ln -s /bin/echo /tmp/etcd");
    hosts
        .check(&file)
        .expect(4)
        .says(&[
            "not possible: target etcd on h2: ",
            "install the package etcd-server",
        ])
        .never_says(&["target etcd on h1: "]);
}

/// Starts a second sshd, which listens on another port and accepts another key.
const OTHER_SSHD: &str = "cat /tmp/other.pub > /run/other_keys && : > /run/authorized_keys
/usr/sbin/sshd -f /dev/null -h /run/hostkey -p 2222 -o UsePAM=no -o PidFile=none \
    -o AuthorizedKeysFile=/run/other_keys -o StrictModes=no";

#[test]
fn uses_the_login_settings_of_the_experiment() {
    let Some(hosts) = Hosts::up(2) else { return };
    let key = hosts.dir().join("other");
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(&key)
        .status();
    assert!(made.unwrap().success());
    let public = hosts.dir().join("other.pub");
    fs::copy(public, hosts.dir().join("h1/tmp/other.pub")).unwrap();
    hosts.on(1, OTHER_SSHD);
    let known = hosts.dir().join("known_hosts");
    let keys = fs::read_to_string(&known).unwrap();
    let there = keys.replace("10.78.0.11 ", "[10.78.0.11]:2222 ");
    fs::write(&known, keys + &there).unwrap();

    // A fault that needs root.
    let fault = "faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {node: h1, allow_majority: true}}]\n";
    let rest = QUIET.replace("baseline: 1s", "baseline: 1s, fault: 3s") + fault;
    let with = |login: &str| hosts.experiment_with("login", &format!("login: {{{login}}}"), &rest);
    let identity = format!("identity: {}", key.display());
    for login in ["port: 2222", &identity] {
        let refused = hosts.check(&with(login));
        refused
            .expect(4)
            .says(&["cannot start node h1: ", "identity"]);
    }
    // An account that is already root needs no privilege escalation.
    let file = with(&format!("port: 2222, {identity}, become: none"));
    let ended = hosts.start_run(&file).end();
    ended.says(&["fault-effective h1: cgroup quota"]);
    // It does not matter here whether the fault affects the lightly loaded server.
    assert!(matches!(ended.status.code(), Some(0 | 2)), "{ended}");
    hosts.heal("login");
}
