//! Where a cluster has its manager, its voters and its shards. A node is given by its position
//! among the nodes that are asked.

use crate::chaos::survey::{self, Nodes};
use serde_json::Value;
use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

/// How long the cluster may take to choose its voters after its nodes have changed.
const VOTERS_LIMIT: Duration = Duration::from_secs(10);
const ELECTION_LIMIT: Duration = Duration::from_secs(30);

/// Waits until the cluster consists of `nodes` and meets a condition of the health API.
pub(super) fn wait_for_health(nodes: &Nodes, condition: &str, limit: Duration) -> io::Result<()> {
    let target = format!(
        "/_cluster/health?{condition}&wait_for_nodes={}&timeout=5s",
        nodes.len()
    );
    let mut last = Ok(());
    survey::within(nodes, limit, || {
        last = survey::ask(nodes, "GET", &target, None).map(drop);
        last.is_ok()
    });
    last
}

/// Waits until no shard moves, and every node sees a green cluster that consists of `nodes`.
pub(super) fn settle(nodes: &Nodes, limit: Duration) -> io::Result<()> {
    let at_rest = || {
        wait_for_health(
            nodes,
            "wait_for_status=green&wait_for_no_relocating_shards=true",
            limit,
        )
    };
    at_rest()?;
    if !survey::green(nodes, limit) {
        return Err(io::Error::other(
            "not every node sees a green cluster in which only members vote",
        ));
    }
    // The node that was asked first may have been cut off, and have answered from before that.
    at_rest()
}

/// Returns the cluster manager, after the election if one is under way.
pub(super) fn manager(nodes: &Nodes) -> io::Result<usize> {
    survey::within(nodes, ELECTION_LIMIT, || present_manager(nodes).is_ok());
    present_manager(nodes)
}

fn present_manager(nodes: &Nodes) -> io::Result<usize> {
    let rows = survey::ask(
        nodes,
        "GET",
        "/_cat/nodes?format=json&h=name,cluster_manager",
        None,
    )?;
    let row = rows
        .as_array()
        .into_iter()
        .flatten()
        .find(|row| row["cluster_manager"] == "*");
    row.and_then(|row| position(nodes, &row["name"]))
        .ok_or_else(|| io::Error::other(format!("no cluster manager among {rows}")))
}

/// Returns the nodes that hold shards, in order. No shard may be moving.
pub(super) fn holders(nodes: &Nodes) -> io::Result<Vec<usize>> {
    let rows = survey::ask(nodes, "GET", "/_cat/shards?format=json&h=node", None)?;
    let holders: BTreeSet<usize> = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|row| position(nodes, &row["node"]))
        .collect();
    Ok(holders.into_iter().collect())
}

/// Returns the zone without which the voters have no quorum, if there still is one after the
/// cluster has had time to choose others.
pub(super) fn zone_that_holds_the_quorum(nodes: &Nodes, zones: usize) -> io::Result<Option<usize>> {
    let mut last = Ok(None);
    survey::within(nodes, VOTERS_LIMIT, || {
        last = voters(nodes).map(|voters| crowded_zone(&voters, zones));
        matches!(last, Ok(None))
    });
    last
}

fn voters(nodes: &Nodes) -> io::Result<Vec<usize>> {
    // The index in the path keeps the metadata of the others out of the response.
    let state = survey::ask(
        nodes,
        "GET",
        &format!(
            "/_cluster/state/metadata,nodes/{}",
            crate::workloads::metadata::INDEX
        ),
        None,
    )?;
    let ids = &state["metadata"]["cluster_coordination"]["last_committed_config"];
    let member = |id: &Value| position(nodes, &state["nodes"][id.as_str()?]["name"]);
    let voters: Option<Vec<usize>> = ids
        .as_array()
        .and_then(|ids| ids.iter().map(member).collect());
    voters.ok_or_else(|| io::Error::other(format!("the voters {ids} are not all members")))
}

fn crowded_zone(voters: &[usize], zones: usize) -> Option<usize> {
    (0..zones).find(|zone| {
        2 * voters
            .iter()
            .filter(|voter| **voter % zones == *zone)
            .count()
            >= voters.len()
    })
}

fn position(nodes: &Nodes, name: &Value) -> Option<usize> {
    nodes
        .iter()
        .position(|(known, _)| name.as_str() == Some(known.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_with_half_of_the_voters_holds_the_quorum() {
        assert_eq!(crowded_zone(&[0, 1, 2], 3), None);
        assert_eq!(crowded_zone(&[0, 1, 2, 3, 4], 3), None);
        assert_eq!(crowded_zone(&[0, 1, 2, 4, 7], 3), Some(1));
        assert_eq!(crowded_zone(&[0, 1, 2, 5], 3), Some(2));
    }
}
