//! The aliases of a member that was promoted alone, through which this cluster and the leader write to different indices.

use super::members::Members;
use std::collections::BTreeSet;
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::Group;
use tandem_state::promotions::Cause;
use tandem_state::{ClusterState, IndexMetadata, index_names};

impl Members {
    /// Adds the promoted members with such an alias. `listed` are the leader's indices. Pure.
    pub(super) fn add_split_aliases(&mut self, state: &ClusterState, group: &Group, listed: &[WatchedIndex]) {
        // The group forgets a promoted member when its leader index is deleted; the record does not. Other causes promote all members.
        let records = state.promotions.history.iter().rev().filter(|record| record.group.as_ref() == Some(&group.name));
        let names: BTreeSet<&String> =
            records.take_while(|record| record.occasion.cause == Cause::Promote).flat_map(|record| &record.indices).collect();
        for index in names.into_iter().filter_map(|name| state.indices.get(name)).filter(|index| state.is_leader_index(index)) {
            let aliases: BTreeSet<&String> = index.aliases.keys().chain(index.rollover_info.keys()).collect();
            for alias in aliases {
                let Some((here, there)) = written_here(state, listed, index, alias).zip(written_there(state, group, listed, alias)) else {
                    continue;
                };
                // The old leader of the member is reported as an index without a follower.
                if group.rule.follower_of(there).as_deref() != Some(here) {
                    let why = format!("has the alias [{alias}] writing to [{here}] here and to [{there}] on the leader (remove it here)");
                    let known = self.not_followed.entry(index.name.clone()).or_insert_with(|| "was promoted".into());
                    *known = format!("{why}, and {known}");
                }
            }
        }
    }
}

/// Returns the index that takes the writes to an alias of `promoted` in this cluster.
fn written_here<'a>(state: &'a ClusterState, listed: &[WatchedIndex], promoted: &IndexMetadata, alias: &str) -> Option<&'a str> {
    let index = index_names::write_index(state, alias).ok().filter(|index| state.is_leader_index(index))?;
    // Regions that follow each other are meant to have a write index each.
    let is_mutual = || listed.iter().any(|there| there.leader_cluster == state.cluster_uuid);
    (index.uuid == promoted.uuid || promoted.rollover_info.contains_key(alias) || !is_mutual()).then_some(index.name.as_str())
}

/// Returns the index that takes them on the leader: the one of that name, the one with the write flag, or the only one with the alias.
fn written_there<'a>(state: &ClusterState, group: &Group, listed: &'a [WatchedIndex], alias: &String) -> Option<&'a str> {
    let own = listed.iter().filter(|index| index.leader_cluster.is_empty());
    let holders: Vec<&WatchedIndex> = own.filter(|index| index.name == *alias || index.aliases.contains(alias)).collect();
    let index = holders.iter().copied().find(|index| holders.len() == 1 || index.write_aliases.contains(alias))?;
    // The list does not tell an alias without the flag from one that has it off, but its follower does.
    let follower = group.rule.follower_of(&index.name).and_then(|name| state.indices.get(&name));
    let taken = follower.filter(|follower| !state.is_leader_index(follower)).and_then(|follower| follower.aliases.get(alias));
    taken.is_none_or(|taken| taken.is_write_index != Some(false) || taken.writes_when_promoted).then_some(index.name.as_str())
}
