//! The checks that begin by themselves, on the cluster manager. They wait while the archive lacks
//! an index, which has an alarm of its own.

use super::{ACTION, run};
use crate::status::{self, Phase};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, log};
use tandem_following::CcrServices;
use tandem_state::archive::Check;

const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time from the oldest restorable state to the first check. It lets the first bases
/// settle.
const FIRST_DELAY: Duration = Duration::from_secs(600);
/// The longest time from a check that has failed to the next.
const RETRY_DELAY: Duration = Duration::from_secs(3_600);
/// The pause after a check whose outcome was not recorded.
const FAILURE_PAUSE: Duration = Duration::from_secs(60);

/// Starts the loop.
pub(crate) fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("archive-checks", async move {
        let mut states = owned.cluster.watch();
        let mut from = None;
        while states
            .wait_for(|state| {
                state
                    .written_archive()
                    .is_some_and(|config| config.check_every.is_some())
            })
            .await
            .is_ok()
        {
            // A check ends with an error when the archive is stopped or the lead is handed over.
            // That is no failure.
            if is_due(&owned, &mut from).await
                && let Err(error) = run(&owned, Vec::new()).await
                && owned.cluster.state().written_archive().is_some()
            {
                log::warn!(%error, "the archive was not checked");
                clock::sleep(FAILURE_PAUSE).await;
            }
            clock::sleep(LOOK_INTERVAL).await;
        }
    });
}

/// `from` keeps the first restorable time that this node has seen. The present one may stay young,
/// under a short retention.
async fn is_due(services: &CcrServices, from: &mut Option<i64>) -> bool {
    if !services.cluster.is_manager() {
        return false;
    }
    let status = status::get(services, &Context::background(ACTION)).await;
    *from = from.or(status.progress.restorable_from_millis);
    let every = status.config.and_then(|config| config.check_every);
    let due = every
        .zip(*from)
        .map(|(every, from)| due_millis(every, status.last_check.as_ref(), from));
    status.phase == Phase::Running && due.is_some_and(|due| due <= clock::wall_millis())
}

/// Returns when the next check is due, for an archive that reaches back to `from_millis`. Pure.
fn due_millis(every: Duration, last: Option<&Check>, from_millis: i64) -> i64 {
    let (since, wait) = match last {
        None => (from_millis, every.min(FIRST_DELAY)),
        Some(check) if check.problem.is_some() => (check.at_millis, every.min(RETRY_DELAY)),
        Some(check) => (check.at_millis, every),
    };
    since.saturating_add(wait.as_millis() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_check_and_the_one_after_a_failure_come_early() {
        let passed = Check {
            at_millis: 5_000,
            ..Check::default()
        };
        let failed = Check {
            problem: Some("missing".into()),
            ..passed.clone()
        };
        let due = |seconds| {
            [None, Some(&passed), Some(&failed)]
                .map(|last| due_millis(Duration::from_secs(seconds), last, 1_000) / 1_000)
        };
        assert_eq!(due(86_400), [601, 86_405, 3_605]);
        assert_eq!(due(2), [3, 7, 7]);
    }
}
