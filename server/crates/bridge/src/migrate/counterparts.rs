//! Gives every selected index here an index in the old cluster, and a push to it.

use super::fence::{self, write_block};
use super::index_settings::{self, is_dynamic};
use super::phases::{Work, failed, is_refusal};
use super::survey::{OldIndex, Survey, counterpart};
use super::{analysis, creating, generations, peculiar};
use crate::backing;
use crate::push::target::{self, FENCE, Target};
use crate::push::{self, PushRequest};
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{ErrorClass, Result};
use tandem_following::changes::Start;
use tandem_state::migration::{FencedIndex, MigratedIndex};
use tandem_state::streams::split_backing_name;
use tandem_state::{IndexMetadata, IndexState};

/// Makes sure that an index is pushed to its namesake. Returns whether that has changed the old
/// cluster.
///
/// # Errors
/// A lasting error says what a person has to do before the index can go back.
#[tandem_common::boxed]
pub(super) async fn keep_pushed(
    work: &mut Work<'_>,
    old: &Survey,
    index: &IndexMetadata,
) -> Result<bool> {
    let name = &index.name;
    let services = work.services;
    if index.state != IndexState::Open {
        return Err(failed(
            "it is closed here, so its last writes cannot be pushed; open it".to_owned(),
        ));
    }
    let found = services.cluster.state().pushes.get(&index.uuid).cloned();
    let has_put = match (&found, old.get(name)) {
        (Some(found), _)
            if found.alias != work.connection.alias()
                || (found.target != *name && split_backing_name(name).is_none()) =>
        {
            return Err(failed(
                "it is pushed to another index; delete that push".to_owned(),
            ));
        }
        (Some(found), Some(there)) if !found.has_lost_history => {
            if found.target_uuid != there.target.uuid {
                return Err(failed(format!(
                    "the old index was deleted and created again; {}",
                    way_out(there)
                )));
            }
            if push::has_not_begun(found) {
                begin(
                    work,
                    name,
                    there.target.is_blocked()
                        && peculiar::stays_blocked(work.migration, name, found),
                )
                .await?;
            }
            false
        }
        (_, there) => {
            match there {
                Some(there) => {
                    require_unused(work, there).await?;
                    require_alike(work, there, index).await?;
                }
                None => create(work, index).await?,
            }
            if is_gone(work, index) {
                return Ok(true);
            }
            put(work, index).await?;
            true
        }
    };
    if has_put || !work.migration.has(index) {
        note(work, old, index);
    }
    Ok(has_put)
}

/// Whether an index was deleted meanwhile. A push goes by the name, which another index may have by
/// now.
fn is_gone(work: &Work<'_>, index: &IndexMetadata) -> bool {
    work.services
        .cluster
        .state()
        .index_by_uuid(&index.uuid)
        .is_none()
}

/// Begins a push. One whose target `may_stay_blocked` and refuses it can wait until there is a
/// write.
#[tandem_common::boxed]
async fn begin(work: &Work<'_>, name: &str, may_stay_blocked: bool) -> Result<()> {
    match push::begin(work.services, &work.context, name).await {
        Err(error) if may_stay_blocked && is_refusal(&error) => {
            let (_, shards) = push::status(work.services, &work.context, name).await?;
            if shards.iter().any(|shard| shard.pending > 0) {
                Err(error)
            } else {
                Ok(())
            }
        }
        begun => begun,
    }
}

/// An index that has never taken a write may be from an attempt that was cut short.
#[tandem_common::boxed]
async fn require_unused(work: &Work<'_>, there: &OldIndex) -> Result<()> {
    match target::max_seq_nos(&work.connection, &there.name, &there.target.uuid).await {
        Ok(shards) if !shards.is_empty() && shards.values().all(|max_seq_no| *max_seq_no < 0) => {
            Ok(())
        }
        Err(error) if !is_refusal(&error) => Err(error),
        _ => Err(failed(format!(
            "the old cluster has another index of that name, or another history of it; {}",
            way_out(there)
        ))),
    }
}

/// Refuses an old index that somebody else has created otherwise than `index`. A backing index has
/// come from the same templates.
#[tandem_common::boxed]
async fn require_alike(work: &Work<'_>, there: &OldIndex, index: &IndexMetadata) -> Result<()> {
    if there.target.stream.is_some() {
        return Ok(());
    }
    let ours = index_settings::shared(index);
    let theirs = &there.target.settings;
    let has_same_analysis = theirs
        .as_object()
        .into_iter()
        .flatten()
        .all(|(key, value)| !analysis::is_setting(key) || ours.get(key) == Some(value));
    // An attempt that was cut short has left it blocked, and may have given it an earlier mapping.
    let is_ours = there.target.is_blocked()
        && work.migration.ledger.creating.get(&index.name) == Some(&index.uuid);
    let has_same_settings =
        has_same_analysis && there.target.number_of_shards() == Some(index.shards.len());
    if has_same_settings
        && (is_ours
            || push::mapping::is_part_of(&work.connection, &there.name, &index.mapping).await?)
    {
        return Ok(());
    }
    Err(failed(format!(
        "the old cluster has an empty index of that name with another mapping or other settings; {}",
        way_out(there)
    )))
}

/// Says how to get an old index out of the way. A backing index comes about only with its stream,
/// or by a rollover from the one before.
fn way_out(there: &OldIndex) -> String {
    let advice = "first save the documents that only the old index has; then delete it there, and this one is pushed anew";
    there
        .target
        .stream
        .as_deref()
        .map_or_else(|| advice.to_owned(), generations::way_out)
}

