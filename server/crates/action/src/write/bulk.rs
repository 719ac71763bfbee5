//! `indices:data/write/bulk`: writes many documents, each of which succeeds or fails independently.
//!
//! Checks permissions, runs ingest pipelines, auto-creates each missing index once, and groups the
//! items by shard in request order. The groups run concurrently. Results, including item failures,
//! are returned in request order.

use super::failures::FailureLimit;
use super::forward::UnknownNames;
use super::permissions::Permissions;
use super::shard_bulk::{Outcome, ShardBulk, ShardItem};
use super::validation::validate;
use super::versioning::VersionType;
use super::{DocumentAction, DocumentWrite, WriteResponse, forward, pipelines, route};
use crate::{RefreshPolicy, Services, streams, tenants};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::context::ACKNOWLEDGE_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{APPEND_ONLY, AUTO_CREATE_INDEX};
use tandem_common::{Action, Context, Error, ErrorKind, Result, budget, ids, pattern};
use tandem_security::access;
use tandem_shard::Condition;
use tandem_state::{ClusterState, IndexMetadata, IndexState, index_names, resolve};

/// Each item that is written through an alias gets a copy of its routing. A longer one counts as
/// indexing pressure.
const UNCOUNTED_ROUTING_BYTES_MAX: usize = 512;
/// How long a write waits for this node to learn of a switch that its primary has seen.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(10);

/// A bulk request. Items for the same document apply in order.
#[derive(Clone, Debug, Default)]
pub struct BulkRequest {
    /// The documents.
    pub items: Vec<DocumentWrite>,
    /// The `refresh` parameter.
    pub refresh: RefreshPolicy,
    /// `all`, or a number of copies that must be active first.
    pub wait_for_active_shards: Option<String>,
}

/// One outcome per document, in the order of the request.
#[derive(Clone, Debug)]
pub struct BulkResponse {
    /// How long it took, without the pipelines.
    pub took: Duration,
    /// How long the ingest pipelines took, if any ran.
    pub ingest_took: Option<Duration>,
    /// The outcomes.
    pub items: Vec<BulkItemResponse>,
}

/// The outcome of one document.
#[derive(Clone, Debug)]
pub struct BulkItemResponse {
    /// `index`, `create`, `update`, `delete`.
    pub action: &'static str,
    /// The concrete index, or the name as asked when it could not be resolved.
    pub index: String,
    /// The document id; `None` if the item failed before an id was generated.
    pub id: Option<String>,
    /// The item's response or error.
    pub outcome: Result<WriteResponse>,
}

/// Executes a bulk request. Item failures are reported in the response.
///
/// # Errors
/// The request as a whole is invalid (`action_request_validation_exception`), or the cluster is
/// read-only.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: BulkRequest,
) -> Result<BulkResponse> {
    run(services, context, request, Origin::Bulk).await
}

/// The API that the items came through. As in OpenSearch, it determines what the pipelines of an
/// update see.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// Pipelines see the `upsert` of an update.
    Bulk,
    /// Pipelines see the result of an update.
    Single,
}

/// The items of a request before they are routed to shards.
pub(super) struct Batch {
    pub(super) writes: Vec<DocumentWrite>,
    /// One for each write.
    pub(super) conditions: Vec<Condition>,
    /// The outcomes of the items that are not sent to any shard, by position.
    pub(super) settled: BTreeMap<usize, Result<WriteResponse>>,
}

/// Writes the items. Those that meet the switch of an online reindex start over, since the new
/// index has its own shards and pipelines.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &Services,
    context: &Context,
    request: BulkRequest,
    origin: Origin,
) -> Result<BulkResponse> {
    let began = clock::now();
    let mut before = services.cluster.state();
    let original = before.has_staged_indices().then(|| request.clone());
    let mut response = run_once(
        services,
        context,
        request,
        origin,
        original.as_ref().map(|_| &*before),
    )
    .await?;

    while let Some(original) = &original {
        let is_altered = |position: &usize| {
            response.items[*position]
                .outcome
                .as_ref()
                .is_err_and(|error| error.is(ErrorKind::IndexAltered))
        };
        let positions: Vec<usize> = (0..response.items.len()).filter(is_altered).collect();
        let Some(old) = positions
            .first()
            .and_then(|first| before.indices.get(&response.items[*first].index))
        else {
            break;
        };

        let has_switched =
            |state: &ClusterState| state.live_index(&old.uuid).is_none().then_some(());
        if services
            .cluster
            .wait_for(&context.within(SWITCH_TIMEOUT), has_switched)
            .await
            .is_none()
        {
            break;
        }

        before = services.cluster.state();
        let items = positions
            .iter()
            .map(|position| original.items[*position].clone())
            .collect();
        let again = BulkRequest {
            items,
            refresh: original.refresh,
            wait_for_active_shards: original.wait_for_active_shards.clone(),
        };
        let Ok(repeated) = run_once(services, context, again, origin, Some(&before)).await else {
            break;
        };
        for (position, item) in positions.into_iter().zip(repeated.items) {
            response.items[position] = item;
        }
        response.took = clock::now()
            .saturating_duration_since(began)
            .saturating_sub(response.ingest_took.unwrap_or_default());
    }

    services.requests.count_writes(&response.items);
    services.metric_history.count_write(response.took);
    Ok(response)
}

