//! The last look at the machine after an agent, and the line that tells the controller what it showed.
//!
//! An exit status could not tell this: over SSH, that of a killed guardian may look like that of a killed agent.

use std::io::{self, Write};

use crate::journal::{HealReport, Journal, JournalError};

/// What the last process of an owner found. It is the last line on standard error, and is missing if that process was killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Receipt {
    /// Nothing of the owner is left.
    Undone,
    /// Something is left or could not be inspected, as the lines before say.
    Incomplete,
}

impl Receipt {
    fn line(self) -> &'static str {
        match self {
            Receipt::Undone => "depbench-receipt: undone\n",
            Receipt::Incomplete => "depbench-receipt: incomplete\n",
        }
    }

    /// Splits standard error into the receipt and the text for people.
    pub fn split(said: &str) -> (Option<Receipt>, String) {
        let mut all = [Receipt::Incomplete, Receipt::Undone].into_iter();
        match all.find(|receipt| said.contains(receipt.line())) {
            Some(receipt) => (Some(receipt), said.replace(receipt.line(), "")),
            None => (None, said.to_owned()),
        }
    }

    /// Closes the journal, and writes the problems and the receipt. The controller quotes standard error as the reason why the
    /// agent ended, so what was healed does not belong there.
    pub(super) fn issue(journal: &Journal, report: Result<HealReport, JournalError>) -> Receipt {
        let mut problems = match report {
            Ok(report) => report.problems(),
            Err(error) => vec![error.to_string()],
        };
        problems.extend(journal.close().err().map(|error| error.to_string()));
        let receipt = if problems.is_empty() {
            Receipt::Undone
        } else {
            Receipt::Incomplete
        };
        problems.push(receipt.line().to_owned());
        // Unlike `eprint!`, this does not panic when standard error is a closed pipe.
        let _unheard = io::stderr().write_all(problems.join("\n").as_bytes());
        receipt
    }
}
