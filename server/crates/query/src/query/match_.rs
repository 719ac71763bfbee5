//! `match`: a full-text query on one field.

use super::common_terms::Cutoff;
use super::field::{FieldTarget, normalized, not_searchable, term_query, word_query};
use super::fuzzy::{FuzzyOptions, fuzzy_query};
use super::fuzzy_query::FuzzyQuery;
use super::graph_clauses::FieldClauses;
use super::minimum_should_match::MinimumShouldMatch;
use super::text::{Word, scored, words};
use super::to_json::{object, of_field, zero_terms};
use super::token_graph::TokenGraph;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, boosted, everything, flag, nothing,
    parsing_at, single_field, text, text_of, unsupported,
};
use serde_json::Value;
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result, budget};
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::{BooleanQuery, EmptyQuery, Occur};
use tantivy::schema::Field;

#[derive(Clone, Debug)]
pub(super) struct MatchQuery {
    pub(super) field: String,
    pub(super) text: Value,
    pub(super) options: MatchOptions,
}

/// The options shared by `match` and `multi_match`.
#[derive(Clone, Debug, Default)]
pub(super) struct MatchOptions {
    pub(super) all_words: bool,
    pub(super) minimum_should_match: Option<MinimumShouldMatch>,
    pub(super) analyzer: Option<String>,
    pub(super) lenient: bool,
    pub(super) zero_terms_all: bool,
    pub(super) slop: u32,
    /// Whether a phrase closes the gaps that stop words leave.
    pub(super) ignores_position_increments: bool,
    /// Whether a synonym of several words is a conjunction instead of a phrase.
    pub(super) splits_synonym_phrases: bool,
    pub(super) fuzzy: FuzzyOptions,
    pub(super) cutoff_frequency: Option<f32>,
}

/// Parses `operator` or `default_operator`.
pub(super) fn is_and_operator(value: &Node<'_>) -> Result<bool> {
    match text(value)?.to_uppercase().as_str() {
        "AND" => Ok(true),
        "OR" => Ok(false),
        other => Err(Error::illegal_argument(format!(
            "No enum constant org.opensearch.index.query.Operator.{other}"
        ))),
    }
}

impl MatchOptions {
    /// The analyzer must exist even if no field uses it.
    pub(super) fn check_analyzer(&self, context: &QueryContext<'_>, query: &str) -> Result<()> {
        if let Some(analyzer) = &self.analyzer {
            words(context, query, analyzer, "")?;
        }
        Ok(())
    }

    /// Returns the query to use when analysis yields no terms.
    pub(super) fn zero_terms_query(&self) -> Built {
        if self.zero_terms_all {
            everything()
        } else {
            nothing()
        }
    }

    /// Joins the queries of the words by `operator` and `minimum_should_match`. Returns `None` if
    /// there are none.
    pub(super) fn combine(&self, mut clauses: Vec<Built>) -> Result<Option<Built>> {
        if clauses.len() < 2 {
            Ok(clauses.pop())
        } else {
            self.join(clauses).map(Some)
        }
    }

    /// As [`MatchOptions::combine`], but even a single clause becomes a boolean query.
    pub(super) fn join(&self, clauses: Vec<Built>) -> Result<Built> {
        // With `AND` there are no optional clauses, so a positive minimum cannot be met.
        let (occur, optional) = if self.all_words {
            (Occur::Must, 0)
        } else {
            (Occur::Should, clauses.len())
        };
        let wanted = self
            .minimum_should_match
            .as_ref()
            .map_or(Ok(0), |minimum| minimum.of(optional))?;
        if wanted > optional || clauses.is_empty() {
            return Ok(nothing());
        }
        let clauses = clauses.into_iter().map(|clause| (occur, clause)).collect();
        Ok(Box::new(BooleanQuery::with_minimum_required_clauses(
            clauses,
            wanted.max(1).min(optional),
        )))
    }

