//! Builds analyzers and normalizers from the settings of an index.

use super::analyzer::Analyzer;
use super::chain::{Chain, Filter, Tokenizer};
use super::char_filters::{self, CharFilter};
use super::components::{AnalyzerComponents, NamedFilter};
use super::filters::{self, Condition, Part, SynonymSettings};
use super::registry::{AnalyzerRegistry, built_in};
use super::section::{Limits, Section};
use super::token::Word;
use super::tokenizers::{self, Made};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::analysis::plugin_components;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Error, Result, Settings, budget};

/// The default position gap between the values of a multi-valued field.
pub(crate) const POSITION_INCREMENT_GAP: usize = 100;
/// The maximum depth of filters that reference other filters.
const NESTING_MAX: usize = 8;

/// Builds analysis components by name from index settings.
pub(crate) struct AnalyzerFactory<'s> {
    pub(crate) settings: &'s Settings,
    limits: Limits,
    /// What was built from the settings already, by name. All analyzers share it, because word
    /// lists may be large.
    char_filters: RefCell<BTreeMap<String, Arc<dyn CharFilter>>>,
    tokenizers: RefCell<BTreeMap<String, Made>>,
    filters: RefCell<BTreeMap<String, Filter>>,
    /// The names of the updateable filters that were built since this was last emptied.
    pub(crate) updateable: RefCell<Vec<String>>,
}

/// The components that precede a filter in its analyzer.
#[derive(Clone, Copy)]
pub(crate) struct Before<'a> {
    pub(crate) char_filters: &'a [(String, Arc<dyn CharFilter>)],
    pub(crate) tokenizer: &'a Arc<dyn Tokenizer>,
    pub(crate) own_filter: Option<&'a Filter>,
    pub(crate) filters: &'a [NamedFilter],
}

/// How to resolve a filter name that the index settings do not define.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bare {
    /// As the pre-configured filter of that name.
    PreConfigured,
    /// As a filter type with default settings.
    Type,
}

impl<'s> AnalyzerFactory<'s> {
    pub(crate) fn new(settings: &'s Settings) -> AnalyzerFactory<'s> {
        AnalyzerFactory {
            settings,
            limits: Limits::of(settings),
            char_filters: RefCell::default(),
            tokenizers: RefCell::default(),
            filters: RefCell::default(),
            updateable: RefCell::default(),
        }
    }

    /// The names below `index.analysis.<kind>.`.
    pub(crate) fn names(&self, kind: &str) -> BTreeSet<String> {
        let prefix = format!("index.analysis.{kind}.");
        let names = self.settings.iter().filter_map(|(key, _)| {
            key.strip_prefix(&prefix)?
                .split('.')
                .next()
                .map(str::to_owned)
        });
        names.collect()
    }

    /// Returns the settings of one component.
    pub(crate) fn section(&self, kind: &str, name: &str) -> Section<'s> {
        budget::spend(64);
        Section::new(
            self.settings,
            format!("index.analysis.{kind}.{name}."),
            name,
            self.limits,
        )
    }

    fn is_defined(&self, kind: &str, name: &str) -> bool {
        let prefix = format!("index.analysis.{kind}.{name}.");
        self.settings.keys_under(&prefix).next().is_some()
    }

    /// Builds the named char filter; `None` if the name is unknown.
    pub(crate) fn char_filter(&self, name: &str) -> Result<Option<Arc<dyn CharFilter>>> {
        let section = self.section("char_filter", name);
        if !self.is_defined("char_filter", name) {
            return if matches!(name, "mapping" | "pattern_replace") {
                Ok(None)
            } else {
                char_filters::build(name, &section)
            };
        }
        if let Some(built) = self.char_filters.borrow().get(name) {
            return Ok(Some(Arc::clone(built)));
        }
        let type_name = section.text("type").unwrap_or(name);
        match char_filters::build(type_name, &section)? {
            Some(filter) => Ok(Some(Arc::clone(
                self.char_filters
                    .borrow_mut()
                    .entry(name.to_owned())
                    .or_insert(filter),
            ))),
            None => Err(Error::illegal_argument(format!(
                "Unknown char_filter type [{type_name}] for [{name}]"
            ))),
        }
    }

