//! Numeric access to the doc values of segments. Open columns are kept in the node's cache.
//!
//! Opening a column reads the headers of all its blocks, which takes longer than most searches do.
//! A segment never changes, so its open columns are reused by later searchers.
//!
//! [`SegmentView::numbers`] returns a [`NumberColumn`]. It has bounds on the values of each block
//! of 512 rows without reading the block, and decodes a block at once. Code that visits many
//! documents should work block by block.

pub(crate) mod addresses;
mod cached;
mod counts;
mod cursor;
mod files;
mod filter_cache;
mod layout;
mod live_docs;
mod masked;
mod numbers;
mod packed;
mod runs;
#[cfg(test)]
mod tests;
mod texts;

pub use addresses::Addresses;
pub use counts::most_values;
pub use cursor::FirstValues;
pub(crate) use files::SegmentFiles;
pub use filter_cache::CacheLookup;
pub use filter_cache::CachedMatches;
pub(crate) use filter_cache::FilterCache;
pub use live_docs::LiveDocs;
pub(crate) use masked::MaskedColumn;
pub use numbers::BlockBits;
pub use numbers::BlockValues;
pub use numbers::NumberColumn;
pub use numbers::StepReader;
pub use numbers::first_bits;
pub use numbers::group_blocks;
pub use numbers::set_bits;
pub use packed::BLOCK;
pub use packed::Steps;
pub(crate) use packed::bits_at;
pub use runs::Run;
pub use texts::TextColumn;

use super::caches::ShardCaches;
use super::doc_store::DocStore;
use super::id_filter::IdFilterSlot;
use super::inverted::{InvertedIndex, InvertedIndices};
use super::schema::name_among;
use super::vectors::{SegmentVectors, VectorLookup, usage};
use cached::OpenColumns;
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use tandem_common::cache::Cache;
use tandem_common::{Error, Result, budget};
use tantivy::columnar::DynamicColumnHandle;
use tantivy::index::SegmentId;
use tantivy::schema::Field;
use tantivy::{DocId, SegmentReader};

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("cannot read the index: {error}"))
}

/// Reads the sequence number of a document's last change from the `_seq_no` column.
pub fn seq_no_of(numbers: Option<&NumberColumn>, doc: DocId) -> i64 {
    numbers
        .and_then(|numbers| numbers.first(doc))
        .map_or(i64::MAX, tantivy::u64_to_i64)
}

/// How field-level security restricts a column.
pub(crate) enum ColumnRule {
    Hidden,
    Masked(MaskedColumn),
}

/// The vector fields of one segment.
type OpenVectors = Arc<[Arc<SegmentVectors>]>;

/// The cache key of the vectors of a field, with the norms that searches have computed.
#[derive(PartialEq, Eq, Hash)]
struct WithNorms(Field);

/// The open columns of one segment.
pub struct SegmentView {
    caches: Arc<ShardCaches>,
    columns: OpenColumns,
    inverted: InvertedIndices,
    pub(crate) id_filter: IdFilterSlot,
    runs: OnceLock<Option<Box<[Run]>>>,
    vectors: Mutex<Option<OpenVectors>>,
    pub(crate) vector_lookup: OnceLock<VectorLookup>,
    doc_store: Arc<OnceLock<DocStore>>,
    /// The matches of filters that came repeatedly.
    pub filters: FilterCache,
    /// Whatever else searches have computed from the segment.
    pub derived: Arc<Cache>,
    /// The fielddata of text fields, by field.
    pub(crate) field_data: Arc<Cache>,
    /// The size of the terms of a field. It is not in the cache, because statistics ask for it
    /// often and on network threads.
    pub(crate) dictionary_bytes: Mutex<HashMap<Field, u64>>,
    /// The files of the segment.
    pub files: SegmentFiles,
    /// By tantivy's name.
    rules: HashMap<Box<str>, ColumnRule>,
}

impl Default for SegmentView {
    fn default() -> Self {
        SegmentView::empty(&Arc::default())
    }
}

