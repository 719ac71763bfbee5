//! Finds the leader indices that take the place of members and are not complete here. Those members
//! stay, with their aliases.
//!
//! An index replaces a member if it was resized from it, if it has an alias that the member loses,
//! or if it was restored or resized under the member's name. It is complete when its files are
//! copied, and it has the operations that the leader had when that was first seen.

use super::compare::Differences;
use super::watch::{LeaderIndex, LeaderState};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::RESIZE_SOURCE_UUID;
use tandem_common::{Context, IndexUuid};
use tandem_following::CcrServices;
use tandem_following::follower::replacements::{lagging, lost_aliases, source};
use tandem_state::groups::{Group, Replacement, Replacements, Source};
use tandem_state::retired::{Retired, RetiredReason};
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How long after its deletion a member counts as the source of an index that is restored in its
/// place.
const DELETED_SOURCE_MILLIS: i64 = 24 * 60 * 60 * 1_000;

type Sources = BTreeMap<IndexUuid, Source>;

/// Returns the replacements of a group, and takes their sources out of the removals.
#[tandem_common::boxed]
pub(super) async fn plan(
    services: &CcrServices,
    context: &Context,
    (state, group): (&ClusterState, &Group),
    there: &LeaderState,
    found: &mut Differences<'_>,
) -> Replacements {
    let (mut unfinished, copied) = find(state, group, there, found);
    unfinished.extend(lagging(services, context, &copied).await);
    keep_sources(state, group, there, &unfinished, found);
    unfinished
}

/// Returns the replacements that are not copied yet, and those that are but may lack operations.
pub(super) fn find(
    state: &ClusterState,
    group: &Group,
    there: &LeaderState,
    found: &Differences<'_>,
) -> (Replacements, Vec<(IndexUuid, Replacement)>) {
    let mut unfinished = Replacements::new();
    let mut copied = Vec::new();
    let view = View::of(state, group, there, found);
    for listed in &there.indices {
        let Some(replacement) = view.replacement_by(listed) else {
            continue;
        };
        match view
            .members
            .get(&listed.uuid)
            .filter(|(index, _)| state.can_be_promoted(index))
        {
            // The leader has acknowledged no write that this follower lacks.
            Some((index, _))
                if listed.awaited.as_ref().is_some_and(|awaited| {
                    awaited.is_empty() || awaited == index.uuid.as_str()
                }) => {}
            Some(_) => copied.push((listed.uuid.clone(), replacement)),
            None if listed.awaited.as_ref().is_some_and(String::is_empty) => {}
            None => drop(unfinished.insert(
                listed.uuid.clone(),
                Replacement {
                    awaited: None,
                    ..replacement
                },
            )),
        }
    }
    (unfinished, copied)
}

/// Marks the sources whose leader index is gone instead of removing them. One whose name is needed
/// still goes; a promotion brings it back.
pub(super) fn keep_sources(
    state: &ClusterState,
    group: &Group,
    there: &LeaderState,
    unfinished: &Replacements,
    found: &mut Differences<'_>,
) {
    let is_needed = |name: &String| {
        there.indices.iter().any(|listed| {
            let is_alias = !unfinished.contains_key(&listed.uuid)
                && listed
                    .metadata
                    .iter()
                    .any(|leader| leader.aliases.contains_key(name));
            is_alias || group.rule.follower_of(&listed.name).as_ref() == Some(name)
        })
    };
    for (uuid, reason) in std::mem::take(&mut found.removed) {
        let is_source = unfinished
            .values()
            .any(|replacement| replacement.sources.contains_key(&uuid));
        match state
            .index_by_uuid(&uuid)
            .filter(|index| is_source && !is_needed(&index.name))
        {
            Some(index)
                if state
                    .replications
                    .get(&index.name)
                    .is_some_and(|entry| entry.is_marked_deleted()) => {}
            Some(_) => found.deleted.push(uuid),
            None => found.removed.push((uuid, reason)),
        }
    }
}

/// What the members lose with a response of the leader.
struct View<'a> {
    state: &'a ClusterState,
    group: &'a Group,
    /// The replacements before the response.
    earlier: &'a Replacements,
    /// The members that remain, by their leader indices.
    members: BTreeMap<&'a IndexUuid, (&'a IndexMetadata, &'a ReplicationEntry)>,
    /// The members that have all their files, by their leader indices.
    whole: BTreeMap<&'a IndexUuid, &'a IndexMetadata>,
    /// The members that lose each alias, or a name that an alias may take.
    losers: BTreeMap<&'a str, Sources>,
    /// The members that lose their names.
    leaving: BTreeMap<&'a str, &'a IndexMetadata>,
    /// The leader's indices.
    listed: BTreeMap<&'a IndexUuid, &'a LeaderIndex>,
}

