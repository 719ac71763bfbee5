//! The end of the chain of marks that a writer extends, and the making of the next one. Pure.

use super::consistent_point::{Confirmed, View};
use super::draft::number_after;
use super::pack_indices::PackIndexer;
use super::retention::raise_floor;
use crate::format::{
    Catalogue, Changes, Event, EventKind, Gap, Mark, MarkId, Pack, PackIndex, Timeline,
};
use crate::status::Progress;
use std::sync::Arc;
use std::time::Duration;
use tandem_state::archive::ArchiveConfig;
use tandem_state::lineage::StatePosition;

/// A full mark comes at least after this many, which bounds the reads that opening a mark takes.
const FULL_EVERY: u64 = 600;
/// A mark that is this late, beyond two intervals, has a gap before it.
const LATE_MAX: Duration = Duration::from_secs(2);
/// How many gaps the status shows.
const GAPS_MAX: usize = 20;

/// What a writer knows of its newest mark.
#[derive(Default)]
pub(super) struct Chain {
    pub(super) catalogue: Arc<Catalogue>,
    pub(super) newest: Option<MarkId>,
    newest_full: Option<MarkId>,
    pub(super) floor: Option<MarkId>,
    /// Whether this writer has written a mark. Its first is a full one, by which a rival notices
    /// it.
    has_written: bool,
    /// Whether the newest mark is a consistent point.
    is_consistent: bool,
    /// The interval that it names.
    interval_millis: u32,
    /// The last time at which the cluster was seen to be as the newest mark says.
    pub(super) held_until_millis: i64,
    /// The cluster state at that time.
    held_state: Option<StatePosition>,
    /// The last time at which the cluster was seen to be as a consistent point with every index
    /// says.
    whole_until_millis: Option<i64>,
    gaps: Vec<(i64, i64, String)>,
    /// The record of the timeline, of which each full mark has a copy.
    record: Option<Box<Timeline>>,
    indexer: PackIndexer,
}

/// What a round has found and written.
pub(super) struct News {
    /// Its floors are those of the previous mark.
    pub(super) catalogue: Catalogue,
    pub(super) packs: Vec<Pack>,
    /// Each with the mark before it, if that is not the previous one.
    pub(super) events: Vec<(EventKind, Option<MarkId>)>,
    /// The reason for a gap, if there turns out to be one.
    pub(super) obstacle: String,
    /// Whether the mark may become the floor, as far as the bases under way are concerned.
    pub(super) may_be_floor: bool,
    /// A random number for the key.
    pub(super) tag: u32,
}

/// Returns the longest time between two marks that is no gap.
pub(super) fn silence_max(interval: Duration) -> Duration {
    2 * interval + LATE_MAX
}

impl Chain {
    /// Begins a timeline with the logs that it has `inherited`.
    pub(super) fn begin(record: Timeline, inherited: Catalogue) -> Self {
        Self {
            record: Some(Box::new(record)),
            catalogue: Arc::new(inherited),
            ..Self::default()
        }
    }

    /// Goes on from a mark that another writer has left.
    pub(super) fn after(record: Timeline, mark: &Mark, catalogue: Catalogue) -> Self {
        let lacks = catalogue
            .positions
            .values()
            .filter_map(|position| position.lacks.as_ref());
        let whole_until_millis = lacks
            .filter_map(|lack| lack.whole_at)
            .map(|id| id.at_millis)
            .min();
        let mut chain = Self {
            whole_until_millis,
            record: Some(Box::new(record)),
            ..Self::default()
        };
        mark.earlier_events
            .iter()
            .chain(&catalogue.events)
            .for_each(|event| chain.note_gap(event));
        chain.move_to(mark, catalogue);
        chain
    }

    /// Returns the time of a mark whose restore point was taken at `at_millis`. It is later if the
    /// clock has gone back.
    pub(super) fn time_for(&self, at_millis: i64) -> i64 {
        self.newest
            .map_or(at_millis, |newest| at_millis.max(newest.at_millis + 1))
    }

    /// Whether a catalogue says nothing new.
    pub(super) fn has(&self, catalogue: &Catalogue) -> bool {
        catalogue.changes_from(&self.catalogue) == Changes::default()
    }

    /// Whether the newest mark may stand for an idle time: a restore to a time needs a consistent
    /// point, and readers go by its interval.
    pub(super) fn may_rest(&self, interval: Duration) -> bool {
        self.is_consistent && u128::from(self.interval_millis) == interval.as_millis()
    }

    /// Whether the time before `view` is a gap. An equal catalogue does not rule that out: an index
    /// may have come and gone meanwhile.
    pub(super) fn has_missed(
        &self,
        view: &View,
        catalogue: &Catalogue,
        interval: Duration,
    ) -> bool {
        let silence = Duration::from_millis(
            u64::try_from(view.at_millis.saturating_sub(self.held_until_millis)).unwrap_or(0),
        );
        let is_unchanged = || view.state.position() == self.held_state && self.has(catalogue);
        self.newest.is_some() && silence > silence_max(interval) && !is_unchanged()
    }

    /// Records that the cluster was still as the newest mark says.
    pub(super) fn note_held(&mut self, at_millis: i64, state: Option<StatePosition>) {
        (self.held_until_millis, self.held_state) = (at_millis, state);
        if self.is_consistent && self.catalogue.is_whole() {
            self.whole_until_millis = Some(at_millis);
        }
    }

