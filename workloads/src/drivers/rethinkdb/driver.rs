use vocab::ids::Role;

use super::{RethinkdbProtocol, member_role};
use crate::drivers::prelude::*;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct RethinkdbDriver;

impl Driver for RethinkdbDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("rethinkdb", Some(28015))],
            paces_requests: true,
            any_member_serves: true,
            // Answers come in any order.
            shares_connections: false,
            scans: true,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let leads = async |server| Ok(member_role(server).await? == Some(Role::Leader));
        pipelined::run::<RethinkdbProtocol>(job, LeaderWatch::if_wanted(job, leads)?, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(PipelinedReader::new::<RethinkdbProtocol>(
            servers,
            &settings.connector,
        )?))
    }
}
