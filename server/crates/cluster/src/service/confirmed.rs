//! Delays the response to a change of metadata until the follower of a synchronous group has it. As
//! with a write, only the response waits: the change is committed and in effect first.

use super::ClusterService;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{ALONE_AFTER, SYNCHRONOUS_FOLLOWERS};
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, planted, units};
use tandem_state::command::groups::GroupCommand;
use tandem_state::command::streams::StreamCommand;
use tandem_state::command::{Command, changed_by};
use tandem_state::groups::Group;
use tandem_state::{ClusterState, DiskFault, IndexMetadata};

/// How long a change waits for the follower if no write of the group does.
const JOINING_WAIT: Duration = Duration::from_secs(1);
/// How long the response waits for the follower to copy an index that begins with documents. A
/// small one is then protected at once.
const COPY_WAIT: Duration = Duration::from_secs(5);
/// How often a waiting change checks that this cluster still holds the lead.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// A wait ends this long before the deadline, so that its own error reaches the client.
const RESPONSE_TIME: Duration = Duration::from_millis(100);

/// A change that a follower may have to confirm.
pub(super) struct Change {
    /// The state before it, which has the indices that it deletes.
    before: Arc<ClusterState>,
    /// The indices that it changes.
    names: Vec<String>,
    /// The index from which it rolls an alias over.
    rolled_over: Option<String>,
    /// Names the definitions that it changes, if a standby takes them.
    definitions: Option<String>,
}

impl Change {
    /// Returns `None` if no follower has to confirm the command.
    pub(super) fn of(
        before: Arc<ClusterState>,
        context: &Context,
        command: &Command,
    ) -> Option<Change> {
        planted!(AliasesOneByOne, return None);
        // A write that creates an index or adds a field is itself confirmed, and brings both along.
        if !before.tracks_metadata() || context.action.0.starts_with("indices:data/write/") {
            return None;
        }
        // These are how an operator goes on without the follower.
        let is_about_follower =
            |key: &str| key == ALONE_AFTER.key || key == SYNCHRONOUS_FOLLOWERS.key;
        if matches!(command, Command::UpdateIndexSettings(update) if update.changes.iter().all(|(key, _)| is_about_follower(key)))
        {
            return None;
        }
        let (named, _) = changed_by(&before, command);
        let expanded = |name: String| {
            before
                .data_streams
                .get(&name)
                .map_or(vec![name], |stream| stream.indices.clone())
        };
        let names: Vec<String> = named.into_iter().flat_map(expanded).collect();
        let definitions = command.carried_definitions(&before);
        let rolled_over = match command {
            Command::Stream(command) => match &**command {
                StreamCommand::Rollover(rollover) => before.index_by_uuid(&rollover.old),
                _ => None,
            },
            _ => None,
        };
        let rolled_over = rolled_over.map(|index| index.name.clone());
        (!names.is_empty() || definitions.is_some()).then_some(Change {
            before,
            names,
            rolled_over,
            definitions,
        })
    }

    /// Returns a changed index whose follower was promoted alone, and so does not take the change.
    /// `now` has the confirmation, and the follower reports its promotions before that.
    fn untaken(&self, now: &ClusterState, group: &Group) -> Option<&str> {
        let is_promoted = |name: &&String| match now.indices.get(*name) {
            Some(index) => was_promoted(&[now], group, index),
            // A deletion ends the split, perhaps before the confirmation.
            None => self
                .before
                .indices
                .get(*name)
                .is_some_and(|index| was_promoted(&[&self.before, now], group, index)),
        };
        self.names
            .iter()
            .chain(&self.rolled_over)
            .find(is_promoted)
            .map(String::as_str)
    }

