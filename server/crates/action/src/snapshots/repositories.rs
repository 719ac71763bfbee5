//! `cluster:admin/repository/*`: registers, lists, verifies, cleans up and unregisters
//! repositories.

use super::{VerifyRepository, with_time};
use crate::Services;
use crate::admin::Acknowledged;
use crate::admin::publish::publish;
use crate::ask::ask;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Context, Error, Result, pattern};
use tandem_repository::failure;
use tandem_state::command::Command;
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::snapshots::{FileCount, RepositoryMetadata};
use tandem_state::{ClusterState, DiscoveryNode, resolve};

/// How long one node may take to verify a repository.
const VERIFY_LIMIT: Duration = Duration::from_secs(30);
/// The longest name of a repository or snapshot, in bytes.
const NAME_BYTES_MAX: usize = 255;

/// Whether a repository is verified on every node before it is registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verification {
    /// It is verified on every node.
    AllNodes,
    /// Only its settings are checked, on this node. Its folder is created if this node can.
    None,
}

/// Registers a repository, or replaces its settings. One that fails its verification is not
/// registered.
///
/// # Errors
/// `repository_exception` for a bad name, type or setting; `repository_verification_exception`; the
/// repository is in use.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    name: &str,
    metadata: RepositoryMetadata,
    verification: Verification,
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    state.refuse_on_standby("repositories")?;
    if let Some(detail) = name_fault(name) {
        return Err(failure(name, detail));
    }
    let repository = services.repositories.open(&state, name, &metadata).await?;
    let created = repository
        .create(state.snapshots.repositories.get(name).map(Arc::as_ref))
        .await;
    if verification == Verification::AllNodes {
        created.map_err(|error| inaccessible(services, name, &error))?;
        verify_on_nodes(services, context, name, &metadata).await?;
    }
    let command = SnapshotCommand::PutRepository(name.to_owned(), metadata);
    publish(
        services,
        &with_time(context, context.timeout),
        Command::Snapshot(Box::new(command)),
    )
    .await
}

/// Returns why the name of a repository or snapshot is invalid, if it is.
pub(super) fn name_fault(name: &str) -> Option<&'static str> {
    if name.contains('#') {
        Some("must not contain '#'")
    } else if name.contains(['\\', '/', '*', '?', '"', '<', '>', '|', ' ', ','])
        || name.contains(char::is_control)
    {
        Some(r#"must not contain the following characters [ , ", *, \, <, |, ,, >, /, ?]"#)
    } else if name.is_empty() || name.len() > NAME_BYTES_MAX {
        Some("must have between 1 and 255 bytes")
    } else {
        None
    }
}

/// Returns the repositories that match the names, in the order of the names. An empty list or
/// `_all` matches all.
///
/// # Errors
/// `repository_missing_exception` for a name without a wildcard.
pub fn get(
    state: &ClusterState,
    names: &[String],
) -> Result<Vec<(String, Arc<RepositoryMetadata>)>> {
    let everything = ["*".to_owned()];
    let names = if names.is_empty() || names == ["_all"] {
        everything.as_slice()
    } else {
        names
    };
    let mut found: Vec<(String, Arc<RepositoryMetadata>)> = Vec::new();
    for wanted in names {
        if !wanted.contains('*') {
            state.snapshots.repository(wanted)?;
        }
        for (name, metadata) in state
            .snapshots
            .repositories
            .iter()
            .filter(|(name, _)| pattern::matches(wanted, name))
        {
            if found.iter().all(|(known, _)| known != name) {
                found.push((name.clone(), Arc::clone(metadata)));
            }
        }
    }
    Ok(found)
}

/// Unregisters the repositories that match the names. Their snapshots stay in their stores.
///
/// # Errors
/// `repository_missing_exception`; a repository is in use.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    names: &[String],
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    let found: Vec<String> = get(&state, names)?
        .into_iter()
        .map(|(name, _)| name)
        .collect();
    if found.is_empty() {
        if names != ["*"] && names != ["_all"] {
            state.snapshots.repository(&names.join(","))?;
        }
        return Ok(Acknowledged { acknowledged: true });
    }
    found
        .iter()
        .for_each(|name| context.audit.add_subject("repository", name));
    publish(
        services,
        context,
        Command::Snapshot(Box::new(SnapshotCommand::DeleteRepositories(found))),
    )
    .await
}

