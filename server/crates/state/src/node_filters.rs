//! The allocation filters of an index that name nodes, such as `index.routing.allocation.require._name`. They mean nothing in another
//! cluster, so replication neither carries them there nor removes them here. Filters on attributes such as a zone are ordinary settings.

use tandem_common::Settings;
use tandem_common::settings::catalogue::{INDEX_ALLOCATION_EXCLUDE, INDEX_ALLOCATION_INCLUDE, INDEX_ALLOCATION_REQUIRE};

/// Whether a setting is such a filter. The built-in attributes, which are names, ids and addresses, begin with an underscore.
pub fn names_nodes(key: &str) -> bool {
    let filters = [INDEX_ALLOCATION_REQUIRE, INDEX_ALLOCATION_INCLUDE, INDEX_ALLOCATION_EXCLUDE];
    filters.iter().any(|filter| key.strip_prefix(filter.prefix()).is_some_and(|attribute| attribute.starts_with('_')))
}

/// Returns the settings of another cluster with the filters of `own` in place of its own.
pub fn replaced(foreign: &Settings, own: &Settings) -> Settings {
    let kept = foreign.iter().filter(|(key, _)| !names_nodes(key)).chain(own.iter().filter(|(key, _)| names_nodes(key)));
    kept.map(|(key, value)| (key.to_owned(), value.clone())).collect()
}
