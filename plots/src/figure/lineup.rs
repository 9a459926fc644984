//! Groups the cells of a run into panels, in each of which the systems meet the same fault under the same load.

use results::Analysis;
use vocab::ids::Phase;

use super::cell_label::CellLabel;
use super::palette::Palette;
use super::per_figure;
use crate::font;
use crate::legend::LegendSymbol;
use crate::panel::SMALL;
use crate::scene::{Anchor, Point, Scene, Style, ThemeColor};

/// As many systems as have distinct colours, and their cells.
pub(crate) struct Lineup {
    /// The names of the systems.
    pub(super) systems: Vec<String>,
    /// The colour of each system.
    pub(super) colors: Vec<ThemeColor>,
    pub(super) panels: Vec<Contest>,
}

/// The cells of one panel.
pub(super) struct Contest {
    title: String,
    /// The position of each system, with the index of its cell in the analysis.
    pub(super) cells: Vec<(usize, usize)>,
}

/// Removes duplicates, keeping the order of first occurrence.
pub(super) fn distinct<T: PartialEq>(all: impl Iterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    for item in all {
        if !found.contains(&item) {
            found.push(item);
        }
    }
    found
}

impl Lineup {
    pub(super) fn legend(&self) -> Vec<(LegendSymbol, String)> {
        Vec::from_iter(
            self.systems
                .iter()
                .enumerate()
                .map(|(index, name)| (LegendSymbol::Band(self.colors[index], 1.0), name.clone())),
        )
    }

    pub(crate) fn all_of(analysis: &Analysis, labels: &[CellLabel]) -> Vec<Lineup> {
        let names = Vec::from_iter(labels.iter().map(CellLabel::system_and_conditions));
        let systems = distinct(names.iter().map(|[system, _]| system.clone()));
        let conditions = distinct(names.iter().map(|[_, conditions]| conditions));
        let fault = |cell: usize| {
            analysis
                .faults
                .get(&(analysis.cells[cell].id.clone(), Phase::Fault))
        };
        // The words for the faults make better titles than the settings, if they tell the panels apart.
        let faults_differ = distinct((0..names.len()).map(fault)).len() == conditions.len();
        Vec::from_iter(
            systems
                .chunks(per_figure(systems.len(), ThemeColor::DISTINCT))
                .map(|systems| {
                    let panels = conditions.iter().filter_map(|&conditions| {
                        let here = names
                            .iter()
                            .enumerate()
                            .filter(|(_, [_, own])| own == conditions);
                        let cells = Vec::from_iter(here.filter_map(|(cell, [system, _])| {
                            Some((systems.iter().position(|known| known == system)?, cell))
                        }));
                        let words = fault(cells.first()?.1).filter(|_| faults_differ);
                        Some(Contest {
                            title: words.map_or_else(
                                || conditions.clone(),
                                |words| format!("With {words}"),
                            ),
                            cells,
                        })
                    });
                    Lineup {
                        systems: systems.to_vec(),
                        colors: Palette::of(systems),
                        panels: panels.collect(),
                    }
                }),
        )
    }
}

impl Contest {
    /// The height that a title may take.
    pub(super) const TITLE_HEIGHT: f64 = 30.0;

    /// Draws the title in up to two lines above `corner`.
    pub(super) fn draw_title(&self, scene: &mut Scene, corner: Point, width: f64) {
        let mut lines = font::wrap(&self.title, SMALL, width);
        if lines.len() > 2 {
            // Long settings often differ at their end only.
            lines.drain(1..lines.len() - 1);
            lines[0].push('…');
        }
        for (above, line) in lines.iter().rev().enumerate() {
            scene.text(
                Point(corner.0, corner.1 - 7.0 - 12.0 * above as f64),
                line,
                Style::new(SMALL, ThemeColor::Text, Anchor::Start),
            );
        }
    }
}
