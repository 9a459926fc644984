//! A block device over another that delays its operations: the kernel's `dm-delay`.
//!
//! The kernel removes it when its last user, a mount, is gone. Its name is also in the journal: a crash may come before the
//! mount, and an unmount would wait for operations that are still delayed.

mod control;

use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use vocab::units::Span;

use crate::blockdev::DeviceNumber;
use crate::error::{SystemError, cannot};
use crate::facts::{Capability, tick};
use crate::journal::{Journal, JournalEntry, JournalError, Undo};
use crate::loopdisk::LoopDiskError;
use crate::tag;
use control::{DmCommand, DmControl, DmMessage, LEAVE_FILE_SYSTEM, TABLE, WHEN_CLOSED};

const TARGET: &str = "delay";

/// How long to wait for the last user to close a device.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);

/// The delays of a device. The kernel takes whole milliseconds, and applies them with the accuracy of its timer tick.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Delays {
    /// The delay that is added to each read.
    pub read: Span,
    /// The delay that is added to each write.
    pub write: Span,
    /// The delay that is added to each cache flush. Every sync causes one flush.
    pub flush: Span,
}

impl Delays {
    /// Rounds each non-zero delay down to whole ticks, but to at least one, because the kernel's timers fire up to a
    /// tick late.
    fn in_whole_ticks(self, tick: Span) -> Delays {
        let tick = tick.duration().as_micros().max(1);
        let whole = |delay: Span| match delay.duration().as_micros() {
            0 => Span::ZERO,
            micros => {
                let whole = (micros / tick).max(1) * tick;
                Duration::from_micros(u64::try_from(whole).unwrap_or(u64::MAX)).into()
            }
        };
        Delays {
            read: whole(self.read),
            write: whole(self.write),
            flush: whole(self.flush),
        }
    }
}

/// The cumulative operation counts of a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct IoCounts {
    /// The number of reads and writes together.
    pub transfers: u64,
    /// The number of flush requests.
    pub flushes: u64,
}

/// A `dm-delay` device, which is removed when its last user closes it.
#[derive(Debug)]
pub(crate) struct DelayDevice {
    handle: DelayHandle,
    path: PathBuf,
    /// Keeps the device open, and therefore alive, until it is mounted.
    file: File,
    entry: JournalEntry,
}

/// A handle for reading and changing a device's delays. It does not keep the device alive.
#[derive(Debug, Clone)]
pub struct DelayHandle {
    name: String,
    number: DeviceNumber,
    below: DeviceNumber,
    sectors: u64,
}

/// Checks whether the kernel has `dm-delay` and this process may use it.
pub fn available() -> Capability {
    let ask = || {
        let control = DmControl::open().map_err(|error| {
            let path = DmControl::PATH;
            format!("{path} cannot be opened: {error} (does the kernel have the module dm-mod?)")
        })?;
        let version = control.ask(DmCommand::TargetVersion, DmMessage::about(TARGET, 0));
        version.map(drop).map_err(|error| format!(
            "the device mapper has no target `{TARGET}`: {error} (does the kernel have the module dm-delay, and is it 5.4 or newer?)"
        ))
    };
    ask().into()
}

