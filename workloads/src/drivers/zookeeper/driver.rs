use super::session::ZookeeperSession;
use super::{member_status, znodes};
use crate::drivers::prelude::*;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct ZookeeperDriver;

impl Driver for ZookeeperDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("zk", Some(2181))],
            paces_requests: true,
            any_member_serves: true,
            shares_connections: true,
            scans: false,
            inserts: false,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        znodes::create(&job.servers, &job.settings, job.workload.keys.count())?;
        let leads = async |server| Ok(member_status(server).await?.is_leader());
        pipelined::run::<ZookeeperSession>(job, LeaderWatch::if_wanted(job, leads)?, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(PipelinedReader::new::<ZookeeperSession>(
            servers,
            &settings.connector,
        )?))
    }
}
