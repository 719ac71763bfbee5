//! A tantivy directory whose commits are cheap, and become durable only on a flush.
//!
//! The engine commits often, to make documents searchable. The translog provides durability, so a
//! commit syncs nothing and `meta.json` stays in memory. [`NrtDirectory::flush`] makes the current
//! commit durable: it syncs the commit's files and the folder, replaces `meta.json`, then syncs the
//! folder again. A file is deleted only when no merge reads it and no commit references it, whether
//! current, durable, possibly durable or leased.
//!
//! Edge cases:
//! - An abandoned merge may still be running after the index has returned to an earlier state, or
//!   was closed. Each handle therefore carries an *epoch*, and a handle of an old epoch cannot
//!   create, commit or delete.
//! - A file name (`<segment>.<stamp>.del`) can be reused after work is discarded. An unreferenced
//!   file of that name is replaced.

mod for_tantivy;
mod merge_io;
mod segment_entry;
mod verified_reads;

pub(crate) use merge_io::MergeIo;
pub(crate) use segment_entry::{SegmentEntry, segments_of};
pub(super) use verified_reads::PageCache;

use super::block_checksums::{self, BlockChecksums};
use super::commit_point::CommitPoint;
use super::damage::Damage;
use super::files::META;
use crate::stats::MergeCounts;
use parking_lot::{Condvar, Mutex};
use segment_entry::{NamedFiles, files_named, stem_of};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_common::env::fs::{self, Contents, File, WeakContents};
use tandem_common::{Error, Result, blocking, checked_file, log, planted};
use tantivy::schema::Schema;
use tokio::sync::watch;

/// The folder of one index. Cheap to clone.
#[derive(Clone)]
pub(crate) struct NrtDirectory {
    inner: Arc<Inner>,
    epoch: u64,
}

struct Inner {
    root: PathBuf,
    state: Mutex<State>,
    locks: Mutex<HashSet<PathBuf>>,
    unlocked: Condvar,
    /// Serializes syncs, so that no thread treats a file as synced after another thread failed to
    /// sync it.
    syncing: Mutex<()>,
    /// Whether a write outside a merge hit a full disk, which tantivy does not always report.
    out_of_space: AtomicBool,
    /// Signals each commit, including the one at the end of each merge.
    commits: watch::Sender<()>,
    damage: Arc<Damage>,
    merges: Arc<MergeCounts>,
}

#[derive(Default)]
struct State {
    epoch: u64,
    /// The content of `meta.json` as of the last commit.
    meta: Option<CommitPoint>,
    managed: Option<Vec<u8>>,
    /// The fields of the current schema that have norms.
    normed: Arc<[u32]>,
    unsynced: HashSet<PathBuf>,
    /// A weak cache of open files, because every new searcher reopens all files.
    opened: HashMap<PathBuf, WeakContents>,
    /// The checksums of the large files.
    checksums: HashMap<PathBuf, Arc<BlockChecksums>>,
    /// Whether the folder may be deleted.
    closed: bool,
    /// The new files that no commit has referenced yet.
    uncommitted: HashSet<PathBuf>,
    /// All other files. Each is deleted once nothing needs it.
    deferred: HashSet<PathBuf>,
    /// The segments that merges read.
    pinned: HashSet<String>,
    durable: Option<Arc<DurableCommit>>,
    /// The commit being flushed. If the flush fails half-way, the disk may hold either this commit
    /// or `durable`, so the files of both must be kept for the next open.
    attempted: Option<Arc<DurableCommit>>,
    leased: HashMap<u64, Arc<DurableCommit>>,
    next_lease: u64,
    /// Set when a sync has failed. All later syncs and flushes are rejected.
    broken: bool,
}

/// A commit that is completely on disk.
pub(crate) struct DurableCommit {
    meta: CommitPoint,
    /// The files of the commit, excluding `meta.json`.
    pub(crate) files: BTreeSet<String>,
}

/// Pins the files of a durable commit until dropped.
pub(crate) struct FilesLease {
    directory: NrtDirectory,
    number: u64,
    pub(crate) commit: Arc<DurableCommit>,
}

