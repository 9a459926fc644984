//! Random walks through state spaces that are too large for an exhaustive search.

use std::ops::Range;

use super::*;

/// Follows random paths from the initial state to a terminal one. Returns the number of distinct states visited, or the
/// first violation.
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
            // The choice depends only on the path's number and the depth, so that a failing path can be replayed.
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
