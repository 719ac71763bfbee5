//! Thins out the consistent points of a group. It keeps one per second for the last minute, one per
//! 10 s for the last ten minutes, and one per minute before that.
//!
//! Ages are measured in `heard_millis`, the time in contact with the leader, so thinning is
//! deterministic and unaffected by clock jumps.

use super::ConsistentPoints;

/// The tiers, youngest first. Each has a maximum age, a distance between kept consistent points,
/// and a weight. If there are still too many points, the next to be dropped is the one that leaves
/// the smallest gap divided by its weight. So old consistent points are dropped first, but no tier
/// is emptied.
const TIERS: [Tier; 3] = [
    Tier {
        age_millis: 60_000,
        step_millis: None,
        weight: 1,
    },
    Tier {
        age_millis: 600_000,
        step_millis: Some(10_000),
        weight: 30,
    },
    Tier {
        age_millis: u64::MAX,
        step_millis: Some(60_000),
        weight: 600,
    },
];

#[derive(Clone, Copy)]
struct Tier {
    age_millis: u64,
    step_millis: Option<u64>,
    weight: u64,
}

impl ConsistentPoints {
    /// Thins out the consistent points, and then drops more until both bounds hold. The oldest, the
    /// newest, the common and the released point are always kept. The last point before an index
    /// deletion is dropped only as a last resort, and those around a gap only for the bounds.
    pub fn thin(&mut self, points_max: usize, seq_nos_max: usize) {
        let mut position = 1;
        while position + 1 < self.kept.len() {
            let before = self.kept[position - 1].heard_millis;
            let this = self.kept[position].heard_millis;
            let is_close = self
                .tier(position)
                .step_millis
                .is_some_and(|step| before / step == this / step);
            if is_close
                && !self.is_needed(position)
                && !self.precedes_deletion(position)
                && !self.borders_gap(position)
            {
                self.kept.remove(position);
            } else {
                position += 1;
            }
        }
        let mut seq_nos: usize = self.kept.iter().map(|point| point.seq_no_count()).sum();
        while self.kept.len() > points_max || seq_nos > seq_nos_max {
            let Some(position) = self.least_useful() else {
                return;
            };
            let dropped = self.kept.remove(position);
            seq_nos -= dropped.seq_no_count();
            if let Some(from_millis) = dropped.gap_from_millis {
                self.note_gap(position - 1, from_millis);
            }
        }
    }

    fn least_useful(&self) -> Option<usize> {
        let mut candidates: Vec<usize> = (1..self.kept.len().saturating_sub(1))
            .filter(|position| !self.is_needed(*position))
            .collect();
        let oldest = candidates.first().copied();
        candidates.sort_by_key(|position| {
            let gap = self.kept[position + 1]
                .heard_millis
                .saturating_sub(self.kept[position - 1].heard_millis);
            gap / self.tier(*position).weight
        });
        candidates
            .into_iter()
            .find(|position| !self.precedes_deletion(*position))
            .or(oldest)
    }

    fn tier(&self, position: usize) -> Tier {
        let age = self.newest().map_or(0, |newest| {
            newest
                .heard_millis
                .saturating_sub(self.kept[position].heard_millis)
        });
        TIERS
            .into_iter()
            .find(|tier| age <= tier.age_millis)
            .unwrap_or(TIERS[2])
    }

    fn is_needed(&self, position: usize) -> bool {
        [self.common, self.released].contains(&Some(self.kept[position].id))
    }

    fn borders_gap(&self, position: usize) -> bool {
        self.kept[position - 1..=position]
            .iter()
            .any(|point| point.gap_from_millis.is_some())
    }

