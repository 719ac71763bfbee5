//! Chooses the preflight checks that a cluster state calls for, and tells when they must be run
//! again. Pure.

use crate::observe::readiness::{groups_from, leaders_of};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tandem_action::preflights::{self, FileUsers, Kind, Preflight};
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
use tandem_following::roles;
use tandem_security::authentication::config::SignInConfig;
use tandem_state::definitions::{self, Needed, with_needs};
use tandem_state::groups::Group;
use tandem_state::streams::{DataStream, split_backing_name};
use tandem_state::{ClusterState, IndexMetadata, IndexState};

/// What has a result of its own: a group, or the followers of a leader that are in none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Scope {
    /// The connection to the leader.
    pub(super) alias: String,
    pub(super) group: Option<String>,
}

/// The preflight checks of one scope.
pub(super) struct Plan {
    pub(super) scope: Scope,
    /// The `leader_cluster_role` to ask with.
    pub(super) role: String,
    /// Whether the leader adds preflight checks of its connections, settings and snapshots.
    pub(super) is_standby: bool,
    /// Each preflight check, with the name that the leader has for its subject.
    pub(super) preflights: BTreeMap<Preflight, String>,
}

/// Returns the plans of all scopes.
pub(super) fn all(state: &ClusterState) -> Vec<Plan> {
    let mut plans = Vec::new();
    let mut file_users = FileUsers::default();
    for (alias, use_roles) in leaders_of(state) {
        let of_leader = state
            .replications
            .iter()
            .filter(|(_, entry)| entry.leader_alias == *alias);
        let singles: Vec<&String> = of_leader
            .map(|(name, _)| name)
            .filter(|name| state.group_of_follower(name).is_none())
            .collect();
        if !singles.is_empty() {
            let mut plan = Plan::new(
                Scope {
                    alias: alias.clone(),
                    group: None,
                },
                roles::leader_role(use_roles),
            );
            let indices: Vec<_> = singles
                .into_iter()
                .filter_map(|name| state.indices.get(name))
                .collect();
            plan.add_indices(state, &indices, &mut file_users);
            plans.push(plan);
        }
        for group in groups_from(state, alias) {
            let scope = Scope {
                alias: alias.clone(),
                group: Some(group.name.clone()),
            };
            let mut plan = Plan::new(scope, roles::leader_role(group.rule.roles.as_ref()));
            plan.add_indices(state, &state.members_of(group), &mut file_users);
            plan.add_kept(state, group);
            if group.options.standby {
                plan.add_whole_cluster(state);
            }
            plans.push(plan);
        }
    }
    plans
}

impl Plan {
    fn new(scope: Scope, role: String) -> Self {
        let mut plan = Self {
            scope,
            role,
            is_standby: false,
            preflights: BTreeMap::new(),
        };
        plan.add(Kind::ClusterBlock, "");
        plan.add(Kind::Disk, "");
        plan
    }

    /// Adds a preflight check whose subject has the same name on the leader.
    fn add(&mut self, kind: Kind, subject: &str) {
        self.preflights
            .insert(Preflight::of(kind, subject), subject.to_owned());
    }

    /// Adds the steps of a write to each open follower, and the next index of those that a data
    /// stream writes to.
    fn add_indices(
        &mut self,
        state: &ClusterState,
        indices: &[&Arc<IndexMetadata>],
        file_users: &mut FileUsers,
    ) {
        let mut pipelines = Vec::new();
        for index in indices
            .iter()
            .filter(|index| index.state == IndexState::Open)
        {
            let Some(there) = state
                .replications
                .get(&index.name)
                .map(|entry| entry.leader_name())
            else {
                continue;
            };
            let kinds = [
                Kind::IndexBlock,
                Kind::Copies,
                Kind::FieldTypes,
                Kind::SetAside,
                Kind::Write,
            ];
            for kind in kinds
                .into_iter()
                .chain(file_users.has(index).then_some(Kind::Analyzers))
            {
                self.preflights
                    .insert(Preflight::of(kind, &index.name), there.to_owned());
            }
            if let Some((stream, (stream_there, _))) = state
                .stream_writing_to(&index.name)
                .zip(split_backing_name(there))
            {
                self.preflights.insert(
                    Preflight::of(Kind::DataStream, stream),
                    stream_there.to_owned(),
                );
            }
            let named = [
                DEFAULT_PIPELINE.get(&index.settings),
                FINAL_PIPELINE.get(&index.settings),
            ];
            pipelines.extend(named.map(|id| (definitions::Kind::IngestPipeline, id)));
        }
        let body_of = |_: definitions::Kind, id: &str| {
            state
                .ingest_pipelines
                .get(id)
                .map(|body| Value::clone(body))
        };
        for (_, id) in with_needs(pipelines, &body_of)
            .iter()
            .filter(|(kind, _)| *kind == definitions::Kind::IngestPipeline)
        {
            self.add_pipeline(state, id);
        }
    }

