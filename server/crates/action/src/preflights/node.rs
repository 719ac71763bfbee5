//! Runs preflight checks on this node: those that compute one after the other on one thread, and
//! those that wait for something outside together.

use super::indices::IndexPreflights;
use super::{Kind, NODE_LIMIT, Preflight, client_cas, remote_search, settings, stored, write};
use crate::{Services, notifications};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::settings::catalogue::{DATA_PATH, DISK_FLOOD, DISK_THRESHOLD};
use tandem_common::{Context, Error, Result, outside};
use tandem_ingest::preflight::{load_database, run_pipeline};
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::{ClusterState, DiskLevel, resolve};

/// How long a preflight check waits for a store, a file or another cluster.
const OUTSIDE_LIMIT: Duration = Duration::from_secs(5);
/// How many preflight checks wait at once.
const AT_ONCE: usize = 64;
/// The longest reason. One may quote a value of a document, and is kept with the last readiness.
const REASON_CHARS_MAX: usize = 1_000;

/// Returns the preflight checks that fail, with the reasons.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &Services,
    context: &Context,
    version: u64,
    preflights: Vec<Preflight>,
) -> Result<Vec<(Preflight, String)>> {
    if !services
        .cluster
        .wait_until(context, |state| state.version >= version)
        .await
    {
        return Err(too_slow());
    }
    let state = services.cluster.state();
    let own = services.clone();
    let own_state = Arc::clone(&state);
    let mut outcomes = blocking::run_stoppable(Lane::Requests, move || {
        compute_all(&own, &own_state, preflights)
    })
    .await?;
    let mut waiting = Vec::new();
    for (preflight, outcome) in &mut outcomes {
        if outcome.is_none() {
            let state: &ClusterState = &state;
            waiting.push(async move {
                let reached =
                    clock::timeout(OUTSIDE_LIMIT, reach(services, context, state, preflight)).await;
                *outcome = Some(reached.unwrap_or_else(|| Err(too_slow())));
            });
        }
    }
    tandem_common::join_in_batches(AT_ONCE, waiting).await;
    Ok(outcomes
        .into_iter()
        .filter_map(|(preflight, outcome)| Some((preflight, with_cause(&outcome?.err()?))))
        .collect())
}

pub(super) fn too_slow() -> Error {
    Error::Timeout {
        reason: "there is no answer in time".to_owned(),
    }
}

/// The outcome of a preflight check; `None` while it is left to [`reach`].
type Outcome = Option<Result<()>>;

/// Runs the preflight checks that need only this node. It blocks.
fn compute_all(
    services: &Services,
    state: &ClusterState,
    preflights: Vec<Preflight>,
) -> Result<Vec<(Preflight, Outcome)>> {
    let deadline = clock::now() + NODE_LIMIT;
    let settings = settings::of_node(services);
    let mut indices = IndexPreflights::new(state, services.cluster.local_node());
    let mut outcomes = Vec::with_capacity(preflights.len());
    for mut preflight in preflights {
        if clock::now() > deadline {
            return Err(too_slow());
        }
        let name = preflight.subject.as_str();
        let outcome = match preflight.kind {
            Kind::ClusterBlock => Some(resolve::refuse_read_only(state)),
            Kind::Disk => Some(check_disk(services)),
            Kind::IndexBlock => Some(indices.blocks(name)),
            Kind::Copies => Some(indices.copies(name)),
            Kind::Analyzers => Some(indices.analyzers(name)),
            Kind::FieldTypes => Some(stored::field_types(services, state, name)),
            Kind::SetAside => {
                outcomes.extend(
                    stored::set_aside(services, state, &preflight)
                        .into_iter()
                        .map(|(failed, error)| (failed, Some(Err(error)))),
                );
                continue;
            }
            Kind::Write => Some(write::run(services, state, name, &mut preflight.wanted)),
            Kind::Pipeline => Some(run_pipeline(&services.ingest, state, name)),
            Kind::GeoipDatabase => Some(load_database(name)),
            Kind::NewIndex => Some(indices.without_template()),
            Kind::IndexTemplate => Some(indices.of_template(name)),
            Kind::LegacyTemplate => Some(indices.of_legacy_template(name)),
            Kind::DataStream => Some(indices.of_stream(name)),
            Kind::ClientCa => Some(client_cas::check(services, &preflight.wanted)),
            Kind::Setting => Some(settings::check(
                &settings,
                services.memory.total,
                name,
                &preflight.wanted,
            )),
            Kind::Repository
            | Kind::Snapshots
            | Kind::Channel
            | Kind::Destination
            | Kind::SignInFile
            | Kind::SignInKeys
            | Kind::Connection
            | Kind::RemoteSearch => None,
        };
        outcomes.push((preflight, outcome));
    }
    Ok(outcomes)
}

