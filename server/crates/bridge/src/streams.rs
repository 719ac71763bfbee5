//! The data streams of an old cluster, by their own lists of indices.
//!
//! Here, the name of an index says which stream it backs. There, any index can back one: ILM puts
//! `partial-`, `restored-` or `shrink-` in front of a name, and an index can be added or taken out
//! by hand. So a listed index goes by the name of its stream and its generation, whatever it is
//! called there.

use crate::translate::{Product, ServerVersion};
use crate::{Connection, backing};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::{ErrorClass, Result, pattern};
use tandem_state::ClusterState;
use tandem_state::streams::{backing_index_name, split_backing_name};

/// The stream of each backing index, by its name in the old cluster.
#[derive(Debug, Default)]
pub(super) struct Streams(BTreeMap<String, String>);

/// The backing indices whose names there do not say their stream, by their names here.
#[derive(Debug, Default)]
pub(super) struct Renamed(BTreeMap<String, String>);

impl Renamed {
    pub(super) fn name_there(&self, name_here: &str) -> Option<&String> {
        self.0.get(name_here)
    }

    /// As [`backing::name_here`], for every index. One that a renamed index has replaced in its
    /// stream has no name here. Pure.
    pub(super) fn name_here(
        &self,
        state: &ClusterState,
        alias: &str,
        version: ServerVersion,
        name_there: &str,
    ) -> Option<String> {
        match self.0.iter().find(|(_, there)| *there == name_there) {
            Some((name, _)) => Some(name.clone()),
            None => Some(backing::name_here(state, alias, version, name_there))
                .filter(|name| !self.0.contains_key(name)),
        }
    }
}

/// Returns the last number of six digits or more that follows a hyphen. Pure.
fn generation_in(name: &str) -> Option<u64> {
    let mut numbers = name
        .rsplit('-')
        .filter_map(|part| part.split(|letter: char| !letter.is_ascii_digit()).next());
    numbers.find(|digits| digits.len() >= 6)?.parse().ok()
}

impl Streams {
    /// # Errors
    /// The old cluster does not answer, or shows the user neither its streams nor its cluster
    /// state.
    #[tandem_common::boxed]
    pub(super) async fn fetch(connection: &Connection) -> Result<Self> {
        let version = connection.version().await?;
        if version.product == Product::Elasticsearch
            && !version.is_at_least(Product::Elasticsearch, (7, 9))
        {
            return Ok(Self::default());
        }
        match connection.fetch("/_data_stream").await {
            Ok(answer) => Ok(Self::of(
                answer["data_streams"].as_array().into_iter().flatten(),
            )),
            // The builds without X-Pack have no streams.
            Err(error)
                if matches!(
                    error.class(),
                    ErrorClass::Invalid | ErrorClass::NotFound | ErrorClass::Unsupported
                ) =>
            {
                Ok(Self::default())
            }
            // This costs the old cluster more, and needs no right that following does not need.
            Err(error)
                if matches!(
                    error.class(),
                    ErrorClass::Unauthenticated | ErrorClass::Forbidden
                ) =>
            {
                let state = connection
                    .fetch("/_cluster/state/metadata?filter_path=metadata.data_stream")
                    .await?;
                Ok(Self::of(
                    state["metadata"]["data_stream"]["data_stream"]
                        .as_object()
                        .into_iter()
                        .flat_map(|streams| streams.values()),
                ))
            }
            Err(error) => Err(error),
        }
    }

