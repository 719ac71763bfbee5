//! Lists, restores and purges retired indices. Permissions are those on the name that an index had.

use super::{CcrServices, roles};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_action::admin::{create_index, publish};
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_action::monitor::copy_stats::copy_stats;
use tandem_api::retired::{PurgeRetiredRequest, RestoreRetiredRequest};
use tandem_common::{
    Context, Error, IndexUuid, NodeId, PrimaryTerm, Result, blocking, log, pattern,
};
use tandem_indices::ShardKey;
use tandem_indices::disk_usage::bytes_under;
use tandem_state::command::{Command, DeleteIndex, RestoreRetired};
use tandem_state::retired::Retired;
use tandem_state::{ClusterState, index_names, resolve};

/// A retired index, as it is listed.
#[derive(Clone, Debug)]
pub struct RetiredIndex {
    /// Its UUID.
    pub id: IndexUuid,
    /// Where it comes from.
    pub retired: Arc<Retired>,
    /// The size of its primaries on disk; `None` if one is unassigned or its node does not answer.
    pub bytes: Option<u64>,
}

/// Returns the retired indices that the caller may ask about, oldest first: those of one group, or
/// all.
#[tandem_common::boxed]
pub async fn list(
    services: &CcrServices,
    context: &Context,
    group: Option<&str>,
) -> Vec<RetiredIndex> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let is_meant = |retired: &Retired| {
        group.is_none_or(|group| retired.group == group) && is_shown(retired.name())
    };
    with_sizes(
        services,
        context,
        &state,
        state
            .retired_indices()
            .filter(|(_, retired)| is_meant(retired))
            .collect(),
    )
    .await
}

/// Lists retired or deleted indices of `state`, oldest first.
pub async fn with_sizes(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    found: Vec<(&IndexUuid, &Arc<Retired>)>,
) -> Vec<RetiredIndex> {
    let sizes = sizes_on_disk(
        services,
        context,
        state,
        found.iter().map(|(uuid, _)| *uuid).collect(),
    )
    .await;
    let listed = found.into_iter().map(|(uuid, retired)| RetiredIndex {
        id: uuid.clone(),
        retired: Arc::clone(retired),
        bytes: sizes.get(uuid).copied(),
    });
    let mut listed: Vec<RetiredIndex> = listed.collect();
    listed.sort_by_key(|index| index.retired.at_millis);
    listed
}

/// Returns the bytes of the primaries of each index, open or closed. An index is left out unless
/// the nodes of all its primaries answer.
#[tandem_common::boxed]
pub async fn sizes_on_disk(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    uuids: Vec<&IndexUuid>,
) -> BTreeMap<IndexUuid, u64> {
    let shards_of = |uuid: &IndexUuid| {
        (0u32..)
            .zip(state.shards(uuid))
            .map(|(number, _)| (uuid.clone(), number))
            .collect::<Vec<_>>()
    };
    let mut by_node: BTreeMap<&NodeId, Vec<ShardKey>> = BTreeMap::new();
    for key in uuids.iter().flat_map(|uuid| shards_of(uuid)) {
        if let Some(node) = state.primary_node(&key.0, key.1) {
            by_node.entry(node).or_default().push(key);
        }
    }
    let mut asked = Vec::new();
    for (node, shards) in &by_node {
        asked.push(ask(
            services,
            context,
            node,
            GetSizes(shards.clone()),
            STATS_TIMEOUT,
        ));
    }
    let answers = tandem_common::join_all(asked).await;
    let mut sizes = BTreeMap::new();
    for (shards, answer) in by_node.values().zip(answers) {
        sizes.extend(shards.iter().zip(answer.unwrap_or_default()));
    }
    let total = |uuid: &IndexUuid| {
        shards_of(uuid)
            .iter()
            .map(|key| sizes.get(key).copied())
            .sum::<Option<u64>>()
    };
    uuids
        .into_iter()
        .filter_map(|uuid| Some((uuid.clone(), total(uuid)?)))
        .collect()
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The bytes of these shards on disk, in their order.
    GetSizes(shards: Vec<ShardKey>) -> Vec<u64>, "Sizes" => "Sizes" {
        let folders: Vec<_> = shards.iter().map(|key| services.indices.shard_folder(key)).collect();
        blocking::run(move || Ok(folders.iter().map(|folder| bytes_under(folder)).collect())).await
    }
}

/// Returns the highest op term in the translogs of each follower, above which its own history must
/// begin once it stops following. With chained replication, they hold op terms from several
/// clusters.
pub async fn highest_op_terms(
    services: &CcrServices,
    context: &Context,
    uuids: Vec<IndexUuid>,
) -> BTreeMap<IndexUuid, PrimaryTerm> {
    let copies = copy_stats(services, context, uuids.clone()).await;
    let highest = |uuid: &IndexUuid| {
        copies
            .values()
            .filter(|copy| copy.uuid == *uuid)
            .filter_map(|copy| copy.last_op_term)
            .max()
    };
    uuids
        .iter()
        .map(|uuid| (uuid.clone(), highest(uuid).unwrap_or(PrimaryTerm(0))))
        .collect()
}

fn find<'a>(
    services: &CcrServices,
    context: &Context,
    state: &'a ClusterState,
    id: &IndexUuid,
) -> Result<&'a Retired> {
    resolve::refuse_read_only(state)?;
    let missing = || Error::ResourceNotFound {
        reason: format!("no retired index has the id [{id}]"),
    };
    let retired = state
        .retired
        .get(id)
        .filter(|retired| !retired.expires)
        .ok_or_else(missing)?;
    roles::require_each(
        services,
        context,
        context.action.0,
        &[retired.name().to_owned()],
    )?;
    Ok(retired)
}

