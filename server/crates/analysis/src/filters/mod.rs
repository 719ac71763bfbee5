//! Token filters, which change, remove or add tokens after the tokenizer.
//!
//! *What it is*: a catalogue, one file per family. · *Types to know*: [`Part`] (a filter that may
//! still depend on other filters), [`super::chain::Filter`]. · **Invariants**: a filter is built
//! from settings alone and never fails on a text; it takes time linear in the text and in its
//! output; a removed token leaves a position gap unless the filter says otherwise. · *How it
//! fails*: bad settings when the index is created. · *How it is tested*: table tests beside the
//! code and in `analysis/registry_tests.rs`, against OpenSearch's output.

mod cjk_bigram;
mod concatenate;
mod conditions;
mod decompounder;
pub(crate) mod folding;
mod grams;
mod hunspell;
mod hyphenation;
pub(crate) mod letters;
mod min_hash;
mod multiplexer;
mod normalizations;
mod patterns;
mod payloads;
pub(crate) mod repeats;
pub(crate) mod search_as_you_type;
mod shingles;
mod subwords;
mod synonym_map;
mod synonym_rules;
mod synonyms;
mod term_frequency;
mod word_delimiter;
pub(crate) mod words;

pub(crate) use conditions::Condition;
pub(crate) use multiplexer::multiplexer;
pub(crate) use normalizations::Normalization;
pub(crate) use synonyms::SynonymSettings;

use super::chain::Filter;
use super::languages;
use super::section::Section;
use super::token::TokenKind;
use letters::Lowercase;
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_script::java_regex::JavaRegex;
use tandem_script::{Compiled, Script, contexts};
use words::WordSet;

/// A filter as built from its settings. Some kinds depend on other filters and are completed later.
pub(crate) enum Part {
    /// A filter that is ready to use.
    Ready(Filter),
    /// Synonyms, whose rules are analyzed with the tokenizer and the preceding filters.
    Synonyms(SynonymSettings),
    /// Several chains of named filters.
    Multiplexer {
        chains: Vec<String>,
        preserve_original: bool,
    },
    /// Named filters for the tokens that satisfy a script.
    Condition {
        script: Compiled,
        filters: Vec<String>,
    },
}

/// The maximum number of hashes that `min_hash` keeps per text.
const MIN_HASHES_MAX: i64 = 1 << 20;

/// The filters that cannot be used without settings.
const NEED_SETTINGS: &[&str] = &[
    "condition",
    "dictionary_decompounder",
    "hunspell",
    "hyphenation_decompounder",
    "keep",
    "keep_types",
    "keyword_marker",
    "pattern_capture",
    "pattern_replace",
    "predicate_token_filter",
    "stemmer_override",
    "synonym",
    "synonym_graph",
    "truncate_norm",
];

/// Whether a filter cannot be used without settings.
pub(crate) fn needs_settings(type_name: &str) -> bool {
    NEED_SETTINGS.contains(&type_name)
}

/// Whether a filter only changes characters, so that a normalizer may use it.
pub(crate) fn is_for_normalizers(type_name: &str) -> bool {
    matches!(
        type_name,
        "lowercase"
            | "uppercase"
            | "asciifolding"
            | "trim"
            | "elision"
            | "decimal_digit"
            | "cjk_width"
            | "pattern_replace"
    ) || matches!(
        type_name,
        "icu_folding" | "icu_normalizer" | "icu_transform" | "truncate_norm"
    ) || Normalization::named(type_name).is_some()
}

/// Returns the form in which a filter analyzes the rules of a later synonym filter under the
/// revised rule for tokens. A rule must be a plain sequence, so what stacks tokens is left out.
/// `IndexMetadata::revised_components` names the indices in which this matters.
pub(crate) fn for_synonym_rules(type_name: &str, filter: &Filter) -> Option<Filter> {
    match type_name {
        "dictionary_decompounder" | "hyphenation_decompounder" | "synonym" | "synonym_graph" => {
            None
        }
        "asciifolding" => Some(Filter::word(folding::AsciiFolding)),
        _ => Some(filter.clone()),
    }
}