    fn of<'a>(streams: impl Iterator<Item = &'a Value>) -> Self {
        let mut owners = BTreeMap::new();
        for stream in streams {
            for index in stream["indices"].as_array().into_iter().flatten() {
                let names = index["index_name"].as_str().zip(stream["name"].as_str());
                owners.extend(names.map(|(index, stream)| (index.to_owned(), stream.to_owned())));
            }
        }
        Self(owners)
    }

    /// Returns the stream that lists an index, unless the patterns exclude the index by its own
    /// name.
    pub(super) fn owner(&self, name_there: &str, patterns: &[String]) -> Option<&str> {
        let mut excluded = patterns.iter().filter_map(|text| text.strip_prefix('-'));
        if excluded.any(|text| pattern::matches(text, name_there)) {
            None
        } else {
            self.0.get(name_there).map(String::as_str)
        }
    }

    /// Names the listed indices that are called otherwise than their stream. One is left out if its
    /// generation is unknown or taken, or would make it the write index. Pure.
    pub(super) fn renamed(&self, version: ServerVersion, patterns: &[String]) -> Renamed {
        let mut renamed = Renamed::default();
        let mut taken = BTreeMap::<&str, Vec<u64>>::new();
        let mut others = Vec::new();
        for (there, stream) in &self.0 {
            let undated = backing::undated(version, there);
            match split_backing_name(undated.as_deref().unwrap_or(there)) {
                Some((named, generation)) if named == stream.as_str() => {
                    taken.entry(stream.as_str()).or_default().push(generation)
                }
                _ => others.push(there),
            }
        }
        for there in others {
            let Some((stream, generation)) = self.owner(there, patterns).zip(generation_in(there))
            else {
                continue;
            };
            if taken.get(stream).is_some_and(|taken| {
                !taken.contains(&generation) && taken.iter().any(|other| *other > generation)
            }) {
                renamed
                    .0
                    .entry(backing_index_name(stream, generation))
                    .or_insert_with(|| there.clone());
            }
        }
        renamed
    }

    /// Returns why an index would not back the same stream here as there.
    pub(super) fn misfit(&self, name_there: &str, name_here: &str) -> Option<String> {
        match (
            self.owner(name_there, &[]),
            split_backing_name(name_here).map(|(stream, _)| stream),
        ) {
            (Some(stream), named) if named != Some(stream) => Some(format!(
                "it backs the data stream [{stream}], which would lack its documents: its name must have a free \
                 generation below that of the write index; reindex it, or exclude it by its name"
            )),
            (None, Some(stream)) if self.0.values().any(|owner| owner == stream) => Some(format!(
                "the data stream [{stream}] does not list it, but would here; delete it, or reindex it under another name"
            )),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_listed_index_goes_by_its_stream_and_its_generation() {
        let listed = [
            (".ds-logs-2024.01.15-000009", Some(".ds-logs-000009")),
            (
                "partial-restored-.ds-logs-2024.01.11-000001",
                Some(".ds-logs-000001"),
            ),
            (
                "shrink-1a2b-.ds-logs-2024.01.12-000002",
                Some(".ds-logs-000002"),
            ),
            (".ds-logs-000003_shrunken", Some(".ds-logs-000003")),
            (".ds-other-000004", Some(".ds-logs-000004")),
            ("taken-000009", Some("taken-000009")),
            ("logs-20240115", Some("logs-20240115")),
            ("excluded-000005", Some("excluded-000005")),
        ];
        let unlisted = [
            (".ds-logs-2024.01.12-000002", None),
            ("restored-.ds-logs-000006", Some("restored-.ds-logs-000006")),
        ];
        let stream =
            json!({"name": "logs", "indices": listed.map(|(name, _)| json!({"index_name": name}))});
        let state = ClusterState::default();
        let version = ServerVersion {
            product: Product::Elasticsearch,
            major: 8,
            minor: 0,
        };
        let renamed =
            Streams::of([&stream].into_iter()).renamed(version, &["-excluded*".to_owned()]);
        for (there, here) in listed.into_iter().chain(unlisted) {
            assert_eq!(
                renamed.name_here(&state, "old", version, there).as_deref(),
                here,
                "{there}"
            );
        }
    }

    #[test]
    fn an_index_fits_if_its_name_and_the_list_of_its_stream_agree() {
        let names = [
            ".ds-logs-2024.01.15-000003",
            "partial-.ds-logs-2024.01.14-000002",
            ".ds-other-000001",
        ];
        let stream =
            json!({"name": "logs", "indices": names.map(|name| json!({"index_name": name}))});
        let streams = Streams::of([&stream].into_iter());
        for (there, here, fits) in [
            (names[0], ".ds-logs-000003", true),
            (names[1], names[1], false),
            (names[2], names[2], false),
            (".ds-logs-000001", ".ds-logs-000001", false),
            (".ds-hidden-000001", ".ds-hidden-000001", true),
            ("orders", "orders", true),
        ] {
            assert_eq!(streams.misfit(there, here).is_none(), fits, "{there}");
        }
    }
}
