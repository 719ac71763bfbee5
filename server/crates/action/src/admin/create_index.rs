//! `indices:admin/create`.

use super::{aliases, template_body, templates};
use crate::{Services, tenants};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tandem_analysis::{AnalyzerRegistry, rule_for_new_index};
use tandem_common::env::clock;
use tandem_common::settings::Definition;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, CREATION_DATE, INDEX_HIDDEN, INDEX_UUID, INDEX_VERSION_CREATED,
    NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, PROVIDED_NAME,
    REPLICATION_TYPE, WAIT_FOR_ACTIVE_SHARDS, warnings,
};
use tandem_common::{Context, Error, HistoryId, IndexUuid, Result, Settings};
use tandem_index::schema::ShardSchema;
use tandem_mapping::Mapping;
use tandem_mapping::field_types::date_math_names;
use tandem_query::check_index_sort;
use tandem_security::access;
use tandem_state::command::{Command, CreateIndex};
use tandem_state::streams::split_backing_name;
use tandem_state::{
    AliasMetadata, ClusterState, CopyState, IndexOrigin, Layers, index_names, resolve, settings,
};

const OLD_TOKENS: &str = "the dictionary [smartcn] is not installed, so this index keeps the tokens of the releases before 0.11; install it \
                          with [scripts/release/dictionaries.sh]";

/// The value of `index.version.created`: 3.1.0, the OpenSearch version whose API is served.
pub(crate) const VERSION_CREATED: u32 = version_id(3, 1, 0);

/// The bit that distinguishes OpenSearch version ids from Elasticsearch ones.
const OF_OPENSEARCH: u32 = 1 << 27;

/// Returns the OpenSearch version id of a release.
const fn version_id(major: u32, minor: u32, patch: u32) -> u32 {
    const RELEASE: u32 = 99;
    (major * 1_000_000 + minor * 10_000 + patch * 100 + RELEASE) ^ OF_OPENSEARCH
}

/// Formats a version id as `major.minor.patch`.
fn version_name(id: u32) -> String {
    let number = id ^ OF_OPENSEARCH;
    format!(
        "{}.{}.{}",
        number / 1_000_000,
        number / 10_000 % 100,
        number / 100 % 100
    )
}

/// Refuses to follow an index created by a later version, because it may use unknown features.
///
/// # Errors
/// `illegal_argument_exception`.
pub fn check_version(leader: &str, settings: &Settings) -> Result<()> {
    match INDEX_VERSION_CREATED.explicit(settings) {
        Some(id) if id > VERSION_CREATED => Err(Error::illegal_argument(format!(
            "Leader index[{leader}] is on higher version [{}] than follower [{}]",
            version_name(id),
            version_name(VERSION_CREATED)
        ))),
        _ => Ok(()),
    }
}

/// The value of `wait_for_active_shards` that stands for all copies of each shard.
const ALL_COPIES: usize = usize::MAX;

/// A request to create an index.
#[derive(Clone, Debug, Default)]
pub struct CreateIndexRequest {
    /// The index name, percent-decoded. It may have date math.
    pub index: String,
    /// `{"settings": …, "mappings": …, "aliases": …}`, or null.
    pub body: Value,
    /// `all`, or a number of copies to wait for (default 1).
    pub wait_for_active_shards: Option<String>,
}

/// The response to a create-index request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateIndexResponse {
    /// Whether the cluster state update was committed in time.
    pub acknowledged: bool,
    /// Whether enough copies were active in time.
    pub shards_acknowledged: bool,
    /// The concrete name.
    pub index: String,
}

