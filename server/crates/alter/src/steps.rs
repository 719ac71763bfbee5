//! The steps of an online reindex. An attempt works for about a second, and then its progress is
//! committed.

use crate::copier::{Copier, ROUND_CHANGES, lease};
use crate::plan::WEAKENS_RULES;
use crate::primaries::{DrainPrimary, GetFollowers, GetTotals, ShardTotals, followers, index_use};
use crate::{ACTION, live_index, shape, submit};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::workflow::{
    ATTEMPT_LIMIT, AbortCause, Attempt, OnError, Position, Progress, Workflow,
};
use tandem_api::alter::{CATCHING_UP, is_catching_up};
use tandem_archive::write::flush;
use tandem_common::env::clock;
use tandem_common::units::format_time;
use tandem_common::{Context, Error, ErrorClass, ErrorKind, IndexUuid, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_following::changes::{EndFeed, ask_primaries};
use tandem_state::alter::{Alter, AlterStep};
use tandem_state::command::alter::{AlterChange, AlterCommand};
use tandem_state::push::FeedPosition;
use tandem_state::{ClusterState, DiskLevel, IndexMetadata, IndexOrigin, resolve};

const ATTEMPT_TIME: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long asynchronous followers get to confirm what the new index has. They renew their leases
/// once a second.
const FOLLOWERS_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a retreat tries to remove its retention leases, which otherwise expire.
const RETREAT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long attempts may fail without progress. Meanwhile the old index retains its translog.
const STALL_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// The longest pause between two holds.
const SWITCH_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Since when, and at which positions, the attempts of this cluster manager have failed, by the
/// UUID of the new index.
#[derive(Default)]
struct Stalls(Mutex<BTreeMap<IndexUuid, (clock::Instant, Vec<FeedPosition>)>>);

#[derive(Clone)]
pub(crate) struct AlterWorkflow(pub(crate) CcrServices);

impl Workflow for AlterWorkflow {
    type Record = Alter;
    type Step = AlterStep;
    type Output = AlterStep;

    const NAME: &'static str = "alter";
    const PAUSES: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(5));
    const INTERRUPTS: bool = true;

    fn node(&self) -> &Services {
        &self.0
    }

    fn running(state: &ClusterState) -> Vec<(&String, &Arc<Alter>)> {
        state
            .alters
            .iter()
            .filter(|(_, alter)| alter.is_running())
            .collect()
    }

    fn position(alter: &Alter) -> Position<AlterStep> {
        Position {
            step: alter.step,
            detail: alter.detail.clone(),
            since_millis: None,
            timeout: None,
        }
    }

    fn attempt<'a>(
        &'a self,
        _index: &'a str,
        alter: &'a mut Alter,
        waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt<AlterStep>>> {
        Box::pin(async move {
            // The driver itself hardly pauses, because most attempts only end to commit their
            // progress.
            if !alter.detail.is_empty() && !is_catching_up(&alter.detail) {
                clock::sleep(waited.clamp(POLL_INTERVAL, ATTEMPT_TIME)).await;
            }
            let before = alter.progress.positions.clone();
            let outcome = attempt(
                &self.0,
                &Context::with_timeout(Subject::Node, ACTION, ATTEMPT_LIMIT),
                alter,
            )
            .await;
            let mut stalls = self.0.memory::<Stalls>().0.lock();
            // Another cluster manager may have made progress since this one last failed.
            let stall = stalls
                .remove(&alter.target)
                .filter(|(_, positions)| *positions == before);
            let since = stall.map_or_else(clock::now, |(since, _)| since);
            if let Err(error) = &outcome
                && alter.progress.positions == before
            {
                if since.elapsed() >= STALL_TIMEOUT && alter.step != AlterStep::Retreat {
                    return Ok(Attempt::Abort(AbortCause::Stalled(
                        STALL_TIMEOUT,
                        error.clone(),
                    )));
                }
                stalls.insert(alter.target.clone(), (since, before));
            }
            outcome
        })
    }

    fn on_error(alter: &Alter, error: &Error) -> OnError {
        if alter.step != AlterStep::Retreat && is_permanent(error) {
            OnError::Abort
        } else {
            OnError::Retry
        }
    }

    fn commit<'a>(
        &'a self,
        index: &'a str,
        alter: Alter,
        progress: Progress<AlterStep>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let change = match progress {
                Progress::Advance(step) => AlterChange::Record(alter.progress, step, String::new()),
                Progress::Wait(detail) => AlterChange::Record(alter.progress, alter.step, detail),
                Progress::Retreat(cause) => {
                    log::warn!(index, error = %cause, "an alter is given up");
                    AlterChange::Fail(alter.progress, cause.to_string())
                }
            };
            let command = AlterCommand::Change {
                target: alter.target,
                revision: Some(alter.revision),
                change,
            };
            submit(&self.0, &Context::background(ACTION), command).await?;
            Ok(())
        })
    }
}

