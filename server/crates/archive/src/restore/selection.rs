//! Finds the timeline and the marks of a restore, and keeps the catalogues that it has read.

use super::deletions::{between_timelines, has_deletion, require_archived};
use super::{At, RestoreRequest, last_whole, undo};
use crate::format::{Catalogue, Event, MarkId, TimelineStore};
use crate::read::coverage::Coverage;
use crate::read::reach::Extent;
use crate::read::timelines::{Period, Survey, own_timeline};
use crate::read::{events, refusal};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_repository::Repository;
use tandem_state::ClusterState;
use tandem_state::archive::Succession;

/// Where a restore reads.
pub(super) struct Selection<'a> {
    pub(super) state: &'a ClusterState,
    pub(super) request: &'a RestoreRequest,
    pub(super) store: TimelineStore,
    pub(super) extent: Extent,
    /// The first and the last time that can be restored, across failovers without a gap.
    pub(super) restorable_millis: (i64, i64),
    /// The mark of the request. For [`At::BeforeDeletion`], the last one before which a deletion
    /// counts.
    pub(super) mark: MarkId,
    /// For [`At::BeforeDeletion`]: the events, oldest first.
    pub(super) events: Vec<Event>,
    /// The end of a message, which names the other timelines.
    pub(super) others: String,
    pub(super) warnings: Vec<String>,
    /// The last marks of the timeline and of those that have taken its place, newest first.
    pub(super) timeline_ends: Vec<(String, MarkId)>,
    catalogues: BTreeMap<MarkId, Arc<Catalogue>>,
}

impl<'a> Selection<'a> {
    pub(super) async fn of(
        state: &'a ClusterState,
        repository: Arc<Repository>,
        request: &'a RestoreRequest,
        coverage: &Coverage,
    ) -> Result<Selection<'a>> {
        let survey = Survey::of(&repository).await?;
        let time = match request.at {
            At::Time(millis) => Some(millis),
            // Without a writer that vouches for the present, it is a time like any other.
            At::Now if !matches!(coverage, Coverage::Until(_)) => Some(clock::wall_millis()),
            At::Now | At::Latest | At::BeforeDeletion => None,
        };
        let own = if request.is_whole() {
            None
        } else {
            own_timeline(state)
        };
        let (mut period, earlier) = survey
            .open(
                Arc::clone(&repository),
                request.timeline.as_deref(),
                time,
                own,
            )
            .await?;
        let mut warnings = request.warnings.clone();
        let mut events = Vec::new();
        let mut mark = match (request.mark, time) {
            (Some(number), _) => period.extent.mark_numbered(&period.store, number).await?,
            (None, Some(millis)) => {
                let found = match time_in(state, &period, coverage, millis) {
                    Ok(archived_millis) => {
                        period
                            .extent
                            .mark_at(&period.store, archived_millis, &mut warnings)
                            .await
                    }
                    Err(error) => {
                        return Err(
                            last_whole::with_advice(error, state, repository, request).await
                        );
                    }
                };
                match found {
                    Ok(mark) => mark,
                    Err(error) => {
                        // Across lossless failovers there is one range, and its timelines are of no
                        // interest.
                        let range = survey
                            .restorable_range(&period.store.timeline)
                            .filter(|(from, _)| millis < *from);
                        let error = range.map_or(error, |(from, _)| {
                            refusal(format!(
                                "[{}] cannot be reached: the archive begins at [{}]",
                                iso_time(millis),
                                iso_time(from)
                            ))
                        });
                        let error =
                            last_whole::with_advice(error, state, repository, request).await;
                        return Err(survey.point_elsewhere(error, &period.store.timeline, millis));
                    }
                }
            }
            (None, None) => {
                if request.at == At::BeforeDeletion && request.ignore_after_millis.is_none() {
                    require_archived(state, request, &period, coverage).await?;
                }
                warnings.extend(coverage.warning(state, &period));
                period.extent.newest
            }
        };
        if request.at == At::BeforeDeletion {
            if let Some(former) = earlier.first()
                && period.is_own(state)
            {
                events = between_timelines(state, former, &period);
            }
            events.extend(events_until(&period, mark.at_millis, &mut warnings).await?);
            // A restore reads one timeline: the newest in which any of its things was deleted.
            for former in earlier {
                let found = events_until(&former, former.until_millis, &mut warnings).await?;
                if !has_deletion(&found, request) {
                    continue;
                }
                if has_deletion(&events, request) {
                    undo::refuse_across_timelines(&found, &events, &request.indices)?;
                    let timeline = &former.store.timeline;
                    warnings.push(format!("timeline [{timeline}] has earlier deletions that match; name it as [timeline] to undo those"));
                } else {
                    warnings.push(format!(
                        "timeline [{}] ends at [{}]; if its cluster failed before archiving a later deletion, give that time as [at]",
                        former.store.timeline,
                        iso_time(former.until_millis)
                    ));
                    (mark, events) = (former.extent.newest, found);
                    period = former;
                }
            }
        }
        let Period { store, extent, .. } = period;
        warnings.extend(request.ignore_after_millis.map(|millis| {
            format!(
                "all that was written to the repository after [{}] is ignored",
                iso_time(millis)
            )
        }));
        let mut others = String::new();
        for other in survey
            .written()
            .filter(|line| line.record.id != store.timeline)
        {
            let is_successor = extent
                .continued_millis
                .is_some_and(|millis| mark.at_millis < millis && other.record.continues_parent());
            let is_rival = !other.has_rejoined && !is_successor;
            let overlaps = is_rival
                && other
                    .extent
                    .is_some_and(|theirs| theirs.newest.at_millis > extent.oldest.at_millis);
            if overlaps {
                warnings.push(format!("the archive also has timeline {}", other.summary()));
            }
            if request.at == At::BeforeDeletion
                || survey.restorable_range(&other.record.id)
                    != survey.restorable_range(&store.timeline)
            {
                others.extend(["; there is also timeline ", other.summary().as_str()]);
            }
        }
        let timeline_ends = timeline_ends(&survey, &store.timeline, extent.newest);
        let restorable_millis = survey
            .restorable_range(&store.timeline)
            .unwrap_or((extent.oldest.at_millis, extent.newest.at_millis));
        Ok(Selection {
            state,
            request,
            store,
            extent,
            restorable_millis,
            mark,
            events,
            others,
            warnings,
            timeline_ends,
            catalogues: BTreeMap::new(),
        })
    }

    /// Reads the catalogue of a mark.
    #[tandem_common::boxed]
    pub(super) async fn catalogue(&mut self, id: MarkId) -> Result<Arc<Catalogue>> {
        if let Some(known) = self.catalogues.get(&id) {
            return Ok(Arc::clone(known));
        }
        let (mark, catalogue) = self.store.open(id).await?;
        let time = iso_time(id.at_millis);
        self.state
            .require_feature_level(mark.feature_level, &format!("the archive at [{time}]"))?;
        if !mark.is_consistent {
            self.warnings.push(format!(
                "at [{time}] the shards are not of one instant, but up to an interval apart"
            ));
        }
        Ok(Arc::clone(
            self.catalogues
                .entry(id)
                .or_insert_with(|| Arc::new(catalogue)),
        ))
    }

    /// Returns the error for something that was not found at the time of the request.
    pub(super) fn not_found(&self, what: &str) -> tandem_common::Error {
        let timeline = &self.store.timeline;
        let others = &self.others;
        refusal(match self.request.at {
            At::BeforeDeletion => format!(
                "timeline [{timeline}] has no deletion of {what} {}{others}",
                self.extent.span()
            ),
            _ if others.is_empty() => format!(
                "the archive has no {what} at [{}]",
                iso_time(self.mark.at_millis)
            ),
            At::Latest | At::Now | At::Time(_) => {
                format!(
                    "timeline [{timeline}] has no {what} at [{}]{others}",
                    iso_time(self.mark.at_millis)
                )
            }
        })
    }
}

