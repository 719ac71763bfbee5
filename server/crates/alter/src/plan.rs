//! Plans an online reindex: what it changes, and what stands in its way.

use crate::control::{SEARCH, check_rate, reads_all, shown};
use crate::primaries::{GetDiskSpace, GetFollowers, GetSample, GetTotals, followers};
use crate::{repeats, shape, sink};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::admin::token_rule;
use tandem_action::admin::{dictionaries, vector_format};
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_action::monitor::follower_levels::followers_below;
use tandem_action::read::probes;
use tandem_action::security::caller::require_full_admin;
use tandem_action::write::staged::{self, CopiedDocument};
use tandem_api::alter::{AlterPlan, AlterRequest};
use tandem_common::feature_level;
use tandem_common::settings::catalogue::{
    DEFAULT_PIPELINE, DISK_THRESHOLD, FINAL_PIPELINE, NUMBER_OF_REPLICAS,
};
use tandem_common::units::format_bytes;
use tandem_common::{Context, Error, ErrorClass, Result, blocking};
use tandem_following::CcrServices;
use tandem_following::changes::ask_primaries;
use tandem_mapping::{DocumentLimits, Mapping, ParseMode};
use tandem_security::{access, audit};
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::alter::{AlterOptions, AlterProgress};
use tandem_state::command::alter::{AlterCommand, StartAlter};
use tandem_state::command::{Command, CreateIndex};
use tandem_state::{ClusterState, DiskLevel, IndexMetadata, IndexState, resolve};

const DEFAULT_MAX_HOLD: Duration = Duration::from_millis(300);
pub(crate) const SAMPLE_DOCUMENTS: usize = 1_000;
/// A plan searches for at most this many of the fields that it removes.
const REMOVED_FIELDS_MAX: usize = 100;
pub(crate) const WEAKENS_RULES: &str = "a role or token has a document rule, a field rule or a mask on the index, which the new mapping, analysis or \
    pipeline could weaken. An administrator can check them, and start with [accept_access_changes]";

/// Returns the plan, and the command that starts it. It tries about `sample_documents` of the
/// documents.
#[tandem_common::boxed]
pub(crate) async fn make(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &AlterRequest,
    sample_documents: usize,
) -> Result<(AlterPlan, Box<StartAlter>)> {
    let state = services.cluster.state();
    let old = state
        .indices
        .get(name)
        .filter(|index| !index.is_staged())
        .ok_or_else(|| Error::IndexNotFound {
            index: name.to_owned(),
        })?;
    require_permissions(services, context, name, request)?;
    check_rate(request.documents_per_second)?;
    let mut new = shape::new_index(&state, old, request)?;
    dictionaries::check(
        services,
        context,
        &new.settings,
        &new.mapping.to_json(),
        new.mapping.token_rule(),
    )
    .await?;
    vector_format::choose(&mut new);
    token_rule::fit_followers(services, context, &mut new).await;
    let changes_matching = request.pipeline.is_some() || shape::changes_matching(old, &new);
    let options = AlterOptions {
        mappings: Value::Object(request.mappings.clone().unwrap_or_default()).to_string(),
        pipeline: request.pipeline.clone(),
        documents_per_second: request.documents_per_second,
        max_hold: DEFAULT_MAX_HOLD,
        leaves_followers: request.leave_followers,
        may_weaken_rules: changes_matching && !request.accept_access_changes,
    };
    let mut plan = AlterPlan {
        index: name.to_owned(),
        shards_before: old.number_of_shards(),
        shards_after: u32::try_from(new.histories.len()).unwrap_or(u32::MAX),
        changes: shape::changes(old, &new),
        blockers: blockers(&state, old, &new),
        ..AlterPlan::default()
    };
    check_pipeline(&state, old, &new, request, &mut plan);
    if plan.blockers.is_empty() {
        check_followers(services, context, old, &mut plan).await?;
        check_disks(services, context, old, &new, &mut plan).await?;
        try_sample(
            services,
            context,
            (old, &new),
            request,
            sample_documents,
            &mut plan,
        )
        .await?;
    }
    if options.may_weaken_rules && shape::has_access_rules(&state, old) {
        plan.blockers.push(WEAKENS_RULES.to_owned());
    }
    if request
        .mappings
        .iter()
        .flatten()
        .any(|(key, _)| key.starts_with("dynamic") || key.ends_with("_detection"))
    {
        plan.warnings.push("fields that exist or appear before the switch keep the types that the old dynamic rules give them".to_owned());
    }
    if changes_matching {
        let filtered = old
            .aliases
            .iter()
            .filter(|(_, alias)| alias.filter.is_some());
        plan.warnings.extend(filtered.map(|(alias, _)| {
            format!("the filter of alias [{alias}] may match other documents afterwards")
        }));
    }
    // An earlier release that takes over refuses every alter of an index with that setting.
    if request.pipeline.is_some() {
        let older = followers_below(services, context, feature_level::RECORDED_PIPELINES).await;
        if older.is_empty() {
            repeats::record(&state, request, &mut new);
        }
    }
    let progress = AlterProgress {
        mapping_version: old.mapping.version,
        documents: plan.documents,
        ..AlterProgress::default()
    };
    let start = Box::new(StartAlter {
        source: old.uuid.clone(),
        settings_version: old.settings_version,
        target: new,
        options,
        progress,
    });
    if state.is_leader_index(old) {
        // The shard limit, and whatever else the command checks.
        let command = Command::Alter(Box::new(AlterCommand::Start(start.clone())));
        plan.blockers
            .extend(command.preview(&state).err().map(|error| error.to_string()));
    }
    Ok((plan, start))
}

