//! Reads a Compose file through Compose itself, which knows its variables, includes and short forms.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use node::tool::{Tool, ToolCall};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use targets::ComposeSpec;
use vocab::terminal::not_one_of;

use super::keys::{self, Keys};
use super::service::Service;
use crate::container::cannot;
use crate::secrets;

/// The hub has this many subnets beside those of the nodes.
const MAX_SERVICES: usize = 50;

/// Each file is read once, so that all trials of a run measure the same project.
static READ: Mutex<BTreeMap<PathBuf, Arc<Project>>> = Mutex::new(BTreeMap::new());

/// A resolved Compose file.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Project {
    /// The name that Compose gives it.
    pub name: String,
    /// The fields of the target that its owner has added for depbench, with references in place of their secrets.
    #[serde(rename = "x-depbench")]
    pub additions: Map<String, Value>,
    /// The values of the references in `additions` and in [`Project::login`], by name.
    #[serde(skip)]
    pub hidden: BTreeMap<String, String>,
    pub(super) services: BTreeMap<String, Service>,
    pub(super) networks: BTreeMap<String, Value>,
    pub(super) secrets: BTreeMap<String, Content>,
    pub(super) configs: BTreeMap<String, Content>,
    /// The whole file, with the keys that the other fields leave out.
    #[serde(skip)]
    document: Value,
}

/// Where a secret or a config comes from.
#[derive(Debug, Deserialize)]
pub(super) struct Content {
    pub(super) file: Option<PathBuf>,
    /// The text, which may be the value of the variable.
    pub(super) content: Option<String>,
    pub(super) environment: Option<String>,
}

impl Project {
    /// Reads a file, together with the override file that Compose would add to it.
    ///
    /// # Errors
    /// Fails if Compose is missing or rejects the file.
    pub fn read(file: &Path) -> Result<Arc<Project>, String> {
        let mut read = READ.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(project) = read.get(file) {
            return Ok(Arc::clone(project));
        }
        let mut project = Project::resolve(file, None)?;
        let passwords = project.read_variables(file)?;
        project.hide_secrets(passwords);
        let project = Arc::new(project);
        read.insert(file.to_owned(), Arc::clone(&project));
        Ok(project)
    }

    /// Lets Compose merge the files and replace their variables.
    fn resolve(file: &Path, extra: Option<&Path>) -> Result<Project, String> {
        let mut call = compose()?;
        for file in files_of(file).iter().map(PathBuf::as_path).chain(extra) {
            call = call.args(["--file", &file.to_string_lossy()]);
        }
        let printed = call.args(["config", "--format", "json"]).run();
        Project::parse(&printed.map_err(|error| {
            let reason = secrets::mask(error.stderr());
            format!("Compose cannot read {}: {reason}", file.display())
        })?)
    }

    /// Fills in the secrets and configs that come from variables, and returns the values of the variables that hold passwords.
    /// Only Compose knows those in `.env`, so it gets a file that asks for them.
    fn read_variables(&mut self, file: &Path) -> Result<Vec<String>, String> {
        const KEY: &str = "x-depbench-variables";
        let passwords = self.password_variables(&files_of(file));
        let contents = self.secrets.values_mut().chain(self.configs.values_mut());
        let wanted = Vec::from_iter(contents.filter(|content| content.environment.is_some()));
        let names = wanted.iter().flat_map(|content| &content.environment);
        let names = names.chain(&passwords);
        let questions = Vec::from_iter(names.map(|name| format!("${{{name}+=}}${{{name}-}}")));
        if questions.is_empty() {
            return Ok(Vec::new());
        }
        let extra = tempfile::NamedTempFile::new().map_err(cannot("create a temporary file"))?;
        std::fs::write(&extra, json!({KEY: questions}).to_string())
            .map_err(cannot("write a temporary file"))?;
        let answers = Project::resolve(file, Some(extra.path()))?.document;
        let mut answers = (0..questions.len()).map(|index| {
            let answer = answers[KEY][index].as_str().unwrap_or_default();
            answer.strip_prefix('=').map(str::to_owned)
        });
        for content in wanted {
            content.content = answers.next().flatten();
        }
        Ok(answers.flatten().collect())
    }

