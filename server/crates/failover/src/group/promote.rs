//! Promotes a group: one command makes all its members writable. They keep all received operations
//! or, under a delay, go back to a retained consistent point.

use super::drain::{await_replacements, drain, refuse_fallback, unknown_while_paused};
use super::{progress, require_whole, submit};
use crate::group::delay::{self, Target};
use crate::group::{late_writes, synchronous};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::copy_stats::copy_stats;
use tandem_common::IndexUuid;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, PrimaryTerm, Result, join_in_batches, log, planted};
use tandem_following::promote::{OPEN_LIMIT, PROMOTE, Promoted};
use tandem_following::{CcrServices, Sink, api, promote as single};
use tandem_state::command::groups::{GroupCommand, OpenedIndex, PromoteGroup};
use tandem_state::groups::Group;
use tandem_state::lead::Phase;
use tandem_state::promotions::PromotionCost;
use tandem_state::retired::RetiredReason;
use tandem_state::{ClusterState, IndexMetadata, resolve};

/// The maximum attempts to plan a promotion, if the group keeps changing before the commit.
const ATTEMPTS: usize = 3;
/// How many members are reported on, or release their retention leases, at once.
const AT_ONCE: usize = 64;
/// How long a promotion to a target waits for a primary to report its checkpoints, as after the
/// failure of a node.
const PRIMARY_WAIT_MAX: Duration = Duration::from_secs(10);

/// The parsed request of `_group/{name}/_promote`.
#[derive(Clone, Debug, Default)]
pub struct GroupPromotion {
    /// How long to wait for the group to catch up with its leader.
    pub drain_timeout: Duration,
    /// Whether only to report what would happen.
    pub dry_run: bool,
    /// The members to promote; empty for the whole group.
    pub indices: Vec<String>,
    /// The point to which a delayed group is truncated; `None` to keep all received operations.
    pub target: Option<Target>,
    /// Whether to promote a group with automatic failover without asking its voters.
    pub accept_two_leaders: bool,
    /// Whether an existing claim on the leadership belongs to this promotion, as when an operation
    /// continues under a new cluster manager.
    pub takes_up_claim: bool,
    /// Whether each member is pushed to its leader index from then on.
    pub pushes_back: bool,
    /// Whether that push keeps the documents' versions.
    pub keeps_versions: bool,
    /// When a switchover asked the leader to stop its writes.
    pub writes_stopped_at: Option<Instant>,
}

/// What is known of the cost of a promotion before it is committed.
#[derive(Clone, Copy)]
struct Outage {
    began: Option<Instant>,
    is_lossless: bool,
}

/// Returns when the leader of a group last answered this cluster's manager.
async fn last_heard(services: &CcrServices, name: &str) -> Option<Instant> {
    let (_, ago) = progress::progress(services).await.remove(name)?.heard?;
    clock::now().checked_sub(ago)
}

