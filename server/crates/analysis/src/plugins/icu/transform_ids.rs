//! Parses ICU's ids of transforms, such as `Any-Latin; NFD; [:Nonspacing Mark:] Remove`, and finds
//! ICU4X's names for them.

use super::transform::{Limited, Step, function, thai_to_latin};
use super::{UnicodeSet, leading_set, with_ranges};
use icu_experimental::transliterate::Transliterator;
use icu_locale_core::Locale;
use icu_properties::props::Script;
use icu_properties::{PropertyNamesShort, PropertyParser};
use tandem_common::{Error, Result};

/// The most transforms in one id.
const STEPS_MAX: usize = 32;

/// The ids that follow no pattern.
const IRREGULAR: [(&str, &str); 15] = [
    ("latn-ascii", "und-t-und-latn-d0-ascii"),
    ("ascii-latn", "und-latn-t-s0-ascii"),
    ("de-ascii", "de-t-de-d0-ascii"),
    ("fullwidth-halfwidth", "und-t-d0-hwidth"),
    ("halfwidth-fullwidth", "und-t-d0-fwidth"),
    ("any-accents", "und-t-d0-accents"),
    ("accents-any", "und-t-s0-accents"),
    ("any-publishing", "und-t-d0-publish"),
    ("publishing-any", "und-t-s0-publish"),
    ("latn-numericpinyin", "und-pinyin-t-d0-npinyin"),
    ("numericpinyin-latn", "und-pinyin-t-s0-npinyin"),
    ("hani-latn", "und-latn-t-und-hans"),
    ("hani-latn/names", "und-latn-t-und-hani-m0-prprname"),
    ("mymr-latn", "my-latn-t-my"),
    ("kana-latn/bgn", "ja-latn-t-ja-hrkt-m0-bgn"),
];

/// Names in ids that are not those of scripts, each with its tag.
const NAMES: &str = "simplified:hans traditional:hant amharic:am azerbaijani:az belarusian:be bulgarian:bg burmese:my kazakh:kk kirghiz:ky \
    korean:ko macedonian:mk maldivian:dv mongolian:mn pashto:ps persian:fa russian:ru serbian:sr turkmen:tk ukrainian:uk uzbek:uz";
/// The language whose romanization by the BGN an id with a script means.
const BGN_LANGUAGES: [(&str, &str); 5] = [
    ("arab", "ar"),
    ("armn", "hy"),
    ("geor", "ka"),
    ("grek", "el"),
    ("hebr", "he"),
];
/// The transforms that are not undone by swapping source and target.
const INVERSES: [(&str, &str); 10] = [
    ("null", "null"),
    ("remove", "null"),
    ("lower", "upper"),
    ("upper", "lower"),
    ("title", "lower"),
    ("casefold", "upper"),
    ("nfc", "nfd"),
    ("nfd", "nfc"),
    ("nfkc", "nfkd"),
    ("nfkd", "nfkc"),
];

/// A set and a name, either of which may be missing.
#[derive(Default)]
struct Half {
    only: Option<UnicodeSet>,
    name: String,
}

/// A part of an id between semicolons. What is in parentheses is for the other direction.
struct Element {
    forward: Half,
    reverse: Option<Half>,
}

/// The set of characters that a whole chain is limited to, and its steps.
type Chain = (Option<UnicodeSet>, Vec<Limited>);

pub(super) fn forward(id: &str) -> Result<Chain> {
    chain(id, elements(id)?.into_iter().map(|element| element.forward))
}

pub(super) fn reverse(id: &str) -> Result<Chain> {
    let inverted = |Element { forward, reverse }| match reverse {
        Some(given) => given,
        None if forward.name.is_empty() => Half::default(),
        None => Half {
            name: inverse(&forward.name),
            only: forward.only,
        },
    };
    chain(id, elements(id)?.into_iter().rev().map(inverted))
}

fn illegal(id: &str) -> Error {
    Error::illegal_argument(format!("Illegal ID {id}"))
}

fn chain(id: &str, halves: impl Iterator<Item = Half>) -> Result<Chain> {
    let mut whole = None;
    let mut steps = Vec::new();
    for Half { only, name } in halves {
        if !name.is_empty() {
            steps.push((
                only,
                step(&name.to_lowercase()).ok_or_else(|| illegal(&name))?,
            ));
        } else if only.is_some() {
            if !steps.is_empty() || whole.is_some() {
                return Err(illegal(id));
            }
            whole = only;
        }
    }
    Ok((whole, steps))
}

