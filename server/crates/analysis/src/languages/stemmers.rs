//! Stemmers by their names, and the filters that use them.

use super::{
    arabic, brazilian, greek, indic, krovetz, kstem, light, light_romance, minimal, miscellaneous,
    nordic, porter, rslp, snowball,
};
use crate::chain::{Caching, Filter, FilterOutcome, WordFilter};
use crate::section::Section;
use crate::token::Word;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Error, Result};
use waken_snowball::Algorithm;

/// Reduces a word to its stem.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stemmer {
    /// A Snowball algorithm.
    Snowball(Algorithm),
    /// A function that edits the word as a vector of characters.
    Letters(fn(&mut Vec<char>)),
    /// A function that edits the word as a string.
    Text(fn(&mut String)),
    /// As `Text`, for a function that never changes or removes the first letter.
    Suffix(fn(&mut String)),
}

/// The longest token that is stemmed, in bytes. Longer ones are not natural words.
const STEMMED_BYTES_MAX: usize = 1_024;

impl WordFilter for Stemmer {
    fn caching(&self) -> Caching {
        Caching::Wanted
    }

    fn keeps_initial(&self) -> bool {
        matches!(self, Stemmer::Suffix(_))
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if word.keyword || word.text.len() > STEMMED_BYTES_MAX {
            return FilterOutcome::Kept;
        }
        match self {
            Stemmer::Snowball(algorithm) => {
                let stem = waken_snowball::stem(*algorithm, &word.text);
                if stem != word.text {
                    word.text = stem.into_owned();
                }
            }
            Stemmer::Letters(stem) => {
                let mut letters = Vec::with_capacity(word.text.len());
                letters.extend(word.text.chars());
                stem(&mut letters);
                word.text.clear();
                word.text.extend(letters);
            }
            Stemmer::Text(stem) | Stemmer::Suffix(stem) => stem(&mut word.text),
        }
        FilterOutcome::Kept
    }
}

/// Removes the English possessive suffix.
pub(super) fn possessive_english(text: &mut String) {
    for ending in [
        "'s",
        "'S",
        "\u{2019}s",
        "\u{2019}S",
        "\u{FF07}s",
        "\u{FF07}S",
    ] {
        if text.ends_with(ending) {
            text.truncate(text.len() - ending.len());
            return;
        }
    }
}

/// Returns the stemmer for a lowercase language name of the `stemmer` filter.
pub(super) fn named(name: &str) -> Option<Stemmer> {
    use Stemmer::{Letters, Suffix};
    Some(match name {
        "arabic" => Letters(arabic::arabic),
        "bengali" => Letters(indic::bengali),
        "brazilian" => Letters(brazilian::brazilian),
        "bulgarian" => Letters(light::bulgarian),
        "czech" => Letters(light::czech),
        "english" | "porter" => Suffix(porter::stem),
        "porter2" => return snowball::class("english"),
        "minimal_english" | "minimalenglish" => Letters(minimal::english),
        "plural_english" | "pluralenglish" => Letters(minimal::plural_english),
        "possessive_english" | "possessiveenglish" => Suffix(possessive_english),
        "light_finnish" | "lightfinnish" | "light_finish" | "lightfinish" => {
            Letters(nordic::light_finnish)
        }
        "light_french" | "lightfrench" => Letters(light_romance::french),
        "minimal_french" | "minimalfrench" => Letters(minimal::french),
        "galician" => Letters(rslp::galician),
        "minimal_galician" | "minimalgalician" => Letters(rslp::minimal_galician),
        "light_german" | "lightgerman" => Letters(light::german),
        "minimal_german" | "minimalgerman" => Letters(minimal::german),
        "greek" => Letters(greek::greek),
        "hindi" => Letters(indic::hindi),
        "light_hungarian" | "lighthungarian" => Letters(light::hungarian),
        "indonesian" => Letters(miscellaneous::indonesian),
        "light_indonesian" | "lightindonesian" => Letters(miscellaneous::light_indonesian),
        "light_italian" | "lightitalian" => Letters(light_romance::italian),
        "latvian" => Letters(light::latvian),
        "light_norwegian" | "lightnorwegian" => Letters(nordic::light_norwegian),
        "light_nynorsk" | "lightnynorsk" => Letters(nordic::light_nynorsk),
        "minimal_norwegian" | "minimalnorwegian" => Letters(minimal::norwegian),
        "minimal_nynorsk" | "minimalnynorsk" => Letters(minimal::nynorsk),
        "persian" => Letters(arabic::persian),
        "portuguese_rslp" => Letters(rslp::portuguese_rslp),
        "minimal_portuguese" | "minimalportuguese" => Letters(rslp::minimal_portuguese),
        "light_portuguese" | "lightportuguese" => Letters(light_romance::portuguese),
        "light_russian" | "lightrussian" => Letters(light::russian),
        "light_spanish" | "lightspanish" => Letters(light_romance::spanish),
        "spanish_plural" => Letters(minimal::spanish),
        "sorani" => Letters(arabic::sorani),
        "light_swedish" | "lightswedish" => Letters(light::swedish),
        "minimal_swedish" | "minimalswedish" => Letters(minimal::swedish),
        "armenian" | "basque" | "catalan" | "danish" | "dutch" | "estonian" | "finnish"
        | "french" | "german" | "german2" | "hungarian" | "irish" | "italian" | "lithuanian"
        | "norwegian" | "portuguese" | "romanian" | "russian" | "spanish" | "swedish"
        | "turkish" => {
            return snowball::class(name);
        }
        _ => return None,
    })
}

