mod requests;
mod xattr;

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{DirEntryExt, FileExt, PermissionsExt};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::UNIX_EPOCH;

use fuser::{FileAttr, FileHandle, FileType, INodeNo, Request, TimeOrNow};
use nix::fcntl::{self, AT_FDCWD, FallocateFlags};
use nix::sys::stat::{self, Mode, UtimensatFlags};
use nix::sys::time::TimeSpec;

use super::credentials;
use super::delay::{Delay, DelayClass};
use super::sync_calls::Intercepted;
use super::tree::{Listing, OpenHandle, Tree};

/// A file system that forwards every operation to a directory, after any configured delay.
#[derive(Clone)]
pub(super) struct Passthrough {
    tree: Arc<Tree>,
    /// How many of the threads that take requests are in a read, a write or a sync.
    occupied: Arc<AtomicUsize>,
    delay: Arc<Delay>,
    intercepted: Arc<Intercepted>,
}

/// The other threads stay free for the operations that the fault spares. A lower limit would spawn threads more often.
const MAX_WAITING_THREADS: usize = super::THREADS * 3 / 4;

impl Passthrough {
    pub(super) fn new(
        tree: Arc<Tree>,
        delay: Arc<Delay>,
        intercepted: Arc<Intercepted>,
    ) -> Passthrough {
        Passthrough {
            tree,
            intercepted,
            occupied: Arc::default(),
            delay,
        }
    }

    fn wait(&self, class: DelayClass, inode: INodeNo) -> bool {
        self.delay.wait(class, || self.tree.name(inode, None))
    }

    /// Serves a request that may have to wait, on a new thread if most are occupied. Otherwise many stalled operations would also
    /// hold up those that the fault spares. Only then is the request's `data` copied.
    fn serve(&self, data: &[u8], request: impl FnOnce(&Passthrough, &[u8]) + Send + 'static) {
        if self.occupied.fetch_add(1, Ordering::Relaxed) < MAX_WAITING_THREADS {
            request(self, data);
        } else {
            let (layer, data) = (self.clone(), data.to_vec());
            // If no thread can be spawned, the dropped reply answers with an I/O error.
            let _detached = std::thread::Builder::new().spawn(move || request(&layer, &data));
        }
        self.occupied.fetch_sub(1, Ordering::Relaxed);
    }

    fn wait_for_entry(&self, parent: INodeNo, name: &OsStr) {
        self.delay
            .wait(DelayClass::Other, || self.tree.name(parent, Some(name)));
    }

    /// Changes a directory, then looks its new entry up.
    fn make(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        make: impl FnOnce(&dyn AsFd) -> nix::Result<()>,
    ) -> io::Result<FileAttr> {
        self.wait_for_entry(parent, name);
        let dir = self.tree.node(parent)?;
        credentials::as_caller(request, || make(&dir))?;
        self.tree.look_up(parent, name)
    }

    /// The permissions of a new file. A default ACL of its directory takes the place of the umask.
    fn permissions(&self, parent: INodeNo, mode: u32, umask: u32) -> Mode {
        let acl = self
            .tree
            .path(parent)
            .and_then(|dir| xattr::get(&dir, xattr::DEFAULT_ACL.as_ref(), &mut []));
        Mode::from_bits_truncate(if acl.is_ok() { mode } else { mode & !umask })
    }

    fn sync(
        &self,
        thread: u32,
        inode: INodeNo,
        handle: FileHandle,
        data_only: bool,
    ) -> io::Result<()> {
        // A sync that was not intercepted has to wait here, where the kernel holds the file's lock.
        let has_waited =
            !self.intercepted.take(thread, inode) && self.wait(DelayClass::Sync, inode);
        let writers = self.tree.writers(inode, |writers| {
            writers.record_sync();
            has_waited.then(|| writers.clone())
        })?;
        if writers.is_some_and(|writers| writers.are_blocked_by(thread)) {
            self.delay.count_blocking();
        }
        match &*self.tree.handle(handle)? {
            OpenHandle::File(file) if data_only => file.sync_data(),
            OpenHandle::File(file) => file.sync_all(),
            OpenHandle::Dir(_) => File::open(&*self.tree.path(inode)?)?.sync_all(),
        }
    }

    fn open_file(&self, inode: INodeNo, flags: i32) -> io::Result<FileHandle> {
        Ok(self
            .tree
            .keep(OpenHandle::File(self.tree.open(inode, flags)?)))
    }

