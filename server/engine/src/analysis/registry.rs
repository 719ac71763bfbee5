//! The analyzers and normalizers of one index, by name, read from its settings.

use super::analyzer::{Analyzer, IndexTokenizer};
use super::chain::Filter;
use super::factory::{AnalyzerFactory, Bare, POSITION_INCREMENT_GAP, lowercase_normalizer};
use super::filters::letters::{self, Lowercase};
use super::filters::search_as_you_type::SearchAsYouTypeShingles;
use super::filters::{self, folding::AsciiFolding};
use super::languages;
use super::section::{Limits, Section};
use super::similarity::Similarities;
use super::token::Token;
use super::tokenizers::longest_match;
use super::tokenizers::pattern::Pattern;
use super::tokenizers::runs::{Keyword, Runs, Sort};
use super::tokenizers::standard::{Standard, TOKEN_LENGTH_MAX};
use crate::script::java_regex::JavaRegex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use tandem_common::mapping::field_types::split_typed_analyzer;
use tandem_common::mapping::{ANALYSIS_LANGUAGES, ANALYZERS_ADDED, ANALYZERS_BUILT_IN, Mapping};
use tandem_common::settings::catalogue::{INDEX_ANALYSIS, MAX_NGRAM_DIFF, MAX_SHINGLE_DIFF};
use tandem_common::{Error, Result, Settings, budget};
use tantivy::tokenizer::{TextAnalyzer, TokenizerManager};

/// The analyzers, normalizers and similarities of an index.
#[derive(Clone, Debug)]
pub struct AnalyzerRegistry {
    analyzers: BTreeMap<String, Arc<Analyzer>>,
    normalizers: BTreeMap<String, Arc<Analyzer>>,
    similarities: Arc<Similarities>,
    /// The names of the analyzers that read term frequencies.
    pub(super) with_frequencies: BTreeSet<String>,
    /// The source settings: `index.analysis.*` and the n-gram and shingle limits.
    settings: Arc<Settings>,
}

/// The built-in analyzers and normalizers, shared by all indices.
static BUILT_IN: LazyLock<AnalyzerRegistry> = LazyLock::new(|| budget::unstoppable(built_ins));

fn built_ins() -> AnalyzerRegistry {
    let settings = Settings::new();
    let section = Section::new(&settings, String::new(), "", Limits::of(&settings));
    let mut analyzers = BTreeMap::new();
    for name in ANALYZERS_BUILT_IN.iter().chain(&ANALYZERS_ADDED).chain(&ANALYSIS_LANGUAGES) {
        if let Some(analyzer) = built_in(name, &section).ok().flatten() {
            analyzers.insert((*name).to_owned(), Arc::new(analyzer));
        }
    }
    let standard = Standard { token_length_max: TOKEN_LENGTH_MAX };
    let standard = Analyzer::new(Arc::new(standard), vec![Filter::word(Lowercase::Plain)]);
    analyzers.insert("default".to_owned(), Arc::new(standard));
    let normalizers = BTreeMap::from([("lowercase".to_owned(), Arc::new(lowercase_normalizer()))]);
    AnalyzerRegistry {
        analyzers,
        normalizers,
        similarities: Arc::default(),
        with_frequencies: BTreeSet::new(),
        settings: Arc::new(settings),
    }
}

impl Default for AnalyzerRegistry {
    /// Returns a registry with only the built-ins.
    fn default() -> Self {
        BUILT_IN.clone()
    }
}

