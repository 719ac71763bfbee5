//! Converts shard bulk items and their outcomes to and from the messages exchanged with the
//! primary's node.

use super::shard_bulk::{Outcome, ShardBulk, ShardItem};
use super::{DocumentAction, UpdateBody, WriteResponse, WriteResult};
use crate::decode::{decode, malformed_message};
use crate::read::get::{FoundDocument, GetResponse};
use crate::{RefreshPolicy, ShardsHeader};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::json::to_bytes;
use tandem_common::{Context, HistoryId, PrimaryTerm, Result, SeqNo};
use tandem_proto::shard as wire;
use tandem_shard::Condition;
use tandem_state::{IndexMetadata, settings};

pub(super) fn bulk_to_wire(
    context: &Context,
    bulk: &ShardBulk,
    wait_for: Option<&str>,
) -> Result<wire::WriteRequest> {
    Ok(wire::WriteRequest {
        index_uuid: bulk.index.uuid.to_string(),
        shard: bulk.shard,
        items: bulk
            .items
            .iter()
            .map(|(position, item)| item_to_wire(*position, item))
            .collect::<Result<_>>()?,
        refresh: refresh_to_wire(bulk.refresh),
        wait_for_active_shards: wait_for.map(str::to_owned),
        first_operation_id: bulk.first_operation_id,
        attempt: bulk.attempt,
        fixed_mapping: bulk.fixed_mapping,
        pipes_updates: bulk.pipes_updates,
        shard_bulks: bulk.shard_bulks,
        wait_for_followers: context.followers.writes.clone(),
    })
}

/// Returns the context to write in, the documents, and `wait_for_active_shards`.
pub(super) fn bulk_from_wire(
    context: &Context,
    index: Arc<IndexMetadata>,
    request: wire::WriteRequest,
) -> Result<(Context, ShardBulk, Option<String>)> {
    settings::check_follower_names("wait_for_followers", &request.wait_for_followers)?;
    let mut context = context.clone();
    context.followers.writes = request.wait_for_followers;

    let bulk = ShardBulk {
        index,
        shard: request.shard,
        refresh: refresh_from_wire(request.refresh)?,
        first_operation_id: request.first_operation_id,
        attempt: request.attempt,
        fixed_mapping: request.fixed_mapping,
        pipes_updates: request.pipes_updates,
        shard_bulks: request.shard_bulks.max(1),
        items: request
            .items
            .into_iter()
            .map(item_from_wire)
            .collect::<Result<_>>()?,
    };
    Ok((context, bulk, request.wait_for_active_shards))
}

/// Builds the response, and moves the warnings of `context` into it.
pub(super) fn response_to_wire(
    context: &Context,
    outcomes: Vec<Outcome>,
) -> Result<wire::WriteResponse> {
    Ok(wire::WriteResponse {
        outcomes: outcomes
            .into_iter()
            .map(outcome_to_wire)
            .collect::<Result<_>>()?,
        warnings: context.warnings.take(),
    })
}

/// Returns the outcomes of a response, and adds its warnings to `context`.
pub(super) fn response_from_wire(
    context: &Context,
    index: &str,
    response: wire::WriteResponse,
) -> Result<Vec<Outcome>> {
    context.warnings.extend(response.warnings);
    response
        .outcomes
        .into_iter()
        .map(|outcome| outcome_from_wire(index, outcome))
        .collect()
}

pub(super) fn refresh_to_wire(refresh: RefreshPolicy) -> u32 {
    match refresh {
        RefreshPolicy::None => 0,
        RefreshPolicy::Immediate => 1,
        RefreshPolicy::WaitFor => 2,
    }
}

pub(super) fn refresh_from_wire(refresh: u32) -> Result<RefreshPolicy> {
    match refresh {
        0 => Ok(RefreshPolicy::None),
        1 => Ok(RefreshPolicy::Immediate),
        2 => Ok(RefreshPolicy::WaitFor),
        _ => Err(malformed_message("refresh")),
    }
}

pub(super) fn item_to_wire(position: usize, item: &ShardItem) -> Result<wire::Item> {
    let (kind, source, update) = match &item.action {
        DocumentAction::Index { source } => (0, source.clone(), None),
        DocumentAction::Create { source } => (1, source.clone(), None),
        DocumentAction::Update(body) => (2, body.body.clone(), Some(body)),
        DocumentAction::Delete => (3, Bytes::new(), None),
    };
    let filter = update.and_then(|body| body.source_filter.as_ref());

    Ok(wire::Item {
        position: position as u64,
        id: item.id.clone(),
        generated: item.generated,
        kind,
        source,
        routing: item.routing.clone(),
        condition: if item.condition == Condition::None {
            Bytes::new()
        } else {
            to_bytes(&item.condition)?
        },
        retry_on_conflict: update.map_or(0, |body| body.retry_on_conflict),
        source_filter: filter.map(to_bytes).transpose()?.unwrap_or_default(),
    })
}

pub(super) fn item_from_wire(item: wire::Item) -> Result<(usize, ShardItem)> {
    let action = match item.kind {
        0 => DocumentAction::Index {
            source: item.source,
        },
        1 => DocumentAction::Create {
            source: item.source,
        },
        2 => DocumentAction::Update(UpdateBody {
            body: item.source,
            retry_on_conflict: item.retry_on_conflict,
            source_filter: if item.source_filter.is_empty() {
                None
            } else {
                Some(decode(&item.source_filter)?)
            },
        }),
        3 => DocumentAction::Delete,
        _ => return Err(malformed_message("kind")),
    };

    let condition = if item.condition.is_empty() {
        Condition::None
    } else {
        decode(&item.condition)?
    };
    let position = usize::try_from(item.position).map_err(|_| malformed_message("position"))?;
    Ok((
        position,
        ShardItem {
            id: item.id,
            generated: item.generated,
            action,
            routing: item.routing,
            condition,
        },
    ))
}

