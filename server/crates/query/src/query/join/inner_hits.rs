//! Finds the requests for inner hits in a query.

use super::parent_child::ParentChildQuery;
use crate::query::Query;
use crate::query::bool::BoolQuery;
use crate::query::nested::NestedQuery;
use crate::source::InnerHitsRequest;
use tandem_common::{Error, Result};

/// Which documents the query inside a joining query matches.
#[derive(Clone, Copy)]
pub(crate) enum Relation<'q> {
    /// The nested objects at a path.
    Nested(&'q str),
    /// The children of a relation name.
    Child(&'q str),
    /// The parents of a relation name.
    Parent(&'q str),
}

/// A joining query that has `inner_hits`.
#[derive(Clone, Copy)]
pub(crate) struct InnerHitsQuery<'q> {
    pub(crate) relation: Relation<'q>,
    /// The query inside it.
    pub(crate) query: &'q Query,
    pub(crate) request: &'q InnerHitsRequest,
}

impl<'q> InnerHitsQuery<'q> {
    pub(crate) fn name(&self) -> &'q str {
        let (Relation::Nested(default) | Relation::Child(default) | Relation::Parent(default)) =
            self.relation;
        self.request.name.as_deref().unwrap_or(default)
    }
}

impl Query {
    pub(crate) fn inner_hits(&self) -> Option<InnerHitsQuery<'_>> {
        let (relation, query, request) = match self.downcast::<NestedQuery>() {
            Some(nested) => (
                Relation::Nested(&nested.path),
                &*nested.query,
                &nested.inner_hits,
            ),
            None => self
                .downcast::<ParentChildQuery>()
                .map(|join| (join.relation(), &join.query, &join.inner_hits))?,
        };
        Some(InnerHitsQuery {
            relation,
            query,
            request: request.as_deref()?,
        })
    }

    /// Returns the scope of the queries inside this one, which itself runs in `scope`.
    pub(crate) fn inner_scope<'q>(&'q self, scope: Option<&'q str>) -> Option<&'q str> {
        if let Some(nested) = self.downcast::<NestedQuery>() {
            return Some(&nested.path);
        }
        if self.is_join() { None } else { scope }
    }
}

/// Returns the joining queries with `inner_hits`, except those inside another joining query or
/// below `must_not`.
///
/// # Errors
/// Two have the same name.
pub(crate) fn inner_hits_of<'q>(
    queries: impl IntoIterator<Item = &'q Query>,
) -> Result<Vec<InnerHitsQuery<'q>>> {
    let mut pending = Vec::from_iter(queries);
    let mut found = Vec::<InnerHitsQuery<'q>>::new();
    while let Some(query) = pending.pop() {
        match (query.inner_hits(), query.downcast::<BoolQuery>()) {
            (Some(join), _) if found.iter().any(|other| other.name() == join.name()) => {
                return Err(Error::illegal_argument(format!(
                    "[inner_hits] already contains an entry for key [{}]",
                    join.name()
                )));
            }
            (Some(join), _) => found.push(join),
            (None, Some(clauses)) => pending.extend(
                clauses
                    .must
                    .iter()
                    .chain(&clauses.filter)
                    .chain(&clauses.should),
            ),
            (None, _) if query.is_join() => {}
            (None, _) => pending.extend(query.children()),
        }
    }
    Ok(found)
}
