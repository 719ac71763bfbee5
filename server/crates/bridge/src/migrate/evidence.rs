//! Verifies every copy before a cut-over stops the writes, so that writers do not wait for it and a
//! wrong copy blocks nobody.

use super::cutover::{self, for_each};
use super::inventory;
use super::phases::{Attempt, Work, failed, is_refusal};
use super::plan::Item;
use crate::follower::{self, Depth};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::units::format_time;
use tandem_common::{IndexUuid, Result};
use tandem_following::verify::Difference;

/// How long the verification of one index may take. That of many shards outlasts an attempt of the
/// migration.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(3_600);

/// How long the attempts may fail under the shortest `drain_timeout`.
const FAILING_MIN: Duration = Duration::from_secs(5);

/// By connection, the beginning of a cut-over, and since when all its attempts have failed.
#[derive(Default)]
struct Failing(Mutex<BTreeMap<String, (i64, Instant)>>);

/// The copies that were found equal, each with the beginning of that cut-over. All of them may take
/// longer than one attempt.
#[derive(Default)]
struct Verified(Mutex<BTreeMap<IndexUuid, i64>>);

/// Waits for a copy as long as that takes, but gives up when every attempt has failed for the
/// `drain_timeout`.
#[tandem_common::boxed]
pub(super) async fn catch_up(work: &mut Work<'_>) -> Result<Attempt> {
    let attempted = catch_up_and_verify(work).await;
    let failing = &work.services.memory::<Failing>().0;
    let alias = work.connection.alias();
    let began = work.migration.since_millis;
    let earlier = failing.lock().remove(alias);
    let error = match attempted {
        Err(error) if !is_refusal(&error) => error,
        other => return other,
    };
    let since = earlier
        .filter(|(cutover, _)| *cutover == began)
        .map_or_else(clock::now, |(_, since)| since);
    let limit = work.migration.drain_timeout;
    if since.elapsed() >= limit.max(FAILING_MIN) {
        return Err(failed(format!(
            "[drain_timeout] of [{}] has passed: {error}",
            format_time(limit)
        )));
    }
    failing.lock().insert(alias.to_owned(), (began, since));
    Err(error)
}

/// As [`cutover::catch_up`], but it is done only when every copy is verified and no data stream
/// lacks an index.
#[tandem_common::boxed]
async fn catch_up_and_verify(work: &mut Work<'_>) -> Result<Attempt> {
    let attempt = cutover::catch_up(work).await?;
    if !matches!(attempt, Attempt::Done(_)) {
        return Ok(attempt);
    }
    let work = &*work;
    let verified_now = for_each(work.names(), |name| async move {
        verify_once(work, &name).await
    })
    .await?;
    if verified_now.contains(&true) {
        // What the attempt has noted about the old cluster may be out of date by now.
        return Ok(Attempt::Waiting(String::new()));
    }
    let state = work.services.cluster.state();
    // A stream may have got an index since the start that cannot move, and nobody has agreed to
    // that.
    let mut listed =
        inventory::list(work.services, &work.connection, &work.migration.patterns).await?;
    listed.retain(|name, one| {
        !work
            .migration
            .ledger
            .skipped
            .contains(&Item::subject_of_index(name, &one.uuid))
    });
    if let Some((name, reason)) = listed
        .iter()
        .find_map(|(name, listed)| Some((name, listed.misfit.as_ref()?)))
    {
        return Err(failed(format!("index [{name}]: {reason}")));
    }
    listed.retain(|name, _| {
        work.migration.indices.contains_key(name) && state.data_stream_of(name).is_none()
    });
    if let Some((name, stream)) = listed
        .iter()
        .find_map(|(name, listed)| Some((name, listed.stream.as_ref()?)))
    {
        return Err(failed(format!(
            "[{name}] backs the data stream [{stream}] there, but not here; reindex it, or exclude it"
        )));
    }
    work.services
        .memory::<Verified>()
        .0
        .lock()
        .retain(|uuid, _| state.index_by_uuid(uuid).is_some());
    Ok(attempt)
}

/// Returns `false` if this cut-over has verified the index before.
#[tandem_common::boxed]
async fn verify_once(work: &Work<'_>, name: &str) -> Result<bool> {
    let verified = &work.services.memory::<Verified>().0;
    let began = work.migration.since_millis;
    let uuid = work.services.cluster.state().index(name)?.uuid.clone();
    let is_verified = verified.lock().get(&uuid) == Some(&began);
    if is_verified {
        return Ok(false);
    }
    let options = follower::VerifyOptions {
        depth: Depth::Counts,
        task: None,
    };
    let shards = follower::verify(
        work.services,
        &work.context.within(VERIFY_TIMEOUT),
        name,
        &options,
    )
    .await?;
    if let Some((shard, difference)) = shards
        .iter()
        .find_map(|shard| Some((shard.shard, shard.difference?)))
    {
        return Err(failed(format!(
            "[{name}][{shard}] {}; mend what hides it from searches there, then stop and delete the index here to copy it again",
            in_words(difference)
        )));
    }
    verified.lock().insert(uuid, began);
    Ok(true)
}

fn in_words(
    Difference {
        from,
        leader_documents,
        follower_documents,
        ..
    }: Difference,
) -> String {
    if leader_documents == follower_documents {
        format!("differs from what a get shows there, in the document with the [_seq_no] [{from}]")
    } else {
        format!("has [{follower_documents}] documents here and [{leader_documents}] there")
    }
}
