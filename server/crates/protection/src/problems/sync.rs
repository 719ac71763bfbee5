//! The problems of synchronous replication: a standby that is out of sync, and writes that are
//! refused without it.

use super::{Finder, LATER_ADVICE, of_group};
use crate::election;
use crate::findings::named;
use crate::sync::GroupSynchronous;
use tandem_api::client::segment;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Critical, Warning};
use tandem_api::protection::PAIR_GROUP;
use tandem_api::text::confirmed_request;
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_state::synchronous::PartState;

impl Finder<'_> {
    pub(super) fn sync(&mut self, sync: &GroupSynchronous) {
        let Self {
            here, peer, group, ..
        } = *self;
        let follower = if group.is_followed() { here } else { peer };
        let links = &self.seen.links;
        if links.is_replaced {
            let advice = format!(
                "If {peer} was rebuilt, run `tandem protect` again with {here} first, or send _rejoin to the new cluster."
            );
            self.list.add(
                Critical,
                ProblemKind::FollowerReplaced,
                &format!("another cluster answers in the place of {peer}"),
                &advice,
            );
        }
        if !sync.blocked.is_empty() {
            return self.refused_writes(sync);
        }

        let incomplete: Vec<String> = sync.incomplete.iter().cloned().collect();
        let which = if incomplete.is_empty() {
            "the cluster metadata".to_owned()
        } else {
            named(&incomplete, incomplete.len())
        };
        let is_away = links.connected.is_empty() && !links.disconnected.is_empty();
        let advice = format!(
            "{follower} catches up by itself once it is reachable and has no other problem."
        );
        match sync.state {
            PartState::Alone => {
                self.list.add(
                    Critical,
                    ProblemKind::SynchronousAlone,
                    &format!("writes are acknowledged without {follower}: {which}"),
                    &advice,
                );
            }
            PartState::Joining | PartState::Awaited => {
                let is_safe = self.assessment.failover.is_in_sync
                    || self.state.is_group_complete(&group.name, &group.peer.uuid);
                let message = format!("{follower} is not in sync yet: {which}");
                self.list.add(
                    if is_safe { Warning } else { Critical },
                    ProblemKind::SynchronousJoining,
                    &message,
                    &advice,
                );
            }
            PartState::Complete => {}
        }
        if is_away && sync.state != PartState::Alone {
            self.list.add(
                Critical,
                ProblemKind::FollowerDisconnected,
                &format!("{follower} receives no writes{}", of_group("to", group)),
                &advice,
            );
        }
    }

    fn refused_writes(&mut self, sync: &GroupSynchronous) {
        let Self {
            here,
            peer,
            group,
            state,
            ..
        } = *self;
        let message = format!(
            "writes are refused, because {peer} does not confirm them: {}",
            named(&sync.blocked, sync.blocked.len())
        );
        let mut advice = format!(
            "Bring {peer} back, or resume its replication. If it was restored from a disk backup, run `tandem replication keep` there. \
             To take writes without it, first make sure that it was not promoted."
        );
        // Without the witness too, the lease is about to end, and to stop waiting for the standby
        // would not bring writes back.
        let election = self
            .assessment
            .election
            .as_ref()
            .filter(|status| status.record.is_automatic());
        let is_witness_lost = election.is_some_and(|status| {
            election::witness_failure(&status.record, &status.report).is_some()
        });
        if group.name == PAIR_GROUP && is_witness_lost && self.seen.links.connected.is_empty() {
            let advice = format!("Bring back {peer} or the witness. {LATER_ADVICE}");
            self.list
                .add(Critical, ProblemKind::SynchronousMissing, &message, &advice);
            return;
        }
        if group.options.standby {
            advice = format!(
                "{advice} Running `tandem protect` again, with `--without-standby stop`, later restores the wait."
            );
        }
        self.list
            .add(Critical, ProblemKind::SynchronousMissing, &message, &advice);

        let cost = format!(
            "From now on, writes continue whenever {peer} is away, and are lost if {here} is lost meanwhile."
        );
        let mut indices: Vec<&str> = sync.blocked.iter().map(String::as_str).collect();
        // The option of the group also holds for future indices, but the setting of an index
        // overrides it.
        if sync.alone_after == Some(None) {
            let path = format!(
                "/_plugins/_replication/_group/{}/_alone_after?accept_data_loss=true",
                segment(&group.name)
            );
            let request = || confirmed_request("PUT", &path, r#"{"alone_after": "1s"}"#, &cost);
            let words = if group.name == PAIR_GROUP {
                "dr lead-alone".to_owned()
            } else {
                request()
            };
            self.list.command(here, &words, Some(&cost));
            indices.retain(|name| {
                state
                    .indices
                    .get(*name)
                    .is_some_and(|index| index.settings.get(ALONE_AFTER.key).is_some())
            });
        }
        if !indices.is_empty() {
            let path = format!(
                "/{}/_settings?accept_data_loss=true",
                segment(&indices.join(","))
            );
            self.list.command(
                here,
                &confirmed_request(
                    "PUT",
                    &path,
                    &format!(r#"{{"{ALONE_AFTER}": "1s"}}"#),
                    &cost,
                ),
                Some(&cost),
            );
        }
    }
}
