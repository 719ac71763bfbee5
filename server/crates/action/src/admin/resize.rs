//! `indices:admin/resize`: shrinks, splits or clones an index into a new one.

use super::block;
use crate::Services;
use crate::admin::create_index::{self, CreateIndexResponse, NewIndex};
use crate::snapshots::restrictions;
use crate::streams::rollover_body::{object_fields, wrong_type};
use crate::streams::stats;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_analysis::AnalyzerRegistry;
use tandem_common::settings::catalogue::{
    BLOCKS_METADATA, BLOCKS_READ_ONLY, INDEX_KNN, NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS,
    NUMBER_OF_SHARDS, RESIZE_SOURCE_NAME, RESIZE_SOURCE_UUID, ROUTING_PARTITION_SIZE, RULES_OF,
    scope_of, warnings,
};
use tandem_common::{
    Context, Error, IndexUuid, NodeId, Result, SettingScope, Settings, json, units,
};
use tandem_mapping::{Mapping, MappingRules};
use tandem_security::access;
use tandem_state::command::Command;
use tandem_state::command::streams::{Resize, StreamCommand};
use tandem_state::security::CopySource;
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin, index_names, resolve, settings};

const RESIZE: &str = "indices:admin/resize";

/// How the number of shards changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ResizeKind {
    /// The target's shard count is a factor of the source's.
    #[default]
    Shrink,
    /// The target's shard count is a multiple of the source's.
    Split,
    /// The shard count is unchanged.
    Clone,
}

/// A resize request.
#[derive(Clone, Debug, Default)]
pub struct ResizeRequest {
    /// Shrink, split or clone.
    pub kind: ResizeKind,
    /// The index to read, which must block writes.
    pub source: String,
    /// The index to create.
    pub target: String,
    /// `{"settings": …, "aliases": …, "max_shard_size": …}`, or null.
    pub body: Value,
    /// `all`, or a number of copies to wait for (default 1).
    pub wait_for_active_shards: Option<String>,
}

/// Parses the body of a resize request; null if there is none.
///
/// # Errors
/// `x_content_parse_exception` with line and column.
pub fn read_body(body: &[u8]) -> Result<Value> {
    if body.is_empty() {
        return Ok(Value::Null);
    }
    let root = json::parse_tree(body)?;
    let parser = "resize_request";
    for field in object_fields(parser, &root)? {
        match field {
            ("settings" | "aliases", node) if node.is_object() => {}
            ("max_shard_size", node) if node.as_str().is_some() => {}
            ("settings" | "aliases" | "max_shard_size", _) => {
                return Err(wrong_type(parser, field));
            }
            (name, node) => return Err(json::unknown_field(parser, name, node, &[])),
        }
    }
    root.to_value()
}

impl ResizeRequest {
    /// Checks what can be checked without the source. Returns the settings of the body and
    /// `max_shard_size`.
    ///
    /// # Errors
    /// `action_request_validation_exception`; an unknown setting or a bad value.
    pub fn validate(&self) -> Result<(Settings, Option<u64>)> {
        let own = Settings::from_json(&self.body["settings"])?.with_index_prefix();
        let bytes = self.body["max_shard_size"]
            .as_str()
            .map(|size| units::parse_bytes(size, "max_shard_size"))
            .transpose()?;
        let has_shards = own.text(NUMBER_OF_SHARDS.key).is_some();
        let is_shrink = self.kind == ResizeKind::Shrink;
        let rules = [
            (
                own.has_below("index.sort"),
                "can't override index sort when resizing an index",
            ),
            (
                own.get(ROUTING_PARTITION_SIZE.key).is_some(),
                "cannot provide a routing partition size value when resizing an index",
            ),
            (
                own.get(INDEX_KNN.key).is_some(),
                "can't override index.knn when resizing an index",
            ),
            (
                own.iter().any(|(key, _)| key == RULES_OF.key),
                "can't override index.plugins.security.rules_of when resizing an index",
            ),
            (
                self.kind == ResizeKind::Split && !has_shards,
                "index.number_of_shards is required for split operations",
            ),
            (
                bytes.is_some() && !is_shrink,
                "Unsupported parameter [max_shard_size]",
            ),
            (
                bytes.is_some() && is_shrink && has_shards,
                "Cannot set max_shard_size and index.number_of_shards at the same time!",
            ),
            (
                bytes.is_some_and(|bytes| bytes <= 0),
                "max_shard_size must be greater than 0",
            ),
        ];
        let mut reasons: Vec<String> = rules
            .into_iter()
            .filter(|(is_broken, _)| *is_broken)
            .map(|(_, reason)| reason.to_owned())
            .collect();
        reasons.extend(metadata_block(&own).map(|key| self.blocked(key, "")));
        if !reasons.is_empty() {
            return Err(Error::ActionRequestValidation { reasons });
        }
        settings::check_create(&own)?;
        settings::check_time_bounds(&own, None)?;
        Ok((own, bytes.and_then(|bytes| u64::try_from(bytes).ok())))
    }

