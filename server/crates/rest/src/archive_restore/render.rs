//! The responses about an archive in a repository, and about restores from it. Times are epoch
//! milliseconds, some also as text.

use tandem_api::archive::{
    ArchiveEventJson, ArchiveParentJson, ArchiveTimelineJson, EventsJson, NotRestoredJson, OffJson,
    PlannedIndexJson, ProgressJson, RestoreFailureJson, RestoreJson, RestorePlanJson, RestoreState,
    RestoredDefinitionJson, RestoredDocumentsJson, RestoredDocumentsOfIndexJson, TimelinesJson,
};
use tandem_archive::format::{Event, EventKind};
use tandem_archive::read::events::Events;
use tandem_archive::read::timelines::{Line, Survey};
use tandem_archive::restore::documents::{DocumentsReport, IndexReport};
use tandem_archive::restore::{Failure, Plan, PlannedDefinition, PlannedIndex, Progress, Stage};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::archive::Succession;
use tandem_state::archive_restores::Switch;

pub(super) fn timelines_json(survey: &Survey, own: Option<&str>) -> TimelinesJson {
    let timeline = |Line {
                        record,
                        extent,
                        is_live,
                        ..
                    }: &Line| ArchiveTimelineJson {
        id: record.id.clone(),
        cluster_name: record.cluster_name.clone(),
        cluster_uuid: record.cluster_uuid.clone(),
        key_id: record.key_id.clone(),
        encrypted: Some(record.is_encrypted),
        parent: record.parent.as_ref().map(|parent| ArchiveParentJson {
            timeline: parent.timeline.clone(),
            cause: match parent.cause {
                Succession::Failover => "failover",
                Succession::Renewal => "renewal",
                Succession::Copy => "copy",
            }
            .to_owned(),
        }),
        is_live: *is_live,
        from_millis: extent.map(|extent| extent.oldest.at_millis),
        to_millis: extent.map(|extent| extent.newest.at_millis),
        restorable_from_millis: survey.restorable_range(&record.id).map(|(from, _)| from),
        restorable_to_millis: survey.restorable_range(&record.id).map(|(_, to)| to),
    };
    let chosen = survey
        .choose(None, own)
        .ok()
        .map(|line| line.record.id.clone());
    TimelinesJson {
        timelines: survey.lines.iter().map(timeline).collect(),
        chosen,
        problems: survey.problems.clone(),
    }
}

pub(super) fn events_json(
    timeline: String,
    (from_millis, to_millis): (i64, i64),
    found: Events,
    warning: Option<String>,
    other_timelines: Vec<String>,
) -> EventsJson {
    let event = |Event {
                     before,
                     at_millis,
                     kind,
                 }: Event| {
        let mut may_lack_writes = None;
        let mut before_millis = before.at_millis;
        let mut task = None;
        let mut started_millis = None;
        let (r#type, name, documents, reason) = match kind {
            EventKind::IndexDeleted { name, uuid, .. } => {
                may_lack_writes = Some(Event::may_lack_writes(&found.events, &uuid, before));
                ("index".to_owned(), Some(name), None, None)
            }
            EventKind::MayLackWrites { .. } => return None,
            EventKind::DefinitionDeleted { kind, name } => (kind, Some(name), None, None),
            EventKind::DocumentsDeleted {
                name,
                count,
                by_query: Some(by_query),
                ..
            } => {
                may_lack_writes = Some(!by_query.has_restore_point);
                before_millis = by_query.before_millis(before);
                started_millis = Some(by_query.started_millis(before));
                task = Some(by_query.task);
                let r#type = if by_query.deletes {
                    "documents"
                } else {
                    "updated_documents"
                };
                (
                    r#type.to_owned(),
                    Some(name),
                    by_query.has_end.then_some(count),
                    None,
                )
            }
            EventKind::DocumentsDeleted { name, count, .. } => {
                ("documents".to_owned(), Some(name), Some(count), None)
            }
            EventKind::Gap(gap) => ("gap".to_owned(), None, None, Some(gap.reason)),
        };
        Some(ArchiveEventJson {
            r#type,
            name,
            at: iso_time(at_millis),
            at_millis,
            before: iso_time(before_millis),
            before_millis,
            documents,
            may_lack_writes,
            reason,
            user: task.as_ref().and_then(|task| task.user.clone()),
            started_millis,
            target: task.map(|task| task.target),
        })
    };
    let events = found.events.iter().cloned().filter_map(event).collect();
    let omitted = (found.omitted > 0).then(|| {
        format!(
            "{} earlier by-query requests are left out; give an earlier [to]",
            found.omitted
        )
    });
    let warning = warning
        .into_iter()
        .chain(omitted)
        .reduce(|first, second| format!("{first}; {second}"));
    EventsJson {
        timeline,
        from_millis,
        to_millis,
        events,
        problems: found.problems,
        warning,
        other_timelines,
    }
}

