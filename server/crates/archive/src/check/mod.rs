//! The check, which proves the archive from its repository alone: the newest mark has the
//! definitions and the metadata of the cluster, every object that it needs is there, and some
//! shards that are rebuilt from it have the digests of their live primaries.
//!
//! A shard that has failed is part of every later sample until it passes, so a lucky draw never
//! hides a fault.

mod metadata;
mod newest;
mod schedule;
mod shard;

pub(crate) use schedule::start;
pub use shard::{Compared, HANDLERS};

use crate::format::{Catalogue, Key, Secrets, TimelineStore};
use crate::read::logs::whole_shards;
use crate::read::verify::{Depth, verify};
use crate::scratch::detached;
use crate::write::consistent_point::archived;
use crate::write::definitions::split;
use crate::write::files;
use shard::CompareShard;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::{clock, rng};
use tandem_common::{
    Action, Backoff, Context, Error, IndexUuid, Result, Subject, blocking, log, retry,
};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::archive::Check;
use tandem_state::command::Command;
use tandem_state::command::archive::ArchiveCommand;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState};
use tokio::sync::Mutex;

const ACTION: Action = Action("internal:archive/check");
/// A sample ends with the shard that takes it to one of these bounds.
const SAMPLE_SHARDS_MAX: usize = 16;
const SAMPLE_BYTES_MAX: u64 = 10 << 30;
/// A check ends with this many shards that have failed.
const FAILED_MAX: usize = 16;
/// How long one shard may take, and the reading of the marks.
const STEP_LIMIT: Duration = Duration::from_secs(6 * 3_600);
/// How often a shard is tried whose primary moves, or which gets a new base meanwhile.
const ATTEMPTS: u32 = 3;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(2);

/// What a check has found.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Its outcome, as the cluster state keeps it.
    pub check: Check,
    /// The shards, each with the name of its index and its number.
    pub sample: Vec<(String, u32, Result<Compared>)>,
}

/// Lets the checks that a node coordinates run one after the other.
#[derive(Default)]
struct Turn(Arc<Mutex<()>>);

/// Checks the archive, and records the outcome. It compares every shard of `indices`, or a sample
/// if there are none. Once it has begun, it goes on without its caller.
///
/// # Errors
/// This cluster writes no archive; an index does not exist; the outcome cannot be recorded. What
/// the check finds is no error.
#[tandem_common::boxed]
pub async fn run(services: &CcrServices, indices: Vec<String>) -> Result<Report> {
    let turn = Arc::clone(&services.memory::<Turn>().0).lock_owned().await;
    let owned = services.clone();
    detached(services, "archive-check", async move {
        let _turn = turn;
        execute(&owned, indices).await
    })
    .await
}

#[tandem_common::boxed]
async fn execute(services: &CcrServices, names: Vec<String>) -> Result<Report> {
    let began = clock::now();
    let state = services.cluster.state();
    let repository = newest::config_of(&state)?.repository.clone();
    let is_sample = names.is_empty();
    let wanted = select(&state, names)?;
    let former = state
        .archive
        .last_check
        .as_ref()
        .map(|check| check.failed.clone())
        .unwrap_or_default();
    drop(state);
    let mut report = Report::default();
    let opened = clock::timeout(STEP_LIMIT, open(services, &wanted))
        .await
        .unwrap_or_else(|| Err(timed_out()));
    match opened {
        Ok((mark, catalogue)) => {
            report.check.mark = mark;
            let mut shards = shards_of(&catalogue, &wanted);
            shards.sort_by_cached_key(|_| rng::next_u64());
            compare(services, choose(former, shards, is_sample), &mut report).await;
        }
        Err(error) => {
            (report.check.problem, report.check.failed) = (Some(error.to_string()), former)
        }
    }
    (report.check.at_millis, report.check.took_millis) = (
        clock::wall_millis(),
        (clock::now() - began).as_millis() as u64,
    );
    if newest::config_of(&services.cluster.state())?.repository != repository {
        return Err(Error::IllegalState {
            reason: "the archive has moved to another repository during the check".into(),
        });
    }
    match &report.check.problem {
        Some(problem) => log::error!(repository, problem, "the check of the archive has failed"),
        None => log::info!(
            repository,
            shards = report.check.shards,
            "the check of the archive has passed"
        ),
    }
    let note = Command::Archive(Box::new(ArchiveCommand::NoteCheck(report.check.clone())));
    services
        .cluster
        .submit(&Context::background(ACTION), note)
        .await?;
    Ok(report)
}

