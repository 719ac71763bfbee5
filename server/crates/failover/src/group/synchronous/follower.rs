//! On the follower: records whether the leader's writes wait for an index, and asks the leader
//! before an operation that would block them. The cluster state caches the sync state that the
//! leader last reported.

use super::{ACTION, command};
use std::time::Duration;
use tandem_action::Services;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, log, wait_until};
use tandem_following::calls::shard_ref;
use tandem_following::{CcrServices, roles};
use tandem_indices::history::stream::part_from_wire;
use tandem_proto::history as wire;
use tandem_proto::history::change_synchronous_request::Change;
use tandem_state::command::synchronous::{NotePart, SynchronousCommand};
use tandem_state::synchronous::NotedPart;
use tandem_state::view::SyncState;
use tandem_state::{ClusterState, FollowRule, ReplicationEntry};
use tokio::sync::watch;

/// How long a change on the leader may take.
const CHANGE_LIMIT: Duration = Duration::from_secs(20);
/// How long `_stop` waits for the leader before it falls back to the cached sync state.
const ASK_LIMIT: Duration = Duration::from_secs(5);
/// How often the cached sync state is compared with the last report while the leader sends no new
/// one.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The pause before a sync state that could not be committed is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns the replication entry of an index and its cached sync state, if it has one.
fn noted<'a>(state: &'a ClusterState, index: &str) -> Option<(&'a ReplicationEntry, NotedPart)> {
    let entry = state.replications.get(index)?;
    Some((&**entry, state.last_sync_report(index)?))
}

/// Commits each state that the leader reports through `told`, for as long as the future is polled.
#[tandem_common::boxed]
pub(crate) async fn cache_sync_state(
    cluster: &ClusterService,
    index: &str,
    epoch: u64,
    told: watch::Receiver<Option<Option<NotedPart>>>,
) {
    let mut told = told;
    loop {
        let latest = *told.borrow_and_update();
        let known = noted(&cluster.state(), index).map(|(_, noted)| noted);
        if let Some(noted) = latest.filter(|latest| *latest != known) {
            let note = command(SynchronousCommand::Note(NotePart {
                index: index.to_owned(),
                epoch,
                noted,
            }));
            if let Err(error) = cluster.submit(&Context::background(ACTION), note).await {
                log::debug!(index, %error, "the sync state of a synchronous follower was not cached");
                clock::sleep(RETRY_PAUSE).await;
                continue;
            }
        }

        // A former primary may commit an older report late, as when its disk was stalled.
        let is_overwritten = || {
            let state = cluster.state();
            latest
                .flatten()
                .is_some_and(|latest| state.last_sync_report(index) != Some(latest))
                && state.sync_state(index) != Some(SyncState::Abandoned)
        };
        tokio::select! {
            biased;
            changed = told.changed() => if changed.is_err() { return },
            _ = async {
                clock::sleep(RECHECK_INTERVAL).await;
                wait_until(RECHECK_INTERVAL, Duration::MAX, is_overwritten).await
            }, if latest.flatten().is_some() => {}
        }
    }
}

/// Drops the cached sync state of an index whose leader index is gone, since nothing waits for it
/// any more.
#[tandem_common::boxed]
pub(crate) async fn clear_sync_state(cluster: &ClusterService, index: &str, epoch: u64) {
    if noted(&cluster.state(), index).is_none() {
        return;
    }
    let note = command(SynchronousCommand::Note(NotePart {
        index: index.to_owned(),
        epoch,
        noted: None,
    }));
    if let Err(error) = cluster.submit(&Context::background(ACTION), note).await {
        log::debug!(index, %error, "the cached sync state of a synchronous follower was not dropped");
    }
}

#[tandem_common::boxed]
async fn ask(
    services: &Services,
    alias: &str,
    request: wire::ChangeSynchronousRequest,
    limit: Duration,
) -> Result<Option<NotedPart>> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    // The timeout also covers connecting, which hangs if the host is down.
    let response = clock::timeout(limit, remote.change_synchronous(request, limit)).await;
    Ok(response
        .ok_or_else(|| Error::Timeout {
            reason: format!("[{alias}] does not answer"),
        })??
        .part
        .map(part_from_wire))
}

fn about(entry: &ReplicationEntry, change: Option<Change>) -> wire::ChangeSynchronousRequest {
    wire::ChangeSynchronousRequest {
        index: Some(shard_ref(entry, 0)),
        follower_index_uuid: entry.follower_uuid.to_string(),
        change,
    }
}

