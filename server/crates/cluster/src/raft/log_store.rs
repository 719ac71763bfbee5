//! The raft log and the vote on disk.
//!
//! The log is one file of [frames](super::log_frame). A batch is acknowledged after one write and
//! one `fdatasync`. The log holds only metadata and is small, so all entries are also kept in
//! memory.
//!
//! Zero-filled space for thousands of changes is preallocated after the end of the log. On a full
//! disk, the cluster can therefore still elect a cluster manager and commit the changes that free
//! space. If the preallocated space runs out too, writes wait.
//!
//! After an I/O error the contents of the file are unknown. Writes then wait until a new file has
//! been written from memory.
//!
//! openraft purges the log while it still installs the snapshot that replaces it. A purge is
//! therefore written only once the snapshot is durable, at the latest before the next entry.

use super::log_frame::{Frame, encode, scan};
use super::snapshot_file::SnapshotFile;
use super::{LogPosition, TypeConfig, lost_entries, retry_until_disk_works};
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{
    Entry, LogId, LogIdOptionExt as _, LogState, OptionalSend, RaftLogId, RaftLogReader,
    StorageError, StorageIOError, Vote,
};
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::RangeBounds;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::sync_queue::SyncQueue;
use tandem_common::{Error, Result, checked_file, log};
use tokio::sync::RwLock;

/// A purge rewrites the log file if it is larger than this.
const COMPACT_ABOVE_BYTES: u64 = 1 << 20;
/// The minimum space preallocated after the end of the log, if the disk has it.
const PREALLOCATED_BYTES: u64 = 2 << 20;

/// The raft log of this node. Clones share it.
#[derive(Clone)]
pub(super) struct LogStore {
    inner: Arc<Mutex<Inner>>,
    /// Held while `inner` is locked over I/O. Readers wait here, so that a stalled disk blocks no
    /// thread of the runtime.
    io_lock: Arc<RwLock<()>>,
    syncs: SyncQueue,
    lost: Option<LogPosition>,
}

struct Inner {
    folder: PathBuf,
    file: File,
    length: u64,
    /// The offset up to which the file is synced.
    durable: u64,
    /// The offset up to which the file is preallocated.
    reserved: u64,
    entries: BTreeMap<u64, Entry<TypeConfig>>,
    purged: Option<LogId<u64>>,
    /// Whether the file does not know of `purged` yet.
    is_purge_pending: bool,
    snapshot: SnapshotFile,
    vote: Option<Vote<u64>>,
    /// The last committed entry.
    committed: Option<LogId<u64>>,
    /// Set by a failed write or sync. The file's contents are then unknown, so it has to be
    /// replaced.
    failed: bool,
}

