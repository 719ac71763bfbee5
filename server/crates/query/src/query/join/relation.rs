//! One direction of a relation of the `join` field.

use crate::filter::SegmentContext;
use crate::query::{Built, any_of};
use crate::sort::keys::index_error;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::parent_id_path;
use tantivy::query::{BooleanQuery, EnableScoring, Query as _};
use tantivy::schema::Field;
use tantivy::{DocAddress, Term};

/// A join from parents to their children with one relation name, or from all children to their
/// parents.
#[derive(Clone, Debug)]
pub(crate) struct Join {
    /// The column of each document's relation name.
    pub(crate) name_column: String,
    /// The column in which a parent and its children have the parent's id.
    pub(crate) id_column: String,
    /// The relation names on the source side of the join.
    pub(crate) from: Vec<String>,
    to: String,
    pub(crate) parent: String,
    name_field: Field,
    id_field: Field,
}

impl Join {
    /// Returns `None` unless `child` is a child relation in the mapping.
    pub(crate) fn to_children(shard: &ShardSearcher, child: &str) -> Option<Join> {
        let parent = shard
            .schema
            .mapping()
            .join_field()?
            .1
            .options()
            .relations
            .parent_of(child)?;
        Some(Join {
            from: vec![parent.to_owned()],
            to: child.to_owned(),
            ..Self::to_parent(shard, parent)?
        })
    }

    /// Returns `None` unless `parent` is a parent relation in the mapping.
    pub(crate) fn to_parent(shard: &ShardSearcher, parent: &str) -> Option<Join> {
        let schema = &shard.schema;
        let (number, leaf) = schema.mapping().join_field()?;
        let id_column = parent_id_path(&leaf.path, parent);
        Some(Join {
            name_column: leaf.path.to_string(),
            from: leaf
                .options()
                .relations
                .children_of(parent)
                .map(str::to_owned)
                .collect(),
            to: parent.to_owned(),
            parent: parent.to_owned(),
            name_field: schema.leaf_field(number)?,
            id_field: schema.leaf_field(schema.mapping().field(&id_column)?.0)?,
            id_column,
        })
    }

    /// Matches the documents on the source side of the join.
    pub(crate) fn origins(&self) -> Built {
        any_of(self.from.iter().map(|name| self.name_term(name)))
    }

    /// Matches the documents on the target side of the join.
    pub(crate) fn targets(&self) -> Built {
        any_of([self.name_term(&self.to)])
    }

    pub(crate) fn name_term(&self, name: &str) -> Term {
        Term::from_field_text(self.name_field, name)
    }

    pub(super) fn id_term(&self, id: &str) -> Term {
        Term::from_field_text(self.id_field, id)
    }

    /// Returns the live target documents for a parent id, in index order.
    pub(crate) fn targets_of(&self, shard: &ShardSearcher, id: &str) -> Result<Vec<DocAddress>> {
        let query = BooleanQuery::intersection(vec![any_of([self.id_term(id)]), self.targets()]);
        let weight = query
            .weight(EnableScoring::disabled_from_searcher(&shard.searcher))
            .map_err(index_error)?;
        let mut found = Vec::new();
        for SegmentContext { segment, ord, .. } in SegmentContext::all(shard) {
            let mut add = |docs: &[u32]| {
                found.extend(
                    docs.iter()
                        .filter(|doc| !segment.is_deleted(**doc))
                        .map(|doc| DocAddress::new(ord, *doc)),
                )
            };
            weight
                .for_each_no_score(segment, &mut add)
                .map_err(index_error)?;
        }
        Ok(found)
    }
}
