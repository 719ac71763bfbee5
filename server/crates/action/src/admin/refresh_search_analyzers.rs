//! `indices:admin/refresh_search_analyzers`: makes every copy read the files of its updateable analyzers again.

use crate::ask::ask;
use crate::requests::{ReloadAnalyzers, nodes_of};
use crate::{Services, ShardsHeader};
use std::collections::BTreeSet;
use tandem_common::{Context, Result};
use tandem_state::resolve::{self, IndexNames, Purpose};

/// What was refreshed.
#[derive(Debug, Default)]
pub struct Refreshed {
    /// Counts copies.
    pub shards: ShardsHeader,
    /// The indices of which no copy failed, each with the names of its refreshed analyzers.
    pub indices: Vec<(String, BTreeSet<String>)>,
}

/// Refreshes the matching indices. It changes neither documents nor metadata, so followers and blocked indices take it too.
///
/// # Errors
/// An index is missing or closed. Failures of single copies are reported in the header.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, indices: IndexNames) -> Result<Refreshed> {
    let state = services.cluster.state();
    let mut refreshed = Refreshed::default();
    for index in resolve::indices(&state, &indices, Purpose::Open)? {
        let nodes = nodes_of(&services.cluster, std::slice::from_ref(&index.uuid));
        let asked = nodes.iter().map(|node| ask(services, context, node, ReloadAnalyzers(index.uuid.clone()), context.remaining()));
        let responses = tandem_common::join_all(asked).await;
        let (header, mut names, mut is_whole) = (&mut refreshed.shards, BTreeSet::new(), true);
        for (shard, copies) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in copies.iter().filter(|copy| !copy.is_target()) {
                header.total += 1;
                let Some((node, outcome)) = nodes.iter().zip(&responses).find(|(node, _)| copy.node.as_ref() == Some(*node)) else {
                    continue;
                };
                header.count(&index.name, shard, node, outcome);
                names.extend(outcome.iter().flatten().cloned());
                is_whole &= outcome.is_ok();
            }
        }
        refreshed.indices.extend(is_whole.then(|| (index.name.clone(), names)));
    }
    Ok(refreshed)
}
