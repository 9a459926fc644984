use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use super::changes::Override;
use super::compile::compile;
use super::document::{MACHINES_APART, Source, SourceSpan, decode, parse};
use super::read::read;
use super::secrets::InlineSecrets;
use super::{Diagnostic, Diagnostics, Experiment, paths};

/// The size limit of an experiment file. Handwritten files are shorter, and long lists of machines belong in an
/// inventory.
pub(super) const MAX_FILE_BYTES: u64 = 1 << 20;

/// The experiment file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ExperimentError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}")]
    Unreadable {
        /// The path as the user wrote it.
        path: String,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The file has errors.
    #[error("{0}")]
    Wrong(Diagnostics),
}

/// Options for loading an experiment.
#[derive(Debug, Clone, Default)]
pub struct LoadOptions {
    /// The command-line overrides, in the order in which they apply.
    pub changes: Vec<Override>,
    /// The purpose for which the experiment is loaded.
    pub purpose: LoadPurpose,
}

/// The purpose for which an experiment is loaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LoadPurpose {
    /// The experiment is only displayed. No machine is contacted, so example hosts are allowed.
    #[default]
    Show,
    /// The experiment's machines will be used, so example hosts are rejected.
    Use,
}

/// Reads and checks an experiment file in order to use its machines.
///
/// # Errors
/// See [`ExperimentError`]. All errors of the file are reported at once. A file with the machines of an example is refused.
pub fn load(path: &Path) -> Result<Experiment, ExperimentError> {
    let (changes, purpose) = (Vec::new(), LoadPurpose::Use);
    load_as(path, &LoadOptions { changes, purpose })
}

/// Reads and checks an experiment file.
///
/// # Errors
/// See [`ExperimentError`]. All errors of the file are reported at once.
pub fn load_as(path: &Path, request: &LoadOptions) -> Result<Experiment, ExperimentError> {
    let name = path.display().to_string();
    match read_up_to(path, MAX_FILE_BYTES) {
        Ok(bytes) => from_bytes_as(&name, bytes, request),
        Err(source) => Err(ExperimentError::Unreadable { path: name, source }),
    }
}

/// The `cluster` of a file, with absolute paths. A file without that field is treated as an Ansible inventory.
///
/// # Errors
/// See [`ExperimentError`].
pub fn cluster_of(path: &Path) -> Result<serde_json::Value, ExperimentError> {
    let name = path.display().to_string();
    let opened =
        std::path::absolute(path).and_then(|path| Ok((read_up_to(&path, MAX_FILE_BYTES)?, path)));
    let (bytes, path) = opened.map_err(|source| ExperimentError::Unreadable {
        path: name.clone(),
        source,
    })?;
    let source = Source::new(name, decode(bytes).unwrap_or_default());
    let (mut root, problems) = parse(&source);
    if let Some(root) = &mut root {
        paths::settle(root, path.parent().unwrap_or(&path), paths::Nodes::Local);
    }
    match root
        .as_ref()
        .and_then(|root| root.get("cluster"))
        .filter(|group| group.get("children").or(group.get("hosts")).is_none())
    {
        None => Ok(serde_json::json!({"inventory": path.to_string_lossy()})),
        Some(_) if !problems.is_empty() => Err(problems),
        Some(cluster) => read(cluster),
    }
    .map_err(|problems| ExperimentError::Wrong(Diagnostics::of_all(source, problems)))
}

/// Whether a file is a Compose file. Those may use YAML that an experiment may not, so only the names of its top-level keys are read.
pub fn is_compose_file(path: &Path) -> bool {
    let bytes = path
        .is_file()
        .then(|| read_up_to(path, MAX_FILE_BYTES).ok())
        .flatten();
    let text = decode(bytes.unwrap_or_default()).unwrap_or_else(|(readable, _)| readable);
    let keys = Vec::from_iter(
        text.lines()
            .filter_map(|line| Some(line.split_once(':')?.0.trim_end().trim_matches(['"', '\'']))),
    );
    let has = |names: [&str; 2]| names.iter().any(|name| keys.contains(name));
    has(["services", "include"]) && !has(["targets", "target"])
}

