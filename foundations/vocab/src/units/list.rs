//! Lists of quantities on a command line, such as `1,10,100ms`.

use super::split_number;

/// Splits a list at its commas, and gives each bare number the unit of the next value that has one.
///
/// # Errors
/// Fails with a message if a comma could be part of a number, as in `1,500/s` or `2,5ms`.
pub fn split_list(text: &str) -> Result<Vec<String>, String> {
    let items = Vec::from_iter(text.split(','));
    let mut values = Vec::new();
    for run in items.split_inclusive(|item| unit(item) != Some("")) {
        let shared = run.last().and_then(|last| unit(last)).unwrap_or_default();
        let each = Vec::from_iter(run.iter().map(|item| match unit(item) {
            Some("") => format!("{}{shared}", item.trim()),
            _ => item.trim().to_owned(),
        }));
        if let Some(one) = as_one_number(run, shared) {
            let separator = if shared.is_empty() { ", " } else { "," };
            return Err(format!(
                "`{}` could be one value or a list; write `{one}` for one value, or `{}` for several",
                run.join(","),
                each.join(separator)
            ));
        }
        values.extend(each);
    }
    Ok(values)
}

fn unit(item: &str) -> Option<&str> {
    split_number(item).map(|(_, unit)| unit)
}

/// Returns the single value that these items could be, if their commas separate thousands or decimals.
/// Lists such as `50,100`, `100,200/s` and `64,256` are far more common than those numbers, so they stay lists.
fn as_one_number(run: &[&str], unit: &str) -> Option<String> {
    let groups = Vec::from_iter(
        run.iter()
            .map(|item| item.trim_end().trim_end_matches(unit).trim_end()),
    );
    let (first, later) = groups.split_first()?;
    let last = later.last()?;
    let is_whole =
        |group: &&str| !group.is_empty() && group.bytes().all(|byte| byte.is_ascii_digit());
    if !groups.iter().all(is_whole) {
        return None;
    }
    let is_round = first.len() > 2 || (first.len() == 2 && first.ends_with('0'));
    let may_be_one = later.len() == 1 && !is_round;
    if later.iter().all(|group| group.len() == 3) {
        let is_padded = later.iter().any(|group| group.starts_with('0'));
        (is_padded || (may_be_one && (!unit.is_empty() || last.ends_with('0'))))
            .then(|| format!("{}{unit}", groups.concat()))
    } else {
        let has_decimals = may_be_one || (later.len() == 1 && last.len() < first.len());
        (has_decimals && !unit.is_empty()).then(|| format!("{first}.{last}{unit}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bare_numbers_take_the_next_unit() {
        for (text, values) in [
            ("5ms", "5ms"),
            ("1,10,100ms", "1ms 10ms 100ms"),
            ("100,500us,1, 2ms", "100us 500us 1ms 2ms"),
            ("0.5,1%", "0.5% 1%"),
            ("100,200/s", "100/s 200/s"),
            ("1/s,500/s", "1/s 500/s"),
            ("1,8,64,256", "1 8 64 256"),
            ("64,256", "64 256"),
            ("50,100", "50 100"),
            ("10,40ms", "10ms 40ms"),
            ("1, 500", "1 500"),
            ("5ms,7", "5ms 7"),
            ("1,in,out", "1 in out"),
        ] {
            assert_eq!(split_list(text).unwrap().join(" "), values, "{text}");
        }
    }

    #[test]
    fn a_comma_that_could_be_part_of_a_number_is_refused() {
        for (text, one, several) in [
            ("1,500/s", "1500/s", "1/s,500/s"),
            ("500/s,2,500/s", "2500/s", "2/s,500/s"),
            ("150,000/s", "150000/s", "150/s,000/s"),
            ("2,500", "2500", "2, 500"),
            ("10,5ms", "10.5ms", "10ms,5ms"),
            ("0,5%", "0.5%", "0%,5%"),
            ("2,25 ms", "2.25ms", "2ms,25 ms"),
        ] {
            let advice = format!("write `{one}` for one value, or `{several}` for several");
            let error = split_list(text).unwrap_err();
            assert!(error.ends_with(&advice), "{error}");
        }
    }
}
