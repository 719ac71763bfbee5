//! Keeps commands out of the Raft log that a node of an earlier release cannot read or would apply differently.

use super::delay::DelayCommand;
use super::groups::GroupCommand;
use super::security::SecurityCommand;
use super::{Command, CreateIndex, NewTemplate, new_mappings};
use crate::security::Change;
use crate::security::tenancy::Tenancy;
use crate::{ClusterState, TemplateParts};
use tandem_common::settings::SettingValue;
use tandem_common::settings::analysis::{defines, plugin_components};
use tandem_common::settings::catalogue::{
    ALONE_AFTER, APPEND_ONLY, DEFAULT_SEARCH_PIPELINE, INDEX_ANALYSIS, INDEX_KNN, INDEX_SIMILARITY, PERCOLATE_UNMAPPED_AS_TEXT,
    READ_CONSISTENCY, SYNCHRONOUS_FOLLOWERS,
};
use tandem_common::{IndexUuid, Result, Settings, feature_level, json};
use tandem_mapping::{Mapping, level_3_feature, level_7_feature, level_8_field_type, level_11_dotted_name, plugin_analyzers};

impl Command {
    /// Rejects a command that needs a higher feature level than the cluster has.
    pub fn check_feature_level(&self, state: &ClusterState) -> Result<()> {
        require_level_3(state, || in_command(self))?;
        level_4_feature(self).map_or(Ok(()), |(level, feature)| state.require_feature_level(level, feature))?;
        level_5_feature(self).map_or(Ok(()), |(level, feature)| state.require_feature_level(level, feature))?;
        level_6_feature(self).map_or(Ok(()), |(level, feature)| state.require_feature_level(level, feature))?;
        level_8_of_plugins(self, state).map_or(Ok(()), |feature| state.require_feature_level(feature_level::NOTIFICATIONS, &feature))?;
        level_8_of_languages(self, state)
            .map_or(Ok(()), |feature| state.require_feature_level(feature_level::ANALYSIS_PLUGINS, &feature))?;
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::SetAloneAfter(_))) {
            state.require_feature_level(feature_level::GROUP_ALONE_AFTER, "[alone_after] of a replication group")?;
        }
        if matches!(self, Command::Push(_) | Command::Migration(_)) {
            state.require_feature_level(feature_level::PUSH, "pushes and migrations")?;
        }
        if matches!(self, Command::StartReplication(command) if command.rest.is_some()) {
            state.require_feature_level(feature_level::REST_FOLLOWING, "leaders in rest mode")?;
        }
        if matches!(self, Command::NoteLeaderPosition(_) | Command::RestoreDefinition(_) | Command::PurgeDefinitions(_)) {
            state.require_feature_level(feature_level::KEPT_DELETIONS, "deleted indices and definitions")?;
        }
        if let Command::Snapshot(command) = self {
            command
                .level_7_feature()
                .map_or(Ok(()), |feature| state.require_feature_level(feature_level::SNAPSHOT_MANAGEMENT, &feature))?;
        }
        level_11_field(self, state).map_or(Ok(()), |field| state.require_feature_level(feature_level::FIELD_NAMES, &field))?;
        let feature = (state.feature_level < feature_level::DERIVED_FIELDS).then(|| LEVEL_7.in_command(self)).flatten();
        feature.map_or(Ok(()), |feature| state.require_feature_level(feature_level::DERIVED_FIELDS, &feature))
    }
}

/// Name what needs a feature level in the JSON of a mapping, and in index settings.
struct Finders {
    mapping: fn(&serde_json::Value) -> Option<String>,
    settings: fn(&Settings) -> Option<String>,
}

const LEVEL_3: Finders = Finders { mapping: level_3_feature, settings: in_settings };
const LEVEL_7: Finders = Finders {
    mapping: level_7_feature,
    settings: |settings| {
        APPEND_ONLY
            .get(settings)
            .then(|| "append-only indices".to_owned())
            .or_else(|| scripted_similarity(settings))
            .or_else(|| level_7_analysis(settings))
    },
};

