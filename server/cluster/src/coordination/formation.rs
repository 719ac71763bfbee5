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
    /// Whether this process of it is a member, as far as this node knows.
    pub(crate) member: bool,
}

/// Returns the voters with which this node should bootstrap a cluster now, or `None` if it should not.
///
/// Only the first of the configured names in order ever bootstraps, because two nodes that did so at the same time would form two clusters.
/// It waits for a majority of the names, none of which may know of a cluster, so that a node that has lost its disk does not bootstrap a
/// second one.
pub(crate) fn voters_to_begin_with(me: &Found, initial: &[String], found: &[Found]) -> Option<BTreeMap<u64, String>> {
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
    fn the_first_of_the_names_begins_with_more_than_half_of_them() {
        let initial: Vec<String> = ["b", "a", "c"].map(str::to_owned).into();
        let (a, b, c) = (node("a", 1, false), node("b", 2, false), node("c", 3, false));
        assert_eq!(voters_to_begin_with(&a, &initial, &[]), None, "one of three is not enough");
        let voters = voters_to_begin_with(&a, &initial, &[a.clone(), b.clone()]).unwrap();
        assert_eq!(voters.keys().copied().collect::<Vec<_>>(), [1, 2]);
        assert_eq!(voters_to_begin_with(&a, &initial, &[b.clone(), c.clone()]).unwrap().len(), 3);
        assert_eq!(voters_to_begin_with(&b, &initial, &[a.clone(), c]), None, "only the first begins");
        assert_eq!(voters_to_begin_with(&a, &initial, &[node("x", 9, false)]), None, "strangers do not count");
    }

    #[test]
    fn nobody_begins_beside_a_cluster_that_is_there() {
        let initial: Vec<String> = ["a", "b", "c"].map(str::to_owned).into();
        let a = node("a", 1, false);
        assert_eq!(voters_to_begin_with(&a, &initial, &[node("b", 2, true), node("c", 3, false)]), None);
        assert_eq!(voters_to_begin_with(&node("a", 1, true), &initial, &[node("b", 2, false)]), None);
    }
}
