//! The kuromoji plugin: Japanese, with the dictionary IPADIC.

pub(super) mod char_filters;
pub(super) mod completion;
mod compounds;
pub(super) mod filters;
mod n_best;
pub(super) mod romaji;
mod tokenizer;
mod user_dictionary;

use super::dictionaries::{IPADIC, Loaded};
use super::mecab::Dictionary;
use crate::analyzer::Analyzer;
use crate::chain::Filter;
use crate::filters::letters::Lowercase;
use crate::filters::stop_words;
use crate::filters::words::{Stop, WordSet};
use crate::section::Section;
use std::sync::Arc;
use tandem_common::Result;
use tokenizer::{Japanese, Mode};

static DICTIONARY: Loaded<Dictionary> = Loaded::new();

/// The tokenizer of the analyzers.
fn plain_tokenizer(section: &Section<'_>) -> Result<Japanese> {
    Ok(Japanese {
        user: user_dictionary::read(section)?,
        dictionary: DICTIONARY.get(&IPADIC, Dictionary::load)?,
        // OpenSearch takes the default for a mode that it does not know.
        mode: match section.text("mode").map(str::to_lowercase).as_deref() {
            Some("normal") => Mode::Normal,
            Some("extended") => Mode::Extended,
            _ => Mode::Search,
        },
        discards_punctuation: true,
        discards_compounds: true,
        n_best_cost: 0,
    })
}

pub(super) fn tokenizer(section: &Section<'_>) -> Result<Japanese> {
    let mut tokenizer = Japanese {
        discards_punctuation: section.flag("discard_punctuation", true)?,
        discards_compounds: section.flag("discard_compound_token", false)?,
        ..plain_tokenizer(section)?
    };
    let of_examples =
        tokenizer.cost_of_examples(section.text("nbest_examples").unwrap_or_default())?;
    tokenizer.n_best_cost = section.integer("nbest_cost", -1)?.max(of_examples);
    Ok(tokenizer)
}

fn with_narrow_letters(tokenizer: Japanese, filters: Vec<Filter>) -> Analyzer {
    Analyzer {
        char_filters: vec![Arc::new(char_filters::Width)],
        ..Analyzer::new(Arc::new(tokenizer), filters)
    }
}

pub(super) fn analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let filters = vec![
        Filter::word(filters::BaseForm),
        Filter::word(filters::PartOfSpeech::new(None)),
        Filter::word(Stop(WordSet::new(
            stop_words(section, "japanese")?,
            section.flag("stopwords_case", false)?,
        ))),
        Filter::word(filters::KatakanaStemmer::default()),
        Filter::word(Lowercase::Plain),
    ];
    Ok(with_narrow_letters(plain_tokenizer(section)?, filters))
}

pub(super) fn completion_analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let filters = vec![
        Filter::expand(completion::Completion::read(section)),
        Filter::word(Lowercase::Plain),
    ];
    Ok(with_narrow_letters(
        Japanese {
            mode: Mode::Normal,
            ..plain_tokenizer(section)?
        },
        filters,
    ))
}
