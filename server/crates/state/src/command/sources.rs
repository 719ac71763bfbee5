//! Keeps the aliases of a follower outside a group in their place while what replaces it is not
//! complete.
//!
//! As in a group, every follower first gets the aliases of its leader index, and then they move
//! back to the sources that remain.

use super::StopReplication;
use super::groups::{keep_aliases, set_free_aliases};
use super::replication::entry_at;
use crate::groups::{Replacement, Replacements};
use crate::{ClusterState, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::Result;

/// Records what replaces a follower. Once nothing is left, its aliases move in one step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteReplacements {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
    /// As [`ReplicationEntry::replaced_by`].
    pub replacements: Replacements,
    /// Whether its leader index is gone.
    pub is_deleted: bool,
}

impl NoteReplacements {
    /// Whether the command would leave the entry as it is.
    pub fn is_empty_for(&self, entry: &ReplicationEntry) -> bool {
        self.replacements == entry.replaced_by
            && (!self.is_deleted || entry.aliases_due.as_ref().is_some_and(BTreeMap::is_empty))
    }

    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_at(state, &self.follower_index, self.epoch)?;
        entry.replaced_by.clone_from(&self.replacements);
        if self.is_deleted {
            entry.aliases_due = Some(BTreeMap::new());
        }
        place_aliases(state);
        Ok(())
    }
}

/// Gives the followers the aliases of their leader indices, except those that stay with a source.
pub(super) fn place_aliases(state: &mut ClusterState) {
    let moved: Vec<String> = state
        .replications
        .iter()
        .filter(|(_, entry)| entry.aliases_due.is_some())
        .map(|(name, _)| name.clone())
        .collect();
    for name in moved {
        let Some(entry) = state.replications.get_mut(&name).map(Arc::make_mut) else {
            continue;
        };
        let uuid = entry.follower_uuid.clone();
        // A group that was put meanwhile has given its members their aliases.
        if let Some(due) = entry.aliases_due.take()
            && !entry.is_in_group()
        {
            // Only the entry can remember an alias whose name is taken. A delayed follower has its
            // aliases from its journal.
            let is_taken = |alias: &String| {
                entry.aliases_withheld.contains_key(alias) && state.indices.contains_key(alias)
            };
            if due.keys().any(is_taken) && !state.delays.journals.contains_key(&uuid) {
                entry.aliases_due = Some(due.clone());
            }
            set_free_aliases(state, &uuid, due);
        }
    }
    for (source, replacements) in &sources(state) {
        for name in replacements
            .values()
            .map(|replacement| &replacement.index)
            .chain([source])
        {
            remember_due(state, name);
        }
        keep_aliases(state, replacements);
    }
    withhold_aliases(state);
}

/// Returns the followers outside a group that are being replaced.
fn sources(state: &ClusterState) -> Vec<(String, Replacements)> {
    let sources = state
        .replications
        .iter()
        .filter(|(_, entry)| !entry.replaced_by.is_empty() && !entry.is_in_group());
    sources
        .map(|(name, entry)| (name.clone(), entry.replaced_by.clone()))
        .collect()
}

/// Notes the aliases of a follower as those of its leader index, before they are changed.
fn remember_due(state: &mut ClusterState, name: &str) {
    let aliases = state.indices.get(name).map(|index| index.aliases.clone());
    if let Some(entry) = state
        .replications
        .get_mut(name)
        .filter(|entry| entry.aliases_due.is_none())
    {
        Arc::make_mut(entry).aliases_due = aliases;
    }
}

