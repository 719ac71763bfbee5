//! Says what is wrong with the replication and the failover of a group, each with its remedy.
//! Causes come before their effects.

mod following;
mod leadership;
mod list;
mod sync;
mod voters;

pub use following::LeaderSilence;
pub(crate) use following::leader_silence;
pub(crate) use list::ProblemList;

use crate::Assessment;
use crate::labels::ClusterLabels;
use crate::observations::Observations;
use tandem_api::problem::Severity::Critical;
use tandem_api::problem::{Problem, ProblemKind};
use tandem_api::protection::PAIR_GROUP;
use tandem_api::text::quoted;
use tandem_common::settings::catalogue::{CLUSTER_READ_ONLY, CLUSTER_READ_ONLY_ALLOW_DELETE};
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// Returns the words of the command that makes a former leader follow.
pub fn rejoin_command(group: &str) -> String {
    if group == PAIR_GROUP {
        "dr rejoin".to_owned()
    } else {
        format!("replication rejoin --group {}", quoted(group))
    }
}

/// Returns what an operator calls the indices of a group. The owner of a pair has never made one,
/// so it is not named.
pub(crate) fn of_group(preposition: &str, group: &Group) -> String {
    if group.name == PAIR_GROUP {
        String::new()
    } else {
        format!(" {preposition} the group {}", group.name)
    }
}

/// Ends the advice for a cluster that has been silent only briefly.
pub(crate) const LATER_ADVICE: &str = "If it stays away for five minutes, the status says how to go on without it. `tandem dr --help` has the commands.";

struct Finder<'a> {
    state: &'a ClusterState,
    group: &'a Group,
    seen: &'a Observations<'a>,
    assessment: &'a Assessment,
    here: &'a str,
    peer: &'a str,
    list: ProblemList<'a>,
}

pub(crate) fn find(
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
    assessment: &Assessment,
) -> Vec<Problem> {
    let ClusterLabels { here, peer } = &ClusterLabels::new(state, &group.peer);
    let mut finder = Finder {
        state,
        group,
        seen,
        assessment,
        here,
        peer,
        list: ProblemList::new(here),
    };
    finder.leadership();
    if group.is_followed() {
        finder.following();
    }
    // On a follower, anything that was found so far is the cause of being out of sync.
    if let Some(sync) = &assessment.sync
        && finder.list.found.is_empty()
    {
        finder.sync(sync);
    }
    finder.cluster_blocks();
    if let Some(election) = &assessment.election {
        finder.voters(election);
    }
    finder.list.found
}

impl Finder<'_> {
    fn cluster_blocks(&mut self) {
        let Self {
            here, state, group, ..
        } = *self;
        for setting in [&CLUSTER_READ_ONLY, &CLUSTER_READ_ONLY_ALLOW_DELETE]
            .into_iter()
            .filter(|setting| setting.get(state))
        {
            let effect = if group.is_followed() {
                "can neither replicate nor take over"
            } else {
                "refuses writes"
            };
            let layer = if state.transient.get(setting.key).is_some() {
                "transient"
            } else {
                "persistent"
            };
            self.list.add(
                Critical,
                ProblemKind::ReadOnly,
                &format!("{here} {effect}, because {setting} is set"),
                "Lift the block if it is no longer wanted.",
            );
            self.list.command(
                here,
                &format!(
                    r#"req PUT /_cluster/settings --body '{{"{layer}": {{"{setting}": null}}}}'"#
                ),
                None,
            );
        }
    }
}
