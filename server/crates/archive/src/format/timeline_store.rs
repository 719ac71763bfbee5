//! Finds and reads the objects of one timeline. It takes no lock, and lists no more than the full
//! marks and single hours.

use super::{Catalogue, Mark, MarkId, Rewind, StoredBase, Timeline, damaged, keys, record};
use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, Result, blocking};
use tandem_repository::Repository;
use tandem_repository::layout::{ARCHIVE, ShardRecord};

/// How many full marks are tried for a copy of the record of their timeline.
const RECORD_COPIES_MAX: usize = 3;

/// One timeline in an open repository. An object that is missing or damaged is an `Error::Corrupt`
/// with its key.
#[derive(Clone)]
pub struct TimelineStore {
    /// The repository.
    pub repository: Arc<Repository>,
    /// The id of the timeline.
    pub timeline: String,
}

impl TimelineStore {
    /// Lists the timelines of a repository. One may have no mark, or have lost its record.
    pub async fn all(repository: &Arc<Repository>) -> Result<Vec<TimelineStore>> {
        let recorded = timeline_ids(repository, &keys::timelines()).await?;
        let mut ids = timeline_ids(repository, ARCHIVE).await?;
        ids.extend(recorded.iter().cloned());
        let mut stores = Vec::new();
        for timeline in ids {
            let store = TimelineStore {
                repository: Arc::clone(repository),
                timeline,
            };
            if recorded.contains(&store.timeline) || !store.full_marks().await?.is_empty() {
                stores.push(store);
            }
        }
        Ok(stores)
    }

    /// Returns another timeline of the same repository.
    pub fn sibling(&self, timeline: &str) -> TimelineStore {
        TimelineStore {
            repository: Arc::clone(&self.repository),
            timeline: timeline.to_owned(),
        }
    }

    /// Reads the record of the timeline, or else its copy in a full mark; `None` if both are lost.
    ///
    /// # Errors
    /// `Error::Corrupt` if a later release has written it.
    #[tandem_common::boxed]
    pub async fn record(&self) -> Result<Option<Timeline>> {
        let key = keys::timeline(&self.timeline);
        let stored = self.repository.get(&key).await?;
        if let Some(bytes) = stored.filter(|bytes| record::is_intact(&key, bytes)) {
            return record::decode(&key, &bytes).map(Some);
        }
        for id in self
            .full_marks()
            .await?
            .into_iter()
            .rev()
            .take(RECORD_COPIES_MAX)
        {
            if let Some(mark) = self.read_optional::<Mark>(id.key(&self.timeline)).await? {
                return Ok(mark.timeline.map(|copy| *copy));
            }
        }
        Ok(None)
    }

    /// Reads the record of the timeline, which must exist.
    pub async fn describe(&self) -> Result<Timeline> {
        self.record()
            .await?
            .ok_or_else(|| damaged(&keys::timeline(&self.timeline), "is missing or damaged"))
    }

    /// The same; `None` if it is missing or damaged.
    pub async fn find(&self) -> Result<Option<Timeline>> {
        match self.describe().await {
            Err(Error::Corrupt { .. }) => Ok(None),
            read => read.map(Some),
        }
    }

    /// Whether it has expired or was removed. What is left of it only serves other timelines.
    pub async fn is_removed(&self) -> Result<bool> {
        Ok(self
            .repository
            .get(&keys::removed(&self.timeline))
            .await?
            .is_some())
    }

    /// Lists the full marks, oldest first. Each hour with marks has one.
    pub async fn full_marks(&self) -> Result<Vec<MarkId>> {
        self.list(&keys::full_marks(&self.timeline)).await
    }

    /// Lists the other marks of an hour, oldest first.
    pub async fn marks_of_hour(&self, hour: i64) -> Result<Vec<MarkId>> {
        self.list(&keys::marks(&self.timeline, hour)).await
    }

    /// Finds the last mark up to a time. It may be below the floor that the newest one names.
    pub async fn last_until(&self, at_millis: i64) -> Result<Option<MarkId>> {
        let is_early = |id: &MarkId| id.at_millis <= at_millis;
        let Some(full) = self.full_marks().await?.into_iter().rfind(is_early) else {
            return Ok(None);
        };
        Ok(self
            .marks_of_hour(full.hour())
            .await?
            .into_iter()
            .rfind(is_early)
            .max(Some(full)))
    }

