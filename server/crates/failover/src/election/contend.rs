//! The task of a group that this cluster may lead. It feeds the cluster state and the time to the
//! [`Contender`] state machine, and executes the steps that it returns.

use super::Report;
use super::overload;
use super::peer_condition::PeerConditions;
use super::release::Resignation;
use super::voting::Voters;
use super::{Reports, background, calls, commit, reclaim, situation, voting};
use crate::group::{node_condition, synchronous};
use crate::{group, peers};
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt as _};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_cluster::lead::{
    Contender, Fault, Reply, Request, Situation, StandbyFitness, Standing, Step,
};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, log};
use tandem_following::CcrServices;
use tandem_protection::faults::{self, NodeConditions};
use tandem_protection::fitness;
use tandem_state::ClusterState;
use tandem_state::groups::Peer;
use tandem_state::lead::{Candidacy, Mode, Record, Version};

/// The maximum interval between two polls of the state machine, if its lease is short or a call is
/// under way.
const SHORT_TICK: Duration = Duration::from_millis(40);
/// A lease of at least this many of the node's ticks is not short.
const TICKS_PER_LEASE: u32 = 20;
/// The timeout of a commit, and of the confirmation of the cluster manager.
const COMMIT_LIMIT: Duration = Duration::from_secs(3);
/// How long a standby gives the leader to elect a cluster manager after a planned resignation.
const ELECTION_WAIT: Duration = Duration::from_secs(12);
/// The timeout of a promotion or a rejoin.
const WORK_LIMIT: Duration = Duration::from_secs(60);

/// A kind of background work. At most one job of each kind runs at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Job {
    Commit,
    Compare,
    Fence,
    Lag,
    Nodes,
    Promote,
    Rejoin,
}

enum Done {
    /// A request, when it was sent, and the reply.
    Call(Request, Instant, Result<Reply>),
    Fence(u64),
    /// The version of the record, if the follower has caught up under it.
    Compared(Option<Version>),
    /// When the lag was requested, and its value.
    Lag(Instant, Option<Duration>),
    Nodes(NodeConditions),
    Job(Job, Result<()>),
}

struct Task<'a> {
    services: &'a CcrServices,
    group: &'a str,
    id: &'a str,
    term: u64,
    began: Instant,
    contender: Contender,
    situation: Situation,
    lag: Option<(Instant, Duration)>,
    nodes: NodeConditions,
    /// Since when this cluster's voter could vote for it.
    free_since: Option<Instant>,
    /// Since when promotions or rejoins have failed without a success.
    failing_since: Option<Instant>,
    report: Report,
    /// The sending time of the last request that the witness has answered without a newer record.
    witness_asked: Option<Instant>,
    running: FuturesUnordered<BoxFuture<'a, Done>>,
    /// For each job, when it may begin again; `None` while it runs.
    jobs: BTreeMap<Job, Option<Instant>>,
}

/// Runs until this node is no longer the cluster manager, or its cluster no longer a candidate.
#[tandem_common::boxed]
pub(super) async fn run(services: &CcrServices, group: &str, id: &str) {
    let Some(Ok(term)) = clock::timeout(COMMIT_LIMIT, services.cluster.confirm_manager()).await
    else {
        return;
    };
    let mut task = Task {
        services,
        group,
        id,
        term,
        began: clock::now(),
        contender: Contender::default(),
        situation: Situation::default(),
        lag: None,
        free_since: None,
        failing_since: None,
        nodes: NodeConditions::new(),
        report: Report::default(),
        witness_asked: None,
        running: FuturesUnordered::new(),
        jobs: BTreeMap::new(),
    };

    let mut states = services.cluster.watch();
    let mut seen = None::<Arc<ClusterState>>;
    while services.cluster.manager_term() == Some(term) {
        let state = Arc::clone(&states.borrow_and_update());
        let Some(candidacy) = state
            .candidacy(group)
            .filter(|candidacy| candidacy.lead.id == id)
        else {
            return;
        };

        // What follows from the cluster state is computed once for each state, not at every poll.
        if seen.as_ref().is_none_or(|seen| !Arc::ptr_eq(seen, &state)) {
            log_change(
                seen.as_ref()
                    .and_then(|seen| seen.candidacy(group))
                    .map(Candidacy::record),
                candidacy.record(),
            );
            task.read_state(&state, candidacy);
            seen = Some(Arc::clone(&state));
        }
        task.poll(candidacy);

        let is_idle = candidacy.record().terms.lease >= clock::TICK * TICKS_PER_LEASE
            && task.running.is_empty();
        let done = tokio::select! {
            Some(done) = task.running.next() => Some(done),
            changed = states.changed() => if changed.is_ok() { None } else { return },
            () = clock::sleep(if is_idle { clock::until_tick() } else { SHORT_TICK }) => None,
        };
        if let Some(done) = done {
            task.handle_done(done);
        }
    }
}

