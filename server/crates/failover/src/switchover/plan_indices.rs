//! Finds the indices outside groups that a request selects, and pairs them with the leader's.

use super::left_out::LeftOut;
use super::plan::{self, Found, OperationRequest, Selection};
use crate::observe::readiness;
use crate::peers::calls::{self, CALL_LIMIT, Describe};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result};
use tandem_following::follower::listing;
use tandem_following::roles::shown;
use tandem_following::{CcrServices, names, write_aliases};
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::{Group, Peer};
use tandem_state::lineage::StatePosition;
use tandem_state::operations::{Kind, Pair, Pairs, Report, Scope, Start, Step};
use tandem_state::{ClusterState, ReplicationEntry};

/// The most groups that a request may leave out. Each may cost a call to the leader.
const EXCEPTED_MAX: usize = 1_000;

pub(super) async fn find(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &OperationRequest,
) -> Result<Found> {
    let Selection::Indices {
        patterns,
        leader_indices,
        with_rules,
        except_groups,
    } = &request.selection
    else {
        return Err(Error::internal("a group is planned as indices"));
    };
    if let Some(reason) = patterns
        .iter()
        .find_map(|pattern| names::bulk_pattern_violation(pattern))
    {
        return Err(Error::invalid_request(reason));
    }
    if except_groups.len() > EXCEPTED_MAX {
        return Err(Error::invalid_request(format!(
            "except_groups may name at most {EXCEPTED_MAX} groups"
        )));
    }

    let is_named = |index: &str| {
        let group = state
            .indices
            .get(index)
            .and_then(|index| state.group_of(index));
        patterns
            .iter()
            .any(|pattern| names::matches(pattern, index))
            && group.is_none_or(|group| !except_groups.contains(&group.name))
    };
    let followers = || {
        state
            .replications
            .iter()
            .filter(|(name, _)| is_named(name))
            .map(|(_, entry)| entry)
    };

    let aliases: BTreeSet<&String> = followers().map(|entry| &entry.leader_alias).collect();
    let only = if aliases.len() == 1 {
        aliases.first().copied()
    } else {
        None
    };
    let alias = request.leader_alias.as_ref().or(only);
    let alias = alias
        .ok_or_else(|| {
            Error::invalid_request("leader_alias is required unless the indices follow one cluster")
        })?
        .clone();
    let roles = request
        .roles
        .clone()
        .or_else(|| followers().find_map(|entry| entry.roles.clone()));

    let peer = plan::identify(services, state, &alias).await?;
    let listed = readiness::list_leader(services, context, (&alias, &peer), roles.as_ref()).await?;
    let excepted = groups_named(services, state, (&alias, &peer), except_groups).await?;
    let is_meant =
        |index: &str| is_named(index) && !excepted.iter().any(|group| group.covers_name(index));

    let mut pairs = Vec::new();
    for index in listed
        .iter()
        .filter(|index| index.leader_cluster.is_empty() && can_be_meant(state, index))
    {
        pairs.extend(pair(state, &alias, index, leader_indices, &is_meant)?);
    }
    // A switchover is about followers. What only the leader has stays there.
    pairs.retain(|pair| request.kind != Kind::Switchover || pair.start == Start::Following);

    let left_out = LeftOut::new(state, &peer.name, &listed, &pairs);
    let is_shown = shown(services, context);
    let mut warnings = left_out.shared_aliases(&is_shown);
    if request.kind != Kind::Rejoin {
        refuse_put_back(services, &alias, followers().map(Arc::as_ref).collect()).await?;
        left_out.refuse_lost_history(&alias, &is_meant)?;
        left_out.refuse_split_alias(&is_meant)?;
        warnings.extend(left_out.unpaired(&|index| is_meant(index) && is_shown(index)));
    }

    // An index that this cluster leads already also satisfies a pattern, so that a repeated request
    // finds nothing to do.
    let has_follower = listed
        .iter()
        .any(|index| index.leader_cluster == state.cluster_uuid);
    let led = state
        .indices
        .values()
        .filter(|index| {
            has_follower && state.is_leader_index(index) && !index.is_branch() && !index.is_staged()
        })
        .map(|index| &index.name);
    let known: Vec<&String> = pairs
        .iter()
        .map(|pair| &pair.here)
        .chain(led)
        .filter(|index| is_meant(index))
        .collect();
    if let Some(pattern) = patterns
        .iter()
        .find(|pattern| !known.iter().any(|index| names::matches(pattern, index)))
    {
        let what = if request.kind == Kind::Switchover {
            "follower of"
        } else {
            "index that is led by"
        };
        return Err(Error::ResourceNotFound {
            reason: format!("[{pattern}] matches no {what} [{}]", peer.name),
        });
    }

    let any = |start| pairs.iter().any(|pair| pair.start == start);
    let may_drop = any(Start::DeltaResync);
    let rejoin = (!pairs.is_empty()).then(|| {
        if may_drop || any(Start::Bootstrap) {
            vec![Step::Follow]
        } else {
            Vec::new()
        }
    });
    let report = Report {
        write_indices: write_indices(state, &pairs),
        ..Report::default()
    };
    let scope = Scope::Indices(Arc::new(Pairs {
        pairs,
        roles,
        with_rules: *with_rules,
    }));
    Ok(Found {
        scope,
        alias,
        peer,
        rejoin,
        may_drop,
        report,
        warnings,
    })
}

