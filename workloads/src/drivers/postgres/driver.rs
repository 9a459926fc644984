use super::queries::{create_table, primary_check};
use super::session::PostgresSession;
use crate::drivers::prelude::*;
use crate::exchange::Blocking;
use crate::leader_watch::ANSWER_TIMEOUT;
use crate::pipelined::{self, PipelinedReader};

pub(crate) struct PostgresDriver;

impl Driver for PostgresDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("postgres", Some(5432)), ("postgresql", Some(5432))],
            paces_requests: true,
            // A standby accepts only reads, but other systems with this protocol accept all requests at every member.
            any_member_serves: true,
            shares_connections: false,
            scans: true,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        create_table(&job.servers, &job.settings.connector)?;
        let watch = LeaderWatch::if_wanted(job, primary_check())?;
        pipelined::run::<PostgresSession>(job, watch, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        // A standby that lags would make acknowledged writes seem lost.
        let (blocking, mut is_primary) = (Blocking::new()?, primary_check());
        let primary = servers.iter().position(|server| {
            blocking
                .within(ANSWER_TIMEOUT, is_primary(settings.connector.to(*server)))
                .unwrap_or(false)
        });
        let index = primary.unwrap_or(0);
        Ok(Box::new(PipelinedReader::new::<PostgresSession>(
            &servers[index..=index],
            &settings.connector,
        )?))
    }
}