impl SegmentView {
    fn empty(caches: &Arc<ShardCaches>) -> Self {
        SegmentView {
            caches: Arc::clone(caches),
            columns: OpenColumns::new(caches.columns.cache()),
            inverted: InvertedIndices::default(),
            id_filter: IdFilterSlot::new(caches.id_filters.cache()),
            runs: OnceLock::new(),
            vectors: Mutex::default(),
            vector_lookup: OnceLock::new(),
            doc_store: Arc::default(),
            filters: FilterCache::new(caches.filters.cache()),
            derived: caches.others.cache(),
            field_data: Arc::default(),
            dictionary_bytes: Mutex::default(),
            files: SegmentFiles::default(),
            rules: HashMap::new(),
        }
    }

    fn new(segment: &SegmentReader, caches: &Arc<ShardCaches>) -> Arc<Self> {
        let files = SegmentFiles::of(segment);
        Arc::new(SegmentView {
            inverted: InvertedIndices::new(segment, &files),
            files,
            ..SegmentView::empty(caches)
        })
    }

    /// Returns a view of the same segment that obeys these rules, and shares no cache with this one
    /// but the doc store and, unless a field is masked, the fielddata.
    pub(crate) fn under(&self, rules: HashMap<Box<str>, ColumnRule>) -> SegmentView {
        let masks = rules
            .values()
            .any(|rule| matches!(rule, ColumnRule::Masked(_)));
        let field_data = if masks {
            Arc::default()
        } else {
            Arc::clone(&self.field_data)
        };
        SegmentView {
            files: self.files.clone(),
            doc_store: Arc::clone(&self.doc_store),
            field_data,
            rules,
            ..SegmentView::empty(&self.caches)
        }
    }

    /// Returns the doc store, or `None` if a merge deleted its file before this view could hold it.
    /// The first call blocks.
    pub(crate) fn doc_store(&self) -> Result<Option<&DocStore>> {
        if let Some(open) = self.doc_store.get() {
            return Ok(Some(open));
        }
        let Ok(file) = self.files.open("store") else {
            return Ok(None);
        };
        let opened = DocStore::open(file)
            .map_err(failed)?
            .cached_in(self.caches.stored_blocks.blocks());
        Ok(Some(self.doc_store.get_or_init(|| opened)))
    }

    /// Returns the name of a leaf's field. That of a masked field is only among the rules.
    fn name_of<'p>(&self, segment: &SegmentReader, path: &'p str) -> Cow<'p, str> {
        name_among(path, |escaped| {
            self.rules.contains_key(escaped) || segment.schema().get_field(escaped).is_ok()
        })
    }

    fn handles(&self, segment: &SegmentReader, path: &str) -> Result<Vec<DynamicColumnHandle>> {
        match self.rules.get(path) {
            None => segment
                .fast_fields()
                .dynamic_column_handles(path)
                .map_err(failed),
            Some(ColumnRule::Hidden) => Ok(Vec::new()),
            Some(ColumnRule::Masked(column)) => {
                column.handles(&self.files, path, &self.caches.columns)
            }
        }
    }

    /// Returns the column of a field as numbers, or `None` if no document has a value. The first
    /// call blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn numbers(
        &self,
        segment: &SegmentReader,
        path: &str,
    ) -> Result<Option<Arc<NumberColumn>>> {
        self.numbers_named(segment, &self.name_of(segment, path))
    }

    /// As [`Self::numbers`], by tantivy's name. This reaches a metadata field whose name a leaf has
    /// too.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn numbers_named(
        &self,
        segment: &SegmentReader,
        path: &str,
    ) -> Result<Option<Arc<NumberColumn>>> {
        let open = |handle: &DynamicColumnHandle| NumberColumn::open(handle, segment.max_doc());
        self.columns.numbers(path, || {
            Ok(self.handles(segment, path)?.first().map(open).transpose()?)
        })
    }

    /// Returns the dictionary of a string field. The first call blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn texts(&self, segment: &SegmentReader, path: &str) -> Result<Option<TextColumn>> {
        let path = &*self.name_of(segment, path);
        self.columns.texts(path, || {
            Ok(self
                .handles(segment, path)?
                .first()
                .map(TextColumn::open)
                .transpose()?
                .flatten())
        })
    }

    /// Returns the terms and postings of a field. The first call blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn inverted_index(
        &self,
        segment: &SegmentReader,
        field: Field,
    ) -> tantivy::Result<Arc<InvertedIndex>> {
        self.inverted.get(segment, &self.files, field)
    }

    /// Returns the vectors of a field, or `None` if no document has one. The first call blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn vectors(&self, field: Field) -> Result<Option<Arc<SegmentVectors>>> {
        let Some(open) = self
            .all_vectors()?
            .iter()
            .find(|vectors| vectors.field() == field)
            .cloned()
        else {
            return Ok(None);
        };
        if open.norms_bytes() == 0 {
            return Ok(Some(open));
        }
        // The norms are the only part that grows with the segment, so searches collect them in a
        // copy that the cache can evict.
        self.derived
            .get(WithNorms(field), SegmentVectors::norms_bytes, || {
                Ok(open.without_norms())
            })
            .map(Some)
    }

    pub(crate) fn all_vectors(&self) -> Result<OpenVectors> {
        if let Some(open) = self.open_vectors() {
            usage::HITS.count();
            return Ok(open);
        }
        // Opening reads the doc ids of all vectors.
        budget::abandon_slice();
        let opened = SegmentVectors::of_files(&|extension| self.files.open(extension))
            .inspect_err(|_| usage::FAILED_LOADS.count());
        let opened: OpenVectors = opened.map_err(failed)?.into_iter().map(Arc::new).collect();
        usage::LOADS.count();
        Ok(Arc::clone(self.vectors.lock().insert(opened)))
    }

    pub(crate) fn open_vectors(&self) -> Option<OpenVectors> {
        self.vectors.lock().clone()
    }

    pub(crate) fn close_vectors(&self) {
        *self.vectors.lock() = None;
    }

    /// Returns the runs of documents with increasing sequence numbers, or `None` if there are too
    /// many to be useful. The first call blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn runs(&self, segment: &SegmentReader) -> Result<Option<&[Run]>> {
        if let Some(known) = self.runs.get() {
            return Ok(known.as_deref());
        }
        let column = self.numbers(segment, "_seq_no")?;
        Ok(self
            .runs
            .get_or_init(|| column.and_then(|column| runs::find(&column)))
            .as_deref())
    }
}

