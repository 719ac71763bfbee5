//! Counts the writes of lossy rejoins that wait for a person, and stores the number in the cluster
//! state, from which the status takes it. The cluster manager also sends the event about them. The
//! rejoins are forgotten when nothing is left.

use super::entry::{FileSummary, Mark};
use super::nodes::Nodes;
use super::walk::{ENTRIES_MAX, Walk};
use super::{readable_files, summarize};
use crate::group;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::notifications::lost_writes::{LostWritesEvent, publish};
use tandem_common::env::clock;
use tandem_common::{Action, Context, log};
use tandem_following::CcrServices;
use tandem_protection::lost_writes::describe;
use tandem_state::ClusterState;
use tandem_state::command::groups::{GroupCommand, LossCommand};
use tandem_state::lossy_rejoins::LostWriteCount;

const ACTION: Action = Action("internal:replication/lost_writes/count");
/// The pause between two counts before the event, and after it.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RECOUNT_INTERVAL: Duration = Duration::from_secs(10);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// After this time the event does not wait for the remaining resyncs, which may be paused.
const RESYNC_WAIT: Duration = Duration::from_secs(60);

#[tandem_common::boxed]
async fn count_pending(services: &CcrServices, state: &ClusterState) -> LostWriteCount {
    let context = Context::background(ACTION);
    let mut nodes = Nodes::of(services, &context);
    let mut writes = 0;
    for (index, files) in readable_files(&mut nodes).await {
        let lossy: Vec<&FileSummary> = files
            .iter()
            .filter(|file| is_of_lossy_rejoin(state, file))
            .collect();
        if lossy.iter().all(|file| file.counts.pending == 0) {
            continue;
        }
        if lossy.len() == files.len() {
            writes += summarize(&mut nodes, &index, &files).await.counts.pending;
        } else {
            writes += count_in(&mut nodes, &index, &lossy).await;
        }
    }
    LostWriteCount {
        writes,
        is_complete: nodes.failures.is_empty() && !state.is_standby_resyncing(),
    }
}

/// The name of a file has the time at which it was saved, which survives a copy of the data folder.
fn is_of_lossy_rejoin(state: &ClusterState, file: &FileSummary) -> bool {
    let named_millis = file
        .name
        .split('-')
        .nth(2)
        .and_then(|time| time.parse().ok());
    !file.is_rolled_back && state.is_in_lossy_rejoin(named_millis.unwrap_or(file.saved_at_millis))
}

/// Counts the pending writes that were lost together with those of `files`.
async fn count_in(nodes: &mut Nodes<'_>, index: &str, files: &[&FileSummary]) -> u64 {
    let branches: BTreeSet<_> = files.iter().map(|file| (file.shard, file.branch)).collect();
    let mut walk = Walk::new(index, &[], None);
    let mut count = 0;
    while !walk.is_done {
        for entry in walk.entries(nodes, ENTRIES_MAX, Mark::Pending).await {
            count += u64::from(branches.contains(&(entry.key.shard, entry.key.branch)));
        }
    }
    count
}

/// Starts the task that watches the lossy rejoins while this node is the cluster manager.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("lost-writes", async move {
        let mut counted_at = clock::now();
        loop {
            clock::sleep(POLL_INTERVAL).await;
            let state = services.cluster.state();
            let Some(last) = state.lossy_rejoins.last() else {
                continue;
            };
            let is_resyncing = state.is_standby_resyncing();
            let is_urgent = !last.is_announced && !is_resyncing;
            if !services.cluster.is_manager()
                || (!is_urgent && clock::now() < counted_at + RECOUNT_INTERVAL)
            {
                continue;
            }

            recount(&services).await;
            counted_at = clock::now();
            if !is_resyncing || clock::wall_since(last.at_millis) >= RESYNC_WAIT {
                announce(&services).await;
            }
        }
    });
}

/// Brings the stored number up to date.
#[tandem_common::boxed]
pub(super) async fn recount(services: &CcrServices) {
    let state = services.cluster.state();
    let Some(last) = state.lossy_rejoins.last() else {
        return;
    };
    let count = count_pending(services, &state).await;
    let has_retired = state.retired_with_lost_writes().next().is_some();
    if count.is_complete && count.writes == 0 && !has_retired {
        store(services, LossCommand::Settle(last.at_millis)).await;
    } else if count != last.count {
        store(services, LossCommand::Count(last.at_millis, count)).await;
    }
}

/// Sends the event of the last rejoin, once.
async fn announce(services: &CcrServices) {
    let state = services.cluster.state();
    let Some(last) = state.lossy_rejoins.last().filter(|last| !last.is_announced) else {
        return;
    };
    let event = LostWritesEvent {
        writes: last.count.writes,
        retired_indices: state
            .retired_with_lost_writes()
            .map(|(_, retired)| retired.index.as_str())
            .collect(),
    };
    if event.writes == 0 && event.retired_indices.is_empty() {
        return;
    }
    if let Some(summary) = describe(&state, &state.cluster_name) {
        log::warn!(writes = event.writes, retired = ?event.retired_indices, "lost writes wait to be replayed or discarded");
        publish(services, &summary, &event);
        store(services, LossCommand::Announce(last.at_millis)).await;
    }
}

/// A command that fails is repeated after the next count.
#[tandem_common::boxed]
async fn store(services: &CcrServices, command: LossCommand) {
    let context = Context::background(ACTION).within(COMMIT_TIMEOUT);
    if let Err(error) = group::submit(services, &context, GroupCommand::Loss(command)).await {
        log::debug!(%error, "the count of lost writes is stored later");
    }
}
