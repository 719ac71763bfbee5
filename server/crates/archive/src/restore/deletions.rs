//! Keeps a restore to before a deletion from undoing another deletion than the operator means.

use super::{RestoreRequest, definitions, undo};
use crate::format::{Catalogue, Event, EventKind, Key, MarkId, Secrets};
use crate::read::coverage::Coverage;
use crate::read::refusal;
use crate::read::timelines::Period;
use crate::write::events::{index_deleted, recorded};
use tandem_common::Result;
use tandem_common::units::iso_time;
use tandem_state::definitions::{Definitions, Kind, Mismatch};
use tandem_state::{ClusterState, IndexMetadata};

/// How many other deletions of one name a plan lists.
pub(super) const LISTED_MAX: usize = 5;

/// Whether the events have a deletion of anything that the request names.
pub(super) fn has_deletion(events: &[Event], request: &RestoreRequest) -> bool {
    undo::any_deleted(events, &request.indices)
        || definitions::any_deleted(events, &request.definitions)
}

/// Refuses a request whose latest deletion may be in no mark yet. `period` is the newest timeline.
#[tandem_common::boxed]
pub(super) async fn require_archived(
    state: &ClusterState,
    request: &RestoreRequest,
    period: &Period,
    coverage: &Coverage,
) -> Result<()> {
    let newest = period.extent.newest;
    let end = iso_time(period.until_millis);
    let advice = format!(
        "To go back to its end, give [at] as [{end}]; for earlier deletions, the time that their list shows"
    );
    if period.is_own(state) && !matches!(coverage, Coverage::Until(_)) {
        let (_, catalogue) = period.store.open(newest).await?;
        let event = |kind| Event {
            before: newest,
            at_millis: newest.at_millis,
            kind,
        };
        let gone: Vec<Event> = gone_since(state, &period.store.timeline, &catalogue)
            .into_iter()
            .map(event)
            .collect();
        if has_deletion(&gone, request) {
            return Err(refusal(format!(
                "the latest deletion is not archived: it came after [{end}], where the archive ends. {advice}"
            )));
        }
    }
    let Coverage::Behind(reason) = coverage else {
        return Ok(());
    };
    Err(refusal(format!(
        "the archive ends at [{end}], and may lack the latest deletion: {reason}. Try again once its status has passed the deletion. {advice}"
    )))
}

/// Returns the deletions of what a catalogue of this cluster's timeline has, and the cluster has no
/// more.
fn gone_since(state: &ClusterState, timeline: &str, catalogue: &Catalogue) -> Vec<EventKind> {
    let Some(config) = &state.archive.config else {
        return Vec::new();
    };
    // The indices of a standby have other UUIDs than those of its leader.
    let is_writer = config
        .timeline
        .as_ref()
        .is_some_and(|current| current.cluster_uuid == state.cluster_uuid);
    let is_here = |index: &IndexMetadata| {
        state
            .indices
            .get(&index.name)
            .is_some_and(|here| !is_writer || here.uuid == index.uuid)
    };
    let indices = catalogue.visible_indices().filter(|index| !is_here(index));
    let mut gone: Vec<_> = indices.map(|index| index_deleted(index)).collect();
    if is_writer {
        gone.extend(recorded(catalogue, state));
    }
    let secrets: Option<Secrets> = catalogue
        .secrets
        .as_ref()
        .and_then(|sealed| Key::parse(&config.key.0).ok()?.open(timeline, sealed).ok());
    let archived = Definitions::clone(&catalogue.definitions)
        .with_kinds_of(secrets.unwrap_or_default().definitions);
    for one in archived.differences(&Definitions::of_cluster(state)) {
        // Analysis files are not in the cluster state.
        if one.mismatch == Mismatch::Missing && one.kind != Kind::AnalysisFile.name() {
            gone.push(EventKind::DefinitionDeleted {
                kind: one.kind,
                name: one.name,
            });
        }
    }
    gone
}

/// Returns the by-query requests of this cluster between the `former` timeline and the first mark
/// of `period`. No mark has their start, and an earlier deletion must not be undone in their place.
pub(super) fn between_timelines(
    state: &ClusterState,
    former: &Period,
    period: &Period,
) -> Vec<Event> {
    let first = period.extent.oldest;
    let mut events = Vec::new();
    for mut kind in recorded(&Catalogue::default(), state) {
        if let EventKind::DocumentsDeleted {
            by_query: Some(by_query),
            ..
        } = &mut kind
            && !by_query.has_restore_point
            && (former.until_millis..first.at_millis).contains(&by_query.task.started_millis)
        {
            by_query.has_start = false;
            events.push(Event {
                before: first,
                at_millis: first.at_millis,
                kind,
            });
        }
    }
    events
}

/// Returns a warning for each deletion of one definition, other than that after the mark `chosen`,
/// newest first.
pub(super) fn others(events: &[Event], kind: Kind, wanted: &str, chosen: MarkId) -> Vec<String> {
    let subject = format!("{} [{wanted}]", kind.name());
    let describe = |event: &Event| {
        if !matches!(&event.kind, EventKind::DefinitionDeleted { kind: deleted, name } if deleted == kind.name() && name == wanted)
        {
            return None;
        }
        let [at, before, chosen] =
            [event.at_millis, event.before.at_millis, chosen.at_millis].map(iso_time);
        Some(format!(
            "{subject} comes back as of [{chosen}], but was also deleted at [{at}]; to undo that instead, give [at] as [{before}]"
        ))
    };
    let mut warnings: Vec<String> = events
        .iter()
        .rev()
        .filter(|event| event.before != chosen)
        .filter_map(describe)
        .collect();
    if warnings.len() > LISTED_MAX {
        let more = warnings.split_off(LISTED_MAX).len();
        warnings.push(format!(
            "the list of deletions has {more} more of {subject}"
        ));
    }
    warnings
}
