//! The aliases that write to a member that was promoted alone, while the leader writes to another index through them.

use super::members;
use std::sync::Arc;
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// Returns a sentence about each. `listed` are the leader's indices. Pure.
pub(super) fn of_group(state: &ClusterState, group: &Group, listed: &[WatchedIndex]) -> Vec<String> {
    // A delayed group forgets a promoted member when its leader index is deleted.
    if group.promoted.is_empty() && !group.may_hold_back() {
        return Vec::new();
    }
    let local = Group { rule: Arc::new(group.local_rule()), ..Group::default() };
    let promoted = state.indices.values().filter(|index| local.covers(index) && state.is_leader_index(index));
    let split = |(here, alias): (&Arc<IndexMetadata>, &String)| {
        index_names::write_index(state, alias).ok().filter(|index| index.uuid == here.uuid)?;
        let there = write_index(listed, alias).filter(|there| members::is_covered(group, there))?;
        let follower = group.rule.follower_of(&there.name).filter(|name| *name != here.name)?;
        // The list does not tell an alias without the flag from one that has it off.
        let taken = state.indices.get(&follower).and_then(|index| index.aliases.get(alias));
        let is_off = taken.is_some_and(|taken| taken.is_write_index == Some(false) && !taken.writes_when_promoted);
        let (here, there) = (&here.name, &there.name);
        (!is_off).then(|| {
            format!("the alias [{alias}] writes to [{there}] on the leader, but here to the promoted [{here}]; remove it from that index")
        })
    };
    promoted.flat_map(|index| index.aliases.keys().map(move |alias| (index, alias))).filter_map(split).collect()
}

/// Returns the index that is marked as the write index of `alias`, or the only one that has it.
fn write_index<'a>(listed: &'a [WatchedIndex], alias: &String) -> Option<&'a WatchedIndex> {
    let holders: Vec<&WatchedIndex> = listed.iter().filter(|index| index.aliases.contains(alias)).collect();
    holders.iter().find(|index| holders.len() == 1 || index.write_aliases.contains(alias)).copied()
}