pub(super) fn restore_json(plan: Plan, progress: Option<Progress>) -> RestoreJson {
    let index = |PlannedIndex {
                     name,
                     source,
                     at_millis,
                     shards,
                     bytes,
                     operations,
                 }| PlannedIndexJson {
        name,
        source,
        at_millis,
        shards,
        bytes,
        operations,
    };
    let definition = |PlannedDefinition { kind, name, action }| RestoredDefinitionJson {
        r#type: kind,
        name,
        action: action.name().to_owned(),
    };
    let plan = RestorePlanJson {
        timeline: plan.point.timeline,
        mark: plan.point.mark,
        at: iso_time(plan.point.at_millis),
        at_millis: plan.point.at_millis,
        whole_cluster: plan.is_whole,
        from_millis: plan.from_millis,
        to_millis: plan.to_millis,
        restorable_from_millis: Some(plan.restorable_millis.0),
        restorable_to_millis: Some(plan.restorable_millis.1),
        bytes: plan.indices.iter().map(|index| index.bytes).sum(),
        operations: plan.indices.iter().map(|index| index.operations).sum(),
        indices: plan.indices.into_iter().map(index).collect(),
        definitions: plan.definitions.into_iter().map(definition).collect(),
        left_out: plan
            .left_out
            .into_iter()
            .map(|(name, reason)| NotRestoredJson { name, reason })
            .collect(),
        estimated_millis: u64::try_from(plan.estimate.as_millis()).unwrap_or(u64::MAX),
        stays_off: if plan.is_whole {
            Switch::ALL.map(|switch| switch.name().to_owned()).into()
        } else {
            Vec::new()
        },
        warnings: plan.warnings,
    };
    let progress = progress.map(progress_json);
    RestoreJson {
        id: progress.as_ref().map(|progress| progress.id.clone()),
        plan,
        progress,
    }
}

pub(super) fn documents_json(report: DocumentsReport, dry_run: bool) -> RestoredDocumentsJson {
    let DocumentsReport {
        task,
        at_millis,
        from_millis,
        to_millis,
        indices,
        warnings,
    } = report;
    let index = |IndexReport {
                     name,
                     counts,
                     error,
                 }| RestoredDocumentsOfIndexJson {
        name,
        restored: counts.restored,
        skipped: counts.skipped,
        failed: counts.failed,
        failure_type: counts.failure_type,
        error: error.map(|error| error.to_string()),
    };
    RestoredDocumentsJson {
        dry_run,
        task: task.id,
        user: task.user,
        target: task.target,
        started_millis: task.started_millis,
        at_millis,
        from_millis,
        to_millis,
        restored: indices.iter().map(|index| index.counts.restored).sum(),
        skipped: indices.iter().map(|index| index.counts.skipped).sum(),
        indices: indices.into_iter().map(index).collect(),
        warnings,
    }
}

pub(super) fn progress_json(progress: Progress) -> ProgressJson {
    let Progress {
        restore,
        stage,
        shards_done,
        failures,
        usable,
        pending,
        time_left,
        is_archive_on,
    } = progress;
    let is_open = stage != Stage::Done;
    ProgressJson {
        id: restore.id,
        repository: restore.repository,
        timeline: restore.point.timeline,
        mark: restore.point.mark,
        at_millis: restore.point.at_millis,
        start_millis: restore.start_millis,
        state: match stage {
            Stage::Running => RestoreState::Running,
            Stage::Done => RestoreState::Done,
            Stage::Failed => RestoreState::Failed,
        },
        shards: restore.shards,
        shards_done,
        failures: failures
            .into_iter()
            .map(
                |Failure {
                     index,
                     shard,
                     reason,
                 }| RestoreFailureJson {
                    index,
                    shard,
                    reason,
                },
            )
            .collect(),
        usable_indices: is_open.then_some(usable),
        pending_indices: is_open.then_some(pending),
        time_left_millis: time_left.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
        archive_on: Some(is_archive_on),
        request_digest: restore.request_digest,
    }
}

pub(super) fn off_json(state: &ClusterState) -> OffJson {
    OffJson {
        off: state
            .snapshots
            .archive_restores
            .off
            .iter()
            .map(|switch| switch.name().to_owned())
            .collect(),
    }
}
