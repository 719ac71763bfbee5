//! Old indices that were restored from a snapshot.
//!
//! A restore in place keeps the UUID of an index, but gives it the documents and the settings of
//! the snapshot. So it loses what was pushed and its fence, or gets the fence of a migration that
//! is over.

use super::fence::write_block;
use super::phases::{Work, failed};
use super::set_aside;
use super::survey::{self, OldIndex, Survey, counterpart};
use crate::push::{self, target::FENCE};
use crate::translate::{Note, Verdict};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::Result;
use tandem_common::settings::catalogue::{
    BLOCKS_READ_ONLY, INDEX_ALLOCATION_ENABLE, WAIT_FOR_ACTIVE_SHARDS,
};
use tandem_state::migration::{Ledger, Phase};

fn history_of(there: &OldIndex) -> Option<&str> {
    there.target.settings["index.history.uuid"].as_str()
}

/// Returns what the ledger keeps to tell a later restore. Pure.
pub(super) fn histories(old: &Survey) -> BTreeMap<String, String> {
    old.values()
        .filter_map(|there| Some((there.target.uuid.clone(), history_of(there)?.to_owned())))
        .collect()
}

/// Whether an old index was restored in place since the cut-over. Pure.
pub(super) fn was_restored(ledger: &Ledger, there: &OldIndex) -> bool {
    ledger
        .old_histories
        .as_ref()
        .is_some_and(|known| known.get(&there.target.uuid).map(String::as_str) != history_of(there))
}

/// Blocks the old indices that were restored in place, and ends their pushes, so that they are set
/// aside and pushed anew.
///
/// # Errors
/// A rollback is the first to see one. It retreats, so that its blocks here are not taken for those
/// of the index that is pushed anew.
#[tandem_common::boxed]
pub(super) async fn shut_out(work: &mut Work<'_>, old: &Survey) -> Result<()> {
    work.migration
        .ledger
        .old_histories
        .get_or_insert_with(|| histories(old));
    forget_deleted(work, old).await;
    let mut block = write_block();
    let mut updates = Vec::new();
    let mut names = Vec::new();
    block.insert(BLOCKS_READ_ONLY.key.to_owned(), Value::Null);
    for name in work.names() {
        if let Some(there) = counterpart(old, work.migration, &name)
            .filter(|there| was_restored(&work.migration.ledger, there))
        {
            updates.push(there.lacking(&block));
            names.push(name);
        }
    }
    survey::put_settings(&work.connection, updates).await?;
    for name in names {
        work.migration
            .ledger
            .restored
            .insert(old[&name].target.uuid.clone(), name.clone());
        let state = work.services.cluster.state();
        let found = state
            .indices
            .get(&name)
            .and_then(|index| state.pushes.get(&index.uuid));
        if found.is_none_or(|found| {
            found.has_lost_history || found.target_uuid != old[&name].target.uuid
        }) {
            continue;
        }
        if work.migration.phase == Phase::DrainingPush {
            return Err(failed(format!(
                "[{name}] was restored in the old cluster, so it is pushed anew; repeat the rollback"
            )));
        }
        push::end_history(
            work.services,
            &work.context,
            &name,
            "the target was restored from a snapshot",
        )
        .await?;
    }
    Ok(())
}

/// Forgets the restored indices that a person has deleted, with their clones. Nothing tells whether
/// one took a write without its fence.
#[tandem_common::boxed]
async fn forget_deleted(work: &mut Work<'_>, old: &Survey) {
    if work.migration.ledger.restored.is_empty() {
        return;
    }
    let Ok(clones) = set_aside::clones(work).await else {
        return;
    };
    work.migration.ledger.restored.retain(|uuid, _| {
        old.values().any(|there| there.target.uuid == *uuid)
            || clones
                .iter()
                .any(|clone| clone.contains(&uuid.to_lowercase()))
    });
}

/// Refuses an index whose flat settings hold a fence. It is not lifted here, because it may be that
/// of another cluster's migration. Pure.
pub(super) fn refuse_fence(settings: &Value) -> Option<Note> {
    let stalls = settings[WAIT_FOR_ACTIVE_SHARDS.key] == "all"
        && settings[INDEX_ALLOCATION_ENABLE.key] == "primaries";
    let reason = "it has the fence of a migration and takes no writes, as after a restore of a snapshot from after a cut-over; unless \
                  another cluster takes its writes, set [index.default_pipeline], [index.write.wait_for_active_shards], \
                  [index.routing.allocation.enable] and [index.gc_deletes] there to null or to what they were, and lower \
                  [index.number_of_replicas] by one";
    (stalls || settings["index.default_pipeline"] == FENCE)
        .then(|| Note::new(Verdict::Refused, "fence", reason))
}
