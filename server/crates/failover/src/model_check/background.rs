//! The background tasks of both clusters. Each returns `None` if it has nothing to do.

use super::world::{Message, PAIR, Site, World, identity, other};
use crate::group::metadata::modelled;
use crate::group::synchronous::modelled::{Link, decide};
use std::sync::Arc;
use tandem_common::IndexUuid;
use tandem_state::command::groups::{GroupCommand, SetAloneAfter, TakeMetadata, TakeStep};
use tandem_state::command::synchronous::{NotePart, SynchronousCommand};
use tandem_state::command::{Command, FenceRelease, FinishDelta, PrimaryClaim, ShardStarted};
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerIndex, NotedPart};
use tandem_state::view::FollowerPhase;
use tandem_state::{CopyState, IndexMetadata, ReplicationEntry};

/// Tasks that make more changes than this after one event never become idle.
const CHANGES_MAX: usize = 100;

type Task = fn(&mut World, Site) -> Option<()>;
const TASKS: [Task; 8] = [
    World::exchange_fallback,
    World::apply_metadata,
    World::confirm_metadata,
    World::replicate,
    World::manage_followers,
    World::cache_sync_states,
    World::vote,
    World::ask_standby,
];

impl World {
    pub(super) fn settle(&mut self) {
        if self.run_background(CHANGES_MAX).is_some() {
            self.failure
                .get_or_insert_with(|| "the background tasks never rest".to_owned());
        }
    }

    /// Lets the tasks take turns until they have made this many changes. Returns `None` if they
    /// become idle before that.
    pub(super) fn run_background(&mut self, mut changes: usize) -> Option<()> {
        let mut idle = 0;
        self.is_settled = false;
        for (task, site) in TASKS
            .iter()
            .flat_map(|task| PAIR.map(|site| (task, site)))
            .cycle()
        {
            if changes == 0 {
                break;
            }
            if task(self, site).is_some() {
                changes -= 1;
                idle = 0;
            } else {
                idle += 1;
            }
            if idle == TASKS.len() * PAIR.len() {
                self.is_settled = true;
                return None;
            }
        }
        Some(())
    }

    /// Returns the group of a follower whose polls its leader answers.
    fn polling_group(&self, site: Site) -> Option<Arc<Group>> {
        self.followed_group(site).filter(|group| {
            !group.is_paused() && self.is_linked() && self.followed_group(other(site)).is_none()
        })
    }

    fn exchange_fallback(&mut self, site: Site) -> Option<()> {
        self.polling_group(site)
            .or_else(|| self.polling_group(other(site)))?;
        let group = self.group(site)?;
        let alone_after = group
            .options
            .alone_after
            .or_later(self.group(other(site))?.options.alone_after);
        if alone_after == group.options.alone_after {
            return None;
        }
        let command = SetAloneAfter {
            group: group.name.clone(),
            alone_after,
            release: Some(FenceRelease::PeerDecided),
        };
        self.commit_decision(
            site,
            &Command::Group(Box::new(GroupCommand::SetAloneAfter(command))),
        )
    }

    /// Plans how `site` applies its leader's metadata, and makes the calls that come before the
    /// command.
    pub(super) fn plan_metadata(
        &mut self,
        site: Site,
        group: &Group,
        is_first: bool,
    ) -> Option<(TakeMetadata, GroupCommand)> {
        let shares_history = |here: &IndexMetadata, there: &IndexMetadata| {
            !self
                .documents_in(&here.uuid)
                .is_disjoint(&self.documents_in(&there.uuid))
        };
        let mut poll = modelled::poll(
            &self.sites[site],
            group,
            &self.sites[other(site)],
            is_first,
            &shares_history,
        );
        for (follower_index, leader_index) in poll.given_up {
            self.send(
                other(site),
                Message::GiveUp {
                    leader_index,
                    follower_index,
                },
            )?;
        }
        for taken in &mut poll.command.taken {
            if let TakeStep::Create { start, .. } = &mut taken.step {
                start.index.uuid = self.new_uuid(site, &start.follower_index);
            }
        }
        Some((
            poll.command,
            GroupCommand::ConfirmMetadata(poll.confirmation),
        ))
    }

    fn apply_metadata(&mut self, site: Site) -> Option<()> {
        let group = self.polling_group(site)?;
        let (command, confirmation) = self.plan_metadata(site, &group, false)?;
        self.confirmations[site] = Some(confirmation);
        if command.is_empty_for(&self.sites[site], &group) {
            return None;
        }
        self.commit_decision(
            site,
            &Command::Group(Box::new(GroupCommand::TakeMetadata(command))),
        )
    }

