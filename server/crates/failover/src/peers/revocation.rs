//! Revokes a cluster that has lost its place in a group, so that its disks get nothing if somebody
//! starts them again.

use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::revocation::Revocation;
use tandem_state::lead::Mode;

/// Whether a cluster shares a group with this one, or needs its vote. The record of a failover that
/// is off outlives both. Pure.
pub(crate) fn is_active_partner(state: &ClusterState, uuid: &str) -> bool {
    state.groups.values().any(|group| group.peer.uuid == uuid)
        || state
            .leads
            .votes
            .values()
            .any(|vote| vote.record.terms.mode != Mode::Off && vote.record.is_contender(uuid))
}

/// Refuses all further calls of the cluster with this UUID.
pub(crate) async fn revoke(services: &CcrServices, context: &Context, uuid: &str) -> Result<()> {
    services
        .cluster
        .submit(
            context,
            Command::Revocation(Revocation::Revoke(uuid.to_owned())),
        )
        .await?;
    Ok(())
}

/// Names the secrets that stay on the disks of a former standby. Pure.
pub(crate) fn rotation_advice(state: &ClusterState, former: &str) -> String {
    let mut secrets = vec!["the credentials of repositories and notification channels"];
    if state.archive.config.is_some() {
        secrets.push("the archive's key");
    }
    if state.security.is_some() {
        secrets.extend([
            "passwords",
            "the keys of the sign-in configuration",
            "any CA or certificate that it shared",
        ]);
    }
    format!(
        "Unless the disks of {former} are wiped, rotate the keys that it had: {}.",
        secrets.join(", ")
    )
}