/// Creates an index and waits until enough copies are active.
///
/// # Errors
/// A bad name, setting, mapping or alias; `resource_already_exists_exception`.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: CreateIndexRequest,
) -> Result<CreateIndexResponse> {
    let name = date_math_names(request.index.clone(), clock::wall_millis)?;
    Parts::of(&request.body)?;
    index_names::validate(&name)?;
    let new = NewIndex {
        name: &name,
        provided_name: &request.index,
        body: &request.body,
    };
    new.require_aliases(services, context)?;
    if tenants::is_selected(services, context, &request.index) {
        return Box::pin(tenants::create_index(services, context, &request)).await;
    }
    let state = services.cluster.state();
    let blocks = match state.indices.get(&name) {
        Some(index) => state.metadata_blocks(index),
        None => state.global_blocks(),
    };
    resolve::refuse_blocked(&name, blocks)?;
    // As in OpenSearch, a name that is taken is reported after invalid settings, and before
    // anything else that is wrong with the body.
    let mut command = new.on_templates(&state).or_else(|error| {
        if state.indices.contains_key(&name) {
            settings::check_create(
                &Settings::from_json(Parts::of(new.body)?.settings)?.with_index_prefix(),
            )?;
            index_names::refuse_taken(&state, &name)?;
        }
        Err(error)
    })?;
    // No write could ever get more copies than the index has.
    parse_active_shards(
        &state,
        &command,
        Some(WAIT_FOR_ACTIVE_SHARDS.text(&command.settings)),
    )?;
    let wanted = parse_active_shards(&state, &command, request.wait_for_active_shards.as_deref())?;
    let rule = command.mapping.token_rule();
    super::dictionaries::check(
        services,
        context,
        &command.settings,
        &command.mapping.to_json(),
        rule,
    )
    .await?;
    if rule.is_original() {
        context.warnings.extend([OLD_TOKENS.to_owned()]);
    }
    context.warnings.extend(warnings(&command.settings));
    super::vector_format::choose(&mut command);
    super::token_rule::fit_followers(services, context, &mut command).await;
    let uuid = command.uuid.clone();
    services
        .cluster
        .submit(context, Command::CreateIndex(command))
        .await?;
    let shards_acknowledged = wait_for_copies(services, context, &uuid, wanted).await;
    Ok(CreateIndexResponse {
        acknowledged: true,
        shards_acknowledged,
        index: name,
    })
}

/// Parses `wait_for_active_shards` for an index that is about to be created, so that a bad value
/// changes nothing.
pub(crate) fn parse_active_shards(
    state: &ClusterState,
    index: &CreateIndex,
    text: Option<&str>,
) -> Result<usize> {
    // With `auto_expand_replicas`, the number of replicas is not known yet.
    if text == Some("all") {
        return Ok(ALL_COPIES);
    }
    let range = tandem_common::settings::replicas(
        AUTO_EXPAND_REPLICAS.key,
        AUTO_EXPAND_REPLICAS.text(&index.settings),
    )
    .ok()
    .flatten();
    let expanded = range.map_or(0, |(min, max)| {
        state.data_nodes().saturating_sub(1).min(max).max(min)
    });
    wanted_copies(text, NUMBER_OF_REPLICAS.get(&index.settings).max(expanded))
}

/// Parses `wait_for_active_shards` into a number of copies.
///
/// # Errors
/// The value is not a number, or exceeds the number of copies.
pub(super) fn wanted_copies(text: Option<&str>, replicas: u32) -> Result<usize> {
    match text {
        None => Ok(1),
        Some("all") => Ok(replicas as usize + 1),
        Some(number) => {
            let wanted: usize = number.parse().map_err(|_| Error::IllegalArgument {
                reason: format!("cannot parse ActiveShardCount[{number}]"),
                cause: Some(Box::new(Error::NumberFormat {
                    input: number.to_owned(),
                })),
            })?;
            if wanted > replicas as usize + 1 {
                return Err(Error::illegal_argument(format!(
                    "invalid wait_for_active_shards[{wanted}]: cannot be greater than number of shard copies [{}]",
                    replicas + 1
                )));
            }
            Ok(wanted)
        }
    }
}

/// Waits until every shard has `wanted` started copies, and the started primaries on this node are
/// active.
pub async fn wait_for_copies(
    services: &Services,
    context: &Context,
    uuid: &IndexUuid,
    wanted: usize,
) -> bool {
    if wanted == 0 {
        return true;
    }
    let started = services.cluster.wait_for(context, |state| {
        let Some(routing) = state.routing.get(uuid) else {
            return Some(false);
        };
        let enough = routing.shards.iter().all(|copies| {
            let wanted = if wanted == ALL_COPIES {
                copies.iter().filter(|copy| !copy.is_target()).count()
            } else {
                wanted
            };
            copies
                .iter()
                .filter(|copy| copy.state == CopyState::Started)
                .count()
                >= wanted
        });
        enough.then_some(true)
    });
    if started.await != Some(true) {
        return false;
    }
    let state = services.cluster.state();
    let Some(index) = state.index_by_uuid(uuid) else {
        return false;
    };
    // A local primary accepts writes only after it is activated under its primary term.
    for shard in 0..index.number_of_shards() {
        let primary = state.primary(uuid, shard);
        let here = primary
            .is_some_and(|copy| copy.node.as_ref() == Some(&services.cluster.local_node().id));
        if here
            && services
                .indices
                .primary(context, index, shard)
                .await
                .is_err()
        {
            return false;
        }
    }
    true
}

