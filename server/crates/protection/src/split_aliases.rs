//! The aliases of a member that was promoted alone, through which this cluster and the leader write
//! to different indices.

use std::collections::{BTreeMap, BTreeSet};
use tandem_common::planted;
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::Group;
use tandem_state::promotions::Cause;
use tandem_state::{ClusterState, index_names};

/// Returns the promoted members with such an alias, each with a sentence about it. `listed` are the
/// leader's indices.
pub(crate) fn find(
    state: &ClusterState,
    group: &Group,
    listed: &[WatchedIndex],
) -> Vec<(String, String)> {
    let mut found = Vec::new();
    planted!(SplitAliasUnnoticed, return found);
    // The group forgets a promoted member when its leader index is deleted; the record does not.
    // Other causes promote all members.
    let records = state
        .promotions
        .history
        .iter()
        .filter(|record| record.group.as_ref() == Some(&group.name));
    let records = records.rev().take_while(|record| {
        record.occasion.cause == Cause::Promote && record.leader_cluster == group.peer.uuid
    });
    let mut promoted = BTreeMap::<&str, i64>::new();
    for record in records {
        for name in &record.indices {
            promoted.entry(name).or_insert(record.at_millis);
        }
    }
    // Regions that follow each other are meant to have a write index each.
    let is_mutual = listed
        .iter()
        .any(|there| there.leader_cluster == state.cluster_uuid);
    for (name, since) in &promoted {
        let Some(index) = state
            .indices
            .get(*name)
            .filter(|index| state.is_leader_index(index))
        else {
            continue;
        };
        let rolled_over: BTreeSet<&String> = index
            .rollover_info
            .iter()
            .filter(|(_, info)| info.time >= *since)
            .map(|(alias, _)| alias)
            .collect();
        for alias in index
            .aliases
            .keys()
            .chain(rolled_over.iter().copied())
            .collect::<BTreeSet<_>>()
        {
            let here = index_names::write_index(state, alias)
                .ok()
                .filter(|here| state.is_leader_index(here));
            let here = here
                .map(|here| here.name.as_str())
                .filter(|here| here == name || rolled_over.contains(alias) || !is_mutual);
            let Some((here, there)) = here.zip(written_there(state, group, listed, alias)) else {
                continue;
            };
            // The old leader of a promoted member is reported as an index without a follower.
            if !promoted.contains_key(here)
                || group.rule.follower_of(there).as_deref() != Some(here)
            {
                let why = format!(
                    "the alias [{alias}] writes to [{there}] on the leader, so remove it from [{here}] here"
                );
                found.push((index.name.clone(), why));
            }
        }
    }
    found
}

/// Returns the index that takes the leader's writes to `alias`: the one of that name, the one with
/// the write flag, or the only one with it.
fn written_there<'a>(
    state: &ClusterState,
    group: &Group,
    listed: &'a [WatchedIndex],
    alias: &String,
) -> Option<&'a str> {
    let own = listed
        .iter()
        .filter(|index| index.leader_cluster.is_empty());
    let holders: Vec<&WatchedIndex> = own
        .filter(|index| index.name == *alias || index.aliases.contains(alias))
        .collect();
    let index = holders
        .iter()
        .copied()
        .find(|index| holders.len() == 1 || index.write_aliases.contains(alias))?;
    // The list does not tell an alias without the flag from one that has it off, but its follower
    // does.
    let follower = group
        .rule
        .follower_of(&index.name)
        .and_then(|name| state.indices.get(&name));
    let taken = follower
        .filter(|follower| !state.is_leader_index(follower))
        .and_then(|follower| follower.aliases.get(alias));
    taken
        .is_none_or(|taken| taken.is_write_index != Some(false) || taken.writes_when_promoted)
        .then_some(index.name.as_str())
}