    pub(super) fn parse(printed: &str) -> Result<Project, String> {
        // The output is a Compose file again, so each dollar sign is doubled.
        let printed = printed.replace("$$", "$");
        let failed = || cannot::<serde_json::Error>("understand what Compose printed");
        let mut project: Project = serde_json::from_slice(printed.as_bytes()).map_err(failed())?;
        project.document = serde_json::from_slice(printed.as_bytes()).map_err(failed())?;
        let volumes = project
            .services
            .values_mut()
            .flat_map(|service| &mut service.volumes);
        for volume in volumes.filter(|volume| volume.kind == "volume") {
            let options = &project.document["volumes"]
                [volume.source.as_deref().unwrap_or_default()]["driver_opts"];
            let has = |word| {
                options["o"]
                    .as_str()
                    .is_some_and(|all| all.split(',').any(|option| option == word))
            };
            if let Some(folder) = options["device"]
                .as_str()
                .filter(|_| has("bind") || has("rbind"))
            {
                (volume.kind, volume.source) = ("bind".to_owned(), Some(folder.to_owned()));
                volume.is_backed = true;
                volume.read_only |= has("ro");
            }
        }
        Ok(project)
    }

    /// The first key of a service, or of anything that it uses, which would be dropped unnoticed.
    fn unknown_key(&self, name: &str) -> Option<String> {
        let (service, written) = (&self.services[name], &self.document["services"][name]);
        let of = |section: &str, keys: &Keys, name: &str| {
            let key = keys.first_unknown(&self.document[section][name])?;
            Some(format!("{section}.{name}.{key}"))
        };
        let sections = [
            ("volumes", keys::VOLUME),
            ("configs", keys::CONTENT),
            ("secrets", keys::CONTENT),
        ];
        let of_sources = sections.iter().find_map(|(section, keys)| {
            let mut uses = written[section].as_array()?.iter();
            uses.find_map(|used| of(section, keys, used["source"].as_str()?))
        });
        // Those that bind a folder no longer have the name of a volume.
        let mut volumes = service
            .volumes
            .iter()
            .filter_map(|volume| volume.source.as_ref());
        let foreign = volumes.find(|name| !self.document["volumes"][name]["driver_opts"].is_null());
        keys::SERVICE
            .first_unknown(written)
            .or(of_sources)
            .or(foreign.map(|name| format!("volumes.{name}.driver_opts")))
            .or_else(|| {
                service
                    .networks
                    .keys()
                    .find_map(|name| of("networks", &keys::NETWORK, name))
            })
    }

    /// The names of the services that run, beginning with the members in their order.
    ///
    /// # Errors
    /// Names a service that does not exist, or a setting that cannot be isolated.
    pub fn selection<'a>(&'a self, spec: &'a ComposeSpec) -> Result<Vec<&'a str>, String> {
        let all = || self.services.keys().map(String::as_str);
        let mut named = spec
            .members
            .iter()
            .chain(&spec.without)
            .chain(&spec.background);
        if let Some(name) = named.find(|name| !self.services.contains_key(*name)) {
            return Err(format!(
                "the Compose file has no service `{name}`; {}",
                not_one_of(name, all())
            ));
        }
        let others = self.services.iter().filter(|(name, service)| {
            !spec.members.contains(name) && !spec.without.contains(name) && service.replicas() > 0
        });
        let names = Vec::from_iter(
            spec.members
                .iter()
                .chain(others.map(|(name, _)| name))
                .map(String::as_str),
        );
        if !(1..=MAX_SERVICES).contains(&names.len()) {
            return Err(format!(
                "a project must have 1 to {MAX_SERVICES} services, but this one has {}",
                names.len()
            ));
        }
        for name in &names {
            let service = &self.services[*name];
            if let Some(setting) = self
                .unknown_key(name)
                .map(|key| format!("`{key}`"))
                .or_else(|| service.unsupported())
                .or_else(|| super::volumes::uncopyable(service))
            {
                return Err(format!(
                    "the service `{name}` uses {setting}, which a private copy cannot have; remove that, or leave the service out with `without: [{name}]`"
                ));
            }
        }
        Ok(names)
    }

