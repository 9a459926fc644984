//! Finds the device below a btrfs file system, whose files report a made-up device number for each subvolume.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::Path;

use nix::sys::statfs::{BTRFS_SUPER_MAGIC, fstatfs};

use super::DeviceNumber;

/// `btrfs_ioctl_fs_info_args` of `linux/btrfs.h`, whose bytes 16 to 31 are the UUID.
type FsInfo = [u8; 1024];

const BTRFS_IOC_FS_INFO: libc::Ioctl = nix::request_code_read!(0x94, 31, size_of::<FsInfo>());

/// Returns the device that holds `dir`, or `None` if that is not on btrfs, or is on several devices.
pub(super) fn single_device(dir: &Path) -> Option<DeviceNumber> {
    let uuid = format!("{:032x}", uuid(dir)?);
    let mut mounted = fs::read_dir("/sys/fs/btrfs").ok()?.flatten();
    let own = mounted.find(|entry| entry.file_name().to_string_lossy().replace('-', "") == uuid)?;
    let devices = Vec::from_iter(fs::read_dir(own.path().join("devices")).ok()?.flatten());
    let [device] = &devices[..] else { return None };
    DeviceNumber::parse(&fs::read_to_string(device.path().join("dev")).ok()?)
}

fn uuid(dir: &Path) -> Option<u128> {
    let dir = File::open(dir).ok()?;
    if fstatfs(&dir).ok()?.filesystem_type() != BTRFS_SUPER_MAGIC {
        return None;
    }
    let mut info: FsInfo = [0; 1024];
    // SAFETY: the buffer has the size that the request names, and outlives the call.
    let result = unsafe { libc::ioctl(dir.as_raw_fd(), BTRFS_IOC_FS_INFO, info.as_mut_ptr()) };
    (result == 0).then_some(u128::from_be_bytes(*info[16..].first_chunk()?))
}
