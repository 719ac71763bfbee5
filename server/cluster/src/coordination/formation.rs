//! Decides whether this node bootstraps a new cluster. Pure.

use std::collections::BTreeMap;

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

/// Returns the voters with which this node should bootstrap a cluster now, or `None` if it should not.
///
/// Only the node whose name sorts first among the configured names ever bootstraps, because two nodes that did so at the same time would
/// form two clusters. It waits until it has found a majority of the named nodes, and none of them may know of a cluster. This keeps a node
/// that has lost its disk from bootstrapping a second cluster.
pub(crate) fn bootstrap_voters(me: &Found, initial: &[String], found: &[Found]) -> Option<BTreeMap<u64, String>> {
    if me.initialized || initial.iter().min() != Some(&me.name) || found.iter().any(|node| node.initialized) {
        return None;
    }
    let named = |node: &&Found| initial.contains(&node.name) && node.manager_eligible && node.raft_id != me.raft_id;
    let mut voters: BTreeMap<u64, String> = found.iter().filter(named).map(|node| (node.raft_id, node.address.clone())).collect();
    voters.insert(me.raft_id, me.address.clone());
    (voters.len() * 2 > initial.len()).then_some(voters)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, raft_id: u64, initialized: bool) -> Found {
        Found { name: name.into(), raft_id, address: format!("{name}:9300"), initialized, manager_eligible: true, member: false }
    }

    #[test]
    fn the_first_named_node_bootstraps_once_it_has_found_a_majority() {
        let initial: Vec<String> = ["b", "a", "c"].map(str::to_owned).into();
        let (a, b, c) = (node("a", 1, false), node("b", 2, false), node("c", 3, false));
        assert_eq!(bootstrap_voters(&a, &initial, &[]), None, "one of three is not enough");
        let voters = bootstrap_voters(&a, &initial, &[a.clone(), b.clone()]).unwrap();
        assert_eq!(voters.keys().copied().collect::<Vec<_>>(), [1, 2]);
        assert_eq!(bootstrap_voters(&a, &initial, &[b.clone(), c.clone()]).unwrap().len(), 3);
        assert_eq!(bootstrap_voters(&b, &initial, &[a.clone(), c]), None, "only the first begins");
        assert_eq!(bootstrap_voters(&a, &initial, &[node("x", 9, false)]), None, "strangers do not count");
    }

    #[test]
    fn no_node_bootstraps_if_a_cluster_already_exists() {
        let initial: Vec<String> = ["a", "b", "c"].map(str::to_owned).into();
        let a = node("a", 1, false);
        assert_eq!(bootstrap_voters(&a, &initial, &[node("b", 2, true), node("c", 3, false)]), None);
        assert_eq!(bootstrap_voters(&node("a", 1, true), &initial, &[node("b", 2, false)]), None);
    }
}
