//! The step that rules out a rollback.
//!
//! Afterwards nothing can tell that an old index has taken the write of another client. So the
//! pushes end only without `doubts`.

use super::phases::{Attempt, Work, failed};
use super::rollback::COURTESY_LIMIT;
use super::survey::{self, counterpart};
use super::way_back::{self, present};
use super::{doubts, fence, fenced_indices, set_aside};
use crate::push::other_writers;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock;
use tandem_state::migration::Phase;

/// How long the last look may take.
const LOOK_LIMIT: Duration = Duration::from_secs(60);

/// Ends the pushes, and leaves the old cluster blocked. It may be gone already, so a failure of
/// that is only noted.
#[tandem_common::boxed]
pub(super) async fn attempt(work: &mut Work<'_>) -> Result<Attempt> {
    let is_lifted = matches!(
        clock::timeout(COURTESY_LIMIT, fence::is_lifted(work)).await,
        Some(Ok(true))
    );
    if is_lifted {
        return way_back::give_way(work).await;
    }
    let mut problems = Vec::new();
    if !work.migration.ledger.is_ready_to_finish {
        let looked = clock::timeout(LOOK_LIMIT, look(work))
            .await
            .unwrap_or_else(|| Err(failed("it is slow to answer".to_owned())));
        let doubts = looked
            .unwrap_or_else(|error| vec![error.to_string()])
            .join("; ");
        let doubt = (!doubts.is_empty())
            .then(|| format!("the old cluster may have writes that this one lacks: {doubts}"));
        let written = written_by_others(work);
        work.migration.failure = if written.is_empty() {
            doubt
                .as_ref()
                .map(|doubt| format!("{doubt}; mend that and finish again, or finish with [force]"))
        } else {
            Some(format!(
                "{}; repeat them here, resume the push, and finish again",
                written.join("; ")
            ))
        };
        if work.migration.failure.is_some() {
            return Ok(Attempt::Done(Phase::Moved));
        }
        problems.extend(doubt);
        // The evidence ends with the pushes.
        work.migration.ledger.is_ready_to_finish = true;
        work.commit_now().await?;
    }
    way_back::remove_pushes(work).await?;
    problems.extend(block_for_good(work).await.unwrap_or_else(|error| {
        vec![format!(
            "not every old index is blocked for writes: {error}"
        )]
    }));
    work.migration.failure = (!problems.is_empty()).then(|| problems.join("; "));
    Ok(Attempt::Done(Phase::Finished))
}

/// Returns the reasons of the pushes that another writer has paused.
fn written_by_others(work: &Work<'_>) -> Vec<String> {
    let state = work.services.cluster.state();
    let indices = present(&state, work.migration);
    indices
        .iter()
        .filter_map(|index| other_writers::found(state.pushes.get(&index.uuid)?))
        .map(str::to_owned)
        .collect()
}

/// Puts the fence back, and then returns the doubts.
#[tandem_common::boxed]
async fn look(work: &mut Work<'_>) -> Result<Vec<String>> {
    let old = survey::take(work).await?;
    let open = fenced_indices::mend(work, &old).await?;
    let mut found = doubts::find(work, &old).await?;
    work.connection.verify().await?;
    found.extend(open);
    Ok(found)
}

/// Returns what a person should know of the fence.
#[tandem_common::boxed]
async fn block_for_good(work: &mut Work<'_>) -> Result<Vec<String>> {
    let old = survey::take(work).await?;
    let migration = &*work.migration;
    let mut updates = Vec::new();
    for name in migration.indices.keys() {
        updates.extend(
            counterpart(&old, migration, name)
                .map(|there| way_back::blocked(migration, name, there)),
        );
    }
    survey::put_settings(&work.connection, updates).await?;
    let problems = fence::raise(work, &old).await?;
    if work.migration.pushes {
        way_back::send_aliases(work, &old).await?;
        set_aside::note_clones(work).await;
    }
    Ok(problems)
}
