//! Finds the deletions between two marks. Those by query are recorded, and those of bulk requests
//! are inferred. Pure.

use super::definitions::Collected;
use super::flush::Secured;
use crate::format::{ByQueryEvent, Catalogue, EventKind, Mark, MarkId, Pack, SAME_EVENT_MILLIS};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::IndexUuid;
use tandem_state::by_query::ByQueryStage;
use tandem_state::definitions::{Difference, Kind, Mismatch};
use tandem_state::{ClusterState, IndexMetadata};

/// An index has lost documents in large numbers if one mark has this many deletes, and they are
/// most of its operations.
const DELETES_MIN: u64 = 100;
/// How much earlier such a deletion may have begun. Without a bound, a steady trickle of deletes
/// would take it back by days.
const LEAD_MILLIS_MAX: i64 = 60_000;

/// What the writer remembers of the latest deletes.
#[derive(Default)]
pub(super) struct Deletes {
    /// The latest intervals of the indices that have had deletes, oldest first.
    steps: BTreeMap<IndexUuid, Vec<Step>>,
    /// The indices whose deletes in the newest mark were put down to a recorded request.
    last_explained: BTreeSet<IndexUuid>,
    /// Whether that mark is a consistent point.
    was_consistent: bool,
}

/// The operations of an index between two marks.
struct Step {
    before: MarkId,
    at_millis: i64,
    counts: Counts,
}

#[derive(Clone, Copy, Default)]
struct Counts {
    deletes: u64,
    writes: u64,
}

impl Counts {
    fn is_mass_deletion(self) -> bool {
        self.deletes >= DELETES_MIN && self.deletes > self.writes
    }
}

impl Deletes {
    /// Returns what has happened to documents since the mark `previous`, whose catalogue is
    /// `before`. An inferred deletion has the mark before the deletes that have led to it, if there
    /// were any.
    pub(super) fn events(
        &self,
        before: &Catalogue,
        previous: Option<MarkId>,
        packs: &[Pack],
        state: &ClusterState,
    ) -> Vec<(EventKind, Option<MarkId>)> {
        let Some(previous) = previous else {
            return Vec::new();
        };
        let explained = self.explained(before, previous, state);
        let mut events: Vec<_> = recorded(before, state)
            .into_iter()
            .map(|kind| (kind, None))
            .collect();
        for (uuid, counts) in count(packs) {
            // The first operations of an index that is new in the archive may be much older than
            // the previous mark.
            let Some(index) = before
                .indices
                .get(uuid)
                .filter(|index| Catalogue::is_visible(index))
            else {
                continue;
            };
            if counts.is_mass_deletion() && !explained.contains(uuid) {
                let (began, earlier) = lead(
                    self.steps.get(uuid).map(Vec::as_slice).unwrap_or_default(),
                    previous.at_millis,
                );
                events.push((
                    documents_deleted(index, counts.deletes + earlier, None),
                    began,
                ));
            }
        }
        events
    }

    /// Returns the indices whose deletes since the mark `previous` are put down to a recorded
    /// request.
    fn explained(
        &self,
        before: &Catalogue,
        previous: MarkId,
        state: &ClusterState,
    ) -> BTreeSet<IndexUuid> {
        let records = state
            .by_query
            .records
            .iter()
            .filter(|record| record.report.deletes);
        let active = records.filter(|record| {
            record.sequence > before.by_query_sequence || record.is_active(previous.at_millis)
        });
        // The last deletes of a request can reach the archive after its end.
        let is_late = |uuid: &&IndexUuid| {
            !self.was_consistent
                || before
                    .positions
                    .get(*uuid)
                    .is_some_and(|position| position.lacks.is_some())
        };
        active
            .map(|record| &record.index)
            .chain(self.last_explained.iter().filter(is_late))
            .cloned()
            .collect()
    }

    /// Records a mark that is written from `state`. `before` is the catalogue of the previous one.
    pub(super) fn note(&mut self, before: &Catalogue, mark: &Mark, state: &ClusterState) {
        let Some(previous) = mark.previous else {
            return;
        };
        let at_millis = mark.id.at_millis;
        self.last_explained = self.explained(before, previous, state);
        self.was_consistent = mark.is_consistent;
        for (uuid, counts) in count(&mark.packs) {
            let has_event = counts.is_mass_deletion() || self.last_explained.contains(uuid);
            // An event has told of these deletes, or the index cannot be restored to the time
            // before them.
            if has_event
                || before
                    .positions
                    .get(uuid)
                    .is_none_or(|position| position.lacks.is_some())
            {
                self.steps.remove(uuid);
            } else if counts.deletes > 0 || self.steps.contains_key(uuid) {
                self.steps.entry(uuid.clone()).or_default().push(Step {
                    before: previous,
                    at_millis,
                    counts,
                });
            }
        }
        self.forget_old_steps(at_millis);
    }

