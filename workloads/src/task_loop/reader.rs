use std::net::SocketAddr;
use std::time::Duration;

use records::ErrorKind;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use super::{Call, Failure, TaskClient};
use crate::driver::KeyReader;
use crate::error::LoadError;
use crate::load::{Access, Found};

/// Limits each attempt, so that one unresponsive member cannot use up the whole timeout.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads one value at a time, and switches to another member after a failure.
pub(crate) struct TaskReader<C> {
    client: C,
    runtime: Runtime,
}

impl<C> TaskReader<C> {
    pub(crate) fn new(
        client: impl Future<Output = Result<C, LoadError>>,
    ) -> Result<TaskReader<C>, LoadError> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let client = runtime.block_on(client)?;
        Ok(TaskReader { client, runtime })
    }
}

impl<C: TaskClient> KeyReader for TaskReader<C> {
    fn server(&mut self) -> SocketAddr {
        self.client.choose(None)
    }

    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String> {
        let server = self.client.choose(None);
        let call = Call {
            op: Access::Read,
            key: key.to_vec(),
            value: Vec::new(),
            scan: None,
        };
        self.runtime.block_on(async {
            let failure = match timeout(limit.min(ATTEMPT_TIMEOUT), self.client.call(call)).await {
                Ok(Ok(found)) => return Ok(found),
                Ok(Err(failure)) => failure,
                Err(_) => Failure::new(ErrorKind::Timeout, "no answer in time"),
            };
            // A redirect has moved the client already. Any other failure of the member is reason enough to try the next.
            if failure.kind != ErrorKind::Redirect && !failure.is_retried {
                let _late = timeout(limit, self.client.recover(ErrorKind::Connection)).await;
            }
            Err(format!("{server}: {failure}"))
        })
    }
}
