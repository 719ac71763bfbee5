//! `icu_collation` and `icu_collation_keyword`: replaces a text with a key that sorts as a language
//! sorts the text.

use super::category;
use crate::analyzer::Analyzer;
use crate::chain::{Filter, FilterOutcome, WordFilter};
use crate::section::{Limits, Section};
use crate::token::Word;
use crate::tokenizers::runs::Keyword;
use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, MaxVariable, Strength};
use icu_collator::preferences::{CollationCaseFirst, CollationNumericOrdering};
use icu_collator::{CollatorBorrowed, CollatorPreferences};
use icu_locale_core::Locale;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup};
use std::sync::Arc;
use tandem_common::{Error, Result, Settings, budget};
use tandem_mapping::field_types::collation_options;

/// Keys are cut here, so that they stay within the length of a term.
const KEY_BYTES_MAX: usize = 16_000;
/// The rest of a longer locale is ignored.
const SUBTAGS_MAX: usize = 16;

/// A collator.
#[derive(Debug)]
pub(in crate::plugins) struct Collation(CollatorBorrowed<'static>);

/// Builds the normalizer of an `icu_collation_keyword` field from its name; `None` for the name of
/// another.
pub(crate) fn field_normalizer(name: &str) -> Result<Option<Analyzer>> {
    let Some(options) = collation_options(name) else {
        return Ok(None);
    };
    let settings = Settings::from_json(&options)?;
    let collation = Collation::of_filter(&Section::new(
        &settings,
        String::new(),
        "",
        Limits::of(&settings),
    ))?;
    Ok(Some(Analyzer::new(
        Arc::new(Keyword),
        vec![Filter::word(collation)],
    )))
}

fn choice<T: Copy>(key: &str, given: Option<&str>, choices: &[(&str, T)]) -> Result<Option<T>> {
    let Some(given) = given else { return Ok(None) };
    let found = choices
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(given));
    found
        .map(|(_, value)| Some(*value))
        .ok_or_else(|| Error::illegal_argument(format!("Invalid {key}: {given}")))
}

impl Collation {
    /// The filter spells in camel case what the field type spells with underscores.
    pub(in crate::plugins) fn of_filter(section: &Section<'_>) -> Result<Self> {
        if section.has("rules") {
            return Err(Error::illegal_argument(
                "[rules] of a collation is not supported: ICU4X cannot compile them. Name a [language]",
            ));
        }
        let either = |camel: &str, snake: &str| section.text(camel).or_else(|| section.text(snake));
        let mut options = CollatorOptions::default();
        let strengths = [
            ("primary", Strength::Primary),
            ("secondary", Strength::Secondary),
            ("tertiary", Strength::Tertiary),
            ("quaternary", Strength::Quaternary),
            ("identical", Strength::Identical),
        ];
        options.strength = choice("strength", section.text("strength"), &strengths)?;
        let alternates = [
            ("shifted", AlternateHandling::Shifted),
            ("non-ignorable", AlternateHandling::NonIgnorable),
        ];
        options.alternate_handling = choice("alternate", section.text("alternate"), &alternates)?;
        options.case_level = choice(
            "caseLevel",
            either("caseLevel", "case_level"),
            &[("true", CaseLevel::On), ("false", CaseLevel::Off)],
        )?;
        options.max_variable = either("variableTop", "variable_top")
            .map(max_variable)
            .transpose()?;
        // ICU4X always decomposes, which only puts unnormalized text in its proper place.
        choice(
            "decomposition",
            section.text("decomposition"),
            &[("no", ()), ("canonical", ())],
        )?;
        let mut preferences = CollatorPreferences::from(&locale(section));
        let cases = [
            ("lower", CollationCaseFirst::Lower),
            ("upper", CollationCaseFirst::Upper),
        ];
        preferences.case_first = choice("caseFirst", either("caseFirst", "case_first"), &cases)?
            .or(preferences.case_first);
        if section.flag("numeric", false)? {
            preferences.numeric_ordering = Some(CollationNumericOrdering::True);
        }
        CollatorBorrowed::try_new(preferences, options)
            .map(Collation)
            .map_err(|error| Error::illegal_argument(format!("Invalid collation: {error}")))
    }
}