impl LogStore {
    /// Opens the log that continues `snapshot`.
    pub(super) fn open(folder: &Path, snapshot: SnapshotFile) -> Result<Self> {
        fs::create_folders(folder)?;
        let path = folder.join("log");
        let mut bytes = Vec::new();
        if let Some(found) = fs::read_if_exists(&path)? {
            bytes = found;
            // Strip the preallocated zeros. No frame ends in a zero byte.
            bytes.truncate(
                bytes
                    .iter()
                    .rposition(|byte| *byte != 0)
                    .map_or(0, |last| last + 1),
            );
        } else {
            File::create_new(&path)?;
        }

        // A killed process may have replaced the log or the snapshot without syncing the folder.
        fs::sync_folder(folder)?;

        // Replay the frames.
        let mut entries = BTreeMap::new();
        let mut purged = None;
        let mut purged_early = None;
        let mut committed = None;
        // The older format keeps the last vote in a separate file.
        let mut vote = checked_file::read(&folder.join("vote"))?;
        let length = scan(&bytes, &path, |frame| match frame {
            Frame::Entry(entry) => {
                entries.insert(entry.log_id.index, entry.into_owned());
            }
            Frame::Vote(given) => vote = Some(given),
            Frame::Truncate(from) => {
                entries.split_off(&from);
            }
            Frame::Purge(up_to) if !snapshot.covers(up_to) => purged_early = Some(up_to),
            Frame::Purge(up_to) => {
                entries = entries.split_off(&(up_to.index + 1));
                purged = Some(up_to);
            }
            Frame::Committed(up_to) => committed = Some(up_to),
        })?;

        let file = File::open(&path)?;
        if length < bytes.len() as u64 {
            log::warn!(file = %path.display(), offset = length, "truncated a torn tail of the raft log");
            // Overwrite with zeros rather than truncate, to keep the preallocated space.
            file.write_all_at(&vec![0; bytes.len() - length as usize], length)?;
        }
        // A killed process may have left its last frames only in the page cache, and this process
        // relies on them.
        file.sync_all()?;

        let mut inner = Inner {
            folder: folder.to_owned(),
            file,
            length,
            durable: length,
            reserved: length,
            entries,
            purged,
            is_purge_pending: false,
            snapshot,
            vote,
            committed,
            failed: false,
        };
        inner.reserve(length);

        if let Some(up_to) = purged_early {
            inner.undo_purge(up_to)?;
        }

        // A snapshot may reach beyond the log, as after a crash while it was installed.
        if let Some(last) = inner
            .snapshot
            .last()
            .filter(|last| inner.end().next_index() <= last.index)
        {
            inner.purge_in_memory(last);
        }

        let lost = lost_entries::beyond(folder, inner.end())?.map(LogPosition::from);
        Ok(Self {
            inner: Arc::new(Mutex::new(inner)),
            io_lock: Arc::default(),
            syncs: SyncQueue::of(folder),
            lost,
        })
    }
}

impl Inner {
    fn end(&self) -> Option<LogId<u64>> {
        self.entries
            .values()
            .next_back()
            .map(|entry| *entry.get_log_id())
            .or(self.purged)
    }

    /// Preallocates the file to at least `length` plus [`PREALLOCATED_BYTES`]. Errors are ignored:
    /// the write itself reports a full disk.
    fn reserve(&mut self, length: u64) {
        if length + PREALLOCATED_BYTES > self.reserved {
            let room = length + 2 * PREALLOCATED_BYTES;
            if self.file.allocate(room).is_ok() {
                self.reserved = room;
            }
        }
    }

