//! Chooses the two cells that a headline sets side by side, and says whether they were shown to differ.

use verdict::{Analysis, BoundVerdict, CellAnalysis};

use super::measure::Measure;
use super::subject::Subject;
use crate::answer::finding::{Finding, has_fault_phase, has_violation};
use crate::answer::is_of_system;

/// The cells that a headline speaks of.
pub(super) struct Contrast<'a> {
    pub(super) subject: Subject<'a>,
    /// The quantity in which both cells are described, if the subject has one.
    pub(super) measure: Option<Measure>,
    pub(super) worst: &'a Finding,
    /// A cell that differs from the worst in one thing, and whether its result was shown to differ too.
    pub(super) other: Option<(&'a Finding, bool)>,
}

impl<'a> Contrast<'a> {
    /// The first of the `findings` that was measured chooses the subject. Returns `None` if there is none.
    pub(super) fn of(analysis: &'a Analysis, findings: &'a [Finding]) -> Option<Contrast<'a>> {
        let cell = |finding: &Finding| &analysis.cells[finding.cell];
        let mut ranked = Vec::from_iter(findings);
        ranked.retain(|one| !cell(one).phases.is_empty() || cell(one).crashes().is_some());
        let has_faults = ranked.iter().any(|one| has_fault_phase(cell(one)));
        ranked.retain(|one| has_fault_phase(cell(one)) == has_faults);
        let (first, last) = (cell(ranked.first()?), cell(ranked.last()?));
        let subject = Subject::of(first, analysis.stopped.contains(&first.id));
        ranked.retain(|one| subject.applies_to(cell(one)));
        // Without faults, the last load of the experiment stands for all, if several systems had it.
        let had_last_load = |one: &&Finding| differing(last, cell(one)).all(is_of_system);
        let is_sound = !has_faults && !has_violation(first) && first.crashes().is_none();
        if is_sound && ranked.iter().copied().filter(had_last_load).count() > 1 {
            ranked.retain(had_last_load);
        }
        ranked.sort_by_cached_key(|one| subject.rank(cell(one)));
        let (worst, others) = ranked.split_first()?;
        let mut contrast = Contrast {
            measure: subject.measure(cell(worst)),
            subject,
            worst,
            other: None,
        };
        let others = comparable(analysis, cell(worst), others);
        let different = others
            .iter()
            .rfind(|other| contrast.differ(cell(worst), cell(other)));
        let other = different.or(others.last());
        contrast.other = other.map(|other| (*other, different.is_some()));
        Some(contrast)
    }

    /// Two cells differ if only one crashed, if one keeps the objective and the other breaks it, or if their numbers show it.
    fn differ(&self, a: &CellAnalysis, b: &CellAnalysis) -> bool {
        let verdicts = [a, b].map(|cell| self.subject.verdict(cell));
        let decided = [BoundVerdict::Inside, BoundVerdict::Outside];
        match [a, b].map(|cell| cell.crashes().is_some()) {
            [false, false] => {
                decided.iter().all(|one| verdicts.contains(&Some(*one)))
                    || (self.measure.iter()).any(|measure| measure.tells_apart(a, b))
            }
            [first, second] => first != second,
        }
    }

    /// Says that no difference was shown, unless one was, or both cells are described by the same words anyway.
    pub(super) fn denial(&self, analysis: &Analysis) -> Option<String> {
        let (other, _) = self.other.filter(|(_, differs)| !differs)?;
        let cells = [self.worst, other].map(|finding| &analysis.cells[finding.cell]);
        let [first, second] = cells.map(|cell| self.subject.verdict(cell));
        let respect = match &self.measure {
            _ if cells[0].crashes().is_some() => return None,
            None if first == second => return None,
            None => return Some("No difference in this respect was shown".to_owned()),
            Some(measure) => measure.noun(),
        };
        let why = if cells.iter().any(|cell| cell.valid_trials().count() == 1) {
            ", because one trial cannot rule out chance"
        } else {
            ""
        };
        Some(format!("No difference in {respect} was shown{why}"))
    }
}

/// Returns the other systems under the same conditions as the `worst` cell. If there are none, it returns the cells of the same
/// target that differ in a single setting.
fn comparable<'f>(
    analysis: &Analysis,
    worst: &CellAnalysis,
    others: &[&'f Finding],
) -> Vec<&'f Finding> {
    let select = |wanted: &dyn Fn(&CellAnalysis) -> bool| {
        let all = others.iter().copied();
        Vec::from_iter(all.filter(|other| wanted(&analysis.cells[other.cell])))
    };
    let systems = select(&|other| differing(worst, other).all(is_of_system));
    if systems.is_empty() {
        select(&|other| other.target == worst.target && differing(worst, other).count() == 1)
    } else {
        systems
    }
}

/// The paths of the settings in which two cells differ.
fn differing<'a>(a: &'a CellAnalysis, b: &'a CellAnalysis) -> impl Iterator<Item = &'a str> {
    let only_of_b = b
        .parameters
        .keys()
        .filter(|path| !a.parameters.contains_key(*path));
    let paths = a.parameters.keys().chain(only_of_b).map(String::as_str);
    paths.filter(|path| a.parameters.get(*path) != b.parameters.get(*path))
}