pub(crate) fn document_to_wire(found: FoundDocument) -> wire::Document {
    wire::Document {
        version: found.version,
        seq_no: found.seq_no.0,
        primary_term: found.primary_term.0,
        routing: found.routing,
        source: found.source,
    }
}

pub(crate) fn document_from_wire(found: wire::Document) -> FoundDocument {
    FoundDocument {
        version: found.version,
        seq_no: SeqNo(found.seq_no),
        primary_term: PrimaryTerm(found.primary_term),
        routing: found.routing,
        source: found.source,
    }
}

pub(super) fn outcome_to_wire((position, outcome): Outcome) -> Result<wire::ItemOutcome> {
    let position = position as u64;
    let response = match outcome {
        Ok(response) => response,
        Err(error) => {
            return Ok(wire::ItemOutcome {
                position,
                error: to_bytes(&error)?,
                ..wire::ItemOutcome::default()
            });
        }
    };

    let result = match response.result {
        WriteResult::Created => 0,
        WriteResult::Updated => 1,
        WriteResult::Deleted => 2,
        WriteResult::Noop => 3,
        WriteResult::NotFound => 4,
    };
    Ok(wire::ItemOutcome {
        position,
        error: Bytes::new(),
        id: response.id,
        version: response.version,
        result,
        forced_refresh: response.forced_refresh,
        copies_total: response.shards.total,
        copies_successful: response.shards.successful,
        copies_failed: response.shards.failed,
        seq_no: response.seq_no.0,
        primary_term: response.primary_term.0,
        get: response.get.and_then(|get| get.found).map(document_to_wire),
        history_id: response.history.map(|history| history.0),
    })
}

pub(super) fn outcome_from_wire(index: &str, outcome: wire::ItemOutcome) -> Result<Outcome> {
    let position = usize::try_from(outcome.position).map_err(|_| malformed_message("position"))?;
    if !outcome.error.is_empty() {
        return Ok((position, Err(decode(&outcome.error)?)));
    }

    let result = match outcome.result {
        0 => WriteResult::Created,
        1 => WriteResult::Updated,
        2 => WriteResult::Deleted,
        3 => WriteResult::Noop,
        4 => WriteResult::NotFound,
        _ => return Err(malformed_message("result")),
    };
    let shards = ShardsHeader {
        total: outcome.copies_total,
        successful: outcome.copies_successful,
        failed: outcome.copies_failed,
        ..ShardsHeader::default()
    };
    let found = outcome.get.map(document_from_wire);
    let get = found.map(|found| {
        let index = index.to_owned();
        let id = outcome.id.clone();
        Box::new(GetResponse {
            index,
            id,
            found: Some(found),
            fields: serde_json::Map::new(),
            ignored: Vec::new(),
        })
    });

    let response = WriteResponse {
        index: index.to_owned(),
        id: outcome.id,
        version: outcome.version,
        result,
        forced_refresh: outcome.forced_refresh,
        shards,
        seq_no: SeqNo(outcome.seq_no),
        primary_term: PrimaryTerm(outcome.primary_term),
        get,
        history: outcome.history_id.map(HistoryId),
    };
    Ok((position, Ok(response)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Error;

    #[test]
    fn documents_and_outcomes_cross_the_wire_unchanged() {
        let source = Bytes::from_static(b"{\"a\":1}");
        let conditions = [
            Condition::None,
            Condition::IfSeqNo {
                seq_no: SeqNo(3),
                primary_term: PrimaryTerm(2),
            },
            Condition::External(7),
            Condition::ExternalOrEqual(8),
        ];
        let update = UpdateBody {
            body: source.clone(),
            retry_on_conflict: 4,
            source_filter: Some(Default::default()),
        };
        let actions = [
            DocumentAction::Index {
                source: source.clone(),
            },
            DocumentAction::Create {
                source: source.clone(),
            },
            DocumentAction::Update(update),
            DocumentAction::Delete,
        ];
        for (position, (action, condition)) in actions.into_iter().zip(conditions).enumerate() {
            let item = ShardItem {
                id: "x".into(),
                generated: position == 1,
                action,
                routing: Some("r".into()),
                condition,
            };
            let back = item_from_wire(item_to_wire(position, &item).unwrap()).unwrap();
            assert_eq!(back, (position, item));
        }
        let error: Outcome = (3, Err(Error::IndexNotFound { index: "i".into() }));
        assert_eq!(
            outcome_from_wire("i", outcome_to_wire(error.clone()).unwrap()).unwrap(),
            error
        );
        let found = FoundDocument {
            version: 2,
            seq_no: SeqNo(5),
            primary_term: PrimaryTerm(3),
            routing: None,
            source: Some(source),
        };
        let response = WriteResponse {
            index: "i".into(),
            id: "x".into(),
            version: 2,
            result: WriteResult::Updated,
            forced_refresh: true,
            shards: ShardsHeader {
                total: 3,
                successful: 2,
                failed: 1,
                ..ShardsHeader::default()
            },
            seq_no: SeqNo(5),
            primary_term: PrimaryTerm(3),
            get: Some(Box::new(GetResponse {
                index: "i".into(),
                id: "x".into(),
                found: Some(found),
                fields: serde_json::Map::new(),
                ignored: Vec::new(),
            })),
            history: Some(HistoryId("h".into())),
        };
        let written: Outcome = (0, Ok(response));
        assert_eq!(
            outcome_from_wire("i", outcome_to_wire(written.clone()).unwrap()).unwrap(),
            written
        );
    }
}
