//! Delays the sync calls that the servers' [seccomp filters](crate::disk::sync_filter) report, and then lets the kernel execute them.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use fuser::INodeNo;
use libc::{c_long, seccomp_notif, seccomp_notif_resp};
use nix::NixPath;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};

use super::delay::{Delay, DelayClass};
use super::lock;
use super::tree::Tree;

nix::ioctl_readwrite!(receive_call, b'!', 0, seccomp_notif);
nix::ioctl_readwrite!(answer_call, b'!', 1, seccomp_notif_resp);

/// The state that the seccomp listener shares with the file system.
#[derive(Default)]
pub(super) struct Intercepted {
    /// The threads whose sync of a file has had its delay, and is on its way to the file system.
    delayed: Mutex<HashMap<u32, INodeNo>>,
    is_incomplete: AtomicBool,
}

impl Intercepted {
    /// Whether this sync has had its delay already.
    pub(super) fn take(&self, thread: u32, inode: INodeNo) -> bool {
        lock(&self.delayed).remove(&thread) == Some(inode)
    }

    /// Whether a server runs without the filter.
    pub(super) fn is_incomplete(&self) -> bool {
        self.is_incomplete.load(Ordering::Relaxed)
    }
}

/// The target of a sync call.
#[derive(Clone, Copy)]
enum Scope {
    File(INodeNo),
    /// The layer as a whole. The kernel does not pass that on to the disk below.
    Layer,
    /// The file system below the layer, alone or with all others.
    Disk,
    /// The call waits for a disk, but does not flush the data directory.
    Elsewhere,
    Nothing,
}

pub(super) struct SyncCalls {
    tree: Arc<Tree>,
    delay: Arc<Delay>,
    intercepted: Arc<Intercepted>,
    layer_device: u64,
    disk_device: u64,
    disk: File,
}

impl SyncCalls {
    /// Serves every listener that arrives on `socket`. The layer must be mounted on `dir`.
    pub(super) fn start(
        socket: RawFd,
        dir: &Path,
        tree: Arc<Tree>,
        delay: Arc<Delay>,
        intercepted: Arc<Intercepted>,
    ) -> io::Result<()> {
        let disk = File::open(&*tree.path(INodeNo::ROOT)?)?;
        let calls = Arc::new(SyncCalls {
            layer_device: device(&cached_status(dir)?),
            disk_device: disk.metadata()?.dev(),
            tree,
            delay,
            intercepted,
            disk,
        });
        thread::Builder::new()
            .spawn(move || while let Ok(()) | Err(Errno::EINTR) = calls.accept(socket) {})?;
        Ok(())
    }

    fn accept(self: &Arc<Self>, socket: RawFd) -> nix::Result<()> {
        let mut control = nix::cmsg_space!(RawFd);
        let message = recvmsg::<()>(
            socket,
            &mut [],
            Some(&mut control),
            MsgFlags::MSG_CMSG_CLOEXEC,
        )?;
        match message.cmsgs()?.next() {
            Some(ControlMessageOwned::ScmRights(descriptors)) => {
                for descriptor in descriptors {
                    // SAFETY: the kernel has just created the descriptor for this process.
                    let listener = Arc::new(unsafe { OwnedFd::from_raw_fd(descriptor) });
                    let calls = Arc::clone(self);
                    thread::spawn(move || calls.listen(&listener));
                }
            }
            _ => self
                .intercepted
                .is_incomplete
                .store(true, Ordering::Relaxed),
        }
        Ok(())
    }

    /// Returns when the last process with this filter has ended.
    fn listen(self: &Arc<Self>, listener: &Arc<OwnedFd>) {
        loop {
            let mut ready = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
            let events = poll(&mut ready, PollTimeout::NONE)
                .ok()
                .and_then(|_| ready[0].revents());
            match events {
                Some(events) if events.contains(PollFlags::POLLIN) => self.dispatch(listener),
                Some(events) if events.contains(PollFlags::POLLHUP) => return,
                _ => {}
            }
        }
    }

