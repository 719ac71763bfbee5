//! The latest deletes and updates by query, from which the archive learns when each began.
//!
//! A task commits its start before its first write to an index. So a restore point whose state
//! lacks the record has none of those writes, whatever the clocks say, and whichever node is the
//! cluster manager by the next point.

use crate::ClusterState;
use crate::facts::Facts;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{IndexUuid, Result};

/// A task reports again before a write if its last report is older than this.
pub const REPORT_INTERVAL: Duration = Duration::from_secs(30);
/// A task that has not reported for this long is paused by its throttle, or has died with its node.
const ACTIVE_MILLIS: i64 = 120_000;
/// How many records are kept besides the latest of each index.
const OLDER_RECORDS_MAX: usize = 256;

/// The records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ByQueryLog {
    /// The number of reports so far.
    pub sequence: u64,
    /// One for each task and index, in the order of their last reports.
    pub records: Vec<Arc<ByQueryRecord>>,
}

/// A delete or update by query. It has no query, because it is archived without encryption.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ByQueryTask {
    /// A random id.
    pub id: String,
    /// Who sent it; `None` without security.
    pub user: Option<String>,
    /// The names in its URL.
    pub target: String,
    /// When it began, in epoch milliseconds.
    pub started_millis: i64,
}

/// What a task reports about one index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ByQueryReport {
    /// The task.
    pub task: ByQueryTask,
    /// How far it is.
    pub stage: ByQueryStage,
    /// Whether it deletes documents, as the script of an update may too.
    pub deletes: bool,
}

/// How far a task is with one index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ByQueryStage {
    /// It has written nothing yet.
    Starting,
    /// It is about to write more.
    Running,
    /// It has changed at most this many documents.
    Ended(u64),
}

/// The command that records a report. Applying it twice does no harm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecordByQuery {
    /// The index.
    pub index: IndexUuid,
    /// The report.
    pub report: ByQueryReport,
    /// Whether the archive took a restore point just before the task's first write.
    pub has_restore_point: bool,
}

/// What is known of one task and index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ByQueryRecord {
    /// The index.
    pub index: IndexUuid,
    /// The last report.
    pub report: ByQueryReport,
    /// Its number.
    pub sequence: u64,
    /// Its time, in epoch milliseconds.
    pub at_millis: i64,
    /// The number of the report of the start; `None` if that went to a former leader, or was
    /// dropped.
    pub start_sequence: Option<u64>,
    /// Whether the archive took a restore point just before the task's first write.
    pub has_restore_point: bool,
}

impl ByQueryLog {
    /// Whether nothing was ever recorded.
    pub fn is_empty(&self) -> bool {
        self.sequence == 0
    }
}

impl ByQueryRecord {
    /// Whether the task may be writing at this time.
    pub fn is_active(&self, millis: i64) -> bool {
        !matches!(self.report.stage, ByQueryStage::Ended(_))
            && millis.saturating_sub(self.at_millis) < ACTIVE_MILLIS
    }
}

impl RecordByQuery {
    pub(crate) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        let sequence = state.by_query.sequence + 1;
        let mut records = state.by_query.records.clone();
        let mut record = ByQueryRecord {
            index: self.index.clone(),
            report: self.report.clone(),
            sequence,
            at_millis: facts.at_millis,
            start_sequence: (self.report.stage == ByQueryStage::Starting).then_some(sequence),
            has_restore_point: self.has_restore_point,
        };
        if let Some(place) = records.iter().position(|known| {
            known.index == self.index && known.report.task.id == self.report.task.id
        }) {
            let known = records.remove(place);
            if matches!(known.report.stage, ByQueryStage::Ended(_)) {
                return Ok(());
            }
            record.start_sequence = known.start_sequence;
            record.has_restore_point = known.has_restore_point;
        }
        records.push(Arc::new(record));
        let mut seen = BTreeSet::new();
        let mut older = 0;
        records.reverse();
        records.retain(|record| {
            let is_latest =
                state.index_by_uuid(&record.index).is_some() && seen.insert(record.index.clone());
            older += usize::from(!is_latest);
            is_latest || older <= OLDER_RECORDS_MAX
        });
        records.reverse();
        state.by_query = Arc::new(ByQueryLog { sequence, records });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(state: &mut ClusterState, id: usize, stage: ByQueryStage) {
        let report = ByQueryReport {
            task: ByQueryTask {
                id: id.to_string(),
                ..ByQueryTask::default()
            },
            stage,
            deletes: true,
        };
        RecordByQuery {
            index: IndexUuid("a".into()),
            report,
            has_restore_point: true,
        }
        .apply(state, &Facts::new(1, 1))
        .unwrap();
    }

    #[test]
    fn a_repeated_report_moves_neither_the_start_nor_the_end_and_old_records_are_dropped() {
        let mut state = ClusterState::default();
        for stage in [
            ByQueryStage::Starting,
            ByQueryStage::Starting,
            ByQueryStage::Ended(7),
            ByQueryStage::Starting,
        ] {
            report(&mut state, 0, stage);
        }
        report(&mut state, 1, ByQueryStage::Running);
        let found: Vec<_> = state
            .by_query
            .records
            .iter()
            .map(|record| (record.start_sequence, record.report.stage))
            .collect();
        assert_eq!(
            found,
            [
                (Some(1), ByQueryStage::Ended(7)),
                (None, ByQueryStage::Running)
            ]
        );
        for id in 2..=OLDER_RECORDS_MAX {
            report(&mut state, id, ByQueryStage::Starting);
        }
        assert_eq!(state.by_query.records.len(), OLDER_RECORDS_MAX);
        assert_eq!(state.by_query.records[0].report.task.id, "1");
    }
}
