//! The push: keeps an index of an unchanged OpenSearch or Elasticsearch current, from the changes
//! of one here.
//!
//! Each primary has a task with one `_bulk` in flight (`task`). Its position is its retention
//! lease, which moves when every item is settled (`bulk`). What is sent twice does no harm, because
//! the target refuses a version that is not above its own.

mod bulk;
pub(super) mod leniency;
pub(super) mod mapping;
pub(super) mod other_writers;
mod overview;
mod pause;
mod replaced_target;
pub(super) mod target;
mod task;

pub use overview::{Overview, overview};
pub use target::stops_other_writers;
pub(crate) use task::start;

use super::Connection;
use parking_lot::Mutex;
use pause::PushPause;
use serde::{Deserialize, Serialize};
use serde_json::Map;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::{clock, rng};
use tandem_common::{Context, Error, ErrorClass, IndexUuid, Result, feature_level, log};
use tandem_following::CcrServices;
use tandem_following::changes::{
    self, BeginFeed, EndFeed, PUSH_LEASE as LEASE, Start, ask_primaries, shard,
};
use tandem_indices::ShardKey;
use tandem_security::access;
use tandem_state::command::{ChangePush, Command};
use tandem_state::push::{FeedPosition, Push, PushVersions};
use tandem_state::{ClusterState, IndexMetadata, index_names};
use target::Target;

/// The cluster permission to write to another cluster, which happens with the node's credentials.
const WRITE_THERE: &str = "cluster:admin/plugins/replication/push";

/// Why the tasks of this node are retrying.
#[derive(Default)]
pub(crate) struct PushMemory(Mutex<BTreeMap<ShardKey, String>>);

/// A request to push an index.
#[derive(Clone, Debug)]
pub struct PushRequest {
    /// The connection.
    pub alias: String,
    /// The index there.
    pub target: String,
    /// Whether the live documents are sent first.
    pub start: Start,
    /// Whether the documents keep their versions.
    pub keeps_versions: bool,
    /// Whether the target's other writers are stopped, because the writes have moved here.
    pub fences: bool,
}

/// What a new push must know of its target. A cut-over finds it out for all its indices at once.
pub(crate) struct Found {
    pub(crate) target: Target,
    /// Whether each document is known to be in the shard of the same number there and here.
    pub(crate) routes_alike: bool,
    /// Whether the target's cluster has the pipeline that refuses other writers.
    pub(crate) has_fence: bool,
    pub(crate) max_seq_nos: BTreeMap<u32, i64>,
}

/// How far the push of a shard has come.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardPush {
    /// What the target has acknowledged.
    pub position: FeedPosition,
    /// At most this many operations are left.
    pub pending: u64,
    /// Why the last attempt failed, if it did.
    pub failure: Option<String>,
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// How far the push of a primary has come.
    GetShardPush(uuid: IndexUuid, number: u32, push: Push) -> ShardPush, "Push/Status" => "Push/Status" {
        let primary = services.primary_here(&uuid, number).await?;
        let position = task::position(&primary, &push, number);
        // An acknowledged write may be above the global checkpoint, under `async` durability for
        // long. Whoever asks may be waiting for it.
        if primary.history().global_checkpoint < primary.max_seq_no() {
            primary.request_sync();
        }
        let pending = shard::pending(position, primary.max_seq_no());
        Ok(ShardPush { position, pending, failure: services.memory::<PushMemory>().0.lock().get(&(uuid, number)).cloned() })
    }
    /// A version that no document of a primary exceeds.
    GetHighestVersion(uuid: IndexUuid, number: u32) -> i64, "Push/HighestVersion" => "Push/HighestVersion" {
        let primary = services.primary_here(&uuid, number).await?;
        primary.refresh().await?;
        primary.highest_version()
    }
    /// The number of documents of a primary.
    CountDocuments(uuid: IndexUuid, number: u32) -> u64, "Push/Count" => "Push/Count" {
        let primary = services.primary_here(&uuid, number).await?;
        primary.refresh().await?;
        primary.count_documents().await
    }
}

fn push_of(state: &ClusterState, index: &str) -> Result<(Arc<IndexMetadata>, Arc<Push>)> {
    let index = state.index(index)?;
    let push = state
        .pushes
        .get(&index.uuid)
        .ok_or_else(|| Error::ResourceNotFound {
            reason: format!("[{}] has no push", index.name),
        })?;
    Ok((Arc::clone(index), Arc::clone(push)))
}

