//! Chooses the voting configuration. Pure.

use std::collections::BTreeSet;

/// The maximum number of voters. Each extra voter slows down every change, and more than five only help if three fail at once.
const VOTERS_MAX: usize = 5;
/// Below this number, absent voters are kept, so that the cluster recovers when they return (OpenSearch's
/// `cluster.auto_shrink_voting_configuration`).
const VOTERS_KEPT: usize = 3;

/// Returns the desired voters, an odd number of them. Live nodes are preferred to absent ones, and current voters to other nodes.
///
/// `live` are the present nodes that may vote. Nodes in `excluded` are left out if possible.
pub(crate) fn wanted(current: &BTreeSet<u64>, live: &BTreeSet<u64>, excluded: &BTreeSet<u64>) -> BTreeSet<u64> {
    let candidates: Vec<u64> = live.difference(excluded).copied().collect();
    let odd = |count: usize| if count.is_multiple_of(2) { count.saturating_sub(1) } else { count };
    let mut size = odd(candidates.len()).clamp(1, VOTERS_MAX);
    if current.len() >= VOTERS_KEPT {
        size = size.max(VOTERS_KEPT);
    }
    let votes = |id: &&u64| current.contains(id);
    let staying = candidates.iter().filter(votes);
    let new = candidates.iter().filter(|id| !current.contains(id));
    let gone = current.iter().filter(|id| !live.contains(id) && !excluded.contains(id));
    let wanted: BTreeSet<u64> = staying.chain(new).chain(gone).take(size).copied().collect();
    if wanted.is_empty() { current.clone() } else { wanted }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_voters_is_odd_and_absent_voters_are_kept_while_needed() {
        let set = |ids: &[u64]| ids.iter().copied().collect::<BTreeSet<u64>>();
        // (current, live, excluded, wanted)
        let table = [
            (set(&[1]), set(&[1]), set(&[]), set(&[1])),
            (set(&[1]), set(&[1, 2]), set(&[]), set(&[1])),
            (set(&[1]), set(&[1, 2, 3]), set(&[]), set(&[1, 2, 3])),
            (set(&[1, 2, 3]), set(&[1, 2]), set(&[]), set(&[1, 2, 3])),
            (set(&[1, 2, 3]), set(&[2, 3, 4]), set(&[]), set(&[2, 3, 4])),
            (set(&[1, 2]), set(&[1, 2]), set(&[]), set(&[1])),
            (set(&[1, 2, 3, 4, 5]), set(&[1, 2, 3, 4]), set(&[]), set(&[1, 2, 3])),
            (set(&[1, 2, 3]), set(&[1, 2, 3, 4, 5, 6, 7]), set(&[]), set(&[1, 2, 3, 4, 5])),
            (set(&[1, 2, 3]), set(&[1, 2, 3, 4]), set(&[1]), set(&[2, 3, 4])),
            (set(&[1, 2]), set(&[]), set(&[]), set(&[1])),
        ];
        for (number, (current, live, excluded, expected)) in table.into_iter().enumerate() {
            assert_eq!(wanted(&current, &live, &excluded), expected, "case {number}");
        }
    }
}
