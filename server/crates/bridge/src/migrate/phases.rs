//! Migrations as a workflow: what each phase does, how long it may wait, and where it retreats to.

use super::step::{self, Step};
use super::{cutover, entering, finish, following, rollback, store, way_back};
use crate::Connection;
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::workflow::{
    self, ATTEMPT_LIMIT, OnError, Position, Progress, Timeout, Workflow,
};
use tandem_common::{Action, Context, Error, ErrorClass, ErrorKind, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::definitions::Definitions;
use tandem_state::migration::{Migration, Phase};

const ACTION: Action = Action("internal:replication/migration");

/// A phase that is done names the next one.
pub(super) type Attempt = workflow::Attempt<Phase>;

/// What one attempt works with.
pub(super) struct Work<'a> {
    pub(super) services: &'a CcrServices,
    pub(super) context: Context,
    pub(super) connection: Connection,
    /// What the attempt changes here is stored, whatever its outcome.
    pub(super) migration: &'a mut Migration,
}

impl Work<'_> {
    /// The names of the indices.
    pub(super) fn names(&self) -> Vec<String> {
        self.migration.indices.keys().cloned().collect()
    }

    /// Takes a step, unless the migration has gone on.
    pub(super) async fn submit(&self, step: Step) -> Result<()> {
        step::submit(
            self.services,
            &self.context,
            self.connection.alias(),
            self.migration.phase,
            step,
        )
        .await
    }

    /// Stores what the attempt has changed so far, so that it outlasts a kill during the next
    /// request to the old cluster.
    ///
    /// # Errors
    /// A request has changed the migration meanwhile, or this node is no longer the cluster
    /// manager.
    pub(super) async fn commit_now(&mut self) -> Result<()> {
        let migration = self.migration.clone();
        store(
            self.services,
            &self.context,
            self.connection.alias(),
            Some(migration.revision),
            Some(migration),
        )
        .await?;
        self.migration.revision += 1;
        Ok(())
    }
}

#[derive(Clone)]
pub(super) struct Migrations(pub(super) CcrServices);

impl Workflow for Migrations {
    type Record = Migration;
    type Step = Phase;
    type Output = Phase;

    const NAME: &'static str = "migration";
    const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));
    /// A block that is on its way to the old cluster could otherwise arrive after the retreat has
    /// lifted it.
    const INTERRUPTS: bool = false;

    fn node(&self) -> &Services {
        &self.0
    }

    fn running(state: &ClusterState) -> Vec<(&String, &Arc<Migration>)> {
        state
            .migrations
            .iter()
            .filter(|(_, migration)| migration.phase != Phase::Finished)
            .collect()
    }

    fn position(migration: &Migration) -> Position<Phase> {
        let stops_writes = matches!(
            migration.phase,
            Phase::StoppingWrites | Phase::Draining | Phase::DrainingPush
        );
        let timeout = stops_writes.then_some(Timeout {
            name: "drain_timeout",
            limit: migration.drain_timeout,
            margin: Duration::ZERO,
        });
        let detail = migration.detail.clone().unwrap_or_default();
        Position {
            step: migration.phase,
            detail,
            since_millis: Some(migration.since_millis),
            timeout,
        }
    }

    fn attempt<'a>(
        &'a self,
        alias: &'a str,
        migration: &'a mut Migration,
        waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt>> {
        attempt_phase(&self.0, alias, migration, waited)
    }

    fn on_error(migration: &Migration, error: &Error) -> OnError {
        decide_on_error(migration.phase, error)
    }

    fn commit<'a>(
        &'a self,
        alias: &'a str,
        migration: Migration,
        progress: Progress<Phase>,
    ) -> BoxFuture<'a, Result<()>> {
        let phase = migration.phase;
        let revision = migration.revision;
        let next = match progress {
            Progress::Advance(next) => entering(&migration, next),
            Progress::Wait(detail) => Migration {
                detail: (!detail.is_empty()).then_some(detail),
                ..migration
            },
            Progress::Retreat(cause) => {
                log::info!(alias, ?phase, error = %cause, "a migration gives a phase up");
                Migration {
                    failure: Some(cause.to_string()),
                    ..entering(&migration, retreat(phase).unwrap_or(phase))
                }
            }
        };
        Box::pin(async move {
            store(
                &self.0,
                &Context::background(ACTION),
                alias,
                Some(revision),
                Some(next),
            )
            .await
        })
    }

    /// A change here may have to be sent to the old cluster, and a request may have selected other
    /// indices.
    fn has_news(alias: &str, before: &ClusterState, now: &ClusterState) -> bool {
        let Some((old, new)) = before.migrations.get(alias).zip(now.migrations.get(alias)) else {
            return true;
        };
        let differs = || {
            Migration {
                revision: old.revision,
                detail: old.detail.clone(),
                ..Migration::clone(new)
            } != **old
        };
        // A follower pauses when its old index is deleted.
        let halted = |state: &ClusterState| {
            state
                .replications
                .values()
                .filter(|entry| !entry.is_running())
                .count()
        };
        let has_changes = || {
            new.phase == Phase::Moved
                && (Definitions::may_differ(before, now) || !has_same_metadata(before, now))
        };
        now.indices.len() != before.indices.len()
            || (new.revision != old.revision && differs())
            || has_changes()
            || halted(now) > halted(before)
    }
}

