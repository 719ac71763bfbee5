//! Deletes objects of the archive. Nothing else does, and it first reads what every retained
//! timeline needs.
//!
//! A timeline gets a tombstone before it loses an object. So an interrupted removal is finished by
//! the next, and so is one that had to leave objects for another timeline.

use super::retention::{ancestors_of, needed_from};
use crate::format::{MarkId, TimelineStore, keys};
use crate::read::needs::Needs;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::units::iso_time;
use tandem_common::{Result, join_in_batches, log};
use tandem_repository::Repository;

/// How many objects are deleted at once.
const REMOVALS_MAX: usize = 16;
/// The content of a tombstone whose writer could not delete. The cluster that expires for it may
/// retain the timeline for longer.
const ANNOUNCED: &[u8] = b"announced";

/// What is to be deleted from a repository.
pub(crate) struct Removal {
    repository: Arc<Repository>,
    /// The ids of all timelines.
    pub(crate) timelines: BTreeSet<String>,
    /// Those that have a tombstone.
    pub(crate) tombstones: BTreeSet<String>,
    /// Those that go as a whole.
    pub(crate) expired: BTreeSet<String>,
    /// Those that lose what is below a floor.
    pub(crate) floors: BTreeMap<String, MarkId>,
    /// What stays in any case.
    pub(crate) needs: Needs,
    /// Whether only to count.
    pub(crate) dry_run: bool,
    removed: Removed,
}

/// What was deleted, or would be.
#[derive(Clone, Debug, Default)]
pub struct Removed {
    /// How many objects.
    pub objects: u64,
    /// Their size.
    pub bytes: u64,
    /// The timelines that can no longer be restored.
    pub timelines: Vec<String>,
    /// The removed ones that keep objects for other timelines.
    pub partly_kept: Vec<String>,
    /// What stays restorable, and what was removed before.
    pub notes: Vec<String>,
}

impl Removal {
    /// Lists the timelines. Nothing is to be deleted yet.
    pub(crate) async fn new(repository: Arc<Repository>) -> Result<Self> {
        let mut timelines = BTreeSet::new();
        let mut tombstones = BTreeSet::new();
        for store in TimelineStore::all(&repository).await? {
            if store.is_removed().await? {
                tombstones.insert(store.timeline.clone());
            }
            timelines.insert(store.timeline);
        }
        Ok(Self {
            repository,
            timelines,
            tombstones,
            expired: BTreeSet::new(),
            floors: BTreeMap::new(),
            needs: Needs::default(),
            dry_run: false,
            removed: Removed::default(),
        })
    }

    pub(crate) fn store(&self, timeline: &str) -> TimelineStore {
        TimelineStore {
            repository: Arc::clone(&self.repository),
            timeline: timeline.to_owned(),
        }
    }

    /// Returns the timelines that do not go as a whole.
    pub(crate) fn retained(&self) -> Vec<TimelineStore> {
        self.timelines
            .difference(&self.expired)
            .map(|timeline| self.store(timeline))
            .collect()
    }

    /// Carries it out. It deletes nothing unless it can read what the retained timelines need.
    #[tandem_common::boxed]
    pub(crate) async fn run(mut self) -> Result<Removed> {
        for store in self.retained() {
            match self.floors.get(&store.timeline) {
                Some(floor) => self.needs.add_from(&store, *floor).await?,
                None if self.tombstones.contains(&store.timeline) => {}
                None => self.needs.add_timeline(&store).await?,
            }
        }
        self.write_tombstones().await?;
        for store in self.retained() {
            if let Some(floor) = self.floors.get(&store.timeline).copied() {
                self.trim(&store, floor).await?;
                self.removed.notes.push(format!(
                    "Timeline {} is kept from {} on.",
                    store.timeline,
                    iso_time(floor.at_millis)
                ));
            }
        }
        let links = self.links().await?;
        for timeline in std::mem::take(&mut self.expired) {
            let store = self.store(&timeline);
            self.remove_below(&store, u64::MAX).await?;
            if self.needs.names(&timeline) {
                self.removed.partly_kept.push(timeline.clone());
            } else if !links.contains(&timeline) && !self.dry_run {
                remove_record(&store).await?;
            }
            if self.tombstones.contains(&timeline) {
                self.removed
                    .notes
                    .push(format!("Timeline {timeline} was removed already."));
            } else {
                self.removed.timelines.push(timeline);
            }
        }
        Ok(self.removed)
    }

    /// Lets the removed ancestors of a timeline lose what they have kept for it.
    #[tandem_common::boxed]
    pub(crate) async fn release_ancestors(&mut self, timeline: &str) -> Result<()> {
        let store = self.store(timeline);
        for ancestor in ancestors_of(&store).await? {
            let tombstone = self
                .repository
                .get(&keys::removed(&ancestor.timeline))
                .await?;
            if tombstone.is_some_and(|content| content != ANNOUNCED) {
                self.expired.insert(ancestor.timeline);
            }
        }
        Ok(())
    }

