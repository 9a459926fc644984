use super::Resp;
use super::reader::RedisReader;
use super::replication::watch_primary;
use super::session::{self, Route};
use crate::drivers::prelude::*;
use crate::pipelined;

pub(crate) struct RedisDriver;

impl Driver for RedisDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[
                ("redis", Some(6379)),
                ("rediss", Some(6379)),
                ("valkey", Some(6379)),
                ("valkeys", Some(6379)),
            ],
            paces_requests: true,
            any_member_serves: false,
            shares_connections: true,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let watch = watch_primary(job)?;
        if job.workload.exactly_once {
            session::run(job, Route::Leader, watch, reporter)
        } else {
            pipelined::run::<Resp>(job, watch, reporter)
        }
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(RedisReader::new(servers, &settings.connector)?))
    }
}

pub(crate) struct PilotsDriver;

impl Driver for PilotsDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: false,
            by_hand: true,
            url_schemes: &[],
            paces_requests: true,
            any_member_serves: false,
            shares_connections: true,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        session::run(job, Route::Pilots, None, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(RedisReader::new(servers, &settings.connector)?))
    }
}
