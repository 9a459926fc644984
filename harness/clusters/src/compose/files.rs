//! The single files that the engine would add to a container: those for name resolution, the secrets and the configs.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;

use super::plan::Planner;
use super::service::{Grant, file_mode};
use crate::container::{Mount, Seed, Source};

fn write(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    fs::write(path, text)?;
    fs::set_permissions(path, Permissions::from_mode(mode))
}

impl Planner<'_> {
    /// Writes the files of a service to `own`, and returns their mounts.
    pub(super) fn files(&self, name: &str, own: &Path) -> io::Result<Vec<Mount>> {
        let service = &self.project.services[name];
        let mut mounts = Vec::new();
        let mut add = |target: &Path, is_read_only| {
            let path = own.join(format!("file-{}", mounts.len()));
            mounts.push(Mount {
                is_read_only,
                ..Mount::new(target, Source::Path(path.clone(), Seed::Nothing))
            });
            path
        };
        for (target, text) in [
            ("/etc/hosts", self.addresses.hosts(name)),
            (
                "/etc/hostname",
                format!("{}\n", service.hostname.as_deref().unwrap_or(name)),
            ),
            // Nothing answers there, so a lookup of another name fails at once.
            ("/etc/resolv.conf", "nameserver 127.0.0.11\n".to_owned()),
        ] {
            write(&add(target.as_ref(), service.read_only), &text, 0o644)?;
        }
        for (grants, contents, folder) in [
            (&service.secrets, &self.project.secrets, "/run/secrets"),
            (&service.configs, &self.project.configs, "/"),
        ] {
            for grant in grants {
                let target = Path::new(folder).join(grant.target.as_ref().unwrap_or(&grant.source));
                let content = contents.get(&grant.source);
                // Compose binds a file as it is, whatever mode and owner the service asks for.
                if let Some(file) =
                    content.and_then(|content| content.file.as_ref()?.canonicalize().ok())
                {
                    self.copy(&file, &add(&target, true), &target)?;
                } else if let Some(text) = content.and_then(|content| content.content.as_ref()) {
                    grant.write(&add(&target, false), &self.addresses.translate(text))?;
                } else {
                    let name = &grant.source;
                    return Err(io::Error::other(
                        match content.and_then(|content| content.environment.as_ref()) {
                            Some(variable) => {
                                format!("`{name}` needs the variable {variable}, which is not set")
                            }
                            None => format!("the file of `{name}` does not exist"),
                        },
                    ));
                }
            }
        }
        Ok(mounts)
    }
}

impl Grant {
    fn write(&self, path: &Path, text: &str) -> io::Result<()> {
        let [uid, gid] = [&self.uid, &self.gid].map(|id| {
            let number = id.as_deref().map(str::parse).transpose();
            number.map_err(|_| {
                io::Error::other(format!(
                    "the `uid` and `gid` of `{}` must be numbers",
                    self.source
                ))
            })
        });
        write(path, text, file_mode(&self.mode).unwrap_or(0o444))?;
        chown(path, uid?, gid?)
    }
}
