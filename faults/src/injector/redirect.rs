use node::journal::Undo;
use node::links::LinkName;
use node::tool::tc::{self, Attach, FilterAction, Preference};

use super::passage::Occupants;
use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::net::flow::Flow;

/// Redirects the packets of `flow` that leave through `device` to another link. This happens before the device's own
/// qdisc, which is left unchanged. Returns the preference of the first filter.
///
/// # Errors
/// Fails if all our filter preferences are in use, or the kernel lacks a required feature.
pub(super) fn redirect(
    device: &LinkName,
    flow: &Flow,
    over: &LinkName,
    applied: &mut AppliedChanges,
    occupants: &mut Occupants,
) -> Result<Preference, FaultError> {
    let hooks = Undo::DeleteClsact {
        device: device.clone(),
    };
    match occupants
        .common(applied)
        .make(hooks, || Ok(tc::add_clsact(device).run().map(drop)?))
    {
        // An existing `clsact` qdisc is not ours, so it needs no undo.
        Err(error) if error.is_refusal() => {}
        made => made?,
    }
    let [egress, _] = tc::show_filters(device);
    let places = free_preferences(&egress.run()?, flow).ok_or_else(|| {
        let reason = format!("all of depbench's filter slots on link {device} are taken");
        FaultError::unavailable("a detour", reason)
    })?;
    for preference in places {
        applied.note(Undo::DeleteFilters {
            device: device.clone(),
            preference,
        })?;
    }
    for filter in flow.filters(places, &FilterAction::Redirect(over.clone())) {
        tc::add_filter(device, Attach::Egress, &filter).run()?;
    }
    Ok(places[0])
}

/// Finds two unused filter preferences in the output of `tc`.
fn free_preferences(shown: &str, flow: &Flow) -> Option<[Preference; 2]> {
    let is_free = |place: &Preference| {
        let mark = format!("pref {place} ");
        !shown.contains(&mark)
    };
    let mut free = (0..=u8::MAX / 2)
        .map(|pair| [2 * pair, 2 * pair + 1].map(Preference::ours))
        .filter(|places| places.iter().all(is_free));
    // An exemption hides its packets from all later filters, so faults without one must come first.
    if flow.exempt.is_empty() {
        free.next()
    } else {
        free.next_back()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skips_filter_preferences_that_are_in_use() {
        assert_eq!(
            free_preferences("", &Flow::default()),
            Some([0, 1].map(Preference::ours))
        );
        let shown = "filter protocol ip pref 56065 u32 chain 0\nfilter protocol ip pref 56066 u32 chain 0\n";
        assert_eq!(
            free_preferences(shown, &Flow::default()),
            Some([4, 5].map(Preference::ours))
        );
    }
}
