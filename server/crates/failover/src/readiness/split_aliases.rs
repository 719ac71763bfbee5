//! The aliases that write to a member that was promoted alone, while the leader writes to another index through them.

use super::members::Members;
use std::collections::BTreeSet;
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::Group;
use tandem_state::promotions::Cause;
use tandem_state::{ClusterState, index_names};

impl Members {
    /// Adds the promoted members with such an alias. `listed` are the leader's indices. Pure.
    pub(super) fn add_split_aliases(&mut self, state: &ClusterState, group: &Group, listed: &[WatchedIndex]) {
        // The group forgets a promoted member when its leader index is deleted; the record does not. Other causes promote all members.
        let records = state.promotions.history.iter().rev().filter(|record| record.group.as_ref() == Some(&group.name));
        let names = records.take_while(|record| record.occasion.cause == Cause::Promote).flat_map(|record| &record.indices);
        let names: BTreeSet<&String> = names.collect();
        for index in names.into_iter().filter_map(|name| state.indices.get(name)).filter(|index| state.is_leader_index(index)) {
            let is_written = |alias: &&String| index_names::write_index(state, alias).is_ok_and(|written| written.uuid == index.uuid);
            for alias in index.aliases.keys().filter(is_written) {
                let Some(there) = write_index(listed, alias).filter(|there| is_other_index(state, group, there, &index.name, alias)) else {
                    continue;
                };
                let why = format!("takes the writes to the alias [{alias}], which go to [{}] on the leader (remove it here)", there.name);
                let known = self.not_followed.entry(index.name.clone()).or_insert_with(|| "was promoted".into());
                *known = format!("{why}, and {known}");
            }
        }
    }
}

/// Returns the index that is marked as the write index of `alias`, or else the only one with it that follows nothing.
fn write_index<'a>(listed: &'a [WatchedIndex], alias: &String) -> Option<&'a WatchedIndex> {
    let holders: Vec<&WatchedIndex> =
        listed.iter().filter(|index| index.leader_cluster.is_empty() && index.aliases.contains(alias)).collect();
    holders.iter().find(|index| holders.len() == 1 || index.write_aliases.contains(alias)).copied()
}

/// Whether `there` is not the old leader of `promoted`, and does not have the write flag of `alias` turned off.
fn is_other_index(state: &ClusterState, group: &Group, there: &WatchedIndex, promoted: &str, alias: &str) -> bool {
    let Some(follower) = group.rule.follower_of(&there.name) else { return true };
    let taken = state.indices.get(&follower).and_then(|index| index.aliases.get(alias));
    follower != promoted && taken.is_none_or(|taken| taken.is_write_index != Some(false) || taken.writes_when_promoted)
}