/// The segment views of a shard.
pub struct SegmentViews {
    kept: Mutex<HashMap<SegmentId, Arc<SegmentView>>>,
    last_unsearched: Mutex<Option<(SegmentId, Arc<SegmentView>)>>,
    pub(crate) across_segments: Arc<Cache>,
    pub(crate) caches: Arc<ShardCaches>,
}

impl Default for SegmentViews {
    fn default() -> Self {
        let caches = Arc::<ShardCaches>::default();
        SegmentViews {
            kept: Mutex::default(),
            last_unsearched: Mutex::default(),
            across_segments: caches.others.cache(),
            caches,
        }
    }
}

impl SegmentViews {
    /// Returns the view of a segment. If no searcher has that yet, the view is kept until the next
    /// searcher is made.
    pub fn of_one(&self, segment: &SegmentReader) -> Arc<SegmentView> {
        if let Some(view) = self.kept.lock().get(&segment.segment_id()) {
            return Arc::clone(view);
        }
        // The end of a merge applies hundreds of removals to its segment, which no searcher has
        // yet.
        let mut last = self.last_unsearched.lock();
        match &*last {
            Some((id, view)) if *id == segment.segment_id() => Arc::clone(view),
            _ => Arc::clone(
                &last
                    .insert((
                        segment.segment_id(),
                        SegmentView::new(segment, &self.caches),
                    ))
                    .1,
            ),
        }
    }

    /// Returns the views of a searcher's segments, in order. Views of other segments are evicted,
    /// and live on only while a searcher holds them.
    pub fn of(&self, segments: &[SegmentReader]) -> Arc<[Arc<SegmentView>]> {
        *self.last_unsearched.lock() = None;
        let mut kept = self.kept.lock();
        kept.retain(|_, view| view.files.is_complete());
        let views: Arc<[Arc<SegmentView>]> = segments
            .iter()
            .map(|segment| {
                Arc::clone(
                    kept.entry(segment.segment_id())
                        .or_insert_with(|| SegmentView::new(segment, &self.caches)),
                )
            })
            .collect();
        if kept.len() > segments.len() {
            kept.retain(|id, _| segments.iter().any(|segment| segment.segment_id() == *id));
        }
        views
    }
}
