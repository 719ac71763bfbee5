//! The `_analyze` API: tokenizes texts with a named analyzer or one built for the request.

use super::analyzer::Analyzer;
use super::chain::{Chain, Filter, utf16_length};
use super::components::{AnalyzerComponents, NamedFilter};
use super::factory::{AnalyzerFactory, Bare, Before, POSITION_INCREMENT_GAP, assemble, keyword};
use super::filters::{self, Part};
use super::registry::AnalyzerRegistry;
use super::section::{Limits, Section};
use super::token::{Token, Word};
use super::{char_filters, tokenizers};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::{Error, Result, Settings, budget};
use tandem_mapping::ANALYSIS_LANGUAGES;

/// A tokenizer, token filter or char filter in a request.
#[derive(Clone, Debug, PartialEq)]
pub enum ComponentRef {
    /// By name.
    Name(String),
    /// An inline definition, including `type`.
    Definition(Map<String, Value>),
}

/// How a field is analyzed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FieldAnalysis {
    /// With the named analyzer, optionally overriding its position increment gap.
    Analyzer(String, Option<usize>),
    /// With the named normalizer.
    Normalizer(String),
    /// As a single unchanged token.
    Keyword,
}

/// An `_analyze` request. The precedence is: `analyzer`, custom components, `normalizer`, `field`,
/// the index's `default` analyzer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AnalyzeRequest {
    /// The texts. Positions and offsets continue from one text to the next.
    pub texts: Vec<String>,
    /// The name of an analyzer.
    pub analyzer: Option<String>,
    /// A tokenizer; without one, char filters and filters make a normalizer.
    pub tokenizer: Option<ComponentRef>,
    /// Token filters.
    pub filters: Vec<ComponentRef>,
    /// Char filters.
    pub char_filters: Vec<ComponentRef>,
    /// The name of a normalizer.
    pub normalizer: Option<String>,
    /// How the requested field is analyzed, if the request names one.
    pub field: Option<FieldAnalysis>,
    /// Whether to return the output of every stage.
    pub explain: bool,
    /// Whether the request targets an index. If not, error messages call the components "global".
    pub of_index: bool,
    /// `index.analyze.max_token_count`.
    pub token_count_max: usize,
}

/// The tokens after one stage of analysis.
#[derive(Clone, Debug, PartialEq)]
pub struct StageTokens {
    /// The name of the stage.
    pub name: String,
    /// The tokens, with offsets in UTF-16 code units.
    pub tokens: Vec<Token>,
    /// Whether this or an earlier stage uses the `keyword` attribute, which protects tokens from
    /// stemming.
    pub shows_keyword: bool,
}

/// The output of `explain`.
#[derive(Clone, Debug, PartialEq)]
pub enum AnalyzeDetail {
    /// A built-in analyzer, shown as one stage.
    Analyzer(StageTokens),
    /// A custom analyzer, shown stage by stage.
    Custom {
        /// The name of each char filter, and the texts after it.
        char_filters: Vec<(String, Vec<String>)>,
        /// After the tokenizer.
        tokenizer: StageTokens,
        /// After each filter.
        filters: Vec<StageTokens>,
    },
}

/// The result of an `_analyze` request.
#[derive(Clone, Debug, PartialEq)]
pub enum AnalyzeOutcome {
    /// The tokens, with offsets in UTF-16 code units.
    Tokens(Vec<Token>),
    /// The output of `explain`.
    Detail(AnalyzeDetail),
}

impl AnalyzerRegistry {
    /// Runs an `_analyze` request.
    ///
    /// # Errors
    /// An unknown or invalid component, or too many tokens.
    pub fn answer(&self, request: &AnalyzeRequest) -> Result<AnalyzeOutcome> {
        budget::Step::new("the analysis").run(|| self.outcome(request))
    }

    /// Returns an analyzer that consists of a built-in tokenizer.
    ///
    /// # Errors
    /// There is no such tokenizer.
    pub fn tokenizer_alone(name: &str) -> Result<Arc<Analyzer>> {
        let request = AnalyzeRequest {
            tokenizer: Some(ComponentRef::Name(name.to_owned())),
            ..AnalyzeRequest::default()
        };
        Ok(Self::built_in().resolve_analyzer(&request)?.1)
    }