/// Whether the filter must not precede a synonym filter, because synonym rules cannot be analyzed
/// with it.
pub(crate) fn is_invalid_before_synonyms(type_name: &str) -> bool {
    matches!(
        type_name,
        "ngram"
            | "edge_ngram"
            | "shingle"
            | "word_delimiter"
            | "word_delimiter_graph"
            | "multiplexer"
            | "common_grams"
            | "cjk_bigram"
            | "fingerprint"
            | "min_hash"
            | "concatenate_graph"
            | "phonetic"
    )
}

/// Whether the filter uses the keyword attribute, so that `explain` shows it.
pub(crate) fn knows_keywords(type_name: &str) -> bool {
    matches!(
        type_name,
        "stemmer"
            | "hunspell"
            | "snowball"
            | "porter_stem"
            | "kstem"
            | "keyword_marker"
            | "keyword_repeat"
            | "stemmer_override"
            | "truncate"
            | "word_delimiter_graph"
            | "word_delimiter"
            | "condition"
            | "predicate_token_filter"
            | "kuromoji_baseform"
            | "kuromoji_stemmer"
    ) || type_name.ends_with("_stem")
}

fn missing(reason: impl Into<String>) -> Error {
    Error::illegal_argument(reason.into())
}

/// Builds a token filter from its settings; `None` if the type is unknown.
///
/// # Errors
/// A setting is missing or invalid.
pub(crate) fn build(type_name: &str, section: &Section<'_>) -> Result<Option<Part>> {
    let filter = match type_name {
        "lowercase" => Filter::word(
            match section.text("language").map(str::to_lowercase).as_deref() {
                Some("greek") => Lowercase::Greek,
                Some("irish") => Lowercase::Irish,
                Some("turkish") => Lowercase::Turkish,
                _ => Lowercase::Plain,
            },
        ),
        "uppercase" => Filter::word(letters::Uppercase),
        "trim" => Filter::word(letters::Trim),
        "reverse" => Filter::word(letters::Reverse),
        "decimal_digit" => Filter::word(letters::DecimalDigit),
        "apostrophe" => Filter::word(letters::Apostrophe),
        "classic" => Filter::word(letters::Classic),
        "cjk_width" => Filter::word(letters::CjkWidth),
        // The second is of Wikimedia's plugin, and every index of CirrusSearch has it. Normalizers
        // may use it.
        "truncate" | "truncate_norm" => match section.count("length", 0)? {
            0 => return Err(missing("length parameter must be provided")),
            length => Filter::word(letters::Truncate(length)),
        },
        "length" => {
            let min = section.integer("min", 0)?;
            let max = section.integer("max", i32::MAX)?;
            if min < 0 {
                return Err(missing(
                    "minimum length must be greater than or equal to zero",
                ));
            }
            if min > max {
                return Err(missing(
                    "maximum length must not be greater than minimum length",
                ));
            }
            Filter::word(letters::Length {
                min: section.count("min", 0)?,
                max: section.count("max", i32::MAX as usize)?,
            })
        }
        "asciifolding" if section.flag("preserve_original", false)? => {
            Filter::expand(folding::FoldingWithOriginal)
        }
        "asciifolding" => Filter::word(folding::AsciiFolding),
        "elision" => {
            let Some(articles) = section.words("articles")? else {
                return Err(missing(
                    "elision filter requires [articles] or [articles_path] setting",
                ));
            };
            let ignore_case = section.flag("articles_case", false)?;
            let small = |article: String| {
                if ignore_case {
                    article.to_lowercase()
                } else {
                    article
                }
            };
            let articles: HashSet<String> = articles.into_iter().map(small).collect();
            Filter::word(letters::Elision {
                articles: Arc::new(articles),
                ignore_case,
            })
        }
        "stop" => stop_filter(section, "english")?,
        "keep" => {
            let Some(words) = section.words("keep_words")? else {
                return Err(missing(
                    "keep requires either `keep_words` or `keep_words_path` to be configured",
                ));
            };
            Filter::word(words::Keep(WordSet::new(
                words,
                section.flag("keep_words_case", false)?,
            )))
        }
        "keep_types" => keep_types(section)?,
        "keyword_marker" => keyword_marker(section)?,
        "stemmer_override" => match section.parse_words("rules", words::StemmerOverride::new)? {
            Some(overrides) => Filter::word(overrides),
            None => {
                return Err(missing(
                    "stemmer override filter requires either `rules` or `rules_path` to be configured",
                ));
            }
        },
        "unique" => Filter::expand(repeats::Unique {
            only_on_same_position: section.flag("only_on_same_position", false)?,
        }),
        "remove_duplicates" => Filter::expand(repeats::Unique {
            only_on_same_position: true,
        }),
        "keyword_repeat" => Filter::expand(repeats::KeywordRepeat),
        "limit" => match section.integer("max_token_count", 1)? {
            ..1 => return Err(missing("maxTokenCount must be greater than zero")),
            _ => Filter::expand(repeats::Limit {
                words_max: section.count("max_token_count", 1)?,
            }),
        },
        "fingerprint" => fingerprint(section)?,
        "min_hash" => min_hash(section)?,
        "ngram" | "edge_ngram" => grams(section, type_name == "edge_ngram")?,
        "shingle" => shingle(section)?,
        "common_grams" => common_grams(section)?,
        "cjk_bigram" => cjk_bigram(section)?,
        "word_delimiter" | "word_delimiter_graph" => {
            word_delimiter(section, type_name == "word_delimiter_graph")?
        }
        "pattern_replace" => pattern_replace(section)?,
        "pattern_capture" => pattern_capture(section)?,
        "concatenate_graph" => Filter::expand(concatenate::ConcatenateGraph::read(section)?),
        "dictionary_decompounder" => Filter::expand(decompounder::Decompounder::read(section)?),
        "hyphenation_decompounder" => {
            Filter::expand(decompounder::HyphenationDecompounder::read(section)?)
        }
        "hunspell" => Filter::expand(hunspell::Hunspell::read(section)?),
        "delimited_term_freq" => Filter::word(term_frequency::DelimitedTermFrequency(
            section.letter("delimiter", '|')?,
        )),
        "delimited_payload" => Filter::word(payloads::DelimitedPayload(
            section
                .text("delimiter")
                .and_then(|text| text.chars().next())
                .unwrap_or('|'),
        )),
        "type_as_payload" => Filter::Both(Vec::new()),
        "flatten_graph" => Filter::expand(synonyms::FlattenGraph),
        "multiplexer" => {
            let chains = section.list("filters").unwrap_or_default();
            return Ok(Some(Part::Multiplexer {
                chains,
                preserve_original: section.flag("preserve_original", true)?,
            }));
        }
        "synonym" | "synonym_graph" => {
            return SynonymSettings::read(section, type_name == "synonym_graph")
                .map(|settings| Some(Part::Synonyms(settings)));
        }
        "predicate_token_filter" => Filter::expand(conditions::Keep(script(section)?)),
        "condition" => {
            let script = script(section)?;
            let filters: Vec<String> = section.list("filter").unwrap_or_default();
            if filters.is_empty() {
                return Err(missing(format!(
                    "Empty list of filters provided to tokenfilter [{}]",
                    section.name()
                )));
            }
            return Ok(Some(Part::Condition { script, filters }));
        }
        "standard" => return Err(missing("The [standard] token filter has been removed.")),
        "edgeNGram" | "nGram" => return Err(old_name(type_name, "token filter")),
        other => match Normalization::named(other) {
            Some(normalization) => Filter::word(normalization),
            None => match languages::filter(other, section)? {
                Some(filter) => filter,
                None => return Ok(super::plugins::filter(other, section)?.map(Part::Ready)),
            },
        },
    };
    Ok(Some(Part::Ready(filter)))
}

