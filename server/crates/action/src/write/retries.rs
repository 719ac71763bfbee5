//! What a write is answered after Tandem has sent it again: the answer of its first attempt, or
//! that its outcome is unknown.
//!
//! An update must not be planned twice. Its second plan would start from its own result, and end in
//! a conflict, a noop or another value.

use super::shard_bulk::ShardItem;
use super::update::ShownSource;
use super::{DocumentAction, update_body};
use std::collections::HashMap;
use tandem_common::env::clock::Instant;
use tandem_common::{Error, ErrorKind, Result, ShardId};
use tandem_query::SourceFilter;
use tandem_shard::{
    Attempt, Condition, EarlierWrite, IndexShard, RetriedWrite, WriteOutcome, WriteResult,
};

/// An item of a retried bulk, by what the earlier attempts have done with it.
pub(super) enum Recalled {
    /// It has this result.
    Applied {
        id: String,
        result: WriteResult,
        shown: Option<ShownSource>,
    },
    /// It is not applied, and may be now.
    Open(ShardItem),
    /// It must not be applied, and gets this error.
    Failed(Error),
}

/// Asks the primary about the items of a bulk that may have been sent before. Keeps their positions
/// and their order.
pub(super) async fn recall(
    shard: &IndexShard,
    attempt: Attempt,
    first_operation_id: u64,
    items: Vec<(usize, ShardItem)>,
    deadline: Instant,
) -> Result<Vec<(usize, Recalled)>> {
    let mut filters = Vec::with_capacity(items.len());
    let mut writes = Vec::with_capacity(items.len());
    for (position, item) in &items {
        let filter = source_filter(item);
        let operation_id = first_operation_id.saturating_add(*position as u64);
        writes.push(RetriedWrite {
            operation_id,
            id: item.id.clone(),
            wants_source: filter.is_some(),
        });
        filters.push(filter);
    }
    let earlier = shard.recall(attempt, writes, deadline).await?;

    // From the last item to the first, so that each knows the next one that was applied to its
    // document.
    let mut next_applied: HashMap<String, WriteResult> = HashMap::new();
    let mut recalled = Vec::with_capacity(items.len());
    for (((position, item), earlier), filter) in items.into_iter().zip(earlier).zip(filters).rev() {
        let outcome = match earlier {
            EarlierWrite::Applied { result, source } => {
                next_applied.insert(item.id.clone(), result);
                let shown = filter.map(|filter| ShownSource {
                    filter,
                    source: source.unwrap_or_default(),
                });
                Recalled::Applied {
                    id: item.id,
                    result,
                    shown,
                }
            }
            // Under a generated id, a second write only replaces the first. The client's own retry
            // would add a document.
            EarlierWrite::Forgotten if !item.generated => Recalled::Failed(unknown(
                "the shard no longer knows whether it was applied",
                None,
            )),
            EarlierWrite::Forgotten | EarlierWrite::NotApplied => {
                match next_applied.get(&item.id) {
                    Some(next) => Recalled::Failed(overtaken(shard, item, next)),
                    None => Recalled::Open(item),
                }
            }
        };
        recalled.push((position, outcome));
    }
    recalled.reverse();
    Ok(recalled)
}

/// Returns the error of an item that was not applied, although the `next` one of its document was.
/// A noop or a refusal leaves no record. Deciding it anew would put it after that item, which it
/// could undo.
fn overtaken(shard: &IndexShard, item: ShardItem, next: &WriteResult) -> Error {
    let existed = matches!(next.outcome, WriteOutcome::Updated | WriteOutcome::Deleted);
    if !existed || !matches!(item.action, DocumentAction::Create { .. }) {
        return unknown(
            "it has changed nothing, but a later item of the request has changed the document since",
            None,
        );
    }

    let ShardId {
        index,
        index_uuid: uuid,
        shard,
    } = shard.shard_id().clone();
    Error::VersionConflict {
        id: item.id,
        detail: "document already exists".to_owned(),
        index,
        uuid,
        shard,
    }
}

/// Returns the filter with which an update asks for the new source.
fn source_filter(item: &ShardItem) -> Option<SourceFilter> {
    let DocumentAction::Update(body) = &item.action else {
        return None;
    };
    update_body::parse_item(body, item.condition != Condition::None)
        .ok()?
        .source_filter
}

/// Withdraws the claim that nothing was written from the error of a retry.
pub(super) fn after_retry(error: Error) -> Error {
    match error {
        Error::NothingWritten { reason } => Error::UnavailableShards { reason },
        // The new index does not know the operation id.
        error if error.is(ErrorKind::IndexAltered) => Error::UnavailableShards {
            reason:
                "the index was altered, and an earlier attempt of the write may have been applied"
                    .to_owned(),
        },
        error => error,
    }
}

/// Converts an error that stops a retry before the primary has recalled the earlier attempts. A 4xx
/// would say that nothing has changed.
pub(super) fn before_recall(error: Error) -> Error {
    if error.status() >= 500 {
        return error;
    }
    unknown(
        "it may have been applied before the retry was refused",
        Some(error),
    )
}

/// Returns the refusal that [`before_recall`] has wrapped, or else the error itself.
pub(super) fn last_refusal(error: &Error) -> &Error {
    match error.cause() {
        Some(cause) if error.is(ErrorKind::OutcomeUnknown) => cause,
        _ => error,
    }
}

fn unknown(why: &str, cause: Option<Error>) -> Error {
    ErrorKind::OutcomeUnknown.caused_by(
        format!("the write was sent to its shard again, and its outcome is unknown: {why}"),
        cause,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_refusal_of_a_retry_does_not_say_that_nothing_was_written() {
        let refusal = Error::NothingWritten {
            reason: "away".into(),
        };
        assert_eq!(refusal.to_string(), "away; nothing was written");
        assert_eq!(after_retry(refusal).to_string(), "away");
    }

    #[test]
    fn a_retry_that_is_refused_unheard_has_an_unknown_outcome() {
        let table = [
            (
                Error::IndexNotFound {
                    index: "i".to_owned(),
                },
                500,
            ),
            (Error::disk_full_block("i"), 500),
            (
                Error::Forbidden {
                    reason: "no".to_owned(),
                },
                500,
            ),
            (
                Error::Timeout {
                    reason: "late".to_owned(),
                },
                504,
            ),
        ];
        for (error, status) in table {
            let answered = before_recall(error.clone());
            assert_eq!(answered.status(), status, "{error}");
            assert_eq!(last_refusal(&answered), &error);
        }
    }
}
