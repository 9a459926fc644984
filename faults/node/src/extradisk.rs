//! A disk of the machine that is formatted for a run and mounted until its end. A device that may hold data is refused.

use std::fs::{self, File};
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use crate::error::SystemError;
use crate::mount;
use crate::tool::{Tool, ToolCall, ToolError};

/// The label of file systems that depbench made, and may overwrite.
const LABEL: &str = "depbench";

/// A device that may be formatted. While this value exists, no other process can mount it.
#[derive(Debug)]
pub struct SpareDevice {
    path: PathBuf,
    _claim: File,
}

/// A mounted disk. Dropping it leaves it mounted until the mount namespace ends. To unmount it earlier, call
/// [`ExtraDisk::unmount`].
#[derive(Debug)]
pub struct ExtraDisk {
    mount_point: PathBuf,
}

impl SpareDevice {
    /// Checks whether a device may be formatted; changes nothing.
    ///
    /// # Errors
    /// Fails if the path is not a block device, is in use (mounted, as swap, or by another device), holds a partition
    /// table or a file system that depbench did not create, or cannot be inspected.
    pub fn look(path: &Path) -> Result<SpareDevice, ExtraDiskError> {
        let refused = |reason: String| ExtraDiskError::Refused {
            device: path.to_owned(),
            reason,
        };
        let kind = fs::metadata(path).map_err(|error| refused(error.to_string()))?;
        if !kind.file_type().is_block_device() {
            return Err(refused("it is not a block device".to_owned()));
        }
        let claim = File::options()
            .read(true)
            .custom_flags(libc::O_EXCL)
            .open(path);
        let claim = claim.map_err(|error| match error.raw_os_error() {
            Some(libc::EBUSY) => refused(
                "it is in use: mounted, swap, or part of another device (see `lsblk`)".to_owned(),
            ),
            _ => refused(error.to_string()),
        })?;
        let found = signatures(path)?;
        if !found.is_empty() && !is_ours(&found) {
            return Err(refused(format!(
                "it holds {}; if nobody needs that any more, remove it by hand: wipefs --all {}",
                found.join(", "),
                path.display()
            )));
        }
        Ok(SpareDevice {
            path: path.to_owned(),
            _claim: claim,
        })
    }

    /// Formats and mounts the device, which destroys its contents.
    ///
    /// Call this in the node's private mount namespace. Otherwise the mount outlives the caller.
    ///
    /// # Errors
    /// Fails if `mkfs.ext4` is missing or fails, or the kernel refuses the mount.
    pub fn format(self, mount_point: &Path) -> Result<ExtraDisk, ExtraDiskError> {
        let SpareDevice { path, _claim } = self;
        // `mkfs.ext4` needs exclusive access itself.
        drop(_claim);
        ToolCall::new(Tool::MkfsExt4)
            .args(["-q", "-F", "-m", "0", "-L", LABEL])
            .args(["-E", "lazy_itable_init=0,lazy_journal_init=0"])
            .args([path.to_string_lossy()])
            .run()?;
        mount::mount_ext4(&path, mount_point)?;
        Ok(ExtraDisk {
            mount_point: mount_point.to_owned(),
        })
    }
}

impl ExtraDisk {
    /// Unmounts the disk. The file system stays on the device.
    ///
    /// # Errors
    /// `EBUSY` while a file on it is open.
    pub fn unmount(self) -> Result<(), ExtraDiskError> {
        Ok(mount::unmount(&self.mount_point)?)
    }
}

/// Returns the signatures that `blkid` finds on a device, such as `PTTYPE=gpt`, `TYPE=ext4` and `LABEL=data`.
fn signatures(path: &Path) -> Result<Vec<String>, ExtraDiskError> {
    let call = ToolCall::new(Tool::Blkid)
        .args(["--probe", "--output", "export"])
        .args([path.to_string_lossy()]);
    match call.run() {
        Ok(lines) => Ok(signatures_in(&lines)),
        Err(ToolError::Failed { status, said, .. })
            if status.code() == Some(2) && said.is_empty() =>
        {
            // `blkid` found no signature.
            Ok(Vec::new())
        }
        Err(ToolError::Failed { status, .. }) if status.code() == Some(8) => {
            Ok(vec!["signatures of several kinds".to_owned()])
        }
        Err(error) => Err(error.into()),
    }
}

/// Selects the lines that name a type or a label.
fn signatures_in(lines: &str) -> Vec<String> {
    let kinds = ["TYPE=", "PTTYPE=", "LABEL=", "USAGE="];
    let named = |line: &&str| kinds.iter().any(|kind| line.starts_with(kind));
    let found: Vec<String> = lines.lines().filter(named).map(str::to_owned).collect();
    if found.is_empty() {
        vec!["data that `blkid` recognizes".to_owned()]
    } else {
        found
    }
}

fn is_ours(found: &[String]) -> bool {
    let has = |text: &str| found.iter().any(|line| line == text);
    has("TYPE=ext4")
        && has(&format!("LABEL={LABEL}"))
        && !found.iter().any(|line| line.starts_with("PTTYPE="))
}

/// A device could not be formatted, mounted or unmounted.
#[derive(Debug, thiserror::Error)]
pub enum ExtraDiskError {
    /// The device may hold data, or is in use.
    #[error("{} is not formatted: {reason}", device.display())]
    Refused {
        /// The device path that the user specified.
        device: PathBuf,
        /// Why it is refused, and what to do about it.
        reason: String,
    },
    /// `blkid` or `mkfs.ext4` is missing or has failed.
    #[error(transparent)]
    Tool(#[from] ToolError),
    /// A system call failed.
    #[error(transparent)]
    System(#[from] SystemError),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognises_only_our_own_file_systems() {
        let ours = signatures_in(
            "DEVNAME=/dev/vdb\nLABEL=depbench\nUUID=1\nTYPE=ext4\nUSAGE=filesystem\n",
        );
        assert!(is_ours(&ours), "{ours:?}");
        for foreign in [
            "TYPE=ext4\n",
            "LABEL=data\nTYPE=ext4\n",
            "LABEL=depbench\nTYPE=xfs\n",
            "LABEL=depbench\nTYPE=ext4\nPTTYPE=gpt\n",
            "PTTYPE=dos\n",
            "DEVNAME=/dev/vdb\n",
        ] {
            let found = signatures_in(foreign);
            assert!(!found.is_empty() && !is_ours(&found), "{foreign}");
        }
    }

    #[test]
    fn rejects_a_path_that_is_not_a_block_device() {
        for path in ["/dev/null", "/nowhere/at/all", "/etc/hostname"] {
            let error = SpareDevice::look(Path::new(path)).unwrap_err().to_string();
            assert!(
                error.starts_with(&format!("{path} is not formatted")),
                "{error}"
            );
        }
    }
}