impl FilesLease {
    /// Makes `folder` a durable copy of the commit, by hard links. The block checksums are linked
    /// too, so that opening the copy does not read its files. Blocking.
    pub(crate) fn link_into(&self, folder: &Path) -> Result<()> {
        fs::create_folders(folder)?;
        for name in &self.commit.files {
            let source = self.directory.root().join(name);
            fs::hard_link(&source, &folder.join(name))?;
            block_checksums::link(&source, &folder.join(name));
        }
        Ok(fs::write_durably(
            &folder.join(META),
            &self.commit.sealed_meta(),
        )?)
    }
}

impl Drop for FilesLease {
    fn drop(&mut self) {
        blocking::in_place(|| {
            self.directory
                .inner
                .state
                .lock()
                .leased
                .remove(&self.number);
            if let Err(error) = self.directory.remove_unreferenced() {
                log::warn!(%error, "cannot remove the files of a released lease");
            }
        });
    }
}

impl NrtDirectory {
    /// Opens a folder at its durable commit, if any, and deletes every file that the commit does
    /// not reference.
    ///
    /// # Errors
    /// [`Error::Corrupt`] when `meta.json` is damaged.
    pub(crate) fn open(root: &Path) -> Result<NrtDirectory> {
        fs::create_folders(root)?;
        let path = root.join(META);
        let mut state = State::default();
        let present = fs::list(root)?;
        let mut named = BTreeSet::new();
        if let Some(sealed_meta) = fs::read_if_exists(&path)? {
            let meta = CommitPoint::parse(&checked_file::unseal(&path, &sealed_meta)?, None)?;
            named = files_named(meta.without_schema(), &present)?;
            state.meta = Some(meta.clone());
            state.durable = Some(Arc::new(DurableCommit {
                meta,
                files: named.clone(),
            }));
        }
        let is_named = |name: &str| {
            name == META || named.contains(block_checksums::segment_file_of(name).unwrap_or(name))
        };
        for name in present.iter().filter(|name| !is_named(name)) {
            fs::remove_file_if_exists(&root.join(name))?;
        }
        let inner = Inner {
            root: root.to_owned(),
            state: Mutex::new(state),
            locks: Mutex::new(HashSet::new()),
            unlocked: Condvar::new(),
            syncing: Mutex::default(),
            out_of_space: AtomicBool::new(false),
            commits: watch::Sender::default(),
            damage: Arc::default(),
            merges: Arc::default(),
        };
        Ok(NrtDirectory {
            inner: Arc::new(inner),
            epoch: 0,
        })
    }

    /// Loads the block checksums of the durable commit, and verifies the files that have none.
    ///
    /// # Errors
    /// [`Error::Corrupt`] for a damaged file, or an I/O error for an unreadable one. Both name the
    /// file.
    pub(crate) fn load_checksums(&self) -> Result<()> {
        let Some(commit) = self.durable() else {
            return Ok(());
        };
        for name in &commit.files {
            if let Some(checksums) = BlockChecksums::open(&self.root().join(name))? {
                self.inner
                    .state
                    .lock()
                    .checksums
                    .insert(name.into(), Arc::new(checksums));
            }
        }
        Ok(())
    }

    /// Returns what reads have found damaged.
    pub(crate) fn damage(&self) -> &Damage {
        &self.inner.damage
    }

    /// Returns the statistics of the merges in this folder.
    pub(crate) fn merges(&self) -> Arc<MergeCounts> {
        Arc::clone(&self.inner.merges)
    }

    /// Returns the path of the folder.
    pub(crate) fn root(&self) -> &Path {
        &self.inner.root
    }

    /// Returns a handle with a new epoch. Older handles can no longer write, and their unreferenced
    /// files are deleted.
    pub(crate) fn next_epoch(&self) -> Result<NrtDirectory> {
        let epoch = {
            let mut state = self.inner.state.lock();
            state.epoch += 1;
            state.managed = None;
            state.uncommitted.clear();
            state.pinned.clear();
            let present = fs::list(&self.inner.root)?
                .into_iter()
                .filter(|name| name != META && block_checksums::segment_file_of(name).is_none());
            state.deferred.extend(present.map(PathBuf::from));
            state.epoch
        };
        let next = NrtDirectory {
            inner: self.inner.clone(),
            epoch,
        };
        next.remove_unreferenced()?;
        Ok(next)
    }

