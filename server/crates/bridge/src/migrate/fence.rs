//! The fence of the old cluster as a whole: no write creates a selected index there, and it keeps what the fence has replaced.
//!
//! The record is stored before anything that it describes is changed. `action.auto_create_index` does not stop a request that creates an
//! index by name, so such an index is blocked when it is noticed.

use super::phases::{Work, failed, is_lasting};
use super::survey::{self, OldIndex, Survey, Update, counterpart, is_name_pattern};
use crate::Method;
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Error, Result};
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

#[tandem_common::boxed]
async fn read(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    match work.connection.fetch(&path(started_millis)).await {
        Ok(answer) => Ok(answer.as_object().and_then(|pipelines| pipelines.values().next()).and_then(FenceRecord::from_pipeline)),
        Err(error) if error.status() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

/// A user who may not read the record has not stored one either.
#[tandem_common::boxed]
async fn read_if_allowed(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    read(work, started_millis).await.or_else(|error| if is_lasting(&error) { Ok(None) } else { Err(error) })
}

/// Whether a person has lifted the fence, so that the old cluster takes writes.
#[tandem_common::boxed]
pub(super) async fn is_lifted(work: &Work<'_>) -> Result<bool> {
    is_lifted_of(work, work.migration.started_millis).await
}

/// The same for the migration from this connection that has started at that time.
#[tandem_common::boxed]
pub(super) async fn is_lifted_of(work: &Work<'_>, started_millis: i64) -> Result<bool> {
    Ok(read_if_allowed(work, started_millis).await?.is_some_and(|record| record.is_lifted))
}

/// Returns the selected indices that were created in the old cluster since the cut-over began. Pure.
fn strays<'a>(state: &ClusterState, old: &'a Survey, migration: &Migration) -> Vec<&'a OldIndex> {
    let ledger = &migration.ledger;
    let is_stray = |name: &String, uuid: &String| {
        if migration.indices.contains_key(name) {
            return counterpart(old, migration, name).is_none();
        }
        let is_own = super::deleted::is_noted(ledger, name, uuid) || ledger.creating.contains_key(name);
        !is_own && ledger.left_behind.as_ref().map_or(!migration.skips_refused, |left| left.get(name) != Some(uuid))
    };
    let is_pushed = |there: &OldIndex| state.pushes.values().any(|push| push.target_uuid == there.target.uuid);
    old.iter().filter(|(name, there)| is_stray(name, &there.target.uuid) && !is_pushed(there)).map(|(_, there)| there).collect()
}

/// Brings the record up to date, and fences new names. Returns what a person should know of the fence.
#[tandem_common::boxed]
pub(super) async fn raise(work: &Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let strays = strays(&work.services.cluster.state(), old, work.migration);
    let advice = "this cluster lacks its documents, so reindex them here, and delete it there";
    let mut problems: Vec<String> =
        strays.iter().map(|there| format!("[{}] was created in the old cluster after the cut-over; {advice}", there.name)).collect();
    match try_raise(work, old, &strays).await {
        Err(error) if is_lasting(&error) => problems.push(format!("the fence of the old cluster is not complete: {error}")),
        raised => raised?,
    }
    Ok(problems)
}

#[tandem_common::boxed]
async fn try_raise(work: &Work<'_>, old: &Survey, strays: &[&OldIndex]) -> Result<()> {
    let (connection, migration) = (&work.connection, &*work.migration);
    // A person marks the record before the names are freed, so in this order they are not fenced again.
    let settings = read_settings(work).await;
    let stored = read(work, migration.started_millis).await?;
    // Only a new cut-over overrules a person.
    if stored.as_ref().is_some_and(|record| record.is_lifted) && migration.phase != Phase::StoppingWrites {
        return Ok(());
    }
    let mut record = FenceRecord { is_lifted: false, ..stored.clone().unwrap_or_default() };
    note_indices(&mut record, old, migration, strays);
    record.fences_names |= settings.is_ok();
    if stored.as_ref() != Some(&record) {
        connection.json(Method::PUT, &path(migration.started_millis), Some(&record.to_pipeline())).await?;
    }
    let blocks: Vec<Update> = strays.iter().map(|there| there.lacking(&write_block())).collect();
    survey::put_settings(connection, blocks).await?;
    let selections = selections(work).await?;
    change_names(work, &settings?, |settings| name_fence::raising(settings, &selections)).await
}

/// Reads the cluster settings. The defaults are long, and matter only while no persistent value replaces them.
#[tandem_common::boxed]
async fn read_settings(work: &Work<'_>) -> Result<Value> {
    let settings = work.connection.fetch(name_fence::PATH).await?;
    if !settings["persistent"][name_fence::KEY].is_null() {
        return Ok(settings);
    }
    work.connection.fetch(&format!("{}&include_defaults=true", name_fence::PATH)).await
}

