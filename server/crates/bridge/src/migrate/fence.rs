//! The fence of the old cluster as a whole: no write creates a selected index there, and it keeps
//! what the fence has replaced.
//!
//! Each look compares what the old cluster has with what it should have, puts right what safely can
//! be, and names the rest: [`raise`] while this cluster leads, and [`keep_down`] while the old one
//! does.
//!
//! The record is stored before anything that it describes is changed. `action.auto_create_index`
//! does not stop a request that creates an index by name, so such an index is blocked when it is
//! noticed.

use super::phases::{Work, failed, is_refusal};
use super::survey::{self, OldIndex, Survey, Update, counterpart};
use super::{fenced_indices, fenced_names, waves, way_back};
use crate::Method;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{ErrorClass, Result};
use tandem_state::ClusterState;
use tandem_state::migration::{FENCE_RECORD, FenceRecord, FencedIndex, Migration, Phase};
use tandem_state::name_fence::{self, Selections};

fn path(started_millis: i64) -> String {
    format!("/_ingest/pipeline/{FENCE_RECORD}{started_millis}")
}

/// Returns the settings that block writes. Pure.
pub(super) fn write_block() -> Map<String, Value> {
    Map::from_iter([(BLOCKS_WRITE.key.to_owned(), Value::from("true"))])
}

/// Reads the record of the migration that has started at that time.
#[tandem_common::boxed]
pub(super) async fn read(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    match work.connection.fetch(&path(started_millis)).await {
        Ok(answer) => Ok(answer
            .as_object()
            .and_then(|pipelines| pipelines.values().next())
            .and_then(FenceRecord::from_pipeline)),
        Err(error) if error.class() == ErrorClass::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// A user who may not read the record has not stored one either.
#[tandem_common::boxed]
async fn read_if_allowed(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    read(work, started_millis).await.or_else(|error| {
        if is_refusal(&error) {
            Ok(None)
        } else {
            Err(error)
        }
    })
}

/// Whether a person or a rollback has lifted the fence, so that the old cluster takes writes.
#[tandem_common::boxed]
pub(super) async fn is_lifted(work: &Work<'_>) -> Result<bool> {
    is_lifted_of(work, work.migration.started_millis).await
}

/// The same for the migration from this connection that has started at that time.
#[tandem_common::boxed]
pub(super) async fn is_lifted_of(work: &Work<'_>, started_millis: i64) -> Result<bool> {
    Ok(read_if_allowed(work, started_millis)
        .await?
        .is_some_and(|record| record.is_lifted))
}

/// Returns the selected indices that were created in the old cluster since the cut-over began.
/// Pure.
fn strays<'a>(state: &ClusterState, old: &'a Survey, migration: &Migration) -> Vec<&'a OldIndex> {
    let ledger = &migration.ledger;
    let is_stray = |name: &String, uuid: &String| {
        if migration.indices.contains_key(name) {
            return counterpart(old, migration, name).is_none();
        }
        let is_own =
            super::deleted::is_noted(ledger, name, uuid) || ledger.creating.contains_key(name);
        !is_own
            && ledger
                .left_behind
                .as_ref()
                .map_or(!migration.skips_refused, |left| {
                    left.get(name) != Some(uuid)
                })
    };
    let is_pushed = |there: &OldIndex| {
        state
            .pushes
            .values()
            .any(|push| push.target_uuid == there.target.uuid)
    };
    old.iter()
        .filter(|(name, there)| is_stray(name, &there.target.uuid) && !is_pushed(there))
        .map(|(_, there)| there)
        .collect()
}

/// Brings the record up to date, and fences the indices and new names. Returns what a person should
/// know of the fence.
#[tandem_common::boxed]
pub(super) async fn raise(work: &mut Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let mut problems = Vec::from_iter(fenced_indices::mend(work, old).await?);
    let strays = strays(&work.services.cluster.state(), old, work.migration);
    let advice = "this cluster lacks its documents, so reindex them here, and delete it there";
    problems.extend(strays.iter().map(|there| {
        format!(
            "[{}] was created in the old cluster after the cut-over; {advice}",
            there.name
        )
    }));
    match try_raise(work, old, &strays).await {
        Err(error) if is_refusal(&error) => problems.push(format!(
            "the fence of the old cluster is not complete: {error}"
        )),
        raised => problems.extend(raised?),
    }
    Ok(problems)
}

