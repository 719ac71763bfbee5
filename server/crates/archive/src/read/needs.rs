//! What timelines need of the timelines before them, so that nothing removes it.
//!
//! A timeline inherits only in its first mark, and a new base shares files only with the one that
//! it replaces. So no mark needs more than the oldest that can be restored.

use super::READS_MAX;
use super::reach::Extent;
use crate::format::{MarkId, TimelineStore, keys};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Result, join_in_batches};

/// The objects that some timelines need of others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The records and files of bases.
    pub keys: BTreeSet<String>,
    /// By timeline, the lowest number of its marks and packs.
    pub marks_from: BTreeMap<String, u64>,
}

impl Needs {
    /// Adds what a timeline needs of others, from its floor on. One without marks needs nothing.
    ///
    /// # Errors
    /// That cannot be read, so nothing may be removed.
    #[tandem_common::boxed]
    pub async fn add_timeline(&mut self, store: &TimelineStore) -> Result<()> {
        let Some(extent) = Extent::of(store).await? else {
            return Ok(());
        };
        self.add_from(store, extent.oldest).await
    }

    /// The same from the mark `full` on.
    ///
    /// # Errors
    /// As [`Self::add_timeline`].
    #[tandem_common::boxed]
    pub async fn add_from(&mut self, store: &TimelineStore, full: MarkId) -> Result<()> {
        if store
            .record()
            .await?
            .is_some_and(|record| !record.continues_parent())
        {
            return Ok(());
        }
        let (_, catalogue) = store.open(full).await?;
        let mut needed = Vec::new();
        let mut reads = Vec::new();
        for (_, _, log, _) in catalogue.shards() {
            for part in &log.inherited {
                let first = self
                    .marks_from
                    .entry(part.timeline.clone())
                    .or_insert(part.since);
                *first = part.since.min(*first);
            }
            if let Some(base) = log.base.files() {
                needed.push(base.record.clone());
                reads.push(store.base(base));
            }
        }
        for record in join_in_batches(READS_MAX, reads).await {
            needed.extend(record?.files.into_iter().map(|file| file.key));
        }
        self.keys.extend(
            needed
                .into_iter()
                .filter(|key| keys::owner(key) != Some(store.timeline.as_str())),
        );
        Ok(())
    }

    /// Whether any object of a timeline is needed.
    pub fn names(&self, timeline: &str) -> bool {
        self.marks_from.contains_key(timeline)
            || self
                .keys
                .iter()
                .any(|key| keys::owner(key) == Some(timeline))
    }
}