    /// Returns the next mark, with its catalogue.
    pub(super) fn next(
        &self,
        confirmed: &Confirmed,
        config: &ArchiveConfig,
        news: News,
    ) -> (Mark, Catalogue) {
        let News {
            mut catalogue,
            packs,
            mut events,
            obstacle,
            may_be_floor,
            tag,
        } = news;
        let number = number_after(self.newest);
        let at_millis = self.time_for(confirmed.view.at_millis);
        let since = |millis: i64| {
            Duration::from_millis(u64::try_from(at_millis.saturating_sub(millis)).unwrap_or(0))
        };
        let mut id = MarkId {
            number,
            at_millis,
            tag,
            is_full: false,
        };
        let is_due = |full: MarkId| {
            full.hour() != id.hour()
                || number >= full.number + FULL_EVERY
                || since(full.at_millis) >= config.retention / 2
        };
        let is_first_whole = may_be_floor && catalogue.floors.is_empty() && catalogue.is_whole();
        id.is_full = !self.has_written
            || is_first_whole
            || self.indexer.is_full()
            || self.newest_full.is_none_or(is_due);
        let is_late = self.has_missed(&confirmed.view, &catalogue, config.interval);
        let gap = is_late.then_some(Gap {
            from_millis: self.held_until_millis,
            reason: obstacle,
        });
        events.extend(gap.clone().map(|gap| (EventKind::Gap(gap), None)));
        let events: Vec<Event> = events
            .into_iter()
            .filter_map(|(kind, before)| {
                Some(Event {
                    before: before.or(self.newest)?,
                    at_millis,
                    kind,
                })
            })
            .collect();
        let floor = raise_floor(&mut catalogue, id, self.floor, config);
        if !may_be_floor {
            catalogue.floors.retain(|candidate| *candidate != id);
        }
        let (changes, earlier_events) = if id.is_full {
            (
                catalogue.changes_from(&Catalogue::default()),
                self.catalogue.events.clone(),
            )
        } else {
            catalogue.events.clone_from(&self.catalogue.events);
            (catalogue.changes_from(&self.catalogue), Vec::new())
        };
        events
            .iter()
            .for_each(|event| event.add_to(&mut catalogue.events));
        let state = &confirmed.view.state;
        let mark = Mark {
            id,
            previous: self.newest,
            previous_full: self.newest_full,
            floor,
            gap,
            is_consistent: confirmed.is_consistent,
            interval_millis: u32::try_from(config.interval.as_millis()).unwrap_or(u32::MAX),
            feature_level: state.feature_level,
            state: state.position(),
            changes,
            packs,
            events,
            earlier_events,
            timeline: if id.is_full {
                self.record.clone()
            } else {
                None
            },
        };
        (mark, catalogue)
    }

    /// Records that the next mark is written.
    pub(super) fn extend(&mut self, mark: &Mark, catalogue: Catalogue) {
        self.has_written = true;
        self.indexer.add(mark);
        mark.events.iter().for_each(|event| self.note_gap(event));
        self.move_to(mark, catalogue);
    }

    /// Returns the pack index that the last full mark has completed, once.
    pub(super) fn take_pack_index(&mut self) -> Option<(MarkId, PackIndex)> {
        self.indexer.complete.take()
    }

    fn move_to(&mut self, mark: &Mark, catalogue: Catalogue) {
        self.newest_full = if mark.id.is_full {
            Some(mark.id)
        } else {
            mark.previous_full
        };
        (self.newest, self.floor, self.catalogue) =
            (Some(mark.id), mark.floor, Arc::new(catalogue));
        (self.is_consistent, self.interval_millis) = (mark.is_consistent, mark.interval_millis);
        self.note_held(mark.id.at_millis, mark.state.clone());
    }

    fn note_gap(&mut self, event: &Event) {
        if let EventKind::Gap(gap) = &event.kind {
            self.gaps
                .push((gap.from_millis, event.at_millis, gap.reason.clone()));
            self.gaps.drain(..self.gaps.len().saturating_sub(GAPS_MAX));
        }
    }

    /// Returns what the status shows of the chain.
    pub(super) fn progress(&self) -> Progress {
        let catalogue = &self.catalogue;
        let lacks = catalogue.positions.iter().filter_map(|(uuid, position)| {
            Some((catalogue.indices.get(uuid)?, position.lacks.as_ref()?))
        });
        Progress {
            mark: self.newest.map(|newest| newest.number),
            restorable_from_millis: catalogue.floors.first().map(|first| first.at_millis),
            restorable_to_millis: if catalogue.floors.is_empty() {
                None
            } else {
                self.whole_until_millis
            },
            lacking: lacks
                .map(|(index, lack)| (index.name.clone(), lack.reason.clone()))
                .collect(),
            gaps: self.gaps.clone(),
            base_bytes: catalogue
                .shards()
                .filter_map(|(_, _, log, _)| log.base.files())
                .map(|base| base.bytes)
                .sum(),
            replay_operations: catalogue
                .shards()
                .map(|(_, _, log, position)| super::bases::replayed(log, position))
                .sum(),
            ..Progress::default()
        }
    }
}