/// The pre-configured filters whose defaults differ from those of their type.
///
/// # Errors
/// The name is one that OpenSearch has removed.
pub(crate) fn pre_configured(name: &str) -> Result<Option<Filter>> {
    Ok(Some(match name {
        "truncate" => Filter::word(letters::Truncate(10)),
        "edge_ngram" => Filter::expand(grams::Grams {
            min: 1,
            max: 1,
            only_edges: true,
            preserve_original: false,
        }),
        "common_grams" => Filter::Both(Vec::new()),
        "elision" => Filter::word(languages::french_elision()),
        "edgeNGram" | "nGram" => {
            let new = if name == "nGram" {
                "ngram"
            } else {
                "edge_ngram"
            };
            return Err(Error::illegal_argument(format!(
                "The [{name}] token filter name was deprecated in 6.4 and cannot be used in new indices. Please change the filter name \
                 to [{new}] instead."
            )));
        }
        _ => return Ok(None),
    }))
}

/// The error for the removed names `nGram` and `edgeNGram`.
pub(crate) fn old_name(name: &str, _what: &str) -> Error {
    let new = if name == "nGram" {
        "ngram"
    } else {
        "edge_ngram"
    };
    Error::illegal_argument(format!(
        "The [{name}] tokenizer name was deprecated pre 1.0. Please change the tokenizer name to [{new}] for indices created in versions \
         3.0 or higher instead."
    ))
}

