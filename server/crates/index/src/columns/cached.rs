//! The open columns of a segment, as entries of the node's cache.

use super::numbers::NumberColumn;
use super::texts::TextColumn;
use smallvec::SmallVec;
use std::sync::{Arc, Weak};
use tandem_common::Result;
use tandem_common::cache::Cache;

/// The size of an open dictionary. Its index is read in place.
const TEXT_COLUMN_BYTES: usize = 512;

/// tantivy's name of a column. A usual one is kept inline, so that a hit allocates nothing.
type Name = SmallVec<[u8; 64]>;

#[derive(Clone, PartialEq, Eq, Hash)]
struct NumbersOf(Name);

#[derive(PartialEq, Eq, Hash)]
struct TextsOf(Name);

/// The open columns of one segment. That the segment has no column of a name is cached too.
pub(super) struct OpenColumns(Arc<Cache>);

/// Where a column is cached, so that it can correct its size once searches have made it compute
/// more.
pub(super) struct ColumnEntry {
    cache: Weak<Cache>,
    key: NumbersOf,
}

fn bytes_of(column: &Option<Arc<NumberColumn>>) -> usize {
    column.as_deref().map_or(0, NumberColumn::memory_bytes)
}

impl OpenColumns {
    pub(super) fn new(cache: Arc<Cache>) -> Self {
        OpenColumns(cache)
    }

    pub(super) fn numbers(
        &self,
        name: &str,
        open: impl FnOnce() -> Result<Option<NumberColumn>>,
    ) -> Result<Option<Arc<NumberColumn>>> {
        let key = || NumbersOf(Name::from_slice(name.as_bytes()));
        let cached_here = |column: NumberColumn| {
            Arc::new(column.cached_as(ColumnEntry {
                cache: Arc::downgrade(&self.0),
                key: key(),
            }))
        };
        self.0
            .get(key(), bytes_of, || Ok(open()?.map(cached_here)))
            .map(Arc::unwrap_or_clone)
    }

    pub(super) fn texts(
        &self,
        name: &str,
        open: impl FnOnce() -> Result<Option<TextColumn>>,
    ) -> Result<Option<TextColumn>> {
        self.0
            .get(
                TextsOf(Name::from_slice(name.as_bytes())),
                |_| TEXT_COLUMN_BYTES,
                open,
            )
            .map(Arc::unwrap_or_clone)
    }
}

impl ColumnEntry {
    /// Measures the entry again, unless it has been evicted.
    pub(super) fn update_size(&self) {
        let Some(cache) = self.cache.upgrade() else {
            return;
        };
        if let Some(column) = cache.find::<NumbersOf, Option<Arc<NumberColumn>>>(&self.key) {
            cache.keep(self.key.clone(), &column, bytes_of(&column));
        }
    }
}