fn elements(id: &str) -> Result<Vec<Element>> {
    let written_out = with_ranges(id);
    let mut elements = Vec::new();
    let mut rest = written_out.trim();
    while !rest.is_empty() {
        if elements.len() == STEPS_MAX {
            return Err(Error::illegal_argument(format!(
                "a transform may have at most [{STEPS_MAX}] parts"
            )));
        }
        let forward = half(&mut rest)?;
        let mut reverse = None;
        if let Some(inner) = rest.strip_prefix('(') {
            rest = inner;
            reverse = Some(half(&mut rest)?);
            rest = rest
                .strip_prefix(')')
                .ok_or_else(|| illegal(id))?
                .trim_start();
        }
        if !rest.is_empty() {
            rest = rest.strip_prefix(';').ok_or_else(|| illegal(id))?;
        }
        elements.push(Element { forward, reverse });
    }
    Ok(elements)
}

fn half(rest: &mut &str) -> Result<Half> {
    let mut text = rest.trim_start();
    let mut only = None;
    if text.starts_with(['[', '\\']) {
        let (set, after) = leading_set(text)?;
        (only, text) = (Some(set), after);
    }
    let (name, after) = text.split_at(text.find([';', '(', ')']).unwrap_or(text.len()));
    *rest = after;
    Ok(Half {
        only,
        name: name.trim().to_owned(),
    })
}

/// Splits `source-target/variant`.
fn parts(name: &str) -> (&str, &str, Option<&str>) {
    let (pair, variant) = name
        .split_once('/')
        .map_or((name, None), |(pair, variant)| (pair, Some(variant.trim())));
    let (source, target) = pair.split_once('-').unwrap_or(("any", pair));
    (source.trim(), target.trim(), variant)
}

fn inverse(name: &str) -> String {
    let (source, target, variant) = parts(name);
    match INVERSES
        .iter()
        .find(|(known, _)| source.eq_ignore_ascii_case("any") && target.eq_ignore_ascii_case(known))
    {
        Some((_, inverse)) => (*inverse).to_owned(),
        None => format!(
            "{target}-{source}{}",
            variant
                .map(|variant| format!("/{variant}"))
                .unwrap_or_default()
        ),
    }
}

/// The four letters of a script, in lower case.
pub(super) fn script_tag(script: Script) -> String {
    PropertyNamesShort::<Script>::new()
        .get(script)
        .unwrap_or_default()
        .to_lowercase()
}

/// Returns the tag of a script or language, or the name as it is.
fn tag(name: &str) -> String {
    let listed = NAMES
        .split(' ')
        .filter_map(|entry| entry.split_once(':'))
        .find(|(known, _)| *known == name);
    let script = || {
        if name.len() <= 2 {
            return None;
        }
        PropertyParser::<Script>::new()
            .get_loose(name)
            .map(script_tag)
    };
    listed
        .map(|(_, tag)| tag.to_owned())
        .or_else(script)
        .unwrap_or_else(|| name.replace('_', "-"))
}

fn rules(id: &str) -> Option<Step> {
    let id: Locale = id.parse().ok()?;
    Transliterator::try_new(&id)
        .is_ok()
        .then_some(Step::Rules(id))
}

fn irregular(key: &str) -> Option<Step> {
    IRREGULAR
        .iter()
        .find(|(known, _)| *known == key)
        .and_then(|(_, id)| rules(id))
}

/// Returns the transform between two scripts, by their tags.
pub(super) fn between_scripts(source: &str, target: &str) -> Option<Step> {
    if (source, target) == ("thai", "latn") {
        return Some(Step::Function(thai_to_latin));
    }
    irregular(&format!("{source}-{target}"))
        .or_else(|| rules(&format!("und-{target}-t-und-{source}")))
}

fn step(name: &str) -> Option<Step> {
    let (source, target, variant) = parts(name);
    let source = tag(source);
    let target = tag(target);
    let Some(variant) = variant else {
        if source == "any" {
            let is_script =
                || target == "latn" || rules(&format!("und-{target}-t-und-latn")).is_some();
            return function(&target)
                .or_else(|| irregular(&format!("any-{target}")))
                .or_else(|| is_script().then(|| Step::ToScript(target.clone())));
        }
        let of_languages = [
            format!("{source}-t-d0-{target}"),
            format!("{target}-t-{source}"),
            format!("{source}-{target}-t-{source}"),
        ];
        return between_scripts(&source, &target)
            .or_else(|| of_languages.iter().find_map(|id| rules(id)));
    };
    let mechanism = variant.replace('_', "-");
    let language = BGN_LANGUAGES
        .iter()
        .find(|(script, _)| *script == source)
        .map_or(source.as_str(), |(_, language)| language);
    let ids = [
        format!("und-{target}-t-und-{source}"),
        format!("{target}-t-{source}"),
        format!("{language}-{target}-t-{language}"),
        format!("{target}-t-{target}-{source}"),
    ];
    let from_cyrillic = (target == "latn").then(|| format!("{language}-t-{language}-cyrl"));
    let mut ids = ids.into_iter().chain(from_cyrillic);
    irregular(&format!("{source}-{target}/{variant}"))
        .or_else(|| ids.find_map(|id| rules(&format!("{id}-m0-{mechanism}"))))
}
