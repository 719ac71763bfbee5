//! Loads the stored part of a hit. A nested document has none, and takes its object from the source
//! of its root document.

use super::source_path::objects_at;
use crate::SourceFilter;
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use crate::query::join::level;
use bytes::Bytes;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::borrow::Cow;
use tandem_common::json::{Node, NodeValue, parse_tree, to_bytes};
use tandem_common::{Error, Result};
use tantivy::schema::Field;
use tantivy::{DocAddress, DocId};

#[derive(Default)]
pub(super) struct Document {
    /// The root document: the document itself, unless it is nested.
    pub(super) root: DocId,
    pub(super) id: String,
    pub(super) routing: Option<String>,
    pub(super) ignored: Vec<String>,
    /// The unfiltered source. For a nested document it is the nested object under its full path, so
    /// that field names apply unchanged.
    pub(super) source: Bytes,
    /// `_nested`
    pub(super) nested: Option<Value>,
}

impl Document {
    pub(super) fn unloaded(root: DocId) -> Self {
        Document {
            root,
            ..Document::default()
        }
    }

    /// The source may lack the vectors of the fields that are not wanted.
    pub(super) fn load_root(
        leaf: SegmentContext<'_>,
        root: DocId,
        is_wanted: &dyn Fn(Field) -> bool,
    ) -> Result<Self> {
        let schema = &leaf.shard.schema;
        let mut stored = leaf
            .shard
            .stored_with_vectors(DocAddress::new(leaf.ord, root), is_wanted)?;
        Ok(Document {
            root,
            id: stored.take_text(schema.id()).unwrap_or_default(),
            routing: stored.take_text(schema.routing()),
            ignored: stored.texts(schema.ignored()).map(str::to_owned).collect(),
            source: stored.into_bytes(schema.source()),
            nested: None,
        })
    }
}

/// Loads root documents, or the nested documents of one path.
pub(super) struct Loader<'s> {
    scope: Option<&'s str>,
    /// The nested fields from the outermost to the scope: the full path of each, and its name
    /// within the one before.
    levels: Vec<(&'s str, &'s str)>,
    /// The vector fields that nothing reads from the source.
    pub(super) unused_vectors: Vec<Field>,
}

impl<'s> Loader<'s> {
    pub(super) fn new(context: &QueryContext<'s>) -> Self {
        let mut levels = Vec::new();
        let mut start = 0;
        if let Some(scope) = context.scope {
            let paths = scope
                .match_indices('.')
                .filter_map(|(end, _)| scope.get(..end))
                .chain([scope]);
            for path in paths.filter(|path| context.shard.schema.mapping().is_nested(path)) {
                levels.push((path, path.get(start..).unwrap_or_default()));
                start = path.len() + 1;
            }
        }
        Loader {
            scope: context.scope,
            levels,
            unused_vectors: Vec::new(),
        }
    }

    pub(super) fn load(&self, leaf: SegmentContext<'_>, doc: DocId) -> Result<Document> {
        let is_wanted = |field: Field| !self.unused_vectors.contains(&field);
        let Some(scope) = self.scope else {
            return Document::load_root(leaf, doc, &is_wanted);
        };
        let mut parents = level(leaf.shard, leaf.segment, None)?;
        let root = Document::load_root(leaf, parents.next(doc), &is_wanted)?;
        let tree = parse_tree(&root.source)?;
        let mut object = Some(&tree);
        let mut steps = Vec::new();
        for (path, name) in &self.levels {
            let objects = level(leaf.shard, leaf.segment, Some(path))?;
            let offset = objects.within(parents.block_start(doc)..doc).count();
            object = object.and_then(|outer| objects_at(outer, name).nth(offset));
            steps.push((name, offset));
            parents = objects;
        }
        let object = object.cloned().unwrap_or_else(empty_object);
        let source = to_bytes(&scope.rsplit('.').fold(object, |inner, key| {
            NodeValue::Object(vec![(key.into(), inner)]).into()
        }))?;
        let nested = steps
            .iter()
            .rev()
            .fold(None, |inner: Option<Value>, (field, offset)| match inner {
                None => Some(json!({"field": field, "offset": offset})),
                Some(inner) => Some(json!({"field": field, "offset": offset, "_nested": inner})),
            });
        Ok(Document {
            id: root.id,
            source,
            nested,
            ..Document::unloaded(root.root)
        })
    }

    /// Returns the `_source` of the response.
    pub(super) fn shown_source(
        &self,
        document: &Document,
        filters: [&SourceFilter; 2],
    ) -> Result<Box<RawValue>> {
        let mut filters = filters.into_iter().filter(|filter| !filter.shows_all());
        let filtered = filters.try_fold(Cow::Borrowed(&document.source), |source, filter| {
            filter.apply(&source).map(Cow::Owned)
        })?;
        let shown = match self.scope {
            Some(scope) => Cow::Owned(to_bytes(
                objects_at(&parse_tree(&filtered)?, scope)
                    .next()
                    .unwrap_or(&empty_object()),
            )?),
            None => filtered,
        };
        serde_json::from_slice(&shown).map_err(|error| Error::Corrupt {
            reason: format!("a stored source is no JSON: {error}"),
        })
    }
}

fn empty_object<'t>() -> Node<'t> {
    NodeValue::Object(Vec::new()).into()
}
