//! Builds an `intervals` query from its rules.

use super::interval_rules::{Filter, Rule, RuleKind};
use super::interval_sources::{all_of, any_of, check_size, related};
use super::query::PositionalQuery;
use super::relation::Relation;
use super::source::{FilterScript, Operator, Source};
use super::span_multi::all_prefix_terms;
use super::spans::{has_positions, searchable};
use crate::query::fuzzy::near_terms;
use crate::query::match_::leaf_of;
use crate::query::pattern::{PatternKind, PatternQuery, is_cheap_prefix};
use crate::query::regexp::check_regexp_length;
use crate::query::text::{normalized_pattern, words};
use crate::query::{Built, QueryBuilder, QueryContext, nothing};
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tandem_script::contexts::INTERVAL;
use tantivy::Term;
use tantivy::schema::Field;

/// The default of `max_expansions`.
const EXPANSIONS_DEFAULT: usize = 128;

#[derive(Debug)]
pub(super) struct IntervalsQuery {
    pub(super) field: String,
    pub(super) rule: Rule,
}

impl QueryBuilder for IntervalsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let Some((leaf, field)) = searchable(context, &self.field)? else {
            return Ok(nothing());
        };
        if !self.rule.is_mapped(context) {
            return Ok(nothing());
        }
        let source = self.rule.source(context, &self.field)?;
        let description = format!("{}:{}", leaf.path, source.describe());
        Ok(Box::new(PositionalQuery::new(
            context,
            field,
            source,
            None,
            &description,
        )))
    }
}

impl Rule {
    fn is_mapped(&self, context: &QueryContext<'_>) -> bool {
        self.use_field
            .iter()
            .all(|field| leaf_of(context, field).is_some())
            && self.intervals.iter().all(|rule| rule.is_mapped(context))
    }

    fn source(&self, context: &QueryContext<'_>, field: &str) -> Result<Source> {
        let mut inputs = Vec::new();
        let mut size = 0;
        for rule in &self.intervals {
            let input = rule.source(context, field)?;
            size += input.size();
            check_size(size)?;
            inputs.push(input);
        }
        let source = match self.kind {
            RuleKind::AnyOf => any_of(inputs),
            RuleKind::AllOf => all_of(inputs, self.mode, self.gaps_max)?,
            _ => self.leaf_source(context, self.use_field.as_deref().unwrap_or(field))?,
        };
        match self.filter.as_deref() {
            None => Ok(source),
            Some(Filter::Related(name, other)) => {
                let relation = Relation::named(name).ok_or_else(|| {
                    Error::illegal_argument(format!("Unknown filter type [{name}]"))
                })?;
                related(source, relation, other.source(context, field)?)
            }
            Some(Filter::Script(script)) => {
                let compiled = script.compile(&INTERVAL, &context.resolved.scripts)?;
                Ok(Operator::Scripted(Arc::new(FilterScript {
                    script: script.clone(),
                    compiled,
                }))
                .of([source]))
            }
        }
    }

    fn leaf_source(&self, context: &QueryContext<'_>, name: &str) -> Result<Source> {
        let Some((leaf, field)) = searchable(context, name)? else {
            return Ok(Source::terms([]));
        };
        if matches!(self.kind, RuleKind::Match | RuleKind::Prefix)
            && !matches!(leaf.field_type, FieldType::Text | FieldType::MatchOnlyText)
        {
            let type_name = leaf.field_type.name();
            let reason = format!(
                "Can only use interval queries on text fields - not on [{name}] which is of type [{type_name}]"
            );
            return Err(Error::illegal_argument(reason));
        }
        if !has_positions(leaf) {
            return Err(Error::illegal_argument(format!(
                "Cannot create intervals over field [{name}] with no positions indexed"
            )));
        }
        // OpenSearch falls back to the field's analyzer if the named one does not exist.
        let named = self
            .analyzer
            .as_deref()
            .filter(|analyzer| words(context, "intervals", analyzer, "").is_ok());
        let analyzer = named.unwrap_or_else(|| context.shard.analysis.search_analyzer(leaf));
        if self.kind == RuleKind::Match {
            return self.analyzed(context, field, analyzer);
        }
        Ok(
            Operator::Expanded(self.pattern()).of([Source::terms(self.expanded(
                context,
                (leaf, field),
                analyzer,
            )?)]),
        )
    }

    fn pattern(&self) -> String {
        format!(
            "{}{}",
            self.text,
            if self.kind == RuleKind::Prefix {
                "*"
            } else {
                ""
            }
        )
    }

    fn analyzed(&self, context: &QueryContext<'_>, field: Field, analyzer: &str) -> Result<Source> {
        let words = words(context, "intervals", analyzer, &self.text)?;
        context.count_leaves(words.len())?;
        let mut sources = Vec::new();
        let mut next_position = 0;
        for stacked in words.chunk_by(|one, next| one.position == next.position) {
            let source = any_of(
                stacked
                    .iter()
                    .map(|word| Source::terms([Term::from_field_text(field, &word.text)])),
            );
            // The positions of removed stop words do not count as gaps.
            let removed = stacked[0].position.saturating_sub(next_position);
            sources.push(if removed > 0 && words.len() > 1 {
                Operator::Extended(removed as i64).of([source])
            } else {
                source
            });
            next_position = stacked[0].position + 1;
        }
        all_of(sources, self.mode, self.gaps_max)
    }

    fn expanded(
        &self,
        context: &QueryContext<'_>,
        (leaf, field): (&LeafField, Field),
        analyzer: &str,
    ) -> Result<Vec<Term>> {
        let limit = self.expansions_max.unwrap_or(EXPANSIONS_DEFAULT);
        if self.expansions_max > Some(context.clauses_max) {
            return Err(Error::illegal_argument(format!(
                "maxExpansions [{limit}] cannot be greater than BooleanQuery.getMaxClauseCount [{}]",
                context.clauses_max
            )));
        }
        let text = normalized_pattern(context, analyzer, &self.text);
        let matching = |text: &str, kind| {
            PatternQuery::new(&leaf.path, text.to_owned(), kind).terms(context, field, limit + 1)
        };
        let mut terms = match self.kind {
            RuleKind::Prefix if is_cheap_prefix(leaf, &text) => {
                return all_prefix_terms(context, field, &text);
            }
            RuleKind::Prefix => matching(&text, PatternKind::Prefix)?,
            RuleKind::Wildcard => matching(&text, PatternKind::Wildcard)?,
            RuleKind::Regexp => {
                check_regexp_length(context, &self.text, "[intervals]")?;
                matching(&self.text, PatternKind::Regexp(self.regexp))?
            }
            _ => near_terms(context, field, &text, &self.fuzzy)?
                .iter()
                .map(|near| near.term.clone())
                .collect(),
        };
        if terms.len() > limit {
            let reason = format!(
                "Automaton [{}] expanded to too many terms (limit {limit})",
                self.pattern()
            );
            // OpenSearch detects this during the search, so it is not reported as a failure to
            // create the query.
            context.failure.record(Error::IllegalState { reason });
            terms.clear();
        }
        context.count_leaves(1 + terms.len() / EXPANSIONS_DEFAULT)?;
        Ok(terms)
    }
}