    /// Returns the indices of a group that the change is about, each with the last state that has
    /// it.
    fn members<'a>(
        &'a self,
        after: &'a ClusterState,
        group: &Group,
    ) -> Vec<(&'a ClusterState, &'a IndexMetadata)> {
        let latest = |name: &String| {
            [after, &*self.before]
                .into_iter()
                .find_map(|state| Some((state, &**state.indices.get(name)?)))
        };
        let is_member = |(state, index): &(&ClusterState, &IndexMetadata)| {
            group.covers(index) && state.is_leader_index(index)
        };
        self.names
            .iter()
            .filter_map(latest)
            .filter(is_member)
            .collect()
    }
}

impl ClusterService {
    /// For a request that finds nothing to change: waits until the follower has what an earlier
    /// attempt changed in these indices.
    ///
    /// # Errors
    /// As a change that the follower does not confirm.
    #[tandem_common::boxed]
    pub async fn wait_until_confirmed(&self, context: &Context, names: Vec<String>) -> Result<()> {
        let state = self.state();
        self.wait_for_follower(
            context,
            &Change {
                before: Arc::clone(&state),
                names,
                rolled_over: None,
                definitions: None,
            },
            &state,
        )
        .await
    }

    /// As [`Self::wait_until_confirmed`], for the definitions that a standby takes. `what` names
    /// them.
    ///
    /// # Errors
    /// As a change that the follower does not confirm.
    #[tandem_common::boxed]
    pub async fn wait_for_standby(&self, context: &Context, what: &str) -> Result<()> {
        let state = self.state();
        let change = Change {
            before: Arc::clone(&state),
            names: Vec::new(),
            rolled_over: None,
            definitions: Some(what.to_owned()),
        };
        self.wait_for_follower(context, &change, &state).await
    }

    /// Returns when a committed change may be acknowledged: the follower has it, or can no longer
    /// take over by itself without it.
    #[tandem_common::boxed]
    pub(super) async fn wait_for_follower(
        &self,
        context: &Context,
        change: &Change,
        after: &ClusterState,
    ) -> Result<()> {
        for group in after.groups.values() {
            let Some(part) = group.awaited_metadata() else {
                continue;
            };
            let members = change.members(after, group);
            let definitions = if group.options.standby {
                change.definitions.as_deref()
            } else {
                None
            };
            let wait = Wait {
                cluster: self,
                context,
                group,
                definitions,
                names: members
                    .iter()
                    .map(|(_, index)| index.name.as_str())
                    .collect(),
            };
            if members.is_empty() && definitions.is_none() {
                wait.warn_of(change.untaken(after, group));
                continue;
            }
            let is_confirmed = |now: &ClusterState| {
                let confirmed = now
                    .groups
                    .get(&group.name)
                    .and_then(|group| group.awaited_metadata());
                confirmed.is_some_and(|now| {
                    now.has_confirmed(part.last_change())
                        && !wait
                            .names
                            .iter()
                            .any(|name| now.refused_indices().contains(*name))
                })
            };
            let patience = patience(&change.before, after, group, &members).map(|limit| {
                if part.is_awaited() {
                    after.waited_for_follower(group).shorten(limit)
                } else {
                    Duration::ZERO
                }
            });
            if !wait.until(patience, &is_confirmed).await? {
                // The follower is not to blame, and must stay in sync to take over.
                if part.is_awaited() && self.disk_fault().is_some_and(DiskFault::stops_writes) {
                    return Err(wait.unconfirmed(&self.state()));
                }
                self.submit(
                    context,
                    Command::Group(Box::new(GroupCommand::MetadataAlone(group.name.clone()))),
                )
                .await?;
                wait.until(None, &|now| {
                    is_confirmed(now) || !may_be_in_sync(now, group)
                })
                .await?;
                wait.warn();
                continue;
            }
            wait.for_copies(&change.before).await?;
            wait.warn_of(change.untaken(&self.state(), group));
        }
        Ok(())
    }
}

