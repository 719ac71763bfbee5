//! Token filters that repeat, deduplicate or limit tokens: `unique`, `remove_duplicates`,
//! `keyword_repeat`, `limit`, `fingerprint`.

use crate::buffers;
use crate::chain::{End, Expander, ExpanderFactory, Queue, utf16_length};
use crate::token::{TokenKind, Word};
use std::cmp::Ordering;
use std::collections::HashSet;

/// Removes duplicate tokens, in the whole stream or at each position.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unique {
    pub(crate) only_on_same_position: bool,
}

struct UniqueExpander {
    only_on_same_position: bool,
    seen: foldhash::HashSet<String>,
}

impl ExpanderFactory for Unique {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(UniqueExpander {
            only_on_same_position: self.only_on_same_position,
            seen: foldhash::HashSet::default(),
        })
    }
}

impl Expander for UniqueExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if self.only_on_same_position {
            if word.increment > 0 {
                self.seen.drain().for_each(buffers::recycle);
            } else if self.seen.contains(&word.text) {
                return buffers::recycle(word.text);
            }
            self.seen.insert(buffers::copy(&word.text));
            out.push_back(word);
        } else if self.seen.insert(word.text.clone()) {
            out.push_back(word);
        }
    }
}

/// Emits each token twice, once marked as a keyword.
#[derive(Debug)]
pub(crate) struct KeywordRepeat;

struct KeywordRepeatExpander;

impl ExpanderFactory for KeywordRepeat {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(KeywordRepeatExpander)
    }
}

impl Expander for KeywordRepeatExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        out.push_back(Word {
            keyword: true,
            ..word.with_copy(&word.text)
        });
        out.push_back(Word {
            keyword: false,
            increment: 0,
            ..word
        });
    }
}

/// Keeps only the first tokens.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    pub(crate) words_max: usize,
}

struct LimitExpander {
    left: usize,
}

impl ExpanderFactory for Limit {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(LimitExpander {
            left: self.words_max,
        })
    }
}

impl Expander for LimitExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if self.left > 0 {
            self.left -= 1;
            out.push_back(word);
        }
    }

    fn is_done(&self) -> bool {
        self.left == 0
    }
}

/// Sorts and deduplicates the tokens of a text, and joins them into one.
#[derive(Clone, Debug)]
pub(crate) struct Fingerprint {
    pub(crate) separator: char,
    /// A result of more UTF-16 units than this is dropped.
    pub(crate) output_max: usize,
}

struct FingerprintExpander<'a> {
    settings: &'a Fingerprint,
    words: HashSet<String>,
    units: usize,
}

impl ExpanderFactory for Fingerprint {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(FingerprintExpander {
            settings: self,
            words: HashSet::new(),
            units: 0,
        })
    }
}

/// Compares strings as Java does, by UTF-16 units.
pub(crate) fn java_order(first: &str, second: &str) -> Ordering {
    first.encode_utf16().cmp(second.encode_utf16())
}

impl Expander for FingerprintExpander<'_> {
    fn push(&mut self, word: Word, _out: &mut Queue) {
        if self.units > self.settings.output_max || self.words.contains(&word.text) {
            return;
        }
        self.units += usize::from(!self.words.is_empty()) + utf16_length(&word.text);
        self.words.insert(word.text);
    }

    fn finish(&mut self, out: &mut Queue, end: &mut End) {
        if self.words.is_empty() || self.units > self.settings.output_max {
            return;
        }
        let mut words: Vec<String> = self.words.drain().collect();
        words.sort_by(|first, second| java_order(first, second));
        let text = words.join(self.settings.separator.encode_utf8(&mut [0; 4]));
        out.push_back(Word {
            text,
            end: end.offset,
            kind: TokenKind::FINGERPRINT,
            ..Word::default()
        });
    }
}
