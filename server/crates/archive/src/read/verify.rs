//! Verifies in constant memory that the repository has every object from which some shards are
//! rebuilt. Contents are checked only when they are read.

use super::READS_MAX;
use super::trace::traces;
use crate::format::{Base, Catalogue, MarkId, StoredBase, TimelineStore, damaged};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, IndexUuid, Result, join_in_batches};
use tandem_indices::ShardKey;
use tandem_repository::Cipher;

/// How many packs are collected before they are looked for.
const PENDING_PACKS_MAX: usize = 8_192;
/// How many lengths [`Depth::Quick`] asks for.
const QUICK_PROBES_MAX: usize = 256;

/// What to do about the lengths of packs in a file system, where each costs a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// Check those of the newest, which a copy that is under way may have cut short.
    Quick,
    /// Check all.
    Full,
}

/// Checks that every file and pack of `shards` at the mark `id`, which has this catalogue, is there
/// and long enough.
///
/// # Errors
/// `Error::Corrupt` with the key of one that is not, or of a mark that is missing or damaged.
#[tandem_common::boxed]
pub async fn verify(
    store: &TimelineStore,
    id: MarkId,
    catalogue: &Catalogue,
    shards: &BTreeSet<ShardKey>,
    depth: Depth,
) -> Result<()> {
    verify_logs(store, id, catalogue, shards, depth).await?;
    match broken_bases(store, catalogue, shards).await?.pop_first() {
        Some((_, reason)) => Err(Error::Corrupt { reason }),
        None => Ok(()),
    }
}

/// The part of [`verify`] that checks the marks and packs, which indices share.
///
/// # Errors
/// As [`verify`].
#[tandem_common::boxed]
pub async fn verify_logs(
    store: &TimelineStore,
    id: MarkId,
    catalogue: &Catalogue,
    shards: &BTreeSet<ShardKey>,
    depth: Depth,
) -> Result<()> {
    for mut trace in traces(store, id, catalogue, shards)? {
        let mut probes_left = if depth == Depth::Full {
            usize::MAX
        } else {
            QUICK_PROBES_MAX
        };
        let mut packs = BTreeMap::<String, u64>::new();
        while let Some(found) = trace.step().await? {
            for block in found.blocks {
                let length = packs.entry(block.key).or_default();
                *length = block.offset.saturating_add(block.length).max(*length);
            }
            if packs.len() >= PENDING_PACKS_MAX {
                verify_packs(store, std::mem::take(&mut packs), &mut probes_left).await?;
            }
        }
        verify_packs(store, packs, &mut probes_left).await?;
    }
    Ok(())
}

/// The other part: returns the indices with a base that is not whole, each with the reason.
///
/// # Errors
/// The repository cannot be read.
#[tandem_common::boxed]
pub async fn broken_bases(
    store: &TimelineStore,
    catalogue: &Catalogue,
    shards: &BTreeSet<ShardKey>,
) -> Result<BTreeMap<IndexUuid, String>> {
    let is_encrypted = store
        .record()
        .await?
        .is_some_and(|record| record.is_encrypted);
    let stored_length: fn(u64) -> u64 = if is_encrypted {
        Cipher::stored_length
    } else {
        std::convert::identity
    };
    let mut bases = Vec::new();
    for (uuid, shard, log, _) in catalogue.shards() {
        if let Base::Stored(base) = &log.base
            && shards.contains(&(uuid.clone(), shard))
        {
            bases.push(async move { (uuid, verify_base(store, base, stored_length).await) });
        }
    }

    let mut broken = BTreeMap::new();
    for (uuid, verified) in join_in_batches(READS_MAX, bases).await {
        match verified {
            Err(Error::Corrupt { reason }) => _ = broken.entry(uuid.clone()).or_insert(reason),
            other => other?,
        }
    }
    Ok(broken)
}

/// `packs` has the least length of each.
#[tandem_common::boxed]
async fn verify_packs(
    store: &TimelineStore,
    packs: BTreeMap<String, u64>,
    probes_left: &mut usize,
) -> Result<()> {
    let mut by_folder = BTreeMap::<String, Vec<(String, u64)>>::new();
    for (key, length) in packs.into_iter().rev() {
        by_folder
            .entry(folder_of(&key))
            .or_default()
            .push((key, length));
    }
    for (folder, mut doubtful) in by_folder.into_iter().rev() {
        if doubtful.len() > READS_MAX {
            let listed: BTreeMap<String, Option<u64>> = store
                .repository
                .list_children(&folder)
                .await?
                .into_iter()
                .collect();
            // A listing may lie, so the object has the last word.
            doubtful.retain(|(key, length)| match listed.get(key) {
                None => true,
                Some(Some(found)) => found < length,
                Some(None) => {
                    let is_probed = *probes_left > 0;
                    *probes_left = probes_left.saturating_sub(1);
                    is_probed
                }
            });
        }
        for batch in doubtful.chunks(READS_MAX) {
            let mut probes = Vec::new();
            for (key, length) in batch {
                probes.push(store.pack_range(key, length.saturating_sub(1), 1));
            }
            for last_byte in join_in_batches(READS_MAX, probes).await {
                last_byte?;
            }
        }
    }
    Ok(())
}

#[tandem_common::boxed]
async fn verify_base(
    store: &TimelineStore,
    base: &StoredBase,
    stored_length: fn(u64) -> u64,
) -> Result<()> {
    let mut files = store.base(base).await?.files;
    files.retain(|file| file.length > 0);
    let folders: BTreeSet<String> = files.iter().map(|file| folder_of(&file.key)).collect();
    let mut listed = BTreeMap::<String, u64>::new();
    for folder in folders {
        listed.extend(store.repository.list(&folder).await?);
    }
    for file in files {
        let length = stored_length(file.length);
        let found = listed.get(&file.key).copied();
        if found >= Some(length) {
            continue;
        }
        let last_byte = store.repository.get_range(&file.key, length - 1, 1).await;
        if !last_byte.is_ok_and(|byte| byte.len() == 1) {
            return Err(damaged(
                &file.key,
                if found.is_some() {
                    "is cut short"
                } else {
                    "is missing"
                },
            ));
        }
    }
    Ok(())
}

fn folder_of(key: &str) -> String {
    format!("{}/", key.rsplit_once('/').map_or("", |(folder, _)| folder))
}
