//! A ratio in words that claim no more than its interval does.

use std::fmt;

use evidence::Ratio;

/// An interval that comes within 1 % of 1, and lies within this distance of it is described as "stayed within N %".
const MAX_WITHIN_DISTANCE: f64 = 0.1;

/// Relative changes up to this size are not called a fall or a rise, even if they are statistically significant.
const NEGLIGIBLE_CHANGE: f64 = 0.02;

/// The ratios that have a name.
const NAMED_RATIOS: [(f64, &str); 28] = [
    (0.01, "fell to about a hundredth"),
    (0.02, "fell to about a fiftieth"),
    (0.05, "fell to about a twentieth"),
    (0.1, "fell to about a tenth"),
    (0.2, "fell to about a fifth"),
    (0.25, "fell to about a quarter"),
    (1.0 / 3.0, "fell to about a third"),
    (0.5, "fell by about half"),
    (2.0 / 3.0, "fell by about a third"),
    (0.75, "fell by about a quarter"),
    (0.8, "fell by about a fifth"),
    (0.9, "fell by about a tenth"),
    (1.1, "rose by about a tenth"),
    (1.2, "rose by about a fifth"),
    (1.25, "rose by about a quarter"),
    (4.0 / 3.0, "rose by about a third"),
    (1.5, "rose by about half"),
    (2.0, "about doubled"),
    (3.0, "rose about threefold"),
    (4.0, "rose about fourfold"),
    (5.0, "rose about fivefold"),
    (6.0, "rose about sixfold"),
    (7.0, "rose about sevenfold"),
    (8.0, "rose about eightfold"),
    (10.0, "rose about tenfold"),
    (20.0, "rose about twentyfold"),
    (50.0, "rose about fiftyfold"),
    (100.0, "rose about a hundredfold"),
];

/// The description of a change that an interval supports. It is displayed as the words that follow the name of a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    /// The whole interval lies within this percentage of no change.
    Within(u32),
    /// The interval includes both a ratio of 1 and considerable changes.
    Unclear,
    /// The metric changed to about this ratio.
    About(f64),
    /// The metric fell to this ratio or further.
    FellTo(f64),
    /// The metric rose to this ratio or further.
    RoseTo(f64),
}

impl Change {
    /// Chooses the strongest description of a ratio that its interval supports.
    pub fn of(ratio: f64, (low, high): (f64, f64)) -> Change {
        let reach = (1.0 - low).max(high - 1.0) - ROUNDING;
        let may_be_none = low <= 1.0 && 1.0 <= high;
        let may_be_slight = low < 1.01 && 0.99 < high;
        if reach <= NEGLIGIBLE_CHANGE || (may_be_slight && reach <= MAX_WITHIN_DISTANCE) {
            return Change::Within((reach * 100.0).ceil().max(1.0) as u32);
        }
        if may_be_none {
            return Change::Unclear;
        }
        let size = |ratio: f64| ratio.ln().abs();
        // "About" is for a change that is known to a factor of two, both as a change and as a level.
        let is_close = |end: f64| (0.5..=2.0).contains(&(size(end) / size(ratio)));
        if ratio >= 0.01 && is_close(low) && is_close(high) && high <= 2.0 * low {
            let distance = |named: f64| size(named / ratio);
            let named = NAMED_RATIOS.iter().map(|(named, _)| *named);
            let fitting = named.filter(|named| {
                (low..=high).contains(named) && distance(*named) <= (size(ratio) / 6.0).min(0.15)
            });
            let nearest = fitting.min_by(|a, b| distance(*a).total_cmp(&distance(*b)));
            return Change::About(nearest.unwrap_or(ratio));
        }
        if high < 1.0 {
            Change::FellTo(high)
        } else {
            Change::RoseTo(low)
        }
    }

    /// Whether the words alone say how large the change is.
    pub(super) fn is_precise(self) -> bool {
        matches!(self, Change::Within(_) | Change::About(_))
    }

    /// Whether the metric has certainly decreased.
    pub(super) fn is_fall(self) -> bool {
        matches!(self, Change::FellTo(_) | Change::About(..1.0))
    }
}

