//! `filter_duplicate_text`: finds sequences of tokens that several texts have in common, such as
//! boilerplate and quotes.
//!
//! As in OpenSearch, each token is hashed to one byte, and a sequence consists of six tokens.

use foldhash::fast::RandomState;
use std::collections::HashSet;
use tandem_common::hash::murmur3;

/// How many tokens make a sequence.
const LENGTH: usize = 6;

/// The sequences that were seen.
#[derive(Default)]
pub(super) struct Repeats {
    seen: HashSet<[u8; LENGTH], RandomState>,
}

impl Repeats {
    /// Removes the tokens of a text that are part of a sequence seen before, and remembers its
    /// sequences.
    pub(super) fn keep_new(&mut self, words: &mut Vec<String>) {
        let bytes: Vec<u8> = words
            .iter()
            .map(|word| murmur3(word.as_bytes()) as u8)
            .collect();
        let mut is_new = vec![true; words.len()];
        for (at, sequence) in bytes.windows(LENGTH).enumerate() {
            if <[u8; LENGTH]>::try_from(sequence).is_ok_and(|sequence| !self.seen.insert(sequence))
            {
                is_new
                    .iter_mut()
                    .skip(at)
                    .take(LENGTH)
                    .for_each(|is_new| *is_new = false);
            }
        }
        let mut is_new = is_new.into_iter();
        words.retain(|_| is_new.next().unwrap_or(true));
    }

    /// How many sequences are remembered.
    pub(super) fn len(&self) -> usize {
        self.seen.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept(repeats: &mut Repeats, text: &str) -> String {
        let mut words = text.split(' ').map(str::to_owned).collect();
        repeats.keep_new(&mut words);
        words.join(" ")
    }

    #[test]
    fn only_the_first_occurrence_of_a_passage_is_kept() {
        let mut repeats = Repeats::default();
        assert_eq!(
            kept(&mut repeats, "one two three four five six seven"),
            "one two three four five six seven"
        );
        assert_eq!(
            kept(&mut repeats, "but one two three four five six seven eight"),
            "but eight"
        );
        // Five tokens are too few for a sequence.
        assert_eq!(
            kept(&mut repeats, "one two three four five"),
            "one two three four five"
        );
        assert_eq!(kept(&mut repeats, ""), "");
    }
}
