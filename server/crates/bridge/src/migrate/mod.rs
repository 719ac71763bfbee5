//! A migration: the move from OpenSearch or Elasticsearch to this cluster, and the rollback.
//!
//! A request checks what it can and changes the phase in the cluster state. The rest runs as a
//! workflow (`phases`).
//!
//! No acknowledged write is lost: one cluster is blocked before its last write is counted, and the
//! other opens only after it has that write. The subject of a migration is its patterns: the side
//! that does not lead gets the creations, deletions, aliases and definitions of the other
//! (`following`, `way_back`), and creates no selected index itself (`fence`).

mod ages;
mod analysis;
mod blocks;
mod closed;
mod cluster_settings;
pub mod compare;
mod counterparts;
mod counts;
mod creating;
pub mod cutover;
mod dashboards;
mod deferred_settings;
mod definition_commands;
mod definition_sync;
mod definitions;
mod deleted;
mod difference;
mod differences;
mod doubts;
mod evidence;
mod fence;
mod fenced_indices;
mod fenced_names;
mod finish;
mod following;
mod generations;
mod hidden;
mod in_use;
mod index_settings;
mod inventory;
mod kept;
mod last_writes;
mod left_behind;
mod only_blocked;
mod overdue;
mod peculiar;
mod phases;
pub mod plan;
mod policies;
mod priorities;
mod restored_there;
mod rival_aliases;
pub mod rollback;
mod set_aside;
pub mod status;
mod staying_aliases;
mod step;
mod strayed_aliases;
mod survey;
mod unreadable;
mod waves;
mod way_back;

pub(crate) use kept::keep_definitions;
pub use left_behind::LeftBehind;
pub use plan::{Item, Plan, PolicyCheck, Selection};
pub(crate) use rollback::HANDLERS;
pub use status::{IndexStatus, Status, status};

use crate::Connection;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::workflow::{self, retry_on_conflict};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::command::{ChangeMigration, Command};
use tandem_state::migration::{Ledger, MigratedIndex, Migration, Phase};
use tandem_state::{ClusterState, resolve};

/// How long writes may be stopped by default.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

/// A request to cut over.
#[derive(Clone, Copy, Debug)]
pub struct CutoverRequest {
    /// How long writes may be stopped before the cut-over is given up.
    pub drain_timeout: Duration,
    /// Whether the old cluster is kept current, so that a rollback is possible.
    pub pushes: bool,
    /// Whether the push keeps the documents' versions.
    pub keeps_versions: bool,
    /// Whether a rollback is called off although it may have opened the old cluster.
    pub overrides_rollback: bool,
}

/// A migration reads with the node's credentials and stores definitions of every kind, so no
/// narrower role can stand for it.
fn require_administrator(services: &CcrServices, context: &Context) -> Result<()> {
    if !access::is_unlimited(&services.access, context) {
        return Err(Error::named(
            "security_exception",
            403,
            "a migration needs a user with all permissions",
        ));
    }
    Ok(())
}

fn migration_of(state: &ClusterState, alias: &str) -> Result<Arc<Migration>> {
    let not_started = || Error::ResourceNotFound {
        reason: format!("no migration from [{alias}] was started"),
    };
    state.migrations.get(alias).cloned().ok_or_else(not_started)
}

/// Returns the migration that a request is about to change.
fn to_change(services: &CcrServices, context: &Context, alias: &str) -> Result<Arc<Migration>> {
    require_administrator(services, context)?;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    migration_of(&state, alias)
}

fn not_now(verb: &str, alias: &str, phase: Phase) -> Error {
    let phase = serde_json::to_value(phase).unwrap_or_default();
    Error::named(
        "migration_phase_exception",
        409,
        format!("[{verb}] is not possible while the migration from [{alias}] is {phase}"),
    )
}

/// Returns the migration at the beginning of a phase. Pure but for the clock.
fn entering(migration: &Migration, phase: Phase) -> Migration {
    Migration {
        phase,
        since_millis: clock::wall_millis(),
        detail: None,
        ..migration.clone()
    }
}

async fn store(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    seen: Option<u64>,
    migration: Option<Migration>,
) -> Result<()> {
    let change = ChangeMigration {
        alias: alias.to_owned(),
        seen,
        migration,
    };
    services
        .cluster
        .submit(context, Command::Migration(Box::new(change)))
        .await?;
    Ok(())
}

/// Starts the background task.
pub fn start_driver(services: &CcrServices) {
    workflow::start(phases::Migrations(services.clone()));
}