pub(crate) fn require_permissions(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: &AlterRequest,
) -> Result<()> {
    let mut actions = vec![
        "indices:admin/mapping/put",
        "indices:admin/settings/update",
        SEARCH,
    ];
    if request.pipeline.is_some() {
        actions.push("indices:data/write/index");
    }
    access::require_index(&services.access, context, &actions, name)?;
    if !reads_all(services, context, name) {
        return Err(access::refusal(
            &services.access,
            context,
            &[context.action.0],
            &[name.to_owned()],
        ));
    }
    if request.accept_access_changes && services.cluster.state().security.is_some() {
        require_full_admin(services, context, "[accept_access_changes]")?;
    }
    Ok(())
}

pub(crate) fn is_system(index: &IndexMetadata) -> bool {
    index
        .backed_stream()
        .unwrap_or(&index.name)
        .starts_with('.')
}

fn keeps_source(mapping: &Mapping) -> bool {
    matches!(mapping.source_patterns(), ([], [])) && mapping.source_enabled()
}

/// Returns what the cluster state alone has against it. Pure.
fn blockers(state: &ClusterState, old: &IndexMetadata, new: &CreateIndex) -> Vec<String> {
    if !state.is_leader_index(old) {
        return vec!["the index is a follower; alter it in the cluster that leads".to_owned()];
    }
    let peer = state
        .group_of_leader(old)
        .filter(|group| group.options.synchronous)
        .map(|group| &group.peer.uuid);
    let rules = [
        (old.state == IndexState::Close, "the index is closed"),
        (is_system(old), "it is a system index"),
        (old.is_branch(), "the index belongs to a drill"),
        (
            !(0..old.number_of_shards()).all(|shard| state.is_primary_started(&old.uuid, shard)),
            "a primary shard is not active",
        ),
        (
            !keeps_source(&old.mapping),
            "the index does not keep the whole [_source]",
        ),
        (
            keeps_source(&old.mapping) && !keeps_source(&new.mapping),
            "the new mapping would not keep the whole [_source]",
        ),
        (
            old.mapping.timestamp_field() != new.mapping.timestamp_field(),
            "the timestamp field of a data stream cannot change",
        ),
        (
            state.pushes.contains_key(&old.uuid),
            "the index is pushed to another cluster; end the push or its migration first",
        ),
        (
            state
                .synchronous_followers(old)
                .keys()
                .any(|cluster| Some(cluster) != peer),
            "the index has a synchronous follower outside a replication group, which cannot follow the switch",
        ),
    ];
    let mut blockers: Vec<String> = rules
        .into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, reason)| reason.to_owned())
        .collect();
    if let Err(error) = resolve::refuse_blocked(
        &old.name,
        [state.metadata_blocks(old), state.read_blocks(old)].concat(),
    ) {
        blockers.push(error.to_string());
    }
    blockers
}

