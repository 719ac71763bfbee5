//! The order in which indices are restored or bootstrapped: write indices, then by
//! `index.priority`, then the newest. Pure.
//!
//! Each primary keeps its [`RecoveryRank`] in the routing table until it has started, so the order
//! outlives restarts and rollovers. The priority is not part of the rank, so that an operator can
//! move a waiting index ahead.

use crate::streams::split_backing_name;
use crate::{IndexMetadata, IndexState};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE, INDEX_PRIORITY};

/// What the place of an index in the order depends on, as it was at the source. Stored from feature
/// level 13 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryRank {
    /// What clients do with the index.
    pub usage: IndexUsage,
    /// When the original was created, in epoch milliseconds. A follower has a later date of its
    /// own.
    pub creation_date: i64,
    /// Set in a restore from the archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wave: Option<RestoreWave>,
}

/// What clients do with an index, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IndexUsage {
    /// It is the write index of a data stream, or an alias names it as its write index.
    WriteIndex,
    /// It is the only index of an alias, which therefore writes to it. Years of old indices may
    /// each have one.
    OnlyIndexOfAlias,
    /// It is any other open index.
    Open,
    /// It serves nobody.
    Closed,
}

/// The first wave of a restore has the repository, the network and the disks to itself, so older
/// data cannot slow it down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestoreWave {
    /// The write indices of the most urgent kind that there is, or the first index if there are
    /// none.
    First,
    /// All others. They do not begin while a primary of the first wave is on its first attempt.
    Rest,
}

impl RecoveryRank {
    /// Returns the key by which `index`, which has this rank, is sorted. Names break ties, because
    /// they often end in a date or a number.
    pub fn sort_key(self, index: &IndexMetadata) -> impl Ord + use<> {
        (
            self.usage,
            Reverse(INDEX_PRIORITY.get(&index.settings)),
            Reverse(self.creation_date),
            Reverse(index.name.clone()),
        )
    }
}

/// Sorts `indices`, and gives each its rank. They may share aliases and data streams with `others`,
/// where their namesakes are ignored.
pub fn recovery_order<'a>(
    indices: impl IntoIterator<Item = &'a IndexMetadata>,
    others: impl IntoIterator<Item = &'a IndexMetadata>,
) -> Vec<(&'a IndexMetadata, RecoveryRank)> {
    let indices: Vec<&IndexMetadata> = indices.into_iter().collect();
    let all = others.into_iter().chain(indices.iter().copied());
    let written = write_indices(&all.map(|index| (index.name.as_str(), index)).collect());

    let rank = |index: &IndexMetadata| {
        let usage = match index.state {
            IndexState::Close => IndexUsage::Closed,
            IndexState::Open
                if BLOCKS_WRITE.get(&index.settings) || BLOCKS_READ_ONLY.get(&index.settings) =>
            {
                IndexUsage::Open
            }
            IndexState::Open => written
                .get(index.name.as_str())
                .copied()
                .unwrap_or(IndexUsage::Open),
        };
        RecoveryRank {
            usage,
            creation_date: index.creation_date,
            wave: None,
        }
    };
    let mut ranked: Vec<_> = indices
        .into_iter()
        .map(|index| (index, rank(index)))
        .collect();
    ranked.sort_by_cached_key(|(index, rank)| rank.sort_key(index));
    ranked
}

/// Returns the names of the indices that an alias or a data stream writes to. The streams need not
/// exist in this cluster yet.
fn write_indices<'a>(
    by_name: &BTreeMap<&'a str, &'a IndexMetadata>,
) -> BTreeMap<&'a str, IndexUsage> {
    let mut alias_sizes = BTreeMap::<&str, usize>::new();
    let mut last_of_stream = BTreeMap::<&str, (u64, &str)>::new();
    for (name, index) in by_name {
        for alias in index.aliases.keys() {
            *alias_sizes.entry(alias).or_default() += 1;
        }
        if index.backed_stream().is_some()
            && let Some((stream, generation)) = split_backing_name(name)
        {
            let last = last_of_stream.entry(stream).or_default();
            *last = (generation, *name).max(*last);
        }
    }

    let mut written: BTreeMap<_, _> = last_of_stream
        .into_values()
        .map(|(_, name)| (name, IndexUsage::WriteIndex))
        .collect();
    for (name, index) in by_name {
        for (alias, metadata) in &index.aliases {
            if metadata.writes_when_promoted || metadata.is_write_index == Some(true) {
                written.insert(name, IndexUsage::WriteIndex);
            } else if metadata.is_write_index.is_none() && alias_sizes[alias.as_str()] == 1 {
                written.entry(name).or_insert(IndexUsage::OnlyIndexOfAlias);
            }
        }
    }
    written
}
