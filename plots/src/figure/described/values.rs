use results::figure::{FigureData, PanelContent, PanelKind};
use results::sheet::Sheet;

use crate::figure::field;

/// Everything that is drawn, one value in a row.
pub(super) fn sheet(figure: &FigureData) -> Sheet {
    let mut sheet = Sheet::new([
        "panel", "source", "series", "x", "y", "y_min", "y_max", "missing",
    ]);
    for ((letter, panel), data) in ('a'..).zip(&figure.spec.panels).zip(&figure.panels) {
        for (source, content) in [
            ("measured", Some(&data.ours)),
            ("published", data.published.as_ref()),
        ] {
            let mut push = |fields: &[&str]| {
                sheet.push([&[letter.to_string().as_str(), source], fields].concat());
            };
            match content {
                Some(PanelContent::Chart(chart)) => {
                    for series in &chart.series {
                        for (index, mark) in series.marks.iter().enumerate() {
                            let x = match panel.draw {
                                PanelKind::Bars | PanelKind::Lines => chart.places[index].clone(),
                                _ => field(mark.as_ref().ok().map(|mark| mark.x)),
                            };
                            match mark {
                                Ok(mark) => push(&[
                                    &series.name,
                                    &x,
                                    &field(mark.y.median),
                                    &field(mark.y.min),
                                    &field(mark.y.max),
                                ]),
                                Err(gap) => push(&[&series.name, &x, "", "", "", &gap.reason]),
                            }
                        }
                    }
                }
                Some(PanelContent::Table(table)) => {
                    for row in &table.rows {
                        table
                            .head
                            .iter()
                            .zip(row)
                            .skip(1)
                            .for_each(|(column, value)| push(&[&row[0], column, value]));
                    }
                }
                Some(PanelContent::Waits(graph)) => {
                    for edge in &graph.edges {
                        push(&[
                            &edge.group,
                            &format!("{} to {}", edge.from, edge.to),
                            &format!("{} of {}", edge.needed, edge.total),
                        ]);
                    }
                }
                Some(PanelContent::Words(_)) | None => {}
            }
        }
    }
    sheet
}
