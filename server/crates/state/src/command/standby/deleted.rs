//! Keeps the definitions that either cluster of a standby group deletes, and brings them back.
//!
//! The leader keeps its own, because definitions change only there. So it need not take a standby's
//! word for what it has deleted.

use crate::command::groups::{GroupCommand, LossCommand};
use crate::command::lifecycle::LifecycleCommand;
use crate::command::{AliasChange, Command, DeleteTemplates, Facts, PutTemplate, TemplateKind};
use crate::definitions::{Change, Definitions, Kind, Mismatch};
use crate::deleted::{DeletedDefinition, DeletedDefinitions};
use crate::lost_parts::{self, Part};
use crate::snapshots::RepositoryMetadata;
use crate::{AliasMetadata, ClusterState, IndexMetadata, archive_place};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{Error, Result, feature_level};

/// Stores a definition as it was before it was deleted or, without a text, deletes one again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestoreDefinition {
    /// The definition.
    pub definition: Change,
    /// Whether it may replace another of its name.
    pub overwrite: bool,
    /// The [digest](Change::digest) that the other must still have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub if_digest: Option<String>,
}

impl RestoreDefinition {
    /// Applies the command. On error, the state is unchanged.
    ///
    /// # Errors
    /// Another definition has the name; a template conflicts with the others.
    pub fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let Change {
            kind: kind_name,
            name,
            text,
        } = &self.definition;
        let unknown =
            || Error::illegal_argument(format!("{kind_name} [{name}] cannot be restored"));
        let is_known = text.is_some() || state.feature_level >= feature_level::LOST_WRITES;
        let kind = Kind::named(kind_name)
            .filter(|kind| kind.is_restorable() && is_known)
            .ok_or_else(unknown)?;
        if !self.overwrite
            && Definitions::of_cluster(state)
                .get(kind, name)
                .is_some_and(|present| Some(present) != text.as_ref())
        {
            let what = if text.is_some() {
                "replace it"
            } else {
                "delete it again"
            };
            let reason = format!("{kind_name} [{name}] exists; set [overwrite] to {what}");
            return Err(Error::AlreadyExists { reason });
        }
        if let Some(seen) = &self.if_digest {
            let present = Definitions::of_cluster(state).change(kind_name, name);
            if present.digest().as_ref() != Some(seen) && !present.is_like(&self.definition) {
                let reason = format!(
                    "{kind_name} [{name}] has changed since it had the digest [{seen}]; look at it again"
                );
                return Err(Error::named(
                    "version_conflict_engine_exception",
                    409,
                    reason,
                ));
            }
        }
        if kind == Kind::Repository
            && let Some(metadata) = self.definition.read::<RepositoryMetadata>()?
        {
            archive_place::check_change(state, name, &metadata)?;
        }
        let mut changed = state.clone();
        let delete = |kind: TemplateKind| DeleteTemplates {
            kind,
            pattern: name.clone(),
        };
        match kind {
            _ if text.is_none() && Definitions::of_cluster(state).get(kind, name).is_none() => {}
            // These refuse a template that is in use. They would take a name with a wildcard for a
            // pattern.
            Kind::IndexTemplate if text.is_none() && !name.contains('*') => {
                delete(TemplateKind::Composable).apply(&mut changed)?
            }
            Kind::ComponentTemplate if text.is_none() && !name.contains('*') => {
                delete(TemplateKind::Component).apply(&mut changed)?
            }
            Kind::IndexTemplate if text.is_some() => {
                let template = self.definition.template().ok_or_else(unknown)?;
                PutTemplate {
                    name: name.clone(),
                    create: false,
                    template,
                }
                .apply(&mut changed)?;
            }
            Kind::Repository if state.snapshots.is_in_use(name) => return Err(unknown()),
            _ => self.definition.apply(&mut changed)?,
        }
        if kind == Kind::IngestPipeline {
            changed.awaited_pipelines.remove(name);
        }
        *state = changed;
        Ok(())
    }
}

/// Returns the definitions, if `command` may delete one or bring one back on the leader of a
/// standby, or on a former standby.
pub(in crate::command) fn definitions_before(
    state: &ClusterState,
    command: &Command,
) -> Option<Definitions> {
    let may_delete = match command {
        _ if state.feature_level < feature_level::KEPT_DELETIONS => false,
        Command::RestoreDefinition(_) => true,
        Command::Group(command) => matches!(**command, GroupCommand::Loss(LossCommand::Revoke(_))),
        Command::Lifecycle(command) if !matches!(**command, LifecycleCommand::DeletePolicy(_)) => {
            false
        }
        Command::PutTemplate(_)
        | Command::PutScript(_)
        | Command::PutSearchPipeline(_)
        | Command::CreateIndex(_) => false,
        _ => command.carried_definitions(state).is_some(),
    };
    may_delete.then(|| Definitions::of_cluster(state))
}

