//! `has_child` and `has_parent`: documents whose children or whose parent match a query.

use super::weight::JoinQuery;
use super::{Join, Relation, ScoreMode, TOO_EXPENSIVE};
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, flag, nothing, text, unsupported, whole,
};
use crate::source::InnerHitsRequest;
use std::ops::RangeInclusive;
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};

/// Which relatives of a hit the inner query must match.
#[derive(Clone, Copy, Debug)]
enum Side {
    Child,
    Parent,
}

impl Side {
    /// Returns the name of the query, and its key for the relation name.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Side::Child => ("has_child", "type"),
            Side::Parent => ("has_parent", "parent_type"),
        }
    }
}

#[derive(Debug)]
pub(super) struct ParentChildQuery {
    side: Side,
    relation: String,
    pub(super) query: Query,
    score_mode: ScoreMode,
    /// How many relatives must match.
    counts: RangeInclusive<u32>,
    ignore_unmapped: bool,
    pub(super) inner_hits: Option<Arc<InnerHitsRequest>>,
}

pub(crate) fn parse_has_child(body: &Node<'_>, depth: usize) -> Result<Query> {
    parse(Side::Child, body, depth)
}

pub(crate) fn parse_has_parent(body: &Node<'_>, depth: usize) -> Result<Query> {
    parse(Side::Parent, body, depth)
}

fn parse(side: Side, body: &Node<'_>, depth: usize) -> Result<Query> {
    let (name, relation_key) = side.names();
    let refused = |reason: &str| Error::illegal_argument(format!("[{name}] {reason}"));
    let mut common = Common::new();
    let mut relation = None;
    let mut query = None;
    let mut inner_hits = None;
    let mut score_mode = ScoreMode::None;
    let mut min = 1;
    let mut max = u32::MAX;
    let mut ignore_unmapped = false;
    for field in body.fields() {
        let (key, value) = field?;
        let count = || {
            u32::try_from(whole(value)?)
                .map_err(|_| refused(&format!("requires non-negative '{key}' field")))
        };
        match (key, side) {
            ("query", _) if value.is_object() => query = Some(Query::parse_at(value, depth + 1)?),
            ("inner_hits", _) if value.is_object() => {
                inner_hits = Some(Arc::new(InnerHitsRequest::read(value)?))
            }
            ("ignore_unmapped", _) => ignore_unmapped = flag(value)?,
            ("score_mode", Side::Child) => score_mode = ScoreMode::parse(&text(value)?)?,
            ("min_children", Side::Child) => min = count()?,
            ("max_children", Side::Child) => max = count()?,
            ("score", Side::Parent) => {
                score_mode = if flag(value)? {
                    ScoreMode::Max
                } else {
                    ScoreMode::None
                }
            }
            _ if key == relation_key => relation = Some(text(value)?),
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported(name, key, value)),
        }
    }
    let relation = relation.ok_or_else(|| refused(&format!("requires '{relation_key}' field")))?;
    let query = query.ok_or_else(|| refused("requires 'query' field"))?;
    if max < min {
        return Err(refused("'max_children' is less than 'min_children'"));
    }
    common.query(
        side.names().0,
        ParentChildQuery {
            side,
            relation,
            query,
            score_mode,
            counts: min.max(1)..=max,
            ignore_unmapped,
            inner_hits,
        },
    )
}

impl ParentChildQuery {
    pub(super) fn relation(&self) -> Relation<'_> {
        match self.side {
            Side::Child => Relation::Child(&self.relation),
            Side::Parent => Relation::Parent(&self.relation),
        }
    }
}

impl QueryBuilder for ParentChildQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive(TOO_EXPENSIVE)?;
        let name = self.side.names().0;
        let relation = &self.relation;
        let (join, role) = match self.side {
            Side::Child => (Join::to_children(context.shard, relation), "child"),
            Side::Parent => (Join::to_parent(context.shard, relation), "parent"),
        };
        let reason = match (join, context.shard.schema.mapping().join_field()) {
            (Some(join), _) => {
                let inner = self.query.build(&QueryContext {
                    scope: None,
                    ..context.clone()
                })?;
                return Ok(Box::new(JoinQuery::new(
                    context.shard,
                    join,
                    inner,
                    self.score_mode,
                    self.counts.clone(),
                )));
            }
            _ if self.ignore_unmapped => return Ok(nothing()),
            (None, Some((_, field))) => format!(
                "[{name}] join field [{}] doesn't hold [{relation}] as a {role}",
                field.path
            ),
            (None, None) => format!("[{name}] no join field has been configured"),
        };
        Err(context.query_shard(reason, None))
    }

    fn children(&self) -> Vec<&Query> {
        vec![&self.query]
    }

    fn is_join(&self) -> bool {
        true
    }
}
