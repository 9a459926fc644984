//! HdrHistogram's encoding V1, which YCSB writes up to 0.17 and the library does not read. It has the header of V2, and counts
//! of a fixed size.

use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;

const COOKIE_V2: u32 = 0x1c84_9313;
const HEADER_BYTES: usize = 40;

/// The limit on the decompressed size, which is far more than a histogram with three significant digits needs.
const MAX_DECOMPRESSED_BYTES: usize = 16 << 20;

/// Converts a compressed V1 histogram to V2. Returns `None` for any other input.
pub(crate) fn upgrade(compressed: &[u8]) -> Option<Vec<u8>> {
    // The upper half of the cookie's last byte is the size of a count.
    let [
        0x1c,
        0x84,
        0x93,
        last @ (0x22 | 0x42 | 0x82),
        _,
        _,
        _,
        _,
        deflated @ ..,
    ] = compressed
    else {
        return None;
    };
    let plain = decompress_to_vec_zlib_with_limit(deflated, MAX_DECOMPRESSED_BYTES).ok()?;
    let (header, counts) = plain.split_at_checked(HEADER_BYTES)?;
    let mut payload = Vec::new();
    for count in counts.chunks_exact(usize::from(last >> 4)) {
        // ZigZag, then LEB128.
        let mut rest = count
            .iter()
            .fold(0u64, |sum, byte| (sum << 8) | u64::from(*byte))
            << 1;
        while rest >= 0x80 {
            payload.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        payload.push(rest as u8);
    }
    let length = (payload.len() as u32).to_be_bytes();
    Some([&COOKIE_V2.to_be_bytes(), &length, &header[8..], &payload].concat())
}

#[cfg(test)]
mod tests {
    use crate::Latency;

    #[test]
    fn counts_of_eight_bytes_are_read() {
        // 300 times 250 us, and once 2,000 us.
        let text = "HISTggAAAEl42u3QMRGAMBAAwf9BAAYiIRpAGzMU6TGKA1IkEqgyu831V+7nijhaDNtsjuzf+QYAsJSsHgAAAAAAAAAAAAAAAADwg+woPQTq";
        let latency = Latency::decode(text).unwrap();
        assert_eq!(
            (latency.count(), latency.quantile_ms(0.5), latency.max_ms()),
            (301, Some(0.25), Some(2.0))
        );
        assert!(Latency::decode(&text[..40]).is_err());
    }
}