impl<'a> Task<'a> {
    fn read_state(&mut self, state: &ClusterState, candidacy: Candidacy<'_>) {
        self.contender
            .introduce(state.presence(&self.services.cluster.local_node().http_address));
        self.situation.is_copy = self.contender.is_copy(candidacy);
        let group = state.groups.get(self.group);

        self.situation =
            situation::from_state(state, self.group, clock::wall_millis(), self.situation);
        self.report.unfit = if self.situation.is_fit {
            None
        } else {
            group.and_then(|group| fitness::unfitness(state, group))
        };
        self.find_fault(state);
    }

    fn find_fault(&mut self, state: &ClusterState) {
        self.report.fault = state
            .groups
            .get(self.group)
            .and_then(|group| faults::find(state, group, &self.nodes));
    }

    fn own_fitness(&self, record: &Record) -> StandbyFitness {
        let would_be_elected = self.report.objections.is_empty()
            && self.report.voters.get(&record.terms.witness.uuid) == Some(&None);
        if self.situation.fault.is_some()
            || self.situation.is_in_maintenance
            || !would_be_elected
            || node_condition::is_stopping(self.services)
        {
            StandbyFitness::Unfit
        } else if self.nodes.values().any(|node| node.is_low_on_disk) {
            StandbyFitness::LowOnDisk
        } else {
            StandbyFitness::Fit
        }
    }

    fn report_handover(&mut self, candidacy: Candidacy<'_>) {
        let is_handing_over = self.contender.is_handing_over();
        if is_handing_over
            && !self.report.is_handing_over
            && let Some((_, reason)) = &self.report.fault
        {
            let to = candidacy.record().name_of(candidacy.other());
            log::warn!(
                group = self.group,
                to,
                reason,
                "this cluster cannot take all writes, and lets its standby take over"
            );
        }
        self.report.is_handing_over = is_handing_over;
    }

    fn poll(&mut self, candidacy: Candidacy<'_>) {
        let services = self.services;
        let group = self.group;
        let record = candidacy.record();
        let now = clock::lease_now();
        self.situation.is_free =
            services
                .memory::<Voters>()
                .is_free_for(self.term, candidacy.me, record);
        self.situation.hears_other = services
            .memory::<Voters>()
            .hears_other(self.term, candidacy);
        self.situation.is_in_maintenance = record
            .terms
            .maintenance_until(clock::wall_millis())
            .is_some();
        self.situation.lag = self
            .lag
            .map(|(asked, lag)| lag + now.saturating_duration_since(asked));

        if self.situation.follows
            && !record.terms.max_loss.is_zero()
            && self.try_begin(Job::Lag, now)
        {
            self.running.push(Box::pin(async move {
                Done::Lag(now, situation::lag(services, group).await)
            }));
        }

        self.situation.fault = self.report.fault.as_ref().map(|(fault, _)| match fault {
            // Under overload a healthy node may be removed, and is back within seconds.
            Fault::ShardLost if services.cluster.is_overloaded() => Fault::ShardRecovering,
            other => *other,
        });
        self.situation.own_fitness = self.own_fitness(record);
        self.situation.standby_fitness = services
            .memory::<PeerConditions>()
            .fitness(record)
            .map(|(fitness, _)| fitness);
        self.situation.is_manager_leaving = services
            .memory::<Resignation>()
            .is_planned
            .load(Ordering::Relaxed);
        self.situation.is_switchover_deserted =
            reclaim::is_switchover_deserted(services, candidacy, self.began.elapsed());

        // A leader that elects a cluster manager as planned, or is overloaded, gets more time than
        // its lease.
        self.free_since = self
            .situation
            .is_free
            .then(|| self.free_since.unwrap_or(now));
        let extra_wait = overload::extra_wait(services);
        self.situation.is_leader_busy = services
            .memory::<PeerConditions>()
            .is_electing(record, ELECTION_WAIT + extra_wait)
            || self
                .free_since
                .is_some_and(|since| now < since + extra_wait);

        if self.try_begin(Job::Nodes, now) {
            self.running.push(Box::pin(async move {
                Done::Nodes(node_condition::of_cluster(services).await)
            }));
        }

        if let Some(lease) = self.contender.lease(record)
            && candidacy.is_holder()
        {
            services.cluster.extend_lead(self.id, lease);
        }

        for step in self.contender.poll(candidacy, &self.situation, now) {
            self.start(step, candidacy, now);
        }
        self.report_handover(candidacy);

        let standing = Standing::of(candidacy, &self.situation);
        let would_take_over = record.terms.mode == Mode::Observe
            && !candidacy.is_holder()
            && standing.may_stand()
            && self.contender.could_win(record, now);
        if would_take_over && !self.report.would_take_over {
            log::warn!(
                group,
                "this cluster would take the replication group over now, but its failover only observes"
            );
        }
        self.report.standing = Some(standing);
        self.report.would_take_over = would_take_over;

        let objection =
            |voter: &Peer| Some((voter.uuid.clone(), self.contender.objection(&voter.uuid)?));
        self.report.objections = record.voters().filter_map(objection).collect();
        self.report.clones = self.contender.clones(record);
        self.report.is_copy = self.situation.is_copy;
        self.report.is_stranger = self.contender.is_stranger(candidacy);
        services.memory::<Reports>().0.lock().insert(
            self.id.to_owned(),
            (self.report.clone(), self.witness_asked),
        );
    }

