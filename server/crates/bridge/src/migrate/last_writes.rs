//! Takes the last writes of a cut-over, and spares the indices that have none.
//!
//! A drain costs several requests for each shard. So the quiet indices are drained before writes
//! are stopped. An index whose mark is then still the one from before its drain has not changed,
//! and the marks of all indices take a few requests.

use super::cutover::{for_each, require_running};
use super::phases::{Work, failed};
use super::survey::{self, Survey, counterpart};
use crate::follower::{self, lists};
use crate::push::target;
use parking_lot::Mutex;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{IndexUuid, Result};
use tandem_following::drain::Drain;
use tandem_state::migration::Phase;

/// How long an index that seemed quiet may take. Otherwise it is left for later.
const QUIET_LIMIT: Duration = Duration::from_secs(5);
const STATS: &str = "_stats/docs?level=shards&filter_path=indices.*.uuid,indices.*.shards.*.routing,indices.*.shards.*.seq_no";
const METADATA: &str =
    "filter_path=metadata.indices.*.mapping_version,metadata.indices.*.primary_terms";

/// All that changes when an old index takes a write or another mapping, gets other settings or
/// primaries, or is restored.
#[derive(Clone, PartialEq)]
pub(super) struct Mark {
    pub(super) max_seq_nos: BTreeMap<u32, i64>,
    /// The version of the mapping, and the primary terms.
    metadata: Value,
    settings: Map<String, Value>,
}

/// The marks, by the names of the indices here.
pub(super) type Marks = BTreeMap<String, Mark>;

/// The mark that each follower is known to have reached. Another cluster manager drains them all.
#[derive(Default)]
struct Reached(Mutex<BTreeMap<IndexUuid, Mark>>);

/// Returns the present marks of the migration's indices.
#[tandem_common::boxed]
pub(super) async fn marks(work: &Work<'_>, old: &Survey) -> Result<Marks> {
    let mut stats = Map::new();
    let mut metadata = Map::new();
    let of_indices = |indices: &Value| indices.as_object().cloned().unwrap_or_default();
    for list in lists(&survey::names_there(old, work.migration)) {
        stats.extend(of_indices(
            &work.connection.fetch(&format!("/{list}/{STATS}")).await?["indices"],
        ));
        metadata.extend(of_indices(
            &work
                .connection
                .fetch(&format!("/_cluster/state/metadata/{list}?{METADATA}"))
                .await?["metadata"]["indices"],
        ));
    }
    let mut marks = Marks::new();
    for name in work.migration.indices.keys() {
        let Some(there) = counterpart(old, work.migration, name) else {
            continue;
        };
        let stats = stats.remove(&there.name).unwrap_or_default();
        let max_seq_nos =
            target::max_seq_nos_in(&stats, &there.name, &there.target.uuid).unwrap_or_default();
        let mut settings = there
            .target
            .settings
            .as_object()
            .cloned()
            .unwrap_or_default();
        settings.remove(BLOCKS_WRITE.key);
        marks.insert(
            name.clone(),
            Mark {
                max_seq_nos,
                metadata: metadata.remove(&there.name).unwrap_or_default(),
                settings,
            },
        );
    }
    Ok(marks)
}

/// Drains the indices that have no write outstanding. Nothing depends on its success.
#[tandem_common::boxed]
pub(super) async fn drain_quiet(work: &Work<'_>, marks: &Marks) -> Result<()> {
    let state = work.services.cluster.state();
    work.services
        .memory::<Reached>()
        .0
        .lock()
        .retain(|uuid, _| state.index_by_uuid(uuid).is_some());
    let drained = for_each(work.names(), |name| async move {
        let Some(mark) = marks.get(&name) else {
            return Ok(());
        };
        let shards = follower::known_progress(work.services, &work.context, &name).await?;
        if shards
            .iter()
            .all(|shard| mark.max_seq_nos.get(&shard.shard) == Some(&shard.swept))
        {
            drain_one(work, &name, Some(mark), QUIET_LIMIT).await?;
        }
        Ok(())
    });
    drained.await?;
    Ok(())
}

/// Drains the indices that have changed since their last drain, each for at most `limit`. Returns
/// what one still waits for.
#[tandem_common::boxed]
pub(super) async fn drain_changed(
    work: &Work<'_>,
    marks: &Marks,
    limit: Duration,
) -> Result<Option<String>> {
    let waits = for_each(work.names(), |name| async move {
        drain_one(work, &name, marks.get(&name), limit).await
    })
    .await?;
    Ok(waits.into_iter().flatten().next())
}

/// A drain also takes the metadata, and compares the counts of each shard.
#[tandem_common::boxed]
async fn drain_one(
    work: &Work<'_>,
    name: &str,
    mark: Option<&Mark>,
    limit: Duration,
) -> Result<Option<String>> {
    require_running(work, name)?;
    let state = work.services.cluster.state();
    let reached = &work.services.memory::<Reached>().0;
    let index = state.index(name)?;
    // Elasticsearch 6.8 shows no version of a mapping.
    let mark = mark.filter(|mark| {
        mark.metadata["mapping_version"].is_u64() && mark.max_seq_nos.len() == index.shards.len()
    });
    let is_reached = mark.is_some() && reached.lock().get(&index.uuid) == mark;
    if is_reached {
        return Ok(None);
    }
    let time = Drain::within(limit);
    let mut shards = follower::drain(work.services, &work.context, name, limit).await?;
    // The first count may be from before the last refresh. Writes are stopped, so no later one
    // differs from the second.
    if work.migration.phase == Phase::Draining && shards.iter().any(|shard| shard.lacks_documents) {
        shards = follower::drain(work.services, &work.context, name, time.left()).await?;
        if let Some(shard) = shards
            .iter()
            .find(|shard| shard.lacks_documents && !time.left().is_zero())
        {
            return Err(failed(format!(
                "[{name}][{}] lacks documents: {}",
                shard.shard,
                shard.failure.as_deref().unwrap_or_default()
            )));
        }
    }
    if let Some(shard) = shards.iter().find(|shard| !shard.is_drained) {
        let why = shard
            .failure
            .as_ref()
            .map(|failure| format!(": {failure}"))
            .unwrap_or_default();
        return Ok(Some(format!(
            "[{name}][{}] does not have every write yet{why}",
            shard.shard
        )));
    }
    // A shard that has every write may not have come to the rest.
    if time.left().is_zero() {
        return Ok(Some(format!("[{name}] has not been compared yet")));
    }
    reached
        .lock()
        .extend(mark.map(|mark| (index.uuid.clone(), mark.clone())));
    Ok(None)
}
