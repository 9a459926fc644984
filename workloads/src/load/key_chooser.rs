use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;
use rand_distr::Zipf;

use crate::job::WorkerIndex;
use crate::spec::Keys;

/// A prime above any number of keys, so that multiplying by it permutes them.
const SCATTER: u128 = (1 << 61) - 1;

/// Draws keys. It counts requests and never looks at a clock, so that fast and slow targets get the same sequence.
#[derive(Debug)]
pub(super) struct KeyChooser {
    keys: Keys,
    pub(super) worker: WorkerIndex,
    ranks: Option<Zipf<f64>>,
    drawn: u64,
    inserted: u64,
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
            drawn: 0,
            inserted: 0,
        }
    }

    /// A key that no worker has used.
    pub(super) fn insert(&mut self) -> u64 {
        self.inserted += 1;
        self.keys.count() + self.worker.nth_number(self.inserted - 1)
    }

    pub(super) fn next(&mut self, random: &mut Xoshiro256PlusPlus) -> u64 {
        let turn = self.worker.nth_number(self.drawn);
        self.drawn += 1;
        let rank = self.ranks.map_or(1, |ranks| random.sample(ranks) as u64);
        match self.keys {
            Keys::Uniform { count } => random.random_range(0..count),
            Keys::Zipfian { count, .. } => {
                (u128::from(rank - 1) * SCATTER % u128::from(count)) as u64
            }
            // The other workers have inserted about as many.
            Keys::Latest { count, .. } => {
                (count + self.inserted * u64::from(self.worker.count)).saturating_sub(rank)
            }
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
    fn skewed_keys_follow_the_law() {
        // The sum of n^-0.99 up to 1000 is 7.73.
        let keys = draw(&mut chooser(r#"{"zipfian": {"count": 1000}}"#));
        assert_eq!(percent(&keys, 0..1), 13);
        assert_eq!(BTreeSet::from_iter(keys), (0..1000).collect());
        let mut latest = chooser(r#"{"latest": {"count": 1000}}"#);
        assert_eq!([latest.insert(), latest.insert()], [1000, 1001]);
        assert_eq!(percent(&draw(&mut latest), 1001..1002), 13);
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
    fn only_the_share_conflicts() {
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
