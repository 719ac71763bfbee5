//! A Bloom filter of the ids in a segment, which spares the lookup of an id that the segment does
//! not have.
//!
//! A new random id is looked up in every segment, and at another place of each dictionary. Once the
//! dictionaries outgrow the page cache, each of those lookups reads from the disk.
//!
//! A filter has no file. It is built from the verified dictionary, so damage fails the build
//! instead of hiding a document, and segments of every release get one. It is an entry of the
//! node's cache, and a segment without one is simply looked up. A build is due only after writes
//! have paid for it with lookups, so generated ids and the first writes after a restart cause none.

use crate::columns::SegmentView;
use crate::inverted::InvertedIndex;
use crate::searcher::ShardSearcher;
use fastbloom::BloomFilter;
use foldhash::quality::FixedState;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use tandem_common::cache::{Cache, Reserved};
use tandem_common::{Error, Result};
use tantivy::DocId;

/// These let 6 of 10,000 absent ids pass. Each of those may read hundreds of kilobytes, and in each
/// of dozens of segments.
const BYTES_PER_ID: usize = 2;
const HASHES: u32 = 8;

/// The dictionary of a smaller segment has a few pages, and is soon merged away.
const DOCUMENTS_MIN: DocId = 1_024;
/// A build is due after one lookup for this many documents. A block of the dictionary holds about a
/// thousand random ids, so these lookups have read about as much as the build will.
const DOCUMENTS_PER_LOOKUP: u64 = 512;
const LOOKUPS_MIN: u64 = 1_024;
/// Each further build of a filter takes four times the lookups, this many times. So filters that do
/// not fit into the cache together do not keep a thread busy with evicting each other.
const BACKOFFS_MAX: u32 = 6;

/// The ids that one step of a build adds.
const STEP_IDS: usize = 32_768;

/// The ids of all documents in a segment, deleted ones included.
pub struct IdFilter(BloomFilter<FixedState>);

impl IdFilter {
    fn with_bytes(bytes: usize) -> Self {
        IdFilter(
            BloomFilter::with_num_bits(bytes * 8)
                .hasher(FixedState::default())
                .hashes(HASHES),
        )
    }

    /// False only if the segment has no document with this id.
    #[inline]
    pub fn may_have(&self, id: &str) -> bool {
        self.0.contains(id.as_bytes())
    }

    fn bytes(&self) -> usize {
        size_of_val(self.0.as_slice())
    }
}

/// The place of a segment's filter, and the demand for it.
pub(crate) struct IdFilterSlot {
    cache: Arc<Cache>,
    /// The lookups since the filter was last found or begun.
    lookups: AtomicU64,
    builds: AtomicU32,
}

/// Returns the lookups after which a segment that has had this many builds gets another.
fn lookups_for_build(documents: DocId, builds: u32) -> u64 {
    (u64::from(documents) / DOCUMENTS_PER_LOOKUP).max(LOOKUPS_MIN)
        * 4_u64.pow(builds.min(BACKOFFS_MAX))
}

impl IdFilterSlot {
    pub(crate) fn new(cache: Arc<Cache>) -> Self {
        IdFilterSlot {
            cache,
            lookups: AtomicU64::new(0),
            builds: AtomicU32::new(0),
        }
    }

    fn is_due(&self, documents: DocId) -> bool {
        let needed = lookups_for_build(documents, self.builds.load(Ordering::Relaxed));
        if documents < DOCUMENTS_MIN || self.lookups.load(Ordering::Relaxed) < needed {
            return false;
        }
        let is_cached = self.cache.find::<(), IdFilter>(&()).is_some();
        if is_cached {
            self.lookups.store(0, Ordering::Relaxed);
        }
        !is_cached
    }
}

impl SegmentView {
    /// Returns the filter of the segment's ids, if it has one now.
    pub fn id_filter(&self) -> Option<Arc<IdFilter>> {
        self.id_filter.cache.find(&())
    }
}

impl ShardSearcher {
    /// Returns the slot of each segment, with the segment's number of documents.
    fn id_filter_slots(&self) -> impl Iterator<Item = (&IdFilterSlot, DocId)> {
        self.views()
            .iter()
            .zip(self.searcher.segment_readers())
            .map(|(view, segment)| (&view.id_filter, segment.max_doc()))
    }

    /// Records that writes look this many ids up in the segments.
    pub fn count_id_lookups(&self, count: usize) {
        for (slot, _) in self.id_filter_slots() {
            slot.lookups.fetch_add(count as u64, Ordering::Relaxed);
        }
    }

    /// Whether lookups have paid for a filter that is missing.
    pub fn is_id_filter_due(&self) -> bool {
        self.id_filter_slots()
            .any(|(slot, documents)| slot.is_due(documents))
    }

    /// Begins the filter of the smallest segment for which one is due. Returns `None` if there is
    /// none, or the cache has no room for it. Either way that filter is no longer due. Blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn begin_id_filter(&self) -> Result<Option<IdFilterBuild>> {
        let due = self
            .id_filter_slots()
            .enumerate()
            .filter(|(_, (slot, documents))| slot.is_due(*documents));
        let Some((ord, (slot, _))) = due.min_by_key(|(_, (_, documents))| *documents) else {
            return Ok(None);
        };
        slot.lookups.store(0, Ordering::Relaxed);
        slot.builds.fetch_add(1, Ordering::Relaxed);