    /// A pipeline that is missing is a problem of the definitions.
    fn add_pipeline(&mut self, state: &ClusterState, id: &str) {
        if let Some(definition) = state.ingest_pipelines.get(id) {
            self.add(Kind::Pipeline, id);
            preflights::databases_of(definition)
                .into_iter()
                .for_each(|name| self.add(Kind::GeoipDatabase, name));
        }
    }

    /// Adds a new index, and the pipelines and templates that a group keeps.
    fn add_kept(&mut self, state: &ClusterState, group: &Group) {
        let kept = Needed::by(state, group);
        let templates = &state.templates;
        self.add(Kind::NewIndex, "");
        state
            .ingest_pipelines
            .keys()
            .filter(|id| kept.has("ingest_pipelines", id))
            .for_each(|id| self.add_pipeline(state, id));
        templates
            .composable
            .keys()
            .filter(|name| kept.has("index_templates", name))
            .for_each(|name| self.add(Kind::IndexTemplate, name));
        templates
            .legacy
            .keys()
            .filter(|name| kept.has("legacy_templates", name))
            .for_each(|name| self.add(Kind::LegacyTemplate, name));
    }

    /// Adds what only a standby takes over.
    fn add_whole_cluster(&mut self, state: &ClusterState) {
        self.is_standby = true;
        state
            .snapshots
            .repositories
            .keys()
            .for_each(|name| self.add(Kind::Repository, name));
        state
            .notification_channels
            .keys()
            .for_each(|id| self.add(Kind::Channel, id));
        for (id, policy) in &state.lifecycle.policies {
            if !preflights::destinations_of(&policy.definition).is_empty() {
                self.add(Kind::Destination, id);
            }
        }
        preflights::sign_in_files(state)
            .into_iter()
            .for_each(|path| self.add(Kind::SignInFile, path));
        if let Some(config) = sign_in_config(state) {
            let config = SignInConfig::parse(config, Path::new(""));
            config
                .domains_with_published_keys()
                .into_iter()
                .for_each(|domain| self.add(Kind::SignInKeys, domain));
        }
    }
}

/// Whether the preflight checks of one state stand for another. Mappings, consistent points and the
/// progress of policies change all the time, and do not count. Nor do the sizes of shards, or the
/// branch of a drill.
pub(super) fn stands_for(tried: &ClusterState, now: &ClusterState) -> bool {
    let is_same_index = |one: &IndexMetadata, other: &IndexMetadata| {
        let routing = tried.routing.get(&one.uuid).zip(now.routing.get(&one.uuid));
        one.uuid == other.uuid
            && one.state == other.state
            && is_same(&one.settings, &other.settings)
            && routing.is_none_or(|(before, after)| {
                Arc::ptr_eq(before, after) || before.is_placed_like(after)
            })
    };
    let is_same_group = |one: &Group, other: &Group| {
        one.epoch == other.epoch && one.is_followed() == other.is_followed()
    };
    tried.version == now.version
        || (tried.nodes == now.nodes
            && tried.disks == now.disks
            && tried.archive.config == now.archive.config
            && [&tried.configured, &tried.persistent, &tried.transient]
                == [&now.configured, &now.persistent, &now.transient]
            && are_alike(&tried.groups, &now.groups, is_same_group)
            && tried.replications.keys().eq(now.replications.keys())
            && real_indices(tried)
                .map(|index| &index.name)
                .eq(real_indices(now).map(|index| &index.name))
            && real_indices(tried)
                .zip(real_indices(now))
                .all(|(one, other)| is_same_index(one, other))
            && real_streams(tried).eq(real_streams(now))
            && are_alike(
                &tried.ingest_pipelines,
                &now.ingest_pipelines,
                PartialEq::eq,
            )
            && are_alike(
                &tried.snapshots.repositories,
                &now.snapshots.repositories,
                PartialEq::eq,
            )
            && are_alike(
                &tried.notification_channels,
                &now.notification_channels,
                PartialEq::eq,
            )
            && are_alike(
                &tried.lifecycle.policies,
                &now.lifecycle.policies,
                PartialEq::eq,
            )
            && is_same(&tried.templates, &now.templates)
            && is_same(&tried.scripts, &now.scripts)
            && is_same(&tried.analysis_files, &now.analysis_files)
            && sign_in_config(tried) == sign_in_config(now))
}