    fn forget_old_steps(&mut self, at_millis: i64) {
        self.steps.retain(|_, steps| {
            steps.retain(|step| at_millis - step.at_millis <= LEAD_MILLIS_MAX);
            steps.iter().any(|step| step.counts.deletes > 0)
        });
    }
}

/// Returns the reports of deletes and updates by query that a state has, and the mark with the
/// catalogue `before` does not.
pub(crate) fn recorded(before: &Catalogue, state: &ClusterState) -> Vec<EventKind> {
    let mut events = Vec::new();
    for record in state
        .by_query
        .records
        .iter()
        .filter(|record| record.sequence > before.by_query_sequence)
    {
        let index = before
            .indices
            .get(&record.index)
            .or_else(|| state.live_index(&record.index));
        let Some(index) = index
            .filter(|index| !index.is_branch() && Catalogue::name_before_deletion(index).is_none())
        else {
            continue;
        };
        let documents = if let ByQueryStage::Ended(documents) = record.report.stage {
            Some(documents)
        } else {
            None
        };
        let by_query = ByQueryEvent {
            task: record.report.task.clone(),
            deletes: record.report.deletes,
            has_start: record.start_sequence > Some(before.by_query_sequence),
            has_end: documents.is_some(),
            has_restore_point: record.has_restore_point,
        };
        events.push(documents_deleted(
            index,
            documents.unwrap_or(0),
            Some(by_query),
        ));
    }
    events
}

fn documents_deleted(
    index: &IndexMetadata,
    count: u64,
    by_query: Option<ByQueryEvent>,
) -> EventKind {
    let aliases = index.aliases.keys().cloned().collect();
    EventKind::DocumentsDeleted {
        name: index.name.clone(),
        uuid: index.uuid.clone(),
        count,
        aliases,
        by_query: by_query.map(Box::new),
    }
}

pub(crate) fn index_deleted(index: &IndexMetadata) -> EventKind {
    let name = Catalogue::name_before_deletion(index)
        .unwrap_or(&index.name)
        .to_owned();
    EventKind::IndexDeleted {
        name,
        uuid: index.uuid.clone(),
        aliases: index.aliases.keys().cloned().collect(),
    }
}

/// Follows the deletes back from a time, until they pause. Returns the mark since which they most
/// outnumber the writes, and their number.
fn lead(steps: &[Step], mut from_millis: i64) -> (Option<MarkId>, u64) {
    let mut sum = Counts::default();
    let mut surplus = 0;
    let mut found = (None, 0);
    for step in steps.iter().rev() {
        if from_millis - step.at_millis > SAME_EVENT_MILLIS {
            break;
        }
        if step.counts.deletes > 0 {
            from_millis = step.at_millis;
        }
        sum = Counts {
            deletes: sum.deletes + step.counts.deletes,
            writes: sum.writes + step.counts.writes,
        };
        if sum.deletes > sum.writes + surplus {
            (surplus, found) = (sum.deletes - sum.writes, (Some(step.before), sum.deletes));
        }
    }
    found
}

fn count(packs: &[Pack]) -> BTreeMap<&IndexUuid, Counts> {
    let mut by_index = BTreeMap::<&IndexUuid, Counts>::new();
    for span in packs.iter().flat_map(Pack::spans) {
        let counts = by_index.entry(&span.index).or_default();
        counts.deletes += span.deletes;
        counts.writes += span.count().saturating_sub(span.deletes);
    }
    by_index
}

