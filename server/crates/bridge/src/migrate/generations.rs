//! Keeps a data stream of the old cluster at the generations that it has here, with the same
//! documents in each.
//!
//! A stream takes new documents only into its write index, and a delete goes to the namesake of the
//! index that had the document. So the old stream is rolled over only when its write index has all
//! its documents. A rollback does not rely on that, and counts.

use super::phases::{Work, failed, is_refusal};
use crate::push::{self, ShardPush, target};
use crate::{Method, encode};
use std::time::Duration;
use tandem_common::{Error, Result};
use tandem_following::drain::{Drain, finish_writes};
use tandem_state::IndexState;
use tandem_state::streams::{backing_index_name, split_backing_name};

/// How long one attempt waits for the last documents of a generation.
const DRAIN_SLICE: Duration = Duration::from_secs(2);

/// Says how a stream that cannot go on in the old cluster goes back.
pub(super) fn way_out(stream: &str) -> String {
    format!(
        "first save the documents that only the old cluster has; then delete the data stream [{stream}] there, and this one is pushed anew"
    )
}

/// Creates the counterpart of a backing index as it came about here: with its data stream, or by a
/// rollover. The old stream passes through the generations that were deleted here before they went
/// back.
#[tandem_common::boxed]
pub(super) async fn create(work: &Work<'_>, stream: &str, name: &str) -> Result<()> {
    let connection = &work.connection;
    let path = encode(stream);
    let wanted = split_backing_name(name).map_or(1, |(_, generation)| generation);
    let current = match connection
        .json(
            Method::POST,
            &format!("/{path}/_rollover?dry_run=true"),
            None,
        )
        .await
    {
        Ok(planned) => match planned["new_index"].as_str().and_then(split_backing_name) {
            Some((_, next)) if next <= wanted => next.saturating_sub(1),
            Some(_) => {
                return Err(failed(format!(
                    "the old cluster no longer has it, as after its retention, and a data stream cannot get an earlier generation back; \
                     delete it here too, or {}",
                    way_out(stream)
                )));
            }
            None => {
                return Err(failed(format!(
                    "[{stream}] is an alias in the old cluster; remove it there"
                )));
            }
        },
        Err(error) if !is_refusal(&error) => return Err(error),
        Err(_) => connection
            .json(Method::PUT, &format!("/_data_stream/{path}"), None)
            .await
            .map(|_| 1)?,
    };
    for generation in current..wanted {
        let former = backing_index_name(stream, generation);
        let is_here = work.services.cluster.state().indices.contains_key(&former);
        if is_here && work.migration.selects(&former) {
            require_pushed(work, &former).await?;
        }
        let rolled = connection
            .json(Method::POST, &format!("/{path}/_rollover"), None)
            .await?;
        if !is_here && let Some(passed) = rolled["old_index"].as_str() {
            delete_unused(work, passed).await?;
        }
    }
    Ok(())
}

/// Fails until the old cluster has every write of a backing index that has been rolled over here.
#[tandem_common::boxed]
async fn require_pushed(work: &Work<'_>, name: &str) -> Result<()> {
    let services = work.services;
    let context = &work.context;
    let state = work.services.cluster.state();
    let index = state.index(name)?;
    if index.state != IndexState::Open || !state.pushes.contains_key(&index.uuid) {
        return Err(failed(format!("[{name}] has to be open and pushed first")));
    }
    finish_writes(services, context, &state, &[index]).await?;
    let is_behind = |shards: &[ShardPush]| shards.iter().any(|shard| shard.pending > 0);
    let drained = Drain::within(DRAIN_SLICE).run(
        || push::status(services, context, name),
        |seen| {
            seen.as_ref()
                .is_ok_and(|(found, shards)| found.paused.is_none() && is_behind(shards))
        },
    );
    let (found, shards) = drained.await?;
    match &found.paused {
        _ if !is_behind(&shards) => Ok(()),
        Some(reason) => Err(failed(format!(
            "the push of [{name}] is paused: {reason}; mend that, and resume it"
        ))),
        None => Err(Error::Timeout {
            reason: format!(
                "the rollover in the old cluster waits for the last writes of [{name}]"
            ),
        }),
    }
}

/// Deletes an old backing index unless it has taken a write, or is the counterpart of one that was
/// deleted here.
#[tandem_common::boxed]
async fn delete_unused(work: &Work<'_>, name: &str) -> Result<()> {
    let connection = &work.connection;
    let there = target::Target::describe(&work.connection, name).await?;
    if work
        .migration
        .ledger
        .old_uuids
        .values()
        .any(|uuid| *uuid == there.uuid)
    {
        return Ok(());
    }
    let shards = target::max_seq_nos(connection, name, &there.uuid).await?;
    if there.number_of_shards() == Some(shards.len())
        && shards.values().all(|max_seq_no| *max_seq_no < 0)
    {
        connection
            .json(Method::DELETE, &format!("/{}", encode(name)), None)
            .await?;
    }
    Ok(())
}
