//! A Tandem cluster as a source. A follower copies its files, shares its history, and receives its
//! operations as a stream.

use crate::calls::{self, SharedHistory};
use crate::drain::{Drain, LOOK_INTERVAL};
use crate::follower::ShardTask;
use crate::reports::{Depth, Promoted, PromotedShard, StatusDetails, VerifiedShard};
use crate::services::StartRequest;
use crate::shard_loop::ShardWork;
use crate::verify::VerifyShard;
use crate::{
    CcrServices, Source, analysis, api, catch_up, definitions, leader, lineage, mapping_trial,
    overrides, promote, resync, status,
};
use std::time::Duration;
use tandem_action::admin::create_index;
use tandem_action::ask::ask;
use tandem_action::monitor::copy_stats::{ForkStats, primary_stats};
use tandem_common::env::clock::Instant;
use tandem_common::settings::catalogue::{BLOCK_START, warnings};
use tandem_common::{Context, Error, NodeId, Result, SeqNo, Settings, poll_until};
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse};
use tandem_state::command::{Command, ResumeReplication, StartReplication};
use tandem_state::{
    ClusterState, FollowRule, IndexMetadata, IndexState, ReplicationEntry, resolve,
};

/// How long a start waits for the shards.
const START_LIMIT: Duration = Duration::from_secs(30);
/// How long to wait for the promoted primaries to become active before reporting the missing
/// operations.
const FORK_LIMIT: Duration = Duration::from_secs(10);

/// The source of every connection and follower that no other has, so a node lists it last.
pub struct Native;