/// Says what would become of every index and definition of the old cluster. It changes nothing.
///
/// # Errors
/// No such connection; the old cluster does not answer, or does not list its indices.
#[tandem_common::boxed]
pub async fn plan(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    selection: &Selection,
    check: PolicyCheck,
) -> Result<Plan> {
    require_administrator(services, context)?;
    let selection = selection.completed(services, alias).await?;
    let mut plan = plan::make(services, alias, &selection, check).await?;
    plan.refuse_missing(
        &selection,
        services
            .cluster
            .state()
            .migrations
            .get(alias)
            .map(Arc::as_ref),
    );
    plan.left_behind = left_behind::list(services, alias, &plan.items).await?;
    plan.warnings
        .extend(overdue::warning(services, alias, &plan).await?);
    Ok(plan)
}

/// Copies the definitions and begins to follow the indices. After a rollback, the copies here give
/// way to new ones.
///
/// # Errors
/// The plan refuses something that is not to be skipped; the migration is past its cut-over.
#[tandem_common::boxed]
pub async fn start(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    selection: &Selection,
    check: PolicyCheck,
) -> Result<Plan> {
    require_administrator(services, context)?;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    let before = state.migrations.get(alias);
    if let Some(before) = before.filter(|before| {
        !matches!(
            before.phase,
            Phase::Following | Phase::RolledBack | Phase::Finished
        )
    }) {
        return Err(not_now("start", alias, before.phase));
    }
    let selection = &selection.completed(services, alias).await?;
    // The plan checks it afterwards.
    let old_cluster = Connection::get(services, alias)?
        .patient()
        .cluster_uuid()
        .await?;
    let mut plan = plan::make(services, alias, selection, check).await?;
    plan.refuse_missing(selection, before.map(Arc::as_ref));
    plan.require_accepted(selection)?;
    plan.left_behind = left_behind::list(services, alias, &plan.items).await?;
    plan.warnings
        .extend(overdue::warning(services, alias, &plan).await?);
    if plan.accepted_indices().next().is_none() {
        return Err(Error::illegal_argument(format!(
            "[{alias}] has no index to move for [{}]",
            selection.indices.join(",")
        )));
    }
    if let Some(before) = before.filter(|before| before.phase != Phase::Finished) {
        definition_sync::make_room(services, context, alias, before).await?;
    }
    definitions::copy(services, context, &mut plan).await;
    plan.require_accepted(selection)?;
    if let Some(before) = before.filter(|before| before.phase == Phase::RolledBack) {
        rollback::drop_copies(services, context, alias, before, selection, &mut plan).await?;
    }
    if before.is_some_and(|before| before.phase == Phase::Following) {
        unreadable::retire_copies(services, context, alias, &mut plan).await?;
    }
    // What a finished migration has copied is this cluster's own.
    let earlier = before
        .filter(|before| before.phase != Phase::Finished)
        .map(|before| before.ledger.clone())
        .unwrap_or_default();
    let copied = earlier
        .copied
        .into_iter()
        .chain(definition_sync::names_of(&plan.items))
        .collect();
    let (closed, only_blocked) = before
        .map(|before| {
            (
                before.ledger.closed.clone(),
                before.ledger.only_blocked.clone(),
            )
        })
        .unwrap_or_default();
    let own = Some(way_back::own_indices(
        &services.cluster.state(),
        alias,
        &selection.indices,
    ));
    let finished = before
        .map(|before| waves::records(&state, before))
        .unwrap_or_default();
    let skipped = plan.refused_subjects();
    let waves = before
        .map(|before| waves::finished(before))
        .unwrap_or_default();
    let now = clock::wall_millis();
    let running = before.filter(|before| before.phase == Phase::Following);
    let unchanged =
        running.filter(|running| running.patterns == selection.indices && !selection.skips_refused);
    let aliases = unchanged
        .map(|running| running.ledger.aliases.clone())
        .unwrap_or_default();
    let migration = Migration {
        revision: 0,
        phase: Phase::Following,
        since_millis: now,
        started_millis: running.map_or(now, |running| running.started_millis),
        patterns: selection.indices.clone(),
        definitions: selection.definitions.clone(),
        indices: plan
            .accepted_indices()
            .map(|name| (name.clone(), MigratedIndex::default()))
            .collect(),
        skips_refused: selection.skips_refused,
        accepts_filtered_source: selection.accepts_filtered_source,
        drain_timeout: DRAIN_TIMEOUT,
        pushes: true,
        keeps_versions: false,
        policies: BTreeMap::new(),
        user: None,
        detail: None,
        failure: None,
        ledger: Ledger {
            old_cluster,
            copied,
            skipped,
            closed,
            only_blocked,
            own,
            aliases,
            waves,
            finished,
            ..Ledger::default()
        },
    };
    retry_on_conflict(context, || async {
        let state = services.cluster.state();
        match state.migrations.get(alias) {
            Some(now)
                if now.phase != Phase::Following
                    && before.is_none_or(|before| before.phase != now.phase) =>
            {
                Err(not_now("start", alias, now.phase))
            }
            now => {
                store(
                    services,
                    context,
                    alias,
                    now.map(|now| now.revision),
                    Some(migration.clone()),
                )
                .await
            }
        }
    })
    .await?;
    Ok(plan)
}

