//! The preflight checks of what the shard copies on this node have indexed.

use super::{Kind, Preflight};
use crate::Services;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_state::ClusterState;

/// Fails if a copy indexes a field as another type than its mapping says.
pub(super) fn field_types(services: &Services, state: &ClusterState, name: &str) -> Result<()> {
    for (shard, searcher) in searchers(services, state, name) {
        if let Some(path) = searcher.schema.mistyped_leaf() {
            return Err(Error::illegal_argument(format!(
                "shard [{shard}] indexes [{path}] as another type than its mapping has"
            )));
        }
    }
    Ok(())
}

/// Returns a failed preflight check for each copy that has set documents aside. It names the shard
/// and the count, and fails again only where that shard has at least as many, so that one such
/// document on the leader does not excuse others. It blocks.
pub(super) fn set_aside(
    services: &Services,
    state: &ClusterState,
    asked: &Preflight,
) -> Vec<(Preflight, Error)> {
    let seen: Option<(u32, usize)> = asked
        .wanted
        .split_once(':')
        .and_then(|(shard, count)| shard.parse().ok().zip(count.parse().ok()));
    let mut failed = Vec::new();
    for (shard, searcher) in searchers(services, state, &asked.subject) {
        // A copy that cannot be read fails by itself.
        let count = searcher.set_aside().map_or(0, |found| found.len());
        let wanted = match seen {
            None if count > 0 => format!("{shard}:{count}"),
            Some((seen_shard, seen_count)) if seen_shard == shard && count >= seen_count => {
                asked.wanted.clone()
            }
            _ => continue,
        };
        let error = Error::illegal_argument(format!(
            "shard [{shard}] has set aside [{count}], which no search by a field finds"
        ));
        failed.push((
            Preflight {
                wanted,
                ..Preflight::of(Kind::SetAside, &asked.subject)
            },
            error,
        ));
    }
    failed
}

fn searchers(services: &Services, state: &ClusterState, name: &str) -> Vec<(u32, ShardSearcher)> {
    let Some(index) = state.indices.get(name) else {
        return Vec::new();
    };
    let of_copy = |shard: u32| {
        services
            .indices
            .active(&(index.uuid.clone(), shard))
            .map(|(copy, ..)| (shard, copy.searcher()))
    };
    (0..index.number_of_shards()).filter_map(of_copy).collect()
}