/// Returns how long a change waits before it is acknowledged without the follower: as long as a
/// write to its indices would. If they are new, or it has none, it waits as the group's indices do,
/// but no longer than its own limit. `None` if the change is strict. Pure.
fn patience(
    before: &ClusterState,
    after: &ClusterState,
    group: &Group,
    members: &[(&ClusterState, &IndexMetadata)],
) -> Option<Duration> {
    let holds_writes = |(state, index): &(&ClusterState, &IndexMetadata)| {
        if state.is_fenced(group, index) {
            return Some(true);
        }
        if state.is_unwritten(group, index) {
            return None;
        }
        let (_, part) = state
            .synchronous
            .parts_of(&index.uuid)
            .find(|(key, _)| **key == group.peer.uuid)?;
        Some(part.state.holds_writes())
    };
    let mut deciding = members.to_vec();
    let mut own = None;
    if members.iter().all(|member| holds_writes(member).is_none()) {
        deciding = after
            .members_of(group)
            .into_iter()
            .map(|index| (after, &**index))
            .collect();
        own = group
            .options
            .alone_after
            .limit
            .and_then(|_| own_limit(before, group, members));
    }
    if deciding.is_empty() {
        return group
            .awaited_metadata()
            .is_none_or(|part| !part.is_awaited())
            .then_some(Duration::ZERO)
            .or(group.options.alone_after.limit);
    }
    deciding.retain(|member| {
        holds_writes(member) == Some(true) || member.0.is_unwritten(group, member.1)
    });
    let limits: Option<Vec<Duration>> = deciding
        .iter()
        .map(|(state, index)| state.alone_after(index, &group.peer.uuid))
        .collect();
    let longest = limits.map(|limits| limits.into_iter().max().unwrap_or(JOINING_WAIT));
    longest.into_iter().chain(own).min()
}

/// Returns the longest `alone_after` of new indices and of those that they overwrite, or the
/// group's option if there are no indices. `None` if one of them is strict.
fn own_limit(
    before: &ClusterState,
    group: &Group,
    members: &[(&ClusterState, &IndexMetadata)],
) -> Option<Duration> {
    let overwritten = members
        .iter()
        .filter_map(|(_, index)| before.indices.get(&index.name))
        .map(|index| before.alone_after(index, &group.peer.uuid));
    let limits: Option<Vec<Duration>> = members
        .iter()
        .map(|(state, index)| state.alone_after(index, &group.peer.uuid))
        .chain(overwritten)
        .collect();
    limits?
        .into_iter()
        .max()
        .or(group.options.alone_after.limit)
}

/// Whether one of the states knows that the group's follower of an index was promoted. Another copy
/// in that cluster does not count.
fn was_promoted(states: &[&ClusterState], group: &Group, index: &IndexMetadata) -> bool {
    let part = states
        .iter()
        .flat_map(|state| state.synchronous.parts_of(&index.uuid))
        .find(|(key, _)| **key == group.peer.uuid);
    let member = part
        .map(|(_, part)| part.follower.index_uuid.as_str())
        .filter(|uuid| !uuid.is_empty());
    let splits = states
        .iter()
        .flat_map(|state| state.promotions.splits_with(&group.peer));
    let mut pairs = splits
        .filter(|(_, split)| !split.is_promoted_here)
        .filter_map(|(_, split)| split.indices());
    group.covers(index)
        && pairs.any(|(here, there)| {
            here.uuid == index.uuid && member.is_none_or(|uuid| uuid == there.uuid.as_str())
        })
}

fn may_be_in_sync(state: &ClusterState, group: &Group) -> bool {
    state
        .candidacy(&group.name)
        .is_some_and(|candidacy| state.enforces_lead(candidacy) && candidacy.other_may_be_in_sync())
}

/// The wait of one change for the follower of one group.
struct Wait<'a> {
    cluster: &'a ClusterService,
    context: &'a Context,
    group: &'a Group,
    names: Vec<&'a str>,
    definitions: Option<&'a str>,
}

