//! The steps that a target from a Compose file adds. For other targets they do nothing.

use clusters::compose::{ProjectCopy, StartFailure};
use clusters::{Cluster, Node, Process};
use results::InvalidCause;
use targets::MemberCommand;

use super::Deployment;
use crate::trial::{Objection, TrialError};

impl Deployment {
    pub(super) async fn copy_project(
        &mut self,
        cluster: &Cluster,
        members: Vec<(&Node, &mut MemberCommand)>,
    ) -> Result<(), TrialError> {
        if let Some(spec) = self.target.target().compose() {
            self.project = Some(ProjectCopy::create(cluster, spec, members).await?);
        }
        Ok(())
    }

    pub(super) async fn start_project(&self) -> Result<(), TrialError> {
        if let Some(project) = &self.project {
            let members = self.members.iter().map(|member| &member.process).collect();
            project
                .start(members, self.target.target().start_within().duration())
                .await?;
        }
        Ok(())
    }

    /// Returns an error if a service beside the members has failed, because the system is then not the one that was described.
    pub(in crate::trial) async fn check_services(&self) -> Result<(), TrialError> {
        let Some(project) = &self.project else {
            return Ok(());
        };
        let checked = project.check_others().await;
        checked
            .map_err(|reason| TrialError::Broken(Objection::new(InvalidCause::MemberEnded, reason)))
    }

    /// The main processes of the members, and of the services beside them.
    pub(in crate::trial) fn processes(&self) -> impl Iterator<Item = &Process> {
        let members = self.members.iter().map(|member| &member.process);
        members.chain(self.project.iter().flat_map(ProjectCopy::others))
    }
}

impl From<StartFailure> for TrialError {
    fn from(failure: StartFailure) -> TrialError {
        match failure {
            StartFailure::Project(reason) => {
                TrialError::Broken(Objection::new(InvalidCause::SetupFailed, reason))
            }
            StartFailure::Node(lost) => lost.into(),
        }
    }
}
