//! Starts a project once, and finds its members, their protocol and their data.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use targets::{ComposeSpec, TargetSpec};
use tokio::time::{Instant, sleep};
use vocab::units::Span;
use workloads::DriverKind;

use super::plan::Planned;
use super::{ContainerView, ProjectCopy, StartFailure};
use crate::{Cluster, NodeError};

/// The usual port of each protocol, which identifies it even behind a login or TLS.
const USUAL_PORTS: [(u16, DriverKind); 8] = [
    (2379, DriverKind::Etcd),
    (2181, DriverKind::Zookeeper),
    (6379, DriverKind::Resp),
    (27017, DriverKind::Mongodb),
    (5432, DriverKind::Postgres),
    (3306, DriverKind::Mysql),
    (4222, DriverKind::Nats),
    (28015, DriverKind::Rethinkdb),
];

/// The protocols in which a server on any other port is asked for its role.
const ASKED: [DriverKind; 5] = [
    DriverKind::Resp,
    DriverKind::Mongodb,
    DriverKind::Zookeeper,
    DriverKind::Etcd,
    DriverKind::Postgres,
];

/// A server opens its ports one after the other, so they count only once they have not changed for this long.
const QUIET_TIME: Duration = Duration::from_secs(2);
/// How long a service may take to answer, if no service or only others with its image do.
const PATIENCE: Duration = Duration::from_secs(15);

/// What a running copy has shown.
#[derive(Debug, PartialEq)]
pub struct Discovery {
    /// The services that form the system, each with its port for clients.
    pub members: Vec<(String, u16)>,
    /// The protocol of the members, if it is a known one.
    pub driver: Option<DriverKind>,
    /// The folders that the members write to.
    pub data: BTreeSet<PathBuf>,
}

/// A service that listens.
#[derive(Debug, PartialEq)]
struct Server<'a> {
    name: &'a str,
    image: &'a str,
    ports: BTreeSet<u16>,
    /// Its port for clients, and the protocol there.
    front: Option<(u16, Option<DriverKind>)>,
}

/// Runs the project on this cluster. The members and ports in `spec`, and `port`, are taken as given.
///
/// # Errors
/// Fails if the project does not start, or names the line that would settle what is unclear.
pub async fn discover(
    cluster: &Cluster,
    spec: &ComposeSpec,
    port: Option<u16>,
    within: Duration,
) -> Result<Discovery, StartFailure> {
    let copy = ProjectCopy::create(cluster, spec, Vec::new()).await?;
    copy.start(Vec::new(), within).await?;
    let (deadline, mut servers) = (Instant::now() + PATIENCE, Vec::new());
    loop {
        let candidates = copy
            .services
            .iter()
            .filter(|service| spec.members.is_empty() || spec.members.contains(&service.name));
        let asked = candidates.map(|service| {
            examine(
                &copy,
                service,
                spec.ports
                    .get(&service.name)
                    .map(|port| port.get())
                    .or(port),
            )
        });
        let mut now = join_all(asked)
            .await
            .into_iter()
            .collect::<Result<Vec<_>, _>>()?;
        now.retain(|server| !server.ports.is_empty());
        copy.check_others().await?;
        let images = BTreeSet::from_iter(
            now.iter()
                .filter(|server| server.front.is_some())
                .map(|server| server.image),
        );
        let is_complete = !images.is_empty()
            && now
                .iter()
                .all(|server| server.front.is_some() || !images.contains(server.image));
        let is_quiet = std::mem::replace(&mut servers, now) == servers;
        if (is_quiet && is_complete) || Instant::now() > deadline {
            break;
        }
        sleep(QUIET_TIME).await;
    }
    let mut found = choose(&servers, &spec.members)?;
    for service in copy
        .services
        .iter()
        .filter(|service| found.members.iter().any(|(name, _)| *name == service.name))
    {
        super::data_folders::add(&copy.hub, service, &mut found.data);
    }
    Ok(found)
}

async fn examine<'a>(
    copy: &ProjectCopy,
    service: &'a Planned,
    given: Option<u16>,
) -> Result<Server<'a>, NodeError> {
    let ports = ContainerView::of(&copy.hub, service).ports();
    let candidates = Vec::from_iter(
        ports
            .iter()
            .copied()
            .filter(|port| given.is_none_or(|given| given == *port)),
    );
    let mut known = USUAL_PORTS
        .into_iter()
        .find(|(port, _)| candidates.contains(port));
    for (port, driver) in candidates
        .iter()
        .flat_map(|port| ASKED.map(|driver| (*port, driver)))
    {
        if known.is_some() {
            break;
        }
        let target = json!({"command": {"name": "unknown", "driver": driver, "port": port, "durability": "unknown"}});
        let target: TargetSpec =
            serde_json::from_value(target).expect("these are all required fields");
        let status = copy
            .hub
            .poll(
                &target,
                SocketAddr::new(service.address, port).into(),
                Span::millis(500),
            )
            .await?;
        known = status
            .is_ok_and(|status| status.role.is_some())
            .then_some((port, driver));
    }
    let front = known.map(|(port, driver)| (port, Some(driver))).or(given
        .filter(|port| ports.contains(port))
        .map(|port| (port, None)));
    Ok(Server {
        name: &service.name,
        image: &service.image.id,
        ports,
        front,
    })
}

