//! The problems of a cluster that should lead and does not, or that has lost the lead and does not
//! follow yet.

use super::{Finder, LATER_ADVICE, of_group};
use crate::election;
use crate::leadership::Leadership;
use std::time::Duration;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Critical, Unknown, Warning};
use tandem_api::protection::PAIR_GROUP;
use tandem_api::text::counted;
use tandem_state::groups::{PromotedStandby, Unreplicated};

/// For how long the attempts of an automatic rejoin may fail before that is a problem.
const REJOIN_GRACE: Duration = Duration::from_secs(30);

impl Finder<'_> {
    pub(super) fn leadership(&mut self) {
        let Self {
            here, peer, group, ..
        } = *self;
        let to_group = of_group("to", group);
        match self.assessment.leadership {
            _ if !self.seen.lease.has_cluster_manager => {
                let message =
                    format!("a node of {here} has no cluster manager, so what it knows may be old");
                self.list.add(
                    Unknown,
                    ProblemKind::NoClusterManager,
                    &message,
                    &format!("Bring a majority of the nodes of {here} back."),
                );
            }
            Leadership::Leading | Leadership::Following => {}
            Leadership::TakingOver if group.must_ask_standby() => {
                let message = format!(
                    "{here} has just started, and holds writes until it has asked whether {peer} has taken over"
                );
                self.list.add(
                    Critical,
                    ProblemKind::LeaderChanging,
                    &message,
                    "This ends by itself within 5 s.",
                );
            }
            Leadership::Deposed if group.is_replaced() => self.replaced(),
            Leadership::TakingOver | Leadership::HandingOver => {
                let message = format!("{here} pauses writes{to_group} while the leader changes");
                self.list.add(
                    Critical,
                    ProblemKind::LeaderChanging,
                    &message,
                    "This ends by itself, normally within seconds.",
                );
            }
            Leadership::NoQuorum if self.state.unvalidated_reason(self.group).is_some() => {
                let message = format!(
                    "{here} takes no writes{to_group}: it was revived from one node, and may lack data"
                );
                let advice = format!(
                    "Fail over to {peer}. If that is lost or further behind, run `tandem replication keep` at {here}."
                );
                self.list
                    .add(Critical, ProblemKind::UnsafeBootstrap, &message, &advice);
            }
            Leadership::NoQuorum => {
                let message = format!(
                    "{here} takes no writes{to_group}, because neither {peer} nor the witness renews its lease"
                );
                let mut advice = format!(
                    "After a start this ends within seconds. Otherwise bring back {peer} or the witness. {peer} may lead by now."
                );
                let may_lead_alone = group.name == PAIR_GROUP && self.seen.may_give_up_peer();
                if may_lead_alone {
                    advice = format!(
                        "{advice} If you are certain that it does not, {here} can take writes without both."
                    );
                } else if group.name == PAIR_GROUP {
                    advice = format!("{advice} {LATER_ADVICE}");
                }
                self.list
                    .add(Critical, ProblemKind::LeadLost, &message, &advice);
                if may_lead_alone {
                    self.list.command(
                        here,
                        "dr lead-alone",
                        Some(&format!(
                            "If {peer} leads after all, both clusters take writes."
                        )),
                    );
                }
            }
            Leadership::Deposed => self.deposed(),
        }
    }

    fn deposed(&mut self) {
        let Self {
            here, peer, group, ..
        } = *self;
        let message = format!(
            "{peer} is the leader{}, and {here} does not follow it yet",
            of_group("of", group)
        );
        let election = self.assessment.election.as_ref();
        let rejoins_by_itself = election.is_some_and(|status| status.record.terms.rejoin);

        let mut advice = if rejoins_by_itself {
            format!("{here} follows by itself once it reaches {peer}.")
        } else {
            format!("Let {here} rejoin as soon as it reaches {peer}.")
        };
        if self.seen.may_give_up_peer() {
            advice = format!(
                "{advice} {}",
                election::advice_without_successor(here, peer)
            );
        }
        self.list
            .add(Critical, ProblemKind::LeadLost, &message, &advice);
        if !rejoins_by_itself {
            self.list.rejoin(&group.name, here, peer);
        }

        // A rejoin always fails while shards start, or while the other cluster is away or not yet
        // promoted.
        if rejoins_by_itself
            && let Some(status) = election
            && let Some(failure) = &status.report.failure
            && status.report.failing_for >= REJOIN_GRACE
        {
            let advice = format!(
                "It tries again by itself. Remove the cause, which `tandem doctor` at {here} may explain."
            );
            self.list.add(
                Warning,
                ProblemKind::RejoinFailed,
                &format!("{here} cannot rejoin: {failure}"),
                &advice,
            );
        }
    }

    fn replaced(&mut self) {
        let Self {
            here, peer, group, ..
        } = *self;
        let data = match group.promoted_standby() {
            Some(PromotedStandby::Successor(Some(unreplicated))) => {
                describe_unreplicated(unreplicated, here, peer)
            }
            _ => format!("it is not known yet whether {here} has writes that {peer} lacks"),
        };
        let message = format!(
            "{peer} has replaced {here}, which refuses writes and does not follow yet; {data}"
        );
        let mut advice = format!("Let {here} rejoin as the standby.");
        if !group.options.standby {
            advice = format!(
                "{advice} To let {here} take writes beside {peer} instead, delete the group at {here}."
            );
        } else if self.seen.may_give_up_peer() {
            advice = format!(
                "{advice} If {peer} is lost for good, `tandem dr remove` at {here} lets {here} take writes again."
            );
        }
        self.list
            .add(Critical, ProblemKind::LeadLost, &message, &advice)
            .rejoin(&group.name, here, peer);
    }
}

fn describe_unreplicated(
    Unreplicated {
        operations,
        other_indices,
    }: Unreplicated,
    former: &str,
    new: &str,
) -> String {
    let indices = format!(
        "{} that {new} lacks or that cannot be compared",
        counted(other_indices, "index")
    );
    match (operations, other_indices) {
        (0, 0) => format!("{new} has every write of {former}"),
        (_, 0) => format!(
            "{former} has {} that {new} lacks",
            counted(operations, "write")
        ),
        (0, _) => format!("{former} has {indices}"),
        (_, _) => format!(
            "{former} has {} that {new} lacks, and {indices}",
            counted(operations, "write")
        ),
    }
}
