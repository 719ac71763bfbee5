//! Decides the next state of a synchronous follower (its `FollowerPart`) from the reports of the
//! primaries. Pure.

use super::requests::{Goal, LinkReport, ShardReport};
use std::time::Duration;
use tandem_common::IndexUuid;
use tandem_state::command::FenceRelease;
use tandem_state::command::synchronous::SetFollowerPart;
use tandem_state::groups::HELD_PREFIX;
use tandem_state::synchronous::{FollowerIndex, FollowerPart, PartState};

/// How long writes wait for a joining follower that does not get in sync.
const AWAITED_MAX: Duration = Duration::from_secs(5);

/// The current and the desired state of one synchronous follower of an index.
pub(super) struct Case<'a> {
    pub(super) key: &'a str,
    pub(super) part: Option<&'a FollowerPart>,
    /// The follower as the settings and rules specify it; `None` if they no longer list it.
    pub(super) wanted: Option<FollowerIndex>,
    pub(super) alone_after: Option<Duration>,
    pub(super) shards: usize,
}

/// The change to make to a follower's sync state.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Keep,
    Set(PartState, FollowerIndex),
    Remove,
}

impl Case<'_> {
    /// Returns the reports that the decision needs, if any.
    pub(super) fn goal(&self) -> Option<Goal> {
        let part = self.part?;
        match part.state {
            PartState::Complete if self.wanted.is_none() => Some(Goal::Answer),
            PartState::Complete if part.follower.index_uuid.is_empty() => Some(Goal::Look),
            PartState::Complete => self.alone_after.map(|_| Goal::Stalls),
            PartState::Joining | PartState::Awaited | PartState::Alone => {
                self.wanted.as_ref().map(|_| Goal::CatchUp)
            }
        }
    }

    /// The primaries began `reports` after they had applied `self.part`. `awaited_for` is how long
    /// the sync state has been [`PartState::Awaited`].
    pub(super) fn decide(&self, reports: &[ShardReport], awaited_for: Duration) -> Decision {
        let (part, wanted) = match (self.part, &self.wanted) {
            (None, None) => return Decision::Keep,
            (None, Some(wanted)) => return Decision::Set(PartState::Joining, wanted.clone()),
            (Some(part), None) if part.state != PartState::Complete => return Decision::Remove,
            (Some(part), wanted) => (part, wanted),
        };
        let is_level =
            |report: &ShardReport, link: &LinkReport| link.confirmed >= report.max_seq_no;

        match part.state {
            PartState::Joining | PartState::Alone => self
                .candidate(part, reports, is_level)
                .map_or(Decision::Keep, |follower| {
                    Decision::Set(PartState::Awaited, follower)
                }),
            PartState::Awaited if self.holds_everywhere(&part.follower, reports, is_level) => {
                Decision::Set(PartState::Complete, part.follower.clone())
            }
            PartState::Awaited if awaited_for >= AWAITED_MAX || self.is_stalled(reports) => {
                Decision::Set(
                    if part.times_alone > 0 {
                        PartState::Alone
                    } else {
                        PartState::Joining
                    },
                    part.follower.clone(),
                )
            }
            PartState::Awaited => Decision::Keep,
            // A follower that does not respond may have been promoted. Keeping its sync state then
            // stops this cluster from acknowledging writes.
            PartState::Complete if wanted.is_none() && self.has_answered(part, reports) => {
                Decision::Remove
            }
            PartState::Complete if self.is_stalled(reports) => {
                Decision::Set(PartState::Alone, part.follower.clone())
            }
            PartState::Complete if part.follower.index_uuid.is_empty() => self
                .candidate(part, reports, |_, _| true)
                .map_or(Decision::Keep, |follower| {
                    Decision::Set(PartState::Complete, follower)
                }),
            PartState::Complete => Decision::Keep,
        }
    }

    /// Returns the decision as a change to commit, if it is one.
    pub(super) fn change(
        &self,
        index: &IndexUuid,
        reports: &[ShardReport],
        awaited_for: Duration,
    ) -> Option<SetFollowerPart> {
        let (next, release) = match self.decide(reports, awaited_for) {
            Decision::Keep => return None,
            Decision::Set(next, follower) => (Some((next, follower)), None),
            // An in-sync follower is removed only when it has answered.
            Decision::Remove => (None, Some(FenceRelease::FollowerAnswered)),
        };
        Some(SetFollowerPart {
            index: index.clone(),
            cluster: self.key.to_owned(),
            epoch: self.part.map(|part| part.epoch),
            next,
            release,
        })
    }

    /// Whether the follower has just shown on every shard that it still follows.
    pub(super) fn has_answered(&self, part: &FollowerPart, reports: &[ShardReport]) -> bool {
        self.holds_everywhere(&part.follower, reports, |_, link| link.has_answered)
    }

    fn is_stalled(&self, reports: &[ShardReport]) -> bool {
        let longest = reports
            .iter()
            .filter_map(|report| report.stalls.get(self.key))
            .max();
        self.alone_after
            .zip(longest)
            .is_some_and(|(limit, longest)| *longest >= limit)
    }

    /// Returns an index in the follower cluster for which `holds` is true on every shard. For a
    /// rule or group, only its own index qualifies.
    fn candidate(
        &self,
        part: &FollowerPart,
        reports: &[ShardReport],
        holds: fn(&ShardReport, &LinkReport) -> bool,
    ) -> Option<FollowerIndex> {
        let named = self
            .wanted
            .as_ref()
            .map_or(part.follower.index.as_str(), |wanted| wanted.index.as_str());
        let is_meant = |follower: &FollowerIndex| {
            named.is_empty() || follower.index == named || follower.index.starts_with(HELD_PREFIX)
        };
        let followers = reports.first()?.links.iter().map(|link| &link.follower);
        let able = followers.filter(|follower| {
            follower.is_in(self.key)
                && is_meant(follower)
                && self.holds_everywhere(follower, reports, holds)
        });
        able.max_by_key(|follower| follower.is(&part.follower))
            .cloned()
    }

    fn holds_everywhere(
        &self,
        follower: &FollowerIndex,
        reports: &[ShardReport],
        holds: fn(&ShardReport, &LinkReport) -> bool,
    ) -> bool {
        let on = |report: &ShardReport| {
            report
                .links
                .iter()
                .any(|link| link.is_connected && link.follower.is(follower) && holds(report, link))
        };
        reports.len() == self.shards && reports.iter().all(on)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use PartState::{Alone, Awaited, Complete, Joining};
    use tandem_common::{IndexUuid, SeqNo};
    use tandem_indices::history::confirmations::WaitStats;

    fn west(index_uuid: &str) -> FollowerIndex {
        FollowerIndex {
            cluster_uuid: "w".into(),
            cluster_name: "west".into(),
            index: "i".into(),
            index_uuid: index_uuid.into(),
        }
    }

    /// A shard that ends at 5, and whose follower `a` has confirmed `confirmed`.
    fn shard(confirmed: i64, has_answered: bool, stall_seconds: u64) -> ShardReport {
        ShardReport {
            index: IndexUuid("u".into()),
            shard: 0,
            max_seq_no: SeqNo(5),
            links: vec![LinkReport {
                follower: west("a"),
                confirmed: SeqNo(confirmed),
                is_connected: true,
                has_answered,
            }],
            stalls: [("west".to_owned(), Duration::from_secs(stall_seconds))].into(),
            waits: WaitStats::default(),
        }
    }

    fn decide(
        state: PartState,
        follower: &str,
        wanted: Option<FollowerIndex>,
        alone_after: Option<u64>,
        reports: &[ShardReport],
    ) -> Decision {
        let part = FollowerPart {
            state,
            follower: west(follower),
            ..FollowerPart::default()
        };
        let case = Case {
            key: "west",
            part: Some(&part),
            wanted,
            alone_after: alone_after.map(Duration::from_secs),
            shards: 2,
        };
        case.decide(reports, Duration::ZERO)
    }

    #[test]
    fn a_follower_becomes_complete_in_two_steps_and_only_when_every_shard_is_caught_up() {
        let level = || shard(5, false, 0);
        let behind = || shard(4, false, 0);
        let named = || Some(FollowerIndex::default());
        assert_eq!(
            decide(Joining, "", named(), None, &[level(), level()]),
            Decision::Set(Awaited, west("a"))
        );
        assert_eq!(
            decide(Alone, "b", named(), None, &[level(), level()]),
            Decision::Set(Awaited, west("a"))
        );
        assert_eq!(
            decide(Awaited, "a", named(), None, &[level(), level()]),
            Decision::Set(Complete, west("a"))
        );
        assert_eq!(
            decide(Awaited, "b", named(), None, &[level(), level()]),
            Decision::Keep
        );
        for state in [Joining, Awaited] {
            assert_eq!(
                decide(state, "a", named(), None, &[level(), behind()]),
                Decision::Keep
            );
            assert_eq!(
                decide(state, "a", named(), None, &[level()]),
                Decision::Keep
            );
        }
    }

    #[test]
    fn a_complete_follower_is_dropped_only_after_the_timeout_or_when_it_responds() {
        let stalled = || shard(4, false, 9);
        let answered = || shard(5, true, 0);
        let named = || Some(FollowerIndex::default());
        assert_eq!(
            decide(Complete, "a", named(), None, &[stalled(), stalled()]),
            Decision::Keep
        );
        assert_eq!(
            decide(Complete, "a", named(), Some(10), &[stalled()]),
            Decision::Keep
        );
        assert_eq!(
            decide(Complete, "a", named(), Some(9), &[stalled()]),
            Decision::Set(Alone, west("a"))
        );
        assert_eq!(
            decide(Complete, "a", None, None, &[answered(), stalled()]),
            Decision::Keep
        );
        assert_eq!(
            decide(Complete, "b", None, None, &[answered(), answered()]),
            Decision::Keep
        );
        assert_eq!(
            decide(Complete, "a", None, None, &[answered(), answered()]),
            Decision::Remove
        );
        assert_eq!(decide(Alone, "a", None, None, &[]), Decision::Remove);
    }

    #[test]
    fn a_new_index_is_bound_to_the_follower_that_its_rule_names() {
        let reports = [shard(-1, false, 0), shard(-1, false, 0)];
        assert_eq!(
            decide(Complete, "", Some(west("")), None, &reports),
            Decision::Set(Complete, west("a"))
        );
        assert_eq!(
            decide(
                Complete,
                "",
                Some(FollowerIndex {
                    index: "j".into(),
                    ..west("")
                }),
                None,
                &reports
            ),
            Decision::Keep
        );
    }
}