fn check_pipeline(
    state: &ClusterState,
    old: &IndexMetadata,
    new: &CreateIndex,
    request: &AlterRequest,
    plan: &mut AlterPlan,
) {
    let Some(pipeline) = request.pipeline.as_deref() else {
        return;
    };
    plan.changes
        .push(format!("each document goes through pipeline [{pipeline}]"));
    if !state.ingest_pipelines.contains_key(pipeline) {
        plan.blockers
            .push(format!("pipeline [{pipeline}] does not exist"));
    } else if [
        DEFAULT_PIPELINE.text(&old.settings),
        FINAL_PIPELINE.text(&old.settings),
    ]
    .contains(&pipeline)
    {
        plan.blockers.push(format!(
            "the index runs pipeline [{pipeline}] already, so it would run twice on a document"
        ));
    } else if ![
        DEFAULT_PIPELINE.text(&new.settings),
        FINAL_PIPELINE.text(&new.settings),
    ]
    .contains(&pipeline)
    {
        plan.warnings
            .push(format!("writes after the switch skip pipeline [{pipeline}], unless the new settings name it as [{DEFAULT_PIPELINE}]"));
    }
}

#[tandem_common::boxed]
async fn check_followers(
    services: &CcrServices,
    context: &Context,
    old: &IndexMetadata,
    plan: &mut AlterPlan,
) -> Result<()> {
    let state = services.cluster.state();
    let peer = state.group_of_leader(old).map(|group| &group.peer.uuid);
    let followers = followers(services, context, old).await?;
    let shards = ask_primaries(services, context, old, GetFollowers).await?;
    for consumer in shards
        .into_iter()
        .flat_map(|shard| shard.consumers)
        .collect::<BTreeSet<_>>()
    {
        plan.warnings.push(format!(
            "consumer [{consumer}] of [_changes] loses what it has not read at the switch, deletes too; it has to rebuild its copy from a snapshot"
        ));
    }
    for (_, name) in followers.iter().filter(|(uuid, _)| Some(*uuid) != peer) {
        plan.warnings.push(format!(
            "cluster [{name}] follows the index. A replication group takes the new index by itself. Any other follower has to be stopped, \
             or left behind with [leave_followers], and started anew after the switch. A delayed group cannot forward writes to it \
             until its delay has passed"
        ));
    }
    Ok(())
}

#[tandem_common::boxed]
async fn check_disks(
    services: &CcrServices,
    context: &Context,
    old: &IndexMetadata,
    new: &CreateIndex,
    plan: &mut AlterPlan,
) -> Result<()> {
    for totals in ask_primaries(services, context, old, GetTotals).await? {
        plan.documents += totals.documents;
        plan.size_in_bytes += totals.bytes;
    }
    let state = services.cluster.state();
    let copies = u64::from(
        state
            .data_nodes()
            .min(NUMBER_OF_REPLICAS.get(&new.settings).saturating_add(1)),
    );
    let shards = u64::from(plan.shards_after);
    let shard_bytes = plan.size_in_bytes.div_ceil(shards);
    // At worst, the other runs have all their copying before them.
    let mut reserved = 0;
    for alter in state.alters.values() {
        if let Some(other) = state
            .live_index(&alter.source)
            .filter(|other| alter.is_running() && other.uuid != old.uuid)
        {
            let totals = ask_primaries(services, &context.within(STATS_TIMEOUT), other, GetTotals)
                .await
                .unwrap_or_default();
            let copies = state
                .data_nodes()
                .min(other.number_of_replicas().saturating_add(1));
            reserved += totals.iter().map(|shard| shard.bytes).sum::<u64>() * u64::from(copies)
                / u64::from(state.data_nodes().max(1));
        }
    }
    let watermarks = Watermarks::new(&*state);
    let mut fitting = 0;
    let mut is_tight = false;
    for node in state.nodes.values() {
        if !node.is_data() {
            continue;
        }
        let (total, available) =
            ask(services, context, &node.id, GetDiskSpace, STATS_TIMEOUT).await?;
        let disk = state
            .disk_usage_with(&node.id, total, available)
            .after_adding(reserved);
        let is_high = |added| {
            DISK_THRESHOLD.get(&*state)
                && watermarks.has_reached(DiskLevel::High, &disk.after_adding(added))
        };
        is_tight |= is_high(2 * plan.size_in_bytes * copies / u64::from(state.data_nodes()));
        fitting += (1..=shards)
            .map(|count| count * shard_bytes)
            .take_while(|added| *added <= disk.available && !is_high(*added))
            .count() as u64;
    }
    if fitting < shards * copies {
        let needed = format_bytes(plan.size_in_bytes * copies);
        plan.blockers.push(format!(
            "the disks have no room for about {needed} more below the high watermark"
        ));
    } else if is_tight {
        plan.warnings.push("a disk will be near the high watermark, at which the old index is purged before its time".to_owned());
    }
    Ok(())
}

