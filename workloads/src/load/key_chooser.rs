use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;
use rand_distr::Zipf;

use super::inserts::Inserts;
use super::ycsb_keys::{self, YcsbRanks};
use crate::job::WorkerIndex;
use crate::spec::{Keys, YcsbDistribution};

/// Draws keys. It counts requests and never looks at a clock, so that fast and slow targets get the same sequence. Only the
/// latest keys depend on the target, because they are those whose insert it has acknowledged.
#[derive(Debug)]
pub(super) struct KeyChooser {
    keys: Keys,
    pub(super) worker: WorkerIndex,
    ranks: Option<Zipf<f64>>,
    ycsb_ranks: YcsbRanks,
    /// The distance between the keys of two neighbouring ranks.
    stride: u64,
    drawn: u64,
    inserts: Inserts,
}

impl KeyChooser {
    pub(super) fn new(keys: Keys) -> KeyChooser {
        let ranks = match keys {
            Keys::Zipfian { count, theta } | Keys::Latest { count, theta } => {
                Zipf::new(count as f64, theta).ok()
            }
            _ => None,
        };
        KeyChooser {
            keys,
            worker: WorkerIndex::default(),
            ranks,
            ycsb_ranks: if keys.prefers_latest() {
                YcsbRanks::new(keys.count() - 1)
            } else {
                YcsbRanks::for_scrambling()
            },
            stride: stride(keys.count()),
            drawn: 0,
            inserts: Inserts::default(),
        }
    }

    /// A key that no worker has stored.
    pub(super) fn insert(&mut self) -> u64 {
        self.keys.count() + self.worker.nth_number(self.inserts.begin())
    }

    /// Records the outcome of a write to a key from [`KeyChooser::insert`].
    pub(super) fn insert_ended(&mut self, key: u64, succeeded: bool) {
        if let Some(offset) = key.checked_sub(self.keys.count() + u64::from(self.worker.index)) {
            self.inserts
                .end(offset / u64::from(self.worker.count), succeeded);
        }
    }

    /// The original key after which an inserted key is sorted, if inserts are spread among the others as in YCSB.
    pub(super) fn sorted_behind(&self, key: u64) -> Option<u64> {
        match self.keys {
            Keys::Ycsb { count, .. } if key >= count => Some(ycsb_keys::hash(key) % count),
            _ => None,
        }
    }

    /// Returns the key at position `place` in insertion order. The original keys come first, followed by this worker's inserts
    /// only, because it cannot know which inserts of other workers are acknowledged.
    fn by_age(&self, place: u64) -> u64 {
        let count = self.keys.count();
        let inserted = place.checked_sub(count);
        inserted.map_or(place, |number| count + self.worker.nth_number(number))
    }

    pub(super) fn next(&mut self, random: &mut Xoshiro256PlusPlus) -> u64 {
        let turn = self.worker.nth_number(self.drawn);
        self.drawn += 1;
        let rank = self.ranks.map_or(1, |ranks| random.sample(ranks) as u64);
        match self.keys {
            Keys::Uniform { count } => random.random_range(0..count),
            Keys::Zipfian { count, .. } => {
                (u128::from(rank - 1) * u128::from(self.stride) % u128::from(count)) as u64
            }
            Keys::Latest { count, .. } => {
                self.by_age((count + self.inserts.stored()).saturating_sub(rank))
            }
            Keys::Ycsb {
                count,
                distribution,
            } => match distribution.unwrap_or_default() {
                YcsbDistribution::Uniform => random.random_range(0..count),
                YcsbDistribution::Zipfian => self.ycsb_ranks.scrambled(count, random),
                YcsbDistribution::Latest => {
                    let newest = count + self.inserts.stored() - 1;
                    let place = self.ycsb_ranks.latest(newest, random);
                    self.by_age(place)
                }
            },
            Keys::Sequential { count } => turn % count,
            Keys::Hotspot {
                count,
                hot,
                share,
                moves_after,
            } => {
                let hot = ((count as f64 * hot.fraction()).round() as u64).clamp(1, count - 1);
                let range = if random.random_bool(share.fraction()) {
                    0..hot
                } else {
                    hot..count
                };
                let first =
                    u128::from(moves_after.map_or(0, |requests| turn / requests)) * u128::from(hot);
                ((first + u128::from(random.random_range(range))) % u128::from(count)) as u64
            }
            Keys::Conflicts { share, .. } if random.random_bool(share.fraction()) => 0,
            Keys::Conflicts { count, .. } => 1 + turn % (count - 1),
        }
    }
}

