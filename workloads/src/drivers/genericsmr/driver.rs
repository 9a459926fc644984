use super::reader::SmrReader;
use crate::drivers::prelude::*;

pub(crate) struct GenericsmrDriver;

impl Driver for GenericsmrDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: false,
            by_hand: false,
            url_schemes: &[],
            paces_requests: true,
            any_member_serves: false,
            shares_connections: true,
            scans: false,
            inserts: true,
            reconnects: false,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        super::run(job, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        _: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(SmrReader::new(servers)))
    }
}
