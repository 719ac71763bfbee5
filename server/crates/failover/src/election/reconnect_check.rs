//! Checks that the clusters of a group could connect again. An open connection hides dead
//! addresses, a changed CA and a closed firewall.

use super::calls::{self, Call};
use crate::peers;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::groups::{Group, Peer};

/// How long a new connection may take, including the second that a silent first address costs.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2_500);
/// The timeout of the call that has the leader try its connections.
const CALL_TIMEOUT: Duration = Duration::from_secs(4);

/// On the follower: returns a sentence for each connection of either cluster that would not come
/// back after a restart.
#[tandem_common::boxed]
pub(crate) async fn check_reconnects(services: &CcrServices, group: &Group) -> Vec<String> {
    let state = services.cluster.state();
    let Ok(remote) = services.remotes.get(&state, &group.rule.leader_alias) else {
        return Vec::new();
    };
    let on_leader = async {
        let calls_back =
            group.options.forward_requests || state.leads.record(&group.name).is_some();
        if !calls_back {
            return Vec::new();
        }
        let answer = calls::exchange(
            &remote,
            &Call::TryConnections(group.name.clone()),
            CALL_TIMEOUT,
        )
        .await;
        answer.unwrap_or_else(|error| {
            vec![format!(
                "[{}] has not tried its connections: {error}",
                group.peer.name
            )]
        })
    };
    let (here, there) = tokio::join!(check_own(services, group), on_leader);
    [here, there].concat()
}

/// Tries the connections of this node to the other cluster of a group and to its witness.
#[tandem_common::boxed]
pub(super) async fn check_own(services: &CcrServices, group: &Group) -> Vec<String> {
    let state = services.cluster.state();
    let to_witness = async {
        let witness = &state.leads.record(&group.name)?.terms.witness;
        failure(
            services,
            witness,
            peers::connection_to(services, witness, CONNECT_TIMEOUT),
        )
        .await
    };
    let (peer, witness) = tokio::join!(
        failure(
            services,
            &group.peer,
            peers::connection_for(services, group, CONNECT_TIMEOUT)
        ),
        to_witness
    );
    peer.into_iter().chain(witness).collect()
}

async fn failure(
    services: &CcrServices,
    to: &Peer,
    connection: impl Future<Output = Result<Arc<RemoteCluster>>>,
) -> Option<String> {
    let state = services.cluster.state();
    let connecting = async {
        let fresh = services
            .remotes
            .as_after_restart(&state, &*connection.await?);
        let reached = peers::describe(&fresh, CALL_TIMEOUT).await?;
        if reached.cluster_uuid != to.uuid {
            return Err(Error::unreachable(format!(
                "cluster [{}] answers at its address",
                reached.cluster_name
            )));
        }
        Ok(())
    };
    let error = clock::timeout(CONNECT_TIMEOUT, connecting)
        .await
        .unwrap_or_else(|| Err(Error::unreachable("no answer in time")))
        .err()?;
    Some(format!(
        "[{}] cannot open a new connection to [{}]: {}",
        state.cluster_name,
        to.name,
        error.cause().unwrap_or(&error)
    ))
}
