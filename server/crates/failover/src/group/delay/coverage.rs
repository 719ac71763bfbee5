//! The times for which the consistent points of a delayed group stand.
//!
//! A consistent point stands for the time until the next one only if the leader was heard
//! meanwhile. Otherwise it may lack any number of acknowledged writes, and a promotion to such a
//! time is refused.

use std::sync::Arc;
use tandem_common::units::iso_time;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result};
use tandem_state::command::groups::NewPoint;
use tandem_state::groups::{ConsistentPoint, Group};

/// A consistent point stands for this long after the leader was last heard at it. The next one is
/// due after a second.
const GRACE_MILLIS: i64 = 2_000;
/// A shorter silence is not recorded as a gap. In a chain, consistent points are two seconds apart
/// now and then.
const SILENCE_MILLIS: i64 = 3_000;

/// Returns the time from which the newest consistent point of `group` may be outdated, if the
/// leader changed while it was out of contact before `new`. `heard_millis` is when the leader was
/// last known to be at the newest point. Pure.
pub(crate) fn gap_before(group: &Group, new: &NewPoint, heard_millis: Option<i64>) -> Option<i64> {
    let is_unchanged = new.changed.is_empty() && new.gone.is_empty();
    if is_unchanged || !group.may_hold_back() {
        return None;
    }
    let before = group.points.newest()?;
    let heard = before.at_millis.max(heard_millis.unwrap_or(i64::MIN));
    (new.at_millis.saturating_sub(heard) > SILENCE_MILLIS).then(|| heard + GRACE_MILLIS)
}

/// What is known of the leader around a requested time.
#[derive(Clone, Debug, Default)]
pub struct Contact {
    /// The requested time, or the present if that is earlier.
    pub(crate) wanted_millis: i64,
    /// When the leader was last known to be at the newest consistent point.
    pub(crate) heard_millis: Option<i64>,
    /// Why the last consistent point was not taken.
    pub(crate) failure: Option<Error>,
}

/// Returns the consistent points of a group up to a time.
pub(super) fn up_to(group: &Group, at_millis: i64) -> &[Arc<ConsistentPoint>] {
    let kept = &group.points.kept;
    &kept[..kept
        .iter()
        .take_while(|point| point.at_millis <= at_millis)
        .count()]
}

/// Returns a consistent point as an error or a warning names it.
pub(super) fn label(point: &ConsistentPoint) -> String {
    format!("[{}] at [{}]", point.id, iso_time(point.at_millis))
}

impl Contact {
    /// Whether a group may soon hear its leader after the wanted time, or receive the consistent
    /// point for that time. Pure.
    pub(crate) fn is_awaited(&self, group: &Group) -> bool {
        let is_unreachable = matches!(self.failure, Some(Error::ConnectTransport { .. }));
        let is_heard = self
            .heard_millis
            .max(group.points.newest().map(|newest| newest.at_millis))
            >= Some(self.wanted_millis);
        let has_arrived = up_to(group, self.wanted_millis)
            .last()
            .map(|point| point.id)
            <= group.points.common;
        group.is_delayed() && !(group.is_paused() || is_unreachable || (is_heard && has_arrived))
    }

    /// Checks that `point`, the last one up to `at_millis`, stands for that time. Returns a warning
    /// if the leader has not been heard since just before it. Pure.
    ///
    /// # Errors
    /// 400 with the cause, and the consistent points that can be chosen instead.
    pub(super) fn check(
        &self,
        group: &Group,
        point: &ConsistentPoint,
        at_millis: i64,
    ) -> Result<Option<String>> {
        let next = group.points.kept.iter().find(|next| next.id > point.id);
        let heard = point.at_millis.max(self.heard_millis.unwrap_or(i64::MIN));
        let cause = match (
            point.gap_from_millis.filter(|from| at_millis >= *from),
            next,
        ) {
            (Some(from), _) => format!(
                "its leader was not heard from [{}] on, or gave up what it wrote then",
                iso_time(from)
            ),
            (None, Some(_)) => return Ok(None),
            (None, None) if self.wanted_millis <= heard => return Ok(None),
            (None, None) if self.wanted_millis < heard.saturating_add(GRACE_MILLIS) => {
                return Ok(Some(format!(
                    "the leader was last heard at [{}]; later writes are not included",
                    iso_time(heard)
                )));
            }
            (None, None) if group.is_paused() => format!(
                "it is paused, and last heard its leader at [{}]",
                iso_time(heard)
            ),
            (None, None) => {
                let failure = self
                    .failure
                    .as_ref()
                    .map(|error| format!(" ({error})"))
                    .unwrap_or_default();
                format!("it last heard its leader at [{}]{failure}", iso_time(heard))
            }
        };

        let next = next
            .map(|next| format!(", and the next one {}", label(next)))
            .unwrap_or_default();
        Err(Error::illegal_argument(format!(
            "{} may lack writes from before [{}]: {cause}. Its newest consistent point up to that time is {}{next}; \
             choose one with [moment], or promote without a target to open all that has arrived",
            named_group(&group.name),
            iso_time(at_millis),
            label(point)
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tandem_common::IndexUuid;

    /// A delayed group with consistent points at these seconds, each with the second from which a
    /// gap follows it.
    fn group(points: &[(i64, Option<i64>)]) -> Group {
        let mut group = Group::default();
        group.options.apply_delay = Duration::from_secs(60);
        for (id, (at, gap)) in (1..).zip(points) {
            let gap_from_millis = gap.map(|gap| gap * 1_000);
            group.points.kept.push(Arc::new(ConsistentPoint {
                id,
                at_millis: at * 1_000,
                gap_from_millis,
                ..ConsistentPoint::default()
            }));
        }
        group
    }

    #[test]
    fn a_silence_is_a_gap_only_if_the_leader_has_changed_in_it() {
        let group = group(&[(10, None)]);
        let changed = NewPoint {
            at_millis: 100_000,
            gone: vec![IndexUuid("a".into())],
            ..NewPoint::default()
        };
        assert_eq!(gap_before(&group, &changed, None), Some(12_000));
        assert_eq!(gap_before(&group, &changed, Some(50_000)), Some(52_000));
        assert_eq!(
            gap_before(&group, &changed, Some(99_000)),
            None,
            "an idle leader"
        );
        assert_eq!(
            gap_before(
                &group,
                &NewPoint {
                    gone: Vec::new(),
                    ..changed
                },
                None
            ),
            None
        );
    }

    #[test]
    fn a_time_is_refused_in_a_gap_and_long_after_the_last_contact() {
        let group = group(&[(10, None), (70, Some(72)), (100, None)]);
        let check = |at: i64, heard: Option<i64>| {
            let contact = Contact {
                wanted_millis: at * 1_000,
                heard_millis: heard.map(|heard| heard * 1_000),
                failure: None,
            };
            contact
                .check(
                    &group,
                    up_to(&group, at * 1_000).last().unwrap(),
                    at * 1_000,
                )
                .map(|warning| warning.is_some())
                .ok()
        };
        assert_eq!(
            [69, 71, 72, 99, 100].map(|at| check(at, None)),
            [Some(false), Some(false), None, None, Some(false)]
        );
        assert_eq!([101, 102].map(|at| check(at, None)), [Some(true), None]);
        assert_eq!(
            [500, 501, 502].map(|at| check(at, Some(500))),
            [Some(false), Some(true), None],
            "a leader that was idle until 500"
        );
    }
}