/// Returns those of these groups that this cluster or the leader knows. Their patterns tell the
/// members that are not here yet.
#[tandem_common::boxed]
async fn groups_named(
    services: &CcrServices,
    state: &ClusterState,
    leader: (&str, &Peer),
    wanted: &[String],
) -> Result<Vec<Group>> {
    let mut groups = Vec::new();
    for name in wanted {
        if let Some(own) = state.groups.get(name) {
            groups.push(Group::clone(own));
        } else {
            let view = calls::call(services, leader, Describe(name.clone()), CALL_LIMIT).await?;
            groups.extend(view.definition.map(|definition| definition.group));
        }
    }
    Ok(groups)
}

/// Asks the leader whether it has lost a state that these followers have seen. They may not have
/// noticed that yet.
async fn refuse_put_back(
    services: &CcrServices,
    alias: &str,
    followers: Vec<&ReplicationEntry>,
) -> Result<()> {
    let mut newest: BTreeMap<u64, (&StatePosition, &ReplicationEntry)> = BTreeMap::new();
    for entry in followers
        .into_iter()
        .filter(|entry| entry.leader_alias == alias)
    {
        let Some(position) = &entry.leader_position else {
            continue;
        };
        if newest
            .get(&position.incarnation)
            .is_none_or(|(other, _)| other.version < position.version)
        {
            newest.insert(position.incarnation, (position, entry));
        }
    }
    for (position, entry) in newest.into_values() {
        listing::current(services, alias, entry.roles.as_ref(), Some(position)).await?;
    }
    Ok(())
}

/// Whether a request can select an index of the leader. It can select a hidden one that has a
/// follower here, outside groups. Pure.
fn can_be_meant(state: &ClusterState, there: &WatchedIndex) -> bool {
    let mut followers = state
        .replications
        .iter()
        .filter(|(_, entry)| entry.leader_uuid.as_str() == there.uuid);
    let is_hidden =
        there.is_hidden && !followers.any(|(name, _)| state.group_of_follower(name).is_none());
    names::is_visible(&WatchedIndex {
        is_hidden,
        ..there.clone()
    })
}

/// Pairs an index of the leader with the one here, if that is selected. Pure.
fn pair(
    state: &ClusterState,
    alias: &str,
    there: &WatchedIndex,
    renamed: &BTreeMap<String, String>,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<Option<Pair>> {
    let followers = state.replications.iter().filter(|(name, entry)| {
        entry.leader_alias == alias && entry.leader_uuid.as_str() == there.uuid && is_meant(name)
    });
    // If an index has several followers, the one with the same name is preferred.
    let follower = followers.min_by_key(|(name, _)| **name != there.name);
    let given = renamed
        .iter()
        .find(|(_, leader)| **leader == there.name)
        .map(|(here, _)| here);
    let here = follower
        .map(|(name, _)| name)
        .or(given)
        .unwrap_or(&there.name);
    if !is_meant(here) || (given.is_none() && follower.is_none() && renamed.contains_key(here)) {
        return Ok(None);
    }

    let index = state.indices.get(here);
    let problem = match (follower, index.and_then(|index| state.group_of(index))) {
        (_, Some(group)) => format!(
            "belongs to {}; name only indices outside groups, or use the group",
            named_group(&group.name)
        ),
        (Some((_, entry)), _) if !entry.is_running() => {
            format!(
                "is {}: {}; resume it first",
                entry.plugin_state().as_str().to_lowercase(),
                entry.reason
            )
        }
        (None, _) if state.replications.contains_key(here) => {
            format!("follows another index than [{alias}:{}]", there.name)
        }
        _ => {
            let start = if index.is_some() {
                Start::DeltaResync
            } else {
                Start::Bootstrap
            };
            return Ok(Some(Pair {
                here: here.clone(),
                there: there.name.clone(),
                start: follower.map_or(start, |_| Start::Following),
            }));
        }
    };
    Err(Error::illegal_argument(format!("[{here}] {problem}")))
}

/// Returns the write indices of aliases among `pairs`. They lose their flags when they follow, and
/// the leader may never have set them.
fn write_indices(state: &ClusterState, pairs: &[Pair]) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for index in pairs
        .iter()
        .filter_map(|pair| state.indices.get(&pair.here))
    {
        found.extend(
            write_aliases::of(index)
                .into_iter()
                .map(|alias| (alias, index.name.clone())),
        );
    }
    found
}
