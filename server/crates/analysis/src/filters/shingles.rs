//! Token filters that join adjacent tokens: `shingle`, `common_grams`.

use super::words::WordSet;
use crate::buffers;
use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::cost::growth_by;
use crate::token::{TokenKind, Word};
use std::collections::VecDeque;
use tandem_common::budget;

/// Emits shingles of `min` to `max` tokens.
#[derive(Clone, Debug)]
pub(crate) struct Shingles {
    pub(crate) min: usize,
    pub(crate) max: usize,
    pub(crate) unigrams: bool,
    pub(crate) unigrams_if_no_shingles: bool,
    pub(crate) separator: String,
    /// The `filler_token`, which fills a position gap.
    pub(crate) filler: String,
}

struct ShinglesExpander<'a> {
    settings: &'a Shingles,
    /// The tokens that may still start a shingle, and whether each is a filler.
    window: VecDeque<(Word, bool)>,
    any_shingle: bool,
}

impl ExpanderFactory for Shingles {
    fn growth(&self, _bytes: f64) -> f64 {
        let longest = self.max as f64;
        1.0 + growth_by(
            longest + 1.0 - self.min as f64,
            longest * (1 + self.separator.len() + self.filler.len()) as f64,
        )
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(ShinglesExpander {
            settings: self,
            window: VecDeque::new(),
            any_shingle: false,
        })
    }
}

impl ShinglesExpander<'_> {
    fn add(&mut self, word: Word, is_filler: bool, out: &mut Queue) {
        self.window.push_back((word, is_filler));
        if self.window.len() >= self.settings.max {
            self.emit(out, false);
        }
    }

    /// Emits every shingle that starts with the first token of the window, and removes that token.
    fn emit(&mut self, out: &mut Queue, unigrams: bool) {
        let Some((first, first_is_filler)) = self.window.front() else {
            return;
        };
        let mut given = 0;
        let mut one = |text: &str, end: usize, kind: TokenKind, length: usize| {
            let increment = usize::from(given == 0);
            given += 1;
            out.push_back(Word {
                increment,
                length,
                end,
                kind,
                ..first.with_copy(text)
            });
        };
        if (self.settings.unigrams || unigrams) && !first_is_filler {
            one(&first.text, first.end, first.kind, 1);
        }
        let mut text = buffers::take();
        let mut all_fillers = true;
        for (number, (word, is_filler)) in self.window.iter().enumerate().take(self.settings.max) {
            budget::spend(1 + text.len() / 64);
            if number > 0 {
                text.push_str(&self.settings.separator);
            }
            text.push_str(&word.text);
            all_fillers &= is_filler;
            let size = number + 1;
            if size >= self.settings.min && size > 1 && !all_fillers {
                let length = if self.settings.unigrams {
                    size
                } else {
                    (size + 1).saturating_sub(self.settings.min).max(1)
                };
                one(&text, word.end, TokenKind::SHINGLE, length);
                self.any_shingle = true;
            }
        }
        buffers::recycle(text);
        if let Some((first, _)) = self.window.pop_front() {
            buffers::recycle(first.text);
        }
    }

    fn fillers(&mut self, empty: usize, offset: usize, like: &Word, out: &mut Queue) {
        for _ in 0..empty.min(self.settings.max.saturating_sub(1)) {
            let filler = Word {
                start: offset,
                end: offset,
                ..like.with_copy(&self.settings.filler)
            };
            self.add(filler, true, out);
        }
    }
}

impl Expander for ShinglesExpander<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        self.fillers(word.increment.saturating_sub(1), word.start, &word, out);
        self.add(word, false, out);
    }

    fn finish(&mut self, out: &mut Queue, end: &mut End) {
        if self.window.iter().any(|(_, is_filler)| !is_filler) {
            self.fillers(end.trailing, end.offset, &Word::default(), out);
        }
        let too_few = !self.any_shingle
            && self.window.len() < self.settings.min
            && self.settings.unigrams_if_no_shingles;
        while self.window.iter().any(|(_, is_filler)| !is_filler) {
            self.emit(out, too_few);
        }
    }
}

/// Joins common words with their adjacent tokens into bigrams.
#[derive(Clone, Debug)]
pub(crate) struct CommonGrams {
    pub(crate) common: WordSet,
}

struct CommonGramsExpander<'a> {
    common: &'a WordSet,
    /// The previous token, its start offset and whether it is a common word.
    before: Option<(String, usize, bool)>,
}

impl ExpanderFactory for CommonGrams {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(CommonGramsExpander {
            common: &self.common,
            before: None,
        })
    }
}

impl Expander for CommonGramsExpander<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let is_common = self.common.contains(&word.text);
        let start = word.start;
        if let Some((before, before_start, before_is_common)) = self.before.take()
            && (before_is_common || is_common)
        {
            let text = format!("{before}_{}", word.text);
            let gram = Word {
                increment: 0,
                length: 2,
                start: before_start,
                kind: TokenKind::GRAM,
                ..word.with_text(text)
            };
            out.push_back(gram);
        }
        self.before = Some((word.text.clone(), start, is_common));
        out.push_back(word);
    }
}

/// The `query_mode` of `common_grams`: removes the unigrams that are part of a bigram.
#[derive(Debug)]
pub(crate) struct OnlyGrams;

struct OnlyGramsExpander {
    previous: Option<Word>,
    given: Option<TokenKind>,
}

impl ExpanderFactory for OnlyGrams {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(OnlyGramsExpander {
            previous: None,
            given: None,
        })
    }
}

impl OnlyGramsExpander {
    fn emit(&mut self, mut word: Word, out: &mut Queue) {
        if word.kind == TokenKind::GRAM {
            // The bigram now replaces its first token.
            (word.increment, word.length) = (1, 1);
        }
        self.given = Some(word.kind);
        out.push_back(word);
    }
}

impl Expander for OnlyGramsExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let is_gram = word.kind == TokenKind::GRAM;
        if let Some(previous) = self.previous.replace(word)
            && !is_gram
        {
            self.emit(previous, out);
        }
    }

    fn finish(&mut self, out: &mut Queue, _end: &mut End) {
        if let Some(previous) = self.previous.take()
            && self.given != Some(TokenKind::GRAM)
        {
            self.emit(previous, out);
        }
    }
}