/// Compiles the `script` of the settings.
fn script(section: &Section<'_>) -> Result<Compiled> {
    if section.has("script.id") {
        return Err(missing(format!(
            "Cannot use stored scripts in tokenfilter [{}]",
            section.name()
        )));
    }
    let Some(source) = section.text("script.source") else {
        return Err(missing(
            "must specify either [source] for an inline script or [id] for a stored script",
        ));
    };
    Script {
        lang: section.text("script.lang").map(str::to_owned),
        ..Script::inline(source)
    }
    .compile(&contexts::ANALYSIS, &StoredScripts::new())
}

/// Builds a `stop` filter whose default is the list of this name.
pub(crate) fn stop_filter(section: &Section<'_>, default: &str) -> Result<Filter> {
    let ignore_case = section.flag("ignore_case", false)?;
    let words = WordSet::new(stop_words(section, default)?, ignore_case);
    Ok(if section.flag("remove_trailing", true)? {
        Filter::word(words::Stop(words))
    } else {
        Filter::expand(words::StopBefore(words))
    })
}

/// Returns the stop filter of a built-in analyzer.
pub(crate) fn analyzer_stop(section: &Section<'_>, words: Vec<String>) -> Filter {
    Filter::word(words::Stop(WordSet::new(
        words,
        section.text("stopwords_case") == Some("true"),
    )))
}

/// Reads `stopwords`: words, or the names of predefined language lists.
pub(crate) fn stop_words(section: &Section<'_>, default: &str) -> Result<Vec<String>> {
    // Unlike other lists, an inline list takes precedence over a file.
    let words = if section.has("stopwords") {
        section.list("stopwords")
    } else {
        section.words("stopwords")?
    };
    let Some(words) = words else {
        return Ok(languages::stop_words(default).map(str::to_owned).collect());
    };
    if words == ["_none_"] {
        return Ok(Vec::new());
    }
    let mut all = Vec::with_capacity(words.len());
    for word in words {
        match word
            .strip_prefix('_')
            .and_then(|word| word.strip_suffix('_'))
            .filter(|name| {
                languages::has_stop_words(name)
                    || (*name == default && languages::is_plugin_list(name))
            }) {
            Some(name) => all.extend(languages::stop_words(name).map(str::to_owned)),
            None => all.push(word),
        }
    }
    Ok(all)
}

fn keep_types(section: &Section<'_>) -> Result<Filter> {
    let Some(types) = section.list("types").filter(|types| !types.is_empty()) else {
        return Err(missing("keep_types requires `types` to be configured"));
    };
    let include = match section.text("mode").unwrap_or("include") {
        "include" => true,
        "exclude" => false,
        other => {
            return Err(missing(format!(
                "`keep_types` tokenfilter mode can only be [include] or [exclude] but was [{other}]."
            )));
        }
    };
    Ok(Filter::word(words::KeepTypes {
        types: types.into_iter().collect(),
        include,
    }))
}

fn keyword_marker(section: &Section<'_>) -> Result<Filter> {
    let words = section.words("keywords")?;
    Ok(Filter::word(
        match (section.text("keywords_pattern"), words) {
            (Some(_), Some(_)) => {
                return Err(missing(
                    "cannot specify both `keywords_pattern` and `keywords` or `keywords_path`",
                ));
            }
            (Some(pattern), None) => words::KeywordMarker::Pattern(JavaRegex::whole(pattern)?),
            (None, Some(words)) => words::KeywordMarker::Words(WordSet::new(
                words,
                section.flag("ignore_case", false)?,
            )),
            (None, None) => {
                return Err(missing(
                    "keyword filter requires either `keywords`, `keywords_path`, or `keywords_pattern` to be configured",
                ));
            }
        },
    ))
}

