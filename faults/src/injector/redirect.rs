//! The filters that lead a link's outgoing packets over a detour, and back into the link's own qdisc.

use node::journal::Undo;
use node::links::LinkName;
use node::tool::tc::{self, Attach, FilterAction, Preference};

use super::passage::Occupants;
use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::net::flow::Flow;

/// The preferences below this number let returning packets pass, before any filter could redirect them again.
const FIRST_REDIRECT: u8 = 84;

/// The place where filters see a link's outgoing packets, before its own qdisc does.
pub(super) struct EgressHook<'a> {
    device: &'a LinkName,
    /// The filters that were there before, as `tc` lists them.
    shown: String,
}

impl<'a> EgressHook<'a> {
    /// Gives the link an egress hook if it has none.
    pub(super) fn open(
        device: &'a LinkName,
        applied: &AppliedChanges,
        occupants: &mut Occupants,
    ) -> Result<Self, FaultError> {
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
        let shown = egress.run()?;
        Ok(EgressHook { device, shown })
    }

    /// Makes the packets that are written to `tap` leave through the link's qdisc. An ifb link does that by itself.
    ///
    /// # Errors
    /// Fails as [`Self::redirect`] does, and if that qdisc sorts packets by something that they lose in user space.
    pub(super) fn lead_back(
        &self,
        tap: &LinkName,
        applied: &mut AppliedChanges,
    ) -> Result<(), FaultError> {
        let device = self.device;
        if sorts_by_metadata(&tc::show_classifiers(device).run()?) {
            let reason = format!(
                "the qdisc of {device} sorts packets by their marks or cgroups, which a delay line would erase; sort them by address or port instead"
            );
            return Err(FaultError::unavailable("a detour", reason));
        }
        let preference = (0..FIRST_REDIRECT)
            .map(Preference::ours)
            .find(|place| is_free(&self.shown, *place))
            .ok_or_else(|| no_free_slot(device))?;
        applied.note(Undo::DeleteFilters {
            device: device.clone(),
            preference,
        })?;
        tc::pass_forwarded(tap, device, preference).run()?;
        // These two disappear with the tap device.
        tc::add_clsact(tap).run()?;
        tc::forward_all(tap, device).run()?;
        Ok(())
    }

    /// Redirects the packets of `flow` to another link, and leaves this link's qdisc unchanged. Returns the preference of the
    /// first filter.
    ///
    /// # Errors
    /// Fails if all our filter preferences are in use, or the kernel lacks a required feature.
    pub(super) fn redirect(
        self,
        flow: &Flow,
        over: &LinkName,
        applied: &mut AppliedChanges,
    ) -> Result<Preference, FaultError> {
        let device = self.device;
        let places = free_preferences(&self.shown, flow).ok_or_else(|| no_free_slot(device))?;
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
}

fn sorts_by_metadata(classifiers: &str) -> bool {
    let mut words = classifiers.split([' ', '(']);
    words.any(|word| ["fw", "mark", "cgroup", "meta", "route"].contains(&word))
}

fn is_free(shown: &str, place: Preference) -> bool {
    !shown.contains(&format!("pref {place} "))
}

fn no_free_slot(device: &LinkName) -> FaultError {
    let reason = format!("all of depbench's filter slots on link {device} are taken");
    FaultError::unavailable("a detour", reason)
}

/// Finds two unused filter preferences in the output of `tc`.
fn free_preferences(shown: &str, flow: &Flow) -> Option<[Preference; 2]> {
    let mut free = (FIRST_REDIRECT / 2..=u8::MAX / 2)
        .map(|pair| [2 * pair, 2 * pair + 1].map(Preference::ours))
        .filter(|places| places.iter().all(|place| is_free(shown, *place)));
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
    fn recognises_classes_that_depend_on_more_than_the_packet() {
        let filter =
            |rest| sorts_by_metadata(&format!("filter parent 1: protocol ip pref 1 {rest}"));
        assert!(filter("fw chain 0 handle 0x6 classid 1:3"));
        assert!(filter(
            "u32 chain 0 flowid 1:3\n  mark 0x0006 0xffff (success 0)"
        ));
        assert!(!filter(
            "u32 chain 0 flowid 1:3\n  match 0a000003/ffffffff at 16"
        ));
    }

    #[test]
    fn skips_filter_preferences_that_are_in_use() {
        assert_eq!(
            free_preferences("", &Flow::default()),
            Some([84, 85].map(Preference::ours))
        );
        let shown = "filter protocol ip pref 56149 u32 chain 0\nfilter protocol ip pref 56150 u32 chain 0\n";
        assert_eq!(
            free_preferences(shown, &Flow::default()),
            Some([88, 89].map(Preference::ours))
        );
    }
}
