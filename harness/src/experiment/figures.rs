//! A figure must be one that the cells of the experiment can fill.

use vocab::problem::{FieldPath, Problem, Problems, Validate};

use super::{Cell, Spec};

pub(super) fn check(spec: &Spec, cells: &[Cell]) -> Vec<Problem> {
    let labels = cells.iter().map(|cell| {
        let mut labels = cell.parameters();
        labels.insert("target".to_owned(), cell.target.target().name().into());
        labels
    });
    let labels: Vec<_> = labels.collect();
    let mut problems = Problems::default();
    for (index, figure) in spec.figures.iter().enumerate() {
        let at = FieldPath::root().key("figures").index(index);
        figure.validate(&at, &mut problems);
        if spec.figures[..index]
            .iter()
            .any(|earlier| earlier.name == figure.name)
        {
            problems.add(at.key("name"), "an earlier figure has this name");
        }
        for (index, panel) in figure.panels.iter().enumerate() {
            panel.check_labels(&labels, &at.key("panels").index(index), &mut problems);
        }
    }
    problems.into_vec()
}