/// `separator` and `max_output_size` of `fingerprint`.
pub(crate) fn fingerprint(section: &Section<'_>) -> Result<Filter> {
    let separator = section.letter("separator", ' ')?;
    let output_max = section.count("max_output_size", 255)?;
    Ok(Filter::expand(repeats::Fingerprint {
        separator,
        output_max,
    }))
}

fn min_hash(section: &Section<'_>) -> Result<Filter> {
    let hashes = section.integer("hash_count", 1)?;
    let buckets = section.integer("bucket_count", 512)?;
    let set_size = section.integer("hash_set_size", 1)?;
    for (name, value) in [
        ("hashCount", hashes),
        ("bucketCount", buckets),
        ("hashSetSize", set_size),
    ] {
        if value < 1 {
            return Err(missing(format!("{name} must be greater than zero")));
        }
    }
    if i64::from(hashes) * i64::from(buckets) * i64::from(set_size) > MIN_HASHES_MAX {
        return Err(missing(format!(
            "[min_hash] may not keep more than [{MIN_HASHES_MAX}] hashes of a text"
        )));
    }
    let rotates = section.flag("with_rotation", buckets > 1)?;
    Ok(Filter::expand(min_hash::MinHash {
        hashes: section.count("hash_count", 1)?,
        buckets: section.count("bucket_count", 512)?,
        set_size: section.count("hash_set_size", 1)?,
        rotates,
    }))
}

fn grams(section: &Section<'_>, only_edges: bool) -> Result<Filter> {
    let min = section.integer("min_gram", 1)?;
    let max = section.integer("max_gram", 2)?;
    let difference = max.saturating_sub(min);
    let limit = section.limits.ngram_diff_max;
    if !only_edges && usize::try_from(difference).is_ok_and(|difference| difference > limit) {
        return Err(missing(format!(
            "The difference between max_gram and min_gram in NGram Tokenizer must be less than or equal to: [{limit}] but was \
             [{difference}]. This limit can be set by changing the [index.max_ngram_diff] index level setting."
        )));
    }
    let from_behind = match section.text("side") {
        Some(side) if only_edges => match side {
            "front" => false,
            "back" => true,
            other => return Err(missing(format!("invalid side: {other}"))),
        },
        _ => false,
    };
    check_grams(min, max)?;
    let preserve_original = section.flag("preserve_original", false)?;
    let min = usize::try_from(min).unwrap_or(1);
    let max = usize::try_from(max).unwrap_or(1);
    let filter = Filter::expand(grams::Grams {
        min,
        max,
        only_edges,
        preserve_original,
    });
    if from_behind {
        return Ok(Filter::Both(vec![
            Filter::word(letters::Reverse),
            filter,
            Filter::word(letters::Reverse),
        ]));
    }
    Ok(filter)
}

/// Checks `min_gram` and `max_gram`.
pub(crate) fn check_grams(min: i32, max: i32) -> Result<()> {
    if min < 1 {
        return Err(missing("minGram must be greater than zero"));
    }
    if min > max {
        return Err(missing("minGram must not be greater than maxGram"));
    }
    Ok(())
}

fn shingle(section: &Section<'_>) -> Result<Filter> {
    let min = section.integer("min_shingle_size", 2)?;
    let max = section.integer("max_shingle_size", 2)?;
    let unigrams = section.flag("output_unigrams", true)?;
    let difference = max.saturating_sub(min).saturating_add(i32::from(unigrams));
    let limit = section.limits.shingle_diff_max;
    if usize::try_from(difference).is_ok_and(|difference| difference > limit) {
        return Err(missing(format!(
            "In Shingle TokenFilter the difference between max_shingle_size and min_shingle_size (and +1 if outputting unigrams) must be \
             less than or equal to: [{limit}] but was [{difference}]. This limit can be set by changing the [index.max_shingle_diff] index \
             level setting."
        )));
    }
    if max < 2 {
        return Err(missing("Max shingle size must be >= 2"));
    }
    if min < 2 {
        return Err(missing("Min shingle size must be >= 2"));
    }
    if min > max {
        return Err(missing("Min shingle size must be <= max shingle size"));
    }
    let min = usize::try_from(min).unwrap_or(2);
    let max = usize::try_from(max).unwrap_or(2);
    Ok(Filter::expand(shingles::Shingles {
        min,
        max,
        unigrams,
        unigrams_if_no_shingles: section.flag("output_unigrams_if_no_shingles", false)?,
        separator: section.text("token_separator").unwrap_or(" ").to_owned(),
        filler: section.text("filler_token").unwrap_or("_").to_owned(),
    }))
}