    /// Stops all handles from creating or deleting files, including those of abandoned merges, so
    /// that the folder can be deleted.
    pub(crate) fn close(&self) {
        let mut state = self.inner.state.lock();
        state.epoch += 1;
        state.closed = true;
    }

    pub(super) fn is_open(&self) -> bool {
        !self.inner.state.lock().closed
    }

    /// Sets fields of the current commit.
    pub(crate) fn set_in_meta(
        &self,
        fields: impl IntoIterator<Item = (&'static str, serde_json::Value)>,
    ) -> Result<()> {
        let mut state = self.inner.state.lock();
        self.check_epoch(&state)?;
        let damaged = |error| Error::Corrupt {
            reason: format!("[{META}] is no object: {error}"),
        };
        let present = state
            .meta
            .as_ref()
            .map_or(&[][..], CommitPoint::without_schema);
        let mut meta: serde_json::Map<String, serde_json::Value> =
            serde_json::from_slice(present).map_err(damaged)?;
        meta.extend(
            fields
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value)),
        );
        state.set_meta(&serde_json::to_vec_pretty(&meta).map_err(damaged)?)
    }

    /// As [`Self::set_in_meta`], for a change of the segments, which the subscribers are told of.
    pub(crate) fn commit(
        &self,
        fields: impl IntoIterator<Item = (&'static str, serde_json::Value)>,
    ) -> Result<()> {
        self.set_in_meta(fields)?;
        self.inner.commits.send_replace(());
        Ok(())
    }

    /// Gives up the uncommitted files of the `discarded` segments, and deletes all files that
    /// nothing needs. Those of the `pinned` segments stay until the next call. Does nothing in an
    /// old epoch.
    pub(crate) fn collect_garbage(
        &self,
        discarded: &[String],
        pinned: HashSet<String>,
    ) -> Result<()> {
        let mut state = self.inner.state.lock();
        if self.check_epoch(&state).is_err() {
            return Ok(());
        }
        let State {
            uncommitted,
            deferred,
            ..
        } = &mut *state;
        deferred.extend(uncommitted.extract_if(|file| {
            discarded
                .iter()
                .any(|stem| stem == stem_of(&file.to_string_lossy()))
        }));
        state.pinned = pinned;
        state.remove_unreferenced(self.root())
    }

    /// Keeps the files of these segments, besides those that are pinned already.
    pub(crate) fn pin(&self, stems: impl Iterator<Item = String>) {
        let mut state = self.inner.state.lock();
        if self.check_epoch(&state).is_ok() {
            state.pinned.extend(stems);
        }
    }

    /// Returns the schema of the current commit.
    pub(crate) fn schema(&self) -> Result<Schema> {
        let meta = self.inner.state.lock().meta.clone();
        meta.ok_or_else(|| Error::Corrupt {
            reason: format!("[{}/{META}] is missing", self.root().display()),
        })?
        .schema()
    }

    /// Records which fields have norms, so that segments older than a field can be padded.
    pub(crate) fn set_schema(&self, schema: &Schema) {
        let normed = schema
            .fields()
            .filter(|(_, entry)| entry.is_indexed() && entry.has_fieldnorms());
        self.inner.state.lock().normed = normed.map(|(field, _)| field.field_id()).collect();
    }

    /// Subscribes to future commits, including those of merges.
    pub(crate) fn commits(&self) -> watch::Receiver<()> {
        self.inner.commits.subscribe()
    }

    /// Returns the in-memory content of `meta.json`, with an empty schema.
    pub(crate) fn meta(&self) -> Option<Vec<u8>> {
        self.inner
            .state
            .lock()
            .meta
            .as_ref()
            .map(|meta| meta.without_schema().to_vec())
    }

    /// Whether a tantivy write hit a full disk since the last call.
    pub(crate) fn ran_out_of_space(&self) -> bool {
        self.inner.out_of_space.swap(false, Ordering::AcqRel)
    }

    /// Whether a full disk or damage explains a failure of the index. Changes nothing.
    pub(crate) fn has_disk_trouble(&self) -> bool {
        self.inner.out_of_space.load(Ordering::Acquire)
            || self.damage().unless_found(Ok(())).is_err()
    }

    /// Makes the current commit durable. Blocking.
    ///
    /// # Errors
    /// [`Error::DiskFull`] leaves the previous durable commit intact. Any other error is permanent:
    /// a failed sync is never retried.
    pub(crate) fn flush(&self) -> Result<()> {
        self.once(|| {
            let Some(commit) = self.synced_commit()? else {
                return Ok(());
            };
            self.inner.state.lock().attempted = Some(commit.commit.clone());
            fs::write_durably(&self.root().join(META), &commit.commit.sealed_meta())?;
            {
                let mut state = self.inner.state.lock();
                state.durable = state.attempted.take();
            }
            drop(commit);
            self.remove_unreferenced()
        })
    }

    /// Syncs the files of the current commit ahead of a flush. Indexing can continue during this
    /// call, so the flush, which pauses indexing, has little left to sync. Blocking.
    ///
    /// # Errors
    /// See [`NrtDirectory::flush`].
    pub(crate) fn sync_ahead(&self) -> Result<()> {
        if self.inner.state.lock().unsynced.is_empty() {
            return Ok(());
        }
        self.once(|| {
            self.synced_commit()?;
            Ok(())
        })
    }

    /// Runs `work`, unless an earlier call failed for a reason other than a full disk.
    fn once(&self, work: impl FnOnce() -> Result<()>) -> Result<()> {
        let _turn = self.inner.syncing.lock();
        if std::mem::replace(&mut self.inner.state.lock().broken, true) {
            return Err(Error::Io {
                reason: format!("an earlier sync in [{}] failed", self.root().display()),
            });
        }
        let outcome = work();
        self.inner.state.lock().broken = !matches!(outcome, Ok(()) | Err(Error::DiskFull { .. }));
        outcome
    }

    /// Syncs the files of the current commit, if any, and returns a lease on it. The lease keeps a
    /// concurrent merge from deleting them.
    fn synced_commit(&self) -> Result<Option<FilesLease>> {
        let (commit, unsynced) = {
            let mut state = self.inner.state.lock();
            let Some(meta) = state.meta.clone() else {
                return Ok(None);
            };
            // List under the lock. Otherwise a merge could commit files that are missing from the
            // list, and they would be neither synced nor copied.
            let present = fs::list(self.root())?;
            let files = files_named(meta.without_schema(), &present)?;
            let unsynced: Vec<PathBuf> = files
                .iter()
                .map(PathBuf::from)
                .filter(|file| state.unsynced.contains(file))
                .collect();
            let commit = Arc::new(DurableCommit { meta, files });
            state.next_lease += 1;
            let number = state.next_lease;
            state.leased.insert(number, commit.clone());
            (
                FilesLease {
                    directory: self.clone(),
                    number,
                    commit,
                },
                unsynced,
            )
        };
        for file in &unsynced {
            planted!(SegmentNotSynced, self.root(), continue);
            let path = self.root().join(file);
            File::open_read(&path)?.sync_data()?;
            block_checksums::sync(&path)?;
        }
        let mut has_new_names = !unsynced.is_empty();
        planted!(SegmentNameNotSynced, self.root(), has_new_names = false);
        if has_new_names {
            // Sync the directory entries before `meta.json` references them: the file system may
            // persist entries in any order.
            fs::sync_folder(self.root())?;
        }
        let mut state = self.inner.state.lock();
        for file in &unsynced {
            state.unsynced.remove(file);
        }
        drop(state);
        Ok(Some(commit))
    }

    /// Returns the durable commit, if any.
    pub(crate) fn durable(&self) -> Option<Arc<DurableCommit>> {
        self.inner.state.lock().durable.clone()
    }

    /// Pins the files of the durable commit.
    pub(crate) fn lease(&self) -> Option<FilesLease> {
        let mut state = self.inner.state.lock();
        let commit = state.durable.clone()?;
        state.next_lease += 1;
        let number = state.next_lease;
        state.leased.insert(number, commit.clone());
        Some(FilesLease {
            directory: self.clone(),
            number,
            commit,
        })
    }

    /// Deletes the deferred files that no commit references any more.
    fn remove_unreferenced(&self) -> Result<()> {
        self.inner.state.lock().remove_unreferenced(self.root())
    }

    /// Returns the contents of a completely written file.
    fn contents(&self, path: &Path) -> io::Result<Contents> {
        if let Some(open) = self
            .inner
            .state
            .lock()
            .opened
            .get(path)
            .and_then(WeakContents::upgrade)
        {
            return Ok(open);
        }
        let contents = fs::contents(&self.inner.root.join(path))?;
        self.inner
            .state
            .lock()
            .opened
            .insert(path.to_owned(), contents.downgrade());
        Ok(contents)
    }

    /// Whether this handle is of the current epoch.
    pub(crate) fn can_write(&self) -> bool {
        self.inner.state.lock().epoch == self.epoch
    }

    /// Refuses a handle of an old epoch.
    fn check_epoch(&self, state: &State) -> io::Result<()> {
        if state.epoch == self.epoch {
            Ok(())
        } else {
            Err(io::Error::other(
                "the index of this handle was closed or replaced",
            ))
        }
    }
}

