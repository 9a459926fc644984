use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

use super::{AdapterSpec, DriverKind, HttpSpec};
use crate::connector::Connector;
use crate::key_prefix::KeyPrefix;

/// What a driver needs besides the servers' addresses.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DriverSettings {
    /// The requests of the HTTP driver.
    pub http: Option<HttpSpec>,
    /// The program of the adapter driver.
    pub adapter: Option<AdapterSpec>,
    /// The login and TLS of all connections.
    #[serde(default)]
    pub connector: Connector,
    /// The beginning of every key.
    #[serde(default)]
    pub key_prefix: KeyPrefix,
}

impl DriverSettings {
    /// Validates the settings for the target at `at`, which uses `driver`.
    pub fn check(&self, driver: DriverKind, at: &FieldPath, problems: &mut Problems) {
        let DriverSettings { http, adapter, .. } = self;
        check_field(DriverKind::Adapter, adapter.as_ref(), driver, at, problems);
        check_field(DriverKind::Http, http.as_ref(), driver, at, problems);
    }
}

fn check_field(
    owner: DriverKind,
    field: Option<&impl Validate>,
    driver: DriverKind,
    at: &FieldPath,
    problems: &mut Problems,
) {
    let name = owner.name();
    match (field, owner == driver) {
        (Some(field), true) => field.validate(&at.key(name), problems),
        (Some(_), false) => problems.add_with_help(
            at.key(name),
            format!("the driver `{}` does not use this field", driver.name()),
            format!("write `driver: {name}`, or leave the field out"),
        ),
        (None, true) => problems.add_with_help(
            at.key("driver"),
            format!("this driver needs the field `{name}` beside it"),
            format!("docs/reference/{name}.md has an example"),
        ),
        (None, false) => {}
    }
}