/// Begins the cut-over, after copying the definitions once more. One that is under way or done is
/// left as it is.
///
/// # Errors
/// The plan refuses something that is not to be skipped; the migration was rolled back; a cut-over
/// has begun with other options.
#[tandem_common::boxed]
pub async fn cutover(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    request: CutoverRequest,
    check: PolicyCheck,
) -> Result<()> {
    let migration = to_change(services, context, alias)?;
    if request.overrides_rollback && matches!(migration.phase, Phase::Restoring | Phase::Reopening)
    {
        return override_rollback(services, context, alias).await;
    }
    if has_cutover_begun(alias, &migration, request)? {
        return Ok(());
    }
    let selection = Selection::of(&migration);
    let mut plan = plan::make(services, alias, &selection, check).await?;
    plan.require_movable(&migration)?;
    definition_sync::make_room(services, context, alias, &migration).await?;
    definitions::copy(services, context, &mut plan).await;
    plan.require_movable(&migration)?;
    let CutoverRequest {
        drain_timeout,
        pushes,
        keeps_versions,
        ..
    } = request;
    let user = if let Subject::User(user) = &context.subject {
        Some((**user).clone())
    } else {
        None
    };
    let policies = definitions::policies(&plan);
    retry_on_conflict(context, || async {
        let migration = migration_of(&services.cluster.state(), alias)?;
        if has_cutover_begun(alias, &migration, request)? {
            return Ok(());
        }
        let policies = policies.clone();
        let user = user.clone();
        let entered = entering(&migration, Phase::CatchingUp);
        let mut next = Migration {
            drain_timeout,
            pushes,
            keeps_versions,
            policies,
            user,
            failure: None,
            ..entered
        };
        next.ledger
            .copied
            .extend(definition_sync::names_of(&plan.items));
        store(
            services,
            context,
            alias,
            Some(migration.revision),
            Some(next),
        )
        .await
    })
    .await
}

/// Opens this cluster again, on a person's word that the old one takes no writes.
#[tandem_common::boxed]
async fn override_rollback(services: &CcrServices, context: &Context, alias: &str) -> Result<()> {
    retry_on_conflict(context, || async {
        let migration = migration_of(&services.cluster.state(), alias)?;
        match migration.phase {
            Phase::Restoring => {
                let failure = Some("the rollback was overridden; writes that the old cluster has taken meanwhile are not here".to_owned());
                let next = Migration { failure, ..entering(&migration, Phase::Reopening) };
                store(services, context, alias, Some(migration.revision), Some(next)).await
            }
            Phase::Reopening | Phase::Moved => Ok(()),
            phase => Err(not_now("cutover", alias, phase)),
        }
    })
    .await
}

/// Refuses a phase in which no cut-over can begin or be under way, and a cut-over that does not do
/// what the request asks for.
fn has_cutover_begun(alias: &str, migration: &Migration, request: CutoverRequest) -> Result<bool> {
    let other = match (migration.pushes, request.pushes) {
        (false, true) => Some("without a push, and none can be added"),
        (true, false) => Some("with a push; [finish] ends that"),
        _ => (request.pushes && request.keeps_versions && !migration.keeps_versions)
            .then_some("without keeping versions; roll back, and move again"),
    };
    let refusal = |how: &str| {
        Error::named(
            "migration_phase_exception",
            409,
            format!("the cut-over from [{alias}] was begun {how}"),
        )
    };
    match migration.phase {
        Phase::Following => Ok(false),
        Phase::CatchingUp
        | Phase::StoppingWrites
        | Phase::Draining
        | Phase::Promoting
        | Phase::StartingPush
        | Phase::Moved => other.map_or(Ok(true), |how| Err(refusal(how))),
        phase => Err(not_now("cutover", alias, phase)),
    }
}