/// A restored copy counts only if its original wrote nothing after it began: otherwise it is a test
/// beside production.
fn timeline_ends(survey: &Survey, timeline: &str, newest: MarkId) -> Vec<(String, MarkId)> {
    let mut family = vec![timeline];
    let mut ends = vec![(timeline.to_owned(), newest)];
    for line in &survey.lines {
        let Some(parent) = line
            .record
            .parent
            .as_ref()
            .filter(|parent| family.contains(&parent.timeline.as_str()))
        else {
            continue;
        };
        if parent.cause != Succession::Copy
            || ends
                .iter()
                .all(|(_, end)| end.at_millis < line.record.began_millis)
        {
            family.push(&line.record.id);
            ends.extend(
                line.extent
                    .map(|extent| (line.record.id.clone(), extent.newest)),
            );
        }
    }
    ends.reverse();
    ends
}

/// Returns the time to look up for `millis`: that of the newest mark, if its writer has seen it
/// hold until then.
fn time_in(state: &ClusterState, period: &Period, coverage: &Coverage, millis: i64) -> Result<i64> {
    match coverage {
        _ if millis <= coverage.end_of(state, period) => Ok(millis.min(period.until_millis)),
        Coverage::Behind(reason) => {
            let time = iso_time(millis);
            let end = iso_time(period.until_millis);
            let advice = "Try again once its status has passed that time, or restore [latest]";
            Err(refusal(format!(
                "[{time}] cannot be reached yet: the archive ends at [{end}]: {reason}. {advice}"
            )))
        }
        Coverage::Until(_) | Coverage::Unknown => Ok(millis),
    }
}

async fn events_until(
    period: &Period,
    millis: i64,
    warnings: &mut Vec<String>,
) -> Result<Vec<Event>> {
    let found = events::between(&period.store, period.extent, i64::MIN, millis).await?;
    warnings.extend(
        found
            .problems
            .iter()
            .map(|problem| format!("some deletions may be unknown: {problem}")),
    );
    Ok(found.events)
}
