//! The write blocks that a migration puts on the indices here.
//!
//! They go past the blocks of a user that forbid changes of settings: none of those may keep both
//! clusters open, or both closed.

use super::phases::Work;
use super::way_back::is_led_here;
use std::sync::Arc;
use tandem_action::admin::put_settings;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE};
use tandem_common::{Result, Settings};
use tandem_state::command::{Command, UpdateIndexSettings};
use tandem_state::migration::Migration;
use tandem_state::{ClusterState, IndexMetadata};

/// Whether an index has a block against writes that only a person lifts. Pure.
pub(super) fn is_blocked(index: &IndexMetadata) -> bool {
    BLOCKS_WRITE.get(&index.settings) || BLOCKS_READ_ONLY.get(&index.settings)
}

/// Whether an index is what a rollback has left, and nobody has opened it for writes since. Pure.
pub(super) fn is_stale(state: &ClusterState, migration: &Migration, index: &IndexMetadata) -> bool {
    migration.has_left(index) && is_blocked(index) && is_led_here(state, index)
}

/// Returns all such indices. Pure.
pub(super) fn stale_copies(state: &ClusterState, migration: &Migration) -> Vec<Arc<IndexMetadata>> {
    state
        .indices
        .values()
        .filter(|index| is_stale(state, migration, index))
        .cloned()
        .collect()
}

fn update(work: &Work<'_>, names: &[String], changes: Settings) -> UpdateIndexSettings {
    let state = work.services.cluster.state();
    let uuids = names
        .iter()
        .filter_map(|name| state.indices.get(name))
        .map(|index| index.uuid.clone())
        .collect();
    UpdateIndexSettings {
        uuids,
        changes,
        preserve_existing: false,
        release: None,
    }
}

/// Blocks writes. Those that were admitted before may still be under way.
#[tandem_common::boxed]
pub(super) async fn put(work: &Work<'_>, names: &[String]) -> Result<()> {
    let mut changes = Settings::new();
    changes.set(BLOCKS_WRITE.key, "true");
    work.services
        .cluster
        .submit(
            &work.context,
            Command::UpdateIndexSettings(update(work, names, changes)),
        )
        .await?;
    Ok(())
}

/// Lifts the write block.
#[tandem_common::boxed]
pub(super) async fn lift(work: &Work<'_>, names: &[String]) -> Result<()> {
    let changes: Settings = [(BLOCKS_WRITE.key.to_owned(), SettingValue::Null)]
        .into_iter()
        .collect();
    put_settings::commit(work.services, &work.context, update(work, names, changes)).await?;
    Ok(())
}
