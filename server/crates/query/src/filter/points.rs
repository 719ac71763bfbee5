//! Finds the points of a small area in a sorted list of a segment's points, which the node's cache
//! holds.
//!
//! The list includes deleted documents, so document-level security may share it. Field-level
//! security has segment views of its own.

use super::SegmentContext;
use super::column::{Accepted, InColumn};
use super::matcher::{Every, Found, Matcher};
use crate::query::ColumnPredicate;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::budget;
use tandem_index::columns::{BLOCK, BlockBits, NumberColumn};
use tantivy::DocId;

/// The number of points in a strip of latitudes.
const STRIP: usize = 512;

/// A column with more points is always scanned. This many take 32 MB.
const POINTS_MAX: usize = 1 << 21;

/// Building the list costs about as much as this many scans.
const SCANS_PER_BUILD: u64 = 16;

/// If more than one in this many points is a candidate, the column is scanned, because such a
/// search often ends early.
const SELECTIVE: usize = 8;

/// More candidates than this are checked only when the search reaches them, since other clauses may
/// rule most out.
const CHECKED_MAX: usize = 8_192;

#[derive(PartialEq, Eq, Hash)]
enum CacheKey {
    List(String),
    Scans(String),
}

/// An encoded point, with the latitude in its upper half and the longitude in its lower, and its
/// document.
type PointEntry = (u64, DocId);

struct PointList {
    /// Strips from south to north, each sorted by longitude.
    points: Vec<PointEntry>,
    /// The lowest and highest encoded point of each strip.
    strips: Vec<(u64, u64)>,
}

impl PointList {
    fn build(column: &NumberColumn, documents: DocId) -> Self {
        let mut points: Vec<PointEntry> = Vec::with_capacity(column.rows() as usize);
        for doc in 0..documents {
            budget::tick();
            points.extend(column.values(doc).map(|point| (point, doc)));
        }
        points.sort_unstable_by_key(|(point, _)| *point);
        let mut strips = Vec::new();
        for strip in points.chunks_mut(STRIP) {
            budget::spend(STRIP);
            strips.push((strip[0].0, strip[strip.len() - 1].0));
            strip.sort_unstable_by_key(|(point, _)| *point as u32);
        }
        PointList { points, strips }
    }

    /// Returns the list, if it is cached or due.
    fn cached(leaf: SegmentContext<'_>, path: &str, column: &NumberColumn) -> Option<Arc<Self>> {
        let cache = &leaf.view.derived;
        let key = || CacheKey::List(path.to_owned());
        if let Some(list) = cache.find::<CacheKey, Self>(&key()) {
            return Some(list);
        }
        let create = || Ok::<_, Infallible>(AtomicU64::new(0));
        let Ok(scans) = cache.get(
            CacheKey::Scans(path.to_owned()),
            |_| size_of::<AtomicU64>(),
            create,
        );
        // Attempts come in pairs, because a slow search restarts on another thread. The pause after
        // a failed pair doubles.
        let count = scans.fetch_add(1, Ordering::Relaxed);
        if count < SCANS_PER_BUILD || !(count / 2).is_power_of_two() {
            return None;
        }
        // Sorting cannot be stopped.
        budget::abandon_slice();
        budget::require(u64::from(column.rows()) * size_of::<PointEntry>() as u64).ok()?;
        let list = Arc::new(Self::build(column, leaf.segment.max_doc()));
        cache.keep(
            key(),
            &list,
            size_of_val(list.points.as_slice()) + size_of_val(list.strips.as_slice()),
        );
        if cache.find::<CacheKey, Self>(&key()).is_some() {
            scans.store(0, Ordering::Relaxed);
        }
        Some(list)
    }

    /// Returns parts of the list that together have all points that the predicate accepts.
    fn candidates(&self, predicate: &ColumnPredicate) -> Vec<&[PointEntry]> {
        let first = self
            .strips
            .partition_point(|(_, high)| *high < predicate.bounds.0);
        let end = self
            .strips
            .partition_point(|(low, _)| *low <= predicate.bounds.1);
        let mut parts = Vec::new();
        for strip in self.points.chunks(STRIP).take(end).skip(first) {
            budget::tick();
            for (west, east) in &predicate.longitudes {
                let rest = &strip[strip.partition_point(|(point, _)| (*point as u32) < *west)..];
                parts.push(&rest[..rest.partition_point(|(point, _)| (*point as u32) <= *east)]);
            }
        }
        parts
    }
}

fn documents_of(
    parts: &[&[PointEntry]],
    documents: DocId,
    accepts: impl Fn(u64) -> bool,
) -> Box<dyn Matcher> {
    let mut blocks: Vec<BlockBits> = vec![[0; BLOCK / 64]; (documents as usize).div_ceil(BLOCK)];
    let words = blocks.as_flattened_mut();
    for &part in parts {
        budget::spend(part.len());
        for &(point, doc) in part {
            words[doc as usize / 64] |= u64::from(accepts(point)) << (doc % 64);
        }
    }
    Box::new(Found::new(blocks))
}

/// Returns the matcher of a predicate. It scans the column, unless that has points and their list
/// is faster.
pub(super) fn predicate_matcher(
    predicate: &ColumnPredicate,
    column: &Arc<NumberColumn>,
    leaf: SegmentContext<'_>,
) -> Box<dyn Matcher> {
    let documents = leaf.segment.max_doc();
    let scan = || -> Box<dyn Matcher> {
        Box::new(Accepted::new(
            InColumn::new(Arc::clone(column), predicate.bounds, documents),
            &predicate.accepts,
        ))
    };
    if predicate.longitudes.is_empty() || !(STRIP..=POINTS_MAX).contains(&(column.rows() as usize))
    {
        return scan();
    }
    let Some(list) = PointList::cached(leaf, &predicate.path, column) else {
        return scan();
    };
    let parts = list.candidates(predicate);
    let candidates: usize = parts.iter().map(|part| part.len()).sum();
    if candidates > STRIP.max(list.points.len() / SELECTIVE) {
        return scan();
    }
    if candidates > CHECKED_MAX {
        return Box::new(Every::new(vec![
            documents_of(&parts, documents, |_| true),
            scan(),
        ]));
    }
    let (low, high) = predicate.bounds;
    documents_of(&parts, documents, |point| {
        (low..=high).contains(&point) && (predicate.accepts)(point)
    })
}