/// The tolerance for floating-point error. For example, `1.0 - 0.96` is slightly more than 0.04.
const ROUNDING: f64 = 1e-9;

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |ratio: f64| (ratio - 1.0).abs() * 100.0;
        let least = |ratio: f64| (percent(ratio) + ROUNDING).floor();
        match *self {
            Change::Within(percent) => write!(f, "stayed within {percent} %"),
            Change::Unclear => f.write_str("did not clearly change"),
            Change::About(ratio) => match NAMED_RATIOS.iter().find(|(named, _)| *named == ratio) {
                Some((_, words)) => f.write_str(words),
                None if ratio < 1.0 => write!(f, "fell by about {:.0} %", percent(ratio)),
                None if ratio < 2.0 => write!(f, "rose by about {:.0} %", percent(ratio)),
                None if ratio < 10.0 => write!(f, "rose about {ratio:.1}-fold"),
                None => write!(f, "rose about {ratio:.0}-fold"),
            },
            Change::FellTo(0.0) => f.write_str("fell to zero"),
            Change::FellTo(ratio) if least(ratio) < 1.0 => f.write_str("fell by an unclear amount"),
            Change::FellTo(ratio) => write!(f, "fell by at least {} %", least(ratio)),
            Change::RoseTo(ratio) if least(ratio) < 1.0 => f.write_str("rose by an unclear amount"),
            Change::RoseTo(ratio) if ratio < 2.0 => {
                write!(f, "rose by at least {} %", least(ratio))
            }
            Change::RoseTo(f64::INFINITY) => f.write_str("rose too much to be measured"),
            Change::RoseTo(ratio) => write!(f, "rose at least {}-fold", ratio.floor()),
        }
    }
}

/// Formats a ratio with a precision that suits its magnitude.
pub(super) fn number(ratio: f64) -> String {
    match ratio {
        // The interval of two trials can reach absurdly far.
        ..0.0005 => "0".to_owned(),
        1e6.. => "∞".to_owned(),
        ..0.1 => format!("{ratio:.3}"),
        ..10.0 => format!("{ratio:.2}"),
        _ => format!("{ratio:.0}"),
    }
}

pub(super) fn change(ratio: Ratio) -> Option<Change> {
    Some(Change::of(ratio.estimate, ratio.interval?))
}

/// Readers take "did not clearly change" for good news, so it is not said of an estimate that is this factor away from 1.
const NOTABLE_CHANGE_FACTOR: f64 = 4.0 / 3.0;

/// A change by this factor is called sharp.
const SHARP_CHANGE_FACTOR: f64 = 2.0;

/// Describes the change that a ratio shows, which is `None` if it has no interval.
fn in_words(change: Option<Change>, ratio: Ratio) -> String {
    match change {
        Some(Change::Unclear) if ratio.estimate <= SHARP_CHANGE_FACTOR.recip() => {
            "may have fallen sharply".to_owned()
        }
        Some(Change::Unclear) if ratio.estimate >= SHARP_CHANGE_FACTOR => {
            "may have risen sharply".to_owned()
        }
        Some(Change::Unclear) if ratio.estimate <= NOTABLE_CHANGE_FACTOR.recip() => {
            "may have fallen".to_owned()
        }
        Some(Change::Unclear) if ratio.estimate >= NOTABLE_CHANGE_FACTOR => {
            "may have risen".to_owned()
        }
        Some(Change::RoseTo(least))
            if least < SHARP_CHANGE_FACTOR && ratio.estimate >= SHARP_CHANGE_FACTOR * least =>
        {
            "probably rose sharply".to_owned()
        }
        Some(Change::FellTo(most))
            if most > SHARP_CHANGE_FACTOR.recip()
                && ratio.estimate * SHARP_CHANGE_FACTOR <= most =>
        {
            "probably fell sharply".to_owned()
        }
        Some(change) => change.to_string(),
        None => format!("was {} times normal", number(ratio.estimate)),
    }
}

/// Describes a change in a way that always gives its size: in words if the interval allows that, and otherwise in numbers.
pub(super) fn with_size(ratio: Ratio) -> String {
    match change(ratio).zip(spread(ratio)) {
        Some(_) if ratio.range.1 == 0.0 => Change::FellTo(0.0).to_string(),
        Some((change, _)) if change.is_precise() => change.to_string(),
        Some((_, spread)) => format!("{} ({spread})", in_words(None, ratio)),
        None => in_words(None, ratio),
    }
}

/// Describes a change with one number. Its interval is added if that leaves even the direction open.
pub(super) fn in_brief(ratio: Ratio) -> String {
    match change(ratio) {
        Some(Change::About(_) | Change::FellTo(_) | Change::RoseTo(_)) if ratio.range.1 > 0.0 => {
            in_words(None, ratio)
        }
        _ => with_size(ratio),
    }
}

pub(super) fn with_numbers(ratio: Ratio) -> String {
    let value = number(ratio.estimate);
    match change(ratio).zip(spread(ratio)) {
        Some(_) if ratio.range.1 == 0.0 => Change::FellTo(0.0).to_string(),
        Some((change, spread)) => format!("{} ({value}, {spread})", in_words(Some(change), ratio)),
        None => in_words(None, ratio),
    }
}