#[tandem_common::boxed]
async fn attempt(
    services: &CcrServices,
    context: &Context,
    alter: &mut Alter,
) -> Result<Attempt<AlterStep>> {
    if alter.step == AlterStep::Retreat {
        if let Ok(old) = live_index(services, &alter.source) {
            let lease = lease(alter);
            ask_primaries(
                services,
                &context.within(RETREAT_TIMEOUT),
                &old,
                |uuid, shard| EndFeed(uuid, shard, lease.clone()),
            )
            .await
            .ok();
        }
        let end = AlterCommand::Change {
            target: alter.target.clone(),
            revision: Some(alter.revision),
            change: AlterChange::End,
        };
        return submit(services, context, end)
            .await
            .map(|_| Attempt::Settled);
    }
    let old = live_index(services, &alter.source)?;
    let new = live_index(services, &alter.target)?;
    let mut copier = Copier {
        services,
        context,
        alter,
        old,
        new,
        refreshes: false,
    };
    let state = copier.submit(AlterChange::Claim).await?;
    copier.alter.revision += 1;
    if copier.alter.step == AlterStep::Prepare {
        return prepare(&mut copier).await;
    }
    if has_disk_at(&state, &copier.old, DiskLevel::Flood)
        || has_disk_at(&state, &copier.new, DiskLevel::Flood)
    {
        return Ok(Attempt::Abort(AbortCause::DiskFull));
    }
    copier.renew_leases().await?;
    if has_disk_at(&state, &copier.new, DiskLevel::High) {
        return Err(Error::IllegalState {
            reason: "a disk with a shard of the new index is above the high watermark".to_owned(),
        });
    }
    copier.retry_refused().await?;
    let step = copier.alter.step;
    match step {
        AlterStep::Copy => copy(&mut copier).await,
        _ if !catch_up(&mut copier).await? => waiting(CATCHING_UP),
        _ if !copier.alter.progress.refused.is_empty() => {
            waiting("the new index refuses documents; update or delete them")
        }
        AlterStep::Verify => verify(&mut copier).await,
        _ => switch(&mut copier).await,
    }
}

/// Whether the documents cannot be copied as planned. A block, or an index that a node does not
/// know yet, is retried. Pure.
fn is_permanent(error: &Error) -> bool {
    error.is(ErrorKind::ChangesGone)
        || error.is(ErrorKind::TooManyRefused)
        || error.class() == ErrorClass::Invalid
}

fn waiting(detail: &str) -> Result<Attempt<AlterStep>> {
    Ok(Attempt::Waiting(detail.to_owned()))
}

fn has_disk_at(state: &ClusterState, index: &IndexMetadata, level: DiskLevel) -> bool {
    let mut disks = state
        .shards(&index.uuid)
        .iter()
        .flatten()
        .filter_map(|copy| state.disks.get(copy.node.as_ref()?));
    disks.any(|disk| disk.level >= level)
}

/// Returns the fewest started copies that a shard of an index has.
fn started_copies(state: &ClusterState, index: &IndexMetadata) -> usize {
    state
        .shards(&index.uuid)
        .iter()
        .map(|copies| copies.iter().filter(|copy| copy.is_started()).count())
        .min()
        .unwrap_or(0)
}

#[tandem_common::boxed]
async fn prepare(copier: &mut Copier<'_>) -> Result<Attempt<AlterStep>> {
    let has_started = |state: &ClusterState| started_copies(state, &copier.new) > 0;
    if !copier
        .services
        .cluster
        .wait_until(&copier.context.within(ATTEMPT_TIME), has_started)
        .await
    {
        return waiting("a primary shard of the new index has not started");
    }
    if let Some(cluster) = lagging_follower(copier).await? {
        return waiting(&format!(
            "cluster [{cluster}] does not follow the new index yet. If it is a standby or has a replication group, bring it back or \
             replace it. Stop any other follower, or start again with [leave_followers]"
        ));
    }
    copier.begin().await?;
    Ok(Attempt::Done(AlterStep::Copy))
}

#[tandem_common::boxed]
async fn copy(copier: &mut Copier<'_>) -> Result<Attempt<AlterStep>> {
    let began = clock::now();
    let rate = copier.alter.options.documents_per_second;
    let before = copier.alter.progress.copied;
    while copier
        .alter
        .progress
        .positions
        .iter()
        .any(|position| position.snapshot.is_some())
    {
        if began.elapsed() >= ATTEMPT_TIME {
            return waiting("");
        }
        copier
            .round(
                rate.map_or(ROUND_CHANGES, |rate| {
                    ROUND_CHANGES.min(rate.div_ceil(4) as usize)
                }),
                None,
            )
            .await?;
        if let Some(rate) = rate {
            clock::sleep(
                (Duration::from_secs(copier.alter.progress.copied - before) / rate)
                    .saturating_sub(began.elapsed()),
            )
            .await;
        }
    }
    Ok(Attempt::Done(AlterStep::Verify))
}