fn common_grams(section: &Section<'_>) -> Result<Filter> {
    let Some(words) = section
        .words("common_words")?
        .filter(|words| !words.is_empty())
    else {
        return Err(missing(
            "missing or empty [common_words] or [common_words_path] configuration for common_grams token filter",
        ));
    };
    let common = WordSet::new(words, section.flag("ignore_case", false)?);
    let grams = Filter::expand(shingles::CommonGrams { common });
    if section.flag("query_mode", false)? {
        return Ok(Filter::Both(vec![
            grams,
            Filter::expand(shingles::OnlyGrams),
        ]));
    }
    Ok(grams)
}

fn cjk_bigram(section: &Section<'_>) -> Result<Filter> {
    let ignored = section.list("ignored_scripts").unwrap_or_default();
    let scripts = [
        ("han", TokenKind::IDEOGRAPHIC),
        ("hiragana", TokenKind::HIRAGANA),
        ("katakana", TokenKind::KATAKANA),
        ("hangul", TokenKind::HANGUL),
    ];
    let kinds = scripts
        .into_iter()
        .filter(|(name, _)| !ignored.iter().any(|other| other == name))
        .map(|(_, kind)| kind)
        .collect();
    Ok(Filter::expand(cjk_bigram::CjkBigram {
        kinds,
        unigrams: section.flag("output_unigrams", false)?,
    }))
}

fn word_delimiter(section: &Section<'_>, graph: bool) -> Result<Filter> {
    let table = section
        .parse_words("type_table", subwords::Types::read_table)?
        .unwrap_or_default();
    let types = subwords::Types {
        table,
        split_on_case_change: section.flag("split_on_case_change", true)?,
        split_on_numerics: section.flag("split_on_numerics", true)?,
        stem_possessive: section.flag("stem_english_possessive", true)?,
    };
    Ok(Filter::expand(word_delimiter::WordDelimiter {
        types,
        protected: WordSet::new(section.words("protected_words")?.unwrap_or_default(), false),
        word_parts: section.flag("generate_word_parts", true)?,
        number_parts: section.flag("generate_number_parts", true)?,
        join_words: section.flag("catenate_words", false)?,
        join_numbers: section.flag("catenate_numbers", false)?,
        join_all: section.flag("catenate_all", false)?,
        preserve_original: section.flag("preserve_original", false)?,
        adjust_offsets: section.flag("adjust_offsets", true)?,
        ignore_keywords: section.flag("ignore_keywords", false)?,
        graph,
    }))
}

fn pattern_replace(section: &Section<'_>) -> Result<Filter> {
    let Some(pattern) = section.text("pattern") else {
        return Err(missing(format!(
            "pattern is missing for [{}] token filter of type 'pattern_replace'",
            section.name()
        )));
    };
    let regex = JavaRegex::new(pattern, section.text("flags").unwrap_or_default())?;
    let replacement = section.text("replacement").unwrap_or_default().to_owned();
    Ok(Filter::word(patterns::PatternReplace {
        regex,
        replacement,
        all: section.flag("all", true)?,
    }))
}

fn pattern_capture(section: &Section<'_>) -> Result<Filter> {
    let Some(patterns) = section.list("patterns") else {
        return Err(missing(format!(
            "required setting 'patterns' is missing for token filter [{}]",
            section.name()
        )));
    };
    let patterns = patterns
        .iter()
        .map(|pattern| JavaRegex::new(pattern, ""))
        .collect::<Result<_>>()?;
    Ok(Filter::expand(patterns::PatternCapture {
        patterns,
        preserve_original: section.flag("preserve_original", true)?,
    }))
}

/// The `cjk_bigram` filter for all scripts, as the `cjk` analyzer uses it.
pub(crate) fn cjk_bigrams() -> Filter {
    let kinds = vec![
        TokenKind::IDEOGRAPHIC,
        TokenKind::HIRAGANA,
        TokenKind::KATAKANA,
        TokenKind::HANGUL,
    ];
    Filter::expand(cjk_bigram::CjkBigram {
        kinds,
        unigrams: false,
    })
}
