//! Unpacks each image once for all clusters of this process.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};

use node::journal::{Journal, NodeRef, Undo};
use node::tool::{Tool, ToolCall};
use serde::Deserialize;
use serde_json::Value;

use super::service::Healthcheck;
use crate::container::cannot;
use crate::{StateDir, run_of};

type Failure = Box<dyn std::error::Error>;

static STORE: Mutex<Option<Store>> = Mutex::new(None);

/// The defaults of an image, and its files.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct Image {
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) cmd: Option<Vec<String>>,
    pub(super) env: Option<Vec<String>>,
    pub(super) user: String,
    pub(super) working_dir: String,
    pub(super) volumes: Option<BTreeMap<PathBuf, Value>>,
    pub(super) healthcheck: Option<Healthcheck>,
    #[serde(skip)]
    pub(super) id: String,
    #[serde(skip)]
    pub(super) files: PathBuf,
}

struct Store {
    journal: Journal,
    /// The name of the directory, and the label of the containers from which the files are read.
    tag: String,
    dir: PathBuf,
    images: BTreeMap<String, Arc<Image>>,
}

impl Image {
    /// Returns an image that the engine has. Nothing is pulled or built.
    pub(super) fn named(name: &str) -> Result<Arc<Image>, String> {
        let mut store = STORE.lock().unwrap_or_else(PoisonError::into_inner);
        let store = match &mut *store {
            Some(store) => store,
            empty => empty.insert(Store::create().map_err(cannot("make a directory for images"))?),
        };
        if !store.images.contains_key(name) {
            let image = store
                .fetch(name)
                .map_err(cannot(format!("read the image `{name}`")))?;
            store.images.insert(name.to_owned(), Arc::new(image));
        }
        Ok(Arc::clone(&store.images[name]))
    }
}

/// Removes the unpacked images. What is left, also by a process that was killed, is removed by the next heal.
pub fn remove_images() {
    if let Some(store) = STORE.lock().unwrap_or_else(PoisonError::into_inner).take() {
        let _left = store.journal.heal_own().and_then(|_| store.journal.close());
    }
}

fn docker<const N: usize>(arguments: [&str; N]) -> ToolCall {
    ToolCall::new(Tool::Docker).args(arguments)
}

impl Store {
    fn create() -> Result<Store, Failure> {
        let (state, run) = (StateDir::of_this_user(), run_of("compose"));
        let tag = format!("{}{run}-images", node::tag::PREFIX);
        let journal = Journal::open(
            &state.journal(),
            &NodeRef {
                run,
                node: "images".parse()?,
            },
        )?;
        let dir = std::path::absolute(state.nodes().join(&tag))?;
        let _stands = journal.record(Undo::RemoveDir { path: dir.clone() })?;
        // Images hold setuid programs, which other users must not reach.
        DirBuilder::new().recursive(true).mode(0o700).create(&dir)?;
        Ok(Store {
            journal,
            tag,
            dir,
            images: BTreeMap::new(),
        })
    }

    fn fetch(&self, name: &str) -> Result<Image, Failure> {
        let described = match docker(["image", "inspect", "--", name]).run() {
            Err(error) if error.stderr().to_lowercase().contains("no such image") => {
                return Err("Docker does not have it; run `docker compose pull` or `docker compose build` first".into());
            }
            described => described?,
        };
        let [mut described]: [Value; 1] = serde_json::from_slice(described.as_bytes())?;
        let mut image =
            Option::<Image>::deserialize(described["Config"].take())?.unwrap_or_default();
        image.id = String::deserialize(&described["Id"])?;
        image.files = self
            .dir
            .join(image.id.replace(|c: char| !c.is_ascii_alphanumeric(), "-"));
        if !self.images.values().any(|known| known.id == image.id) {
            let created = self.journal.record(Undo::RemoveContainers {
                label: self.tag.clone(),
            })?;
            let unpacked = self.unpack(&image.id, &image.files);
            created.undo()?;
            unpacked?;
        }
        Ok(image)
    }

    /// Only a container has the image's layers merged, whichever way the engine stores them. This one never runs.
    fn unpack(&self, id: &str, dir: &Path) -> Result<(), Failure> {
        fs::create_dir_all(dir)?;
        let container = docker([
            "create",
            "--label",
            &self.tag,
            "--network",
            "none",
            id,
            "never-started",
        ])
        .run()?;
        let tar = ToolCall::new(Tool::Tar).args([
            "--extract",
            "--file=-",
            "--numeric-owner",
            "--xattrs",
            "--xattrs-include=security.capability",
        ]);
        let mut extract = tar.command()?;
        let mut export = docker(["export", container.trim()])
            .command()?
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        extract
            .current_dir(dir)
            .stdin(export.stdout.take().expect("it is piped"));
        let extracted = tar.finish(extract);
        let exported = export.wait_with_output()?;
        extracted?;
        if !exported.status.success() {
            return Err(format!(
                "`docker export` failed ({}): {}",
                exported.status,
                String::from_utf8_lossy(&exported.stderr).trim()
            )
            .into());
        }
        Ok(())
    }
}