    /// Finds the mark with a number. Of two with one number, the later one has replaced a failed
    /// attempt.
    pub async fn numbered(&self, number: u64) -> Result<Option<MarkId>> {
        let mut listed = self.full_marks().await?;
        if let Some(hour) = listed
            .iter()
            .rfind(|full| full.number <= number)
            .map(|full| full.hour())
        {
            listed.extend(self.marks_of_hour(hour).await?);
        }
        Ok(listed.into_iter().filter(|id| id.number == number).max())
    }

    /// Finds the newest mark.
    pub async fn newest(&self) -> Result<Option<MarkId>> {
        self.last_until(i64::MAX).await
    }

    /// Reads a mark.
    pub async fn mark(&self, id: MarkId) -> Result<Mark> {
        self.read(id.key(&self.timeline)).await
    }

    /// Reads a mark with its catalogue.
    #[tandem_common::boxed]
    pub async fn open(&self, id: MarkId) -> Result<(Mark, Catalogue)> {
        let mark = self.mark(id).await?;
        let first = if id.is_full {
            id.number
        } else {
            mark.previous_full.map_or(id.number, |full| full.number)
        };
        let previous = |later: &Mark| {
            later
                .previous
                .filter(|earlier| (first..later.id.number).contains(&earlier.number))
        };
        let mut marks = Rewind::<Mark>::new(self.clone(), first);
        let mut chain = Vec::new();
        let mut next = previous(&mark);
        while let Some(earlier) = next {
            let mut read = marks.read(earlier).await?;
            next = previous(&read).filter(|before| before.number < earlier.number);
            read.packs = Vec::new();
            chain.push(read);
        }
        let mut catalogue = Catalogue::default();
        chain
            .iter()
            .rev()
            .for_each(|earlier| catalogue.apply(earlier));
        catalogue.apply(&mark);
        Ok((mark, catalogue))
    }

    /// Reads the record of a base. `Repository::fetch_files` copies its files.
    pub async fn base(&self, base: &StoredBase) -> Result<ShardRecord> {
        self.read(base.record.clone()).await
    }

    /// Reads a part of the pack at `key`.
    #[tandem_common::boxed]
    pub async fn pack_range(&self, key: &str, offset: u64, length: u64) -> Result<Bytes> {
        if let Ok(part) = self.repository.get_range(key, offset, length.max(1)).await
            && part.len() as u64 == length
        {
            return Ok(part);
        }
        // Only a read of the whole object tells a missing or short one from a store that fails.
        let whole = self
            .repository
            .get(key)
            .await?
            .ok_or_else(|| damaged(key, "is missing"))?;
        let part = whole
            .get(offset as usize..)
            .and_then(|rest| rest.get(..length as usize));
        part.map(Bytes::copy_from_slice)
            .ok_or_else(|| damaged(key, "is cut short"))
    }

    /// Writes the record of a new timeline.
    pub async fn begin(&self, timeline: &Timeline) -> Result<()> {
        let key = keys::timeline(&self.timeline);
        self.repository
            .put(&key, record::encode_as(timeline.format(), &key, timeline)?)
            .await
    }

    /// Writes a record at a key that is new.
    pub async fn write<T: Serialize + Send + 'static>(&self, key: &str, value: T) -> Result<()> {
        let owned = key.to_owned();
        let bytes = blocking::run(move || record::encode(&owned, &value)).await?;
        self.repository.put(key, bytes).await
    }

    /// Reads a record; `None` if it is missing or damaged.
    pub(crate) async fn read_optional<T: DeserializeOwned + Send + 'static>(
        &self,
        key: String,
    ) -> Result<Option<T>> {
        match self.read(key).await {
            Err(Error::Corrupt { .. }) => Ok(None),
            read => read.map(Some),
        }
    }

    pub(super) async fn read<T: DeserializeOwned + Send + 'static>(
        &self,
        key: String,
    ) -> Result<T> {
        let bytes = self
            .repository
            .get(&key)
            .await?
            .ok_or_else(|| damaged(&key, "is missing"))?;
        blocking::run(move || record::decode(&key, &bytes)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<MarkId>> {
        let mut ids: Vec<MarkId> = self
            .repository
            .list_children(folder)
            .await?
            .iter()
            .filter_map(|(key, _)| MarkId::of_key(&self.timeline, key))
            .collect();
        ids.sort_unstable();
        Ok(ids)
    }
}

/// Lists the names in a folder that can be those of timelines.
async fn timeline_ids(repository: &Repository, folder: &str) -> Result<BTreeSet<String>> {
    let listed = repository.list_children(folder).await?;
    Ok(listed
        .iter()
        .filter_map(|(key, _)| key.strip_prefix(folder))
        .filter(|id| keys::is_timeline_id(id))
        .map(str::to_owned)
        .collect())
}