/// `before` is the state from before the pipelines, if an index is being altered.
#[tandem_common::boxed]
async fn run_once(
    services: &Services,
    context: &Context,
    request: BulkRequest,
    origin: Origin,
    before: Option<&ClusterState>,
) -> Result<BulkResponse> {
    let began = clock::now();
    let conditions = validate(&request.items)?;
    resolve::refuse_read_only(&services.cluster.state())?;

    // From here on each item has an outcome of its own, and a lack of memory fails only those that
    // are not sequenced yet.
    budget::commit();
    let mut batch = Batch {
        writes: request.items,
        conditions,
        settled: BTreeMap::new(),
    };
    let mut permissions = Permissions::new(services, context);
    permissions.check(&mut batch);

    // A follower resolves write aliases and missing indices first, because the index decides which
    // pipelines run.
    let mut unknown = UnknownNames::default();
    if !services.cluster.state().groups.is_empty() {
        forward::prepare(services, context, &mut batch).await;
        unknown = UnknownNames::of(&services.cluster.state(), &batch);
    }

    let failures = FailureLimit::new(services);
    let ingested = pipelines::run(services, context, &mut batch, origin, &failures).await;
    let ingest_took = ingested.as_ref().map(|ingested| ingested.took);
    if ingested.is_some() {
        // A pipeline may have chosen another index.
        permissions.check(&mut batch);
    }

    forward::refuse_left_out(&services.cluster.state(), context, &mut batch);
    let missing = create_missing(services, context, &batch, &unknown).await;

    // As in OpenSearch, the timeout covers only the wait for shards. Log shippers set short
    // timeouts.
    let preparation = clock::now()
        .saturating_duration_since(began)
        .saturating_sub(forward::counted_hold(services, context));
    let context = &Context {
        deadline: context.deadline + preparation,
        ..context.clone()
    };
    let state = services.cluster.state();

    // Each item gets its slot in the response now, in request order. A routed item holds a
    // placeholder until its shard responds.
    let mut items: Vec<BulkItemResponse> = Vec::with_capacity(batch.writes.len());
    let mut groups: BTreeMap<(&str, u32), ShardBulk> = BTreeMap::new();
    let mut routing_memory = None;
    for (position, (write, condition)) in batch.writes.into_iter().zip(batch.conditions).enumerate()
    {
        let action = write.action.name();
        if let Some(outcome) = batch.settled.remove(&position) {
            items.push(BulkItemResponse {
                action,
                index: write.index,
                id: write.id,
                outcome,
            });
            continue;
        }

        // An error names the index and the id as the client gave them.
        let mut requested_index = write.index.clone();
        let mut requested_id = write.id.clone();
        let routing_bytes = write.routing.as_ref().map_or(0, String::len);
        let routed = unknown
            .check(&state, position)
            .and_then(|()| route_item(&state, &missing, write, condition));
        let routed = routed.and_then(|routed| {
            // Any pipelines that ran were those of the old index. If an online reindex has switched
            // since, the item must start over.
            if let Some(old) = before.and_then(|before| before.indices.get(&routed.index.name)) {
                state
                    .refuse_altered(&old.uuid)
                    .inspect_err(|_| requested_index.clone_from(&old.name))?;
            }

            let added = routed
                .item
                .routing
                .as_ref()
                .map_or(0, String::len)
                .saturating_sub(routing_bytes);
            if added > UNCOUNTED_ROUTING_BYTES_MAX {
                routing_memory
                    .get_or_insert_with(|| services.enter(Action::BULK))
                    .grow(added as u64)?;
            }

            permissions.check_restrictions(routed.index, &routed.item.action)?;
            Ok(routed)
        });

        match routed {
            Ok(RoutedItem { index, shard, item }) => {
                items.push(BulkItemResponse {
                    action,
                    index: index.name.clone(),
                    id: Some(item.id.clone()),
                    outcome: Err(missing_outcome()),
                });
                let group = groups
                    .entry((index.name.as_str(), shard))
                    .or_insert_with(|| ShardBulk {
                        pipes_updates: origin == Origin::Single,
                        first_operation_id: ids::operation_id(),
                        ..ShardBulk::new(Arc::clone(index), shard, request.refresh)
                    });
                group.fixed_mapping |= !permissions.may_add_fields(&requested_index);
                group.items.push((position, item));
            }
            Err(mut error) => {
                failures.admit(&mut requested_index, &mut requested_id, &mut error);
                items.push(BulkItemResponse {
                    action,
                    index: requested_index,
                    id: requested_id,
                    outcome: Err(error),
                });
            }
        }
    }

    let groups: Vec<ShardBulk> = groups.into_values().collect();
    let wanted = request.wait_for_active_shards.as_deref();
    let shard_bulks = u32::try_from(groups.len()).unwrap_or(u32::MAX);
    let running = groups.into_iter().map(|group| {
        write_shard(
            services,
            context,
            &state,
            ShardBulk {
                shard_bulks,
                ..group
            },
            wanted,
            &unknown,
        )
    });

    for (position, outcome) in tandem_common::join_all(running).await.into_iter().flatten() {
        if let Some(item) = items.get_mut(position) {
            item.outcome = outcome.map_err(|error| permissions.explain(&item.index, error));
            if let Err(error) = &mut item.outcome {
                failures.admit(&mut item.index, &mut item.id, error);
            }
        }
    }

    let took = clock::now()
        .saturating_duration_since(began)
        .saturating_sub(ingest_took.unwrap_or_default());
    Ok(BulkResponse {
        took,
        ingest_took,
        items,
    })
}

