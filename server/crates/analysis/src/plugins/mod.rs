//! The analysis components that are plugins in OpenSearch: ICU, phonetic, kuromoji, nori and
//! smartcn.
//!
//! *What it is*: a catalogue, one folder per plugin. Its names are listed in
//! `common::settings::analysis` too, for the feature level. · *Types to know*: [`Morpheme`]. ·
//! **Invariants**: a component that needs a dictionary is built only with it. · *How it fails*: bad
//! settings or a missing dictionary when the component is built. · *How it is tested*: scenarios
//! and process tests with Lucene's tokens, and `scripts/compare/compare-tokens.py` on whole texts.

mod dictionaries;
mod icu;
mod kuromoji;
mod mecab;
mod morpheme;
mod nori;
mod numbers;
mod phonetic;
mod smartcn;
mod smartcn_model;

pub use dictionaries::is_plugin_usable;
pub(crate) use icu::collation::field_normalizer;
pub use morpheme::Morpheme;

use super::analyzer::Analyzer;
use super::chain::{Cut, Filter, Queue, Tokenizer};
use super::char_filters::CharFilter;
use super::section::{Limits, Section};
use super::token::Word;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use tandem_common::settings::analysis::PLUGIN_ANALYZERS;
use tandem_common::settings::token_rule::{TokenRule, revised_components};
use tandem_common::{Result, Settings, budget};
use tandem_mapping::{Mapping, plugin_analyzers};

/// Returns the revised rule for tokens, unless the index needs `smartcn` and this node has only the
/// dictionary of the original rule. So an upgrade does not stop rollovers and daily indices.
pub fn rule_for_new_index(settings: &Settings, mapping: &Mapping) -> TokenRule {
    let components = revised_components(settings, plugin_analyzers(&mapping.to_json()).into_iter());
    if components.contains("smartcn") {
        smartcn::rule(None)
    } else {
        TokenRule::Revised
    }
}

/// Builds a tokenizer from its settings; `None` if the type is unknown.
pub(crate) fn tokenizer(
    type_name: &str,
    section: &Section<'_>,
) -> Result<Option<Arc<dyn Tokenizer>>> {
    Ok(Some(match type_name {
        "icu_tokenizer" => Arc::new(icu::tokenizer::IcuTokenizer::read(section)?),
        "kuromoji_tokenizer" => Arc::new(kuromoji::tokenizer(section)?),
        "nori_tokenizer" => Arc::new(nori::tokenizer(section)?),
        "smartcn_tokenizer" | "smartcn_sentence" => Arc::new(smartcn::Chinese::new(section)?),
        _ => return Ok(None),
    }))
}

/// Builds a token filter from its settings; `None` if the type is unknown.
pub(crate) fn filter(type_name: &str, section: &Section<'_>) -> Result<Option<Filter>> {
    Ok(Some(match type_name {
        "icu_normalizer" => Filter::word(icu::normalizer::Normalizer::of_filter(section)?),
        "icu_folding" => Filter::word(icu::normalizer::Normalizer::folding(section)?),
        "icu_transform" => Filter::word(icu::transform::Transform::read(section)?),
        "icu_collation" => Filter::word(icu::collation::Collation::of_filter(section)?),
        "phonetic" => Filter::expand(phonetic::Phonetic::read(section)?),
        "kuromoji_baseform" => Filter::word(kuromoji::filters::BaseForm),
        "kuromoji_part_of_speech" => Filter::word(kuromoji::filters::PartOfSpeech::new(
            section.words("stoptags")?,
        )),
        "kuromoji_readingform" => Filter::word(kuromoji::filters::ReadingForm {
            romaji: section.flag("use_romaji", false)?,
        }),
        "kuromoji_stemmer" => Filter::word(kuromoji::filters::KatakanaStemmer::read(section)?),
        "kuromoji_number" => Filter::expand(numbers::JAPANESE),
        "kuromoji_completion" => Filter::expand(kuromoji::completion::Completion::read(section)),
        "ja_stop" => super::filters::stop_filter(section, "japanese")?,
        "nori_part_of_speech" => Filter::word(nori::PartOfSpeech::read(section)?),
        "nori_readingform" => Filter::word(nori::ReadingForm),
        "nori_number" => Filter::expand(numbers::KOREAN),
        "smartcn_stop" => super::filters::stop_filter(section, "smartcn")?,
        "smartcn_word" => Filter::Both(Vec::new()),
        _ => return Ok(None),
    }))
}

