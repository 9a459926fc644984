//! A run of more cells than a figure can show.

use std::fs;

use depbench_plots::report;
use results::Analysis;
use vocab::ids::Phase;

use crate::support::*;

/// Taller figures do not fit on a page together with their caption.
const MAX_FIGURE_HEIGHT: f64 = 864.0;

#[test]
fn many_cells_are_spread_over_figures_that_fit_on_a_page() {
    let dir = tempfile::tempdir().unwrap();
    let phases = &[(Phase::Baseline, 1), (Phase::Fault, 1)];
    let run = many(&dir.path().join("run"), 110, phases).unwrap();
    let drawn = report(&run, &Analysis::of(&run).unwrap()).unwrap();
    let mut bars = String::new();
    let mut counts = [0, 0];
    for path in &drawn.figures {
        let name = path.file_name().unwrap().to_str().unwrap();
        if !name.ends_with(".svg") {
            continue;
        }
        let svg = fs::read_to_string(path).unwrap();
        let height = svg.split("height=\"").nth(1).unwrap();
        let height: f64 = height.split('"').next().unwrap().parse().unwrap();
        assert!(height <= MAX_FIGURE_HEIGHT, "{name}: {height}");
        let numbers = |attribute| {
            svg.split(attribute)
                .skip(1)
                .map(|rest| rest.split('"').next().unwrap().parse::<f64>().unwrap())
        };
        // A pixel is three quarters of a point, and a page is seven inches wide.
        assert!(
            numbers(" width=\"").all(|width| width <= 7.0 * 96.0)
                && numbers("font-size=\"").all(|size| size * 0.75 >= 7.0),
            "{name}"
        );
        if name.starts_with("throughput") {
            counts[0] += 1;
            bars.push_str(&fs::read_to_string(path.with_extension("csv")).unwrap());
        }
        counts[1] += usize::from(name.starts_with("latency-cdf"));
    }
    assert_eq!(counts, [6, 14]);
    // Every cell is drawn once.
    assert_eq!(bars.matches(",fault,").count(), 110);

    let page = fs::read_to_string(drawn.html).unwrap();
    // Three sweeps, eight standard figures, six figures of small multiples, six of throughput, eight of fourteen of latency,
    // two with the curves of ten pairs, and a hundred timelines.
    assert_eq!(page.matches("<svg").count(), 3 + 8 + 6 + 6 + 8 + 2 + 100);
    assert!(
        page.contains("26 more figures, as files") && page.contains("10 more trials, as files")
    );
    assert!(page.contains("Cells 1 to 19 of 110."));
}
