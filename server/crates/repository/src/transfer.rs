//! Copies the files of one shard commit into a repository, and back.

use super::Repository;
use super::catalog::REQUESTS_MAX;
use super::cipher::{CHUNK_BYTES, Cipher};
use super::layout::{self, IndexRecord, ShardRecord, StoredFile};
use super::store::Source;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Error, Result};
use tandem_shard::{CommitFile, CommitLease, IncomingFile};
use tandem_state::snapshots::{FileCount, ShardOutcome, ShardSnapshotStats};

/// How many files of one shard are copied at once.
pub(crate) const FILES_IN_FLIGHT: usize = 3;
/// The size of each read from a repository, in bytes. It ends with a whole chunk of an encrypted
/// file.
pub(crate) const READ_BYTES: u64 = 128 * CHUNK_BYTES;

/// The statistics of a running copy into a repository.
pub type Progress = Mutex<ShardSnapshotStats>;

/// A file that is to be copied out of a repository.
pub struct Download {
    /// Its object.
    pub stored: StoredFile,
    /// Where it is written and verified.
    pub target: Arc<IncomingFile>,
    /// How many bytes the target has already.
    pub offset: u64,
}

/// One file of a pinned commit, read at the repository's rate.
struct Upload<'a> {
    repository: &'a Repository,
    commit: &'a Arc<CommitLease>,
    file: &'a StoredFile,
    cipher: Option<&'a Cipher>,
    progress: &'a Progress,
}

impl Source for Upload<'_> {
    fn read(&self, offset: u64, length: u64) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let count = |bytes: u64| self.progress.lock().processed.bytes += bytes;
            self.repository
                .snapshot_throttle
                .admit_in_steps(length, &count)
                .await;
            let commit = Arc::clone(self.commit);
            let file = self.file.clone();
            let cipher = self.cipher.cloned();
            blocking::run(move || {
                let read = |start: u64, bytes: usize| commit.read(&file.name, start, bytes);
                match cipher {
                    Some(cipher) => {
                        cipher.encrypt_range(&file.key, file.length, offset..offset + length, read)
                    }
                    None => read(offset, length as usize),
                }
            })
            .await
        })
    }
}

impl Repository {
    /// Reads one shard of the index record at `key`; `None` if the snapshot lacks the shard.
    pub async fn shard_record(&self, key: &str, shard: u32) -> Result<Option<ShardRecord>> {
        let index: IndexRecord = self.require(key).await?;
        match index.shards.get(shard as usize) {
            Some(ShardOutcome::Done { list, .. }) => Ok(Some(self.require(list).await?)),
            Some(ShardOutcome::Failed { .. }) | None => Ok(None),
        }
    }

    /// Copies the files of `commit` that `base` lacks into the folder of the snapshot `uuid`, then
    /// writes the shard's record.
    pub async fn store_shard(
        &self,
        uuid: &str,
        commit: &Arc<CommitLease>,
        base: Option<&ShardRecord>,
        cipher: Option<&Cipher>,
        progress: &Progress,
    ) -> Result<ShardOutcome> {
        let record = self
            .store_commit(&layout::data_key(uuid, ""), commit, base, cipher, progress)
            .await?;
        // Each attempt uses a new key, because a stale primary may still be copying the same shard.
        let list = layout::data_key(uuid, &format!("shard-{}", random_text_id()));
        self.put(&list, layout::encode(&record)?).await?;
        let mut stats = *progress.lock();
        stats.millis = clock::wall_millis()
            .saturating_sub(stats.start_millis)
            .max(0);
        Ok(ShardOutcome::Done {
            list,
            op_term: commit.op_term,
            stats,
        })
    }

    /// Copies the files of `commit` that `base` lacks into `folder`, which ends with a slash.
    /// Returns the record, and does not write it. `base` must have been stored with the same
    /// `cipher`. The record has the lengths and checksums of the plaintext.
    pub async fn store_commit(
        &self,
        folder: &str,
        commit: &Arc<CommitLease>,
        base: Option<&ShardRecord>,
        cipher: Option<&Cipher>,
        progress: &Progress,
    ) -> Result<ShardRecord> {
        let marks = if base.is_some() {
            self.damage_marks().await?
        } else {
            BTreeSet::new()
        };
        let lookups: Vec<_> = commit
            .files
            .iter()
            .map(|file| self.reusable(base, &marks, file, cipher))
            .collect();
        let reused: Vec<Option<String>> = stream::iter(lookups)
            .buffered(REQUESTS_MAX)
            .try_collect()
            .await?;
        let mut files = Vec::new();
        let mut new = Vec::new();
        for (
            CommitFile {
                name,
                length,
                crc32,
            },
            known,
        ) in commit.files.iter().cloned().zip(reused)
        {
            let is_new = known.is_none();
            let key = known.unwrap_or_else(|| format!("{folder}file-{}", random_text_id()));
            let file = StoredFile {
                name,
                length,
                crc32,
                key,
            };
            if is_new {
                new.push(file.clone());
            }
            files.push(file);
        }
        {
            let mut stats = progress.lock();
            (stats.total, stats.incremental) = (count(&files), count(&new));
        }
        let uploads: Vec<_> = new
            .iter()
            .map(|file| self.store_file(commit, file, cipher, progress))
            .collect();
        stream::iter(uploads)
            .buffer_unordered(FILES_IN_FLIGHT)
            .try_collect::<()>()
            .await?;
        Ok(ShardRecord {
            files,
            checkpoint: commit.checkpoint,
            op_term: commit.op_term,
            lineage: commit.lineage.clone(),
        })
    }