    /// The confirmation is on its way, so it arrives even if its sender has been paused or promoted
    /// since.
    fn confirm_metadata(&mut self, site: Site) -> Option<()> {
        let GroupCommand::ConfirmMetadata(confirmation) = self.confirmations[site].take()? else {
            return None;
        };
        confirmation.next_part(&self.sites[other(site)])?;
        self.send(
            other(site),
            Message::Commit(Box::new(GroupCommand::ConfirmMetadata(confirmation))),
        )
    }

    /// Returns the leader index that serves a follower of `site` now.
    pub(super) fn source(
        &self,
        site: Site,
        entry: &ReplicationEntry,
    ) -> Option<&Arc<IndexMetadata>> {
        let has_history = |index: &IndexMetadata| {
            entry
                .taken
                .as_ref()
                .is_none_or(|taken| taken.history.as_ref() == Some(&index.shards[0].history))
        };
        self.sites[other(site)]
            .live_index(&entry.leader_uuid)
            .filter(|index| self.is_linked() && entry.is_running() && has_history(index))
    }

    /// Bootstraps, resyncs and streams.
    fn replicate(&mut self, site: Site) -> Option<()> {
        let mut has_changed = false;
        for (name, entry) in self.sites[site].replications.clone() {
            let Some(leader) = self.source(site, &entry) else {
                continue;
            };
            let documents = self.documents_in(&leader.uuid);
            has_changed |= self
                .documents
                .insert(entry.follower_uuid.clone(), documents.clone())
                != Some(documents);
            has_changed |= self.start_primary(site, &entry.follower_uuid).is_some();
            if let Some(delta_id) = entry.deltas.get(&0).and_then(|delta| delta.wanted()) {
                let state = &self.sites[site];
                let uuid = entry.follower_uuid.clone();
                let allocation_id = state.primary(&uuid, 0)?.allocation_id.clone()?;
                let by = PrimaryClaim {
                    allocation_id,
                    primary_term: state.index_by_uuid(&uuid)?.shards[0].primary_term,
                };
                let finish = FinishDelta {
                    follower_index: name,
                    uuid,
                    shard: 0,
                    delta_id,
                    by,
                    outcome: Default::default(),
                    is_in_place: false,
                };
                has_changed |= self
                    .commit_decision(site, &Command::FinishDelta(finish))
                    .is_some();
            }
        }
        has_changed.then_some(())
    }

    pub(super) fn start_primary(&mut self, site: Site, uuid: &IndexUuid) -> Option<()> {
        let copy = self.sites[site]
            .primary(uuid, 0)
            .filter(|copy| copy.state == CopyState::Initializing)?;
        let started = ShardStarted {
            uuid: uuid.clone(),
            shard: 0,
            allocation_id: copy.allocation_id.clone()?,
            session: tandem_common::SessionId(1),
            by: None,
        };
        self.commit_decision(site, &Command::ShardStarted(started))
    }

    /// Returns the follower that streams from an index of `site`.
    pub(super) fn link(&self, site: Site, index: &IndexUuid) -> Option<Link> {
        let there = &self.sites[other(site)];
        let (name, entry) = there
            .replications
            .iter()
            .find(|(_, entry)| entry.leader_uuid == *index)?;
        self.source(other(site), entry)?;
        if there.follower_phase(entry) != FollowerPhase::Following {
            return None;
        }
        let cluster = identity(other(site));
        let follower = FollowerIndex {
            cluster_uuid: cluster.uuid,
            cluster_name: cluster.name,
            index: name.clone(),
            index_uuid: entry.follower_uuid.to_string(),
        };
        Some(Link {
            follower,
            has_caught_up: self.documents_in(index) == self.documents_in(&entry.follower_uuid),
        })
    }

    fn manage_followers(&mut self, site: Site) -> Option<()> {
        self.decide_sync_states(site, None)
    }

    /// One round of the cluster manager, while a write to the index `stalled` has waited for longer
    /// than any limit.
    pub(super) fn decide_sync_states(
        &mut self,
        site: Site,
        stalled: Option<&IndexUuid>,
    ) -> Option<()> {
        let command = decide(
            &self.sites[site],
            &identity(other(site)).uuid,
            &|index| self.link(site, index),
            stalled,
        )?;
        self.commit_decision(site, &command)
    }

    fn cache_sync_states(&mut self, site: Site) -> Option<()> {
        let mut outcome = None;
        for (index, entry) in self.sites[site].replications.clone() {
            let Some(link) = self.link(other(site), &entry.leader_uuid) else {
                continue;
            };
            let part = self.sites[other(site)]
                .synchronous
                .part_of(&entry.leader_uuid, &link.follower);
            let noted = part.map(|part| NotedPart::new(part.state, part.since_millis));
            if noted != self.sites[site].last_sync_report(&index) {
                let note = SynchronousCommand::Note(NotePart {
                    index,
                    epoch: entry.epoch,
                    noted,
                });
                outcome = self.commit_decision(site, &Command::Synchronous(Box::new(note)));
            }
        }
        outcome
    }
}
