//! The rejoins after a failover that may have lost acknowledged writes, until a person has dealt
//! with what they have set aside.
//!
//! The writes themselves are in files, which do not say why they were saved. So a file belongs to
//! the rejoin during which it was written.

use crate::retired::Retired;
use crate::{ClusterState, ShardDelta};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::IndexUuid;

/// By how much the clock of a node that saves a file may be behind the cluster manager's.
const CLOCK_SKEW_MILLIS: i64 = 5_000;

/// One such rejoin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LossyRejoin {
    /// When it was committed, in epoch milliseconds.
    pub at_millis: i64,
    /// When the next rejoin was.
    pub until_millis: Option<i64>,
    /// Whether the event about its lost writes was sent.
    pub is_announced: bool,
    /// The last count of the pending writes of this rejoin and the earlier ones.
    pub count: LostWriteCount,
}

/// How many lost writes nobody has replayed or discarded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostWriteCount {
    /// The number.
    pub writes: u64,
    /// Whether every shard had saved its lost writes, and every node has counted them.
    pub is_complete: bool,
}

/// What the failover before a rejoin has cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailoverLoss {
    /// The new leader has every acknowledged write.
    Lossless,
    /// That is not proven.
    Lossy,
}

impl ClusterState {
    /// Whether a file that was saved at this time may hold acknowledged writes.
    pub fn is_in_lossy_rejoin(&self, saved_at_millis: i64) -> bool {
        self.lossy_rejoins.iter().any(|rejoin| {
            saved_at_millis >= rejoin.at_millis - CLOCK_SKEW_MILLIS
                && rejoin
                    .until_millis
                    .is_none_or(|until| saved_at_millis < until)
        })
    }

    /// Iterates over the retired indices that may hold the only copy of acknowledged writes.
    pub fn retired_with_lost_writes(&self) -> impl Iterator<Item = (&IndexUuid, &Arc<Retired>)> {
        self.retired_indices()
            .filter(|(_, retired)| retired.has_lost_writes)
    }

    /// Whether a shard of the standby has yet to set aside what its leader lacks.
    pub fn is_standby_resyncing(&self) -> bool {
        let Some(group) = self.followed_standby_group() else {
            return false;
        };
        self.followers_of(group).into_iter().any(|(_, entry)| {
            entry
                .deltas
                .values()
                .any(|delta| matches!(delta, ShardDelta::Wanted { .. }))
        })
    }

    /// Records a rejoin, which has retired the indices that are not in `retired_before`.
    pub(crate) fn note_rejoin(
        &mut self,
        loss: FailoverLoss,
        retired_before: &[IndexUuid],
        at_millis: i64,
    ) {
        if let Some(last) = self.lossy_rejoins.last_mut() {
            last.until_millis.get_or_insert(at_millis);
        }
        if loss == FailoverLoss::Lossless {
            return;
        }

        let writes = self
            .lossy_rejoins
            .last()
            .map_or(0, |last| last.count.writes);
        let count = LostWriteCount {
            writes,
            is_complete: false,
        };
        self.lossy_rejoins.push(LossyRejoin {
            at_millis,
            until_millis: None,
            is_announced: false,
            count,
        });
        for (uuid, retired) in &mut self.retired {
            if retired.leader.is_none() && !retired.expires && !retired_before.contains(uuid) {
                Arc::make_mut(retired).has_lost_writes = true;
            }
        }
    }
}
