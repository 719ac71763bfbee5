//! What `search_as_you_type` keeps beside its words: runs of words, and how they begin.

use crate::analysis::chain::{End, Expander, ExpanderFactory, Queue};
use crate::analysis::token::Word;
use std::collections::VecDeque;
use tandem_common::mapping::field_types::TYPED_LENGTH_MAX;

/// Every run of `size` words; a place that is empty is a word without letters, and no run starts there.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct TypedRuns {
    pub(in crate::analysis) size: usize,
    /// How the runs begin instead of the runs; behind the last word a run goes on with nothing.
    pub(in crate::analysis) beginnings: bool,
}

struct AtWork {
    runs: TypedRuns,
    /// The words of the next run; `None` for an empty place.
    words: VecDeque<Option<Word>>,
    /// Positions since what came last.
    increment: usize,
}

impl ExpanderFactory for TypedRuns {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(AtWork { runs: *self, words: VecDeque::new(), increment: 0 })
    }
}

impl AtWork {
    fn add(&mut self, word: Option<Word>, out: &mut Queue) {
        self.words.push_back(word);
        if self.words.len() == self.runs.size {
            self.emit(out);
        }
    }

    /// The run that starts with the first word, which goes.
    fn emit(&mut self, out: &mut Queue) {
        let mut run = String::new();
        for place in 0..self.runs.size {
            if place > 0 {
                run.push(' ');
            }
            run.push_str(self.words.get(place).and_then(Option::as_ref).map_or("", |word| word.text.as_str()));
        }
        self.increment += 1;
        let Some(mut first) = self.words.pop_front().flatten() else { return };
        first.end = self.words.iter().flatten().next_back().map_or(first.end, |last| last.end);
        if !self.runs.beginnings {
            out.push_back(Word { increment: std::mem::take(&mut self.increment), ..first.with_text(run) });
            return;
        }
        for (at, letter) in run.char_indices().take(TYPED_LENGTH_MAX) {
            let beginning = run.get(..at + letter.len_utf8()).unwrap_or_default();
            out.push_back(Word { increment: std::mem::take(&mut self.increment), ..first.with_text(beginning) });
        }
    }
}

impl Expander for AtWork {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if word.increment == 0 {
            // Another word in the same place is no part of a run.
            return;
        }
        // More empty places than a run has are as many.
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
        let filter = TypedRuns { size: 2, beginnings };
        let (mut expander, mut out) = (filter.start(), Queue::new());
        for &(text, increment) in words {
            expander.push(Word { text: text.to_owned(), increment, ..Word::default() }, &mut out);
        }
        expander.finish(&mut out, &mut End { trailing: 0, offset: 0 });
        out.iter().map(|word| (word.text.clone(), word.increment)).collect()
    }

    fn expected(words: &[(&str, usize)]) -> Vec<(String, usize)> {
        words.iter().map(|&(text, increment)| (text.to_owned(), increment)).collect()
    }

    #[test]
    fn runs_begin_in_every_way_and_go_on_with_nothing_at_the_end() {
        let found = runs(true, &[("ab", 1), ("c", 1)]);
        assert_eq!(found, expected(&[("a", 1), ("ab", 0), ("ab ", 0), ("ab c", 0), ("c", 1), ("c ", 0)]));
        assert_eq!(runs(false, &[("a", 1), ("b", 1), ("c", 1)]), expected(&[("a b", 1), ("b c", 1)]));
        assert!(runs(false, &[("a", 1)]).is_empty());
    }

    #[test]
    fn no_run_starts_in_an_empty_place() {
        assert_eq!(runs(false, &[("a", 1), ("b", 2), ("c", 1)]), expected(&[("a ", 1), ("b c", 2)]));
        assert_eq!(runs(true, &[("a", 1), ("b", 5)]), expected(&[("a", 1), ("a ", 0), ("b", 5), ("b ", 0)]));
    }
}
