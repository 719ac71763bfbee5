//! Detects a Raft log that was rolled back, by a restored disk or by lost writes, before the node
//! takes part in Raft.
//!
//! Every log entry records how far each node had acknowledged the log, so a restarting node asks
//! its peers for its own position.

use super::discovery::{
    DiscoveryConfig, another_cluster, is_another_cluster, probe_all, refuse_old_cluster,
};
use super::quorum::is_majority;
use crate::raft::{LogPosition, MissingEntries, not_discovered};
use crate::service::ClusterService;
use futures::stream::StreamExt as _;
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, log};
use tandem_state::command::unsafe_bootstrap::cluster_uuid_in;

/// How long to wait for each further response once a quorum has responded.
const LAST_WAIT: Duration = Duration::from_millis(300);

/// Lets this node take part in Raft, unless a peer reports that it acknowledged more than its log
/// holds.
///
/// # Errors
/// No quorum answers yet; a peer is too old; `illegal_state_exception` for a rollback, unless
/// `discovery.accept_old_metadata` is set.
pub(super) async fn take_part(service: &ClusterService, config: &DiscoveryConfig) -> Result<()> {
    let (voters, _) = service.raft.members();
    // Entries that the node knows it has lost are no rollback.
    let lost = service.raft.lost_log_end();
    let remembered = service.raft.log_end_at_start().max(lost);
    let cluster_uuid = service.state().membership_id().into_owned();
    let mut heard = BTreeSet::from([service.node.id.raft_id()]);
    let mut confirmed = None;
    let mut separated = None;
    // The voters may have changed, so a peer that has a cluster manager counts as a quorum.
    let mut managed = false;
    let mut responses = pin!(probe_all(service, config));
    loop {
        let enough = managed || is_majority(&heard, &voters);
        // A slow peer may be the only one that knows the position.
        let next = if enough {
            clock::timeout(LAST_WAIT, responses.next()).await.flatten()
        } else {
            responses.next().await
        };
        let Some((node, response)) = next else {
            if enough {
                break;
            }
            return Err(separated.unwrap_or_else(not_discovered));
        };
        if is_another_cluster(&cluster_uuid, &response.cluster_uuid) {
            if cluster_uuid_in(&cluster_uuid) == cluster_uuid_in(&response.cluster_uuid) {
                separated = Some(another_cluster(&cluster_uuid, &response.cluster_uuid));
            }
            continue;
        }
        refuse_old_cluster(service, &response)?;
        if !response.original.is_empty() {
            return Err(copy_error(&response.original));
        }
        managed |= !response.manager_address.is_empty();
        heard.insert(node.raft_id);
        // Ignore parse errors: another release may encode the position differently.
        confirmed = confirmed.max(serde_json::from_slice::<LogPosition>(&response.confirmed).ok());
    }
    let missing = confirmed.filter(|confirmed| Some(*confirmed) > remembered);
    if let Some(missing) = missing {
        let forgotten = rollback_error(remembered, missing);
        if !config.accept_old_metadata {
            return Err(forgotten);
        }
        log::warn!(%forgotten, "this node joins anyway, as configured");
    }
    let missing = missing.or(lost).map(if config.accept_old_metadata {
        MissingEntries::Admitted
    } else {
        MissingEntries::AwaitingSnapshot
    });
    service.raft.take_part(!managed, missing).await;
    Ok(())
}

fn copy_error(original: &str) -> Error {
    let reason = format!(
        "the data folder of this node is a copy of that of the running node at [{original}]. To run the copy as a cluster of its own, \
         start each of its nodes with --new-identity"
    );
    Error::IllegalState { reason }
}

fn rollback_error(remembered: Option<LogPosition>, confirmed: LogPosition) -> Error {
    let end = remembered.map_or_else(
        || "is empty".to_owned(),
        |position| format!("ends at entry [{position}]"),
    );
    let reason = format!(
        "the metadata of this node are older than what it has confirmed to its cluster: its Raft log {end}, but it has confirmed entry \
         [{confirmed}]. Its data folder was restored from a copy, or its disk has lost writes. If other nodes have copies of its shards, \
         empty the folder, and it joins as a new node. With [discovery.accept_old_metadata: true] it joins with the data that it has"
    );
    Error::IllegalState { reason }
}
