//! The names of backing indices in Elasticsearch, which have a date from 7.11 on:
//! `.ds-logs-2024.01.15-000001`.
//!
//! Here, as in OpenSearch, all between `.ds-` and the generation is the name of the stream. So such
//! an index goes by its name without the date, and only requests to the old cluster use the dated
//! one.

use super::translate::{Product, ServerVersion};
use super::{Connection, encode};
use tandem_common::Result;
use tandem_state::ClusterState;
use tandem_state::streams::{backing_index_name, split_backing_name};

fn has_dates(version: ServerVersion) -> bool {
    version.is_at_least(Product::Elasticsearch, (7, 11))
}

/// Returns the name of a dated backing index without its date. Pure.
pub(super) fn undated(version: ServerVersion, name: &str) -> Option<String> {
    if !has_dates(version) {
        return None;
    }
    let (dated, generation) = split_backing_name(name)?;
    let (stream, date) = dated.rsplit_once('-')?;
    let digits = |part: &str| {
        part.bytes()
            .all(|byte| byte.is_ascii_digit())
            .then_some(part.len())
    };
    (!stream.is_empty() && date.split('.').map(digits).eq([4, 2, 2].map(Some)))
        .then(|| backing_index_name(stream, generation))
}

/// Returns the name by which this cluster knows an index of the connection `alias`. One that is
/// followed by its dated name keeps that. Pure.
pub(super) fn name_here(
    state: &ClusterState,
    alias: &str,
    version: ServerVersion,
    name: &str,
) -> String {
    let is_followed_dated = || {
        state
            .replications
            .values()
            .any(|entry| entry.leader_alias == alias && entry.leader_name() == name)
    };
    match undated(version, name) {
        Some(undated) if !is_followed_dated() => undated,
        _ => name.to_owned(),
    }
}

/// Returns the name that the old cluster has for an index; `name` itself if it has no other. A
/// backing index that was renamed there is found only while it is followed.
///
/// # Errors
/// The old cluster does not answer.
pub(super) async fn name_there(
    state: &ClusterState,
    connection: &Connection,
    name: &str,
) -> Result<String> {
    let Some((stream, generation)) = split_backing_name(name) else {
        return Ok(name.to_owned());
    };
    let version = connection.version().await?;
    let followed = state
        .replications
        .values()
        .find(|entry| entry.leader_alias == connection.alias() && entry.leader_name() == name);
    if let Some(entry) = followed.filter(|entry| {
        entry.leader_index != name && undated(version, &entry.leader_index).as_deref() != Some(name)
    }) {
        return Ok(entry.leader_index.clone());
    }
    if !has_dates(version) {
        return Ok(name.to_owned());
    }
    let pattern = encode(&format!(".ds-{stream}-*{generation:06}"));
    let found = connection
        .fetch(&format!("/{pattern}?expand_wildcards=all"))
        .await?;
    let names = found.as_object().filter(|found| !found.contains_key(name));
    let dated = names.and_then(|names| {
        names
            .keys()
            .find(|there| undated(version, there).as_deref() == Some(name))
    });
    Ok(dated.map_or(name, String::as_str).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_date_that_elasticsearch_adds_is_taken_out() {
        let version = |product, minor| ServerVersion {
            product,
            major: 7,
            minor,
        };
        for (name, expected) in [
            (".ds-logs-a-2024.01.15-000007", Some(".ds-logs-a-000007")),
            (
                ".ds-logs-2023.12.31-2024.01.15-000001",
                Some(".ds-logs-2023.12.31-000001"),
            ),
            (".ds-logs-000001", None),
            (".ds-logs-2024.01-000001", None),
            (".ds-logs-yyyy.mm.dd-000001", None),
            ("logs-2024.01.15-000001", None),
        ] {
            assert_eq!(
                undated(version(Product::Elasticsearch, 11), name).as_deref(),
                expected,
                "{name}"
            );
            assert_eq!(
                undated(version(Product::Elasticsearch, 10), name)
                    .or(undated(version(Product::OpenSearch, 11), name)),
                None
            );
        }
    }
}