fn scripted_similarity(settings: &Settings) -> Option<String> {
    let is_scripted =
        |key: &str| key.starts_with(INDEX_SIMILARITY.prefix()) && key.ends_with(".type") && settings.text(key) == Some("scripted");
    settings.iter().any(|(key, _)| is_scripted(key)).then(|| "scripted similarities".to_owned())
}

/// Names the first token filter or stemmer in index settings that needs level 7.
fn level_7_analysis(settings: &Settings) -> Option<String> {
    const FILTERS: [&str; 3] = ["delimited_term_freq", "hunspell", "hyphenation_decompounder"];
    const STEMMERS: [&str; 2] = ["plural_english", "pluralenglish"];
    settings.iter().find_map(|(key, _)| {
        let parts: Vec<&str> = key.strip_prefix(INDEX_ANALYSIS.prefix())?.split('.').collect();
        let (kind, new): (&str, &[&str]) = match parts[..] {
            ["filter", _, "type" | "filters" | "filter"] => ("token filter", &FILTERS),
            // The others need settings, so their bare names can only be those of the index's own filters.
            ["analyzer", _, "filter"] => ("token filter", &FILTERS[..1]),
            ["filter", _, "language" | "name"] => ("stemmer", &STEMMERS),
            _ => return None,
        };
        let values = settings.list(key)?;
        let name = values.iter().flat_map(|names| names.split(',')).find(|name| new.contains(&name.trim().to_lowercase().as_str()))?;
        Some(format!("{kind} [{}]", name.trim()))
    })
}

/// Names what a command uses of the channels, tenants and vector engines of level 8, in a cluster that is below it.
fn level_8_of_plugins(command: &Command, state: &ClusterState) -> Option<String> {
    const ENGINES: Finders = Finders { mapping: tandem_mapping::level_8_vector_engine, settings: |_| None };
    let has_tenants = |config: &serde_json::Value| Tenancy::of(config).is_on();
    let switches_tenants_on = |change: &Change| {
        matches!(change, Change::Config(config) if has_tenants(config))
            && !state.security.as_ref().is_some_and(|old| has_tenants(&old.config))
    };
    match command {
        _ if state.feature_level >= feature_level::NOTIFICATIONS => None,
        Command::Channel(_) => Some("notification channels".to_owned()),
        Command::Security(command) => match &**command {
            SecurityCommand::Change { changes, .. } => changes.iter().any(switches_tenants_on).then(|| "tenants".to_owned()),
            SecurityCommand::Initialize(_) | SecurityCommand::Rehash { .. } => None,
        },
        _ => ENGINES.in_command(command),
    }
}

/// Names what a command uses of the analysis plugins of level 8, in a cluster that is below it.
fn level_8_of_languages(command: &Command, state: &ClusterState) -> Option<String> {
    const COMPONENTS: Finders = Finders {
        mapping: level_8_field_type,
        settings: |settings| plugin_components(settings).first().map(|(kind, name)| format!("{kind} [{name}]")),
    };
    const ANALYZERS: Finders =
        Finders { mapping: |body| Some(plugin_analyzers(body).join(",")).filter(|names| !names.is_empty()), settings: |_| None };
    if state.feature_level >= feature_level::ANALYSIS_PLUGINS {
        return None;
    }
    // An index may have an analyzer of its own under the name of a plugin's.
    let own: Vec<&Settings> = match command {
        Command::StartReplication(command) => vec![&command.index.settings],
        Command::CreateIndex(_) | Command::PutTemplate(_) => index_settings(command).into_iter().collect(),
        Command::ReplaceMapping(command) => state.index_by_uuid(&command.uuid).map(|index| &*index.settings).into_iter().collect(),
        _ => state.indices.values().map(|index| &*index.settings).collect(),
    };
    COMPONENTS.in_command(command).or_else(|| {
        let names = ANALYZERS.in_command(command)?;
        names
            .split(',')
            .find(|name| !own.iter().any(|settings| defines(settings, "analyzer", name)))
            .map(|name| format!("analyzer [{name}]"))
    })
}

