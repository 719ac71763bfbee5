//! Finds the timeline and the marks of a restore, and keeps the catalogues that it has read.

use super::{At, RestoreRequest};
use crate::format::{Catalogue, Event, MarkId, Shelf};
use crate::read::reach::Extent;
use crate::read::timelines::{Survey, own_timeline};
use crate::read::{events, refusal};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::units::iso_time;
use tandem_repository::Repository;
use tandem_state::ClusterState;

/// Where a restore reads.
pub(super) struct Selection<'a> {
    pub(super) state: &'a ClusterState,
    pub(super) request: &'a RestoreRequest,
    pub(super) shelf: Shelf,
    pub(super) extent: Extent,
    /// The mark of the request. For [`At::BeforeDeletion`], the last one before which a deletion counts.
    pub(super) mark: MarkId,
    /// For [`At::BeforeDeletion`]: the events, oldest first.
    pub(super) events: Vec<Event>,
    /// The end of a message, which names the other timelines.
    pub(super) others: String,
    pub(super) warnings: Vec<String>,
    catalogues: BTreeMap<MarkId, Arc<Catalogue>>,
}

impl<'a> Selection<'a> {
    pub(super) async fn of(state: &'a ClusterState, repository: Arc<Repository>, request: &'a RestoreRequest) -> Result<Selection<'a>> {
        let survey = Survey::of(&repository).await?;
        let time = if let At::Time(millis) = request.at { Some(millis) } else { None };
        let (shelf, extent) =
            survey.open(repository, request.timeline.as_deref(), time, own_timeline(state).filter(|_| !request.is_whole())).await?;
        let (mut warnings, mut events) = (Vec::new(), Vec::new());
        let mark = match (request.mark, time) {
            (Some(number), _) => extent.mark_numbered(&shelf, number).await?,
            (None, Some(millis)) => extent.mark_at(&shelf, millis, &mut warnings).await?,
            (None, None) => extent.newest,
        };
        if request.at == At::BeforeDeletion {
            let found = events::between(&shelf, extent, i64::MIN, mark.at_millis).await?;
            warnings.extend(found.problems.iter().map(|problem| format!("some deletions may be unknown: {problem}")));
            events = found.events;
        }
        let mut others = String::new();
        for other in survey.written().filter(|line| line.record.id != shelf.timeline) {
            let overlaps = other.extent.is_some_and(|theirs| theirs.newest.at_millis > extent.oldest.at_millis);
            warnings.extend(overlaps.then(|| format!("the archive also has timeline {}", other.summary())));
            others.extend(["; there is also timeline ", other.summary().as_str()]);
        }
        Ok(Selection { state, request, shelf, extent, mark, events, others, warnings, catalogues: BTreeMap::new() })
    }

    /// Reads the catalogue of a mark.
    #[tandem_common::boxed]
    pub(super) async fn catalogue(&mut self, id: MarkId) -> Result<Arc<Catalogue>> {
        if let Some(known) = self.catalogues.get(&id) {
            return Ok(Arc::clone(known));
        }
        let (mark, catalogue) = self.shelf.open(id).await?;
        let time = iso_time(id.at_millis);
        self.state.require_feature_level(mark.feature_level, &format!("the archive at [{time}]"))?;
        if !mark.is_moment {
            self.warnings.push(format!("at [{time}] the shards are not of one instant, but up to an interval apart"));
        }
        Ok(Arc::clone(self.catalogues.entry(id).or_insert_with(|| Arc::new(catalogue))))
    }

    /// Returns the error for something that was not found at the time of the request.
    pub(super) fn not_found(&self, what: &str) -> tandem_common::Error {
        let (timeline, others) = (&self.shelf.timeline, &self.others);
        refusal(match self.request.at {
            At::BeforeDeletion => format!("timeline [{timeline}] has no deletion of {what} {}{others}", self.extent.span()),
            At::Latest | At::Time(_) => format!("timeline [{timeline}] has no {what} at [{}]{others}", iso_time(self.mark.at_millis)),
        })
    }
}