/// Reads up to `most + 1` bytes of a file, so that the caller can detect a file that is too large.
pub(super) fn read_up_to(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(most + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Like [`from_bytes_as`], with the default options, which load the experiment only for display.
///
/// # Errors
/// [`ExperimentError::Wrong`], never [`ExperimentError::Unreadable`].
pub fn from_bytes(name: &str, bytes: Vec<u8>) -> Result<Experiment, ExperimentError> {
    from_bytes_as(name, bytes, &LoadOptions::default())
}

/// Like [`load_as`], but takes the content of a file that is shown as `name`.
///
/// # Errors
/// [`ExperimentError::Wrong`], never [`ExperimentError::Unreadable`].
pub fn from_bytes_as(
    name: &str,
    bytes: Vec<u8>,
    request: &LoadOptions,
) -> Result<Experiment, ExperimentError> {
    if bytes.len() as u64 > MAX_FILE_BYTES {
        let problem = "larger than 1 MiB, which is the limit for an experiment file";
        let problem = Diagnostic::new(SourceSpan::default(), problem).help(MACHINES_APART);
        return Err(wrong(Source::new(name, ""), problem));
    }
    match decode(bytes) {
        Ok(text) => compile(Source::new(name, text), request, InlineSecrets::Extract)
            .map_err(ExperimentError::Wrong),
        Err((text, problem)) => Err(wrong(Source::new(name, text), problem)),
    }
}

/// Like [`from_bytes`], but takes a text that depbench wrote. Any secrets in it stay where they are.
///
/// # Errors
/// [`ExperimentError::Wrong`], never [`ExperimentError::Unreadable`].
pub fn from_text(name: &str, text: String) -> Result<Experiment, ExperimentError> {
    compile(
        Source::new(name, text),
        &LoadOptions::default(),
        InlineSecrets::Keep,
    )
    .map_err(ExperimentError::Wrong)
}

/// Like [`from_text`], but for resuming the run that stored the text. This reads its secrets again.
///
/// # Errors
/// [`ExperimentError::Wrong`], never [`ExperimentError::Unreadable`].
pub fn resume(name: &str, text: String) -> Result<Experiment, ExperimentError> {
    let request = LoadOptions {
        purpose: LoadPurpose::Use,
        ..LoadOptions::default()
    };
    compile(Source::new(name, text), &request, InlineSecrets::Keep).map_err(ExperimentError::Wrong)
}

/// Reads a YAML file other than an experiment, with the same limit, encodings and messages.
///
/// # Errors
/// See [`ExperimentError`].
pub fn load_document<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, ExperimentError> {
    let name = path.display().to_string();
    let source = match read_up_to(path, MAX_FILE_BYTES) {
        Ok(bytes) if bytes.len() as u64 <= MAX_FILE_BYTES => return read_document(&name, bytes),
        Ok(_) => io::Error::other("it is larger than the limit of 1 MiB"),
        Err(error) => error,
    };
    Err(ExperimentError::Unreadable { path: name, source })
}

/// Like [`load_document`], but takes the content of a file that is shown as `name`.
///
/// # Errors
/// [`ExperimentError::Wrong`], never [`ExperimentError::Unreadable`].
pub fn read_document<T: serde::de::DeserializeOwned>(
    name: &str,
    bytes: Vec<u8>,
) -> Result<T, ExperimentError> {
    let text = decode(bytes).map_err(|(text, problem)| wrong(Source::new(name, text), problem))?;
    let source = Source::new(name, text);
    let result = match parse(&source) {
        (_, problems) if !problems.is_empty() => Err(problems),
        (Some(root), _) => read(&root),
        (None, _) => Err(vec![Diagnostic::new(
            SourceSpan::default(),
            "the file is empty",
        )]),
    };
    result.map_err(|problems| ExperimentError::Wrong(Diagnostics::of_all(source, problems)))
}

fn wrong(source: Source, problem: Diagnostic) -> ExperimentError {
    ExperimentError::Wrong(Diagnostics::of_all(source, vec![problem]))
}
