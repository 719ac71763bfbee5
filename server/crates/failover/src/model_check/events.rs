//! What can happen to a pair: faults, requests of applications, and the commands of an operator.

use super::world::{
    FALLBACK_TIMEOUT, GROUP, Message, NAMES, NOW_MILLIS, Network, PAIR, Promise, Site, WITNESS,
    World, identity, other,
};
use crate::group::promote::members_to_open;
use crate::group::synchronous::{self, settings::lifted_by_update};
use std::sync::Arc;
use tandem_common::PrimaryTerm;
use tandem_common::settings::catalogue::{ALONE_AFTER, MAY_HOLD_WRITES};
use tandem_state::command::groups::{
    AdoptGroup, DeleteGroup, GroupCommand, OpenedIndex, PauseGroup, PromoteGroup, PutGroup,
    Removal, ResumeGroup, SetAloneAfter, WithdrawGroup,
};
use tandem_state::command::{Command, FenceRelease, ResumeReplication};
use tandem_state::groups::{Group, Side};
use tandem_state::lead::Change;
use tandem_state::retired::RetiredReason;
use tandem_state::view::{FenceKind, WriteFence};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Event {
    Network(Network),
    LateMessageArrives,
    /// To every index of both clusters.
    Write,
    Client(Site, ClientRequest),
    Operator(Site, OperatorCommand),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ClientRequest {
    /// Creates `c`, and moves the alias there.
    Rollover,
    /// From `a` to `c`.
    Clone,
    Delete(&'static str),
    Restore(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum OperatorCommand {
    PauseOrResume,
    Promote,
    /// Promotes `a` alone.
    PromoteMember,
    /// With `accept_two_leaders`.
    ForcePromote,
    Rejoin,
    ToggleSynchronous,
    /// Takes `a` out of the pattern, or back in.
    ToggleExclusion,
    /// Gives the group `alone_after`, or makes it strict.
    ToggleFallback,
    /// With `accept_data_loss`.
    ForceFallback,
    IndexFallback(&'static str),
    RevokeConsent,
    DeleteGroup,
    DeletePromotedMember,
    Maintenance,
}

impl Event {
    pub(super) fn possible_in(world: &World) -> Vec<Event> {
        use ClientRequest::*;
        use OperatorCommand::*;
        let has_witness = world.record(WITNESS).is_some();
        let mut networks = vec![Network::Whole, Network::Split];
        if has_witness {
            networks.extend((0..NAMES.len()).map(Network::Isolated));
        }
        let mut events: Vec<Event> = networks
            .into_iter()
            .filter(|network| *network != world.network)
            .map(Event::Network)
            .collect();
        events.extend([Event::Write, Event::LateMessageArrives]);
        for site in PAIR {
            let Some(group) = world.group(site) else {
                continue;
            };
            let mut commands = vec![ToggleFallback, DeleteGroup];
            if group.is_followed() {
                commands.extend([
                    PauseOrResume,
                    Promote,
                    PromoteMember,
                    ForcePromote,
                    ToggleSynchronous,
                    ToggleExclusion,
                    DeletePromotedMember,
                ]);
            } else {
                commands.extend([
                    Rejoin,
                    ForceFallback,
                    IndexFallback("a"),
                    IndexFallback("c"),
                    RevokeConsent,
                    Maintenance,
                ]);
                events.extend(
                    [Rollover, Clone, Delete("a"), Restore("a"), Restore("b")]
                        .map(|request| Event::Client(site, request)),
                );
            }
            events.extend(
                commands
                    .into_iter()
                    .map(|command| Event::Operator(site, command)),
            );
        }
        events
    }

    /// Returns `None` if the event is refused, or cannot happen.
    pub(super) fn happen(self, world: &mut World) -> Option<()> {
        match self {
            Event::Network(network) => world.network = network,
            Event::Write => world.write_everywhere(),
            Event::LateMessageArrives => {
                let (to, message) = world.late_message.take()?;
                world.send(to, message)?;
            }
            Event::Client(site, request) => {
                if !world.has_lease_for(site, "a") {
                    return None;
                }
                match request {
                    ClientRequest::Rollover => world
                        .create_index(site, "c")
                        .and_then(|()| world.move_alias(site, "c")),
                    ClientRequest::Clone => world.clone_index(site, "a", "c"),
                    ClientRequest::Delete(name) => world.delete_index(site, name),
                    ClientRequest::Restore(name) => world.restore_index(site, name),
                }?;
            }
            Event::Operator(site, command) => {
                world.needs_no_operator &=
                    command == OperatorCommand::Promote && world.record(site).is_some();
                world.operate(site, command)?;
            }
        }
        Some(())
    }
}

impl World {
    fn operate(&mut self, site: Site, command: OperatorCommand) -> Option<()> {
        let mut group = Group::clone(&*self.group(site)?);
        let record = self.record(site).cloned();
        match command {
            OperatorCommand::PauseOrResume if group.is_paused() => {
                if !self.is_linked() {
                    return None;
                }
                let resume = |name: &String| ResumeReplication {
                    follower_index: name.clone(),
                    deltas: Default::default(),
                    restored_leader: None,
                };
                let resumed = self.sites[site]
                    .followers_of(&group)
                    .into_iter()
                    .map(|(name, _)| resume(name))
                    .collect();
                let command = ResumeGroup {
                    group: group.name,
                    epoch: group.epoch,
                    resumed,
                    replaced: Vec::new(),
                    rewound: None,
                };
                self.commit_group(site, GroupCommand::Resume(command))
            }
            OperatorCommand::PauseOrResume => self.commit_group(
                site,
                GroupCommand::Pause(PauseGroup {
                    group: group.name,
                    reason: "work".into(),
                    cause: None,
                }),
            ),
            OperatorCommand::Promote => {
                let Some(record) = record else {
                    return self.promote(site, None);
                };
                if self.is_linked() {
                    self.change_lead(other(site), Change::Yield(record.epoch))?;
                } else {
                    // The claim would expire.
                    if self.network != Network::Isolated(other(site)) {
                        return None;
                    }
                }
                self.change_lead(site, Change::Claim(true))
            }
            OperatorCommand::PromoteMember => self.promote(site, Some("a")),
            OperatorCommand::ForcePromote => {
                self.is_forced = true;
                self.change_lead(site, Change::Force)
            }
            OperatorCommand::Rejoin => record
                .is_none()
                .then(|| self.rejoin(site))?
                .map(|()| self.announce(site)),
            OperatorCommand::ToggleSynchronous => {
                group.options.synchronous = !group.options.synchronous;
                if group.options.alone_after.limit.is_some() {
                    group.options.alone_after =
                        group.options.alone_after.changed_to(None, NOW_MILLIS);
                }
                self.put_group(site, group).map(|()| self.announce(site))
            }
            OperatorCommand::ToggleExclusion => {
                if record.is_some() {
                    return None;
                }
                let excludes = &mut Arc::make_mut(&mut group.rule).excludes;
                *excludes = if excludes.is_empty() {
                    vec!["a".to_owned()]
                } else {
                    Vec::new()
                };
                self.put_group(site, group).map(|()| self.announce(site))
            }
            OperatorCommand::ToggleFallback => self.toggle_fallback(site, &group, None),
            OperatorCommand::ForceFallback => {
                group
                    .options
                    .alone_after
                    .limit
                    .is_none()
                    .then(|| self.promises.clear())?;
                self.toggle_fallback(site, &group, Some(FenceRelease::DataLossAccepted))
            }
            OperatorCommand::IndexFallback(name) => self.let_index_fall_back(site, name),
            OperatorCommand::RevokeConsent => {
                self.sites[site]
                    .persistent
                    .set(MAY_HOLD_WRITES.key, "nobody");
                // The documented way to end synchronous replication for new indices.
                self.promises.remove(&Promise::Site(site));
                Some(())
            }
            OperatorCommand::DeleteGroup => self.delete_group(site, &group),
            OperatorCommand::DeletePromotedMember => self.delete_index(site, "a"),
            OperatorCommand::Maintenance => {
                let mut terms = record?.terms.clone();
                terms.maintenance_until_millis = Some(NOW_MILLIS + 1);
                self.change_lead(site, Change::Want(terms))
            }
        }
    }

    /// Returns a release if the follower behind each fence shows that it still follows.
    fn ask_followers(&self, site: Site, fences: &[WriteFence]) -> Option<FenceRelease> {
        let state = &self.sites[site];
        for fence in fences {
            let has_answered = match fence.kind {
                FenceKind::InSyncFollower => self.link(site, &fence.index)?.follower.is(&state
                    .synchronous
                    .part(&fence.index, &fence.cluster)?
                    .follower),
                FenceKind::NewIndex => state
                    .first_write_blocker(state.index_by_uuid(&fence.index)?, state.version)
                    .is_none(),
                FenceKind::Lease => false,
            };
            if !has_answered {
                return None;
            }
        }
        Some(FenceRelease::FollowerAnswered)
    }

    pub(super) fn let_index_fall_back(&mut self, site: Site, name: &str) -> Option<()> {
        if !self.has_lease_for(site, name) {
            return None;
        }
        let mut update = self.setting_update(site, name, ALONE_AFTER.key, "5s")?;
        update.release =
            Some(self.ask_followers(site, &lifted_by_update(&self.sites[site], &update).ok()?)?);
        self.commit(site, &Command::UpdateIndexSettings(update))
            .ok()
    }

    fn toggle_fallback(
        &mut self,
        site: Site,
        group: &Group,
        release: Option<FenceRelease>,
    ) -> Option<()> {
        if !group.options.synchronous || (!self.is_linked() && group.is_followed()) {
            return None;
        }
        let stored = group.options.alone_after;
        let alone_after = stored.changed_to(stored.limit.xor(Some(FALLBACK_TIMEOUT)), NOW_MILLIS);
        let mut command = SetAloneAfter {
            group: group.name.clone(),
            alone_after,
            release,
        };
        if !group.is_followed() && release.is_none() {
            let after = Command::Group(Box::new(GroupCommand::SetAloneAfter(command.clone())))
                .preview(&self.sites[site])
                .ok()?;
            command.release =
                Some(self.ask_followers(site, &self.sites[site].fences_lifted_in(&after))?);
        }
        self.commit_group(site, GroupCommand::SetAloneAfter(command))?;
        self.announce(site);
        Some(())
    }

    fn delete_group(&mut self, site: Site, group: &Group) -> Option<()> {
        let deletion = Command::Group(Box::new(GroupCommand::Delete(DeleteGroup {
            group: GROUP.into(),
            release: None,
        })));
        deletion.check_fences(&self.sites[site]).ok()?;
        if group.is_followed() {
            let withdrawal = GroupCommand::Withdraw(WithdrawGroup {
                group: GROUP.into(),
                follower: identity(site).uuid,
            });
            if self
                .send(other(site), Message::Commit(Box::new(withdrawal)))
                .is_none()
                && group.options.synchronous
            {
                return self.late_message.is_some().then_some(());
            }
        } else if group.options.synchronous {
            return None;
        }
        self.commit(site, &deletion).ok()
    }

    /// Stores a group to follow, after its leader has agreed.
    pub(super) fn put_group(&mut self, site: Site, mut group: Group) -> Option<()> {
        if !self.is_linked() || self.followed_group(other(site)).is_some() {
            return None;
        }
        synchronous::check_group(&self.sites[other(site)], &group.for_leader(identity(site)))
            .ok()?;
        group.peer = identity(other(site));
        Arc::make_mut(&mut group.rule).leader_alias = NAMES[other(site)].to_owned();
        let mut metadata = None;
        if self
            .followed_group(site)
            .is_none_or(|before| !before.has_members_of(&group) && !before.is_paused())
        {
            metadata = Some(Box::new(self.plan_metadata(site, &group, true)?.0));
        }
        let replaces = self.group(site).map(|before| before.epoch);
        self.commit_group(
            site,
            GroupCommand::Put(PutGroup {
                group,
                replaces,
                metadata,
                ..PutGroup::default()
            }),
        )
    }

    pub(super) fn announce(&mut self, site: Site) {
        if let Some(group) = self.followed_group(site) {
            let adoption = GroupCommand::Adopt(AdoptGroup {
                group: group.for_leader(identity(site)),
            });
            self.send(other(site), Message::Commit(Box::new(adoption)));
        }
    }

    pub(super) fn rejoin(&mut self, site: Site) -> Option<()> {
        let mut group = self.group(site)?.on_side(Side::Follower);
        let promotions = self.group(other(site))?.promotions;
        if self.record(site).is_none() && promotions <= group.promotions {
            return None;
        }
        group.promotions = group.promotions.max(promotions);
        self.put_group(site, group)?;
        self.acknowledged.retain(|_, (_, owner)| *owner != site);
        self.promises.clear();
        Some(())
    }

    /// Promotes the whole group, or one member. The promoted cluster answers for the writes that it
    /// has, and the others are lost.
    pub(super) fn promote(&mut self, site: Site, member: Option<&str>) -> Option<()> {
        let group = self.followed_group(site)?;
        let state = &self.sites[site];
        let chosen = member.map(|name| vec![name.to_owned()]);
        let (opened, deleted) = members_to_open(state, &group, chosen.as_deref());
        if member.is_some() && opened.is_empty() {
            return None;
        }
        let promises = self.promises_of_promotion(site, &opened, member.is_none());
        let highest_op_term = PrimaryTerm(1);
        let command = PromoteGroup {
            group: GROUP.into(),
            epoch: group.epoch,
            indices: opened
                .iter()
                .map(|index| OpenedIndex {
                    uuid: index.uuid.clone(),
                    highest_op_term,
                })
                .collect(),
            whole: member.is_none(),
            removed: deleted
                .into_iter()
                .map(|uuid| Removal {
                    uuid,
                    highest_op_term,
                    reason: Some(RetiredReason::Deleted),
                })
                .collect(),
            ..PromoteGroup::default()
        };
        self.commit_group(site, GroupCommand::Promote(command))?;
        self.promises.extend(promises);
        for index in self.own_indices(site) {
            self.start_primary(site, &index.uuid);
        }
        if member.is_none() {
            let lost = self.missing_writes(site);
            self.acknowledged.retain(|write, _| !lost.contains(write));
            self.acknowledged
                .values_mut()
                .for_each(|(_, owner)| *owner = site);
        }
        Some(())
    }
}