impl Inner {
    fn note_space(&self, error: io::Error) -> io::Error {
        if matches!(
            error.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        ) {
            // A merge that fails leaves the index as it was.
            match MergeIo::current() {
                Some(merge) => merge.note_full_disk(),
                None => self.out_of_space.store(true, Ordering::Release),
            }
        }
        error
    }
}

impl State {
    fn set_meta(&mut self, meta: &[u8]) -> Result<()> {
        let meta = CommitPoint::parse(meta, self.meta.as_ref())?;
        let named = NamedFiles::of(meta.without_schema())?;
        self.deferred.extend(
            self.uncommitted
                .extract_if(|file| named.contains(&file.to_string_lossy())),
        );
        self.meta = Some(meta);
        Ok(())
    }

    fn remove_unreferenced(&mut self, root: &Path) -> Result<()> {
        let named = self
            .meta
            .as_ref()
            .map(|meta| NamedFiles::of(meta.without_schema()))
            .transpose()?
            .unwrap_or_default();
        // A merge has read the deletes of its sources before it begins.
        let is_pinned = |name: &str| !name.ends_with(".del") && self.pinned.contains(stem_of(name));
        let is_needed = |name: &str| named.contains(name) || self.is_kept(name) || is_pinned(name);
        let going: Vec<PathBuf> = self
            .deferred
            .iter()
            .filter(|file| !is_needed(&file.to_string_lossy()))
            .cloned()
            .collect();
        for file in going {
            fs::remove_file_if_exists(&root.join(&file))?;
            self.deferred.remove(&file);
            self.forget(root, &file);
        }
        Ok(())
    }

