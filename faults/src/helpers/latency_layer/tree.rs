//! The files below the layer, and the handles that the kernel has on them.

use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::ops::Deref;
use std::os::fd::{AsFd, AsRawFd};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fuser::{FileAttr, FileHandle, FileType, INodeNo};
use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, RenameFlags, open, openat, renameat2};
use nix::sys::stat::{FileStat, Mode, SFlag, fstat, fstatat};
use nix::unistd::{UnlinkatFlags, unlinkat};

use super::inodes::{Inodes, Name};
use super::lock;
use super::writers::Writers;

pub(super) struct Tree {
    nodes: Mutex<Inodes>,
    handles: Mutex<HashMap<u64, Arc<OpenHandle>>>,
    next_handle: AtomicU64,
    root: PathBuf,
}

pub(super) type Listing = Vec<(u64, FileType, OsString)>;

/// An open file or directory.
pub(super) enum OpenHandle {
    File(Arc<File>),
    /// A snapshot of the directory, taken when it was last read from the start.
    Dir(Mutex<Listing>),
}

/// A path that reaches a file regardless of renames and of mounts above it, for as long as this value lives.
pub(super) struct StablePath {
    path: PathBuf,
    _descriptor: Arc<File>,
}

impl Deref for StablePath {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}

const PATH_FLAGS: OFlag = OFlag::O_PATH
    .union(OFlag::O_NOFOLLOW)
    .union(OFlag::O_CLOEXEC);

/// An attempt to open a file by its name fails if a whole rename happens during it.
const MAX_OPEN_ATTEMPTS: usize = 100;

impl Tree {
    /// Opens the root, before anything is mounted on it.
    pub(super) fn of(dir: &Path) -> io::Result<Tree> {
        let root = open(dir, PATH_FLAGS | OFlag::O_DIRECTORY, Mode::empty())?;
        Ok(Tree {
            root: std::fs::read_link(path_of(&root))?,
            nodes: Mutex::new(Inodes::with_root(root.into())),
            handles: Mutex::default(),
            next_handle: AtomicU64::new(1),
        })
    }

    /// Returns an `O_PATH` descriptor, which can only be used to read metadata or to resolve names.
    pub(super) fn node(&self, inode: INodeNo) -> io::Result<Arc<File>> {
        for _ in 0..MAX_OPEN_ATTEMPTS {
            let (parent, name) = {
                let mut nodes = lock(&self.nodes);
                let known = nodes.get(inode)?;
                if let Some(descriptor) = known.descriptor.upgrade() {
                    return Ok(descriptor);
                }
                known.names.last().cloned().ok_or(Errno::ESTALE)?
            };
            let opened = match openat(
                self.node(parent)?,
                name.as_os_str(),
                PATH_FLAGS,
                Mode::empty(),
            ) {
                Ok(opened) if fstat(&opened)?.st_ino == inode.0 => Arc::new(File::from(opened)),
                Ok(_) | Err(Errno::ENOENT) => continue,
                Err(errno) => return Err(errno.into()),
            };
            let mut nodes = lock(&self.nodes);
            let shared = &mut nodes.get(inode)?.descriptor;
            let descriptor = shared.upgrade().unwrap_or(opened);
            *shared = Arc::downgrade(&descriptor);
            return Ok(descriptor);
        }
        Err(Errno::ESTALE.into())
    }

    pub(super) fn path(&self, inode: INodeNo) -> io::Result<StablePath> {
        let descriptor = self.node(inode)?;
        Ok(StablePath {
            path: path_of(&descriptor),
            _descriptor: descriptor,
        })
    }

    /// Opens a file with only the access mode of `flags`. The kernel itself turns `O_APPEND` into offsets and `O_DSYNC` into
    /// syncs. `O_DIRECT` would need aligned buffers, so such writes reach the disk when they are synced.
    pub(super) fn open(&self, inode: INodeNo, flags: i32) -> io::Result<Arc<File>> {
        let access = flags & (libc::O_WRONLY | libc::O_RDWR);
        if let Some(file) = lock(&self.nodes).get(inode)?.opened[access as usize].upgrade() {
            return Ok(file);
        }
        let flags = OFlag::from_bits_retain(access) | OFlag::O_CLOEXEC;
        let file = Arc::new(File::from(open(&*self.path(inode)?, flags, Mode::empty())?));
        lock(&self.nodes).get(inode)?.opened[access as usize] = Arc::downgrade(&file);
        Ok(file)
    }

    /// The directory that contains a directory. For the root, it is the root.
    pub(super) fn parent(&self, dir: INodeNo) -> io::Result<INodeNo> {
        Ok(lock(&self.nodes)
            .get(dir)?
            .names
            .last()
            .map_or(dir, |name| name.0))
    }

    pub(super) fn writers<T>(
        &self,
        inode: INodeNo,
        access: impl FnOnce(&mut Writers) -> T,
    ) -> io::Result<T> {
        Ok(access(&mut lock(&self.nodes).get(inode)?.writers))
    }

    /// The present path of a file below the root, or of an `entry` in that directory. It is empty if it cannot be found.
    pub(super) fn name(&self, inode: INodeNo, entry: Option<&OsStr>) -> String {
        let mut path = self
            .path(inode)
            .and_then(|path| std::fs::read_link(&*path))
            .unwrap_or_default();
        path.extend(entry);
        let below = path.strip_prefix(&self.root).unwrap_or(&path);
        below
            .to_string_lossy()
            .trim_end_matches(" (deleted)")
            .to_owned()
    }

