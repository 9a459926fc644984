//! The arithmetic by which YCSB's `CoreWorkload` picks a record.
//!
//! YCSB approximates Zipf's law by the method of Gray et al., "Quickly Generating Billion-Record Synthetic Databases"
//! (SIGMOD 1994). The approximation is part of what `zipfian` and `latest` mean there, so an exact sampler would not do.

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

const THETA: f64 = 0.99;

/// YCSB's `zipfian` draws from this many items, however many records there are.
const SCRAMBLED_ITEMS: u64 = 10_000_000_001;

/// A distribution of zero-based ranks, in which rank 0 is the most likely.
#[derive(Debug, Clone, Copy)]
pub(super) struct YcsbRanks {
    items: u64,
    /// The sum of n^-theta over the items.
    zeta: f64,
    /// The value of `zeta` for two items.
    zeta_of_two: f64,
    /// The numerator of Gray's eta. YCSB does not update it when items are added.
    spread: f64,
}

impl YcsbRanks {
    pub(super) fn new(items: u64) -> YcsbRanks {
        YcsbRanks {
            items,
            zeta: zeta(items),
            zeta_of_two: zeta(2),
            spread: 1.0 - (2.0 / items as f64).powf(1.0 - THETA),
        }
    }

    /// The ranks that [`YcsbRanks::scrambled`] needs.
    pub(super) fn for_scrambling() -> YcsbRanks {
        YcsbRanks::new(SCRAMBLED_ITEMS)
    }

    /// YCSB's `zipfian`: a rank is hashed onto the records, so that every record also gets a part of the long tail.
    pub(super) fn scrambled(&self, records: u64, random: &mut Xoshiro256PlusPlus) -> u64 {
        loop {
            // YCSB hashes onto one record more than there is, and draws again when it hits that one.
            let record = hash(self.draw(random)) % (records + 1);
            if record < records {
                return record;
            }
        }
    }

    /// YCSB's `latest`: the ranks count backwards from the newest record. Its number never decreases.
    pub(super) fn latest(&mut self, newest: u64, random: &mut Xoshiro256PlusPlus) -> u64 {
        while self.items < newest {
            self.items += 1;
            self.zeta += (self.items as f64).powf(-THETA);
        }
        newest.saturating_sub(self.draw(random))
    }

    fn draw(&self, random: &mut Xoshiro256PlusPlus) -> u64 {
        let uniform: f64 = random.random();
        let weight = uniform * self.zeta;
        if weight < self.zeta_of_two {
            return u64::from(weight >= 1.0);
        }
        let eta = self.spread / (1.0 - self.zeta_of_two / self.zeta);
        (self.items as f64 * (eta * uniform - eta + 1.0).powf(1.0 / (1.0 - THETA))) as u64
    }
}

/// The sum of n^-theta from 1 to `items`. All but the first terms are integrated, because there may be 10^12 of them.
fn zeta(items: u64) -> f64 {
    let summed = items.min(1000);
    let head: f64 = (1..=summed).map(|n| (n as f64).powf(-THETA)).sum();
    let integral = |to: u64| (to as f64 + 0.5).powf(1.0 - THETA) / (1.0 - THETA);
    head + (integral(items) - integral(summed))
}

/// FNV-1a of the eight bytes, as the absolute value of a signed number.
pub(super) fn hash(number: u64) -> u64 {
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    let bytes = number.to_le_bytes().into_iter();
    (bytes.fold(0xcbf2_9ce4_8422_2325, step) as i64).unsigned_abs()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values are those of YCSB's `Utils.fnvhash64` and `ScrambledZipfianGenerator.ZETAN`.
    #[test]
    fn hash_and_zeta_match_ycsb() {
        assert_eq!(
            [0, 1, 9_999_999_999].map(hash),
            [
                6_284_781_860_667_377_211,
                8_517_097_267_634_966_620,
                3_605_131_173_811_637_474
            ]
        );
        assert!((zeta(SCRAMBLED_ITEMS) - 26.469_028_201_783_02).abs() < 1e-6);
    }
}
