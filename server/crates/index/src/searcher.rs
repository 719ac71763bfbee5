//! An immutable point-in-time view of a shard for readers.

mod operations;
mod origins;
mod reopen;
mod restricted;
mod set_aside;
mod statistics;
mod thresholds;

pub use operations::Found;
pub use origins::Origin;
pub use restricted::Shown;
pub use statistics::VisibleCounts;
pub use tandem_redaction::FieldRules;
pub use thresholds::Thresholds;

use super::caches::ShardCaches;
use super::columns::{LiveDocs, SegmentView, SegmentViews};
use super::inverted::InvertedIndex;
use super::schema::ShardSchema;
use crate::stored_document::GetResult;
use restricted::Restricted;
use std::collections::{BTreeMap, HashSet};
use std::convert::Infallible;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tandem_analysis::{AnalyzerRegistry, Similarities};
use tandem_common::cache::Cache;
use tandem_common::env::fs;
use tandem_common::{Error, NodeId, Result, SeqNo, ShardId};
use tandem_mapping::{DerivedFields, FieldType};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocAddress, DocSet as _, SegmentReader, TERMINATED};

/// The blocks that tantivy's own doc store readers cache. One is used only if the view of a segment
/// lacks the file, for one document.
pub const STORED_BLOCKS_CACHED: usize = 0;

/// The number of searchers created in this process.
static SEARCHERS: AtomicU64 = AtomicU64::new(0);

/// The snapshot of a shard that searches run on. Cheap to clone.
#[derive(Clone)]
pub struct ShardSearcher {
    /// The shard.
    pub shard: ShardId,
    /// The aliases of the index, and its data stream. The engine does not know them, so the caller
    /// sets them before a search.
    pub aliases: Arc<[String]>,
    /// The node that has the shard. The caller sets it, like the aliases.
    pub node: Option<NodeId>,
    /// The derived fields of the mapping. They change without a refresh, so the caller may set
    /// newer ones.
    pub derived: Arc<DerivedFields>,
    /// The tantivy searcher.
    pub searcher: tantivy::Searcher,
    /// The tantivy schema and the mapping it was built from.
    pub schema: Arc<ShardSchema>,
    /// The index contains every operation up to this sequence number, and none above it.
    pub checkpoint: SeqNo,
    /// The analyzers of the index.
    pub analysis: Arc<AnalyzerRegistry>,
    /// The similarities that score text fields.
    pub similarities: Arc<Similarities>,
    /// An id that is unique within the process.
    pub number: u64,
    /// What searches have computed from several segments. Earlier and later searchers of the shard
    /// share it.
    pub across_segments: Arc<Cache>,
    /// Where its searches change their method.
    pub thresholds: &'static Thresholds,
    /// Indexed by segment ordinal.
    opened: Arc<[Opened]>,
    /// Indexed by segment ordinal.
    views: Arc<[Arc<SegmentView>]>,
    /// Set if it shows only what a user's roles allow.
    restricted: Option<Arc<Restricted>>,
    /// What depends on its deletions: its live documents, and the restricted searchers derived from
    /// it.
    own_cache: Arc<Cache>,
    /// The caches of all searchers of the shard.
    pub(crate) caches: Arc<ShardCaches>,
}

/// The readers of a segment that belong to one searcher. Cached, because opening them costs more
/// than a lookup.
#[derive(Default)]
struct Opened {
    ids: OnceLock<Arc<InvertedIndex>>,
}

/// The cache key of the live documents of the segment with this ordinal.
#[derive(PartialEq, Eq, Hash)]
struct LiveDocsOf(u32);

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("cannot read the index: {error}"))
}

impl std::fmt::Debug for ShardSearcher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ShardSearcher({})", self.number)
    }
}