/// Names a field of level 11 that a command adds to an index, in a cluster that is below it.
fn level_11_field(command: &Command, state: &ClusterState) -> Option<String> {
    if state.feature_level >= feature_level::FIELD_NAMES {
        return None;
    }
    // A template keeps its JSON. All other mappings have lost the dots at the end of their names.
    if matches!(command, Command::PutTemplate(_)) {
        return Finders { mapping: level_11_dotted_name, settings: |_| None }.in_command(command);
    }
    let none = Mapping::default();
    // A follower cannot refuse its leader's documents, so it stops only for a name that would fail its shards.
    let find: fn(&Mapping, &Mapping) -> Option<String> =
        if copies_leader(command, state) { Mapping::level_11_added_fatal_field } else { Mapping::level_11_field };
    new_mappings::of(command, state).into_iter().find_map(|(mapping, known)| find(&mapping, known.unwrap_or(&none)))
}

/// Whether the mappings of a command are those of leader indices.
fn copies_leader(command: &Command, state: &ClusterState) -> bool {
    let is_follower = |uuid: &IndexUuid| {
        state.index_by_uuid(uuid).is_some_and(|index| state.replications.get(&index.name).is_some_and(|entry| entry.follows(index)))
    };
    match command {
        Command::PutMapping(command) => command.uuids.iter().all(is_follower),
        Command::ReplaceMapping(command) => is_follower(&command.uuid),
        Command::StartReplication(_)
        | Command::ResumeReplication(_)
        | Command::FollowFork(_)
        | Command::FollowAgain(_)
        | Command::Group(_)
        | Command::Delay(_) => true,
        _ => false,
    }
}

/// Names the feature of level 6 that a command uses.
fn level_6_feature(command: &Command) -> Option<(u32, &'static str)> {
    match command {
        Command::Operation(_) => Some((feature_level::SWITCHOVER, "switchover, failback and rejoin")),
        Command::Delay(command) if matches!(**command, DelayCommand::CrossFork(_)) => {
            Some((feature_level::DELAY_ACROSS_FORKS, "delayed followers across a fork"))
        }
        Command::RestoreRetired(_) => Some((feature_level::RETIRED_INDICES, "retired indices")),
        Command::Group(command) if command.is_about_metadata() => {
            Some((feature_level::GROUP_METADATA, "the metadata of replication groups"))
        }
        _ => None,
    }
}

/// Names the feature of level 5 that a command uses.
fn level_5_feature(command: &Command) -> Option<(u32, &'static str)> {
    match command {
        Command::Synchronous(_) => Some((feature_level::SYNCHRONOUS_FOLLOWERS, "synchronous followers")),
        Command::Group(_) => Some((feature_level::REPLICATION_GROUPS, "replication groups")),
        Command::Delay(_) => Some((feature_level::DELAYED_FOLLOWERS, "delayed followers")),
        Command::Lead(_) => Some((feature_level::AUTOMATIC_FAILOVER, "automatic failover")),
        _ => index_settings(command)
            .filter(|settings| is_synchronous(settings))
            .map(|_| (feature_level::SYNCHRONOUS_FOLLOWERS, "synchronous followers")),
    }
}

/// Returns the index settings in a user's command.
fn index_settings(command: &Command) -> Option<&Settings> {
    match command {
        Command::CreateIndex(index) => Some(&index.settings),
        Command::UpdateIndexSettings(command) => Some(&command.changes),
        Command::PutTemplate(command) => match &command.template {
            NewTemplate::Component(component) => component.template.settings.as_ref(),
            NewTemplate::Composable(composable) => composable.template.as_ref()?.settings.as_ref(),
            NewTemplate::Legacy(legacy) => Some(&legacy.settings),
        },
        _ => None,
    }
}