/// The report of a promotion.
#[derive(Clone, Debug, Default)]
pub struct PromotedGroup {
    /// The members that were opened, or would be.
    pub indices: Vec<Promoted>,
    /// The indices of the group that were not promoted, each with the reason.
    pub not_promoted: Vec<(String, &'static str)>,
    /// What is discarded by going back to an earlier consistent point.
    pub way_back: Option<delay::Plan>,
}

/// A promotion that is ready to be committed.
struct Planned {
    /// The state that it was planned in.
    before: Arc<ClusterState>,
    command: PromoteGroup,
    opened: Vec<Arc<IndexMetadata>>,
    way_back: Option<delay::Plan>,
}

/// Checks that the caller may promote a group in this way.
pub(crate) fn check(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    name: &str,
    request: &GroupPromotion,
) -> Result<()> {
    require_whole(
        services,
        context,
        state,
        state.followed_group(name)?,
        PROMOTE,
    )?;
    resolve::refuse_read_only(state)?;
    if request.pushes_back {
        sink_of(services, state, name)?;
    }
    Ok(())
}

/// Does what has to come before the leader is told to stop: validates the request, and lets
/// unfinished copies finish.
#[tandem_common::boxed]
pub(crate) async fn prepare(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    name: &str,
    request: &GroupPromotion,
) -> Result<()> {
    plan(services, context, name, request).await?;
    if request.target.is_none()
        && !request.drain_timeout.is_zero()
        && state.candidacy(name).is_some()
    {
        await_replacements(services, context, name, request.drain_timeout).await?;
    }
    Ok(())
}

/// Promotes a group for an automatic failover: without a drain, a report or a call to its leader.
/// Returns once that is committed.
///
/// # Errors
/// The group is unknown or led here, or the command is not committed.
#[tandem_common::boxed]
pub(crate) async fn open(
    services: &CcrServices,
    context: &Context,
    name: &str,
    last_renewal: Option<Instant>,
) -> Result<()> {
    let state = services.cluster.state();
    // Without `max_loss`, only an in-sync standby is elected.
    let may_lack_writes = state.candidacy(name).is_some_and(|candidacy| {
        candidacy.record().phase == Phase::Taken && !candidacy.record().terms.max_loss.is_zero()
    });

    if may_lack_writes {
        late_writes::note(
            services,
            Group::rule_name(name),
            late_writes::within_max_loss(state.followed_group(name)?),
        )
        .await;
    }
    // A leader that gives up the leadership because of a fault keeps answering, but stops renewing
    // its lease.
    let outage = Outage {
        began: last_heard(services, name)
            .await
            .into_iter()
            .chain(last_renewal)
            .min(),
        is_lossless: !may_lack_writes,
    };

    let (planned, after) =
        commit(services, context, name, &GroupPromotion::default(), outage).await?;
    let services = services.clone();
    let context = context.within(OPEN_LIMIT);
    // If the old leader is still up, it need not retain history for these followers.
    services.tasks.clone().spawn("promoted-group", async move {
        // A leader that stays silent loses these leases with its resync. Releasing them later could
        // hit the leases of a failback.
        for some in planned
            .opened
            .chunks(AT_ONCE)
            .take_while(|_| !context.remaining().is_zero())
        {
            let mut stops = Vec::new();
            for index in some {
                let Some(entry) = planned.before.replications.get(&index.name) else {
                    continue;
                };
                stops.push(api::finish_stop(
                    &services,
                    &context,
                    (&planned.before, &after),
                    entry,
                    index,
                ));
            }
            tandem_common::join_all(stops).await;
        }
    });
    Ok(())
}

/// Lets the members catch up, opens them unless it is a dry run, and reports on each. `if_silent`
/// is recorded unless the leader answers.
#[tandem_common::boxed]
pub(crate) async fn drain_and_open(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &GroupPromotion,
    if_silent: Option<String>,
) -> Result<PromotedGroup> {
    let drain_began = clock::now();
    let waits = request.target.is_none() && !request.dry_run;
    let (seen, mut unfollowed) = drain(
        services,
        context,
        name,
        &request.indices,
        if waits {
            request.drain_timeout
        } else {
            Duration::ZERO
        },
    )
    .await;
    if waits && request.indices.is_empty() && !request.drain_timeout.is_zero() {
        refuse_fallback(services, name).await?;
    }
    if request.target.is_none() && request.indices.is_empty() {
        unfollowed.extend(unknown_while_paused(services, name).await);
    }

    let is_silent = !seen.iter().any(|seen| seen.leader_answered);
    let is_vouched_for = if_silent.is_none();
    if is_silent
        && !request.dry_run
        && let Some(warning) = if_silent
    {
        late_writes::note(services, Group::rule_name(name), warning).await;
    }

    let context = &context.within(OPEN_LIMIT);
    let (planned, after) = if request.dry_run {
        (plan(services, context, name, request).await?, None)
    } else {
        // Only a leader that has lost a vote is known to have stopped before the drain.
        let is_stopped = !request.accept_two_leaders
            && services
                .cluster
                .state()
                .candidacy(name)
                .is_some_and(|candidacy| candidacy.is_holder());
        let state = services.cluster.state();
        let has_all = |index: &Promoted| {
            let caught_up = index
                .shards
                .iter()
                .filter(|shard| shard.missing() == 0)
                .count();
            index.leader_answered
                && state
                    .indices
                    .get(&index.index)
                    .is_some_and(|metadata| metadata.shards.len() == caught_up)
        };
        let is_drained =
            is_stopped && !is_silent && unfollowed.is_empty() && seen.iter().all(has_all);

        let began = if request.takes_up_claim {
            request.writes_stopped_at
        } else if is_silent {
            last_heard(services, name).await
        } else {
            is_stopped.then_some(drain_began)
        };
        let outage = Outage {
            began,
            is_lossless: request.target.is_none() && (is_vouched_for || is_drained),
        };
        commit(services, context, name, request, outage)
            .await
            .map(|(planned, after)| (planned, Some(after)))?
    };

    let reports = planned.opened.iter().map(|index| {
        report(
            services,
            context,
            (&planned.before, after.as_deref()),
            index,
            &seen,
        )
    });
    let indices = join_in_batches(AT_ONCE, reports).await;

    if request.pushes_back && !request.dry_run {
        let sink = sink_of(services, &planned.before, name)?;
        join_in_batches(
            AT_ONCE,
            planned
                .opened
                .iter()
                .map(|index| sink.begin(services, context, &index.name)),
        )
        .await;
    }

    let mut not_promoted = left_out(&planned);
    if request.target.is_none() {
        let is_new = |name: &&String| !planned.before.replications.contains_key(*name);
        let whole_group = if planned.command.whole {
            planned.before.groups.get(name)
        } else {
            None
        };
        let known = whole_group
            .into_iter()
            .flat_map(|group| group.follow_errors().keys());
        let unfollowed: BTreeSet<String> =
            known.filter(is_new).cloned().chain(unfollowed).collect();
        not_promoted.extend(
            unfollowed
                .into_iter()
                .map(|leader| (leader, "the leader has it, and it was not followed")),
        );
    }
    Ok(PromotedGroup {
        indices,
        not_promoted,
        way_back: planned.way_back,
    })
}

/// Plans and commits the promotion. Returns the plan and the state after it.
async fn commit(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &GroupPromotion,
    outage: Outage,
) -> Result<(Planned, Arc<ClusterState>)> {
    let mut attempts = 1;
    loop {
        let planned = plan(services, context, name, request).await?;
        if request.pushes_back {
            prepare_pushes(services, context, &planned, request).await?;
        }

        let paused_millis = outage.began.and_then(|began| {
            u64::try_from(clock::now().saturating_duration_since(began).as_millis()).ok()
        });
        let mut command = PromoteGroup {
            cost: Some(PromotionCost {
                paused_millis,
                is_lossless: outage.is_lossless,
            }),
            ..planned.command.clone()
        };
        planted!(GroupOneByOne, {
            while command.indices.len() > 1 {
                let one = PromoteGroup {
                    indices: vec![command.indices.remove(0)],
                    whole: false,
                    ..command.clone()
                };
                submit(services, context, GroupCommand::Promote(one)).await?;
                command.epoch += 1;
            }
        });

        match submit(services, context, GroupCommand::Promote(command)).await {
            Err(Error::IllegalState { .. }) if attempts < ATTEMPTS => attempts += 1,
            outcome => {
                let after = outcome?;
                log::info!(
                    group = name,
                    indices = planned.opened.len(),
                    whole = planned.command.whole,
                    "a replication group is promoted"
                );
                for (index, why) in after
                    .groups
                    .get(name)
                    .into_iter()
                    .flat_map(|group| &group.missing)
                {
                    log::warn!(
                        group = name,
                        index,
                        why,
                        "a promoted group lacks an index of its former leader"
                    );
                }
                return Ok((planned, after));
            }
        }
    }
}

/// Returns what pushes the members of a group back to its leader.
fn sink_of(services: &CcrServices, state: &ClusterState, name: &str) -> Result<&'static dyn Sink> {
    services
        .source(&state.followed_group(name)?.rule.leader_alias)
        .sink()
}

