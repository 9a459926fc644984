//! A simulated test over many seeds, on all cores.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use super::life::{Counts, Life};
use crate::number;

/// Runs `live` with `count` seeds and returns the sums of what they counted.
///
/// `DEPFAST_SEEDS` sets another count, `DEPFAST_FROM` the first seed, and `DEPFAST_SEED` a single one.
///
/// # Panics
///
/// Panics if `live` finds a violation or panics with any seed. The seeds and their violations are printed.
pub fn check_seeds(count: u64, live: impl Fn(u64) -> Result<Life, String> + Sync) -> Counts {
    let single = number("DEPFAST_SEED");
    let first = single.or(number("DEPFAST_FROM")).unwrap_or(0);
    let count = single.map_or(number("DEPFAST_SEEDS").unwrap_or(count), |_| 1);
    let next = AtomicU64::new(first);
    let (total, violations) = (Mutex::new(Counts::new()), Mutex::new(Vec::new()));
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= first + count {
                return;
            }
            match outcome(|| live(seed)) {
                Ok(life) => {
                    let mut total = total.lock().unwrap();
                    for (name, number) in life.counts.into_iter().chain([("seeds", 1)]) {
                        *total.entry(name).or_default() += number;
                    }
                }
                Err(violation) => {
                    println!("DEPFAST_SEED={seed}: {violation}");
                    violations.lock().unwrap().push(seed);
                }
            }
        }
    };
    on_all_cores(work);
    let total = total.into_inner().unwrap();
    println!("{total:?}");
    let mut violations = violations.into_inner().unwrap();
    violations.sort_unstable();
    assert!(
        violations.is_empty(),
        "seeds with violations: {violations:?}"
    );
    total
}

/// The first seed from `first` on with which `live` finds a violation, and that violation. It tries `count` seeds at most.
///
/// `DEPFAST_FROM` sets another first seed, and `DEPFAST_SEEDS` another count.
pub fn first_violation(
    first: u64,
    count: u64,
    live: impl Fn(u64) -> Result<Life, String> + Sync,
) -> Option<(u64, String)> {
    let first = number("DEPFAST_FROM").unwrap_or(first);
    let end = first + number("DEPFAST_SEEDS").unwrap_or(count);
    let (next, found) = (AtomicU64::new(first), Mutex::new(Vec::new()));
    // Seeds are started in order and always run to the end, so the lowest failing seed that is found is the first one.
    on_all_cores(|| {
        while found.lock().unwrap().is_empty() {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= end {
                return;
            }
            if let Err(violation) = outcome(|| live(seed)) {
                found.lock().unwrap().push((seed, violation));
            }
        }
    });
    found.into_inner().unwrap().into_iter().min()
}

fn on_all_cores(work: impl Fn() + Sync) {
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(&work);
        }
    });
}

/// Returns the result of one run, treating a panic as a violation.
pub fn outcome<T>(live: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(live)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied());
        Err(text.unwrap_or("a replica panicked").to_owned())
    })
}
