//! `icu_transform`: transliterates tokens by a chain of CLDR's transforms.

use super::transform_ids::{self, between_scripts, script_tag};
use super::{UnicodeSet, script_of, south_east_asian, within};
use crate::chain::{Caching, FilterOutcome, WordFilter};
use crate::plugins::unless_it_panics;
use crate::section::Section;
use crate::token::Word;
use icu_casemap::CaseMapper;
use icu_experimental::transliterate::provider::TransliteratorRulesV1;
use icu_experimental::transliterate::{Transliterator, TransliteratorBuilder};
use icu_locale_core::Locale;
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use icu_properties::CodePointSetData;
use icu_properties::props::{CaseIgnorable, Cased, Script};
use icu_provider::prelude::{
    DataIdentifierBorrowed, DataMarkerAttributes, DataProvider, DataRequest, DataResponse,
};
use std::fmt::Write;
use tandem_common::{Result, budget};

/// Rules are applied to pieces of at most this many bytes, because each replacement moves the rest
/// of the text.
const PIECE_BYTES_MAX: usize = 4_096;

/// One transform of a chain.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Function(fn(&str) -> String),
    /// The rules that ICU4X has under this id. Its transliterators cannot be shared between
    /// threads, and are cheap to make.
    Rules(Locale),
    /// From whichever script to the one with this tag.
    ToScript(String),
}

/// A step, for all characters or for some.
pub(super) type Limited = (Option<UnicodeSet>, Step);

/// The settings of the filter.
#[derive(Debug)]
pub(in crate::plugins) struct Transform {
    only: Option<UnicodeSet>,
    steps: Vec<Limited>,
}

impl Transform {
    pub(in crate::plugins) fn read(section: &Section<'_>) -> Result<Self> {
        let id = section.text("id").unwrap_or("Null");
        let (only, steps) = match section.text("dir") {
            None | Some("forward") => transform_ids::forward(id)?,
            Some(_) => transform_ids::reverse(id)?,
        };
        Ok(Transform { only, steps })
    }
}

impl WordFilter for Transform {
    fn caching(&self) -> Caching {
        Caching::Wanted
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        word.text = within(self.only.as_ref(), &word.text, |run| {
            self.steps
                .iter()
                .fold(run.to_owned(), |text, (only, step)| {
                    within(only.as_ref(), &text, |run| step.apply(run))
                })
        });
        FilterOutcome::Kept
    }

    fn growth(&self) -> f64 {
        self.steps.iter().map(|_| 11.0).product()
    }

    fn normalizes(&self) -> bool {
        true
    }
}

impl Step {
    fn apply(&self, text: &str) -> String {
        budget::spend(1 + text.len() / 4);
        match self {
            Step::Function(change) => change(text),
            Step::Rules(id) => Transliterator::try_new(id)
                .map_or_else(|_| text.to_owned(), |rules| by_rules(&rules, text)),
            Step::ToScript(target) => to_script(text, target),
        }
    }
}

fn by_rules(rules: &Transliterator, mut text: &str) -> String {
    let mut out = String::new();
    while !text.is_empty() {
        let (piece, rest) = text.split_at(text.ceil_char_boundary(PIECE_BYTES_MAX));
        // Every rule is tried at every character.
        budget::spend(64 * piece.len());
        out.push_str(
            unless_it_panics(|| rules.transliterate(piece.to_owned()))
                .as_deref()
                .unwrap_or(piece),
        );
        text = rest;
    }
    out
}

