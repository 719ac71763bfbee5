//! A split brain in words.

use crate::replication::SplitJson;
use crate::text::{listed, quoted};
use std::collections::BTreeMap;
use tandem_common::wording::group_label;

/// A group, or the indices with one other cluster, that both clusters take writes to.
#[derive(Debug)]
pub struct TwoLeaders<'a> {
    pub peer: &'a str,
    pub is_promoted_here: bool,
    pub group: Option<&'a str>,
    splits: Vec<&'a SplitJson>,
}

impl<'a> TwoLeaders<'a> {
    /// Gathers those of the `splits` of `_promotions` that have two leaders.
    pub fn among(splits: &'a [SplitJson]) -> Vec<Self> {
        let mut alike: BTreeMap<(&str, bool, Option<&str>), Vec<&SplitJson>> = BTreeMap::new();
        for split in splits.iter().filter(|split| split.two_leaders) {
            let key = (
                split.peer.cluster_name.as_str(),
                split.promoted_here,
                split.group.as_deref(),
            );
            alike.entry(key).or_default().push(split);
        }
        alike
            .into_iter()
            .map(|((peer, is_promoted_here, group), splits)| Self {
                peer,
                is_promoted_here,
                group,
                splits,
            })
            .collect()
    }

    /// Says who takes writes to what.
    pub fn sentence(&self) -> String {
        let what = self
            .group
            .map_or_else(|| listed(&self.names()), group_label);
        let promoted = if self.is_promoted_here {
            "this cluster"
        } else {
            self.peer
        };
        format!(
            "split brain, two leaders: this cluster and {} both take writes to {what}, since {promoted} was promoted",
            self.peer
        )
    }

    /// Returns the arguments that select them in a command to this cluster.
    pub fn selection_here(&self) -> String {
        self.selection(self.names())
    }

    /// The same for a command to the former leader.
    pub fn selection_at_former_leader(&self) -> String {
        if !self.is_promoted_here {
            return self.selection_here();
        }
        self.selection(
            self.splits
                .iter()
                .filter_map(|split| split.peer_index.as_deref())
                .collect(),
        )
    }

    fn selection(&self, indices: Vec<&str>) -> String {
        match self.group {
            Some(name) => format!("--group {}", quoted(name)),
            None => indices
                .into_iter()
                .map(quoted)
                .collect::<Vec<_>>()
                .join(" "),
        }
    }

    fn names(&self) -> Vec<&str> {
        self.splits
            .iter()
            .filter_map(|split| split.index.as_deref())
            .collect()
    }
}
