//! The placeholder driver for systems whose load comes from an external program.

use crate::drivers::prelude::*;

pub(crate) struct NoDriver;

impl Driver for NoDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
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

    fn run(&self, _: &LoadJob, _: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        Err(LoadError::NoDriver)
    }

    fn reader<'s>(
        &self,
        _: &'s [SocketAddr],
        _: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Err(LoadError::NoDriver)
    }
}
