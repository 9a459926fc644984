//! Expands the placeholders of a description for each member.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::placeholders::{Placeholder, fill};
use workloads::AdapterSpec;

use crate::{Layout, Question};

/// The placeholders for a member's own values, which every template may use.
pub(super) const OWN: [&str; 6] = ["name", "address", "port", "index", "data", "count"];

/// A list with one entry per member, such as all peer addresses for a configuration file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberList {
    /// The template of an entry, which is filled in with each member's values: `{name}=http://{address}:2380`.
    pub each: String,
    /// The separator between entries. Without one, the list must be a whole argument, and expands to one argument per member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub between: Option<String>,
    /// The members to include.
    #[serde(default)]
    pub of: MemberFilter,
}

/// A selection of members, relative to the member for which the list is filled in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberFilter {
    /// All members.
    #[default]
    All,
    /// All members except this one.
    Others,
    /// The members before this one. The list is empty for the first member, which can therefore start a group that the others
    /// join.
    Earlier,
    /// Only the first member, also for that member itself.
    First,
}

impl MemberFilter {
    fn includes(self, member: usize, own: usize) -> bool {
        match self {
            MemberFilter::All => true,
            MemberFilter::Others => member != own,
            MemberFilter::Earlier => member < own,
            MemberFilter::First => member == 0,
        }
    }
}

/// Expands templates for one member.
pub(super) struct MemberTemplate<'a> {
    pub(super) layout: &'a Layout,
    pub(super) index: usize,
    /// The clients' port of the member at a position.
    pub(super) port: &'a dyn Fn(usize) -> u16,
    pub(super) folder: Option<&'a str>,
    pub(super) lists: &'a BTreeMap<String, MemberList>,
}

impl MemberTemplate<'_> {
    pub(super) fn text(&self, text: &str) -> String {
        self.with(text, |value| value)
    }

    /// Expands `text`, applying `form` to each substituted value.
    fn with(&self, text: &str, form: impl Fn(String) -> String) -> String {
        filled(text, |found| {
            form(match self.lists.get(found.name) {
                Some(list) => self
                    .items(list)
                    .join(list.between.as_deref().unwrap_or_default()),
                None => self.own(self.index, found),
            })
        })
    }

    pub(super) fn texts(&self, texts: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let texts = texts.iter();
        texts
            .map(|(key, text)| (key.clone(), self.text(text)))
            .collect()
    }

    /// Expands a command line.
    pub(super) fn arguments(&self, argv: &[String]) -> Vec<String> {
        let mut filled = Vec::with_capacity(argv.len());
        for argument in argv {
            match lone_list(argument, self.lists) {
                Some(list) => filled.extend(self.items(list)),
                None => filled.push(self.text(argument)),
            }
        }
        filled
    }

    pub(super) fn question(&self, question: &Question) -> Question {
        let text = |text: &Option<String>| text.as_deref().map(|text| self.text(text));
        let pattern = question.matches.as_deref();
        Question {
            command: self.arguments(&question.command),
            http: text(&question.http),
            headers: self.texts(&question.headers),
            status: question.status,
            text: text(&question.text),
            json: text(&question.json),
            is: text(&question.is),
            // Escape the values, so that the dots in an address match literally.
            matches: pattern.map(|text| self.with(text, |value| regex_lite::escape(&value))),
        }
    }

    fn items(&self, list: &MemberList) -> Vec<String> {
        let members = 0..self.layout.members.len();
        let members = members.filter(|member| list.of.includes(*member, self.index));
        members
            .map(|member| filled(&list.each, |found| self.own(member, found)))
            .collect()
    }

    /// A value of member `index`.
    fn own(&self, index: usize, found: Placeholder<'_>) -> String {
        let member = &self.layout.members[index];
        match found.name {
            "name" => member.node.to_string(),
            "address" => match member.ip {
                IpAddr::V6(ip) if found.rest.starts_with(':') => format!("[{ip}]"),
                ip => ip.to_string(),
            },
            "port" => (self.port)(index).to_string(),
            "index" => (index + 1).to_string(),
            "data" => member.data.to_string_lossy().into_owned(),
            "count" => self.layout.members.len().to_string(),
            "folder" => self.folder.unwrap_or_default().to_owned(),
            // Unknown placeholders were rejected when the file was read.
            unknown => format!("{{{unknown}}}"),
        }
    }
}