/// Takes the aliases from the copies that are still withheld, and forgets the others.
fn withhold_aliases(state: &mut ClusterState) {
    let copies = state
        .replications
        .iter()
        .filter(|(_, entry)| !entry.aliases_withheld.is_empty());
    let copies: Vec<(String, Arc<ReplicationEntry>)> = copies
        .map(|(name, entry)| (name.clone(), Arc::clone(entry)))
        .collect();
    for (name, entry) in copies {
        let mut withheld = entry.aliases_withheld.clone();
        withheld.retain(|alias, holder| state.withholds(&entry, alias, holder));
        if !withheld.is_empty()
            && let Some(mut aliases) = state
                .live_index(&entry.follower_uuid)
                .map(|copy| copy.aliases.clone())
        {
            remember_due(state, &name);
            aliases.retain(|alias, _| !withheld.contains_key(alias));
            set_free_aliases(state, &entry.follower_uuid, aliases);
        }
        if let Some(entry) = state.replications.get_mut(&name) {
            Arc::make_mut(entry).aliases_withheld = withheld;
        }
    }
}

/// After a change of aliases, or when an index follows again: gives the copies the aliases that are
/// no longer withheld.
pub(super) fn release_aliases(state: &mut ClusterState) {
    let has_released = |entry: &ReplicationEntry| {
        entry
            .aliases_withheld
            .iter()
            .any(|(alias, holder)| !state.withholds(entry, alias, holder))
    };
    if state.replications.values().any(|entry| has_released(entry)) {
        place_aliases(state);
    }
}

/// Stops a follower. If it is a complete copy or the source of one, the aliases move first. Another
/// source keeps what it has.
pub(super) fn stop(state: &mut ClusterState, command: &StopReplication) -> Result<()> {
    let stopped = &command.follower_index;
    for (source, mut replacements) in sources(state) {
        let is_complete = |one: &Replacement| !one.needs_operations() && state.has_copied(one);
        let before = replacements.len();
        replacements
            .retain(|_, one| !((source == *stopped || one.index == *stopped) && is_complete(one)));
        if replacements.len() < before
            && let Some(entry) = state.replications.get_mut(&source)
        {
            Arc::make_mut(entry).replaced_by = replacements;
            place_aliases(state);
        }
    }
    let entry = state
        .replications
        .get(stopped)
        .filter(|entry| !entry.is_in_group())
        .cloned();
    command.give_up(state)?;
    if let Some((entry, source)) = entry
        .as_ref()
        .and_then(|entry| Some((entry, state.live_index(&entry.follower_uuid)?.clone())))
    {
        for replacement in entry.replaced_by.values() {
            let Some(copy) = state
                .replications
                .get_mut(&replacement.index)
                .map(Arc::make_mut)
            else {
                continue;
            };
            let kept = source
                .aliases
                .keys()
                .filter(|alias| !replacement.own_aliases.contains(*alias));
            copy.aliases_withheld
                .extend(kept.map(|alias| (alias.clone(), source.uuid.clone())));
        }
    }
    place_aliases(state);
    Ok(())
}

