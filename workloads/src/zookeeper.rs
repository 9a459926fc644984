//! The ZooKeeper driver, and the status of members.
//!
//! A key is a znode below `/depbench`. `setData` needs one that exists, so all are created before the load, empty: a
//! read of an empty one found nothing. Every connection is a session with any member; members pass writes on to the
//! leader. Members answer reads from what they know: a `sync` in front of each makes a follower wait for all that
//! the leader has committed. At the leader it waits for nothing, so a read there can miss a write that a follower has
//! already acknowledged.

mod client;
mod member_status;
mod messages;
mod session;
mod wire;
mod znodes;

use std::rc::Rc;

use crate::job::LoadJob;
use crate::load::Reporter;
use crate::pipelined;
use crate::worker::LoadError;

pub use member_status::{MemberStatus, ServerMode, member_status};
pub(crate) use session::ZookeeperSession;

/// Makes the load of `job` until it is over.
pub(crate) fn run(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<(), LoadError> {
    znodes::create(&job.servers, job.workload.keys.count())?;
    pipelined::run::<ZookeeperSession>(job, reporter)
}