/// A step that visits every key, because it shares no divisor with `count`. Steps of the golden ratio keep the first ones
/// far apart.
fn stride(count: u64) -> u64 {
    let is_coprime = |step: &u64| {
        let (mut divisor, mut rest) = (*step, count);
        while rest != 0 {
            (divisor, rest) = (rest, divisor % rest);
        }
        divisor == 1
    };
    let golden = (count as f64 * 0.618_033_988_749_895) as u64;
    (golden..count).find(is_coprime).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::ops::Range;

    use rand::SeedableRng;

    use super::*;

    fn chooser(keys: &str) -> KeyChooser {
        KeyChooser::new(serde_json::from_str(keys).unwrap())
    }

    fn draw(chooser: &mut KeyChooser) -> Vec<u64> {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        (0..100_000).map(|_| chooser.next(&mut random)).collect()
    }

    fn percent(keys: &[u64], range: Range<u64>) -> usize {
        (keys.iter().filter(|key| range.contains(key)).count() + 500) / 1000
    }

    #[test]
    fn skewed_keys_follow_zipfs_law() {
        // The sum of n^-0.99 up to 1000 is 7.73.
        let keys = draw(&mut chooser(r#"{"zipfian": {"count": 1000}}"#));
        assert_eq!(percent(&keys, 0..1), 13);
        assert_eq!(BTreeSet::from_iter(keys), (0..1000).collect());
        let mut latest = chooser(r#"{"latest": {"count": 1000}}"#);
        assert_eq!([latest.insert(), latest.insert()], [1000, 1001]);
        assert_eq!(percent(&draw(&mut latest), 999..1000), 13);
        latest.insert_ended(1000, true);
        latest.insert_ended(1001, true);
        assert_eq!(percent(&draw(&mut latest), 1001..1002), 13);
    }

    /// The keys with their shares in percent, the most frequent first.
    fn by_frequency(chooser: &mut KeyChooser) -> Vec<(u64, f64)> {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut shares = vec![0.0; 100_000];
        for _ in 0..1_000_000 {
            shares[chooser.next(&mut random) as usize] += 1e-4;
        }
        let mut keys: Vec<(u64, f64)> = (0..).zip(shares).collect();
        keys.sort_by(|key, other| other.1.total_cmp(&key.1));
        keys
    }

    /// The expected values come from ten million draws of the generators of YCSB itself (commit d9faaac8), made as its
    /// `CoreWorkload` makes them: the two hottest keys with their shares, and the share of the hottest 1 % of the keys.
    #[test]
    fn keys_of_ycsb_are_as_hot_as_in_ycsb() {
        for (distribution, count, inserts, hottest, hot_share) in [
            ("zipfian", 1000, 0, [(144, 3.86), (610, 1.99)], 12.60),
            ("zipfian", 10_000, 0, [(4927, 3.81), (9555, 1.95)], 22.91),
            ("zipfian", 100_000, 0, [(42439, 3.78), (91481, 1.90)], 30.38),
            ("latest", 1000, 0, [(999, 12.94), (998, 6.52)], 39.84),
            ("latest", 1000, 9000, [(9999, 9.79), (9998, 4.92)], 38.52),
        ] {
            let keys =
                format!(r#"{{"ycsb": {{"count": {count}, "distribution": "{distribution}"}}}}"#);
            let mut chooser = chooser(&keys);
            for _ in 0..inserts {
                let key = chooser.insert();
                chooser.insert_ended(key, true);
            }
            let found = by_frequency(&mut chooser);
            for (found, (key, share)) in found.iter().zip(hottest) {
                assert!(
                    found.0 == key && (found.1 - share).abs() < 0.1,
                    "{keys}: {found:?}"
                );
            }
            let hot: f64 = found[..(count + inserts) / 100]
                .iter()
                .map(|key| key.1)
                .sum();
            assert!((hot - hot_share).abs() < 0.3, "{keys}: {hot}");
        }
    }

    #[test]
    fn draws_only_existing_keys() {
        for distribution in ["zipfian", "latest", "uniform"] {
            for count in [1, 2, 3, 1_000_000_000_000] {
                let mut chooser = chooser(&format!(
                    r#"{{"ycsb": {{"count": {count}, "distribution": "{distribution}"}}}}"#
                ));
                chooser.worker = WorkerIndex { index: 1, count: 2 };
                let [stored, _in_flight] = [chooser.insert(), chooser.insert()];
                chooser.insert_ended(stored, true);
                let exists = |key: &u64| *key < count || *key == stored;
                assert!(
                    draw(&mut chooser).iter().all(exists),
                    "{distribution}, {count}"
                );
            }
        }
    }

    #[test]
    fn the_hottest_keys_are_far_apart_for_any_count() {
        for count in [1000, 1024, 65_536, 100_000, 1 << 30, 1_000_000_000_000] {
            let mut hottest: Vec<u64> = (0..10).map(|rank| rank * stride(count) % count).collect();
            hottest.push(count);
            hottest.sort_unstable();
            let is_apart = |pair: &[u64]| pair[1] - pair[0] > count / 25;
            assert!(hottest.windows(2).all(is_apart), "{hottest:?}");
        }
    }

    #[test]
    fn a_hot_spot_moves() {
        let mut hot = chooser(
            r#"{"hotspot": {"count": 100, "hot": "10%", "share": "80%", "moves_after": 100000}}"#,
        );
        assert_eq!(percent(&draw(&mut hot), 0..10), 80);
        assert_eq!(percent(&draw(&mut hot), 10..20), 80);
    }

    #[test]
    fn only_the_configured_share_of_keys_conflicts() {
        let mut keys = draw(&mut chooser(
            r#"{"conflicts": {"count": 1000000, "share": "25%"}}"#,
        ));
        assert_eq!(percent(&keys, 0..1), 25);
        keys.retain(|key| *key != 0);
        assert_eq!(BTreeSet::from_iter(&keys).len(), keys.len());
    }

    #[test]
    fn workers_take_turns() {
        let mut second = chooser(r#"{"sequential": {"count": 6}}"#);
        second.worker = WorkerIndex { index: 1, count: 2 };
        assert_eq!(draw(&mut second)[..4], [1, 3, 5, 1]);
        assert_eq!([second.insert(), second.insert()], [7, 9]);
    }
}
