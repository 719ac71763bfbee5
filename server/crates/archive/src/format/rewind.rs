//! Reads the marks of a timeline from newer to older, in constant memory. Listings only say what to
//! read ahead, so one that lies costs time and nothing else.

use super::{MarkId, TimelineStore};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use tandem_common::{Result, join_all};

/// How many marks are read at once.
const READS_MAX: usize = 32;

/// Reads marks as `T`, which may have only some of their fields.
pub(crate) struct Rewind<T> {
    store: TimelineStore,
    /// No mark below this number is read ahead.
    first: u64,
    listed_hour: Option<i64>,
    listed: Vec<MarkId>,
    ahead: BTreeMap<MarkId, Result<T>>,
}

impl<T: DeserializeOwned + Send + 'static> Rewind<T> {
    pub(crate) fn new(store: TimelineStore, first: u64) -> Self {
        Self {
            store,
            first,
            listed_hour: None,
            listed: Vec::new(),
            ahead: BTreeMap::new(),
        }
    }

    pub(crate) async fn read(&mut self, id: MarkId) -> Result<T> {
        if !id.is_full && id.number > self.first && !self.ahead.contains_key(&id) {
            self.read_ahead(id).await?;
        }
        match self.ahead.remove(&id) {
            Some(mark) => mark,
            None => self.store.read(id.key(&self.store.timeline)).await,
        }
    }

    async fn read_ahead(&mut self, last: MarkId) -> Result<()> {
        if self.listed_hour != Some(last.hour()) {
            self.listed = self.store.marks_of_hour(last.hour()).await?;
            self.listed_hour = Some(last.hour());
        }
        if self.listed.binary_search(&last).is_err() {
            return Ok(());
        }
        let ids: Vec<MarkId> = self
            .listed
            .iter()
            .rev()
            .copied()
            .filter(|id| *id <= last && id.number >= self.first)
            .take(READS_MAX)
            .collect();
        let mut reads = Vec::new();
        for id in &ids {
            reads.push(self.store.read::<T>(id.key(&self.store.timeline)));
        }
        let marks = join_all(reads).await;
        self.ahead = ids.into_iter().zip(marks).collect();
        Ok(())
    }
}
