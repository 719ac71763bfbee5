//! Asks a node for the feature levels of the clusters that follow this one. Each node knows only of those that have called it.

use crate::Services;
use std::collections::BTreeMap;
use tandem_indices::history::follower_levels::known_followers;

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The highest feature level that each follower cluster has stated to the node, by UUID.
    GetFollowerLevels -> BTreeMap<String, u32>, "FollowerLevels" => "FollowerLevels" { Ok(known_followers(&services.indices)) }
}
