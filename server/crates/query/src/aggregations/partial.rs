//! The partial result of an aggregation, from one shard or merged from several.

use super::format::Format;
use super::metrics::{Digest, Distinct, Hits, Matrix, Moments, Places, Weighted};
use super::tree::Tree;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::net::Ipv6Addr;
use tandem_common::{Error, Result};
use tandem_script::WireValue;

/// A partial result. Merging is associative and commutative, except for floating-point rounding in
/// sums.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Partial {
    /// The field is unmapped, or no document was collected.
    Empty,
    /// One bucket.
    Single(Single),
    /// Buckets by their keys.
    Buckets(Buckets),
    /// Count, sum and the like.
    Moments(Moments),
    /// The state of `cardinality`.
    Distinct(Distinct),
    /// A sketch of the distribution of values.
    Digest(Digest),
    /// A weighted average.
    Weighted(Weighted),
    /// The state of the geo metrics.
    Places(Places),
    /// The state of `matrix_stats`.
    Matrix(Matrix),
    /// The top hits.
    Hits(Hits),
    /// What the combine script of a `scripted_metric` returned on each shard.
    States(Vec<WireValue>),
}

/// One bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Single {
    /// How many documents are in it.
    pub(super) doc_count: u64,
    /// The results of its sub-aggregations.
    pub(super) subs: Vec<Partial>,
}

/// Buckets by their keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Buckets {
    /// In ascending order of their keys, each key once.
    pub(super) list: Vec<Bucket>,
    /// The format of the keys.
    pub(super) format: Format,
    /// The number of documents in buckets that were cut off (`sum_other_doc_count`).
    pub(super) others: u64,
    /// The upper bound on the doc count of a key that is in none of the merged lists; `None` if it
    /// is unknown.
    pub(super) error: Option<u64>,
    /// How many lists were merged here.
    pub(super) lists: u32,
    /// Totals that an aggregation needs besides its buckets. Merging adds them up.
    pub(super) totals: Vec<u64>,
    /// The bounds of a date histogram. Only shards can parse them, because that needs the field's
    /// format.
    pub(super) bounds: Vec<Option<i64>>,
    /// Whether every bucket is returned even if it is empty.
    pub(super) are_fixed: bool,
}

/// A bucket with its key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Bucket {
    pub(super) key: Key,
    pub(super) doc_count: u64,
    /// The part of [`Buckets::error`] from lists that contain this key. It does not count towards
    /// this key's error.
    pub(super) known_error: u64,
    pub(super) subs: Vec<Partial>,
}

/// The average overhead of an allocation.
pub(super) const ALLOCATION_BYTES: usize = 8;

/// The key of a bucket.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Key {
    /// No value.
    Null,
    /// An integer, a date in milliseconds, or a boolean as 0 or 1.
    Long(i64),
    /// An `unsigned_long`.
    Unsigned(u64),
    /// A floating-point number.
    Double(f64),
    /// A string.
    Text(String),
    /// An IP address.
    Ip(Ipv6Addr),
    /// One value for each source.
    Several(Vec<Key>),
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Key {}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Key {
    fn rank(&self) -> u8 {
        match self {
            Key::Null => 0,
            Key::Long(_) | Key::Unsigned(_) | Key::Double(_) => 1,
            Key::Text(_) => 2,
            Key::Ip(_) => 3,
            Key::Several(_) => 4,
        }
    }

    /// Estimates its heap memory.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Key::Text(text) => text.len() + ALLOCATION_BYTES,
            Key::Several(keys) => {
                keys.iter()
                    .map(|key| size_of::<Key>() + key.bytes())
                    .sum::<usize>()
                    + ALLOCATION_BYTES
            }
            Key::Null | Key::Long(_) | Key::Unsigned(_) | Key::Double(_) | Key::Ip(_) => 0,
        }
    }

    /// The number, if it is one.
    pub(super) fn number(&self) -> Option<f64> {
        match self {
            Key::Long(value) => Some(*value as f64),
            Key::Unsigned(value) => Some(*value as f64),
            Key::Double(value) => Some(*value),
            Key::Null | Key::Text(_) | Key::Ip(_) | Key::Several(_) => None,
        }
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Key::Long(a), Key::Long(b)) => a.cmp(b),
            (Key::Unsigned(a), Key::Unsigned(b)) => a.cmp(b),
            (Key::Text(a), Key::Text(b)) => a.cmp(b),
            (Key::Ip(a), Key::Ip(b)) => a.cmp(b),
            (Key::Several(a), Key::Several(b)) => a.cmp(b),
            // A field may be an integer in one index and a float in another.
            _ => match (self.number(), other.number()) {
                (Some(a), Some(b)) => a.total_cmp(&b),
                _ => self.rank().cmp(&other.rank()),
            },
        }
    }
}

