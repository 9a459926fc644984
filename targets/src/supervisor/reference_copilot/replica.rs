use std::cell::{Cell, RefCell};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use resp::{Request, encode};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use workloads::genericsmr::{ENROL, Enrolment, MAX_CLIENT_IDS, PilotView, pilot_view};

use super::{CopilotMember, MASTER_PORT, SupervisorError};
use crate::Durability;
use crate::supervisor::front::{Supervised, is_disk_full};
use crate::supervisor::programs::until_listening;

/// How often a replica is asked who the pilots are.
const PILOT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A replica's ID is its position in the order of registration, so the replicas start one after another. Each polls
/// once a second until all have registered, and the master gives up if one is not listening two seconds after the last
/// registration. An interval of slightly less than a second makes them all poll soon after that registration.
const START_INTERVAL: Duration = Duration::from_millis(900);

/// After this time, the master has either reached every replica or exited.
const SETTLED_AFTER: Duration = Duration::from_secs(4);

/// Copilot's pilots enable their 10 ms takeover only after running for 35 s.
const TAKEOVER_AFTER: Duration = Duration::from_secs(36);

/// How long a replica may take to say who the pilots are.
const VIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// The supervisor's view of its replica.
#[derive(Debug)]
pub(super) struct SupervisedReplica {
    pub(super) member: CopilotMember,
    /// The time at which the replica connected to its peers. Before that, it would mistake clients for peers.
    connected: Cell<Option<Instant>>,
    /// Who the two pilots are, as far as this replica knows.
    pilots: RefCell<[PilotView; 2]>,
    /// The next unused client ID.
    next_client: Cell<u32>,
}

impl SupervisedReplica {
    pub(super) fn new(member: CopilotMember) -> SupervisedReplica {
        let first = |replica| PilotView { view: 0, replica };
        SupervisedReplica {
            member,
            connected: Cell::new(None),
            pilots: RefCell::new([first(0), first(1)]),
            next_client: Cell::new(0),
        }
    }

    /// Starts the replica in its turn, and waits for its end.
    pub(super) async fn run(&self) -> Result<Infallible, SupervisorError> {
        let member = &self.member;
        let master = SocketAddr::new(member.members[0], MASTER_PORT);
        until_listening(master).await;
        sleep(START_INTERVAL * member.index as u32).await;
        // This respects both the node's pinned cores and the quota of its cgroup.
        let cpus = std::thread::available_parallelism().map_or(1, usize::from);
        let server = member.start("server", &member.server_arguments(cpus))?;
        let said = |line: &str| {
            let Some(found) = connected_as(line) else {
                return Ok(());
            };
            self.connected.set(Some(Instant::now()));
            let expected = member.index;
            if found == expected {
                Ok(())
            } else {
                Err(SupervisorError::Order { found, expected })
            }
        };
        server.watch(said).await
    }

    /// Keeps asking the replica who the pilots are.
    pub(super) async fn watch_pilots(&self) -> Infallible {
        let own = self.member.replicas()[self.member.index];
        loop {
            sleep(PILOT_POLL_INTERVAL).await;
            if !self.member.protocol.has_pilots() || self.connected.get().is_none() {
                continue;
            }
            let Ok(mut stream) = TcpStream::connect(own).await else {
                continue;
            };
            while self.ask_for_pilots(&mut stream).await.is_some() {
                sleep(PILOT_POLL_INTERVAL).await;
            }
        }
    }

    /// Refreshes both pilot views, and returns `None` if the connection is no longer usable.
    async fn ask_for_pilots(&self, stream: &mut TcpStream) -> Option<()> {
        for pilot in [0, 1] {
            let view = timeout(VIEW_TIMEOUT, pilot_view(stream, pilot)).await;
            if let Some(view) = view.ok()?.ok()? {
                self.pilots.borrow_mut()[pilot as usize] = view;
            }
        }
        Some(())
    }

    fn role(&self, pilots: [PilotView; 2]) -> &'static str {
        let is_pilot = pilots.map(|pilot| pilot.replica as usize == self.member.index);
        match (self.member.protocol.has_pilots(), is_pilot) {
            (true, [true, _]) => "pilot",
            (true, [_, true]) => "copilot",
            // Leaderless protocols get a nominal leader, so that faults can select nodes by role with every protocol.
            (false, _) if self.member.index == 0 => "leader",
            _ => "follower",
        }
    }

    /// Allocates `count` client IDs.
    pub(super) fn enrol(&self, count: u32) -> Result<Enrolment, String> {
        let CopilotMember {
            protocol, index, ..
        } = self.member;
        if index != 0 {
            return Err("only the first member's supervisor gives out ids".to_owned());
        }
        let first = self.next_client.get();
        let end = first.saturating_add(count);
        if protocol.has_pilots() && end > MAX_CLIENT_IDS {
            return Err(format!(
                "{first} of the {MAX_CLIENT_IDS} client IDs that the replicas support are in use, and {count} more were asked \
                 for: use fewer `connections`"
            ));
        }
        self.next_client.set(end);
        Ok(Enrolment {
            protocol,
            replicas: self.member.replicas(),
            clients: (first..end).collect(),
        })
    }
}