/// Keeps the old cluster free of the fence of this migration, and fenced for the finished waves.
/// Returns what a person should know of that.
#[tandem_common::boxed]
pub(super) async fn keep_down(work: &Work<'_>, old: &Survey) -> Vec<String> {
    let settings = if work.migration.ledger.finished.is_empty() {
        work.connection.fetch(name_fence::PATH).await
    } else {
        fenced_names::read_settings(work).await
    };
    let kept = keep_with_waves(work, settings, Selections::new()).await;
    let mut problems = kept.unwrap_or_else(|error| {
        vec![format!(
            "the fences of the old cluster may not be as they should: {error}"
        )]
    });
    problems.extend(fenced_indices::still_fenced(old, work.migration));
    problems
}

#[tandem_common::boxed]
async fn try_raise(work: &Work<'_>, old: &Survey, strays: &[&OldIndex]) -> Result<Vec<String>> {
    let connection = &work.connection;
    let migration = &*work.migration;
    // A person marks the record before the names are freed, so in this order they are not fenced
    // again.
    let settings = fenced_names::read_settings(work).await;
    let stored = read(work, migration.started_millis).await?;
    // Only a new cut-over overrules a person.
    if stored.as_ref().is_some_and(|record| record.is_lifted)
        && migration.phase != Phase::StoppingWrites
    {
        return Ok(Vec::new());
    }
    let mut record = FenceRecord {
        is_lifted: false,
        ..stored.clone().unwrap_or_default()
    };
    note_indices(&mut record, old, migration, strays);
    record.fences_names |= settings.is_ok();
    if stored.as_ref() != Some(&record) {
        connection
            .json(
                Method::PUT,
                &path(migration.started_millis),
                Some(&record.to_pipeline()),
            )
            .await?;
    }
    let blocks: Vec<Update> = strays
        .iter()
        .map(|there| there.lacking(&write_block()))
        .collect();
    survey::put_settings(connection, blocks).await?;
    let indices = way_back::selected(&work.services.cluster.state(), migration);
    let own = fenced_names::selection(&migration.patterns, &indices, &migration.ledger.aliases);
    keep_with_waves(
        work,
        settings,
        Selections::from([(migration.started_millis, own)]),
    )
    .await
}

/// Fences the `wanted` names and those of the finished waves, and looks at the indices of those.
/// `settings` were read before any record.
#[tandem_common::boxed]
async fn keep_with_waves(
    work: &Work<'_>,
    settings: Result<Value>,
    mut wanted: Selections,
) -> Result<Vec<String>> {
    let mut problems = Vec::new();
    for wave in &work.migration.ledger.finished {
        let Some(record) = read_if_allowed(work, wave.started_millis).await? else {
            continue;
        };
        if !record.is_lifted {
            let indices = waves::indices(&work.services.cluster.state(), wave);
            wanted.insert(
                wave.started_millis,
                fenced_names::selection(&wave.patterns, &indices, &BTreeSet::new()),
            );
        }
        // In the other phases writers may be waiting.
        if work.migration.phase.is_settled() {
            problems.extend(fenced_indices::open_of_wave(work, wave, &record).await?);
        }
    }
    let settings = match settings {
        // Following needs no right to read them.
        Err(error) if is_refusal(&error) && wanted.is_empty() => return Ok(problems),
        settings => settings?,
    };
    problems.extend(fenced_names::keep(work, settings, &wanted).await?);
    Ok(problems)
}

/// Leaves a record that says that the migration is over. It tells a cluster that is started from
/// older data to give way, and any cluster that rules of this migration which come back can be
/// removed.
#[tandem_common::boxed]
pub(super) async fn mark_lifted(work: &Work<'_>) -> Result<()> {
    let record = match read(work, work.migration.started_millis).await {
        Err(error) if is_refusal(&error) => return Ok(()),
        record => record?.unwrap_or_default(),
    };
    if record.is_lifted {
        return Ok(());
    }
    store_if_allowed(
        work,
        &FenceRecord {
            is_lifted: true,
            ..record
        },
    )
    .await
}

