//! Counts indices or shard copies, and divides them into pages.
//!
//! A page begins after a position, not at an offset, so indices that are created or deleted between
//! two pages shift nothing.

use crate::Services;
use std::ops::Range;
use tandem_cluster::ClusterService;
use tandem_common::Result;
use tandem_state::resolve::{self, IndexNames, Purpose};

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Indices.
    Index,
    /// Shard copies. Those of one shard are on one page.
    Shard,
}

/// The last entry of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// When the index was created, in epoch milliseconds.
    pub creation_date: i64,
    /// The index name.
    pub index: String,
    /// The shard number; 0 on a page of indices.
    pub shard: u32,
}

/// Selects a page.
#[derive(Clone, Debug)]
pub struct PageRequest {
    /// What `size` counts.
    pub unit: Unit,
    /// The maximum number of entries.
    pub size: usize,
    /// Whether the newest index comes first.
    pub newest_first: bool,
    /// The end of the previous page.
    pub after: Option<Position>,
}

/// One page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The indices, each with the numbers of its shards on this page.
    pub indices: Vec<(String, Range<u32>)>,
    /// The end of this page, if another follows.
    pub next: Option<Position>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Listed {
    creation_date: i64,
    name: String,
    shards: u32,
    copies_per_shard: usize,
}

fn listed(cluster: &ClusterService, names: &IndexNames) -> Result<Vec<Listed>> {
    let found = resolve::indices(&cluster.state(), names, Purpose::Metadata)?;
    let each = found.iter().map(|index| Listed {
        creation_date: index.creation_date,
        name: index.name.clone(),
        shards: index.number_of_shards(),
        copies_per_shard: 1 + index.number_of_replicas() as usize,
    });
    Ok(each.collect())
}

/// Counts the matching indices, or their shard copies.
///
/// # Errors
/// No such index.
pub fn count(services: &Services, names: &IndexNames, unit: Unit) -> Result<usize> {
    let size = |index: &Listed| {
        if unit == Unit::Shard {
            index.shards as usize * index.copies_per_shard
        } else {
            1
        }
    };
    Ok(listed(&services.cluster, names)?.iter().map(size).sum())
}

/// Returns a page of the matching indices.
///
/// # Errors
/// No such index.
pub fn page(services: &Services, names: &IndexNames, request: &PageRequest) -> Result<Page> {
    Ok(page_of(listed(&services.cluster, names)?, request))
}

fn page_of(mut indices: Vec<Listed>, request: &PageRequest) -> Page {
    let directed = |order: std::cmp::Ordering| {
        if request.newest_first {
            order.reverse()
        } else {
            order
        }
    };
    indices.sort_by(|a, b| directed(a.cmp(b)));
    let mut page = Page::default();
    let mut entries = 0;
    for index in &indices {
        let (parts, size) = if request.unit == Unit::Shard {
            (index.shards, index.copies_per_shard)
        } else {
            (1, 1)
        };
        let is_later = |shard: &u32| {
            request.after.as_ref().is_none_or(|after| {
                directed(
                    (index.creation_date, &index.name).cmp(&(after.creation_date, &after.index)),
                )
                .then(shard.cmp(&after.shard))
                .is_gt()
            })
        };
        for shard in (0..parts).filter(is_later) {
            if entries > 0 && entries + size > request.size {
                return page;
            }
            entries += size;
            let end = if request.unit == Unit::Shard {
                shard + 1
            } else {
                index.shards
            };
            match page.indices.last_mut() {
                Some((name, shards)) if *name == index.name => shards.end = end,
                _ => page.indices.push((index.name.clone(), shard..end)),
            }
            page.next = Some(Position {
                creation_date: index.creation_date,
                index: index.name.clone(),
                shard,
            });
        }
    }
    Page { next: None, ..page }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(unit: Unit, size: usize, newest_first: bool) -> Vec<String> {
        let index = |creation_date, name: &str| Listed {
            creation_date,
            name: name.to_owned(),
            shards: 3,
            copies_per_shard: 2,
        };
        let mut request = PageRequest {
            unit,
            size,
            newest_first,
            after: None,
        };
        let mut pages = Vec::new();
        loop {
            let page = page_of(vec![index(2, "a"), index(1, "c"), index(1, "b")], &request);
            pages.push(
                page.indices
                    .iter()
                    .map(|(name, shards)| format!("{name}{shards:?}"))
                    .collect::<Vec<_>>()
                    .join(" "),
            );
            request.after = page.next;
            if request.after.is_none() {
                return pages;
            }
        }
    }

    #[test]
    fn every_shard_is_on_exactly_one_page() {
        assert_eq!(pages(Unit::Index, 2, false), ["b0..3 c0..3", "a0..3"]);
        assert_eq!(pages(Unit::Index, 3, true), ["a0..3 c0..3 b0..3"]);
        assert_eq!(
            pages(Unit::Shard, 9, false),
            ["b0..3 c0..1", "c1..3 a0..2", "a2..3"]
        );
    }
}
