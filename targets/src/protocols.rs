//! The status and membership queries of each driver's protocol.

use std::net::SocketAddr;
use std::pin::Pin;

use workloads::{DriverKind, mongodb, postgres, rethinkdb};

use crate::{Membership, StatusError, StatusFuture, membership, status};

type MembershipFuture = Pin<Box<dyn Future<Output = Result<Option<Membership>, StatusError>>>>;

/// The queries that a protocol supports.
pub(crate) struct Inquiries {
    /// Asks a member for its role.
    pub(crate) status: Option<fn(SocketAddr) -> StatusFuture<'static>>,
    /// Asks a member for its group.
    pub(crate) membership: Option<fn(SocketAddr) -> MembershipFuture>,
}

impl Inquiries {
    pub(crate) fn of(driver: DriverKind) -> Inquiries {
        match driver {
            DriverKind::Resp | DriverKind::Pilots => Inquiries {
                status: Some(|member| Box::pin(status::from_info(member))),
                membership: Some(|member| Box::pin(membership::from_redis(member))),
            },
            DriverKind::Etcd => Inquiries {
                status: Some(|member| Box::pin(status::from_etcd(member))),
                membership: Some(|member| Box::pin(membership::from_etcd(member))),
            },
            DriverKind::Mongodb => Inquiries {
                status: Some(|member| Box::pin(status::from_role(mongodb::member_role(member)))),
                membership: Some(|member| Box::pin(membership::from_mongodb(member))),
            },
            DriverKind::Postgres => Inquiries {
                status: Some(|member| Box::pin(status::from_role(postgres::member_role(member)))),
                membership: Some(|member| Box::pin(membership::from_postgres(member))),
            },
            DriverKind::Zookeeper => Inquiries {
                status: Some(|member| Box::pin(status::from_zookeeper(member))),
                membership: None,
            },
            DriverKind::Rethinkdb => Inquiries {
                status: Some(|member| Box::pin(status::from_role(rethinkdb::member_role(member)))),
                membership: None,
            },
            DriverKind::Genericsmr
            | DriverKind::Deptran
            | DriverKind::Mysql
            | DriverKind::Nats
            | DriverKind::Http
            | DriverKind::Adapter
            | DriverKind::None => Inquiries {
                status: None,
                membership: None,
            },
        }
    }
}
