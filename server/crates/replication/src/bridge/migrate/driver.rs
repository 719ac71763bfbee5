//! The task of each migration on the cluster manager. It repeats the step of the present phase until that is done or given up.

use super::{cutover, entering, following, rollback, store};
use crate::CcrServices;
use crate::bridge::Connection;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::backoff::Backoff;
use tandem_common::env::clock;
use tandem_common::units::format_time;
use tandem_common::{Action, Context, Error, Reconciler, Result, Subject, log};
use tandem_state::ClusterState;
use tandem_state::migration::{Migration, Phase};

const ACTION: Action = Action("internal:replication/migration");
/// How often a node checks whether it has become the cluster manager, while a migration is not at its end.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often a lasting phase looks for new indices.
const SETTLED_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest and the longest pause between two attempts at a step.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));
/// The deadline that an attempt passes on to what it calls.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(120);

/// One attempt at the step of a phase.
pub(super) struct Attempt<'a> {
    pub(super) services: &'a CcrServices,
    pub(super) context: Context,
    pub(super) connection: Connection,
    /// What the attempt changes here is stored, whatever its outcome.
    pub(super) migration: Migration,
}

/// The outcome of an attempt.
pub(super) enum Step {
    /// The migration goes on to this phase.
    Next(Phase),
    /// With what it waits for, if anything.
    Stay(Option<String>),
}

impl Attempt<'_> {
    /// How long the migration has been in its phase.
    pub(super) fn elapsed(&self) -> Duration {
        elapsed(&self.migration)
    }

    /// The names of the indices.
    pub(super) fn names(&self) -> Vec<String> {
        self.migration.indices.keys().cloned().collect()
    }
}

fn elapsed(migration: &Migration) -> Duration {
    Duration::from_millis(u64::try_from(clock::wall_millis() - migration.since_millis).unwrap_or(0))
}

/// Starts the loop that runs the migrations whenever this node is the cluster manager.
pub fn start_driver(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("migrations", async move {
        let (mut running, mut states) = (Reconciler::restarting(&services.tasks, "migration"), services.cluster.watch());
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            let is_at_end = |migration: &Migration| matches!(migration.phase, Phase::RolledBack | Phase::Finished);
            let open: Vec<(String, ())> =
                state.migrations.iter().filter(|(_, one)| !is_at_end(one)).map(|(alias, _)| (alias.clone(), ())).collect();
            let limit = if open.is_empty() { SETTLED_INTERVAL } else { LOOK_INTERVAL };
            running
                .reconcile(open.into_iter().filter(|_| services.cluster.is_manager()), |alias, ()| drive(services.clone(), alias.clone()));
            if let Some(Err(_)) = clock::timeout(limit, states.changed()).await {
                return;
            }
        }
    });
}

async fn drive(services: CcrServices, alias: String) {
    let mut backoff = Backoff::new(PAUSES.0, PAUSES.1, Duration::ZERO);
    // A deposed cluster manager must not block or unblock the old cluster.
    while let Some(Ok(_)) = clock::timeout(SETTLED_INTERVAL, services.cluster.confirm_manager()).await {
        let before = services.cluster.state();
        let Some(seen) = before.migrations.get(&alias) else { return };
        let next = attempt(&services, &alias, seen).await;
        let pause = if next.phase.is_settled() && next.detail.is_none() { SETTLED_INTERVAL } else { backoff.step() };
        let (has_moved, has_changed) = (next.phase != seen.phase, Migration { detail: seen.detail.clone(), ..next.clone() } != **seen);
        if has_moved {
            log::info!(alias, phase = ?next.phase, failure = next.failure, "a migration goes on");
            backoff.reset();
        }
        let is_news = next != **seen;
        let is_stored = is_news && store(&services, &Context::background(ACTION), &alias, Some(seen.revision), Some(next)).await.is_ok();
        if !(has_changed && is_stored) {
            let revision = seen.revision + u64::from(is_stored);
            let has_news = |now: &ClusterState| {
                now.migrations.get(&alias).is_none_or(|now| now.revision != revision) || now.indices.len() != before.indices.len()
            };
            services.cluster.wait_for(&Context::with_timeout(Subject::Node, ACTION, pause), |now| has_news(now).then_some(())).await;
        }
    }
}

/// Returns the migration after one attempt.
#[tandem_common::boxed]
async fn attempt(services: &CcrServices, alias: &str, seen: &Migration) -> Migration {
    let connection = match Connection::get(services, alias) {
        Ok(connection) => connection,
        Err(error) => return Migration { detail: Some(format!("on the cluster manager: {error}")), ..seen.clone() },
    };
    let context = Context::with_timeout(Subject::Node, ACTION, ATTEMPT_LIMIT);
    let mut attempt = Attempt { services, context, connection, migration: seen.clone() };
    let outcome = match seen.phase {
        Phase::Following => following::keep_up(&mut attempt).await,
        Phase::CatchingUp => cutover::catch_up(&mut attempt).await,
        Phase::StoppingWrites => cutover::stop_writes(&attempt).await,
        Phase::Draining => cutover::drain(&mut attempt).await,
        Phase::Unblocking => cutover::unblock(&attempt).await,
        Phase::Promoting => cutover::promote(&attempt).await,
        Phase::StartingPush => cutover::start_push(&attempt).await,
        Phase::Moved => rollback::push_new_indices(&mut attempt).await,
        Phase::DrainingPush => rollback::drain(&mut attempt).await,
        Phase::Reopening => rollback::reopen(&attempt).await,
        Phase::Restoring => rollback::restore(&attempt).await,
        Phase::Finishing => rollback::finish(&mut attempt).await,
        Phase::RolledBack | Phase::Finished => Ok(Step::Stay(None)),
    };
    let waited = attempt.elapsed();
    decide(attempt.migration, outcome, waited)
}

/// The error of a step that trying again cannot mend.
pub(super) fn failed(reason: String) -> Error {
    Error::named("migration_exception", 400, reason)
}

/// Returns the migration after an attempt with this outcome.
fn decide(migration: Migration, outcome: Result<Step>, waited: Duration) -> Migration {
    let (detail, is_lasting) = match outcome {
        Ok(Step::Next(phase)) => return entering(&migration, phase),
        Ok(Step::Stay(detail)) => (detail, false),
        Err(error) => (Some(error.to_string()), matches!(error.status(), 400..=405)),
    };
    let (retreat, limit) = match migration.phase {
        Phase::CatchingUp => (Phase::Following, Duration::MAX),
        Phase::StoppingWrites | Phase::Draining => (Phase::Unblocking, migration.drain_timeout),
        Phase::DrainingPush => (Phase::Reopening, migration.drain_timeout),
        _ => return Migration { detail, ..migration },
    };
    let failure = match detail {
        detail if is_lasting => detail,
        detail if waited >= limit => {
            Some(format!("[drain_timeout] of [{}] has passed: {}", format_time(limit), detail.unwrap_or_default()))
        }
        detail => return Migration { detail, ..migration },
    };
    Migration { failure, ..entering(&migration, retreat) }
}