impl ShardSearcher {
    /// Wraps a tantivy searcher that contains the operations up to `checkpoint`.
    pub fn new(
        shard: ShardId,
        searcher: tantivy::Searcher,
        schema: Arc<ShardSchema>,
        checkpoint: SeqNo,
        (analysis, views): (Arc<AnalyzerRegistry>, Arc<SegmentViews>),
    ) -> Self {
        let opened = searcher
            .segment_readers()
            .iter()
            .map(|_| Opened::default())
            .collect();
        let number = SEARCHERS.fetch_add(1, Ordering::Relaxed);
        let across_segments = Arc::clone(&views.across_segments);
        let caches = Arc::clone(&views.caches);
        let views = views.of(searcher.segment_readers());
        let similarities = Arc::clone(analysis.similarities());
        ShardSearcher {
            shard,
            aliases: Arc::default(),
            node: None,
            derived: Arc::new(schema.mapping().derived().clone()),
            searcher,
            schema,
            checkpoint,
            analysis,
            similarities,
            number,
            across_segments,
            thresholds: &Thresholds::DEFAULT,
            opened,
            views,
            restricted: None,
            own_cache: caches.others.cache(),
            caches,
        }
    }

    /// Returns the number of documents in all segments, including deleted ones.
    pub fn documents(&self) -> u64 {
        self.searcher
            .segment_readers()
            .iter()
            .map(|segment| u64::from(segment.max_doc()))
            .sum()
    }

    /// Returns the names by which a query on `_index` finds this shard. In a search from another
    /// cluster they begin with `cluster:`.
    pub fn index_names(&self) -> impl Iterator<Item = String> {
        let cluster = self
            .shard
            .index
            .rfind(':')
            .and_then(|colon| self.shard.index.get(..=colon))
            .unwrap_or_default();
        std::iter::once(self.shard.index.clone()).chain(
            self.aliases
                .iter()
                .map(move |alias| format!("{cluster}{alias}")),
        )
    }

    /// Returns what searches keep with a segment.
    pub fn view(&self, segment: &SegmentReader) -> Arc<SegmentView> {
        let id = segment.segment_id();
        let found = self
            .searcher
            .segment_readers()
            .iter()
            .zip(&*self.views)
            .find(|(reader, _)| reader.segment_id() == id);
        found.map(|(_, view)| Arc::clone(view)).unwrap_or_default()
    }

    /// Returns the cached segment views, in segment order.
    pub fn views(&self) -> &[Arc<SegmentView>] {
        &self.views
    }

    /// As [`Self::views`], for a holder that outlives a borrow of this searcher.
    pub fn shared_views(&self) -> Arc<[Arc<SegmentView>]> {
        Arc::clone(&self.views)
    }

    /// Returns the live documents of the segment with this ordinal, or `None` if it has no deleted
    /// ones.
    pub fn live_docs(&self, ord: u32) -> Option<Arc<LiveDocs>> {
        let alive = self
            .searcher
            .segment_readers()
            .get(ord as usize)?
            .alive_bitset()?;
        let Ok(live_docs) = self.own_cache.get(LiveDocsOf(ord), LiveDocs::bytes, || {
            Ok::<_, Infallible>(LiveDocs::new(alive))
        });
        Some(live_docs)
    }

    pub(crate) fn ids(&self, ord: usize) -> Result<&Arc<InvertedIndex>> {
        let opened = &self.opened[ord].ids;
        if let Some(ids) = opened.get() {
            return Ok(ids);
        }
        let ids = self.views[ord]
            .inverted_index(&self.searcher.segment_readers()[ord], self.schema.id())
            .map_err(failed)?;
        Ok(opened.get_or_init(|| ids))
    }

    /// Looks up the live document with this id. Blocks if the pages are not in memory.
    pub fn find(&self, id: &str) -> Result<Option<Found>> {
        self.find_where(id, |ord| {
            self.views[ord]
                .id_filter()
                .is_none_or(|filter| filter.may_have(id))
        })
    }

    /// As [`Self::find`] for each id, but asks the cache for the filters of the segments only once.
    pub fn find_all(&self, ids: &[String]) -> Result<Vec<Option<Found>>> {
        let filters: Vec<_> = self.views.iter().map(|view| view.id_filter()).collect();
        ids.iter()
            .map(|id| {
                self.find_where(id, |ord| {
                    filters[ord]
                        .as_ref()
                        .is_none_or(|filter| filter.may_have(id))
                })
            })
            .collect()
    }