fn is_synchronous(settings: &Settings) -> bool {
    let keys = [SYNCHRONOUS_FOLLOWERS.key, ALONE_AFTER.key, READ_CONSISTENCY.key];
    settings.iter().any(|(key, value)| *value != SettingValue::Null && keys.contains(&key))
}

/// Names the feature of level 4 that a command uses.
fn level_4_feature(command: &Command) -> Option<(u32, &'static str)> {
    match command {
        Command::Security(_) | Command::Trust(_) => Some((feature_level::SECURITY, "security")),
        Command::Ingest(_) => Some((feature_level::INGEST_PIPELINES, "ingest pipelines")),
        Command::Snapshot(_) => Some((feature_level::SNAPSHOTS, "snapshots")),
        Command::Stream(_) => Some((feature_level::DATA_STREAMS, "data streams, rollover and resizing")),
        Command::PutTemplate(put) if matches!(&put.template, NewTemplate::Composable(template) if template.data_stream.is_some()) => {
            Some((feature_level::DATA_STREAMS, "data streams"))
        }
        Command::CreateIndex(index) if index.mapping.timestamp_field().is_some() => Some((feature_level::DATA_STREAMS, "data streams")),
        Command::Workload(_) => Some((feature_level::WORKLOAD_GROUPS, "workload groups")),
        Command::Lifecycle(_) => Some((feature_level::LIFECYCLE, "index state management")),
        _ => None,
    }
}

/// Rejects a merged mapping with fields that older nodes reject. The check runs when the command is applied, because older nodes append
/// mapping updates to the log unchecked. An update that failed on them must fail here too, even when the log is replayed after an upgrade.
pub(super) fn check_merged_mapping(state: &ClusterState, mapping: &Mapping) -> Result<()> {
    require_level_3(state, || level_3_feature(&serde_json::json!({"properties": mapping.to_json()["properties"]})))
}

fn require_level_3(state: &ClusterState, feature: impl FnOnce() -> Option<String>) -> Result<()> {
    if state.feature_level >= feature_level::VECTORS_AND_PIPELINES {
        return Ok(());
    }
    feature().map_or(Ok(()), |feature| state.require_feature_level(feature_level::VECTORS_AND_PIPELINES, &feature))
}

/// Names the first feature of level 3 that a command uses.
fn in_command(command: &Command) -> Option<String> {
    match command {
        Command::PutScript(_) | Command::DeleteScript(_) => Some("stored scripts".to_owned()),
        Command::PutSearchPipeline(_) | Command::DeleteSearchPipelines(_) => Some("search pipelines".to_owned()),
        _ => LEVEL_3.in_command(command),
    }
}

impl Finders {
    fn in_command(&self, command: &Command) -> Option<String> {
        let (in_json, in_settings) = (self.mapping, self.settings);
        let in_mapping = |mapping: &Mapping| in_json(&mapping.to_json());
        let in_index = |index: &CreateIndex| in_settings(&index.settings).or_else(|| in_mapping(&index.mapping));
        let in_template =
            |parts: &TemplateParts| parts.settings.as_ref().and_then(in_settings).or_else(|| in_json(parts.mappings.as_ref()?));
        match command {
            Command::CreateIndex(index) => in_index(index),
            Command::PutMapping(command) => in_json(&json::parse(command.body.as_bytes()).ok()?),
            Command::ReplaceMapping(command) => in_mapping(&command.mapping),
            Command::UpdateIndexSettings(command) => in_settings(&command.changes),
            Command::PutTemplate(command) => match &command.template {
                NewTemplate::Component(component) => in_template(&component.template),
                NewTemplate::Composable(composable) => in_template(composable.template.as_ref()?),
                NewTemplate::Legacy(legacy) => in_settings(&legacy.settings).or_else(|| in_json(&legacy.mappings)),
            },
            Command::StartReplication(command) => in_index(&command.index),
            Command::ResumeReplication(command) => in_mapping(command.deltas.mapping.as_ref()?),
            Command::FollowFork(command) => in_mapping(command.deltas.mapping.as_ref()?),
            Command::FollowAgain(command) => in_settings(&command.metadata.changes).or_else(|| in_mapping(&command.mapping)),
            Command::SyncFollower(command) => in_settings(&command.changes),
            Command::ChangeOverrides(command) => in_settings(&command.overrides),
            Command::PutFollowRule(command) => in_settings(&command.rule.settings),
            _ => None,
        }
    }
}

