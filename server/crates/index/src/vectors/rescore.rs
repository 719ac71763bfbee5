//! Replaces estimated distances by exact ones, and reads as few vectors from the disk as the errors
//! of the estimates allow.

use super::graph::Neighbor;
use super::points::Probe;
use std::collections::BinaryHeap;
use tandem_common::budget;
use tandem_mapping::field_types::SpaceType;

/// The disk is asked for this many vectors at once.
const READS_AT_ONCE: usize = 16;

/// The neighbors that the caller of a search needs. A quantized field may return only these.
pub struct Wanted<'w> {
    /// How many of the nearest.
    pub count: usize,
    /// Whether a neighbor at this distance is of use. If it is, so is every nearer one.
    pub is_competitive: &'w dyn Fn(f32) -> bool,
    /// The maximum number of candidates to rescore.
    pub rescored_max: usize,
}

/// Returns the wanted candidates with their exact distances, nearest first. A candidate is read
/// unless its estimate is too large by `margin` standard errors.
pub(super) fn rescore(
    probe: &Probe<'_>,
    mut candidates: Vec<Neighbor>,
    wanted: &Wanted<'_>,
    margin: f32,
) -> Vec<Neighbor> {
    if candidates.len() > wanted.rescored_max {
        candidates.select_nth_unstable(wanted.rescored_max);
        candidates.truncate(wanted.rescored_max);
    }
    candidates.sort_unstable();
    let floor = if probe.points.info.space == SpaceType::InnerProduct {
        f32::NEG_INFINITY
    } else {
        0.0
    };
    let lower_bound = |ordinal: u32| {
        probe.estimate(ordinal).map_or(floor, |estimate| {
            floor.max(estimate.distance - margin * estimate.error)
        })
    };
    let mut found = Vec::new();
    let mut nearest: BinaryHeap<Neighbor> = BinaryHeap::new();
    let mut batch: Vec<u32> = Vec::with_capacity(READS_AT_ONCE);
    let mut pending = candidates.iter().map(|candidate| candidate.ordinal);
    loop {
        budget::tick();
        budget::check_slice();
        let worst = if nearest.len() < wanted.count {
            None
        } else {
            nearest.peek().map(|worst| worst.distance)
        };
        // Rounding can make a cosine distance negative, and its ties must be read too.
        let may_be_wanted = |bound: f32| {
            worst.is_none_or(|worst| bound <= worst.max(floor)) && (wanted.is_competitive)(bound)
        };
        batch.clear();
        batch.extend(
            pending
                .by_ref()
                .filter(|ordinal| may_be_wanted(lower_bound(*ordinal)))
                .take(READS_AT_ONCE),
        );
        if batch.is_empty() {
            break;
        }
        batch
            .iter()
            .for_each(|ordinal| probe.points.will_need(*ordinal));
        let known = found.len();
        probe.exact(&batch, &mut found);
        for neighbor in &found[known..] {
            nearest.push(*neighbor);
            if nearest.len() > wanted.count {
                nearest.pop();
            }
        }
    }
    cut_after_ties(&mut found, wanted.count);
    found.sort_unstable();
    found
}

/// Keeps the `limit` nearest neighbors, and any that tie with the last one.
pub fn cut_after_ties(found: &mut Vec<Neighbor>, limit: usize) {
    if found.len() > limit {
        let worst = found
            .select_nth_unstable(limit.saturating_sub(1))
            .1
            .distance;
        found.retain(|found| found.distance.total_cmp(&worst).is_le());
    }
}
