//! The step that closes the way back.
//!
//! Only its push can tell that an old index has taken the write of another client. So that is looked for once more before the pushes end.

use super::cutover::for_each;
use super::phases::{Attempt, Work, failed};
use super::rollback::COURTESY_LIMIT;
use super::survey::{self, Survey, counterpart};
use super::way_back::{self, present};
use super::{fence, fenced_indices, only_blocked, set_aside};
use crate::push::other_writers;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock;
use tandem_state::IndexState;
use tandem_state::migration::Phase;

/// How long the old cluster has for the last look.
const LOOK_LIMIT: Duration = Duration::from_secs(30);

/// Ends the pushes, and leaves the old cluster blocked. It may be gone already, so its failure is only noted.
#[tandem_common::boxed]
pub(super) async fn attempt(work: &mut Work<'_>) -> Result<Attempt> {
    let is_lifted = matches!(clock::timeout(COURTESY_LIMIT, fence::is_lifted(work)).await, Some(Ok(true)));
    if is_lifted {
        return way_back::give_way(work).await;
    }
    let looked = clock::timeout(LOOK_LIMIT, look(work)).await.unwrap_or_else(|| Err(failed("it is slow to answer".to_owned())));
    let doubt =
        looked.unwrap_or_else(|error| Some(format!("it is not known whether other clients have written to the old cluster: {error}")));
    let mut problems: Vec<String> = work.migration.failure.take().into_iter().chain(doubt).collect();
    let written = written_by_others(work);
    let next = if written.is_empty() {
        way_back::remove_pushes(work).await?;
        problems
            .extend(block_for_good(work).await.unwrap_or_else(|error| vec![format!("not every old index is blocked for writes: {error}")]));
        Phase::Finished
    } else {
        problems.push(format!("{}; repeat them here, resume the push, and finish again", written.join("; ")));
        Phase::Moved
    };
    work.migration.failure = (!problems.is_empty()).then(|| problems.join("; "));
    Ok(Attempt::Done(next))
}

/// Returns the reasons of the pushes that another writer has paused.
fn written_by_others(work: &Work<'_>) -> Vec<String> {
    let state = work.services.cluster.state();
    let indices = present(&state, work.migration);
    indices.iter().filter_map(|index| other_writers::found(state.pushes.get(&index.uuid)?)).map(str::to_owned).collect()
}

/// Puts the fence back, and then pauses the pushes whose targets have taken other writes. Returns what is still open.
#[tandem_common::boxed]
async fn look(work: &mut Work<'_>) -> Result<Option<String>> {
    let old = survey::take(work).await?;
    let open = fenced_indices::mend(work, &old).await?;
    count_writes(work, &old).await?;
    Ok(open)
}

#[tandem_common::boxed]
async fn count_writes(work: &Work<'_>, old: &Survey) -> Result<()> {
    let (state, mut targets) = (work.services.cluster.state(), BTreeMap::<String, String>::new());
    for index in present(&state, work.migration) {
        let (Some(found), Some(there)) = (state.pushes.get(&index.uuid), counterpart(old, work.migration, &index.name)) else { continue };
        let are_open = index.state == IndexState::Open && !there.is_closed();
        if are_open && found.target_uuid == there.target.uuid && other_writers::can_be_counted(found) {
            targets.insert(index.name.clone(), there.name.clone());
        }
    }
    let names_there: BTreeSet<String> = targets.values().cloned().collect();
    let marks = only_blocked::marks(&work.connection, &names_there).await?;
    let (targets, marks, names): (_, _, Vec<String>) = (&targets, &marks, targets.keys().cloned().collect());
    let counted = for_each(names, |name| async move {
        let mark = marks.get(&targets[&name]).ok_or_else(|| failed(format!("no shard of the old index [{name}] is active")))?;
        other_writers::pause_if_any(work.services, &work.context, &name, &mark.max_seq_nos).await
    });
    counted.await.map(drop)
}

/// Returns what a person should know of the fence.
#[tandem_common::boxed]
async fn block_for_good(work: &mut Work<'_>) -> Result<Vec<String>> {
    let (old, migration, mut updates) = (survey::take(work).await?, &*work.migration, Vec::new());
    for name in migration.indices.keys() {
        updates.extend(counterpart(&old, migration, name).map(|there| way_back::blocked(migration, name, there)));
    }
    survey::put_settings(&work.connection, updates).await?;
    let problems = fence::raise(work, &old).await?;
    if work.migration.pushes {
        way_back::send_aliases(work, &old).await?;
        set_aside::note_clones(work).await;
    }
    Ok(problems)
}
