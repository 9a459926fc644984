//! The step that makes a group of the members, and the secrets that it passes on.

use clusters::secrets::{self, Secret, SecretValues};
use workloads::DriverSettings;

use super::{Deployment, Member};
use crate::trial::roles::Roles;
use crate::trial::{TrialError, shell};

impl Deployment {
    /// Runs `form`, if the target has it, as soon as all members are ready.
    pub(super) async fn form(&self) -> Result<(), TrialError> {
        let Some(first) = self.members.first().filter(|first| first.awaits_form()) else {
            return Ok(());
        };
        // Until they are a group, each may take itself for a leader.
        self.until(&mut Roles::default(), Roles::ready).await?;
        let failed = |reason: String| TrialError::NotFormed {
            target: self.name(),
            node: first.node().name().clone(),
            reason,
        };
        let target = self.target.target();
        let output = first
            .run("form", &first.plan.form, target.start_within())
            .await?;
        // The program's error output may hold a token that is not known yet.
        let output = output.map_err(|reason| failed(secrets::redact(&reason)))?;
        let mut values = Vec::new();
        for (name, part) in target.form_secrets() {
            let printed = output.whole().map_err(failed)?;
            let value = part.select(printed).ok_or_else(|| {
                failed(format!(
                    "`form_secrets.{name}` selects nothing in the {} bytes that `form` printed",
                    printed.len()
                ))
            })?;
            secrets::register(&value);
            values.push((name, Secret::External(value)));
        }
        for member in &self.members {
            member
                .formed
                .get_or_init(|| values.iter().cloned().collect());
        }
        Ok(())
    }

    /// The secrets of the experiment, and those that `form` has passed on.
    pub(in crate::trial) fn secrets(&self) -> SecretValues {
        self.members
            .first()
            .map_or_else(SecretValues::current, Member::secrets)
    }

    /// Returns the settings that the driver needs to send requests to these members.
    pub(in crate::trial) fn driver_settings(&self) -> DriverSettings {
        let settings = shell::driver_settings(self.target.target());
        DriverSettings {
            connector: self.connector(),
            ..self.secrets().fill_driver(&settings)
        }
    }
}

impl Member {
    /// Returns whether `form` has yet to run. Until then a member need not know its role, and may refuse to be asked for
    /// it.
    pub(super) fn awaits_form(&self) -> bool {
        !self.plan.form.is_empty() && self.formed.get().is_none()
    }

    pub(super) fn secrets(&self) -> SecretValues {
        SecretValues::current().with(self.formed.get().cloned().unwrap_or_default())
    }
}
