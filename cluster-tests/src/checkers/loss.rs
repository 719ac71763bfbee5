//! Loss: a promotion reports the true loss of each shard.

use super::{Kind, Violation};

/// The promotion response for one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reported {
    /// Whether the leader answered.
    pub leader_answered: bool,
    /// The leader's last known checkpoint.
    pub leader_checkpoint: i64,
    /// The follower's checkpoint.
    pub follower_checkpoint: i64,
    /// How many operations are missing.
    pub missing: i64,
}

/// The true state of the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    /// The last operation of the leader that the promoted shard has.
    pub fork: i64,
    /// The leader's last operation.
    pub leader_end: i64,
    /// The last operation that it had acknowledged when the promotion was requested.
    pub acknowledged_before: i64,
}

/// Checks the report against the true state.
pub fn check(shard: u32, reported: &Reported, found: &Found) -> Vec<Violation> {
    let mut wrong = Vec::new();
    if reported.follower_checkpoint != found.fork {
        wrong.push("the follower was elsewhere");
    }
    if reported.leader_checkpoint > found.leader_end {
        wrong.push("the leader never was there");
    }
    // Only a report that says that the leader has not answered may give a lower bound.
    if reported.leader_answered && reported.leader_checkpoint < found.acknowledged_before {
        wrong.push("the leader had acknowledged more");
    }
    if reported.missing != reported.leader_checkpoint - reported.follower_checkpoint {
        wrong.push("missing is not the leader checkpoint minus the follower checkpoint");
    }
    wrong
        .into_iter()
        .map(|wrong| {
            Violation::new(
                Kind::LossMisreported,
                format!("shard [{shard}]: {wrong}: {reported:?}, {found:?}"),
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_right_about_the_fork_and_never_ahead_of_the_leader() {
        let reported = Reported {
            leader_answered: false,
            leader_checkpoint: 9,
            follower_checkpoint: 7,
            missing: 2,
        };
        let found = Found {
            fork: 7,
            leader_end: 12,
            acknowledged_before: 10,
        };
        assert_eq!(check(0, &reported, &found), []);
        for (reported, found) in [
            (reported, Found { fork: 6, ..found }),
            (reported, Found { fork: 8, ..found }),
            (
                reported,
                Found {
                    leader_end: 8,
                    ..found
                },
            ),
            (
                Reported {
                    missing: 0,
                    ..reported
                },
                found,
            ),
            (
                Reported {
                    leader_answered: true,
                    leader_checkpoint: 7,
                    missing: 0,
                    ..reported
                },
                found,
            ),
        ] {
            assert_eq!(
                check(0, &reported, &found)
                    .iter()
                    .map(|violation| violation.kind)
                    .collect::<Vec<_>>(),
                [Kind::LossMisreported]
            );
        }
    }
}
