//! Timeouts for steps on a machine whose shell or disk may hang while its sshd still responds.

use std::fmt;
use std::time::Duration;

use tokio::time::timeout;

use super::explain::step;

/// How long the survey of a machine may take.
pub(super) const SURVEY_TIMEOUT: Duration = Duration::from_secs(30);

/// How long an upload may make no progress.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a machine may take to receive, write and verify the rest of an upload, or to undo the changes of a
/// dead run.
pub(super) const FINISH_TIMEOUT: Duration = Duration::from_secs(300);

/// Runs a step with a time limit.
pub(super) async fn within<T>(
    limit: Duration,
    what: &str,
    doing: impl Future<Output = Result<T, openssh::Error>>,
) -> Result<T, String> {
    match timeout(limit, doing).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(error)) => Err(step(what, &error)),
        Err(_) => Err(hangs(what, format_args!("no answer within {limit:?}"))),
    }
}

/// The message for a step that did not finish.
pub(super) fn hangs(what: &str, symptom: fmt::Arguments<'_>) -> String {
    format!(
        "cannot {what}: {symptom}, though ssh is connected: the shell or the disk there hangs, or the network is very slow; \
         log in by hand, look at `dmesg`, and reboot the machine if that hangs, too"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timeout_error_names_step_and_remedy() {
        let hanging = std::future::pending::<Result<(), openssh::Error>>();
        let told = within(SURVEY_TIMEOUT, "inspect the machine", hanging)
            .await
            .unwrap_err();
        assert!(told.starts_with("cannot inspect the machine: no answer within 30s"));
        assert!(told.contains("dmesg"), "{told}");
        assert_eq!(within(SURVEY_TIMEOUT, "look", async { Ok(7) }).await, Ok(7));
    }
}