/// Runs a preflight check that waits for something outside the process.
#[tandem_common::boxed]
async fn reach(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    preflight: &Preflight,
) -> Result<()> {
    let name = preflight.subject.as_str();
    match preflight.kind {
        Kind::Repository | Kind::Snapshots => {
            let repository = services.repositories.get(state, name).await?;
            let catalog = repository.catalog().await?;
            if preflight.kind == Kind::Snapshots && !catalog.finished.contains(&preflight.wanted) {
                return Err(Error::illegal_argument(
                    "the newest is missing here, so it is another folder or bucket, or a stale copy",
                ));
            }
            Ok(())
        }
        Kind::Channel => notifications::preflight::channel(services, name).await,
        Kind::Destination => {
            let policy = state
                .lifecycle
                .policies
                .get(name)
                .ok_or_else(|| missing(name))?;
            for destination in destinations_of(&policy.definition) {
                notifications::preflight::destination(services, destination).await?;
            }
            Ok(())
        }
        Kind::SignInFile => {
            // Another cluster chooses the subject, and must not learn of other files.
            if !sign_in_files(state).contains(&name) {
                return Err(missing(name));
            }
            let path = services.authenticator.folder().join(name);
            let read = move || {
                fs::read(&path)?;
                Ok(())
            };
            outside::read_files(name, read).await
        }
        Kind::SignInKeys => services.authenticator.require_keys(state, name).await,
        Kind::Connection => {
            // A connection of its own shows that one can be made, and leaves the figures of the one
            // in use alone.
            let settings = state.effective_settings();
            let reached = services.remotes.try_out(state, &settings, name).await?;
            if reached.cluster_uuid != preflight.wanted {
                return Err(Error::illegal_argument(format!(
                    "it leads to another cluster here, [{}]",
                    reached.cluster_name
                )));
            }
            Ok(())
        }
        Kind::RemoteSearch => remote_search::run(services, context, name, &preflight.wanted).await,
        _ => Err(Error::internal("the preflight check waits for nothing")),
    }
}

/// Returns the preflight checks that another cluster passes if its repositories have the newest
/// snapshots of this cluster's.
#[tandem_common::boxed]
pub async fn of_snapshots(services: &Services, state: &ClusterState) -> Vec<Preflight> {
    let mut asked = Vec::new();
    for name in state.snapshots.repositories.keys() {
        asked.push(clock::timeout(
            OUTSIDE_LIMIT,
            of_newest_snapshot(services, state, name),
        ));
    }
    tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .collect()
}

/// A repository that cannot be read here demands nothing.
#[tandem_common::boxed]
async fn of_newest_snapshot(
    services: &Services,
    state: &ClusterState,
    name: &str,
) -> Option<Preflight> {
    let repository = services.repositories.get(state, name).await.ok()?;
    let newest = repository.snapshots().await.ok()?.pop()?;
    Some(Preflight {
        wanted: newest.header.uuid.clone(),
        ..Preflight::of(Kind::Snapshots, name)
    })
}

pub(super) fn missing(name: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!("[{name}] does not exist"),
    }
}

/// Looks at the disk itself, because the cluster state learns of a watermark only at the next poll.
fn check_disk(services: &Services) -> Result<()> {
    let space = fs::disk_space(Path::new(&DATA_PATH.get(&services.settings)))?;
    let settings = services.cluster_settings();
    let disk = services.cluster.state().disk_usage_with(
        &services.cluster.local_node().id,
        space.total,
        space.available,
    );
    if DISK_THRESHOLD.get(&settings)
        && Watermarks::new(&settings).has_reached(DiskLevel::Flood, &disk)
    {
        return Err(Error::Rejected {
            reason: format!("it is beyond [{DISK_FLOOD}]"),
        });
    }
    Ok(())
}

/// Returns the text of an error, and that of its root cause if it adds anything.
fn with_cause(error: &Error) -> String {
    let root = std::iter::successors(Some(error), |error| error.cause())
        .last()
        .unwrap_or(error)
        .to_string();
    let text = error.to_string();
    let whole = if text.contains(&root) {
        text
    } else {
        format!("{text}: {root}")
    };
    whole.chars().take(REASON_CHARS_MAX).collect()
}

/// Returns the receivers that a lifecycle policy names without a channel.
pub fn destinations_of(policy: &Value) -> Vec<&Value> {
    values_under(policy, "destination")
        .into_iter()
        .filter(|destination| destination.is_object())
        .collect()
}

/// Returns the files that the sign-in configuration names.
pub fn sign_in_files(state: &ClusterState) -> Vec<&str> {
    let named = state
        .security
        .iter()
        .flat_map(|security| values_under(&security.config, "pemtrustedcas_filepath"));
    named
        .filter_map(Value::as_str)
        .filter(|path| !path.is_empty())
        .collect()
}

/// Returns the values whose keys end in `suffix`, at any depth.
fn values_under<'a>(root: &'a Value, suffix: &str) -> Vec<&'a Value> {
    let mut found = Vec::new();
    let mut open = vec![root];
    while let Some(value) = open.pop() {
        open.extend(value.as_array().into_iter().flatten());
        for (key, inner) in value.as_object().into_iter().flatten() {
            if key.ends_with(suffix) {
                found.push(inner)
            } else {
                open.push(inner)
            }
        }
    }
    found
}