fn sign_in_config(state: &ClusterState) -> Option<&Value> {
    state.security.as_ref().map(|document| &document.config)
}

fn real_indices(state: &ClusterState) -> impl Iterator<Item = &IndexMetadata> {
    state
        .indices
        .values()
        .map(|index| &**index)
        .filter(|index| !index.is_branch() && !index.is_staged())
}

fn real_streams(state: &ClusterState) -> impl Iterator<Item = (&String, &Arc<DataStream>)> {
    state
        .data_streams
        .iter()
        .filter(move |(name, _)| state.drill_over(name).is_none())
}

fn is_same<T: PartialEq>(one: &Arc<T>, other: &Arc<T>) -> bool {
    Arc::ptr_eq(one, other) || one == other
}

fn are_alike<K: Ord, T>(
    one: &BTreeMap<K, Arc<T>>,
    other: &BTreeMap<K, Arc<T>>,
    is_alike: impl Fn(&T, &T) -> bool,
) -> bool {
    one.keys().eq(other.keys())
        && one
            .values()
            .zip(other.values())
            .all(|(one, other)| Arc::ptr_eq(one, other) || is_alike(one, other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::{IndexUuid, NodeId};
    use tandem_state::{IndexOrigin, IndexRouting, ShardRouting, Unassigned, UnassignedReason};

    #[test]
    fn a_new_pipeline_or_setting_outdates_the_preflights_and_a_new_version_alone_does_not() {
        let tried = ClusterState::default();
        let later = || ClusterState {
            version: 1,
            ..ClusterState::default()
        };
        let mut with_pipeline = later();
        let mut with_setting = later();
        with_pipeline
            .ingest_pipelines
            .insert("p".into(), Arc::new(json!({})));
        with_setting
            .transient
            .set("cluster.max_shards_per_node", "1");
        assert_eq!(
            [later(), with_pipeline, with_setting].map(|now| stands_for(&tried, &now)),
            [true, false, false]
        );
    }

    #[test]
    fn a_copy_that_moves_outdates_the_preflights_and_its_size_does_not() {
        let index = Arc::new(IndexMetadata {
            name: "i".into(),
            uuid: IndexUuid("u".into()),
            creation_date: 0,
            state: IndexState::Open,
            settings: Arc::default(),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: Vec::new(),
            rollover_info: BTreeMap::new(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        });
        let state_with = |version, copy: ShardRouting| {
            let mut state = ClusterState {
                version,
                ..ClusterState::default()
            };
            state.indices.insert(index.name.clone(), Arc::clone(&index));
            state.routing.insert(
                index.uuid.clone(),
                Arc::new(IndexRouting {
                    index: index.name.clone(),
                    shards: vec![vec![copy]],
                }),
            );
            state
        };
        let copy =
            ShardRouting::unassigned(true, Unassigned::new(UnassignedReason::IndexCreated, 0));
        let grown = ShardRouting {
            shard_bytes: 2,
            bytes_on_nodes: [(NodeId("a".into()), 1)].into(),
            ..copy.clone()
        };
        let moved = ShardRouting {
            node: Some(NodeId("a".into())),
            ..copy.clone()
        };
        let tried = state_with(0, copy);
        assert_eq!(
            [grown, moved].map(|copy| stands_for(&tried, &state_with(1, copy))),
            [true, false]
        );
    }
}
