//! Lists what an operator may want to go back before: deletions, and gaps. It reads full marks, and
//! no pack.

use super::READS_MAX;
use super::reach::Extent;
use super::timelines::Period;
use crate::format::{Event, EventKind, Gap, MarkId, TimelineStore};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, Result, join_in_batches};

/// How many deletes by query, and how many updates, are kept for each index. An application may
/// send several a second.
const REQUESTS_MAX: usize = 100;

/// The events of some time.
#[derive(Clone, Debug, Default)]
pub struct Events {
    /// Oldest first.
    pub events: Vec<Event>,
    /// The marks that cannot be read. Their events are missing.
    pub problems: Vec<String>,
    /// How many earlier by-query requests are left out.
    pub omitted: u64,
}

/// The events of the marks from a full one to the next, and that first mark.
type Stretch = (Option<MarkId>, Vec<Event>);

/// Lists the events between two times in `newest` and the `earlier` timelines, which are newest
/// first. The time from the end of one to the first mark of the next is a gap.
#[tandem_common::boxed]
pub async fn across(
    newest: &Period,
    earlier: &[Period],
    from_millis: i64,
    to_millis: i64,
) -> Result<Events> {
    let mut all = between(&newest.store, newest.extent, from_millis, to_millis).await?;
    let mut next = newest.extent;
    for period in earlier {
        let before = period.extent.newest;
        let at_millis = next.oldest.at_millis;
        if at_millis < from_millis {
            break;
        }
        let mut found = between(
            &period.store,
            period.extent,
            from_millis,
            to_millis.min(period.until_millis),
        )
        .await?;
        // A former leader that returns records all its absence as a gap, although the next timeline
        // has most of that time.
        found.events.retain_mut(|event| {
            let spans_failover = matches!(event.kind, EventKind::Gap(_))
                && period.extent.failover_millis.is_some()
                && event.at_millis > at_millis;
            if spans_failover {
                event.at_millis = at_millis;
            }
            !(spans_failover && period.is_continued)
        });
        let is_seamless = period.is_continued && period.extent.covers(at_millis);
        if !is_seamless && before.at_millis <= to_millis.min(period.until_millis) {
            let gap = Gap {
                from_millis: before.at_millis,
                reason: "another timeline has begun".to_owned(),
            };
            found.events.push(Event {
                before,
                at_millis,
                kind: EventKind::Gap(gap),
            });
        }
        found.events.append(&mut all.events);
        found.problems.append(&mut all.problems);
        found.omitted += all.omitted;
        (all, next) = (found, period.extent);
    }
    Ok(all)
}

/// Lists the events of one timeline between two times that can still be undone.
pub async fn between(
    store: &TimelineStore,
    extent: Extent,
    from_millis: i64,
    to_millis: i64,
) -> Result<Events> {
    list(store, extent, from_millis, to_millis, None).await
}

/// Lists all events of a period. Besides the latest by-query requests, it keeps the first deletes
/// that began after `sought_millis`.
pub(crate) async fn of_period(period: &Period, sought_millis: Option<i64>) -> Result<Events> {
    list(
        &period.store,
        period.extent,
        i64::MIN,
        period.until_millis,
        sought_millis,
    )
    .await
}

#[tandem_common::boxed]
async fn list(
    store: &TimelineStore,
    extent: Extent,
    from_millis: i64,
    to_millis: i64,
    sought_millis: Option<i64>,
) -> Result<Events> {
    let mut full = store.full_marks().await?;
    full.retain(|id| *id > extent.oldest && id.at_millis >= from_millis);
    // A full mark tells of the marks before it, and the first mark after the time may be a full one
    // itself.
    let end = full
        .iter()
        .position(|id| id.at_millis > to_millis)
        .map(|after| after + 1)
        .filter(|end| *end < full.len());
    full.truncate(end.map_or(usize::MAX, |end| end + 1));
    let mut found = Events::default();
    // A full mark that nothing builds on tells of the same stretch as a later one, which replaces
    // it here.
    let mut stretches = BTreeMap::new();
    let mut batches = full.chunks(READS_MAX);
    loop {
        let reads: Vec<_> = batches
            .next()
            .unwrap_or_default()
            .iter()
            .map(|id| before_full(store, *id))
            .collect();
        let is_last = reads.is_empty();
        let mut read = join_in_batches(READS_MAX, reads).await;
        if is_last && end.is_none() {
            read.push(since_full(store, extent.newest).await);
        }
        for stretch in read {
            match stretch {
                Ok((first, events)) => {
                    stretches.insert(first, events);
                }
                Err(error @ Error::Corrupt { .. }) => found.problems.push(error.to_string()),
                Err(error) => return Err(error),
            }
        }
        // The last stretch may still be replaced.
        while (is_last || stretches.len() > 1)
            && let Some((_, events)) = stretches.pop_first()
        {
            found.append(&events, from_millis, to_millis, sought_millis);
        }
        if is_last {
            found
                .events
                .retain(|event| event.before >= extent.oldest && event.at_millis >= from_millis);
            return Ok(found);
        }
    }
}

