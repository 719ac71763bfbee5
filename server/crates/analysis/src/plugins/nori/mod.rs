//! The nori plugin: Korean, with the dictionary mecab-ko-dic.

pub(super) mod tags;
mod tokenizer;

use super::dictionaries::{KO_DIC, Loaded};
use super::mecab::Dictionary;
use crate::analyzer::Analyzer;
use crate::chain::{Filter, FilterOutcome, WordFilter};
use crate::filters::letters::Lowercase;
use crate::section::Section;
use crate::token::Word;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tokenizer::{Decompound, Korean};

static DICTIONARY: Loaded<Dictionary> = Loaded::new();

pub(super) fn tokenizer(section: &Section<'_>) -> Result<Korean> {
    let decompound = match section
        .text("decompound_mode")
        .unwrap_or("discard")
        .to_uppercase()
        .as_str()
    {
        "NONE" => Decompound::None,
        "DISCARD" => Decompound::Discard,
        "MIXED" => Decompound::Mixed,
        other => return Err(no_constant("KoreanTokenizer.DecompoundMode", other)),
    };
    Ok(Korean {
        decompound,
        discards_punctuation: section.flag("discard_punctuation", true)?,
        user: tokenizer::user_dictionary(section)?,
        dictionary: DICTIONARY.get(&KO_DIC, Dictionary::load)?,
    })
}

pub(super) fn analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let filters = vec![
        Filter::word(PartOfSpeech::read(section)?),
        Filter::word(ReadingForm),
        Filter::word(Lowercase::Plain),
    ];
    Ok(Analyzer::new(
        Arc::new(Korean {
            discards_punctuation: true,
            ..tokenizer(section)?
        }),
        filters,
    ))
}

fn no_constant(class: &str, name: &str) -> Error {
    Error::illegal_argument(format!(
        "No enum constant org.apache.lucene.analysis.ko.{class}.{name}"
    ))
}

/// `nori_part_of_speech`: drops the tokens whose first part has one of these tags.
#[derive(Debug)]
pub(super) struct PartOfSpeech(Vec<&'static str>);

impl PartOfSpeech {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        match section.parse_words("stoptags", |names| {
            Self::stopping(names.iter().map(String::as_str))
        })? {
            Some(filter) => Ok(filter),
            None => Self::stopping(tags::STOPPED.split(' ')),
        }
    }

    fn stopping<'a>(names: impl Iterator<Item = &'a str>) -> Result<Self> {
        let mut stopped = Vec::new();
        for name in names {
            let named = tags::named(&name.to_uppercase());
            if named.is_empty() {
                return Err(no_constant("POS.Tag", &name.to_uppercase()));
            }
            stopped.extend(
                named
                    .into_iter()
                    .filter(|tag| !stopped.contains(tag))
                    .collect::<Vec<_>>(),
            );
        }
        Ok(PartOfSpeech(stopped))
    }
}

impl WordFilter for PartOfSpeech {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        let is_listed = word
            .morpheme
            .as_ref()
            .is_some_and(|morpheme| self.0.contains(&morpheme.first_tag()));
        if is_listed {
            FilterOutcome::Dropped
        } else {
            FilterOutcome::Kept
        }
    }
}

/// `nori_readingform`: writes hanja in hangul.
#[derive(Debug)]
pub(super) struct ReadingForm;

impl WordFilter for ReadingForm {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if let Some(reading) = word
            .morpheme
            .as_ref()
            .and_then(|morpheme| morpheme.reading())
        {
            reading.clone_into(&mut word.text);
        }
        FilterOutcome::Kept
    }
}
