//! Random ways through what is too large to be walked through.

use std::ops::Range;

use super::*;

/// Goes so many ways from the start to where nothing more can happen; the first violation, or how many different states
/// were on them.
pub(super) fn sample(scope: Scope, rules: Rules, ways: Range<u64>) -> Result<usize, String> {
    let searches = scope.searches();
    let mut seen = BTreeSet::new();
    let mut next = Vec::new();
    let mut known = Arrivals::default();
    for way in ways {
        let position = way as usize % searches.len();
        let mut world = World::start(&searches[position]);
        let mut can_still_conflict = true;
        for depth in 0u64.. {
            world.steps(&scope, &rules, &mut known, &mut next);
            if next.is_empty() {
                break;
            }
            // The same for the same way, so that one that found something can be gone again.
            let picked = hash_of(&(way, depth)) as usize % next.len();
            world = next.swap_remove(picked);
            next.clear();
            let found = world.check();
            found.map_err(|violation| format!("way {way}: {violation}"))?;
            world.close_lost_rounds();
            let could_conflict = std::mem::replace(
                &mut can_still_conflict,
                world.can_still_conflict(&scope, &rules),
            );
            if can_still_conflict && !could_conflict {
                return Err(format!(
                    "way {way}: what was out of reach is in reach again"
                ));
            }
            seen.insert((position, world.fingerprint(&scope)));
        }
    }
    Ok(seen.len())
}
