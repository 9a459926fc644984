use std::fs::File;
use std::io;
use std::mem;
use std::os::fd::AsRawFd;

use nix::errno::Errno;

/// The device mapper's ioctl commands.
#[derive(Debug, Clone, Copy)]
pub(super) enum DmCommand {
    Create = 0x03,
    Remove = 0x04,
    /// Activates the loaded table and resumes the device.
    Resume = 0x06,
    LoadTable = 0x09,
    Table = 0x0C,
    /// Queries the version of a target, which also loads its module.
    TargetVersion = 0x11,
}

/// `_IOWR(0xfd, …, struct dm_ioctl)`.
const REQUESTS: libc::Ioctl = 0xC138_FD00;

/// Ask for the table, not for the status.
pub(super) const TABLE: u32 = 1 << 4;
/// Do not freeze the mounted file system, because the writes of the freeze would be delayed too.
pub(super) const LEAVE_FILE_SYSTEM: u32 = 1 << 10;
/// Remove the device once its last user has closed it.
pub(super) const WHEN_CLOSED: u32 = 1 << 17;

const NAME: usize = 128;
const TEXT: usize = 1024;

/// `struct dm_ioctl`, `struct dm_target_spec` and the target's arguments.
#[repr(C)]
pub(super) struct DmMessage {
    version: [u32; 3],
    size: u32,
    start: u32,
    targets: u32,
    open_count: i32,
    flags: u32,
    event: u32,
    padding: u32,
    device: u64,
    name: [u8; NAME],
    uuid: [u8; 129],
    unused: [u8; 7],
    first_sector: u64,
    sectors: u64,
    status: i32,
    next: u32,
    kind: [u8; 16],
    text: [u8; TEXT],
}

impl DmMessage {
    pub(super) fn about(name: &str, flags: u32) -> DmMessage {
        // SAFETY: all fields are plain numbers, for which zero is valid.
        let mut message: DmMessage = unsafe { mem::zeroed() };
        message.version = [4, 0, 0];
        message.size = size_of::<DmMessage>() as u32;
        message.start = mem::offset_of!(DmMessage, first_sector) as u32;
        message.flags = flags;
        put(&mut message.name, name);
        message
    }

    /// Adds a table with one target.
    pub(super) fn with_table(mut self, sectors: u64, kind: &str, arguments: &str) -> DmMessage {
        self.targets = 1;
        self.sectors = sectors;
        self.next = (size_of::<DmMessage>() - mem::offset_of!(DmMessage, first_sector)) as u32;
        put(&mut self.kind, kind);
        put(&mut self.text, arguments);
        self
    }

    pub(super) fn device(&self) -> u64 {
        self.device
    }

    pub(super) fn sectors(&self) -> u64 {
        self.sectors
    }

    /// Returns the text that the device mapper target reported.
    pub(super) fn text(&self) -> String {
        let end = self.text.iter().position(|byte| *byte == 0);
        String::from_utf8_lossy(&self.text[..end.unwrap_or(TEXT)]).into_owned()
    }
}

/// Copies as much of `text` as fits, leaving room for the terminating zero.
fn put(field: &mut [u8], text: &str) {
    let length = text.len().min(field.len() - 1);
    field[..length].copy_from_slice(&text.as_bytes()[..length]);
}

/// The kernel's device mapper.
pub(super) struct DmControl(File);

impl DmControl {
    pub(super) const PATH: &str = "/dev/mapper/control";

    pub(super) fn open() -> io::Result<DmControl> {
        let file = File::options().read(true).write(true).open(Self::PATH)?;
        Ok(DmControl(file))
    }

    pub(super) fn ask(&self, request: DmCommand, mut message: DmMessage) -> io::Result<DmMessage> {
        let number = REQUESTS | request as libc::Ioctl;
        // SAFETY: the request reads and writes within the message, which states its size and outlives the call.
        Errno::result(unsafe { libc::ioctl(self.0.as_raw_fd(), number, &raw mut message) })?;
        Ok(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_layout_matches_the_kernel() {
        // This is the size of `struct dm_ioctl` that the request numbers encode, and the offset of the first target.
        assert_eq!(mem::offset_of!(DmMessage, first_sector), 0x138);
        assert_eq!(mem::offset_of!(DmMessage, text), 0x138 + 40);
        let message = DmMessage::about(&"n".repeat(200), 0).with_table(8, "delay", "7:0 0 0");
        assert_eq!(message.name[NAME - 1], 0);
        assert_eq!(message.text(), "7:0 0 0");
    }
}