fn in_settings(settings: &Settings) -> Option<String> {
    let mut set = settings.iter().filter(|(_, value)| **value != SettingValue::Null).map(|(key, _)| key);
    let has_pipeline = DEFAULT_SEARCH_PIPELINE.text(settings) != DEFAULT_SEARCH_PIPELINE.default;
    let is_new = |key: &&str| key.starts_with(INDEX_KNN.key) || *key == PERCOLATE_UNMAPPED_AS_TEXT.key;
    let key = set.find(is_new).or(has_pipeline.then_some(DEFAULT_SEARCH_PIPELINE.key))?;
    Some(format!("setting [{key}]"))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::super::{DeleteScript, FollowFork, PutMapping, ReplaceMapping, WantedDeltas};
    use super::*;
    use crate::IndexOrigin;

    fn cluster_at(feature_level: u32) -> ClusterState {
        ClusterState { feature_level, ..cluster_with(&[joined_as("n1", 1), Command::CreateIndex(create("a", 1, 0))]) }
    }

    fn add_field(field_type: &str) -> Command {
        let body = serde_json::json!({"properties": {"f": {"type": field_type}}}).to_string();
        Command::PutMapping(PutMapping { uuids: vec![create("a", 1, 0).uuid], body })
    }

    #[test]
    fn new_features_wait_for_the_last_node() {
        let mut vectors = create("b", 1, 0);
        vectors.settings.set(INDEX_KNN.key, "true");
        for command in [Command::DeleteScript(DeleteScript { id: "s".into() }), Command::CreateIndex(vectors), add_field("percolator")] {
            assert!(command.check_feature_level(&cluster_at(2)).is_err(), "{command:?}");
            assert_eq!(command.check_feature_level(&cluster_at(3)), Ok(()));
        }
        assert_eq!(add_field("long").check_feature_level(&cluster_at(1)), Ok(()));
    }

    #[test]
    fn new_field_names_wait_for_the_last_node_but_do_not_block_an_index_that_has_one() {
        let uuid = create("a", 1, 0).uuid;
        let body = |name: &str| serde_json::json!({"properties": {name: {"type": "long"}}});
        let add = |name: &str| Command::PutMapping(PutMapping { uuids: vec![uuid.clone()], body: body(name).to_string() });
        let mapping = Mapping::parse(&body("-a"), &tandem_mapping::MappingRules::default()).unwrap();
        let created = Command::CreateIndex(CreateIndex { mapping: mapping.clone(), ..create("b", 1, 0) });
        for command in [add("-a"), created, Command::ReplaceMapping(ReplaceMapping { uuid: uuid.clone(), mapping })] {
            assert!(command.check_feature_level(&cluster_at(10)).is_err(), "{command:?}");
            assert_eq!(command.check_feature_level(&cluster_at(11)), Ok(()));
        }
        let mut state = cluster_at(10);
        add("-a").apply(&mut state, &mut facts()).unwrap();
        assert_eq!(add("b").check_feature_level(&state), Ok(()));
        assert!(add("-b").check_feature_level(&state).is_err());
    }

    #[test]
    fn a_follower_below_the_level_takes_its_leaders_names_unless_they_are_fatal() {
        for (name, is_fatal) in [("-a", true), ("a\0", false)] {
            let body = serde_json::json!({"properties": {name: {"type": "long"}}});
            let mapping = Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap();
            let deltas = WantedDeltas { mapping: Some(mapping.clone()), ..WantedDeltas::default() };
            let copied = Command::FollowFork(Box::new(FollowFork { follower_index: "a".into(), epoch: 0, deltas }));
            assert_eq!(copied.check_feature_level(&cluster_at(10)).is_err(), is_fatal, "{name}");
            let own = Command::ReplaceMapping(ReplaceMapping { uuid: create("a", 1, 0).uuid, mapping });
            assert!(own.check_feature_level(&cluster_at(10)).is_err(), "{name}");
        }
    }

    #[test]
    fn new_filters_wait_for_the_last_node() {
        for (key, value, is_new) in [
            ("filter.f.type", "hunspell", true),
            ("filter.f.language", "pluralEnglish", true),
            ("analyzer.a.filter", "lowercase,delimited_term_freq", true),
            ("filter.f.stopwords", "hunspell", false),
        ] {
            let mut index = create("b", 1, 0);
            index.settings.set(INDEX_ANALYSIS.key_for(key), value);
            let command = Command::CreateIndex(index);
            assert_eq!(command.check_feature_level(&cluster_at(6)).is_err(), is_new, "{key}");
            assert_eq!(command.check_feature_level(&cluster_at(7)), Ok(()));
        }
    }

    #[test]
    fn the_components_of_plugins_wait_for_the_last_node_unless_the_index_defines_them() {
        let cases: [(&[(&str, &str)], bool); 4] = [
            (&[("filter.f.type", "phonetic")], true),
            (&[("analyzer.a.tokenizer", "icu_tokenizer")], true),
            (&[("normalizer.n.filter", "lowercase,icu_folding")], true),
            (&[("normalizer.n.filter", "icu_folding"), ("filter.icu_folding.type", "asciifolding")], false),
        ];
        for (settings, is_new) in cases {
            let mut index = create("b", 1, 0);
            for (key, value) in settings {
                index.settings.set(INDEX_ANALYSIS.key_for(key), *value);
            }
            let command = Command::CreateIndex(index);
            assert_eq!(command.check_feature_level(&cluster_at(7)).is_err(), is_new, "{settings:?}");
            assert_eq!(command.check_feature_level(&cluster_at(8)), Ok(()));
        }
        assert!(add_field("icu_collation_keyword").check_feature_level(&cluster_at(7)).is_err());
    }

    #[test]
    fn an_index_keeps_the_rule_for_field_lengths_that_it_began_with() {
        let empty = create("b", 1, 0);
        let origin = IndexOrigin::Leader { alias: "east".into(), index: "b".into(), uuid: empty.uuid.clone() };
        let of_old = CreateIndex { origin, ..empty.clone() };
        let of_new = CreateIndex { mapping: empty.mapping.discounting_overlaps(true), ..of_old.clone() };
        for (level, index, expected) in
            [(6, &empty, false), (7, &empty, true), (7, &of_old, false), (7, &of_new, true), (6, &of_new, false)]
        {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone()).apply(&mut state, &mut facts()).unwrap();
            let mut mapping = index.mapping.discounting_overlaps(!expected);
            mapping.version += 1;
            Command::ReplaceMapping(ReplaceMapping { uuid: index.uuid.clone(), mapping }).apply(&mut state, &mut facts()).unwrap();
            assert_eq!(state.indices["b"].mapping.discounts_overlaps(), expected, "{level} {:?}", index.origin);
        }
    }

    #[test]
    fn a_logged_mapping_update_fails_here_if_it_fails_on_older_nodes() {
        assert!(add_field("percolator").apply(&mut cluster_at(2), &mut facts()).is_err());
        assert_eq!(add_field("percolator").apply(&mut cluster_at(3), &mut facts()), Ok(()));
    }
}
