//! Generates values, and maps a value that was read back to its write.
//!
//! Every value starts with the number of its write in hexadecimal. For a sampled key, that number also determines the length
//! and all other bytes. Any reader can therefore compare the whole value without knowing what other workers wrote, and reads of
//! the other keys cost only a look at the number.

use std::sync::LazyLock;

use history::Excerpt;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng, SeedableRng};

const NUMBER_DIGITS: usize = 16;

/// Marks the number of a write to a sampled key. It is followed by the size less one, the writer and a 32-bit sequence number.
pub(super) const SAMPLED: u64 = 1 << 63;
const SIZE_BITS: u32 = 20;
const WRITER_BITS: u32 = 11;

/// Successive writes take their bytes from different offsets, so that a mixture of two values equals neither.
const FILLER_OFFSETS: usize = 4093;

static FILLER: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut bytes = vec![0; (1 << SIZE_BITS) + FILLER_OFFSETS];
    Xoshiro256PlusPlus::seed_from_u64(0).fill_bytes(&mut bytes);
    for byte in &mut bytes {
        *byte = b'!' + *byte % (b'~' - b'!' + 1);
    }
    bytes
});

/// The result of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Found {
    /// The value of the write with this number.
    Write(u64),
    /// Something that no client wrote.
    Corrupt(Excerpt),
}

impl Found {
    /// Returns the number that represents the value in a history.
    pub(crate) fn number(self) -> u64 {
        match self {
            Found::Write(number) => number,
            Found::Corrupt(_) => u64::MAX,
        }
    }

    pub(crate) fn corrupt(self) -> Option<Excerpt> {
        match self {
            Found::Write(_) => None,
            Found::Corrupt(excerpt) => Some(excerpt),
        }
    }
}

/// Generates the bytes of sampled values now, so that no request waits for that.
pub(super) fn prepare() {
    LazyLock::force(&FILLER);
}

/// The number of a write to a sampled key. The seeds of a trial's workers differ in their low bits.
pub(super) fn sampled_number(seed: u64, sequence: u32, size: u32) -> u64 {
    let writer = seed % (1 << WRITER_BITS);
    SAMPLED | u64::from(size - 1) << (WRITER_BITS + 32) | writer << 32 | u64::from(sequence)
}

pub(crate) fn is_sampled(number: u64) -> bool {
    number & SAMPLED != 0
}

fn sampled_size(number: u64) -> usize {
    ((number & !SAMPLED) >> (WRITER_BITS + 32)) as usize + 1
}

fn filler(number: u64) -> &'static [u8] {
    let offset = (number % FILLER_OFFSETS as u64) as usize;
    &FILLER[offset..][..sampled_size(number).saturating_sub(NUMBER_DIGITS)]
}

/// Fills `value` with the content of write `number`. It must already consist of visible characters.
pub(super) fn write_value(value: &mut [u8], number: u64) {
    // A short value gets the digits that change most often.
    let (digits, tail) = value.split_at_mut(value.len().min(NUMBER_DIGITS));
    let mut rest = number;
    for digit in digits.iter_mut().rev() {
        *digit = b"0123456789abcdef"[(rest % 16) as usize];
        rest /= 16;
    }
    if is_sampled(number) {
        tail.copy_from_slice(filler(number));
    }
}

fn number_of(value: &[u8]) -> Option<u64> {
    value
        .get(..NUMBER_DIGITS)?
        .iter()
        .try_fold(0, |number, digit| {
            let digit = match digit {
                b'0'..=b'9' => digit - b'0',
                b'a'..=b'f' => digit - b'a' + 10,
                _ => return None,
            };
            Some(number << 4 | u64::from(digit))
        })
}

/// Finds the write that a value comes from.
pub(crate) fn read_value(value: &[u8]) -> Found {
    match number_of(value) {
        Some(number) if !is_sampled(number) || value[NUMBER_DIGITS..] == *filler(number) => {
            Found::Write(number)
        }
        _ => Found::Corrupt(Excerpt::of(value)),
    }
}

/// The number and the size of the sampled write that a corrupt value claims to come from, if its start is intact.
pub fn original_write(corrupt: &Excerpt) -> Option<(u64, usize)> {
    let number = number_of(corrupt.start()).filter(|number| is_sampled(*number))?;
    Some((number, sampled_size(number)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(sequence: u32, size: u32) -> (u64, Vec<u8>) {
        let (number, mut value) = (
            sampled_number(u64::MAX, sequence, size),
            vec![0; size as usize],
        );
        write_value(&mut value, number);
        (number, value)
    }

    #[test]
    fn reads_back_values_of_all_sizes() {
        for size in [16, 17, 1000, 1 << 20] {
            let (number, value) = written(7, size);
            assert!(value.iter().all(u8::is_ascii_graphic));
            assert_eq!(read_value(&value), Found::Write(number));
        }
    }

    #[test]
    fn detects_any_change_of_a_sampled_value() {
        let (number, value) = written(7, 100);
        for at in 0..value.len() {
            let mut flipped = value.clone();
            flipped[at] ^= 0x20;
            assert!(read_value(&flipped).corrupt().is_some(), "{at}");
            assert!(read_value(&value[..at]).corrupt().is_some(), "{at}");
        }
        let torn = [&value[..50], &written(8, 100).1[50..]].concat();
        for changed in [torn, [&value[..], b"x"].concat()] {
            let excerpt = read_value(&changed).corrupt().unwrap();
            assert_eq!(original_write(&excerpt), Some((number, 100)));
        }
    }
}
