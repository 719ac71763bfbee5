//! File-based recovery: pins a durable commit on the source, and creates a store from the copied
//! files on the target.

use super::checksum;
use super::directory::{FilesLease, NrtDirectory, PageCache};
use super::incoming::IncomingFiles;
use super::open::OpenedStore;
use crate::engine::CommitPayload;
use crate::seqno::Lineage;
use crate::{IndexShard, Inner, OpenShard};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::Instant;
use tandem_common::env::fs::File;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo};

/// The commit point, which references the other files of a commit.
pub(crate) const META: &str = "meta.json";

/// One file of a commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitFile {
    /// Its name, without a folder.
    pub name: String,
    /// Its length in bytes.
    pub length: u64,
    /// The CRC-32 of the whole file. Names can be reused, so files are compared by length and
    /// checksum, never by name alone.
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
    /// Reads and verifies a part of one of the files. Blocking.
    ///
    /// # Errors
    /// [`Error::ResourceNotFound`] for a file that is not in the commit, [`Error::IllegalArgument`]
    /// for a read past the end of the file. Damage fails the shard.
    pub fn read(&self, name: &str, offset: u64, length: usize) -> Result<Bytes> {
        let file = self.files.iter().find(|file| file.name == name);
        let file = file.ok_or_else(|| Error::ResourceNotFound {
            reason: format!("no file [{name}] in the commit"),
        })?;
        let end = offset
            .checked_add(length as u64)
            .filter(|end| *end <= file.length);
        let Some(end) = end else {
            return Err(Error::illegal_argument(format!(
                "[{name}] has [{}] bytes, asked for [{length}] at [{offset}]",
                file.length
            )));
        };
        if name == META {
            return Ok(self.meta.slice(offset as usize..end as usize));
        }
        let file = File::open_read(&self.directory.root().join(name))?;
        self.directory
            .read_verified(name, &file, offset as usize..end as usize, PageCache::Use)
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

    /// Takes the checksums from the footers, so it reads little. [`Self::read`] hands out only
    /// bytes that match them.
    fn new(directory: NrtDirectory, files_lease: FilesLease) -> Result<CommitLease> {
        let commit = files_lease.commit.clone();
        let payload = CommitPayload::of_meta(commit.meta())?;
        let meta = Bytes::from(commit.sealed_meta());
        let mut files = vec![describe_meta(&meta)];
        for name in &commit.files {
            let path = directory.root().join(name);
            let file = File::open_read(&path)?;
            let length = file.len()?;
            let crc32 = checksum::promised_crc32(&file);
            files.push(CommitFile {
                name: name.clone(),
                length,
                crc32: crc32.map_err(|error| directory.damage().report(&path, error))?,
            });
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
    CommitFile {
        name: META.to_owned(),
        length: meta.len() as u64,
        crc32: crc32fast::hash(meta),
    }
}

impl Inner {
    /// Pins the files of the durable commit.
    pub(crate) async fn lease_files(self: &Arc<Self>) -> Result<FilesLease> {
        let files = self.with_engine(|_, engine| Ok(engine.lease())).await?;
        files.ok_or_else(|| Error::internal("there is no durable commit"))
    }
}

impl IndexShard {
    /// Flushes, and pins the files of the resulting commit until the lease is dropped.
    ///
    /// # Errors
    /// The error of a failed shard. A damaged footer fails the shard.
    #[tandem_common::boxed]
    pub async fn acquire_commit(&self) -> Result<CommitLease> {
        self.flush().await?;
        let directory = self.inner.directory.clone();
        let files = self.inner.lease_files().await?;
        blocking::run_stoppable(Lane::Stores, move || CommitLease::new(directory, files)).await
    }

    /// Like [`Self::acquire_commit`], for a commit that holds every acknowledged write. A new
    /// primary first waits until its global checkpoint covers the operations that it took over.
    ///
    /// # Errors
    /// The error of a failed or closed shard; [`Error::Timeout`] if the other copies do not respond
    /// by the deadline.
    #[tandem_common::boxed]
    pub async fn acquire_acknowledged_commit(&self, deadline: Instant) -> Result<CommitLease> {
        self.inner
            .wait(deadline, "its copies", |progress| {
                progress.global >= progress.promoted
            })
            .await?;
        let acknowledged = self.inner.global();
        let commit = self.acquire_commit().await?;
        // A shard that is closing does not flush.
        if commit.checkpoint < acknowledged {
            Err(self.inner.closed())
        } else {
            Ok(commit)
        }
    }

    /// Creates a store from the files that `incoming` has received for the folder of `open`.
    ///
    /// If `open.path` has a finished [`crate::CopiedLog`], that becomes the translog. As after a
    /// restart, its operations above the commit are applied only once the primary confirms them.
    /// Otherwise an empty translog starts right after the commit.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if a file of `commit` has not arrived; [`Error::IllegalState`] if a store
    /// already exists, or if the copied translog is not contiguous up to the commit;
    /// [`Error::HistoryMismatch`] if that translog has a different lineage.
    #[tandem_common::boxed]
    pub async fn create_from_files(
        open: OpenShard,
        commit: CopiedCommit,
        incoming: IncomingFiles,
    ) -> Result<Arc<IndexShard>> {
        blocking::run_in(Lane::Stores, move || {
            let parts = OpenedStore::adopt(&open, commit.checkpoint, &commit.lineage, || {
                incoming.hand_over(&open.path, &commit.files)
            })?;
            Ok(parts.assemble(open))
        })
        .await
    }
}
