//! Everything that a standby takes from its leader besides indices, as one value that can be sent and compared.

use super::{Kind, OWN_ADMINISTRATOR, OwnEntries, is_carried_setting};
use crate::groups::Group;
use crate::lifecycle::ManagedIndex;
use crate::streams::RolloverInfo;
use crate::{ClusterState, IndexMetadata, differing_keys};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use tandem_common::{IndexUuid, feature_level};
use tandem_tls::sha256;

/// The name of the only definition of a kind.
const SINGLE: &str = "config";

/// Definitions by name. Each is JSON text, except that a file is its contents.
type Texts = BTreeMap<String, Arc<str>>;

/// The definitions of a cluster, by the name of their [`Kind`]. A kind that is absent is unknown, not empty. It holds password hashes.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definitions(BTreeMap<String, Texts>);

/// What lifecycle policies know of a member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// When the leader index was created, in epoch milliseconds.
    pub creation_date: i64,
    /// Its rollovers.
    pub rollover_info: BTreeMap<String, RolloverInfo>,
    /// Its policy and progress.
    pub managed: Option<Arc<ManagedIndex>>,
    /// Whether its policy was removed.
    pub is_removed: bool,
}

/// Sets one definition of a standby or, without a text, deletes it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The name of its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// The leader's definition.
    pub text: Option<Arc<str>>,
}

/// A definition that is not the same in a leader and its follower.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The name of its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// How it differs.
    pub mismatch: Mismatch,
}

/// How the follower's definition differs from the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mismatch {
    /// Only the leader has it.
    Missing,
    /// Both have it, with other contents.
    Changed,
    /// Only the follower has it.
    Extra,
}

impl Definitions {
    /// Collects the definitions of a cluster on either side of `group`. The analysis files are the copies in the state; a leader puts
    /// the files of its nodes in their place with [`Self::set_files`].
    pub fn of(state: &ClusterState, group: &Group) -> Self {
        let mut all = Self::of_cluster(state);
        all.add(Kind::Member, state.indices.values().filter_map(|index| Member::of(state, group, index)));
        all
    }

    /// As [`Self::of`], without the members of a group.
    pub fn of_cluster(state: &ClusterState) -> Self {
        let mut all = Self::default();
        if let Some(document) = &state.security {
            all.add(Kind::User, document.users.iter().filter(|(name, _)| *name != OWN_ADMINISTRATOR));
            all.add(Kind::Role, &document.roles);
            all.add(Kind::RoleMapping, &document.role_mappings);
            all.add(Kind::ActionGroup, &document.action_groups);
            all.add(Kind::Tenant, &document.tenants);
            all.add(Kind::ApiToken, &document.api_tokens);
            all.add(Kind::SignIn, [(SINGLE, &document.config)]);
            all.add(Kind::Salt, [(SINGLE, &document.salt)]);
        }
        all.add(Kind::ComponentTemplate, &state.templates.components);
        all.add(Kind::IndexTemplate, &state.templates.composable);
        all.add(Kind::LegacyTemplate, &state.templates.legacy);
        all.add(Kind::IngestPipeline, &state.ingest_pipelines);
        all.add(Kind::AwaitedPipeline, state.awaited_pipelines.iter().map(|id| (id, true)));
        all.add(Kind::SearchPipeline, &state.search_pipelines);
        all.add(Kind::Script, state.scripts.iter());
        all.add(Kind::Policy, &state.lifecycle.policies);
        all.add(Kind::WorkloadGroup, &state.workload_groups);
        all.add(Kind::Repository, &state.snapshots.repositories);
        if state.feature_level >= feature_level::SNAPSHOT_MANAGEMENT {
            all.add(Kind::SnapshotPolicy, &state.snapshots.policies);
        }
        if state.feature_level >= feature_level::NOTIFICATIONS {
            all.add(Kind::NotificationChannel, &state.notification_channels);
        }
        all.add(Kind::Setting, state.persistent.iter().filter(|(key, _)| is_carried_setting(key)));
        all.set_files(state.analysis_files.copies.clone());
        all
    }

    /// Whether [`Self::of`] may give other values for two states, apart from what their index metadata changes. It compares pointers. If
    /// both states are at hand while commands lead from one to the other, the result is the same on every node.
    pub fn may_differ(one: &ClusterState, other: &ClusterState) -> bool {
        one.security.as_ref().map(Arc::as_ptr) != other.security.as_ref().map(Arc::as_ptr)
            || !Arc::ptr_eq(&one.templates, &other.templates)
            || !Arc::ptr_eq(&one.scripts, &other.scripts)
            || !Arc::ptr_eq(&one.lifecycle, &other.lifecycle)
            || !Arc::ptr_eq(&one.analysis_files, &other.analysis_files)
            || differing_keys(&one.ingest_pipelines, &other.ingest_pipelines).next().is_some()
            || differing_keys(&one.search_pipelines, &other.search_pipelines).next().is_some()
            || differing_keys(&one.workload_groups, &other.workload_groups).next().is_some()
            || differing_keys(&one.snapshots.repositories, &other.snapshots.repositories).next().is_some()
            || differing_keys(&one.snapshots.policies, &other.snapshots.policies).next().is_some()
            || (one.feature_level >= feature_level::SNAPSHOT_MANAGEMENT) != (other.feature_level >= feature_level::SNAPSHOT_MANAGEMENT)
            || differing_keys(&one.notification_channels, &other.notification_channels).next().is_some()
            || (one.feature_level >= feature_level::NOTIFICATIONS) != (other.feature_level >= feature_level::NOTIFICATIONS)
            || one.awaited_pipelines != other.awaited_pipelines
            || one.persistent != other.persistent
    }

