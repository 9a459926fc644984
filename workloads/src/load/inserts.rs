use std::collections::VecDeque;

/// Numbers the inserts of one worker from 0, and knows which of them the target has acknowledged.
#[derive(Debug, Default)]
pub(super) struct Inserts {
    begun: u64,
    /// All inserts below this number are acknowledged.
    stored: u64,
    /// Whether each insert from `stored` on is acknowledged, up to the highest acknowledged one.
    acknowledged: VecDeque<bool>,
    /// The numbers of failed inserts. They are reused, because a gap would keep `stored` from ever growing.
    failed: VecDeque<u64>,
}

impl Inserts {
    /// The number of the next insert.
    pub(super) fn begin(&mut self) -> u64 {
        self.failed.pop_front().unwrap_or_else(|| {
            self.begun += 1;
            self.begun - 1
        })
    }

    /// Records the outcome of a write to the key of insert `number`. Later writes to a stored key have no effect.
    pub(super) fn end(&mut self, number: u64, succeeded: bool) {
        let Some(place) = number.checked_sub(self.stored) else {
            return;
        };
        if !succeeded {
            return self.failed.push_back(number);
        }
        let place = place as usize;
        if self.acknowledged.len() <= place {
            self.acknowledged.resize(place + 1, false);
        }
        self.acknowledged[place] = true;
        while self.acknowledged.front() == Some(&true) {
            self.acknowledged.pop_front();
            self.stored += 1;
        }
    }

    /// Returns the length of the acknowledged prefix of the inserts.
    pub(super) fn stored(&self) -> u64 {
        self.stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_insert_is_stored_once_all_before_it_are() {
        let mut inserts = Inserts::default();
        assert_eq!([(); 3].map(|()| inserts.begin()), [0, 1, 2]);
        inserts.end(2, true);
        assert_eq!(inserts.stored(), 0);
        inserts.end(0, true);
        inserts.end(1, false);
        assert_eq!(inserts.stored(), 1);
        assert_eq!([inserts.begin(), inserts.begin()], [1, 3]);
        inserts.end(1, true);
        assert_eq!(inserts.stored(), 3);
        // An update of a stored key fails.
        inserts.end(0, false);
        assert_eq!((inserts.stored(), inserts.begin()), (3, 4));
    }
}
