//! Hands write aliases over to promoted indices. A group needs none of this: the command that promotes it turns the flags on.
//!
//! A write through an alias must never reach an index that the alias has left. A follower is never a write index, so such writes are
//! refused until the indices are open and get their flags here. Where stale flags exist, they move before the indices are opened.

use std::collections::BTreeMap;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Result};
use tandem_state::command::{AliasChange, Command, UpdateAliases};
use tandem_state::{AliasMetadata, IndexMetadata};

/// Returns the aliases that name an index as their write index.
pub fn of(index: &IndexMetadata) -> Vec<String> {
    index.aliases.iter().filter(|(_, alias)| alias.is_write_index == Some(true)).map(|(name, _)| name.clone()).collect()
}

/// Gives each alias its write index, in one command. An alias that has one keeps it, so this can be repeated.
pub async fn hand_over(cluster: &ClusterService, context: &Context, write_indices: &BTreeMap<String, String>) -> Result<()> {
    let state = cluster.state();
    let change = |(alias, index): (&String, &String)| {
        let is_free = state.alias(alias).iter().all(|index| index.aliases[alias].is_write_index != Some(true));
        let index = state.indices.get(index).filter(|_| is_free)?;
        let metadata = AliasMetadata { is_write_index: Some(true), writes_when_promoted: false, ..index.aliases.get(alias)?.clone() };
        Some(AliasChange::Add { uuid: index.uuid.clone(), alias: alias.clone(), metadata })
    };
    let changes: Vec<AliasChange> = write_indices.iter().filter_map(change).collect();
    if !changes.is_empty() {
        cluster.submit(context, Command::UpdateAliases(UpdateAliases { changes })).await?;
    }
    Ok(())
}
