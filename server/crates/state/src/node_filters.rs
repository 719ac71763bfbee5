//! The allocation filters of an index that belong to one cluster: those that name nodes, such as
//! `index.routing.allocation.require._name`, and those that an override has set. Replication
//! neither carries them to another cluster nor removes that cluster's own. Other filters on
//! attributes such as a zone are ordinary settings.

use crate::allocation::filters::Filters;
use crate::{ClusterState, DiscoveryNode, IndexMetadata};
use tandem_common::settings::catalogue::{
    INDEX_ALLOCATION_EXCLUDE, INDEX_ALLOCATION_INCLUDE, INDEX_ALLOCATION_REQUIRE,
};
use tandem_common::{Settings, pattern};

/// Returns the attribute that a setting filters by, if it is an allocation filter.
fn attribute_of(key: &str) -> Option<&str> {
    let filters = [
        INDEX_ALLOCATION_REQUIRE,
        INDEX_ALLOCATION_INCLUDE,
        INDEX_ALLOCATION_EXCLUDE,
    ];
    filters
        .iter()
        .find_map(|filter| key.strip_prefix(filter.prefix()))
}

pub(crate) fn is_filter(key: &str) -> bool {
    attribute_of(key).is_some()
}

/// Whether a setting is a filter that names nodes. The built-in attributes, which are names, ids
/// and addresses, begin with an underscore.
pub fn names_nodes(key: &str) -> bool {
    attribute_of(key).is_some_and(|attribute| attribute.starts_with('_'))
}

/// Returns the keys of the filters among some overrides.
pub(crate) fn overridden(overrides: &Settings) -> Vec<String> {
    overrides
        .iter()
        .filter(|(key, _)| is_filter(key))
        .map(|(key, _)| key.to_owned())
        .collect()
}

/// Whether a setting is a filter that belongs to the cluster of `leader`.
pub(crate) fn stays_with(leader: &IndexMetadata, key: &str) -> bool {
    // A null override may end in a wildcard.
    names_nodes(key)
        || leader
            .own_filters
            .iter()
            .any(|own| pattern::matches(own, key))
}

/// Returns the filters among the settings of an index or a template as text, if no data node of
/// this cluster satisfies them.
pub fn unsatisfied(state: &ClusterState, settings: &Settings) -> Option<String> {
    let filters = Filters::of_index(settings);
    let Filters {
        require,
        include,
        exclude,
    } = &filters;
    let satisfies = |node: &DiscoveryNode| {
        node.is_data()
            && require.matches(node)
            && (include.is_empty() || include.matches(node))
            && !exclude.matches(node)
    };
    if filters.are_empty() || state.nodes.values().any(satisfies) {
        return None;
    }
    let set = [
        ("require", require),
        ("include", include),
        ("exclude", exclude),
    ]
    .into_iter()
    .filter(|(_, filter)| !filter.is_empty());
    Some(
        set.map(|(kind, filter)| format!("{kind} [{filter}]"))
            .collect::<Vec<_>>()
            .join(", "),
    )
}
