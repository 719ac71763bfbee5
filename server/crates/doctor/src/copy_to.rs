//! Finds multi-fields of `copy_to` targets that an earlier release has left empty.

use super::facts::Facts;
use super::{Report, Severity};
use serde_json::{Value, json};
use tandem_api::client::{Client, read, request, segment};
use tandem_api::text::counted;
use tandem_api::untyped::{entries, number, texts};
use tandem_common::Result;

/// The most multi-fields that are examined. Each costs a search.
const EXAMINED_MAX: usize = 100;

/// A multi-field that lacks the values of its parent.
#[derive(Debug)]
pub(super) struct Unfilled {
    index: String,
    field: String,
    documents: u64,
}

/// Counts, for each multi-field of a target, the documents that have only the target.
pub(super) async fn find(client: &dyn Client) -> Result<Vec<Unfilled>> {
    let mappings = read::<Value>(client, "/_mapping").await?;
    let all = entries(&mappings).flat_map(|(index, mapping)| {
        multi_fields(&mapping["mappings"])
            .into_iter()
            .map(move |one| (index, one))
    });
    let mut found = Vec::new();
    for (index, (target, name, definition)) in all.take(EXAMINED_MAX).collect::<Vec<_>>() {
        let field = format!("{target}.{name}");
        let path = format!("/{}/_count", segment(index));
        let has_target = json!({"exists": {"field": target}});
        let has_field = json!({"exists": {"field": field}});
        let lacking = json!({"query": {"bool": {"filter": has_target, "must_not": has_field}}});
        let documents =
            number(&request::<Value>(client, "POST", &path, Some(&lacking)).await?["count"]);
        // A multi-field that ignores some values is suspect only if it has none.
        let ignores = ["ignore_above", "ignore_malformed"]
            .iter()
            .any(|key| definition.get(key).is_some());
        if documents > 0
            && !(ignores
                && number(
                    &request::<Value>(client, "POST", &path, Some(&json!({"query": has_field})))
                        .await?["count"],
                ) > 0)
        {
            found.push(Unfilled {
                index: index.to_owned(),
                field,
                documents,
            });
        }
    }
    Ok(found)
}

/// Returns each multi-field of a `copy_to` target as the target's path, its own name, and its
/// definition.
fn multi_fields(mapping: &Value) -> Vec<(&str, &str, &Value)> {
    let mut targets = Vec::new();
    let mut pending = vec![mapping];
    while let Some(field) = pending.pop() {
        targets.extend(texts(&field["copy_to"]));
        pending.extend(entries(&field["properties"]).map(|(_, inner)| inner));
    }
    targets.sort_unstable();
    targets.dedup();
    let of_target = |target| {
        let field =
            str::split(target, '.').fold(mapping, |object, name| &object["properties"][name]);
        entries(&field["fields"]).map(move |(name, definition)| (target, name, definition))
    };
    targets.into_iter().flat_map(of_target).collect()
}

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for Unfilled {
        index,
        field,
        documents,
    } in &facts.unfilled
    {
        let path = format!(
            "/{}/_update_by_query?conflicts=proceed",
            segment(facts.name_at_leader(index))
        );
        report
            .add(
                Severity::Warning,
                "copy_to_unfilled",
                format!("[{field}] of [{index}] lacks the values of {}", counted(*documents, "document")),
            )
            .advise(
                "They were indexed by a release whose copy_to left multi-fields empty, or before the field was added. Index them again.",
            )
            .request_at(facts.leader_for(index), "POST", &path, &json!({}));
    }
}
