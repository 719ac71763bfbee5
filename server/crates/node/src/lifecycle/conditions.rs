//! The conditions of transitions and rollovers, and the values that they are compared with.

use serde_json::{Value, json};
use std::time::Duration;
use tandem_action::Services;
use tandem_action::monitor::copy_stats::copy_stats;
use tandem_action::snapshots::policies::Schedule;
use tandem_common::{Context, units};
use tandem_state::IndexMetadata;
use tandem_state::lifecycle::Progress;

/// The quantity that a condition tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Measure {
    IndexAge,
    RolloverAge,
    StateAge,
    Documents,
    Size,
    PrimaryShardSize,
    NoAlias,
    /// The time since the index began to wait for a transition.
    Cron,
}

impl Measure {
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::IndexAge => "min_index_age",
            Self::RolloverAge => "min_rollover_age",
            Self::StateAge => "min_state_age",
            Self::Documents => "min_doc_count",
            Self::Size => "min_size",
            Self::PrimaryShardSize => "min_primary_shard_size",
            Self::NoAlias => "no_alias",
            Self::Cron => "cron",
        }
    }

    pub(super) fn needs_statistics(self) -> bool {
        matches!(self, Self::Documents | Self::Size | Self::PrimaryShardSize)
    }

    pub(super) fn is_age(self) -> bool {
        matches!(
            self,
            Self::IndexAge | Self::RolloverAge | Self::StateAge | Self::Cron
        )
    }
}

#[derive(Debug)]
pub(super) struct Condition {
    pub(super) measure: Measure,
    /// Milliseconds, documents or bytes; for `no_alias`, 1 or 0.
    pub(super) threshold: u64,
    /// For `cron`, which has no fixed threshold.
    pub(super) schedule: Option<Schedule>,
    /// The threshold as written in the policy.
    pub(super) written: Value,
}

/// The observed state of an index.
pub(super) struct Observed<'a> {
    pub(super) index: &'a IndexMetadata,
    pub(super) now_millis: i64,
    pub(super) progress: &'a Progress,
    /// The ages of the index and of its state count from this time at the earliest.
    pub(super) written_until_millis: Option<i64>,
    pub(super) primaries: Primaries,
}

/// The statistics of the primaries that responded. A missing primary can only delay a condition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Primaries {
    pub(super) documents: u64,
    bytes: u64,
    largest_bytes: u64,
}

impl Primaries {
    pub(super) async fn fetch(
        services: &Services,
        context: &Context,
        index: &IndexMetadata,
    ) -> Self {
        let state = services.cluster.state();
        let mut sum = Self::default();
        for ((node, _), copy) in copy_stats(services, context, vec![index.uuid.clone()]).await {
            if state
                .primary(&index.uuid, copy.shard)
                .is_some_and(|primary| primary.node.as_ref() == Some(&node))
            {
                sum.documents += copy.stats.docs;
                // The commit file of an empty shard must not meet a size condition.
                let bytes = if copy.stats.segments > 0 {
                    copy.stats.index_bytes()
                } else {
                    0
                };
                sum.bytes += bytes;
                sum.largest_bytes = sum.largest_bytes.max(bytes);
            }
        }
        sum
    }
}

impl Condition {
    /// `None` for the rollover age of an index that was never rolled over.
    fn current(&self, observed: &Observed<'_>) -> Option<u64> {
        let Observed {
            index,
            progress,
            primaries,
            ..
        } = observed;
        let age =
            |since: i64| u64::try_from(observed.now_millis.saturating_sub(since)).unwrap_or(0);
        let unwritten_age =
            |since: i64| age(since.max(observed.written_until_millis.unwrap_or(since)));
        Some(match self.measure {
            Measure::IndexAge => {
                unwritten_age(progress.age_origin().unwrap_or(index.creation_date))
            }
            Measure::RolloverAge => age(index
                .rollover_info
                .values()
                .map(|rollover| rollover.time)
                .min()
                .or(progress.rolled_over_at)?),
            Measure::StateAge => unwritten_age(progress.state.as_ref()?.1),
            Measure::Cron => age(progress.action.as_ref()?.start_time),
            Measure::Documents => primaries.documents,
            Measure::Size => primaries.bytes,
            Measure::PrimaryShardSize => primaries.largest_bytes,
            Measure::NoAlias => index.aliases.is_empty().into(),
        })
    }

    /// For `cron`, the time from the start of the wait to the first firing after it.
    fn threshold(&self, observed: &Observed<'_>) -> u64 {
        let Some((schedule, action)) = self
            .schedule
            .as_ref()
            .zip(observed.progress.action.as_ref())
        else {
            return self.threshold;
        };
        schedule
            .next(action.start_time)
            .map_or(u64::MAX, |firing| firing.abs_diff(action.start_time))
    }

    pub(super) fn holds(&self, observed: &Observed<'_>) -> bool {
        let threshold = self.threshold(observed);
        let holds = |current| {
            if self.measure == Measure::NoAlias {
                current == threshold
            } else {
                current >= threshold
            }
        };
        self.current(observed).is_some_and(holds)
    }

    /// Returns the time until an age condition will hold, if it does not yet.
    pub(super) fn due_in(&self, observed: &Observed<'_>) -> Option<Duration> {
        let missing = self
            .threshold(observed)
            .checked_sub(self.current(observed)?)?;
        (self.measure.is_age() && missing > 0).then(|| Duration::from_millis(missing))
    }

    /// An entry of `info.conditions`.
    pub(super) fn describe(&self, observed: &Observed<'_>) -> Value {
        let current = self.current(observed).unwrap_or(0);
        match self.measure {
            Measure::Size | Measure::PrimaryShardSize => {
                json!({"condition": self.written, "current": units::format_bytes(current)})
            }
            measure if measure.is_age() => {
                let current = units::format_time(Duration::from_millis(current));
                json!({"condition": self.written, "current": current, "creationDate": observed.index.creation_date})
            }
            _ => json!({"condition": self.threshold, "current": current}),
        }
    }
}