async fn change(
    services: &CcrServices,
    context: &Context,
    uuid: &IndexUuid,
    seen: Option<u64>,
    push: Option<Push>,
) -> Result<()> {
    let push = push.map(|push| Push {
        epoch: rng::next_u64(),
        ..push
    });
    services
        .cluster
        .submit(
            context,
            Command::Push(Box::new(ChangePush {
                uuid: uuid.clone(),
                seen,
                push,
            })),
        )
        .await?;
    Ok(())
}

/// Starts to push an index. A target that does not exist is created.
///
/// # Errors
/// The index has a push, or follows the target; the target's cluster refuses or does not answer.
#[tandem_common::boxed]
pub async fn put(
    services: &CcrServices,
    context: &Context,
    index: &str,
    request: &PushRequest,
) -> Result<()> {
    let state = services.cluster.state();
    if state.replications.get(index).is_some_and(|entry| {
        entry.leader_alias == request.alias && entry.leader_index == request.target
    }) {
        return Err(Error::illegal_argument(format!(
            "[{index}] follows [{}]; promote it with [push_back]",
            request.target
        )));
    }
    prepare(services, context, index, request, None, None).await?;
    let begun = begin(services, context, index).await;
    if begun.is_err() {
        remove(services, context, index).await?;
    }
    begun
}

/// Puts a push of a follower to its leader index, which waits for [`begin`]. It retains every write
/// from the promotion on.
///
/// # Errors
/// The index is no follower over a connection in `rest` mode; otherwise as [`put`].
#[tandem_common::boxed]
pub(crate) async fn prepare_back(
    services: &CcrServices,
    context: &Context,
    before: &ClusterState,
    index: &str,
    keeps_versions: bool,
    found: Option<Found>,
) -> Result<()> {
    let entry = tandem_following::api::entry_of(before, index)?;
    services.source(&entry.leader_alias).sink()?;
    // An earlier attempt may have come this far.
    if push_of(&services.cluster.state(), index)
        .is_ok_and(|(_, push)| push.is_back && push.paused.is_some())
    {
        remove(services, context, index).await?;
    }
    let request = PushRequest {
        alias: entry.leader_alias.clone(),
        target: entry.leader_index.clone(),
        start: Start::Now,
        keeps_versions,
        fences: true,
    };
    prepare(
        services,
        context,
        index,
        &request,
        Some(&entry.leader_uuid),
        found,
    )
    .await
}

/// Takes the leases and stores the push, paused. `leader` is the UUID of the target if the index
/// follows it.
async fn prepare(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &PushRequest,
    leader: Option<&IndexUuid>,
    found: Option<Found>,
) -> Result<()> {
    access::require_cluster(&services.access, context, &[WRITE_THERE])?;
    let state = services.cluster.state();
    state.index(name)?;
    // The index that the writes have moved from filters their sources as this one does.
    let readable = if request.fences {
        changes::readable_unfiltered
    } else {
        changes::readable
    };
    let index = readable(services, context, name, changes::READ)?;
    index_names::validate(&request.target)?;
    if state.pushes.contains_key(&index.uuid) {
        return Err(Error::AlreadyExists {
            reason: format!("[{name}] has a push already"),
        });
    }
    let Found {
        target,
        routes_alike,
        has_fence,
        max_seq_nos,
    } = match found {
        Some(found) => found,
        None => find(services, &index, request, leader).await?,
    };
    if leader.is_some_and(|leader| leader.as_str() != target.uuid) {
        return Err(Error::illegal_argument(format!(
            "[{}] is no longer the index that [{name}] has followed",
            request.target
        )));
    }
    let versions = if request.keeps_versions {
        PushVersions::Keep
    } else {
        PushVersions::Above(base(services, context, &index).await?)
    };
    let is_alike = target.stream.is_none() && routes_alike;
    let (mut settings, mut former_settings) = target.settings_while_pushed(has_fence);
    if request.fences {
        let (needed, present) = target.settings_that_stall();
        settings.extend(needed);
        former_settings.extend(present);
    }
    // The lease of an earlier push stays if its primary was not active when that ended.
    ask_primaries(services, context, &index, |uuid, number| {
        EndFeed(uuid, number, LEASE.to_owned())
    })
    .await?;
    let starts = ask_primaries(services, context, &index, |uuid, number| {
        BeginFeed(uuid, number, request.start, Some(LEASE.to_owned()))
    })
    .await?;
    let is_watched = !request.fences && state.feature_level >= feature_level::WATCHED_PUSH_TARGETS;
    let target_history =
        is_watched.then(|| replaced_target::history_in(&target.settings).to_owned());
    let push = Push {
        epoch: 0,
        paused: Some(PushPause::NotBegun.reason().to_owned()),
        alias: request.alias.clone(),
        target: request.target.clone(),
        target_uuid: target.uuid,
        target_type: target.type_name,
        target_stream: target.stream,
        versions,
        offsets: if is_alike {
            offsets(&max_seq_nos, &starts)?
        } else {
            Vec::new()
        },
        starts,
        is_back: leader.is_some(),
        settings,
        former_settings,
        has_lost_history: false,
        snapshot_documents: Vec::new(),
        target_history,
    };
    change(services, context, &index.uuid, None, Some(push)).await
}

