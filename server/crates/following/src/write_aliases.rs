//! Hands write aliases over to promoted indices. For a group, the command that promotes it applies
//! the same decision.
//!
//! A write through an alias must never reach an index that the alias has left. A follower is never
//! a write index, so such writes are refused until the indices are open and get their flags here.
//! Where stale flags exist, they move before the indices are opened.

use std::collections::BTreeMap;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Result};
use tandem_state::ClusterState;
use tandem_state::command::{AliasChange, Command, UpdateAliases};
use tandem_state::write_aliases::{Handover, decide};

pub use tandem_state::write_aliases::of;

/// Gives each alias its write index, in one command. An alias that has one keeps it, so this can be
/// repeated.
pub async fn hand_over(
    cluster: &ClusterService,
    context: &Context,
    write_indices: &BTreeMap<String, String>,
) -> Result<()> {
    let changes = plan(&cluster.state(), write_indices);
    if !changes.is_empty() {
        cluster
            .submit(context, Command::UpdateAliases(UpdateAliases { changes }))
            .await?;
    }
    Ok(())
}

fn plan(state: &ClusterState, write_indices: &BTreeMap<String, String>) -> Vec<AliasChange> {
    let claims = write_indices
        .iter()
        .filter_map(|(alias, index)| Some((state.indices.get(index)?, alias)));
    let changes = decide(state.indices.values(), claims)
        .into_iter()
        .filter_map(
            |Handover {
                 index,
                 alias,
                 metadata,
             }| {
                Some(AliasChange::Add {
                    uuid: state.indices.get(&index)?.uuid.clone(),
                    alias,
                    metadata,
                })
            },
        );
    changes.collect()
}
