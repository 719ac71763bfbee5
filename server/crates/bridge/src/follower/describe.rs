//! Fetches the settings, the mapping and the aliases of a REST leader's index, in Tandem's terms,
//! and keeps a follower's up to date.

use super::leader::{Versions, versions_of};
use super::sides::cannot_follow;
use crate::translate::{self, Product, ServerVersion};
use crate::{Connection, encode};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_action::admin::put_mapping::merge_and_replace;
use tandem_analysis::rule_for_new_index;
use tandem_common::settings::catalogue::{
    NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, PROVIDED_NAME,
};
use tandem_common::{
    Action, Context, Error, ErrorClass, HistoryId, IndexUuid, PrimaryTerm, Result, Settings,
};
use tandem_following::{CcrServices, analysis, mapping_trial, roles};
use tandem_mapping::{Mapping, MappingRules};
use tandem_state::command::{Command, PutMapping, SyncFollower};
use tandem_state::document_routing::shard_of;
use tandem_state::{
    AliasMetadata, IndexMetadata, IndexOrigin, IndexState, ReplicationEntry, ShardMetadata,
};

const ACTION: Action = Action("indices:admin/plugins/replication/index/update_metadata");
/// How many routing values are looked up on a leader that does not show its number of routing
/// shards.
const PROBES: u32 = 24;
/// The largest multiple of the number of shards that is tried for it.
const SPLITS_MAX: u32 = 1_024;

/// An index of a REST leader.
pub(super) struct Described {
    pub(super) index: IndexMetadata,
    pub(super) cluster_uuid: String,
    pub(super) versions: Versions,
    /// The translated mapping, as a request would give it.
    mappings: Value,
}

/// Describes the index `name`, or the only index of an alias.
///
/// # Errors
/// The leader does not answer; the index is missing or closed; it uses what cannot be followed.
#[tandem_common::boxed]
pub(super) async fn describe(
    connection: &Connection,
    name: &str,
    accepts_filtered_source: bool,
) -> Result<Described> {
    let version = supported(connection).await?;
    // The versions come first, so that they are not newer than what is taken under them.
    let parts = "cluster_uuid,metadata.indices.*.state,metadata.indices.*.*_version,metadata.indices.*.routing_num_shards,\
                 metadata.indices.*.primary_terms";
    let state = connection
        .fetch(&format!(
            "/_cluster/state/metadata/{}?filter_path={parts}",
            encode(name)
        ))
        .await?;
    let shown = connection
        .fetch(&format!("/{}?flat_settings=true", encode(name)))
        .await?;
    let (name, shown) = match shown.as_object().into_iter().flatten().collect::<Vec<_>>()[..] {
        [one] => one,
        [] => {
            return Err(Error::IndexNotFound {
                index: name.to_owned(),
            });
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "[{name}] stands for several indices; follow them with a rule or a group"
            )));
        }
    };
    let metadata = &state["metadata"]["indices"][name];
    let uuid = if metadata.is_object() {
        shown["settings"]["index.uuid"].as_str()
    } else {
        None
    };
    let uuid = IndexUuid(
        uuid.ok_or_else(|| super::poller::no_primary(name, 0))?
            .to_owned(),
    );
    if metadata["state"] != "open" {
        return Err(Error::IndexClosed {
            index: name.clone(),
            uuid,
        });
    }
    let refused =
        |error: Error| cannot_follow(format!("index [{name}] cannot be followed: {error}"));
    let translated = translate::index(
        version,
        &shown["settings"],
        &shown["mappings"],
        accepts_filtered_source,
    );
    let translated = translated.accepted().map_err(refused)?;
    let mut settings = Settings::from_json(&Value::Object(translated.settings)).map_err(refused)?;
    if let Some(provided) = shown["settings"][PROVIDED_NAME.key].as_str() {
        settings.set(PROVIDED_NAME.key, provided);
    }
    if let Some(slots) = metadata["routing_num_shards"].as_u64() {
        settings.set(NUMBER_OF_ROUTING_SHARDS.key, slots.to_string());
    }
    let mapping = Mapping::parse(
        &translated.mappings,
        &MappingRules::from_settings(&settings),
    )
    .map_err(refused)?;
    let shard = |number: usize| ShardMetadata {
        primary_term: PrimaryTerm(
            metadata["primary_terms"][number.to_string()]
                .as_u64()
                .unwrap_or_default(),
        ),
        in_sync: Default::default(),
        history: HistoryId(String::new()),
    };
    let aliases = shown["aliases"]
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, alias)| (name.clone(), AliasMetadata::from_json(alias)));
    let versions = versions_of(metadata);
    let [_, settings_version, aliases_version] = versions.unwrap_or([1; 3]);
    let token_rule = rule_for_new_index(&settings, &mapping);
    let index = IndexMetadata {
        name: name.clone(),
        uuid,
        creation_date: 0,
        state: IndexState::Open,
        shards: (0..NUMBER_OF_SHARDS.get(&settings)).map(shard).collect(),
        settings: Arc::new(settings),
        settings_version,
        // As in a new index, since the follower analyzes the documents itself.
        mapping: Arc::new(
            mapping
                .discounting_overlaps(true)
                .with_token_rule(token_rule),
        ),
        aliases: aliases.collect(),
        aliases_version,
        origin: IndexOrigin::Empty,
        rollover_info: BTreeMap::new(),
        own_filters: Vec::new(),
        shared_settings: Default::default(),
        overridden_values: Default::default(),
        stays_replicated: false,
    };
    let cluster_uuid = state["cluster_uuid"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    Ok(Described {
        index,
        cluster_uuid,
        versions,
        mappings: translated.mappings,
    })
}