    /// Parses a match option. Returns false if `key` is not one.
    pub(super) fn take(&mut self, key: &str, value: &Node<'_>) -> Result<bool> {
        match key {
            "operator" => self.all_words = is_and_operator(value)?,
            "minimum_should_match" => {
                self.minimum_should_match = Some(MinimumShouldMatch(text(value)?))
            }
            "analyzer" => self.analyzer = Some(text(value)?),
            "lenient" => self.lenient = flag(value)?,
            "zero_terms_query" => {
                self.zero_terms_all = match text(value)?.to_lowercase().as_str() {
                    "all" => true,
                    "none" => false,
                    _ => {
                        return Err(parsing_at(
                            value.location,
                            format!("Unsupported zero_terms_query value [{}]", text(value)?),
                        ));
                    }
                }
            }
            "slop" => {
                self.slop = u32::try_from(super::whole(value)?)
                    .map_err(|_| Error::illegal_argument("No negative slop allowed."))?;
            }
            "cutoff_frequency" => self.cutoff_frequency = Some(super::number(value)? as f32),
            "auto_generate_synonyms_phrase_query" => self.splits_synonym_phrases = !flag(value)?,
            _ => return self.fuzzy.take(key, value),
        }
        Ok(true)
    }
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut options = MatchOptions::default();
    let (field, text) = parse_text_query("match", body, &mut common, &mut options)?;
    common.query(
        "match",
        MatchQuery {
            field,
            text,
            options,
        },
    )
}

/// Parses `{field: text}` or `{field: {"query": text, …}}`.
pub(super) fn parse_text_query(
    query: &str,
    body: &Node<'_>,
    common: &mut Common,
    options: &mut MatchOptions,
) -> Result<(String, Value)> {
    let no_text = |at| parsing_at(at, "No text specified for text query");
    let Some((field, value)) = single_field(query, body, common)? else {
        // OpenSearch words this error differently for `match`.
        let missing = Error::illegal_argument(format!("[{query}] requires fieldName"));
        return Err(if query == "match" {
            no_text(body.close)
        } else {
            missing
        });
    };
    let mut no_text_at = value.close;
    let text = match &value.value {
        NodeValue::Object(_) => {
            let fields = value;
            no_text_at = body.close;
            let mut text = Value::Null;
            for field in fields.fields() {
                let (key, value) = field?;
                match key {
                    "query" if value.is_object() || value.is_array() => {
                        let reason = format!(
                            "[{query}] unknown token [{}] after [query]",
                            value.kind_name()
                        );
                        return Err(parsing_at(value.location, reason));
                    }
                    "query" => text = value.to_value()?,
                    _ if common.take(key, value)? => {}
                    "slop" if query == "match" => return Err(unsupported(query, key, value)),
                    _ if options.take(key, value)? => {}
                    _ => return Err(unsupported(query, key, value)),
                }
            }
            text
        }
        NodeValue::Array(_) => {
            return Err(parsing_at(
                value.location,
                format!("[{query}] query does not support an array of values"),
            ));
        }
        _ => value.to_value()?,
    };
    if text.is_null() && query == "match_bool_prefix" {
        return Err(Error::illegal_argument(
            "[match_bool_prefix] requires query value",
        ));
    }
    if text.is_null() {
        Err(no_text(no_text_at))
    } else {
        Ok((field.to_owned(), text))
    }
}

/// The terms of a query text for one field, or a finished query if the field is not analyzed.
pub(super) enum Analyzed {
    /// Terms with their positions. Only those of a phrase can share one.
    Words(Vec<(usize, Term)>),
    Graph(Field, TokenGraph),
    Done(Built),
    /// The analyzer left no token.
    NoTerms,
}