impl Partial {
    /// Adds a result of the same kind.
    ///
    /// # Errors
    /// Results of different kinds.
    pub(super) fn merge(&mut self, other: Partial, subs: &Tree) -> Result<()> {
        match (&mut *self, other) {
            (_, Partial::Empty) => Ok(()),
            (Partial::Empty, other) => {
                *self = other;
                Ok(())
            }
            (Partial::Single(single), Partial::Single(other)) => {
                single.doc_count += other.doc_count;
                subs.merge(&mut single.subs, other.subs)
            }
            (Partial::Buckets(buckets), Partial::Buckets(other)) => buckets.merge(other, subs),
            (Partial::Moments(moments), Partial::Moments(other)) => {
                moments.merge(&other);
                Ok(())
            }
            (Partial::Distinct(distinct), Partial::Distinct(other)) => {
                distinct.merge(other);
                Ok(())
            }
            (Partial::Digest(digest), Partial::Digest(other)) => {
                digest.merge(other);
                Ok(())
            }
            (Partial::Weighted(weighted), Partial::Weighted(other)) => {
                weighted.merge(&other);
                Ok(())
            }
            (Partial::Matrix(matrix), Partial::Matrix(other)) => {
                matrix.merge(other);
                Ok(())
            }
            (Partial::States(states), Partial::States(other)) => {
                states.extend(other);
                Ok(())
            }
            (Partial::Places(places), Partial::Places(other)) => {
                places.merge(&other);
                Ok(())
            }
            _ => Err(Error::internal(
                "results of different kinds of aggregations were merged",
            )),
        }
    }

    /// Whether it can be merged with a result of another shard.
    pub(super) fn fits(&self, other: &Partial) -> bool {
        match (self, other) {
            (Partial::Buckets(a), Partial::Buckets(b)) => {
                a.list.is_empty() || b.list.is_empty() || a.format.fits(&b.format)
            }
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    /// Returns an empty result of the same kind, for a bucket without documents.
    pub(super) fn emptied(&self) -> Partial {
        match self {
            Partial::Buckets(Buckets {
                list,
                format,
                are_fixed,
                totals,
                bounds,
                ..
            }) => {
                let emptied = |bucket: &Bucket| Bucket {
                    key: bucket.key.clone(),
                    doc_count: 0,
                    known_error: 0,
                    subs: bucket.subs.iter().map(Partial::emptied).collect(),
                };
                let list = if *are_fixed {
                    list.iter().map(emptied).collect()
                } else {
                    Vec::new()
                };
                // The first total counts the documents in the bucket, and the others cover the
                // whole index.
                let totals = totals
                    .iter()
                    .enumerate()
                    .map(|(at, total)| if at == 0 { 0 } else { *total })
                    .collect();
                Partial::Buckets(Buckets {
                    list,
                    format: format.clone(),
                    are_fixed: *are_fixed,
                    totals,
                    bounds: bounds.clone(),
                    ..Buckets::default()
                })
            }
            Partial::Single(single) => Partial::Single(Single {
                doc_count: 0,
                subs: single.subs.iter().map(Partial::emptied).collect(),
            }),
            Partial::Moments(moments) => Partial::Moments(Moments {
                format: moments.format.clone(),
                ..Moments::default()
            }),
            _ => Partial::Empty,
        }
    }
}

/// The error for a field whose type differs between indices.
pub(super) fn different_types(name: &str) -> Error {
    let reason = format!(
        "Merging/Reducing the aggregations failed when computing the aggregation [{name}] because the field you gave in the aggregation \
         query existed as two different types in two different indices"
    );
    Error::AggregationExecution {
        reason,
        cause: None,
    }
}

impl Default for Buckets {
    fn default() -> Self {
        Buckets {
            list: Vec::new(),
            format: Format::Unmapped,
            others: 0,
            error: Some(0),
            lists: 1,
            totals: Vec::new(),
            bounds: Vec::new(),
            are_fixed: false,
        }
    }
}

impl Buckets {
    fn merge(&mut self, other: Buckets, subs: &Tree) -> Result<()> {
        if self.list.is_empty() || self.format == Format::Long && other.format == Format::Double {
            self.format = other.format;
        }
        self.others += other.others;
        self.error = self.error.zip(other.error).map(|(a, b)| a + b);
        self.lists += other.lists;
        if self.bounds.is_empty() {
            self.bounds = other.bounds;
        }
        if self.totals.len() < other.totals.len() {
            self.totals.resize(other.totals.len(), 0);
        }
        self.totals
            .iter_mut()
            .zip(&other.totals)
            .for_each(|(total, more)| *total += more);
        let mine = std::mem::take(&mut self.list);
        self.list.reserve(mine.len().max(other.list.len()));
        let mut mine = mine.into_iter().peekable();
        let mut theirs = other.list.into_iter().peekable();
        loop {
            let order = match (mine.peek(), theirs.peek()) {
                (Some(a), Some(b)) => a.key.cmp(&b.key),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (None, None) => return Ok(()),
            };
            let (first, second) = match order {
                Ordering::Less => (mine.next(), None),
                Ordering::Greater => (theirs.next(), None),
                Ordering::Equal => (mine.next(), theirs.next()),
            };
            let Some(mut bucket) = first else { continue };
            if let Some(same) = second {
                bucket.doc_count += same.doc_count;
                bucket.known_error += same.known_error;
                subs.merge(&mut bucket.subs, same.subs)?;
            }
            self.list.push(bucket);
        }
    }
}
