//! A machine that is connected and surveyed, and has this program.

use std::path::Path;
use std::sync::Arc;

use openssh::Session;
use tokio::sync::mpsc::UnboundedSender;

use super::builds::ProgramBuilds;
use super::explain::step;
use super::master::connect;
use super::survey::{Survey, survey};
use super::upload::upload;
use crate::cluster::SetupStep;
use crate::cluster::spec::{Become, SshLogin, SshNode, SshSpec};

/// A machine, ready for agents.
#[derive(Clone)]
pub(super) struct Host {
    pub(super) node: SshNode,
    pub(super) login: SshLogin,
    pub(super) session: Arc<Session>,
    pub(super) survey: Survey,
    /// The path of the program on the machine.
    pub(super) program: String,
    /// The hash that identifies its build.
    pub(super) hash: String,
}

impl Host {
    /// Connects, surveys the machine, and uploads the program.
    pub(super) async fn reach(
        spec: &SshSpec,
        node: &SshNode,
        control: &Path,
        builds: &ProgramBuilds,
        progress: UnboundedSender<SetupStep>,
    ) -> Result<Host, String> {
        let login = node.login.or(&spec.login);
        let session = connect(spec, node, &login, control).await;
        let session =
            session.map_err(|error| step(&format!("connect to {}", node.destination()), &error))?;
        let survey = survey(&session, builds.identities(), node.name.as_str()).await?;
        let build = builds.build(&survey.arch)?;
        let program = match &login.program {
            Some(program) => program.display().to_string(),
            None => {
                let tell = |step| {
                    // The receiver may be gone.
                    let _unheard = progress.send(step);
                };
                upload(&session, &survey, build, &node.name, tell).await?
            }
        };
        Ok(Host {
            node: node.clone(),
            login,
            session: Arc::new(session),
            survey,
            program,
            hash: build.hash.clone(),
        })
    }

    /// Returns whether agents run as root there.
    pub(super) fn privileged(&self) -> bool {
        self.survey.is_root || self.become_method() != Become::None
    }

    /// Returns the command that precedes the agent's arguments.
    pub(super) fn command(&self) -> Vec<String> {
        // Errors are recognised by their English messages.
        let before: &[&str] = match (self.survey.is_root, self.become_method()) {
            (true, _) | (false, Become::None) => &[],
            (false, Become::Sudo) => &["env", "LC_ALL=C", "sudo", "-n", "--"],
            (false, Become::Doas) => &["env", "LC_ALL=C", "doas", "-n"],
        };
        let before = before.iter().map(|word| (*word).to_owned());
        before.chain([self.program.clone()]).collect()
    }

    /// Returns the state directory on the machine.
    pub(super) fn state_dir(&self) -> String {
        match &self.login.state_dir {
            Some(dir) => dir.display().to_string(),
            None if self.privileged() => "/var/lib/depbench".to_owned(),
            None => format!("{}/.local/state/depbench", self.survey.home),
        }
    }

    fn become_method(&self) -> Become {
        self.login.r#become.unwrap_or_default()
    }
}
