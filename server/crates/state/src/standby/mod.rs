//! A standby of the whole cluster: the follower of a group with the option `standby`, which also
//! has its leader's [definitions](crate::definitions).

mod member;
mod own;
mod taking;
mod withheld_users;

pub use member::Member;
pub use own::{OWN_ADMINISTRATOR, OwnEntries, is_carried_setting};
pub use taking::Taking;

use super::ClusterState;
use super::groups::{Group, Peer};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::analysis;
use tandem_common::settings::catalogue::STANDBY_ALLOWED_CLUSTERS;
use tandem_common::{Error, Result, Settings};

/// Where the saved objects of all users of the console are kept.
pub const SAVED_OBJECTS_INDEX: &str = ".tandem-console";
/// The prefix of the indices of OpenSearch Dashboards.
const DASHBOARDS_PREFIX: &str = ".kibana";

/// The copies of another cluster's analysis files. They are in the cluster state, so every node has
/// them, also one that joins later, and a name that the other cluster chose never reaches a file
/// system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AnalysisFiles {
    /// The contents, by the path that settings give.
    pub copies: BTreeMap<String, Arc<str>>,
    /// When this cluster last stopped being a standby, in epoch milliseconds. A file that is
    /// written later replaces its copy.
    pub standby_until_millis: i64,
}

impl AnalysisFiles {
    /// Whether there are no copies.
    pub fn is_empty(&self) -> bool {
        self.copies.is_empty()
    }
}

/// Whether an index of this name holds saved objects, of the console or of Dashboards.
pub fn holds_saved_objects(index: &str) -> bool {
    index == SAVED_OBJECTS_INDEX || index.starts_with(DASHBOARDS_PREFIX)
}

/// Iterates over the paths of the analysis files that index settings name and a standby gets copies
/// of.
pub fn analysis_files_of(settings: &Settings) -> impl Iterator<Item = &str> {
    analysis::files(settings)
        .filter(|file| file.is_carried)
        .map(|file| file.path)
}

impl ClusterState {
    /// Returns the group with the option `standby`, on either side. A cluster has at most one.
    pub fn standby_group(&self) -> Option<&Arc<Group>> {
        self.groups.values().find(|group| group.options.standby)
    }

    /// Returns the group through which this cluster is the standby of another.
    pub fn followed_standby_group(&self) -> Option<&Arc<Group>> {
        self.standby_group().filter(|group| group.is_followed())
    }

    /// Whether the index is a member of the group through which this cluster is a standby. Its
    /// policy runs on the leader.
    pub fn is_standby_member(&self, index: &str) -> bool {
        self.followed_standby_group()
            .zip(self.replications.get(index))
            .is_some_and(|(group, entry)| group.has_follower(index, entry))
    }

    /// Checks that `plugins.replication.standby.allowed_clusters` names a cluster. It takes no
    /// patterns, since it gives away all users.
    ///
    /// # Errors
    /// `forbidden`.
    pub fn check_standby_consent(&self, peer: &Peer) -> Result<()> {
        if STANDBY_ALLOWED_CLUSTERS
            .get(self)
            .iter()
            .any(|allowed| *allowed == peer.name || *allowed == peer.uuid)
        {
            return Ok(());
        }
        let name = &peer.name;
        let uuid = &peer.uuid;
        let here = &self.cluster_name;
        Err(Error::Forbidden {
            reason: format!(
                "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{STANDBY_ALLOWED_CLUSTERS}] of [{here}]"
            ),
        })
    }

    /// Refuses to change something that a standby takes from its leader. `what` names it.
    ///
    /// # Errors
    /// `cluster_block_exception` if this cluster is a standby.
    pub fn refuse_on_standby(&self, what: &str) -> Result<()> {
        let Some(group) = self.followed_standby_group() else {
            return Ok(());
        };
        let reason = format!(
            "{what} cannot be changed here: this cluster is the standby of [{}]. Make the change there",
            group.peer.name
        );
        Err(Error::named("cluster_block_exception", 403, reason))
    }

    /// Whether a template or an index names an analysis file. Its copy then stays: a retired index
    /// could not be opened without it.
    pub(crate) fn names_analysis_file(&self, path: &str) -> bool {
        let indices = self.indices.values().map(|index| &*index.settings);
        if self.feature_level < tandem_common::feature_level::ARCHIVED_FILES {
            return self.analysis_files_named(indices).contains(path);
        }
        indices
            .chain(self.template_settings())
            .flat_map(analysis::required_paths)
            .any(|required| analysis::is_part_of(path, &required))
    }

    /// Returns the paths of the analysis files that the templates and these index settings name.
    pub fn analysis_files_named<'a>(
        &'a self,
        indices: impl Iterator<Item = &'a Settings>,
    ) -> BTreeSet<String> {
        indices
            .chain(self.template_settings())
            .flat_map(analysis_files_of)
            .map(str::to_owned)
            .collect()
    }

    /// Iterates over the index settings of all templates.
    pub fn template_settings(&self) -> impl Iterator<Item = &Settings> {
        let templates = &self.templates;
        let of_components = templates
            .components
            .values()
            .filter_map(|component| component.template.settings.as_ref());
        let of_composable = templates
            .composable
            .values()
            .filter_map(|composable| composable.template.as_ref()?.settings.as_ref());
        let of_legacy = templates.legacy.values().map(|legacy| &legacy.settings);
        of_components.chain(of_composable).chain(of_legacy)
    }
}