    /// Drops the state of a file that is being deleted or replaced.
    fn forget(&mut self, root: &Path, file: &Path) {
        if self.checksums.remove(file).is_some() {
            block_checksums::discard(&root.join(file));
        }
        self.unsynced.remove(file);
        self.opened.remove(file);
    }

    /// Whether the current commit or a retained one references the file.
    fn names(&self, file: &str) -> Result<bool> {
        if self.is_kept(file) {
            return Ok(true);
        }
        match &self.meta {
            Some(meta) => Ok(NamedFiles::of(meta.without_schema())?.contains(file)),
            None => Ok(false),
        }
    }

    /// Whether a durable, possibly durable or leased commit references the file.
    fn is_kept(&self, file: &str) -> bool {
        let mut kept = self
            .durable
            .iter()
            .chain(&self.attempted)
            .chain(self.leased.values());
        kept.any(|commit| commit.files.contains(file))
    }
}

impl DurableCommit {
    /// Returns `meta.json` without the checksum line, and with an empty schema.
    pub(crate) fn meta(&self) -> &[u8] {
        self.meta.without_schema()
    }

    /// Returns `meta.json` as it is on disk.
    pub(crate) fn sealed_meta(&self) -> Vec<u8> {
        checked_file::seal(&self.meta.to_bytes())
    }
}

impl std::fmt::Debug for NrtDirectory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "NrtDirectory({})", self.inner.root.display())
    }
}
