//! Says what became of the writes that were read back.

use records::WriteTally;
use sheet::thousands;
use verdict::CellAnalysis;

/// A loss in an invalid trial is a loss too.
pub(super) fn tally<'a>(cells: impl IntoIterator<Item = &'a CellAnalysis>) -> WriteTally {
    let trials = cells.into_iter().flat_map(|cell| &cell.trials);
    trials.filter_map(|trial| trial.record.read_back).sum()
}

fn of_all(part: u64, tally: WriteTally) -> String {
    let [count, all] = [part, tally.acknowledged].map(|count| thousands(count as f64));
    format!("{count} of the {all} acknowledged writes that depbench checked")
}

/// Returns the sentence for the headline, if a cell has lost writes. It names the cell that lost most, if there are several.
pub(super) fn loss(cells: &[CellAnalysis], names: &[String]) -> Option<String> {
    let tallies = cells.iter().map(|cell| tally([cell])).zip(names);
    let losing = Vec::from_iter(tallies.filter(|(tally, _)| tally.lost > 0));
    let (worst, name) = losing.iter().rev().max_by_key(|(tally, _)| tally.lost)?;
    let place = match name.as_str() {
        "" => String::new(),
        name => format!(" ({name})"),
    };
    let others = match losing.len() - 1 {
        0 => String::new(),
        more => format!(", and {} too", crate::answer::counted(more, "more cell")),
    };
    Some(format!(
        "The system{place} lost {}{others}.",
        of_all(worst.lost, *worst)
    ))
}

/// Says when the lost writes were made, or else that there were none.
pub(super) fn outcome(cells: &[CellAnalysis]) -> Option<String> {
    let all = tally(cells);
    let mut trials = cells.iter().flat_map(|cell| &cell.trials);
    let first_loss = trials.find_map(|trial| {
        Some((
            &trial.record.setup.id,
            trial.record.read_back?.lost_between?,
        ))
    });
    match first_loss {
        Some((id, (from, until))) => Some(format!(
            "in trial {id}, the lost writes were acknowledged from {:.1} to {:.1} s into the load, and its `read-back.csv` lists them",
            from.seconds().max(0.0),
            until.seconds()
        )),
        None if all.unread > 0 => Some(format!(
            "{} could not be read back",
            of_all(all.unread, all)
        )),
        None => (all.acknowledged > 0).then(|| {
            let count = thousands(all.acknowledged as f64);
            format!("none of the {count} acknowledged writes that depbench checked was lost")
        }),
    }
}
