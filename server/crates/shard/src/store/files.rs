//! File-based recovery: pins a durable commit on the source, and creates a store from the copied files on the target.

use super::checksum::{self, Verification};
use super::directory::{FilesLease, NrtDirectory};
use super::open::{OpenedStore, index_folder};
use crate::engine::CommitPayload;
use crate::seqno::Lineage;
use crate::{IndexShard, OpenShard};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::Instant;
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo, budget};

/// The commit point, which references the other files of a commit.
pub(crate) const META: &str = "meta.json";

/// One file of a commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitFile {
    /// Its name, without a folder.
    pub name: String,
    /// Its length in bytes.
    pub length: u64,
    /// The CRC-32 of the whole file. Names can be reused, so files are compared by length and checksum, never by name alone.
    pub crc32: u32,
}

/// A durable commit whose files are pinned until this value is dropped.
pub struct CommitLease {
    /// Its files.
    pub files: Vec<CommitFile>,
    /// The commit contains every operation up to here, and none above.
    pub checkpoint: SeqNo,
    /// The op term of the operation at `checkpoint`.
    pub op_term: PrimaryTerm,
    /// The history that the commit belongs to.
    pub history: HistoryId,
    /// The lineage of that history up to the checkpoint.
    pub lineage: Lineage,
    directory: NrtDirectory,
    /// `meta.json` is served from memory, because a later flush replaces the file on disk.
    meta: Bytes,
    _files_lease: FilesLease,
}

/// A commit whose files were copied from another store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedCommit {
    /// The files of the commit. Each must be present with the given length and checksum.
    pub files: Vec<CommitFile>,
    /// See [`CommitLease::checkpoint`].
    pub checkpoint: SeqNo,
    /// See [`CommitLease::op_term`].
    pub op_term: PrimaryTerm,
    /// See [`CommitLease::history`].
    pub history: HistoryId,
    /// See [`CommitLease::lineage`].
    pub lineage: Lineage,
}

impl CommitLease {
    /// Reads a part of one of the files. Blocking.
    ///
    /// # Errors
    /// [`Error::ResourceNotFound`] for a file that is not in the commit, [`Error::IllegalArgument`] for a read past the end of the file.
    pub fn read(&self, name: &str, offset: u64, length: usize) -> Result<Bytes> {
        let file = self.files.iter().find(|file| file.name == name);
        let file = file.ok_or_else(|| Error::ResourceNotFound { reason: format!("no file [{name}] in the commit") })?;
        let end = offset.checked_add(length as u64).filter(|end| *end <= file.length);
        let Some(end) = end else {
            return Err(Error::illegal_argument(format!("[{name}] has [{}] bytes, asked for [{length}] at [{offset}]", file.length)));
        };
        if name == META {
            return Ok(self.meta.slice(offset as usize..end as usize));
        }
        let mut bytes = vec![0; length];
        File::open_read(&self.directory.root().join(name))?.read_exact_at(&mut bytes, offset)?;
        Ok(bytes.into())
    }

    /// Returns the commit metadata that is sent with the files.
    pub fn describe(&self) -> CopiedCommit {
        CopiedCommit {
            files: self.files.clone(),
            checkpoint: self.checkpoint,
            op_term: self.op_term,
            history: self.history.clone(),
            lineage: self.lineage.clone(),
        }
    }

    /// Verifies the files, so that a damaged one is not passed on.
    fn new(directory: NrtDirectory, files_lease: FilesLease) -> Result<CommitLease> {
        let commit = files_lease.commit.clone();
        let payload = CommitPayload::of_meta(commit.meta())?;
        let meta = Bytes::from(commit.sealed_meta());
        let mut files = vec![describe_meta(&meta)];
        for name in &commit.files {
            let path = directory.root().join(name);
            let file = File::open_read(&path)?;
            let length = file.len()?;
            let crc32 = Verification::begin(file).and_then(|verification| verification.finish(|_| budget::checkpoint()));
            files.push(CommitFile { name: name.clone(), length, crc32: crc32.map_err(|error| directory.damage().report(&path, error))? });
        }
        Ok(CommitLease {
            files,
            checkpoint: payload.checkpoint,
            op_term: payload.op_term,
            history: payload.lineage.history.clone(),
            lineage: payload.lineage,
            directory,
            meta,
            _files_lease: files_lease,
        })
    }
}

