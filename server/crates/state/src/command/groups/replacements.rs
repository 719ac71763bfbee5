//! Keeps the sources of unfinished copies in their place, and opens them if the group is promoted
//! meanwhile.
//!
//! A command first gives every member the aliases of its leader index ([`lift`]), then makes its
//! changes, and then moves aliases back to the sources that remain ([`impose`]).

use super::super::Facts;
use super::super::retired::reinstate;
use super::TakenIndex;
use crate::groups::{Group, Replacements, TakenMetadata};
use crate::{AliasMetadata, ClusterState, index_names};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::IndexUuid;

type Aliases = BTreeMap<String, AliasMetadata>;

/// Gives the members the aliases of their leader indices. The members in `deleted` have just lost
/// theirs.
pub(super) fn lift(state: &mut ClusterState, group: &Group, deleted: &[IndexUuid]) {
    for (name, uuid) in undelayed_members(state, group) {
        if deleted.contains(&uuid) {
            set_due(state, &name, Some(Aliases::new()));
        }
        if let Some(due) = taken_of(state, &name).and_then(|taken| taken.aliases_due.clone()) {
            set_free_aliases(state, &uuid, due);
        }
    }
}

/// Moves aliases from the unfinished copies of a group to their sources, and remembers the
/// leader's. `taken` has just been taken.
pub(super) fn impose(state: &mut ClusterState, group: &Group, taken: &[TakenIndex]) {
    for (name, uuid) in undelayed_members(state, group) {
        let leader = &state.replications[&name].leader_uuid;
        let due = (group.has_source(&uuid) || group.replacements.contains_key(leader)).then(|| {
            let new = taken
                .iter()
                .find(|taken| taken.leader.uuid == *leader)
                .map(|taken| taken.leader.aliases_for_member());
            new.or_else(|| taken_of(state, &name)?.aliases_due.clone())
                .unwrap_or_else(|| state.indices[&name].aliases.clone())
        });
        set_due(state, &name, due);
    }
    if !group.may_hold_back() {
        keep_aliases(state, &group.replacements);
    }
}

/// Gives each source the aliases that it had, except those that were removed or have gone to a
/// third index, and takes them from the copies that did not have them before.
pub(in crate::command) fn keep_aliases(state: &mut ClusterState, replacements: &Replacements) {
    let sources: BTreeSet<&IndexUuid> = replacements
        .values()
        .flat_map(|replacement| replacement.sources.keys())
        .collect();
    for replacement in replacements.values() {
        let mut kept = BTreeSet::new();
        for (uuid, source) in &replacement.sources {
            let Some(mut aliases) = state.live_index(uuid).map(|index| index.aliases.clone())
            else {
                continue;
            };
            for (name, alias) in source
                .aliases
                .iter()
                .filter(|(name, _)| is_free(state, name))
            {
                let is_elsewhere = || {
                    state
                        .alias(name)
                        .iter()
                        .any(|index| !sources.contains(&index.uuid))
                };
                if replacement.aliases.contains(name)
                    || !(source.removed.contains(name) || is_elsewhere())
                {
                    aliases.entry(name.clone()).or_insert_with(|| alias.clone());
                }
            }
            kept.extend(aliases.keys().cloned());
            set_aliases(state, uuid, aliases);
        }
        let Some(copy) = state
            .indices
            .get(&replacement.index)
            .filter(|index| !replacement.sources.contains_key(&index.uuid))
        else {
            continue;
        };
        let uuid = copy.uuid.clone();
        let mut aliases = copy.aliases.clone();
        aliases.retain(|name, _| !kept.contains(name) || replacement.own_aliases.contains(name));
        set_aliases(state, &uuid, aliases);
    }
}

/// After a promotion has dropped the unfinished copies: brings back the sources that had to give up
/// their names, and takes the policies off all sources, since their next step may be to delete
/// them. Returns a sentence about each copy.
pub(super) fn fall_back(
    state: &mut ClusterState,
    facts: &mut Facts,
    replacements: &Replacements,
) -> BTreeMap<String, String> {
    let mut missing = BTreeMap::new();
    for replacement in replacements.values() {
        let mut places = Vec::new();
        for (uuid, source) in &replacement.sources {
            let is_retired =
                state.retired.contains_key(uuid) && !index_names::exists(state, &source.index);
            if is_retired && reinstate(state, facts, uuid, &source.index, source.is_closed).is_err()
            {
                continue;
            }
            let Some(name) = state.live_index(uuid).map(|index| index.name.clone()) else {
                continue;
            };
            let lifecycle = Arc::make_mut(&mut state.lifecycle);
            let had_policy = lifecycle.managed.remove(uuid).is_some();
            lifecycle.removed.insert(uuid.clone());
            places.push(format!(
                "[{name}]{}",
                if had_policy {
                    ", whose policy is removed"
                } else {
                    ""
                }
            ));
        }
        let is_open = state
            .indices
            .get(&replacement.index)
            .is_some_and(|index| !replacement.sources.contains_key(&index.uuid));
        let what = if is_open {
            "it may lack operations of the leader"
        } else {
            "its first copy was not complete"
        };
        let instead = if places.is_empty() {
            String::new()
        } else {
            format!("; its place has {}", places.join(" and "))
        };
        missing.insert(replacement.index.clone(), format!("{what}{instead}"));
    }
    keep_aliases(state, replacements);
    missing
}

/// The aliases of a delayed member are those of its journal.
fn undelayed_members(state: &ClusterState, group: &Group) -> Vec<(String, IndexUuid)> {
    let members = state
        .replications
        .iter()
        .filter(|(name, entry)| entry.is_in_group() && group.would_start(name, entry));
    let indices = members
        .filter_map(|(name, entry)| state.indices.get(name).filter(|index| entry.follows(index)));
    indices
        .filter(|index| !state.holds_back(index))
        .map(|index| (index.name.clone(), index.uuid.clone()))
        .collect()
}

fn taken_of<'a>(state: &'a ClusterState, name: &str) -> Option<&'a TakenMetadata> {
    state.replications.get(name)?.taken.as_ref()
}

fn set_due(state: &mut ClusterState, name: &str, due: Option<Aliases>) {
    if taken_of(state, name).is_some_and(|taken| taken.aliases_due != due)
        && let Some(taken) = state
            .replications
            .get_mut(name)
            .and_then(|entry| Arc::make_mut(entry).taken.as_mut())
    {
        taken.aliases_due = due;
    }
}

fn is_free(state: &ClusterState, alias: &str) -> bool {
    !state.indices.contains_key(alias) && !state.data_streams.contains_key(alias)
}

/// Replaces the aliases of an index with those of `aliases` whose names are not taken.
pub(in crate::command) fn set_free_aliases(
    state: &mut ClusterState,
    uuid: &IndexUuid,
    mut aliases: Aliases,
) {
    aliases.retain(|alias, _| is_free(state, alias));
    set_aliases(state, uuid, aliases);
}

fn set_aliases(state: &mut ClusterState, uuid: &IndexUuid, aliases: Aliases) {
    let name = state
        .index_by_uuid(uuid)
        .filter(|index| index.aliases != aliases)
        .map(|index| index.name.clone());
    if let Some(index) = name
        .and_then(|name| state.indices.get_mut(&name))
        .map(Arc::make_mut)
    {
        index.aliases = aliases;
        index.aliases_version += 1;
    }
}