impl Events {
    /// Adds later events, and drops the oldest by-query requests beyond [`REQUESTS_MAX`], except
    /// the first after `sought_millis`.
    fn append(
        &mut self,
        events: &[Event],
        from_millis: i64,
        to_millis: i64,
        sought_millis: Option<i64>,
    ) {
        if events.is_empty() {
            return;
        }
        events
            .iter()
            .for_each(|event| event.add_to(&mut self.events));
        let joined = join_reports(std::mem::take(&mut self.events));
        let sought = sought_millis
            .map(|millis| first_deletes_after(&joined, millis))
            .unwrap_or_default();
        let mut counts = BTreeMap::<_, usize>::new();
        for event in joined
            .into_iter()
            .rev()
            .filter(|event| event.before.at_millis <= to_millis)
        {
            if let EventKind::DocumentsDeleted {
                uuid,
                by_query: Some(by_query),
                ..
            } = &event.kind
            {
                let count = counts
                    .entry((uuid.clone(), by_query.deletes, by_query.has_end))
                    .or_default();
                *count += 1;
                if *count > REQUESTS_MAX && !sought.contains(&by_query.task.id) {
                    self.omitted += u64::from(event.at_millis >= from_millis);
                    continue;
                }
            }
            self.events.push(event);
        }
        self.events.reverse();
    }
}

/// Returns the task ids of the first deletes by query of each index after a time. One would not do,
/// as it may turn out to delete nothing.
fn first_deletes_after(events: &[Event], millis: i64) -> BTreeSet<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    let mut tasks = BTreeSet::new();
    for event in events {
        let EventKind::DocumentsDeleted {
            uuid,
            by_query: Some(by_query),
            ..
        } = &event.kind
        else {
            continue;
        };
        let count = counts.entry(uuid).or_default();
        if by_query.deletes
            && by_query.started_millis(event.before) > millis
            && *count < REQUESTS_MAX
        {
            *count += 1;
            tasks.insert(by_query.task.id.clone());
        }
    }
    tasks
}

/// Makes one event of the reports of each by-query task and index, and drops those that have
/// changed no document.
fn join_reports(events: Vec<Event>) -> Vec<Event> {
    let mut joined = Vec::<Event>::new();
    let mut places = BTreeMap::new();
    for mut event in events {
        if let EventKind::DocumentsDeleted {
            uuid,
            aliases,
            by_query: Some(later),
            ..
        } = &mut event.kind
        {
            let place = *places
                .entry((uuid.clone(), later.task.id.clone()))
                .or_insert(joined.len());
            if let Some(Event {
                before,
                kind:
                    EventKind::DocumentsDeleted {
                        aliases: former,
                        by_query: Some(first),
                        ..
                    },
                ..
            }) = joined.get(place)
            {
                aliases.clone_from(former);
                later.has_start = first.has_start;
                later.has_restore_point = first.has_restore_point;
                event.before = *before;
                joined[place] = event;
                continue;
            }
        }
        joined.push(event);
    }
    joined
        .retain(|event| !matches!(&event.kind, EventKind::DocumentsDeleted { count: 0, by_query: Some(by_query), .. } if by_query.has_end));
    joined
}

async fn before_full(store: &TimelineStore, id: MarkId) -> Result<Stretch> {
    let mark = store.mark(id).await?;
    Ok((mark.previous_full, mark.earlier_events))
}

async fn since_full(store: &TimelineStore, newest: MarkId) -> Result<Stretch> {
    let (mark, catalogue) = store.open(newest).await?;
    Ok((
        if newest.is_full {
            Some(newest)
        } else {
            mark.previous_full
        },
        catalogue.events,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::ByQueryEvent;
    use tandem_common::IndexUuid;
    use tandem_state::by_query::ByQueryTask;

    #[test]
    fn many_updates_are_cut_short_and_displace_no_deletion() {
        let mut found = Events::default();
        for second in 0..=150 {
            // The first and the last are the reports of one deletion.
            let deletes = second % 150 == 0;
            let task = ByQueryTask {
                id: (second % 150).to_string(),
                ..ByQueryTask::default()
            };
            let by_query = Some(Box::new(ByQueryEvent {
                task,
                deletes,
                has_start: second < 150,
                has_end: second > 0,
                has_restore_point: true,
            }));
            let kind = EventKind::DocumentsDeleted {
                name: "a".into(),
                uuid: IndexUuid("a".into()),
                count: 1,
                aliases: Vec::new(),
                by_query,
            };
            let before = MarkId {
                number: 0,
                at_millis: second,
                tag: 0,
                is_full: false,
            };
            found.append(
                &[Event {
                    before,
                    at_millis: second + 1,
                    kind,
                }],
                0,
                i64::MAX,
                None,
            );
        }
        assert_eq!((found.events.len(), found.omitted), (101, 49));
        assert_eq!(
            (found.events[0].before.at_millis, found.events[0].at_millis),
            (0, 151)
        );
    }
}
