use super::{Mysql, create_table};
use crate::drivers::prelude::*;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct MysqlDriver;

impl Driver for MysqlDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("mysql", Some(3306))],
            paces_requests: true,
            any_member_serves: true,
            // The server would process pipelined requests sequentially.
            shares_connections: false,
            scans: true,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        create_table(&job.servers, &job.settings.connector)?;
        // A member of Galera takes logins long before it has rejoined its group.
        let watch = LeaderWatch::announced(job, pipelined::serves::<Mysql>)?;
        pipelined::run::<Mysql>(job, watch, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(PipelinedReader::new::<Mysql>(
            servers,
            &settings.connector,
        )?))
    }
}
