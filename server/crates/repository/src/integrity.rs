//! Reads a snapshot back and compares it with its checksums.
//!
//! A damaged file gets a mark in the repository, so that later snapshots copy it anew and do not
//! share the damage.

use super::Repository;
use super::catalog::REQUESTS_MAX;
use super::cipher::Cipher;
use super::layout::{self, DAMAGED, IndexRecord, Manifest, ShardRecord, StoredFile};
use super::store::Head;
use super::transfer::{FILES_IN_FLIGHT, READ_BYTES, stored_length};
use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use serde::de::{DeserializeOwned, IgnoredAny};
use std::collections::BTreeSet;
use std::fmt;
use tandem_common::{Error, Result, blocking};
use tandem_state::snapshots::{FileCount, ShardOutcome, SnapshotHeader};

/// What reading a snapshot has found.
#[derive(Debug, Default)]
pub struct Integrity {
    /// The files of its shards.
    pub checked: FileCount,
    /// Empty if the snapshot is intact.
    pub damaged: Vec<Damage>,
}

/// An object of a snapshot that is missing or has changed.
#[derive(Debug)]
pub struct Damage {
    /// The index that needs it, if it belongs to one.
    pub index: Option<String>,
    /// The shard that needs it, if it belongs to one.
    pub shard: Option<u32>,
    /// Its key in the repository.
    pub key: String,
    /// What is wrong with it.
    pub fault: Fault,
}

/// What can be wrong with an object.
#[derive(Debug, PartialEq, Eq)]
pub enum Fault {
    /// It does not exist.
    Missing,
    /// It is shorter than its file.
    CutShort,
    /// It is longer than its file.
    TooLong,
    /// It lacks the checksum of the file with this name.
    Changed(String),
    /// It is a record that cannot be decoded, for this reason.
    Unreadable(String),
    /// An earlier check has marked it as damaged.
    Marked,
    /// The one fault that passes: the object is whole, and can be read again once it is thawed.
    Archived,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing => f.write_str("it is missing"),
            Self::CutShort => f.write_str("it is cut short"),
            Self::TooLong => f.write_str("it is too long"),
            Self::Changed(name) => write!(f, "it does not have the checksum of [{name}]"),
            Self::Unreadable(reason) => f.write_str(reason),
            Self::Marked => f.write_str("it is damaged"),
            Self::Archived => f.write_str("it is in an archive class"),
        }
    }
}

impl Repository {
    /// Reads every object of a snapshot. A store that cannot be reached is an error, not damage.
    /// `cipher` must be that of its key.
    pub async fn check_integrity(
        &self,
        manifest: &Manifest,
        cipher: Option<&Cipher>,
    ) -> Result<Integrity> {
        let mut found = Integrity::default();
        let uuid = &manifest.header.uuid;
        let global = manifest
            .header
            .include_global_state
            .then(|| layout::global_key(uuid));
        for key in global.into_iter().chain([layout::keys_key(uuid)]) {
            self.check_record::<IgnoredAny>(&key, (None, None), &mut found)
                .await?;
        }
        for (name, listed) in &manifest.indices {
            let Some(index) = self
                .check_record::<IndexRecord>(&listed.record, (Some(name), None), &mut found)
                .await?
            else {
                continue;
            };
            for (shard, outcome) in (0u32..).zip(&index.shards) {
                let ShardOutcome::Done { list, .. } = outcome else {
                    continue;
                };
                let Some(record) = self
                    .check_record::<ShardRecord>(list, (Some(name), Some(shard)), &mut found)
                    .await?
                else {
                    continue;
                };
                let checks: Vec<_> = record
                    .files
                    .iter()
                    .map(|file| self.fault_of(file, cipher))
                    .collect();
                let faults: Vec<Option<Fault>> = stream::iter(checks)
                    .buffered(FILES_IN_FLIGHT)
                    .try_collect()
                    .await?;
                for (file, fault) in record.files.into_iter().zip(faults) {
                    found.checked = FileCount {
                        files: found.checked.files + 1,
                        bytes: found.checked.bytes.saturating_add(file.length),
                    };
                    found.damaged.extend(fault.map(|fault| Damage {
                        index: Some(name.clone()),
                        shard: Some(shard),
                        key: file.key,
                        fault,
                    }));
                }
            }
        }
        Ok(found)
    }

    async fn check_record<T: DeserializeOwned>(
        &self,
        key: &str,
        (index, shard): (Option<&String>, Option<u32>),
        found: &mut Integrity,
    ) -> Result<Option<T>> {
        let fault = match self.read(key).await {
            Ok(Some(record)) => return Ok(Some(record)),
            Ok(None) => Fault::Missing,
            Err(error @ Error::Corrupt { .. }) => Fault::Unreadable(error.to_string()),
            Err(error) => return Err(error),
        };
        found.damaged.push(Damage {
            index: index.cloned(),
            shard,
            key: key.to_owned(),
            fault,
        });
        Ok(None)
    }

