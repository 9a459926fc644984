use std::collections::BTreeMap;

use results::Analysis;
use results::answer::{field_names, is_of_system, setting_in_words};
use results::stats::{CellAnalysis, Crashes};
use unicode_bidi::BidiInfo;

use crate::font;
use crate::panel::{NOTE, SMALL};
use crate::scene::ThemeColor;

/// The number of lines that are kept at each end when a long list of settings is shortened.
const LINES_KEPT_AT_ENDS: usize = 2;

/// The name of a cell in figures, which consists of its target and its settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CellLabel {
    target: String,
    /// The path of each field, and its name with the value; empty when the experiment sweeps nothing.
    settings: Vec<(String, String)>,
    /// How the set-up of this system differs from that of the others.
    of_system: Vec<String>,
    /// The differences that follow from other settings, as the budget does from the number of servers.
    of_conditions: Vec<String>,
    /// The crashes, but only if other trials survived. Their numbers then fill the panel, so the label must report the crashes.
    crashes: Option<Crashes>,
}

impl CellLabel {
    /// Formats the label on one line.
    pub(crate) fn line(&self) -> String {
        self.line_without("")
    }

    /// Formats the label on one line, without one of the fields.
    pub(super) fn line_without(&self, path: &str) -> String {
        let settings = self.settings.iter().filter(|(of, _)| of != path);
        let texts = settings
            .map(|(_, text)| text)
            .chain(&self.of_system)
            .map(String::as_str);
        let parts: Vec<&str> = std::iter::once(self.target.as_str()).chain(texts).collect();
        parts.join(", ")
    }

    /// Splits the label into the name of the system and the conditions under which it ran.
    pub(super) fn system_and_conditions(&self) -> [String; 2] {
        let texts = |wanted| {
            let settings = self.settings.iter();
            settings
                .filter(move |(path, _)| is_of_system(path) == wanted)
                .map(|(_, text)| text.clone())
        };
        let system = [self.target.clone()].into_iter().chain(texts(true));
        [
            Vec::from_iter(system.chain(self.of_system.clone())).join(", "),
            Vec::from_iter(texts(false).chain(self.of_conditions.clone())).join(", "),
        ]
    }

    /// Returns the target followed by the settings, in lines that fit the width `room`.
    pub(super) fn lines(&self, room: f64) -> Vec<LabelLine> {
        const SETTINGS: f64 = NOTE + 0.5;
        let texts = self.settings.iter().map(|(_, text)| text);
        let texts = Vec::from_iter(
            texts
                .chain(&self.of_system)
                .chain(&self.of_conditions)
                .cloned(),
        );
        let mut settings = font::wrap_list(&texts, SETTINGS, room);
        if settings.len() > 2 * LINES_KEPT_AT_ENDS + 1 {
            // Long paths often differ at their end only.
            let left_out = LINES_KEPT_AT_ENDS..settings.len() - LINES_KEPT_AT_ENDS;
            settings.splice(left_out, ["…".to_owned()]);
        }
        let mut lines = vec![(
            font::fit(&self.target, SMALL, room),
            SMALL,
            ThemeColor::Text,
        )];
        lines.extend(
            settings
                .into_iter()
                .map(|text| (text, SETTINGS, ThemeColor::Muted)),
        );
        if let Some(crashes) = &self.crashes {
            // Allow about two lines, because a timestamp often fills the first.
            let words = font::fit(&crashes.last_words, NOTE, 2.0 * room);
            let texts = [vec![crashes.to_string()], font::wrap(&words, NOTE, room)].concat();
            lines.extend(
                texts
                    .into_iter()
                    .map(|text| (text, NOTE, ThemeColor::Fault)),
            );
        }
        lines
    }
}

/// Text, size and colour.
pub(super) type LabelLine = (String, f64, ThemeColor);

/// Returns the labels of all cells in order. Each field is named by the shortest unique suffix of its path. Cells whose
/// labels would still be equal get their full ID instead.
pub(crate) fn cell_labels(analysis: &Analysis) -> Vec<CellLabel> {
    let cells = &analysis.cells;
    let differences = |cell: &CellAnalysis| {
        analysis
            .differences
            .get(&cell.id)
            .cloned()
            .unwrap_or_default()
    };
    let mut shared = BTreeMap::new();
    for cell in cells {
        let own = differences(cell);
        let of_target = shared.entry(&cell.target).or_insert_with(|| own.clone());
        of_target.retain(|words| own.contains(words));
    }
    let names = field_names(cells);
    let label = |cell: &CellAnalysis| CellLabel {
        target: cell.target.clone(),
        of_system: shared[&cell.target].clone(),
        of_conditions: Vec::from_iter(
            differences(cell)
                .into_iter()
                .filter(|words| !shared[&cell.target].contains(words)),
        ),
        crashes: cell.crashes().filter(|crashes| crashes.count < crashes.of),
        settings: cell
            .parameters
            .iter()
            .filter_map(|(path, value)| {
                let name = names.get(path.as_str())?;
                // Text without quotes, everything else as JSON.
                let value = value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned);
                Some((path.clone(), setting_in_words(path, name, &isolated(value))))
            })
            .collect(),
    };
    let labels: Vec<CellLabel> = cells.iter().map(label).collect();
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    for label in &labels {
        *seen.entry(label.line()).or_default() += 1;
    }
    let whole_name = |cell: &CellAnalysis| CellLabel {
        target: cell.id.to_string(),
        settings: Vec::new(),
        ..label(cell)
    };
    labels
        .into_iter()
        .zip(cells)
        .map(|(label, cell)| {
            if seen[&label.line()] > 1 {
                whole_name(cell)
            } else {
                label
            }
        })
        .collect()
}

/// Wraps right-to-left text in Unicode isolates, so that it does not reorder the text around it.
fn isolated(text: String) -> String {
    if BidiInfo::new(&text, None).has_rtl() {
        format!("\u{2068}{text}\u{2069}")
    } else {
        text
    }
}