/// Refuses to stop a replication that writes on the leader wait for: they would fail from then on.
///
/// # Errors
/// The leader waits for the index, or did at the last contact and cannot be asked.
#[tandem_common::boxed]
pub(crate) async fn check_stop(
    services: &CcrServices,
    _context: &Context,
    index: &str,
) -> Result<()> {
    let state = services.cluster.state();
    let Some((entry, noted)) = noted(&state, index) else {
        return Ok(());
    };
    let is_awaited = match ask(services, &entry.leader_alias, about(entry, None), ASK_LIMIT).await {
        Ok(part) => part.is_some_and(NotedPart::is_awaited),
        Err(_) => noted.is_awaited(),
    };
    if !is_awaited {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "writes to [{}:{}] wait for index [{index}]; end synchronous replication first, or use _promote, after which they fail",
        entry.leader_alias, entry.leader_index
    )))
}

/// Refuses to promote a copy that the leader may have stopped waiting for at this cluster's
/// request.
///
/// # Errors
/// The copy is about to be replaced by a new bootstrap.
pub(crate) fn check_promote(state: &ClusterState, index: &str) -> Result<()> {
    if state.sync_state(index) == Some(SyncState::Abandoned) {
        return Err(Error::illegal_argument(format!(
            "index [{index}] was to be copied anew, so its leader may acknowledge writes without it; resume it, or open it with _stop"
        )));
    }
    Ok(())
}

/// Asks the leader to stop waiting for a copy that will be replaced. The cached sync state is
/// changed first, so the copy cannot be promoted meanwhile.
///
/// # Errors
/// The leader does not agree.
#[tandem_common::boxed]
pub(crate) async fn give_up_copy(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<()> {
    let state = services.cluster.state();
    let Some((entry, noted)) = noted(&state, index) else {
        return Ok(());
    };
    let note = NotePart {
        index: index.to_owned(),
        epoch: entry.epoch,
        noted: Some(noted.abandoned()),
    };
    services
        .cluster
        .submit(context, command(SynchronousCommand::Note(note)))
        .await?;
    ask(
        services,
        &entry.leader_alias,
        about(entry, Some(Change::GiveUp(true))),
        CHANGE_LIMIT,
    )
    .await?;
    Ok(())
}

/// Asks the leader to stop waiting for a follower index that this cluster does not have, or is
/// about to retire.
///
/// # Errors
/// The leader does not agree.
pub(crate) async fn give_up(
    services: &Services,
    alias: &str,
    leader: wire::ShardRef,
    follower_index_uuid: String,
) -> Result<()> {
    let request = wire::ChangeSynchronousRequest {
        index: Some(leader),
        follower_index_uuid,
        change: Some(Change::GiveUp(true)),
    };
    ask(services, alias, request, CHANGE_LIMIT).await?;
    Ok(())
}

fn about_rule(rule: &FollowRule, change: Change) -> wire::ChangeSynchronousRequest {
    let index = wire::ShardRef {
        role: roles::leader_role(rule.roles.as_ref()),
        ..wire::ShardRef::default()
    };
    wire::ChangeSynchronousRequest {
        index: Some(index),
        follower_index_uuid: String::new(),
        change: Some(change),
    }
}

/// Asks the leader to make the indices of a rule synchronous.
///
/// # Errors
/// The leader does not allow this cluster to be a synchronous follower.
#[tandem_common::boxed]
pub(crate) async fn put_rule(
    services: &Services,
    _context: &Context,
    rule: &FollowRule,
) -> Result<()> {
    let asked = wire::FollowerRule {
        name: rule.key(),
        pattern: rule.pattern.clone(),
        excludes: rule.excludes.clone(),
        follower_pattern: rule.follower_pattern.clone(),
    };
    ask(
        services,
        &rule.leader_alias,
        about_rule(rule, Change::PutRule(asked)),
        CHANGE_LIMIT,
    )
    .await?;
    Ok(())
}

/// Tells the leader that a synchronous rule is deleted. If the leader is unreachable, the deletion
/// proceeds with a warning.
#[tandem_common::boxed]
pub(crate) async fn delete_rule(services: &Services, context: &Context, rule: &FollowRule) {
    if let Err(error) = ask(
        services,
        &rule.leader_alias,
        about_rule(rule, Change::DeleteRule(rule.key())),
        ASK_LIMIT,
    )
    .await
    {
        log::warn!(rule = rule.key(), %error, "the leader was not told that a synchronous rule is deleted");
        context.warnings.extend([format!(
            "the leader [{}] was not told, and its writes still wait for this cluster",
            rule.leader_alias
        )]);
    }
}
