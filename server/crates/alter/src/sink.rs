//! Applies the changes of the old index on a primary of the new one.
//!
//! An id is unique only within a shard. So if the indices place documents differently, two
//! documents with custom routing can meet in one shard, and a document whose routing changes can
//! move to another. Its routing tells from which old shard a document has come.

use crate::live_index;
use crate::primaries::await_state;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_action::write::staged::{self, CopiedDocument};
use tandem_common::settings::catalogue::ROUTING_PARTITION_SIZE;
use tandem_common::{Context, Error, ErrorClass, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_mapping::Mapping;
use tandem_state::IndexMetadata;
use tandem_state::alter::Refusal;
use tandem_state::resolve::shard_of;

/// The most characters of a reason or a routing in the cluster state.
const TEXT_MAX: usize = 300;

/// The changes for one shard of the new index. It has at most one for each document of the old
/// index.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[allow(
    unreachable_pub,
    reason = "it is part of a request, and those are public"
)]
pub struct Batch {
    pub(crate) target: IndexUuid,
    pub(crate) shard: u32,
    /// The revision of the attempt.
    pub(crate) revision: u64,
    /// A version of the cluster state that has this revision, and the mapping for the documents.
    pub(crate) state_version: u64,
    pub(crate) documents: Vec<CopiedDocument>,
    /// The documents that belong in another shard now, without their sources.
    pub(crate) elsewhere: Vec<CopiedDocument>,
    pub(crate) refreshes: bool,
}

/// Lets one batch at a time work on a shard, from the check of its revision to its last write.
#[derive(Default)]
struct BatchLocks(Mutex<BTreeMap<ShardKey, Arc<tokio::sync::Mutex<()>>>>);

impl BatchLocks {
    fn for_shard(&self, key: ShardKey) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(key).or_default())
    }
}

/// Whether each document has the same shard number in both indices.
pub(crate) fn places_alike(old: &IndexMetadata, new: &IndexMetadata) -> bool {
    let layout = |index: &IndexMetadata| {
        (
            index.shards.len(),
            index.number_of_routing_shards(),
            ROUTING_PARTITION_SIZE.get(&index.settings),
        )
    };
    layout(old) == layout(new)
}

#[tandem_common::boxed]
pub(crate) async fn apply(
    services: &CcrServices,
    context: &Context,
    batch: Batch,
) -> Result<Vec<Refusal>> {
    await_state(services, context, batch.state_version).await?;
    let key = (batch.target.clone(), batch.shard);
    let _turn = services
        .memory::<BatchLocks>()
        .for_shard(key.clone())
        .lock_owned()
        .await;
    let alter = services
        .cluster
        .state()
        .alters
        .values()
        .find(|alter| alter.target == batch.target && alter.revision == batch.revision)
        .cloned();
    let alter = alter.ok_or_else(|| Error::IllegalState {
        reason: "the alter has gone on".to_owned(),
    })?;
    let old = live_index(services, &alter.source)?;
    let new = live_index(services, &alter.target)?;
    let (primary, _) = services.indices.active_primary(&key)?;
    let mut refused = Vec::new();
    let mut documents = Vec::with_capacity(batch.documents.len());
    for (document, error) in staged::run_pipeline(
        services,
        old.name.clone(),
        alter.options.pipeline.clone(),
        batch.documents,
    )
    .await?
    {
        match error.or_else(|| check_routing(&new.mapping, &document).err()) {
            Some(error) if error.is_retryable() => return Err(error),
            Some(error) => refused.push(refusal(&document, &error)),
            None => documents.push(document),
        }
    }
    let mut ids: BTreeSet<&String> = batch
        .elsewhere
        .iter()
        .map(|document| &document.id)
        .collect();
    if old.shards.len() > 1 && !places_alike(&old, &new) {
        ids.extend(documents.iter().map(|document| &document.id));
    }
    let ids: Vec<String> = ids.into_iter().cloned().collect();
    if !ids.is_empty() {
        let mut origins = BTreeMap::new();
        for (found, id) in primary
            .get_many(ids.clone(), context.deadline)
            .await
            .into_iter()
            .zip(ids)
        {
            if let Some(found) = found? {
                let origin = shard_of(&old, &id, found.routing.as_deref());
                origins.insert(id, origin);
            }
        }
        documents = resolve_ids(origins, batch.elsewhere, documents, &mut refused);
    }
    for (position, error) in staged::write(
        services,
        context,
        Arc::clone(&new),
        batch.shard,
        &mut documents,
    )
    .await
    {
        if error.class() != ErrorClass::Invalid {
            return Err(error);
        }
        refused.push(refusal(&documents[position], &error));
    }
    // The driver does not send these again, whatever the durability of the index.
    services
        .indices
        .commit_early_writes(vec![key], context.remaining())
        .await?;
    if batch.refreshes {
        staged::refresh_copies(services, context, &new, &primary).await?;
    }
    Ok(refused)
}

