//! Restores a whole cluster, or some indices and definitions, to a mark.
//!
//! A restore is one command, which stores the definitions and creates the indices. Each primary
//! then rebuilds itself as part of its recovery, and starts only at the mark. So the restore needs
//! no coordinator, a node that fails only repeats its shards, and nobody reads a shard that is half
//! replayed. Allocation takes the primaries in [order](tandem_state::recovery_order), and an index
//! serves once all of its own have started. Nothing here ever removes an index.

mod definitions;
mod deletions;
pub mod documents;
mod estimate;
mod files;
mod indices;
mod last_whole;
mod names;
mod plan;
mod progress;
mod revoked;
mod selection;
mod shards;
mod undo;

pub use definitions::{DefinitionAction, PlannedDefinition};
pub use indices::PlannedIndex;
pub use plan::Plan;
pub use progress::{Failure, Progress, Stage};
pub use shards::serve_recoveries;

use crate::format::{Key, MarkId};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::security::caller::require_full_admin;
use tandem_common::units::iso_time;
use tandem_common::{Context, Error, Result, Settings, log};
use tandem_following::CcrServices;
use tandem_security::{access, audit};
use tandem_state::archive_restores::{ArchivePoint, Switch};
use tandem_state::command::Command;
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::definitions::Kind;

/// How long a request waits for the end of a restore. The restore goes on afterwards.
const COMPLETION_LIMIT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// When to restore to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum At {
    /// The newest mark.
    #[default]
    Latest,
    /// The newest mark, once it has all that was done before the request. The last one up to that
    /// time would not.
    Now,
    /// A time in epoch milliseconds.
    Time(i64),
    /// For each index and definition, the last mark before its latest deletion.
    BeforeDeletion,
}

/// What to restore. Without indices and definitions it is the whole cluster.
#[derive(Clone, Default)]
pub struct RestoreRequest {
    /// The name of the repository.
    pub repository: String,
    /// When to restore to.
    pub at: At,
    /// The timeline, if the restore is not to choose.
    pub timeline: Option<String>,
    /// The number of the mark that a plan has shown. It takes the place of the time, and hides
    /// later deletions.
    pub mark: Option<u64>,
    /// What was written to the repository after this time, in epoch milliseconds, is not read.
    pub ignore_after_millis: Option<i64>,
    /// The key of the archive. The default is that of this cluster's own archive.
    pub key: Option<Key>,
    /// Whether a whole cluster is restored without the definitions that need the key.
    pub without_key: bool,
    /// Names, patterns and exclusions of indices and data streams.
    pub indices: Vec<String>,
    /// Definitions as `kind/name`. The name may be a pattern.
    pub definitions: Vec<String>,
    /// A regular expression and its replacement, for the names of indices, data streams and
    /// definitions.
    pub rename: Option<(String, String)>,
    /// Whether indices get their aliases. By default those that keep their names do.
    pub include_aliases: Option<bool>,
    /// Whether a definition may replace another of its name.
    pub overwrite: bool,
    /// Whether indices that the mark lacks, or whose bases lack a file, are left out.
    pub partial: bool,
    /// Settings that replace those in the archive.
    pub index_settings: Settings,
    /// Keys and patterns of settings that are not restored.
    pub ignore_index_settings: Vec<String>,
    /// What the plan says of how the request was read.
    pub warnings: Vec<String>,
    /// Is equal for a request that is repeated.
    pub digest: Option<String>,
}

impl RestoreRequest {
    fn is_whole(&self) -> bool {
        self.indices.is_empty() && self.definitions.is_empty()
    }
}

/// Says what a restore would do, and changes nothing.
///
/// # Errors
/// As [`start`].
#[tandem_common::boxed]
pub async fn dry_run(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
) -> Result<Plan> {
    authorize(services, context, request)?;
    let (plan, _) = plan::make(services, context, request).await?;
    authorize_plan(services, context, &plan)?;
    Ok(plan)
}

/// Adds the last time that can be restored whole to the refusal of a time that cannot be read.
#[tandem_common::boxed]
pub async fn explain_unreadable_time(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
    error: Error,
) -> Error {
    let state = services.cluster.state();
    if authorize(services, context, request).is_err() {
        return error;
    }
    match services.repositories.get(&state, &request.repository).await {
        Ok(repository) => last_whole::with_advice(error, &state, repository, request).await,
        Err(_) => error,
    }
}

