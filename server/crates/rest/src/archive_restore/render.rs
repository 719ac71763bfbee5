//! The responses about an archive in a repository, and about restores from it. Times are epoch milliseconds, some also as text.

use crate::framework::typed::response;
use tandem_archive::format::{Event, EventKind};
use tandem_archive::read::events::Events;
use tandem_archive::read::timelines::{Line, Survey};
use tandem_archive::restore::{Failure, Plan, PlannedDefinition, PlannedIndex, Progress};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::archive::Succession;
use tandem_state::archive_restores::Switch;

#[response]
pub(super) struct TimelinesJson {
    timelines: Vec<ArchiveTimelineJson>,
    /// The timeline whose latest state a restore takes. Absent if there is none, or if the operator has to choose.
    chosen: Option<String>,
    /// Why other timelines cannot be read.
    problems: Vec<String>,
}

#[response]
struct ArchiveTimelineJson {
    id: String,
    cluster_name: String,
    cluster_uuid: String,
    key_id: String,
    parent: Option<ArchiveParentJson>,
    is_live: bool,
    from_millis: Option<i64>,
    to_millis: Option<i64>,
}

#[response]
struct ArchiveParentJson {
    timeline: String,
    /// `failover`, `renewal` or `copy`.
    cause: &'static str,
}

#[response]
pub(super) struct EventsJson {
    timeline: String,
    from_millis: i64,
    to_millis: i64,
    events: Vec<ArchiveEventJson>,
    /// The marks that cannot be read.
    problems: Vec<String>,
    /// Set if the archive of this cluster has not reached the time of the request.
    warning: Option<String>,
    /// A description of each timeline that may have other events.
    other_timelines: Vec<String>,
}

#[response]
struct ArchiveEventJson {
    /// `index`, `data_stream`, `documents`, `gap`, or a kind of definition.
    r#type: String,
    name: Option<String>,
    at: String,
    at_millis: i64,
    /// The time to restore to.
    before: String,
    before_millis: i64,
    documents: Option<u64>,
    /// For an index: whether it may have acknowledged writes after `before`, which no restore brings back.
    may_lack_writes: Option<bool>,
    reason: Option<String>,
}

/// A dry run has only the plan.
#[response]
pub(super) struct RestoreJson {
    id: Option<String>,
    plan: RestorePlanJson,
    progress: Option<ProgressJson>,
}

#[response]
struct RestorePlanJson {
    timeline: String,
    mark: u64,
    at: String,
    at_millis: i64,
    whole_cluster: bool,
    /// What the timeline can reach.
    from_millis: i64,
    to_millis: i64,
    indices: Vec<PlannedIndexJson>,
    definitions: Vec<RestoredDefinitionJson>,
    left_out: Vec<NotRestoredJson>,
    bytes: u64,
    operations: u64,
    estimated_millis: u64,
    stays_off: Vec<&'static str>,
    warnings: Vec<String>,
}

#[response]
struct PlannedIndexJson {
    name: String,
    source: String,
    at_millis: i64,
    shards: u32,
    bytes: u64,
    operations: u64,
}

#[response]
struct RestoredDefinitionJson {
    r#type: String,
    name: String,
    /// `create`, `replace` or `delete`.
    action: &'static str,
}

#[response]
struct NotRestoredJson {
    name: String,
    reason: String,
}

#[response]
pub(super) struct ProgressJson {
    id: String,
    repository: String,
    timeline: String,
    mark: u64,
    at_millis: i64,
    start_millis: i64,
    /// `running`, `done` or `failed`.
    state: &'static str,
    shards: u32,
    shards_done: u32,
    failures: Vec<RestoreFailureJson>,
}

#[response]
struct RestoreFailureJson {
    index: String,
    shard: Option<u32>,
    reason: String,
}

#[response]
pub(super) struct RestoresJson {
    restores: Vec<ProgressJson>,
    off: Vec<&'static str>,
}

/// What a restore of the whole cluster still keeps off.
#[response]
pub(super) struct OffJson {
    off: Vec<&'static str>,
}

