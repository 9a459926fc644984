//! Compares output with the files in `snapshots/CASE`.

use super::Records;

/// The width of the terminal, which must not depend on where the tests run.
pub(crate) const COLUMNS: Option<usize> = Some(140);

pub(crate) fn assert_text(records: &Records, name: &str, text: &str) {
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path(format!("../snapshots/{}", records.case));
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| insta::assert_snapshot!(name, text));
}

pub(crate) fn assert_files(records: &Records, files: &[&str]) {
    for file in files {
        let content = records.read(file);
        let text = match file.rsplit('.').next() {
            Some("json") => content.lines().map(rounded).collect(),
            Some("html") => visible_text(&content),
            _ => content,
        };
        assert_text(records, file, &text);
    }
}

/// Rounds the fraction on a line of JSON, because its last digits depend on the machine's mathematical library.
fn rounded(line: &str) -> String {
    let last = line.rsplit(' ').next().unwrap().trim_end_matches(',');
    match last.parse::<f64>() {
        Ok(number) if last.contains('.') => line.replace(last, &format!("{number:.4}")) + "\n",
        _ => format!("{line}\n"),
    }
}

/// Returns the text of a page without its figures, with a line for each paragraph or row. Entities stay as they are, so the
/// snapshot also shows what was escaped.
fn visible_text(page: &str) -> String {
    let (mut text, mut rest) = (String::new(), page);
    while let Some((words, markup)) = rest.split_once('<') {
        let (tag, after) = markup.split_once('>').unwrap();
        text += &words.replace('\n', if tag == "/pre" { "\n" } else { " " });
        rest = after;
        match tag.split_whitespace().next().unwrap() {
            name @ ("svg" | "style" | "script") => {
                rest = rest.split_once(&format!("</{name}>")).unwrap().1;
            }
            "/td" | "/th" | "/dt" => text += " | ",
            "h1" | "h2" | "h3" | "h4" => text += "\n# ",
            "p" | "li" | "tr" | "dt" | "pre" | "div" | "nav" | "summary" | "caption"
            | "figcaption" => text += "\n",
            _ => {}
        }
    }
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    lines
        .map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n")
        .collect()
}