/// Verifies a registered repository, and returns the nodes that can use it.
///
/// # Errors
/// `repository_missing_exception`, `repository_verification_exception`.
#[tandem_common::boxed]
pub async fn verify(
    services: &Services,
    context: &Context,
    name: &str,
) -> Result<Vec<DiscoveryNode>> {
    let state = services.cluster.state();
    let mut metadata = RepositoryMetadata::clone(state.snapshots.repository(name)?);
    // A standby writes nothing into the repositories of its leader, not even a probe.
    if state.followed_standby_group().is_some() {
        metadata.settings.set("readonly", "true");
    }
    verify_on_nodes(services, context, name, &metadata).await
}

/// Writes a probe file. Each data node and cluster-manager-eligible node must read it and write a
/// file of its own.
async fn verify_on_nodes(
    services: &Services,
    context: &Context,
    name: &str,
    metadata: &RepositoryMetadata,
) -> Result<Vec<DiscoveryNode>> {
    let failed = |detail: String| unverified(name, &detail);
    let repository = services
        .repositories
        .open(&services.cluster.state(), name, metadata)
        .await?;
    let probe = match repository.is_readonly() {
        // A `url` repository is not contacted until a snapshot is requested.
        true if metadata.kind == "url" => Ok(None),
        true => repository.catalog().await.map(|_| None),
        false => repository.write_probe().await.map(Some),
    };
    let probe = probe.map_err(|error| inaccessible(services, name, &error))?;
    let state = services.cluster.state();
    let nodes: Vec<DiscoveryNode> = state
        .nodes
        .values()
        .filter(|node| node.is_data() || node.is_manager_eligible())
        .cloned()
        .collect();
    let asking = with_time(context, VERIFY_LIMIT);
    let request = VerifyRepository(name.to_owned(), metadata.clone(), probe.clone());
    let asked: Vec<_> = nodes
        .iter()
        .map(|node| ask(services, &asking, &node.id, request.clone(), VERIFY_LIMIT))
        .collect();
    let responses = tandem_common::join_all(asked).await;
    if let Some(key) = &probe {
        repository
            .remove_probe(key)
            .await
            .map_err(|error| failed(error.to_string()))?;
    }
    let describe = |node: &DiscoveryNode, error: &Error| {
        format!("[{}, '{}']", node.name, error.cause().unwrap_or(error))
    };
    let faults: Vec<String> = nodes
        .iter()
        .zip(&responses)
        .filter_map(|(node, response)| Some(describe(node, response.as_ref().err()?)))
        .collect();
    if faults.is_empty() {
        Ok(nodes)
    } else {
        Err(failed(format!("[{}]", faults.join(", "))))
    }
}

fn unverified(name: &str, detail: &str) -> Error {
    Error::named(
        "repository_verification_exception",
        500,
        format!("[{name}] {detail}"),
    )
}

fn inaccessible(services: &Services, name: &str, error: &Error) -> Error {
    unverified(
        name,
        &format!(
            "the store is not accessible on node [{}]: {error}",
            services.cluster.local_node().name
        ),
    )
}

/// Removes the files that no snapshot needs, and returns their number and size. Snapshots may run
/// meanwhile.
///
/// # Errors
/// `repository_missing_exception`; `repository_exception` if it is read-only or cannot be read.
#[tandem_common::boxed]
pub async fn cleanup(services: &Services, _context: &Context, name: &str) -> Result<FileCount> {
    let repository = services
        .repositories
        .get(&services.cluster.state(), name)
        .await?;
    services
        .cluster
        .state()
        .refuse_on_standby(&format!("the files of repository [{name}]"))?;
    repository.require_deletable("cannot run cleanup on readonly repository")?;
    let removed = repository.sweep().await?;
    repository.publish().await?;
    Ok(removed)
}