/// Keeps the definitions of `before` that the state has lost, and with `keeps_replaced` those that
/// it has another version of. Drops the kept ones that are back. If the leader brings back what
/// this cluster has deleted before a failover, it keeps that deletion.
pub(in crate::command) fn keep_deleted(
    state: &mut ClusterState,
    facts: &mut Facts,
    before: &Definitions,
    keeps_replaced: bool,
) {
    let now = Definitions::of_cluster(state);
    let mut deleted = Vec::new();
    let is_lost = keeps_replaced && follows_after_failover(state);
    let kept = state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| is_lost && !one.is_replaced && !one.is_lost);
    let deleted_here: BTreeSet<(&String, &String)> = kept
        .map(|one| (&one.definition.kind, &one.definition.name))
        .collect();
    for difference in before.differences(&now) {
        let is_replaced = difference.mismatch == Mismatch::Changed;
        let is_gone = difference.mismatch == Mismatch::Missing || (is_replaced && keeps_replaced);
        let is_undeleted = difference.mismatch == Mismatch::Extra
            && deleted_here.contains(&(&difference.kind, &difference.name));
        if (is_gone || is_undeleted)
            && Kind::named(&difference.kind).is_some_and(Kind::is_restorable)
        {
            let is_replaced = is_replaced || is_undeleted;
            let definition = before.change(&difference.kind, &difference.name);
            deleted.push(DeletedDefinition {
                id: facts.allocation_id().0,
                definition,
                is_replaced,
                is_lost,
                at_millis: facts.at_millis,
            });
        }
    }
    let is_back = |one: &Arc<DeletedDefinition>| {
        now.change(&one.definition.kind, &one.definition.name) == one.definition
    };
    if !deleted.is_empty() || state.deleted_definitions.0.iter().any(is_back) {
        let kept = Arc::make_mut(&mut state.deleted_definitions);
        kept.0.retain(|one| !is_back(one));
        kept.extend(deleted);
    }
}

/// Keeps the present version of definitions that a rule is about to replace, each given by the name
/// of its kind and its own.
pub(in crate::command) fn keep_replaced(
    state: &mut ClusterState,
    facts: &mut Facts,
    replaced: &[(String, String)],
) {
    if replaced.is_empty() {
        return;
    }
    let now = Definitions::of_cluster(state);
    let is_lost = follows_after_failover(state);
    let is_new = |change: &Change| {
        change.text.is_some()
            && !state
                .deleted_definitions
                .0
                .iter()
                .any(|one| one.definition == *change)
    };
    let kept = replaced
        .iter()
        .map(|(kind, name)| now.change(kind, name))
        .filter(is_new);
    let kept = kept.map(|definition| DeletedDefinition {
        id: facts.allocation_id().0,
        definition,
        is_replaced: true,
        is_lost,
        at_millis: facts.at_millis,
    });
    let kept = kept.collect();
    Arc::make_mut(&mut state.deleted_definitions).extend(kept);
}

/// An alias that a command takes from a member of a group.
pub(in crate::command) struct AliasRemoval {
    index: String,
    alias: String,
    /// Whether the same command gives it to an index that lacked it.
    is_move: bool,
}

/// Returns the aliases that `command` is about to take from the members of a group, also by
/// deleting one; `None` if it notes nothing.
pub(in crate::command) fn alias_removals(
    state: &ClusterState,
    command: &Command,
) -> Option<Vec<AliasRemoval>> {
    let Command::UpdateAliases(command) = command else {
        return None;
    };
    if state.feature_level < feature_level::LOST_WRITES || state.groups.is_empty() {
        return None;
    }
    let mut added = BTreeSet::<&String>::new();
    let mut removed = Vec::new();
    for change in &command.changes {
        let (AliasChange::Add { uuid, .. }
        | AliasChange::Remove { uuid, .. }
        | AliasChange::RemoveIndex { uuid }) = change;
        let Some(index) = state.index_by_uuid(uuid) else {
            continue;
        };
        if !state.is_leader_index(index) || state.group_of(index).is_none() {
            continue;
        }
        match change {
            AliasChange::Add { alias, .. } => {
                if !index.aliases.contains_key(alias) {
                    added.insert(alias);
                }
            }
            AliasChange::Remove { alias, .. } => removed.push((index.name.clone(), alias.clone())),
            AliasChange::RemoveIndex { .. } => removed.extend(
                index
                    .aliases
                    .keys()
                    .map(|alias| (index.name.clone(), alias.clone())),
            ),
        }
    }
    Some(
        removed
            .into_iter()
            .map(|(index, alias)| AliasRemoval {
                is_move: added.contains(&alias),
                index,
                alias,
            })
            .collect(),
    )
}

