//! Decides which snapshots a policy deletes.

use super::definition::{POLICY_KEY, object, positive, text, time};
use crate::snapshots::SnapshotState;
use crate::snapshots::get::SnapshotInfo;
use serde_json::Value;
use std::time::Duration;
use tandem_common::settings::split_list;
use tandem_common::{Error, Result, pattern};

/// The `condition` of a policy's `deletion`.
pub(super) struct Retention {
    max_age: Option<Duration>,
    max_count: Option<i64>,
    min_count: i64,
    /// Snapshots with these names count as the policy's own.
    patterns: Vec<String>,
}

impl Retention {
    pub(super) fn parse(deletion: &Value) -> Result<Self> {
        let condition = &deletion["condition"];
        object(
            condition,
            "condition",
            &["max_age", "max_count", "min_count"],
        )?;
        let max_age = time(condition, "max_age")?;
        let max_count = positive(condition, "max_count")?;
        let min_count = positive(condition, "min_count")?.unwrap_or(1);
        if max_age.is_none() && max_count.is_none() {
            return Err(Error::illegal_argument(
                "Please provide max_age or max_count.",
            ));
        }
        if max_count.is_some_and(|most| most < min_count) {
            return Err(Error::illegal_argument(
                "max_count should be bigger than min_count.",
            ));
        }
        let patterns = text(deletion, "snapshot_pattern")?
            .map(split_list)
            .unwrap_or_default();
        Ok(Self {
            max_age,
            max_count,
            min_count,
            patterns,
        })
    }

    /// Returns the names of the expired ones among a repository's snapshots, which come oldest
    /// first. Only complete snapshots count towards `min_count`, so that a series of partial ones
    /// never displaces the last good one.
    pub(super) fn expired(
        &self,
        policy: &str,
        snapshots: &[SnapshotInfo],
        now_millis: i64,
    ) -> Vec<String> {
        let is_own = |info: &&SnapshotInfo| {
            info.header.metadata.as_ref().is_some_and(|metadata| {
                metadata[POLICY_KEY] == policy && info.header.name.starts_with(policy)
            }) || self
                .patterns
                .iter()
                .any(|wanted| pattern::matches(wanted, &info.header.name))
        };
        let stored =
            snapshots.iter().rev().filter(is_own).filter(|info| {
                matches!(info.state, SnapshotState::Success | SnapshotState::Partial)
            });
        let mut expired = Vec::new();
        let mut complete = 0;
        for (newer, info) in (0..).zip(stored) {
            let age = Duration::from_millis(
                u64::try_from(now_millis.saturating_sub(info.header.start_millis)).unwrap_or(0),
            );
            let is_due = self.max_count.is_some_and(|most| newer >= most)
                || self.max_age.is_some_and(|most| age > most);
            complete += i64::from(info.state == SnapshotState::Success);
            let is_protected = newer < self.min_count
                || (info.state == SnapshotState::Success && complete <= self.min_count);
            if is_due && !is_protected {
                expired.push(info.header.name.clone());
            }
        }
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use SnapshotState::{Failed, InProgress, Partial, Success};
    use serde_json::json;
    use tandem_state::snapshots::SnapshotHeader;

    /// One snapshot a second, named by its second.
    fn expired(condition: &Value, states: &[SnapshotState]) -> Vec<String> {
        let info = |(second, state): (i64, &SnapshotState)| SnapshotInfo {
            header: SnapshotHeader {
                name: format!("p-{second}"),
                metadata: Some(json!({POLICY_KEY: "p"})),
                start_millis: second * 1_000,
                ..SnapshotHeader::default()
            },
            state: *state,
            reason: None,
            indices: Vec::new(),
            end_millis: None,
            shards: 0,
            successful_shards: 0,
            failures: Vec::new(),
        };
        let all: Vec<SnapshotInfo> = (0..).zip(states).map(info).collect();
        Retention::parse(&json!({"condition": condition}))
            .unwrap()
            .expired("p", &all, 10_000)
    }

    #[test]
    fn the_newest_complete_snapshots_outlive_every_limit() {
        assert_eq!(
            expired(&json!({"max_count": 2}), &[Success; 4]),
            ["p-1", "p-0"]
        );
        assert_eq!(expired(&json!({"max_age": "9s"}), &[Success; 4]), ["p-0"]);
        assert_eq!(
            expired(&json!({"max_age": "1s", "min_count": 3}), &[Success; 4]),
            ["p-0"]
        );
        assert_eq!(
            expired(
                &json!({"max_count": 1}),
                &[Success, Success, Partial, Partial, Failed, InProgress]
            ),
            ["p-2", "p-0"]
        );
    }
}
