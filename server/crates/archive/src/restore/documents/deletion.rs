//! Finds the delete by query that a restore of documents undoes, and the restore points around it.

use crate::format::{ByQueryEvent, Catalogue, Event, EventKind, MarkId};
use crate::read::timelines::Period;
use crate::read::{events, refusal};
use crate::restore::deletions::between_timelines;
use crate::restore::names::{IndexExpression, matched_name};
use crate::restore::{At, RestoreRequest};
use std::collections::BTreeMap;
use tandem_common::units::iso_time;
use tandem_common::{IndexUuid, Result};
use tandem_state::ClusterState;
use tandem_state::by_query::REPORT_INTERVAL;

/// How many restore points after a request are tried for a consistent one that has the index.
const STEPS_FORWARD_MAX: usize = 600;
/// How long the last batch of a request may have taken, if its end was never reported.
const LAST_BATCH_MILLIS: i64 = 10_000;

/// What a delete or update by query has done to one index.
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

    /// Returns the time and the catalogue of the first restore point that has all its deletes.
    /// `periods` are oldest first.
    #[tandem_common::boxed]
    pub(super) async fn catalogue_after(&self, periods: &[Period]) -> Result<(i64, Catalogue)> {
        // A request that has died with its node has reported shortly before its last write.
        let unreported_millis = if self.by_query.has_end {
            0
        } else {
            REPORT_INTERVAL.as_millis() as i64 + LAST_BATCH_MILLIS
        };
        let end_millis = self.reported_millis.saturating_add(unreported_millis);
        let period = periods[self.period..]
            .iter()
            .rfind(|period| period.extent.oldest.at_millis <= end_millis);
        let store = &period.unwrap_or(&periods[self.period]).store;

        let id = store.last_until(end_millis).await?.unwrap_or(self.before);
        let (mut mark, mut catalogue) = store.open(id).await?;
        for _ in 0..STEPS_FORWARD_MAX {
            let index = catalogue
                .indices
                .values()
                .find(|index| index.name == self.name);
            let position = index.and_then(|index| catalogue.positions.get(&index.uuid));
            if mark.is_consistent && position.is_none_or(|position| position.lacks.is_none()) {
                return Ok((mark.id.at_millis, catalogue));
            }
            let Some(next) = store.numbered(mark.id.number + 1).await? else {
                break;
            };
            mark = store.mark(next).await?;
            catalogue.apply(&mark);
        }
        Err(refusal(format!(
            "the archive has no whole restore point of [{}] just after the delete by query",
            self.name
        )))
    }
}

/// Returns deletes and updates by query on the indices that a request names, in the order in which
/// they began: the latest ones, and the first deletes after its time. `periods` are oldest first.
#[tandem_common::boxed]
pub(super) async fn list(
    state: &ClusterState,
    periods: &[Period],
    request: &RestoreRequest,
    warnings: &mut Vec<String>,
) -> Result<Vec<IndexDeletion>> {
    let sought_millis = if let At::Time(millis) = request.at {
        Some(millis)
    } else {
        None
    };
    if let Some((millis, first)) = sought_millis.zip(periods.first())
        && millis < first.extent.oldest.at_millis
    {
        let [time, oldest] = [millis, first.extent.oldest.at_millis].map(iso_time);
        return Err(refusal(format!(
            "[{time}] cannot be reached: the archive begins at [{oldest}]"
        )));
    }

    let expression = IndexExpression::new(&request.indices);
    let mut found = BTreeMap::<(String, String), IndexDeletion>::new();
    for (position, period) in periods.iter().enumerate() {
        let mut listed = events::of_period(period, sought_millis).await?;
        warnings.extend(
            listed
                .problems
                .iter()
                .map(|problem| format!("some deletions may be unknown: {problem}")),
        );
        if position > 0 && period.is_own(state) {
            listed
                .events
                .extend(between_timelines(state, &periods[position - 1], period));
        }

        for Event {
            before,
            at_millis,
            kind,
        } in listed.events
        {
            let EventKind::DocumentsDeleted {
                name,
                uuid,
                count,
                aliases,
                by_query: Some(by_query),
            } = kind
            else {
                continue;
            };
            let is_named = expression
                .included
                .iter()
                .any(|part| matched_name(part, &name, &aliases).is_some());
            if !is_named || expression.excludes(&name, &aliases) {
                continue;
            }
            let has_end = by_query.has_end;
            let deletes = by_query.deletes;
            let first = IndexDeletion {
                name,
                period: position,
                uuid,
                before,
                by_query: *by_query,
                documents: 0,
                reported_millis: 0,
            };
            // A request that was sent to a standby goes on after the failover, and ends in the next
            // timeline.
            let deletion = found
                .entry((first.by_query.task.id.clone(), first.name.clone()))
                .or_insert(first);
            deletion.by_query.has_end = has_end;
            deletion.by_query.deletes |= deletes;
            deletion.documents = count;
            deletion.reported_millis = at_millis;
        }
    }
    let mut deletions: Vec<IndexDeletion> = found.into_values().collect();
    deletions.sort_by_key(IndexDeletion::started_millis);
    Ok(deletions)
}

