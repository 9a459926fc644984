//! The exits and restarts that an experiment allows, in words.

use verdict::CellAnalysis;

use super::counted;

/// One sentence for restarts and one for exits. Each describes the first, and counts the others.
pub(super) fn sentences(cell: &CellAnalysis) -> Vec<String> {
    let sentence = |restarted: bool| {
        let all = cell
            .valid_trials()
            .flat_map(|trial| &trial.record.allowed_exits);
        let exits = Vec::from_iter(all.filter(|exit| exit.restarted == restarted));
        let first = exits.first()?;
        let (node, cause, seconds) = (&first.node, &first.cause, first.at.seconds());
        let (noun, what) = if restarted {
            (
                "restart",
                format!("the system restarted a server on {node}"),
            )
        } else {
            ("exit", format!("the member on {node} exited"))
        };
        let words = first.last_words.as_ref().filter(|_| !restarted);
        let words = words.map_or(String::new(), |words| {
            format!(", and its log says \"{words}\"")
        });
        let count = match (exits.len(), cell.valid_trials().count()) {
            (1, 1) => String::new(),
            (exits, trials) => format!(
                "; depbench saw {} in {}",
                counted(exits, noun),
                counted(trials, "trial")
            ),
        };
        Some(format!(
            "as the experiment allows, {what} {seconds:.0} s into the trial ({cause}){words}{count}"
        ))
    };
    [true, false].into_iter().filter_map(sentence).collect()
}
