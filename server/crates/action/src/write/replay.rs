//! Writes documents that an index has had before. Their pipelines ran then, so none runs now, and a
//! document of a data stream returns to its own backing index. Every write has a condition.

use super::permissions::Permissions;
use super::shard_bulk::{ShardBulk, ShardItem};
use super::{DocumentAction, route};
use crate::{RefreshPolicy, Services};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::settings::catalogue::APPEND_ONLY;
use tandem_common::{Action, Context, Error, PrimaryTerm, Result, SeqNo, ids};
use tandem_query::SourceFilter;
use tandem_shard::Condition;
use tandem_state::{IndexMetadata, resolve};

/// A write that is applied only if the document is as its sender has seen it.
#[derive(Clone, Debug)]
pub struct ConditionalWrite {
    /// The document id.
    pub id: String,
    /// The routing value.
    pub routing: Option<String>,
    /// The document; `None` deletes it.
    pub source: Option<Bytes>,
    /// The last operation on the document; `None` if it must not exist.
    pub replaces: Option<(SeqNo, PrimaryTerm)>,
    /// The version that [`recreate`] gives the document, and the lowest that [`execute`] does. The
    /// latter needs feature level 14.
    pub version: Option<i64>,
}

/// The writes for one shard.
#[derive(Clone, Debug)]
pub struct ReplayRequest {
    /// The index.
    pub index: Arc<IndexMetadata>,
    /// The shard, to which all the writes belong.
    pub shard: u32,
    /// The writes.
    pub writes: Vec<ConditionalWrite>,
    /// Whether the user who has asked may add fields to the mapping. The caller must be allowed to
    /// as well.
    pub may_add_fields: bool,
}

/// Returns the outcome of each write, in their order.
///
/// # Errors
/// The index is blocked, or memory is short. Nothing was written then.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: ReplayRequest,
) -> Result<Vec<Result<()>>> {
    write_all(services, context, request, None).await
}

/// As [`execute`], on the node of the primary. A document that must not exist is also refused if
/// its id has had an operation above `observed`, such as another delete.
///
/// # Errors
/// As [`execute`].
#[tandem_common::boxed]
pub async fn recreate(
    services: &Services,
    context: &Context,
    request: ReplayRequest,
    observed: SeqNo,
) -> Result<Vec<Result<()>>> {
    write_all(services, context, request, Some(observed)).await
}

async fn write_all(
    services: &Services,
    context: &Context,
    request: ReplayRequest,
    observed: Option<SeqNo>,
) -> Result<Vec<Result<()>>> {
    let ReplayRequest {
        index,
        shard,
        writes,
        may_add_fields,
    } = request;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    resolve::refuse_blocked(&index.name, state.write_blocks(&index))?;

    let mut memory = services.enter(Action::BULK);
    memory.grow(
        writes
            .iter()
            .map(|write| write.source.as_ref().map_or(0, Bytes::len) as u64)
            .sum(),
    )?;

    let mut permissions = Permissions::new(services, context);
    let mut bulk = ShardBulk {
        first_operation_id: ids::operation_id(),
        fixed_mapping: !(may_add_fields && permissions.may_add_fields(&index.name)),
        ..ShardBulk::new(Arc::clone(&index), shard, RefreshPolicy::None)
    };
    let mut outcomes: Vec<Result<()>> =
        vec![Err(Error::internal("the document was not answered for")); writes.len()];
    for (position, write) in writes.into_iter().enumerate() {
        match item_of(&index, write, observed).and_then(|item| {
            permissions
                .require_write(&item.action, &index.name)
                .map(|()| item)
        }) {
            Ok(item) => bulk.items.push((position, item)),
            Err(error) => outcomes[position] = Err(error),
        }
    }

    if !bulk.items.is_empty() {
        for (position, outcome) in route::execute(services, context, bulk, None).await {
            if let Some(slot) = outcomes.get_mut(position) {
                *slot = match outcome {
                    Ok(_) => Ok(()),
                    Err(error) => Err(error),
                };
            }
        }
    }
    Ok(outcomes)
}

fn item_of(
    index: &IndexMetadata,
    write: ConditionalWrite,
    observed: Option<SeqNo>,
) -> Result<ShardItem> {
    let ConditionalWrite {
        id,
        routing,
        source,
        replaces,
        version,
    } = write;
    if routing.is_none() && index.mapping.routing_required() {
        return Err(Error::RoutingMissing {
            index: index.name.clone(),
            id,
        });
    }
    if replaces.is_some() && APPEND_ONLY.get(&index.settings) {
        return Err(Error::illegal_argument(format!(
            "[{}] is append-only, so its document [{id}] cannot be changed",
            index.name
        )));
    }

    let action = match (source, replaces) {
        _ if id.is_empty() => {
            return Err(Error::illegal_argument(
                "the id of a document must not be empty",
            ));
        }
        (Some(source), Some(_)) => DocumentAction::Index { source },
        (Some(source), None) => DocumentAction::Create { source },
        (None, Some(_)) => DocumentAction::Delete,
        (None, None) => {
            return Err(Error::illegal_argument(format!(
                "there is no document [{id}] to delete"
            )));
        }
    };
    let condition = match (replaces, observed) {
        (_, None) if version.is_some() => Condition::Replayed {
            replaces,
            version: version.unwrap_or(1),
        },
        (Some((seq_no, primary_term)), _) => Condition::IfSeqNo {
            seq_no,
            primary_term,
        },
        (None, Some(untouched_since)) => Condition::Restored {
            untouched_since,
            version: version.unwrap_or(1),
        },
        (None, None) => Condition::None,
    };
    Ok(ShardItem {
        id,
        generated: false,
        action,
        routing,
        condition,
    })
}

/// Returns the part of a source that the mapping of its index lets a reader see.
pub fn visible_source(index: &IndexMetadata, source: &str) -> Option<String> {
    let kept = SourceFilter::of_mapping(&index.mapping);
    if kept.is_off() {
        None
    } else {
        String::from_utf8(kept.apply(source.as_bytes()).ok()?.to_vec()).ok()
    }
}