#[tandem_common::boxed]
async fn store_if_allowed(work: &Work<'_>, record: &FenceRecord) -> Result<()> {
    match work
        .connection
        .json(
            Method::PUT,
            &path(work.migration.started_millis),
            Some(&record.to_pipeline()),
        )
        .await
    {
        Err(error) if !is_refusal(&error) => Err(error),
        _ => Ok(()),
    }
}

/// Adds an index to the record before it is fenced, or, with an empty UUID, before it is created.
/// What the record has of it stays.
#[tandem_common::boxed]
pub(super) async fn note_ahead(work: &Work<'_>, name: &str, mut fenced: FencedIndex) -> Result<()> {
    let mut record = read_if_allowed(work, work.migration.started_millis)
        .await?
        .unwrap_or_default();
    if record.is_lifted {
        return Err(failed("the fence was lifted in the old cluster".to_owned()));
    }
    let earlier = record
        .indices
        .remove(name)
        .filter(|earlier| earlier.uuid == fenced.uuid);
    fenced
        .settings
        .extend(earlier.map(|earlier| earlier.settings).unwrap_or_default());
    record.indices.insert(name.to_owned(), fenced);
    // `raise` reports a refusal.
    store_if_allowed(work, &record).await
}

fn note_indices(
    record: &mut FenceRecord,
    old: &Survey,
    migration: &Migration,
    strays: &[&OldIndex],
) {
    // The block of a stray index is taken for ours if the record that would tell was deleted.
    let is_lost = record.indices.is_empty() && migration.phase != Phase::StoppingWrites;
    record.indices.retain(|name, fenced| {
        migration.ledger.creating.contains_key(name)
            || old
                .values()
                .any(|there| there.name == *name && there.target.uuid == fenced.uuid)
    });
    for (name, noted) in &migration.indices {
        if let Some(there) = counterpart(old, migration, name) {
            let fenced = FencedIndex {
                uuid: there.target.uuid.clone(),
                settings: noted.former_settings.clone(),
            };
            record.indices.insert(there.name.clone(), fenced);
        }
    }
    for there in strays {
        let block = if is_lost {
            Value::Null
        } else {
            there.target.settings[BLOCKS_WRITE.key].clone()
        };
        let settings = Map::from_iter([(BLOCKS_WRITE.key.to_owned(), block)]);
        record
            .indices
            .entry(there.name.clone())
            .or_insert_with(|| FencedIndex {
                uuid: there.target.uuid.clone(),
                settings,
            });
    }
}

/// Gives the old cluster back all that the fence and the blocks have replaced, and deletes the
/// record.
#[tandem_common::boxed]
pub(super) async fn lift(work: &Work<'_>, old: &Survey) -> Result<()> {
    let connection = &work.connection;
    let migration = &*work.migration;
    let record = read_if_allowed(work, work.migration.started_millis).await?;
    let mut updates = Vec::new();
    for (name, there) in old {
        // A write would bring all its deleted documents back.
        if super::only_blocked::mark_of(&migration.ledger, name)
            .is_some_and(|mark| mark.uuid == there.target.uuid)
        {
            continue;
        }
        let noted = counterpart(old, migration, name)
            .and(migration.indices.get(name))
            .map(|noted| &noted.former_settings);
        let recorded = record
            .as_ref()
            .and_then(|record| record.indices.get(&there.name))
            .filter(|fenced| fenced.uuid == there.target.uuid);
        let former = noted
            .filter(|former| !former.is_empty())
            .or(recorded.map(|fenced| &fenced.settings));
        updates.extend(former.map(|former| there.lacking(former)));
    }
    survey::put_settings(connection, updates).await?;
    super::creating::let_templates_rule(work).await?;
    match connection.fetch(name_fence::PATH).await {
        // A user who may not read the settings has not changed them either.
        Err(error)
            if is_refusal(&error) && !record.as_ref().is_some_and(|record| record.fences_names) => {
        }
        settings => {
            _ = fenced_names::change(work, settings?, |settings| {
                name_fence::lifting(settings, &[migration.started_millis])
            })
            .await?;
        }
    }
    if record.is_none() {
        return Ok(());
    }
    // A record that stays describes the settings as they are.
    match connection
        .json(Method::DELETE, &path(migration.started_millis), None)
        .await
    {
        Err(error) if !is_refusal(&error) => Err(error),
        _ => Ok(()),
    }
}
