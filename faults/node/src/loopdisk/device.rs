use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;

use crate::blockdev::DeviceNumber;
use crate::error::{SystemError, cannot};

const LOOP_CTL_GET_FREE: libc::Ioctl = 0x4C82;
const LOOP_SET_FD: libc::Ioctl = 0x4C00;
const LOOP_CLR_FD: libc::Ioctl = 0x4C01;
const LOOP_SET_STATUS64: libc::Ioctl = 0x4C04;
const LOOP_GET_STATUS64: libc::Ioctl = 0x4C05;
const LOOP_SET_DIRECT_IO: libc::Ioctl = 0x4C08;
/// Combines the setup requests above in one call, since Linux 5.8.
const LOOP_CONFIGURE: libc::Ioctl = 0x4C0A;
const AUTOCLEAR: u32 = 4;
const DIRECT_IO: u32 = 16;

/// The backing file name that marks a loop device as ours.
const LABEL: &[u8] = b"depbench";

/// `struct loop_info64` of the kernel.
#[repr(C)]
struct LoopInfo {
    device: u64,
    inode: u64,
    rdevice: u64,
    offset: u64,
    size_limit: u64,
    number: u32,
    encrypt_type: u32,
    encrypt_key_size: u32,
    flags: u32,
    file_name: [u8; 64],
    crypt_name: [u8; 64],
    encrypt_key: [u8; 32],
    init: [u64; 2],
}

impl LoopInfo {
    fn ours(flags: u32) -> LoopInfo {
        // SAFETY: all fields are plain numbers, for which zero is valid and means the default.
        let mut info: LoopInfo = unsafe { std::mem::zeroed() };
        info.flags = flags;
        info.file_name[..LABEL.len()].copy_from_slice(LABEL);
        info
    }
}

/// `struct loop_config` of the kernel.
#[repr(C)]
struct LoopConfig {
    fd: u32,
    block_size: u32,
    info: LoopInfo,
    reserved: [u64; 8],
}

/// An open loop device that clears itself when the last user, this value or a mount, is gone.
#[derive(Debug)]
pub(crate) struct LoopDevice {
    path: PathBuf,
    number: DeviceNumber,
    _file: File,
}

/// A function that attaches a backing file to a loop device, given their descriptors.
type SetUp = fn(RawFd, RawFd) -> nix::Result<()>;

/// The number of attempts, because another process may take a free device before we attach to it.
const MAX_ATTEMPTS: u32 = 64;

impl LoopDevice {
    /// Makes `image` a block device with direct I/O.
    pub(crate) fn attach(image: &File) -> Result<LoopDevice, SystemError> {
        LoopDevice::attach_by(image, set_up)
    }