/// Returns the archived indices that `names` match, or all.
fn select(state: &ClusterState, names: Vec<String>) -> Result<BTreeSet<IndexUuid>> {
    let all = archived(state)
        .map(|index| index.uuid.clone())
        .collect::<BTreeSet<_>>();
    if names.is_empty() {
        return Ok(all);
    }
    let options = IndicesOptions {
        allow_no_indices: false,
        expand_hidden: true,
        ..IndicesOptions::default()
    };
    let named = resolve::indices(state, &IndexNames { names, options }, Purpose::Open).map_err(|error| match error {
        Error::IndexClosed { index, .. } => {
            Error::illegal_argument(format!("index [{index}] is closed, and only open indices can be compared: open it, or leave it out"))
        }
        other => other,
    })?;
    let named: BTreeSet<IndexUuid> = named
        .iter()
        .map(|index| index.uuid.clone())
        .filter(|uuid| all.contains(uuid))
        .collect();
    if named.is_empty() {
        Err(Error::illegal_argument("none of these indices is archived"))
    } else {
        Ok(named)
    }
}

/// Waits for a mark that has the definitions and the `wanted` indices with their metadata, and
/// checks that no object of it is missing. Returns its number.
#[tandem_common::boxed]
async fn open(services: &CcrServices, wanted: &BTreeSet<IndexUuid>) -> Result<(u64, Catalogue)> {
    let mut marks = newest::Marks::new(services)?;
    let began = services.cluster.state();
    let mut earlier = definitions(services).await?;
    loop {
        let (store, id, catalogue) = marks.next().await?;
        let state = services.cluster.state();
        let is_whole = |uuid: &IndexUuid| {
            catalogue
                .positions
                .get(uuid)
                .is_some_and(|position| position.lacks.is_none())
        };
        if let Some(index) = wanted
            .iter()
            .filter(|uuid| !is_whole(uuid))
            .find_map(|uuid| state.index_by_uuid(uuid))
        {
            marks.object(format!("the newest restore point lacks [{}]", index.name));
            continue;
        }
        let other_metadata = |uuid: &IndexUuid| {
            let stored = catalogue.indices.get(uuid)?;
            let now = state.index_by_uuid(uuid)?;
            let part = metadata::difference(stored, began.index_by_uuid(uuid)?, now)?;
            Some(format!(
                "the newest restore point has other {part} of [{}] than the cluster",
                now.name
            ))
        };
        if let Some(objection) = wanted.iter().find_map(other_metadata) {
            marks.object(objection);
            continue;
        }
        // The mark may be of a time before or after a change.
        let stored = stored_definitions(&state, &store, &catalogue)?;
        let now = definitions(services).await?;
        if stored != earlier && stored != now {
            marks.object(
                "the newest restore point has different cluster metadata than the cluster"
                    .to_owned(),
            );
            earlier = now;
            continue;
        }
        if let Some(reason) = files::problem(&catalogue) {
            return Err(Error::IllegalState { reason });
        }
        let whole: BTreeSet<IndexUuid> = catalogue
            .indices
            .keys()
            .filter(|uuid| is_whole(uuid))
            .cloned()
            .collect();
        let shards = whole_shards(&store, id, &catalogue, &whole)?;
        verify(&store, id, &catalogue, &shards, Depth::Full).await?;
        return Ok((id.number, catalogue));
    }
}

async fn definitions(services: &CcrServices) -> Result<(Definitions, Secrets)> {
    let state = services.cluster.state();
    blocking::run(move || Ok(comparable(split(&state)))).await
}

fn stored_definitions(
    state: &ClusterState,
    store: &TimelineStore,
    catalogue: &Catalogue,
) -> Result<(Definitions, Secrets)> {
    let key = Key::parse(&newest::config_of(state)?.key.0)?;
    let secrets = catalogue
        .secrets
        .as_ref()
        .map(|sealed| key.open(&store.timeline, sealed))
        .transpose()?;
    Ok(comparable((
        Definitions::clone(&catalogue.definitions),
        secrets.unwrap_or_default(),
    )))
}

/// Leaves out the analysis files, of which the archive has the cluster manager's, and the progress
/// of policies, which never rests.
fn comparable((mut plain, mut secrets): (Definitions, Secrets)) -> (Definitions, Secrets) {
    secrets.managed.clear();
    secrets
        .definitions
        .retain_kinds(&|kind| kind != Kind::Member.name());
    plain.retain_kinds(&|kind| kind != Kind::AnalysisFile.name());
    (plain, secrets)
}