impl<'a> View<'a> {
    fn of(
        state: &'a ClusterState,
        group: &'a Group,
        there: &'a LeaderState,
        found: &Differences<'_>,
    ) -> Self {
        let earlier = state
            .groups
            .get(&group.name)
            .map_or(&group.replacements, |stored| &stored.replacements);
        let (members, whole, losers, leaving) = Default::default();
        let listed: BTreeMap<&IndexUuid, &LeaderIndex> = there
            .indices
            .iter()
            .map(|index| (&index.uuid, index))
            .collect();
        let mut view = View {
            state,
            group,
            earlier,
            members,
            whole,
            losers,
            leaving,
            listed: listed.clone(),
        };

        let removed: BTreeSet<&IndexUuid> = found.removed.iter().map(|(uuid, _)| uuid).collect();
        for (_, entry) in state
            .replications
            .iter()
            .filter(|(name, entry)| group.would_start(name, entry))
        {
            let Some(index) = state.index_by_uuid(&entry.follower_uuid) else {
                continue;
            };
            if !removed.contains(&index.uuid) {
                view.members.insert(&entry.leader_uuid, (index, entry));
            }
            if !index.all_shards_have_started() || entry.leader_cluster != group.peer.uuid {
                continue;
            }
            view.whole.insert(&entry.leader_uuid, index);
            let lost: Vec<&String> = match listed
                .get(&entry.leader_uuid)
                .map(|listed| listed.metadata.as_ref())
            {
                _ if entry.is_marked_deleted() => continue,
                Some(Some(leader)) if !removed.contains(&index.uuid) => lost_aliases(index, leader),
                Some(None) => continue,
                _ => {
                    view.leaving.insert(&index.name, index);
                    index.aliases.keys().chain([&index.name]).collect()
                }
            };
            lost.into_iter().for_each(|alias| {
                view.losers
                    .entry(alias)
                    .or_default()
                    .extend([source(index)])
            });
        }

        // An alias may move on before the copy that it went to is complete.
        for (leader, replacement) in earlier {
            let now = listed
                .get(leader)
                .map(|listed| view.aliases_of(listed))
                .unwrap_or_default();
            for alias in replacement
                .aliases
                .iter()
                .filter(|alias| !now.contains(*alias))
            {
                view.losers
                    .entry(alias)
                    .or_default()
                    .extend(replacement.sources.clone());
            }
        }
        view
    }

    /// Returns the aliases of a leader index.
    fn aliases_of(&self, listed: &LeaderIndex) -> BTreeSet<String> {
        let of_member = || {
            let (index, entry) = self.members.get(&listed.uuid)?;
            Some(
                entry
                    .taken
                    .as_ref()
                    .and_then(|taken| taken.aliases_due.as_ref())
                    .unwrap_or(&index.aliases)
                    .keys()
                    .cloned()
                    .collect(),
            )
        };
        let sent = listed
            .metadata
            .as_ref()
            .map(|leader| leader.aliases.keys().cloned().collect());
        sent.or_else(|| Some(self.earlier.get(&listed.uuid)?.aliases.clone()))
            .or_else(of_member)
            .unwrap_or_default()
    }

    fn is_write_index(&self, listed: &LeaderIndex, alias: &str) -> bool {
        let known = listed
            .metadata
            .as_deref()
            .or_else(|| Some(self.members.get(&listed.uuid)?.0));
        known
            .and_then(|index| index.aliases.get(alias))
            .is_some_and(|alias| alias.is_write_index == Some(true) || alias.writes_when_promoted)
    }

    /// Returns the member that was last deleted with the name of a new index, or else with one of
    /// its aliases.
    fn deleted_before(&self, new: &Replacement) -> Option<(IndexUuid, Source)> {
        let since = clock::wall_millis().saturating_sub(DELETED_SOURCE_MILLIS);
        let was_member = |old: &Retired| {
            old.group == self.group.name
                && old.reason == RetiredReason::Deleted
                && old.at_millis >= since
        };
        // An alias that other indices still have has not lost its data.
        let is_vacant = |name: &String| {
            new.aliases.contains(name)
                && self
                    .state
                    .alias(name)
                    .iter()
                    .all(|index| index.name == new.index)
        };
        let had_alias = |old: &Retired| old.aliases.keys().chain([&old.index]).any(is_vacant);
        let fitting = self
            .state
            .retired
            .iter()
            .filter(|(_, old)| was_member(old) && (old.index == new.index || had_alias(old)));
        let (uuid, old) = fitting.max_by_key(|(_, old)| (old.index == new.index, old.at_millis))?;
        Some((
            uuid.clone(),
            Source {
                index: old.index.clone(),
                aliases: old.aliases.clone(),
                ..Source::default()
            },
        ))
    }