    fn attach_by(image: &File, set_up: SetUp) -> Result<LoopDevice, SystemError> {
        let control = File::options()
            .read(true)
            .write(true)
            .open("/dev/loop-control")
            .map_err(cannot("open /dev/loop-control (needs root)"))?;
        let mut last = io::Error::from(Errno::EBUSY);
        for _ in 0..MAX_ATTEMPTS {
            // SAFETY: this request takes no argument.
            let free =
                Errno::result(unsafe { libc::ioctl(control.as_raw_fd(), LOOP_CTL_GET_FREE) })
                    .map_err(cannot("find a free loop device"))?;
            let path = PathBuf::from(format!("/dev/loop{free}"));
            match configure(&path, image, set_up) {
                Ok(device) => return Ok(device),
                Err(error) if error.raw_os_error() == Some(libc::EBUSY) => last = error,
                Err(error) => {
                    let attempt = format!("make {} a disk with direct I/O", path.display());
                    return Err(cannot(attempt)(error));
                }
            }
        }
        Err(cannot("take a free loop device")(last))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn number(&self) -> DeviceNumber {
        self.number
    }
}

fn configure(path: &Path, image: &File, set_up: SetUp) -> io::Result<LoopDevice> {
    let file = File::options().read(true).write(true).open(path)?;
    set_up(file.as_raw_fd(), image.as_raw_fd())?;
    let device = file.metadata()?.rdev();
    Ok(LoopDevice {
        path: path.to_owned(),
        number: DeviceNumber::of(device),
        _file: file,
    })
}

fn set_up(device: RawFd, image: RawFd) -> nix::Result<()> {
    let config = LoopConfig {
        fd: image as u32,
        block_size: 0,
        info: LoopInfo::ours(AUTOCLEAR | DIRECT_IO),
        reserved: [0; 8],
    };
    // SAFETY: the request reads one `loop_config`, which outlives the call.
    match Errno::result(unsafe { libc::ioctl(device, LOOP_CONFIGURE, &raw const config) }) {
        // Older kernels reject the unknown request with these errors.
        Err(Errno::EINVAL | Errno::ENOTTY) => set_up_in_steps(device, image),
        result => result.map(drop),
    }
}

/// The fallback for Linux before 5.8. If the process is killed between the first two steps, the device stays attached
/// to its file.
fn set_up_in_steps(device: RawFd, image: RawFd) -> nix::Result<()> {
    // SAFETY: this request takes a number.
    Errno::result(unsafe { libc::ioctl(device, LOOP_SET_FD, image) })?;
    let info = LoopInfo::ours(AUTOCLEAR);
    // SAFETY: the request reads one `loop_info64`, which outlives the call.
    let set = Errno::result(unsafe { libc::ioctl(device, LOOP_SET_STATUS64, &raw const info) });
    if let Err(error) = set {
        // SAFETY: this request takes no argument.
        unsafe { libc::ioctl(device, LOOP_CLR_FD) };
        return Err(error);
    }
    // This fails if the image's file system lacks direct I/O, which `LOOP_CONFIGURE` also ignores.
    // SAFETY: this request takes a number.
    let _without = unsafe { libc::ioctl(device, LOOP_SET_DIRECT_IO, 1_u64) };
    Ok(())
}

/// Returns the inode of a loop device's backing file, or `None` if the device is free or not ours.
pub(crate) fn owned_image_inode(path: &Path) -> io::Result<Option<u64>> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    // SAFETY: all fields are plain numbers, for which zero is valid.
    let mut info: LoopInfo = unsafe { std::mem::zeroed() };
    // SAFETY: the request writes one `loop_info64`, which outlives the call.
    let told = unsafe { libc::ioctl(file.as_raw_fd(), LOOP_GET_STATUS64, &raw mut info) };
    match Errno::result(told) {
        Ok(_) => Ok(info.file_name.starts_with(LABEL).then_some(info.inode)),
        // The device has no backing file.
        Err(Errno::ENXIO) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    fn both_setup_methods_configure_the_same_device() {
        if File::options()
            .write(true)
            .open("/dev/loop-control")
            .is_err()
        {
            println!("skipped: no loop devices within reach");
            return;
        }
        let ways: [SetUp; 2] = [set_up, set_up_in_steps];
        for way in ways {
            let image = tempfile::tempfile().unwrap();
            image.set_len(1 << 20).unwrap();
            image.write_all_at(b"here", 4096).unwrap();
            let device = LoopDevice::attach_by(&image, way).unwrap();
            let name = device.path().file_name().unwrap().to_str().unwrap();
            let told = |file: &str| {
                let path = format!("/sys/block/{name}/loop/{file}");
                fs::read_to_string(path).unwrap().trim().to_owned()
            };
            assert_eq!((told("autoclear"), told("dio")), ("1".into(), "1".into()));
            let inode = image.metadata().unwrap().ino();
            assert_eq!(owned_image_inode(device.path()).unwrap(), Some(inode));
            let mut read = [0; 4];
            let file = File::open(device.path()).unwrap();
            file.read_exact_at(&mut read, 4096).unwrap();
            assert_eq!(&read, b"here");
        }
    }
}
