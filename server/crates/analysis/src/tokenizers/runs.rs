//! Tokenizers that emit maximal runs of certain characters: `whitespace`, `letter`, `lowercase`,
//! `char_group`; and `keyword`, which emits the whole text.

use crate::chain::{Cut, Tokenizer};
use crate::charset::{is_blank, is_digit, is_letter, is_punctuation, is_symbol};
use crate::token::{TokenKind, Word};

/// Emits the whole text as one token.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Keyword;

struct KeywordCut(bool);

impl Tokenizer for Keyword {
    fn start(&self) -> Box<dyn Cut + '_> {
        Box::new(KeywordCut(false))
    }
}

impl Cut for KeywordCut {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        if self.0 {
            return false;
        }
        self.0 = true;
        word.set(text, 0, text.len(), TokenKind::WORD);
        true
    }
}

/// The characters that belong to a token.
#[derive(Clone, Debug)]
pub(crate) enum Sort {
    /// All but whitespace.
    NoBlanks,
    /// Letters.
    Letters,
    /// All characters except those in `groups` and `characters`.
    Not {
        groups: Vec<Group>,
        characters: Vec<char>,
    },
}

/// A character class that settings can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    Letter,
    Digit,
    Whitespace,
    Punctuation,
    Symbol,
}

impl Group {
    pub(crate) fn contains(self, letter: char) -> bool {
        match self {
            Group::Letter => is_letter(letter),
            Group::Digit => is_digit(letter),
            Group::Whitespace => is_blank(letter),
            Group::Punctuation => is_punctuation(letter),
            Group::Symbol => is_symbol(letter),
        }
    }
}

impl Sort {
    fn belongs(&self, letter: char) -> bool {
        match self {
            Sort::NoBlanks => !is_blank(letter),
            Sort::Letters => is_letter(letter),
            Sort::Not { groups, characters } => {
                !characters.contains(&letter) && !groups.iter().any(|group| group.contains(letter))
            }
        }
    }
}

/// Emits maximal runs of the characters that a [`Sort`] accepts.
#[derive(Clone, Debug)]
pub(crate) struct Runs {
    pub(crate) sort: Sort,
    /// Runs of more UTF-16 units than this are split.
    pub(crate) length_max: usize,
}

struct RunsCut<'a> {
    runs: &'a Runs,
    at: usize,
}

impl Tokenizer for Runs {
    fn start(&self) -> Box<dyn Cut + '_> {
        Box::new(RunsCut { runs: self, at: 0 })
    }
}

impl Cut for RunsCut<'_> {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        let rest = text.get(self.at..).unwrap_or_default();
        let Some(before) = rest.find(|letter| self.runs.sort.belongs(letter)) else {
            return false;
        };
        let start = self.at + before;
        let rest = text.get(start..).unwrap_or_default();
        let mut end = text.len();
        let mut units = 0;
        for (byte, letter) in rest.char_indices() {
            if units >= self.runs.length_max || !self.runs.sort.belongs(letter) {
                end = start + byte;
                break;
            }
            units += letter.len_utf16();
        }
        self.at = end;
        word.set(
            text.get(start..end).unwrap_or_default(),
            start,
            end,
            TokenKind::WORD,
        );
        true
    }
}