/// The group of characters up to which `alternate: shifted` ignores them.
fn max_variable(top: &str) -> Result<MaxVariable> {
    match top.chars().next().map(|letter| (letter, category(letter))) {
        Some((letter, _)) if letter.is_whitespace() => Ok(MaxVariable::Space),
        Some((_, GeneralCategory::CurrencySymbol)) => Ok(MaxVariable::Currency),
        Some((_, other)) if GeneralCategoryGroup::Punctuation.contains(other) => {
            Ok(MaxVariable::Punctuation)
        }
        Some((_, other)) if GeneralCategoryGroup::Symbol.contains(other) => Ok(MaxVariable::Symbol),
        _ => Err(Error::illegal_argument(
            "The variable top must be a primary weight in the space/punctuation/symbols/currency symbols range",
        )),
    }
}

/// Reads `language`, `country` and `variant`, which together are an id of ICU such as
/// `de_DE@collation=phonebook`.
fn locale(section: &Section<'_>) -> Locale {
    let Some(language) = section.text("language") else {
        return Locale::UNKNOWN;
    };
    let id = [
        language,
        section.text("country").unwrap_or_default(),
        section.text("variant").unwrap_or_default(),
    ]
    .join("_")
    .to_lowercase();
    let (base, keywords) = id.split_once('@').unwrap_or((&id, ""));
    let named = keywords
        .trim_end_matches('_')
        .split(';')
        .find_map(|keyword| keyword.strip_prefix("collation="));
    let mut subtags: Vec<&str> = base
        .split(['_', '-'])
        .filter(|subtag| !subtag.is_empty())
        .collect();
    let is_collation =
        |subtag: &mut &str| matches!(*subtag, "phonebook" | "traditional" | "pinyin" | "stroke");
    let as_variant = if subtags.contains(&"co") && subtags.contains(&"u") {
        None
    } else {
        subtags.pop_if(is_collation)
    };
    if let Some(collation) = named.or(as_variant) {
        let short = [
            ("phonebook", "phonebk"),
            ("traditional", "trad"),
            ("dictionary", "dict"),
        ]
        .into_iter()
        .find(|(long, _)| *long == collation);
        subtags.extend(["u", "co", short.map_or(collation, |(_, short)| short)]);
    }
    // ICU takes any id, and falls back to as much of its start as it knows.
    (1..=subtags.len().min(SUBTAGS_MAX))
        .rev()
        .find_map(|count| subtags[..count].join("-").parse().ok())
        .unwrap_or(Locale::UNKNOWN)
}

/// Packs bytes into characters of 15 bits, which keeps their order. The last character says whether
/// the one before holds a whole byte. OpenSearch shows keys in this form.
fn packed(key: &[u8]) -> String {
    let mut out = String::with_capacity(2 * key.len());
    let mut bits = 0_u32;
    let mut count = 0;
    for byte in key {
        (bits, count) = ((bits << 8) | u32::from(*byte), count + 8);
        if count >= 15 {
            count -= 15;
            out.extend(char::from_u32(bits >> count));
            bits &= (1 << count) - 1;
        }
    }
    if count > 0 {
        out.extend(char::from_u32(bits << (15 - count)));
    }
    out.push(if (1..8).contains(&count) {
        '\0'
    } else {
        '\u{1}'
    });
    out
}

impl WordFilter for Collation {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        let text = &word.text[..word.text.ceil_char_boundary(4 * KEY_BYTES_MAX)];
        budget::spend(1 + text.len() / 4);
        let mut key = Vec::new();
        let Ok(()) = self.0.write_sort_key_to(text, &mut key);
        key.truncate(KEY_BYTES_MAX);
        key.push(0);
        word.text = packed(&key);
        FilterOutcome::Kept
    }

    fn growth(&self) -> f64 {
        32.0
    }
}