    fn precedes_deletion(&self, position: usize) -> bool {
        self.kept[position]
            .deleted_by(&self.kept[position + 1])
            .next()
            .is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{ConsistentPoint, IndexPosition, POINTS_MAX, SEQ_NOS_MAX};
    use super::*;
    use std::sync::Arc;
    use std::time::Duration;
    use tandem_common::{IndexUuid, SeqNo};

    /// Stores one consistent point per second. The index `b` is deleted after consistent point
    /// `deleted_after`.
    fn noted(
        seconds: u64,
        deleted_after: u64,
        points_max: usize,
        seq_nos_max: usize,
    ) -> ConsistentPoints {
        let mut points = ConsistentPoints::default();
        let position = Arc::new(IndexPosition {
            checkpoints: vec![SeqNo(0); 5],
            ..IndexPosition::default()
        });
        for id in 1..=seconds {
            let names: &[&str] = if id <= deleted_after {
                &["a", "b"]
            } else {
                &["a"]
            };
            let indices = names
                .iter()
                .map(|name| (IndexUuid((*name).into()), Arc::clone(&position)))
                .collect();
            points.kept.push(Arc::new(ConsistentPoint {
                id,
                at_millis: 0,
                heard_millis: id * 1_000,
                indices,
                gap_from_millis: None,
            }));
            points.common = Some(id);
            points.thin(points_max, seq_nos_max);
        }
        points
    }

    fn widest_gap(points: &ConsistentPoints, from: u64) -> u64 {
        points
            .kept
            .windows(2)
            .filter(|pair| pair[0].id >= from)
            .map(|pair| pair[1].id - pair[0].id)
            .max()
            .unwrap()
    }

    #[test]
    fn old_points_are_thinned_out_but_not_the_one_before_a_deletion() {
        let points = noted(1_800, 77, POINTS_MAX, SEQ_NOS_MAX);
        assert_eq!(
            [1_740, 1_200, 1].map(|from| widest_gap(&points, from)),
            [1, 10, 60]
        );
        assert!(points.get(1).is_some() && points.get(77).is_some() && points.get(76).is_none());
        assert!(points.kept.len() < 140, "{}", points.kept.len());
    }

    #[test]
    fn within_tight_bounds_points_of_every_age_stay() {
        for points in [
            noted(3_600, 77, 40, SEQ_NOS_MAX),
            noted(3_600, 77, POINTS_MAX, 200),
        ] {
            assert!(
                points.kept.len() <= 40 && points.get(77).is_some() && points.get(3_600).is_some()
            );
            assert!(widest_gap(&points, 1) < 2_400 && widest_gap(&points, 3_540) < 10);
        }
    }

    #[test]
    fn a_gap_keeps_the_points_around_it_and_outlasts_them() {
        let mut points = noted(50, 0, POINTS_MAX, SEQ_NOS_MAX);
        points.note_gap(22, 7);
        points.kept.push(Arc::new(ConsistentPoint {
            id: 51,
            heard_millis: 900_000,
            ..ConsistentPoint::clone(&points.kept[0])
        }));
        points.thin(POINTS_MAX, SEQ_NOS_MAX);
        assert_eq!(
            points.kept.iter().map(|point| point.id).collect::<Vec<_>>(),
            [1, 23, 24, 50, 51]
        );
        points.thin(3, SEQ_NOS_MAX);
        assert_eq!(
            points
                .kept
                .iter()
                .map(|point| point.gap_from_millis)
                .collect::<Vec<_>>(),
            [Some(7), None, None]
        );
    }

    #[test]
    fn a_point_is_due_when_it_is_common_and_old_enough() {
        let mut points = noted(20, 0, POINTS_MAX, SEQ_NOS_MAX);
        let due = |points: &ConsistentPoints, seconds| {
            points
                .due(Duration::from_secs(seconds))
                .map(|point| point.id)
        };
        assert_eq!(
            [5, 20].map(|seconds| due(&points, seconds)),
            [Some(15), None]
        );
        points.common = Some(9);
        assert_eq!(due(&points, 5), Some(9));
        points.release(9);
        assert_eq!((due(&points, 5), points.kept[0].id), (None, 9));
    }
}
