//! Forbids the system calls that Docker's default profile forbids, in version 20.10 or in a recent one.
//!
//! That profile lists what is allowed. This filter lists the far fewer calls that are not, and refuses all that are newer than
//! its list. A test compares the two for every number. The crate `seccompiler` can express neither that range nor two errors.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc::{
    self, BPF_ABS, BPF_JEQ, BPF_JGT, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET, BPF_W, c_long,
    seccomp_data, sock_filter,
};

use super::credentials::capability;

const FORBIDDEN: &[c_long] = &[
    libc::SYS_acct,
    libc::SYS_add_key,
    libc::SYS_bpf,
    libc::SYS_clock_settime,
    libc::SYS_delete_module,
    libc::SYS_fanotify_init,
    libc::SYS_finit_module,
    libc::SYS_fsconfig,
    libc::SYS_fsmount,
    libc::SYS_fsopen,
    libc::SYS_fspick,
    libc::SYS_init_module,
    libc::SYS_io_uring_enter,
    libc::SYS_io_uring_register,
    libc::SYS_io_uring_setup,
    libc::SYS_kexec_file_load,
    libc::SYS_kexec_load,
    libc::SYS_keyctl,
    libc::SYS_lookup_dcookie,
    libc::SYS_migrate_pages,
    libc::SYS_mount,
    libc::SYS_mount_setattr,
    libc::SYS_move_mount,
    libc::SYS_move_pages,
    libc::SYS_name_to_handle_at,
    libc::SYS_nfsservctl,
    libc::SYS_open_by_handle_at,
    libc::SYS_open_tree,
    libc::SYS_perf_event_open,
    libc::SYS_pivot_root,
    libc::SYS_pkey_alloc,
    libc::SYS_pkey_free,
    libc::SYS_pkey_mprotect,
    libc::SYS_quotactl,
    libc::SYS_quotactl_fd,
    libc::SYS_reboot,
    libc::SYS_request_key,
    libc::SYS_setdomainname,
    libc::SYS_sethostname,
    libc::SYS_setns,
    libc::SYS_settimeofday,
    libc::SYS_swapoff,
    libc::SYS_swapon,
    libc::SYS_syslog,
    libc::SYS_umount2,
    libc::SYS_unshare,
    libc::SYS_userfaultfd,
    libc::SYS_vhangup,
];

/// The `AUDIT_ARCH_*` value of this architecture, and the forbidden calls that only it has. On x86-64, these are `iopl`, `ioperm`
/// and obsolete ones, some of which have no name in `libc` any more.
const ABI: Option<(u32, &[c_long])> = if cfg!(target_arch = "x86_64") {
    Some((
        0xC000_003E,
        &[
            134, 136, 139, 156, 172, 173, 174, 177, 178, 181, 182, 183, 184, 185, 236,
        ],
    ))
} else if cfg!(target_arch = "aarch64") {
    Some((0xC000_00B7, &[]))
} else {
    None
};

/// The calls that are allowed only with a capability.
const PRIVILEGED: [(&str, &[c_long]); 3] = [
    ("SYS_CHROOT", &[libc::SYS_chroot]),
    (
        "SYS_PTRACE",
        &[
            libc::SYS_kcmp,
            libc::SYS_pidfd_getfd,
            libc::SYS_process_madvise,
            libc::SYS_process_vm_readv,
            libc::SYS_process_vm_writev,
        ],
    ),
    (
        "SYS_NICE",
        &[
            libc::SYS_get_mempolicy,
            libc::SYS_mbind,
            libc::SYS_set_mempolicy,
        ],
    ),
];

/// Later calls fail as they do on Linux 5.16, which lacks them. That includes all calls of the x32 ABI.
const NEWEST: c_long = libc::SYS_futex_waitv;

const NEW_NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET;

/// A program may ask for its personality, and pretend to have 32 bits or an old kernel.
const PERSONALITIES: [u32; 5] = [0, 8, 0x2_0000, 0x2_0008, u32::MAX];

const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;
const DENY: u32 = libc::SECCOMP_RET_ERRNO | libc::EPERM as u32;
const UNKNOWN: u32 = libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32;

fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    sock_filter {
        code: code as u16,
        jt,
        jf,
        k,
    }
}

fn load(offset: usize) -> sock_filter {
    instruction(BPF_LD | BPF_W | BPF_ABS, offset as u32, 0, 0)
}

fn answer(action: u32) -> sock_filter {
    instruction(BPF_RET, action, 0, 0)
}

fn answer_if(test: u32, value: u32, action: u32) -> [sock_filter; 2] {
    [instruction(BPF_JMP | test, value, 0, 1), answer(action)]
}

/// Decides one call by the lower half of its first argument.
fn by_argument(call: c_long, tests: &[[sock_filter; 2]], otherwise: u32) -> Vec<sock_filter> {
    let tests = tests.as_flattened();
    let skip = instruction(BPF_JMP | BPF_JEQ, call as u32, 0, tests.len() as u8 + 2);
    [
        &[skip, load(offset_of!(seccomp_data, args))],
        tests,
        &[answer(otherwise)],
    ]
    .concat()
}

fn program((architecture, own): (u32, &[c_long]), capabilities: u64) -> Vec<sock_filter> {
    let mut program = vec![
        load(offset_of!(seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ, architecture, 1, 0),
        answer(libc::SECCOMP_RET_KILL_PROCESS),
        load(offset_of!(seccomp_data, nr)),
    ];
    program.extend(answer_if(BPF_JGT, NEWEST as u32, UNKNOWN));
    // A filter cannot read the flags of `clone3`. This error makes programs fall back to `clone`.
    program.extend(answer_if(BPF_JEQ, libc::SYS_clone3 as u32, UNKNOWN));
    let lacking = PRIVILEGED
        .into_iter()
        .filter(|(name, _)| capability(name).is_none_or(|bit| capabilities & bit == 0));
    for call in FORBIDDEN
        .iter()
        .chain(own)
        .chain(lacking.flat_map(|(_, calls)| calls))
    {
        program.extend(answer_if(BPF_JEQ, *call as u32, DENY));
    }
    let personalities = PERSONALITIES.map(|allowed| answer_if(BPF_JEQ, allowed, ALLOW));
    program.extend(by_argument(libc::SYS_personality, &personalities, DENY));
    program.extend(by_argument(
        libc::SYS_clone,
        &[answer_if(BPF_JSET, NEW_NAMESPACES as u32, DENY)],
        ALLOW,
    ));
    // These sockets reach the hypervisor and the kernel's ciphers, whatever the network namespace.
    let families =
        [libc::AF_VSOCK, libc::AF_ALG].map(|family| answer_if(BPF_JEQ, family as u32, DENY));
    program.extend(by_argument(libc::SYS_socket, &families, ALLOW));
    program.push(answer(ALLOW));
    program
}

/// Installs the filter for a container with these capabilities. The caller must still have `CAP_SYS_ADMIN`.
pub(super) fn install(capabilities: u64) -> nix::Result<()> {
    let mut program = program(ABI.ok_or(Errno::ENOTSUP)?, capabilities);
    let program = libc::sock_fprog {
        len: program.len() as u16,
        filter: program.as_mut_ptr(),
    };
    // Without this flag, the kernel may slow the server down with mitigations that Docker turns off too.
    let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the program outlives the call.
    let set = unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const program,
        )
    };
    Errno::result(set).map(drop)
}
