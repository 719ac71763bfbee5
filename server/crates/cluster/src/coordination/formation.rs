//! Decides whether this node bootstraps a new cluster. Pure.

use crate::transport::with_port;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use tandem_common::settings::catalogue::INITIAL_CLUSTER_MANAGER_NODES;

/// A node that responded to discovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Found {
    pub(crate) name: String,
    pub(crate) raft_id: u64,
    pub(crate) address: String,
    /// Whether it has any Raft state.
    pub(crate) initialized: bool,
    pub(crate) manager_eligible: bool,
    /// Whether the node's current process is a cluster member, as far as the local node knows.
    pub(crate) member: bool,
}

/// An entry of `cluster.initial_cluster_manager_nodes`: a node name, or a host or an address with
/// or without a port.
#[derive(Clone, Debug)]
pub(crate) struct InitialNode {
    entry: String,
    /// What the entry resolves to as a host.
    addresses: Vec<SocketAddr>,
}

impl InitialNode {
    pub(crate) fn new(entry: &str, addresses: Vec<SocketAddr>) -> Self {
        Self {
            entry: entry.to_owned(),
            addresses,
        }
    }

    /// Whether the entry means the transport address `address`. Without a port it means any.
    pub(crate) fn has_address(&self, address: &str) -> bool {
        let has_port = with_port(&self.entry) == self.entry;
        match address.parse::<SocketAddr>() {
            Ok(address) => self
                .addresses
                .iter()
                .any(|own| own.ip() == address.ip() && (!has_port || own.port() == address.port())),
            Err(_) => {
                self.entry == address
                    || address
                        .rsplit_once(':')
                        .is_some_and(|(host, _)| host == self.entry)
            }
        }
    }
}

/// Returns the voters with which this node should bootstrap a cluster now.
///
/// Only the node whose entry sorts first ever bootstraps, because two nodes that did so at the same
/// time would form two clusters. It waits until it has found a majority of the entries, and none of
/// the nodes may know of a cluster. This keeps a node that has lost its disk from bootstrapping a
/// second cluster.
///
/// # Errors
/// What the node waits for.
pub(crate) fn bootstrap_voters(
    me: &Found,
    initial: &[InitialNode],
    found: &[Found],
) -> Result<BTreeMap<u64, String>, String> {
    let setting = INITIAL_CLUSTER_MANAGER_NODES.key;
    let nodes: BTreeMap<u64, &Found> = found
        .iter()
        .chain([me])
        .map(|node| (node.raft_id, node))
        .collect();
    if nodes.values().any(|node| node.initialized) {
        return Err("a cluster exists already".to_owned());
    }
    let entries: BTreeSet<&str> = initial.iter().map(|one| one.entry.as_str()).collect();
    let Some(first) = entries.first() else {
        return Err(format!(
            "[{setting}] is empty, so this node waits for an existing cluster"
        ));
    };
    let mut meant: BTreeMap<&str, &Found> = BTreeMap::new();
    for one in initial {
        let is_meant = |node: &&Found| {
            node.name == one.entry
                || (!entries.contains(node.name.as_str()) && one.has_address(&node.address))
        };
        let may_vote = |node: &&Found| {
            node.manager_eligible || (node.raft_id == me.raft_id && node.name == one.entry)
        };
        match nodes
            .values()
            .copied()
            .filter(may_vote)
            .filter(is_meant)
            .collect::<Vec<_>>()[..]
        {
            [] => {}
            [node] => _ = meant.insert(&one.entry, node),
            _ => {
                return Err(format!(
                    "[{}] in [{setting}] fits several nodes; give each its own name, or add the ports",
                    one.entry
                ));
            }
        }
    }
    let voters: BTreeMap<u64, String> = meant
        .values()
        .map(|node| (node.raft_id, node.address.clone()))
        .collect();
    if meant
        .get(first)
        .is_some_and(|node| node.raft_id == me.raft_id)
        && voters.len() * 2 > entries.len()
    {
        return Ok(voters);
    }
    let missing: Vec<&str> = entries
        .iter()
        .copied()
        .filter(|entry| !meant.contains_key(entry))
        .collect();
    let role = |node: &Found| {
        if node.manager_eligible {
            ""
        } else {
            " without the role cluster_manager"
        }
    };
    let seen: Vec<String> = nodes
        .values()
        .map(|node| format!("{} at {}{}", node.name, node.address, role(node)))
        .collect();
    Err(format!(
        "a new cluster needs [{first}] and a majority of [{setting}]; no node has the name or address [{}]; the nodes so far are [{}]",
        missing.join(", "),
        seen.join(", ")
    ))
}

/// Returns the Raft ids of this node and of the nodes at its seed hosts, ascending.
pub(crate) fn ids_of(me: &Found, seeds: &[(Found, Vec<u64>)]) -> Vec<u64> {
    Vec::from_iter(
        seeds
            .iter()
            .map(|(node, _)| node.raft_id)
            .chain([me.raft_id])
            .collect::<BTreeSet<u64>>(),
    )
}

