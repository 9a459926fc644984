//! The status and membership queries of each driver's protocol.

use std::pin::Pin;

use workloads::{Destination, DriverKind, postgres, rethinkdb};

use crate::{Membership, StatusError, StatusFuture, membership, status};

type MembershipFuture = Pin<Box<dyn Future<Output = Result<Option<Membership>, StatusError>>>>;

/// The queries that a protocol supports.
pub(crate) struct ProtocolQueries {
    /// Asks a member for its role.
    pub(crate) status: Option<fn(Destination) -> StatusFuture<'static>>,
    /// Asks a member for its group.
    pub(crate) membership: Option<fn(Destination) -> MembershipFuture>,
}

impl ProtocolQueries {
    pub(crate) fn of(driver: DriverKind) -> ProtocolQueries {
        match driver {
            DriverKind::Resp | DriverKind::Pilots => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_info(member))),
                membership: Some(|member| Box::pin(membership::from_redis(member))),
            },
            DriverKind::Etcd => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_etcd(member))),
                membership: Some(|member| Box::pin(membership::from_etcd(member))),
            },
            DriverKind::Mongodb => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_mongodb(member))),
                membership: Some(|member| Box::pin(membership::from_mongodb(member))),
            },
            DriverKind::Postgres => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_role(postgres::member_role(member)))),
                membership: Some(|member| Box::pin(membership::from_postgres(member))),
            },
            DriverKind::Zookeeper => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_zookeeper(member))),
                membership: None,
            },
            DriverKind::Rethinkdb => ProtocolQueries {
                status: Some(|member| Box::pin(status::from_role(rethinkdb::member_role(member)))),
                membership: None,
            },
            DriverKind::Genericsmr
            | DriverKind::Deptran
            | DriverKind::SPaxos
            | DriverKind::Libpaxos
            | DriverKind::Mysql
            | DriverKind::Nats
            | DriverKind::Http
            | DriverKind::Adapter
            | DriverKind::None => ProtocolQueries {
                status: None,
                membership: None,
            },
        }
    }
}