/// Transliterates each run of one script, by way of Latin if there are no rules for the pair.
fn to_script(mut text: &str, target: &str) -> String {
    let mut out = String::new();
    // The characters of no script between two runs are offered to both, as in ICU.
    let mut between = String::new();
    while let Some(script) = text.chars().find_map(script_of) {
        let (run, rest) = text.split_at(
            text.find(|letter| script_of(letter).is_some_and(|other| other != script))
                .unwrap_or(text.len()),
        );
        let source = script_tag(script);
        let steps = match between_scripts(&source, target) {
            _ if source == target => Vec::new(),
            Some(direct) => vec![direct],
            None => between_scripts(&source, "latn")
                .zip(between_scripts("latn", target))
                .map(<[Step; 2]>::from)
                .map(Vec::from)
                .unwrap_or_default(),
        };
        // The rules for Han see the letter before their run, and put a space after it.
        if script == Script::Han
            && !steps.is_empty()
            && between.is_empty()
            && out.ends_with(char::is_alphabetic)
        {
            out.push(' ');
        }
        let changed = steps
            .iter()
            .fold(between + run, |text, step| step.apply(&text));
        let (done, last) = changed.split_at(
            changed
                .trim_end_matches(|letter| script_of(letter).is_none() && !super::is_mark(letter))
                .len(),
        );
        let (done, last) = if done.is_empty() {
            (last, "")
        } else {
            (done, last)
        };
        out.push_str(done);
        (between, text) = (last.to_owned(), rest);
    }
    out + &between + text
}

/// `Thai-Latin`. ICU4X has its stages but not the whole, which needs word breaks.
pub(super) fn thai_to_latin(text: &str) -> String {
    let stage = |text: String, name: &'static str| {
        let id = DataIdentifierBorrowed::for_marker_attributes(
            DataMarkerAttributes::from_str_or_panic(name),
        );
        let loaded: Option<DataResponse<TransliteratorRulesV1>> = icu_experimental::provider::Baked
            .load(DataRequest {
                id,
                ..DataRequest::default()
            })
            .ok();
        let rules = loaded.and_then(|loaded| {
            TransliteratorBuilder::from_rules(loaded.payload.get_static()?)
                .build()
                .ok()
        });
        by_rules(&rules.expect("the stages are compiled in"), &text)
    };
    let is_thai = |letter: char| matches!(letter, '\u{E01}'..='\u{E5B}');
    let mut out = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_thai) {
        out.push_str(&rest[..start]);
        rest = &rest[start..];
        let (run, after) =
            rest.split_at(rest.find(|letter| !is_thai(letter)).unwrap_or(rest.len()));
        let edges: Vec<usize> = [0]
            .into_iter()
            .chain(south_east_asian::breaks(run))
            .chain([run.len()])
            .collect();
        let words = edges
            .windows(2)
            .map(|edges| &run[edges[0]..edges[1]])
            .collect::<Vec<_>>()
            .join(" ");
        out.push_str(&nfc(&[
            "und-x-thai-thaisemi",
            "und-x-thai-thailogi",
            "und-x-thailogi-latin",
        ]
        .into_iter()
        .fold(words, stage)));
        rest = after;
    }
    out + rest
}

fn nfc(text: &str) -> String {
    ComposingNormalizerBorrowed::new_nfc()
        .normalize(text)
        .into_owned()
}

fn title(text: &str) -> String {
    let mut out = String::new();
    let mut is_in_word = false;
    for letter in text.chars() {
        if is_in_word {
            out.extend(letter.to_lowercase());
        } else {
            out.push(CaseMapper::new().simple_titlecase(letter));
        }
        if !CodePointSetData::new::<CaseIgnorable>().contains(letter) {
            is_in_word = CodePointSetData::new::<Cased>().contains(letter);
        }
    }
    out
}

fn hex(text: &str) -> String {
    text.encode_utf16().fold(String::new(), |mut out, unit| {
        // Writing to a string cannot fail.
        let _ = write!(out, "\\u{unit:04X}");
        out
    })
}

/// Returns the transform from any script that needs no rules, by its name in lower case.
pub(super) fn function(name: &str) -> Option<Step> {
    Some(Step::Function(match name {
        "null" => str::to_owned,
        "remove" => |_| String::new(),
        "lower" => str::to_lowercase,
        "upper" => str::to_uppercase,
        "title" => title,
        "casefold" => |text| CaseMapper::new().fold_string(text).into_owned(),
        "hex" => hex,
        "nfc" => nfc,
        "nfd" => |text| {
            DecomposingNormalizerBorrowed::new_nfd()
                .normalize(text)
                .into_owned()
        },
        "nfkc" => |text| {
            ComposingNormalizerBorrowed::new_nfkc()
                .normalize(text)
                .into_owned()
        },
        "nfkd" => |text| {
            DecomposingNormalizerBorrowed::new_nfkd()
                .normalize(text)
                .into_owned()
        },
        _ => return None,
    }))
}