    /// Builds the named tokenizer; `None` if the name is unknown.
    pub(crate) fn tokenizer(&self, name: &str) -> Result<Option<Made>> {
        let section = self.section("tokenizer", name);
        if !self.is_defined("tokenizer", name) {
            return tokenizers::build(name, &section);
        }
        if let Some(built) = self.tokenizers.borrow().get(name) {
            return Ok(Some(built.clone()));
        }
        let type_name = section.text("type").map_or(name, present_name);
        match tokenizers::build(type_name, &section)? {
            Some(made) => Ok(Some(
                self.tokenizers
                    .borrow_mut()
                    .entry(name.to_owned())
                    .or_insert(made)
                    .clone(),
            )),
            None => Err(Error::illegal_argument(format!(
                "Unknown tokenizer type [{type_name}] for [{name}]"
            ))),
        }
    }

    /// Returns the named filter's type and definition, not yet bound to the preceding chain; `None`
    /// if the name is unknown.
    pub(crate) fn part(&self, name: &str, bare: Bare) -> Result<Option<(String, Part)>> {
        let section = self.section("filter", name);
        if self.is_defined("filter", name) {
            let type_name = section.text("type").map_or(name, present_name);
            if let Some(built) = self.filters.borrow().get(name) {
                return Ok(Some((type_name.to_owned(), Part::Ready(built.clone()))));
            }
            let unknown = || {
                Error::illegal_argument(format!("Unknown filter type [{type_name}] for [{name}]"))
            };
            let part = filters::build(type_name, &section)?.ok_or_else(unknown)?;
            if let Part::Ready(filter) = &part {
                self.filters
                    .borrow_mut()
                    .insert(name.to_owned(), filter.clone());
            }
            return Ok(Some((type_name.to_owned(), part)));
        }
        if bare == Bare::PreConfigured {
            if filters::needs_settings(name) {
                return Ok(None);
            }
            if let Some(filter) = filters::pre_configured(name)? {
                return Ok(Some((name.to_owned(), Part::Ready(filter))));
            }
        }
        Ok(filters::build(name, &section)?.map(|part| (name.to_owned(), part)))
    }

    /// Builds the named filter to run after `before`; `None` if the name is unknown.
    pub(crate) fn filter(
        &self,
        name: &str,
        bare: Bare,
        before: Before<'_>,
        nesting: usize,
    ) -> Result<Option<NamedFilter>> {
        let Some((type_name, part)) = self.part(name, bare)? else {
            return Ok(None);
        };
        let filter = self.finish(name, part, before, nesting)?;
        Ok(Some(NamedFilter {
            name: name.to_owned(),
            type_name,
            filter,
        }))
    }

