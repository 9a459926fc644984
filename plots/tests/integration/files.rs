//! Figures as files for papers: their names, sizes and formats, and what is left when they cannot be written.

use std::fs;
use std::path::Path;

use depbench_plots::report;
use results::{Analysis, Validity};

use crate::support::*;

fn names(folder: &Path) -> Vec<String> {
    let files = fs::read_dir(folder).unwrap();
    let mut names: Vec<String> = files
        .map(|file| file.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

/// The content of a PNG's chunk, as big-endian numbers and the bytes after them.
fn chunk(png: &[u8], kind: &[u8; 4]) -> (u32, u32, Vec<u8>) {
    let start = png.windows(4).position(|four| four == kind).unwrap() + 4;
    let number = |at: usize| u32::from_be_bytes(png[at..at + 4].try_into().unwrap());
    (
        number(start),
        number(start + 4),
        png[start + 8..start + 13].to_vec(),
    )
}

#[test]
fn figures_are_fit_for_print() {
    let dir = tempfile::tempdir().unwrap();
    let run = single(&dir.path().join("run")).unwrap();
    report(&run, &Analysis::of(&run).unwrap()).unwrap();
    let figures = run.path().join("figures");

    let png = fs::read(figures.join("throughput.png")).unwrap();
    let (width, height, _) = chunk(&png, b"IHDR");
    // 460 pixels of CSS are 4.79 inches.
    assert_eq!(width, 1438);
    let (across, down, unit) = chunk(&png, b"pHYs");
    // 300 dpi are 11,811 pixels per metre.
    assert_eq!((across, down, unit[0]), (11_811, 11_811, 1));

    let pdf = fs::read(figures.join("throughput.pdf")).unwrap();
    assert!(pdf.starts_with(b"%PDF-1.4"));
    let text = String::from_utf8_lossy(&pdf);
    let size = text.split("/MediaBox [0 0 ").nth(1).unwrap();
    let (points, rest) = size.split_once(' ').unwrap();
    assert_eq!(points, "345");
    let tall: f64 = rest.split(']').next().unwrap().parse().unwrap();
    assert!(
        (tall / 72.0 - f64::from(height) / 300.0).abs() < 0.01,
        "{tall} {height}"
    );
    assert!(text.contains("+LiberationSans") && text.contains("/FontFile2"));
}

#[test]
fn figure_files_have_unique_names_that_are_safe_for_latex() {
    let dir = tempfile::tempdir().unwrap();
    let run = new_run(&dir.path().join("run"), "x", &[]).unwrap();
    let values = ["5%", "5pct", "0.5", "0_5"];
    for (index, value) in values.iter().enumerate() {
        let cell = Cell::new("etcd", 50.0, 2.0, 0.9).setting("workload.value", *value);
        write_trial(&run, &cell, index as u32, 1, Some(Validity::Valid)).unwrap();
    }
    let drawn = report(&run, &Analysis::of(&run).unwrap()).unwrap();
    let mut expected = Vec::new();
    for end in ["csv", "pdf", "png", "svg"] {
        expected.extend(
            ["faults", "latency-cdf", "systems", "throughput"].map(|name| format!("{name}.{end}")),
        );
        let cells = ["5pct-2", "5pct", "0.5", "0_5"];
        expected.extend(cells.map(|value| format!("timeline-etcd,value={value}-1.{end}")));
    }
    expected.sort();
    assert_eq!(names(&run.path().join("figures")), expected);
    assert_eq!(drawn.figures.len(), expected.len());
}