    /// Returns the key under which `base` has this file. An object that is missing, truncated,
    /// archived or marked as damaged is not reused, so a new snapshot uploads the file again.
    async fn reusable(
        &self,
        base: Option<&ShardRecord>,
        marks: &BTreeSet<String>,
        file: &CommitFile,
        cipher: Option<&Cipher>,
    ) -> Result<Option<String>> {
        let same = |stored: &&StoredFile| {
            stored.name == file.name && stored.length == file.length && stored.crc32 == file.crc32
        };
        let Some(stored) = base.and_then(|base| base.files.iter().find(same)) else {
            return Ok(None);
        };
        let object = stored.as_object(cipher.is_some());
        let obstacle = self.obstacle_to_reuse(&object, marks).await?;
        Ok(obstacle.is_none().then_some(object.key))
    }

    async fn store_file(
        &self,
        commit: &Arc<CommitLease>,
        file: &StoredFile,
        cipher: Option<&Cipher>,
        progress: &Progress,
    ) -> Result<()> {
        layout::check_key(&file.key)?;
        self.require_writable("cannot write to a readonly repository")?;
        let upload = Upload {
            repository: self,
            commit,
            file,
            cipher,
            progress,
        };
        self.store
            .upload(&file.key, stored_length(cipher, file.length), &upload)
            .await
            .map_err(|error| self.failure(error))?;
        progress.lock().processed.files += 1;
        Ok(())
    }

    /// Copies files out of the repository, and reports the progress.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with the key of an object that does not match its checksum.
    pub async fn fetch_files(
        &self,
        files: &[Download],
        cipher: Option<&Cipher>,
        arrived: &(dyn Fn(FileCount) + Sync),
    ) -> Result<()> {
        let downloads: Vec<_> = files
            .iter()
            .map(|file| self.fetch_file(file, cipher, arrived))
            .collect();
        stream::iter(downloads)
            .buffer_unordered(FILES_IN_FLIGHT)
            .try_collect()
            .await
    }

    async fn fetch_file(
        &self,
        download: &Download,
        cipher: Option<&Cipher>,
        arrived: &(dyn Fn(FileCount) + Sync),
    ) -> Result<()> {
        let file = &download.stored;
        layout::check_key(&file.key)?;
        let count = |bytes: u64| arrived(FileCount { files: 0, bytes });
        // Only whole chunks can be decrypted.
        let mut offset = download.offset / CHUNK_BYTES * CHUNK_BYTES;
        while offset < file.length {
            let length = READ_BYTES.min(file.length - offset);
            let stored = stored_length(cipher, length);
            let bytes = self
                .store
                .read(&file.key, stored_length(cipher, offset), stored)
                .await
                .map_err(|error| self.failure(error))?;
            if bytes.len() as u64 != stored {
                return Err(Error::Corrupt {
                    reason: format!("[{}] is cut short after [{offset}] bytes", file.key),
                });
            }
            self.restore_throttle
                .admit_in_steps(length - download.offset.saturating_sub(offset), &count)
                .await;

            let target = Arc::clone(&download.target);
            let cipher = cipher.cloned();
            let object = file.clone();
            blocking::run_in(Lane::Stores, move || {
                let plaintext = match cipher {
                    Some(cipher) => Bytes::from(cipher.decrypt_chunks(
                        &object.key,
                        object.length,
                        offset,
                        &bytes,
                    )?),
                    None => bytes,
                };
                target
                    .write(offset, &plaintext)
                    .map_err(|error| match error {
                        Error::Corrupt { reason } => Error::Corrupt {
                            reason: format!(
                                "[{}] is damaged, or belongs elsewhere: {reason}",
                                object.key
                            ),
                        },
                        other => other,
                    })
            })
            .await?;
            offset += length;
        }
        arrived(FileCount { files: 1, bytes: 0 });
        Ok(())
    }
}

impl StoredFile {
    /// Returns it with the length that its object has.
    pub(crate) fn as_object(&self, is_encrypted: bool) -> StoredFile {
        let length = if is_encrypted {
            Cipher::stored_length(self.length)
        } else {
            self.length
        };
        StoredFile {
            length,
            ..self.clone()
        }
    }
}

/// Returns how many bytes of an object hold the first `length` bytes of its file.
pub(crate) fn stored_length(cipher: Option<&Cipher>, length: u64) -> u64 {
    if cipher.is_some() {
        Cipher::stored_length(length)
    } else {
        length
    }
}

fn count(files: &[StoredFile]) -> FileCount {
    FileCount {
        files: files.len() as u64,
        bytes: files.iter().map(|file| file.length).sum(),
    }
}
