//! The shingles and edge n-grams that `search_as_you_type` indexes in its sub-fields.

use crate::buffers;
use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::token::Word;
use std::collections::VecDeque;
use tandem_mapping::field_types::TYPED_LENGTH_MAX;

/// Emits the shingles of `size` tokens. A position gap counts as an empty token, and no shingle
/// starts at one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchAsYouTypeShingles {
    pub(crate) size: usize,
    /// Emits the edge n-grams of each shingle instead. Shingles that reach past the last token are
    /// padded with empty tokens.
    pub(crate) beginnings: bool,
}

struct TypedRunsExpander {
    runs: SearchAsYouTypeShingles,
    /// The tokens of the next shingle; `None` for a position gap.
    words: VecDeque<Option<Word>>,
    /// The position increment since the last emitted token.
    increment: usize,
}

impl ExpanderFactory for SearchAsYouTypeShingles {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(TypedRunsExpander {
            runs: *self,
            words: VecDeque::new(),
            increment: 0,
        })
    }
}

impl TypedRunsExpander {
    fn add(&mut self, word: Option<Word>, out: &mut Queue) {
        self.words.push_back(word);
        if self.words.len() == self.runs.size {
            self.emit(out);
        }
    }

    /// Emits the shingle that starts with the first token, and removes that token.
    fn emit(&mut self, out: &mut Queue) {
        let mut run = buffers::take();
        for position in 0..self.runs.size {
            if position > 0 {
                run.push(' ');
            }
            run.push_str(
                self.words
                    .get(position)
                    .and_then(Option::as_ref)
                    .map_or("", |word| word.text.as_str()),
            );
        }
        self.increment += 1;
        let Some(mut first) = self.words.pop_front().flatten() else {
            return buffers::recycle(run);
        };
        buffers::recycle(std::mem::take(&mut first.text));
        first.end = self
            .words
            .iter()
            .flatten()
            .next_back()
            .map_or(first.end, |last| last.end);
        if !self.runs.beginnings {
            out.push_back(Word {
                increment: std::mem::take(&mut self.increment),
                ..first.with_text(run)
            });
            return;
        }
        for (at, letter) in run.char_indices().take(TYPED_LENGTH_MAX) {
            let beginning = run.get(..at + letter.len_utf8()).unwrap_or_default();
            out.push_back(Word {
                increment: std::mem::take(&mut self.increment),
                ..first.with_copy(beginning)
            });
        }
        buffers::recycle(run);
    }
}

impl Expander for TypedRunsExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if word.increment == 0 {
            // A second token at the same position is not part of any shingle.
            return;
        }
        // A gap longer than a shingle yields the same shingles as a gap of that length.
        let empty = word.increment - 1;
        for _ in 0..empty.min(self.runs.size) {
            self.add(None, out);
        }
        self.increment += empty.saturating_sub(self.runs.size);
        self.add(Some(word), out);
    }

    fn finish(&mut self, out: &mut Queue, _end: &mut End) {
        while self.runs.beginnings && !self.words.is_empty() {
            self.emit(out);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runs(beginnings: bool, words: &[(&str, usize)]) -> Vec<(String, usize)> {
        let filter = SearchAsYouTypeShingles {
            size: 2,
            beginnings,
        };
        let mut expander = filter.start();
        let mut out = Queue::new();
        for &(text, increment) in words {
            expander.push(
                Word {
                    text: text.to_owned(),
                    increment,
                    ..Word::default()
                },
                &mut out,
            );
        }
        expander.finish(
            &mut out,
            &mut End {
                trailing: 0,
                offset: 0,
            },
        );
        out.iter()
            .map(|word| (word.text.clone(), word.increment))
            .collect()
    }

    fn expected(words: &[(&str, usize)]) -> Vec<(String, usize)> {
        words
            .iter()
            .map(|&(text, increment)| (text.to_owned(), increment))
            .collect()
    }

    #[test]
    fn shingles_emit_every_prefix_and_are_padded_at_the_end() {
        let found = runs(true, &[("ab", 1), ("c", 1)]);
        assert_eq!(
            found,
            expected(&[
                ("a", 1),
                ("ab", 0),
                ("ab ", 0),
                ("ab c", 0),
                ("c", 1),
                ("c ", 0)
            ])
        );
        assert_eq!(
            runs(false, &[("a", 1), ("b", 1), ("c", 1)]),
            expected(&[("a b", 1), ("b c", 1)])
        );
        assert!(runs(false, &[("a", 1)]).is_empty());
    }

    #[test]
    fn no_shingle_starts_at_a_position_gap() {
        assert_eq!(
            runs(false, &[("a", 1), ("b", 2), ("c", 1)]),
            expected(&[("a ", 1), ("b c", 2)])
        );
        assert_eq!(
            runs(true, &[("a", 1), ("b", 5)]),
            expected(&[("a", 1), ("a ", 0), ("b", 5), ("b ", 0)])
        );
    }
}
