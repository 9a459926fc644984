//! Asks the members for their roles and their processes during a trial.

use std::collections::BTreeSet;

use clusters::agent::wire::ChildReport;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use targets::Status;
use vocab::ids::{NodeName, Phase};

use crate::trial::deploy::{Deployment, Member};
use crate::trial::error::TrialError;
use crate::trial::events::TrialObserver;
use crate::trial::service::HUNG_AFTER;

/// What a poll has found out about a member.
pub(super) enum Answer {
    Regular {
        status: Option<Status>,
        children: Option<ChildReport>,
    },
    /// Members that miss a poll in the baseline are asked again, with a longer timeout, because most of them are merely busy.
    Patient { is_silent: bool },
}

impl Answer {
    pub(super) fn is_ready(&self) -> bool {
        matches!(self, Answer::Regular { status: Some(status), .. } if status.ready)
    }
}

/// The polls that are under way. A slow member is not asked again before it has answered, and does not hold up the others.
#[derive(Default)]
pub(super) struct StatusPolls<'a> {
    under_way: FuturesUnordered<LocalBoxFuture<'a, (&'a Member, Answer)>>,
    asked: BTreeSet<&'a NodeName>,
    doubted: BTreeSet<&'a NodeName>,
}

impl<'a> StatusPolls<'a> {
    pub(super) fn ask(&mut self, deployment: &'a Deployment) {
        for member in &deployment.members {
            if self.asked.insert(member.node().name()) {
                let answer = async move {
                    let status = member.status().await.ok().and_then(Result::ok);
                    let children = member.children().await.ok();
                    (member, Answer::Regular { status, children })
                };
                self.under_way.push(answer.boxed_local());
            }
        }
    }

    /// Waits for the next answer, or returns `None` if no poll is in progress.
    pub(super) async fn next(&mut self) -> Option<(&'a Member, Answer)> {
        self.under_way.next().await
    }

    pub(super) fn record(
        &mut self,
        (member, answer): (&'a Member, Answer),
        phase: Option<Phase>,
        observer: &mut TrialObserver<'_>,
    ) -> Result<(), TrialError> {
        let node = member.node().name();
        match answer {
            Answer::Regular { status, children } => {
                self.asked.remove(node);
                if phase == Some(Phase::Baseline) && status.is_none() && self.doubted.insert(node) {
                    let answer = async move {
                        let is_silent = member.is_silent_for(HUNG_AFTER).await;
                        (member, Answer::Patient { is_silent })
                    };
                    self.under_way.push(answer.boxed_local());
                }
                observer.member_status(node, status)?;
                if let Some(children) = children {
                    observer.child_exits(node, children)?;
                }
            }
            Answer::Patient { is_silent: true } => observer.service.hung(node),
            Answer::Patient { is_silent: false } => {
                self.doubted.remove(node);
            }
        }
        Ok(())
    }
}