impl Wait<'_> {
    /// A restored or resized index has documents that the follower has yet to copy. Until it has,
    /// it must not be an in-sync standby, unless the index has taken no write.
    async fn for_copies(&self, before: &ClusterState) -> Result<()> {
        let group = self.group;
        let peer = &self.group.peer.uuid;
        let has_copies = |now: &ClusterState| {
            self.names
                .iter()
                .filter_map(|name| now.indices.get(*name))
                .all(|index| now.is_follower_complete(index, peer))
        };
        if has_copies(&self.cluster.state()) {
            return Ok(());
        }
        let was_unwritten = |name: &&str| {
            before
                .indices
                .get(*name)
                .is_some_and(|index| before.is_unwritten(group, index))
        };
        if before.is_group_complete(&group.name, peer) && !self.names.iter().any(was_unwritten) {
            let is_in_sync = |now: &ClusterState| {
                now.candidacy(&group.name).is_none_or(|candidacy| {
                    candidacy.is_settled() && candidacy.other_may_be_in_sync()
                })
            };
            self.until(Some(COPY_WAIT.min(self.context.remaining() / 2)), &|now| {
                has_copies(now) && is_in_sync(now)
            })
            .await?;
        }
        let needs_no_copies = |now: &ClusterState| {
            let mut indices = self.names.iter().filter_map(|name| now.indices.get(*name));
            indices.all(|index| {
                now.is_follower_complete(index, peer) || now.is_unwritten(group, index)
            })
        };
        self.until(None, &|now| {
            needs_no_copies(now) || !may_be_in_sync(now, group)
        })
        .await?;
        if !has_copies(&self.cluster.state()) {
            self.warn();
        }
        Ok(())
    }

    /// Waits until `is_done` holds. Returns `false` if `limit` passes first.
    ///
    /// # Errors
    /// The deadline of the request passes, or this cluster stops leading the group.
    async fn until(
        &self,
        limit: Option<Duration>,
        is_done: &(dyn Fn(&ClusterState) -> bool + Sync),
    ) -> Result<bool> {
        let began = clock::now();
        let mut states = self.cluster.watch();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            self.names
                .iter()
                .try_for_each(|name| self.cluster.check_still_holds_lead(name))?;
            match state.groups.get(&self.group.name) {
                Some(group) if group.is_followed() => return Err(self.unconfirmed(&state)),
                Some(group) if group.awaited_metadata().is_some() && !is_done(&state) => {}
                _ => return Ok(true),
            }
            let patience = limit.map_or(Duration::MAX, |limit| {
                limit.saturating_sub(clock::now().saturating_duration_since(began))
            });
            let left = self.context.remaining().saturating_sub(RESPONSE_TIME);
            if patience.is_zero() {
                return Ok(false);
            } else if left.is_zero() {
                return Err(self.unconfirmed(&state));
            }
            if let Some(Err(_)) =
                clock::timeout(patience.min(left).min(LOOK_INTERVAL), states.changed()).await
            {
                return Err(self.unconfirmed(&state));
            }
        }
    }

    fn unconfirmed(&self, state: &ClusterState) -> Error {
        let group = &self.group.name;
        let follower = &self.group.peer.name;
        let timeout = units::format_time(self.context.timeout);
        let part = state
            .groups
            .get(group)
            .and_then(|group| group.awaited_metadata());
        let why = match self
            .names
            .iter()
            .find(|name| part.is_some_and(|part| part.refused_indices().contains(**name)))
        {
            Some(name) => format!(
                "cannot take the change of [{name}], for the reason in its status of {}",
                named_group(group)
            ),
            None => format!(
                "did not confirm the change of {} within [{timeout}]",
                named_group(group)
            ),
        };
        // Not `Error::Timeout`, after which callers try again.
        Error::named(
            "timeout_exception",
            504,
            format!(
                "follower cluster [{follower}] {why}; it is made here, and may or may not last"
            ),
        )
    }

    fn warn(&self) {
        self.warn_of(self.names.first().copied().or(self.definitions));
    }

    fn warn_of(&self, name: Option<&str>) {
        self.context.warnings.extend(
            name.map(|name| format!("[{name}] acknowledged without [{}]", self.group.peer.name)),
        );
    }
}
