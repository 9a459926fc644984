use crate::drivers::prelude::*;

pub(crate) struct DeptranDriver;

impl Driver for DeptranDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: false,
            by_hand: false,
            url_schemes: &[],
            paces_requests: false,
            any_member_serves: false,
            shares_connections: true,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        super::run(job, reporter)
    }

    fn reader<'s>(
        &self,
        _: &'s [SocketAddr],
        _: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Err(LoadError::NoDriver)
    }
}
