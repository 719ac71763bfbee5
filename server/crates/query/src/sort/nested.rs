//! Nested sorting: selects the nested documents that supply a root document's sort value. They
//! precede the root in the segment.

use super::keys::index_error;
use crate::query::join::level;
use crate::query::{Bits, Query, QueryContext};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use smallvec::SmallVec;
use std::sync::Arc;
use tandem_common::json::{Location, Node, long_of};
use tandem_common::{Error, Result};
use tantivy::query::EnableScoring;
use tantivy::{DocId, DocSet, SegmentReader, TERMINATED};

/// The maximum depth of `nested` in a sort, which bounds recursion.
const LEVELS_MAX: usize = 20;

/// The `nested` option of a sort.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NestedSort {
    /// The nested paths, outermost first, each with its optional filter.
    levels: Vec<(String, Option<Value>)>,
    /// `max_children`: how many nested documents are considered per root document.
    children_max: usize,
    /// The original JSON.
    json: Value,
}

impl NestedSort {
    /// Creates a nested sort on one path, without a filter.
    pub(crate) fn of_path(path: &str) -> Self {
        let json = serde_json::json!({"path": path});
        NestedSort {
            levels: vec![(path.to_owned(), None)],
            children_max: usize::MAX,
            json,
        }
    }

    pub(crate) fn filters(&self) -> impl Iterator<Item = &Value> {
        self.levels.iter().filter_map(|(_, filter)| filter.as_ref())
    }

    /// Parses the value of `nested`. Returns `None` if it has no path. For an unknown key, sets
    /// `failed_at` to the location of its value.
    pub(crate) fn read(node: &Node<'_>, failed_at: &mut Location) -> Result<Option<Self>> {
        let mut sort = NestedSort {
            levels: Vec::new(),
            children_max: usize::MAX,
            json: node.to_value()?,
        };
        let mut level = Some(node);
        while let Some(node) = level.take() {
            if sort.levels.len() >= LEVELS_MAX {
                return Err(Error::illegal_argument(format!(
                    "more than [{LEVELS_MAX}] nested objects in a sort"
                )));
            }
            let mut path = None;
            let mut filter = None;
            for field in node.fields() {
                let (key, value) = field?;
                match key {
                    "path" => path = value.as_str().map(str::to_owned),
                    "filter" => {
                        Query::read(value).map_err(|cause| unreadable_filter(value, cause))?;
                        filter = Some(value.to_value()?);
                    }
                    "max_children" => {
                        sort.children_max = long_of(value)
                            .map_or(usize::MAX, |max| usize::try_from(max).unwrap_or(0));
                    }
                    "nested" => level = Some(value),
                    other => {
                        *failed_at = value.location;
                        return Err(Error::illegal_argument(format!(
                            "malformed nested sort format, unknown field name [{other}]"
                        )));
                    }
                }
            }
            match path {
                Some(path) => sort.levels.push((path, filter)),
                None => return Ok(None),
            }
        }
        Ok(Some(sort))
    }

    pub(crate) fn to_json(&self) -> Value {
        self.json.clone()
    }

    /// Checks that every path is mapped as `nested`.
    ///
    /// # Errors
    /// A path that is unmapped or not nested.
    pub(crate) fn check(&self, context: &QueryContext<'_>) -> Result<()> {
        let mapping = context.shard.schema.mapping();
        if let Some((path, _)) = self
            .levels
            .iter()
            .find(|(path, _)| !mapping.is_nested(path))
        {
            let reason = match mapping.resolve(path) {
                Some(tandem_mapping::Resolved::Object) => {
                    format!("[nested] nested object under path [{path}] is not of nested type")
                }
                _ => format!("[nested] failed to find nested object under path [{path}]"),
            };
            return Err(context.query_shard(reason, None));
        }
        Ok(())
    }

    /// Returns the nested documents of a segment that match the paths and filters.
    ///
    /// # Errors
    /// A filter that does not fit the mapping, and an index that cannot be read.
    pub(crate) fn children(
        &self,
        context: &QueryContext<'_>,
        segment: &SegmentReader,
    ) -> Result<Children> {
        let mut outer: Option<(Arc<Bits>, Arc<Bits>)> = None;
        for (path, filter) in &self.levels {
            let all = level(context.shard, segment, Some(path))?;
            let mut allowed = match filter {
                Some(filter) => Arc::new(matching(context, segment, path, filter)?.and(&all)),
                None => Arc::clone(&all),
            };
            if let Some((outer_all, outer_allowed)) = &outer {
                // A nested document is kept only if its parent was kept.
                Arc::make_mut(&mut allowed).keep(|doc| outer_allowed.has(outer_all.next(doc)));
            }
            outer = Some((all, allowed));
        }
        let objects = outer.map_or_else(|| Arc::new(Bits::new(0, false)), |(_, allowed)| allowed);
        let around = level(context.shard, segment, None)?;
        Ok(Children {
            objects,
            around,
            max: self.children_max,
        })
    }
}

/// Wraps the parse error of a filter as OpenSearch's sort parser does, keeping the location of the
/// cause.
fn unreadable_filter(filter: &Node<'_>, cause: Error) -> Error {
    let position = match &cause {
        Error::Parsing {
            position: Some(position),
            ..
        } => *position,
        _ => filter.location,
    };
    Error::Parsing {
        reason: "Expected nested_filter element.".to_owned(),
        position: Some(position),
        cause: Some(Box::new(cause)),
    }
}

fn matching(
    context: &QueryContext<'_>,
    segment: &SegmentReader,
    path: &str,
    filter: &Value,
) -> Result<Bits> {
    let query = Query::parse(filter)?.build(&QueryContext {
        scope: Some(path),
        ..context.clone()
    })?;
    let weight = query
        .weight(EnableScoring::disabled_from_searcher(
            &context.shard.searcher,
        ))
        .map_err(index_error)?;
    let mut scorer = weight.scorer(segment, 1.0).map_err(index_error)?;
    let mut bits = Bits::new(segment.max_doc(), false);
    while scorer.doc() != TERMINATED {
        bits.set(scorer.doc(), true);
        scorer.advance();
    }
    Ok(bits)
}

/// The nested documents of one segment that supply sort values to their root documents.
pub(crate) struct Children {
    objects: Arc<Bits>,
    around: Arc<Bits>,
    max: usize,
}

impl Children {
    /// Returns the first `max` children of the root document `doc` that have a value, in doc id
    /// order.
    pub(crate) fn before(
        &self,
        doc: DocId,
        has_value: impl Fn(DocId) -> bool,
    ) -> SmallVec<[DocId; 16]> {
        let first = (0..doc)
            .rev()
            .find(|doc| self.around.has(*doc))
            .map_or(0, |root| root + 1);
        (first..doc)
            .filter(|doc| self.objects.has(*doc) && has_value(*doc))
            .take(self.max)
            .collect()
    }
}
