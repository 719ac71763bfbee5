//! `common`, and `cutoff_frequency` of `match`: rare terms decide which documents match, and
//! frequent ones only add to the score.

use super::field::FieldTarget;
use super::match_::{MatchOptions, is_and_operator};
use super::minimum_should_match::MinimumShouldMatch;
use super::pattern::read_value;
use super::rewrite::Rewrite;
use super::text::words;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, flag, nothing, number, parsing_at,
    single_field, text,
};
use crate::index_error;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::{BooleanQuery, Occur};

#[derive(Debug)]
struct CommonTermsQuery {
    field: String,
    text: String,
    analyzer: Option<String>,
    cutoff: Cutoff,
}

/// Splits terms by their document frequency. Each side has its own operator and
/// `minimum_should_match`.
#[derive(Debug)]
pub(super) struct Cutoff {
    /// A fraction of the documents if below 1, otherwise an absolute document count.
    pub(super) frequency: f32,
    pub(super) rare: MatchOptions,
    pub(super) frequent: MatchOptions,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut analyzer = None;
    let (field, body) = single_field("common", body, &mut common)?
        .ok_or_else(|| Error::illegal_argument("field name is null or empty"))?;
    let mut cutoff = Cutoff {
        frequency: 0.01,
        rare: MatchOptions::default(),
        frequent: MatchOptions::default(),
    };
    let found = read_value("common", body, &["query"], &mut |key, value| {
        match key {
            "analyzer" => analyzer = Some(text(value)?),
            "cutoff_frequency" => cutoff.frequency = number(value)? as f32,
            "low_freq_operator" => cutoff.rare.all_words = is_and_operator(value)?,
            "high_freq_operator" => cutoff.frequent.all_words = is_and_operator(value)?,
            "minimum_should_match" => cutoff.read_minimums(value)?,
            // This has no effect in OpenSearch either.
            "disable_coord" => {
                flag(value)?;
            }
            _ => return common.take(key, value),
        }
        Ok(true)
    })?;
    let text = found.ok_or_else(|| Error::illegal_argument("text cannot be null"))?;
    common.query(
        "common",
        CommonTermsQuery {
            field: field.to_owned(),
            text,
            analyzer,
            cutoff,
        },
    )
}

impl QueryBuilder for CommonTermsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let FieldTarget::Leaf(number, leaf) = FieldTarget::find(context, &self.field) else {
            return Ok(nothing());
        };
        let has_terms = leaf.options().index
            && (leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword);
        if !has_terms {
            return Ok(nothing());
        }
        let Some(field) = context.shard.schema.leaf_field(number) else {
            return Ok(nothing());
        };
        let words = match self.analyzer.as_deref().or(leaf
            .field_type
            .is_text()
            .then(|| context.shard.analysis.search_analyzer(leaf)))
        {
            Some(analyzer) => words(context, "common", analyzer, &self.text)?
                .into_iter()
                .map(|word| word.text)
                .collect(),
            None => vec![super::field::normalized(context, leaf, &self.text)],
        };
        let terms: Vec<Term> = words
            .iter()
            .map(|word| Term::from_field_text(field, word))
            .collect();
        context.count_words(terms.iter())?;
        self.cutoff.build(context, leaf, &terms)
    }
}

impl Cutoff {
    fn read_minimums(&mut self, value: &Node<'_>) -> Result<()> {
        if !value.is_object() {
            self.rare.minimum_should_match = Some(MinimumShouldMatch::read("common", value)?);
        }
        for field in value.fields() {
            let (key, value) = field?;
            let side = match key {
                "low_freq" => &mut self.rare,
                "high_freq" => &mut self.frequent,
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!(
                            "[common] query does not support [{key}] for [minimum_should_match]"
                        ),
                    ));
                }
            };
            side.minimum_should_match = Some(MinimumShouldMatch::read("common", value)?);
        }
        Ok(())
    }

    pub(super) fn build(
        &self,
        context: &QueryContext<'_>,
        leaf: &LeafField,
        terms: &[Term],
    ) -> Result<Built> {
        let documents = context.shard.counted_documents();
        let limit = if self.frequency >= 1.0 {
            self.frequency
        } else {
            (self.frequency * documents as f32).ceil()
        };
        let mut rare = Vec::new();
        let mut frequent = Vec::new();
        for term in terms {
            let query = Rewrite::ScoringBoolean.build(
                context,
                leaf,
                term.field(),
                vec![(1.0, term.clone())],
            )?;
            if terms.len() == 1 {
                return Ok(query);
            }
            if context.shard.doc_freq(term).map_err(index_error)? as f32 > limit {
                frequent.push(query)
            } else {
                rare.push(query)
            }
        }
        let wanted = |side: &MatchOptions, count: usize| match &side.minimum_should_match {
            _ if side.all_words => Ok(count),
            minimum => minimum.as_ref().map_or(Ok(0), |minimum| minimum.of(count)),
        };
        let of_rare = wanted(&self.rare, rare.len())?;
        let of_frequent = wanted(&self.frequent, frequent.len())?;
        if rare.is_empty() {
            return Ok(at_least(
                if of_frequent == 0 {
                    frequent.len()
                } else {
                    of_frequent
                },
                frequent,
            ));
        }
        Ok(Box::new(BooleanQuery::new(vec![
            (Occur::Must, at_least(of_rare, rare)),
            (Occur::Should, at_least(of_frequent, frequent)),
        ])))
    }
}

fn at_least(wanted: usize, clauses: Vec<Built>) -> Built {
    if wanted.max(1) > clauses.len() {
        nothing()
    } else {
        Box::new(BooleanQuery::union_with_minimum_required_clauses(
            clauses,
            wanted.max(1),
        ))
    }
}
