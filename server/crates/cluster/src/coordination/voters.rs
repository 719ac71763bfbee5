//! Chooses the voting configuration. Pure.
//!
//! The number of voters depends on the nodes, and a voter that could stay is replaced only if that
//! spreads the voters better. So the changes come to an end whenever the nodes stay the same.

use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of voters. Each extra voter slows down every change, and more than five only
/// help if three fail at once.
const VOTERS_MAX: usize = 5;
/// Below this number, absent voters are kept, so that the cluster recovers when they return
/// (OpenSearch's `cluster.auto_shrink_voting_configuration`).
const VOTERS_KEPT: usize = 3;
/// The attribute over which the voters are spread in a cluster without awareness attributes.
const ZONE: &str = "zone";

/// The nodes from which the voters are chosen, by their Raft ids.
pub(crate) struct Electorate<'a> {
    /// The present nodes that may vote, with their attributes.
    pub(crate) live: BTreeMap<u64, &'a BTreeMap<String, String>>,
    /// The nodes that are left out if possible.
    pub(crate) excluded: BTreeSet<u64>,
    /// The cluster manager, which keeps its vote unless it is excluded.
    pub(crate) manager: u64,
    /// The awareness attributes, the most important first. The nodes that lack one count as having
    /// the same value.
    pub(crate) awareness: Vec<String>,
}

impl Electorate<'_> {
    /// Returns the next voters. Once their number is right and none has to go, each call trades one
    /// for a node in a less crowded zone.
    pub(crate) fn next_voters(&self, current: &BTreeSet<u64>) -> BTreeSet<u64> {
        let renewed = self.renewed(current);
        if renewed == *current {
            self.best_trade(current).unwrap_or(renewed)
        } else {
            renewed
        }
    }

    fn candidates(&self) -> impl Iterator<Item = u64> {
        self.live
            .keys()
            .copied()
            .filter(|id| !self.excluded.contains(id))
    }

    /// Returns an odd number of voters. Live nodes are preferred to absent ones, and current voters
    /// to other nodes.
    pub(crate) fn renewed(&self, current: &BTreeSet<u64>) -> BTreeSet<u64> {
        let size = self.size(current);
        let mut chosen = BTreeSet::new();
        while chosen.len() < size {
            let rank = |id: &u64| {
                (
                    !current.contains(id),
                    self.crowding(&with(&chosen, *id)),
                    *id != self.manager,
                    *id,
                )
            };
            let Some(next) = self
                .candidates()
                .filter(|id| !chosen.contains(id))
                .min_by_key(rank)
            else {
                break;
            };
            chosen.insert(next);
        }
        let gone = current
            .iter()
            .filter(|id| !self.live.contains_key(*id) && !self.excluded.contains(*id));
        let missing = size - chosen.len();
        chosen.extend(gone.take(missing));
        if chosen.is_empty() {
            current.clone()
        } else {
            chosen
        }
    }

    fn size(&self, current: &BTreeSet<u64>) -> usize {
        let count = self.candidates().count();
        let odd = if count.is_multiple_of(2) {
            count.saturating_sub(1)
        } else {
            count
        };
        let least = if current.len() >= VOTERS_KEPT {
            VOTERS_KEPT
        } else {
            1
        };
        odd.clamp(least, VOTERS_MAX)
    }

    /// Returns the least crowded voters that differ from `current` in one node, if they are less
    /// crowded than those.
    fn best_trade(&self, current: &BTreeSet<u64>) -> Option<BTreeSet<u64>> {
        let mut trades: Vec<BTreeSet<u64>> = Vec::new();
        for leaving in current.iter().filter(|id| **id != self.manager) {
            let mut staying = current.clone();
            staying.remove(leaving);
            trades.extend(
                self.candidates()
                    .filter(|id| !current.contains(id))
                    .map(|id| with(&staying, id)),
            );
        }
        trades
            .into_iter()
            .min_by_key(|voters| self.crowding(voters))
            .filter(|voters| self.crowding(voters) < self.crowding(current))
    }

    /// Returns for each attribute how many pairs of the voters have the same value. An even spread
    /// has the fewest.
    fn crowding(&self, voters: &BTreeSet<u64>) -> Vec<usize> {
        let pairs = |attribute: &str| -> usize {
            let values: Vec<Option<&String>> =
                voters.iter().map(|id| self.value(*id, attribute)).collect();
            values
                .iter()
                .enumerate()
                .map(|(earlier, value)| {
                    values
                        .iter()
                        .take(earlier)
                        .filter(|other| *other == value)
                        .count()
                })
                .sum()
        };
        if self.awareness.is_empty() {
            vec![pairs(ZONE)]
        } else {
            self.awareness
                .iter()
                .map(String::as_str)
                .map(pairs)
                .collect()
        }
    }

    fn value(&self, id: u64, attribute: &str) -> Option<&String> {
        self.live.get(&id)?.get(attribute)
    }
}

