//! Lists the drivers that have logins and TLS.

use std::io;

use super::{
    DriverKind, DriverSettings, etcd, http, mongodb, mysql, nats, postgres, redis, rethinkdb,
    zookeeper,
};
use crate::connector::{Destination, Login};
use crate::exchange::Exchange;
use crate::pipelined::WireProtocol;

impl DriverKind {
    /// Returns whether the driver's own connections can have a login and TLS.
    pub fn has_logins(self) -> bool {
        self.has_databases()
            || matches!(
                self,
                Self::Resp
                    | Self::Etcd
                    | Self::Zookeeper
                    | Self::Nats
                    | Self::Rethinkdb
                    | Self::Http
            )
    }

    fn has_databases(self) -> bool {
        matches!(self, Self::Postgres | Self::Mysql | Self::Mongodb)
    }

    /// Returns a field of `login` that the driver cannot use, and the reason.
    pub fn login_problem(self, login: &Login) -> Option<(&'static str, String)> {
        let fields = [
            ("user", &login.user, self.has_logins()),
            ("password", &login.password, self.has_logins()),
            ("database", &login.database, self.has_databases()),
        ];
        fields.into_iter().find_map(|(field, value, is_used)| {
            let value = value.as_ref()?;
            let problem = if !is_used {
                format!("the driver `{}` does not use a {field}", self.name())
            } else if value.contains('\0') {
                format!("the {field} contains a null character")
            } else if value.is_empty() && field != "password" {
                format!("the name of the {field} is empty")
            } else {
                return None;
            };
            Some((field, problem))
        })
    }

    /// Logs in, and waits for at least one answer: with TLS 1.3, only that shows whether the client's certificate is accepted.
    pub(crate) async fn try_login(
        self,
        server: Destination,
        settings: &DriverSettings,
    ) -> io::Result<()> {
        match self {
            Self::Resp => redis::redis_text(server, &["ECHO", "depbench"], usize::from(u16::MAX))
                .await
                .map(drop),
            Self::Etcd => etcd::try_login(server).await,
            Self::Http => http::try_login(server, settings).await,
            Self::Mongodb => {
                mongodb::role_and_term(server.clone()).await?;
                opens::<mongodb::MongodbProtocol>(server).await
            }
            Self::Mysql => opens::<mysql::Mysql>(server).await,
            Self::Nats => opens::<nats::Nats>(server).await,
            Self::Postgres => opens::<postgres::PostgresSession>(server).await,
            Self::Rethinkdb => opens::<rethinkdb::RethinkdbProtocol>(server).await,
            Self::Zookeeper => opens::<zookeeper::ZookeeperSession>(server).await,
            Self::Pilots
            | Self::Adapter
            | Self::Genericsmr
            | Self::Deptran
            | Self::SPaxos
            | Self::Libpaxos
            | Self::None => Ok(()),
        }
    }
}

async fn opens<P: WireProtocol>(server: Destination) -> io::Result<()> {
    Exchange::open::<P>(server).await.map(drop)
}
