//! Thins out the moments of a group. It keeps one per second for the last minute, one per 10 s for the last ten minutes, and one per minute
//! before that.
//!
//! Ages are measured in `heard_millis`, the time in contact with the leader, so thinning is deterministic and unaffected by clock jumps.

use super::Moments;

/// The tiers, youngest first. Each has a maximum age, a distance between kept moments, and a weight. If there are still too many moments,
/// the next to be dropped is the one that leaves the smallest gap divided by its weight. So old moments are dropped first, but no tier is
/// emptied.
const TIERS: [Tier; 3] = [
    Tier { age_millis: 60_000, step_millis: None, weight: 1 },
    Tier { age_millis: 600_000, step_millis: Some(10_000), weight: 30 },
    Tier { age_millis: u64::MAX, step_millis: Some(60_000), weight: 600 },
];

#[derive(Clone, Copy)]
struct Tier {
    age_millis: u64,
    step_millis: Option<u64>,
    weight: u64,
}

impl Moments {
    /// Thins out the moments, and then drops more until both bounds hold. The oldest, the newest, the common and the released moment are
    /// always kept. The last moment before an index deletion is dropped only as a last resort, and those around a gap only for the bounds.
    pub fn thin(&mut self, moments_max: usize, seq_nos_max: usize) {
        let mut position = 1;
        while position + 1 < self.kept.len() {
            let (before, this) = (self.kept[position - 1].heard_millis, self.kept[position].heard_millis);
            let is_close = self.tier(position).step_millis.is_some_and(|step| before / step == this / step);
            if is_close && !self.is_needed(position) && !self.precedes_deletion(position) && !self.borders_gap(position) {
                self.kept.remove(position);
            } else {
                position += 1;
            }
        }
        let mut seq_nos: usize = self.kept.iter().map(|moment| moment.seq_no_count()).sum();
        while self.kept.len() > moments_max || seq_nos > seq_nos_max {
            let Some(position) = self.least_useful() else { return };
            let dropped = self.kept.remove(position);
            seq_nos -= dropped.seq_no_count();
            if let Some(from_millis) = dropped.gap_from_millis {
                self.note_gap(position - 1, from_millis);
            }
        }
    }

    fn least_useful(&self) -> Option<usize> {
        let mut candidates: Vec<usize> = (1..self.kept.len().saturating_sub(1)).filter(|position| !self.is_needed(*position)).collect();
        let oldest = candidates.first().copied();
        candidates.sort_by_key(|position| {
            let gap = self.kept[position + 1].heard_millis.saturating_sub(self.kept[position - 1].heard_millis);
            gap / self.tier(*position).weight
        });
        candidates.into_iter().find(|position| !self.precedes_deletion(*position)).or(oldest)
    }

    fn tier(&self, position: usize) -> Tier {
        let age = self.newest().map_or(0, |newest| newest.heard_millis.saturating_sub(self.kept[position].heard_millis));
        TIERS.into_iter().find(|tier| age <= tier.age_millis).unwrap_or(TIERS[2])
    }

    fn is_needed(&self, position: usize) -> bool {
        [self.common, self.released].contains(&Some(self.kept[position].id))
    }

    fn borders_gap(&self, position: usize) -> bool {
        self.kept[position - 1..=position].iter().any(|moment| moment.gap_from_millis.is_some())
    }

    fn precedes_deletion(&self, position: usize) -> bool {
        self.kept[position].deleted_by(&self.kept[position + 1]).next().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{IndexPosition, MOMENTS_MAX, Moment, SEQ_NOS_MAX};
    use super::*;
    use std::sync::Arc;
    use std::time::Duration;
    use tandem_common::{IndexUuid, SeqNo};

    /// Stores one moment per second. The index `b` is deleted after moment `deleted_after`.
    fn noted(seconds: u64, deleted_after: u64, moments_max: usize, seq_nos_max: usize) -> Moments {
        let mut moments = Moments::default();
        let position = Arc::new(IndexPosition { checkpoints: vec![SeqNo(0); 5], ..IndexPosition::default() });
        for id in 1..=seconds {
            let names: &[&str] = if id <= deleted_after { &["a", "b"] } else { &["a"] };
            let indices = names.iter().map(|name| (IndexUuid((*name).into()), Arc::clone(&position))).collect();
            moments.kept.push(Arc::new(Moment { id, at_millis: 0, heard_millis: id * 1_000, indices, gap_from_millis: None }));
            moments.common = Some(id);
            moments.thin(moments_max, seq_nos_max);
        }
        moments
    }

    fn widest_gap(moments: &Moments, from: u64) -> u64 {
        moments.kept.windows(2).filter(|pair| pair[0].id >= from).map(|pair| pair[1].id - pair[0].id).max().unwrap()
    }

    #[test]
    fn old_moments_are_thinned_out_but_not_the_one_before_a_deletion() {
        let moments = noted(1_800, 77, MOMENTS_MAX, SEQ_NOS_MAX);
        assert_eq!([1_740, 1_200, 1].map(|from| widest_gap(&moments, from)), [1, 10, 60]);
        assert!(moments.get(1).is_some() && moments.get(77).is_some() && moments.get(76).is_none());
        assert!(moments.kept.len() < 140, "{}", moments.kept.len());
    }

    #[test]
    fn within_tight_bounds_moments_of_every_age_stay() {
        for moments in [noted(3_600, 77, 40, SEQ_NOS_MAX), noted(3_600, 77, MOMENTS_MAX, 200)] {
            assert!(moments.kept.len() <= 40 && moments.get(77).is_some() && moments.get(3_600).is_some());
            assert!(widest_gap(&moments, 1) < 2_400 && widest_gap(&moments, 3_540) < 10);
        }
    }

    #[test]
    fn a_gap_keeps_the_moments_around_it_and_outlasts_them() {
        let mut moments = noted(50, 0, MOMENTS_MAX, SEQ_NOS_MAX);
        moments.note_gap(22, 7);
        moments.kept.push(Arc::new(Moment { id: 51, heard_millis: 900_000, ..Moment::clone(&moments.kept[0]) }));
        moments.thin(MOMENTS_MAX, SEQ_NOS_MAX);
        assert_eq!(moments.kept.iter().map(|moment| moment.id).collect::<Vec<_>>(), [1, 23, 24, 50, 51]);
        moments.thin(3, SEQ_NOS_MAX);
        assert_eq!(moments.kept.iter().map(|moment| moment.gap_from_millis).collect::<Vec<_>>(), [Some(7), None, None]);
    }

    #[test]
    fn a_moment_is_due_when_it_is_common_and_old_enough() {
        let mut moments = noted(20, 0, MOMENTS_MAX, SEQ_NOS_MAX);
        let due = |moments: &Moments, seconds| moments.due(Duration::from_secs(seconds)).map(|moment| moment.id);
        assert_eq!([5, 20].map(|seconds| due(&moments, seconds)), [Some(15), None]);
        moments.common = Some(9);
        assert_eq!(due(&moments, 5), Some(9));
        moments.release(9);
        assert_eq!((due(&moments, 5), moments.kept[0].id), (None, 9));
    }
}
