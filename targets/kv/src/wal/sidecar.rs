//! A small value that is kept beside a log, as evidence that shows when a log has lost data.
//!
//! Changes are written in the background, and a value that is out of date only means that less is noticed. The file has two slots in
//! different pages, which are written in turn, so a crash during a write leaves the previous value.

use std::io;
use std::time::Duration;

use depfast::disk::Flush;
use depfast::wire::Wire;
use depfast::{Disk, Env, File, ValueEvent};

use super::{read_checked, write_checked};

/// A slot holds `version u64 | value | checksum u32`.
const SLOT_BYTES: usize = 4096;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A value whose changes are written to its file in the background. Its encoding must be shorter than 4,000 bytes.
pub struct Sidecar<T> {
    value: ValueEvent<T>,
    durable: ValueEvent<T>,
}

impl<T: Wire + Clone + Default + PartialEq + 'static> Sidecar<T> {
    /// Reads the value, which is the default if the file is missing or damaged. The file is created by the first change.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub async fn open(env: &Env, name: &'static str) -> io::Result<Self> {
        Self::open_or_create(env, name, T::default()).await
    }

    /// Reads the value. If there is none, it writes `first`, and returns when that is durable.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub async fn open_or_create(env: &Env, name: &'static str, first: T) -> io::Result<Self> {
        let (mut version, mut stored) = match latest_slot(&env.disk(), name).await? {
            Some(slot) => slot,
            None => {
                let slot = (0, first);
                if slot.1 != T::default() {
                    write(env, name, &mut None, &slot).await?;
                }
                slot
            }
        };
        let value = ValueEvent::new(env, stored.clone());
        let durable = ValueEvent::new(env, stored.clone());
        let (wanted, written, writer) = (value.clone(), durable.clone(), env.clone());
        env.spawn(async move {
            let mut file = None;
            loop {
                wanted
                    .wait("sidecar change", |value| *value != stored)
                    .await;
                let next = (version + 1, wanted.with(T::clone));
                match write(&writer, name, &mut file, &next).await {
                    Ok(()) => {
                        (version, stored) = next;
                        written.set(stored.clone());
                    }
                    Err(_) => writer.timeout("disk that refuses", RETRY_DELAY).await,
                }
            }
        });
        Ok(Self { value, durable })
    }

    /// Reads the value once, and leaves the file as it is.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub async fn read(disk: &Disk, name: &str) -> io::Result<Option<T>> {
        Ok(latest_slot(disk, name).await?.map(|(_, value)| value))
    }

    /// Creates a value without a file, for an in-memory replica.
    pub fn in_memory(env: &Env) -> Self {
        let value = ValueEvent::new(env, T::default());
        Self {
            durable: value.clone(),
            value,
        }
    }

    /// The latest value, which may not be durable yet.
    pub fn get(&self) -> T {
        self.value.with(T::clone)
    }

    /// Suspends the coroutine until the value on disk satisfies `holds`.
    pub async fn flushed(&self, holds: impl Fn(&T) -> bool) {
        self.durable.wait("durable sidecar", holds).await;
    }

    /// Replaces the value.
    pub fn set(&self, value: T) {
        self.value.set(value);
    }
}

async fn latest_slot<T: Wire>(disk: &Disk, name: &str) -> io::Result<Option<(u64, T)>> {
    let bytes = match disk.open_existing(name).wait("read sidecar").await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?.read(0, 2 * SLOT_BYTES).wait("read sidecar").await?,
    };
    let slots = bytes
        .chunks(SLOT_BYTES)
        .filter_map(read_checked::<(u64, T)>);
    Ok(slots.max_by_key(|slot| slot.0))
}

async fn write<T: Wire>(
    env: &Env,
    name: &str,
    file: &mut Option<File>,
    slot: &(u64, T),
) -> io::Result<()> {
    let file = match file {
        Some(file) => file,
        None => file.insert(env.disk().open(name).wait("write sidecar").await?),
    };
    file.write(
        slot.0 % 2 * SLOT_BYTES as u64,
        vec![write_checked(slot)],
        Flush::Data,
    )
    .wait("write sidecar")
    .await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use depfast::NodeId;
    use depfast::sim::Sim;

    use super::*;

    #[test]
    fn a_crash_leaves_the_old_or_the_new_value() {
        let (sim, found) = (Sim::new(1), Rc::new(Cell::new(0)));
        for life in 0..300 {
            let found = Rc::clone(&found);
            sim.start(NodeId(1), |env| async move {
                let sidecar = Sidecar::<u64>::open(&env, "value").await.unwrap();
                let before = found.replace(sidecar.get());
                assert!([before, before + 1].contains(&sidecar.get()));
                sidecar.set(sidecar.get() + 1);
                env.terminated().await;
            });
            sim.run_for(Duration::from_micros(400 + 2 * life));
        }
        assert!((50..250).contains(&found.get()), "{found:?}");
    }
}