impl Supervised for SupervisedReplica {
    /// Returns the reply to `INFO`. The replica has no role until it is ready for load.
    fn info(&self) -> String {
        let settled_after = if self.member.waits_for_takeover {
            TAKEOVER_AFTER
        } else {
            SETTLED_AFTER
        };
        let connected = self.connected.get();
        let is_settled = connected.is_some_and(|since| since.elapsed() >= settled_after);
        let pilots = *self.pilots.borrow();
        let role = if is_settled {
            self.role(pilots)
        } else {
            "starting"
        };
        let term = pilots[0].view.max(pilots[1].view);
        let is_full =
            self.member.durability == Durability::Fsync && is_disk_full(&self.member.data);
        let mut lines = vec![
            format!("role:{role}"),
            format!("term:{term}"),
            format!("disk_full:{}", u8::from(is_full)),
        ];
        if self.member.protocol.has_pilots() {
            let replicas = self.member.replicas();
            for (name, pilot) in ["pilot", "copilot"].into_iter().zip(pilots) {
                let address = usize::try_from(pilot.replica)
                    .ok()
                    .and_then(|id| replicas.get(id));
                lines.extend(address.map(|address| format!("{name}_address:{address}")));
            }
        }
        lines.join("\r\n") + "\r\n"
    }

    fn other_command(&self, request: &Request<'_>, out: &mut Vec<u8>) {
        if request.is(ENROL) && request.arg_count() == 2 {
            let count = std::str::from_utf8(request.arg(1)).ok();
            let count = count.and_then(|count| count.parse().ok());
            let enrolment = count.ok_or_else(|| "expected a number of ids".to_owned());
            return match enrolment.and_then(|count| self.enrol(count)) {
                Ok(enrolment) => {
                    let text = serde_json::to_vec(&enrolment).expect("it is plain data");
                    encode::bulk(out, &text);
                }
                Err(reason) => encode::error(out, &format!("ERR {reason}")),
            };
        }
        encode::error(out, "ERR a supervisor knows only INFO and ENROL");
    }
}

/// Parses the replica's ID from the log line that announces the connection to its peers.
fn connected_as(line: &str) -> Option<usize> {
    let (_, rest) = line.split_once("Replica id: ")?;
    let (id, rest) = rest.split_once(". ")?;
    rest.starts_with("Done connecting to peers")
        .then(|| id.parse().ok())?
}

#[cfg(test)]
mod tests {
    use workloads::genericsmr::Protocol;

    use super::super::example;
    use super::*;

    fn replica(protocol: Protocol, index: usize, age: Duration) -> SupervisedReplica {
        let replica = SupervisedReplica::new(example(protocol, index));
        replica.connected.set(Instant::now().checked_sub(age));
        replica
    }

    #[test]
    fn parses_the_connected_log_line() {
        let line = "2026/11/20 10:11:12 Replica id: 2. Done connecting to peers\n";
        assert_eq!(connected_as(line), Some(2));
        assert_eq!(
            connected_as("2026/11/20 10:11:12 Starting Copilot replica...\n"),
            None
        );
    }

    #[test]
    fn reports_roles_only_when_ready_for_load() {
        let role = |protocol, index, age| {
            let info = replica(protocol, index, Duration::from_secs(age)).info();
            info.lines().next().unwrap().to_owned()
        };
        assert_eq!(role(Protocol::Copilot, 0, 35), "role:starting");
        assert_eq!(role(Protocol::Copilot, 0, 36), "role:pilot");
        assert_eq!(role(Protocol::LatentCopilot, 1, 36), "role:copilot");
        assert_eq!(role(Protocol::Copilot, 2, 36), "role:follower");
        assert_eq!(role(Protocol::MultiPaxos, 0, 3), "role:starting");
        assert_eq!(role(Protocol::MultiPaxos, 0, 4), "role:leader");
        assert_eq!(role(Protocol::Epaxos, 1, 4), "role:follower");
    }

    #[test]
    fn clients_learn_who_the_pilots_are() {
        let replica = replica(Protocol::Copilot, 2, TAKEOVER_AFTER);
        replica.pilots.borrow_mut()[0] = PilotView {
            view: 18,
            replica: 2,
        };
        let expected = "role:pilot\r\nterm:18\r\ndisk_full:0\r\npilot_address:10.0.0.3:7072\r\n\
                        copilot_address:10.0.0.2:7071\r\n";
        assert_eq!(replica.info(), expected);
    }

    #[test]
    fn no_id_is_given_out_twice_or_above_the_limit() {
        let copilot = replica(Protocol::Copilot, 0, TAKEOVER_AFTER);
        let clients = |count| copilot.enrol(count).map(|enrolment| enrolment.clients);
        assert_eq!(clients(2).unwrap(), [0, 1]);
        assert_eq!(clients(98).unwrap().last(), Some(&99));
        let refused = clients(1).unwrap_err();
        assert!(
            refused.starts_with("100 of the 100 client IDs"),
            "{refused}"
        );
        let paxos = replica(Protocol::MultiPaxos, 0, SETTLED_AFTER);
        assert_eq!(paxos.enrol(500).unwrap().clients.len(), 500);
        assert!(
            replica(Protocol::Copilot, 1, TAKEOVER_AFTER)
                .enrol(1)
                .is_err()
        );
    }
}
