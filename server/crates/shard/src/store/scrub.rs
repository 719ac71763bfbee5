//! The scrub of one copy: verifies every segment file of its durable commit while it serves.
//!
//! It reads past the page cache, so it checks the disk itself and displaces nothing that searches
//! need. Its progress is kept in the folder of the copy, so that a restart does not begin it anew.
//! That record is not synced: without it, the next scrub is due at once.

use super::directory::{NrtDirectory, PageCache};
use crate::{IndexShard, Inner};
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::env::fs::File;
use tandem_common::throttle::Throttle;
use tandem_common::{Result, checked_file, json, log};

/// About how many bytes are verified in one step. A multiple of the block size.
const STEP_BYTES: usize = 1 << 20;
/// How often the progress is stored.
const RECORD_INTERVAL: Duration = Duration::from_secs(2);

/// The last scrub of a copy.
#[derive(Serialize, Deserialize)]
struct Record {
    began_millis: i64,
    /// Where it goes on; `None` once it has ended.
    next: Option<Position>,
}

/// A place among the files of a store, which are scrubbed in the order of their names.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Position {
    file: String,
    offset: usize,
}

fn record_path(base: &Path) -> PathBuf {
    base.join("scrub.json")
}

impl Record {
    fn store(&self, base: &Path) {
        let write = || -> Result<()> {
            Ok(File::create(&record_path(base))?
                .write_all(&checked_file::seal(&json::to_bytes(self)?))?)
        };
        if let Err(error) = write() {
            log::debug!(%error, "the progress of a scrub was not stored");
        }
    }
}

/// Lets the first scrub of a new copy wait a whole interval. Its files were verified as they
/// arrived, or it is a short-lived branch.
pub(crate) fn postpone(base: &Path) {
    Record {
        began_millis: clock::wall_millis(),
        next: None,
    }
    .store(base);
}

/// Gives a store of links the record of their source, so that its files are scrubbed no later than
/// they would have been there.
pub(crate) fn inherit(source_base: &Path, base: &Path) {
    let record = checked_file::read(&record_path(source_base)).ok().flatten();
    record
        .unwrap_or(Record {
            began_millis: 0,
            next: None,
        })
        .store(base);
}

/// A scrub in progress. It pins no file, because it may take hours: it passes over those that a
/// merge has replaced.
pub(super) struct Scrub {
    directory: NrtDirectory,
    /// The files that are not done, the next one last.
    names: Vec<String>,
    /// How much of the next file is done.
    offset: usize,
}

impl Scrub {
    pub(super) fn new(directory: NrtDirectory, from: Position) -> Self {
        let names = directory.durable().map(|commit| {
            commit
                .files
                .range(from.file.clone()..)
                .rev()
                .cloned()
                .collect()
        });
        let names: Vec<String> = names.unwrap_or_default();
        let offset = if names.last() == Some(&from.file) {
            from.offset
        } else {
            0
        };
        Self {
            directory,
            names,
            offset,
        }
    }

    /// Verifies about a megabyte and returns how many bytes that were; 0 at the end. Blocking.
    pub(super) fn step(&mut self) -> Result<usize> {
        let mut read = 0;
        while read < STEP_BYTES
            && let Some(name) = self.names.last()
        {
            let mut is_done = true;
            if let Some(file) = self.open_file(name)? {
                let length = file.len()? as usize;
                let range =
                    self.offset.min(length)..length.min(self.offset.saturating_add(STEP_BYTES));
                read += self
                    .directory
                    .read_verified(name, &file, range.clone(), PageCache::Bypass)?
                    .len();
                self.offset = range.end;
                is_done = range.end == length;
            }
            if is_done {
                self.names.pop();
                self.offset = 0;
            }
        }
        Ok(read)
    }

    fn position(&self) -> Option<Position> {
        self.names.last().map(|name| Position {
            file: name.clone(),
            offset: self.offset,
        })
    }

    fn open_file(&self, name: &str) -> Result<Option<File>> {
        let path = self.directory.root().join(name);
        let opened = File::open_read(&path);
        // Asked after the opening: a file that the durable commit still has was complete then.
        if !self
            .directory
            .durable()
            .is_some_and(|commit| commit.files.contains(name))
        {
            return Ok(None);
        }
        match opened {
            Ok(file) => Ok(Some(file)),
            Err(error) if error.kind() == ErrorKind::NotFound && self.directory.is_open() => {
                Err(self.directory.damage().report(&path, error.into()))
            }
            Err(error) => Err(error.into()),
        }
    }
}

impl Inner {
    async fn store_scrub_record(self: &Arc<Self>, record: Record) -> Result<()> {
        let owned = self.clone();
        blocking::run(move || {
            // The folder of a closed copy may be in the middle of its removal.
            let lock = owned.folder_lock.lock();
            if lock.is_some() {
                record.store(&owned.base);
            }
            Ok(())
        })
        .await
    }
}

impl IndexShard {
    /// Verifies the segment files of the durable commit at the rate of `throttle`, if the last
    /// scrub is unfinished or began at least `interval` ago. Damage fails the shard. Returns when
    /// the last scrub began, in epoch milliseconds.
    ///
    /// # Errors
    /// A file is damaged or cannot be read, or the shard has failed or is closed.
    #[tandem_common::boxed]
    pub async fn scrub(&self, interval: Duration, throttle: &Throttle) -> Result<i64> {
        let path = record_path(&self.inner.base);
        let last: Option<Record> =
            blocking::run(move || Ok(checked_file::read(&path).ok().flatten())).await?;
        let now_millis = clock::wall_millis();
        // A record from the future is of a clock that was wrong.
        let is_recent = |began_millis: i64| {
            u128::try_from(now_millis.saturating_sub(began_millis))
                .is_ok_and(|age| age < interval.as_millis())
        };
        let (began_millis, from) = match last {
            Some(Record {
                began_millis,
                next: Some(next),
            }) => (began_millis, next),
            Some(Record {
                began_millis,
                next: None,
            }) if is_recent(began_millis) => return Ok(began_millis),
            _ => (now_millis, Position::default()),
        };

        let mut scrub = Scrub::new(self.inner.directory.clone(), from);
        let mut stored_at = clock::now();
        loop {
            self.inner.check()?;
            let read;
            (read, scrub) =
                blocking::run_in(Lane::Stores, move || Ok((scrub.step()?, scrub))).await?;

            let next = scrub.position();
            let has_ended = next.is_none();
            if has_ended || clock::now() >= stored_at + RECORD_INTERVAL {
                self.inner
                    .store_scrub_record(Record { began_millis, next })
                    .await?;
                stored_at = clock::now();
            }
            throttle.admit(read as u64).await;
            if has_ended {
                return Ok(began_millis);
            }
        }
    }

    /// Returns the result of a read of this shard's searchers, unless a read has met a damaged
    /// file: the result may then be incomplete.
    ///
    /// # Errors
    /// The damage, or the error of `result`.
    pub fn unless_damaged<T>(&self, result: Result<T>) -> Result<T> {
        self.inner.directory.damage().unless_found(result)
    }
}