pub(super) fn spread(ratio: Ratio) -> Option<String> {
    let (low, high) = ratio.interval?;
    Some(format!("from {} to {}", number(low), number(high)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_words_follow_the_interval() {
        const INFINITE: f64 = f64::INFINITY;
        for (ratio, low, high, words) in [
            (0.99, 0.96, 1.03, "stayed within 4 %"),
            (1.0, 0.9, 1.1, "stayed within 10 %"),
            (0.98, 0.96, 0.998, "stayed within 4 %"),
            (1.0, 1.0, 1.0, "stayed within 1 %"),
            (0.99, 0.985, 0.995, "stayed within 2 %"),
            (1.0, 0.89, 1.1, "did not clearly change"),
            (0.9, 0.7, 1.2, "did not clearly change"),
            (0.5, 0.0, INFINITE, "did not clearly change"),
            (0.96, 0.95, 0.97, "fell by about 4 %"),
            (0.68, 0.62, 0.74, "fell by about a third"),
            (0.69, 0.68, 0.70, "fell by about 31 %"),
            (0.52, 0.45, 0.6, "fell by about half"),
            (0.052, 0.04, 0.06, "fell to about a twentieth"),
            (0.7, 0.5, 0.95, "fell by at least 5 %"),
            (0.8, 0.6, 0.995, "fell by an unclear amount"),
            (0.002, 0.001, 0.003, "fell by at least 99 %"),
            (0.0, 0.0, 0.0, "fell to zero"),
            (1.21, 1.12, 1.3, "rose by about a fifth"),
            (2.1, 1.8, 2.4, "about doubled"),
            (2.5, 2.4, 2.6, "rose about 2.5-fold"),
            (4.2, 3.5, 5.0, "rose about fourfold"),
            (37.0, 35.0, 39.0, "rose about 37-fold"),
            (9.0, 3.5, 25.0, "rose at least 3-fold"),
            (3.0, 1.4, INFINITE, "rose by at least 40 %"),
            (INFINITE, INFINITE, INFINITE, "rose too much to be measured"),
        ] {
            assert_eq!(
                Change::of(ratio, (low, high)).to_string(),
                words,
                "{ratio} from {low} to {high}"
            );
        }
    }

    /// Whether the words are true of the interval, as a reader takes them.
    fn is_true(words: &str, low: f64, high: f64) -> bool {
        let digits = words.trim_matches(|c: char| !c.is_ascii_digit());
        let number = digits.parse::<f64>().unwrap_or(f64::NAN);
        let share = number / 100.0;
        let around = |ratio: f64, rounding: f64| {
            low - rounding - 1e-6 <= ratio && ratio <= high + rounding + 1e-6
        };
        let direction = match words.split(' ').next() {
            Some("fell") => high < 1.0,
            Some("rose" | "about") => low > 1.0,
            _ => true,
        };
        let amount = match words.replace(digits, "N").as_str() {
            "stayed within N %" => low >= 1.0 - share - 1e-6 && high <= 1.0 + share + 1e-6,
            "fell by about N %" => number > 0.0 && around(1.0 - share, 0.005),
            "rose by about N %" => number > 0.0 && around(1.0 + share, 0.005),
            "rose about N-fold" => around(number, number / 20.0),
            "fell by at least N %" => high <= 1.0 - share + 1e-6,
            "rose by at least N %" => low >= 1.0 + share - 1e-6,
            "rose at least N-fold" => low >= number,
            _ if words == "did not clearly change" => around(1.0, 0.0),
            _ if words.ends_with("an unclear amount") => true,
            _ => NAMED_RATIOS
                .iter()
                .any(|(ratio, name)| *name == words && around(*ratio, 0.0)),
        };
        direction && amount && (!words.contains("about") || high <= 2.0 * low)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]

        #[test]
        fn the_words_never_contradict_the_interval(place in -1.9..1.9_f64, below in 0.0..1.2_f64, above in 0.0..1.2_f64) {
            // Cubing makes ratios near 1 and narrow intervals frequent.
            let ratio = place.powi(3).exp();
            let (low, high) = (ratio / below.powi(3).exp(), ratio * above.powi(3).exp());
            let words = Change::of(ratio, (low, high)).to_string();
            prop_assert!(is_true(&words, low, high), "{words}: {ratio} from {low} to {high}");
        }
    }

    #[test]
    fn a_mild_end_of_the_interval_does_not_stand_for_a_sharp_change() {
        let ratio = Ratio {
            interval: Some((1.23, 300.0)),
            count: 10,
            ..Ratio::single(119.0)
        };
        assert_eq!(in_words(change(ratio), ratio), "probably rose sharply");
    }

    #[test]
    fn a_large_change_with_a_wide_interval_does_not_sound_harmless() {
        for (estimate, words) in [
            (0.1, "may have fallen sharply (0.10, from 0 to 9.00)"),
            (0.8, "did not clearly change (0.80, from 0 to 9.00)"),
            (3.0, "may have risen sharply (3.00, from 0 to 9.00)"),
            (0.63, "may have fallen (0.63, from 0 to 9.00)"),
        ] {
            let ratio = Ratio {
                estimate,
                interval: Some((0.0, 9.0)),
                range: (0.05, 4.0),
                count: 3,
                ..Ratio::single(1.0)
            };
            assert_eq!(with_numbers(ratio), words);
        }
    }
}
