use super::SPaxos;
use crate::drivers::prelude::*;
use crate::exchange::Exchange;
use crate::pipelined;

pub(crate) struct SPaxosDriver;

impl Driver for SPaxosDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: false,
            by_hand: false,
            url_schemes: &[],
            paces_requests: true,
            any_member_serves: true,
            // A replica remembers only the latest request of each connection's client.
            shares_connections: false,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        if !job.workload.only_writes() {
            return Err(LoadError::NoReads);
        }
        let watch = LeaderWatch::announced(job, Exchange::open::<SPaxos>)?;
        pipelined::run::<SPaxos>(job, watch, reporter)
    }

    fn reader<'s>(
        &self,
        _: &'s [SocketAddr],
        _: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Err(LoadError::NoReads)
    }
}
