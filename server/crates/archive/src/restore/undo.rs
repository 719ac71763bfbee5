//! Chooses the deletion that a restore undoes for each index, alias or data stream: the latest,
//! unless another may be meant. Pure.

use super::RestoreRequest;
use super::deletions::LISTED_MAX;
use super::names::{IndexExpression, matched_name, stream_name};
use crate::format::{ByQueryEvent, Event, EventKind, MarkId, SAME_EVENT_MILLIS};
use crate::read::refusal;
use std::collections::BTreeMap;
use tandem_common::units::iso_time;
use tandem_common::{IndexUuid, Result};

/// The kind of definition under which an event names a data stream.
const STREAM: &str = "data_stream";

/// What comes back for one index, alias or data stream.
pub(super) struct UndoChoice {
    pub(super) name: String,
    /// The affected indices by name, each with the mark to restore it to.
    pub(super) indices: BTreeMap<String, (IndexUuid, MarkId)>,
    /// Set if documents were deleted. All that the name stood for at this mark then comes back, so
    /// that it can be searched as before.
    pub(super) whole_at: Option<MarkId>,
}

/// An event that concerns an index.
#[derive(Clone, Copy)]
struct Deletion<'a> {
    before: MarkId,
    at_millis: i64,
    index: &'a str,
    uuid: &'a IndexUuid,
    aliases: &'a [String],
    /// `None` if the index itself was deleted.
    documents: Option<u64>,
    by_query: Option<&'a ByQueryEvent>,
}

impl<'a> Deletion<'a> {
    fn from_event(event: &'a Event) -> Option<Self> {
        let (index, uuid, aliases, documents, by_query) = match &event.kind {
            EventKind::IndexDeleted {
                name,
                uuid,
                aliases,
            } => (name, uuid, aliases, None, None),
            EventKind::DocumentsDeleted {
                name,
                uuid,
                aliases,
                count,
                by_query,
            } => (name, uuid, aliases, Some(*count), by_query.as_deref()),
            _ => return None,
        };
        Some(Self {
            before: event.before,
            at_millis: event.at_millis,
            index,
            uuid,
            aliases,
            documents,
            by_query,
        })
    }

    fn is_whole_index(&self) -> bool {
        self.documents.is_none()
    }

    fn is_update(&self) -> bool {
        self.by_query.is_some_and(|by_query| !by_query.deletes)
    }

    /// Whether it deleted documents, or the index `name`. Aliases and data streams lose whole
    /// indices as a routine.
    fn is_loss_for(&self, name: &str) -> bool {
        !self.is_update() && (!self.is_whole_index() || self.index == name)
    }

    fn time_before(&self) -> String {
        iso_time(self.by_query.map_or(self.before.at_millis, |by_query| {
            by_query.before_millis(self.before)
        }))
    }

    fn describe(&self) -> String {
        let time = iso_time(self.at_millis);
        match (self.by_query, self.documents) {
            (Some(by_query @ ByQueryEvent { task, deletes, .. }), _) => {
                let verb = if *deletes { "delete" } else { "update" };
                let user = task
                    .user
                    .as_ref()
                    .map(|user| format!(" by [{user}]"))
                    .unwrap_or_default();
                format!(
                    "the {verb} by query on [{}]{user} at [{}]",
                    task.target,
                    iso_time(by_query.started_millis(self.before))
                )
            }
            (None, Some(count)) => format!(
                "the deletion of {count} documents of [{}] at [{time}]",
                self.index
            ),
            (None, None) => format!("the deletion of index [{}] at [{time}]", self.index),
        }
    }
}

/// Whether the events have a deletion of, or in, any index that is `named`.
pub(super) fn any_deleted(events: &[Event], named: &[String]) -> bool {
    let expression = IndexExpression::new(named);
    expression
        .included
        .iter()
        .any(|part| !matching(events, &expression, part).is_empty())
}

