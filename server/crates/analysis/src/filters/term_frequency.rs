//! `delimited_term_freq`: reads the frequency of a token such as `fox|3`.

use crate::chain::{Caching, FilterOutcome, WordFilter};
use crate::token::{Token, Word};

/// Cuts the first delimiter and the frequency off a token.
#[derive(Clone, Copy, Debug)]
pub(super) struct DelimitedTermFrequency(pub(super) char);

impl WordFilter for DelimitedTermFrequency {
    fn caching(&self) -> Caching {
        Caching::Never
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if let Some((term, number)) = word.text.split_once(self.0) {
            let frequency = if number.starts_with('+') {
                None
            } else {
                number.parse().ok()
            };
            word.frequency = frequency.unwrap_or(Token::UNREADABLE_FREQUENCY);
            word.text.truncate(term.len());
        }
        FilterOutcome::Kept
    }
}
