//! Filters by the names, addresses and attributes of nodes: `require`, `include`, `exclude`.

use crate::DiscoveryNode;
use std::collections::BTreeMap;
use std::fmt;
use tandem_common::settings::catalogue::{
    ALLOCATION_EXCLUDE, ALLOCATION_INCLUDE, ALLOCATION_REQUIRE, INDEX_ALLOCATION_EXCLUDE,
    INDEX_ALLOCATION_INCLUDE, INDEX_ALLOCATION_REQUIRE,
};
use tandem_common::{Setting, Settings, pattern};

/// The prefix of index-level allocation settings.
pub(crate) const OF_INDEX: &str = "index.routing.allocation";

/// Values by attribute.
type Values = BTreeMap<String, Vec<String>>;

/// The filters of an index, or of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filters {
    /// A node must match each attribute.
    pub(crate) require: Filter,
    /// A node must match at least one attribute.
    pub(crate) include: Filter,
    /// A node must match no attribute.
    pub(crate) exclude: Filter,
}

/// One kind of filter. An empty filter has no effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    values: Values,
    /// Whether every attribute has to match.
    all: bool,
}

impl Filters {
    pub(crate) fn of_cluster(settings: &Settings) -> Self {
        Self::of(
            settings,
            [ALLOCATION_REQUIRE, ALLOCATION_INCLUDE, ALLOCATION_EXCLUDE],
        )
    }

    pub(crate) fn of_index(settings: &Settings) -> Self {
        // Few indices have a filter, and this runs for every copy and node.
        if !settings.has_below(OF_INDEX) {
            return Self::default();
        }
        Self::of(
            settings,
            [
                INDEX_ALLOCATION_REQUIRE,
                INDEX_ALLOCATION_INCLUDE,
                INDEX_ALLOCATION_EXCLUDE,
            ],
        )
    }

    fn of(settings: &Settings, [require, include, exclude]: [Setting<String>; 3]) -> Self {
        let filter = |setting: Setting<String>, all: bool| {
            let mut values = Values::new();
            for (key, _) in settings.iter() {
                let Some(attribute) = key.strip_prefix(setting.prefix()) else {
                    continue;
                };
                let list = settings.list(key).unwrap_or_default();
                if !list.is_empty() {
                    values.insert(attribute.to_owned(), list);
                }
            }
            Filter { values, all }
        };
        Self {
            require: filter(require, true),
            include: filter(include, false),
            exclude: filter(exclude, false),
        }
    }

    /// Whether a node passes all three filters.
    pub(crate) fn allow(&self, node: &DiscoveryNode) -> bool {
        let is_wanted = [&self.require, &self.include]
            .iter()
            .all(|filter| filter.is_empty() || filter.matches(node));
        is_wanted && (self.exclude.is_empty() || !self.exclude.matches(node))
    }

    /// Whether no filter is set.
    pub(crate) fn are_empty(&self) -> bool {
        self.require.is_empty() && self.include.is_empty() && self.exclude.is_empty()
    }
}

impl Filter {
    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Whether a node matches.
    pub(crate) fn matches(&self, node: &DiscoveryNode) -> bool {
        let mut attributes = self.values.iter();
        if self.all {
            attributes.all(|(attribute, values)| has(node, attribute, values))
        } else {
            attributes.any(|(attribute, values)| has(node, attribute, values))
        }
    }
}

fn has(node: &DiscoveryNode, attribute: &str, values: &[String]) -> bool {
    let host = host_of(&node.transport_address);
    let value = match attribute {
        "_name" => Some(node.name.as_str()),
        "_id" => Some(node.id.as_str()),
        "_ip" | "_host" | "_host_ip" | "_publish_ip" => Some(host),
        own => node.attributes.get(own).map(String::as_str),
    };
    value.is_some_and(|value| values.iter().any(|wanted| pattern::matches(wanted, value)))
}

/// The host of `host:port`.
pub(crate) fn host_of(address: &str) -> &str {
    address
        .rsplit_once(':')
        .map_or(address, |(host, _)| host)
        .trim_start_matches('[')
        .trim_end_matches(']')
}

impl fmt::Display for Filter {
    /// Formats the filter as OpenSearch does (`DiscoveryNodeFilters`).
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operator = if self.all { "AND" } else { "OR" };
        for (position, (attribute, values)) in self.values.iter().enumerate() {
            let between = if position > 0 {
                format!(" {operator} ")
            } else {
                String::new()
            };
            write!(f, "{between}{attribute}:\"{}\"", values.join(" OR "))?;
        }
        Ok(())
    }
}