/// Refuses to undo an update by query, or the deletion of one index among several, if a `former`
/// timeline has a loss under the same name.
pub(super) fn refuse_across_timelines(
    former: &[Event],
    events: &[Event],
    named: &[String],
) -> Result<()> {
    let expression = IndexExpression::new(named);
    for part in &expression.included {
        let earlier = matching(former, &expression, part);
        for (name, deletions) in matching(events, &expression, part) {
            let Some(latest) = deletions.last().filter(|latest| !latest.is_loss_for(name)) else {
                continue;
            };
            let all: Vec<_> = earlier
                .get(name)
                .into_iter()
                .flatten()
                .chain(&deletions)
                .collect();
            // The clusters of a pair have different UUIDs for one index.
            let is_gone = |index: &str| {
                all.iter()
                    .any(|one| one.is_whole_index() && one.index == index)
            };
            if let Some(other) = all
                .iter()
                .rfind(|one| one.is_loss_for(name) && (latest.is_update() || !is_gone(one.index)))
            {
                return Err(ambiguous(name, latest, other));
            }
        }
    }
    Ok(())
}

/// Returns the deletions that one name or pattern reaches, oldest first, by the name through which
/// it does.
fn matching<'a>(
    events: &'a [Event],
    expression: &IndexExpression<'_>,
    part: &str,
) -> BTreeMap<&'a str, Vec<Deletion<'a>>> {
    let mut deletions: Vec<Deletion<'a>> = events.iter().filter_map(Deletion::from_event).collect();
    deletions.retain(|one| !expression.excludes(one.index, one.aliases));
    deletions.sort_by_key(|one| (one.before, one.is_whole_index()));
    let mut by_name = BTreeMap::<&str, Vec<Deletion<'a>>>::new();
    for deletion in deletions {
        if let Some(name) = matched_name(part, deletion.index, deletion.aliases) {
            by_name.entry(name).or_default().push(deletion);
        }
    }
    by_name
}

/// Chooses for one name or pattern of the request, and adds to `warnings` what is undone and what
/// is not.
pub(super) fn choose(
    events: &[Event],
    request: &RestoreRequest,
    part: &str,
    exists: impl Fn(&str) -> bool,
    warnings: &mut Vec<String>,
) -> Result<Vec<UndoChoice>> {
    let by_name = matching(events, &IndexExpression::new(&request.indices), part);
    let last_index_deletion = by_name
        .values()
        .flatten()
        .filter(|one| one.is_whole_index())
        .map(|one| one.before)
        .max();
    let mut choices = Vec::new();
    for (name, deletions) in &by_name {
        let Some(latest) = deletions.last() else {
            continue;
        };
        let choice = if latest.is_whole_index() {
            undo_indices(events, name, deletions, latest)?
        } else if request.rename.is_none()
            && last_index_deletion.is_some_and(|last| latest.before <= last || exists(latest.index))
        {
            // The pattern is meant for the indices that were deleted. One that exists would need
            // another name.
            warnings.push(format!(
                "[{name}] is restored only under another name, so {} is not undone",
                latest.describe()
            ));
            continue;
        } else {
            undo_documents(events, name, deletions, latest, warnings)?
        };
        warnings.extend(not_undone(&choice, deletions));
        choices.push(choice);
    }
    Ok(choices)
}

