//! The aliases of a leader index that its follower outside a group cannot have yet, because another
//! index of this cluster is in the way.

use std::collections::BTreeMap;
use tandem_common::IndexUuid;
use tandem_common::settings::catalogue::{RESIZE_SOURCE_NAME, RESIZE_SOURCE_UUID};
use tandem_state::command::StartReplication;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// By alias, the index in its way.
type Withheld = BTreeMap<String, IndexUuid>;

/// Returns the aliases of `leader` that are the names of indices here. Pure.
pub(crate) fn by_names(state: &ClusterState, leader: &IndexMetadata) -> Withheld {
    let aliases = leader.aliases.keys();
    aliases
        .filter_map(|alias| Some((alias.clone(), state.indices.get(alias)?.uuid.clone())))
        .collect()
}

/// Returns [`by_names`], and those of the `gained` aliases that an index still has which `leader`
/// was resized from. With the alias on both, every document would count twice. Pure.
pub(crate) fn of(
    state: &ClusterState,
    connection: &str,
    leader: &IndexMetadata,
    gained: &[&String],
) -> Withheld {
    let mut withheld = by_names(state, leader);
    for alias in gained {
        let source = state
            .alias(alias)
            .into_iter()
            .find(|index| is_halted_source(state, connection, leader, index));
        withheld.extend(source.map(|source| (String::clone(alias), source.uuid.clone())));
    }
    withheld
}

/// Whether `leader` was resized from what `index` has followed, and `index` will not hear that it
/// is replaced.
fn is_halted_source(
    state: &ClusterState,
    connection: &str,
    leader: &IndexMetadata,
    index: &IndexMetadata,
) -> bool {
    let name = RESIZE_SOURCE_NAME.text(&leader.settings);
    if name.is_empty() || state.group_of(index).is_some() {
        return false;
    }
    if let Some(entry) = state.replications.get(&index.name) {
        return !entry.is_running()
            && entry.replaced_by.is_empty()
            && entry.leader_uuid.as_str() == RESIZE_SOURCE_UUID.text(&leader.settings);
    }
    // Of a promoted index, only the name tells what it has followed.
    let mut rules = state
        .follow_rules
        .values()
        .filter(|rule| rule.leader_alias == connection);
    index.name == name || rules.any(|rule| rule.follower_of(name).as_ref() == Some(&index.name))
}

/// Adds to the start of a follower what is withheld from it. Pure.
pub(crate) fn at_start(
    state: &ClusterState,
    leader: &IndexMetadata,
    start: StartReplication,
) -> StartReplication {
    let aliases_withheld = of(
        state,
        &start.leader_alias,
        leader,
        &Vec::from_iter(leader.aliases.keys()),
    );
    let aliases_due = (!aliases_withheld.is_empty()).then(|| leader.replicated_aliases());
    StartReplication {
        aliases_due,
        aliases_withheld,
        ..start
    }
}

/// Names an alias that a follower lacks, and the index in its way. Pure.
pub fn describe(state: &ClusterState, entry: &ReplicationEntry) -> Option<String> {
    let (alias, holder) = entry
        .aliases_withheld
        .iter()
        .find(|(alias, holder)| state.withholds(entry, alias, holder))?;
    let holder = &state.index_by_uuid(holder)?.name;
    Some(match holder == alias {
        true => {
            format!("the alias [{alias}] is left out, because the index [{holder}] has its name")
        }
        false => {
            format!("the alias [{alias}] stays with the source [{holder}], which does not follow")
        }
    })
}
