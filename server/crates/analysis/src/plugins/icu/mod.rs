//! The ICU plugin, on the data of ICU4X.

pub(super) mod collation;
mod folding;
mod ideographs;
pub(super) mod normalizer;
mod south_east_asian;
pub(super) mod tokenizer;
pub(super) mod transform;
mod transform_ids;

use crate::analyzer::Analyzer;
use crate::chain::Filter;
use crate::section::Section;
use icu_collections::codepointinvlist::CodePointInversionList;
use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup, Script};
use normalizer::Normalizer;
use std::sync::Arc;
use tandem_common::{Error, Result, budget};

/// The most opening brackets in a text with Unicode sets, which bounds the recursion of their
/// parser.
const BRACKETS_MAX: usize = 64;
/// The longest such text.
const SET_BYTES_MAX: usize = 16_384;

type UnicodeSet = CodePointInversionList<'static>;

pub(super) fn analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let mode = section.text("mode").unwrap_or("compose");
    if !matches!(mode, "compose" | "decompose") {
        let name = section.name();
        return Err(Error::illegal_argument(format!(
            "Unknown mode [{mode}] in analyzer [{name}], expected one of [compose, decompose]"
        )));
    }
    let normalizer = Normalizer::named(section.text("method"), Some(mode))?;
    let plain = Analyzer::new(
        Arc::new(tokenizer::IcuTokenizer),
        vec![Filter::word(Normalizer::FOLDING)],
    );
    Ok(Analyzer {
        char_filters: vec![Arc::new(normalizer)],
        ..plain
    })
}

/// Writes out the properties that ICU has and the parser of ICU4X lacks.
fn with_ranges(text: &str) -> String {
    let ranges = [
        ("ASCII", r"\u0000-\u007F"),
        ("ascii", r"\u0000-\u007F"),
        ("Any", r"\u0000-\U0010FFFF"),
        ("any", r"\u0000-\U0010FFFF"),
    ];
    ranges.iter().fold(text.to_owned(), |text, (name, range)| {
        let within = format!("[{range}]");
        let beyond = format!("[^{range}]");
        let text = text
            .replace(&format!("[:{name}:]"), &within)
            .replace(&format!(r"\p{{{name}}}"), &within);
        text.replace(&format!("[:^{name}:]"), &beyond)
            .replace(&format!(r"\P{{{name}}}"), &beyond)
    })
}

/// Parses the Unicode set that `text` begins with, such as `[^åäö]`. Returns it and the rest.
fn leading_set(text: &str) -> Result<(UnicodeSet, &str)> {
    if text.len() > SET_BYTES_MAX || text.matches('[').count() > BRACKETS_MAX {
        return Err(Error::illegal_argument(format!(
            "Unicode sets may have at most [{SET_BYTES_MAX}] bytes and [{BRACKETS_MAX}] brackets"
        )));
    }
    budget::spend(text.len());
    match icu_properties::unicodeset_parse::parse(text) {
        Ok((set, length)) => Ok((
            set.code_points().clone().into_owned(),
            text.get(length..).unwrap_or_default(),
        )),
        Err(error) => Err(Error::illegal_argument(format!(
            "Malformed Unicode set: {}",
            error.fmt_with_source(text)
        ))),
    }
}

/// Changes the runs of characters that are in the set, or without one the whole text.
fn within(set: Option<&UnicodeSet>, mut text: &str, change: impl Fn(&str) -> String) -> String {
    let Some(set) = set else { return change(text) };
    let mut out = String::with_capacity(text.len());
    while !text.is_empty() {
        let (kept, rest) = text.split_at(
            text.find(|letter| set.contains(letter))
                .unwrap_or(text.len()),
        );
        let (run, rest) = rest.split_at(
            rest.find(|letter| !set.contains(letter))
                .unwrap_or(rest.len()),
        );
        out.push_str(kept);
        if !run.is_empty() {
            out.push_str(&change(run));
        }
        text = rest;
    }
    out
}

fn category(letter: char) -> GeneralCategory {
    CodePointMapData::<GeneralCategory>::new().get(letter)
}

fn is_mark(letter: char) -> bool {
    GeneralCategoryGroup::Mark.contains(category(letter))
}

/// The script of a character; `None` if it takes that of its neighbours.
fn script_of(letter: char) -> Option<Script> {
    Some(CodePointMapData::<Script>::new().get(letter))
        .filter(|script| *script != Script::Common && *script != Script::Inherited)
}