/// Builds an analyzer of a built-in type; `None` if the type is unknown.
///
/// # Errors
/// Bad settings.
pub(super) fn built_in(type_name: &str, section: &Section<'_>) -> Result<Option<Analyzer>> {
    let stop = |default: &str| -> Result<Filter> { Ok(filters::analyzer_stop(section, filters::stop_words(section, default)?)) };
    let lowercase = || Filter::word(Lowercase::Plain);
    let letters = || Arc::new(Runs { sort: Sort::Letters, length_max: TOKEN_LENGTH_MAX });
    let standard = || -> Result<Arc<Standard>> {
        let token_length_max = section.count("max_token_length", TOKEN_LENGTH_MAX)?.max(1);
        Ok(Arc::new(Standard { token_length_max }))
    };
    Ok(Some(match type_name {
        "standard" => {
            let mut filters = vec![lowercase()];
            if section.has("stopwords") || section.has("stopwords_path") {
                filters.push(stop("english")?);
            }
            Analyzer::new(standard()?, filters)
        }
        "simple" => Analyzer::new(letters(), vec![lowercase()]),
        "whitespace" => Analyzer::new(Arc::new(Runs { sort: Sort::NoBlanks, length_max: TOKEN_LENGTH_MAX }), Vec::new()),
        "keyword" => Analyzer::new(Arc::new(Keyword), Vec::new()),
        "stop" => Analyzer::new(letters(), vec![lowercase(), stop("english")?]),
        "pattern" => {
            let regex = JavaRegex::new(section.text("pattern").unwrap_or("\\W+"), section.text("flags").unwrap_or_default())?;
            let mut filters = Vec::new();
            if section.flag("lowercase", true)? {
                filters.push(lowercase());
            }
            if section.has("stopwords") || section.has("stopwords_path") {
                filters.push(stop("english")?);
            }
            Analyzer::new(Arc::new(Pattern { regex, group: None }), filters)
        }
        "fingerprint" => {
            let mut filters = vec![lowercase(), Filter::word(AsciiFolding)];
            if section.has("stopwords") || section.has("stopwords_path") {
                filters.push(stop("english")?);
            }
            filters.push(filters::fingerprint(section)?);
            Analyzer::new(standard()?, filters)
        }
        "chinese" => Analyzer::new(standard()?, vec![lowercase(), stop("english")?]),
        "classic" => {
            let tokenizer = Arc::new(longest_match::Classic { token_length_max: TOKEN_LENGTH_MAX });
            Analyzer::new(tokenizer, vec![Filter::word(letters::Classic), lowercase(), stop("english")?])
        }
        "snowball" => Analyzer::new(standard()?, languages::snowball_filters(section)?),
        language => return languages::analyzer(language, section),
    }))
}

