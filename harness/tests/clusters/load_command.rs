//! `depbench load` against a server that holds the user's data.

use std::collections::BTreeSet;
use std::net::TcpStream;

use testenv::reserve_address;

use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::support::program::Program;

#[test]
fn only_its_own_keys_are_written_unless_others_are_named() {
    if !needs_program("the keys of a load", "redis-server") {
        return;
    }
    let (lab, address) = (Lab::new("keys"), reserve_address());
    let (host, port) = (address.ip().to_string(), address.port().to_string());
    let server = lab.command(
        "redis-server",
        &["--bind", &host, "--port", &port, "--save", ""],
    );
    let mut server = Program::start(server, lab.path());
    server.wait_until("it listens", || TcpStream::connect(address).is_ok());
    let ask = |request: &[&str]| {
        let client = lab.command(
            "redis-cli",
            &[&["-h", &host, "-p", &port], request].concat(),
        );
        Program::start(client, lab.path()).end().out
    };
    let load = |options: &[&str]| {
        let load = [
            "load",
            &address.to_string(),
            "--keys=2",
            "--clients=2",
            "--warmup=0s",
            "--for=1s",
        ];
        lab.depbench(&[&load, options].concat()).end()
    };
    let mine = "key:000000000001";
    ask(&["set", mine, "mine"]);

    let [first, last] = ["depbench:000000000000", "depbench:000000000001"];
    load(&[])
        .expect(0)
        .says(&[&format!("writing the keys from {first} to {last}\n")]);
    assert_eq!(ask(&["get", mine]), "mine\n");
    assert_eq!(
        BTreeSet::from_iter(ask(&["keys", "*"]).lines()),
        [first, last, mine].into()
    );

    load(&["--key-prefix", "a b"]).expect(3);
    load(&["--key-prefix", "key:"]).expect(0).says(&[mine]);
    assert_ne!(ask(&["get", mine]), "mine\n");
}

#[test]
fn a_password_that_the_server_repeats_is_masked() {
    if !needs_program("the password of a load", "redis-server") {
        return;
    }
    let (lab, address) = (Lab::new("echo"), reserve_address());
    let (host, port) = (address.ip().to_string(), address.port().to_string());
    // The error about an unknown command quotes its arguments.
    let options = [
        "--bind",
        &host,
        "--port",
        &port,
        "--rename-command",
        "AUTH",
        "",
    ];
    let mut server = Program::start(lab.command("redis-server", &options), lab.path());
    server.wait_until("it listens", || TcpStream::connect(address).is_ok());
    std::fs::write(lab.path().join("password"), "k7;Rt92mQzz81vw").unwrap();
    let server = address.to_string();
    let load = [
        "load",
        &server,
        "--password-file=password",
        "--warmup=0s",
        "--for=1s",
    ];
    lab.depbench(&load)
        .end()
        .expect(4)
        .says(&["unknown command", "***"])
        .never_says(&["Rt92"]);
}
