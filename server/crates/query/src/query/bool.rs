//! `bool`: clauses that must, may or must not match.

use super::excluded::excluded;
use super::minimum_should_match::MinimumShouldMatch;
use super::to_json::{list, object};
use super::transparent::Constant;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, everything, failed_clause, failed_field,
    flag, unknown_field, wrong_kind,
};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::json::{Node, NodeValue};
use tantivy::query::{AllQuery, BooleanQuery, EmptyQuery, Occur};

#[derive(Clone, Debug, Default)]
pub(super) struct BoolQuery {
    pub(super) must: Vec<Query>,
    pub(super) filter: Vec<Query>,
    pub(super) should: Vec<Query>,
    pub(super) must_not: Vec<Query>,
    pub(super) minimum_should_match: Option<MinimumShouldMatch>,
}

const FIELDS: [&str; 8] = [
    "must",
    "filter",
    "should",
    "must_not",
    "minimum_should_match",
    "adjust_pure_negative",
    "boost",
    "_name",
];

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut query = BoolQuery::default();
    let mut common = Common::new();
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "must" => clauses(key, value, depth, &mut query.must)?,
            "filter" => clauses(key, value, depth, &mut query.filter)?,
            "should" => clauses(key, value, depth, &mut query.should)?,
            "must_not" | "mustNot" => clauses(key, value, depth, &mut query.must_not)?,
            "minimum_should_match" => {
                query.minimum_should_match = Some(MinimumShouldMatch::read("bool", value)?)
            }
            "adjust_pure_negative" => {
                if !matches!(value.value, NodeValue::Bool(_) | NodeValue::Text(_)) {
                    return Err(wrong_kind("bool", key, value));
                }
                flag(value).map_err(|cause| failed_field("bool", key, value, cause))?;
            }
            _ if common.take_strictly("bool", key, value)? => {}
            _ => return Err(unknown_field("bool", key, value, &FIELDS)),
        }
    }
    common.query("bool", query)
}

fn clauses(key: &str, value: &Node<'_>, depth: usize, into: &mut Vec<Query>) -> Result<()> {
    match &value.value {
        NodeValue::Object(_) => into.push(
            Query::parse_at(value, depth + 1)
                .map_err(|cause| failed_clause("bool", key, value, cause))?,
        ),
        NodeValue::Array(_) => {
            for item in value.items() {
                let item = item?;
                into.push(
                    Query::parse_at(item, depth + 1)
                        .map_err(|cause| failed_clause("bool", key, item, cause))?,
                );
            }
        }
        NodeValue::Null => {}
        _ => return Err(wrong_kind("bool", key, value)),
    }
    Ok(())
}

/// tantivy leaves a match-all clause out of the score, so this wraps it in a constant score.
fn keep_match_all_score(query: Built) -> Built {
    if query.is::<AllQuery>() {
        super::constant(query)
    } else {
        query
    }
}

impl BoolQuery {
    /// Returns the clauses of all four kinds.
    pub(super) fn clauses(&self) -> impl Iterator<Item = &Query> {
        self.must
            .iter()
            .chain(&self.must_not)
            .chain(&self.should)
            .chain(&self.filter)
    }

    /// Returns how many `should` clauses must match: without a required clause at least one.
    pub(super) fn minimum_should(&self) -> Result<usize> {
        let wanted = self
            .minimum_should_match
            .as_ref()
            .map_or(Ok(0), |minimum| minimum.of(self.should.len()))?;
        Ok(
            if self.must.is_empty() && self.filter.is_empty() && !self.should.is_empty() {
                wanted.max(1)
            } else {
                wanted
            },
        )
    }
}

impl QueryBuilder for BoolQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_clauses(self.clauses().count())?;
        let must: Vec<Result<Built>> = self.must.iter().map(|query| query.build(context)).collect();
        let filter: Vec<Result<Built>> = self
            .filter
            .iter()
            .map(|query| query.build(context))
            .collect();
        if must
            .iter()
            .chain(&filter)
            .any(|built| built.as_ref().is_ok_and(|built| built.is::<EmptyQuery>()))
        {
            // A required clause matches nothing, so errors in the other clauses, such as unmapped
            // fields, are ignored.
            return Ok(super::nothing());
        }
        let must = must.into_iter().collect::<Result<Vec<Built>>>()?;
        let filter = filter.into_iter().collect::<Result<Vec<Built>>>()?;
        let mut clauses: Vec<(Occur, Built)> = must
            .into_iter()
            .map(|built| (Occur::Must, keep_match_all_score(built)))
            .collect();
        for query in &self.should {
            clauses.push((Occur::Should, keep_match_all_score(query.build(context)?)));
        }
        for query in &self.must_not {
            clauses.push((
                Occur::MustNot,
                excluded(keep_match_all_score(query.build(context)?)),
            ));
        }
        clauses.extend(
            filter
                .into_iter()
                .map(|built| (Occur::Must, Constant::of(built, 0.0))),
        );
        if clauses.is_empty() {
            return Ok(everything());
        }
        let has_required = !self.must.is_empty() || !self.filter.is_empty();
        if !has_required && self.should.is_empty() {
            // Every document that is not excluded matches, with a score of 0.
            clauses.push((Occur::Must, Constant::of(everything(), 0.0)));
        }
        let wanted = self.minimum_should()?;
        if wanted > self.should.len() {
            return Ok(super::nothing());
        }
        super::scoring::guard_formulas(&mut clauses, wanted);
        Ok(Box::new(BooleanQuery::with_minimum_required_clauses(
            clauses, wanted,
        )))
    }

    fn children(&self) -> Vec<&Query> {
        self.clauses().collect()
    }

    fn to_json(&self, boost: f32) -> Value {
        let minimum = self
            .minimum_should_match
            .as_ref()
            .map(|minimum| minimum.0.clone().into());
        let fields = [
            ("must", list(&self.must)),
            ("filter", list(&self.filter)),
            ("must_not", list(&self.must_not)),
            ("should", list(&self.should)),
            ("adjust_pure_negative", Some(true.into())),
            ("minimum_should_match", minimum),
        ];
        object(fields, boost)
    }
}