    /// Appends frames, which are durable after the next sync.
    ///
    /// # Errors
    /// [`Error::DiskFull`] leaves the log unchanged. After any other error, call [`Self::repair`].
    fn append_frames(&mut self, frames: &[Frame<'_>]) -> Result<()> {
        if self.failed {
            return Err(Error::Io {
                reason: "the raft log has failed".into(),
            });
        }

        let mut bytes = Vec::new();
        for frame in frames {
            encode(frame, self.durable, &mut bytes)?;
        }

        let end = self.length + bytes.len() as u64;
        self.reserve(end);
        let written = self
            .file
            .write_all_at(&bytes, self.length)
            .map_err(Error::from);
        self.failed = !matches!(written, Ok(()) | Err(Error::DiskFull { .. }));
        written?;
        self.length = end;
        Ok(())
    }

    fn sync(&mut self) -> Result<()> {
        self.file.sync_data().inspect_err(|_| self.failed = true)?;
        self.durable = self.length;
        Ok(())
    }

    fn write(&mut self, frames: &[Frame<'_>]) -> Result<()> {
        self.append_frames(frames)?;
        self.sync()
    }

    fn append(&mut self, entries: &[Entry<TypeConfig>]) -> Result<()> {
        self.write_purge()?;
        if self.is_purge_pending {
            return Err(Error::internal(
                "an entry of the raft log cannot follow a snapshot that is not on disk",
            ));
        }

        let frames: Vec<Frame<'_>> = entries
            .iter()
            .map(|entry| Frame::Entry(Cow::Borrowed(entry)))
            .collect();
        self.write(&frames)?;
        self.entries.extend(
            entries
                .iter()
                .map(|entry| (entry.log_id.index, entry.clone())),
        );
        Ok(())
    }

    fn truncate(&mut self, from: u64) -> Result<()> {
        self.write(&[Frame::Truncate(from)])?;
        self.entries.split_off(&from);
        Ok(())
    }

    fn purge(&mut self, up_to: LogId<u64>) -> Result<()> {
        self.purge_in_memory(up_to);
        self.write_purge()
    }

    fn purge_in_memory(&mut self, up_to: LogId<u64>) {
        self.entries = self.entries.split_off(&(up_to.index + 1));
        (self.purged, self.is_purge_pending) = (Some(up_to), true);
    }

    /// Writes a pending purge, if the snapshot that replaces the entries is durable.
    fn write_purge(&mut self) -> Result<()> {
        let Some(up_to) = self
            .purged
            .filter(|up_to| self.is_purge_pending && self.snapshot.covers(*up_to))
        else {
            return Ok(());
        };

        self.write(&[Frame::Purge(up_to)])?;
        self.is_purge_pending = false;

        if self.length > COMPACT_ABOVE_BYTES {
            match self.compact() {
                // The old file is still valid. The next purge retries the compaction.
                Err(Error::DiskFull { .. }) => {}
                compacted => compacted?,
            }
        }
        Ok(())
    }

    /// Repairs a log that was purged `up_to` an entry that the snapshot does not cover. It keeps
    /// what still continues the snapshot.
    fn undo_purge(&mut self, up_to: LogId<u64>) -> Result<()> {
        lost_entries::record(&self.folder, self.end().map_or(up_to, |end| end.max(up_to)))?;

        let mut gap = self.snapshot.last().next_index();
        while self.entries.contains_key(&gap) {
            gap += 1;
        }
        self.entries.split_off(&gap);
        self.committed.take_if(|committed| committed.index >= gap);
        self.compact()
    }

    /// Replaces the log file with one that holds only the live frames.
    ///
    /// # Errors
    /// [`Error::DiskFull`] leaves the old file in its place.
    fn compact(&mut self) -> Result<()> {
        let mut bytes = Vec::new();
        // The vote is there twice, as in `save_vote`: it may be the last frame.
        let vote = || self.vote.map(Frame::Vote);
        let facts = [
            self.purged.map(Frame::Purge),
            vote(),
            vote(),
            self.committed.map(Frame::Committed),
        ]
        .into_iter()
        .flatten();
        for frame in facts.chain(
            self.entries
                .values()
                .map(|entry| Frame::Entry(Cow::Borrowed(entry))),
        ) {
            let durable = bytes.len() as u64;
            encode(&frame, durable, &mut bytes)?;
        }

        let path = self.folder.join("log");
        let replaced = fs::write_durably(&path, &bytes)
            .and_then(|()| File::open(&path))
            .map_err(Error::from);
        self.file = replaced
            .inspect_err(|error| self.failed |= !matches!(error, Error::DiskFull { .. }))?;
        self.failed = false;

        let length = bytes.len() as u64;
        (self.length, self.durable, self.reserved) = (length, length, length);
        self.reserve(length);
        Ok(())
    }

    /// Replaces a file that has failed. The memory has all that was acknowledged.
    fn repair(&mut self) -> Result<()> {
        if !self.failed {
            return Ok(());
        }
        if self
            .purged
            .is_some_and(|up_to| !self.snapshot.covers(up_to))
        {
            return Err(Error::Io {
                reason: "the raft log has failed, and waits for its snapshot to be written".into(),
            });
        }
        self.compact()
    }

    /// Writes the vote twice. If the first frame gets corrupted, the second keeps it from being
    /// mistaken for a torn write.
    fn save_vote(&mut self, vote: Vote<u64>) -> Result<()> {
        self.write(&[Frame::Vote(vote)])?;
        self.vote = Some(vote);
        self.append_frames(&[Frame::Vote(vote)])
    }
}

impl LogStore {
    /// If `me` won its last election, marks the vote as uncommitted and returns true. Otherwise
    /// openraft would resume leading at once, but a restarted node must check with its peers first.
    /// The vote itself stands.
    pub(super) fn step_down(&self, me: u64) -> bool {
        let mut inner = self.inner.lock();
        let led = inner
            .vote
            .as_mut()
            .filter(|vote| vote.is_committed() && vote.leader_id().voted_for() == Some(me));
        led.map(|vote| vote.committed = false).is_some()
    }

    /// Returns the position of the last entry.
    pub(super) fn end(&self) -> Option<LogPosition> {
        self.inner.lock().end().map(LogPosition::from)
    }

    /// Returns how far the log once reached, if it was found with [entries lost](lost_entries).
    pub(super) fn lost(&self) -> Option<LogPosition> {
        self.lost
    }

    /// Whether a write is under way, during which openraft does nothing else.
    pub(super) fn is_writing(&self) -> bool {
        self.io_lock.try_read().is_err()
    }

    /// Returns the entries from an index on.
    pub(super) fn entries_from(&self, index: u64) -> Vec<Entry<TypeConfig>> {
        self.inner
            .lock()
            .entries
            .range(index..)
            .map(|(_, entry)| entry.clone())
            .collect()
    }

    /// Returns the term of the last vote.
    pub(super) fn voted_term(&self) -> u64 {
        self.inner.lock().vote.map_or(0, |vote| vote.leader_id.term)
    }

    /// Stores a vote while Raft does not run. Blocking.
    pub(super) fn store_vote(&self, vote: Vote<u64>) -> Result<()> {
        self.inner.lock().save_vote(vote)
    }

    /// Runs `work` on the log through the sync queue, retrying while the disk is full or failing.
    async fn run<T: Send + 'static>(
        &self,
        work: impl Fn(&mut Inner) -> Result<T> + Send + Sync + 'static,
    ) -> Result<T> {
        let work = Arc::new(move |inner: &mut Inner| inner.repair().and_then(|()| work(inner)));
        let _io_guard = self.io_lock.write().await;
        retry_until_disk_works("the raft log", || {
            let inner = Arc::clone(&self.inner);
            let work = Arc::clone(&work);
            self.syncs.run_ahead(move || work(&mut inner.lock()))
        })
        .await
    }
}

fn write_error(error: &Error) -> StorageError<u64> {
    StorageIOError::write_logs(std::io::Error::other(error.to_string()).into_any()).into()
}

/// Converts an I/O error to openraft's error type.
trait IntoAny {
    fn into_any(self) -> openraft::AnyError;
}

impl IntoAny for std::io::Error {
    fn into_any(self) -> openraft::AnyError {
        openraft::AnyError::new(&self)
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<TypeConfig>>, StorageError<u64>> {
        let _io_guard = self.io_lock.read().await;
        Ok(self
            .inner
            .lock()
            .entries
            .range(range)
            .map(|(_, entry)| entry.clone())
            .collect())
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, StorageError<u64>> {
        let inner = self.inner.lock();
        Ok(LogState {
            last_purged_log_id: inner.purged,
            last_log_id: inner.end(),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<(), StorageError<u64>> {
        let vote = *vote;
        self.run(move |inner| inner.save_vote(vote))
            .await
            .map_err(|error| write_error(&error))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>, StorageError<u64>> {
        Ok(self.inner.lock().vote)
    }

    /// Not synced: after a power failure, the commit index may lag until a leader updates it.
    async fn save_committed(
        &mut self,
        committed: Option<LogId<u64>>,
    ) -> Result<(), StorageError<u64>> {
        let inner = Arc::clone(&self.inner);
        let _io_guard = self.io_lock.write().await;
        let saved = self.syncs.run_ahead(move || {
            let mut inner = inner.lock();
            inner.committed = committed;
            committed.map_or(Ok(()), |committed| {
                inner.append_frames(&[Frame::Committed(committed)])
            })
        });

        match saved.await {
            // The next commit frame supersedes this one, and the next entry repairs the file.
            Ok(()) | Err(Error::DiskFull { .. } | Error::Io { .. }) => Ok(()),
            Err(error) => Err(write_error(&error)),
        }
    }

    async fn read_committed(&mut self) -> Result<Option<LogId<u64>>, StorageError<u64>> {
        Ok(self.inner.lock().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: LogFlushed<TypeConfig>,
    ) -> Result<(), StorageError<u64>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<_> = entries.into_iter().collect();
        match self.run(move |inner| inner.append(&entries)).await {
            Ok(()) => {
                callback.log_io_completed(Ok(()));
                Ok(())
            }
            Err(error) => {
                log::error!(%error, "the raft log cannot be written");
                callback.log_io_completed(Err(std::io::Error::other(error.to_string())));
                Err(write_error(&error))
            }
        }
    }

    async fn truncate(&mut self, log_id: LogId<u64>) -> Result<(), StorageError<u64>> {
        self.run(move |inner| inner.truncate(log_id.index))
            .await
            .map_err(|error| write_error(&error))
    }

    async fn purge(&mut self, log_id: LogId<u64>) -> Result<(), StorageError<u64>> {
        self.run(move |inner| inner.purge(log_id))
            .await
            .map_err(|error| write_error(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::{CommittedLeaderId, EntryPayload};
    use std::time::Duration;
    use tandem_common::env::clock;
    use tandem_common::env::disk::{Failure, Fault, TestDisk};

    fn entry(index: u64) -> Entry<TypeConfig> {
        Entry {
            log_id: LogId::new(CommittedLeaderId::new(1, 7), index),
            payload: EntryPayload::Blank,
        }
    }

    fn open(folder: &Path) -> Result<LogStore> {
        LogStore::open(
            folder,
            SnapshotFile::new(folder.join("snapshot.json"), None),
        )
    }

    /// Opens the log beside a snapshot of its first three entries.
    fn open_with_snapshot(folder: &Path) -> LogStore {
        LogStore::open(
            folder,
            SnapshotFile::new(folder.join("snapshot.json"), Some(entry(3).log_id)),
        )
        .unwrap()
    }

    fn indices(store: &LogStore) -> Vec<u64> {
        store.inner.lock().entries.keys().copied().collect()
    }

    fn written(folder: &Path) -> u64 {
        let store = open(folder).unwrap();
        for index in 1..=5 {
            store.inner.lock().append(&[entry(index)]).unwrap();
        }
        store.inner.lock().length
    }

    #[test]
    fn a_log_reads_back_as_it_was_written() {
        let folder = tempfile::tempdir().unwrap();
        written(folder.path());
        let store = open_with_snapshot(folder.path());
        store.inner.lock().truncate(5).unwrap();
        store.inner.lock().purge(entry(2).log_id).unwrap();
        let store = open_with_snapshot(folder.path());
        assert_eq!(indices(&store), [3, 4]);
        assert_eq!(store.inner.lock().purged, Some(entry(2).log_id));
    }

    #[tokio::test]
    async fn the_commit_index_survives_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        written(folder.path());
        let mut store = open(folder.path()).unwrap();
        store.save_committed(Some(entry(4).log_id)).await.unwrap();
        let again = || open(folder.path()).unwrap().inner.lock().committed;
        assert_eq!(again(), Some(entry(4).log_id));
        store.inner.lock().compact().unwrap();
        assert_eq!(again(), Some(entry(4).log_id));
    }

    #[test]
    fn ci_the_vote_survives_any_single_bit_flip() {
        let folder = tempfile::tempdir().unwrap();
        written(folder.path());
        let before = Vote::new(2, 7);
        let vote = Vote::new_committed(3, 7);
        let store = open(folder.path()).unwrap();
        store.inner.lock().save_vote(before).unwrap();
        let from = store.inner.lock().length;
        store.inner.lock().save_vote(vote).unwrap();
        let to = store.inner.lock().length;
        assert_eq!(open(folder.path()).unwrap().inner.lock().vote, Some(vote));
        let good = fs::read(&folder.path().join("log")).unwrap();
        for at in from..to {
            let bad = tempfile::tempdir().unwrap();
            let mut bytes = good.clone();
            bytes[at as usize] ^= 4;
            File::create(&bad.path().join("log"))
                .unwrap()
                .write_all(&bytes)
                .unwrap();
            match open(bad.path()) {
                Ok(store) => assert_eq!(
                    store.inner.lock().vote,
                    Some(vote),
                    "offset {at} of {from} to {to}"
                ),
                Err(error) => assert!(matches!(error, Error::Corrupt { .. }), "{error}"),
            }
        }
    }

    #[test]
    fn a_vote_in_the_old_separate_file_is_loaded() {
        let folder = tempfile::tempdir().unwrap();
        let vote = Vote::new_committed(3, 7);
        checked_file::write(&folder.path().join("vote"), &vote).unwrap();
        let store = open(folder.path()).unwrap();
        assert_eq!(store.inner.lock().vote, Some(vote));
        store.inner.lock().save_vote(Vote::new(4, 8)).unwrap();
        assert_eq!(
            open(folder.path()).unwrap().inner.lock().vote,
            Some(Vote::new(4, 8))
        );
    }

    #[tokio::test]
    async fn writes_wait_while_the_disk_is_full_and_nothing_is_lost() {
        let folder = tempfile::tempdir().unwrap();
        written(folder.path());
        let store = open(folder.path()).unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        disk.set_fault(Some(Fault {
            failure: Failure::NoSpace,
            at: 0,
            lasting: true,
            kind: None,
        }));
        let mut waiting = std::pin::pin!(store.run(|inner| inner.append(&[entry(6), entry(7)])));
        assert!(
            clock::timeout(Duration::from_millis(600), &mut waiting)
                .await
                .is_none(),
            "it was written to a full disk"
        );
        assert!(
            disk.refused().len() > 1,
            "it is tried again: {:?}",
            disk.refused()
        );
        disk.set_fault(None);
        waiting.await.unwrap();
        drop(disk);
        assert_eq!(
            indices(&open(folder.path()).unwrap()),
            [1, 2, 3, 4, 5, 6, 7]
        );
    }

    #[test]
    fn space_is_preallocated_after_the_end_of_the_log() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let reserved = || {
            let store = open(folder.path()).unwrap();
            let inner = store.inner.lock();
            fs::file_len(&path).unwrap() - inner.length
        };
        written(folder.path());
        assert!(reserved() >= PREALLOCATED_BYTES);
        let store = open(folder.path()).unwrap();
        let mut inner = store.inner.lock();
        let vote = Vote::new(2, 7);
        inner.save_vote(vote).unwrap();
        inner.compact().unwrap();
        drop(inner);
        assert!(
            reserved() >= PREALLOCATED_BYTES,
            "after it was written anew"
        );
        assert_eq!(open(folder.path()).unwrap().inner.lock().vote, Some(vote));
    }

    #[test]
    fn a_torn_last_frame_is_discarded() {
        let folder = tempfile::tempdir().unwrap();
        let length = written(folder.path());
        File::open(&folder.path().join("log"))
            .unwrap()
            .set_len(length - 3)
            .unwrap();
        let store = open(folder.path()).unwrap();
        assert_eq!(indices(&store), [1, 2, 3, 4]);
        store.inner.lock().append(&[entry(5)]).unwrap();
        assert_eq!(indices(&open(folder.path()).unwrap()), [1, 2, 3, 4, 5]);
    }

    #[test]
    fn damage_in_the_middle_is_refused_with_file_and_offset() {
        let folder = tempfile::tempdir().unwrap();
        let length = written(folder.path());
        for offset in [5, length / 5 + 30, length / 2] {
            let path = folder.path().join("log");
            let mut bytes = fs::read(&path).unwrap();
            bytes[offset as usize] ^= 0x40;
            let bad = tempfile::tempdir().unwrap();
            File::create(&bad.path().join("log"))
                .unwrap()
                .write_all(&bytes)
                .unwrap();
            let error = open(bad.path()).err().expect("damage must be found");
            assert!(
                error.to_string().contains("log] is damaged at offset ["),
                "{error}"
            );
        }
    }

    #[test]
    fn a_purge_compacts_a_large_file() {
        let folder = tempfile::tempdir().unwrap();
        written(folder.path());
        let store = open_with_snapshot(folder.path());
        let mut inner = store.inner.lock();
        inner.purge_in_memory(entry(3).log_id);
        inner.compact().unwrap();
        inner.append(&[entry(6)]).unwrap();
        drop(inner);
        assert_eq!(indices(&open_with_snapshot(folder.path())), [4, 5, 6]);
    }
}