    /// Builds a filter from its definition and the preceding chain, which synonym rules are
    /// analyzed with.
    pub(crate) fn finish(
        &self,
        name: &str,
        part: Part,
        before: Before<'_>,
        nesting: usize,
    ) -> Result<Filter> {
        match part {
            Part::Ready(filter) => Ok(filter),
            Part::Synonyms(settings) => {
                if settings.is_updateable {
                    self.updateable.borrow_mut().push(name.to_owned());
                }
                // Earlier releases ignored the setting, and their indices must open even if this
                // analyzer cannot read the rules.
                if let Some(reader) = settings
                    .analyzer
                    .as_ref()
                    .and_then(|name| AnalyzerRegistry::built_in().analyzers.get(name))
                    && let Ok(filter) = settings.build(|text| words_of(reader, text))
                {
                    return Ok(filter);
                }
                if let Some(bad) = before
                    .filters
                    .iter()
                    .find(|filter| filters::is_invalid_before_synonyms(&filter.type_name))
                {
                    return Err(Error::illegal_argument(format!(
                        "Token filter [{}] cannot be used to parse synonyms",
                        bad.name
                    )));
                }
                // Settings are validated without a rule, so what one rule can read must open under
                // the other too.
                let is_original = self.limits.token_rule == Some(TokenRule::Original);
                let (own, other) = if is_original {
                    (TokenRule::Original, TokenRule::Revised)
                } else {
                    (TokenRule::Revised, TokenRule::Original)
                };
                let read = |before| {
                    synonyms(&settings, before, own).or_else(|_| synonyms(&settings, before, other))
                };
                match read(before) {
                    Err(_) if self.limits.token_rule == Some(TokenRule::FilteredSynonyms) => {
                        read(Before {
                            char_filters: &[],
                            ..before
                        })
                    }
                    filter => filter,
                }
            }
            Part::Multiplexer {
                chains,
                preserve_original,
            } => {
                if nesting >= NESTING_MAX {
                    return Err(Error::illegal_argument(format!(
                        "Multiplexing filter [{name}] refers to itself"
                    )));
                }
                let mut made = Vec::new();
                if preserve_original {
                    made.push(Vec::new());
                }
                for chain in chains {
                    let undefined = |inner: &str| {
                        format!(
                            "Multiplexing filter [{name}] refers to undefined tokenfilter [{inner}]"
                        )
                    };
                    made.push(self.inner_chain(chain.split(','), before, nesting, undefined)?);
                }
                Ok(filters::multiplexer(made, self.limits.token_rule))
            }
            Part::Condition { script, filters } => {
                if nesting >= NESTING_MAX {
                    return Err(Error::illegal_argument(format!(
                        "ScriptedConditionTokenFilter [{name}] refers to itself"
                    )));
                }
                let undefined = |inner: &str| {
                    format!(
                        "ScriptedConditionTokenFilter [{name}] refers to undefined token filter [{inner}]"
                    )
                };
                let filters = self.inner_chain(
                    filters.iter().flat_map(|names| names.split(',')),
                    before,
                    nesting,
                    undefined,
                )?;
                Ok(Filter::expand(Condition { script, filters }))
            }
        }
    }

