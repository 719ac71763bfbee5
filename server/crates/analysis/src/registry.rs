//! The analyzers and normalizers of one index, by name, read from its settings.

use super::analyzer::{Analyzer, IndexTokenizer};
use super::chain::Filter;
use super::factory::{AnalyzerFactory, Bare, POSITION_INCREMENT_GAP, lowercase_normalizer};
use super::filters;
use super::filters::folding::AsciiFolding;
use super::filters::letters::{self, Lowercase};
use super::filters::search_as_you_type::SearchAsYouTypeShingles;
use super::section::{Limits, Section};
use super::similarity::Similarities;
use super::token::Token;
use super::tokenizers::longest_match;
use super::tokenizers::pattern::Pattern;
use super::tokenizers::runs::{Keyword, Runs, Sort};
use super::tokenizers::standard::{Standard, TOKEN_LENGTH_MAX};
use super::updateable::{Updateable, index_analyzer_name};
use super::version_key::{VERSION_KEY_TOKENIZER, VersionKeyTokenizer};
use super::{languages, plugins};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use tandem_common::settings::catalogue::{INDEX_ANALYSIS, MAX_NGRAM_DIFF, MAX_SHINGLE_DIFF};
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Error, Result, Settings, budget};
use tandem_mapping::field_types::split_typed_analyzer;
use tandem_mapping::{ANALYSIS_LANGUAGES, ANALYZERS_ADDED, ANALYZERS_BUILT_IN, Mapping};
use tandem_script::java_regex::JavaRegex;
use tantivy::tokenizer::{TextAnalyzer, TokenizerManager};

/// The analyzers, normalizers and similarities of an index.
#[derive(Clone, Debug)]
pub struct AnalyzerRegistry {
    pub(crate) analyzers: BTreeMap<String, Arc<Analyzer>>,
    /// The analyzers that can be replaced. They are not among the others.
    pub(crate) updateable: BTreeMap<String, Arc<Updateable>>,
    normalizers: BTreeMap<String, Arc<Analyzer>>,
    similarities: Arc<Similarities>,
    /// The names of the analyzers that read term frequencies.
    pub(crate) with_frequencies: BTreeSet<String>,
    /// The source settings: `index.analysis.*`, the n-gram and shingle limits, and the rule for
    /// tokens.
    settings: Arc<Settings>,
}

/// The built-in analyzers and normalizers, shared by all indices.
static BUILT_IN: LazyLock<AnalyzerRegistry> = LazyLock::new(|| budget::unstoppable(built_ins));

fn built_ins() -> AnalyzerRegistry {
    let settings = Settings::new();
    let section = Section::new(&settings, String::new(), "", Limits::of(&settings));
    let mut analyzers = BTreeMap::new();
    for name in ANALYZERS_BUILT_IN
        .iter()
        .chain(&ANALYZERS_ADDED)
        .chain(&ANALYSIS_LANGUAGES)
    {
        if let Some(analyzer) = built_in(name, &section).ok().flatten() {
            analyzers.insert((*name).to_owned(), Arc::new(analyzer));
        }
    }
    let standard = Standard {
        token_length_max: TOKEN_LENGTH_MAX,
    };
    let standard = Analyzer::new(Arc::new(standard), vec![Filter::word(Lowercase::Plain)]);
    analyzers.insert("default".to_owned(), Arc::new(standard));
    let normalizers = BTreeMap::from([("lowercase".to_owned(), Arc::new(lowercase_normalizer()))]);
    AnalyzerRegistry {
        analyzers,
        updateable: BTreeMap::new(),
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
pub(crate) fn built_in(type_name: &str, section: &Section<'_>) -> Result<Option<Analyzer>> {
    let stop = |default: &str| -> Result<Filter> {
        Ok(filters::analyzer_stop(
            section,
            filters::stop_words(section, default)?,
        ))
    };
    let lowercase = || Filter::word(Lowercase::Plain);
    let letters = || {
        Arc::new(Runs {
            sort: Sort::Letters,
            length_max: TOKEN_LENGTH_MAX,
        })
    };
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
        "whitespace" => Analyzer::new(
            Arc::new(Runs {
                sort: Sort::NoBlanks,
                length_max: TOKEN_LENGTH_MAX,
            }),
            Vec::new(),
        ),
        "keyword" => Analyzer::new(Arc::new(Keyword), Vec::new()),
        "stop" => Analyzer::new(letters(), vec![lowercase(), stop("english")?]),
        "pattern" => {
            let regex = JavaRegex::new(
                section.text("pattern").unwrap_or("\\W+"),
                section.text("flags").unwrap_or_default(),
            )?;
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
            let tokenizer = Arc::new(longest_match::Classic {
                token_length_max: TOKEN_LENGTH_MAX,
            });
            Analyzer::new(
                tokenizer,
                vec![
                    Filter::word(letters::Classic),
                    lowercase(),
                    stop("english")?,
                ],
            )
        }
        "snowball" => Analyzer::new(standard()?, languages::snowball_filters(section)?),
        other => match languages::analyzer(other, section)? {
            Some(analyzer) => analyzer,
            None => return plugins::analyzer(other, section),
        },
    }))
}