        let ids = Arc::clone(self.ids(ord)?);
        let bytes = ids.num_terms().max(1) * BYTES_PER_ID;
        let Some(room) = self.caches.id_filters.reserve(bytes) else {
            return Ok(None);
        };
        let filter = IdFilter::with_bytes(bytes);
        Ok(Some(IdFilterBuild {
            view: Arc::clone(&self.views()[ord]),
            ids,
            filter,
            room,
            added: 0,
            next: Vec::new(),
        }))
    }
}

/// A filter that lacks some ids yet. No lookup sees it.
pub struct IdFilterBuild {
    view: Arc<SegmentView>,
    ids: Arc<InvertedIndex>,
    filter: IdFilter,
    room: Reserved,
    added: usize,
    /// The first id that is not added yet.
    next: Vec<u8>,
}

impl IdFilterBuild {
    /// Whether `searcher` has the segment of this filter.
    pub fn is_for(&self, searcher: &ShardSearcher) -> bool {
        searcher
            .views()
            .iter()
            .any(|view| Arc::ptr_eq(view, &self.view))
    }

    /// Adds the next ids. After the last one, it caches the filter and returns `None`. Blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn step(mut self) -> Result<Option<Self>> {
        let end = self.added + STEP_IDS;
        let mut next = None;
        let add = |id: &[u8]| {
            if self.added == end {
                next = Some(id.to_vec());
                return ControlFlow::Break(());
            }
            self.filter.0.insert(id);
            self.added += 1;
            ControlFlow::Continue(())
        };
        self.ids.visit_terms(&self.next, add)?;
        if let Some(next) = next {
            return Ok(Some(IdFilterBuild { next, ..self }));
        }

        // A filter that lacks an id would let a write duplicate its document.
        if self.added != self.ids.num_terms() {
            return Err(Error::internal(format!(
                "a dictionary of [{}] ids has listed [{}]",
                self.ids.num_terms(),
                self.added
            )));
        }
        drop(self.room);
        let bytes = self.filter.bytes();
        self.view
            .id_filter
            .cache
            .keep((), &Arc::new(self.filter), bytes);
        self.view.id_filter.lookups.store(0, Ordering::Relaxed);
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index_document::IndexDocument;
    use crate::schema::{DocumentMeta, ShardSchema};
    use tandem_common::{IndexUuid, PrimaryTerm, SeqNo, ShardId};
    use tandem_mapping::ParsedDocument;
    use tantivy::{Index, IndexWriter};

    fn searcher_with(ids: &[String]) -> ShardSearcher {
        let schema = Arc::new(ShardSchema::derive(Arc::default(), None));
        let index = Index::create_in_ram(schema.tantivy().clone());
        let mut writer: IndexWriter<IndexDocument> =
            index.writer_with_num_threads(1, 15_000_000).unwrap();
        for id in ids {
            let meta = DocumentMeta {
                id,
                routing: None,
                seq_no: SeqNo(0),
                op_term: PrimaryTerm(1),
                version: 1,
                source: "{}".into(),
            };
            writer
                .add_document(schema.documents(ParsedDocument::default(), meta).remove(0))
                .unwrap();
        }
        writer.commit().unwrap();
        let shard = ShardId {
            index: "books".into(),
            index_uuid: IndexUuid("uuid".into()),
            shard: 0,
        };
        ShardSearcher::new(
            shard,
            index.reader().unwrap().searcher(),
            schema,
            SeqNo(0),
            Default::default(),
        )
    }

    #[test]
    fn an_id_that_the_filter_rules_out_is_not_looked_up_in_the_dictionary() {
        let ids = ["passes", "ruled out"].map(String::from);
        let searcher = searcher_with(&ids);
        let found = || {
            let together: Vec<bool> = searcher
                .find_all(&ids)
                .unwrap()
                .iter()
                .map(Option::is_some)
                .collect();
            assert!(
                ids.iter()
                    .map(|id| searcher.find(id).unwrap().is_some())
                    .eq(together.iter().copied())
            );
            together
        };
        assert_eq!(found(), [true, true]);

        // No build makes such a filter. It shows which of the two has answered.
        let mut filter = IdFilter::with_bytes(64);
        filter.0.insert(ids[0].as_bytes());
        searcher.views()[0]
            .id_filter
            .cache
            .keep((), &Arc::new(filter), 64);
        assert_eq!(found(), [true, false]);
    }

    #[test]
    fn a_build_takes_more_lookups_in_a_larger_segment_and_after_each_eviction() {
        let table = [
            (2_000, 0, 1_024),
            (5_120_000, 0, 10_000),
            (5_120_000, 1, 40_000),
            (5_120_000, u32::MAX, 40_960_000),
        ];
        for (documents, builds, lookups) in table {
            assert_eq!(lookups_for_build(documents, builds), lookups);
        }
    }
}
