//! The drivers, with one folder per protocol. To add a driver, create its folder and list it in this file.

#[macro_use]
mod kinds;
mod logins;
mod settings;

mod adapter;
pub mod depfast_cpp;
pub mod etcd;
pub mod genericsmr;
mod http;
mod libpaxos;
pub mod mongodb;
mod mysql;
mod nats;
mod none;
pub mod postgres;
pub(crate) mod redis;
pub mod rethinkdb;
mod s_paxos;
pub mod zookeeper;

pub use self::adapter::AdapterSpec;
pub use self::http::HttpSpec;
pub use self::settings::DriverSettings;

drivers! {
    /// Redis's `SET` and `GET`, alone or in a cluster that answers `-MOVED`.
    "redis" | "resp" => Resp(redis::RedisDriver),
    /// DepFast-Copilot: every request goes to both pilots, in a session.
    "pilots" => Pilots(redis::PilotsDriver),
    /// etcd version 3, over gRPC.
    "etcd" => Etcd(etcd::EtcdDriver),
    /// ZooKeeper, which must answer `srvr`. Creates the znode `/depbench` and one below it for each key.
    "zookeeper" => Zookeeper(zookeeper::ZookeeperDriver),
    /// A replica set of MongoDB. Writes to the collection `depbench.kv`.
    "mongodb" => Mongodb(mongodb::MongodbDriver),
    /// MySQL, MariaDB or TiDB, by default as the user `depbench`. Creates the table `kv`, by default in the database `depbench`.
    "mysql" => Mysql(mysql::MysqlDriver),
    /// PostgreSQL, by default as the user `depbench`. Creates the table `kv`, by default in the database with the user's name.
    "postgres" => Postgres(postgres::PostgresDriver),
    /// NATS JetStream with a key-value bucket `depbench`.
    "nats" => Nats(nats::NatsDriver),
    /// RethinkDB with a table `depbench.kv`.
    "rethinkdb" => Rethinkdb(rethinkdb::RethinkdbDriver),
    /// HTTP/1.1, with the requests that the field `http` describes.
    "http" => Http(http::HttpDriver),
    /// Any protocol, through the program that the field `adapter` names.
    "adapter" => Adapter(adapter::AdapterDriver),
    /// The authors' Go implementation of Copilot, with its other protocols.
    "genericsmr" => Genericsmr(genericsmr::GenericsmrDriver),
    /// The client of DepFast's C++ artifact, which is asked what it saw.
    "deptran" => Deptran(depfast_cpp::DeptranDriver),
    /// The map service of S-Paxos, which has only writes.
    "s-paxos" => SPaxos(s_paxos::SPaxosDriver),
    /// libPaxos 3: a write is done when a majority of the acceptors has voted for it.
    "libpaxos" => Libpaxos(libpaxos::LibpaxosDriver),
    /// A protocol that depbench does not know: `workload.command` makes the load.
    "none" => None(none::NoDriver),
}

/// The imports that every protocol's `driver.rs` needs.
mod prelude {
    pub(super) use std::net::SocketAddr;
    pub(super) use std::rc::Rc;

    pub(super) use super::DriverSettings;
    pub(super) use crate::driver::{Capabilities, Driver, KeyReader};
    pub(super) use crate::error::LoadError;
    pub(super) use crate::job::LoadJob;
    pub(super) use crate::leader_watch::LeaderWatch;
    pub(super) use crate::load::{Recorder, Reporter};
}
