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
const LOOP_SET_BLOCK_SIZE: libc::Ioctl = 0x4C09;
/// Combines the setup requests above in one call, since Linux 5.8.
const LOOP_CONFIGURE: libc::Ioctl = 0x4C0A;
const AUTOCLEAR: u32 = 4;
const DIRECT_IO: u32 = 16;

/// The sizes that the sectors of a disk can have. The kernel allows direct I/O only if a loop device's are no smaller.
const SECTOR_SIZES: [libc::c_ulong; 4] = [512, 1024, 2048, 4096];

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
    is_direct: bool,
    _file: File,
}

/// A function that attaches a backing file to a loop device, given their descriptors.
type SetUp = fn(RawFd, RawFd) -> nix::Result<()>;

/// The number of attempts, because another process may take a free device before we attach to it.
const MAX_ATTEMPTS: u32 = 64;

impl LoopDevice {
    /// Makes `image` a block device, with direct I/O if its file system allows that.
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
                    let attempt = format!("make {} a disk", path.display());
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

    /// Whether the kernel reports that the device bypasses the page cache.
    pub(crate) fn is_direct(&self) -> bool {
        self.is_direct
    }
}

fn configure(path: &Path, image: &File, set_up: SetUp) -> io::Result<LoopDevice> {
    let file = File::options().read(true).write(true).open(path)?;
    set_up(file.as_raw_fd(), image.as_raw_fd())?;
    let device = file.metadata()?.rdev();
    Ok(LoopDevice {
        path: path.to_owned(),
        number: DeviceNumber::of(device),
        is_direct: use_direct_io(&file)?,
        _file: file,
    })
}

/// Switches direct I/O on, and returns whether it is. `LOOP_CONFIGURE` drops it silently if it is impossible, as it is with the
/// default sectors of older kernels on a disk that has larger ones.
fn use_direct_io(device: &File) -> nix::Result<bool> {
    let is_direct = || Ok::<_, Errno>(status(device)?.flags & DIRECT_IO != 0);
    let request = |request, value: libc::c_ulong| {
        // SAFETY: both requests take a number. The flags show whether they have worked.
        unsafe { libc::ioctl(device.as_raw_fd(), request, value) };
    };
    for size in SECTOR_SIZES {
        if is_direct()? {
            break;
        }
        request(LOOP_SET_BLOCK_SIZE, size);
        request(LOOP_SET_DIRECT_IO, 1);
    }
    is_direct()
}

fn status(device: &File) -> nix::Result<LoopInfo> {
    let mut info = LoopInfo::ours(0);
    // SAFETY: the request writes one `loop_info64`, which outlives the call.
    Errno::result(unsafe { libc::ioctl(device.as_raw_fd(), LOOP_GET_STATUS64, &raw mut info) })?;
    Ok(info)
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
    Ok(())
}

/// Returns the inode of a loop device's backing file, or `None` if the device is free or not ours.
pub(crate) fn owned_image_inode(path: &Path) -> io::Result<Option<u64>> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    match status(&file) {
        Ok(info) => Ok(info.file_name.starts_with(LABEL).then_some(info.inode)),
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

    fn has_loop_devices() -> bool {
        let control = File::options().write(true).open("/dev/loop-control");
        if control.is_err() {
            println!("skipped: no loop devices within reach");
        }
        control.is_ok()
    }

    /// Only newer kernels choose the right sectors by themselves, and only with `LOOP_CONFIGURE`.
    #[test]
    fn a_device_on_a_disk_with_large_sectors_has_direct_io() {
        if !has_loop_devices() {
            return;
        }
        let image = tempfile::tempfile().unwrap();
        image.set_len(1 << 20).unwrap();
        let disk = LoopDevice::attach(&image).unwrap();
        let mut options = File::options();
        let disk = options.read(true).write(true).open(disk.path()).unwrap();
        // SAFETY: this request takes a number.
        let set = unsafe { libc::ioctl(disk.as_raw_fd(), LOOP_SET_BLOCK_SIZE, 4096_u64) };
        assert_eq!(set, 0);
        for way in [set_up, set_up_in_steps] {
            let device = LoopDevice::attach_by(&disk, way).unwrap();
            let name = device.path().file_name().unwrap().display();
            let told = fs::read_to_string(format!("/sys/block/{name}/loop/dio")).unwrap();
            assert_eq!((device.is_direct(), told.trim()), (true, "1"));
        }
    }

    #[test]
    fn both_setup_methods_configure_the_same_device() {
        if !has_loop_devices() {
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