async fn write_shard(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    bulk: ShardBulk,
    wait_for: Option<&str>,
    unknown: &UnknownNames,
) -> Vec<Outcome> {
    if forward::applies(state, &bulk.index) {
        forward::execute(services, context, bulk, wait_for, unknown).await
    } else {
        route::execute(services, context, bulk, wait_for).await
    }
}

/// Refuses what could change a document of an append-only index.
fn check_append_only(index: &IndexMetadata, write: &DocumentWrite) -> Result<()> {
    let with = match (&write.action, &write.id) {
        (DocumentAction::Create { .. }, _) | (DocumentAction::Index { .. }, None) => return Ok(()),
        _ if !APPEND_ONLY.get(&index.settings) => return Ok(()),
        (DocumentAction::Index { .. }, Some(id)) => format!(" with a custom document id {id}"),
        _ => String::new(),
    };

    let operation = write.action.name().to_uppercase();
    let key = APPEND_ONLY.key;
    let name = &index.name;
    let reason = format!(
        "Operation [{operation}] is not allowed{with} as setting `{key}` is enabled for this index: {name}"
    );
    Err(Error::Validation {
        reasons: vec![reason],
    })
}

fn missing_outcome() -> Error {
    Error::internal("the document was not answered for")
}

/// Auto-creates missing indices and data streams. Returns the error for each that could not be
/// created.
async fn create_missing(
    services: &Services,
    context: &Context,
    batch: &Batch,
    unknown: &UnknownNames,
) -> BTreeMap<String, Error> {
    let state = services.cluster.state();
    let mut missing: BTreeMap<String, Error> = BTreeMap::new();
    let mut seen: BTreeSet<&str> = BTreeSet::new();

    for (position, item) in batch.writes.iter().enumerate() {
        // A delete creates an index only with external versioning, because its version must be
        // recorded.
        let versioned = item.versioning.version_type != VersionType::Internal;
        let creates = !matches!(item.action, DocumentAction::Delete) || versioned;
        let is_first = creates
            && !item.require_alias
            && !batch.settled.contains_key(&position)
            && seen.insert(&item.index);

        if is_first
            && !index_names::exists(&state, &item.index)
            && let Err(error) =
                auto_create(services, context, &item.index, unknown.get(position)).await
        {
            if unknown.check(&services.cluster.state(), position).is_ok() {
                missing.insert(item.index.clone(), error);
            } else {
                // Only this write is refused. Another may still create the index.
                seen.remove(item.index.as_str());
            }
        }
    }
    missing
}