    /// Looks an id up in the segments whose ordinals `may_have_id` accepts.
    fn find_where(&self, id: &str, may_have_id: impl Fn(usize) -> bool) -> Result<Option<Found>> {
        for (ord, segment) in self
            .searcher
            .segment_readers()
            .iter()
            .enumerate()
            .filter(|(ord, _)| may_have_id(*ord))
        {
            let ids = self.ids(ord)?;
            let Some(info) = ids.get(id.as_bytes()).map_err(failed)? else {
                continue;
            };
            let mut postings = ids
                .read_postings_from_terminfo(&info, IndexRecordOption::Basic)
                .map_err(failed)?;
            while postings.doc() != TERMINATED {
                if !segment.is_deleted(postings.doc()) {
                    return self
                        .found_at(DocAddress::new(ord as u32, postings.doc()))
                        .map(Some);
                }
                postings.advance();
            }
        }
        Ok(None)
    }

    /// Returns the live document with this id. Blocks if the pages are not in memory.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn get(&self, id: &str) -> Result<Option<GetResult>> {
        self.find(id)?.map(|found| self.fetch(&found)).transpose()
    }

    /// Returns the id of some live document, if there is one. Blocks if the pages are not in
    /// memory.
    pub fn sample_id(&self) -> Result<Option<String>> {
        let largest = (0..)
            .zip(self.searcher.segment_readers())
            .max_by_key(|(_, segment)| segment.num_docs());
        let Some((ordinal, segment)) = largest else {
            return Ok(None);
        };
        // Nested documents have no id, and precede their root.
        let Some(last) = (0..segment.max_doc()).rfind(|doc| !segment.is_deleted(*doc)) else {
            return Ok(None);
        };
        Ok(self
            .stored(DocAddress::new(ordinal, last))?
            .take_text(self.schema.id()))
    }

    /// Returns the address of the live document with this id.
    pub fn address_of(&self, id: &str) -> Result<Option<DocAddress>> {
        Ok(self.find(id)?.map(|found| found.address))
    }

    /// Returns the bytes of the completion dictionaries, by field path. Blocks if there are new
    /// segments.
    pub fn suggestion_bytes(&self) -> BTreeMap<String, u64> {
        let mut sums = BTreeMap::new();
        for (number, leaf) in (0..)
            .zip(self.schema.mapping().leaves())
            .filter(|(_, leaf)| leaf.field_type == FieldType::Completion)
        {
            let Some(field) = self.schema.second_field(number) else {
                continue;
            };
            // Report 0 on an error; a later call tries again.
            let bytes = self.dictionary_bytes(field).unwrap_or(0);
            sums.insert(leaf.path.to_string(), bytes);
        }
        sums
    }

    /// Returns tantivy's name of a field.
    pub fn name(&self, field: tantivy::schema::Field) -> &str {
        self.schema.tantivy().get_field_name(field)
    }

    /// Loads a document that [`Self::find`] returned. Blocks if the pages are not in memory.
    pub fn fetch(&self, found: &Found) -> Result<GetResult> {
        let document = self.stored(found.address)?;
        let routing = document.text(self.schema.routing()).map(str::to_owned);
        let source = document.into_bytes(self.schema.source());
        Ok(GetResult {
            version: found.version,
            seq_no: found.seq_no,
            op_term: found.op_term,
            routing,
            source,
        })
    }

    /// Returns the size of this searcher's segment files and of the last commit in `folder`.
    /// tantivy's own space usage requires every field of a segment to be in the searcher's schema,
    /// which is briefly untrue after a field is added. Blocking, but reads only file metadata.
    pub fn bytes_in(&self, folder: &Path) -> u64 {
        let mine: HashSet<String> = self
            .searcher
            .segment_readers()
            .iter()
            .map(|reader| reader.segment_id().uuid_string())
            .collect();
        bytes_of(folder, |segment| mine.contains(segment))
            + fs::file_len(&folder.join("meta.json")).unwrap_or(0)
    }
}

/// Returns the size of one segment's files. Blocking, but reads only file metadata.
pub fn files_bytes(folder: &Path, segment: &str) -> u64 {
    bytes_of(folder, |other| other == segment)
}

fn bytes_of(folder: &Path, wanted: impl Fn(&str) -> bool) -> u64 {
    let files = fs::list(folder)
        .unwrap_or_default()
        .into_iter()
        .filter(|name| wanted(name.split('.').next().unwrap_or_default()));
    // A file deleted by a concurrent merge counts as 0.
    files
        .map(|name| fs::file_len(&folder.join(name)).unwrap_or(0))
        .sum()
}