/// Applies changes until the rounds no longer get shorter. Returns whether they have reached the
/// end of the feed.
#[tandem_common::boxed]
async fn catch_up(copier: &mut Copier<'_>) -> Result<bool> {
    let began = clock::now();
    let mut before = usize::MAX;
    loop {
        let round = copier.round(ROUND_CHANGES, None).await?;
        // A few operations arrive while a page is read.
        let is_near = round.pending <= round.changes as u64;
        if began.elapsed() >= ATTEMPT_TIME
            || (is_near
                && (round.changes == 0
                    || (round.changes >= before && round.changes < ROUND_CHANGES)))
        {
            return Ok(is_near);
        }
        before = round.changes;
    }
}

/// Brings the new index to the operations at which the old one was summed up, and compares them. No
/// write waits for that.
#[tandem_common::boxed]
async fn verify(copier: &mut Copier<'_>) -> Result<Attempt<AlterStep>> {
    let old = ask_primaries(copier.services, copier.context, &copier.old, GetTotals).await?;
    let ends: Vec<i64> = old.iter().map(|totals| totals.checkpoint).collect();
    copier.copy_up_to(&ends).await?;
    if !copier.alter.progress.refused.is_empty() {
        return waiting("");
    }
    let new = sum(&ask_primaries(copier.services, copier.context, &copier.new, GetTotals).await?);
    let old = sum(&old);
    let difference = if new.documents != old.documents {
        format!(
            "has [{}] documents instead of [{}]",
            new.documents, old.documents
        )
    } else if new.versions != old.versions {
        "has other versions of documents".to_owned()
    } else if new.set_aside > old.set_aside {
        format!(
            "has set [{}] documents aside, because it cannot index them",
            new.set_aside
        )
    } else {
        return Ok(Attempt::Done(AlterStep::Switch));
    };
    Ok(Attempt::Abort(AbortCause::VerificationFailed(difference)))
}

fn sum(shards: &[ShardTotals]) -> ShardTotals {
    shards
        .iter()
        .fold(ShardTotals::default(), |sum, shard| ShardTotals {
            documents: sum.documents + shard.documents,
            versions: sum.versions.wrapping_add(shard.versions),
            set_aside: sum.set_aside + shard.set_aside,
            ..sum
        })
}

/// Returns an asynchronous follower cluster of the old index that does not confirm in time what the
/// new one has now.
#[tandem_common::boxed]
async fn lagging_follower(copier: &mut Copier<'_>) -> Result<Option<String>> {
    let peer = copier
        .services
        .cluster
        .state()
        .group_of_leader(&copier.old)
        .map(|group| group.peer.clone());
    let mut awaited = followers(copier.services, copier.context, &copier.old).await?;
    let wanted = ask_primaries(copier.services, copier.context, &copier.new, GetFollowers).await?;
    if copier.alter.options.leaves_followers {
        // A group would switch to whatever it has of the new index.
        awaited.retain(|cluster, _| {
            peer.as_ref().is_some_and(|peer| peer.uuid == *cluster)
                || wanted
                    .iter()
                    .any(|shard| shard.clusters.contains_key(cluster))
        });
    } else {
        awaited.extend(
            peer.filter(|peer| !peer.uuid.is_empty())
                .map(|peer| (peer.uuid, peer.name)),
        );
    }
    let began = clock::now();
    loop {
        let shards =
            ask_primaries(copier.services, copier.context, &copier.new, GetFollowers).await?;
        let state = copier.services.cluster.state();
        awaited.retain(|cluster, _| {
            let has_all = shards.iter().zip(&wanted).all(|(now, then)| {
                now.clusters
                    .get(cluster)
                    .is_some_and(|(_, next)| *next > then.checkpoint)
            });
            !has_all && !state.is_follower_complete(&copier.new, cluster)
        });
        if awaited.is_empty() || began.elapsed() >= FOLLOWERS_TIMEOUT {
            return Ok(awaited.into_values().next());
        }
        clock::sleep(POLL_INTERVAL).await;
        // Otherwise the follower would get the writes of this wait in one burst, just before the
        // switch.
        if copier.alter.step == AlterStep::Switch {
            copier.round(ROUND_CHANGES, None).await?;
        }
    }
}

