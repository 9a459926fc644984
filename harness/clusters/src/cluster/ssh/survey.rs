//! Gathers the facts about a machine that are needed to start an agent on it.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use faults::TcpFlow;
use openssh::Session;

use super::deadline::{SURVEY_TIMEOUT, within};
use super::script::script;

/// Marks the start of the output, because login shells may print text before it.
const MARK: &str = "DEPBENCH-SURVEY";

/// The survey script. `$1` is the node's name, followed by pairs of an architecture and its program's hash. No value is
/// ever interpolated into this text.
const SCRIPT: &str = r#"
LC_ALL=C; export LC_ALL
say() { printf '%s=%s\n' "$1" "$2"; }
cache=${XDG_CACHE_HOME:-$HOME/.cache}/depbench
echo DEPBENCH-SURVEY
say system "$(uname -s)"
arch=$(uname -m)
say arch "$arch"
say uid "$(id -u)"
say home "$HOME"
say cache "$cache"
say connection "${SSH_CONNECTION:-}"
say boot "$(cat /proc/sys/kernel/random/boot_id)"
node=$1
shift
while [ "$1" != "$arch" ] && [ "$#" -gt 0 ]; do shift 2; done
[ "$#" -gt 0 ] || exit 0
[ -x "$cache/depbench-$2" ] && say present yes
part=$cache/depbench-$2.$node.part
[ -f "$part" ] && say partial "$(wc -c < "$part")"
exit 0
"#;

/// The properties of a machine, as the login account sees them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Survey {
    pub(super) arch: String,
    pub(super) is_root: bool,
    pub(super) home: String,
    /// The directory for uploaded programs.
    pub(super) cache: String,
    /// The connection to the controller, if sshd reports it.
    pub(super) control: Option<TcpFlow>,
    /// The machine's boot ID.
    pub(super) boot: String,
    /// Whether the right build of the program is already on the machine.
    pub(super) present: bool,
    /// The number of bytes that an interrupted upload has left.
    pub(super) partial: u64,
}

/// Surveys the machine of a session.
pub(super) async fn survey<'a>(
    session: &Session,
    programs: impl Iterator<Item = [&'a str; 2]>,
    node: &'a str,
) -> Result<Survey, String> {
    let arguments = std::iter::once(node).chain(programs.flatten());
    let mut command = script(session, SCRIPT, arguments);
    let output = within(SURVEY_TIMEOUT, "inspect the machine", command.output()).await?;
    let said = String::from_utf8_lossy(&output.stdout);
    parse(&said).map_err(|missing| {
        let complaint = String::from_utf8_lossy(&output.stderr);
        format!(
            "cannot inspect the machine: {missing}; the login shell must run `sh`. Its output was: {}",
            format!("{said} {complaint}").trim()
        )
    })
}

fn parse(said: &str) -> Result<Survey, String> {
    let (_, said) = said
        .split_once(MARK)
        .ok_or("the script did not run".to_owned())?;
    let said: BTreeMap<&str, &str> = said
        .lines()
        .filter_map(|line| line.split_once('='))
        .collect();
    let get = |key: &str| {
        let value = said.get(key).filter(|value| !value.is_empty());
        value
            .map(|value| (*value).to_owned())
            .ok_or(format!("`{key}` is missing"))
    };
    if get("system")? != "Linux" {
        return Err(format!("the system is {}, expected Linux", get("system")?));
    }
    Ok(Survey {
        arch: get("arch")?,
        is_root: get("uid")? == "0",
        home: get("home")?,
        cache: get("cache")?,
        control: said.get("connection").and_then(|text| connection(text)),
        boot: get("boot")?,
        present: said.contains_key("present"),
        partial: said
            .get("partial")
            .and_then(|size| size.trim().parse().ok())
            .unwrap_or(0),
    })
}

/// Parses `SSH_CONNECTION`, which holds the client's address and port, and then the server's.
fn connection(text: &str) -> Option<TcpFlow> {
    let mut parts = text.split(' ');
    let mut end = || -> Option<SocketAddr> {
        // A link-local address has its zone after a percent sign.
        let ip: IpAddr = parts.next()?.split('%').next()?.parse().ok()?;
        Some(SocketAddr::new(ip, parts.next()?.parse().ok()?))
    };
    let remote = end()?;
    Some(TcpFlow {
        local: end()?,
        remote,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skips_login_shell_output() {
        let said = "uid=7\nWelcome\nDEPBENCH-SURVEY\nsystem=Linux\narch=x86_64\nuid=0\nhome=/root\n\
                    cache=/root/.cache/depbench\nconnection=10.0.0.9 50022 10.0.0.1 22\nboot=1f\npartial= 17\n";
        let survey = parse(said).unwrap();
        assert!(survey.is_root && !survey.present);
        assert_eq!(survey.partial, 17);
        let control = survey.control.unwrap();
        assert_eq!(control.local.to_string(), "10.0.0.1:22");
        assert_eq!(control.remote.to_string(), "10.0.0.9:50022");
    }

    #[test]
    fn reports_incomplete_surveys() {
        assert!(parse("sh: not found").unwrap_err().contains("did not run"));
        let bsd = parse("DEPBENCH-SURVEY\nsystem=FreeBSD\n").unwrap_err();
        assert!(bsd.contains("expected Linux"), "{bsd}");
        assert_eq!(
            connection("fe80::1%eth0 1 fe80::2%eth0 22")
                .unwrap()
                .local
                .port(),
            22
        );
        assert_eq!(connection("UNKNOWN 65535 UNKNOWN 65535"), None);
        assert_eq!(connection(""), None);
    }
}
