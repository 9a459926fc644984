//! Sends the user's files to a node, and translates their paths for it.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::Node;
use crate::agent::uploads::{incoming_file, mirror_dir};
use crate::agent::wire::{AgentRequest, AgentResponse, Checksum, MAX_PAYLOAD, UploadEntry};
use crate::cluster::user_files::Manifest;
use crate::cluster::{CONTROLLER_ROOT, NodeError, SetupStep};

/// Requests overlap, so that the distance to a machine does not limit the rate.
const MAX_FILES_IN_FLIGHT: usize = 8;
const MAX_CHUNKS_IN_FLIGHT: usize = 32;

/// A request may queue behind all others on a slow network. A broken connection is noticed much earlier, by the lease.
const TIMEOUT: Duration = Duration::from_secs(15 * 60);

impl Node {
    /// Replaces each path of the controller in `text` by the path at which this node has that file.
    pub fn with_own_paths(&self, text: &str) -> String {
        match self.agent_pid() {
            Some(_) => text.replace(CONTROLLER_ROOT, ""),
            None => text.replace(
                CONTROLLER_ROOT,
                &mirror_dir(&self.identity.dir).to_string_lossy(),
            ),
        }
    }

    /// Applies [`Node::with_own_paths`] to the content of a file or a pipe, if it is text.
    pub(super) fn content_with_own_paths(&self, content: Vec<u8>) -> Vec<u8> {
        match String::from_utf8(content) {
            Ok(text) => self.with_own_paths(&text).into_bytes(),
            Err(binary) => binary.into_bytes(),
        }
    }

    /// Gives the node a copy of everything in `manifest`.
    pub(in crate::cluster) async fn upload(
        &self,
        manifest: &Manifest,
        progress: &dyn Fn(SetupStep),
    ) -> Result<(), NodeError> {
        if manifest.is_empty() {
            return Ok(());
        }
        // The paths are also replaced inside JSON, in which these characters would have to be escaped.
        let needs_escape = |c: char| c.is_control() || matches!(c, '"' | '\\');
        if self.identity.dir.to_string_lossy().contains(needs_escape) {
            let reason = "files cannot be uploaded to a state directory with a double quote, a backslash or a control character in its path: set another `login.state_dir`";
            return Err(self.refused(reason.to_owned()));
        }
        self.send_all(manifest, progress).await?;
        match self.install(manifest).await?.keys().next() {
            None => Ok(()),
            Some(path) => Err(self.refused(format!(
                "{} has changed since its checksum was taken: try again when nothing writes to it",
                path.display()
            ))),
        }
    }

    /// Returns the entries whose content has arrived with another checksum.
    async fn install(&self, manifest: &Manifest) -> Result<Manifest, NodeError> {
        let answers = stream::iter(manifest).map(async |(path, &entry)| {
            let request = AgentRequest::Install {
                path: path.clone(),
                entry,
            };
            match self.ask(request, TIMEOUT).await? {
                AgentResponse::Installed(is_installed) => {
                    Ok((!is_installed).then(|| (path.clone(), entry)))
                }
                other => Err(self.unexpected_response(&other)),
            }
        });
        let changed: Vec<_> = answers
            .buffer_unordered(MAX_FILES_IN_FLIGHT)
            .try_collect()
            .await?;
        Ok(changed.into_iter().flatten().collect())
    }

    async fn send_all(
        &self,
        files: &Manifest,
        progress: &dyn Fn(SetupStep),
    ) -> Result<(), NodeError> {
        let contents = BTreeMap::from_iter(files.iter().filter_map(|(path, entry)| match *entry {
            UploadEntry::File {
                checksum, bytes, ..
            } => Some((checksum, (path, bytes))),
            UploadEntry::Directory => None,
        }));
        if contents.is_empty() {
            return Ok(());
        }
        let total: u64 = contents.values().map(|(_, bytes)| bytes).sum();
        progress(SetupStep::SendingFiles {
            node: self.name().clone(),
            files: contents.values().map(|(path, _)| (*path).clone()).collect(),
            total,
        });
        let done = Cell::new(0);
        let percent = |bytes: u64| bytes * 100 / total.max(1);
        let on_sent = |bytes: u64| {
            let before = done.replace(done.get() + bytes);
            if percent(done.get()) > percent(before) {
                progress(SetupStep::FilesProgress {
                    node: self.name().clone(),
                    percent: percent(done.get()),
                    total,
                });
            }
        };
        stream::iter(contents)
            .map(|(checksum, (path, bytes))| self.send(path, checksum, bytes, &on_sent))
            .buffer_unordered(MAX_FILES_IN_FLIGHT)
            .try_collect()
            .await
    }

    async fn send(
        &self,
        path: &Path,
        checksum: Checksum,
        bytes: u64,
        on_sent: &dyn Fn(u64),
    ) -> Result<(), NodeError> {
        let unreadable = |error| {
            self.refused(format!(
                "cannot read {} on the controller: {error}",
                path.display()
            ))
        };
        let file = File::open(path).map_err(unreadable)?;
        let send_chunk = async |offset: u64| {
            let length = (bytes - offset).min(MAX_PAYLOAD as u64);
            let mut chunk = vec![0; length as usize];
            file.read_exact_at(&mut chunk, offset).map_err(unreadable)?;
            let request = AgentRequest::PutFile {
                path: incoming_file(&self.identity.dir, checksum),
                offset,
                mode: 0o600,
            };
            self.link.ask(request, chunk, TIMEOUT, None).await?;
            on_sent(length);
            Ok::<_, NodeError>(())
        };
        // The first chunk creates the file, so no other may overtake it.
        send_chunk(0).await?;
        stream::iter((0..bytes).step_by(MAX_PAYLOAD).skip(1))
            .map(&send_chunk)
            .buffer_unordered(MAX_CHUNKS_IN_FLIGHT)
            .try_collect()
            .await
    }
}