/// Unless they are `named`, the members are the only group of services with the same image and protocol.
fn choose(servers: &[Server<'_>], named: &[String]) -> Result<Discovery, String> {
    let driver = |server: &Server<'_>| server.front.and_then(|(_, driver)| driver);
    let mut serving = Vec::from_iter(servers.iter().filter(|server| server.front.is_some()));
    if serving.len() < named.len().max(1) {
        let seen = Vec::from_iter(servers.iter().map(|server| {
            format!(
                " `{}` listens on {:?}.",
                server.name,
                Vec::from_iter(&server.ports)
            )
        }));
        return Err(format!(
            "it is not clear at which port the members serve their clients; add `port: NUMBER`, and their protocol as in `driver: http`.{}",
            seen.concat()
        ));
    }
    if named.is_empty() {
        serving.sort_by_key(|server| {
            (
                server.image,
                driver(server).map(|driver| driver as u8),
                server.name,
            )
        });
        let groups = serving.chunk_by(|a, b| a.image == b.image && driver(a) == driver(b));
        let mut groups = Vec::from_iter(groups.map(<[_]>::to_vec));
        for group in &mut groups {
            // A proxy from the same image has no port for peers.
            if group.iter().filter(|server| server.ports.len() > 1).count() > 1 {
                group.retain(|server| server.ports.len() > 1);
            }
        }
        // A lone service with the members' protocol and port for peers may be a member with another version.
        let has_peers = |group: &Vec<&Server<'_>>| group.len() > 1;
        let like_members = Vec::from_iter(
            groups
                .iter()
                .filter(|group| has_peers(group))
                .map(|group| &group[0].ports),
        );
        groups.retain(|group| like_members.is_empty() || like_members.contains(&&group[0].ports));
        if groups.len() > 1 {
            let line = |group: &Vec<&Server<'_>>| {
                format!(
                    "`members: [{}]`",
                    Vec::from_iter(group.iter().map(|server| server.name)).join(", ")
                )
            };
            return Err(format!(
                "it is not clear which services are the members; add a line such as {}",
                Vec::from_iter(groups.iter().map(line)).join(" or ")
            ));
        }
        serving = groups.concat();
    }
    Ok(Discovery {
        driver: driver(serving[0]),
        members: serving
            .iter()
            .filter_map(|server| Some((server.name.to_owned(), server.front?.0)))
            .collect(),
        data: BTreeSet::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(services: &[(&'static str, &'static str, &[u16])]) -> Result<String, String> {
        let servers = services.iter().map(|&(name, image, ports)| Server {
            name,
            image,
            ports: ports.iter().copied().collect(),
            front: USUAL_PORTS
                .into_iter()
                .find(|(port, _)| ports.contains(port))
                .map(|(port, driver)| (port, Some(driver))),
        });
        let found = choose(&Vec::from_iter(servers), &[])?;
        Ok(found.members.into_iter().map(|(name, _)| name).collect())
    }

    #[test]
    fn members_are_told_from_other_services_or_asked_for() {
        let with = |more: &[(&'static str, &'static str, &[u16])]| {
            members(
                &[
                    &[
                        ("a", "etcd", &[2379, 2380][..]),
                        ("b", "etcd", &[2379, 2380]),
                    ],
                    more,
                ]
                .concat(),
            )
        };
        assert_eq!(
            with(&[
                ("proxy", "etcd", &[2379]),
                ("cache", "redis", &[6379]),
                ("web", "web", &[80])
            ])
            .unwrap(),
            "ab"
        );
        assert!(
            with(&[("c", "etcd", &[5432]), ("d", "etcd", &[5432])])
                .unwrap_err()
                .contains("`members: [c, d]`")
        );
        assert!(
            with(&[("c", "newer", &[2379, 2380])])
                .unwrap_err()
                .contains("`members: [a, b]`")
        );
        assert!(
            members(&[("web", "web", &[80])])
                .unwrap_err()
                .contains("`driver: http`. `web` listens on [80]")
        );
    }
}
