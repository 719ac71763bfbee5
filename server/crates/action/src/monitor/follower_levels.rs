//! Asks a node for the feature levels of the clusters that follow this one. Each node knows only of
//! those that have called it.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Context, join_all};
use tandem_indices::history::follower_levels::known_followers;

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The highest feature level that each follower cluster has stated to the node, by UUID.
    GetFollowerLevels -> BTreeMap<String, u32>, "FollowerLevels" => "FollowerLevels" { Ok(known_followers(&services.indices)) }
}

/// Returns the UUIDs of the follower clusters that have stated only levels below this one. One that
/// has not called is not among them, so that its outage holds nothing back.
#[tandem_common::boxed]
pub async fn followers_below(
    services: &Services,
    context: &Context,
    level: u32,
) -> BTreeSet<String> {
    let state = services.cluster.state();
    let asked: Vec<_> = state
        .nodes
        .keys()
        .map(|node| ask(services, context, node, GetFollowerLevels, STATS_TIMEOUT))
        .collect();
    let answers = join_all(asked).await;

    // The level of a cluster never falls.
    let mut highest = BTreeMap::<String, u32>::new();
    for (uuid, stated) in answers.into_iter().flatten().flatten() {
        let known = highest.entry(uuid).or_default();
        *known = stated.max(*known);
    }
    highest.retain(|_, stated| (1..level).contains(stated));
    highest.into_keys().collect()
}
