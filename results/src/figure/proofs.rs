//! The faults of cells, and what proves that they took effect.

use super::subject::Subject;
use super::{PanelSpec, ShapeCheck};
use crate::disk::TrialDir;
use crate::error::ResultsError;
use crate::record::{EventKind, ProbeMoment};
use crate::sheet::Sheet;
use crate::stats::BoundVerdict;
use crate::table::{significant, thousands};

/// A row for each cell, from its first valid trial.
pub(super) fn of(
    panel: &PanelSpec,
    subjects: &[&Subject<'_>],
) -> Result<(Sheet, Vec<ShapeCheck>), ResultsError> {
    let mut sheet = Sheet::new(["cell", "injected", "probes, before → during"]);
    let mut checks = Vec::new();
    for subject in subjects {
        let all: Vec<String> = subject.labels.keys().cloned().collect();
        let what = subject.name(if panel.by.is_empty() { &all } else { &panel.by });
        let (mut injected, mut proof, mut is_proven) = (String::new(), subject.gap(), false);
        if let Some((_, dir)) = subject.trials().first() {
            let events = dir.events()?;
            let of_fault = |kind| {
                events
                    .iter()
                    .find(|event| event.kind == kind && event.fault.is_some())
            };
            let (effective, doubt) = (
                of_fault(EventKind::FaultEffective),
                of_fault(EventKind::Warning),
            );
            injected = effective
                .map(|event| event.detail.clone())
                .unwrap_or_default();
            proof = doubt.map_or(probes(dir)?, |event| event.detail.clone());
            is_proven = effective.is_some() && doubt.is_none();
        }
        sheet.push([what.clone(), injected, proof]);
        let (ours, verdict) = match is_proven {
            true => ("took effect", BoundVerdict::Inside),
            false => ("not proven", BoundVerdict::Inconclusive),
        };
        checks.push(ShapeCheck {
            series: String::new(),
            what,
            ours: ours.to_owned(),
            published: "injected".to_owned(),
            difference: None,
            verdict,
        });
    }
    Ok((sheet, checks))
}

/// Those that the fault has changed.
fn probes(dir: &TrialDir) -> Result<String, ResultsError> {
    let readings = dir.probes()?;
    let at = |moment| {
        readings
            .iter()
            .filter(move |reading| reading.moment == moment)
    };
    let show = |value: f64| {
        if value >= 1e3 || value.fract() == 0.0 {
            thousands(value)
        } else {
            significant(value)
        }
    };
    let mut seen = std::collections::BTreeSet::new();
    let texts = at(ProbeMoment::During)
        .filter(|one| seen.insert(&one.probe))
        .filter_map(|during| {
            let before = at(ProbeMoment::Before)
                .find(|one| (&one.probe, &one.node) == (&during.probe, &during.node))?;
            let text = format!(
                "{} {} → {} {}",
                during.probe,
                show(before.value),
                show(during.value),
                during.unit
            );
            (before.value != during.value).then(|| text.trim_end().to_owned())
        });
    Ok(texts.collect::<Vec<_>>().join("; "))
}