    /// Looks up a name in a directory, and remembers the inode until the kernel has forgotten every lookup of it.
    pub(super) fn look_up(&self, parent: INodeNo, name: &OsStr) -> io::Result<FileAttr> {
        let stat = fstatat(self.node(parent)?, name, AtFlags::AT_SYMLINK_NOFOLLOW)?;
        let inode = INodeNo(stat.st_ino);
        let mut nodes = lock(&self.nodes);
        nodes.retain(inode);
        nodes.add_name(inode, &(parent, name.to_owned()));
        attributes(&stat, inode)
    }

    /// Decreases the inode's lookup count by `lookups`.
    pub(super) fn forget(&self, inode: INodeNo, lookups: u64) {
        let _closed = lock(&self.nodes).release(inode, lookups);
    }

    /// The file that has this name, with the descriptor that keeps it reachable while the name changes.
    fn hold(&self, (parent, name): &Name) -> io::Result<(INodeNo, Arc<File>)> {
        let stat = fstatat(
            self.node(*parent)?,
            name.as_os_str(),
            AtFlags::AT_SYMLINK_NOFOLLOW,
        )?;
        Ok((INodeNo(stat.st_ino), self.node(INodeNo(stat.st_ino))?))
    }

    pub(super) fn unlink(&self, name: &Name, flags: UnlinkatFlags) -> io::Result<()> {
        let dir = self.node(name.0)?;
        let (inode, _held) = self.hold(name)?;
        unlinkat(dir, name.1.as_os_str(), flags)?;
        lock(&self.nodes).remove_name(inode, name);
        Ok(())
    }

    pub(super) fn rename(&self, from: &Name, to: &Name, flags: RenameFlags) -> io::Result<()> {
        let (from_dir, to_dir) = (self.node(from.0)?, self.node(to.0)?);
        let (moved, _held) = self.hold(from)?;
        let replaced = match self.hold(to) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            found => Some(found?),
        };
        renameat2(
            from_dir,
            from.1.as_os_str(),
            to_dir,
            to.1.as_os_str(),
            flags,
        )?;
        let mut nodes = lock(&self.nodes);
        nodes.add_name(moved, to);
        nodes.remove_name(moved, from);
        if let Some((replaced, _)) = &replaced {
            if flags.contains(RenameFlags::RENAME_EXCHANGE) {
                nodes.add_name(*replaced, from);
            }
            nodes.remove_name(*replaced, to);
        }
        Ok(())
    }

    pub(super) fn attributes(&self, inode: INodeNo) -> io::Result<FileAttr> {
        attributes(&fstat(&*self.node(inode)?)?, inode)
    }

    /// Registers an open file or directory, and returns its handle.
    pub(super) fn keep(&self, handle: OpenHandle) -> FileHandle {
        let number = self.next_handle.fetch_add(1, Ordering::Relaxed);
        lock(&self.handles).insert(number, Arc::new(handle));
        FileHandle(number)
    }

    /// Returns the open file or directory for a handle.
    pub(super) fn handle(&self, handle: FileHandle) -> io::Result<Arc<OpenHandle>> {
        let found = lock(&self.handles).get(&handle.0).cloned();
        found.ok_or_else(|| io::Error::from_raw_os_error(libc::EBADF))
    }

    pub(super) fn close(&self, handle: FileHandle) {
        // Close the file outside the lock, because closing may wait for the disk.
        let _closed = lock(&self.handles).remove(&handle.0);
    }
}

impl OpenHandle {
    /// Returns the open file, or `EISDIR` for a directory.
    pub(super) fn file(&self) -> io::Result<&File> {
        match self {
            OpenHandle::File(file) => Ok(file),
            OpenHandle::Dir(_) => Err(io::Error::from_raw_os_error(libc::EISDIR)),
        }
    }
}

fn path_of(descriptor: &impl AsFd) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", descriptor.as_fd().as_raw_fd()))
}

fn attributes(stat: &FileStat, inode: INodeNo) -> io::Result<FileAttr> {
    let kind = match SFlag::from_bits_truncate(stat.st_mode & SFlag::S_IFMT.bits()) {
        SFlag::S_IFREG => FileType::RegularFile,
        SFlag::S_IFDIR => FileType::Directory,
        SFlag::S_IFLNK => FileType::Symlink,
        SFlag::S_IFSOCK => FileType::Socket,
        SFlag::S_IFIFO => FileType::NamedPipe,
        SFlag::S_IFCHR => FileType::CharDevice,
        SFlag::S_IFBLK => FileType::BlockDevice,
        _ => return Err(io::Error::from_raw_os_error(libc::EIO)),
    };
    Ok(FileAttr {
        ino: inode,
        size: stat.st_size as u64,
        blocks: stat.st_blocks as u64,
        atime: time(stat.st_atime, stat.st_atime_nsec),
        mtime: time(stat.st_mtime, stat.st_mtime_nsec),
        ctime: time(stat.st_ctime, stat.st_ctime_nsec),
        crtime: UNIX_EPOCH,
        kind,
        perm: (stat.st_mode & 0o7777) as u16,
        nlink: stat.st_nlink as u32,
        uid: stat.st_uid,
        gid: stat.st_gid,
        rdev: stat.st_rdev as u32,
        blksize: stat.st_blksize as u32,
        flags: 0,
    })
}

fn time(seconds: i64, nanos: i64) -> SystemTime {
    let whole = Duration::from_secs(seconds.unsigned_abs());
    let second = if seconds < 0 {
        UNIX_EPOCH - whole
    } else {
        UNIX_EPOCH + whole
    };
    second + Duration::from_nanos(nanos.unsigned_abs())
}