/// Whether two states with as many indices have the same ones, with the same settings and aliases.
fn has_same_metadata(one: &ClusterState, other: &ClusterState) -> bool {
    one.indices
        .values()
        .zip(other.indices.values())
        .all(|(one, other)| one.uuid == other.uuid && one.versions() == other.versions())
}

/// A push knows its target, also where the ledger does not.
fn note_targets(state: &ClusterState, alias: &str, migration: &mut Migration) {
    for (name, noted) in &migration.indices {
        if let Some(push) = noted
            .uuid
            .as_ref()
            .and_then(|uuid| state.pushes.get(uuid))
            .filter(|push| push.alias == alias)
        {
            migration
                .ledger
                .old_uuids
                .insert(name.clone(), push.target_uuid.clone());
        }
    }
}

#[tandem_common::boxed]
async fn attempt_phase(
    services: &CcrServices,
    alias: &str,
    migration: &mut Migration,
    waited: Duration,
) -> Result<Attempt> {
    let connection = match Connection::guarded(services, alias) {
        Ok(connection) => connection,
        Err(error) => {
            return Ok(Attempt::Impossible(format!(
                "on the cluster manager: {error}"
            )));
        }
    };
    let context = Context::with_timeout(Subject::Node, ACTION, ATTEMPT_LIMIT);
    note_targets(&services.cluster.state(), alias, migration);
    let mut work = Work {
        services,
        context,
        connection,
        migration,
    };
    match work.migration.phase {
        Phase::Following => following::keep_up(&mut work).await,
        Phase::CatchingUp => super::evidence::catch_up(&mut work).await,
        Phase::StoppingWrites => cutover::stop_writes(&mut work).await,
        Phase::Draining => cutover::drain(&mut work).await,
        Phase::Unblocking => cutover::unblock(&work).await,
        Phase::Promoting => cutover::promote(&work).await,
        Phase::StartingPush => cutover::start_push(&mut work, waited).await,
        Phase::Moved => way_back::keep_open(&mut work).await,
        Phase::DrainingPush => rollback::drain(&mut work, waited).await,
        Phase::Reopening => rollback::reopen(&mut work).await,
        Phase::Restoring => rollback::restore(&mut work).await,
        Phase::Finishing => finish::attempt(&mut work).await,
        Phase::RolledBack => rollback::watch(&work).await,
        Phase::Finished => Ok(Attempt::Settled),
    }
}

/// Returns the phase that undoes a phase, if it can be given up.
fn retreat(phase: Phase) -> Option<Phase> {
    match phase {
        Phase::CatchingUp => Some(Phase::Following),
        Phase::StoppingWrites | Phase::Draining => Some(Phase::Unblocking),
        Phase::DrainingPush => Some(Phase::Reopening),
        _ => None,
    }
}

/// The error of a step that trying again cannot mend.
pub(super) fn failed(reason: String) -> Error {
    ErrorKind::MigrationFailed.because(reason)
}

/// Whether a retry cannot help. Unlike [`Error::is_permanent`], this excludes a conflict, which the
/// next attempt reads anew, and a request that is too large.
pub(super) fn is_refusal(error: &Error) -> bool {
    matches!(
        error.class(),
        ErrorClass::Invalid
            | ErrorClass::Unauthenticated
            | ErrorClass::Forbidden
            | ErrorClass::NotFound
            | ErrorClass::Unsupported
    )
}

/// Only a phase that can be undone is aborted. Pure.
fn decide_on_error(phase: Phase, error: &Error) -> OnError {
    if retreat(phase).is_some() && is_refusal(error) {
        OnError::Abort
    } else {
        OnError::Retry
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_aborts_only_a_phase_that_can_be_undone() {
        let answered = |status| Error::named("status_exception", status, "");
        for (phase, error, expected) in [
            (Phase::Draining, failed(String::new()), OnError::Abort),
            (Phase::StoppingWrites, answered(403), OnError::Abort),
            (Phase::Draining, answered(409), OnError::Retry),
            (Phase::Draining, answered(429), OnError::Retry),
            (Phase::Draining, Error::unreachable(""), OnError::Retry),
            (Phase::Promoting, failed(String::new()), OnError::Retry),
        ] {
            assert_eq!(
                decide_on_error(phase, &error),
                expected,
                "{phase:?} {error:?}"
            );
        }
    }
}