/// Returns the indices and data streams that are gone, and which of those indices may have had more
/// than `before` has.
pub(super) fn of_indices(before: &Catalogue, now: &Catalogue, secured: &Secured) -> Vec<EventKind> {
    let mut events = Vec::new();
    // The switch of an online reindex is no deletion, nor is the end of its staged index.
    let staged = before.indices.values().filter(|index| index.is_staged());
    let switched: BTreeSet<&String> = staged
        .filter_map(|index| Some(&now.indices.get(&index.uuid)?.name))
        .collect();
    let is_deleted = |index: &IndexMetadata| Catalogue::name_before_deletion(index).is_some();
    let is_gone = |index: &IndexMetadata| {
        now.indices
            .get(&index.uuid)
            .is_none_or(|index| is_deleted(index))
    };
    let gone = before
        .visible_indices()
        .filter(|index| is_gone(index) && !switched.contains(&index.name));
    // An index that has come and gone between two marks appears only as a deleted one.
    let unseen = now
        .indices
        .values()
        .filter(|index| is_deleted(index) && !before.indices.contains_key(&index.uuid));
    for index in gone.chain(unseen) {
        events.push(index_deleted(index));
        let archived = before
            .positions
            .get(&index.uuid)
            .map(|position| &position.shards);
        let has_later_writes = now
            .positions
            .get(&index.uuid)
            .is_some_and(|position| Some(&position.shards) != archived);
        if archived.is_none() || secured.get(&index.uuid) != archived || has_later_writes {
            events.push(EventKind::MayLackWrites {
                uuid: index.uuid.clone(),
                is_resolved: false,
            });
        }
    }
    for uuid in before
        .finished_deletions()
        .filter(|uuid| !now.indices.contains_key(*uuid))
    {
        events.push(EventKind::MayLackWrites {
            uuid: uuid.clone(),
            is_resolved: true,
        });
    }
    for name in before
        .streams
        .keys()
        .filter(|name| !now.streams.contains_key(*name))
    {
        events.push(EventKind::DefinitionDeleted {
            kind: "data_stream".to_owned(),
            name: name.clone(),
        });
    }
    events
}

/// Returns the definitions that are gone. Events are not sealed, so they leave out tokens, whose
/// names are their ids.
pub(super) fn of_definitions(before: &Collected, now: &Collected) -> Vec<EventKind> {
    if before.sealed == now.sealed && before.plain == now.plain {
        return Vec::new();
    }
    let differences = [
        before.plain.differences(&now.plain),
        before
            .secrets
            .definitions
            .differences(&now.secrets.definitions),
    ]
    .concat();
    let is_told = |one: &Difference| {
        Kind::named(&one.kind).is_some_and(|kind| kind.is_restorable() && kind != Kind::ApiToken)
    };
    let gone = differences
        .into_iter()
        .filter(|one| one.mismatch == Mismatch::Missing && is_told(one));
    gone.map(|Difference { kind, name, .. }| EventKind::DefinitionDeleted { kind, name })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_deletes_are_remembered_for_a_minute() {
        let step = |second: i64| Step {
            before: MarkId {
                number: 0,
                at_millis: 0,
                tag: 0,
                is_full: false,
            },
            at_millis: second * 1_000,
            counts: Counts {
                deletes: 1,
                writes: 0,
            },
        };
        let steps =
            |name: &str, last: i64| (IndexUuid(name.to_owned()), (1..=last).map(step).collect());
        let mut deletes = Deletes {
            steps: [steps("busy", 100), steps("quiet", 30)].into(),
            ..Deletes::default()
        };
        deletes.forget_old_steps(100_000);
        let kept: Vec<_> = deletes
            .steps
            .iter()
            .map(|(index, steps)| (index.as_str(), steps[0].at_millis))
            .collect();
        assert_eq!(kept, [("busy", 40_000)]);
    }

    #[test]
    fn a_mass_deletion_begins_with_the_deletes_that_have_led_to_it() {
        // Each interval is the second of its end, its deletes and its writes. The mass deletion
        // follows second 30.
        for (intervals, expected) in [
            (vec![(30, 90, 0)], (Some(29), 90)),
            (vec![(15, 5, 0), (24, 90, 0), (27, 0, 20)], (Some(14), 95)),
            (vec![(5, 50, 0), (29, 90, 0)], (Some(28), 90)),
            (vec![(15, 90, 0), (22, 0, 1)], (None, 0)),
            (vec![(28, 1, 0), (29, 0, 500)], (None, 0)),
        ] {
            let step = |(second, deletes, writes): (i64, u64, u64)| Step {
                before: MarkId {
                    number: 0,
                    at_millis: (second - 1) * 1_000,
                    tag: 0,
                    is_full: false,
                },
                at_millis: second * 1_000,
                counts: Counts { deletes, writes },
            };
            let (began, deletes) = lead(
                &intervals.iter().copied().map(step).collect::<Vec<_>>(),
                30_000,
            );
            assert_eq!(
                (began.map(|mark| mark.at_millis / 1_000), deletes),
                expected,
                "{intervals:?}"
            );
        }
    }
}