/// Notes the aliases that a command has removed, so that a rejoin can tell them from those that the
/// new leader has added. Drops the notes of aliases that are back.
pub(in crate::command) fn note_removed_aliases(
    state: &mut ClusterState,
    facts: &mut Facts,
    removals: Vec<AliasRemoval>,
) {
    let mut definitions = Vec::new();
    let mut gone = BTreeSet::<String>::new();
    for AliasRemoval {
        index,
        alias,
        is_move,
    } in removals
    {
        if !state
            .indices
            .get(&index)
            .is_some_and(|index| index.aliases.contains_key(&alias))
        {
            definitions.push(lost_parts::note(&index, &alias, is_move));
            if !is_move {
                gone.insert(alias);
            }
        }
    }
    // Once an alias is removed, its earlier moves count as removals too.
    for note in state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| one.is_note())
        .map(|one| &one.definition)
    {
        for alias in lost_parts::removed(Part::Aliases, note) {
            if gone.contains(&alias) && *note == lost_parts::note(&note.name, &alias, true) {
                definitions.push(lost_parts::note(&note.name, &alias, false));
            }
        }
    }
    let mut notes = Vec::new();
    for definition in definitions {
        let id = facts.allocation_id().0;
        notes.push(DeletedDefinition {
            id,
            definition,
            is_replaced: false,
            is_lost: false,
            at_millis: facts.at_millis,
        });
    }
    let is_back = |one: &DeletedDefinition| {
        if !one.is_note() {
            return false;
        }
        let index = state.indices.get(&one.definition.name);
        index.is_some_and(|index| {
            lost_parts::removed(Part::Aliases, &one.definition)
                .iter()
                .any(|alias| index.aliases.contains_key(alias))
        })
    };
    let mut kept = DeletedDefinitions(
        state
            .deleted_definitions
            .0
            .iter()
            .filter(|one| !is_back(one))
            .cloned()
            .collect(),
    );
    if !notes.is_empty() || kept.0.len() < state.deleted_definitions.0.len() {
        kept.extend(notes);
        state.deleted_definitions = Arc::new(kept);
    }
}

/// Keeps the fields, aliases and settings that an index had `before` it began to follow a leader
/// with these aliases. `former` is the state of that time.
pub(in crate::command) fn keep_given_up(
    state: &mut ClusterState,
    facts: &mut Facts,
    former: &ClusterState,
    before: &IndexMetadata,
    leader_aliases: &BTreeMap<String, AliasMetadata>,
) {
    let now = state
        .indices
        .get(&before.name)
        .zip(state.replications.get(&before.name));
    if state.feature_level < feature_level::LOST_WRITES {
        return;
    }
    let Some((after, entry)) = now else { return };
    let mut removed = BTreeSet::<(String, String)>::new();
    for note in state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| one.is_note())
        .map(|one| &one.definition)
    {
        // A move is listed with the index that it went to. Its first half alone would leave the
        // alias nowhere.
        let counts = |alias: &String| {
            note.name != before.name || *note == lost_parts::note(&note.name, alias, false)
        };
        removed.extend(
            lost_parts::removed(Part::Aliases, note)
                .into_iter()
                .filter(counts)
                .map(|alias| (note.name.clone(), alias)),
        );
    }
    for alias in before.aliases.keys() {
        if removed
            .iter()
            .any(|(index, moved)| moved == alias && *index != before.name)
            && former.alias(alias).len() == 1
        {
            removed.insert((lost_parts::ANYWHERE.to_owned(), alias.clone()));
        }
    }
    let mut definitions =
        lost_parts::given_up(before, after, leader_aliases, &entry.overrides, &removed);
    definitions.extend(super::undone::lost_resets(
        state,
        before,
        after,
        &entry.overrides,
    ));
    for definition in definitions {
        let id = facts.allocation_id().0;
        let kept = Arc::make_mut(&mut state.deleted_definitions);
        kept.0
            .retain(|one| one.is_note() || one.definition != definition);
        kept.extend(vec![DeletedDefinition {
            id,
            definition,
            is_replaced: true,
            is_lost: true,
            at_millis: facts.at_millis,
        }]);
    }
}

/// Lets the definitions that were kept since `before` expire like deleted ones, because the new
/// leader has had them and changed them.
pub(in crate::command) fn note_superseded(state: &mut ClusterState, before: &DeletedDefinitions) {
    let earlier: BTreeSet<&String> = before.0.iter().map(|one| &one.id).collect();
    for one in Arc::make_mut(&mut state.deleted_definitions)
        .0
        .iter_mut()
        .filter(|one| !earlier.contains(&one.id))
    {
        Arc::make_mut(one).is_lost = false;
    }
}

/// Whether this cluster follows a group whose writes have moved.
fn follows_after_failover(state: &ClusterState) -> bool {
    state
        .groups
        .values()
        .any(|group| group.is_followed() && group.promotions > 0)
}

/// Drops deleted definitions.
pub(in crate::command) fn purge(state: &mut ClusterState, ids: &[String]) -> Result<()> {
    let ids: BTreeSet<&String> = ids.iter().collect();
    Arc::make_mut(&mut state.deleted_definitions)
        .0
        .retain(|one| !ids.contains(&one.id));
    Ok(())
}
