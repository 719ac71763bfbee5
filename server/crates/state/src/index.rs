//! Index metadata: name, settings, mapping, aliases and shard histories. It holds no documents.

use super::snapshots::{RESTORED_HISTORY_PREFIX, SnapshotSource};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    INDEX_HIDDEN, NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS, PROVIDED_NAME,
};
use tandem_common::{
    AllocationId, Error, HistoryId, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, Settings,
    ShardId, feature_level,
};
use tandem_mapping::Mapping;

/// The metadata of one index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexMetadata {
    /// The index name.
    pub name: String,
    /// The index UUID.
    pub uuid: IndexUuid,
    /// Epoch milliseconds.
    pub creation_date: i64,
    /// Open or closed.
    pub state: IndexState,
    /// Every explicit setting, flat `index.…` keys; always with number_of_shards,
    /// number_of_replicas, uuid, creation_date, provided_name and version.created.
    pub settings: Arc<Settings>,
    /// Incremented on each settings change.
    pub settings_version: u64,
    /// The mapping, which other indices may share.
    #[serde(deserialize_with = "Mapping::deserialize_shared")]
    pub mapping: Arc<Mapping>,
    /// The aliases by name.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Incremented on each alias change.
    pub aliases_version: u64,
    /// The source of its initial documents.
    pub origin: IndexOrigin,
    /// One entry per shard.
    pub shards: Vec<ShardMetadata>,
    /// The rollovers of this index, by alias or data stream.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub rollover_info: BTreeMap<String, super::streams::RolloverInfo>,
    /// The keys of the allocation filters that were overridden when the index was promoted, and of
    /// other overridden settings that have no shared value. Its followers keep their own for these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_filters: Vec<String>,
    /// The values that other clusters get for the settings that a group has
    /// [overridden](crate::overrides) here. Null stands for none.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub shared_settings: Settings,
    /// Only in what a leader sends to a group: its own values of those settings, which its standby
    /// shows and never applies.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub overridden_values: Settings,
    /// Whether the patterns of groups and rules match the index although it is hidden, because it
    /// was replicated before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stays_replicated: bool,
}

/// Open or closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IndexState {
    /// The index serves reads and writes.
    Open,
    /// The index is only kept on disk.
    Close,
}

/// The source of an index's initial documents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IndexOrigin {
    /// The index starts empty.
    Empty,
    /// The primaries are bootstrapped from an index in another cluster.
    Leader {
        /// The remote cluster alias.
        alias: String,
        /// The leader index.
        index: String,
        /// The leader index's UUID.
        uuid: IndexUuid,
    },
    /// The primaries are restored from a snapshot. Becomes [`Self::Empty`] once all have started.
    Snapshot(Box<SnapshotSource>),
    /// The primaries recover from a local index, for a shrink, split or clone. Becomes
    /// [`Self::Empty`] once all have started.
    Resize {
        /// The source index.
        index: String,
        /// Its UUID.
        uuid: IndexUuid,
    },
    /// The primaries are linked to those of a follower, for a drill. Becomes [`Self::Empty`] once
    /// all have started.
    Branch {
        /// The id of the drill.
        #[serde(rename = "rehearsal")]
        drill: String,
        /// The UUID of the follower.
        uuid: IndexUuid,
        /// For each shard, the node that has pinned its commit, and the last operation that it
        /// gets.
        shards: Vec<(NodeId, SeqNo)>,
    },
}

/// One alias on one index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AliasMetadata {
    /// The query that restricts which documents the alias shows.
    pub filter: Option<Value>,
    /// The routing of writes.
    pub index_routing: Option<String>,
    /// The routing of searches.
    pub search_routing: Option<String>,
    /// Whether writes to the alias go here.
    pub is_write_index: Option<bool>,
    /// Whether wildcards skip the alias.
    pub is_hidden: Option<bool>,
    /// Whether `is_write_index` is off only because the index follows, or because the alias has
    /// another write index in this cluster. The promotion of its group turns it on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub writes_when_promoted: bool,
}

/// The metadata of one shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardMetadata {
    /// Rises with each new primary.
    pub primary_term: PrimaryTerm,
    /// The copies that hold every acknowledged operation.
    pub in_sync: BTreeSet<AllocationId>,
    /// The history that the shard is in.
    pub history: HistoryId,
}

impl IndexMetadata {
    /// Replaces the mapping with one from elsewhere. The index keeps its rules for field lengths
    /// and tokens.
    pub(crate) fn replace_mapping(&mut self, mapping: &Mapping) {
        self.mapping = mapping.with_rules_of(&self.mapping).into_shared();
    }

    /// Refuses a follower cluster of feature level `level` if its nodes could not open an index
    /// with this mapping.
    ///
    /// # Errors
    /// The mapping needs a higher level. Followers of every release pause on this error.
    pub fn check_follower_level(&self, level: u32) -> Result<()> {
        let rule = self.mapping.token_rule();
        if rule.at_level(level) != rule {
            return Err(Error::illegal_argument(format!(
                "[{}] cannot be followed until all nodes of the follower cluster are upgraded: its synonyms require feature level [{}]",
                self.name,
                feature_level::FILTERED_SYNONYMS
            )));
        }
        Ok(())
    }