fn light_english(section: &Section<'_>) -> Stemmer {
    if section.limits.token_rule == Some(TokenRule::Original) {
        Stemmer::Text(kstem::stem)
    } else {
        Stemmer::Text(krovetz::stem)
    }
}

fn unknown(name: &str) -> Error {
    let mut class = name.to_owned();
    class
        .get_mut(..1)
        .into_iter()
        .for_each(str::make_ascii_uppercase);
    Error::IllegalArgument {
        reason: format!("Invalid stemmer class specified: {class}"),
        cause: Some(Box::new(Error::illegal_argument(format!(
            "org.tartarus.snowball.ext.{class}Stemmer"
        )))),
    }
}

/// Builds a stemming filter from its settings; `None` if the type is unknown.
///
/// # Errors
/// The stemmer does not exist.
pub(crate) fn filter(type_name: &str, section: &Section<'_>) -> Result<Option<Filter>> {
    let stemmer = match type_name {
        "stemmer" => {
            let name = section
                .text("language")
                .or_else(|| section.text("name"))
                .unwrap_or("porter");
            match name.to_lowercase().as_str() {
                "light_english" | "lightenglish" | "kstem" => light_english(section),
                other => named(other)
                    .or_else(|| snowball::class(name))
                    .ok_or_else(|| unknown(name))?,
            }
        }
        "snowball" => {
            let name = section
                .text("language")
                .or_else(|| section.text("name"))
                .unwrap_or("English");
            snowball::class(name).ok_or_else(|| unknown(name))?
        }
        "porter_stem" => Stemmer::Suffix(porter::stem),
        "kstem" => light_english(section),
        "arabic_stem" => Stemmer::Letters(arabic::arabic),
        "brazilian_stem" => Stemmer::Letters(brazilian::brazilian),
        "czech_stem" => Stemmer::Letters(light::czech),
        "dutch_stem" => Stemmer::Snowball(Algorithm::DutchPorter),
        "french_stem" => Stemmer::Text(snowball::french),
        "german_stem" => Stemmer::Text(super::german::stem),
        "persian_stem" => Stemmer::Letters(arabic::persian),
        "russian_stem" => Stemmer::Snowball(Algorithm::Russian),
        _ => return Ok(None),
    };
    Ok(Some(Filter::word(stemmer)))
}

/// Wraps a stemmer in a filter.
pub(super) fn stemming(stemmer: Stemmer) -> Filter {
    Filter::word(stemmer)
}
