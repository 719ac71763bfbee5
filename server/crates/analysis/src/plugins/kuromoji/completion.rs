//! `kuromoji_completion`: adds to each word the keys with which its reading is typed.

use super::romaji::{is_katakana, keystrokes, to_katakana};
use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::section::Section;
use crate::token::Word;
use tandem_common::budget;

/// A longer reading gets no keystrokes.
const READING_BYTES_MAX: usize = 768;

/// The settings of the filter.
#[derive(Debug)]
pub(in crate::plugins) struct Completion {
    /// Whether to join what the tokenizer has split of a half-typed word.
    is_for_queries: bool,
}

impl Completion {
    pub(in crate::plugins) fn read(section: &Section<'_>) -> Self {
        Completion {
            is_for_queries: section
                .text("mode")
                .is_some_and(|mode| mode.eq_ignore_ascii_case("query")),
        }
    }
}

impl ExpanderFactory for Completion {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(Completing {
            is_for_queries: self.is_for_queries,
            pending: None,
        })
    }

    fn growth(&self, _bytes: f64) -> f64 {
        256.0
    }
}

struct Completing {
    is_for_queries: bool,
    /// The last word, and its reading.
    pending: Option<(Word, String)>,
}

fn is_kana(text: &str) -> bool {
    text.chars()
        .all(|letter| matches!(letter, '\u{3040}'..='\u{30FF}'))
}

fn is_lowercase(text: &str) -> bool {
    text.chars()
        .all(|letter| matches!(letter, 'a'..='z' | 'ａ'..='ｚ'))
}

impl Completing {
    fn flush(&mut self, out: &mut Queue) {
        let Some((word, reading)) = self.pending.take() else {
            return;
        };
        let word = Word {
            text: word.text,
            start: word.start,
            end: word.end,
            ..Word::default()
        };
        let is_typed = reading.len() <= READING_BYTES_MAX
            && reading
                .chars()
                .all(|letter| is_katakana(letter) || letter.is_ascii_lowercase());
        let spellings = if is_typed {
            keystrokes(&reading)
        } else {
            Vec::new()
        };
        budget::spend(spellings.len() * reading.len());
        out.push_back(word.clone());
        out.extend(spellings.into_iter().map(|keys| Word {
            increment: 0,
            ..word.with_text(keys)
        }));
    }
}

impl Expander for Completing {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let known = word
            .morpheme
            .as_ref()
            .and_then(|morpheme| morpheme.reading())
            .map(str::to_owned);
        let reading = known.unwrap_or_else(|| {
            if is_kana(&word.text) {
                to_katakana(&word.text)
            } else {
                word.text.clone()
            }
        });
        if let Some((before, its_reading)) = self
            .pending
            .as_mut()
            .filter(|(before, _)| before.text.len() <= READING_BYTES_MAX)
            && self.is_for_queries
        {
            let is_half_typed = !is_lowercase(&before.text) && is_lowercase(&word.text);
            if is_half_typed || (is_kana(&before.text) && is_kana(&word.text)) {
                before.text.push_str(&word.text);
                before.end = word.end;
                its_reading.push_str(if is_half_typed { &word.text } else { &reading });
                if is_half_typed {
                    self.flush(out);
                }
                return;
            }
        }
        self.flush(out);
        self.pending = Some((word, reading));
    }

    fn finish(&mut self, out: &mut Queue, _end: &mut End) {
        self.flush(out);
    }
}