    fn dispatch(self: &Arc<Self>, listener: &Arc<OwnedFd>) {
        // SAFETY: the structure consists of integers, and the kernel requires it to be zeroed.
        let mut call: seccomp_notif = unsafe { std::mem::zeroed() };
        // SAFETY: the request fills exactly this structure. It fails if the caller has gone meanwhile.
        if unsafe { receive_call(listener.as_raw_fd(), &raw mut call) }.is_err() {
            return;
        }
        let scope = self.scope(&call);
        if self.delay.is_zero() && !matches!(scope, Scope::Layer) {
            return self.resume(listener, &call, scope, Ok(()));
        }
        let (calls, listener) = (Arc::clone(self), Arc::clone(listener));
        let serve = move || calls.resume(&listener, &call, scope, calls.hold(scope));
        if thread::Builder::new().spawn(serve.clone()).is_err() {
            serve();
        }
    }

    fn scope(&self, call: &seccomp_notif) -> Scope {
        let number = c_long::from(call.data.nr);
        if number == libc::SYS_sync {
            return Scope::Disk;
        }
        let path = format!("/proc/{}/fd/{}", call.pid, call.data.args[0] as RawFd);
        let Ok(file) = cached_status(Path::new(&path)) else {
            return Scope::Elsewhere;
        };
        let is_in_layer = device(&file) == self.layer_device;
        let is_stream = [libc::S_IFIFO, libc::S_IFSOCK, libc::S_IFCHR]
            .contains(&(u32::from(file.stx_mode) & libc::S_IFMT));
        match number {
            _ if is_stream => Scope::Nothing,
            libc::SYS_fsync | libc::SYS_fdatasync if is_in_layer => {
                Scope::File(INodeNo(file.stx_ino))
            }
            libc::SYS_syncfs if is_in_layer => Scope::Layer,
            libc::SYS_syncfs if device(&file) == self.disk_device => Scope::Disk,
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_syncfs => Scope::Elsewhere,
            // The remaining call is `sync_file_range`. It flushes neither metadata nor the disk's cache, so it must not
            // pass for a sync.
            _ if call.data.args[3] as u32 & libc::SYNC_FILE_RANGE_WAIT_AFTER != 0 => {
                Scope::Elsewhere
            }
            _ => Scope::Nothing,
        }
    }

    fn hold(&self, scope: Scope) -> nix::Result<()> {
        match scope {
            Scope::File(inode) => {
                self.delay
                    .wait(DelayClass::Sync, || self.tree.name(inode, None));
            }
            Scope::Layer | Scope::Disk => {
                self.delay.wait(DelayClass::SyncAll, String::new);
            }
            Scope::Elsewhere => self.delay.count_undelayed(DelayClass::Sync),
            Scope::Nothing => {}
        }
        match scope {
            Scope::Layer => nix::unistd::syncfs(&self.disk),
            _ => Ok(()),
        }
    }

    fn resume(
        &self,
        listener: &OwnedFd,
        call: &seccomp_notif,
        scope: Scope,
        outcome: nix::Result<()>,
    ) {
        if let Scope::File(inode) = scope {
            lock(&self.intercepted.delayed).insert(call.pid, inode);
        }
        let (error, flags) = match outcome {
            Ok(()) => (0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            Err(errno) => (-(errno as i32), 0),
        };
        let mut answer = seccomp_notif_resp {
            id: call.id,
            val: 0,
            error,
            flags,
        };
        loop {
            // SAFETY: the request reads exactly this structure.
            match unsafe { answer_call(listener.as_raw_fd(), &raw mut answer) } {
                Ok(_) => return,
                Err(Errno::EINTR) => {}
                Err(_) => break,
            }
        }
        // The caller was killed.
        lock(&self.intercepted.delayed).remove(&call.pid);
    }
}

/// Returns a file's cached attributes without querying its file system, which may be this process.
fn cached_status(path: &Path) -> nix::Result<libc::statx> {
    let wanted = libc::STATX_TYPE | libc::STATX_INO;
    // SAFETY: the structure consists of integers, and both pointers are valid during the call.
    path.with_nix_path(|path| unsafe {
        let mut status: libc::statx = std::mem::zeroed();
        Errno::result(libc::statx(
            libc::AT_FDCWD,
            path.as_ptr(),
            libc::AT_STATX_DONT_SYNC,
            wanted,
            &raw mut status,
        ))?;
        Ok(status)
    })?
}

fn device(status: &libc::statx) -> u64 {
    libc::makedev(status.stx_dev_major, status.stx_dev_minor)
}
