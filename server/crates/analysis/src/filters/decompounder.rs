//! `dictionary_decompounder` and `hyphenation_decompounder`: add the words of a list that a
//! compound word contains.

use super::hyphenation::Hyphenator;
use super::words::WordSet;
use crate::chain::{Expander, ExpanderFactory, Queue};
use crate::cost::growth_by;
use crate::section::Section;
use crate::token::Word;
use crate::word_files::read_bytes;
use tandem_common::{Error, Result, budget};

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
            Error::illegal_argument(format!(
                "word_list must be provided for [{}], either as a path to a file, or directly",
                section.name()
            ))
        };
        let words = section.words("word_list")?.ok_or_else(missing)?;
        // A part of a hyphenated word may end in a linking letter.
        let longest = words
            .iter()
            .map(|word| word.chars().count() + 1)
            .max()
            .unwrap_or(0);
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
    fn growth(&self, bytes: f64) -> f64 {
        let longest = bytes.min(self.subword_size_max as f64);
        1.0 + growth_by(longest, longest)
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(self)
    }
}

impl Expander for &Decompounder {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let bounds: Vec<usize> = word
            .text
            .char_indices()
            .map(|(at, _)| at)
            .chain([word.text.len()])
            .collect();
        out.push_back(word.clone());
        let start_count = if bounds.len() > self.word_size_min {
            bounds.len()
        } else {
            0
        };
        for start in 0..start_count {
            budget::spend(self.subword_size_max);
            let parts = (self.subword_size_min..=self.subword_size_max)
                .map_while(|size| Some(&word.text[bounds[start]..*bounds.get(start + size)?]));
            let known: Vec<&str> = parts.filter(|part| self.words.contains(part)).collect();
            let skipped = if self.only_longest_match {
                known.len().saturating_sub(1)
            } else {
                0
            };
            out.extend(known[skipped..].iter().map(|part| Word {
                increment: 0,
                ..word.with_text(*part)
            }));
        }
    }
}

/// A decompounder whose subwords begin and end where syllables do.
#[derive(Debug)]
pub(super) struct HyphenationDecompounder {
    common: Decompounder,
    hyphenator: Hyphenator,
    /// Whether a subword within another is left out.
    no_sub_matches: bool,
    /// Whether a subword that begins within another is left out.
    no_overlapping_matches: bool,
}

impl HyphenationDecompounder {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let common = Decompounder::read(section)?;
        let Some(path) = section.text("hyphenation_patterns_path") else {
            return Err(Error::illegal_argument(
                "hyphenation_patterns_path is a required setting.",
            ));
        };
        let invalid = |why: String| Error::IllegalArgument {
            reason: "Exception while reading hyphenation_patterns_path.".to_owned(),
            cause: Some(Box::new(Error::illegal_argument(why))),
        };
        let file = read_bytes(path).map_err(|unusable| unusable.into_error(invalid))?;
        let hyphenator = Hyphenator::parse(&file).map_err(invalid)?;
        let no_sub_matches = section.flag("no_sub_matches", false)?;
        let no_overlapping_matches = section.flag("no_overlapping_matches", false)?;
        Ok(HyphenationDecompounder {
            common,
            hyphenator,
            no_sub_matches,
            no_overlapping_matches,
        })
    }

    /// Returns the word of the list that `part` is, with or without a linking letter such as the
    /// `s` of `Arbeitszeit`.
    fn known<'w>(&self, part: &'w str) -> Option<&'w str> {
        let shorter = &part[..part.char_indices().next_back()?.0];
        [part, shorter]
            .into_iter()
            .find(|word| self.common.words.contains(word))
    }

    fn subwords<'w>(&self, word: &'w str) -> Vec<&'w str> {
        let bounds: Vec<usize> = word
            .char_indices()
            .map(|(at, _)| at)
            .chain([word.len()])
            .collect();
        let length = bounds.len() - 1;
        let mut found = Vec::new();
        let only_longest =
            self.common.only_longest_match || self.no_sub_matches || self.no_overlapping_matches;
        if length < self.common.word_size_min || (only_longest && self.known(word).is_some()) {
            return found;
        }
        let syllables = self.hyphenator.syllables(word);
        let size_max = self.common.subword_size_max.min(length.saturating_sub(1));
        // The bound at which the last subword ends.
        let mut covered = 0;
        for (first, start) in syllables.iter().copied().enumerate() {
            if self.no_overlapping_matches && first < covered {
                continue;
            }
            let after = if self.no_sub_matches {
                covered.max(first)
            } else {
                first
            };
            for last in (after + 1..syllables.len().min(first + size_max + 2)).rev() {
                budget::tick();
                let size = syllables[last].saturating_sub(start);
                if size < self.common.subword_size_min {
                    break;
                }
                if size <= size_max
                    && let Some(subword) = self.known(&word[bounds[start]..bounds[start + size]])
                {
                    found.push(subword);
                    covered = last;
                    if only_longest {
                        break;
                    }
                }
            }
        }
        found
    }
}

impl ExpanderFactory for HyphenationDecompounder {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(self)
    }
}

impl Expander for &HyphenationDecompounder {
    fn push(&mut self, word: Word, out: &mut Queue) {
        out.push_back(word.clone());
        out.extend(self.subwords(&word.text).into_iter().map(|part| Word {
            increment: 0,
            ..word.with_text(part)
        }));
    }
}