    fn blocked(&self, key: &str, origin: &str) -> String {
        let target = &self.target;
        format!(
            "target index [{target}] will be blocked by [{key}=true]{origin}, this will disable metadata writes and cause the shards to be \
             unassigned"
        )
    }

    /// Returns the target's settings: those of the source, overridden by the request's `own`.
    fn settings(&self, source: &IndexMetadata, own: &Settings, shards: u32) -> Result<Settings> {
        let of_target = [
            NUMBER_OF_SHARDS.key,
            NUMBER_OF_REPLICAS.key,
            NUMBER_OF_ROUTING_SHARDS.key,
        ];
        let is_copied = |key: &str| {
            !of_target.contains(&key) && scope_of(key) != Some(SettingScope::IndexPrivate)
        };
        let copied = source.settings.iter().filter(|(key, _)| is_copied(key));
        let mut settings: Settings = copied
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
        settings.apply(own);
        if let Some(key) = metadata_block(&settings) {
            return Err(Error::illegal_argument(self.blocked(
                key,
                &format!(" which is copied from the source index [{}]", source.name),
            )));
        }
        // A source with one shard can be split into any number of routing shards. Otherwise the
        // target keeps those of the source.
        if source.number_of_shards() > 1 || self.kind != ResizeKind::Split {
            if NUMBER_OF_ROUTING_SHARDS.explicit(own).is_some() {
                return Err(Error::illegal_argument(
                    "cannot provide index.number_of_routing_shards on resize",
                ));
            }
            let slots = source
                .number_of_routing_shards()
                .max(source.number_of_shards());
            if !slots.is_multiple_of(shards) {
                let reason = format!(
                    "the number of routing shards [{slots}] must be a multiple of the target shards [{shards}]"
                );
                return Err(Error::IllegalState { reason });
            }
            settings.set(NUMBER_OF_ROUTING_SHARDS.key, slots.to_string());
        }
        settings.set(NUMBER_OF_SHARDS.key, shards.to_string());
        settings
            .set(RESIZE_SOURCE_NAME.key, source.name.as_str())
            .set(RESIZE_SOURCE_UUID.key, source.uuid.as_str());
        create_index::check_routing_shards(&settings)?;
        AnalyzerRegistry::new(&settings)?;
        Mapping::parse(
            &source.mapping.to_json(),
            &MappingRules::from_settings(&settings),
        )?;
        Ok(settings)
    }
}

/// Creates the target and waits until enough of its copies are active. Their recovery continues
/// after a timeout.
///
/// # Errors
/// The source is missing or accepts writes, the shard counts are incompatible, or the target cannot
/// be created.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: ResizeRequest,
) -> Result<CreateIndexResponse> {
    let (own, max_shard_bytes) = request.validate()?;
    let state = services.cluster.state();
    let new = NewIndex {
        name: &request.target,
        provided_name: &request.target,
        body: &request.body,
    };
    // Read access to the target exposes every document of the source.
    access::require_index(
        &services.access,
        context,
        &[RESIZE, "indices:data/read/search"],
        &request.source,
    )?;
    access::require_index(&services.access, context, &[RESIZE], &request.target)?;
    new.require_aliases(services, context)?;
    let source = state.index(&request.source)?;
    if access::restrictions(&services.access, context, source)?.is_some() {
        let reason = format!(
            "[{}] cannot be resized by a user who may not see all its documents and fields",
            source.name
        );
        return Err(Error::named("security_exception", 403, reason));
    }
    resolve::refuse_read_only(&state)?;
    index_names::validate(&request.target)?;
    let sources = source.number_of_shards();
    let shards = match (NUMBER_OF_SHARDS.explicit(&own), max_shard_bytes) {
        (Some(shards), _) => u32::try_from(shards).unwrap_or(u32::MAX),
        (None, Some(limit)) => fewest_shards(
            sources,
            stats::contents(services, context, &state, source)
                .await
                .bytes,
            limit,
        ),
        (None, None) if request.kind == ResizeKind::Clone => sources,
        (None, None) => 1,
    };
    check_shards(request.kind, sources, shards)?;
    let mut settings = request.settings(source, &own, shards)?;
    index_names::refuse_taken(&state, &request.target)?;
    create_index::refuse_backing_name(&state, &request.target)?;
    Resize::check_source(&state, source)?;
    if request.kind == ResizeKind::Shrink {
        require_one_node(&state, source)?;
    }
    let uuid = IndexUuid::random();
    create_index::complete(&mut settings, &request.target, &uuid);
    let origin = IndexOrigin::Resize {
        index: source.name.clone(),
        uuid: source.uuid.clone(),
    };
    let mapping = Mapping::clone(&source.mapping);
    let aliases = new.own_aliases()?;
    CopySource::new(&state, &source.name, []).pass_rules_on(
        &state,
        &request.target,
        aliases.keys(),
        &mut settings,
    );
    let copy = IndexMetadata {
        name: request.target.clone(),
        settings: settings.clone().into(),
        ..IndexMetadata::clone(source)
    };
    restrictions::refuse_older_follower(services, context, &state, &copy).await?;
    let index = create_index::new_index(
        request.target.clone(),
        uuid.clone(),
        settings,
        mapping,
        aliases,
        origin,
    );
    let wanted = create_index::parse_active_shards(
        &state,
        &index,
        request.wait_for_active_shards.as_deref(),
    )?;
    context.warnings.extend(warnings(&own));
    // A write that was admitted before the block would otherwise be acknowledged without reaching
    // the target.
    block::drain(services, context, &state, source).await?;
    services
        .cluster
        .submit(
            context,
            Command::Stream(Box::new(StreamCommand::Resize(Box::new(Resize { index })))),
        )
        .await?;
    let shards_acknowledged = create_index::wait_for_copies(services, context, &uuid, wanted).await;
    Ok(CreateIndexResponse {
        acknowledged: true,
        shards_acknowledged,
        index: request.target.clone(),
    })
}