/// Asks the target's cluster. A missing target is created, unless the index follows it.
#[tandem_common::boxed]
async fn find(
    services: &CcrServices,
    index: &IndexMetadata,
    request: &PushRequest,
    leader: Option<&IndexUuid>,
) -> Result<Found> {
    let connection = Connection::guarded(services, &request.alias)?;
    connection.verify().await?;
    let target = match Target::describe(&connection, &request.target).await {
        Err(Error::IndexNotFound { .. }) if leader.is_none() => {
            Target::create(&connection, &request.target, index, Map::new()).await?
        }
        described => described?,
    };
    let routes_alike =
        leader.is_some() || target::routes_alike(&connection, &request.target, index).await;
    let has_fence = request.fences && target::put_fence(&connection).await;
    let max_seq_nos = target::max_seq_nos(&connection, &request.target, &target.uuid).await?;
    Ok(Found {
        target,
        routes_alike,
        has_fence,
        max_seq_nos,
    })
}

/// Returns a version above all that the target has. The time in microseconds is also above those of
/// its deleted documents, and of every earlier push, which this cluster cannot see.
async fn base(services: &CcrServices, context: &Context, index: &IndexMetadata) -> Result<i64> {
    let highest = ask_primaries(services, context, index, GetHighestVersion)
        .await?
        .into_iter()
        .max()
        .unwrap_or(0);
    if highest > i64::MAX / 2 {
        return Err(Error::illegal_argument(format!(
            "no room is left above the version [{highest}]; set [versions] to [keep]"
        )));
    }
    Ok((highest + 1).max(clock::wall_millis() * 1_000))
}

/// Each operation after its position uses at most one number of the target, however often it is
/// sent. Pure.
fn offsets(max_seq_nos: &BTreeMap<u32, i64>, positions: &[FeedPosition]) -> Result<Vec<i64>> {
    let offset = |(number, at): (u32, &FeedPosition)| {
        Some(max_seq_nos.get(&number)? + 1 - at.snapshot.unwrap_or(at.next))
    };
    let all: Option<Vec<i64>> = (0..).zip(positions).map(offset).collect();
    all.ok_or_else(|| Error::UnavailableShards {
        reason: "a primary shard of the target is not active".into(),
    })
}

/// Gives the target the settings that the push needs, and lets the tasks run.
#[tandem_common::boxed]
pub(crate) async fn begin(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let (index, push) = push_of(&services.cluster.state(), index)?;
    run(services, context, &index, Push::clone(&push)).await
}

/// As [`begin`], if the target has got the settings already.
#[tandem_common::boxed]
pub(crate) async fn release(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let (index, push) = push_of(&services.cluster.state(), index)?;
    if push.has_lost_history {
        return Ok(());
    }
    change(
        services,
        context,
        &index.uuid,
        Some(push.epoch),
        Some(Push {
            paused: None,
            ..Push::clone(&push)
        }),
    )
    .await
}

async fn run(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    mut push: Push,
) -> Result<()> {
    if push.has_lost_history {
        let name = &index.name;
        let reason = push.paused.unwrap_or_default();
        return Err(Error::illegal_argument(format!(
            "the push of [{name}] cannot go on: {reason}; delete it, and push to a new index"
        )));
    }
    let connection = Connection::guarded(services, &push.alias)?;
    let mut stored = target::put_settings(&connection, &push.target, &push.settings).await;
    // A cluster may limit its shards, or prescribe the number of replicas. That must not close the
    // way back.
    if let Err(error) = &stored
        && error.class() == ErrorClass::Invalid
        && stops_other_writers(&push)
    {
        log::warn!(index = push.target, alias = push.alias, %error, "the deletes and updates of old writers are not stopped");
        context.warnings.extend([format!(
            "[{}] still takes the deletes and updates of other clients: {error}",
            push.target
        )]);
        target::give_up_stalling(&mut push);
        stored = target::put_settings(&connection, &push.target, &push.settings).await;
    }
    stored?;
    change(
        services,
        context,
        &index.uuid,
        Some(push.epoch),
        Some(Push {
            paused: None,
            ..push
        }),
    )
    .await
}

/// Whether a push is put and waits for [`begin`].
pub(super) fn has_not_begun(push: &Push) -> bool {
    PushPause::stored_in(push) == Some(PushPause::NotBegun)
}

