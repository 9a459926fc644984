use super::Nats;
use crate::drivers::prelude::*;
use crate::exchange::Exchange;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct NatsDriver;

impl Driver for NatsDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("nats", Some(4222))],
            paces_requests: true,
            any_member_serves: true,
            // Answers come in any order.
            shares_connections: false,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let watch = LeaderWatch::announced(job, Exchange::open::<Nats>)?;
        pipelined::run::<Nats>(job, watch, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(PipelinedReader::new::<Nats>(
            servers,
            &settings.connector,
        )?))
    }
}
