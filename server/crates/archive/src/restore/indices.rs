//! The indices of a restore: which, from which mark, and what they become in this cluster.

use super::selection::Selection;
use super::{At, last_whole, point_of};
use crate::format::{Catalogue, Event, Lack, MarkId};
use crate::read::refusal;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_action::admin::create_index::check_version;
use tandem_action::snapshots::restore::RestoreRequest as SnapshotRequest;
use tandem_action::snapshots::restore_plan::settings_of;
use tandem_action::snapshots::restrictions;
use tandem_common::settings::catalogue::{INDEX_UUID, SYNCHRONOUS_FOLLOWERS};
use tandem_common::units::iso_time;
use tandem_common::{HistoryId, IndexUuid, Result};
use tandem_script::renaming::Renaming;
use tandem_state::archive_restores::Replay;
use tandem_state::lifecycle::ManagedIndex;
use tandem_state::snapshots::SnapshotSource;
use tandem_state::{
    ClusterState, IndexMetadata, IndexOrigin, IndexState, ShardMetadata, index_names, write_aliases,
};

/// An index in a plan.
#[derive(Clone, Debug)]
pub struct PlannedIndex {
    /// The name that it gets.
    pub name: String,
    /// Its name in the archive.
    pub source: String,
    /// The time that it is restored to, in epoch milliseconds.
    pub at_millis: i64,
    /// The number of its shards.
    pub shards: u32,
    /// The size of their bases.
    pub bytes: u64,
    /// How many operations they replay.
    pub operations: u64,
}

/// An index that is about to be restored.
pub(super) struct Restored {
    /// What the command creates.
    pub(super) index: IndexMetadata,
    /// The index as the archive has it.
    pub(super) archived: Arc<IndexMetadata>,
    /// The mark that it was asked for at.
    pub(super) asked: MarkId,
    /// The mark that it is restored to: an earlier one if that lacks it.
    pub(super) mark: MarkId,
    pub(super) managed: Option<Arc<ManagedIndex>>,
}

/// The indices of a restore.
#[derive(Default)]
pub(super) struct Indices {
    pub(super) restored: Vec<Restored>,
    /// The others that were asked for, each with the reason.
    pub(super) left_out: Vec<(String, String)>,
}

