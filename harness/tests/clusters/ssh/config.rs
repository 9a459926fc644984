//! Tests ssh configurations and accounts with settings beyond those that are needed to connect.

use super::QUIET;
use super::hosts::{Hosts, change};

/// Settings for interactive use. Most claim a local or remote resource that only one connection can have.
const FOR_TERMINALS: &str = "Host *
    LocalForward 10.78.0.1:8080 localhost:80
    RemoteForward 8081 localhost:80
    DynamicForward 1080
    ExitOnForwardFailure yes
    Tunnel yes
    ForwardX11 yes
    ForwardAgent yes
    RequestTTY force
    RemoteCommand tmux
    PermitLocalCommand yes
    LocalCommand touch WITNESS
    ControlMaster auto
    ControlPath ~/no/such/%C
    ControlPersist yes
    ServerAliveCountMax 1
    VisualHostKey yes
    LogLevel QUIET
";

/// A shell that rejects line breaks within quotes, as csh does.
const ODD_SHELL: &str = r#"case "$2" in
*"
"*) echo "Unmatched '''." >&2; exit 1 ;;
esac
exec /bin/sh "$@""#;

#[test]
fn tolerates_interactive_ssh_settings() {
    let Some(hosts) = Hosts::bare(2) else { return };
    let config = hosts.ssh_config();
    let witness = hosts.dir().join("witness");
    let sane = std::fs::read_to_string(&config).unwrap();
    let more = FOR_TERMINALS.replace("WITNESS", witness.to_str().unwrap());
    let own = hosts.file("own_config", &(sane + &more));
    let file = hosts.experiment("terminal", QUIET);
    change(&file, config.to_str().unwrap(), own.to_str().unwrap());
    hosts.shadow_program(1, "odd-shell", ODD_SHELL);
    let shell = "sed -i 's,^root:.*,root:x:0:0:root:/root:/usr/local/bin/odd-shell,' /etc/passwd";
    hosts.on(1, shell);
    hosts.check(&file).expect(0);
    assert!(!witness.exists());
    hosts.assert_no_masters();

    // A failure is still explained with these settings.
    hosts.on(2, ": > /run/authorized_keys");
    let refused = hosts.check(&file);
    refused.expect(4).says(&[
        "cannot start node h2: cannot connect to h2: ",
        "Permission denied (publickey",
    ]);
    let healed = hosts.depbench(&["heal", file.to_str().unwrap()]);
    healed.says(&["Permission denied (publickey"]);
}

#[test]
fn reports_unusable_data_addresses() {
    let Some(hosts) = Hosts::up(3) else { return };
    for (node, fields, parts) in [
        // Two nodes share an address, as they do behind forwarded ports.
        (
            "h2",
            "host: h1",
            [
                "h1, h2 have the same address, 10.78.0.11,",
                "`data_address`",
            ],
        ),
        // A link-local address is valid only together with an interface.
        (
            "h1",
            "data_address: 'fe80::1'",
            [
                "node h1: no server can listen on fe80::1 ",
                "`data_address`",
            ],
        ),
        // This address is not assigned to the machine.
        (
            "h1",
            "data_address: 10.78.0.99",
            [
                "node h1: no server can listen on 10.78.0.99 ",
                "`data_address`",
            ],
        ),
    ] {
        let file = hosts.experiment("addresses", QUIET);
        let named = format!("{{name: {node}, ");
        change(&file, &named, &format!("{named}{fields}, "));
        hosts.check(&file).expect(4).says(&parts);
    }
}
