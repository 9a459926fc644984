use std::net::SocketAddr;
use std::rc::Rc;

use records::ErrorKind;

use super::client::{kind, reason};
use super::connection::{MemberChannel, SharedConnection};
use crate::load::{Access, Found, read_value};
use crate::task_loop::{Call, Failure, TaskClient};

/// One client of the load.
pub(super) struct Caller {
    connection: Rc<SharedConnection>,
    /// The channel that the latest call used.
    member: Rc<MemberChannel>,
    /// The channel that counts as this client's connection in the workload.
    own: Rc<MemberChannel>,
}

impl Caller {
    pub(super) fn new(connection: Rc<SharedConnection>, number: usize) -> Caller {
        let own = connection.channel(number);
        Caller {
            connection,
            member: own.clone(),
            own,
        }
    }
}

impl TaskClient for Caller {
    fn choose(&mut self, leader: Option<SocketAddr>) -> SocketAddr {
        self.member = self.connection.choose(leader);
        if leader.is_some() {
            self.own = self.member.clone();
        }
        self.member.server
    }

    async fn connect(&mut self) -> Result<(), String> {
        self.member.connect().await
    }

    fn renew(&mut self) {
        self.own.renew();
    }

    async fn call(&mut self, call: Call) -> Result<Option<Found>, Failure> {
        let mut client = self.member.client();
        let result = match call.op {
            Access::Write => client.put(call.key, call.value).await.map(|()| None),
            Access::Read => {
                // With a limit alone, etcd would go through all further keys to count them.
                let (limit, end) = call.scan.unwrap_or_default();
                client.range(call.key, end.into(), limit).await
            }
        };
        match result {
            Ok(found) => Ok(found.as_deref().map(read_value)),
            Err(status) => Err(Failure::new(kind(&status), reason(&status))),
        }
    }

    async fn recover(&mut self, kind: ErrorKind) {
        match kind {
            ErrorKind::Connection => self.member.clone().mark_broken(),
            // Reconnect, as all other drivers do, so that TCP's retransmission backoff does not outlast a partition.
            ErrorKind::Timeout => self.member.renew(),
            _ => {}
        }
    }
}