/// Analyzes a query text for a field: into terms for a text field, as one exact value otherwise.
pub(super) fn analyzed(
    context: &QueryContext<'_>,
    query: &str,
    field: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Analyzed> {
    options.check_analyzer(context, query)?;
    let FieldTarget::Leaf(number, leaf) = FieldTarget::find(context, field) else {
        return Ok(Analyzed::Done(term_query(context, field, text)?));
    };
    let splits = leaf.options().splits_queries && context.shard.schema.leaf_field(number).is_some();
    if let Some(analyzer) = &options.analyzer
        && leaf.field_type == FieldType::Keyword
        && !splits
    {
        return keyword_terms(
            context,
            (query, field),
            &words(context, query, analyzer, &text_of(text))?,
            options,
        );
    }
    if !leaf.field_type.is_text() && !splits {
        return match term_query(context, field, text) {
            Ok(built) => Ok(Analyzed::Done(built)),
            Err(_) if options.lenient => Ok(Analyzed::Done(nothing())),
            Err(error) => Err(error),
        };
    }
    let Some(index_field) = context.shard.schema.leaf_field(number) else {
        return Err(not_searchable(leaf));
    };
    let found = match &options.analyzer {
        None if splits => split_at_blanks(context, leaf, &text_of(text)),
        analyzer => {
            let is_phrase = query.starts_with("match_phrase");
            let text = text_of(text);
            let analysis = &context.shard.analysis;
            let own = if is_phrase {
                analysis.search_quote_analyzer(leaf)
            } else {
                analysis.search_analyzer(leaf)
            };
            let analyzer = analyzer.as_deref().unwrap_or(own);
            let found = words(context, query, analyzer, &text)?;
            if let Some(graph) = TokenGraph::of(context, analyzer, &text, &found)
                .filter(|graph| graph.is_branched || !is_phrase)
            {
                return Ok(Analyzed::Graph(index_field, graph));
            }
            found
        }
    };
    if found.is_empty() {
        return Ok(Analyzed::NoTerms);
    }
    Ok(Analyzed::Words(
        found
            .into_iter()
            .map(|word| {
                (
                    word.position,
                    Term::from_field_text(index_field, &word.text),
                )
            })
            .collect(),
    ))
}

/// Builds the query for the tokens that the `analyzer` of a query has made for a keyword field.
fn keyword_terms(
    context: &QueryContext<'_>,
    (query, field): (&str, &str),
    found: &[Word],
    options: &MatchOptions,
) -> Result<Analyzed> {
    if query.starts_with("match_phrase")
        && found
            .last()
            .is_some_and(|last| last.position > found[0].position)
    {
        let reason =
            format!("field:[{field}] was indexed without position data; cannot run PhraseQuery");
        return if options.lenient {
            Ok(Analyzed::Done(nothing()))
        } else {
            Err(Error::IllegalState { reason })
        };
    }
    let clauses = found
        .iter()
        .map(|word| term_query(context, field, &word.text.as_str().into()))
        .collect::<Result<_>>()?;
    Ok(options
        .combine(clauses)?
        .map_or(Analyzed::NoTerms, Analyzed::Done))
}

/// Splits a query text on whitespace and normalizes the parts, for a keyword field.
fn split_at_blanks(context: &QueryContext<'_>, leaf: &LeafField, text: &str) -> Vec<Word> {
    let parts = text
        .split_whitespace()
        .inspect(|_| budget::tick())
        .enumerate();
    parts
        .map(|(position, part)| Word {
            text: normalized(context, leaf, part),
            position,
            length: 1,
        })
        .collect()
}

impl QueryBuilder for MatchQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        Ok(
            build_match(context, &self.field, &self.text, &self.options)?
                .unwrap_or_else(|| self.options.zero_terms_query()),
        )
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn has_fixed_terms(&self) -> bool {
        self.options.fuzzy.fuzziness.is_none()
    }

    fn to_json(&self, boost: f32) -> Value {
        let options = &self.options;
        let fields = [
            ("query", Some(self.text.clone())),
            (
                "operator",
                Some(if options.all_words { "AND" } else { "OR" }.into()),
            ),
            ("analyzer", options.analyzer.clone().map(Value::from)),
            (
                "fuzziness",
                options
                    .fuzzy
                    .fuzziness
                    .map(|fuzziness| fuzziness.shown().into()),
            ),
            ("prefix_length", Some(options.fuzzy.prefix_length.into())),
            ("max_expansions", Some(options.fuzzy.expansions_max.into())),
            (
                "minimum_should_match",
                options
                    .minimum_should_match
                    .as_ref()
                    .map(|minimum| minimum.0.clone().into()),
            ),
            (
                "fuzzy_transpositions",
                Some(options.fuzzy.transpositions.into()),
            ),
            ("lenient", Some(options.lenient.into())),
            ("zero_terms_query", zero_terms(options)),
            (
                "auto_generate_synonyms_phrase_query",
                Some((!options.splits_synonym_phrases).into()),
            ),
        ];
        of_field(&self.field, object(fields, boost))
    }
}