/// Returns the shards of the open indices among `wanted`, each with the size of its base.
fn shards_of(catalogue: &Catalogue, wanted: &BTreeSet<IndexUuid>) -> Vec<(ShardKey, u64)> {
    let is_open = |uuid: &IndexUuid| {
        catalogue
            .indices
            .get(uuid)
            .is_some_and(|index| index.state == IndexState::Open)
    };
    let shards = catalogue
        .shards()
        .filter(|(uuid, ..)| wanted.contains(*uuid) && is_open(uuid));
    shards
        .map(|(uuid, shard, log, _)| {
            (
                (uuid.clone(), shard),
                log.base.files().map_or(0, |base| base.bytes),
            )
        })
        .collect()
}

/// Returns the shards to compare: those that have `failed` before, and then the first of `shards`,
/// or all of them. Pure.
fn choose(failed: Vec<ShardKey>, shards: Vec<(ShardKey, u64)>, is_sample: bool) -> Vec<ShardKey> {
    let mut drawn = Vec::new();
    let mut bytes = 0u64;
    for (key, size) in shards.into_iter().filter(|(key, _)| !failed.contains(key)) {
        if is_sample && (drawn.len() >= SAMPLE_SHARDS_MAX || bytes >= SAMPLE_BYTES_MAX) {
            break;
        }
        drawn.push(key);
        bytes = bytes.saturating_add(size);
    }
    [failed, drawn].concat()
}

/// Compares one shard after the other. One whose index has been deleted or closed meanwhile does
/// not count.
#[tandem_common::boxed]
async fn compare(services: &CcrServices, shards: Vec<ShardKey>, report: &mut Report) {
    for key in shards {
        let mut attempts = 0;
        let may_pass = |error: &Error| {
            attempts += 1;
            attempts < ATTEMPTS
                && !matches!(error, Error::Corrupt { .. } | Error::Timeout { .. })
                && open_index(services, &key).is_some()
        };
        let compared = retry(
            Backoff::constant(ATTEMPT_PAUSE),
            || ask_primary(services, &key),
            may_pass,
        )
        .await;
        let Some(index) = open_index(services, &key) else {
            continue;
        };
        let problem = match &compared {
            Ok(compared) => {
                report.check.shards += 1;
                report.check.documents += compared.live.documents;
                compared.difference()
            }
            Err(error) => Some(error.to_string()),
        };
        report.sample.push((index.name.clone(), key.1, compared));
        if let Some(problem) = problem {
            report
                .check
                .problem
                .get_or_insert(format!("[{}][{}]: {problem}", index.name, key.1));
            report.check.failed.push(key);
        }
        if report.check.failed.len() >= FAILED_MAX {
            return;
        }
    }
}

fn open_index(services: &CcrServices, key: &ShardKey) -> Option<Arc<IndexMetadata>> {
    services
        .cluster
        .state()
        .index_by_uuid(&key.0)
        .filter(|index| index.state == IndexState::Open)
        .cloned()
}

#[tandem_common::boxed]
async fn ask_primary(services: &CcrServices, key: &ShardKey) -> Result<Compared> {
    let node = services
        .cluster
        .state()
        .primary_node(&key.0, key.1)
        .cloned();
    let node = node.ok_or_else(|| Error::UnavailableShards {
        reason: "primary shard is not active".into(),
    })?;
    let context = Context::with_timeout(Subject::Node, ACTION, STEP_LIMIT);
    ask(
        services,
        &context,
        &node,
        CompareShard(key.clone()),
        STEP_LIMIT,
    )
    .await
}

fn timed_out() -> Error {
    Error::Timeout {
        reason: "the check has not ended in time".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_bounded_and_begins_with_the_shards_that_have_failed() {
        let key = |shard: u32| (IndexUuid("a".into()), shard);
        let chosen = |failed: &[u32], bytes: u64, is_sample: bool| {
            let all = (0..20).map(|shard| (key(shard), bytes)).collect();
            choose(failed.iter().copied().map(key).collect(), all, is_sample)
                .into_iter()
                .map(|key| key.1)
                .collect::<Vec<_>>()
        };
        assert_eq!(chosen(&[], 1, true).len(), SAMPLE_SHARDS_MAX);
        assert_eq!(chosen(&[], u64::MAX, true), [0]);
        assert_eq!(chosen(&[19, 0], SAMPLE_BYTES_MAX / 2, true), [19, 0, 1, 2]);
        assert_eq!(chosen(&[19], u64::MAX, false).len(), 20);
    }
}
