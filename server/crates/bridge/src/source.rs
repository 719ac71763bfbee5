//! OpenSearch and Elasticsearch as a source, and as the sink of a follower that was promoted.

use super::follower::{self, Memory, ShardProgress, ShardTask, VerifyRestShard};
use super::migrate::{self, PolicyCheck};
use super::{Connection, is_rest, push};
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, ErrorClass, NodeId, Result, Settings};
use tandem_following::api::{self, StartRequest};
use tandem_following::drain::Drain;
use tandem_following::promote::{Promoted, PromotedShard};
use tandem_following::shard_loop::ShardWork;
use tandem_following::status::{Lag, StatusDetails, SyncingDetails};
use tandem_following::verify::{Depth, VerifiedShard};
use tandem_following::{CcrServices, Sink, Source, roles};
use tandem_indices::ShardKey;
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse};
use tandem_state::command::{ResumeReplication, StartReplication};
use tandem_state::{ClusterState, FollowRule, IndexMetadata, ReplicationEntry};

/// A rule lists the leader's indices once in this many poll intervals.
const POLLS_PER_LISTING: u32 = 5;
/// The leader does not tell when its definitions change, so they are read once in this many poll
/// intervals.
const POLLS_PER_DEFINITIONS: u32 = 30;

/// The source of the connections in `rest` mode.
pub struct RestSource {
    /// Checks the lifecycle policies that a rule takes.
    pub check_policy: PolicyCheck,
}