impl DelayDevice {
    /// Creates a device without delays on top of `below`, whose device number is `number`.
    pub(crate) fn over(
        below: &Path,
        number: DeviceNumber,
        journal: &Journal,
    ) -> Result<DelayDevice, LoopDiskError> {
        let over = |attempt: &str| cannot(format!("{attempt} over {}", below.display()));
        let sectors = File::open(below)
            .and_then(|mut file| file.seek(SeekFrom::End(0)))
            .map_err(over("measure the disk for a delay"))?
            / 512;
        let control = DmControl::open().map_err(over("open the device mapper for a delay"))?;
        let name = name_for(&journal.owner().to_string());
        let entry = journal.record(Undo::RemoveDelay { name: name.clone() })?;
        let make = || -> io::Result<(DeviceNumber, PathBuf, File)> {
            control.ask(DmCommand::Create, DmMessage::about(&name, 0))?;
            let loaded = load(&control, &name, sectors, number, Delays::default())?;
            let device = DeviceNumber::of(loaded.device());
            let path = PathBuf::from(format!("/dev/dm-{}", device.minor));
            let file = File::options().read(true).write(true).open(&path)?;
            control.ask(DmCommand::Remove, DmMessage::about(&name, WHEN_CLOSED))?;
            Ok((device, path, file))
        };
        match make() {
            Ok((made, path, file)) => Ok(DelayDevice {
                handle: DelayHandle {
                    name,
                    number: made,
                    below: number,
                    sectors,
                },
                path,
                file,
                entry,
            }),
            Err(error) => {
                // Report the original error. An undo that fails stays in the journal.
                let _failed = entry.undo();
                Err(over("create a dm-delay device")(error).into())
            }
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn handle(&self) -> DelayHandle {
        self.handle.clone()
    }

    /// Closes the device and waits until the kernel has removed it. It must be unmounted first.
    pub(crate) fn remove(self) -> Result<(), JournalError> {
        drop(self.file);
        self.entry.undo()
    }
}

impl DelayHandle {
    /// Returns the device's name, for messages.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Sets the delays for future operations, and releases those that are waiting.
    pub fn set(&self, delays: Delays) -> Result<(), SystemError> {
        let set = || {
            let control = DmControl::open()?;
            let delays = delays.in_whole_ticks(tick());
            load(&control, &self.name, self.sectors, self.below, delays).map(drop)
        };
        set().map_err(cannot(format!("set the delay of {}", self.name)))
    }

    /// Returns the current delays.
    pub fn delays(&self) -> Result<Delays, SystemError> {
        let show = || {
            let control = DmControl::open()?;
            let message = control.ask(DmCommand::Table, DmMessage::about(&self.name, TABLE))?;
            delays_in(&message.text())
                .ok_or_else(|| io::Error::other(format!("its table is `{}`", message.text())))
        };
        show().map_err(cannot(format!("read the delay of {}", self.name)))
    }

    /// Counts the operations so far, including those that are still delayed.
    pub fn passed(&self) -> Result<IoCounts, SystemError> {
        let count = || -> io::Result<IoCounts> {
            let control = DmControl::open()?;
            let status = control.ask(DmCommand::Table, DmMessage::about(&self.name, 0))?;
            let waiting = numbers(&status.text());
            let own = counters(self.number)?;
            // The kernel counts flushes on the underlying device, where the requests are issued.
            let below = counters(self.below)?;
            let sum = |numbers: &[u64], places: &[usize]| -> u64 {
                places.iter().filter_map(|place| numbers.get(*place)).sum()
            };
            Ok(IoCounts {
                transfers: sum(&own, &[0, 4]) + sum(&waiting, &[0, 1]),
                flushes: sum(&below, &[15]) + sum(&waiting, &[2]),
            })
        };
        count().map_err(cannot(format!("ask {}", self.name)))
    }
}

/// Clears the delays of one of our devices and removes it, waiting for its last user. A missing device is not an error.
pub(crate) fn remove(name: &str) -> io::Result<()> {
    let control = match DmControl::open() {
        // Without a device mapper there is no device.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        control => control?,
    };
    let gone = |error: &io::Error| error.raw_os_error() == Some(libc::ENXIO);
    if let Ok(shown) = control.ask(DmCommand::Table, DmMessage::about(name, TABLE))
        && delays_in(&shown.text()).is_some_and(|delays| delays != Delays::default())
        && let Some(below) = shown.text().split(' ').next().and_then(DeviceNumber::parse)
    {
        match load(&control, name, shown.sectors(), below, Delays::default()) {
            Err(error) if !gone(&error) => return Err(error),
            _ => {}
        }
    }
    let deadline = Instant::now() + REMOVAL_TIMEOUT;
    loop {
        match control.ask(DmCommand::Remove, DmMessage::about(name, WHEN_CLOSED)) {
            Err(error) if gone(&error) => return Ok(()),
            Err(error) => return Err(error),
            Ok(_) if Instant::now() > deadline => {
                return Err(io::Error::other("it is still in use, most likely mounted"));
            }
            Ok(_) => thread::sleep(Duration::from_millis(20)),
        }
    }
}

/// Whether a device of this name can be ours.
pub(crate) fn is_ours(name: &str) -> bool {
    name.starts_with(tag::PREFIX) && !name.contains('/')
}

/// Device names are short. The end of an owner's name is kept, because it is unique.
fn name_for(owner: &str) -> String {
    const MAX_OWNER_LENGTH: usize = 127 - tag::PREFIX.len();
    let start = owner.len().saturating_sub(MAX_OWNER_LENGTH);
    let start = (start..owner.len()).find(|start| owner.is_char_boundary(*start));
    format!("{}{}", tag::PREFIX, &owner[start.unwrap_or_default()..])
}

/// Loads a new table and resumes the device with it.
fn load(
    control: &DmControl,
    name: &str,
    sectors: u64,
    below: DeviceNumber,
    delays: Delays,
) -> io::Result<DmMessage> {
    let table = DmMessage::about(name, 0).with_table(sectors, TARGET, &table(below, delays));
    control.ask(DmCommand::LoadTable, table)?;
    control.ask(DmCommand::Resume, DmMessage::about(name, LEAVE_FILE_SYSTEM))
}

fn table(below: DeviceNumber, delays: Delays) -> String {
    let millis = |delay: Span| delay.duration().as_micros().div_ceil(1000);
    let each = [delays.read, delays.write, delays.flush];
    each.map(|delay| format!("{below} 0 {}", millis(delay)))
        .join(" ")
}

/// Parses the delays from a table such as `7:0 0 20 7:0 0 20 7:0 0 50`.
fn delays_in(table: &str) -> Option<Delays> {
    let words: Vec<&str> = table.split_whitespace().collect();
    let delay = |index: usize| Some(Span::millis(words.get(index)?.parse().ok()?));
    Some(Delays {
        read: delay(2)?,
        write: delay(5)?,
        flush: delay(8)?,
    })
}

fn counters(device: DeviceNumber) -> io::Result<Vec<u64>> {
    Ok(numbers(&fs::read_to_string(format!(
        "/sys/dev/block/{device}/stat"
    ))?))
}

fn numbers(text: &str) -> Vec<u64> {
    text.split_whitespace()
        .map(|word| word.parse().unwrap_or_default())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_round_trip_through_a_table() {
        let delays = Delays {
            read: Span::ZERO,
            write: Span::ZERO,
            flush: Span::millis(50),
        };
        let below = DeviceNumber { major: 7, minor: 3 };
        let text = table(below, delays);
        assert_eq!(text, "7:3 0 0 7:3 0 0 7:3 0 50");
        assert_eq!(delays_in(&text), Some(delays));
        assert_eq!(delays_in("7:3 0 20"), None);
        let whole = Delays {
            flush: Span::millis(205),
            write: Span::millis(3),
            ..delays
        }
        .in_whole_ticks(Span::millis(10));
        assert_eq!(
            [whole.read, whole.write, whole.flush],
            [0, 10, 200].map(Span::millis)
        );
        let fine = Delays {
            flush: "1500us".parse().unwrap(),
            ..delays
        };
        assert!(table(below, fine).ends_with(" 2"));
    }

    #[test]
    fn device_names_are_tagged_and_fit_the_length_limit() {
        let name = name_for(&format!("{}-n1-17-4711", "é".repeat(90)));
        assert!(name.len() <= 127 && is_ours(&name), "{name}");
        assert!(name.ends_with("-17-4711"));
        assert!(!is_ours("vg0-root") && !is_ours("depbench-/x"));
    }
}
