//! Decides whether the disks of a standby hold the copies that it lacks. Pure.
//!
//! The copies are placed largest first, each on the emptiest node that may take it. That can miss a
//! placement that exists, so the shortage is called certain only if a sum or a single shard proves
//! it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A shard of the leader, as the standby is to hold it. Nodes are positions in the list of rooms.
#[derive(Clone, Debug, Default)]
pub(super) struct WantedShard {
    pub(super) index: String,
    pub(super) bytes: u64,
    /// The primary and the replicas that the settings ask for.
    pub(super) copies: usize,
    /// The nodes that the allocation filters allow.
    pub(super) allowed_nodes: Vec<usize>,
    /// The nodes that have a copy or a part of one, each with the bytes that it still lacks.
    pub(super) holders: BTreeMap<usize, u64>,
}

/// Why the data do not fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shortage {
    /// A shard without any copy is larger than the room of every node that may take it.
    Shard {
        index: String,
        bytes: u64,
        largest_room: u64,
    },
    /// One copy of each shard is more than the room of all nodes.
    Primaries { needed: u64, room: u64 },
    /// Some of the `needed` bytes found no node.
    Copies { needed: u64, unplaced: u64 },
}

impl WantedShard {
    /// How many copies have no node yet. A node takes one copy at most.
    fn missing_copies(&self) -> usize {
        let free_nodes = self
            .allowed_nodes
            .iter()
            .filter(|node| !self.holders.contains_key(node))
            .count();
        self.copies
            .saturating_sub(self.holders.len())
            .min(free_nodes)
    }

    /// Whether it takes any more room.
    pub(super) fn needs_room(&self) -> bool {
        self.bytes > 0
            && (self.missing_copies() > 0 || self.holders.values().any(|lacking| *lacking > 0))
    }
}

/// Returns the shortage, if any. `rooms` has the free bytes of each data node.
pub(super) fn shortage(rooms: &[u64], shards: &[WantedShard]) -> Option<Shortage> {
    let mut shards: Vec<&WantedShard> = shards.iter().filter(|shard| shard.needs_room()).collect();
    shards.sort_by_key(|shard| Reverse(shard.bytes));
    certain_shortage(rooms, &shards).or_else(|| placement_shortage(rooms.to_vec(), &shards))
}

fn certain_shortage(rooms: &[u64], shards: &[&WantedShard]) -> Option<Shortage> {
    let mut needed = 0u64;
    for shard in shards {
        let largest_room = shard
            .allowed_nodes
            .iter()
            .map(|node| rooms[*node])
            .max()
            .unwrap_or(0);
        if shard.holders.is_empty() && shard.bytes > largest_room {
            return Some(Shortage::Shard {
                index: shard.index.clone(),
                bytes: shard.bytes,
                largest_room,
            });
        }
        needed =
            needed.saturating_add(shard.holders.values().copied().min().unwrap_or(shard.bytes));
    }
    let room = total(rooms);
    (needed > room).then_some(Shortage::Primaries { needed, room })
}

fn placement_shortage(mut rooms: Vec<u64>, shards: &[&WantedShard]) -> Option<Shortage> {
    let mut needed = 0u64;
    let mut unplaced = 0u64;
    let mut place = |room: &mut u64, bytes: u64| {
        needed = needed.saturating_add(bytes);
        match room.checked_sub(bytes) {
            Some(left) => *room = left,
            None => unplaced = unplaced.saturating_add(bytes),
        }
    };

    for (node, lacking) in shards.iter().flat_map(|shard| &shard.holders) {
        place(&mut rooms[*node], *lacking);
    }

    // Shards with a choice of nodes must not take the room of those without.
    let mut shards = shards.to_vec();
    shards.sort_by_key(|shard| shard.allowed_nodes.len());
    for shard in shards {
        let mut nodes: Vec<usize> = shard
            .allowed_nodes
            .iter()
            .copied()
            .filter(|node| !shard.holders.contains_key(node))
            .collect();
        nodes.sort_by_key(|node| Reverse(rooms[*node]));
        for node in nodes.into_iter().take(shard.missing_copies()) {
            place(&mut rooms[node], shard.bytes);
        }
    }

    (unplaced > 0).then_some(Shortage::Copies { needed, unplaced })
}

fn total(rooms: &[u64]) -> u64 {
    rooms.iter().copied().fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_copies_that_the_standby_will_have_and_lacks_count() {
        let shard =
            |bytes, copies, allowed_nodes: &[usize], holders: &[(usize, u64)]| WantedShard {
                index: "a".to_owned(),
                bytes,
                copies,
                allowed_nodes: allowed_nodes.to_vec(),
                holders: holders.iter().copied().collect(),
            };
        let too_large = |bytes, largest_room| {
            Some(Shortage::Shard {
                index: "a".to_owned(),
                bytes,
                largest_room,
            })
        };
        let copies = |needed, unplaced| Some(Shortage::Copies { needed, unplaced });
        for (case, rooms, shards, expected) in [
            (
                "nothing to copy",
                vec![0],
                vec![shard(0, 1, &[0], &[])],
                None,
            ),
            (
                "an exact fit",
                vec![10],
                vec![shard(10, 1, &[0], &[])],
                None,
            ),
            (
                "one node has no replicas",
                vec![10],
                vec![shard(10, 3, &[0], &[])],
                None,
            ),
            (
                "the sum",
                vec![10],
                vec![shard(6, 1, &[0], &[]); 2],
                Some(Shortage::Primaries {
                    needed: 12,
                    room: 10,
                }),
            ),
            (
                "one shard",
                vec![6, 7],
                vec![shard(10, 1, &[0, 1], &[])],
                too_large(10, 7),
            ),
            (
                "a small tier",
                vec![5, 100],
                vec![shard(10, 1, &[0], &[])],
                too_large(10, 5),
            ),
            (
                "a full tier",
                vec![10, 100],
                vec![shard(6, 1, &[0], &[]); 2],
                copies(12, 6),
            ),
            (
                "the tier first",
                vec![11, 10],
                vec![shard(10, 1, &[0, 1], &[]), shard(9, 1, &[0], &[])],
                None,
            ),
            (
                "a replica needs another node",
                vec![100, 5],
                vec![shard(10, 2, &[0, 1], &[])],
                copies(20, 10),
            ),
            (
                "a second run",
                vec![0, 0],
                vec![shard(10, 2, &[0, 1], &[(0, 0), (1, 0)])],
                None,
            ),
            (
                "a copy under way",
                vec![3],
                vec![shard(10, 1, &[0], &[(0, 3)])],
                None,
            ),
            (
                "its rest",
                vec![2],
                vec![shard(10, 1, &[0], &[(0, 3)])],
                Some(Shortage::Primaries { needed: 3, room: 2 }),
            ),
            (
                "a missing replica",
                vec![50, 9],
                vec![shard(10, 2, &[0, 1], &[(0, 0)])],
                copies(10, 10),
            ),
        ] {
            assert_eq!(shortage(&rooms, &shards), expected, "{case}");
        }
    }
}