/// Before a source is deleted: has the copies fetch their aliases again if its name is among them,
/// since they had to leave that one out.
pub(super) fn free_name(state: &mut ClusterState, source: &str) {
    let replacements = state
        .replications
        .get(source)
        .map(|entry| entry.replaced_by.clone())
        .unwrap_or_default();
    for replacement in replacements
        .values()
        .filter(|replacement| replacement.aliases.contains(source))
    {
        if let Some(entry) = state
            .replications
            .get_mut(&replacement.index)
            .map(Arc::make_mut)
        {
            (entry.taken_over.aliases, entry.epoch) = (0, entry.epoch + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{
        cluster_with, create, facts, following, joined_as, start_all, stop_replication,
    };
    use super::super::{
        AliasChange, Command, CreateIndex, DeleteIndex, PauseReplication, UpdateAliases,
    };
    use super::*;
    use crate::groups::Source;
    use crate::{AliasMetadata, ReplicationState};
    use tandem_common::IndexUuid;

    fn uuid(name: &str) -> IndexUuid {
        IndexUuid(format!("u-{name}"))
    }

    /// The leader has moved `orders` from `v1` to `v2`, whose files are copied.
    fn replaced_by(replacement: Replacement) -> ClusterState {
        let aliases = BTreeMap::from([("orders".to_owned(), AliasMetadata::default())]);
        let start = |name: &str| {
            let index = CreateIndex {
                aliases: aliases.clone(),
                ..create(name, 1, 0)
            };
            Command::StartReplication(Box::new(following(index, name, IndexUuid(name.into()))))
        };
        let mut state = cluster_with(&[joined_as("n1", 1), start("v1"), start("v2")]);
        start_all(&mut state, "v1");
        start_all(&mut state, "v2");
        let sources = [(
            uuid("v1"),
            Source {
                index: "v1".into(),
                aliases,
                ..Source::default()
            },
        )]
        .into();
        let replacement = Replacement {
            index: "v2".into(),
            aliases: ["orders".to_owned()].into(),
            sources,
            ..replacement
        };
        let replacements = [(IndexUuid("v2".into()), replacement)].into();
        NoteReplacements {
            follower_index: "v1".into(),
            epoch: 1,
            replacements,
            is_deleted: true,
        }
        .apply(&mut state)
        .unwrap();
        state
    }

    #[test]
    fn an_alias_moves_when_the_copy_is_complete_or_the_stopped_source_gives_it_up() {
        let lagging = Replacement::default;
        let complete = || Replacement {
            is_filled: true,
            ..lagging()
        };
        let sibling = || Replacement {
            own_aliases: ["orders".to_owned()].into(),
            ..lagging()
        };
        let stop = stop_replication;
        let delete = || {
            Command::DeleteIndex(DeleteIndex {
                uuids: vec![uuid("v1")],
            })
        };
        let remove = AliasChange::Remove {
            uuid: uuid("v1"),
            alias: "orders".into(),
        };
        for (case, replacement, commands, holders) in [
            ("not reviewed yet", complete(), vec![], vec!["v1"]),
            (
                "the copy first",
                complete(),
                vec![stop("v2"), stop("v1")],
                vec!["v2"],
            ),
            (
                "the source first",
                complete(),
                vec![stop("v1"), stop("v2")],
                vec!["v2"],
            ),
            (
                "a copy that may lag",
                lagging(),
                vec![stop("v2"), stop("v1")],
                vec!["v1"],
            ),
            ("a stopped source", lagging(), vec![stop("v1")], vec!["v1"]),
            (
                "a deleted source",
                lagging(),
                vec![stop("v1"), delete()],
                vec!["v2"],
            ),
            (
                "a removed alias",
                lagging(),
                vec![
                    stop("v1"),
                    Command::UpdateAliases(UpdateAliases {
                        changes: vec![remove],
                    }),
                ],
                vec!["v2"],
            ),
            ("a sibling", sibling(), vec![], vec!["v1", "v2"]),
            (
                "the sibling of a stopped source",
                sibling(),
                vec![stop("v1")],
                vec!["v1", "v2"],
            ),
        ] {
            let mut state = replaced_by(replacement);
            for command in commands {
                command.apply(&mut state, &mut facts()).unwrap();
            }
            assert_eq!(
                state
                    .alias("orders")
                    .iter()
                    .map(|index| index.name.as_str())
                    .collect::<Vec<_>>(),
                holders,
                "{case}"
            );
        }
    }

    #[test]
    fn aliases_are_awaited_only_while_the_source_and_the_copy_go_on() {
        let pause = |name: &str| {
            let follower_index = name.to_owned();
            let reason = String::new();
            Command::PauseReplication(PauseReplication {
                follower_index,
                state: ReplicationState::Paused,
                reason,
                cause: None,
                epoch: None,
            })
        };
        let before = replaced_by(Replacement::default());
        assert_eq!(
            ["v1", "v2", "other"].map(|name| before.copy_awaiting_aliases(name)),
            [Some("v2"), Some("v2"), None]
        );
        for command in [
            pause("v1"),
            pause("v2"),
            stop_replication("v1"),
            stop_replication("v2"),
        ] {
            let mut state = before.clone();
            command.apply(&mut state, &mut facts()).unwrap();
            assert_eq!(
                ["v1", "v2"].map(|name| state.copy_awaiting_aliases(name)),
                [None, None],
                "{command:?}"
            );
        }
    }
}
