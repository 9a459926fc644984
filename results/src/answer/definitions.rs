//! The meaning of the words in an answer. The report prints this list, and the manual's glossary is generated from it.

const DEFINITIONS: &str = include_str!("definitions.txt");

/// Returns each definition in pieces, of which every second one is a term that it defines.
pub fn definitions() -> impl Iterator<Item = Vec<&'static str>> {
    let lines = DEFINITIONS.lines();
    lines.map(|line| line.trim_start_matches("- ").split("**").collect())
}
