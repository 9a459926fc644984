use std::fs;
use std::io;

/// Traffic of all links of a network namespace but the loopback.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NetworkSample {
    /// The cumulative number of bytes received.
    pub rx_bytes: u64,
    /// The cumulative number of bytes sent.
    pub tx_bytes: u64,
}

impl NetworkSample {
    /// Samples the network namespace of this process's main thread.
    pub fn here() -> io::Result<NetworkSample> {
        Ok(NetworkSample::parse(&fs::read_to_string(
            "/proc/self/net/dev",
        )?))
    }

    fn parse(text: &str) -> NetworkSample {
        let mut sum = NetworkSample::default();
        for (name, counters) in text.lines().filter_map(|line| line.split_once(':')) {
            if name.trim() == "lo" {
                continue;
            }
            let fields: Vec<u64> = counters
                .split_whitespace()
                .map(|field| field.parse().unwrap_or_default())
                .collect();
            let field = |index: usize| fields.get(index).copied().unwrap_or_default();
            sum.rx_bytes = sum.rx_bytes.saturating_add(field(0));
            sum.tx_bytes = sum.tx_bytes.saturating_add(field(8));
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(counters in "[0-9 :a-z]{0,400}") {
            NetworkSample::parse(&counters);
            NetworkSample::parse(&format!("a: {0} {0} {0} {0}\nb: {0} {0} {0} {0}", u64::MAX));
        }
    }

    #[test]
    fn links_are_summed_without_the_loopback() {
        let text = "Inter-|   Receive                                                |  Transmit\n\
             face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n\
                lo:  999  9 0 0 0 0 0 0  999 9 0 0 0 0 0 0\n\
              eth0:  100  2 0 1 0 0 0 0  200 3 0 4 0 0 0 0\n\
              eth1: 10 1 0 0 0 0 0 0 20 1 0 0 0 0 0 0\n";
        let expected = NetworkSample {
            rx_bytes: 110,
            tx_bytes: 220,
        };
        assert_eq!(NetworkSample::parse(text), expected);
        assert!(NetworkSample::here().is_ok());
    }
}
