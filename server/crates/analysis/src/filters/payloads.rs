//! `delimited_payload`: cuts the payload off a token such as `fox|3.5`. No query reads payloads, so
//! they are not indexed.

use crate::chain::{FilterOutcome, WordFilter};
use crate::token::Word;

/// Removes the first delimiter of a token, and what follows it.
#[derive(Clone, Copy, Debug)]
pub(super) struct DelimitedPayload(pub(super) char);

impl WordFilter for DelimitedPayload {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        word.text
            .truncate(word.text.find(self.0).unwrap_or(word.text.len()));
        FilterOutcome::Kept
    }
}
