//! `cluster:admin/voting_config/*`: voting configuration exclusions.
//!
//! The name of an absent node is only recorded. A member loses its vote, and the request waits for
//! that: the cluster manager picks another voter, or shrinks the voting configuration.

use super::Acknowledged;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_state::command::{ChangeVotingExclusions, Command};
use tandem_state::{ClusterState, VotingExclusion};

/// The placeholder for an unknown node id or name.
const ABSENT: &str = "_absent_";

/// Excludes nodes by id or by name, and waits until none of them is a voter.
///
/// # Errors
/// Both or neither of `ids` and `names` are given; too many exclusions; [`Error::Timeout`] if a
/// node still votes at the deadline.
#[tandem_common::boxed]
pub async fn add(
    cluster: &ClusterService,
    context: &Context,
    ids: &[String],
    names: &[String],
) -> Result<Acknowledged> {
    if ids.is_empty() == names.is_empty() {
        return Err(Error::illegal_argument(
            "Please set node identifiers correctly. One and only one of [node_name], [node_names] and [node_ids] has to be set",
        ));
    }
    let state = cluster.state();
    let member = |wanted: &String, by_id: bool| {
        let node = state.nodes.values().find(|node| {
            if by_id {
                node.id.as_str() == wanted
            } else {
                node.name == *wanted
            }
        });
        match (node, by_id) {
            (Some(node), _) => VotingExclusion {
                node_id: node.id.to_string(),
                node_name: node.name.clone(),
            },
            (None, true) => VotingExclusion {
                node_id: wanted.clone(),
                node_name: ABSENT.into(),
            },
            (None, false) => VotingExclusion {
                node_id: ABSENT.into(),
                node_name: wanted.clone(),
            },
        }
    };
    let exclusions: Vec<VotingExclusion> = ids
        .iter()
        .map(|id| member(id, true))
        .chain(names.iter().map(|name| member(name, false)))
        .collect();
    let nodes: Vec<NodeId> = exclusions
        .iter()
        .map(|exclusion| NodeId(exclusion.node_id.clone()))
        .collect();
    let done = submit(
        cluster,
        context,
        ChangeVotingExclusions::Add(exclusions.clone()),
    )
    .await?;
    cluster
        .wait_until_not_voters(context, &nodes)
        .await
        .map_err(|error| match error {
            Error::Timeout { .. } => {
                let shown: Vec<String> = exclusions
                    .iter()
                    .map(|e| format!("{{{}}}{{{}}}", e.node_name, e.node_id))
                    .collect();
                Error::Timeout {
                    reason: format!(
                        "timed out waiting for voting config exclusions [{}] to take effect",
                        shown.join(", ")
                    ),
                }
            }
            other => other,
        })?;
    Ok(done)
}

/// Clears the exclusions. With `wait_for_removal`, first waits until the excluded nodes have left
/// the cluster.
///
/// # Errors
/// No cluster manager; [`Error::Timeout`] while a node is still a member.
#[tandem_common::boxed]
pub async fn clear(
    cluster: &ClusterService,
    context: &Context,
    wait_for_removal: bool,
) -> Result<Acknowledged> {
    let listed = |state: &ClusterState| -> Vec<VotingExclusion> {
        let there = |exclusion: &&VotingExclusion| {
            state.nodes.contains_key(&NodeId(exclusion.node_id.clone()))
        };
        state
            .voting_exclusions
            .iter()
            .filter(there)
            .cloned()
            .collect()
    };
    if wait_for_removal {
        let gone = cluster
            .wait_for(context, |state| listed(state).is_empty().then_some(()))
            .await;
        if gone.is_none() {
            let state = cluster.state();
            let shown: Vec<String> = listed(&state)
                .iter()
                .map(|e| format!("{{{}}}{{{}}}", e.node_name, e.node_id))
                .collect();
            return Err(Error::Timeout {
                reason: format!(
                    "timed out waiting for removal of nodes; if nodes should not be removed, set waitForRemoval to false. [{}]",
                    shown.join(", ")
                ),
            });
        }
    }
    submit(cluster, context, ChangeVotingExclusions::Clear).await
}

async fn submit(
    cluster: &ClusterService,
    context: &Context,
    change: ChangeVotingExclusions,
) -> Result<Acknowledged> {
    cluster
        .submit(context, Command::ChangeVotingExclusions(change))
        .await?;
    Ok(Acknowledged { acknowledged: true })
}
