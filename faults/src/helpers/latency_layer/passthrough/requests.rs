//! The FUSE request handlers, which reply with the results from the underlying file system.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use fuser::{
    BsdFileFlags, Errno, FileHandle, Filesystem, FopenFlags, Generation, INodeNo, InitFlags,
    KernelConfig, LockOwner, OpenFlags, RenameFlags, ReplyAttr, ReplyCreate, ReplyData,
    ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyLseek, ReplyOpen, ReplyStatfs, ReplyWrite,
    ReplyXattr, Request, TimeOrNow, WriteFlags,
};
use nix::fcntl::{self, AT_FDCWD, OFlag};
use nix::sys::stat::{self, SFlag};
use nix::sys::statvfs::fstatvfs;
use nix::unistd::{self, LinkatFlags, UnlinkatFlags, Whence};

use super::super::lock;
use super::super::tree::OpenHandle;
use super::{AttributeChange, Passthrough, Writer, xattr};

/// How long the kernel may cache a reply. Nothing else modifies the underlying directory.
const CACHE_TTL: Duration = Duration::from_secs(3600);

const OPENED: FopenFlags = FopenFlags::FOPEN_KEEP_CACHE;
const FIRST: Generation = Generation(0);

/// Replies to a request with an operation's result or error.
macro_rules! answer {
    ($reply:ident, $result:expr, |$value:pat_param| $yes:expr) => {
        match $result {
            Ok($value) => $yes,
            Err(error) => $reply.error(Errno::from(error)),
        }
    };
}