    fn outcome(&self, request: &AnalyzeRequest) -> Result<AnalyzeOutcome> {
        budget::grant(
            request.texts.iter().map(String::len).sum(),
            budget::Per::Byte,
        );
        let (name, analyzer, gap) = self.resolve_analyzer(request)?;
        if !request.explain {
            return Ok(AnalyzeOutcome::Tokens(tokens(&analyzer, request, gap)?));
        }
        let Some(parts) = analyzer.parts.clone() else {
            let shows_keyword = ANALYSIS_LANGUAGES.contains(&name.as_str())
                && !matches!(name.as_str(), "cjk" | "thai");
            let stage = StageTokens {
                name,
                tokens: tokens(&analyzer, request, gap)?,
                shows_keyword,
            };
            return Ok(AnalyzeOutcome::Detail(AnalyzeDetail::Analyzer(stage)));
        };
        // With `explain`, an analyzer built for the request has no position increment gap.
        let gap = if name.is_empty() { 0 } else { gap };
        explained(&parts, request, gap).map(AnalyzeOutcome::Detail)
    }

    /// Resolves the request's analyzer. Returns its name, the analyzer and the position increment
    /// gap.
    fn resolve_analyzer(&self, request: &AnalyzeRequest) -> Result<(String, Arc<Analyzer>, usize)> {
        let global = if request.of_index { "" } else { "global " };
        let named = |name: &str| {
            self.load_analyzer(name)?.ok_or_else(|| {
                Error::illegal_argument(format!("failed to find {global}analyzer [{name}]"))
            })
        };
        if let Some(name) = &request.analyzer {
            let analyzer = named(name)?;
            let gap = if request.of_index {
                self.position_increment_gap(name)
            } else {
                analyzer.position_increment_gap
            };
            return Ok((name.clone(), analyzer, gap));
        }
        if let Some(tokenizer) = &request.tokenizer {
            let analyzer = RequestAnalyzerBuilder::new(self, request).analyzer(tokenizer)?;
            return Ok((String::new(), Arc::new(analyzer), POSITION_INCREMENT_GAP));
        }
        if !request.filters.is_empty() || !request.char_filters.is_empty() {
            let analyzer = RequestAnalyzerBuilder::new(self, request).normalizer()?;
            return Ok((String::new(), Arc::new(analyzer), 0));
        }
        let normalizer = |name: &str| {
            let found = self.normalizer(name).cloned();
            found.ok_or_else(|| {
                Error::illegal_argument(format!("failed to find normalizer under [{name}]"))
            })
        };
        if let Some(name) = &request.normalizer {
            return Ok((name.clone(), normalizer(name)?, 0));
        }
        Ok(match &request.field {
            Some(FieldAnalysis::Analyzer(name, gap)) => {
                let analyzer = named(name)?;
                let gap = gap.unwrap_or_else(|| self.position_increment_gap(name));
                (name.clone(), analyzer, gap)
            }
            Some(FieldAnalysis::Normalizer(name)) => (name.clone(), normalizer(name)?, 0),
            Some(FieldAnalysis::Keyword) => ("keyword".to_owned(), named("keyword")?, 0),
            None => {
                let analyzer = named("default")?;
                let gap = if request.of_index {
                    self.position_increment_gap("default")
                } else {
                    analyzer.position_increment_gap
                };
                ("default".to_owned(), analyzer, gap)
            }
        })
    }
}

/// Returns the concatenated tokens of all texts.
fn tokens(analyzer: &Analyzer, request: &AnalyzeRequest, gap: usize) -> Result<Vec<Token>> {
    let mut tokens = Vec::new();
    let mut next_position = 0;
    let mut offset = 0;
    for text in &request.texts {
        budget::spend(1 + analyzer.filters.len());
        let mut chain = Chain::new(analyzer, text, true);
        let mut word = Word::default();
        while chain.next(&mut word) {
            budget::spend(1 + word.text.len() / 64);
            if tokens.len() >= request.token_count_max {
                return Err(Error::IllegalState {
                    reason: format!(
                        "The number of tokens produced by calling _analyze has exceeded the allowed maximum of [{}]. This limit can be \
                         set by changing the [index.analyze.max_token_count] index level setting.",
                        request.token_count_max
                    ),
                });
            }
            next_position += word.increment;
            tokens.push(Token {
                text: std::mem::take(&mut word.text),
                position: next_position.saturating_sub(1),
                position_length: word.length,
                start_offset: offset + word.start,
                end_offset: offset + word.end,
                kind: word.kind,
                keyword: word.keyword,
                frequency: word.frequency,
                morpheme: word.morpheme.take(),
            });
        }
        let (trailing, end) = chain.end();
        next_position += trailing + gap;
        offset += end.max(utf16_length(text).min(end)) + analyzer.offset_gap;
    }
    tokens.iter().try_for_each(Token::check_frequency)?;
    Ok(tokens)
}

