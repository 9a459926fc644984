//! The seccomp filter that reports a server's sync calls to the layer before the kernel executes them.
//!
//! FUSE alone is not enough. The kernel never passes `syncfs`, `sync` or `sync_file_range` to it, and it holds a file's lock
//! during `fsync`, so that a delay inside that call would also block plain writes and other syncs of the file.

use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, BPF_W, c_long, sock_filter};

/// The `AUDIT_ARCH_*` value of this architecture, and its number for `sync_file_range`.
const ABI: Option<(u32, c_long)> = if cfg!(target_arch = "x86_64") {
    Some((0xC000_003E, 277))
} else if cfg!(target_arch = "aarch64") {
    Some((0xC000_00B7, 84))
} else {
    None
};

/// Makes the command install the filter, and send its listener to the layer. If the kernel refuses the filter, the message
/// has no descriptor, which tells the layer that it may miss syncs.
pub(crate) fn attach(command: &mut Command, layer: Arc<UnixDatagram>) {
    let mut program = ABI.map(program);
    let hand_over = move || send(&layer, program.as_deref_mut().and_then(install));
    // SAFETY: the closure makes only system calls, and does not allocate.
    unsafe { command.pre_exec(hand_over) };
}

fn program((architecture, sync_file_range): (u32, c_long)) -> Vec<sock_filter> {
    let calls = [
        libc::SYS_fsync,
        libc::SYS_fdatasync,
        libc::SYS_syncfs,
        libc::SYS_sync,
        sync_file_range,
    ];
    let instruction = |code: u32, k, jt, jf| sock_filter {
        code: code as u16,
        jt,
        jf,
        k,
    };
    let load = |offset: usize| instruction(BPF_LD | BPF_W | BPF_ABS, offset as u32, 0, 0);
    let count = calls.len() as u8;
    let mut program = vec![
        load(std::mem::offset_of!(libc::seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ, architecture, 0, count + 1),
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
    ];
    for (index, call) in (0..).zip(calls) {
        program.push(instruction(
            BPF_JMP | BPF_JEQ,
            call as u32,
            count - index,
            0,
        ));
    }
    program.push(instruction(BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0));
    program.push(instruction(BPF_RET, libc::SECCOMP_RET_USER_NOTIF, 0, 0));
    program
}

/// Whoever may mount the layer has `CAP_SYS_ADMIN`, so the server does not have to give up setuid programs for this.
fn install(program: &mut [sock_filter]) -> Option<RawFd> {
    let program = libc::sock_fprog {
        len: program.len() as u16,
        filter: program.as_mut_ptr(),
    };
    // Without `WAIT_KILLABLE_RECV` (Linux 5.19), every signal would restart the delay. Without `SPEC_ALLOW`, the kernel may slow the
    // server down with mitigations that are meant for sandboxes.
    let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER
        | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
        | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the program outlives the call.
    let listener = unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const program,
        )
    };
    (listener >= 0).then_some(listener as RawFd)
}

/// The `sendmsg` of `nix` allocates, which is not allowed between fork and exec.
fn send(socket: &UnixDatagram, descriptor: Option<RawFd>) -> io::Result<()> {
    const LENGTH: u32 = size_of::<RawFd>() as u32;
    let mut control = [0_usize; 4];
    // SAFETY: zeros are an empty message, and `control` is aligned and large enough for a header with one descriptor.
    let sent = unsafe {
        let mut message: libc::msghdr = std::mem::zeroed();
        if let Some(descriptor) = descriptor {
            message.msg_control = control.as_mut_ptr().cast();
            message.msg_controllen = libc::CMSG_SPACE(LENGTH) as _;
            let header = libc::CMSG_FIRSTHDR(&raw const message);
            (*header).cmsg_level = libc::SOL_SOCKET;
            (*header).cmsg_type = libc::SCM_RIGHTS;
            (*header).cmsg_len = libc::CMSG_LEN(LENGTH) as _;
            libc::CMSG_DATA(header)
                .cast::<RawFd>()
                .write_unaligned(descriptor);
        }
        libc::sendmsg(
            socket.as_raw_fd(),
            &raw const message,
            libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL,
        )
    };
    nix::errno::Errno::result(sent)?;
    Ok(())
}