/// Puts the push of every member that is about to be opened, or of none.
async fn prepare_pushes(
    services: &CcrServices,
    context: &Context,
    planned: &Planned,
    request: &GroupPromotion,
) -> Result<()> {
    let sink = sink_of(services, &planned.before, &planned.command.group)?;
    let mut prepared = Vec::new();
    for some in planned.opened.chunks(AT_ONCE) {
        let each = some.iter().map(|index| {
            sink.prepare(
                services,
                context,
                &planned.before,
                &index.name,
                request.keeps_versions,
            )
        });
        let outcomes = tandem_common::join_all(each).await;
        prepared.extend(
            some.iter()
                .zip(&outcomes)
                .filter(|(_, outcome)| outcome.is_ok())
                .map(|(index, _)| index.name.clone()),
        );
        if let Some(error) = outcomes.into_iter().find_map(Result::err) {
            // The failure may have used up the time of the request.
            let context = context.within(OPEN_LIMIT);
            for name in &prepared {
                sink.remove(services, &context, name).await?;
            }
            return Err(error);
        }
    }
    Ok(())
}

async fn plan(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &GroupPromotion,
) -> Result<Planned> {
    let before = services.cluster.state();
    let group = before.followed_group(name)?;

    let cut = match (&request.target, request.indices.is_empty()) {
        (None, true) => None,
        (target, _) => {
            let target = target.as_ref().unwrap_or(&Target::Received);
            let limit = if request.dry_run {
                Duration::ZERO
            } else {
                PRIMARY_WAIT_MAX.min(context.remaining())
            };
            let contact = progress::contact_for(services, context, name, target).await?;
            Some(
                delay::plan(
                    services,
                    context,
                    name,
                    (target, contact),
                    &request.indices,
                    limit,
                )
                .await?,
            )
        }
    };

    let (opened, deleted) = members_to_open(
        &before,
        group,
        cut.as_ref().map(|cut| cut.indices.as_slice()),
    );
    let deleted = deleted
        .into_iter()
        .map(|uuid| (uuid, Some(RetiredReason::Deleted)))
        .collect();
    opened
        .iter()
        .try_for_each(|index| synchronous::check_promote(&before, &index.name))?;

    let copies = copy_stats(
        services,
        context,
        opened.iter().map(|index| index.uuid.clone()).collect(),
    )
    .await;
    let with_term = |index: &Arc<IndexMetadata>| {
        let op_terms = copies
            .values()
            .filter(|copy| copy.uuid == index.uuid)
            .filter_map(|copy| copy.last_op_term);
        OpenedIndex {
            uuid: index.uuid.clone(),
            highest_op_term: op_terms.max().unwrap_or(PrimaryTerm(0)),
        }
    };

    let command = PromoteGroup {
        group: name.to_owned(),
        epoch: group.epoch,
        indices: opened.iter().map(with_term).collect(),
        whole: request.indices.is_empty(),
        way_back: cut.as_ref().map(|cut| cut.way_back.clone()),
        removed: super::metadata::removals(services, context, deleted).await,
        cost: None,
    };
    Ok(Planned {
        before: Arc::clone(&before),
        command,
        opened,
        way_back: cut,
    })
}