    fn add(&mut self, kind: Kind, entries: impl IntoIterator<Item = (impl Into<String>, impl Serialize)>) {
        let mut texts = Texts::new();
        for (name, entry) in entries {
            texts.insert(name.into(), serde_json::to_string(&entry).expect("the cluster state is stored as JSON").into());
        }
        self.0.insert(kind.name().to_owned(), texts);
    }

    /// Replaces the analysis files.
    pub fn set_files(&mut self, files: BTreeMap<String, Arc<str>>) {
        self.0.insert(Kind::AnalysisFile.name().to_owned(), files);
    }

    /// Looks up a definition.
    pub fn get(&self, kind: Kind, name: &str) -> Option<&Arc<str>> {
        self.0.get(kind.name())?.get(name)
    }

    /// Returns a digest of each kind, which is the same in every cluster that has the same definitions.
    pub fn digests(&self) -> BTreeMap<String, String> {
        let digest = |texts: &Texts| {
            let lines: Vec<String> = texts.iter().map(|(name, text)| format!("{}:{name}{}", name.len(), sha256(text.as_bytes()))).collect();
            sha256(lines.concat().as_bytes())
        };
        self.0.iter().map(|(kind, texts)| (kind.clone(), digest(texts))).collect()
    }

    /// Drops the kinds that are not wanted.
    pub fn retain_kinds(&mut self, is_wanted: &dyn Fn(&str) -> bool) {
        self.0.retain(|kind, _| is_wanted(kind));
    }

    /// Replaces the kinds that `other` has.
    #[must_use]
    pub fn with_kinds_of(mut self, other: Definitions) -> Self {
        self.0.extend(other.0);
        self
    }

    /// Replaces each definition with its digest. Two such values have the same [`Self::differences`], and hold no secret.
    #[must_use]
    pub fn without_contents(mut self) -> Self {
        self.0.values_mut().flat_map(Texts::values_mut).for_each(|text| *text = sha256(text.as_bytes()).into());
        self
    }

    /// Lists by kind and name where a follower's definitions differ from these, its leader's. Only kinds that both have are compared.
    pub fn differences(&self, follower: &Definitions) -> Vec<Difference> {
        let mut found = Vec::new();
        for (kind, there, here) in self.0.iter().filter_map(|(kind, there)| Some((kind, there, follower.0.get(kind)?))) {
            let mut note = |name: &String, mismatch| found.push(Difference { kind: kind.clone(), name: name.clone(), mismatch });
            for (name, text) in there {
                match here.get(name) {
                    None => note(name, Mismatch::Missing),
                    Some(own) if own != text => note(name, Mismatch::Changed),
                    Some(_) => {}
                }
            }
            here.keys().filter(|name| !there.contains_key(*name)).for_each(|name| note(name, Mismatch::Extra));
        }
        found
    }

    /// Returns the change that makes one definition as it is here.
    pub fn change(&self, kind: &str, name: &str) -> Change {
        Change { kind: kind.to_owned(), name: name.to_owned(), text: self.0.get(kind).and_then(|texts| texts.get(name)).cloned() }
    }
}

impl Member {
    /// Returns the name of a member's definition. It has the leader's UUID, so that a new index does not pass for its predecessor.
    pub fn name(index: &str, leader_uuid: &IndexUuid) -> String {
        format!("{index}/{leader_uuid}")
    }

    /// Returns the name and the definition of an index, if it is a member.
    fn of(state: &ClusterState, group: &Group, index: &IndexMetadata) -> Option<(String, Member)> {
        let leader_uuid = match state.replications.get(&index.name).filter(|entry| entry.follows(index)) {
            Some(entry) => group.has_follower(&index.name, entry).then_some(&entry.leader_uuid)?,
            None => (!group.is_followed() && group.covers(index)).then_some(&index.uuid)?,
        };
        let member = Member {
            creation_date: index.creation_date,
            rollover_info: index.rollover_info.clone(),
            managed: state.lifecycle.managed.get(&index.uuid).cloned(),
            is_removed: state.lifecycle.removed.contains(&index.uuid),
        };
        Some((Member::name(&index.name, leader_uuid), member))
    }
}

impl OwnEntries {
    /// Whether the standby keeps its own definition of this kind and name.
    pub fn keeps(&self, kind: &str, name: &str) -> bool {
        match Kind::named(kind) {
            Some(Kind::User) => name == OWN_ADMINISTRATOR,
            Some(Kind::Role) => self.roles.contains(name),
            Some(Kind::ActionGroup) => self.action_groups.contains(name),
            Some(Kind::Setting) => !is_carried_setting(name),
            _ => false,
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} [{}]", self.kind, self.name)
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for Definitions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.0.iter().map(|(kind, texts)| (kind, texts.len()))).finish()
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} [{}]", if self.text.is_some() { "set" } else { "delete" }, self.kind, self.name)
    }
}
