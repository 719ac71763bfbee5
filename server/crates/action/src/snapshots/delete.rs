//! `cluster:admin/snapshot/delete`: deletes snapshots, and aborts those that are running.

use super::get::all;
use super::{completion, missing, submit};
use crate::Services;
use std::collections::BTreeSet;
use tandem_common::ids::random_text_id;
use tandem_common::{Context, Error, Result, pattern};
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::snapshots::Deletion;

/// Deletes the snapshots that match the names, and waits until the files that no other snapshot
/// needs are removed.
///
/// # Errors
/// No such repository; `snapshot_missing_exception` for a name without a wildcard; one of them is
/// being restored or cloned.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    repository: &str,
    names: &[String],
) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    // A running snapshot can be aborted even while its repository cannot be read.
    let running = |name: &String| {
        state
            .snapshots
            .running_in(repository)
            .find(|running| running.header.name == *name)
            .cloned()
    };
    let only_running: Option<BTreeSet<String>> = names
        .iter()
        .map(|name| Some(running(name)?.header.uuid.clone()))
        .collect();
    let snapshots = match only_running {
        Some(uuids) => uuids,
        None => {
            let open = services.repositories.get(&state, repository).await?;
            state.refuse_on_standby(&format!("the snapshots of repository [{repository}]"))?;
            open.require_deletable("cannot delete snapshot from a readonly repository")?;
            let found = all(services, &state, repository).await?;
            if let Some(name) = names.iter().find(|name| {
                !name.contains('*') && found.iter().all(|info| info.header.name != **name)
            }) {
                return Err(missing(repository, name));
            }
            let chosen = found.into_iter().filter(|info| {
                names
                    .iter()
                    .any(|name| pattern::matches(name, &info.header.name))
            });
            let mut uuids = BTreeSet::new();
            for info in chosen {
                context.audit.add_subject("snapshot", &info.header.name);
                uuids.insert(info.header.uuid);
            }
            uuids
        }
    };
    if snapshots.is_empty() {
        return Ok(());
    }
    let id = random_text_id();
    submit(
        services,
        context,
        SnapshotCommand::StartDeletion(
            id.clone(),
            Deletion {
                repository: repository.to_owned(),
                snapshots,
            },
        ),
    )
    .await?;
    completion(services, context, &id)
        .await?
        .error
        .map_or(Ok(()), |reason| {
            Err(Error::named("repository_exception", 500, reason))
        })
}
