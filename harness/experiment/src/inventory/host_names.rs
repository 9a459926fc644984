//! Expands host patterns such as `s[1:3]`, `db[a:f]` and `s1:2222`.

use std::net::Ipv6Addr;

/// A pattern that expands to more hosts than this is a mistake.
const MAX_HOSTS: usize = 100_000;

/// Ansible's order of letters.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// Expands a pattern into its hosts and its optional port.
pub(super) fn expand(text: &str) -> Result<(Vec<String>, Option<&str>), String> {
    let is_address = |text: &str| text.parse::<Ipv6Addr>().is_ok();
    let is_port = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    let (hosts, port) = match text.rsplit_once(':') {
        Some((hosts, port)) if is_port(port) && !is_address(text) => (hosts, Some(port)),
        _ => (text, None),
    };
    let bare = hosts
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'));
    match bare.filter(|bare| is_address(bare)) {
        Some(address) => Ok((vec![address.to_owned()], port)),
        None => Ok((range(hosts)?, port)),
    }
}

/// All names of a range, and of the ranges that follow in the same name.
fn range(text: &str) -> Result<Vec<String>, String> {
    let Some((before, rest)) = text.split_once('[') else {
        return Ok(vec![text.to_owned()]);
    };
    let wrong = || format!("`{text}` is not a range of hosts, expected one like `s[1:3]`");
    let (bounds, after) = rest.split_once(']').ok_or_else(wrong)?;
    let steps = steps(bounds).ok_or_else(wrong)?;
    let after = range(after)?;
    if steps.len().saturating_mul(after.len()) > MAX_HOSTS {
        return Err(format!("`{text}` stands for more than {MAX_HOSTS} hosts"));
    }
    let with = |step: &String| {
        let names = after.iter().map(|after| format!("{before}{step}{after}"));
        names.collect::<Vec<_>>()
    };
    Ok(steps.iter().flat_map(with).collect())
}

/// Expands an inclusive range of letters or numbers, such as `1:3`, `a:f` or `1:9:4`. Leading zeros are kept.
fn steps(bounds: &str) -> Option<Vec<String>> {
    let (first, last, step): (&str, &str, usize) = match bounds.split(':').collect::<Vec<_>>()[..] {
        [first, last] => (first, last, 1),
        [first, last, step] => (first, last, step.parse().ok().filter(|step| *step > 0)?),
        _ => return None,
    };
    let letter = |text: &str| LETTERS.find(text).filter(|_| text.len() == 1);
    let names: Vec<String> = if let (Some(first), Some(last)) = (letter(first), letter(last)) {
        let letters = LETTERS.get(first..=last)?.chars();
        letters.step_by(step).map(String::from).collect()
    } else {
        let is_padded = first.len() > 1 && first.starts_with('0');
        if is_padded && first.len() != last.len() {
            return None;
        }
        let width = if is_padded { first.len() } else { 0 };
        let first: usize = if first.is_empty() {
            0
        } else {
            first.parse().ok()?
        };
        let numbers = (first..=last.parse().ok()?).step_by(step);
        let numbers = numbers.take(MAX_HOSTS + 1);
        numbers.map(|number| format!("{number:0width$}")).collect()
    };
    (!names.is_empty()).then_some(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expands_host_ranges() {
        for (text, hosts) in [
            ("s1", "s1"),
            ("s[9:11]x", "s9x s10x s11x"),
            ("s[08:10]", "s08 s09 s10"),
            ("s[1:9:4]", "s1 s5 s9"),
            ("s[a:c][:1]", "sa0 sa1 sb0 sb1 sc0 sc1"),
        ] {
            assert_eq!(expand(text).unwrap().0.join(" "), hosts);
        }
        let wrong = "s[ s[1] s[3:1] s[c:a] s[a:3] s[1:] s[1:3:0] s[01:100]";
        for wrong in wrong.split(' ') {
            let problem = expand(wrong).unwrap_err();
            assert!(problem.contains("like `s[1:3]`"), "{wrong}");
        }
        for many in ["s[1:9999999]", "s[1:999][1:999]"] {
            assert!(expand(many).unwrap_err().contains("more than 100000 hosts"));
        }
    }

    #[test]
    fn parses_an_optional_port() {
        for (text, host, port) in [
            ("s1:2222", "s1", Some("2222")),
            ("[fd00::1]:2222", "fd00::1", Some("2222")),
            ("fd00::1:2222", "fd00::1:2222", None),
            ("s[1:1]:22", "s1", Some("22")),
        ] {
            assert_eq!(expand(text), Ok((vec![host.to_owned()], port)));
        }
    }
}
