//! Keeps a change of the cluster settings from cutting a pair off from its other cluster or its
//! witness. `tandem protect` and `tandem dr remove` change these connections by other ways.

use crate::Services;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::wording::PAIR_GROUP;
use tandem_common::{Error, Result, Settings};
use tandem_state::ClusterState;
use tandem_state::groups::Peer;

/// Refuses to remove such a connection, or to give it addresses that do not answer as the same
/// cluster. `proposed` are all settings below `cluster.remote.` after the change.
#[tandem_common::boxed]
pub(super) async fn check(
    services: &Services,
    state: &ClusterState,
    proposed: &Settings,
) -> Result<()> {
    for remote in services.remotes.list(state) {
        let Some((role, cluster)) = needed_cluster(state, &remote) else {
            continue;
        };
        // A cluster that is lost for good is revoked, and nothing needs its connection.
        if state.revoked_clusters.contains(&cluster.uuid) {
            continue;
        }
        let alias = remote.alias();
        let addresses = services.remotes.addresses_with(proposed, alias);
        if addresses.as_ref() == Some(&remote.settings().addresses) {
            continue;
        }

        let problem = if addresses.is_none() {
            "it cannot be removed".to_owned()
        } else {
            match services.remotes.try_out(state, proposed, alias).await {
                Ok(found) if found.cluster_uuid == cluster.uuid => continue,
                Ok(found) => format!(
                    "the new addresses answer as another cluster, [{}/{}]",
                    found.cluster_name, found.cluster_uuid
                ),
                Err(error) => {
                    format!("the new addresses must answer as that cluster first ({error})")
                }
            }
        };
        return Err(Error::illegal_argument(format!(
            "the pair needs the connection [{alias}] to its {role} [{}], so {problem}. `tandem protect` replaces a \
             cluster, and `tandem dr remove` ends the pair",
            cluster.name
        )));
    }
    Ok(())
}

/// Returns the cluster of the pair that a connection reaches, with its role. Pure.
fn needed_cluster<'a>(
    state: &'a ClusterState,
    remote: &RemoteCluster,
) -> Option<(&'static str, &'a Peer)> {
    // `tandem protect` is the way round a refusal, and it takes no group that was put by hand.
    let pair = state
        .standby_group()
        .filter(|group| group.name == PAIR_GROUP)?;
    if pair.is_followed() && pair.rule.leader_alias == remote.alias() {
        return Some(("leader", &pair.peer));
    }

    let reached = &remote.known(state)?.cluster_uuid;
    if *reached == pair.peer.uuid {
        // A standby follows through one connection, whatever others it has.
        if pair.is_followed() {
            return None;
        }
        return Some(("standby", &pair.peer));
    }

    let record = state
        .leads
        .record(&pair.name)
        .filter(|record| record.is_automatic())?;
    let witness = &record.terms.witness;
    (witness.uuid == *reached).then_some(("witness", witness))
}