/// Starts a restore, and returns its id with its plan.
///
/// # Errors
/// `archive_restore_exception` with the reason; `archive_timeline_exception` if the operator has to
/// choose a timeline; `Error::Corrupt` with the key of an object that is missing or damaged;
/// `security_exception`.
#[tandem_common::boxed]
pub async fn start(
    services: &CcrServices,
    context: &Context,
    request: &RestoreRequest,
) -> Result<(String, Plan)> {
    authorize(services, context, request)?;
    let (plan, restore) = plan::make(services, context, request).await?;
    authorize_plan(services, context, &plan)?;
    let id = restore.id.clone();
    let before = services.cluster.state();
    let outcome = commit(services, context, SnapshotCommand::StartRestore(restore)).await;
    // A change that a standby has not confirmed is in effect all the same.
    let after = services.cluster.state();
    if Progress::of(&after, &id).is_ok() {
        log::info!(
            id,
            timeline = plan.point.timeline,
            mark = plan.point.mark,
            "a restore from the archive has begun"
        );
        tandem_action::snapshots::audit_restore(services, context, &id);
        if let Some((old, new)) = before.security.as_ref().zip(after.security.as_ref()) {
            audit::security_changed(&before, context, old, &old.changes_to(new));
        }
    }
    outcome.map(|()| (id, plan))
}

/// Waits until a restore has ended.
///
/// # Errors
/// There is none with this id.
#[tandem_common::boxed]
pub async fn completion(services: &CcrServices, context: &Context, id: &str) -> Result<Progress> {
    let patient = Context::with_timeout(context.subject.clone(), context.action, COMPLETION_LIMIT);
    services
        .cluster
        .wait_until(&patient, |state| !state.snapshots.restores.contains_key(id))
        .await;
    Progress::of(&services.cluster.state(), id)
}

/// Turns on what a restore of the whole cluster has left off.
///
/// # Errors
/// `security_exception`.
#[tandem_common::boxed]
pub async fn turn_on(
    services: &CcrServices,
    context: &Context,
    switches: BTreeSet<Switch>,
) -> Result<()> {
    require_full_admin(services, context, "turning a restored cluster on")?;
    commit(services, context, SnapshotCommand::TurnOn(switches)).await
}

/// An archive has every index without the restrictions of its readers, and the definitions of all
/// users.
fn authorize(services: &CcrServices, context: &Context, request: &RestoreRequest) -> Result<()> {
    if request.is_whole() || !request.definitions.is_empty() {
        return require_full_admin(
            services,
            context,
            "restoring cluster metadata from an archive",
        );
    }
    access::require_restorer(&services.access, context)
}

/// Names what a plan restores in the audit log, and checks that the caller may restore each index
/// under its new name.
fn authorize_plan(services: &CcrServices, context: &Context, plan: &Plan) -> Result<()> {
    context
        .audit
        .add_subject("at", &iso_time(plan.point.at_millis));
    for definition in &plan.definitions {
        if let Some(kind) = Kind::named(&definition.kind) {
            context.audit.add_subject(kind.name(), &definition.name);
        }
    }
    for index in &plan.indices {
        context.audit.add_indices([&index.name]);
        context.audit.add_subject("source_index", &index.source);
        access::require_restore_as(&services.access, context, &index.source, &index.name)?;
    }
    Ok(())
}

/// Commits a command with a fresh timeout, because reading the repository may have used up the
/// request's.
async fn commit(services: &CcrServices, context: &Context, command: SnapshotCommand) -> Result<()> {
    let fresh = Context {
        warnings: context.warnings.clone(),
        ..Context::with_timeout(context.subject.clone(), context.action, context.timeout)
    };
    Box::pin(publish(
        services,
        &fresh,
        Command::Snapshot(Box::new(command)),
    ))
    .await?;
    Ok(())
}

/// Formats names for a warning. None is left out, because the operator has to act on each.
fn listed(names: &[String]) -> String {
    format!("[{}]", names.join(", "))
}

fn point_of(timeline: &str, id: MarkId) -> ArchivePoint {
    ArchivePoint {
        timeline: timeline.to_owned(),
        mark: id.number,
        at_millis: id.at_millis,
        tag: id.tag,
        is_full: id.is_full,
    }
}

fn mark_of(point: &ArchivePoint) -> MarkId {
    MarkId {
        number: point.mark,
        at_millis: point.at_millis,
        tag: point.tag,
        is_full: point.is_full,
    }
}
