//! Leases: every copy of a leader shard retains the history that its followers need, and has no
//! lease without a follower.

use super::{Kind, Violation};
use std::collections::{BTreeMap, BTreeSet};

/// An idle copy of a leader shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RetainedHistory {
    /// Its node.
    pub node: String,
    /// The lowest sequence number in its translog.
    pub lowest: i64,
    /// The retaining sequence number of each lease, by lease id.
    pub leases: BTreeMap<String, i64>,
}

/// Checks the copies of a leader shard against the checkpoints of its followers.
pub fn check(shard: u32, copies: &[RetainedHistory], followers: &[i64]) -> Vec<Violation> {
    let mut violations = Vec::new();
    let granted: BTreeSet<&String> = copies.iter().flat_map(|copy| copy.leases.keys()).collect();
    for RetainedHistory {
        node,
        lowest,
        leases,
    } in copies
    {
        for id in granted.iter().filter(|id| !leases.contains_key(**id)) {
            violations.push(Violation::new(
                Kind::LeaseBroken,
                format!("shard [{shard}] on [{node}] does not know the lease [{id}]"),
            ));
        }
        for (id, retaining) in leases.iter().filter(|(_, retaining)| *retaining < lowest) {
            let detail = format!(
                "shard [{shard}] on [{node}] begins at [{lowest}], and [{id}] keeps what is from [{retaining}] on"
            );
            violations.push(Violation::new(Kind::LeaseBroken, detail));
        }
        let furthest = followers
            .iter()
            .max()
            .map_or(0, |checkpoint| checkpoint + 1);
        for (id, retaining) in leases
            .iter()
            .filter(|(_, retaining)| !followers.is_empty() && **retaining > furthest)
        {
            let detail = format!(
                "the lease [{id}] of shard [{shard}] keeps from [{retaining}] on, and its follower is at [{}]",
                furthest - 1
            );
            violations.push(Violation::new(Kind::LeaseBroken, detail));
        }
    }
    if granted.len() > followers.len() {
        let detail = format!(
            "shard [{shard}] has [{}] followers and keeps history for {granted:?}",
            followers.len()
        );
        violations.push(Violation::new(Kind::LeftBehind, detail));
    }
    if granted.len() < followers.len() {
        let detail = format!(
            "shard [{shard}] has [{}] followers and keeps history only for {granted:?}",
            followers.len()
        );
        violations.push(Violation::new(Kind::LeaseBroken, detail));
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    fn keeper(node: &str, lowest: i64, leases: &[(&str, i64)]) -> RetainedHistory {
        RetainedHistory {
            node: node.into(),
            lowest,
            leases: leases
                .iter()
                .map(|(id, retaining)| ((*id).to_owned(), *retaining))
                .collect(),
        }
    }

    #[test]
    fn leases_and_translogs_may_retain_more_than_needed() {
        let copies = [keeper("n1", 3, &[("f", 5)]), keeper("n2", 0, &[("f", 4)])];
        assert_eq!(check(0, &copies, &[9]), []);
        assert_eq!(check(0, &[keeper("n1", 3, &[])], &[]), []);
    }

    #[test]
    fn history_that_is_needed_and_not_kept_is_found() {
        let one =
            |copies: &[RetainedHistory], followers: &[i64]| kinds(&check(0, copies, followers));
        assert_eq!(
            one(&[keeper("n1", 6, &[("f", 5)])], &[9]),
            [Kind::LeaseBroken],
            "trimmed below the lease"
        );
        assert_eq!(
            one(&[keeper("n1", 0, &[("f", 11)])], &[9]),
            [Kind::LeaseBroken],
            "the lease is ahead of its follower"
        );
        assert_eq!(
            one(&[keeper("n1", 0, &[("f", 5)]), keeper("n2", 0, &[])], &[9]),
            [Kind::LeaseBroken],
            "a copy was not told"
        );
        assert_eq!(
            one(&[keeper("n1", 0, &[])], &[9]),
            [Kind::LeaseBroken],
            "there is no lease"
        );
    }

    #[test]
    fn a_lease_without_a_follower_is_found() {
        assert_eq!(
            kinds(&check(0, &[keeper("n1", 0, &[("f", 5)])], &[])),
            [Kind::LeftBehind]
        );
        assert_eq!(
            kinds(&check(0, &[keeper("n1", 0, &[("f", 5), ("g", 5)])], &[9])),
            [Kind::LeftBehind]
        );
    }
}
