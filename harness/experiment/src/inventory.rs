//! `cluster: {inventory: FILE}`: the machines of an Ansible inventory.
//!
//! They become the nodes of `cluster: {ssh: …}` when the experiment file is loaded, so that later stages and the results
//! only deal with nodes.
//!
//! An inventory is read as a person writes it in YAML, or as `ansible-inventory --list` prints it. Ansible itself is never
//! started: some inventories are programs, others ask a cloud, and the same file gives the same cluster wherever it is read.
//!
//! - [`groups`]: which hosts there are, in which groups, with which variables;
//! - [`host_names`]: which hosts a name stands for;
//! - [`template`]: variables that are made of others;
//! - [`machine`]: what the variables of a host mean for its node;
//! - [`cluster`]: all nodes, and what they have in common;
//! - [`variable_files`]: variables in files beside the inventory, which are not read.

mod cluster;
mod groups;
mod host_names;
mod machine;
mod template;
mod variable_files;

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use clusters::spec::SshSpec;
use vocab::problem::{FieldPath, Problems, Validate};

use super::compile::locate;
use super::document::{
    MapEntry, SMALLER_INVENTORY, Source, SourceSpan, YamlNode, YamlValue, decode, parse_inventory,
};
use super::load::{LoadPurpose, read_up_to};
use super::read::read;
use super::{Diagnostic, Diagnostics};

/// The hint for an inventory that only Ansible can read.
const CONVERT: &str =
    "`ansible-inventory -i FILE --list` prints any inventory as one file that can be read";

/// The size limit of an inventory file, which is enough for a cloud's listing of thousands of machines.
const MAX_INVENTORY_MIB: u64 = 32;

/// Replaces the inventory that `root` names, if any, by its machines. Errors in `root` are added to `problems`.
///
/// # Errors
/// Returns the errors in the inventory.
pub(super) fn expand(
    root: &mut YamlNode,
    purpose: LoadPurpose,
    problems: &mut Vec<Diagnostic>,
) -> Result<(), Diagnostics> {
    let cluster = root.get_mut("cluster");
    let Some(inventory) = cluster.and_then(|cluster| cluster.entry_mut("inventory")) else {
        return Ok(());
    };
    let opened = named(inventory).and_then(|file| Ok((file.span, open(file)?)));
    let (span, (path, bytes)) = match opened {
        Ok(opened) => opened,
        Err(problem) => {
            inventory.node.value = YamlValue::Pruned;
            problems.push(problem);
            return Ok(());
        }
    };
    let source = |text: String| Source::new(shown(&path), text);
    let text = decode(bytes);
    let text = text.map_err(|(text, problem)| Diagnostics::of_all(source(text), vec![problem]))?;
    let source = source(text);
    let folder = path.parent().unwrap_or(Path::new(""));
    let ssh = machines(&source, folder, purpose);
    let ssh = ssh.map_err(|problems| Diagnostics::of_all(source, problems))?;
    let ssh = ssh.moved(&|_| span);
    // Settings next to `file` take precedence over the inventory.
    let settings = inventory.node.entries().iter();
    let settings = settings.filter(|setting| setting.key.text != "file");
    let others = ssh.entries().iter();
    let others = others.filter(|field| inventory.node.get(&field.key.text).is_none());
    inventory.node = YamlNode::map(span, others.chain(settings).cloned().collect());
    inventory.key.text = "ssh".to_owned();
    Ok(())
}

/// The path of an inventory, as the experiment file names it.
fn named(inventory: &MapEntry) -> Result<&YamlNode, Diagnostic> {
    let file = match &inventory.node.value {
        YamlValue::Map(_) => inventory.node.get("file"),
        _ => Some(&inventory.node),
    };
    let is_path =
        |file: &&YamlNode| !file.is_null() && file.text().is_some_and(|text| !text.is_empty());
    file.filter(is_path).ok_or_else(|| {
        let span = match inventory.node.span {
            nothing if nothing.start == nothing.end => inventory.key.span,
            span => span,
        };
        Diagnostic::new(span, "no inventory is given, expected the path of a file")
            .help("write `inventory: inventory.yml`, or `inventory: {file: inventory.yml, …}`")
    })
}

/// The path and the content of an inventory.
fn open(file: &YamlNode) -> Result<(PathBuf, Vec<u8>), Diagnostic> {
    let path = PathBuf::from(file.text().unwrap_or_default());
    let unreadable = |reason: &dyn fmt::Display| {
        let problem = format!("cannot read the inventory {}: {reason}", shown(&path));
        Diagnostic::new(file.span, problem)
    };
    // Opening a pipe would wait for a writer.
    let found = fs::metadata(&path).map_err(|error| unreadable(&error))?;
    if !found.is_file() {
        return Err(unreadable(&"not a regular file, expected an inventory").help(CONVERT));
    }
    let bytes = read_up_to(&path, MAX_INVENTORY_MIB << 20).map_err(|error| unreadable(&error))?;
    if bytes.len() as u64 > MAX_INVENTORY_MIB << 20 {
        let reason = format!("it is larger than {MAX_INVENTORY_MIB} MiB");
        return Err(unreadable(&reason).help(SMALLER_INVENTORY));
    }
    Ok((path, bytes))
}

/// Formats a path for messages, relative to the working directory if it is inside it.
fn shown(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let path = path.strip_prefix(here).unwrap_or(path);
    path.display().to_string()
}

/// Builds the `ssh` cluster for an inventory in `folder`. Its spans point into the inventory.
fn machines(
    source: &Source,
    folder: &Path,
    purpose: LoadPurpose,
) -> Result<YamlNode, Vec<Diagnostic>> {
    let (root, mut problems) = parse_inventory(source);
    let Some(root) = root else {
        if problems.is_empty() {
            let problem = "the file is empty, expected the groups `servers` and `clients`";
            problems.push(Diagnostic::new(SourceSpan::default(), problem));
        }
        for problem in problems.iter_mut().filter(|problem| problem.help.is_none()) {
            problem.help = Some(format!("is it in INI format? {CONVERT}"));
        }
        return Err(problems);
    };
    let ssh = YamlNode::map(root.span, cluster::fields(&root, folder, &mut problems));
    if problems.is_empty() {
        match read::<SshSpec>(&ssh) {
            Err(found) => problems = found,
            Ok(spec) => {
                let (at, mut found) = (FieldPath::root(), Problems::default());
                spec.validate(&at, &mut found);
                if purpose == LoadPurpose::Use {
                    spec.refuse_examples(&at, &mut found);
                }
                let found = found.into_vec().into_iter();
                problems = found.map(|problem| locate(&ssh, problem)).collect();
            }
        }
    }
    if problems.is_empty() {
        Ok(ssh)
    } else {
        Err(problems)
    }
}