fn describe_meta(meta: &[u8]) -> CommitFile {
    CommitFile { name: META.to_owned(), length: meta.len() as u64, crc32: crc32fast::hash(meta) }
}

fn describe_file(file: &File, name: &str) -> Result<CommitFile> {
    let length = file.len()?;
    Ok(CommitFile { name: name.to_owned(), length, crc32: checksum::crc32(file, length)? })
}

/// Verifies the lengths and checksums of the copied files, and syncs them.
fn verify(root: &Path, files: &[CommitFile]) -> Result<()> {
    if !files.iter().any(|file| file.name == META) {
        return Err(Error::Corrupt { reason: format!("the copied commit in [{}] has no [{META}]", root.display()) });
    }
    for file in files {
        if file.name.contains('/') || file.name.starts_with('.') {
            return Err(Error::illegal_argument(format!("[{}] is no name of a commit's file", file.name)));
        }
        let path = root.join(&file.name);
        let copy = File::open_read(&path)?;
        let found = describe_file(&copy, &file.name)?;
        if found != *file {
            return Err(Error::Corrupt {
                reason: format!(
                    "[{}] was copied wrongly: [{}] bytes with checksum [{:08x}], expected [{}] with [{:08x}]",
                    path.display(),
                    found.length,
                    found.crc32,
                    file.length,
                    file.crc32
                ),
            });
        }
        copy.sync_all()?;
    }
    Ok(fs::sync_folder(root)?)
}

impl IndexShard {
    /// Flushes, and pins the files of the resulting commit until the lease is dropped.
    ///
    /// # Errors
    /// The error of a failed shard. A damaged file fails the shard.
    #[tandem_common::boxed]
    pub async fn acquire_commit(&self) -> Result<CommitLease> {
        self.flush().await?;
        let directory = self.inner.directory.clone();
        let files = self.inner.with_engine(|_, engine| Ok(engine.lease())).await?;
        let files = files.ok_or_else(|| Error::internal("there is no durable commit"))?;
        blocking::run_stoppable(Lane::Stores, move || CommitLease::new(directory, files)).await
    }

    /// Like [`Self::acquire_commit`], for a commit that holds every acknowledged write. A new primary first waits until its global
    /// checkpoint covers the operations that it took over.
    ///
    /// # Errors
    /// The error of a failed or closed shard; [`Error::Timeout`] if the other copies do not respond by the deadline.
    #[tandem_common::boxed]
    pub async fn acquire_acknowledged_commit(&self, deadline: Instant) -> Result<CommitLease> {
        self.inner.wait(deadline, "its copies", |progress| progress.global >= progress.promoted).await?;
        let acknowledged = self.inner.global();
        let commit = self.acquire_commit().await?;
        // A shard that is closing does not flush.
        if commit.checkpoint < acknowledged { Err(self.inner.closed()) } else { Ok(commit) }
    }

    /// Creates a store from files that were copied into `open.path.join("index")`.
    ///
    /// If `open.path` has a finished [`crate::CopiedLog`], that becomes the translog. As after a restart, its operations above the
    /// commit are applied only once the primary confirms them. Otherwise an empty translog starts right after the commit.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if a file does not match `commit`; [`Error::IllegalState`] if a store already exists, or if the copied translog
    /// is not contiguous up to the commit; [`Error::HistoryMismatch`] if that translog has a different lineage.
    #[tandem_common::boxed]
    pub async fn create_from_files(open: OpenShard, commit: CopiedCommit) -> Result<Arc<IndexShard>> {
        blocking::run_in(Lane::Stores, move || {
            let root = index_folder(&open.path);
            let parts = OpenedStore::adopt(&open, commit.checkpoint, &commit.lineage, || verify(&root, &commit.files))?;
            Ok(parts.assemble(open))
        })
        .await
    }
}