/// Returns a document for each field that the new mapping lacks. A rare field would slip through
/// the sample, and be mapped again.
#[tandem_common::boxed]
async fn documents_with_removed_fields(
    services: &CcrServices,
    old: &IndexMetadata,
    new: &CreateIndex,
) -> Result<Vec<CopiedDocument>> {
    let kept = shape::parts(new.mapping.to_json());
    let parts = shape::parts(old.mapping.to_json());
    let removed = parts
        .keys()
        .filter(|part| !kept.contains_key(*part))
        .filter_map(|part| shape::field_of(part));

    let mut documents = Vec::new();
    for field in removed.take(REMOVED_FIELDS_MAX) {
        let hit = match probes::document_with_field(services, &old.name, field).await {
            Ok(Some(hit)) => hit,
            Ok(None) => continue,
            // Only the sample can show a field that cannot be searched.
            Err(error) if error.class() == ErrorClass::Invalid => continue,
            Err(error) => return Err(error),
        };
        let source = hit.source.map(|source| source.get().to_owned());
        documents.push(CopiedDocument {
            shard: 0,
            id: hit.id,
            routing: hit.routing,
            version: 1,
            source,
        });
    }
    Ok(documents)
}

#[tandem_common::boxed]
async fn try_sample(
    services: &CcrServices,
    context: &Context,
    (old, new): (&IndexMetadata, &CreateIndex),
    request: &AlterRequest,
    documents: usize,
    plan: &mut AlterPlan,
) -> Result<()> {
    audit::index_read(
        &services.cluster.state(),
        context,
        context.action.0,
        &old.name,
    );
    let count = documents.div_ceil(old.shards.len());
    let mut sample = ask_primaries(services, context, old, |uuid, shard| {
        GetSample(uuid, shard, count)
    })
    .await?
    .concat();
    for document in documents_with_removed_fields(services, old, new).await? {
        if !sample.iter().any(|sampled| sampled.id == document.id) {
            sample.push(document);
        }
    }
    plan.sampled = sample.len() as u64;
    if plan.shards_before > 1
        && plan.shards_after != plan.shards_before
        && sample.iter().any(|document| document.routing.is_some())
    {
        plan.warnings.push(
            "documents have custom routing. If two with the same id meet in a new shard, the switch waits until one is deleted".to_owned(),
        );
    }
    let sample =
        staged::run_pipeline(services, old.name.clone(), request.pipeline.clone(), sample).await?;
    let mapping = new.mapping.clone();
    let limits = DocumentLimits::from_settings(&new.settings);
    let parse_all = move || {
        let mut refused = Vec::new();
        let mut dynamic = BTreeSet::new();
        for (document, error) in sample {
            let mut parse = || {
                sink::check_routing(&mapping, &document)?;
                let source = document.source.as_deref().unwrap_or_default().as_bytes();
                let parsed = mapping.parse_document_within(
                    &document.id,
                    source,
                    ParseMode::Strict,
                    limits,
                )?;
                dynamic.extend(
                    shape::parts(parsed.dynamic_update.clone().unwrap_or_default()).into_keys(),
                );
                parsed.check_routing(document.routing.as_deref())
            };
            refused.extend(
                error
                    .or_else(|| parse().err())
                    .map(|error| sink::refusal(&document, &error)),
            );
        }
        Ok((refused, dynamic))
    };
    let (refused, dynamic) = blocking::run(parse_all).await?;
    let kept = shape::parts(new.mapping.to_json());
    for field in shape::parts(old.mapping.to_json())
        .keys()
        .filter(|field| dynamic.contains(*field) && !kept.contains_key(*field))
    {
        plan.blockers.push(format!(
            "{field} is still in the documents, and would be mapped again; remove it with a pipeline, or set [dynamic] to [false]"
        ));
    }
    plan.refused = shown(&refused);
    let Some(first) = refused.first() else {
        return Ok(());
    };
    if refused.len() as u64 == plan.sampled {
        plan.blockers.push(format!(
            "the new index refuses every document of the sample, such as [{}]: {}",
            first.id, first.reason
        ));
    } else {
        let share = format!("{} of {}", refused.len(), plan.sampled);
        plan.warnings.push(format!("the new index refuses {share} sampled documents; the switch waits until they are updated or deleted"));
    }
    Ok(())
}