/// Whether a push was paused by [`pause`].
pub(super) fn is_paused_by_user(push: &Push) -> bool {
    PushPause::stored_in(push) == Some(PushPause::Requested)
}

/// Pauses a push. Its operations stay retained.
///
/// # Errors
/// The index has no push, or it is paused.
#[tandem_common::boxed]
pub async fn pause(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let (index, push) = push_of(&services.cluster.state(), index)?;
    if push.paused.is_some() {
        return Err(Error::AlreadyExists {
            reason: format!("the push of [{}] is already paused", index.name),
        });
    }
    change(
        services,
        context,
        &index.uuid,
        Some(push.epoch),
        Some(Push {
            paused: Some(PushPause::Requested.reason().into()),
            ..Push::clone(&push)
        }),
    )
    .await
}

/// Pauses a push for good, because its target no longer has what was sent.
#[tandem_common::boxed]
pub(crate) async fn end_history(
    services: &CcrServices,
    context: &Context,
    index: &str,
    reason: &str,
) -> Result<()> {
    let (index, push) = push_of(&services.cluster.state(), index)?;
    let ended = Push {
        paused: Some(reason.to_owned()),
        has_lost_history: true,
        ..Push::clone(&push)
    };
    change(
        services,
        context,
        &index.uuid,
        Some(push.epoch),
        Some(ended),
    )
    .await
}

/// Resumes a push. What others have written to the target until now is accepted only if it was
/// paused for that, and so has said it.
///
/// # Errors
/// The index has no push, or it runs or has lost its history; the target is gone or does not
/// answer.
#[tandem_common::boxed]
pub async fn resume(services: &CcrServices, context: &Context, name: &str) -> Result<()> {
    access::require_cluster(&services.access, context, &[WRITE_THERE])?;
    let state = services.cluster.state();
    let (index, push) = push_of(&state, name)?;
    if push.paused.is_none() {
        return Err(Error::AlreadyExists {
            reason: format!("the push of [{name}] is already running"),
        });
    }
    if push.is_back && state.replications.contains_key(name) {
        return Err(Error::illegal_argument(format!(
            "[{name}] still follows its target; promote it"
        )));
    }
    let connection = Connection::guarded(services, &push.alias)?;
    connection.verify().await?;
    let max_seq_nos = target::max_seq_nos(&connection, &push.target, &push.target_uuid).await?;
    let mut push = Push::clone(&push);
    if !push.offsets.is_empty() && other_writers::found(&push).is_some() {
        let positions: Vec<FeedPosition> = progress(services, context, &index, &push)
            .await?
            .iter()
            .map(|shard| shard.position)
            .collect();
        push.offsets = offsets(&max_seq_nos, &positions)?;
    }
    run(services, context, &index, push).await
}

/// Ends a push, and gives the target its settings back. If its cluster does not answer, the
/// response has a warning.
///
/// # Errors
/// The index has no push.
#[tandem_common::boxed]
pub async fn stop(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let (_, push) = push_of(&services.cluster.state(), index)?;
    remove(services, context, index).await?;
    let restored = async {
        let connection = Connection::guarded(services, &push.alias)?;
        connection.verify().await?;
        target::max_seq_nos(&connection, &push.target, &push.target_uuid).await?;
        target::refuse_stalled(&connection, &push).await?;
        target::put_settings(&connection, &push.target, &push.former_settings).await
    };
    context.warnings.extend(
        restored
            .await
            .err()
            .map(|error| format!("[{}] has not got its settings back: {error}", push.target)),
    );
    Ok(())
}

/// Ends the push of an index, if it has one, without a word to its target.
#[tandem_common::boxed]
pub(crate) async fn remove(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let Ok((index, push)) = push_of(&services.cluster.state(), index) else {
        return Ok(());
    };
    change(services, context, &index.uuid, Some(push.epoch), None).await?;
    if let Err(error) = ask_primaries(services, context, &index, |uuid, number| {
        EndFeed(uuid, number, LEASE.to_owned())
    })
    .await
    {
        log::warn!(index = index.name, %error, "the retention lease of a push stays until it expires");
    }
    Ok(())
}

/// Returns the push of an index, and how far each shard has come.
///
/// # Errors
/// The index has no push; a primary is not active.
#[tandem_common::boxed]
pub async fn status(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<(Arc<Push>, Vec<ShardPush>)> {
    let (index, push) = push_of(&services.cluster.state(), index)?;
    let shards = progress(services, context, &index, &push).await?;
    Ok((push, shards))
}

async fn progress(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    push: &Push,
) -> Result<Vec<ShardPush>> {
    ask_primaries(services, context, index, |uuid, number| {
        GetShardPush(uuid, number, push.clone())
    })
    .await
}