/// Returns the members that a promotion opens, and those that it retires. Without `chosen` it
/// applies all that has arrived. That includes the deletions, except those of indices that take the
/// place of an unfinished copy. Pure.
pub(crate) fn members_to_open(
    state: &ClusterState,
    group: &Group,
    chosen: Option<&[String]>,
) -> (Vec<Arc<IndexMetadata>>, Vec<IndexUuid>) {
    let unfinished = state.unfinished_replacements(group);
    let mut opened = Vec::new();
    let mut deleted = Vec::new();
    for index in state.members_of(group) {
        let is_source = unfinished
            .values()
            .any(|replacement| replacement.sources.contains_key(&index.uuid));
        if chosen.is_none()
            && !is_source
            && state
                .replications
                .get(&index.name)
                .is_some_and(|entry| entry.is_marked_deleted())
        {
            deleted.push(index.uuid.clone());
        } else if chosen.map_or(state.can_be_promoted(index), |chosen| {
            chosen.contains(&index.name)
        }) {
            opened.push(Arc::clone(index));
        }
    }
    (opened, deleted)
}

/// Waits until a promoted member accepts writes, and reports on it. `after` is `None` in a dry run.
async fn report(
    services: &CcrServices,
    context: &Context,
    (before, after): (&ClusterState, Option<&ClusterState>),
    index: &IndexMetadata,
    seen: &[Promoted],
) -> Promoted {
    let last_seen = seen.iter().find(|seen| seen.index == index.name).cloned();
    let mut promoted = last_seen.unwrap_or_else(|| Promoted {
        index: index.name.clone(),
        ..Promoted::default()
    });
    let Some((after, entry)) = after.zip(before.replications.get(&index.name)) else {
        single::describe(services, before, &mut promoted).await;
        return promoted;
    };
    promoted.failure = api::finish_stop(services, context, (before, after), entry, index)
        .await
        .err();
    single::complete(services, context, before, &mut promoted).await;
    // A `.held-` index has been renamed to its final name by now.
    if let Some(opened) = after.index_by_uuid(&index.uuid) {
        promoted.index.clone_from(&opened.name);
    }
    promoted
}

/// Returns the members that stay followers when the whole group is promoted. Pure.
fn left_out(planned: &Planned) -> Vec<(String, &'static str)> {
    let Planned {
        before,
        command,
        opened,
        ..
    } = planned;
    if !command.whole {
        return Vec::new();
    }
    let Some(group) = before.groups.get(&command.group) else {
        return Vec::new();
    };
    let why = |follower: &IndexUuid| match command.way_back {
        _ if command
            .removed
            .iter()
            .any(|removal| removal.uuid == *follower) =>
        {
            "the leader has deleted it, and it is retired"
        }
        Some(_) => "it is not in the chosen consistent point, and stays as a paused follower",
        None => "its first copy was not complete, and is dropped",
    };
    let members = before.followers_of(group).into_iter();
    members
        .filter(|(name, _)| !opened.iter().any(|index| index.name == **name))
        .map(|(name, entry)| (name.clone(), why(&entry.follower_uuid)))
        .collect()
}