/// Returns `None` if analysis yields no terms.
pub(super) fn build_match(
    context: &QueryContext<'_>,
    field: &str,
    text: &Value,
    options: &MatchOptions,
) -> Result<Option<Built>> {
    if options.fuzzy.fuzziness.is_some()
        && !leaf_of(context, field)
            .is_some_and(|leaf| leaf.field_type.is_text() || leaf.options().splits_queries)
    {
        let built = FuzzyQuery::new(field, text_of(text), options.fuzzy).build(context);
        return if options.lenient && built.is_err() {
            Ok(Some(nothing()))
        } else {
            built.map(Some)
        };
    }
    let terms = match analyzed(context, "match", field, text, options)? {
        Analyzed::Done(built) => {
            context.count_leaves(context.leaves_of(field))?;
            return Ok(Some(built));
        }
        Analyzed::NoTerms => return Ok(None),
        Analyzed::Graph(index_field, graph) => {
            let Some(leaf) = leaf_of(context, field) else {
                return Ok(Some(nothing()));
            };
            return graph
                .build(
                    context,
                    &FieldClauses {
                        context,
                        leaf,
                        field: index_field,
                        options,
                    },
                    options,
                )
                .map(Some);
        }
        Analyzed::Words(terms) => terms,
    };
    context.count_words(terms.iter().map(|(_, term)| term))?;
    let Some(leaf) = leaf_of(context, field) else {
        return Ok(Some(nothing()));
    };
    let all: Vec<Term> = terms.iter().map(|(_, term)| term.clone()).collect();
    if let Some(frequency) = options.cutoff_frequency
        && options.fuzzy.fuzziness.is_none()
        && leaf.field_type == FieldType::Text
    {
        let frequent = MatchOptions {
            minimum_should_match: None,
            ..options.clone()
        };
        return Cutoff {
            frequency,
            rare: options.clone(),
            frequent,
        }
        .build(context, leaf, &all)
        .map(Some);
    }
    let mut clauses = Vec::with_capacity(terms.len());
    for (_, term) in terms {
        let word = term.value().as_str().unwrap_or_default().to_owned();
        clauses.push(
            match fuzzy_query(context, leaf, &term, &word, &options.fuzzy)? {
                Some(fuzzy) => fuzzy,
                None => word_query(context, leaf, &term),
            },
        );
    }
    let boost = if options.fuzzy.fuzziness.is_some() {
        1.0
    } else {
        leaf.term_boost()
    };
    Ok(options.combine(clauses)?.map(|inner| {
        if inner.is::<EmptyQuery>() {
            inner
        } else {
            boosted(scored(context, leaf, &all, inner), boost)
        }
    }))
}

pub(super) fn leaf_of<'c>(context: &QueryContext<'c>, field: &str) -> Option<&'c LeafField> {
    context
        .shard
        .schema
        .mapping()
        .field(field)
        .map(|(_, leaf)| leaf)
}

pub(super) fn is_text(context: &QueryContext<'_>, field: &str) -> bool {
    leaf_of(context, field).is_some_and(|leaf| leaf.field_type.is_text())
}

/// Whether the `analyzer` of a query applies to a field.
pub(super) fn takes_analyzer(context: &QueryContext<'_>, field: &str) -> bool {
    leaf_of(context, field)
        .is_some_and(|leaf| leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword)
}
