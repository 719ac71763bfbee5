//! Finds the documents of a segment that have a spatial relation to a region.

use super::box_tree::{BoxTree, Overlap};
use super::{Region, Relation, holds_points};
use crate::query::{Built, QueryContext};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::LeafField;
use tandem_mapping::geometry::{Bounds, PartKind, Shape};
use tantivy::query::{
    BitSetDocSet, ConstScorer, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight,
};
use tantivy::{BitSet, DocId, Score, SegmentReader, TantivyError};

/// The cache key of the bounding boxes of a field's shapes in a segment.
#[derive(PartialEq, Eq, Hash)]
struct BoxesOf(Arc<str>);

#[derive(Clone)]
pub(super) struct Related {
    shard: ShardSearcher,
    path: Arc<str>,
    holds_points: bool,
    region: Arc<Region>,
    relation: Relation,
}

impl std::fmt::Debug for Related {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ShapeQuery: field={}:{:?}", self.path, self.relation)
    }
}

impl Related {
    pub(super) fn of(
        context: &QueryContext<'_>,
        leaf: &LeafField,
        region: Region,
        relation: Relation,
    ) -> Built {
        Box::new(Related {
            shard: context.shard.clone(),
            path: Arc::clone(&leaf.path),
            holds_points: holds_points(leaf),
            region: Arc::new(region),
            relation,
        })
    }

    fn read(&self, column: &NumberColumn, doc: DocId, shape: &mut Shape) {
        shape.clear();
        if self.holds_points {
            column
                .values(doc)
                .for_each(|bits| shape.push(PartKind::Point, [self.region.surface.decode(bits)]));
        } else {
            shape.decode(column.values(doc), self.region.surface);
        }
    }

    fn find(&self, segment: &SegmentReader) -> Result<BitSet> {
        let view = self.shard.view(segment);
        let mut shape = Shape::default();
        let mut found = BitSet::with_max_value(segment.max_doc());
        let Some(column) = view.numbers(segment, &self.path)? else {
            return Ok(found);
        };
        let tree = view.derived.get(
            BoxesOf(Arc::clone(&self.path)),
            BoxTree::bytes,
            || -> Result<BoxTree> {
                let boxes = (0..segment.max_doc()).map(|doc| {
                    self.read(&column, doc, &mut shape);
                    (shape.bounds(), doc)
                });
                Ok(BoxTree::new(
                    boxes
                        .filter(|(bounds, _)| *bounds != Bounds::EMPTY)
                        .collect(),
                ))
            },
        )?;
        tree.classify(
            &|bounds| self.region.judge(bounds, self.relation),
            &mut |overlap, entries| {
                if overlap == Overlap::Outside {
                    return;
                }
                for (_, doc) in entries {
                    if overlap == Overlap::Partial {
                        self.read(&column, *doc, &mut shape);
                        if !self.region.matches(&shape, self.relation) {
                            continue;
                        }
                    }
                    found.insert(*doc);
                }
            },
        );
        Ok(found)
    }

    fn matches(&self, segment: &SegmentReader) -> tantivy::Result<BitSet> {
        self.find(segment)
            .map_err(|error| TantivyError::InternalError(error.to_string()))
    }
}

impl IndexQuery for Related {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for Related {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(ConstScorer::new(
            BitSetDocSet::from(self.matches(segment)?),
            boost,
        )))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let explanation = self
            .matches(segment)?
            .contains(doc)
            .then(|| Explanation::new_with_string(format!("{self:?}"), 1.0));
        explanation.ok_or_else(|| {
            TantivyError::InvalidArgument(format!("Document #({doc}) does not match"))
        })
    }
}
