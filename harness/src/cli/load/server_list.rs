//! Reads the servers of a load in the forms that the systems' own clients take.

use workloads::DriverKind;

/// The schemes of URLs, each with its driver and the port that its clients assume.
fn schemes() -> impl Iterator<Item = (&'static str, DriverKind, Option<u16>)> {
    DriverKind::ALL.iter().flat_map(|driver| {
        let schemes = driver.capabilities().url_schemes.iter();
        schemes.map(|(scheme, port)| (*scheme, *driver, *port))
    })
}

/// The servers of a load, and their protocol.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ServerList {
    /// The servers, each as `HOST:PORT`.
    pub(super) names: Vec<String>,
    pub(super) driver: DriverKind,
}

impl ServerList {
    /// Parses the arguments, given `--driver` and whether TLS is used. Unsupported parts of a URL are
    /// rejected, because the load would otherwise overwrite keys somewhere other than where the URL points.
    pub(super) fn read(
        arguments: &[String],
        mut driver: Option<DriverKind>,
        encrypts: bool,
    ) -> Result<ServerList, String> {
        // This check must precede any message that quotes an argument, which could reveal a password.
        if arguments.iter().any(|argument| argument.contains('@')) {
            return Err(
                "a server's URL cannot hold a user or a password; use --user and --password-file"
                    .to_owned(),
            );
        }
        let mut names = Vec::new();
        for argument in arguments {
            // In `mongodb://a,b` the scheme applies to both hosts.
            let mut usual_port = None;
            let entries = argument.split(',').map(str::trim);
            for entry in entries.filter(|entry| !entry.is_empty()) {
                let mut rest = entry;
                if let Some((scheme, after)) = entry.split_once("://") {
                    let (named, port) = read_scheme(scheme, encrypts)?;
                    let chosen = *driver.get_or_insert(named);
                    if chosen != named && (chosen, named) != (DriverKind::Pilots, DriverKind::Resp)
                    {
                        return Err(format!(
                            "`{entry}` names another protocol than --driver or an earlier URL does"
                        ));
                    }
                    (rest, usual_port) = (after, port);
                }
                let (name, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
                // Redis's database 0 is the one that the load uses.
                if !(matches!(path, "" | "/") || (path, driver) == ("/0", Some(DriverKind::Resp))) {
                    return Err(format!(
                        "the load cannot choose a database or take options from a URL: leave out what follows `{name}`"
                    ));
                }
                let after_host = name.rsplit_once(']').map_or(name, |(_, after)| after);
                names.push(match usual_port {
                    Some(port) if !after_host.contains(':') => format!("{name}:{port}"),
                    _ => name.to_owned(),
                });
            }
        }
        if names.is_empty() {
            return Err("name at least one server, as HOST:PORT".to_owned());
        }
        Ok(ServerList {
            names,
            driver: driver.unwrap_or(DriverKind::Resp),
        })
    }
}

/// Returns the driver and the default port of a scheme.
fn read_scheme(scheme: &str, encrypts: bool) -> Result<(DriverKind, Option<u16>), String> {
    let known = schemes().find(|(name, ..)| name.eq_ignore_ascii_case(scheme));
    match known {
        Some((name @ ("https" | "rediss" | "valkeys"), ..)) if !encrypts => Err(format!(
            "`{name}://` needs --cacert with the CA that signed the servers' certificates, or --tls if this machine trusts it"
        )),
        Some((_, driver, port)) => Ok((driver, port)),
        None => Err(format!(
            "the load generator does not support `{scheme}://`; it supports {}",
            Vec::from_iter(schemes().map(|(name, ..)| name)).join(", ")
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arguments: &str, driver: Option<DriverKind>) -> Result<ServerList, String> {
        let arguments: Vec<String> = arguments.split(' ').map(str::to_owned).collect();
        ServerList::read(&arguments, driver, false)
    }

    #[test]
    fn parses_native_server_lists() {
        use DriverKind::{Etcd, Mongodb, Pilots, Resp, Zookeeper};
        for (arguments, given, names, driver) in [
            ("a:1 b:2", None, "a:1 b:2", Resp),
            ("a:1,b:2, c:3", Some(Zookeeper), "a:1 b:2 c:3", Zookeeper),
            ("http://a:1/,http://[::1]:2", None, "a:1 [::1]:2", Etcd),
            ("redis://a/0 redis://[::1]", None, "a:6379 [::1]:6379", Resp),
            ("redis://a:1", Some(Pilots), "a:1", Pilots),
            ("mongodb://a,b:2/", None, "a:27017 b:2", Mongodb),
        ] {
            let list = read(arguments, given).unwrap();
            assert_eq!(
                (list.names.join(" ").as_str(), list.driver),
                (names, driver)
            );
        }
    }

    #[test]
    fn rejects_unsupported_urls() {
        for (arguments, expected) in [
            ("redis://a:1/3", "leave out what follows `a:1`"),
            ("mongodb://a:1/?tls=true", "leave out what follows `a:1`"),
            ("amqp://a:1", "does not support `amqp://`"),
            ("rediss://a:1", "needs --cacert"),
            ("https://a:1", "needs --cacert"),
            ("redis://a:1 http://b:2", "names another protocol"),
            ("redis://me:secret@a:1", "cannot hold a user"),
            (",", "at least one server"),
        ] {
            let said = read(arguments, None).unwrap_err();
            assert!(
                said.contains(expected) && !said.contains("secret"),
                "{said}"
            );
        }
    }
}
