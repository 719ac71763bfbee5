//! Global ordinals: numbers for the values of a keyword column that are the same in all segments of a searcher.

use crate::filter::SegmentContext;
use std::cmp::Reverse;
use std::collections::binary_heap::PeekMut;
use std::collections::{BinaryHeap, HashMap};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tandem_index::searcher::ShardSearcher;
use tantivy::index::SegmentId;
use tantivy::{DocId, SegmentReader};

#[derive(Default)]
pub(crate) struct GlobalOrdinals {
    column: String,
    /// The number of distinct values.
    pub(crate) count: u32,
    /// The global ordinal of each segment ordinal.
    segments: HashMap<SegmentId, Arc<[u32]>>,
}

/// Reads the global ordinals of one segment.
pub(crate) struct SegmentOrdinals {
    column: Arc<NumberColumn>,
    global: Arc<[u32]>,
}

impl SegmentOrdinals {
    pub(crate) fn of(&self, doc: DocId) -> Option<usize> {
        self.global.get(self.column.first(doc)? as usize).map(|ordinal| *ordinal as usize)
    }
}

impl GlobalOrdinals {
    /// Returns the global ordinals of a column. They are cached on the smallest segment, which is merged away first, so stale entries are
    /// freed soon.
    pub(crate) fn of(shard: &ShardSearcher, column: &str) -> Result<Arc<Self>> {
        let Some(smallest) = SegmentContext::all(shard).min_by_key(|place| place.segment.max_doc()) else { return Ok(Arc::default()) };
        let segments: String = SegmentContext::all(shard).map(|place| place.segment.segment_id().uuid_string()).collect();
        let bytes = |ordinals: &Self| ordinals.segments.values().map(|global| size_of_val(&**global)).sum();
        smallest.view.derived.get(&format!("global ordinals {segments} {column}"), bytes, || Self::merge(shard, column))
    }

    /// Returns `None` if no document of the segment has a value.
    pub(crate) fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Option<SegmentOrdinals>> {
        let Some(global) = self.segments.get(&segment.segment_id()).cloned() else { return Ok(None) };
        Ok(shard.view(segment).numbers(segment, &self.column)?.map(|column| SegmentOrdinals { column, global }))
    }

    /// Merges the sorted dictionaries of all segments.
    fn merge(shard: &ShardSearcher, column: &str) -> Result<Self> {
        let mut dictionaries = Vec::new();
        for place in SegmentContext::all(shard) {
            dictionaries.extend(place.view.texts(place.segment, column)?.map(|texts| (place.segment.segment_id(), texts)));
        }
        let (mut cursors, mut queue) = (Vec::new(), BinaryHeap::new());
        for (id, texts) in &dictionaries {
            let mut terms = texts.dictionary().stream()?;
            if terms.advance() {
                queue.push(Reverse((terms.key().to_vec(), cursors.len())));
                cursors.push((*id, terms, Vec::with_capacity(texts.num_terms())));
            }
        }
        let (mut count, mut previous) = (0, Vec::new());
        while let Some(mut lowest) = queue.peek_mut() {
            let Reverse((term, position)) = &mut *lowest;
            let Some((_, terms, global)) = cursors.get_mut(*position) else { break };
            count += u32::from(count == 0 || *term != previous);
            global.push(count - 1);
            previous.clone_from(term);
            if terms.advance() {
                terms.key().clone_into(term);
            } else {
                PeekMut::pop(lowest);
            }
        }
        let segments = cursors.into_iter().map(|(id, _, global)| (id, global.into())).collect();
        Ok(GlobalOrdinals { column: column.to_owned(), count, segments })
    }
}