/// Returns the key of a block that forbids changing the metadata of an index.
fn metadata_block(settings: &Settings) -> Option<&'static str> {
    [BLOCKS_READ_ONLY.key, BLOCKS_METADATA.key]
        .into_iter()
        .find(|key| settings.text(key) == Some("true"))
}

/// Returns the smallest factor of `sources` whose shards stay within `limit` on average, or
/// `sources` itself.
fn fewest_shards(sources: u32, bytes: u64, limit: u64) -> u32 {
    (1..sources)
        .find(|shards| {
            sources.is_multiple_of(*shards) && bytes.div_ceil(u64::from(*shards)) <= limit
        })
        .unwrap_or(sources)
}

fn check_shards(kind: ResizeKind, sources: u32, targets: u32) -> Result<()> {
    let reason = match kind {
        ResizeKind::Shrink if targets > sources => {
            format!(
                "the number of target shards [{targets}] must be less that the number of source shards [{sources}]"
            )
        }
        ResizeKind::Shrink if !sources.is_multiple_of(targets) => {
            format!("the number of source shards [{sources}] must be a multiple of [{targets}]")
        }
        ResizeKind::Split if targets < sources => {
            format!(
                "the number of source shards [{sources}] must be less that the number of target shards [{targets}]"
            )
        }
        ResizeKind::Split if !targets.is_multiple_of(sources) => {
            format!("the number of source shards [{sources}] must be a factor of [{targets}]")
        }
        ResizeKind::Clone if targets != sources => {
            format!(
                "the number of target shards ({targets}) must be the same as the number of source shards ({sources})"
            )
        }
        _ => return Ok(()),
    };
    Err(Error::illegal_argument(reason))
}

/// Requires, as OpenSearch does, that some node has a started copy of every shard.
fn require_one_node(state: &ClusterState, source: &IndexMetadata) -> Result<()> {
    let mut held: BTreeMap<&NodeId, BTreeSet<usize>> = BTreeMap::new();
    for (shard, copies) in state.shards(&source.uuid).iter().enumerate() {
        for node in copies
            .iter()
            .filter(|copy| copy.is_started())
            .filter_map(|copy| copy.node.as_ref())
        {
            held.entry(node).or_default().insert(shard);
        }
    }
    if held
        .values()
        .any(|shards| shards.len() == source.shards.len())
    {
        return Ok(());
    }
    Err(Error::IllegalState {
        reason: format!(
            "index {} must have all shards allocated on the same node to shrink index",
            source.name
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn max_shard_size_picks_the_fewest_shards_that_divide_the_source() {
        for (sources, bytes, limit, expected) in [
            (8, 0, 1, 1),
            (8, 100, 100, 1),
            (8, 101, 100, 2),
            (8, 300, 100, 4),
            (7, 101, 100, 7),
        ] {
            assert_eq!(
                fewest_shards(sources, bytes, limit),
                expected,
                "{sources} {bytes} {limit}"
            );
        }
    }
}