/// Fills in the only placeholder that an adapter can have.
pub(super) fn with_folder(mut adapter: AdapterSpec, folder: Option<&str>) -> AdapterSpec {
    for text in adapter.command.iter_mut().chain(adapter.env.values_mut()) {
        *text = filled(text, |_| folder.unwrap_or("{folder}").to_owned());
    }
    adapter
}

/// The list that an argument consists of, if it becomes one argument for each member.
pub(super) fn lone_list<'l>(
    argument: &str,
    lists: &'l BTreeMap<String, MemberList>,
) -> Option<&'l MemberList> {
    let name = argument.strip_prefix('{')?.strip_suffix('}')?;
    lists.get(name).filter(|list| list.between.is_none())
}

fn filled(text: &str, mut value: impl FnMut(Placeholder<'_>) -> String) -> String {
    let Ok(filled) = fill(text, |found| Ok::<_, Infallible>(value(found)));
    filled
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout;

    fn with_lists(lists: &str, check: impl Fn(&MemberTemplate<'_>)) {
        let (lists, layout) = (serde_json::from_str(lists).unwrap(), layout::example(3));
        check(&MemberTemplate {
            folder: None,
            layout: &layout,
            index: 1,
            port: &|_| 4222,
            lists: &lists,
        });
    }

    #[test]
    fn expands_member_lists_in_each_format() {
        let lists = r#"{
            "etcd": {"each": "{name}=http://{address}:2380", "between": ","},
            "zookeeper": {"each": "server.{index}={address}:2888:3888", "between": "\n"},
            "galera": {"each": "{address}", "between": ",", "of": "earlier"},
            "seed": {"each": "{address}", "between": ",", "of": "first"},
            "join": {"each": "--join={address}:{port}", "of": "others"}
        }"#;
        with_lists(lists, |member| {
            for (text, expected) in [
                ("{name} {index}/{count} {data}", "s2 2/3 /data"),
                (
                    "{etcd}",
                    "s1=http://10.0.0.1:2380,s2=http://10.0.0.2:2380,s3=http://10.0.0.3:2380",
                ),
                (
                    "{zookeeper}\n",
                    "server.1=10.0.0.1:2888:3888\nserver.2=10.0.0.2:2888:3888\nserver.3=10.0.0.3:2888:3888\n",
                ),
                ("gcomm://{galera}", "gcomm://10.0.0.1"),
                ("{seed}", "10.0.0.1"),
            ] {
                assert_eq!(member.text(text), expected);
            }
            for index in [0, 2] {
                assert_eq!(
                    MemberTemplate { index, ..*member }.text("{seed}"),
                    "10.0.0.1"
                );
            }
            let argv = ["x", "{join}", "{name}"].map(str::to_owned);
            let filled = ["x", "--join=10.0.0.1:4222", "--join=10.0.0.3:4222", "s2"];
            assert_eq!(member.arguments(&argv), filled);
        });
    }

    #[test]
    fn escapes_pattern_values_and_brackets_ipv6_addresses() {
        with_lists("{}", |member| {
            let question = member.question(&Question {
                matches: Some("^{address}:".to_owned()),
                ..Question::default()
            });
            assert_eq!(question.matches.unwrap(), r"^10\.0\.0\.2:");
        });
        let mut layout = layout::example(1);
        layout.members[0].ip = "fd00::1".parse().unwrap();
        let member = MemberTemplate {
            folder: None,
            layout: &layout,
            index: 0,
            port: &|_| 1,
            lists: &BTreeMap::new(),
        };
        assert_eq!(
            member.text("{address} {address}:{port}"),
            "fd00::1 [fd00::1]:1"
        );
    }
}