    async fn fault_of(&self, file: &StoredFile, cipher: Option<&Cipher>) -> Result<Option<Fault>> {
        layout::check_key(&file.key)?;
        let mut hasher = crc32fast::Hasher::new();
        for offset in (0..file.length).step_by(READ_BYTES as usize) {
            let length = stored_length(cipher, READ_BYTES.min(file.length - offset));
            let bytes = match self
                .store
                .read(&file.key, stored_length(cipher, offset), length)
                .await
            {
                Ok(bytes) if bytes.len() as u64 == length => bytes,
                Ok(_) => return Ok(Some(Fault::CutShort)),
                Err(error) => {
                    let object = file.as_object(cipher.is_some());
                    let fault = self
                        .store
                        .head(&file.key)
                        .await
                        .ok()
                        .and_then(|head| fault_in(head, &object));
                    return fault.map(Some).ok_or_else(|| self.failure(error));
                }
            };
            match cipher.cloned() {
                None => hasher.update(&bytes),
                Some(cipher) => {
                    let object = file.clone();
                    let decrypt = move || {
                        Ok(cipher
                            .decrypt_chunks(&object.key, object.length, offset, &bytes)
                            .ok())
                    };
                    let Some(plaintext) = blocking::run(decrypt).await? else {
                        return Ok(Some(Fault::Changed(file.name.clone())));
                    };
                    hasher.update(&plaintext);
                }
            }
            self.restore_throttle
                .admit_in_steps(length, &|_: u64| {})
                .await;
        }
        Ok((hasher.finalize() != file.crc32).then(|| Fault::Changed(file.name.clone())))
    }

    /// Returns why a new snapshot must not share a stored file, if there is a reason. `marks` are
    /// the [`Self::damage_marks`].
    pub(crate) async fn obstacle_to_reuse(
        &self,
        file: &StoredFile,
        marks: &BTreeSet<String>,
    ) -> Result<Option<Fault>> {
        layout::check_key(&file.key)?;
        if marks.contains(&layout::damage_key(&file.key)) {
            return Ok(Some(Fault::Marked));
        }
        Ok(fault_in(
            self.store
                .head(&file.key)
                .await
                .map_err(|error| self.failure(error))?,
            file,
        ))
    }

    /// Fails unless a clone, which has nowhere to copy them from, may share all files of a shard.
    pub async fn require_reusable(
        &self,
        clone: &SnapshotHeader,
        shard: &ShardRecord,
    ) -> Result<()> {
        let marks = self.damage_marks().await?;
        let objects: Vec<StoredFile> = shard
            .files
            .iter()
            .map(|file| file.as_object(clone.key_id.is_some()))
            .collect();
        let checks: Vec<_> = objects
            .iter()
            .map(|file| self.obstacle_to_reuse(file, &marks))
            .collect();
        let obstacles: Vec<Option<Fault>> = stream::iter(checks)
            .buffered(REQUESTS_MAX)
            .try_collect()
            .await?;
        match shard
            .files
            .iter()
            .zip(obstacles)
            .find_map(|(file, obstacle)| Some((&file.key, obstacle?)))
        {
            Some((key, obstacle)) => {
                Err(self.failure(format!("[{key}] cannot be shared: {obstacle}")))
            }
            None => Ok(()),
        }
    }

    /// Keeps later snapshots from reusing the damaged objects. A mark is for good, so an archived
    /// object gets none.
    pub async fn mark_damaged(&self, damaged: &[Damage]) -> Result<()> {
        for damage in damaged
            .iter()
            .filter(|damage| damage.fault != Fault::Archived)
        {
            self.put(&layout::damage_key(&damage.key), Bytes::new())
                .await?;
        }
        Ok(())
    }

    /// Returns the keys of all marks.
    pub(crate) async fn damage_marks(&self) -> Result<BTreeSet<String>> {
        Ok(self
            .list(DAMAGED)
            .await?
            .into_iter()
            .map(|(key, _)| key)
            .collect())
    }
}

/// Returns what is wrong with the object of a file, as far as that shows without reading it.
fn fault_in(head: Option<Head>, file: &StoredFile) -> Option<Fault> {
    match head {
        None => Some(Fault::Missing),
        Some(head) if head.length < file.length => Some(Fault::CutShort),
        Some(head) if head.length > file.length => Some(Fault::TooLong),
        Some(head) => head.is_archived.then_some(Fault::Archived),
    }
}
