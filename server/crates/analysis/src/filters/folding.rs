//! `asciifolding`: replaces characters with their ASCII equivalents.

use crate::buffers;
use crate::chain::{Expander, ExpanderFactory, FilterOutcome, Queue, WordFilter};
use crate::token::Word;
use foldhash::HashMap;
use std::sync::LazyLock;

/// The ASCII replacement of each character. Each line of the file has a replacement and the
/// characters that fold to it.
static TABLE: LazyLock<HashMap<char, &'static str>> = LazyLock::new(|| {
    let lines = include_str!("folding.txt")
        .lines()
        .filter_map(|line| line.split_once('\t'));
    lines
        .flat_map(|(plain, letters)| letters.chars().map(move |letter| (letter, plain)))
        .collect()
});

/// Folds each token.
#[derive(Debug)]
pub(crate) struct AsciiFolding;

/// Returns the folded text, or `None` if it is unchanged.
pub(crate) fn folded(text: &str) -> Option<String> {
    if text.is_ascii()
        || !text
            .chars()
            .any(|letter| !letter.is_ascii() && TABLE.contains_key(&letter))
    {
        return None;
    }
    let mut out = buffers::take();
    out.reserve(text.len());
    for letter in text.chars() {
        match TABLE.get(&letter) {
            Some(plain) if !letter.is_ascii() => out.push_str(plain),
            _ => out.push(letter),
        }
    }
    Some(out)
}

impl WordFilter for AsciiFolding {
    fn keeps_initial(&self) -> bool {
        true
    }

    fn normalizes(&self) -> bool {
        true
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if let Some(text) = folded(&word.text) {
            buffers::recycle(std::mem::replace(&mut word.text, text));
        }
        FilterOutcome::Kept
    }
}

/// Emits each folded token followed by the original (`preserve_original`).
#[derive(Debug)]
pub(crate) struct FoldingWithOriginal;

struct PreserveOriginalExpander;

impl ExpanderFactory for FoldingWithOriginal {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(PreserveOriginalExpander)
    }
}

impl Expander for PreserveOriginalExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        match folded(&word.text) {
            Some(text) => {
                out.push_back(word.with_text(text));
                out.push_back(Word {
                    increment: 0,
                    ..word
                });
            }
            None => out.push_back(word),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diacritics_are_removed() {
        for (word, expected) in [
            ("Café", "Cafe"),
            ("Straße", "Strasse"),
            ("Ærø", "AEro"),
            ("⑴", "(1)"),
        ] {
            assert_eq!(folded(word).as_deref(), Some(expected));
        }
        assert_eq!(folded("日本"), None);
    }
}
