//! The kuromoji filters that change or drop single tokens.

use super::romaji::{hepburn, is_hiragana, is_katakana, to_katakana};
use crate::chain::{FilterOutcome, WordFilter};
use crate::section::Section;
use crate::token::Word;
use std::collections::HashSet;
use tandem_common::{Error, Result};

/// Conjunctions, particles, auxiliary verbs, symbols and fillers.
const STOP_TAGS: &str = "接続詞 助詞 助詞-格助詞 助詞-格助詞-一般 助詞-格助詞-引用 助詞-格助詞-連語 助詞-接続助詞 助詞-係助詞 助詞-副助詞 助詞-間投助詞 \
    助詞-並立助詞 助詞-終助詞 助詞-副助詞／並立助詞／終助詞 助詞-連体化 助詞-副詞化 助詞-特殊 助動詞 記号 記号-一般 記号-読点 記号-句点 記号-空白 \
    記号-括弧開 記号-括弧閉 その他-間投 フィラー 非言語音";

/// `kuromoji_baseform`: replaces an inflected word with its dictionary form.
#[derive(Debug)]
pub(in crate::plugins) struct BaseForm;

impl WordFilter for BaseForm {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if !word.keyword
            && let Some(base) = word
                .morpheme
                .as_ref()
                .and_then(|morpheme| morpheme.base_form())
        {
            base.clone_into(&mut word.text);
        }
        FilterOutcome::Kept
    }
}

/// `kuromoji_part_of_speech`: drops the tokens with these parts of speech.
#[derive(Debug)]
pub(in crate::plugins) struct PartOfSpeech(HashSet<String>);

impl PartOfSpeech {
    pub(in crate::plugins) fn new(tags: Option<Vec<String>>) -> Self {
        PartOfSpeech(tags.map_or_else(
            || STOP_TAGS.split(' ').map(str::to_owned).collect(),
            HashSet::from_iter,
        ))
    }
}

impl WordFilter for PartOfSpeech {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        let is_listed = word
            .morpheme
            .as_ref()
            .is_some_and(|morpheme| self.0.contains(&morpheme.part_of_speech()));
        if is_listed {
            FilterOutcome::Dropped
        } else {
            FilterOutcome::Kept
        }
    }
}

/// `kuromoji_readingform`: replaces a word with its reading, in katakana or Latin letters.
#[derive(Debug)]
pub(in crate::plugins) struct ReadingForm {
    pub(in crate::plugins) romaji: bool,
}

impl WordFilter for ReadingForm {
    fn growth(&self) -> f64 {
        8.0
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if let Some(reading) = word
            .morpheme
            .as_ref()
            .and_then(|morpheme| morpheme.reading())
        {
            reading.clone_into(&mut word.text);
        } else if word.text.contains(is_hiragana) {
            word.text = to_katakana(&word.text);
        }
        if self.romaji {
            word.text = hepburn(&word.text);
        }
        FilterOutcome::Kept
    }
}

/// `kuromoji_stemmer`: removes the final long sound of a katakana word that has at least this many
/// characters.
#[derive(Debug)]
pub(in crate::plugins) struct KatakanaStemmer(usize);

impl Default for KatakanaStemmer {
    fn default() -> Self {
        KatakanaStemmer(4)
    }
}

impl KatakanaStemmer {
    pub(in crate::plugins) fn read(section: &Section<'_>) -> Result<Self> {
        match section.count("minimum_length", Self::default().0)? {
            0 => Err(Error::illegal_argument("minimumLength must be >=1")),
            length => Ok(KatakanaStemmer(length)),
        }
    }
}

impl WordFilter for KatakanaStemmer {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if !word.keyword
            && word.text.ends_with('ー')
            && word.text.chars().all(is_katakana)
            && word.text.chars().count() >= self.0
        {
            word.text.pop();
        }
        FilterOutcome::Kept
    }
}