    fn read_at(
        &self,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
    ) -> io::Result<Vec<u8>> {
        self.wait(DelayClass::Other, inode);
        let handle = self.tree.handle(handle)?;
        let mut data = vec![0; size as usize];
        let mut length = 0;
        // The kernel takes a short read for the end of the file.
        while length < data.len() {
            let at = offset + length as u64;
            match handle.file()?.read_at(&mut data[length..], at)? {
                0 => break,
                more => length += more,
            }
        }
        data.truncate(length);
        Ok(data)
    }

    fn write_at(
        &self,
        writer: Writer,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
    ) -> io::Result<()> {
        let handle = self.tree.handle(handle)?;
        // The kernel follows a synchronous write with a sync, which gets the delay. `O_SYNC` includes the bit of `O_DSYNC`.
        if writer.flags & libc::O_DSYNC == 0 {
            let lacks_sync = self
                .tree
                .writers(inode, |writers| writers.record_write(writer.thread))?;
            if lacks_sync
                && (writer.flags & libc::O_DIRECT != 0 || self.intercepted.is_incomplete())
            {
                self.delay.count_undelayed(DelayClass::Other);
            }
            self.wait(DelayClass::Other, inode);
        }
        if writer.clears_set_id {
            credentials::clear_set_id(handle.file()?)?;
        }
        handle.file()?.write_all_at(data, offset)
    }

    fn allocate(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        length: u64,
        mode: i32,
    ) -> io::Result<()> {
        self.wait(DelayClass::Other, inode);
        let mode = FallocateFlags::from_bits_truncate(mode);
        let handle = self.tree.handle(handle)?;
        if request.uid() != 0 {
            credentials::clear_set_id(handle.file()?)?;
        }
        let (offset, length) = (offset as i64, length as i64);
        Ok(fcntl::fallocate(handle.file()?, mode, offset, length)?)
    }

    fn set(&self, request: &Request, inode: INodeNo, change: &AttributeChange) -> io::Result<()> {
        let path = &*self.tree.path(inode)?;
        if let Some(mode) = change.mode {
            fs::set_permissions(path, Permissions::from_mode(mode))?;
        }
        if change.uid.is_some() || change.gid.is_some() {
            std::os::unix::fs::chown(path, change.uid, change.gid)?;
        }
        if let Some(size) = change.size {
            self.wait(DelayClass::Other, inode);
            let file = self.tree.open(inode, libc::O_WRONLY)?;
            if request.uid() != 0 {
                credentials::clear_set_id(&file)?;
            }
            file.set_len(size)?;
        }
        if change.accessed.is_some() || change.modified.is_some() {
            let (accessed, modified) = (time(change.accessed), time(change.modified));
            let follow = UtimensatFlags::FollowSymlink;
            stat::utimensat(AT_FDCWD, path, &accessed, &modified, follow)?;
        }
        Ok(())
    }

    fn list(&self, inode: INodeNo) -> io::Result<Listing> {
        let path = &*self.tree.path(inode)?;
        let parent = self.tree.parent(inode)?;
        let mut entries = vec![
            (inode.0, FileType::Directory, ".".into()),
            (parent.0, FileType::Directory, "..".into()),
        ];
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let kind = FileType::from_std(entry.file_type()?).unwrap_or(FileType::RegularFile);
            entries.push((entry.ino(), kind, entry.file_name()));
        }
        Ok(entries)
    }
}

/// The calling thread and the flags of a write.
#[derive(Clone, Copy)]
struct Writer {
    thread: u32,
    /// The flags of the open file, with those of this write.
    flags: i32,
    clears_set_id: bool,
}

/// The requested changes to a file's attributes.
struct AttributeChange {
    mode: Option<u32>,
    uid: Option<u32>,
    gid: Option<u32>,
    size: Option<u64>,
    accessed: Option<TimeOrNow>,
    modified: Option<TimeOrNow>,
}

fn time(time: Option<TimeOrNow>) -> TimeSpec {
    match time {
        None => TimeSpec::UTIME_OMIT,
        Some(TimeOrNow::Now) => TimeSpec::UTIME_NOW,
        Some(TimeOrNow::SpecificTime(time)) => match time.duration_since(UNIX_EPOCH) {
            Ok(after) => TimeSpec::from_duration(after),
            // `fuser` subtracts the kernel's nanoseconds together with its seconds.
            Err(before) => TimeSpec::new(
                before.duration().as_secs().cast_signed().wrapping_neg(),
                before.duration().subsec_nanos().into(),
            ),
        },
    }
}