impl AnalyzerRegistry {
    /// Returns the registry of an index without analysis settings.
    pub fn built_in() -> &'static Self {
        &BUILT_IN
    }

    /// Builds the analyzers of an index with this rule for tokens.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_rule(settings: &Settings, rule: TokenRule) -> Result<Self> {
        let mut settings = settings.clone();
        rule.mark(&mut settings);
        Self::new(&settings)
    }

    /// Returns the rule for tokens, if the analyzers were built for one.
    pub fn token_rule(&self) -> Option<TokenRule> {
        TokenRule::of(&self.settings)
    }

    /// Reads `index.analysis.*` and `index.similarity.*`. Whatever indexes or searches needs
    /// [`Self::with_rule`] instead.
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
                return Err(Error::illegal_argument(format!(
                    "analyzer name must not start with '_'. got \"{name}\""
                )));
            }
            if name == "default_index" {
                return Err(Error::illegal_argument(
                    "setting [index.analysis.analyzer.default_index] is not supported anymore, use [index.analysis.analyzer.default] instead",
                ));
            }
            let analyzer = factory.analyzer(&name)?;
            if analyzer
                .parts
                .iter()
                .flat_map(|parts| &parts.filters)
                .any(|filter| filter.type_name == "delimited_term_freq")
            {
                registry.with_frequencies.insert(name.clone());
            }
            let filters = factory.updateable.take();
            if filters.is_empty() {
                registry.analyzers.insert(name, Arc::new(analyzer));
            } else {
                registry.analyzers.remove(&name);
                registry.updateable.insert(
                    name,
                    Arc::new(Updateable {
                        current: Arc::new(analyzer).into(),
                        filters,
                    }),
                );
            }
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
        if let Some(rule) = TokenRule::of(settings) {
            rule.mark(&mut kept);
        }
        registry.settings = Arc::new(kept);
        registry.similarities = Arc::new(Similarities::new(settings)?);
        Ok(registry)
    }

    /// Returns the tantivy tokenizer name of an analyzer.
    pub fn tokenizer_name(analyzer: &str) -> String {
        ["analyzer/", analyzer].concat()
    }

    /// Returns the tantivy tokenizer name of a normalizer.
    pub fn normalizer_tokenizer_name(normalizer: &str) -> String {
        format!("normalizer/{normalizer}")
    }

    /// Registers all analyzers and normalizers with tantivy. The tokenizer manager of an index's
    /// doc values needs the same names.
    pub fn register(&self, tokenizers: &TokenizerManager) {
        tokenizers.register(VERSION_KEY_TOKENIZER, VersionKeyTokenizer::default());
        for name in self.analyzers.keys().chain(self.updateable.keys()) {
            self.register_analyzer(name, tokenizers);
        }
        for (name, normalizer) in &self.normalizers {
            tokenizers.register(
                &Self::normalizer_tokenizer_name(name),
                fixed(Arc::clone(normalizer)),
            );
        }
    }

    fn register_analyzer(&self, name: &str, tokenizers: &TokenizerManager) {
        if let Some(analyzer) = self.text_analyzer(name) {
            tokenizers.register(&Self::tokenizer_name(name), analyzer);
        }
    }

    /// Registers what is built only if a mapping asks for it: the analyzers of plugins and of
    /// `search_as_you_type` sub-fields, and collations.
    ///
    /// # Errors
    /// A dictionary is missing, or a collation is invalid.
    pub fn register_for_mapping(
        &self,
        mapping: &Mapping,
        tokenizers: &TokenizerManager,
    ) -> Result<()> {
        for leaf in mapping.leaves() {
            let options = leaf.options();
            if let Some(name) = &options.normalizer
                && let Some(collation) = plugins::field_normalizer(name)?
            {
                tokenizers.register(
                    &Self::normalizer_tokenizer_name(name),
                    fixed(Arc::new(collation)),
                );
            }
            let Some(base) = index_analyzer_name(leaf) else {
                continue;
            };
            let is_of_plugin =
                !self.analyzers.contains_key(base) && self.load_analyzer(base)?.is_some();
            if leaf.field_type.is_implied() {
                [options.analyzer.as_str(), self.search_analyzer(leaf)]
                    .into_iter()
                    .for_each(|name| self.register_analyzer(name, tokenizers));
            } else if is_of_plugin {
                self.register_analyzer(base, tokenizers);
            }
        }
        Ok(())
    }

    /// Checks that this node can index with a mapping.
    ///
    /// # Errors
    /// As [`Self::register_for_mapping`].
    pub fn check_mapping(&self, mapping: &Mapping) -> Result<()> {
        self.register_for_mapping(mapping, &TokenizerManager::new())
    }

    /// Returns the named analyzer in tantivy's form. It follows the changes of an updateable one.
    pub fn text_analyzer(&self, name: &str) -> Option<TextAnalyzer> {
        let typed = split_typed_analyzer(name);
        let base = typed.map_or(name, |(base, ..)| base);
        let shingles = typed.map(|(_, size, beginnings)| (size, beginnings));
        let complete = move |base: Arc<Analyzer>| match shingles {
            Some((size, beginnings)) => Arc::new(with_shingles(
                &base,
                SearchAsYouTypeShingles { size, beginnings },
            )),
            None => base,
        };
        let mut tokenizer = IndexTokenizer {
            analyzer: complete(self.analyzer(base)?),
            latest: None,
        };
        if let Some(slot) = self.updateable.get(base).cloned() {
            tokenizer.latest = Some(Arc::new(move || complete(slot.current.load_full())));
        }
        Some(TextAnalyzer::builder(tokenizer).build())
    }

    /// Builds the analyzer of a `search_as_you_type` sub-field: the base analyzer plus a filter for
    /// shingles and prefixes.
    pub fn typed(&self, name: &str) -> Option<Analyzer> {
        let (base, size, beginnings) = split_typed_analyzer(name)?;
        Some(with_shingles(
            &*self.analyzer(base)?,
            SearchAsYouTypeShingles { size, beginnings },
        ))
    }

    /// The analyzer with this name.
    pub fn analyzer(&self, name: &str) -> Option<Arc<Analyzer>> {
        self.load_analyzer(name).ok().flatten()
    }

    /// As [`Self::analyzer`], but says which dictionary is missing.
    pub fn load_analyzer(&self, name: &str) -> Result<Option<Arc<Analyzer>>> {
        let own = self
            .analyzers
            .get(name)
            .cloned()
            .or_else(|| Some(self.updateable.get(name)?.current.load_full()));
        if own.is_some() {
            Ok(own)
        } else {
            plugins::named_analyzer(name, self.token_rule())
        }
    }

    /// Whether these index settings define the same analysis components and limits.
    pub fn is_built_from(&self, settings: &Settings) -> bool {
        let is_kept = |key: &str| {
            key.starts_with(INDEX_ANALYSIS.prefix())
                || [MAX_NGRAM_DIFF.key, MAX_SHINGLE_DIFF.key].contains(&key)
        };
        settings
            .iter()
            .filter(|(key, _)| is_kept(key))
            .eq(self.settings.iter().filter(|(key, _)| is_kept(key)))
    }

    /// The normalizer with this name.
    pub(crate) fn normalizer(&self, name: &str) -> Option<&Arc<Analyzer>> {
        self.normalizers.get(name)
    }

    /// Returns the similarities of the index.
    pub fn similarities(&self) -> &Arc<Similarities> {
        &self.similarities
    }

    /// Returns the settings that define the analysis components.
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the tokens of `text` under the named analyzer, with byte offsets.
    ///
    /// # Errors
    /// `failed to find analyzer [x]`
    pub fn analyze(&self, name: &str, text: &str) -> Result<Vec<Token>> {
        match self.load_analyzer(name)? {
            Some(analyzer) => Ok(analyzer.tokens(text)),
            None => Err(Error::illegal_argument(format!(
                "failed to find analyzer [{name}]"
            ))),
        }
    }

    /// Applies the named normalizer to a keyword.
    pub fn normalize(&self, name: &str, text: &str) -> String {
        let tokens = self
            .normalizers
            .get(name)
            .map(|normalizer| normalizer.tokens(text))
            .unwrap_or_default();
        tokens
            .into_iter()
            .next()
            .map_or_else(|| text.to_owned(), |token| token.text)
    }

    /// Returns the analyzer's position increment gap, which a field mapping may override.
    pub fn position_increment_gap(&self, name: &str) -> usize {
        // Only custom analyzers have their own gap.
        let custom = self
            .analyzer(name)
            .filter(|analyzer| analyzer.parts.is_some());
        custom.map_or(POSITION_INCREMENT_GAP, |analyzer| {
            analyzer.position_increment_gap
        })
    }
}

fn fixed(analyzer: Arc<Analyzer>) -> TextAnalyzer {
    TextAnalyzer::builder(IndexTokenizer {
        analyzer,
        latest: None,
    })
    .build()
}

fn with_shingles(base: &Analyzer, shingles: SearchAsYouTypeShingles) -> Analyzer {
    let mut analyzer = base.clone();
    let filter = Filter::expand(shingles);
    analyzer.filters.push(filter.clone());
    analyzer.cached_filters.push(filter);
    analyzer
}

#[cfg(test)]
#[path = "registry_tests.rs"]
mod tests;