    fn start(&mut self, step: Step, candidacy: Candidacy<'_>, now: Instant) {
        let services = self.services;
        let group = self.group;
        let id = self.id;
        let work: BoxFuture<'a, Done> = match step {
            Step::Send(request) => {
                let me = candidacy.me.to_owned();
                Box::pin(async move {
                    let reply = clock::timeout(
                        request.record.terms.call_limit(),
                        send(services, &me, &request),
                    )
                    .await;
                    Done::Call(
                        request,
                        now,
                        reply.unwrap_or_else(|| {
                            Err(Error::Timeout {
                                reason: "no reply in time".into(),
                            })
                        }),
                    )
                })
            }
            Step::Commit(change) if self.try_begin(Job::Commit, now) => Box::pin(async move {
                Done::Job(
                    Job::Commit,
                    commit(services, &background(COMMIT_LIMIT), id, change)
                        .await
                        .map(drop),
                )
            }),
            Step::Fence(fence) if self.try_begin(Job::Fence, now) => Box::pin(async move {
                situation::fence(services, group).await;
                Done::Fence(fence)
            }),
            Step::Compare if self.try_begin(Job::Compare, now) => Box::pin(async move {
                let state = services.cluster.state();
                let version = state
                    .candidacy(group)
                    .filter(|candidacy| candidacy.is_settled())
                    .map(|candidacy| candidacy.record().version());
                let has_caught_up =
                    version.is_some() && synchronous::has_caught_up(services, &state, group).await;
                Done::Compared(if has_caught_up { version } else { None })
            }),
            Step::Promote if self.try_begin(Job::Promote, now) => {
                let last_renewal = services
                    .memory::<PeerConditions>()
                    .last_renewal(candidacy.record());
                Box::pin(async move {
                    Done::Job(
                        Job::Promote,
                        group::open(services, &background(WORK_LIMIT), group, last_renewal).await,
                    )
                })
            }
            Step::Rejoin if self.try_begin(Job::Rejoin, now) => {
                let record = Arc::clone(&candidacy.vote.record);
                Box::pin(async move { Done::Job(Job::Rejoin, rejoin(services, &record).await) })
            }
            _ => return,
        };
        self.running.push(work);
    }

    /// Marks a job as running. Returns `false` if it is already running or is backing off.
    fn try_begin(&mut self, job: Job, now: Instant) -> bool {
        let next = self.jobs.entry(job).or_insert(Some(now));
        next.take_if(|next| *next <= now).is_some()
    }

    fn handle_done(&mut self, done: Done) {
        let group = self.group;
        let now = clock::lease_now();
        let (job, pause_millis) = match done {
            Done::Call(request, sent, reply) => {
                self.contender
                    .hear(&request, reply.as_ref().ok(), sent, now);
                if request.to == request.record.terms.witness.uuid
                    && reply.as_ref().is_ok_and(|reply| reply.newer.is_none())
                {
                    self.witness_asked = Some(sent);
                }

                // A resigning cluster manager waits until the standby has heard of its resignation.
                let is_from_standby = reply.is_ok()
                    && request.to == request.record.other(&request.record.holder).uuid;
                if is_from_standby
                    && request
                        .caller
                        .as_ref()
                        .is_some_and(|caller| caller.is_manager_leaving)
                {
                    self.services
                        .memory::<Resignation>()
                        .is_announced
                        .store(true, Ordering::Relaxed);
                }

                let failure = reply.err().map(|error| error.to_string());
                if failure.is_none() && !self.report.replied.contains(&request.to) {
                    self.report.replied.insert(request.to.clone());
                }
                let voter = request.record.name_of(&request.to);
                match (
                    self.report
                        .voters
                        .insert(request.to.clone(), failure.clone())
                        .flatten(),
                    failure,
                ) {
                    (None, Some(error)) => log::warn!(
                        group,
                        voter,
                        error,
                        "a voter of a replication group does not reply"
                    ),
                    (Some(_), None) => {
                        log::info!(group, voter, "a voter of a replication group replies again")
                    }
                    _ => {}
                }
                return;
            }
            Done::Fence(fence) => {
                self.situation.fenced = fence;
                (Job::Fence, 0)
            }
            Done::Compared(version) => {
                self.situation.compared = version;
                (Job::Compare, 200)
            }
            Done::Lag(asked, lag) => {
                self.lag = lag.map(|lag| (asked, lag));
                (Job::Lag, 500)
            }
            Done::Nodes(answers) => {
                // An unhealthy node may miss a poll, so its last answer is kept. One renewal in
                // between would restart the handover.
                let state = self.services.cluster.state();
                let mut nodes = self.nodes.clone();
                nodes.retain(|node, _| state.nodes.contains_key(node));
                nodes.extend(answers);
                if nodes != self.nodes {
                    self.nodes = nodes;
                    self.find_fault(&state);
                }
                (Job::Nodes, 500)
            }
            Done::Job(Job::Commit, outcome) => (Job::Commit, if outcome.is_ok() { 0 } else { 20 }),
            Done::Job(job, outcome) => {
                let failure = outcome.err().map(|error| error.to_string());
                if failure != self.report.failure
                    && let Some(error) = &failure
                {
                    log::warn!(group, step = ?job, error, "a failover step failed; retrying");
                }
                self.failing_since = failure.is_some().then(|| self.failing_since.unwrap_or(now));
                self.report.failing_for = self
                    .failing_since
                    .map_or(Duration::ZERO, |since| now.saturating_duration_since(since));
                self.report.failure = failure;
                (job, 500)
            }
        };
        self.jobs
            .insert(job, Some(now + Duration::from_millis(pause_millis)));
    }
}