    /// The image of a service. One that is built has the name that Compose gives it.
    pub(super) fn image(&self, service: &str) -> String {
        self.services[service]
            .image
            .clone()
            .unwrap_or_else(|| format!("{}-{service}", self.name))
    }

    /// The highest memory limit of these services in bytes, if each of them has one.
    pub fn memory_limit(&self, services: &[String]) -> Option<u64> {
        let mut limits = services
            .iter()
            .map(|name| self.services.get(name)?.memory_limit());
        limits.try_fold(0, |most, limit| Some(limit?.max(most)))
    }
}

fn compose() -> Result<ToolCall, String> {
    let candidates = [
        ToolCall::new(Tool::Docker).args(["compose"]),
        ToolCall::new(Tool::DockerCompose),
    ];
    let is_recent = |call: &ToolCall| {
        call.clone()
            .args(["version", "--short"])
            .run()
            .is_ok_and(|version| !version.starts_with("1."))
    };
    candidates.into_iter().find(is_recent).ok_or_else(|| {
        "a Compose file needs Compose 2 or newer; install it so that `docker compose` or `docker-compose` runs it".to_owned()
    })
}

/// The files that Compose reads for this one.
fn files_of(file: &Path) -> Vec<PathBuf> {
    Vec::from_iter([file.to_owned()].into_iter().chain(override_of(file)))
}

fn override_of(file: &Path) -> Option<PathBuf> {
    file.file_stem()
        .filter(|stem| *stem == "compose" || *stem == "docker-compose")?;
    ["override.yml", "override.yaml"]
        .into_iter()
        .map(|ending| file.with_extension(ending))
        .find(|file| file.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_be_isolated_is_refused_by_name() {
        for (service, named) in [
            (json!({"network_mode": "host"}), "`network_mode: host`"),
            (json!({"privileged": true}), "`privileged`"),
            (json!({"volumes_from": ["container:x"]}), "`volumes_from`"),
            (json!({"invented_later": 1}), "`invented_later`"),
            (
                json!({"healthcheck": {"invented": 1}}),
                "`healthcheck.invented`",
            ),
            (
                json!({"networks": {"a.b": {"ipv6_address": "::2"}}}),
                "`networks.a.b.ipv6_address`",
            ),
            (
                json!({"volumes": [{"type": "image"}]}),
                "`volumes.type: image`",
            ),
            (json!({"post_start": [{"command": "a"}]}), "`post_start`"),
            (
                json!({"volumes": [{"volume": {"subpath": "a"}}]}),
                "`volumes.volume.subpath`",
            ),
            (
                json!({"volumes": [{"type": "volume", "source": "far"}]}),
                "`volumes.far.driver_opts`",
            ),
            (
                json!({"secrets": [{"source": "kept"}]}),
                "`secrets.kept.external`",
            ),
            (
                json!({"security_opt": ["seccomp:own.json"]}),
                "`security_opt: seccomp=own.json`",
            ),
            (json!({"cap_add": ["SYS_ADMIN"]}), "`cap_add: SYS_ADMIN`"),
            (json!({"deploy": {"replicas": 3}}), "several `replicas`"),
            (
                json!({"volumes": [{"type": "bind", "source": "/dev/null", "target": "/x"}]}),
                "the machine's /dev/null",
            ),
            (
                json!({"volumes": [{"type": "bind", "source": "/", "target": "/x"}]}),
                "the machine's /",
            ),
        ] {
            let file = json!({
                "services": {"db": {"ports": [], "privileged": false}, "odd": service},
                "volumes": {"far": {"driver_opts": {"type": "nfs"}}},
                "secrets": {"kept": {"external": true}},
            });
            let (project, mut spec) = (
                Project::parse(&file.to_string()).unwrap(),
                ComposeSpec::default(),
            );
            let refusal = project.selection(&spec).unwrap_err();
            assert!(
                refusal.contains(&format!("`odd` uses {named},")),
                "{refusal}"
            );
            spec.without.push("odd".to_owned());
            assert_eq!(project.selection(&spec).unwrap(), ["db"]);
        }
    }
}