    /// Builds the inner filter chain of a `multiplexer` or `condition` filter.
    fn inner_chain<'n>(
        &self,
        names: impl Iterator<Item = &'n str>,
        before: Before<'_>,
        nesting: usize,
        undefined: impl Fn(&str) -> String,
    ) -> Result<Vec<Filter>> {
        let mut named: Vec<NamedFilter> = before.filters.to_vec();
        for name in names.map(str::trim).filter(|name| !name.is_empty()) {
            let found = self.filter(
                name,
                Bare::PreConfigured,
                Before {
                    filters: &named,
                    ..before
                },
                nesting + 1,
            )?;
            named.push(found.ok_or_else(|| Error::illegal_argument(undefined(name)))?);
        }
        Ok(named
            .into_iter()
            .skip(before.filters.len())
            .map(|filter| filter.filter)
            .collect())
    }

    /// Builds the named analyzer.
    ///
    /// # Errors
    /// Invalid analyzer settings.
    pub(crate) fn analyzer(&self, name: &str) -> Result<Analyzer> {
        let section = self.section("analyzer", name);
        match section.text("type") {
            None if !section.has("tokenizer") => Err(Error::illegal_argument(format!(
                "analyzer [{name}] must specify either an analyzer type, or a tokenizer"
            ))),
            None | Some("custom") => self.custom(name, &section),
            Some(type_name) => built_in(type_name, &section)?.ok_or_else(|| {
                Error::illegal_argument(format!("Unknown analyzer type [{type_name}] for [{name}]"))
            }),
        }
    }

    fn custom(&self, name: &str, section: &Section<'_>) -> Result<Analyzer> {
        let Some(tokenizer_name) = section.text("tokenizer") else {
            return Err(Error::illegal_argument(format!(
                "Custom Analyzer [{name}] must be configured with a tokenizer"
            )));
        };
        let missing = |what: &str, part: &str| {
            Error::illegal_argument(format!(
                "Custom Analyzer [{name}] failed to find {what} under name [{part}]"
            ))
        };
        let (tokenizer, own_filter) = self
            .tokenizer(tokenizer_name)?
            .ok_or_else(|| missing("tokenizer", tokenizer_name))?;
        let mut char_filters = Vec::new();
        for part in section.list("char_filter").unwrap_or_default() {
            let filter = self
                .char_filter(&part)?
                .ok_or_else(|| missing("char_filter", &part))?;
            char_filters.push((part, filter));
        }
        // Earlier releases read synonym rules without the char filters, and an index that they
        // could have made must keep its tokens.
        let filters_rules = self.limits.token_rule == Some(TokenRule::FilteredSynonyms);
        let of_rules = if char_filters.is_empty()
            || (!filters_rules && plugin_components(self.settings).is_empty())
        {
            &char_filters[..0]
        } else {
            char_filters.as_slice()
        };
        let mut named = Vec::new();
        for part in section.list("filter").unwrap_or_default() {
            let before = Before {
                char_filters: of_rules,
                tokenizer: &tokenizer,
                own_filter: own_filter.as_ref(),
                filters: &named,
            };
            let filter = self
                .filter(&part, Bare::PreConfigured, before, 0)?
                .ok_or_else(|| missing("filter", &part))?;
            named.push(filter);
        }
        let parts = AnalyzerComponents {
            char_filters,
            tokenizer: (tokenizer_name.to_owned(), tokenizer, own_filter),
            filters: named,
        };
        let mut analyzer = assemble(parts);
        analyzer.position_increment_gap =
            section.count("position_increment_gap", POSITION_INCREMENT_GAP)?;
        analyzer.offset_gap = section
            .text("offset_gap")
            .and_then(|gap| gap.parse::<u16>().ok())
            .map_or(analyzer.offset_gap, usize::from);
        Ok(analyzer)
    }

    /// Builds the named normalizer.
    ///
    /// # Errors
    /// Invalid normalizer settings.
    pub(crate) fn normalizer(&self, name: &str) -> Result<Analyzer> {
        let section = self.section("normalizer", name);
        match section.text("type") {
            None | Some("custom") => {}
            Some("lowercase") => return Ok(lowercase_normalizer()),
            Some(type_name) => {
                return Err(Error::illegal_argument(format!(
                    "Unknown normalizer type [{type_name}] for [{name}]"
                )));
            }
        }
        if section.has("tokenizer") {
            return Err(Error::illegal_argument(format!(
                "Custom normalizer [{name}] cannot configure a tokenizer"
            )));
        }
        let char_filters = section.list("char_filter").unwrap_or_default();
        let names = section.list("filter").unwrap_or_default();
        let shown = format!("Custom normalizer [{name}]");
        let mut parts = AnalyzerComponents {
            char_filters: Vec::new(),
            tokenizer: keyword(),
            filters: Vec::new(),
        };
        for part in char_filters {
            let filter = self.char_filter(&part)?;
            let filter = filter.ok_or_else(|| {
                Error::illegal_argument(format!(
                    "{shown} failed to find char_filter under name [{part}]"
                ))
            })?;
            if self
                .section("char_filter", &part)
                .text("type")
                .unwrap_or(&part)
                == "html_strip"
            {
                return Err(Error::illegal_argument(format!(
                    "{shown} may not use char filter [{part}]"
                )));
            }
            parts.char_filters.push((part, filter));
        }
        for part in names {
            let filter = self.normalizing_filter(&part, Bare::PreConfigured, &shown)?;
            let filter = filter.ok_or_else(|| {
                Error::illegal_argument(format!(
                    "Custom Analyzer [{name}] failed to find filter under name [{part}]"
                ))
            })?;
            parts.filters.push(filter);
        }
        Ok(assemble(parts))
    }

    /// Builds the named filter and checks that normalizers may use it; `None` if the name is
    /// unknown.
    pub(crate) fn normalizing_filter(
        &self,
        name: &str,
        bare: Bare,
        shown: &str,
    ) -> Result<Option<NamedFilter>> {
        let (_, tokenizer, _) = keyword();
        let before = Before {
            char_filters: &[],
            tokenizer: &tokenizer,
            own_filter: None,
            filters: &[],
        };
        let filter = self.filter(name, bare, before, 0)?;
        if filter
            .as_ref()
            .is_some_and(|filter| !filters::is_for_normalizers(&filter.type_name))
        {
            return Err(Error::illegal_argument(format!(
                "{shown} may not use filter [{name}]"
            )));
        }
        Ok(filter)
    }
}

