//! Finds and reads the objects of one timeline. It takes no lock, and lists no more than the full marks and single hours.

use super::{Block, Catalogue, Mark, MarkId, StoredBase, Timeline, damaged, keys, record};
use futures::stream::{self, StreamExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{Error, Result, blocking};
use tandem_repository::Repository;
use tandem_repository::layout::ShardRecord;
use tandem_shard::LoggedOperation;

/// How many marks are read at once.
const READS_MAX: usize = 32;

/// One timeline in an open repository. An object that is missing or damaged is an `Error::Corrupt` with its key.
#[derive(Clone)]
pub struct Shelf {
    /// The repository.
    pub repository: Arc<Repository>,
    /// The id of the timeline.
    pub timeline: String,
}

impl Shelf {
    /// Lists the timelines of a repository. One may have no mark.
    pub async fn all(repository: &Arc<Repository>) -> Result<Vec<Shelf>> {
        let folder = keys::timelines();
        let listed = repository.list(&folder).await?;
        // A dot is in the name of a file that is still being written.
        let ids = listed.iter().filter_map(|(key, _)| key.strip_prefix(&folder)).filter(|id| !id.contains(['.', '/']));
        Ok(ids.map(|id| Shelf { repository: Arc::clone(repository), timeline: id.to_owned() }).collect())
    }

    /// Reads the record of the timeline.
    pub async fn describe(&self) -> Result<Timeline> {
        self.read(keys::timeline(&self.timeline)).await
    }

    /// The same; `None` if it is missing or damaged.
    pub async fn find(&self) -> Result<Option<Timeline>> {
        match self.describe().await {
            Err(Error::Corrupt { .. }) => Ok(None),
            read => read.map(Some),
        }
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
        let Some(full) = self.full_marks().await?.into_iter().rfind(is_early) else { return Ok(None) };
        Ok(self.marks_of_hour(full.hour()).await?.into_iter().rfind(is_early).max(Some(full)))
    }

    /// Finds the newest mark.
    pub async fn newest(&self) -> Result<Option<MarkId>> {
        self.last_until(i64::MAX).await
    }

    /// Reads a mark.
    pub async fn mark(&self, id: MarkId) -> Result<Mark> {
        self.read(id.key(&self.timeline)).await
    }

    /// Reads the marks that `last` leads back to, from the number `first` on and with `last` itself, oldest first. The listings only say
    /// what to read ahead, so one that lies costs time and nothing else.
    #[tandem_common::boxed]
    pub async fn chain(&self, first: u64, last: MarkId) -> Result<Vec<Mark>> {
        let mut listed = self.full_marks().await?;
        let start = listed.iter().rfind(|full| full.number <= first).map_or(i64::MIN, |full| full.hour());
        let hours: BTreeSet<i64> = listed.iter().map(|full| full.hour()).filter(|hour| (start..=last.hour()).contains(hour)).collect();
        for hour in hours {
            listed.extend(self.marks_of_hour(hour).await?);
        }
        listed.retain(|id| (first..=last.number).contains(&id.number));
        let reads: Vec<_> = listed.iter().map(|id| self.mark(*id)).collect();
        let read: Vec<Result<Mark>> = stream::iter(reads).buffered(READS_MAX).collect().await;
        let mut ahead: BTreeMap<MarkId, Result<Mark>> = listed.iter().copied().zip(read).collect();
        let (mut chain, mut next) = (Vec::new(), Some(last));
        while let Some(id) = next {
            let mark = match ahead.remove(&id) {
                Some(read) => read?,
                None => self.mark(id).await?,
            };
            next = mark.previous.filter(|previous| (first..id.number).contains(&previous.number));
            chain.push(mark);
        }
        chain.reverse();
        Ok(chain)
    }

    /// Reads a mark with its catalogue.
    #[tandem_common::boxed]
    pub async fn open(&self, id: MarkId) -> Result<(Mark, Catalogue)> {
        let (mark, mut catalogue) = (self.mark(id).await?, Catalogue::default());
        if let Some((full, previous)) = mark.previous_full.zip(mark.previous).filter(|_| !id.is_full) {
            self.chain(full.number, previous).await?.iter().for_each(|earlier| catalogue.apply(earlier));
        }
        catalogue.apply(&mark);
        Ok((mark, catalogue))
    }

    /// Reads the record of a base. `Repository::fetch_shard` copies its files.
    pub async fn base(&self, base: &StoredBase) -> Result<ShardRecord> {
        self.read(base.record.clone()).await
    }

    /// Reads one block of the pack at `key`, and returns the operations of each of its spans.
    pub async fn block(&self, key: &str, block: &Block) -> Result<Vec<Vec<LoggedOperation>>> {
        let frame = match self.repository.get_range(key, block.offset, block.length).await {
            Ok(frame) => frame,
            // Only a read of the whole object tells a missing or short one from a store that fails.
            Err(_) => {
                let whole = self.repository.get(key).await?.ok_or_else(|| damaged(key, "is missing"))?;
                let part = whole.get(block.offset as usize..).and_then(|rest| rest.get(..block.length as usize));
                whole.slice_ref(part.ok_or_else(|| damaged(key, "is cut short"))?)
            }
        };
        let (key, block) = (key.to_owned(), block.clone());
        blocking::run(move || block.decode(&key, &frame)).await
    }

    /// Writes a record at a key that is new.
    pub async fn write<T: Serialize + Send + 'static>(&self, key: &str, value: T) -> Result<()> {
        let owned = key.to_owned();
        let bytes = blocking::run(move || record::encode(&owned, &value)).await?;
        self.repository.put(key, bytes).await
    }

    async fn read<T: DeserializeOwned + Send + 'static>(&self, key: String) -> Result<T> {
        let bytes = self.repository.get(&key).await?.ok_or_else(|| damaged(&key, "is missing"))?;
        blocking::run(move || record::decode(&key, &bytes)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<MarkId>> {
        let mut ids: Vec<MarkId> =
            self.repository.list(folder).await?.iter().filter_map(|(key, _)| MarkId::of_key(&self.timeline, key)).collect();
        ids.sort_unstable();
        Ok(ids)
    }
}
