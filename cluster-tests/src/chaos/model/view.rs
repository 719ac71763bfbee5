//! What a cluster answers about its indices, documents and definitions, without what may differ
//! between two clusters.

use super::definitions::{PASSWORD, USERS};
use crate::chaos::regions::Region;
use crate::chaos::regions::operator::{Answer, Operator, REQUEST_LIMIT};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The prefixes of the settings that identify one copy of an index, or that the group overrides.
const OWN_SETTINGS: [&str; 9] = [
    "index.uuid",
    "index.history.uuid",
    "index.creation_date",
    "index.provided_name",
    "index.version.",
    "index.resize.",
    "index.verified_before_close",
    "index.number_of_replicas",
    "index.plugins.replication.",
];
const SEARCH: &str = "_search?size=1000&preference=_primary&ignore_unavailable=true";
/// How much of a value a difference shows.
const SHOWN_CHARACTERS: usize = 200;

/// The indices and data streams of a cluster.
#[derive(Clone, Debug)]
pub(super) struct Metadata {
    /// The `state`, `aliases`, `mappings` and flat `settings` of each.
    pub(super) indices: Value,
    /// The `generation` and the backing `indices` of each.
    pub(super) streams: Value,
}

impl Metadata {
    pub(super) fn read(operator: Operator<'_>, region: Region) -> Answer<Self> {
        let get = |target: &str| operator.send(region, "GET", target, None);
        let mut indices = get("/*?expand_wildcards=all&flat_settings=true")?;
        for index in indices
            .as_object_mut()
            .into_iter()
            .flat_map(Map::values_mut)
        {
            if let Some(settings) = index["settings"].as_object_mut() {
                settings
                    .retain(|key, _| !OWN_SETTINGS.iter().any(|prefix| key.starts_with(*prefix)));
            }
        }
        for row in items(&get(
            "/_cat/indices?format=json&h=index,status&expand_wildcards=all",
        )?) {
            indices[text(&row["index"])]["state"] = row["status"].clone();
        }
        let mut streams = json!({});
        for stream in items(&get("/_data_stream")?["data_streams"]) {
            let backing: Vec<&Value> = items(&stream["indices"])
                .map(|index| &index["index_name"])
                .collect();
            streams[text(&stream["name"])] =
                json!({"generation": stream["generation"], "indices": backing});
        }
        Ok(Self { indices, streams })
    }

    /// The aliases and data streams.
    pub(super) fn names(&self) -> Vec<String> {
        let aliases = keys(&self.indices)
            .into_iter()
            .flat_map(|index| keys(&self.indices[&index]["aliases"]));
        aliases
            .chain(keys(&self.streams))
            .collect::<BTreeSet<String>>()
            .into_iter()
            .collect()
    }
}

/// Reads all that is compared. `definitions` are the targets that show them.
pub(super) fn read(operator: Operator<'_>, region: Region, definitions: &[String]) -> Answer {
    let metadata = Metadata::read(operator, region)?;
    let whole = |method: &str, target: &str| -> Answer {
        let answer = operator.send(region, method, target, None)?;
        let shards = &answer["_shards"];
        // A refresh counts unassigned replicas in its total.
        let is_whole =
            shards["failed"] == 0 && (method == "POST" || shards["successful"] == shards["total"]);
        if is_whole {
            Ok(answer)
        } else {
            Err(format!("{} {target}: {shards}", region.name()))
        }
    };
    let place = |hit: &Value| format!("{}/{}", text(&hit["_index"]), text(&hit["_id"]));
    let mut view = json!({"indices": metadata.indices, "streams": metadata.streams, "documents": {}, "found_through": {}, "definitions": {}});
    whole("POST", "/*/_refresh?expand_wildcards=open,hidden")?;
    for hit in
        items(&whole("GET", &format!("/*/{SEARCH}&expand_wildcards=open,hidden"))?["hits"]["hits"])
    {
        view["documents"][place(hit)] = hit["_source"].clone();
    }
    for name in metadata.names() {
        // Every document has this word, if the custom analyzer is at work.
        let found = whole(
            "GET",
            &format!("/{name}/{SEARCH}&_source=false&q=v_text:quick"),
        )?;
        view["found_through"][name] = json!(
            items(&found["hits"]["hits"])
                .map(place)
                .collect::<BTreeSet<String>>()
        );
    }
    for target in definitions {
        view["definitions"][target] = definition(operator, region, target)?;
    }
    Ok(view)
}

/// Returns a definition, or null if there is none. A user must be able to sign in.
fn definition(operator: Operator<'_>, region: Region, target: &str) -> Answer {
    let client = operator
        .client(region)
        .clone()
        .with_silence_limit(REQUEST_LIMIT);
    let failed = |error: std::io::Error| format!("{} GET {target}: {error}", region.name());
    let mut answer = match client.json("GET", target, None).map_err(failed)? {
        (200, answer) => answer,
        (404, _) => return Ok(Value::Null),
        (status, answer) => {
            return Err(format!("{} GET {target}: {status} {answer}", region.name()));
        }
    };
    if let Some(user) = target
        .strip_prefix(USERS)
        .and_then(|rest| rest.split('?').next())
    {
        let (status, _) = client
            .as_user(user, PASSWORD)
            .json("GET", "/_plugins/_security/authinfo", None)
            .map_err(failed)?;
        answer["sign_in"] = json!(status);
    }
    Ok(answer)
}

/// Removes what only a leader shows: a follower has no write index.
pub(super) fn as_follower(mut view: Value) -> Value {
    for index in view["indices"]
        .as_object_mut()
        .into_iter()
        .flat_map(Map::values_mut)
    {
        for alias in index["aliases"]
            .as_object_mut()
            .into_iter()
            .flat_map(Map::values_mut)
            .filter_map(Value::as_object_mut)
        {
            alias.retain(|key, _| key != "is_write_index");
        }
    }
    view
}

/// Describes the first place where `found` is not what the plain cluster has.
pub(super) fn difference(found: &Value, plain: &Value) -> Option<String> {
    if found == plain {
        return None;
    }
    if found.is_object() && plain.is_object() {
        // In the order of the view, which has the metadata first.
        let mut names = [plain, found]
            .into_iter()
            .filter_map(Value::as_object)
            .flat_map(Map::keys);
        return names.find_map(|name| {
            Some(format!(
                "[{name}]{}",
                difference(&found[name], &plain[name])?
            ))
        });
    }
    let [found, plain] = [found, plain].map(|value| {
        value
            .to_string()
            .chars()
            .take(SHOWN_CHARACTERS)
            .collect::<String>()
    });
    Some(format!(" is {found}, but in the plain cluster {plain}"))
}

/// Returns the keys of an object, sorted.
pub(super) fn keys(object: &Value) -> Vec<String> {
    let mut keys: Vec<String> = object
        .as_object()
        .into_iter()
        .flat_map(Map::keys)
        .cloned()
        .collect();
    keys.sort();
    keys
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_names_its_place_and_both_values() {
        let plain = json!({"indices": {"a": {"state": "open"}}});
        assert_eq!(difference(&plain, &plain), None);
        let closed = difference(&json!({"indices": {"a": {"state": "close"}}}), &plain);
        assert_eq!(
            closed.unwrap(),
            r#"[indices][a][state] is "close", but in the plain cluster "open""#
        );
        let stray = difference(
            &json!({"indices": {"a": {"state": "open"}, "b": {}}}),
            &plain,
        );
        assert_eq!(
            stray.unwrap(),
            "[indices][b] is {}, but in the plain cluster null"
        );
    }
}
