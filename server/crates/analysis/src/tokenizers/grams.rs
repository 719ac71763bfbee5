//! The `ngram` and `edge_ngram` tokenizers.

use super::runs::Group;
use crate::chain::{Cut, Tokenizer};
use crate::cost::growth_by;
use crate::token::{TokenKind, Word};

/// Emits n-grams of `min` to `max` characters.
#[derive(Clone, Debug)]
pub(crate) struct Grams {
    pub(crate) min: usize,
    pub(crate) max: usize,
    /// Whether only the prefixes of each run are emitted.
    pub(crate) only_edges: bool,
    /// The character classes of `token_chars`; empty for all characters.
    pub(crate) groups: Vec<Group>,
    /// `custom_token_chars`.
    pub(crate) characters: Vec<char>,
}

impl Grams {
    fn belongs(&self, letter: char) -> bool {
        self.groups.is_empty() && self.characters.is_empty()
            || self.characters.contains(&letter)
            || self.groups.iter().any(|group| group.contains(letter))
    }
}

struct GramsCut<'a> {
    grams: &'a Grams,
    /// The start of the current n-grams, and the end and the length in characters of the last one.
    start: usize,
    end: usize,
    length: usize,
    /// Whether a character of the same run precedes `start`.
    inside: bool,
}

impl Tokenizer for Grams {
    fn growth(&self, bytes: f64) -> f64 {
        let longest = bytes.min(self.max as f64);
        growth_by(longest + 1.0 - self.min as f64, longest)
    }

    fn start(&self) -> Box<dyn Cut + '_> {
        Box::new(GramsCut {
            grams: self,
            start: 0,
            end: 0,
            length: 0,
            inside: false,
        })
    }
}

impl Cut for GramsCut<'_> {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        loop {
            // Extend the n-gram by one character, if there is one and `max` allows it.
            let next = text.get(self.end..).and_then(|rest| rest.chars().next());
            match next {
                Some(letter)
                    if self.length < self.grams.max
                        && self.grams.belongs(letter)
                        && !(self.grams.only_edges && self.inside) =>
                {
                    self.end += letter.len_utf8();
                    self.length += 1;
                    if self.length >= self.grams.min {
                        word.set(
                            text.get(self.start..self.end).unwrap_or_default(),
                            self.start,
                            self.end,
                            TokenKind::WORD,
                        );
                        return true;
                    }
                }
                _ => {
                    // Move on to the next start.
                    let Some(first) = text.get(self.start..).and_then(|rest| rest.chars().next())
                    else {
                        return false;
                    };
                    self.inside = self.grams.belongs(first);
                    self.start += first.len_utf8();
                    (self.end, self.length) = (self.start, 0);
                }
            }
        }
    }
}
