//! The data streams of an old cluster, by their own lists of indices.
//!
//! Here, the name of an index says which stream it backs. There, any index can back one: ILM puts `partial-`, `restored-` or `shrink-` in
//! front of a name, and an index can be added or taken out by hand.

use crate::Connection;
use crate::translate::Product;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::{Result, pattern};
use tandem_state::streams::split_backing_name;

/// The stream of each backing index, by its name in the old cluster.
#[derive(Debug, Default)]
pub(super) struct Streams(BTreeMap<String, String>);

impl Streams {
    /// # Errors
    /// The old cluster does not answer, or shows the user neither its streams nor its cluster state.
    #[tandem_common::boxed]
    pub(super) async fn fetch(connection: &Connection) -> Result<Self> {
        let version = connection.version().await?;
        if version.product == Product::Elasticsearch && !version.is_at_least(Product::Elasticsearch, (7, 9)) {
            return Ok(Self::default());
        }
        match connection.fetch("/_data_stream").await {
            Ok(answer) => Ok(Self::of(answer["data_streams"].as_array().into_iter().flatten())),
            // The builds without X-Pack have no streams.
            Err(error) if matches!(error.status(), 400 | 404 | 405) => Ok(Self::default()),
            // This costs the old cluster more, and needs no right that following does not need.
            Err(error) if matches!(error.status(), 401 | 403) => {
                let state = connection.fetch("/_cluster/state/metadata?filter_path=metadata.data_stream").await?;
                Ok(Self::of(state["metadata"]["data_stream"]["data_stream"].as_object().into_iter().flat_map(|streams| streams.values())))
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

    /// Returns the stream that lists an index, unless the patterns exclude the index by its own name.
    pub(super) fn owner(&self, name_there: &str, patterns: &[String]) -> Option<&str> {
        let mut excluded = patterns.iter().filter_map(|text| text.strip_prefix('-'));
        if excluded.any(|text| pattern::matches(text, name_there)) { None } else { self.0.get(name_there).map(String::as_str) }
    }

    /// Returns why an index would not back the same stream here as there.
    pub(super) fn misfit(&self, name_there: &str, name_here: &str) -> Option<String> {
        match (self.owner(name_there, &[]), split_backing_name(name_here).map(|(stream, _)| stream)) {
            (Some(stream), named) if named != Some(stream) => Some(format!(
                "it backs the data stream [{stream}], which would lack its documents: a backing index must be called \
                 [.ds-<stream>-<generation>]; reindex it, or exclude it by its name"
            )),
            (None, Some(stream)) if self.0.values().any(|owner| owner == stream) => {
                Some(format!("the data stream [{stream}] does not list it, but would here; delete it, or reindex it under another name"))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_index_fits_if_its_name_and_the_list_of_its_stream_agree() {
        let names = [".ds-logs-2024.01.15-000003", "partial-.ds-logs-2024.01.14-000002", ".ds-other-000001"];
        let stream = json!({"name": "logs", "indices": names.map(|name| json!({"index_name": name}))});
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
