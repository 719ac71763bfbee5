//! Remembers the old indices that were deleted here and cannot be closed there, such as backing
//! indices, so that no later start copies them.
//!
//! A person can lift the block of one. So it counts as deleted only while it is the same index, and
//! has taken no write.

use super::deleted::is_noted;
use super::phases::Work;
use crate::Connection;
use crate::follower::lists;
use crate::push::target::max_seq_nos_in;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Result;
use tandem_state::migration::{Ledger, WriteMark};

/// Returns the marks of those of the old indices that have an active shard, by their names there.
#[tandem_common::boxed]
pub(super) async fn marks(
    connection: &Connection,
    names: &BTreeSet<String>,
) -> Result<BTreeMap<String, WriteMark>> {
    let mut marks = BTreeMap::new();
    for list in lists(names) {
        let stats = connection
            .fetch(&format!(
                "/{list}/_stats/docs?level=shards&ignore_unavailable=true"
            ))
            .await?;
        for (name, index) in stats["indices"].as_object().into_iter().flatten() {
            let uuid = index["uuid"].as_str().unwrap_or_default();
            if let Ok(shards) = max_seq_nos_in(index, name, uuid) {
                marks.insert(
                    name.clone(),
                    WriteMark {
                        uuid: uuid.to_owned(),
                        max_seq_nos: shards.into_iter().collect(),
                    },
                );
            }
        }
    }
    Ok(marks)
}

/// Notes old indices that have just been blocked. Each comes as its names here and there.
#[tandem_common::boxed]
pub(super) async fn note(work: &mut Work<'_>, indices: Vec<(String, String)>) -> Result<()> {
    let names: BTreeSet<String> = indices.iter().map(|(_, there)| there.clone()).collect();
    let mut found = marks(&work.connection, &names).await?;
    let ledger = &mut work.migration.ledger;
    let mut kept = std::mem::take(&mut ledger.only_blocked);
    kept.retain(|name, mark| is_noted(ledger, name, &mark.uuid));
    ledger.only_blocked = kept;
    for (name, there) in indices {
        ledger
            .only_blocked
            .extend(found.remove(&there).map(|mark| (name, mark)));
    }
    Ok(())
}

/// Returns the mark of an index that was deleted here, and has been neither followed nor pushed to
/// since. Pure.
pub(super) fn mark_of<'a>(ledger: &'a Ledger, name: &str) -> Option<&'a WriteMark> {
    ledger
        .only_blocked
        .get(name)
        .filter(|mark| is_noted(ledger, name, &mark.uuid))
}

/// Takes the marks of indices by their names there, and returns the names of those that are still
/// as marked.
#[tandem_common::boxed]
pub(super) async fn unchanged(
    connection: &Connection,
    marked: BTreeMap<String, WriteMark>,
) -> Result<BTreeSet<String>> {
    let names: BTreeSet<String> = marked.keys().cloned().collect();
    let now = marks(connection, &names).await?;
    Ok(marked
        .into_iter()
        .filter(|(name, mark)| now.get(name) == Some(mark))
        .map(|(name, _)| name)
        .collect())
}