/// A data stream that lives on gets back all its deleted indices. One that was deleted, or an
/// alias, gets those that went last.
fn undo_indices(
    events: &[Event],
    name: &str,
    deletions: &[Deletion<'_>],
    latest: &Deletion<'_>,
) -> Result<UndoChoice> {
    let is_gone = |uuid: &IndexUuid| {
        deletions
            .iter()
            .any(|one| one.is_whole_index() && one.uuid == uuid)
    };
    if let Some(other) = deletions
        .iter()
        .rfind(|one| !one.is_update() && !is_gone(one.uuid))
    {
        return Err(ambiguous(name, latest, other));
    }
    let deletes_stream = |event: &&Event| matches!(&event.kind, EventKind::DefinitionDeleted { kind, name: stream } if kind == STREAM && stream == name);
    let since = if stream_name(latest.index) == Some(name) {
        events
            .iter()
            .rfind(deletes_stream)
            .map(|event| event.before)
    } else {
        Some(latest.before)
    };
    let mut indices = BTreeMap::new();
    for one in deletions
        .iter()
        .filter(|one| one.is_whole_index() && Some(one.before) >= since)
    {
        indices.insert(one.index.to_owned(), (one.uuid.clone(), one.before));
    }
    Ok(UndoChoice {
        name: name.to_owned(),
        indices,
        whole_at: None,
    })
}

fn undo_documents(
    events: &[Event],
    name: &str,
    deletions: &[Deletion<'_>],
    latest: &Deletion<'_>,
    warnings: &mut Vec<String>,
) -> Result<UndoChoice> {
    let what = latest.describe();
    // One request may have reached the indices of an alias or data stream one after another.
    let mut first = latest;
    for one in deletions.iter().rev().filter(|one| !one.is_whole_index()) {
        let is_same = match (latest.by_query, one.by_query) {
            (Some(own), Some(other)) => own.task.id == other.task.id,
            (None, None) => {
                first.before.at_millis.saturating_sub(one.at_millis) <= SAME_EVENT_MILLIS
            }
            _ => false,
        };
        if is_same {
            first = one;
        }
    }
    let mark = first.before;
    let time = first.time_before();
    if first.by_query.is_some_and(|by_query| !by_query.has_start) {
        return Err(refusal(format!(
            "this timeline does not have the start of {what}. To undo it, give [at] as [{time}]"
        )));
    }
    let mut earlier = deletions
        .iter()
        .filter(|one| one.before < mark && one.is_loss_for(name));
    if let Some(other) = earlier.rfind(|one| latest.is_update() || one.at_millis > mark.at_millis) {
        return Err(ambiguous(name, first, other));
    }
    warnings.push(format!("[{name}] comes back as it was before {what}"));
    let is_in_gap = events
        .iter()
        .any(|event| event.before == mark && matches!(event.kind, EventKind::Gap(_)));
    match first.by_query {
        None => warnings.push(format!("the start of {what} is inferred from the rate of deletes, so count the restored documents")),
        Some(by_query) if is_in_gap || !by_query.has_restore_point => {
            warnings.push(format!("[{name}] may lack writes after [{time}]: the archive has no later restore point before that request"));
        }
        Some(_) => {}
    }
    let indices = BTreeMap::from([(first.index.to_owned(), (first.uuid.clone(), mark))]);
    Ok(UndoChoice {
        name: name.to_owned(),
        indices,
        whole_at: Some(mark),
    })
}

fn ambiguous(name: &str, latest: &Deletion<'_>, other: &Deletion<'_>) -> tandem_common::Error {
    let advice = |one: &Deletion<'_>| {
        format!(
            "To undo {}, give [at] as [{}]",
            one.describe(),
            one.time_before()
        )
    };
    refusal(format!(
        "it is not clear which change of [{name}] is meant. {}. {}",
        advice(latest),
        advice(other)
    ))
}

/// Returns a warning for each earlier deletion, newest first.
fn not_undone(choice: &UndoChoice, deletions: &[Deletion<'_>]) -> Vec<String> {
    let name = &choice.name;
    let mut warnings = Vec::new();
    for one in deletions.iter().rev() {
        let mark = choice
            .whole_at
            .or_else(|| choice.indices.get(one.index).map(|(_, mark)| *mark));
        if mark.is_some_and(|mark| one.before < mark) {
            warnings.push(format!(
                "{} is not undone; to undo that instead, give [at] as [{}]",
                one.describe(),
                one.time_before()
            ));
        }
    }
    warnings.dedup();
    if warnings.len() > LISTED_MAX {
        let more = warnings.split_off(LISTED_MAX).len();
        warnings.push(format!("the list of deletions has {more} more of [{name}]"));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::by_query::ByQueryTask;

    /// Parses `KIND INDEX BEFORE END`. Marks are a minute apart, and each index has the alias
    /// `all`. The kind of a task is its id.
    fn event(text: &str) -> Event {
        let words: Vec<&str> = text.split(' ').collect();
        let name = words[1].to_owned();
        let uuid = IndexUuid(name.clone());
        let aliases = vec!["all".to_owned()];
        let kind = match words[0] {
            "index" => EventKind::IndexDeleted {
                name,
                uuid,
                aliases,
            },
            "stream" => EventKind::DefinitionDeleted {
                kind: STREAM.into(),
                name,
            },
            "bulk" => EventKind::DocumentsDeleted {
                name,
                uuid,
                aliases,
                count: 100,
                by_query: None,
            },
            id => {
                let task = ByQueryTask {
                    id: id.into(),
                    ..ByQueryTask::default()
                };
                let by_query = ByQueryEvent {
                    task,
                    deletes: id != "update",
                    has_start: id != "rest",
                    has_end: true,
                    has_restore_point: true,
                };
                EventKind::DocumentsDeleted {
                    name,
                    uuid,
                    aliases,
                    count: 1,
                    by_query: Some(Box::new(by_query)),
                }
            }
        };
        let millis = |word: &str| word.parse::<i64>().unwrap() * 60_000;
        let before = MarkId {
            number: words[2].parse().unwrap(),
            at_millis: millis(words[2]),
            tag: 0,
            is_full: false,
        };
        Event {
            before,
            at_millis: millis(words[3]),
            kind,
        }
    }

    #[test]
    fn a_new_timeline_does_not_make_a_routine_change_pass_for_the_deletion() {
        for (later, is_refused) in [("index b 3 4", true), ("index a 3 4", false)] {
            assert_eq!(
                refuse_across_timelines(&[event("delete a 1 2")], &[event(later)], &["all".into()])
                    .is_err(),
                is_refused,
                "{later}"
            );
        }
        for (later, is_refused) in [
            ("update a 3 4", true),
            ("purge a 3 4", false),
            ("update b 3 4", false),
        ] {
            assert_eq!(
                refuse_across_timelines(&[event("delete a 1 2")], &[event(later)], &["*".into()])
                    .is_err(),
                is_refused,
                "{later}"
            );
        }
    }

    #[test]
    fn the_latest_deletion_is_chosen_unless_another_may_be_meant() {
        let stream = "index .ds-s-000001 2 3, index .ds-s-000002 5 6, stream s 5 6";
        for (events, part, expected) in [
            ("index a 1 2, bulk b 2 3, index a 3 4", "*", "a:3"),
            ("index a 1 2, delete b 2 3", "*", "a:1 b:2"),
            ("index a 1 2, delete live 2 3, update live 3 4", "*", "a:1"),
            ("index a 1 2, index b 2 3", "all", "b:2"),
            ("purge a 1 2, index a 2 3", "a", "a:2"),
            (stream, "s", ".ds-s-000002:5"),
            (stream, ".ds-s-000001", ".ds-s-000001:2"),
            ("bulk a 1 2, purge a 2 3, delete a 3 9", "all", "a:3"),
            (
                "index .ds-s-000001 1 2, delete .ds-s-000002 3 9, delete .ds-s-000003 5 9",
                "s",
                ".ds-s-000002:3",
            ),
            (
                "bulk .ds-s-000001 1 2, bulk .ds-s-000002 2 3",
                "s",
                ".ds-s-000001:1",
            ),
            ("update a 1 2", "a", "a:1"),
            ("delete a 1 2, update a 3 4", "a", "refused"),
            ("delete a 1 9, purge a 3 4", "a", "refused"),
            (
                "delete .ds-s-000002 1 2, index .ds-s-000001 3 4",
                "s",
                "refused",
            ),
            ("rest a 1 2", "a", "refused"),
        ] {
            let parsed: Vec<Event> = events.split(", ").map(event).collect();
            let found = match choose(
                &parsed,
                &RestoreRequest::default(),
                part,
                |index| index == "live",
                &mut Vec::new(),
            ) {
                Ok(choices) => {
                    let indices = choices.iter().flat_map(|choice| &choice.indices);
                    indices
                        .map(|(name, (_, mark))| format!("{name}:{}", mark.number))
                        .collect::<Vec<_>>()
                        .join(" ")
                }
                Err(_) => "refused".to_owned(),
            };
            assert_eq!(found, expected, "{part} after {events}");
        }
    }
}
