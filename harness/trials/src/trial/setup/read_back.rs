//! Proves that reads return what was written. A read that looks in the wrong place is fast, and never fails.

use std::collections::BTreeSet;

use history::{Input, Output};
use results::OpKind;
use targets::ReadGuarantee;
use tokio::time::Instant;
use vocab::ids::NodeName;
use vocab::units::Span;

use super::client::{ProbeClient, Requests};
use super::{Evidence, Proof, Setup};
use crate::trial::{NO_READS, TrialError};

/// How long a write may take to become visible, unless the target declares that its reads can be stale.
const VISIBILITY_TIMEOUT: Span = Span::seconds(10);

/// The number of reads that must miss their write. Fewer may be caused by a stalled machine.
const MIN_MISSES: u32 = 3;

impl Setup<'_> {
    /// Writes and reads one key in turn, until a read returns any of those writes whole.
    pub(in crate::trial) async fn prove_read_back(
        self,
        leader: Option<&NodeName>,
    ) -> Result<Proof, TrialError> {
        let workload = &self.cell.workload;
        let evidence = if workload.command.is_some() {
            Evidence::NotNeeded("another program generates the load")
        } else if workload.sample_keys == 0 && workload.kinds() == [OpKind::Write] {
            Evidence::NotNeeded("the load has no reads")
        } else if !ProbeClient::is_possible(self) {
            Evidence::NotNeeded("the target's requests are built into depbench")
        } else {
            let servers = self.endpoints(leader);
            let mut client = ProbeClient::start(self, servers, Requests::WritesAndReads).await?;
            let evidence = self.until_read(&mut client).await;
            client.stop().await;
            evidence?
        };
        Ok(Proof {
            claim: "a write can be read back",
            evidence,
        })
    }

    async fn until_read(self, client: &mut ProbeClient) -> Result<Evidence, TrialError> {
        let spec = self.cell.target.target();
        let target = spec.name().to_owned();
        let within = match spec.reads() {
            Some(ReadGuarantee::Local) => spec.start_within().max(VISIBILITY_TIMEOUT),
            _ => VISIBILITY_TIMEOUT,
        };
        let mut deadline = Instant::now() + VISIBILITY_TIMEOUT.duration();
        let (mut writes, mut acknowledged, mut last_read) = (BTreeSet::new(), 0, None);
        while let Some(operation) = client.next(deadline).await? {
            match (operation.input, operation.output) {
                (Input::Write(number), output) => {
                    writes.insert(number);
                    if output == Output::Ok {
                        acknowledged += 1;
                        if acknowledged == 1 {
                            deadline = Instant::now() + within.duration();
                        }
                    }
                }
                (Input::Read, Output::Value(Some(number))) if writes.contains(&number) => {
                    return Ok(Evidence::Shown(
                        "a read returned the whole value".to_owned(),
                    ));
                }
                (Input::Read, output) => last_read = Some((output, operation.corrupt)),
            }
            // The write has arrived, so waiting longer would not help.
            if let Some(found) = operation.corrupt.filter(|_| acknowledged >= MIN_MISSES)
                && let Some((number, written)) = workloads::original_write(&found)
                && writes.contains(&number)
            {
                return Err(TrialError::ValueChanged {
                    target,
                    written,
                    found,
                });
            }
        }
        if acknowledged <= MIN_MISSES {
            // The load will show whether writes fail, and why.
            let reason = format!("too few writes were acknowledged within {VISIBILITY_TIMEOUT}");
            return Ok(Evidence::Lacking(client.with_last_error(&reason)));
        }
        let reads = match last_read {
            None => client.with_last_error(NO_READS),
            Some((_, Some(found))) => format!("reads of it returned {found}, which no client wrote. Check how the value is taken from the reply, and that it is not compressed or encoded"),
            Some((Output::Value(None), _)) => "reads of it found nothing. Either the read request looks in the wrong place, or the system does not keep what it acknowledges".to_owned(),
            Some(_) => "reads of it returned a value that was not written to it".to_owned(),
        };
        let reason =
            format!("{acknowledged} writes of one key were acknowledged in {within}, but {reads}");
        Err(TrialError::NotReadBack { target, reason })
    }
}
