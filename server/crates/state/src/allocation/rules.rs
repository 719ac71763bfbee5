//! The allocation settings of the cluster, parsed.

use super::filters::Filters;
use super::watermarks::Watermarks;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Settings;
use tandem_common::settings::catalogue::{
    ALLOCATION_ENABLE, ALLOW_REBALANCE, AWARENESS, CONCURRENT_REBALANCE, CONCURRENT_RECOVERIES,
    DISK_HIGH, DISK_LOW, DISK_THRESHOLD, FORCED_AWARENESS, INCOMING_RECOVERIES, INITIAL_PRIMARIES,
    INITIAL_REPLICAS, OUTGOING_RECOVERIES, REBALANCE_ENABLE, TOTAL_SHARDS_PER_NODE,
};

/// Which copies may be allocated (`cluster.routing.allocation.enable`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Enable {
    All,
    Primaries,
    NewPrimaries,
    None,
}

/// Which copies may be rebalanced (`cluster.routing.rebalance.enable`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rebalance {
    All,
    Primaries,
    Replicas,
    None,
}

/// When rebalancing is allowed (`cluster.routing.allocation.allow_rebalance`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllowRebalance {
    Always,
    PrimariesActive,
    AllActive,
}

impl Enable {
    pub(crate) fn parse(text: &str) -> Self {
        match text.to_ascii_lowercase().as_str() {
            "primaries" => Enable::Primaries,
            "new_primaries" => Enable::NewPrimaries,
            "none" => Enable::None,
            _ => Enable::All,
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Enable::All => "all",
            Enable::Primaries => "primaries",
            Enable::NewPrimaries => "new_primaries",
            Enable::None => "none",
        }
    }
}

impl Rebalance {
    pub(crate) fn parse(text: &str) -> Self {
        match text.to_ascii_lowercase().as_str() {
            "primaries" => Rebalance::Primaries,
            "replicas" => Rebalance::Replicas,
            "none" => Rebalance::None,
            _ => Rebalance::All,
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Rebalance::All => "all",
            Rebalance::Primaries => "primaries",
            Rebalance::Replicas => "replicas",
            Rebalance::None => "none",
        }
    }
}

impl AllowRebalance {
    fn parse(text: &str) -> Self {
        match text.to_ascii_lowercase().as_str() {
            "always" => AllowRebalance::Always,
            "indices_primaries_active" => AllowRebalance::PrimariesActive,
            _ => AllowRebalance::AllActive,
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            AllowRebalance::Always => "always",
            AllowRebalance::PrimariesActive => "indices_primaries_active",
            AllowRebalance::AllActive => "indices_all_active",
        }
    }
}

/// The parsed settings. Values are validated when they are set, so an invalid one simply falls back
/// to its default here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    pub(crate) enable: Enable,
    pub(crate) rebalance: Rebalance,
    pub(crate) allow_rebalance: AllowRebalance,
    /// The limit of concurrent rebalances; `None` for no limit.
    pub(crate) concurrent_rebalance: Option<usize>,
    pub(crate) incoming: usize,
    pub(crate) outgoing: usize,
    pub(crate) initial_primaries: usize,
    /// The limit of both incoming and outgoing recoveries for the replicas of a new index.
    pub(crate) initial_replicas: usize,
    pub(crate) awareness: Vec<String>,
    /// The forced values of awareness attributes, which count even if no node has them.
    pub(crate) forced_values: BTreeMap<String, BTreeSet<String>>,
    pub(crate) filters: Filters,
    /// The maximum number of copies per node; 0 or less for no limit.
    pub(crate) shards_per_node: i64,
    pub(crate) disk: bool,
    pub(crate) watermarks: Watermarks,
    /// The watermarks as configured, for messages.
    pub(crate) disk_low: String,
    pub(crate) disk_high: String,
}

impl Rules {
    /// Whether a node can refuse a copy because of the copies of other indices.
    pub(crate) fn limits_copies(&self) -> bool {
        self.shards_per_node > 0
    }

    pub(crate) fn of(settings: &Settings) -> Self {
        let recoveries = CONCURRENT_RECOVERIES.get(settings);
        let mut forced_values: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (key, _) in settings.iter() {
            let attribute = key
                .strip_prefix(FORCED_AWARENESS.prefix())
                .and_then(|rest| rest.strip_suffix(".values"));
            if let Some(attribute) = attribute {
                forced_values
                    .entry(attribute.to_owned())
                    .or_default()
                    .extend(settings.list(key).unwrap_or_default());
            }
        }
        Self {
            enable: Enable::parse(ALLOCATION_ENABLE.text(settings)),
            rebalance: Rebalance::parse(REBALANCE_ENABLE.text(settings)),
            allow_rebalance: AllowRebalance::parse(ALLOW_REBALANCE.text(settings)),
            concurrent_rebalance: usize::try_from(CONCURRENT_REBALANCE.get(settings)).ok(),
            incoming: INCOMING_RECOVERIES.explicit(settings).unwrap_or(recoveries),
            outgoing: OUTGOING_RECOVERIES.explicit(settings).unwrap_or(recoveries),
            initial_primaries: INITIAL_PRIMARIES.get(settings),
            initial_replicas: INITIAL_REPLICAS.get(settings),
            awareness: AWARENESS.get(settings),
            forced_values,
            filters: Filters::of_cluster(settings),
            shards_per_node: TOTAL_SHARDS_PER_NODE.get(settings),
            disk: DISK_THRESHOLD.get(settings),
            watermarks: Watermarks::new(settings),
            disk_low: DISK_LOW.get(settings),
            disk_high: DISK_HIGH.get(settings),
        }
    }
}
