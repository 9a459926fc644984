//! Spreads the CPU-intensive rendering and compression of figures over several threads.

use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, Builder};

/// Threads are limited because each holds an image in memory.
const MAX_THREADS: usize = 8;

/// Applies `work` to all items in parallel, and returns the results in order. After an error, items that have not
/// started are skipped, and one of the errors is returned.
pub(crate) fn try_map<T: Sync, R: Send, E: Send>(
    items: &[T],
    work: impl Fn(&T) -> Result<R, E> + Sync,
) -> Result<Vec<R>, E> {
    let next = AtomicUsize::new(0);
    let worker = || {
        let mut done = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else {
                return Ok(done);
            };
            match work(item) {
                Ok(result) => done.push((index, result)),
                Err(error) => {
                    next.store(items.len(), Ordering::Relaxed);
                    return Err(error);
                }
            }
        }
    };
    let processors = thread::available_parallelism().map_or(1, NonZero::get);
    let helpers = processors
        .min(MAX_THREADS)
        .min(items.len())
        .saturating_sub(1);
    let mut done = thread::scope(|scope| {
        // If no thread can be spawned, the calling thread does all the work.
        let helpers = (0..helpers).map_while(|_| Builder::new().spawn_scoped(scope, worker).ok());
        let helpers: Vec<_> = helpers.collect();
        let mut done = worker()?;
        for helper in helpers {
            match helper.join() {
                Ok(more) => done.extend(more?),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        Ok(done)
    })?;
    done.sort_by_key(|(index, _)| *index);
    Ok(done.into_iter().map(|(_, result)| result).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preserves_order_and_stops_on_error() {
        let items: Vec<u32> = (0..1000).collect();
        let doubled = try_map(&items, |item| Ok::<_, String>(item * 2)).unwrap();
        assert_eq!(
            doubled,
            items.iter().map(|item| item * 2).collect::<Vec<_>>()
        );
        let refused = try_map(&items, |item| match item {
            400 => Err("400 is refused"),
            other => Ok(*other),
        });
        assert_eq!(refused, Err("400 is refused"));
        assert_eq!(try_map(&[], |()| Ok::<_, String>(())), Ok(Vec::new()));
    }
}