impl Selection<'_> {
    /// Plans the indices of the restore with this id.
    #[tandem_common::boxed]
    pub(super) async fn indices(&mut self, id: &str, renaming: &Renaming) -> Result<Indices> {
        let state = self.state;
        let request = self.request;
        let mut found = Indices::default();
        if request.indices.is_empty() && !request.is_whole() {
            return Ok(found);
        }
        let mut names = BTreeSet::new();
        for (selected, uuid, mark) in self.resolve_names().await? {
            let name = selected.renamed(renaming)?;
            if selected.would_be_exposed_as(&name, &request.indices) {
                found.left_out.push((
                    selected.name,
                    "under another name, the saved objects of all users would be readable"
                        .to_owned(),
                ));
                continue;
            }
            if !names.insert(name.clone()) {
                return Err(refusal(format!(
                    "more than one index is renamed to [{name}]"
                )));
            }
            if request.is_whole() && index_names::exists(state, &name) {
                found.left_out.push((
                    name,
                    "this cluster has an index of that name already".to_owned(),
                ));
                continue;
            }
            check_name(state, &name, &selected.name, mark)?;
            match self.index(id, name, &uuid, mark).await? {
                Ok(restored) => found.restored.push(restored),
                Err(reason) if request.partial => found.left_out.push((selected.name, reason)),
                Err(reason) => {
                    let name = selected.name;
                    let others = &self.others;
                    let whole =
                        last_whole::time_advice(state, Arc::clone(&self.store.repository), request)
                            .await;
                    return Err(refusal(format!(
                        "[{name}] cannot be restored: {reason}{whole}. Choose another time, or set [partial]{others}"
                    )));
                }
            }
        }
        self.spare_write_indices(&mut found.restored);
        for Restored {
            index, archived, ..
        } in &mut found.restored
        {
            restrictions::keep(state, &archived.name, archived.aliases.keys(), index);
        }
        Ok(found)
    }

    /// Lets each alias go on writing where it does now.
    fn spare_write_indices(&mut self, restored: &mut [Restored]) {
        let state = self.state;
        let request = self.request;
        let mut taken = BTreeSet::new();
        let mut holders = BTreeMap::<&String, Vec<Option<bool>>>::new();
        for index in state.indices.values() {
            taken.extend(write_aliases::of(index));
            index.aliases.iter().for_each(|(alias, metadata)| {
                holders
                    .entry(alias)
                    .or_default()
                    .push(metadata.is_write_index)
            });
        }
        for Restored { index, .. } in restored.iter_mut().rev() {
            // An alias of one index writes to it without saying so, and would stop if it had two.
            for (alias, _) in holders
                .iter()
                .filter(|(_, flags)| flags[..] == [None] && request.include_aliases.is_none())
            {
                if index.aliases.remove(*alias).is_some() {
                    self.warnings.push(format!(
                        "[{}] does not get its alias [{alias}], which now stands for another index",
                        index.name
                    ));
                }
            }
            for (alias, metadata) in index
                .aliases
                .iter_mut()
                .filter(|(_, metadata)| metadata.is_write_index == Some(true))
            {
                metadata.is_write_index = Some(taken.insert(alias.clone()));
            }
        }
    }

    /// Returns the mark that has all of an index which was deleted after the mark `before`. For any
    /// other index, that is `before`.
    async fn with_last_writes(&mut self, uuid: &IndexUuid, before: MarkId) -> Result<MarkId> {
        let Some(last) = Event::final_mark(&self.events, uuid, before) else {
            if self.state.is_kept_for_archive(uuid)
                && Event::may_lack_writes(&self.events, uuid, before)
            {
                let name = &self.state.retired[uuid].index;
                return Err(refusal(format!(
                    "the last writes of [{name}] are not archived yet. Try again later, or bring it back from its nodes, which keep it as a \
                     deleted index until then. If they have lost it, purge that to restore what the archive has"
                )));
            }
            return Ok(before);
        };

        let then = self.catalogue(before).await?;
        let finished = self.catalogue(last).await?;
        let has_all = match (then.positions.get(uuid), finished.positions.get(uuid)) {
            (Some(then), Some(finished)) => then.lacks.is_none() && then.shards == finished.shards,
            _ => false,
        };
        Ok(if has_all { before } else { last })
    }

    /// Plans one index. The inner error says why the mark lacks it.
    #[tandem_common::boxed]
    async fn index(
        &mut self,
        id: &str,
        name: String,
        uuid: &IndexUuid,
        asked: MarkId,
    ) -> Result<Result<Restored, String>> {
        let request = self.request;
        let asked = self.with_last_writes(uuid, asked).await?;
        let then = self.catalogue(asked).await?;
        let Some((archived, position)) = then.indices.get(uuid).zip(then.positions.get(uuid))
        else {
            return Ok(Err("it was not in the archive yet".to_owned()));
        };
        let archived = &match Catalogue::name_before_deletion(archived) {
            Some(name) => Arc::new(IndexMetadata {
                name: name.to_owned(),
                ..IndexMetadata::clone(archived)
            }),
            None => Arc::clone(archived),
        };
        if Event::may_lack_writes(&self.events, uuid, asked) {
            let name = &archived.name;
            let time = iso_time(asked.at_millis);
            self.warnings.push(format!("[{name}] may lack writes after [{time}]: it was deleted before the archive had confirmed them"));
        }
        let mut mark = asked;
        if let Some(Lack { reason, whole_at }) = &position.lacks {
            let lacks = format!(
                "the archive lacks it at [{}] ({reason})",
                iso_time(asked.at_millis)
            );
            let Some(whole_at) = whole_at else {
                return Ok(Err(lacks));
            };
            let earlier = iso_time(whole_at.at_millis);
            if matches!(request.at, At::Now | At::Time(_)) {
                return Ok(Err(format!("{lacks}, and last had it at [{earlier}]")));
            }
            self.warnings.push(format!(
                "[{}] is restored to [{earlier}]: {lacks}",
                archived.name
            ));
            mark = *whole_at;
        }
        let catalogue = self.catalogue(mark).await?;
        let Some((whole, position)) = catalogue
            .indices
            .get(uuid)
            .zip(catalogue.positions.get(uuid))
        else {
            return Ok(Err(
                "its last complete restore point does not have it".to_owned()
            ));
        };
        check_version(&whole.name, &whole.settings)?;
        let changes = SnapshotRequest {
            index_settings: request.index_settings.clone(),
            ignore_index_settings: request.ignore_index_settings.clone(),
            ..SnapshotRequest::default()
        };
        let mut settings = settings_of((*whole.settings).clone(), &changes, &|detail| {
            refusal(detail)
        })?;
        let new_uuid = IndexUuid::random();
        settings.set(INDEX_UUID.key, new_uuid.as_str());
        let is_renamed = name != archived.name;
        if is_renamed || request.is_whole() {
            // Its writes would wait for a follower that it does not have.
            settings.remove(SYNCHRONOUS_FOLLOWERS.key);
        }
        let source = SnapshotSource {
            repository: request.repository.clone(),
            snapshot: iso_time(mark.at_millis),
            index: archived.name.clone(),
            record: String::new(),
            restore: id.to_owned(),
            replay: Some(Replay {
                point: point_of(&self.store.timeline, mark),
                index: uuid.clone(),
                ignore_after_millis: request.ignore_after_millis,
            }),
        };
        // The command gives each shard a new history, and a term above this one.
        let shards = whole
            .shards
            .iter()
            .zip(&position.shards)
            .map(|(shard, end)| ShardMetadata {
                primary_term: shard.primary_term.max(end.op_term),
                in_sync: BTreeSet::new(),
                history: HistoryId(String::new()),
            });
        let index = IndexMetadata {
            name,
            uuid: new_uuid,
            creation_date: whole.creation_date,
            state: IndexState::Open,
            settings: Arc::new(settings),
            settings_version: 1,
            mapping: Arc::clone(&whole.mapping),
            aliases: if request.include_aliases.unwrap_or(!is_renamed) {
                archived.aliases.clone()
            } else {
                BTreeMap::new()
            },
            aliases_version: 1,
            origin: IndexOrigin::Snapshot(Box::new(source)),
            shards: shards.collect(),
            rollover_info: archived.rollover_info.clone(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        };
        Ok(Ok(Restored {
            index,
            archived: Arc::clone(archived),
            asked,
            mark,
            managed: then.managed.get(uuid).cloned(),
        }))
    }
}

/// Refuses a name that is in use, also by a closed index: its documents would be gone before the
/// replay has shown a damaged object.
fn check_name(state: &ClusterState, name: &str, source: &str, mark: MarkId) -> Result<()> {
    if name != source {
        index_names::validate(name)?;
    }
    if let Some(present) = state.indices.get(name) {
        // Once it is deleted, the latest state lacks it, and the latest deletion is that one.
        let advice = format!(
            "delete it first and then give [at] as [{}], not [before_deletion] or [latest]",
            iso_time(mark.at_millis)
        );
        let caution = if present.is_restored() && !present.awaits_archive() {
            ". It was restored before: deleting it loses the writes that it has taken since, which may not be archived yet"
        } else {
            ""
        };
        return Err(refusal(format!(
            "index [{name}] exists. To undo a delete by query and keep all later writes, use [_restore_documents]. Otherwise restore it \
             under another name, or, which loses all its later writes, {advice}{caution}"
        )));
    }
    Ok(())
}