    /// Returns what a leader index replaces, if anything.
    fn replacement_by(&self, listed: &LeaderIndex) -> Option<Replacement> {
        let earlier = self.earlier.get(&listed.uuid);
        let is_new = !self.members.contains_key(&listed.uuid);
        let is_whole = self.whole.contains_key(&listed.uuid);
        if earlier.is_none() && !is_new && is_whole && self.losers.is_empty() {
            return None;
        }

        let index = self.group.rule.follower_of(&listed.name)?;
        // A member that was promoted alone is no unfinished copy, and keeps its aliases.
        let was_promoted = self
            .state
            .groups
            .get(&self.group.name)
            .is_some_and(|stored| stored.has_promoted(&listed.uuid));
        if was_promoted
            && self
                .state
                .indices
                .get(&index)
                .is_some_and(|index| self.state.is_leader_index(index))
        {
            return None;
        }

        let mut replacement = Replacement {
            index,
            aliases: self.aliases_of(listed),
            ..earlier.cloned().unwrap_or_default()
        };
        if earlier.is_none()
            && let Some(copy) = self.whole.get(&listed.uuid)
        {
            replacement.own_aliases = copy.aliases.keys().cloned().collect();
        }

        let resized = listed
            .metadata
            .as_ref()
            .map(|leader| IndexUuid(RESIZE_SOURCE_UUID.text(&leader.settings).to_owned()));
        let resized = resized.filter(|uuid| !uuid.as_str().is_empty());
        replacement.is_filled |= resized.is_some()
            || listed
                .metadata
                .as_ref()
                .is_some_and(|leader| leader.is_restored());
        let mut sources = Sources::new();
        if is_new && let Some(uuid) = resized {
            sources.extend(
                self.earlier
                    .get(&uuid)
                    .into_iter()
                    .flat_map(|replacement| replacement.sources.clone()),
            );
            sources.extend(self.whole.get(&uuid).map(|index| source(index)));
        }
        let is_switched_early = !is_whole
            && self
                .members
                .get(&listed.uuid)
                .is_some_and(|(index, _)| index.is_staged());
        if replacement.is_filled || is_switched_early {
            sources.extend(
                self.leaving
                    .get(replacement.index.as_str())
                    .map(|index| source(index)),
            );
        }
        if sources.is_empty()
            && replacement.sources.is_empty()
            && replacement.is_filled
            && !is_whole
        {
            sources.extend(self.deleted_before(&replacement));
        }

        // The write index of an alias does not replace an earlier index of it that retention
        // deletes.
        for (alias, losers) in replacement
            .aliases
            .iter()
            .filter_map(|alias| Some((alias, self.losers.get(alias.as_str())?)))
        {
            let may_be_earlier = !replacement.is_filled && self.is_write_index(listed, alias);
            let is_earlier = |source: &Source| {
                source.aliases.get(alias).is_some_and(|alias| {
                    alias.is_write_index == Some(false) && !alias.writes_when_promoted
                })
            };
            sources.extend(
                losers
                    .clone()
                    .into_iter()
                    .filter(|(_, source)| !(may_be_earlier && is_earlier(source))),
            );
        }

        for (uuid, new) in sources {
            replacement.sources.entry(uuid).or_insert(new);
        }

        // A source is a member, or has had to give up its name. It may have gained aliases since it
        // became one.
        let own = self.members.get(&listed.uuid).map(|(index, _)| &index.uuid);
        replacement
            .sources
            .retain(|uuid, source| match self.state.index_by_uuid(uuid) {
                _ if Some(uuid) == own => false,
                Some(index) if !self.state.is_leader_index(index) => {
                    source.aliases.extend(index.aliases.clone());
                    let leader = self
                        .state
                        .replications
                        .get(&index.name)
                        .map(|entry| &entry.leader_uuid);
                    if let Some(there) = leader
                        .filter(|leader| **leader != listed.uuid)
                        .and_then(|leader| self.listed.get(leader))
                    {
                        let kept = self.aliases_of(there);
                        source.removed = source
                            .aliases
                            .keys()
                            .filter(|alias| !kept.contains(*alias))
                            .cloned()
                            .collect();
                    }
                    true
                }
                index => index.is_some_and(|index| self.state.is_retired(index)),
            });

        (!replacement.sources.is_empty()).then_some(replacement)
    }
}