/// Makes a retired index a regular, open index, and returns its name.
///
/// # Errors
/// The id is unknown; the name is invalid or taken; a permission is missing.
#[tandem_common::boxed]
pub async fn restore(
    services: &CcrServices,
    context: &Context,
    id: &IndexUuid,
    request: RestoreRetiredRequest,
) -> Result<String> {
    let state = services.cluster.state();
    let retired = find(services, context, &state, id)?;
    let name = request.index.unwrap_or_else(|| retired.name().to_owned());
    // Under another name it usually stands beside its successor, and an alias of both would find
    // documents twice.
    let mut with_aliases =
        request.include_aliases.unwrap_or(name == retired.name()) && !retired.aliases.is_empty();
    if with_aliases {
        let aliases: Vec<String> = retired.aliases.keys().cloned().collect();
        match roles::require_each(services, context, "indices:admin/aliases", &aliases) {
            Err(error) if request.include_aliases.is_none() => {
                log::warn!(index = name, %error, "a retired index is restored without its aliases");
                with_aliases = false;
            }
            permitted => permitted?,
        }
    }
    reinstate(
        services,
        context,
        retired,
        RestoreRetired {
            uuid: id.clone(),
            name,
            with_aliases,
        },
    )
    .await
}

/// Restores a retired or deleted index, and returns its name. The caller has checked the permission
/// on the name that it had.
pub async fn reinstate(
    services: &CcrServices,
    context: &Context,
    retired: &Retired,
    command: RestoreRetired,
) -> Result<String> {
    let id = &command.uuid.clone();
    let name = command.name.clone();
    if name != retired.name() {
        index_names::validate(&name)?;
        // Under another name, other roles apply to the documents.
        roles::require_each(
            services,
            context,
            "indices:data/read/search",
            &[retired.name().to_owned()],
        )?;
        roles::require_each(
            services,
            context,
            "indices:admin/create",
            std::slice::from_ref(&name),
        )?;
    }
    publish::publish(services, context, Command::RestoreRetired(command)).await?;
    log::info!(index = name, "a retired or deleted index is restored");
    create_index::wait_for_copies(services, context, id, 1).await;
    Ok(name)
}

/// Deletes a retired index.
///
/// # Errors
/// The id is unknown; a permission is missing.
#[tandem_common::boxed]
pub async fn purge(services: &CcrServices, context: &Context, id: &IndexUuid) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    let retired = find(services, context, &state, id)?;
    roles::require_each(
        services,
        context,
        "indices:admin/delete",
        &[retired.name().to_owned()],
    )?;
    publish::publish(
        services,
        context,
        Command::DeleteIndex(DeleteIndex {
            uuids: vec![id.clone()],
        }),
    )
    .await?;
    log::info!(index = retired.index, "a retired index is purged");
    Ok(())
}

/// Returns the retired indices that a purge by pattern deletes. It spares the source of an
/// unfinished copy, which a failover falls back to.
///
/// # Errors
/// The pattern is invalid; the caller may not purge one of them.
#[tandem_common::boxed]
pub async fn plan_purge(
    services: &CcrServices,
    context: &Context,
    request: &PurgeRetiredRequest,
) -> Result<Vec<RetiredIndex>> {
    let patterns: Vec<&str> = request.pattern.split(',').map(str::trim).collect();
    // An exclusion that was read as a name would purge what it was meant to spare.
    if patterns
        .iter()
        .any(|pattern| pattern.is_empty() || pattern.starts_with('-'))
    {
        return Err(Error::invalid_request(
            "pattern must list names or wildcards, without exclusions",
        ));
    }
    let state = services.cluster.read_index(context).await?;
    resolve::refuse_read_only(&state)?;
    let mut found = list(services, context, None).await;
    found.retain(|one| {
        patterns
            .iter()
            .any(|pattern| pattern::matches(pattern, &one.retired.index))
            && request
                .ids
                .as_ref()
                .is_none_or(|ids| ids.contains(&one.id.0))
            && !state.groups.values().any(|group| group.has_source(&one.id))
    });
    let names: Vec<String> = found.iter().map(|one| one.retired.index.clone()).collect();
    for action in [context.action.0, "indices:admin/delete"] {
        roles::require_each(services, context, action, &names)?;
    }
    Ok(found)
}

/// Deletes the indices of [`plan_purge`] in one step, and returns them.
///
/// # Errors
/// As [`plan_purge`].
#[tandem_common::boxed]
pub async fn purge_matching(
    services: &CcrServices,
    context: &Context,
    request: &PurgeRetiredRequest,
) -> Result<Vec<RetiredIndex>> {
    let mut found = plan_purge(services, context, request).await?;
    // One may have been restored while the sizes were read.
    let state = services.cluster.read_index(context).await?;
    found.retain(|one| state.retired.contains_key(&one.id));
    if !found.is_empty() {
        let uuids = found.iter().map(|one| one.id.clone()).collect();
        publish::publish(
            services,
            context,
            Command::DeleteIndex(DeleteIndex { uuids }),
        )
        .await?;
        log::info!(
            pattern = request.pattern,
            count = found.len(),
            "retired indices are purged"
        );
    }
    Ok(found)
}