    /// Whether [`Self::replace_mapping`] would change nothing.
    pub(crate) fn has_mapping(&self, mapping: &Mapping) -> bool {
        *self.mapping == *mapping || *self.mapping == mapping.with_rules_of(&self.mapping)
    }

    /// Returns the date math from which it got its name, such as `<logs-{now/d}-000001>`. A
    /// rollover evaluates that again.
    pub fn date_math_name(&self) -> Option<&str> {
        PROVIDED_NAME
            .explicit_text(&self.settings)
            .filter(|name| name.starts_with('<') && name.ends_with('>'))
    }

    /// Returns the number of shards.
    pub fn number_of_shards(&self) -> u32 {
        u32::try_from(self.shards.len()).unwrap_or(u32::MAX)
    }

    /// How many replicas each shard should have.
    pub fn number_of_replicas(&self) -> u32 {
        NUMBER_OF_REPLICAS.get(&self.settings)
    }

    /// Returns the configured total of primaries and replicas.
    pub fn copies_configured(&self) -> usize {
        self.shards
            .len()
            .saturating_mul(1 + self.number_of_replicas() as usize)
    }

    /// Returns OpenSearch's `number_of_routing_shards`: the number of hash slots, which are divided
    /// equally among the shards.
    pub fn number_of_routing_shards(&self) -> u32 {
        let shards = self.number_of_shards().max(1);
        NUMBER_OF_ROUTING_SHARDS
            .explicit(&self.settings)
            .unwrap_or_else(|| default_routing_shards(shards))
    }

    /// Whether wildcards skip the index.
    pub fn is_hidden(&self) -> bool {
        INDEX_HIDDEN.get(&self.settings)
    }

    /// Whether every shard has been started at least once. For a follower, this means that its
    /// bootstrap has finished.
    pub fn all_shards_have_started(&self) -> bool {
        self.shards.iter().all(|shard| !shard.in_sync.is_empty())
    }

    /// Whether the index was restored from a snapshot, and has neither forked again nor begun to
    /// follow since.
    pub fn is_restored(&self) -> bool {
        !matches!(self.origin, IndexOrigin::Leader { .. })
            && self
                .shards
                .iter()
                .any(|shard| shard.history.as_str().starts_with(RESTORED_HISTORY_PREFIX))
    }

    /// Returns the id of a shard of this index.
    pub fn shard_id(&self, shard: u32) -> ShardId {
        ShardId {
            index: self.name.clone(),
            index_uuid: self.uuid.clone(),
            shard,
        }
    }

    /// The aliases as `GET /{index}` shows them.
    pub fn aliases_json(&self) -> Value {
        Value::Object(
            self.aliases
                .iter()
                .map(|(name, alias)| (name.clone(), alias.to_json()))
                .collect(),
        )
    }
}

/// Returns OpenSearch's default: the shard count doubled as often as fits in 1,024, but at least
/// once.
fn default_routing_shards(shards: u32) -> u32 {
    let log2_max = 10;
    let log2 = 32 - (shards - 1).leading_zeros();
    let splits = (log2_max - log2.min(log2_max)).max(1);
    shards << splits
}

impl AliasMetadata {
    /// Parses one alias of a create-index body.
    pub fn from_json(body: &Value) -> Self {
        let text = |key: &str| body.get(key).and_then(Value::as_str).map(str::to_owned);
        let both = text("routing");
        Self {
            filter: body.get("filter").cloned(),
            index_routing: text("index_routing").or_else(|| both.clone()),
            search_routing: text("search_routing").or(both),
            is_write_index: body.get("is_write_index").and_then(Value::as_bool),
            is_hidden: body.get("is_hidden").and_then(Value::as_bool),
            writes_when_promoted: false,
        }
    }

    /// The routing of a document that is written or read under the alias `name`.
    ///
    /// # Errors
    /// A routing that contradicts the alias's own.
    pub fn routing_for(&self, name: &str, given: Option<String>) -> Result<Option<String>> {
        match (&self.index_routing, given) {
            (None, given) => Ok(given),
            (Some(own), None) => Ok(Some(own.clone())),
            (Some(own), Some(given)) if *own == given => Ok(Some(given)),
            (Some(own), Some(given)) => Err(Error::illegal_argument(format!(
                "Alias [{name}] has index routing associated with it [{own}], and was provided with routing value [{given}], rejecting operation"
            ))),
        }
    }

    /// Serializes the alias in OpenSearch's format.
    pub fn to_json(&self) -> Value {
        let mut fields = Map::new();
        if let Some(filter) = &self.filter {
            fields.insert("filter".into(), filter.clone());
        }
        for (key, value) in [
            ("index_routing", &self.index_routing),
            ("search_routing", &self.search_routing),
        ] {
            if let Some(text) = value {
                fields.insert(key.into(), text.as_str().into());
            }
        }
        for (key, value) in [
            ("is_write_index", self.is_write_index),
            ("is_hidden", self.is_hidden),
        ] {
            if let Some(flag) = value {
                fields.insert(key.into(), flag.into());
            }
        }
        Value::Object(fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routing_shards_are_those_of_opensearch() {
        assert_eq!(default_routing_shards(1), 1024);
        assert_eq!(default_routing_shards(2), 1024);
        assert_eq!(default_routing_shards(3), 768);
        assert_eq!(default_routing_shards(5), 640);
        assert_eq!(default_routing_shards(1024), 2048);
    }
}
