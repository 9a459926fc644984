use vocab::ids::Role;

use super::{MongodbProtocol, role_and_term};
use crate::drivers::prelude::*;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct MongodbDriver;

impl Driver for MongodbDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("mongodb", Some(27017))],
            paces_requests: true,
            any_member_serves: false,
            // The server would process pipelined requests sequentially.
            shares_connections: false,
            scans: true,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let leads = async |server| Ok(role_and_term(server).await?.0 == Some(Role::Leader));
        let watch = LeaderWatch::start(job, leads)?;
        pipelined::run::<MongodbProtocol>(job, Some(watch), reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(PipelinedReader::new::<MongodbProtocol>(
            servers,
            &settings.connector,
        )?))
    }
}
