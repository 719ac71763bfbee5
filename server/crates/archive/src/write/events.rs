//! Finds the deletions between two marks. Pure.

use super::definitions::Collected;
use crate::format::{Catalogue, EventKind, Pack};
use std::collections::BTreeMap;
use tandem_common::IndexUuid;
use tandem_state::definitions::{Difference, Kind, Mismatch};

/// An index has lost documents in large numbers if one mark has this many deletes, and they are most of its operations.
const DELETES_MIN: u64 = 100;

/// Returns the indices and data streams that are gone, and the indices that have lost many documents.
pub(super) fn of_indices(before: &Catalogue, now: &Catalogue, packs: &[Pack]) -> Vec<EventKind> {
    let mut events = Vec::new();
    for index in before.indices.values().filter(|index| !now.indices.contains_key(&index.uuid)) {
        events.push(EventKind::IndexDeleted { name: index.name.clone(), uuid: index.uuid.clone() });
    }
    for name in before.streams.keys().filter(|name| !now.streams.contains_key(*name)) {
        events.push(EventKind::DefinitionDeleted { kind: "data_stream".to_owned(), name: name.clone() });
    }
    let mut counts = BTreeMap::<&IndexUuid, (u64, u64)>::new();
    for span in packs.iter().flat_map(Pack::spans) {
        let (deletes, all) = counts.entry(&span.index).or_default();
        (*deletes, *all) = (*deletes + span.deletes, *all + span.count());
    }
    for (uuid, (count, _)) in counts.into_iter().filter(|(_, (deletes, all))| *deletes >= DELETES_MIN && *deletes > *all / 2) {
        // The first operations of an index that is new in the archive may be much older than the previous mark.
        if let Some(index) = before.indices.get(uuid) {
            events.push(EventKind::DocumentsDeleted { name: index.name.clone(), uuid: uuid.clone(), count });
        }
    }
    events
}

/// Returns the definitions that are gone. Events are not sealed, so they leave out tokens, whose names are their ids.
pub(super) fn of_definitions(before: &Collected, now: &Collected) -> Vec<EventKind> {
    if before.sealed == now.sealed && before.plain == now.plain {
        return Vec::new();
    }
    let differences = [before.plain.differences(&now.plain), before.secrets.definitions.differences(&now.secrets.definitions)].concat();
    let is_told = |one: &Difference| Kind::named(&one.kind).is_some_and(|kind| kind.is_restorable() && kind != Kind::ApiToken);
    let gone = differences.into_iter().filter(|one| one.mismatch == Mismatch::Missing && is_told(one));
    gone.map(|Difference { kind, name, .. }| EventKind::DefinitionDeleted { kind, name }).collect()
}
