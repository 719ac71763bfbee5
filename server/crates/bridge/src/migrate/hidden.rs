//! Finds out whether document- or field-level security hides a part of an old index from the
//! connection's user. That part would be left behind, and be lost with the old cluster.
//!
//! A user may not read the roles, so it goes by their effects. A mask has none that a program could
//! tell from data.

use crate::translate::{Note, Verdict};
use crate::{Connection, Method, encode};
use serde_json::Value;
use std::collections::BTreeSet;

const ADVICE: &str = "give the connection a user who sees all of the index";
/// What OpenSearch, Elasticsearch and Tandem say when they refuse to profile a search under a rule.
/// None has a type for it.
const RULE_WORDS: [&str; 2] = ["DLS", "level security"];

/// Returns a refusal if the user does not see all of an open index. A question that the old cluster
/// does not answer proves nothing.
#[tandem_common::boxed]
pub(super) async fn refusal(connection: &Connection, name: &str) -> Option<Note> {
    if has_document_rule(connection, name).await {
        return Some(Note::new(
            Verdict::Refused,
            "its documents",
            format!("a role restricts what the connection's user reads; {ADVICE}"),
        ));
    }
    let field = hidden_field(connection, name).await?;
    Some(Note::new(
        Verdict::Refused,
        format!("field [{field}]"),
        format!("a role hides it from the connection's user; {ADVICE}"),
    ))
}

async fn has_document_rule(connection: &Connection, name: &str) -> bool {
    let body = Value::from_iter([
        ("profile", Value::Bool(true)),
        ("size", 0.into()),
        ("terminate_after", 1.into()),
    ]);
    match connection
        .json(
            Method::POST,
            &format!("/{}/_search", encode(name)),
            Some(&body),
        )
        .await
    {
        Ok(_) => false,
        Err(error) => RULE_WORDS
            .iter()
            .any(|word| error.to_string().contains(word)),
    }
}

/// The cluster state has the whole mapping, and `GET /{index}` only the fields that the user may
/// see. The state is read first, so that a field which is added in between does not seem hidden.
async fn hidden_field(connection: &Connection, name: &str) -> Option<String> {
    let path = encode(name);
    let state = connection
        .fetch(&format!(
            "/_cluster/state/metadata/{path}?filter_path=metadata.indices.*.mappings"
        ))
        .await
        .ok()?;
    let all = fields_of(&state["metadata"]["indices"][name]["mappings"]);
    if all.is_empty() {
        return None;
    }

    let described = connection.fetch(&format!("/{path}")).await.ok()?;
    let visible = fields_of(described[name].get("mappings")?);
    all.difference(&visible).next().cloned()
}

/// Returns the paths of the fields of a mapping, which may stand under the name of a type. Pure.
fn fields_of(mappings: &Value) -> BTreeSet<String> {
    let mut pending: Vec<(String, &Value)> = match mappings.get("properties") {
        Some(_) => vec![(String::new(), mappings)],
        None => mappings
            .as_object()
            .into_iter()
            .flatten()
            .map(|(_, mapping)| (String::new(), mapping))
            .collect(),
    };

    let mut fields = BTreeSet::new();
    while let Some((prefix, parent)) = pending.pop() {
        for (name, definition) in parent["properties"].as_object().into_iter().flatten() {
            fields.insert(format!("{prefix}{name}"));
            pending.push((format!("{prefix}{name}."), definition));
        }
    }
    fields
}