#[tandem_common::boxed]
impl Source for RestSource {
    fn mode(&self) -> &'static str {
        "rest"
    }

    fn serves_connection(&self, node: &Settings, alias: &str) -> bool {
        is_rest(node, alias)
    }

    fn serves_follower(&self, entry: &ReplicationEntry) -> bool {
        entry.rest.is_some()
    }

    async fn list(
        &self,
        services: &CcrServices,
        alias: &str,
        request: WatchIndicesRequest,
        limit: Duration,
    ) -> Result<WatchIndicesResponse> {
        let connection = Connection::get(services, alias)?;
        if !request.known.is_empty() {
            // The leader has no long poll.
            clock::sleep(
                (connection.poll_interval() * POLLS_PER_LISTING)
                    .min(Duration::from_millis(request.wait_millis.into())),
            )
            .await;
        }
        let listed = clock::timeout(limit, follower::list(services, &connection, &request)).await;
        listed.unwrap_or_else(|| {
            Err(Error::Timeout {
                reason: format!("[{alias}] does not list its indices"),
            })
        })
    }

    fn check_rule(
        &self,
        services: &CcrServices,
        context: &Context,
        rule: &FollowRule,
    ) -> Result<()> {
        // As for a single index, and the rule's starts have no caller.
        roles::require_each(
            services,
            context,
            roles::START,
            std::slice::from_ref(&rule.pattern),
        )?;
        if rule.synchronous {
            Err(Error::illegal_argument(
                "[synchronous] cannot be used with a connection in rest mode",
            ))
        } else {
            Ok(())
        }
    }

    /// A proxy may stand before the leader.
    fn is_unheard(&self, error: &Error) -> bool {
        let is_silent = matches!(error, Error::Connect { .. } | Error::Io { .. })
            || error.type_name() == "socket_timeout_exception";
        is_silent
            || (error.is_status()
                && matches!(
                    error.class(),
                    ErrorClass::Unanswered | ErrorClass::Unavailable
                ))
    }

    async fn take_definitions(
        &self,
        services: &CcrServices,
        rule: &FollowRule,
        _there: &WatchIndicesResponse,
        due: &mut Instant,
    ) -> Result<()> {
        let connection = Connection::get(services, &rule.leader_alias)?;
        *due = clock::now() + connection.poll_interval() * POLLS_PER_DEFINITIONS;
        migrate::keep_definitions(services, &connection, rule, self.check_policy).await
    }

    async fn start(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<bool> {
        follower::start(services, context, request).await
    }

    async fn bootstrap_command(
        &self,
        services: &CcrServices,
        context: &Context,
        request: &StartRequest,
    ) -> Result<StartReplication> {
        follower::start_command(services, context, request).await
    }

    async fn plan_resume(
        &self,
        services: &CcrServices,
        context: &Context,
        state: &ClusterState,
        index: &str,
        force: bool,
    ) -> Result<Option<ResumeReplication>> {
        follower::plan_resume(
            services,
            context,
            index,
            api::entry_of(state, index)?,
            force,
        )
        .await
    }

    fn follow(
        &self,
        services: &CcrServices,
        index: &str,
        shard: u32,
        _epoch: u64,
    ) -> Box<dyn ShardWork> {
        Box::new(ShardTask::new(services.clone(), index.to_owned(), shard))
    }

    fn prune(&self, services: &CcrServices, state: &ClusterState) {
        services.memory::<Memory>().prune(state);
    }

    async fn add_shards(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &IndexMetadata,
        details: &mut StatusDetails,
    ) -> bool {
        let shards = follower::progress(services, context, &index.name)
            .await
            .unwrap_or_default();
        details.shards = shards
            .iter()
            .map(|shard| shard.status(&index.name))
            .collect();
        details.rest_leader = Some(follower::summary(&shards));
        shards.iter().any(|shard| shard.is_copying)
    }

    fn leader_numbers(
        &self,
        services: &CcrServices,
        key: &ShardKey,
    ) -> Option<(SyncingDetails, Lag)> {
        Some(services.memory::<Memory>().last_progress(key).numbers())
    }

    async fn drain(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        limit: Duration,
    ) -> Promoted {
        let shards = follower::drain(services, context, index, limit)
            .await
            .unwrap_or_default();
        let reported = |shard: &ShardProgress| {
            let SyncingDetails {
                leader_checkpoint,
                follower_checkpoint,
                ..
            } = shard.numbers().0;
            PromotedShard {
                shard_id: format!("[{index}][{}]", shard.shard),
                leader_checkpoint,
                follower_checkpoint,
            }
        };
        let leader_answered =
            !shards.is_empty() && shards.iter().all(|shard| shard.leader_answered);
        Promoted {
            index: index.to_owned(),
            leader_answered,
            shards: shards.iter().map(reported).collect(),
            ..Promoted::default()
        }
    }

    async fn catch_up(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
        drain: Drain,
    ) -> bool {
        follower::catch_up(services, context, index, drain).await
    }

    /// Adds what the leader has written since the drain.
    async fn complete_promotion(
        &self,
        services: &CcrServices,
        _context: &Context,
        before: &ClusterState,
        promoted: &mut Promoted,
    ) {
        let Some(entry) = before.replications.get(&promoted.index) else {
            return;
        };
        let ends = follower::leader_ends(services, entry, promoted.shards.len()).await;
        promoted.leader_answered = !ends.is_empty() && ends.iter().all(Option::is_some);
        for (shard, end) in promoted.shards.iter_mut().zip(ends) {
            shard.leader_checkpoint = shard.leader_checkpoint.max(end.unwrap_or(-1));
        }
    }

    async fn verify_shard(
        &self,
        services: &CcrServices,
        context: &Context,
        node: &NodeId,
        index: &str,
        shard: u32,
        depth: Depth,
    ) -> Result<VerifiedShard> {
        ask(
            services,
            context,
            node,
            VerifyRestShard(index.to_owned(), shard, depth),
            context.remaining(),
        )
        .await
    }

    fn sink(&self) -> Result<&'static dyn Sink> {
        Ok(&RestSink)
    }
}

struct RestSink;

#[tandem_common::boxed]
impl Sink for RestSink {
    async fn prepare(
        &self,
        services: &CcrServices,
        context: &Context,
        before: &ClusterState,
        index: &str,
        keeps_versions: bool,
    ) -> Result<()> {
        push::prepare_back(services, context, before, index, keeps_versions, None).await
    }

    async fn begin(&self, services: &CcrServices, context: &Context, index: &str) {
        let failure = push::begin(services, context, index).await.err();
        context
            .warnings
            .extend(failure.map(|error| format!("the push of [{index}] is paused: {error}")));
    }

    async fn remove(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()> {
        push::remove(services, context, index).await
    }
}