/// As [`bootstrap_voters`], for a node that has only seed hosts. `seeds` are the nodes at all of
/// them, with the [`ids_of`] of each.
///
/// Lists of seed hosts may differ between nodes, so a majority would not prevent two clusters.
/// Every node must name the same nodes.
///
/// # Errors
/// What the node waits for.
pub(crate) fn voters_of_seeds(
    me: &Found,
    seeds: &[(Found, Vec<u64>)],
) -> Result<BTreeMap<u64, String>, String> {
    let setting = INITIAL_CLUSTER_MANAGER_NODES.key;
    let ids = ids_of(me, seeds);
    if seeds.is_empty() || seeds.iter().any(|(node, _)| node.initialized) {
        return Err(format!(
            "[{setting}] is empty, so this node waits for an existing cluster"
        ));
    }
    if let Some((node, _)) = seeds.iter().find(|(_, theirs)| *theirs != ids) {
        return Err(format!(
            "without [{setting}], a new cluster needs the same seed hosts on every node, also on [{}]",
            node.name
        ));
    }
    let eligible = seeds
        .iter()
        .map(|(node, _)| node)
        .chain([me])
        .filter(|node| node.manager_eligible);
    let voters: BTreeMap<u64, String> = eligible
        .map(|node| (node.raft_id, node.address.clone()))
        .collect();
    match voters.first_key_value() {
        Some((first, _)) if *first == me.raft_id => Ok(voters),
        Some((_, address)) => Err(format!("the node at [{address}] bootstraps the cluster")),
        None => Err("no seed host has the role cluster_manager".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, raft_id: u64, initialized: bool) -> Found {
        Found {
            name: name.into(),
            raft_id,
            address: format!("10.0.0.{raft_id}:9301"),
            initialized,
            manager_eligible: true,
            member: false,
        }
    }

    fn entries<const N: usize>(entries: [&str; N]) -> [InitialNode; N] {
        entries.map(|entry| {
            InitialNode::new(
                entry,
                with_port(entry).parse::<SocketAddr>().into_iter().collect(),
            )
        })
    }

    #[test]
    fn the_first_named_node_bootstraps_once_it_has_found_a_majority() {
        let initial = entries(["b", "a", "c"]);
        let a = node("a", 1, false);
        let b = node("b", 2, false);
        let c = node("c", 3, false);
        assert!(
            bootstrap_voters(&a, &initial, &[])
                .unwrap_err()
                .contains("name or address [b, c]"),
            "one of three is not enough"
        );
        let voters = bootstrap_voters(&a, &initial, &[a.clone(), b.clone()]).unwrap();
        assert_eq!(voters.keys().copied().collect::<Vec<_>>(), [1, 2]);
        assert_eq!(
            bootstrap_voters(&a, &initial, &[b.clone(), c.clone()])
                .unwrap()
                .len(),
            3
        );
        assert!(
            bootstrap_voters(&b, &initial, &[a.clone(), c]).is_err(),
            "only the first begins"
        );
        assert!(
            bootstrap_voters(&a, &initial, &[node("x", 9, false)]).is_err(),
            "strangers do not count"
        );
    }

    #[test]
    fn an_entry_may_be_an_address_that_fits_one_node() {
        let a = node("a", 1, false);
        let others = [node("b", 2, false)];
        assert_eq!(
            bootstrap_voters(&a, &entries(["10.0.0.1", "10.0.0.2:9301", "c"]), &others)
                .unwrap()
                .len(),
            2
        );
        assert!(
            bootstrap_voters(&a, &entries(["10.0.0.1", "10.0.0.2:9300", "c"]), &others).is_err(),
            "another port"
        );
        let twin = Found {
            address: "10.0.0.1:9302".into(),
            ..node("b", 2, false)
        };
        assert!(
            bootstrap_voters(&a, &entries(["10.0.0.1"]), &[twin])
                .unwrap_err()
                .contains("several nodes")
        );
    }

    #[test]
    fn seed_hosts_alone_bootstrap_only_if_all_name_the_same_new_nodes() {
        let a = node("a", 1, false);
        let b = node("b", 2, false);
        let c = node("c", 3, false);
        let all = vec![1, 2, 3];
        let with = |of_c: &[u64]| [(b.clone(), all.clone()), (c.clone(), of_c.to_vec())];
        assert_eq!(voters_of_seeds(&a, &with(&all)).unwrap().len(), 3);
        assert!(
            voters_of_seeds(&a, &with(&[3, 4]))
                .unwrap_err()
                .contains("also on [c]")
        );
        assert!(
            voters_of_seeds(&a, &with(&[])).is_err(),
            "an older node, or one with initial nodes"
        );
        assert!(
            voters_of_seeds(&b, &[(a.clone(), all.clone()), (c.clone(), all.clone())]).is_err(),
            "only the first begins"
        );
        assert!(
            voters_of_seeds(
                &a,
                &[(b.clone(), all.clone()), (node("c", 3, true), all.clone())]
            )
            .is_err()
        );
        assert!(voters_of_seeds(&a, &[]).is_err(), "its only seed is itself");
    }

    #[test]
    fn no_node_bootstraps_if_a_cluster_already_exists() {
        let initial = entries(["a", "b", "c"]);
        assert!(
            bootstrap_voters(
                &node("a", 1, false),
                &initial,
                &[node("b", 2, true), node("c", 3, false)]
            )
            .is_err()
        );
        assert!(bootstrap_voters(&node("a", 1, true), &initial, &[node("b", 2, false)]).is_err());
    }
}
