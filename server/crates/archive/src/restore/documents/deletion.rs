//! Finds the delete by query that a restore of documents undoes, and the restore points around it.

use crate::format::{ByQueryEvent, Catalogue, Event, EventKind, MarkId};
use crate::read::timelines::Period;
use crate::read::{events, refusal};
use crate::restore::deletions::between_timelines;
use crate::restore::names::{IndexExpression, matched_name};
use crate::restore::{At, RestoreRequest};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::units::iso_time;
use tandem_common::{IndexUuid, Result};
use tandem_state::ClusterState;
use tandem_state::by_query::REPORT_INTERVAL;

/// How many restore points after a request are tried for a consistent one that has the index.
const STEPS_FORWARD_MAX: usize = 600;
/// How long the last batch of a request may have taken, if its end was never reported.
const LAST_BATCH_MILLIS: i64 = 10_000;

/// What a delete by query has done to one index.
#[derive(Clone)]
pub(super) struct IndexDeletion {
    pub(super) name: String,
    /// The position of the period in which it began.
    pub(super) period: usize,
    /// The UUID of the index in that period.
    pub(super) uuid: IndexUuid,
    pub(super) before: MarkId,
    pub(super) by_query: ByQueryEvent,
    /// How many documents it has deleted, if it has ended.
    pub(super) documents: u64,
    /// The time of the restore point with its last report.
    reported_millis: i64,
}

impl IndexDeletion {
    pub(super) fn started_millis(&self) -> i64 {
        self.by_query.started_millis(self.before)
    }

    /// Returns the catalogue of the first restore point that has all its deletes. `periods` are oldest first.
    #[tandem_common::boxed]
    pub(super) async fn catalogue_after(&self, periods: &[Period]) -> Result<Catalogue> {
        // A request that has died with its node has reported shortly before its last write.
        let unreported_millis = if self.by_query.has_end { 0 } else { REPORT_INTERVAL.as_millis() as i64 + LAST_BATCH_MILLIS };
        let end_millis = self.reported_millis.saturating_add(unreported_millis);
        let period = periods[self.period..].iter().rfind(|period| period.extent.oldest.at_millis <= end_millis);
        let store = &period.unwrap_or(&periods[self.period]).store;

        let id = store.last_until(end_millis).await?.unwrap_or(self.before);
        let (mut mark, mut catalogue) = store.open(id).await?;
        for _ in 0..STEPS_FORWARD_MAX {
            let index = catalogue.indices.values().find(|index| index.name == self.name);
            let position = index.and_then(|index| catalogue.positions.get(&index.uuid));
            if mark.is_consistent && position.is_none_or(|position| position.lacks.is_none()) {
                return Ok(catalogue);
            }
            let Some(next) = store.numbered(mark.id.number + 1).await? else { break };
            mark = store.mark(next).await?;
            catalogue.apply(&mark);
        }
        Err(refusal(format!("the archive has no whole restore point of [{}] just after the delete by query", self.name)))
    }
}

/// Returns the deletes by query on the indices that a request names, in the order in which they began. `periods` are oldest first.
#[tandem_common::boxed]
pub(super) async fn list(
    state: &ClusterState,
    periods: &[Period],
    request: &RestoreRequest,
    warnings: &mut Vec<String>,
) -> Result<Vec<IndexDeletion>> {
    let expression = IndexExpression::new(&request.indices);
    let mut found = BTreeMap::<(String, String), IndexDeletion>::new();
    for (position, period) in periods.iter().enumerate() {
        let mut listed = events::between(&period.store, period.extent, i64::MIN, period.until_millis).await?;
        warnings.extend(listed.problems.iter().map(|problem| format!("some deletions may be unknown: {problem}")));
        if position > 0 && period.is_own(state) {
            listed.events.extend(between_timelines(state, &periods[position - 1], period));
        }

        for Event { before, at_millis, kind } in listed.events {
            let EventKind::DocumentsDeleted { name, uuid, count, aliases, by_query: Some(by_query) } = kind else { continue };
            let is_named = expression.included.iter().any(|part| matched_name(part, &name, &aliases).is_some());
            if !by_query.deletes || !is_named || expression.excludes(&name, &aliases) {
                continue;
            }
            let has_end = by_query.has_end;
            let first = IndexDeletion { name, period: position, uuid, before, by_query: *by_query, documents: 0, reported_millis: 0 };
            // A request that was sent to a standby goes on after the failover, and ends in the next timeline.
            let deletion = found.entry((first.by_query.task.id.clone(), first.name.clone())).or_insert(first);
            deletion.by_query.has_end = has_end;
            deletion.documents = count;
            deletion.reported_millis = at_millis;
        }
    }
    let mut deletions: Vec<IndexDeletion> = found.into_values().collect();
    deletions.sort_by_key(IndexDeletion::started_millis);
    Ok(deletions)
}

/// Returns the parts of one request: that with the id `task`, the first after the request's time, or else the latest.
pub(super) fn choose(
    deletions: &[IndexDeletion],
    request: &RestoreRequest,
    task: Option<&str>,
    warnings: &mut Vec<String>,
) -> Result<Vec<IndexDeletion>> {
    let chosen = match (task, request.at) {
        (Some(task), _) => deletions.iter().find(|one| one.by_query.task.id == task),
        (None, At::Time(millis)) => deletions.iter().find(|one| one.started_millis() > millis),
        (None, _) => deletions.last(),
    };
    let Some(chosen) = chosen else {
        let after = if let At::Time(millis) = request.at { format!(" after [{}]", iso_time(millis)) } else { String::new() };
        return Err(refusal(format!(
            "the archive has no delete by query on [{}]{after}. To undo another change, restore under another name",
            request.indices.join(",")
        )));
    };

    let (own, others): (Vec<_>, Vec<_>) = deletions.iter().cloned().partition(|one| one.by_query.task.id == chosen.by_query.task.id);
    if let Some(latest) = others.last() {
        let count = others.iter().map(|one| &one.by_query.task.id).collect::<BTreeSet<_>>().len();
        let time = iso_time(latest.by_query.before_millis(latest.before));
        warnings.push(format!("other deletes by query are not undone ({count}); for the latest of them, give [at] as [{time}]"));
    }
    Ok(own)
}
