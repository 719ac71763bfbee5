//! `indices:admin/get`, `indices:admin/mappings/get`, `indices:monitor/settings/get`: reads index
//! metadata.

use crate::Services;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::of_index;
use tandem_common::{Context, Error, Result, Settings};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// Whose settings and aliases a standby shows. They differ by its overrides, and by what marks a
/// follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum View {
    /// Those of the leader, if the standby forwards requests. An application must be able to create
    /// an index from what it has read at either address.
    Pair,
    /// Its own.
    Local,
}

impl View {
    pub(super) fn of(self, state: &ClusterState, index: &Arc<IndexMetadata>) -> Arc<IndexMetadata> {
        let forwards = state
            .followed_standby_group()
            .is_some_and(|group| group.options.forward_requests);
        match state.replications.get(&index.name) {
            Some(entry)
                if self == View::Pair && forwards && state.is_standby_member(&index.name) =>
            {
                Arc::new(index.like_its_leader(entry))
            }
            _ => Arc::clone(index),
        }
    }
}

/// The aliases, mappings and settings of one index.
#[derive(Clone, Debug)]
pub struct IndexDescription {
    /// The index name.
    pub index: String,
    /// `{"alias": {…}}`.
    pub aliases: Value,
    /// As `GET _mapping` shows it, without the `mappings` wrapper.
    pub mappings: Value,
    /// Every explicit setting, flat `index.…` keys.
    pub settings: Settings,
    /// The data stream that the index belongs to.
    pub data_stream: Option<String>,
}

impl IndexDescription {
    /// Returns the defaults of unset settings, for `include_defaults`.
    pub fn defaults(&self) -> Settings {
        super::defaults::of(of_index(), Settings::new(), &[&self.settings])
    }
}

/// Describes the matching indices, sorted by name.
///
/// # Errors
/// `index_not_found_exception`.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    _context: &Context,
    indices: IndexNames,
    view: View,
) -> Result<Vec<IndexDescription>> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Metadata)?;
    Ok(found
        .iter()
        .map(|index| describe(&state, &view.of(&state, index)))
        .collect())
}

fn describe(state: &ClusterState, index: &IndexMetadata) -> IndexDescription {
    IndexDescription {
        index: index.name.clone(),
        aliases: index.aliases_json(),
        mappings: super::shown_mapping::of(index),
        settings: Settings::clone(&index.settings),
        data_stream: state
            .data_stream_of(&index.name)
            .map(|(name, _)| name.clone()),
    }
}

/// Returns, for each index, the mappings of the fields that match the names or patterns in
/// `fields`.
///
/// # Errors
/// `index_not_found_exception`.
#[tandem_common::boxed]
pub async fn field_mappings(
    cluster: &ClusterService,
    _context: &Context,
    indices: IndexNames,
    fields: &[String],
    with_defaults: bool,
) -> Result<Vec<(String, Map<String, Value>)>> {
    let found = resolve::indices(&cluster.state(), &indices, Purpose::Metadata)?;
    Ok(found
        .iter()
        .map(|index| {
            (
                index.name.clone(),
                index.mapping.field_mappings(fields, with_defaults),
            )
        })
        .collect())
}

/// Whether every index of the expression exists.
///
/// # Errors
/// The index expression is invalid.
#[tandem_common::boxed]
pub async fn exists(
    cluster: &ClusterService,
    _context: &Context,
    indices: IndexNames,
) -> Result<bool> {
    match resolve::indices(&cluster.state(), &indices, Purpose::Metadata) {
        Ok(_) => Ok(true),
        Err(Error::IndexNotFound { .. }) => Ok(false),
        Err(error) => Err(error),
    }
}
