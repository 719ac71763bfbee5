//! Data streams, and the rollover history of an index.
//!
//! The name of a backing index contains the name of its stream, and its mapping contains the
//! timestamp field. So a follower cluster or a restore can rebuild a stream from its indices alone.

use super::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result, feature_level};

/// The start of the name of every backing index.
pub(crate) const BACKING_PREFIX: &str = ".ds-";

/// A data stream.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DataStream {
    /// The names of the backing indices, oldest first. The last one is the write index.
    pub indices: Vec<String>,
    /// The number in the name of the write index.
    pub generation: u64,
    /// The field that every document must have.
    pub timestamp_field: String,
}

/// The `data_stream` section of a composable template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataStreamTemplate {
    /// The field that every document must have.
    pub timestamp_field: String,
}

/// When and why an index was rolled over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloverInfo {
    /// Epoch milliseconds.
    pub time: i64,
    /// The rollover conditions that the index had met, by name.
    pub met_conditions: BTreeMap<String, String>,
}

impl RolloverInfo {
    /// Renders it as in the cluster state API.
    pub fn to_json(&self) -> Value {
        let shown = |(name, limit): (&String, &String)| {
            (
                name.clone(),
                limit
                    .parse::<i64>()
                    .map_or_else(|_| json!(limit), Value::from),
            )
        };
        json!({"met_conditions": self.met_conditions.iter().map(shown).collect::<Map<_, _>>(), "time": self.time})
    }
}

impl DataStream {
    /// The name of the index that takes the writes.
    pub fn write_index(&self) -> Option<&str> {
        self.indices.last().map(String::as_str)
    }

    /// Restores the order of the indices and the generation after the list has changed.
    fn sort_indices(&mut self) {
        let generation =
            |name: &str| split_backing_name(name).map_or(0, |(_, generation)| generation);
        self.indices.sort_by_key(|name| generation(name));
        self.indices.dedup();
        self.generation = self.write_index().map_or(0, generation);
    }
}

/// Returns the name of a stream's backing index.
pub fn backing_index_name(stream: &str, generation: u64) -> String {
    format!("{BACKING_PREFIX}{stream}-{generation:06}")
}

/// Parses a name in the format of [`backing_index_name`] into the stream and the generation.
pub fn split_backing_name(index: &str) -> Option<(&str, u64)> {
    let (stream, digits) = index.strip_prefix(BACKING_PREFIX)?.rsplit_once('-')?;
    let generation: u64 = digits.parse().ok()?;
    (!stream.is_empty() && format!("{generation:06}") == digits).then_some((stream, generation))
}

impl IndexMetadata {
    /// Returns the stream for which this index was created, in this or another cluster.
    pub fn backed_stream(&self) -> Option<&str> {
        self.mapping
            .timestamp_field()
            .and(split_backing_name(&self.name))
            .map(|(stream, _)| stream)
    }
}

impl ClusterState {
    /// Returns the data stream that an index belongs to, and its name.
    pub fn data_stream_of(&self, index: &str) -> Option<(&String, &Arc<DataStream>)> {
        let found = self
            .data_streams
            .get_key_value(split_backing_name(index)?.0);
        found.filter(|(_, stream)| stream.indices.iter().any(|name| name == index))
    }

    /// Returns the name of the data stream whose writes go to this index.
    pub fn stream_writing_to(&self, index: &str) -> Option<&String> {
        self.data_stream_of(index)
            .filter(|(_, stream)| stream.write_index() == Some(index))
            .map(|(name, _)| name)
    }