/// The options of a rollback.
#[derive(Clone, Copy, Debug)]
pub struct RollbackRequest {
    /// How long writes may be stopped.
    pub drain_timeout: Duration,
    /// Whether to go back although the old cluster has refused changes, or still shows indices that
    /// were deleted here.
    pub skips_refused: bool,
}

/// Begins to move the writes back to the old cluster. Before the promotion, it calls the cut-over
/// off.
///
/// # Errors
/// The old cluster has not been kept current, or differs from this one.
#[tandem_common::boxed]
pub async fn rollback(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    request: RollbackRequest,
) -> Result<()> {
    let RollbackRequest {
        drain_timeout,
        skips_refused,
    } = request;
    retry_on_conflict(context, || async {
        let migration = to_change(services, context, alias)?;
        let phase = match migration.phase {
            Phase::CatchingUp => Phase::Following,
            Phase::StoppingWrites | Phase::Draining => Phase::Unblocking,
            Phase::Moved if migration.pushes => Phase::DrainingPush,
            Phase::Moved => {
                return Err(Error::illegal_argument(format!(
                    "the cut-over was made without a push, so [{alias}] lacks the writes since"
                )));
            }
            Phase::Unblocking | Phase::DrainingPush | Phase::Restoring | Phase::RolledBack => {
                return Ok(());
            }
            phase => return Err(not_now("rollback", alias, phase)),
        };
        let mut next = Migration {
            drain_timeout,
            failure: None,
            ..entering(&migration, phase)
        };
        if phase == Phase::DrainingPush {
            if !skips_refused {
                differences::refuse(services, alias, &migration).await?;
            }
            next.ledger.is_ready_to_open = false;
            for index in way_back::present(&services.cluster.state(), &migration) {
                index_settings::note_block(
                    &index,
                    next.indices.entry(index.name.clone()).or_default(),
                );
            }
        }
        store(
            services,
            context,
            alias,
            Some(migration.revision),
            Some(next),
        )
        .await
    })
    .await
}

/// Begins to end the pushes. The old indices stay blocked for writes. If that has failed, it is
/// tried again. Unless it `is_forced`, the step is given up without evidence that the old cluster
/// has no write that this one lacks.
///
/// # Errors
/// This cluster does not take the writes.
#[tandem_common::boxed]
pub async fn finish(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    is_forced: bool,
) -> Result<()> {
    retry_on_conflict(context, || async {
        let migration = to_change(services, context, alias)?;
        match migration.phase {
            Phase::Finished if migration.failure.is_none() => Ok(()),
            Phase::Finishing if !is_forced => Ok(()),
            Phase::StartingPush | Phase::Moved | Phase::Finishing | Phase::Finished => {
                let mut next = Migration {
                    failure: None,
                    ..entering(&migration, Phase::Finishing)
                };
                next.ledger.is_ready_to_finish = is_forced || migration.phase == Phase::Finished;
                store(
                    services,
                    context,
                    alias,
                    Some(migration.revision),
                    Some(next),
                )
                .await
            }
            phase => Err(not_now("finish", alias, phase)),
        }
    })
    .await
}

/// Forgets a migration. Its indices stay, and go on following if they do.
///
/// # Errors
/// It is between a cut-over and its end.
#[tandem_common::boxed]
pub async fn forget(services: &CcrServices, context: &Context, alias: &str) -> Result<()> {
    retry_on_conflict(context, || async {
        let migration = to_change(services, context, alias)?;
        match migration.phase {
            // The last two wait for the old cluster, which may be gone for good.
            Phase::Following
            | Phase::RolledBack
            | Phase::Finished
            | Phase::Unblocking
            | Phase::Restoring => {
                store(services, context, alias, Some(migration.revision), None).await
            }
            phase => Err(not_now("delete", alias, phase)),
        }
    })
    .await
}

/// Waits until a migration is in a phase that lasts, or the context's time is up.
pub async fn wait_until_settled(services: &CcrServices, context: &Context, alias: &str) {
    let is_settled = |state: &ClusterState| {
        state
            .migrations
            .get(alias)
            .is_none_or(|found| found.phase.is_settled())
    };
    services.cluster.wait_until(context, is_settled).await;
}