/// Returns the patterns of this migration, and of the finished waves whose fences are to stand.
#[tandem_common::boxed]
async fn selections(work: &Work<'_>) -> Result<Selections> {
    let mut selections = Selections::from([(work.migration.started_millis, work.migration.patterns.clone())]);
    for wave in &work.migration.ledger.finished {
        if read_if_allowed(work, wave.started_millis).await?.is_some_and(|record| !record.is_lifted) {
            selections.insert(wave.started_millis, wave.patterns.clone());
        }
    }
    for patterns in selections.values_mut() {
        patterns.retain(|one| is_name_pattern(one.strip_prefix('-').unwrap_or(one)));
    }
    Ok(selections)
}

/// Sends the update that the settings lack, and fails if they still lack one then.
async fn change_names(work: &Work<'_>, settings: &Value, lacking: impl Fn(&Value) -> Result<Option<Value>>) -> Result<()> {
    let Some(update) = lacking(settings)? else { return Ok(()) };
    if work.connection.json(Method::PUT, name_fence::PATH, Some(&update)).await?["acknowledged"] != true {
        return Err(Error::Timeout { reason: format!("not every node of the old cluster has taken [{}]", name_fence::KEY) });
    }
    let now = read_settings(work).await?;
    match lacking(&now)? {
        Some(_) => Err(failed(format!("the old cluster has not kept the change of [{}]", name_fence::KEY))),
        None => Ok(()),
    }
}

/// Adds an index to the record before it is fenced, or, with an empty UUID, before it is created. What the record has of it stays.
#[tandem_common::boxed]
pub(super) async fn note_ahead(work: &Work<'_>, name: &str, mut fenced: FencedIndex) -> Result<()> {
    let mut record = read_if_allowed(work, work.migration.started_millis).await?.unwrap_or_default();
    if record.is_lifted {
        return Err(failed("the fence was lifted in the old cluster".to_owned()));
    }
    let earlier = record.indices.remove(name).filter(|earlier| earlier.uuid == fenced.uuid);
    fenced.settings.extend(earlier.map(|earlier| earlier.settings).unwrap_or_default());
    record.indices.insert(name.to_owned(), fenced);
    match work.connection.json(Method::PUT, &path(work.migration.started_millis), Some(&record.to_pipeline())).await {
        // `raise` reports a refusal.
        Err(error) if !is_lasting(&error) => Err(error),
        _ => Ok(()),
    }
}

fn note_indices(record: &mut FenceRecord, old: &Survey, migration: &Migration, strays: &[&OldIndex]) {
    // The block of a stray index is taken for ours if the record that would tell was deleted.
    let is_lost = record.indices.is_empty() && migration.phase != Phase::StoppingWrites;
    record.indices.retain(|name, fenced| {
        migration.ledger.creating.contains_key(name) || old.values().any(|there| there.name == *name && there.target.uuid == fenced.uuid)
    });
    for (name, noted) in &migration.indices {
        if let Some(there) = counterpart(old, migration, name) {
            let fenced = FencedIndex { uuid: there.target.uuid.clone(), settings: noted.former_settings.clone() };
            record.indices.insert(there.name.clone(), fenced);
        }
    }
    for there in strays {
        let block = if is_lost { Value::Null } else { there.target.settings[BLOCKS_WRITE.key].clone() };
        let settings = Map::from_iter([(BLOCKS_WRITE.key.to_owned(), block)]);
        record.indices.entry(there.name.clone()).or_insert_with(|| FencedIndex { uuid: there.target.uuid.clone(), settings });
    }
}

/// Gives the old cluster back all that the fence and the blocks have replaced, and deletes the record.
#[tandem_common::boxed]
pub(super) async fn lift(work: &Work<'_>, old: &Survey) -> Result<()> {
    let (connection, migration, record) = (&work.connection, &*work.migration, read_if_allowed(work, work.migration.started_millis).await?);
    let mut updates = Vec::new();
    for (name, there) in old {
        // A write would bring all its deleted documents back.
        if super::only_blocked::mark_of(&migration.ledger, name).is_some_and(|mark| mark.uuid == there.target.uuid) {
            continue;
        }
        let noted = counterpart(old, migration, name).and(migration.indices.get(name)).map(|noted| &noted.former_settings);
        let recorded = record.as_ref().and_then(|record| record.indices.get(&there.name)).filter(|fenced| fenced.uuid == there.target.uuid);
        let former = noted.filter(|former| !former.is_empty()).or(recorded.map(|fenced| &fenced.settings));
        updates.extend(former.map(|former| there.lacking(former)));
    }
    survey::put_settings(connection, updates).await?;
    super::creating::let_templates_rule(work).await?;
    match connection.fetch(name_fence::PATH).await {
        // A user who may not read the settings has not changed them either.
        Err(error) if is_lasting(&error) && !record.as_ref().is_some_and(|record| record.fences_names) => {}
        settings => change_names(work, &settings?, |settings| name_fence::lifting(settings, &[migration.started_millis])).await?,
    }
    if record.is_none() {
        return Ok(());
    }
    // A record that stays describes the settings as they are.
    match connection.json(Method::DELETE, &path(migration.started_millis), None).await {
        Err(error) if !is_lasting(&error) => Err(error),
        _ => Ok(()),
    }
}