    /// Returns the backing indices of a stream, oldest first.
    pub fn backing_indices<'a>(
        &'a self,
        stream: &'a DataStream,
    ) -> impl Iterator<Item = &'a Arc<IndexMetadata>> {
        stream
            .indices
            .iter()
            .filter_map(|name| self.indices.get(name))
    }

    /// Refuses to restore an index under a name by which it would join a followed stream. `leader`
    /// is the connection and the index that it has followed. While a rule covers that index, its
    /// stream counts as followed even without followers: the leader may make it anew. A paused rule
    /// does not count for a stream that is led here, as after a switchover.
    pub(crate) fn refuse_followed_stream(
        &self,
        index: &str,
        leader: Option<&(String, String)>,
    ) -> Result<()> {
        if self.feature_level < feature_level::FOLLOWED_STREAMS {
            return Ok(());
        }
        let Some((name, _)) = split_backing_name(index) else {
            return Ok(());
        };
        let has_follower = |stream: &Arc<DataStream>| {
            self.backing_indices(stream)
                .any(|backing| !self.is_leader_index(backing))
        };
        let stream = self.data_streams.get(name);
        let has_rule = |(connection, followed): &(String, String)| {
            let rules = self.follow_rules.values().filter(|rule| {
                rule.leader_alias == *connection && !(rule.paused && stream.is_some())
            });
            rules
                .filter_map(|rule| rule.follower_of(followed))
                .any(|follower| {
                    split_backing_name(&follower).is_some_and(|(stream, _)| stream == name)
                })
        };
        if !(stream.is_some_and(has_follower) || leader.is_some_and(has_rule)) {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "index [{index}] would join data stream [{name}], which follows another cluster; restore it under another name"
        )))
    }

    /// Adds a backing index to its stream, which is created if need be. Does nothing for another
    /// index, or if an index or an alias has the name of the stream.
    pub(crate) fn adopt_backing_index(&mut self, index: &str) {
        let Some(metadata) = self.indices.get(index).cloned() else {
            return;
        };
        let (Some(name), Some(field)) =
            (metadata.backed_stream(), metadata.mapping.timestamp_field())
        else {
            return;
        };
        if self.feature_level < feature_level::DATA_STREAMS
            || self.indices.contains_key(name)
            || !self.alias(name).is_empty()
        {
            return;
        }
        let new = || {
            Arc::new(DataStream {
                timestamp_field: field.to_owned(),
                ..DataStream::default()
            })
        };
        let stream = Arc::make_mut(self.data_streams.entry(name.to_owned()).or_insert_with(new));
        stream.indices.push(index.to_owned());
        stream.sort_indices();
    }

    /// Removes an index from its stream, if it has one. Removing the last index deletes the stream.
    pub(crate) fn release_backing_index(&mut self, index: &str) {
        let Some((name, _)) = split_backing_name(index) else {
            return;
        };
        let Some(stream) = self.data_streams.get_mut(name).map(Arc::make_mut) else {
            return;
        };
        stream.indices.retain(|other| other != index);
        stream.sort_indices();
        if stream.indices.is_empty() {
            self.data_streams.remove(name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FollowRule;

    #[test]
    fn only_a_paused_rule_lets_a_former_follower_join_a_stream_that_is_led_here() {
        for (paused, is_led_here, is_allowed) in [
            (true, true, true),
            (true, false, false),
            (false, true, false),
        ] {
            let mut state = ClusterState {
                feature_level: feature_level::FOLLOWED_STREAMS,
                ..ClusterState::default()
            };
            let rule = FollowRule {
                leader_alias: "east".into(),
                pattern: "logs".into(),
                paused,
                ..FollowRule::default()
            };
            state.follow_rules.insert("all".into(), Arc::new(rule));
            if is_led_here {
                state
                    .data_streams
                    .insert("logs".to_owned(), Arc::new(DataStream::default()));
            }
            let index = backing_index_name("logs", 1);
            assert_eq!(
                state
                    .refuse_followed_stream(&index, Some(&("east".into(), index.clone())))
                    .is_ok(),
                is_allowed
            );
        }
    }

    #[test]
    fn a_backing_name_tells_its_stream_and_generation() {
        for (stream, generation) in [("logs", 1), ("a-000001", 12), ("b", 1_234_567)] {
            assert_eq!(
                split_backing_name(&backing_index_name(stream, generation)),
                Some((stream, generation))
            );
        }
        for other in [
            "logs-000001",
            ".ds-logs-1",
            ".ds-logs-0000001",
            ".ds--000001",
            ".ds-logs-+00001",
            ".ds-logs",
        ] {
            assert_eq!(split_backing_name(other), None, "{other}");
        }
    }
}