async fn send(services: &CcrServices, me: &str, request: &Request) -> Result<Reply> {
    if request.to == me {
        return voting::decide(services, me, request).await;
    }
    // A deposed cluster manager must not renew the lease with the other voters.
    services.cluster.confirm_manager().await?;
    calls::ask_voter(services, request).await
}

/// Makes the indices of a former leader follow the holder of `record`.
async fn rejoin(services: &CcrServices, record: &Record) -> Result<()> {
    // The new leader would begin to wait for a standby that is about to shut down.
    if node_condition::of_cluster(services)
        .await
        .values()
        .any(|node| node.is_stopping)
    {
        return Ok(());
    }
    let me = services.cluster.state().cluster_uuid.clone();
    let leader = peers::connection_to(services, record.other(&me), record.terms.lease).await?;
    group::follow_again(
        services,
        &background(WORK_LIMIT),
        &record.group,
        leader.alias(),
        record.terms.roles.clone(),
    )
    .await
}

fn log_change(before: Option<&Record>, record: &Record) {
    if before.is_some_and(|before| before.version() != record.version()) {
        let in_sync: Vec<&str> = record
            .in_sync
            .iter()
            .map(|successor| record.name_of(successor))
            .collect();
        log::info!(
            group = record.group,
            leader = record.name_of(&record.holder),
            epoch = record.epoch,
            phase = ?record.phase,
            heirs = in_sync.join(","),
            mode = record.terms.mode.as_str(),
            "the leader lease of a replication group has changed"
        );
    }
}
