//! The drivers that a description may name.

use std::sync::LazyLock;

use schemars::{Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error};
use serde_json::json;
use workloads::DriverKind;

fn drivers() -> impl Iterator<Item = DriverKind> {
    DriverKind::ALL
        .iter()
        .copied()
        .filter(|driver| driver.capabilities().in_files)
}

pub(super) fn read<'de, D: Deserializer<'de>>(from: D) -> Result<DriverKind, D::Error> {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| drivers().map(DriverKind::name).collect());
    let name = String::deserialize(from)?;
    let found = drivers().find(|driver| driver.names().contains(&name.as_str()));
    found.ok_or_else(|| D::Error::unknown_variant(&name, &NAMES))
}

pub(super) fn schema(_: &mut SchemaGenerator) -> Schema {
    let choices = drivers().map(
        |driver| json!({"description": driver.about(), "type": "string", "enum": driver.names()}),
    );
    json_schema!({"oneOf": Vec::from_iter(choices)})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redis_has_two_names_and_drivers_of_single_systems_have_none() {
        for name in ["redis", "resp"] {
            assert_eq!(json!(read(json!(name)).unwrap()), "redis");
        }
        assert!(read(json!("deptran")).is_err());
    }
}