/// Returns the parts of one request: that with the id `task`, the first after the request's time,
/// or else the latest.
pub(super) fn choose(
    listed: &[IndexDeletion],
    request: &RestoreRequest,
    task: Option<&str>,
) -> Result<Vec<IndexDeletion>> {
    let mut deletions = listed.iter().filter(|one| one.by_query.deletes);
    let chosen = match (task, request.at) {
        (Some(task), _) => deletions.find(|one| one.by_query.task.id == task),
        (None, At::Time(millis)) => first_after(listed, millis),
        (None, _) => deletions.next_back(),
    };
    let Some(chosen) = chosen else {
        let after = if let At::Time(millis) = request.at {
            format!(" after [{}]", iso_time(millis))
        } else {
            String::new()
        };
        return Err(refusal(format!(
            "the archive has no delete by query on [{}]{after}. To undo another change, restore under another name",
            request.indices.join(",")
        )));
    };

    Ok(listed
        .iter()
        .filter(|one| one.by_query.deletes && one.by_query.task.id == chosen.by_query.task.id)
        .cloned()
        .collect())
}

fn first_after(listed: &[IndexDeletion], millis: i64) -> Option<&IndexDeletion> {
    listed
        .iter()
        .find(|one| one.by_query.deletes && one.started_millis() > millis)
}

/// Returns the time that selects the request whose first part this is. There is none if another
/// began in the same millisecond.
pub(super) fn selecting_millis(listed: &[IndexDeletion], first: &IndexDeletion) -> Option<i64> {
    let millis = first.started_millis().saturating_sub(1);
    first_after(listed, millis)
        .filter(|found| found.by_query.task.id == first.by_query.task.id)
        .map(|_| millis)
}

/// Returns a warning for each kind of other request on the index of `undone`, whose deletes are
/// undone up to `end_millis`.
pub(super) fn other_requests(
    listed: &[IndexDeletion],
    undone: &IndexDeletion,
    end_millis: i64,
) -> Vec<String> {
    let name = &undone.name;
    let start_millis = undone.before.at_millis;
    let others = || {
        listed
            .iter()
            .filter(|one| one.name == *name && one.by_query.task.id != undone.by_query.task.id)
    };
    let deletes = || others().filter(|one| one.by_query.deletes);
    let has_ended_before = |one: &IndexDeletion| one.reported_millis <= start_millis;
    let has_begun_after =
        |one: &IndexDeletion| one.by_query.before_millis(one.before) >= end_millis;

    let mut warnings = Vec::new();
    if let Some(earlier) = deletes().rfind(|one| has_ended_before(one)) {
        let time = iso_time(earlier.started_millis().saturating_sub(1));
        warnings.push(format!("earlier deletes by query on [{name}] are not undone; for the latest of them, give [at] as [{time}]"));
    }
    if deletes().any(|one| !has_ended_before(one) && !has_begun_after(one)) {
        warnings.push(format!("other deletes by query on [{name}] ran at the same time, and what they deleted then comes back too"));
    }
    if deletes().any(has_begun_after) {
        warnings.push(format!("later deletes by query on [{name}] are not undone, and did not see these documents: run them again"));
    }
    if others().any(|one| !one.by_query.deletes && !has_ended_before(one)) {
        warnings.push(format!("updates by query on [{name}] have run since, and did not see these documents: run them again for these"));
    }
    warnings
}