/// The definition of an index to create.
pub(crate) struct NewIndex<'a> {
    pub(crate) name: &'a str,
    /// The name as it was written, with its date math.
    pub(crate) provided_name: &'a str,
    /// As in [`CreateIndexRequest`].
    pub(crate) body: &'a Value,
}

impl NewIndex<'_> {
    /// Requires the permission to add the aliases of the body, because any user with access to an
    /// alias can access its indices.
    pub(crate) fn require_aliases(&self, services: &Services, context: &Context) -> Result<()> {
        for alias in self.body["aliases"]
            .as_object()
            .into_iter()
            .flat_map(Map::keys)
        {
            access::require_index(&services.access, context, &[aliases::ACTION], self.name)?;
            access::require_index(&services.access, context, &[aliases::ACTION], alias)?;
        }
        Ok(())
    }

    /// Returns the aliases of the body.
    pub(crate) fn own_aliases(&self) -> Result<BTreeMap<String, AliasMetadata>> {
        template_body::named_aliases(&self.body["aliases"])
    }

    /// Builds the command, with the templates that match the name.
    pub(crate) fn on_templates(&self, state: &ClusterState) -> Result<CreateIndex> {
        index_names::validate(self.name)?;
        refuse_backing_name(state, self.name)?;
        let own = Settings::from_json(Parts::of(self.body)?.settings)?.with_index_prefix();
        let hidden = INDEX_HIDDEN.get(&own);
        let matched = state.name_for_templates(self.name);
        let template = state.templates.composable_for(matched, hidden);
        if !state.indices.contains_key(self.name)
            && let Some((template, _)) =
                template.filter(|(_, template)| template.data_stream.is_some())
        {
            return Err(Error::illegal_argument(format!(
                "cannot create index with name [{}], because it matches with template [{template}] that creates data streams only, use \
                 create data stream api instead",
                self.name
            )));
        }
        let mut command = self
            .on_layers(state.confine_aliases(self.name, state.templates.layers(matched, hidden)))?;
        state.filter_synonyms_of(&mut command);
        super::awareness_balance::check(&state.effective_settings(), &command.settings)?;
        Ok(command)
    }

    /// Builds the command, with the body on top of `layers`.
    pub(crate) fn on_layers(&self, mut layers: Layers) -> Result<CreateIndex> {
        let parts = Parts::of(self.body)?;
        let own = template_body::index_settings(parts.settings)?;
        settings::check_create(&own)?;
        settings::check_time_bounds(&own, None)?;
        layers.settings.apply(&own);
        // Validate again: a stored template may predate a validation rule.
        settings::check_create(&layers.settings)?;
        check_routing_shards(&layers.settings)?;
        let analyzers = AnalyzerRegistry::new(&layers.settings)?;
        let mapping = templates::mapping_of(&layers, parts.mappings)?;
        analyzers.check_mapping(&mapping)?;
        ShardSchema::check(&mapping, &Mapping::default())?;
        // What comes only from templates is not refused, so that those of earlier releases keep
        // working.
        if own.has_below("index.analysis") || parts.mappings.is_object() {
            analyzers.check_updateable(&mapping)?;
        }
        // An index sort that comes only from a template is not validated, so that stored templates
        // keep working.
        if own.has_below("index.sort") {
            check_index_sort(&layers.settings, &mapping)?;
        }
        let mut aliases: BTreeMap<String, AliasMetadata> = BTreeMap::new();
        for (name, metadata) in std::mem::take(&mut layers.aliases) {
            let name = name.replace("{index}", self.name);
            index_names::validate_alias(&name)?;
            aliases.insert(name, metadata);
        }
        aliases.extend(self.own_aliases()?);
        let uuid = IndexUuid::random();
        let mut settings = layers.settings;
        complete(&mut settings, self.provided_name, &uuid);
        let rule = rule_for_new_index(&settings, &mapping);
        Ok(new_index(
            self.name.to_owned(),
            uuid,
            settings,
            mapping.with_token_rule(rule),
            aliases,
            IndexOrigin::Empty,
        ))
    }
}

/// Builds the command that creates an index from a body on top of `settings`, without any template.
///
/// # Errors
/// A bad setting or mapping.
pub fn on_settings(
    state: &ClusterState,
    name: &str,
    settings: Settings,
    body: &Value,
) -> Result<CreateIndex> {
    let mut command = NewIndex {
        name,
        provided_name: name,
        body,
    }
    .on_layers(Layers {
        settings,
        ..Layers::default()
    })?;
    state.filter_synonyms_of(&mut command);
    check_index_sort(&command.settings, &command.mapping)?;
    super::awareness_balance::check(&state.effective_settings(), &command.settings)?;
    Ok(command)
}

