//! `_shard_doc`: a sort value that is unique within a point in time.
//!
//! A shard sorts by it as by `_doc`. The coordinator puts the shard's position in the point in time
//! above that number.

use super::SortValue;
use crate::query_phase::QueryResult;
use crate::source::SearchSource;

const SHARD_DOC: &str = "_shard_doc";
/// The bits of the number within a shard. With up to 8,192 shards, the whole value is exact in
/// JavaScript.
const DOC_BITS: u32 = 40;

impl SearchSource {
    /// Returns the place of `_shard_doc` in the sort, and the lowest value of the shard at
    /// `position`.
    fn shard_doc(&self, position: usize) -> Option<(usize, i64)> {
        self.pit.as_ref()?;
        let key = self.sort.iter().position(|spec| spec.field == SHARD_DOC)?;
        Some((key, i64::try_from(position).ok()? << DOC_BITS))
    }

    /// Returns the search as the shard at `position` must run it, if that differs: `search_after`
    /// in the numbers of that shard.
    pub fn for_shard_at(&self, position: usize) -> Option<SearchSource> {
        let (key, base) = self.shard_doc(position)?;
        let mut after = self.search_after.clone()?;
        let value = after.get_mut(key)?;
        *value = value
            .as_i64()
            .or_else(|| value.as_str()?.parse().ok())?
            .saturating_sub(base)
            .into();
        Some(SearchSource {
            search_after: Some(after),
            ..self.clone()
        })
    }

    /// Makes the `_shard_doc` values that the shard at `position` has found unique.
    pub fn add_shard_position(&self, position: usize, result: &mut QueryResult) {
        let Some((key, base)) = self.shard_doc(position) else {
            return;
        };
        for top_doc in &mut result.top_docs {
            if let Some(SortValue::Long(value)) = top_doc.sort.get_mut(key) {
                *value += base;
            }
        }
    }
}
