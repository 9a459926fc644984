use super::Client;
use crate::drivers::prelude::*;
use crate::task_loop;

pub(crate) struct LibpaxosDriver;

impl Driver for LibpaxosDriver {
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
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        if !job.workload.only_writes() {
            return Err(LoadError::NoReads);
        }
        let clients = async {
            let client =
                Client::open(&job.servers)
                    .await
                    .map_err(|failure| LoadError::Unreachable {
                        servers: job.servers.clone(),
                        failure: Some(failure),
                    })?;
            Ok(vec![client; job.workload.clients.get() as usize])
        };
        task_loop::run(clients, None, job, reporter)
    }

    fn reader<'s>(
        &self,
        _: &'s [SocketAddr],
        _: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Err(LoadError::NoReads)
    }
}