    /// Hides the expired timelines from restores.
    pub(crate) async fn write_tombstones(&self) -> Result<()> {
        for timeline in &self.expired {
            if !self.dry_run && !self.tombstones.contains(timeline) {
                let content = if self.repository.is_append_only() {
                    Bytes::from_static(ANNOUNCED)
                } else {
                    Bytes::from(timeline.clone())
                };
                self.repository
                    .put(&keys::removed(timeline), content)
                    .await?;
                log::info!(timeline, "a timeline of the archive is removed");
            }
        }
        Ok(())
    }

    /// Returns the timelines whose records lead from a retained timeline to one that keeps objects.
    async fn links(&self) -> Result<BTreeSet<String>> {
        let mut links = BTreeSet::new();
        for store in self.retained() {
            let parent = store.find().await?.and_then(|record| record.parent);
            if parent.is_some_and(|parent| self.expired.contains(&parent.timeline)) {
                let ancestors = ancestors_of(&store).await?;
                let stays = |ancestor: &TimelineStore| {
                    !self.expired.contains(&ancestor.timeline)
                        || self.needs.names(&ancestor.timeline)
                };
                let between = ancestors.iter().rposition(stays).unwrap_or(0);
                links.extend(
                    ancestors
                        .into_iter()
                        .take(between)
                        .map(|ancestor| ancestor.timeline),
                );
            }
        }
        Ok(links)
    }

    #[tandem_common::boxed]
    async fn trim(&mut self, store: &TimelineStore, floor: MarkId) -> Result<()> {
        let (_, catalogue) = store.open(floor).await?;
        // A later base shares files only with the one that it replaces, so it needs no older file
        // that these lack.
        let bases: Vec<_> = catalogue
            .shards()
            .filter_map(|(_, _, log, _)| log.base.files().cloned())
            .collect();
        for base in bases {
            let record = store.base(&base).await?;
            self.needs
                .keys
                .extend(record.files.into_iter().map(|file| file.key));
            self.needs.keys.insert(base.record);
        }
        self.remove_below(store, needed_from(&catalogue, floor))
            .await
    }

    /// Deletes the objects before the mark `first`, except those that are needed. `u64::MAX` stands
    /// for all.
    #[tandem_common::boxed]
    async fn remove_below(&mut self, store: &TimelineStore, first: u64) -> Result<()> {
        let timeline = &store.timeline;
        let first_mark = self
            .needs
            .marks_from
            .get(timeline)
            .map_or(first, |needed| first.min(*needed));
        let mut kept = None;
        if first_mark < u64::MAX {
            // Readers find the hours by their full marks, so what stays begins with one.
            kept = store
                .full_marks()
                .await?
                .into_iter()
                .rfind(|full| full.number <= first_mark);
            if kept.is_none() {
                return Ok(());
            }
        }
        let below = kept.map_or(u64::MAX, |full| full.number);
        let hour = kept.map_or(0, MarkId::hour);
        for last in [keys::marks(timeline, hour), keys::packs(timeline, hour)] {
            let hours = format!("{}/", parent_folder(last.trim_end_matches('/')));
            for (name, _) in store.repository.list_children(&hours).await? {
                let folder = format!("{name}/");
                if kept.is_none() || folder < last {
                    self.remove_in(&folder, below).await?;
                    self.prune(&name).await?;
                } else if folder == last {
                    // It may still be written, and so have a new object by the time it is pruned.
                    self.remove_in(&folder, below).await?;
                }
            }
        }
        let bases_below = if first == u64::MAX { first } else { below };
        for folder in self.remove_in(&keys::bases(timeline), bases_below).await? {
            self.prune(&folder).await?;
        }
        self.remove_in(&keys::full_marks(timeline), below).await?;
        Ok(())
    }

    /// Returns the folders that have lost an object.
    async fn remove_in(&mut self, folder: &str, below: u64) -> Result<BTreeSet<String>> {
        let mut expired = self.repository.list(folder).await?;
        expired.retain(|(key, _)| {
            keys::number_in(folder, key).is_some_and(|number| number < below)
                && !self.needs.keys.contains(key)
        });
        if !self.dry_run {
            let removals: Vec<_> = expired
                .iter()
                .map(|(key, _)| self.repository.remove(key))
                .collect();
            join_in_batches(REMOVALS_MAX, removals)
                .await
                .into_iter()
                .collect::<Result<()>>()?;
        }
        self.removed.objects += expired.len() as u64;
        self.removed.bytes += expired.iter().map(|(_, length)| length).sum::<u64>();
        Ok(expired
            .iter()
            .map(|(key, _)| parent_folder(key).to_owned())
            .collect())
    }

    async fn prune(&self, folder: &str) -> Result<()> {
        if self.dry_run {
            Ok(())
        } else {
            self.repository.prune(folder).await
        }
    }
}

fn parent_folder(key: &str) -> &str {
    key.rsplit_once('/').map_or(key, |(folder, _)| folder)
}

/// Removes the last traces of a timeline that has no objects left.
async fn remove_record(store: &TimelineStore) -> Result<()> {
    let timeline = &store.timeline;
    for folder in keys::folders(timeline) {
        store.repository.prune(&folder).await?;
    }
    for key in [
        keys::ended(timeline),
        keys::timeline(timeline),
        keys::removed(timeline),
    ] {
        store.repository.remove(&key).await?;
    }
    Ok(())
}
