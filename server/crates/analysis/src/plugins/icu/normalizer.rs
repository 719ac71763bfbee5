//! `icu_normalizer` and `icu_folding`: the normalization forms of Unicode.

use super::{UnicodeSet, folding, is_mark, leading_set, with_ranges, within};
use crate::chain::{Caching, FilterOutcome, WordFilter};
use crate::char_filters::{CharFilter, Filtered, Rewritten};
use crate::section::Section;
use crate::token::Word;
use icu_casemap::CaseMapper;
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use icu_properties::CodePointSetData;
use icu_properties::props::{ChangesWhenNfkcCasefolded, DefaultIgnorableCodePoint};
use tandem_common::{Error, Result, budget};

/// The most that a character grows, in bytes: U+FDFA is a whole phrase.
const GROWTH_MAX: f64 = 11.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    Canonical,
    Compatible,
    /// Compatible, case-folded, and without invisible characters.
    CaseFolded,
    /// Also without diacritics and other distinctions that a search should ignore.
    Folded,
}

/// A normalization form, for all characters or for some.
#[derive(Debug)]
pub(in crate::plugins) struct Normalizer {
    form: Form,
    decomposes: bool,
    only: Option<UnicodeSet>,
}

impl Normalizer {
    pub(super) const FOLDING: Normalizer = Normalizer {
        form: Form::Folded,
        decomposes: false,
        only: None,
    };

    pub(super) fn named(name: Option<&str>, mode: Option<&str>) -> Result<Self> {
        let form = match name.unwrap_or("nfkc_cf") {
            "nfc" => Form::Canonical,
            "nfkc" => Form::Compatible,
            "nfkc_cf" => Form::CaseFolded,
            other => {
                return Err(Error::illegal_argument(format!(
                    "Unknown normalization [{other}], expected one of [nfc, nfkc, nfkc_cf]"
                )));
            }
        };
        Ok(Normalizer {
            form,
            decomposes: mode == Some("decompose"),
            only: None,
        })
    }

    /// The token filter always composes, as in OpenSearch.
    pub(in crate::plugins) fn of_filter(section: &Section<'_>) -> Result<Self> {
        Self::named(section.text("name"), None)?.limited(section)
    }

    pub(in crate::plugins) fn of_char_filter(section: &Section<'_>) -> Result<Self> {
        Self::named(section.text("name"), section.text("mode"))?.limited(section)
    }

    pub(in crate::plugins) fn folding(section: &Section<'_>) -> Result<Self> {
        Self::FOLDING.limited(section)
    }

    fn limited(self, section: &Section<'_>) -> Result<Self> {
        let Some(text) = section
            .text("unicode_set_filter")
            .or_else(|| section.text("unicodeSetFilter"))
        else {
            return Ok(self);
        };
        match leading_set(&with_ranges(text.trim()))? {
            (set, "") => Ok(Normalizer {
                only: Some(set),
                ..self
            }),
            (_, rest) => Err(Error::illegal_argument(format!(
                "Malformed Unicode set: [{rest}] follows its end"
            ))),
        }
    }

    fn normalized(&self, text: &str) -> String {
        within(self.only.as_ref(), text, |run| {
            budget::spend(1 + run.len() / 8);
            let mapped = match self.form {
                Form::Canonical => run.to_owned(),
                Form::Compatible => DecomposingNormalizerBorrowed::new_nfkd()
                    .normalize(run)
                    .into_owned(),
                Form::CaseFolded => case_folded(run),
                Form::Folded => folding::folded(
                    &DecomposingNormalizerBorrowed::new_nfd().normalize(&case_folded(run)),
                ),
            };
            if mapped.is_ascii() {
                mapped
            } else if self.decomposes {
                DecomposingNormalizerBorrowed::new_nfd()
                    .normalize(&mapped)
                    .into_owned()
            } else {
                ComposingNormalizerBorrowed::new_nfc()
                    .normalize(&mapped)
                    .into_owned()
            }
        })
    }
}

/// Applies the mapping `NFKC_Casefold` to each character. ICU4X has its ingredients, but no table
/// of it.
fn case_folded(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_ascii()
            || !CodePointSetData::new::<ChangesWhenNfkcCasefolded>().contains(letter)
        {
            out.push(letter.to_ascii_lowercase());
            continue;
        }
        let step = |text: &str| {
            CaseMapper::new()
                .fold_string(&DecomposingNormalizerBorrowed::new_nfkd().normalize(text))
                .into_owned()
        };
        let mapped = step(&step(letter.encode_utf8(&mut [0; 4])));
        out.extend(mapped.chars().filter(|letter| {
            !CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(*letter)
        }));
    }
    out
}

/// Whether a character may combine with the one before it, so that both are normalized together.
pub(super) fn joins_previous(letter: char) -> bool {
    if letter.is_ascii() {
        return false;
    }
    let first = DecomposingNormalizerBorrowed::new_nfkd()
        .normalize_iter(std::iter::once(letter))
        .next()
        .unwrap_or(letter);
    is_mark(first) || matches!(first, '\u{1160}'..='\u{11FF}')
}

impl WordFilter for Normalizer {
    fn caching(&self) -> Caching {
        Caching::Wanted
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        word.text = self.normalized(&word.text);
        FilterOutcome::Kept
    }

    fn growth(&self) -> f64 {
        GROWTH_MAX
    }

    fn normalizes(&self) -> bool {
        true
    }
}

impl CharFilter for Normalizer {
    fn apply(&self, text: &str) -> Filtered {
        let mut out = Rewritten::default();
        if text.is_ascii() {
            out.keep(&self.normalized(text));
            return out.finish();
        }
        let mut start = 0;
        let ends = text
            .char_indices()
            .skip(1)
            .filter(|(_, letter)| !joins_previous(*letter))
            .map(|(at, _)| at);
        for end in ends.chain([text.len()]) {
            out.replace(&text[start..end], &self.normalized(&text[start..end]));
            start = end;
        }
        out.finish()
    }

    fn growth(&self) -> f64 {
        GROWTH_MAX
    }
}