/// OpenSearch 3 refuses these types, but applications such as CirrusSearch still have them in their
/// settings.
fn present_name(type_name: &str) -> &str {
    match type_name {
        "nGram" => "ngram",
        "edgeNGram" => "edge_ngram",
        other => other,
    }
}

/// Builds a synonym filter whose rules are analyzed with what precedes it.
fn synonyms(settings: &SynonymSettings, before: Before<'_>, rule: TokenRule) -> Result<Filter> {
    let mut all: Vec<Filter> = before.own_filter.cloned().into_iter().collect();
    all.extend(before.filters.iter().filter_map(|named| match rule {
        TokenRule::Original => Some(named.filter.clone()),
        TokenRule::Revised | TokenRule::FilteredSynonyms => {
            filters::for_synonym_rules(&named.type_name, &named.filter)
        }
    }));
    let char_filters = before
        .char_filters
        .iter()
        .map(|(_, filter)| Arc::clone(filter))
        .collect();
    let reader = Analyzer {
        char_filters,
        ..Analyzer::new(Arc::clone(before.tokenizer), all)
    };
    settings.build(|text| words_of(&reader, text))
}

fn words_of(analyzer: &Analyzer, text: &str) -> Vec<Word> {
    let mut chain = Chain::new(analyzer, text, false);
    let mut words = Vec::new();
    let mut word = Word::default();
    while chain.next(&mut word) {
        words.push(std::mem::take(&mut word));
    }
    words
}

/// Returns the `keyword` tokenizer as a component.
pub(crate) fn keyword() -> (String, Arc<dyn Tokenizer>, Option<Filter>) {
    (
        "keyword".to_owned(),
        Arc::new(tokenizers::runs::Keyword),
        None,
    )
}

/// Returns the built-in `lowercase` normalizer.
pub(crate) fn lowercase_normalizer() -> Analyzer {
    let lowercase = Filter::word(filters::letters::Lowercase::Plain);
    let named = NamedFilter {
        name: "lowercase".to_owned(),
        type_name: "lowercase".to_owned(),
        filter: lowercase,
    };
    assemble(AnalyzerComponents {
        char_filters: Vec::new(),
        tokenizer: keyword(),
        filters: vec![named],
    })
}

/// Builds an analyzer from its components.
pub(crate) fn assemble(parts: AnalyzerComponents) -> Analyzer {
    let (_, tokenizer, own_filter) = &parts.tokenizer;
    let mut all: Vec<Filter> = own_filter.clone().into_iter().collect();
    all.extend(parts.filters.iter().map(|filter| filter.filter.clone()));
    let mut analyzer = Analyzer::new(Arc::clone(tokenizer), all);
    analyzer.char_filters = parts
        .char_filters
        .iter()
        .map(|(_, filter)| Arc::clone(filter))
        .collect();
    analyzer.parts = Some(Arc::new(parts));
    analyzer
}
