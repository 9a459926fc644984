//! The file names of figures, without extensions. They avoid `%`, which starts a comment in LaTeX.

use std::collections::BTreeSet;

use results::TrialSetup;
use results::stats::CellAnalysis;
use vocab::ids::CellId;

/// The maximum length of a cell's part of a name in bytes, which leaves room for the rest.
const MAX_LENGTH: usize = 150;

/// The file name of a figure of one trial; `cell` is its cell's part.
pub(crate) fn of_trial(kind: &str, cell: &str, setup: &TrialSetup) -> String {
    format!("{kind}-{cell}-{}", setup.id.number)
}

/// Returns the file name for one part of a figure that is split. Only the parts after the first are numbered.
pub(crate) fn of_part(kind: &str, index: usize) -> String {
    match index {
        0 => kind.to_owned(),
        later => format!("{kind}-{}", later + 1),
    }
}

/// Returns each cell's part of a file name, which is its ID unless that contains `%` or is too long.
pub(crate) fn of_cells(cells: &[CellAnalysis]) -> Vec<String> {
    let names: Vec<&str> = cells.iter().map(|cell| cell.id.as_str()).collect();
    unique(&names)
}

fn unique(cells: &[&str]) -> Vec<String> {
    // An ID that was read from a file may contain unsafe characters.
    let plain = |cell: &str| CellId::new(cell).as_str().replace('%', "pct");
    let stays = |cell: &&&str| plain(cell) == **cell && cell.len() <= MAX_LENGTH;
    let mut taken: BTreeSet<String> = cells
        .iter()
        .filter(stays)
        .map(|cell| (*cell).to_owned())
        .collect();
    let mut name = |cell: &&str| {
        if stays(&cell) {
            return (*cell).to_owned();
        }
        let plain = format!("{:.MAX_LENGTH$}", plain(cell));
        let numbered = (2..).map(|number| format!("{plain}-{number}"));
        let mut free = std::iter::once(plain.clone()).chain(numbered);
        free.find(|name| taken.insert(name.clone()))
            .expect("there are more numbers than cells")
    };
    cells.iter().map(&mut name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_are_unique_and_safe_for_latex() {
        let cells = [
            "etcd,share=5%",
            "etcd,share=5pct",
            "etcd,share=0.5",
            "a%,b=pct",
            "apct,b=%",
            "../x",
        ];
        assert_eq!(
            unique(&cells),
            [
                "etcd,share=5pct-2",
                "etcd,share=5pct",
                "etcd,share=0.5",
                "apct,b=pct",
                "apct,b=pct-2",
                ".._x"
            ]
        );
        let long = "%".repeat(130);
        let names = unique(&[&long, &format!("{long}x")]);
        assert_eq!(names[0].len(), MAX_LENGTH);
        assert_eq!(names[1], format!("{}-2", names[0]));
    }
}