/// Refuses a name that a data stream will need for a later backing index.
pub(crate) fn refuse_backing_name(state: &ClusterState, name: &str) -> Result<()> {
    match split_backing_name(name) {
        Some((stream, generation))
            if state
                .data_streams
                .get(stream)
                .is_some_and(|stream| stream.generation < generation) =>
        {
            let reason = format!(
                "data stream [{stream}] could create backing indices that conflict with 1 existing index(s) or alias(s) including '{name}'"
            );
            Err(Error::IllegalState { reason })
        }
        _ => Ok(()),
    }
}

/// Refuses a number of routing shards that is not a multiple of the number of shards, because the
/// remainder would map to no shard.
pub(crate) fn check_routing_shards(settings: &Settings) -> Result<()> {
    let shards = NUMBER_OF_SHARDS.get(settings);
    match NUMBER_OF_ROUTING_SHARDS
        .explicit(settings)
        .map(|slots| slots as usize)
    {
        Some(slots) if slots > shards && !slots.is_multiple_of(shards) => {
            Err(Error::illegal_argument(format!(
                "the number of source shards [{shards}] must be a factor of [{slots}]"
            )))
        }
        _ => Ok(()),
    }
}

/// Adds the settings that every new index must have.
pub fn complete(settings: &mut Settings, name: &str, uuid: &IndexUuid) {
    for Definition { key, default, .. } in
        [*NUMBER_OF_SHARDS, *NUMBER_OF_REPLICAS, *REPLICATION_TYPE]
    {
        if settings.get(key).is_none() {
            settings.set(key, default);
        }
    }
    settings
        .set(INDEX_UUID.key, uuid.as_str())
        .set(CREATION_DATE.key, clock::wall_millis().to_string())
        .set(PROVIDED_NAME.key, name)
        .set(INDEX_VERSION_CREATED.key, VERSION_CREATED.to_string());
}

/// Builds the command that creates an index from complete settings. Generates the random history
/// ids, so that applying the command is deterministic.
pub fn new_index(
    name: String,
    uuid: IndexUuid,
    settings: Settings,
    mapping: Mapping,
    aliases: BTreeMap<String, AliasMetadata>,
    origin: IndexOrigin,
) -> CreateIndex {
    let shards = NUMBER_OF_SHARDS.get(&settings);
    let creation_date = CREATION_DATE.get(&settings);
    CreateIndex {
        name,
        uuid,
        creation_date,
        settings,
        mapping,
        aliases,
        origin,
        histories: (0..shards).map(|_| HistoryId::random()).collect(),
    }
}

/// The parts of a create-index body.
struct Parts<'a> {
    settings: &'a Value,
    mappings: &'a Value,
}

impl<'a> Parts<'a> {
    fn of(body: &'a Value) -> Result<Self> {
        static NULL: Value = Value::Null;
        let mut parts = Parts {
            settings: &NULL,
            mappings: &NULL,
        };
        let Value::Object(fields) = body else {
            return Ok(parts);
        };
        for (key, value) in fields {
            match (key.as_str(), value) {
                ("settings", Value::Object(_)) => parts.settings = value,
                ("mappings", Value::Object(_)) => parts.mappings = value,
                ("aliases", Value::Object(_)) => {}
                ("settings", _) => return Err(Error::parse("key [settings] must be an object")),
                ("mappings", _) => return Err(Error::parse("key [mappings] must be an object")),
                ("aliases", _) => return Err(Error::parse("key [aliases] must be an object")),
                ("context", _) => {
                    return Err(Error::named(
                        "invalid_index_context_exception",
                        400,
                        template_body::NO_CONTEXTS,
                    ));
                }
                (unknown, _) => {
                    return Err(Error::parse(format!(
                        "unknown key [{unknown}] for create index"
                    )));
                }
            }
        }
        Ok(parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_of_a_later_version_is_not_followed() {
        assert_eq!(VERSION_CREATED, 137_227_827, "what OpenSearch 3.1.0 writes");
        let check = |id: u32| {
            check_version(
                "l",
                Settings::new().set("index.version.created", id.to_string()),
            )
        };
        assert!(
            check(VERSION_CREATED).is_ok()
                && check(version_id(2, 19, 1)).is_ok()
                && check_version("l", &Settings::new()).is_ok()
        );
        let refused = check(version_id(3, 10, 2)).unwrap_err().to_string();
        assert_eq!(
            refused,
            "Leader index[l] is on higher version [3.10.2] than follower [3.1.0]"
        );
    }
}