/// Returns what the cluster state has against a switch. Pure.
fn switch_blocker(state: &ClusterState, alter: &Alter) -> Option<String> {
    let old = state.live_index(&alter.source)?;
    let new = state.live_index(&alter.target)?;
    if started_copies(state, new)
        < started_copies(state, old).min(new.number_of_replicas() as usize + 1)
    {
        Some("the replicas of the new index have not started".to_owned())
    } else if let Some(cluster) = state.follower_awaited_by(alter) {
        Some(format!(
            "cluster [{cluster}] is not in sync with the new index"
        ))
    } else if state.snapshots.is_snapshotting(&old.uuid) {
        Some("a snapshot of the index is running".to_owned())
    } else if state
        .indices
        .values()
        .any(|other| matches!(&other.origin, IndexOrigin::Resize { uuid, .. } if *uuid == old.uuid))
    {
        Some("a shrink, split or clone of the index is running".to_owned())
    } else if alter.options.may_weaken_rules && shape::has_access_rules(state, old) {
        Some(WEAKENS_RULES.to_owned())
    } else {
        let checked = resolve::refuse_blocked(&old.name, state.metadata_blocks(old))
            .and_then(|()| state.refuse_fenced(&old.name));
        checked.err().map(|error| error.to_string())
    }
}

#[tandem_common::boxed]
async fn switch(copier: &mut Copier<'_>) -> Result<Attempt<AlterStep>> {
    let services = copier.services;
    if let Some(blocker) = switch_blocker(&services.cluster.state(), copier.alter) {
        return waiting(&blocker);
    }
    // Holds that keep failing become rare.
    let pause = (POLL_INTERVAL * (2u32.saturating_pow(copier.alter.switch_attempts) - 1))
        .min(SWITCH_PAUSE_MAX);
    let began = clock::now();
    while began.elapsed() < pause {
        if catch_up(copier).await? {
            clock::sleep(POLL_INTERVAL).await;
        }
    }
    if services.cluster.state().written_archive().is_some()
        && let Err(error) = flush::before_switch(services, &copier.new.uuid).await
    {
        return waiting(&format!(
            "the archive does not have the new index yet: {error}"
        ));
    }
    // What a search has found in the old index, it must find in the new one.
    copier.refreshes = true;
    catch_up(copier).await?;
    if let Some(cluster) = lagging_follower(copier).await? {
        return waiting(&format!(
            "cluster [{cluster}] has not caught up with the new index"
        ));
    }
    if let Some(task) = index_use(services, copier.context, &copier.old.uuid)
        .await
        .rewrite
    {
        return waiting(&format!(
            "task [{task}] updates or deletes by query in the index"
        ));
    }
    if !catch_up(copier).await? {
        return waiting(CATCHING_UP);
    }
    let began = clock::now();
    match hold_and_swap(copier).await {
        Err(error)
            if error.class() != ErrorClass::Invalid
                && began.elapsed() >= copier.alter.options.max_hold =>
        {
            waiting(&format!(
                "the last writes did not fit into a hold of [{}]: {error}. If this lasts, send smaller bulks, or allow a longer hold with \
             POST /{}/_alter/_throttle?max_hold=5s",
                format_time(copier.alter.options.max_hold),
                copier.old.name
            ))
        }
        outcome => outcome,
    }
}

#[tandem_common::boxed]
async fn hold_and_swap(copier: &mut Copier<'_>) -> Result<Attempt<AlterStep>> {
    let began = clock::now();
    let held = copier.submit(AlterChange::Hold).await?;
    let timeout = held
        .alters
        .get(&copier.old.name)
        .map_or(copier.alter.options.max_hold, |alter| {
            alter.options.max_hold
        });
    let drain = |uuid, shard| DrainPrimary(uuid, shard, held.version, timeout);
    let ends = ask_primaries(
        copier.services,
        &copier.context.within(timeout),
        &copier.old,
        drain,
    )
    .await?;
    copier.copy_up_to(&ends).await?;
    if let Some(blocker) = switch_blocker(&copier.services.cluster.state(), copier.alter) {
        return waiting(&blocker);
    }
    log::info!(index = copier.old.name, held = ?began.elapsed(), "an alter asks for its switch");
    copier
        .submit(AlterChange::Switch(copier.alter.progress.clone()))
        .await?;
    Ok(Attempt::Settled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_about_the_documents_or_their_changes_aborts_an_alter() {
        for (error, expected) in [
            (ErrorKind::ChangesGone.because(""), true),
            (ErrorKind::TooManyRefused.because(""), true),
            (Error::mapper_parsing(""), true),
            (
                Error::Forbidden {
                    reason: String::new(),
                },
                false,
            ),
            (Error::IndexNotFound { index: "i".into() }, false),
            (Error::unreachable(""), false),
        ] {
            assert_eq!(is_permanent(&error), expected, "{error:?}");
        }
    }
}