#[tandem_common::boxed]
impl Source for Native {
    fn mode(&self) -> &'static str {
        "native"
    }

    fn serves_connection(&self, _node: &Settings, _alias: &str) -> bool {
        true
    }

    fn serves_follower(&self, _entry: &ReplicationEntry) -> bool {
        true
    }

    fn takes_part_in_groups(&self) -> bool {
        true
    }

    fn keeps_connection(&self) -> bool {
        true
    }

    fn shares_history(&self) -> bool {
        true
    }

    async fn list(
        &self,
        services: &CcrServices,
        alias: &str,
        request: WatchIndicesRequest,
        limit: Duration,
    ) -> Result<WatchIndicesResponse> {
        let remote = services.remotes.get(&services.cluster.state(), alias)?;
        remote.watch_indices(request, limit).await
    }

    fn check_rule(
        &self,
        _services: &CcrServices,
        _context: &Context,
        rule: &FollowRule,
    ) -> Result<()> {
        if rule.accepts_filtered_source {
            Err(no_filtered_source())
        } else {
            Ok(())
        }
    }

    async fn take_definitions(
        &self,
        services: &CcrServices,
        rule: &FollowRule,
        there: &WatchIndicesResponse,
        _due: &mut Instant,
    ) -> Result<()> {
        definitions::sync_from_leader(services, rule, there).await
    }

    async fn start(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<bool> {
        if request.accepts_filtered_source {
            return Err(no_filtered_source());
        }
        let (alias, leader) = request.leader()?;
        let (response, described) = calls::describe_to_start(services, context, request).await?;
        overrides::refuse_files(&request.settings)?;
        let state = services.cluster.state();
        resolve::refuse_read_only(&state)?;
        if BLOCK_START.get(&state) {
            return Err(Error::Forbidden {
                reason: "[FORBIDDEN] Replication START block is set".into(),
            });
        }
        overrides::refuse_other_shards(&request.settings, &described)?;
        context.warnings.extend(warnings(&request.settings));
        let starting = context.within(START_LIMIT);
        let name = &request.follower_index;
        if state.has_real_index(name) {
            let leader = resync::Leader {
                alias,
                answer: &response,
                index: &described,
                roles: request.roles.as_ref(),
            };
            resync::start(services, context, request, &leader).await?;
            let is_resynced = |state: &ClusterState| {
                state
                    .replications
                    .get(name)
                    .is_none_or(|entry| !entry.is_resyncing())
            };
            return Ok(!request.wait_for_restore
                || services.cluster.wait_until(&starting, is_resynced).await);
        }
        overrides::check(&request.settings)?;
        let command = api::new_follower(
            &state,
            request,
            alias.to_owned(),
            leader.to_owned(),
            response,
            &described,
        );
        let command = crate::withheld::at_start(&state, &described, command);
        analysis::check_follower(services, context, &described, &request.settings).await?;
        let uuid = command.index.uuid.clone();
        services
            .cluster
            .submit(context, Command::StartReplication(Box::new(command)))
            .await?;
        Ok(!request.wait_for_restore
            || create_index::wait_for_copies(services, &starting, &uuid, 1).await)
    }

    async fn bootstrap_command(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<StartReplication> {
        let (alias, leader) = request.leader()?;
        let (response, described) = calls::describe_to_start(services, context, request).await?;
        let state = services.cluster.state();
        let command = api::new_follower(
            &state,
            request,
            alias.to_owned(),
            leader.to_owned(),
            response,
            &described,
        );
        Ok(crate::withheld::at_start(&state, &described, command))
    }

    async fn plan_resume(
        &self,
        services: &CcrServices,
        context: &Context,
        state: &ClusterState,
        index: &str,
        force: bool,
    ) -> Result<Option<ResumeReplication>> {
        let entry = api::entry_of(state, index)?;
        let (response, is_put_back) = match calls::describe_after(
            services,
            state,
            entry,
            lineage::of_single(state, index, entry),
        )
        .await
        {
            Err(error) if force && lineage::is_mismatch(&error) => (
                calls::describe_after(services, state, entry, None).await?,
                true,
            ),
            response => (response?, false),
        };
        let described = leader::metadata_of(&response)?;
        if described.state == IndexState::Close && !entry.is_in_group() {
            return Err(Error::IndexClosed {
                index: entry.leader_index.clone(),
                uuid: described.uuid,
            });
        }
        analysis::check_follower(services, context, &described, &entry.overrides).await?;
        mapping_trial::of_leader(&described).await?;
        let command = |deltas, restored_leader| ResumeReplication {
            follower_index: index.to_owned(),
            deltas,
            restored_leader,
        };
        if described.uuid != entry.leader_uuid {
            let leader = resync::Leader {
                alias: &entry.leader_alias,
                answer: &response,
                index: &described,
                roles: entry.roles.as_ref(),
            };
            return match (
                resync::is_restored(services, context, state, entry, &leader).await?,
                force,
            ) {
                (true, true) => {
                    let deltas =
                        resync::wanted((0..described.number_of_shards()).collect(), &described);
                    Ok(Some(command(deltas, Some(described.uuid))))
                }
                (true, false) => Err(resync::restored(index)),
                (false, true) => Ok(None),
                (false, false) => Err(resync::history_gone(index)),
            };
        }
        let gone = take_leases(services, context, state, index).await?;
        let Some(deltas) =
            resync::plan(services, context, (state, entry, &described), &gone, force).await?
        else {
            // Its group copies a restored index anew, and keeps the old copy meanwhile, as an heir
            // must.
            let taken = entry
                .taken
                .as_ref()
                .and_then(|taken| taken.history.as_ref());
            let has_other_history = taken
                .zip(described.shards.first())
                .is_some_and(|(taken, now)| *taken != now.history);
            let was_restored = described.is_restored() && has_other_history;
            let is_left_to_group = was_restored && !state.holds_back(state.index(index)?);
            return Ok(is_left_to_group.then(|| command(Default::default(), None)));
        };
        if is_put_back {
            resync::check_mappings(state.index(index)?, &described).map_err(|conflict| {
                let way_out = "Promote it to keep what it has, or delete it and start it again";
                Error::illegal_argument(format!(
                    "[{index}] cannot take the older mapping of its leader: {conflict}. {way_out}"
                ))
            })?;
            // Its versions say nothing about the metadata here, so all is taken anew, as from a
            // restored index.
            let deltas = resync::wanted((0..described.number_of_shards()).collect(), &described);
            return Ok(Some(command(deltas, Some(described.uuid))));
        }
        Ok(Some(command(deltas, None)))
    }

    fn follow(
        &self,
        services: &CcrServices,
        index: &str,
        shard: u32,
        epoch: u64,
    ) -> Box<dyn ShardWork> {
        Box::new(ShardTask::new(
            services.clone(),
            index.to_owned(),
            shard,
            epoch,
        ))
    }

    async fn add_shards(
        &self,
        services: &CcrServices,
        context: &Context,
        follower: &IndexMetadata,
        details: &mut StatusDetails,
    ) -> bool {
        details.shards =
            status::of_shards(services, context, &services.cluster.state(), follower).await;
        false
    }

    async fn drain(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        limit: Duration,
    ) -> Promoted {
        let drain = Drain::within(limit);
        // The copy tells whether the leader answers, because the leader index of a source may be
        // gone.
        let state = services.cluster.state();
        if let Some(copy) = state.copy_awaiting_aliases(index) {
            let is_due = |seen: &Promoted| {
                seen.leader_answered
                    && services
                        .cluster
                        .state()
                        .copy_awaiting_aliases(index)
                        .is_some()
            };
            drain
                .run(|| promote::observe(services, context, copy), is_due)
                .await;
        }
        let is_behind = |seen: &Promoted| promote::is_draining(&services.cluster.state(), seen);
        drain
            .run(|| promote::observe(services, context, index), is_behind)
            .await
    }

    async fn catch_up(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        drain: Drain,
    ) -> bool {
        catch_up::with_native_leader(services, context, index, drain).await
    }

    /// Both sides may have advanced since the last poll, so only the fork shows exactly what was
    /// replicated. Values that cannot be fetched in time keep their last polled value.
    async fn complete_promotion(
        &self,
        services: &CcrServices,
        context: &Context,
        before: &ClusterState,
        promoted: &mut Promoted,
    ) {
        let Some(entry) = before.replications.get(&promoted.index) else {
            return;
        };
        let fetch = || async {
            let state = services.cluster.state();
            let index = state.index_by_uuid(&entry.follower_uuid)?;
            Some((
                forks(services, context, &state, index).await,
                index.shards.len(),
            ))
        };
        // Retry, because a primary that has just failed will soon be replaced.
        let polled = poll_until(LOOK_INTERVAL, FORK_LIMIT, fetch, |seen| {
            seen.as_ref()
                .is_none_or(|(forks, shards)| forks.len() == *shards)
        });
        let Some((forks, shards)) = polled.await else {
            return;
        };
        let asked = forks.into_iter().map(async |(number, fork)| {
            let shared = SharedHistory {
                history: &fork.parent,
                last: fork.last,
                op_term: fork.op_term,
            };
            let leader = calls::leader_position(services, before, entry, number, shared).await;
            (
                format!("[{}][{number}]", promoted.index),
                fork.last.0,
                leader.map(|leader| leader.checkpoint),
            )
        });
        let found = tandem_common::join_all(asked).await;
        promoted.leader_answered =
            found.len() == shards && found.iter().all(|(.., leader)| leader.is_some());
        for (shard_id, fork, leader) in found {
            let seen = promoted
                .shards
                .iter()
                .position(|shard| shard.shard_id == shard_id);
            let last_heard = seen.map_or(-1, |slot| promoted.shards[slot].leader_checkpoint);
            let shard = PromotedShard {
                shard_id,
                leader_checkpoint: leader.unwrap_or(last_heard).max(fork),
                follower_checkpoint: fork,
            };
            match seen {
                Some(slot) => promoted.shards[slot] = shard,
                None => promoted.shards.push(shard),
            }
        }
    }

    async fn verify_shard(
        &self,
        services: &CcrServices,
        context: &Context,
        node: &NodeId,
        index: &str,
        shard: u32,
        _depth: Depth,
    ) -> Result<VerifiedShard> {
        ask(
            services,
            context,
            node,
            VerifyShard(index.to_owned(), shard),
            context.remaining(),
        )
        .await
    }
}

fn no_filtered_source() -> Error {
    Error::illegal_argument("[accept_filtered_source] needs a connection in [rest] mode")
}

/// Renews each shard's retention lease, at most to just above its confirmed checkpoint. Returns the
/// shards whose missing operations the leader no longer retains.
async fn take_leases(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    index: &str,
) -> Result<Vec<u32>> {
    let entry = api::entry_of(state, index)?;
    let follower = state.index(index)?;
    let primaries = primary_stats(services, context, state, vec![follower.uuid.clone()]).await;
    let mut gone = Vec::new();
    // Skip shards with a pending delta resync: they will not resume from their current checkpoint.
    for number in (0..follower.number_of_shards()).filter(|number| !resync::waits(entry, *number)) {
        let missing = || Error::UnavailableShards {
            reason: format!("[{index}][{number}] primary shard is not active"),
        };
        let stats = &primaries
            .get(&(follower.uuid.clone(), number))
            .ok_or_else(missing)?
            .stats;
        // A delayed shard may have confirmed operations beyond a fork. Only its task, which has its
        // lineage, moves a lease over those.
        if state.holds_back(follower) {
            match calls::renew_lease(
                services,
                state,
                entry,
                follower,
                number,
                SeqNo(stats.global_checkpoint),
                None,
            )
            .await
            {
                Ok(_) => continue,
                Err(Error::RetentionLeaseNotFound { .. } | Error::HistoryNotAvailable { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        match calls::renew_lease(
            services,
            state,
            entry,
            follower,
            number,
            SeqNo(stats.confirmed()),
            None,
        )
        .await
        {
            Err(Error::RetentionLeaseNotFound { .. }) => gone.push(number),
            Err(error) => return Err(error),
            Ok(_) => {}
        }
    }
    Ok(gone)
}

/// Returns where each shard of a promoted index forked from the leader's history. Omits shards
/// without an active primary.
async fn forks(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    index: &IndexMetadata,
) -> Vec<(u32, ForkStats)> {
    let primaries = primary_stats(services, context, state, vec![index.uuid.clone()]).await;
    primaries
        .into_iter()
        .filter_map(|((_, number), copy)| Some((number, copy.fork?)))
        .collect()
}
