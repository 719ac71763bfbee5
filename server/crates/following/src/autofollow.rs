//! Runs the auto-follow rules on the cluster manager, one task per rule.
//!
//! A task long-polls the leader for its list of indices, so a new index is followed immediately
//! without frequent polling. Each round derives the indices to start from the states of both
//! clusters, so a task can restart on another node without a handover.

use crate::api::{self, StartRequest};
use crate::follower::listing;
use crate::rule_progress::Attempt;
use crate::rules::{is_followed, watch_request};
use crate::{CcrServices, definitions, lineage, names, resync, roles};
use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{AUTOFOLLOW_RETRY, AUTOFOLLOW_STARTS};
use tandem_common::{
    Action, Backoff, Context, Error, ErrorClass, IndexUuid, Reconciler, Result, Subject,
    join_in_batches, log, retry,
};
use tandem_proto::history as wire;
use tandem_state::command::groups::{GroupCommand, PauseGroup};
use tandem_state::command::{Command, NoteLeaderPosition, PauseFollowRule};
use tandem_state::pause_cause::PauseCause;
use tandem_state::{ClusterState, FollowRule, PersistentTask};

const ACTION: Action = Action("cluster:admin/plugins/replication/autofollow");
/// The action name shown in `_tasks`.
const TASK: Action = Action("cluster:admin/plugins/replication/autofollow[c]");
/// How often to check whether this node is the cluster manager, in addition to on every cluster
/// state change.
const MANAGER_INTERVAL: Duration = Duration::from_secs(1);
/// How long the leader may hold a long poll if nothing changes. Failed starts that are due are
/// retried after each poll.
const POLL_WAIT: Duration = Duration::from_secs(30);
/// Added to the poll wait to give the request timeout.
const POLL_GRACE: Duration = Duration::from_secs(15);
/// How long a start may take.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to wait for a running bootstrap to finish before reevaluating the rule.
const SLOT_WAIT: Duration = Duration::from_secs(5);
/// The initial backoff after a failed request. It doubles on each retry.
const RETRY_FIRST: Duration = Duration::from_secs(1);
/// The maximum backoff.
const RETRY_MAX: Duration = Duration::from_secs(30);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(250);
/// The delay before retrying a start that failed with a transient error.
const RETRY_START: Duration = Duration::from_secs(5);
/// The time allowed per round for comparing the histories of existing indices with their leaders'.
const EXAMINE_TIMEOUT: Duration = Duration::from_secs(5);
/// How many indices are compared concurrently.
const EXAMINED_AT_ONCE: usize = 32;

/// Starts the loop that reconciles the rule tasks with the cluster state.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("autofollow", async move {
        let mut running = Reconciler::new(&services.tasks, "autofollow-rule");
        let pass = |state: &ClusterState| {
            reconcile(&services, state, &mut running);
            MANAGER_INTERVAL
        };
        services.cluster.for_each_state(pass).await;
    });
}

/// The key of a task is that of its rule and the rule's JSON, so that a changed rule gets a new
/// task.
fn reconcile(
    services: &CcrServices,
    state: &ClusterState,
    running: &mut Reconciler<(String, String)>,
) {
    let is_manager = services.cluster.is_manager();
    let rules = state
        .all_follow_rules()
        .filter(|(_, rule)| is_manager && !rule.paused);
    let wanted: BTreeMap<_, _> = rules
        .map(|(key, rule)| {
            (
                (key, serde_json::to_string(&**rule).unwrap_or_default()),
                rule,
            )
        })
        .collect();

    running
        .keys()
        .filter(|task| !wanted.contains_key(*task))
        .for_each(|(key, _)| services.rules.forget(key));
    for ((key, _), rule) in &wanted {
        // Clear a recorded failure once an operator has started the index.
        services.rules.keep(key, |leader, attempt| {
            attempt.failure.is_none() || !is_followed(state, rule, leader, &attempt.follower_index)
        });
    }

    running.reconcile(wanted, |(key, _), rule| {
        RuleTask {
            services: services.clone(),
            key: key.clone(),
            rule: Arc::clone(rule),
        }
        .run()
    });
}

