//! The test store, `harness/tests/store.py`, whose switches plant behaviours.

use std::fs;
use std::path::Path;

/// Writes `store.py` into the folder.
pub fn install_store(folder: &Path) {
    fs::write(folder.join("store.py"), include_str!("../../store.py")).unwrap();
}

/// The fields for a store that speaks the Redis protocol, and that s1 leads.
pub const REDIS: &str = r#"driver: redis
      port: 7000
      leader: {text: "{name}", is: s1}
      group: {text: any}"#;

/// A cluster with the installed store as its target `own`. The switches are the items of a YAML list.
pub fn describe_store(servers: u32, durability: &str, fields: &str, switches: &str) -> String {
    format!(
        r#"cluster: {{local: {{servers: {servers}, budget: none, pin: none, disk: shared}}}}
targets:
  - command:
      name: own
      durability: {durability}
      {fields}
      lists: {{all: {{each: "{{address}}"}}}}
      start: [python3, "{{folder}}/store.py", "{{address}}", "{{all}}", {switches}]
"#
    )
}