/// Creates the missing index or data stream of a write: here, or in the leader cluster if its group
/// forwards writes. `asked` is the name that the client gave, if a pipeline may have changed it.
pub(super) async fn auto_create(
    services: &Services,
    context: &Context,
    name: &str,
    asked: Option<&str>,
) -> Result<()> {
    require_auto_create(services, context, name)?;
    forward::create_missing(services, context, name, asked).await
}

/// Requires that the settings and the caller's permissions let a write create an index of this
/// name.
pub(super) fn require_auto_create(
    services: &Services,
    context: &Context,
    name: &str,
) -> Result<()> {
    index_names::validate(name)?;
    if !auto_create_allowed(AUTO_CREATE_INDEX.text(&services.cluster_settings()), name)
        && !tenants::is_selected(services, context, name)
    {
        return Err(Error::IndexNotFoundForWrite {
            index: name.to_owned(),
        });
    }
    access::require_index(&services.access, context, &["indices:admin/create"], name)
}

/// Auto-creates an index or data stream in this cluster.
pub(super) async fn create_here(services: &Services, context: &Context, name: &str) -> Result<()> {
    // The timeout of the write bounds only the wait for a cluster manager.
    let granted = if services.cluster.check_lease().is_ok() {
        ACKNOWLEDGE_TIMEOUT
    } else {
        Duration::ZERO
    };
    let context = Context {
        deadline: context.deadline.max(clock::now() + granted),
        ..context.clone()
    };
    streams::auto_create(services, &context, name).await
}

/// Whether `action.auto_create_index` allows creating this index. The setting is a boolean, or
/// patterns with `+` and `-`.
fn auto_create_allowed(rule: &str, name: &str) -> bool {
    match rule {
        "true" => return true,
        "false" => return false,
        _ => {}
    }

    // The first pattern that matches decides.
    for signed in rule.split(',').map(str::trim) {
        let (bare, allowed) = match signed.strip_prefix('-') {
            Some(bare) => (bare, false),
            None => (signed.strip_prefix('+').unwrap_or(signed), true),
        };
        if pattern::matches(bare, name) {
            return allowed;
        }
    }
    false
}

/// An item with the shard that it belongs to.
struct RoutedItem<'s> {
    index: &'s Arc<IndexMetadata>,
    shard: u32,
    item: ShardItem,
}

/// Routes an item to its index and shard, and runs the checks that do not need the shard.
fn route_item<'s>(
    state: &'s ClusterState,
    missing: &BTreeMap<String, Error>,
    write: DocumentWrite,
    condition: Condition,
) -> Result<RoutedItem<'s>> {
    if let Some(error) = missing.get(&write.index) {
        return Err(error.clone());
    }
    if write.require_alias && state.alias(&write.index).is_empty() {
        let detail = format!(
            "[require_alias] request flag is [true] and [{}] is not an alias",
            write.index
        );
        return Err(Error::IndexNotFoundBecause {
            index: write.index,
            detail,
        });
    }
    state.refuse_former_branch(&write.index)?;
    streams::check_write(state, &write)?;

    let index = index_names::write_index(state, &write.index).map_err(|error| match error {
        Error::IndexNotFound { index } => Error::IndexNotFoundForWrite { index },
        other => other,
    })?;
    if index.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        });
    }
    forward::refuse_blocked(state, index)?;

    if write.id.as_deref() == Some("") {
        return Err(Error::illegal_argument(
            "if _id is specified it must not be empty",
        ));
    }
    check_append_only(index, &write)?;

    let mut write = write;
    if let Some(alias) = index.aliases.get(&write.index) {
        write.routing = alias.routing_for(&write.index, write.routing)?;
    }
    if write.routing.is_none() && index.mapping.routing_required() {
        return Err(Error::RoutingMissing {
            index: index.name.clone(),
            id: write.id.unwrap_or_default(),
        });
    }

    // The id is generated before routing, because without a routing value the id decides the shard.
    let generated = write.id.is_none();
    let id = write.id.unwrap_or_else(ids::next_document_id);
    let shard = resolve::shard_of(index, &id, write.routing.as_deref());
    let item = ShardItem {
        id,
        generated,
        action: write.action,
        routing: write.routing,
        condition,
    };
    Ok(RoutedItem { index, shard, item })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_decide_which_indices_are_auto_created() {
        for (rule, name, allowed) in [
            ("true", "a", true),
            ("false", "a", false),
            ("+logs-*,-*", "logs-1", true),
            ("+logs-*,-*", "other", false),
            ("-logs-x,+logs-*", "logs-x", false),
            ("logs-*", "other", false),
        ] {
            assert_eq!(auto_create_allowed(rule, name), allowed, "{rule} {name}");
        }
    }
}
