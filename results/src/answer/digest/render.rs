//! Renders a digest for terminals and as Markdown.

use sheet::{Sheet, aligned, markdown_text};
use verdict::BoundVerdict;
use vocab::terminal::{Color, escape_control};

use super::{Digest, Note, NoteKind, Tone};
use crate::answer::counted;
use crate::answer::markdown::limited;
use crate::answer::terminal::hanging;

/// The columns and rows that a small terminal has above the line that names the report and the prompt.
const SCREEN: (usize, usize) = (80, 22);

/// The width of the labels before the notes, which is that of the line that names the report.
const LABEL: usize = 8;

impl Digest {
    /// Renders the digest with all control characters escaped. `columns` is `None` for a file or a pipe, whose lines are not broken.
    pub fn text(&self, columns: Option<usize>, has_color: bool) -> String {
        // The same notes are chosen for every width, so that a log says what the screen said.
        let rows = SCREEN.1
            + if self.cells > 1 {
                self.table.rows.len().saturating_sub(1)
            } else {
                0
            };
        let fits = |count: &usize| {
            self.with_notes(*count, SCREEN.0, false)
                .lines()
                .map(|line| line.chars().count().div_ceil(SCREEN.0).max(1))
                .sum::<usize>()
                <= rows
        };
        let results = self.notes.iter().rposition(|note| {
            matches!(
                note.kind,
                NoteKind::Found | NoteKind::Skipped | NoteKind::Remedy
            )
        });
        let least = (results.unwrap_or(0) + 1).min(self.notes.len());
        let most = self.notes.len().min(SCREEN.1);
        let count = (least..=most).rev().find(fits).unwrap_or(least);
        let explains = |note: &Note| {
            matches!(
                note.kind,
                NoteKind::Why | NoteKind::Warning | NoteKind::Cause
            )
        };
        // Numbers without their explanation mislead, so the rows for single kinds of operation give way to it.
        if self.table.rows.len() > self.short_table.rows.len()
            && self.notes[count..].iter().any(explains)
        {
            return Digest {
                table: self.short_table.clone(),
                ..self.clone()
            }
            .text(columns, has_color);
        }
        self.with_notes(count, columns.unwrap_or(usize::MAX), has_color)
    }

    fn with_notes(&self, count: usize, columns: usize, has_color: bool) -> String {
        let wrap =
            |label: &str, text: &str| hanging(label, &escape_control(text), label.len(), columns);
        let mut text = wrap(
            &self.tone.word().map_or(String::new(), |word| word + "  "),
            &self.headline,
        );
        if has_color {
            text = match self.tone {
                Tone::Judged(BoundVerdict::Inside) => Color::Green,
                Tone::Judged(BoundVerdict::Undecided) => Color::Yellow,
                Tone::Judged(BoundVerdict::Outside) | Tone::Harmful => Color::Red,
                Tone::Neutral => Color::Bold,
            }
            .paint(text.trim_end())
                + "\n";
        }
        text.extend(self.setup.iter().map(|setup| wrap("", setup)));
        if !self.table.rows.is_empty() {
            text = text + "\n" + &escape_control(&fitted(&self.table, &self.short_table, columns));
        }
        text.push('\n');
        let label = |word: &str| format!("{:LABEL$}", format!("{word}: "));
        let first_loss = self
            .notes
            .iter()
            .position(|note| note.kind == NoteKind::Fault);
        // No objective goes unanswered.
        let is_shown = |place: &usize| {
            *place < count
                || Some(*place) == first_loss
                || self.notes[*place].kind == NoteKind::Holds
        };
        let shown = Vec::from_iter((0..self.notes.len()).filter(is_shown));
        text.extend(
            shown
                .iter()
                .map(|place| &self.notes[*place])
                .map(|note| wrap(&label(note.kind.label()), &note.text)),
        );
        if let more @ 1.. = self.notes.len() - shown.len() {
            text += &wrap(
                &label("more"),
                &format!("The report has {}.", counted(more, "more note")),
            );
        }
        // A command is never broken, so that it can be pasted.
        text + &label("next") + &escape_control(&self.next) + "\n"
    }

    /// Renders the digest as Markdown, to follow a heading that states the verdict.
    pub fn markdown(&self) -> String {
        let mut text = format!(
            "**{}** {}\n\n",
            markdown_text(&self.headline),
            markdown_text(self.setup.as_deref().unwrap_or_default())
        );
        if !self.table.rows.is_empty() {
            text = text + &self.table.markdown() + "\n";
        }
        let notes = self.notes.iter().map(|note| {
            format!(
                "- **{}:** {}\n",
                note.kind.label(),
                markdown_text(&note.text)
            )
        });
        text + &limited(notes)
    }
}

/// Lays a table out so that no number is broken. If even the short one is too wide, the name of each row gets a line of its own.
fn fitted(wide: &Sheet, table: &Sheet, columns: usize) -> String {
    let fits = |text: &String| text.lines().all(|line| line.chars().count() <= columns);
    if let Some(text) = [wide.text(), table.text()].into_iter().find(fits) {
        return text;
    }
    let numbers = aligned(&Vec::from_iter(table.lines().map(|row| row[1..].to_vec())));
    let names = table
        .rows
        .iter()
        .map(|row| hanging("", &row[0], 0, columns));
    [String::new()]
        .into_iter()
        .chain(names)
        .zip(numbers.lines())
        .map(|(name, numbers)| format!("{name}  {numbers}\n"))
        .collect()
}
