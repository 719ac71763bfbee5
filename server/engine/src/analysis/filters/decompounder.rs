//! `dictionary_decompounder`: adds the words of a list that a compound word contains.

use super::words::WordSet;
use crate::analysis::chain::{Expander, ExpanderFactory, Queue};
use crate::analysis::section::Section;
use crate::analysis::token::Word;
use tandem_common::{Error, Result};

/// The settings of the filter. Sizes are in characters.
#[derive(Debug)]
pub(super) struct Decompounder {
    words: WordSet,
    word_size_min: usize,
    subword_size_min: usize,
    subword_size_max: usize,
    /// Whether only the longest subword counts among those that begin at one place.
    only_longest_match: bool,
}

impl Decompounder {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let missing = || {
            Error::illegal_argument(format!("word_list must be provided for [{}], either as a path to a file, or directly", section.name()))
        };
        let words = section.words("word_list")?.ok_or_else(missing)?;
        let longest = words.iter().map(|word| word.chars().count()).max().unwrap_or(0);
        Ok(Decompounder {
            words: WordSet::new(words, section.flag("word_list_case", false)?),
            word_size_min: section.count("min_word_size", 5)?,
            subword_size_min: section.count("min_subword_size", 2)?.max(1),
            subword_size_max: section.count("max_subword_size", 15)?.min(longest),
            only_longest_match: section.flag("only_longest_match", false)?,
        })
    }
}

impl ExpanderFactory for Decompounder {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(self)
    }
}

impl Expander for &Decompounder {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let bounds: Vec<usize> = word.text.char_indices().map(|(at, _)| at).chain([word.text.len()]).collect();
        out.push_back(word.clone());
        for start in (0..bounds.len()).filter(|_| bounds.len() > self.word_size_min) {
            let parts = (self.subword_size_min..=self.subword_size_max)
                .map_while(|size| Some(&word.text[bounds[start]..*bounds.get(start + size)?]));
            let known: Vec<&str> = parts.filter(|part| self.words.contains(part)).collect();
            let skipped = if self.only_longest_match { known.len().saturating_sub(1) } else { 0 };
            out.extend(known[skipped..].iter().map(|part| Word { increment: 0, ..word.with_text(*part) }));
        }
    }
}