/// The task of one auto-follow rule.
struct RuleTask {
    services: CcrServices,
    key: String,
    rule: Arc<FollowRule>,
}

impl RuleTask {
    async fn run(self) {
        let context = Context::background(TASK);
        let listed = self
            .services
            .task_manager
            .begin_for_cluster(&context, PersistentTask::Rule(&self.key));
        let rule = &self.rule;
        self.services.task_manager.describe(context.task, || {
            format!(
                "autofollow:{}:{} [{}]",
                rule.leader_alias, rule.name, rule.pattern
            )
        });
        tokio::select! {
            biased;
            _ = listed.cancelled() => self.pause_after_cancel().await,
            () = self.carry_out() => {}
        }
    }

    /// Pauses the rule after a user cancelled its task. The rule stays paused until resumed; the
    /// state change ends this task.
    async fn pause_after_cancel(&self) {
        let pause = || async {
            let context = Context::with_timeout(Subject::Node, ACTION, START_TIMEOUT);
            self.services
                .cluster
                .submit(
                    &context,
                    pause_command(&self.services.cluster.state(), &self.rule),
                )
                .await
        };
        _ = retry(
            Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD),
            pause,
            Error::is_retryable,
        )
        .await;
        log::info!(rule = self.key, "the task of a rule was cancelled");
    }

    async fn carry_out(&self) {
        let progress = &self.services.rules;
        let mut known = String::new();
        let mut definitions_due = clock::now();
        let mut noted = None;
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);

        loop {
            match self.ask(&known).await {
                Ok(response) => {
                    progress.record_poll(&self.key, None);
                    progress.keep(&self.key, |leader, _| {
                        response.indices.iter().any(|index| index.name == leader)
                    });
                    backoff.reset();

                    // Cluster metadata comes before the indices, which may need it.
                    if !self.rule.templates.is_empty() || !self.rule.kept.is_empty() {
                        self.take_definitions(&response, &mut definitions_due, &mut noted)
                            .await;
                    } else if self
                        .services
                        .cluster
                        .state()
                        .follow_rules
                        .contains_key(&self.key)
                        && let Err(error) = self.note_position(&response, &mut noted).await
                    {
                        log::warn!(rule = self.key, %error, "the state of the leader was not noted");
                    }

                    tokio::join!(self.report_taken(&response), self.follow_new(&response));
                    known = response.known;
                }
                Err(error) => {
                    log::warn!(rule = self.key, %error, "cannot list the leader's indices");
                    progress.record_poll(&self.key, Some(error));
                    // Make the next poll return immediately, to clear the failure even if the
                    // leader is unchanged.
                    known.clear();
                    clock::sleep(backoff.step()).await;
                }
            }
        }
    }

    async fn ask(&self, known: &str) -> Result<wire::WatchIndicesResponse> {
        let wait = self.poll_wait();
        let state = self.services.cluster.state();
        let rule = &*self.rule;
        let position = state.position_of_rule(rule).cloned();
        let wait_millis = u32::try_from(wait.as_millis()).unwrap_or(u32::MAX);
        let request = wire::WatchIndicesRequest {
            known: known.to_owned(),
            wait_millis,
            ..watch_request(&state, rule)
        };
        drop(state);
        listing::after(
            &self.services,
            &rule.leader_alias,
            position.as_ref(),
            request,
            wait + POLL_GRACE,
        )
        .await
    }

    /// Records which state of the leader the definitions and indices are from, unless that of the
    /// last record had the same. `noted` is their hash. From then on the rule takes nothing from an
    /// older copy of the leader.
    async fn note_position(
        &self,
        there: &wire::WatchIndicesResponse,
        noted: &mut Option<u64>,
    ) -> Result<()> {
        let state = self.services.cluster.state();
        // A group records the state that its indices are from with their metadata.
        let is_plain = state.follow_rules.contains_key(&self.key);
        let indices: Vec<&String> = if is_plain {
            there.indices.iter().map(|index| &index.uuid).collect()
        } else {
            Vec::new()
        };
        let hash = Some(BuildHasherDefault::<DefaultHasher>::default().hash_one((
            &there.templates,
            &there.definitions,
            indices,
        )));
        if *noted == hash && state.position_of_rule(&self.rule).is_some() {
            return Ok(());
        }
        let Some(position) = lineage::read(&there.position) else {
            return Ok(());
        };

        // At first this cluster may have versions of its own, such as those that it acknowledged as
        // the leader.
        let is_first = noted.is_none() || state.position_of_rule(&self.rule).is_none();
        let replaced = if is_first {
            definitions::changes(&state, &self.rule, there).unwrap_or_default()
        } else {
            Vec::new()
        };
        let replaced = replaced
            .into_iter()
            .map(|(_, change)| (change.kind, change.name))
            .collect();

        let note = Command::NoteLeaderPosition(NoteLeaderPosition {
            rule: self.rule.position_key(),
            position,
            replaced,
        });
        self.services
            .cluster
            .submit(
                &Context::with_timeout(Subject::Node, ACTION, START_TIMEOUT),
                note,
            )
            .await?;
        *noted = hash;
        Ok(())
    }

    /// Returns the wait for the long poll, capped at the time until the next retry is due.
    fn poll_wait(&self) -> Duration {
        let stats = self.services.rules.of(&self.key);
        let now = clock::wall_millis();
        let retries = stats
            .attempts
            .values()
            .map(|attempt| attempt.retry_millis)
            .filter(|at| *at > now);
        let next = retries
            .min()
            .map(|at| Duration::from_millis(u64::try_from(at - now).unwrap_or(0)));
        next.map_or(POLL_WAIT, |next| next.min(POLL_WAIT))
            .max(Duration::from_millis(1))
    }

    /// Syncs the rule's templates, pipelines, scripts and policies from the leader, so that indices
    /// behave the same after a promotion. A source that does not hear of changes says when that is
    /// `due` again.
    async fn take_definitions(
        &self,
        there: &wire::WatchIndicesResponse,
        due: &mut Instant,
        noted: &mut Option<u64>,
    ) {
        let services = &self.services;
        let rule = &*self.rule;
        if clock::now() < *due {
            return;
        }

        let allowed =
            roles::require_definitions(services, &Context::background(ACTION), rule.roles.as_ref());
        let taken = match allowed.and(self.note_position(there, noted).await) {
            Ok(()) => {
                services
                    .source(&rule.leader_alias)
                    .take_definitions(services, rule, there, due)
                    .await
            }
            refused => refused,
        };

        if let Err(error) = &taken {
            log::warn!(rule = self.key, %error, "some of the leader's cluster metadata was not replicated");
        }
        self.services.rules.took_templates(&self.key, taken.err());
    }

    /// Starts replication for matching indices that are not yet followed, limiting the number of
    /// concurrent bootstraps.
    async fn follow_new(&self, there: &wire::WatchIndicesResponse) {
        let mut copying: Vec<String> = Vec::new();
        loop {
            let state = self.services.cluster.state();
            let attempts = self.services.rules.of(&self.key).attempts;
            let (start, _) = candidates(&self.rule, there, &state, &attempts, clock::wall_millis());
            if start.is_empty() {
                return;
            }

            // Each bootstrap of this round holds a slot until its shards have started.
            copying.retain(|index| is_copying(&state, index));
            let limit = AUTOFOLLOW_STARTS.get(&state);
            let free = limit.saturating_sub(copying.len());
            if free == 0 {
                let context = Context::with_timeout(Subject::Node, ACTION, SLOT_WAIT);
                let done =
                    |state: &ClusterState| copying.iter().any(|index| !is_copying(state, index));
                self.services.cluster.wait_until(&context, done).await;
                continue;
            }

            let batch: Vec<(String, String)> = start.into_iter().take(free).collect();
            tandem_common::join_all(
                batch
                    .iter()
                    .map(|(leader, follower)| self.start_one(leader, follower)),
            )
            .await;
            copying.extend(batch.into_iter().map(|(_, follower)| follower));
        }
    }

    async fn start_one(&self, leader_index: &str, follower_index: &str) {
        let request = StartRequest {
            follower_index: follower_index.to_owned(),
            leader_alias: Some(self.rule.leader_alias.clone()),
            leader_index: Some(leader_index.to_owned()),
            settings: self.rule.settings.clone(),
            rule: Some(self.key.clone()),
            roles: self.rule.roles.clone(),
            accepts_filtered_source: self.rule.accepts_filtered_source,
            ..StartRequest::default()
        };
        let context = Context::with_timeout(Subject::Node, ACTION, START_TIMEOUT);
        let failure = api::start(&self.services, &context, request).await.err();

        // The record tells the next round when to try again.
        let now = clock::wall_millis();
        let retry_millis = failure.as_ref().map_or(0, |error| {
            now + millis(retry_after(&self.services.cluster.state(), error))
        });
        match &failure {
            None => log::info!(
                rule = self.key,
                leader_index,
                follower_index,
                "a new index is followed"
            ),
            Some(error) => {
                log::warn!(rule = self.key, leader_index, follower_index, %error, "a new index is not followed")
            }
        }
        let attempt = Attempt {
            follower_index: follower_index.to_owned(),
            at_millis: now,
            failure,
            retry_millis,
        };
        self.services.rules.record(&self.key, leader_index, attempt);
    }

    /// Reports each follower name conflict once, so that operators know why the index is not
    /// replicated.
    async fn report_taken(&self, there: &wire::WatchIndicesResponse) {
        let attempts = self.services.rules.of(&self.key).attempts;
        let (_, mut taken) = candidates(
            &self.rule,
            there,
            &self.services.cluster.state(),
            &attempts,
            clock::wall_millis(),
        );
        taken.retain(|(leader, _)| !attempts.contains_key(leader));
        let context = Context::with_timeout(Subject::Node, ACTION, EXAMINE_TIMEOUT);
        join_in_batches(
            EXAMINED_AT_ONCE,
            taken
                .iter()
                .map(|(leader, follower)| self.report_one(&context, leader, follower)),
        )
        .await;
    }

    async fn report_one(&self, context: &Context, leader_index: &str, follower_index: &str) {
        let leader = (self.rule.leader_alias.as_str(), self.rule.roles.as_ref());
        let examined = Box::pin(resync::examine(
            &self.services,
            context,
            leader,
            leader_index,
            follower_index,
        ));
        let error = match clock::timeout(context.remaining(), examined).await {
            Some(Ok(Some(blocker))) => blocker.error(follower_index),
            // Also used if the histories could not be compared: following this advice loses no
            // data.
            _ => resync::left_to_operator(leader_index, follower_index),
        };

        log::warn!(rule = self.key, leader_index, follower_index, %error, "the name of a follower is taken");
        let attempt = Attempt {
            follower_index: follower_index.to_owned(),
            at_millis: clock::wall_millis(),
            failure: Some(error),
            retry_millis: 0,
        };
        self.services.rules.record(&self.key, leader_index, attempt);
    }
}