impl TimelinesJson {
    pub(super) fn of(survey: &Survey, own: Option<&str>) -> Self {
        let timeline = |Line { record, extent, is_live }: &Line| ArchiveTimelineJson {
            id: record.id.clone(),
            cluster_name: record.cluster_name.clone(),
            cluster_uuid: record.cluster_uuid.clone(),
            key_id: record.key_id.clone(),
            parent: record.parent.as_ref().map(|parent| ArchiveParentJson {
                timeline: parent.timeline.clone(),
                cause: match parent.cause {
                    Succession::Failover => "failover",
                    Succession::Renewal => "renewal",
                    Succession::Copy => "copy",
                },
            }),
            is_live: *is_live,
            from_millis: extent.map(|extent| extent.oldest.at_millis),
            to_millis: extent.map(|extent| extent.newest.at_millis),
        };
        let chosen = survey.choose(None, own).ok().map(|line| line.record.id.clone());
        Self { timelines: survey.lines.iter().map(timeline).collect(), chosen, problems: survey.problems.clone() }
    }
}

impl EventsJson {
    pub(super) fn of(
        timeline: String,
        (from_millis, to_millis): (i64, i64),
        found: Events,
        warning: Option<String>,
        other_timelines: Vec<String>,
    ) -> Self {
        let event = |Event { before, at_millis, kind }: Event| {
            let mut may_lack_writes = None;
            let (r#type, name, documents, reason) = match kind {
                EventKind::IndexDeleted { name, uuid } => {
                    may_lack_writes = Some(Event::may_lack_writes(&found.events, &uuid, before));
                    ("index".to_owned(), Some(name), None, None)
                }
                EventKind::MayLackWrites { .. } => return None,
                EventKind::DefinitionDeleted { kind, name } => (kind, Some(name), None, None),
                EventKind::DocumentsDeleted { name, count, .. } => ("documents".to_owned(), Some(name), Some(count), None),
                EventKind::Gap(gap) => ("gap".to_owned(), None, None, Some(gap.reason)),
            };
            let (at, before_millis) = (iso_time(at_millis), before.at_millis);
            let before = iso_time(before_millis);
            Some(ArchiveEventJson { r#type, name, at, at_millis, before, before_millis, documents, may_lack_writes, reason })
        };
        let events = found.events.iter().cloned().filter_map(event).collect();
        Self { timeline, from_millis, to_millis, events, problems: found.problems, warning, other_timelines }
    }
}

impl RestoreJson {
    pub(super) fn of(plan: Plan, progress: Option<Progress>) -> Self {
        let index = |PlannedIndex { name, source, at_millis, shards, bytes, operations }| PlannedIndexJson {
            name,
            source,
            at_millis,
            shards,
            bytes,
            operations,
        };
        let definition = |PlannedDefinition { kind, name, action }| RestoredDefinitionJson { r#type: kind, name, action: action.name() };
        let plan = RestorePlanJson {
            timeline: plan.point.timeline,
            mark: plan.point.mark,
            at: iso_time(plan.point.at_millis),
            at_millis: plan.point.at_millis,
            whole_cluster: plan.is_whole,
            from_millis: plan.from_millis,
            to_millis: plan.to_millis,
            bytes: plan.indices.iter().map(|index| index.bytes).sum(),
            operations: plan.indices.iter().map(|index| index.operations).sum(),
            indices: plan.indices.into_iter().map(index).collect(),
            definitions: plan.definitions.into_iter().map(definition).collect(),
            left_out: plan.left_out.into_iter().map(|(name, reason)| NotRestoredJson { name, reason }).collect(),
            estimated_millis: u64::try_from(plan.estimate.as_millis()).unwrap_or(u64::MAX),
            stays_off: if plan.is_whole { Switch::ALL.map(Switch::name).into() } else { Vec::new() },
            warnings: plan.warnings,
        };
        let progress = progress.map(ProgressJson::of);
        Self { id: progress.as_ref().map(|progress| progress.id.clone()), plan, progress }
    }
}

impl ProgressJson {
    pub(super) fn of(Progress { restore, stage, shards_done, failures }: Progress) -> Self {
        Self {
            id: restore.id,
            repository: restore.repository,
            timeline: restore.point.timeline,
            mark: restore.point.mark,
            at_millis: restore.point.at_millis,
            start_millis: restore.start_millis,
            state: stage.name(),
            shards: restore.shards,
            shards_done,
            failures: failures.into_iter().map(|Failure { index, shard, reason }| RestoreFailureJson { index, shard, reason }).collect(),
        }
    }
}

impl RestoresJson {
    pub(super) fn of(state: &ClusterState) -> Self {
        Self { restores: Progress::all(state).into_iter().map(ProgressJson::of).collect(), off: OffJson::of(state).off }
    }
}

impl OffJson {
    pub(super) fn of(state: &ClusterState) -> Self {
        Self { off: state.snapshots.archive_restores.off.iter().map(|switch| switch.name()).collect() }
    }
}