fn with(voters: &BTreeSet<u64>, id: u64) -> BTreeSet<u64> {
    voters.iter().copied().chain([id]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::hash::mix64;

    type Attributes = BTreeMap<String, String>;

    fn set(ids: &[u64]) -> BTreeSet<u64> {
        ids.iter().copied().collect()
    }

    /// Returns nodes from 1 on, one for each word. Its letters are the node's zone and rack; `?`
    /// has neither, and `-` is absent.
    fn nodes(words: &str) -> BTreeMap<u64, Attributes> {
        let attributes = |word: &str| -> Attributes {
            let letters = word.chars().filter(|letter| *letter != '?');
            [ZONE, "rack"]
                .into_iter()
                .zip(letters)
                .map(|(name, letter)| (name.to_owned(), letter.to_string()))
                .collect()
        };
        (1..)
            .zip(words.split_whitespace())
            .filter(|(_, word)| *word != "-")
            .map(|(id, word)| (id, attributes(word)))
            .collect()
    }

    fn electorate<'a>(
        nodes: &'a BTreeMap<u64, Attributes>,
        awareness: &str,
        excluded: &[u64],
        manager: u64,
    ) -> Electorate<'a> {
        Electorate {
            live: nodes
                .iter()
                .map(|(id, attributes)| (*id, attributes))
                .collect(),
            excluded: set(excluded),
            manager,
            awareness: awareness.split_whitespace().map(str::to_owned).collect(),
        }
    }

    #[test]
    fn the_number_of_voters_is_odd_and_absent_voters_are_kept_while_needed() {
        // (current, nodes, excluded, next)
        let table = [
            (set(&[1]), "?", None, set(&[1])),
            (set(&[1]), "? ?", None, set(&[1])),
            (set(&[1]), "? ? ?", None, set(&[1, 2, 3])),
            (set(&[1, 2, 3]), "? ?", None, set(&[1, 2, 3])),
            (set(&[1, 2, 3]), "- ? ? ?", None, set(&[2, 3, 4])),
            (set(&[1, 2]), "? ?", None, set(&[1])),
            (set(&[1, 2, 3, 4, 5]), "? ? ? ?", None, set(&[1, 2, 3])),
            (
                set(&[1, 2, 3]),
                "? ? ? ? ? ? ?",
                None,
                set(&[1, 2, 3, 4, 5]),
            ),
            (set(&[1, 2, 3]), "? ? ? ?", Some(1), set(&[2, 3, 4])),
            (set(&[1, 2]), "", None, set(&[1])),
        ];
        for (number, (current, words, excluded, next)) in table.into_iter().enumerate() {
            assert_eq!(
                electorate(&nodes(words), "", excluded.as_slice(), 1).next_voters(&current),
                next,
                "case {number}"
            );
        }
    }

    #[test]
    fn voters_spread_over_zones_one_at_a_time_and_the_manager_keeps_its_vote() {
        let three = set(&[1, 2, 3]);
        let five = set(&[1, 2, 3, 4, 5]);
        // (current, nodes, awareness, next); node 1 is the cluster manager
        let table = [
            (&five, "a a a b b c c", "zone", set(&[1, 3, 4, 5, 6])),
            (&five, "a a a b b c c", "", set(&[1, 3, 4, 5, 6])),
            (&five, "a a a a a b b c", "zone", set(&[1, 3, 4, 5, 6])),
            (&five, "a a b b c c a b", "zone", five.clone()),
            (&five, "a a a b b b", "zone", five.clone()),
            (&five, "a a b b - a c", "zone", set(&[1, 2, 3, 4, 7])),
            (&five, "a a b c", "zone", set(&[1, 3, 4])),
            (&three, "a b c a a b", "zone", set(&[1, 2, 3, 4, 6])),
            (&three, "a b -", "zone", three.clone()),
            // One zone has three of five, but three voters would not survive the loss of any two
            // nodes.
            (&five, "a a a b c", "zone", five.clone()),
            (&three, "a b c a a", "zone", five.clone()),
            (&three, "ax ax bx by", "rack", set(&[1, 3, 4])),
            (&three, "ax bx cy az", "zone rack", three.clone()),
            (&three, "ax bx cy bz", "zone rack", set(&[1, 3, 4])),
        ];
        for (current, words, awareness, next) in table {
            assert_eq!(
                electorate(&nodes(words), awareness, &[], 1).next_voters(current),
                next,
                "[{words}] by [{awareness}]"
            );
        }
    }

    /// Changes the voters until they stay, and checks each change.
    fn settle(electorate: &Electorate<'_>, mut voters: BTreeSet<u64>) -> BTreeSet<u64> {
        let candidates: BTreeSet<u64> = electorate.candidates().collect();
        let mut seen = BTreeSet::new();
        loop {
            let next = electorate.next_voters(&voters);
            if next == voters {
                return voters;
            }
            assert!(
                next.difference(&voters).all(|id| candidates.contains(id)),
                "{next:?} adds a node that may not vote"
            );
            if voters.is_subset(&candidates) && next.len() == voters.len() {
                assert_eq!(
                    next.difference(&voters).count(),
                    1,
                    "from {voters:?} to {next:?}"
                );
            }
            if voters.contains(&electorate.manager) && candidates.contains(&electorate.manager) {
                assert!(
                    next.contains(&electorate.manager),
                    "{next:?} lacks the cluster manager"
                );
            }
            assert!(
                seen.insert(voters),
                "the voters go in a circle through {next:?}"
            );
            voters = next;
        }
    }

    #[test]
    fn however_nodes_come_and_go_the_voters_settle_and_no_zone_has_a_majority_that_can_be_avoided()
    {
        let mut spread = 0;
        for seed in 0..200_u64 {
            let mut draws = (1..).map(|number: u64| mix64((seed << 32) | number));
            let mut below = |bound: u64| draws.next().unwrap() % bound;
            let count = 3 + below(10);
            let zones = 2 + below(3);
            let mut place = || {
                Attributes::from([
                    (ZONE.to_owned(), below(zones).to_string()),
                    ("rack".to_owned(), below(4).to_string()),
                ])
            };
            let all: BTreeMap<u64, Attributes> = (0..count).map(|id| (id, place())).collect();
            let mut voters = set(&[0]);
            for round in 0..10 {
                let mut live = all.clone();
                live.retain(|_, _| below(4) > 0);
                let excluded = below(2 * count);
                let manager = below(count);
                let electorate = electorate(
                    &live,
                    if round < 5 { "zone" } else { "zone rack" },
                    &[excluded],
                    manager,
                );
                voters = settle(&electorate, voters);
                let present: BTreeSet<&String> =
                    electorate.candidates().map(|id| &all[&id][ZONE]).collect();
                let nodes_in = |zone: &String| {
                    electorate
                        .candidates()
                        .filter(|id| all[id][ZONE] == *zone)
                        .count()
                };
                let room: usize = present
                    .iter()
                    .copied()
                    .map(|zone| nodes_in(zone).min(voters.len() / 2))
                    .sum();
                if present.len() >= 3 && room >= voters.len() {
                    let in_zone =
                        |zone: &String| voters.iter().filter(|id| all[*id][ZONE] == *zone).count();
                    assert!(
                        present
                            .into_iter()
                            .all(|zone| 2 * in_zone(zone) < voters.len()),
                        "seed {seed}: {voters:?} of {live:?}"
                    );
                    assert!(
                        voters
                            .iter()
                            .all(|id| live.contains_key(id) && *id != excluded),
                        "seed {seed}: {voters:?} of {live:?}"
                    );
                    spread += 1;
                }
            }
        }
        assert!(spread > 100, "only {spread} rounds had three zones");
    }
}
