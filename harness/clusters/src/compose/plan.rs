//! Combines each service with its image into the plan of a container.

use std::collections::BTreeMap;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use targets::ComposeSpec;

use super::Project;
use super::addresses::Addresses;
use super::images::Image;
use super::service::{Condition, Service};
use crate::agent::Uplink;
use crate::container::{Container, ContainerDir, Mount, cannot};

/// The subnets of the nodes lie below this one.
const FIRST_SUBNET: u8 = 200;

/// The node of a member.
pub(super) struct Seat {
    pub(super) address: IpAddr,
    pub(super) disk: PathBuf,
    /// The names of the variables that the experiment adds.
    pub(super) variables: Vec<String>,
}

/// A service whose launcher can be started.
pub(super) struct Planned {
    pub(super) name: String,
    pub(super) address: IpAddr,
    /// The names under which the other services know it.
    pub(super) host_names: Vec<String>,
    pub(super) dir: ContainerDir,
    pub(super) image: Arc<Image>,
    pub(super) mounts: Vec<Mount>,
    pub(super) healthcheck: Option<Vec<String>>,
    /// The services that it waits for, by their positions.
    pub(super) needs: Vec<(usize, Condition)>,
    pub(super) is_background: bool,
}

pub(super) struct Planner<'a> {
    pub(super) project: &'a Project,
    pub(super) spec: &'a ComposeSpec,
    pub(super) names: Vec<&'a str>,
    pub(super) addresses: Addresses<'a>,
    pub(super) dir: &'a Path,
}

/// Fills the empty directory `dir` with a fresh copy of the project, whose first services get these seats.
pub(super) fn write(
    spec: &ComposeSpec,
    seats: &[Seat],
    dir: &Path,
) -> Result<Vec<Planned>, String> {
    let project = Project::read(Path::new(&spec.file))?;
    let names = project.selection(spec)?;
    let dir = &dir
        .canonicalize()
        .map_err(cannot("find the directory of the copy"))?;
    // The launcher is a child of the hub's agent, which is the first process of its namespace.
    let uplink = |index: usize| Uplink {
        hub: 1,
        subnet: FIRST_SUBNET + index as u8,
    };
    let address = |index: usize| {
        seats
            .get(index)
            .map_or(uplink(index).node_address().into(), |seat| seat.address)
    };
    let addresses = Addresses::new(
        &project,
        names.iter().copied().zip((0..).map(address)).collect(),
    );
    let planner = Planner {
        project: &project,
        spec,
        names,
        addresses,
        dir,
    };
    let copies = planner.copy_bound()?;
    let plan = |(index, &name): (usize, &&str)| {
        let (service, seat) = (&project.services[name], seats.get(index));
        let image = Image::named(&project.image(name))?;
        let own = ContainerDir(dir.join(format!("service-{name}")));
        let failed = || cannot::<std::io::Error>(format!("prepare the service `{name}`"));
        fs::create_dir(&own.0).map_err(failed())?;
        let container = Container {
            mounts: planner
                .mounts(
                    name,
                    &image,
                    &copies,
                    &own.0,
                    seat.map(|seat| seat.disk.as_path()),
                )
                .map_err(failed())?,
            image: image.files.clone(),
            is_read_only: service.read_only,
            argv: planner.translate(&command(service, &image)),
            env: planner.environment(service, &image),
            inherited: seat.map(|seat| seat.variables.clone()).unwrap_or_default(),
            working_dir: Path::new("/")
                .join(service.working_dir.as_ref().unwrap_or(&image.working_dir)),
            hostname: service.hostname.as_deref().unwrap_or(name).to_owned(),
            user: service.user.as_ref().unwrap_or(&image.user).clone(),
            groups: service.group_add.clone(),
            capabilities: service.capabilities()?,
            no_new_privileges: service
                .security_options()
                .any(|(name, value)| name == "no-new-privileges" && value != "false"),
            has_seccomp: !service
                .security_options()
                .any(|option| option == ("seccomp", "unconfined")),
            shm_bytes: service.shm_bytes(),
            ulimits: service.ulimits(),
            sysctls: service.all_sysctls(),
            restarts: service.restarts(),
            uplink: seat.is_none().then(|| uplink(index)),
        };
        serde_json::to_vec(&container)
            .map_err(std::io::Error::from)
            .and_then(|json| fs::write(own.plan(), json))
            .map_err(failed())?;
        let position = |other: &String| planner.names.iter().position(|name| name == other);
        Ok(Planned {
            name: name.to_owned(),
            address: address(index),
            host_names: planner.addresses.names(name),
            dir: own,
            mounts: container.mounts,
            healthcheck: healthcheck(service, &image).map(|argv| planner.translate(&argv)),
            needs: service
                .depends_on
                .iter()
                .filter_map(|(other, needed)| Some((position(other)?, needed.condition)))
                .collect(),
            is_background: spec.background.iter().any(|other| other == name),
            image,
        })
    };
    planner.names.iter().enumerate().map(plan).collect()
}

impl Planner<'_> {
    fn translate(&self, words: &[String]) -> Vec<String> {
        words
            .iter()
            .map(|word| self.addresses.translate(word))
            .collect()
    }

    fn environment(&self, service: &Service, image: &Image) -> BTreeMap<String, String> {
        let defaults = image
            .env
            .iter()
            .flatten()
            .filter_map(|entry| entry.split_once('='));
        let mut all = BTreeMap::from_iter(defaults.map(|(name, value)| (name, Some(value))));
        all.extend(
            service
                .environment
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_deref())),
        );
        all.into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), self.addresses.translate(value?))))
            .collect()
    }
}

/// A service that sets its own entry point does not get the image's command. Docker takes an empty command for none.
fn command(service: &Service, image: &Image) -> Vec<String> {
    let entrypoint = service.entrypoint.as_ref().or(image.entrypoint.as_ref());
    let command = service
        .command
        .as_ref()
        .filter(|words| !words.is_empty())
        .or(image.cmd.as_ref().filter(|_| service.entrypoint.is_none()));
    entrypoint
        .into_iter()
        .chain(command)
        .flatten()
        .skip_while(|word| word.is_empty())
        .cloned()
        .collect()
}

fn healthcheck(service: &Service, image: &Image) -> Option<Vec<String>> {
    let of_image = image
        .healthcheck
        .as_ref()
        .and_then(|check| check.test.as_ref());
    let test = service
        .healthcheck
        .test
        .as_ref()
        .or(of_image)
        .filter(|_| !service.healthcheck.disable)?;
    match test.split_first().filter(|(_, argv)| !argv.is_empty())? {
        (form, argv) if form == "CMD" => Some(argv.to_vec()),
        // This is the image's own shell, which the file asks for.
        (form, script) if form == "CMD-SHELL" => {
            Some([&["/bin/sh".to_owned(), "-c".to_owned()], script].concat())
        }
        _ => None,
    }
}