impl Filesystem for Passthrough {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Without `HANDLE_KILLPRIV_V2`, the kernel asks for an extended attribute before every write. `ASYNC_DIO` must stay off,
        // because with it no sync follows an asynchronous write with `O_DIRECT` and `O_DSYNC`.
        for capability in [
            InitFlags::FUSE_POSIX_ACL,
            InitFlags::FUSE_DONT_MASK,
            InitFlags::FUSE_HANDLE_KILLPRIV_V2,
        ] {
            let _older_kernel = config.add_capabilities(capability);
        }
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        answer!(reply, self.tree.look_up(parent, name), |found| {
            reply.entry(&CACHE_TTL, &found, FIRST);
        });
    }

    fn forget(&self, _: &Request, inode: INodeNo, lookups: u64) {
        self.tree.forget(inode, lookups);
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        answer!(reply, self.tree.attributes(inode), |attributes| {
            reply.attr(&CACHE_TTL, &attributes);
        });
    }

    fn setattr(
        &self,
        request: &Request,
        inode: INodeNo,
        mode: Option<u32>,
        uid: Option<u32>,
        gid: Option<u32>,
        size: Option<u64>,
        accessed: Option<TimeOrNow>,
        modified: Option<TimeOrNow>,
        _: Option<SystemTime>,
        _: Option<FileHandle>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        reply: ReplyAttr,
    ) {
        let change = AttributeChange {
            mode,
            uid,
            gid,
            size,
            accessed,
            modified,
        };
        let set = self.set(request, inode, &change);
        answer!(
            reply,
            set.and_then(|()| self.tree.attributes(inode)),
            |attributes| reply.attr(&CACHE_TTL, &attributes)
        );
    }

    fn readlink(&self, _: &Request, inode: INodeNo, reply: ReplyData) {
        let target = self
            .tree
            .node(inode)
            .and_then(|link| Ok(fcntl::readlinkat(&*link, "")?));
        answer!(reply, target, |target| reply.data(target.as_bytes()));
    }

    fn mknod(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        device: u32,
        reply: ReplyEntry,
    ) {
        let kind = SFlag::from_bits_truncate(mode & SFlag::S_IFMT.bits());
        let made = self.make(request, parent, name, |dir| {
            stat::mknodat(
                dir,
                name,
                kind,
                self.permissions(parent, mode, umask),
                u64::from(device),
            )
        });
        answer!(reply, made, |made| reply.entry(&CACHE_TTL, &made, FIRST));
    }

    fn mkdir(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        reply: ReplyEntry,
    ) {
        let made = self.make(request, parent, name, |dir| {
            stat::mkdirat(dir, name, self.permissions(parent, mode, umask))
        });
        answer!(reply, made, |made| reply.entry(&CACHE_TTL, &made, FIRST));
    }

    fn symlink(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        reply: ReplyEntry,
    ) {
        let made = self.make(request, parent, name, |dir| {
            unistd::symlinkat(target, dir, name)
        });
        answer!(reply, made, |made| reply.entry(&CACHE_TTL, &made, FIRST));
    }

    fn link(
        &self,
        request: &Request,
        inode: INodeNo,
        parent: INodeNo,
        name: &OsStr,
        reply: ReplyEntry,
    ) {
        let made = self.tree.path(inode).and_then(|path| {
            self.make(request, parent, name, |dir| {
                unistd::linkat(AT_FDCWD, &*path, dir, name, LinkatFlags::AT_SYMLINK_FOLLOW)
            })
        });
        answer!(reply, made, |made| reply.entry(&CACHE_TTL, &made, FIRST));
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.wait_for_entry(parent, name);
        let changed = self
            .tree
            .unlink(&(parent, name.into()), UnlinkatFlags::NoRemoveDir);
        answer!(reply, changed, |()| reply.ok());
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.wait_for_entry(parent, name);
        let changed = self
            .tree
            .unlink(&(parent, name.into()), UnlinkatFlags::RemoveDir);
        answer!(reply, changed, |()| reply.ok());
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        new_parent: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        reply: ReplyEmpty,
    ) {
        let flags = fcntl::RenameFlags::from_bits_truncate(flags.bits());
        self.wait_for_entry(parent, name);
        let changed = self.tree.rename(
            &(parent, name.into()),
            &(new_parent, new_name.into()),
            flags,
        );
        answer!(reply, changed, |()| reply.ok());
    }

    fn open(&self, _: &Request, inode: INodeNo, flags: OpenFlags, reply: ReplyOpen) {
        answer!(reply, self.open_file(inode, flags.0), |handle| {
            reply.opened(handle, OPENED);
        });
    }

    fn create(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        flags: i32,
        reply: ReplyCreate,
    ) {
        let made = self.make(request, parent, name, |dir| {
            let wanted = OFlag::O_CREAT | OFlag::O_WRONLY | OFlag::O_CLOEXEC | OFlag::O_NOFOLLOW;
            let exclusive = OFlag::from_bits_truncate(flags & libc::O_EXCL);
            fcntl::openat(
                dir,
                name,
                wanted | exclusive,
                self.permissions(parent, mode, umask),
            )
            .map(drop)
        });
        let opened = made.and_then(|made| Ok((made, self.open_file(made.ino, flags)?)));
        answer!(reply, opened, |(made, handle)| {
            reply.created(&CACHE_TTL, &made, FIRST, handle, OPENED);
        });
    }

    fn read(
        &self,
        _: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        self.serve(&[], move |layer, _| {
            let read = layer.read_at(inode, handle, offset, size);
            answer!(reply, read, |data| reply.data(&data));
        });
    }

    fn write(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
        write_flags: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let writer = Writer {
            thread: request.pid(),
            flags: flags.0,
            clears_set_id: write_flags.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID),
        };
        self.serve(data, move |layer, data| {
            if !write_flags.contains(WriteFlags::FUSE_WRITE_CACHE) {
                layer.delay.count_written(data.len());
            }
            let written = layer.write_at(writer, inode, handle, offset, data);
            answer!(reply, written, |()| reply.written(data.len() as u32));
        });
    }

    fn fallocate(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        length: u64,
        mode: i32,
        reply: ReplyEmpty,
    ) {
        answer!(
            reply,
            self.allocate(request, inode, handle, offset, length, mode),
            |()| {
                reply.ok();
            }
        );
    }

    fn fsync(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        data_only: bool,
        reply: ReplyEmpty,
    ) {
        let thread = request.pid();
        self.serve(&[], move |layer, _| {
            let synced = layer.sync(thread, inode, handle, data_only);
            answer!(reply, synced, |()| reply.ok());
        });
    }

    fn release(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        self.tree.close(handle);
        reply.ok();
    }

    fn opendir(&self, _: &Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let handle = self.tree.keep(OpenHandle::Dir(Mutex::default()));
        reply.opened(handle, FopenFlags::empty());
    }

    fn readdir(
        &self,
        _: &Request,
        dir: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let handle = self.tree.handle(handle);
        let Ok(OpenHandle::Dir(entries)) = handle.as_deref() else {
            return reply.error(Errno::EBADF);
        };
        let mut entries = lock(entries);
        if offset == 0 || entries.is_empty() {
            match self.list(dir) {
                Ok(listing) => *entries = listing,
                Err(error) => return reply.error(error.into()),
            }
        }
        let rest = entries.iter().enumerate().skip(offset as usize);
        for (index, (inode, kind, name)) in rest {
            if reply.add(INodeNo(*inode), index as u64 + 1, *kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.tree.close(handle);
        reply.ok();
    }

    fn fsyncdir(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        data_only: bool,
        reply: ReplyEmpty,
    ) {
        let thread = request.pid();
        self.serve(&[], move |layer, _| {
            let synced = layer.sync(thread, inode, handle, data_only);
            answer!(reply, synced, |()| reply.ok());
        });
    }

    fn lseek(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: i64,
        whence: i32,
        reply: ReplyLseek,
    ) {
        // The kernel handles the other kinds itself.
        let whence = match whence {
            libc::SEEK_DATA => Whence::SeekData,
            _ => Whence::SeekHole,
        };
        let found = self
            .tree
            .handle(handle)
            .and_then(|handle| Ok(unistd::lseek(handle.file()?, offset, whence)?));
        answer!(reply, found, |offset| reply.offset(offset));
    }

    fn getxattr(&self, _: &Request, inode: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        answer_xattr(reply, size, |value| {
            xattr::get(&self.tree.path(inode)?, name, value)
        });
    }

    fn listxattr(&self, _: &Request, inode: INodeNo, size: u32, reply: ReplyXattr) {
        answer_xattr(reply, size, |names| {
            xattr::list(&self.tree.path(inode)?, names)
        });
    }

    fn setxattr(
        &self,
        _: &Request,
        inode: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: i32,
        _: u32,
        reply: ReplyEmpty,
    ) {
        let set = self
            .tree
            .path(inode)
            .and_then(|path| xattr::set(&path, name, value, flags));
        answer!(reply, set, |()| reply.ok());
    }

    fn removexattr(&self, _: &Request, inode: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let removed = self
            .tree
            .path(inode)
            .and_then(|path| xattr::remove(&path, name));
        answer!(reply, removed, |()| reply.ok());
    }

    fn statfs(&self, _: &Request, inode: INodeNo, reply: ReplyStatfs) {
        let found = self.tree.node(inode).and_then(|node| Ok(fstatvfs(&*node)?));
        answer!(reply, found, |disk| reply.statfs(
            disk.blocks(),
            disk.blocks_free(),
            disk.blocks_available(),
            disk.files(),
            disk.files_free(),
            disk.block_size() as u32,
            disk.name_max() as u32,
            disk.fragment_size() as u32,
        ));
    }
}

/// A `size` of zero asks only for the length.
fn answer_xattr(reply: ReplyXattr, size: u32, read: impl FnOnce(&mut [u8]) -> io::Result<usize>) {
    let mut buffer = vec![0; size as usize];
    answer!(reply, read(&mut buffer), |length| match size {
        0 => reply.size(length as u32),
        _ => reply.data(&buffer[..length]),
    });
}
