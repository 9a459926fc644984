//! Hints for error messages of ssh and of remote machines.

use std::error::Error;

use vocab::terminal::error_chain;

const NO_SUDO: &str = "install sudo there, log in as root, or write `login: {become: none}`";

const NO_PASSWORD: &str =
    "allow this account `NOPASSWD` for the depbench program, or write `login: {become: none}`";

const NO_RULE: &str = "allow this account to use sudo, or write `login: {become: none}`";

const NO_DOAS: &str = "install doas there, log in as root, or write `login: {become: none}`";

const NOT_PERMITTED: &str = "add `permit nopass` for this account in /etc/doas.conf there, or write `login: {become: none}`";

const DROPPED: &str = "sshd there ended the connection: it may have too many connections (`MaxStartups`), or refuse this account or address; its log \
 says why";

/// Parts of messages of ssh, sshd, sudo or the kernel, and the hint for each.
const HINTS: &[(&str, &str)] = &[
    // This message does not come from ssh itself.
    (
        "failed to connect to the remote host: No such file or directory",
        "there is no `ssh` on this machine's `PATH`: install the OpenSSH client here",
    ),
    // This entry must precede those that match the output of the jump host's own ssh.
    (
        "by UNKNOWN port",
        "the connection failed at a jump host or another proxy: log in once by hand to see the error; the jump host's key must \
         be known, too",
    ),
    // This entry must precede the generic message for a rejected host key.
    (
        "REMOTE HOST IDENTIFICATION HAS CHANGED",
        "the machine's host key has changed: if you expected that, remove its old key with `ssh-keygen -R HOST`",
    ),
    (
        "Host key verification failed",
        "log in once by hand and compare the key, or write `host_keys: accept-new`",
    ),
    (
        "Permission denied (",
        "the key is not accepted: give `login: {user: …, identity: …}`, or load it into the ssh agent",
    ),
    (
        "Could not resolve hostname",
        "is `host` right? it may be an alias of the ssh configuration",
    ),
    ("Connection refused", "is sshd running there, on this port?"),
    (
        "timed out",
        "is the machine up, and may this one reach its port?",
    ),
    ("No route to host", "is the machine up?"),
    (
        "Network is unreachable",
        "this machine has no route to the host: check that its network is up, and that it has an address of the same family (IPv4, IPv6) as `host`",
    ),
    ("Connection reset by", DROPPED),
    ("Connection closed by", DROPPED),
    (
        "must have a tty",
        "remove `requiretty` for this account from the sudoers there, log in as root, or write `login: {become: none}`",
    ),
    ("a password is required", NO_PASSWORD),
    // This is the wording of sudo-rs.
    ("interactive authentication is required", NO_PASSWORD),
    ("is not allowed to execute", NO_PASSWORD),
    ("is not in the sudoers file", NO_RULE),
    ("I'm afraid I can't do that", NO_RULE),
    ("sudo: command not found", NO_SUDO),
    ("sudo: not found", NO_SUDO),
    ("env: 'sudo'", NO_SUDO),
    ("env: ‘sudo’", NO_SUDO),
    ("execute 'sudo'", NO_SUDO),
    ("doas is not enabled", NOT_PERMITTED),
    ("doas: Authentication required", NOT_PERMITTED),
    ("doas: Operation not permitted", NOT_PERMITTED),
    ("doas: command not found", NO_DOAS),
    ("doas: not found", NO_DOAS),
    ("env: 'doas'", NO_DOAS),
    ("env: ‘doas’", NO_DOAS),
    ("execute 'doas'", NO_DOAS),
    (
        "No space left on device",
        "free some space on the node's file system",
    ),
    (
        "Read-only file system",
        "make the file system writable (a disk error can make it read-only: see `dmesg` there), or set `login: {state_dir: …}` to another file system",
    ),
    (
        "Exec format error",
        "that program is for another architecture than the machine: is `programs` right?",
    ),
    ("Is the server running", "is the machine up?"),
];

/// The message for a failed step, with its causes and a hint if one is known.
pub(super) fn step(what: &str, error: &dyn Error) -> String {
    with_hint(&format!("cannot {what}: {}", error_chain(error)))
}

/// Adds a hint, if one is known.
pub(super) fn with_hint(text: &str) -> String {
    // ssh ends its lines with CRLF.
    let text = text.replace("\r\n", "\n");
    match HINTS.iter().find(|(words, _)| text.contains(words)) {
        Some((_, hint)) => format!("{}; {hint}", text.trim_end().trim_end_matches('.')),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_include_causes_and_hints() {
        let cause = std::io::Error::other("root@n1: Permission denied (publickey).");
        let error = openssh::Error::Connect(cause);
        let text = step("connect to n1", &error);
        assert!(
            text.starts_with("cannot connect to n1: failed to connect"),
            "{text}"
        );
        assert!(
            text.contains("publickey") && text.contains("identity"),
            "{text}"
        );
        assert!(!text.contains(".;"), "{text}");
        assert_eq!(with_hint("odd\r\nlines"), "odd\nlines");
    }

    #[test]
    fn known_failures_have_hints() {
        let absent = std::io::Error::from_raw_os_error(nix::libc::ENOENT);
        let text = step("connect to n1", &openssh::Error::Connect(absent));
        assert!(text.contains("install the OpenSSH client here"), "{text}");
        for (said, hint) in [
            (
                "Can't open user config file x: No such file or directory",
                "",
            ),
            ("connect to host n1 port 22: Network is unreachable", "IPv6"),
            (
                "kex_exchange_identification: read: Connection reset by peer",
                "MaxStartups",
            ),
            (
                "kex_exchange_identification: Connection closed by remote host",
                "MaxStartups",
            ),
            ("Connection closed by UNKNOWN port 65535", "jump host"),
            ("sudo: sorry, you must have a tty to run sudo", "requiretty"),
            ("sudo: interactive authentication is required", "NOPASSWD"),
            (
                "sudo: I'm sorry bench. I'm afraid I can't do that",
                "allow this account to use sudo",
            ),
            ("env: 'sudo': No such file or directory", "install sudo"),
            ("env: ‘doas’: No such file or directory", "install doas"),
            ("cannot make x: Read-only file system", "state_dir"),
        ] {
            let told = step(
                "log in",
                &openssh::Error::Connect(std::io::Error::other(said)),
            );
            let (_, added) = told.split_once(said).unwrap();
            assert!(added.contains(hint), "{told}");
            assert_eq!(added.is_empty(), hint.is_empty(), "{told}");
        }
    }
}