/// Builds a char filter from its settings; `None` if the type is unknown.
pub(crate) fn char_filter(
    type_name: &str,
    section: &Section<'_>,
) -> Result<Option<Arc<dyn CharFilter>>> {
    Ok(Some(match type_name {
        "icu_normalizer" => Arc::new(icu::normalizer::Normalizer::of_char_filter(section)?),
        "kuromoji_iteration_mark" => {
            Arc::new(kuromoji::char_filters::IterationMarks::read(section)?)
        }
        _ => return Ok(None),
    }))
}

/// Builds an analyzer from its settings; `None` if the type is unknown.
pub(crate) fn analyzer(type_name: &str, section: &Section<'_>) -> Result<Option<Analyzer>> {
    Ok(Some(match type_name {
        "icu_analyzer" => icu::analyzer(section)?,
        "kuromoji" => kuromoji::analyzer(section)?,
        "kuromoji_completion" => kuromoji::completion_analyzer(section)?,
        "nori" => nori::analyzer(section)?,
        "smartcn" => smartcn::analyzer(section)?,
        _ => return Ok(None),
    }))
}

/// Returns the analyzer that any index may name without defining it; `None` if the name is unknown.
/// It is built at its first use.
///
/// # Errors
/// Its dictionary is missing.
pub(crate) fn named_analyzer(
    name: &str,
    token_rule: Option<TokenRule>,
) -> Result<Option<Arc<Analyzer>>> {
    type Key = (&'static str, Option<TokenRule>);
    static BUILT: Mutex<BTreeMap<Key, Arc<Analyzer>>> = Mutex::new(BTreeMap::new());
    let Some(name) = PLUGIN_ANALYZERS.into_iter().find(|known| *known == name) else {
        return Ok(None);
    };
    // The others are the same under both rules.
    let token_rule = (name == "smartcn").then(|| smartcn::rule(token_rule));
    if let Some(built) = BUILT.lock().get(&(name, token_rule)) {
        return Ok(Some(Arc::clone(built)));
    }
    let settings = Settings::new();
    let built = analyzer(
        name,
        &Section::new(
            &settings,
            String::new(),
            name,
            Limits {
                token_rule,
                ..Limits::of(&settings)
            },
        ),
    )?;
    Ok(built.map(|built| {
        Arc::clone(
            BUILT
                .lock()
                .entry((name, token_rule))
                .or_insert(Arc::new(built)),
        )
    }))
}

/// A tokenizer that finds the tokens of a stretch of text at once.
trait Stretches: Send {
    /// Appends the tokens of the next stretch, which may be none. Returns false at the end.
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool;
}

struct Buffered<S>(S, Queue);

fn buffered<'t>(stretches: impl Stretches + 't) -> Box<dyn Cut + 't> {
    Box::new(Buffered(stretches, Queue::new()))
}

impl<S: Stretches> Cut for Buffered<S> {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        while self.1.is_empty() && self.0.fill(text, &mut self.1) {}
        self.1.pop_front().map(|next| *word = next).is_some()
    }
}

/// The token of a slice of the text.
fn slice(text: &str, start: usize, end: usize) -> Word {
    Word {
        text: text.get(start..end).unwrap_or_default().to_owned(),
        start,
        end,
        ..Word::default()
    }
}

/// Calls a library that may panic on unusual text. A text is indexed after its write was
/// acknowledged, so that must not fail the shard.
fn unless_it_panics<T>(call: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(call))
        .map_err(budget::pass_on)
        .ok()
}
