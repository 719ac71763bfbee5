//! The cluster manager runs all preflight checks in rounds, and keeps the last round in memory.
//! Other nodes ask it for the result.
//!
//! A round begins when something that the preflight checks depend on has changed, and at a fixed
//! pace for what no cluster state shows: files, stores and the leader. A pause in proportion to its
//! duration follows, so that a large cluster spends only a part of one thread on it.

use super::Preflights;
use super::compare::{self, Heard};
use super::plan::{self, Scope};
use crate::election::requests::ask_manager;
use crate::observe::readiness::ACTION;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, Result, Subject, blocking, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tokio::sync::watch;

/// The time between two rounds while all preflight checks pass.
const INTERVAL: Duration = Duration::from_secs(30);
/// The same while one fails.
const FAILING_INTERVAL: Duration = Duration::from_secs(5);
/// A person's request takes a round that began this long ago for recent.
const RECENT: Duration = Duration::from_secs(2);
/// The pause after a round is this many times its duration, within the bounds below.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// How often the task looks whether the interval is over.
const TICK: Duration = Duration::from_secs(1);
/// How long a request waits for a round.
const WAIT_MAX: Duration = Duration::from_secs(4);
/// How long the cluster manager may take to answer, besides that.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);
/// How many plans are run at once.
const AT_ONCE: usize = 4;

/// Which result a request waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Want {
    /// It does not wait.
    Last,
    /// One for the present cluster state.
    Current,
    /// One that is also [`RECENT`], unless rounds take long.
    Recent,
}

/// What the requests and the task tell each other.
#[derive(Default)]
struct Rounds {
    last: watch::Sender<Option<Arc<Round>>>,
    /// A request wants a round that begins at this time or later.
    wanted_from: watch::Sender<Option<Instant>>,
}

struct Round {
    state: Arc<ClusterState>,
    began: Instant,
    began_millis: i64,
    took: Duration,
    results: BTreeMap<Scope, (Preflights, Heard)>,
}

impl Round {
    fn age(&self) -> Duration {
        clock::now().saturating_duration_since(self.began)
    }

    fn covers(&self, state: &ClusterState) -> bool {
        self.state.version >= state.version || plan::stands_for(&self.state, state)
    }

    fn is_over(&self, state: &ClusterState, wanted_from: Option<Instant>) -> bool {
        let has_passed = |preflights: &Preflights| {
            preflights.failed.is_empty()
                && preflights.own_error.is_none()
                && preflights.leader_error.is_none()
                && preflights.archive_problem.is_none()
        };
        let interval = if self
            .results
            .values()
            .all(|(preflights, _)| has_passed(preflights))
        {
            INTERVAL
        } else {
            FAILING_INTERVAL
        };
        self.age() >= self.took + interval
            || wanted_from.is_some_and(|from| from > self.began)
            || !self.covers(state)
    }
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The cluster manager's last result for a scope, if it has one.
    GetPreflights(scope: Scope, want: Want) -> Option<Preflights>, "Readiness/Trials" => "Readiness/Trials" {
        Ok(result_here(services, &scope, want).await)
    }
}

/// Returns the last result for a scope.
///
/// # Errors
/// There is none, or the cluster manager does not answer.
#[tandem_common::boxed]
pub(super) async fn result(services: &CcrServices, scope: Scope, want: Want) -> Result<Preflights> {
    let context = Context::with_timeout(
        Subject::Node,
        ACTION,
        if want == Want::Last {
            ANSWER_LIMIT
        } else {
            ANSWER_LIMIT + WAIT_MAX
        },
    );
    let found = ask_manager(services, &context, GetPreflights(scope, want)).await?;
    found.ok_or_else(|| Error::ResourceNotFound {
        reason: "the first ones have not ended yet".to_owned(),
    })
}

#[tandem_common::boxed]
async fn result_here(services: &CcrServices, scope: &Scope, want: Want) -> Option<Preflights> {
    let rounds = services.memory::<Rounds>();
    let state = services.cluster.state();
    let now = clock::now();
    let last = rounds.last.borrow().clone();
    let wants_newer = want == Want::Recent
        && last
            .as_ref()
            .is_some_and(|last| last.age() > RECENT.max(last.took * PAUSE_FACTOR));
    // This also wakes the task of a node that has just been elected.
    if wants_newer || last.is_none() {
        rounds.wanted_from.send_replace(Some(now));
    }
    if want != Want::Last {
        let awaits_newer = wants_newer && last.is_some_and(|last| last.took < RECENT);
        let is_wanted =
            |round: &Arc<Round>| round.covers(&state) && (!awaits_newer || round.began >= now);
        let mut ended = rounds.last.subscribe();
        clock::timeout(WAIT_MAX, async {
            ended
                .wait_for(|round| round.as_ref().is_some_and(is_wanted))
                .await
                .is_ok()
        })
        .await;
    }
    let round = rounds.last.borrow().clone()?;
    let (preflights, _) = round.results.get(scope)?;
    Some(Preflights {
        tried_at_millis: round.began_millis,
        age: round.age(),
        is_outdated: !round.covers(&state),
        ..preflights.clone()
    })
}

/// Starts the task that runs the rounds while this node is the cluster manager of a cluster that
/// follows another.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("trials", async move {
        let rounds = services.memory::<Rounds>();
        let mut states = services.cluster.watch();
        let mut wishes = rounds.wanted_from.subscribe();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            let wanted_from: Option<Instant> = *wishes.borrow_and_update();
            let last = rounds.last.borrow().clone();
            let follows = !state.replications.is_empty()
                || state.groups.values().any(|group| group.is_followed());
            let is_on_duty = follows && services.cluster.is_manager();
            let mut pause = PAUSE_MIN;
            if !is_on_duty {
                rounds.last.send_replace(None);
            } else if last
                .as_ref()
                .is_none_or(|last| last.is_over(&state, wanted_from))
            {
                let round = run(&services, state, last.as_deref()).await;
                pause = (round.took * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
                rounds.last.send_replace(Some(Arc::new(round)));
            }
            clock::sleep(pause).await;
            tokio::select! {
                biased;
                changed = states.changed() => if changed.is_err() { return },
                changed = wishes.changed() => if changed.is_err() { return },
                () = clock::sleep(TICK), if follows => {}
            }
        }
    });
}

#[tandem_common::boxed]
async fn run(services: &CcrServices, state: Arc<ClusterState>, last: Option<&Round>) -> Round {
    let began = clock::now();
    let began_millis = clock::wall_millis();
    let planned = Arc::clone(&state);
    let plans = blocking::run(move || Ok(plan::all(&planned))).await;
    let mut scopes = Vec::new();
    let mut runs = Vec::new();
    // A scope without a result is not ready.
    for plan in plans
        .inspect_err(|error| log::warn!(%error, "the preflight checks could not be planned"))
        .unwrap_or_default()
    {
        let heard = last
            .and_then(|last| last.results.get(&plan.scope))
            .map(|(_, heard)| heard.clone())
            .unwrap_or_default();
        scopes.push(plan.scope.clone());
        runs.push(compare::run(services, plan, heard));
    }
    let results = tandem_common::join_in_batches(AT_ONCE, runs).await;
    let took = clock::now().saturating_duration_since(began);
    Round {
        state,
        began,
        began_millis,
        took,
        results: scopes.into_iter().zip(results).collect(),
    }
}