/// Returns the command that pauses a rule. The rule of a group is paused with its group.
fn pause_command(state: &ClusterState, rule: &FollowRule) -> Command {
    let Some(group) = state
        .groups
        .values()
        .find(|group| group.rule.name == rule.name)
    else {
        return Command::PauseFollowRule(PauseFollowRule {
            leader_alias: rule.leader_alias.clone(),
            name: rule.name.clone(),
            paused: true,
            forgets_position: false,
        });
    };
    let cause = PauseCause::Other;
    let reason = cause.reason("the task of the group was cancelled by user");
    let pause = PauseGroup {
        group: group.name.clone(),
        reason,
        cause: Some(cause),
    };
    Command::Group(Box::new(GroupCommand::Pause(pause)))
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// Returns the delay before retrying a start: short for transient errors and blocks, otherwise the
/// configured retry interval.
fn retry_after(state: &ClusterState, error: &Error) -> Duration {
    // A block, a missing permission or the limit of shards is often lifted soon.
    let class = error.class();
    let is_transient = error.is_retryable()
        || matches!(
            class,
            ErrorClass::Unavailable | ErrorClass::Unanswered | ErrorClass::Internal
        );
    let is_blocked = class == ErrorClass::Forbidden || matches!(error, Error::Validation { .. });
    if is_transient || is_blocked {
        RETRY_START
    } else {
        AUTOFOLLOW_RETRY.get(state).unwrap_or_default()
    }
}

/// Returns whether a follower is still bootstrapping.
fn is_copying(state: &ClusterState, index: &str) -> bool {
    state
        .indices
        .get(index)
        .is_some_and(|index| !index.all_shards_have_started())
}

/// (leader index name, follower index name).
type Pair = (String, String);

/// Returns (indices to start now, indices whose follower name is already taken). Pure.
fn candidates(
    rule: &FollowRule,
    there: &wire::WatchIndicesResponse,
    state: &ClusterState,
    attempts: &BTreeMap<String, Attempt>,
    now_millis: i64,
) -> (Vec<Pair>, Vec<Pair>) {
    let mut start = Vec::new();
    let mut taken = Vec::new();
    // Such a group starts its members itself.
    if state
        .groups
        .values()
        .any(|group| group.rule.name == rule.name && group.takes_metadata())
    {
        return (start, taken);
    }

    let came_from_here = |index: &wire::WatchedIndex| {
        !index.leader_cluster.is_empty() && index.leader_cluster == state.cluster_uuid
    };
    for index in there
        .indices
        .iter()
        .filter(|index| names::is_visible(index) && !came_from_here(index))
    {
        let Some(follower) = rule.follower_of(&index.name) else {
            continue;
        };
        // The leader may keep an index longer than the follower's policy does.
        if is_followed(state, rule, &index.name, &follower)
            || state.lifecycle.was_deleted(&IndexUuid(index.uuid.clone()))
        {
            continue;
        }

        let pair = (index.name.clone(), follower);
        let waits = attempts
            .get(&index.name)
            .is_some_and(|attempt| attempt.retry_millis > now_millis);
        if state.has_real_index(&pair.1) || state.replications.contains_key(&pair.1) {
            taken.push(pair);
        } else if !waits && index.primaries_active {
            start.push(pair);
        }
    }
    (start, taken)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Settings;
    use tandem_state::IndexOrigin;
    use tandem_state::command::{CreateIndex, Facts};

    fn rule() -> FollowRule {
        FollowRule {
            name: "r".into(),
            leader_alias: "east".into(),
            pattern: "l*".into(),
            ..FollowRule::default()
        }
    }

    fn watched(name: &str) -> wire::WatchedIndex {
        let uuid = format!("u-{name}");
        wire::WatchedIndex {
            name: name.into(),
            uuid,
            is_open: true,
            primaries_active: true,
            ..wire::WatchedIndex::default()
        }
    }

    fn leaders(found: &[Pair]) -> Vec<&str> {
        found.iter().map(|(leader, _)| leader.as_str()).collect()
    }

    fn state_with(name: &str) -> ClusterState {
        let mut state = ClusterState::default();
        let create = CreateIndex {
            name: name.into(),
            uuid: IndexUuid(name.into()),
            creation_date: 1,
            settings: Settings::new(),
            mapping: Default::default(),
            aliases: Default::default(),
            origin: IndexOrigin::Empty,
            histories: Vec::new(),
        };
        Command::CreateIndex(create)
            .apply(&mut state, &mut Facts::new(1, 1))
            .unwrap();
        state
    }

    #[test]
    fn open_visible_and_active_indices_are_started() {
        let closed = wire::WatchedIndex {
            is_open: false,
            ..watched("l-closed")
        };
        let hidden = wire::WatchedIndex {
            is_hidden: true,
            ..watched("l-hidden")
        };
        let not_yet = wire::WatchedIndex {
            primaries_active: false,
            ..watched("l-new")
        };
        let indices = vec![
            watched("l1"),
            closed,
            hidden,
            not_yet,
            watched("m1"),
            watched("l2"),
        ];
        let there = wire::WatchIndicesResponse {
            indices,
            ..Default::default()
        };
        let (start, taken) = candidates(&rule(), &there, &state_with("l2"), &BTreeMap::new(), 5);
        assert_eq!((leaders(&start), leaders(&taken)), (vec!["l1"], vec!["l2"]));
    }

    #[test]
    fn a_backing_index_is_followed_for_its_data_stream_until_a_policy_deletes_its_follower() {
        let backing = |name| wire::WatchedIndex {
            is_hidden: true,
            ..watched(name)
        };
        let indices = vec![
            backing(".ds-logs-000001"),
            backing(".ds-logs-000002"),
            backing(".ds-metrics-000001"),
        ];
        let there = wire::WatchIndicesResponse {
            indices,
            ..Default::default()
        };
        let mut state = ClusterState::default();
        Arc::make_mut(&mut state.lifecycle)
            .deleted_leaders
            .push_back(IndexUuid("u-.ds-logs-000001".into()));
        assert_eq!(
            leaders(&candidates(&rule(), &there, &state, &BTreeMap::new(), 5).0),
            [".ds-logs-000002"]
        );
    }

    #[test]
    fn an_index_replicated_from_this_cluster_is_not_followed_back() {
        let state = ClusterState {
            cluster_uuid: "west".into(),
            ..ClusterState::default()
        };
        let copy = |of: &str, name| wire::WatchedIndex {
            leader_cluster: of.into(),
            ..watched(name)
        };
        let there = wire::WatchIndicesResponse {
            indices: vec![copy("west", "l1"), copy("north", "l2")],
            ..Default::default()
        };
        assert_eq!(
            leaders(&candidates(&rule(), &there, &state, &BTreeMap::new(), 5).0),
            ["l2"]
        );
    }

    #[test]
    fn a_failed_start_waits_until_its_retry_is_due() {
        let there = wire::WatchIndicesResponse {
            indices: vec![watched("l1")],
            ..Default::default()
        };
        let failed = Attempt {
            follower_index: "l1".into(),
            at_millis: 1,
            failure: Some(Error::internal("x")),
            retry_millis: 100,
        };
        let attempts = BTreeMap::from([("l1".to_owned(), failed)]);
        assert!(
            candidates(&rule(), &there, &ClusterState::default(), &attempts, 99)
                .0
                .is_empty()
        );
        assert_eq!(
            candidates(&rule(), &there, &ClusterState::default(), &attempts, 100)
                .0
                .len(),
            1
        );
    }

    #[test]
    fn transient_errors_are_retried_sooner_than_permanent_ones() {
        let state = ClusterState::default();
        assert_eq!(retry_after(&state, &Error::unreachable("x")), RETRY_START);
        assert_eq!(
            retry_after(&state, &Error::Forbidden { reason: "x".into() }),
            RETRY_START
        );
        assert_eq!(
            retry_after(&state, &Error::illegal_argument("x")),
            Duration::from_secs(3_600)
        );
    }
}