/// Returns what to write. `origins` has the old shard of each document that is here. Pure.
fn resolve_ids(
    mut origins: BTreeMap<String, u32>,
    elsewhere: Vec<CopiedDocument>,
    documents: Vec<CopiedDocument>,
    refused: &mut Vec<Refusal>,
) -> Vec<CopiedDocument> {
    let mut writes = Vec::with_capacity(documents.len());
    for moved in elsewhere {
        if origins.get(&moved.id) == Some(&moved.shard) {
            origins.remove(&moved.id);
            writes.push(moved);
        }
    }
    for document in documents {
        if origins
            .get(&document.id)
            .is_some_and(|origin| *origin != document.shard)
        {
            if document.source.is_some() {
                let collision = Error::illegal_argument(
                    "its id collides with that of a document with another routing; delete one of them",
                );
                refused.push(refusal(&document, &collision));
            }
            continue;
        }
        match document.source {
            Some(_) => origins.insert(document.id.clone(), document.shard),
            None => origins.remove(&document.id),
        };
        writes.push(document);
    }
    writes
}

pub(crate) fn check_routing(mapping: &Mapping, document: &CopiedDocument) -> Result<()> {
    if mapping.routing_required() && document.routing.is_none() && document.source.is_some() {
        return Err(Error::illegal_argument(
            "the new mapping requires a routing, and the document has none",
        ));
    }
    Ok(())
}

pub(crate) fn refusal(document: &CopiedDocument, error: &Error) -> Refusal {
    let shortened = |text: &str| -> String { text.chars().take(TEXT_MAX).collect() };
    let reason = error
        .cause()
        .map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"));
    Refusal {
        shard: document.shard,
        id: document.id.clone(),
        routing: document.routing.as_deref().map(shortened),
        reason: shortened(&reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_touches_only_the_document_from_its_own_shard() {
        let delete = |shard| CopiedDocument {
            shard,
            id: "a".into(),
            routing: None,
            version: 1,
            source: None,
        };
        let index = |shard| CopiedDocument {
            source: Some("{}".into()),
            ..delete(shard)
        };
        // The document that is here has come from shard 0.
        for (elsewhere, documents, written, refusals) in [
            (vec![], vec![index(0)], vec![0], 0),
            (vec![], vec![index(1)], vec![], 1),
            (vec![], vec![delete(1)], vec![], 0),
            (vec![delete(1)], vec![], vec![], 0),
            (vec![delete(0)], vec![index(1), index(2)], vec![0, 1], 1),
            (vec![], vec![delete(0), index(1)], vec![0, 1], 0),
        ] {
            let mut refused = Vec::new();
            let writes = resolve_ids(
                BTreeMap::from([("a".to_owned(), 0)]),
                elsewhere,
                documents,
                &mut refused,
            );
            assert_eq!(
                (
                    writes.iter().map(|write| write.shard).collect::<Vec<u32>>(),
                    refused.len()
                ),
                (written, refusals)
            );
        }
    }
}