fn explained(
    parts: &Arc<AnalyzerComponents>,
    request: &AnalyzeRequest,
    gap: usize,
) -> Result<AnalyzeDetail> {
    let mut texts = request.texts.clone();
    let mut char_filters = Vec::new();
    for (name, filter) in &parts.char_filters {
        texts = texts
            .iter()
            .inspect(|text| budget::spend(1 + text.len() / 16))
            .map(|text| filter.apply(text).text)
            .collect();
        request
            .texts
            .iter()
            .zip(&texts)
            .for_each(|(original, text)| super::passes::check_growth(original.len(), text));
        char_filters.push((name.clone(), texts.clone()));
    }
    let (tokenizer_name, tokenizer, own_filter) = &parts.tokenizer;
    let up_to = |count: usize| -> Result<Vec<Token>> {
        let mut all: Vec<Filter> = own_filter.clone().into_iter().collect();
        all.extend(
            parts
                .filters
                .iter()
                .take(count)
                .map(|filter| filter.filter.clone()),
        );
        let mut analyzer = Analyzer::new(Arc::clone(tokenizer), all);
        analyzer.char_filters = parts
            .char_filters
            .iter()
            .map(|(_, filter)| Arc::clone(filter))
            .collect();
        tokens(&analyzer, request, gap)
    };
    let mut stages = Vec::new();
    let mut shows_keyword = false;
    for (number, filter) in parts.filters.iter().enumerate() {
        shows_keyword |= filters::knows_keywords(&filter.type_name);
        stages.push(StageTokens {
            name: filter.name.clone(),
            tokens: up_to(number + 1)?,
            shows_keyword,
        });
    }
    let tokenizer = StageTokens {
        name: tokenizer_name.clone(),
        tokens: up_to(0)?,
        shows_keyword: false,
    };
    Ok(AnalyzeDetail::Custom {
        char_filters,
        tokenizer,
        filters: stages,
    })
}

/// Builds an analyzer for one request.
struct RequestAnalyzerBuilder<'a> {
    request: &'a AnalyzeRequest,
    settings: &'a Settings,
    bare: Bare,
}