/// Returns the version of a leader that can be followed. Hits have had sequence numbers since
/// Elasticsearch 6.7.
pub(super) async fn supported(connection: &Connection) -> Result<ServerVersion> {
    let version = connection.version().await?;
    if version.product == Product::Elasticsearch
        && !((6, 8)..(9, 0)).contains(&(version.major, version.minor))
    {
        return Err(cannot_follow(format!(
            "{version} cannot be followed: only OpenSearch, and Elasticsearch from 6.8 to 8"
        )));
    }
    Ok(version)
}

/// Finds the number of routing shards of an index whose leader does not show it, from where it
/// sends some routing values.
pub(super) async fn find_routing_shards(
    connection: &Connection,
    index: &mut IndexMetadata,
) -> Result<()> {
    let shards = index.number_of_shards();
    if shards == 1 || NUMBER_OF_ROUTING_SHARDS.explicit(&index.settings).is_some() {
        return Ok(());
    }
    let mut probes = Vec::new();
    for routing in (0..PROBES).map(|value| value.to_string()) {
        let found = connection
            .fetch(&format!(
                "/{}/_search_shards?routing={routing}",
                encode(&index.name)
            ))
            .await?;
        probes.push((found["shards"][0][0]["shard"].as_u64(), routing));
    }
    for splits in 1..=SPLITS_MAX {
        Arc::make_mut(&mut index.settings)
            .set(NUMBER_OF_ROUTING_SHARDS.key, (shards * splits).to_string());
        if probes
            .iter()
            .all(|(shard, routing)| *shard == Some(u64::from(shard_of(index, routing, None))))
        {
            return Ok(());
        }
    }
    Err(cannot_follow(format!(
        "index [{}] routes its documents in a way that cannot be followed",
        index.name
    )))
}

/// Gives a follower the present settings, aliases and mapping of its leader. Returns their
/// versions.
///
/// # Errors
/// As [`describe`]; the follower cannot take the change; it is being reopened for a static setting.
#[tandem_common::boxed]
pub(super) async fn sync(
    services: &CcrServices,
    connection: &Connection,
    name: &str,
    entry: &ReplicationEntry,
) -> Result<Versions> {
    let Described {
        index: mut leader,
        versions,
        mappings,
        ..
    } = describe(
        connection,
        &entry.leader_index,
        entry.accepts_filtered_source(),
    )
    .await?;
    if leader.uuid != entry.leader_uuid {
        return Err(Error::IndexNotFound {
            index: entry.leader_index.clone(),
        });
    }
    roles::drop_foreign_aliases(services, entry.roles.as_ref(), name, &mut leader);
    let state = services.cluster.state();
    let context = Context::background(ACTION);
    let follower = state
        .index_by_uuid(&entry.follower_uuid)
        .ok_or_else(|| super::not_here(name))?;
    let refused = |error: Error| match error.class() == ErrorClass::Invalid
        || matches!(error, Error::ResourceNotFound { .. })
    {
        true => cannot_follow(format!(
            "a change of the leader index cannot be followed: {error}"
        )),
        false => error,
    };
    let mut command = SyncFollower::new(
        name,
        entry.epoch,
        &leader,
        &entry.overrides,
        &follower.settings,
    );
    command
        .aliases
        .retain(|alias, _| !state.indices.contains_key(alias));
    if state.group_of_follower(name).is_some() {
        for (alias, ours) in &mut command.aliases {
            ours.writes_when_promoted = leader
                .aliases
                .get(alias)
                .is_some_and(|theirs| theirs.is_write_index == Some(true));
        }
    }
    if !command.changes.is_empty() || command.aliases != follower.aliases {
        let reopens = command.reopen;
        if reopens {
            analysis::check_follower(services, &context, &leader, &entry.overrides)
                .await
                .map_err(refused)?;
        }
        services
            .cluster
            .submit(&context, Command::SyncFollower(command))
            .await
            .map_err(refused)?;
        if reopens {
            return Err(Error::ShardNotReady {
                reason: format!("[{name}] is reopened with new settings"),
            });
        }
    }
    let state = services.cluster.state();
    let follower = state
        .index_by_uuid(&entry.follower_uuid)
        .ok_or_else(|| super::not_here(name))?;
    let merged = follower
        .mapping
        .merge(&mappings, &MappingRules::from_settings(&follower.settings))
        .map_err(refused)?;
    if merged != *follower.mapping {
        mapping_trial::of_added(Arc::new(merged), Arc::clone(&follower.mapping))
            .await
            .map_err(refused)?;
        if follower
            .mapping
            .merge(&mappings, &MappingRules::of_command(&follower.settings))
            .is_err()
        {
            merge_and_replace(
                &services.cluster,
                &context,
                std::slice::from_ref(&follower.uuid),
                &mappings,
            )
            .await
            .map_err(refused)?;
            return Ok(versions);
        }
        let command = PutMapping {
            uuids: vec![follower.uuid.clone()],
            body: mappings.to_string(),
        };
        services
            .cluster
            .submit(&context, Command::PutMapping(command))
            .await
            .map_err(refused)?;
    }
    Ok(versions)
}
