//! Writes runs like real ones, for `depbench report` to draw: `cargo run -p depbench-plots --example synthetic -- DIRECTORY`.

#[path = "../tests/integration/support/mod.rs"]
mod support;

use std::path::{Path, PathBuf};

use vocab::ids::Phase;

type Write = fn(&Path) -> support::Written;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = std::env::args()
        .nth(1)
        .map(PathBuf::from)
        .ok_or("give a directory to write into")?;
    let runs: [(&str, Write); 9] = [
        ("comparison", support::comparison),
        ("client-sweep", support::client_sweep),
        ("crowded", support::crowded),
        ("foreign", support::foreign),
        ("many", |path| support::many(path, 60, support::WITH_FAULT)),
        ("thousand-cells", |path| {
            support::many(path, 1000, support::WITH_FAULT)
        }),
        ("whole-day", |path| {
            support::many(
                path,
                1,
                &[
                    (Phase::Baseline, 28_800),
                    (Phase::Fault, 28_800),
                    (Phase::Recovery, 28_800),
                ],
            )
        }),
        ("single", support::single),
        ("three-groups", support::three_groups),
    ];
    for (name, write) in runs {
        write(&folder.join(name))?;
        println!("{}", folder.join(name).display());
    }
    Ok(())
}
