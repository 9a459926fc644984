//! The settings of PostgreSQL, which `shipped/postgres.yaml` describes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CommandTarget;
use super::shipped::Variant;

/// A primary on the first server and standbys on the others. A commit waits until a majority of all members has synced it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Postgres {
    /// Which standbys a commit waits for.
    pub synchronous: SynchronousStandbys,
}

/// The method in PostgreSQL's `synchronous_standby_names`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SynchronousStandbys {
    /// A commit waits for the standbys that reply soonest.
    #[default]
    #[serde(alias = "ANY")]
    Any,
    /// A commit waits for the first connected standbys in the order of the servers, even if they are slow.
    #[serde(alias = "FIRST")]
    First,
}

impl Variant for Postgres {
    const ALL: &[Self] = &[
        Postgres {
            synchronous: SynchronousStandbys::Any,
        },
        Postgres {
            synchronous: SynchronousStandbys::First,
        },
    ];

    fn apply(&self, description: &mut CommandTarget) {
        let method = description
            .start
            .last_mut()
            .expect("the method is the last argument");
        *method = match self.synchronous {
            SynchronousStandbys::Any => "ANY".to_owned(),
            SynchronousStandbys::First => "FIRST".to_owned(),
        };
    }
}