impl AnalyzerRegistry {
    /// Returns the registry of an index without analysis settings.
    pub(crate) fn built_in() -> &'static Self {
        &BUILT_IN
    }

    /// Reads `index.analysis.*` and `index.similarity.*`.
    ///
    /// # Errors
    /// An unknown or invalid analyzer or similarity.
    pub fn new(settings: &Settings) -> Result<Self> {
        let mut registry = AnalyzerRegistry::default();
        let factory = AnalyzerFactory::new(settings);
        // Validate every component, even if no analyzer uses it.
        for name in factory.names("char_filter") {
            factory.char_filter(&name)?;
        }
        for name in factory.names("tokenizer") {
            factory.tokenizer(&name)?;
        }
        for name in factory.names("filter") {
            factory.part(&name, Bare::PreConfigured)?;
        }
        for name in factory.names("analyzer") {
            if name.starts_with('_') {
                return Err(Error::illegal_argument(format!("analyzer name must not start with '_'. got \"{name}\"")));
            }
            if name == "default_index" {
                return Err(Error::illegal_argument(
                    "setting [index.analysis.analyzer.default_index] is not supported anymore, use [index.analysis.analyzer.default] instead",
                ));
            }
            let analyzer = factory.analyzer(&name)?;
            if analyzer.parts.iter().flat_map(|parts| &parts.filters).any(|filter| filter.type_name == "delimited_term_freq") {
                registry.with_frequencies.insert(name.clone());
            }
            registry.analyzers.insert(name, Arc::new(analyzer));
        }
        for name in factory.names("normalizer") {
            let normalizer = factory.normalizer(&name)?;
            registry.normalizers.insert(name, Arc::new(normalizer));
        }
        let mut kept = settings.under(INDEX_ANALYSIS.prefix());
        for key in [MAX_NGRAM_DIFF.key, MAX_SHINGLE_DIFF.key] {
            if let Some(value) = settings.get(key) {
                kept.insert(key, value.clone());
            }
        }
        registry.settings = Arc::new(kept);
        registry.similarities = Arc::new(Similarities::new(settings)?);
        Ok(registry)
    }

    /// Returns the tantivy tokenizer name of an analyzer.
    pub fn tokenizer_name(analyzer: &str) -> String {
        format!("analyzer/{analyzer}")
    }

    /// Returns the tantivy tokenizer name of a normalizer.
    pub fn normalizer_tokenizer_name(normalizer: &str) -> String {
        format!("normalizer/{normalizer}")
    }

    /// Registers all analyzers and normalizers with tantivy. Doc values have a separate tokenizer manager that needs the same names, so
    /// call this for both `index.tokenizers()` and `index.fast_field_tokenizer()`.
    pub fn register(&self, tokenizers: &TokenizerManager) {
        let wrap = |analyzer: &Arc<Analyzer>| TextAnalyzer::builder(IndexTokenizer(Arc::clone(analyzer))).build();
        for (name, analyzer) in &self.analyzers {
            tokenizers.register(&Self::tokenizer_name(name), wrap(analyzer));
        }
        for (name, normalizer) in &self.normalizers {
            tokenizers.register(&Self::normalizer_tokenizer_name(name), wrap(normalizer));
        }
    }

    /// Registers the analyzers of the mapping's `search_as_you_type` sub-fields.
    pub fn register_search_as_you_type(&self, mapping: &Mapping, tokenizers: &TokenizerManager) {
        for leaf in mapping.leaves().iter().filter(|leaf| leaf.field_type.is_implied()) {
            for name in [leaf.options().analyzer.as_str(), self.search_analyzer(leaf)] {
                if let Some(analyzer) = self.typed(name) {
                    tokenizers.register(&Self::tokenizer_name(name), TextAnalyzer::builder(IndexTokenizer(Arc::new(analyzer))).build());
                }
            }
        }
    }

    /// Builds the analyzer of a `search_as_you_type` sub-field: the base analyzer plus a filter for shingles and prefixes.
    pub fn typed(&self, name: &str) -> Option<Analyzer> {
        let (base, size, keeps_beginnings) = split_typed_analyzer(name)?;
        let mut analyzer = Analyzer::clone(self.analyzers.get(base)?);
        analyzer.filters.push(Filter::expand(SearchAsYouTypeShingles { size, beginnings: keeps_beginnings }));
        Some(analyzer)
    }

    /// The analyzer with this name.
    pub fn analyzer(&self, name: &str) -> Option<&Arc<Analyzer>> {
        self.analyzers.get(name)
    }

    /// The normalizer with this name.
    pub(super) fn normalizer(&self, name: &str) -> Option<&Arc<Analyzer>> {
        self.normalizers.get(name)
    }

    /// Returns the similarities of the index.
    pub fn similarities(&self) -> &Arc<Similarities> {
        &self.similarities
    }

    /// Returns the settings that define the analysis components.
    pub(super) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the tokens of `text` under the named analyzer, with byte offsets.
    ///
    /// # Errors
    /// `failed to find analyzer [x]`
    pub fn analyze(&self, name: &str, text: &str) -> Result<Vec<Token>> {
        match self.analyzers.get(name) {
            Some(analyzer) => Ok(analyzer.tokens(text)),
            None => Err(Error::illegal_argument(format!("failed to find analyzer [{name}]"))),
        }
    }

    /// Applies the named normalizer to a keyword.
    pub fn normalize(&self, name: &str, text: &str) -> String {
        let tokens = self.normalizers.get(name).map(|normalizer| normalizer.tokens(text)).unwrap_or_default();
        tokens.into_iter().next().map_or_else(|| text.to_owned(), |token| token.text)
    }

    /// Returns the analyzer's position increment gap, which a field mapping may override.
    pub fn position_increment_gap(&self, name: &str) -> usize {
        // Only custom analyzers have their own gap.
        let custom = self.analyzers.get(name).filter(|analyzer| analyzer.parts.is_some());
        custom.map_or(POSITION_INCREMENT_GAP, |analyzer| analyzer.position_increment_gap)
    }
}

#[cfg(test)]
#[path = "registry_tests.rs"]
mod tests;
