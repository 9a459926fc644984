//! Every relative link in a Markdown file leads to a file, and to a heading if it names one. Web links are not followed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::{files, repository};

/// Folders with these names hold generated files.
const GENERATED: [&str; 3] = ["target", "runs", "dist"];

/// Returns the Markdown files in a folder and in all folders below it.
pub(crate) fn pages(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap();
        let (path, name) = (entry.path(), entry.file_name().into_string().unwrap());
        if name.starts_with('.') || GENERATED.contains(&name.as_str()) {
            continue;
        }
        if entry.file_type().unwrap().is_dir() {
            found.extend(pages(&path));
        } else if path.extension().is_some_and(|ending| ending == "md") {
            found.push(path);
        }
    }
    found
}

/// Returns the lines outside fenced code blocks.
fn prose(text: &str) -> Vec<&str> {
    let lines: Vec<&str> = text.lines().collect();
    let parts = lines.split(|line| line.trim_start().starts_with("```"));
    parts.step_by(2).flatten().copied().collect()
}

/// Returns the destinations of inline links and images, except those in code.
fn links(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for paragraph in prose(text).join("\n").split("\n\n") {
        let plain: String = paragraph.split('`').step_by(2).collect();
        for rest in plain.split("](").skip(1) {
            found.extend(rest.split([')', ' ']).next().map(str::to_owned));
        }
    }
    found
}

/// Returns the anchors that GitHub gives the headings of a page.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for line in prose(text).into_iter().filter(|line| line.starts_with('#')) {
        let title = line.trim_start_matches('#').trim();
        let mut slug = title.to_lowercase().replace(' ', "-");
        slug.retain(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_'));
        let (mut anchor, mut repeats) = (slug.clone(), 0);
        while !found.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
    found
}

fn resolves(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let path = match file {
        "" => page.to_owned(),
        _ => page.parent().unwrap().join(file),
    };
    match anchor {
        "" => path.exists(),
        _ => fs::read_to_string(path).is_ok_and(|text| anchors(&text).contains(anchor)),
    }
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let pages = pages(&repository(""));
    assert!(pages.contains(&repository("docs/start/tutorial.md")));
    let mut broken = Vec::new();
    for page in pages {
        for link in links(&fs::read_to_string(&page).unwrap()) {
            // A colon marks a URL, or a Rust path that rustdoc checks.
            if !link.contains(':') && !resolves(&page, &link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn a_broken_link_would_be_noticed() {
    let text = "# A `b.c`?\n[`one`](x.md#y) `[no](no)`\n```sh\n# [no](no)\n```\n## A bc\n![two\nlines](z.png)";
    assert_eq!(links(text), ["x.md#y", "z.png"]);
    assert_eq!(Vec::from_iter(anchors(text)), ["a-bc", "a-bc-1"]);
    let page = repository("README.md");
    assert!(resolves(&page, "#depbench"));
    assert!(!resolves(&page, "docs/start/tutorial.md#depbench"));
    assert!(!resolves(&page, "docs/no-such-page.md"));
}

/// The index is also the book's table of contents, and the book leaves out every other page.
#[test]
fn every_page_is_in_the_index() {
    let index = repository("docs/README.md");
    let mut listed = links(&fs::read_to_string(index).unwrap());
    listed.extend(["README.md", "../README.md"].map(str::to_owned));
    let resolve = |link: &String| repository("docs").join(link).canonicalize().ok();
    let listed = BTreeSet::from_iter(listed.iter().filter_map(resolve));
    for page in pages(&repository("")) {
        let page = page.canonicalize().unwrap();
        assert!(listed.contains(&page), "the index lacks {}", page.display());
    }
}

#[test]
fn the_index_of_the_experiments_links_to_every_example() {
    let index = links(&fs::read_to_string(repository("experiments/README.md")).unwrap());
    for path in files("experiments", "yaml") {
        let name = path.file_name().unwrap().to_str().unwrap();
        assert!(
            index.iter().any(|link| link == name),
            "experiments/README.md does not link to {name}"
        );
    }
}