/// Creates the old index.
#[tandem_common::boxed]
async fn create(work: &mut Work<'_>, index: &IndexMetadata) -> Result<()> {
    if let Some(stream) = work
        .services
        .cluster
        .state()
        .data_stream_of(&index.name)
        .map(|(stream, _)| stream.clone())
    {
        return generations::create(work, &stream, &index.name).await;
    }
    let mut noted = MigratedIndex::default();
    index_settings::note_block(index, &mut noted);
    fence::note_ahead(
        work,
        &index.name,
        FencedIndex {
            uuid: String::new(),
            settings: noted.former_settings,
        },
    )
    .await?;
    creating::hold_templates_off(work, &index.name).await?;
    let created = create_with_settings(work, index).await;
    creating::let_templates_rule(work).await?;
    created
}

/// Creates an index with as many of the settings as its cluster takes. It is blocked until the
/// fence of its push takes over.
#[tandem_common::boxed]
async fn create_with_settings(work: &mut Work<'_>, index: &IndexMetadata) -> Result<()> {
    let all = index_settings::shared(index);
    // The dynamic ones can follow one by one.
    let fixed: Map<_, _> = all
        .clone()
        .into_iter()
        .filter(|(key, _)| !is_dynamic(key))
        .collect();
    let mut refusal = None;
    for mut settings in [all, fixed] {
        settings.extend(write_block());
        match Target::create(&work.connection, &index.name, index, settings).await {
            Err(error) if error.class() == ErrorClass::Invalid => refusal = Some(error.to_string()),
            Err(error) => return Err(error),
            Ok(_) => return Ok(()),
        }
    }
    Target::create(&work.connection, &index.name, index, write_block()).await?;
    work.migration.ledger.refused.insert(
        format!("the static settings of [{}]", index.name),
        refusal.unwrap_or_default(),
    );
    Ok(())
}

/// Puts a push that sends every document, in place of one whose target is gone.
#[tandem_common::boxed]
async fn put(work: &Work<'_>, index: &IndexMetadata) -> Result<()> {
    let name = &index.name;
    push::remove(work.services, &work.context, name).await?;
    let target =
        backing::name_there(&work.services.cluster.state(), &work.connection, name).await?;
    let there = Target::describe(&work.connection, &target).await?;
    fence::note_ahead(work, &target, to_record(work, index, there)).await?;
    if is_gone(work, index) {
        return Ok(());
    }
    let alias = work.connection.alias().to_owned();
    let request = PushRequest {
        alias,
        target,
        start: Start::Snapshot,
        keeps_versions: work.migration.keeps_versions,
        fences: true,
    };
    push::put(work.services, &work.context, name, &request).await
}

/// Returns what the fence of a push of `index` is about to replace.
fn to_record(work: &Work<'_>, index: &IndexMetadata, there: Target) -> FencedIndex {
    let present = there
        .settings_while_pushed(true)
        .1
        .into_iter()
        .chain(there.settings_that_stall().1)
        .collect();
    let mut noted = MigratedIndex {
        former_settings: without_fence(index, present),
        ..MigratedIndex::default()
    };
    match work.migration.indices.get(&index.name) {
        Some(earlier) if work.migration.has(index) => noted
            .former_settings
            .extend(earlier.former_settings.clone()),
        _ => index_settings::note_block(index, &mut noted),
    }
    FencedIndex {
        uuid: there.uuid,
        settings: noted.former_settings,
    }
}

/// Returns the settings that were found in an old index, or the values of `index` if they are those
/// of a fence. Pure.
fn without_fence(index: &IndexMetadata, mut found: Map<String, Value>) -> Map<String, Value> {
    if found.values().any(|value| value == FENCE) {
        let own = index_settings::shared(index);
        found
            .iter_mut()
            .for_each(|(key, value)| *value = own.get(key).cloned().unwrap_or_default());
    }
    found
}

/// Notes an index that has got a push.
fn note(work: &mut Work<'_>, old: &Survey, index: &IndexMetadata) {
    let state = work.services.cluster.state();
    let migration = &mut *work.migration;
    let name = &index.name;
    let Some(push) = state.pushes.get(&index.uuid) else {
        return;
    };
    // The push may have found the fence of an earlier one, or the block of a rollback, in place of
    // the former settings.
    let is_known = migration.has(index);
    let earlier = if is_known || counterpart(old, migration, name).is_some() {
        migration.indices.get(name)
    } else {
        None
    };
    let mut former_settings = without_fence(index, push.former_settings.clone());
    former_settings.extend(
        earlier
            .map(|noted| noted.former_settings.clone())
            .unwrap_or_default(),
    );
    let mut noted = MigratedIndex {
        uuid: Some(index.uuid.clone()),
        former_settings,
        ..MigratedIndex::default()
    };
    if !is_known {
        index_settings::note_block(index, &mut noted);
        // The block under which a rollback has opened it is not its own.
        if migration.ledger.reopened.get(name) == Some(&false) {
            noted
                .former_settings
                .insert(BLOCKS_WRITE.key.to_owned(), Value::Null);
        }
    }
    let was_announced = migration
        .ledger
        .creating
        .remove(name)
        .is_some_and(|uuid| uuid == index.uuid);
    let left = old
        .get(name)
        .filter(|there| was_announced && there.target.stream.is_none());
    migration.indices.insert(name.clone(), noted);
    migration
        .ledger
        .old_uuids
        .insert(name.clone(), push.target_uuid.clone());
    migration
        .ledger
        .settings
        .insert(name.clone(), index_settings::unknown(index, left, push));
    migration.ledger.closed.remove(name);
}
