//! The language analyzers.

use super::stemmers::{Stemmer, named, stemming};
use super::{
    CATALAN_ARTICLES, FRENCH_ARTICLES, IRISH_ARTICLES, ITALIAN_ARTICLES, elision, miscellaneous,
};
use crate::analyzer::Analyzer;
use crate::chain::Filter;
use crate::filters::letters::{self, CjkWidth, DecimalDigit, Lowercase};
use crate::filters::words::{KeywordMarker, StemmerOverride, Stop, WordSet};
use crate::filters::{Normalization, analyzer_stop, stop_words};
use crate::section::Section;
use crate::tokenizers::standard::{Standard, TOKEN_LENGTH_MAX};
use crate::tokenizers::thai::Thai;
use std::sync::Arc;
use tandem_common::Result;
use tandem_mapping::ANALYSIS_LANGUAGES;

/// Builds the analyzer of a language; `None` if the language has none.
///
/// # Errors
/// A word list in a file cannot be read.
pub(crate) fn analyzer(language: &str, section: &Section<'_>) -> Result<Option<Analyzer>> {
    if !ANALYSIS_LANGUAGES.contains(&language) {
        return Ok(None);
    }
    let list = if language == "cjk" {
        "english"
    } else {
        language
    };
    let words = if language == "cjk" && !section.has("stopwords") {
        miscellaneous::CJK_STOP_WORDS
            .iter()
            .map(|word| (*word).to_owned())
            .collect()
    } else {
        stop_words(section, list)?
    };
    let stop = analyzer_stop(section, words);
    let excluded = section
        .words("stem_exclusion")?
        .filter(|words| !words.is_empty());
    let marker =
        excluded.map(|words| Filter::word(KeywordMarker::Words(WordSet::new(words, false))));
    let lower = || Filter::word(Lowercase::Plain);
    let normal = |normalization: Normalization| Filter::word(normalization);
    let stemmer = |name: &str| named(name).map(stemming);
    let mut filters: Vec<Option<Filter>> = Vec::new();
    match language {
        "arabic" => filters.extend([
            Some(lower()),
            Some(Filter::word(DecimalDigit)),
            Some(stop),
            Some(normal(Normalization::Arabic)),
            marker,
            stemmer("arabic"),
        ]),
        "bengali" => filters.extend([
            Some(lower()),
            Some(Filter::word(DecimalDigit)),
            marker,
            Some(normal(Normalization::Indic)),
            Some(normal(Normalization::Bengali)),
            Some(stop),
            stemmer("bengali"),
        ]),
        "catalan" => {
            filters.extend([
                Some(Filter::word(elision(CATALAN_ARTICLES))),
                Some(lower()),
                Some(stop),
                marker,
                stemmer("catalan"),
            ]);
        }
        "cjk" => filters.extend([
            Some(Filter::word(CjkWidth)),
            Some(lower()),
            Some(miscellaneous::cjk_bigram()),
            Some(stop),
        ]),
        "dutch" => {
            let irregular = [
                "fiets => fiets",
                "bromfiets => bromfiets",
                "ei => eier",
                "kind => kinder",
            ]
            .map(str::to_owned);
            let irregular = StemmerOverride::new(&irregular)?;
            filters.extend([
                Some(lower()),
                Some(stop),
                marker,
                Some(Filter::word(irregular)),
                stemmer("dutch"),
            ]);
        }
        "english" => filters.extend([
            Some(stemming(Stemmer::Suffix(
                super::stemmers::possessive_english,
            ))),
            Some(lower()),
            Some(stop),
            marker,
            stemmer("english"),
        ]),
        "french" => {
            filters.extend([
                Some(Filter::word(elision(FRENCH_ARTICLES))),
                Some(lower()),
                Some(stop),
                marker,
                stemmer("light_french"),
            ]);
        }
        "german" => {
            filters.extend([
                Some(lower()),
                Some(stop),
                marker,
                Some(normal(Normalization::German)),
                stemmer("light_german"),
            ]);
        }
        "greek" => filters.extend([
            Some(Filter::word(Lowercase::Greek)),
            Some(stop),
            stemmer("greek"),
        ]),
        "hindi" => filters.extend([
            Some(lower()),
            Some(Filter::word(DecimalDigit)),
            marker,
            Some(normal(Normalization::Indic)),
            Some(normal(Normalization::Hindi)),
            Some(stop),
            stemmer("hindi"),
        ]),
        "irish" => {
            let hyphens = WordSet::new(["h", "n", "t"], true);
            filters.extend([
                Some(Filter::word(Stop(hyphens))),
                Some(Filter::word(elision(IRISH_ARTICLES))),
                Some(Filter::word(Lowercase::Irish)),
                Some(stop),
                marker,
                stemmer("irish"),
            ]);
        }
        "italian" => {
            filters.extend([
                Some(Filter::word(elision(ITALIAN_ARTICLES))),
                Some(lower()),
                Some(stop),
                marker,
                stemmer("light_italian"),
            ]);
        }
        "persian" => filters.extend([
            Some(lower()),
            Some(Filter::word(DecimalDigit)),
            Some(normal(Normalization::Arabic)),
            Some(normal(Normalization::Persian)),
            Some(stop),
            marker,
            stemmer("persian"),
        ]),
        "sorani" => filters.extend([
            Some(normal(Normalization::Sorani)),
            Some(lower()),
            Some(Filter::word(DecimalDigit)),
            Some(stop),
            marker,
            stemmer("sorani"),
        ]),
        "thai" => filters.extend([Some(lower()), Some(Filter::word(DecimalDigit)), Some(stop)]),
        "turkish" => filters.extend([
            Some(Filter::word(letters::Apostrophe)),
            Some(Filter::word(Lowercase::Turkish)),
            Some(stop),
            marker,
            stemmer("turkish"),
        ]),
        "brazilian" | "portuguese" | "spanish" => {
            let light = format!("light_{language}");
            let name = if language == "brazilian" {
                language
            } else {
                light.as_str()
            };
            filters.extend([Some(lower()), Some(stop), marker, stemmer(name)]);
        }
        plain => filters.extend([Some(lower()), Some(stop), marker, stemmer(plain)]),
    }
    let filters = filters.into_iter().flatten().collect();
    let standard = || {
        Arc::new(Standard {
            token_length_max: TOKEN_LENGTH_MAX,
        })
    };
    let mut analyzer = if language == "thai" {
        Analyzer::new(Arc::new(Thai), filters)
    } else {
        Analyzer::new(standard(), filters)
    };
    if language == "persian" {
        analyzer
            .char_filters
            .push(Arc::new(miscellaneous::ZeroWidthNonJoinerFilter));
    }
    Ok(Some(analyzer))
}

/// Returns the filters of the `snowball` analyzer.
///
/// # Errors
/// There is no stemmer for its `language`.
pub(crate) fn snowball_filters(section: &Section<'_>) -> Result<Vec<Filter>> {
    let language = section
        .text("language")
        .or_else(|| section.text("name"))
        .unwrap_or("English");
    let list = match language {
        "English" => "english",
        "Dutch" => "dutch",
        "German" | "German2" => "german",
        "French" => "french",
        _ => "none",
    };
    let possessive = if matches!(language, "English" | "Porter" | "Lovins") {
        named("possessive_english").map(stemming)
    } else {
        None
    };
    let lowercase = Filter::word(if language == "Turkish" {
        Lowercase::Turkish
    } else {
        Lowercase::Plain
    });
    let stop = analyzer_stop(section, stop_words(section, list)?);
    Ok(possessive
        .into_iter()
        .chain([lowercase, stop])
        .chain(super::filter("snowball", section)?)
        .collect())
}