impl<'a> RequestAnalyzerBuilder<'a> {
    fn new(
        registry: &'a AnalyzerRegistry,
        request: &'a AnalyzeRequest,
    ) -> RequestAnalyzerBuilder<'a> {
        // With an index, a bare name means a filter type. Without one, it means a pre-configured
        // filter.
        let bare = if request.of_index {
            Bare::Type
        } else {
            Bare::PreConfigured
        };
        RequestAnalyzerBuilder {
            request,
            settings: registry.settings(),
            bare,
        }
    }

    fn missing(&self, kind: &str, name: &str) -> Error {
        let global = if self.request.of_index { "" } else { "global " };
        Error::illegal_argument(format!("failed to find {global}{kind} under [{name}]"))
    }

    /// Rejects a named component that needs settings if the request has no index.
    fn refuse_unconfigured(&self, needs: bool) -> Result<()> {
        if needs && !self.request.of_index {
            return Err(Error::illegal_argument(
                "Analysis settings required - can't instantiate analysis factory",
            ));
        }
        Ok(())
    }

    /// Returns the type and settings of an inline component definition.
    fn definition(&self, kind: &str, fields: &Map<String, Value>) -> Result<(String, Settings)> {
        let settings = Settings::from_json(&Value::Object(fields.clone()))?;
        match settings.text("type") {
            Some(type_name) => Ok((type_name.to_owned(), settings)),
            None => {
                let shown: Vec<String> = fields
                    .iter()
                    .map(|(key, value)| format!("\"{key}\":{value}"))
                    .collect();
                Err(Error::illegal_argument(format!(
                    "Missing [type] setting for anonymous {kind}: {{{}}}",
                    shown.join(",")
                )))
            }
        }
    }

    fn section<'s>(&self, settings: &'s Settings, type_name: &str) -> Section<'s> {
        Section::new(
            settings,
            String::new(),
            &anonymous(type_name),
            Limits::of(self.settings),
        )
    }

    fn char_filters(&self, parts: &mut AnalyzerComponents) -> Result<()> {
        let factory = AnalyzerFactory::new(self.settings);
        for reference in &self.request.char_filters {
            let (name, filter) = match reference {
                ComponentRef::Name(name) => {
                    let filter = factory.char_filter(name)?;
                    if filter.is_none() {
                        self.refuse_unconfigured(matches!(
                            name.as_str(),
                            "mapping" | "pattern_replace"
                        ))?;
                    }
                    (name.clone(), filter)
                }
                ComponentRef::Definition(fields) => {
                    let (type_name, settings) = self.definition("char_filter", fields)?;
                    let filter =
                        char_filters::build(&type_name, &self.section(&settings, &type_name))?;
                    if filter.is_none() {
                        return Err(Error::illegal_argument(format!(
                            "failed to find global char_filter under [{type_name}]"
                        )));
                    }
                    (anonymous(&type_name), filter)
                }
            };
            let filter = filter.ok_or_else(|| self.missing("char_filter", &name))?;
            parts.char_filters.push((name, filter));
        }
        Ok(())
    }

    fn analyzer(&self, tokenizer: &ComponentRef) -> Result<Analyzer> {
        let factory = AnalyzerFactory::new(self.settings);
        let (name, made) = match tokenizer {
            ComponentRef::Name(name) => (name.clone(), factory.tokenizer(name)?),
            ComponentRef::Definition(fields) => {
                let (type_name, settings) = self.definition("tokenizer", fields)?;
                let made = tokenizers::build(&type_name, &self.section(&settings, &type_name))?;
                if made.is_none() {
                    return Err(Error::illegal_argument(format!(
                        "failed to find global tokenizer under [{type_name}]"
                    )));
                }
                (anonymous(&type_name), made)
            }
        };
        let (tokenizer, own_filter) = made.ok_or_else(|| self.missing("tokenizer", &name))?;
        let mut parts = AnalyzerComponents {
            char_filters: Vec::new(),
            tokenizer: (name, tokenizer, own_filter),
            filters: Vec::new(),
        };
        self.char_filters(&mut parts)?;
        for reference in &self.request.filters {
            let (_, tokenizer, own_filter) = &parts.tokenizer;
            let before = Before {
                char_filters: &parts.char_filters,
                tokenizer,
                own_filter: own_filter.as_ref(),
                filters: &parts.filters,
            };
            let filter = self.filter(&factory, reference, before)?;
            parts.filters.push(filter);
        }
        Ok(assemble(parts))
    }

    fn filter(
        &self,
        factory: &AnalyzerFactory<'_>,
        reference: &ComponentRef,
        before: Before<'_>,
    ) -> Result<NamedFilter> {
        match reference {
            ComponentRef::Name(name) => {
                let filter = factory.filter(name, self.bare, before, 0)?;
                if filter.is_none() {
                    self.refuse_unconfigured(filters::needs_settings(name))?;
                }
                filter.ok_or_else(|| self.missing("filter", name))
            }
            ComponentRef::Definition(fields) => {
                let (type_name, settings) = self.definition("filter", fields)?;
                let name = anonymous(&type_name);
                let part: Option<Part> =
                    filters::build(&type_name, &self.section(&settings, &type_name))?;
                let Some(part) = part else {
                    return Err(Error::illegal_argument(format!(
                        "failed to find global filter under [{type_name}]"
                    )));
                };
                let filter = factory.finish(&name, part, before, 0)?;
                Ok(NamedFilter {
                    name,
                    type_name,
                    filter,
                })
            }
        }
    }

    fn normalizer(&self) -> Result<Analyzer> {
        let factory = AnalyzerFactory::new(self.settings);
        let mut parts = AnalyzerComponents {
            char_filters: Vec::new(),
            tokenizer: keyword(),
            filters: Vec::new(),
        };
        self.char_filters(&mut parts)?;
        for reference in &self.request.filters {
            let (_, tokenizer, _) = &parts.tokenizer;
            let filter = self.filter(
                &factory,
                reference,
                Before {
                    char_filters: &[],
                    tokenizer,
                    own_filter: None,
                    filters: &[],
                },
            )?;
            if !filters::is_for_normalizers(&filter.type_name) {
                return Err(Error::illegal_argument(format!(
                    "Custom normalizer may not use filter [{}]",
                    filter.name
                )));
            }
            parts.filters.push(filter);
        }
        Ok(assemble(parts))
    }
}

fn anonymous(type_name: &str) -> String {
    format!("__anonymous__{type_name}")
}
