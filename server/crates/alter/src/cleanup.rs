//! The timers that do not depend on the driver of a run.

use crate::primaries::index_use;
use crate::{ACTION, submit};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, IndexUuid, Reconciler, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::alter::{AlterChange, AlterCommand};

/// How long an abandoned copy stays, so that the promotion that has opened it can end.
const ABANDONED_TIME: Duration = Duration::from_secs(5);
/// How often the nodes are asked whether an old index still has scrolls or points in time.
const READERS_TIME: Duration = Duration::from_secs(5 * 60);
const POLL_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// With the new index, the revision and the timeout. Every node runs it, in case the driver
    /// hangs or is gone.
    Hold(IndexUuid, u64, Duration),
    Abandoned(IndexUuid),
    Readers(IndexUuid),
}

pub(crate) fn start(services: &CcrServices) {
    let owned = services.clone();
    let mut timers = Reconciler::restarting(&services.tasks, "alter-timer");
    services.tasks.spawn("alter-timers", async move {
        let reconcile = |state: &ClusterState| {
            let holding = state.alters.values().filter(|alter| alter.holds_writes);
            let mut wanted: Vec<Timer> = holding
                .map(|alter| {
                    Timer::Hold(alter.target.clone(), alter.revision, alter.options.max_hold)
                })
                .collect();
            if owned.cluster.is_manager() {
                wanted.extend(
                    state
                        .kept_open
                        .iter()
                        .filter(|uuid| state.is_altered(uuid))
                        .cloned()
                        .map(Timer::Readers),
                );
                if state.operations.running().next().is_none() {
                    wanted.extend(
                        state
                            .abandoned_copies()
                            .into_iter()
                            .cloned()
                            .map(Timer::Abandoned),
                    );
                }
            }
            timers.reconcile(
                wanted.into_iter().map(|timer| (timer, ())),
                |timer: &Timer, ()| run(owned.clone(), timer.clone()),
            );
            POLL_INTERVAL
        };
        owned.cluster.for_each_state(reconcile).await;
    });
}

/// Runs until the cluster state no longer asks for the timer.
async fn run(services: CcrServices, timer: Timer) {
    let (time, command) = match timer {
        Timer::Hold(target, revision, timeout) => (
            timeout,
            AlterCommand::Change {
                target,
                revision: Some(revision),
                change: AlterChange::Release,
            },
        ),
        Timer::Abandoned(uuid) => (ABANDONED_TIME, AlterCommand::DropAbandoned(uuid)),
        Timer::Readers(uuid) => (READERS_TIME, AlterCommand::CloseOld(uuid)),
    };
    loop {
        clock::sleep(time).await;
        let context = Context::background(ACTION);
        if let AlterCommand::CloseOld(uuid) = &command
            && index_use(&services, &context, uuid).await.has_readers
        {
            continue;
        }
        if let Err(error) = submit(&services, &context, command.clone()).await {
            log::debug!(%error, "a timer of an alter runs again");
        }
    }
}
