//! The drain before writes move to another cluster: the writes in flight end, and the successor
//! gets time to catch up.
//!
//! The caller says how to observe the successor, and decides what follows if it is still behind. A
//! promotion goes on and reports the loss; a workflow tries again or retreats.

use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::admin::block;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Result};
use tandem_state::{ClusterState, IndexMetadata, LeaderVersions, ReplicationEntry};

/// The pause between two observations of a follower.
pub const LOOK_INTERVAL: Duration = Duration::from_millis(100);
/// The same while clients wait for the end of the drain with their writes.
const HELD_INTERVAL: Duration = Duration::from_millis(20);
/// For how many indices the writes in flight are awaited at once.
const AT_ONCE: usize = 64;

/// The time that a successor has to catch up.
#[derive(Clone, Copy)]
pub struct Drain {
    began: Instant,
    limit: Duration,
    interval: Duration,
}

impl Drain {
    /// Begins a drain. Even with a limit of zero it observes once.
    pub fn within(limit: Duration) -> Self {
        Self {
            began: clock::now(),
            limit,
            interval: LOOK_INTERVAL,
        }
    }

    /// Begins a drain during which writes are held.
    pub fn of_held_writes(limit: Duration) -> Self {
        Self {
            interval: HELD_INTERVAL,
            ..Self::within(limit)
        }
    }

    /// The time that is left.
    pub fn left(self) -> Duration {
        self.limit.saturating_sub(self.began.elapsed())
    }

    /// Returns whether to observe again, and pauses first if so. A successor counts as behind only
    /// while it can still catch up.
    pub async fn goes_on(self, is_behind: bool) -> bool {
        let goes_on = is_behind && !self.left().is_zero();
        if goes_on {
            clock::sleep(self.interval).await;
        }
        goes_on
    }

    /// Observes the successor for as long as the drain [goes on](Self::goes_on). Returns the last
    /// observation.
    pub async fn run<T, F: Future<Output = T>>(
        self,
        mut observe: impl FnMut() -> F,
        is_behind: impl Fn(&T) -> bool,
    ) -> T {
        loop {
            let seen = observe().await;
            if !self.goes_on(is_behind(&seen)).await {
                return seen;
            }
        }
    }
}

/// Waits until the primaries of these indices know of the fence or block in `state`, and have
/// finished the writes that they admitted before.
#[tandem_common::boxed]
pub async fn finish_writes(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    indices: &[&Arc<IndexMetadata>],
) -> Result<()> {
    for some in indices.chunks(AT_ONCE) {
        futures::future::try_join_all(
            some.iter()
                .map(|index| block::drain(services, context, state, index)),
        )
        .await?;
    }
    Ok(())
}

/// Whether a follower has finished its bootstrap and its delta resyncs. Until then its checkpoints
/// say nothing.
pub fn is_copied(entry: &ReplicationEntry, index: &IndexMetadata) -> bool {
    index.all_shards_have_started() && !entry.is_resyncing()
}

/// Whether the settings and aliases that a follower has taken are as new as those `wanted`.
pub fn has_versions(taken: LeaderVersions, wanted: LeaderVersions) -> bool {
    taken.settings >= wanted.settings && taken.aliases >= wanted.aliases
}
