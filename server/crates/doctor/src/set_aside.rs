//! Finds documents whose fields could not be indexed.

use super::facts::Facts;
use super::{Report, Severity};
use serde_json::{Value, json};
use tandem_api::client::{Client, read, request, segment};
use tandem_api::text::counted;
use tandem_api::untyped::{entries, items, number, text};
use tandem_common::Result;

/// The most indices whose documents are named. Each costs a search.
const SEARCHED_MAX: usize = 10;
/// The most documents of an index that are named.
const NAMED_MAX: usize = 5;

/// The documents that an index has set aside.
#[derive(Debug)]
pub(super) struct SetAside {
    index: String,
    documents: u64,
    /// Some of their ids, if the user may search.
    ids: Vec<String>,
}

fn search(size: usize) -> Value {
    json!({"query": {"term": {"_ignored": "_source"}}, "_source": false, "size": size})
}

pub(super) async fn find(client: &dyn Client) -> Result<Vec<SetAside>> {
    let stats = read::<Value>(client, "/_stats/docs?expand_wildcards=open,hidden").await?;
    let mut found = Vec::new();
    for (index, stats) in entries(&stats["indices"]) {
        // A replica of an earlier release may have set aside what its primary has indexed.
        let counts = ["primaries", "total"]
            .map(|copies| number(&stats[copies]["docs"]["tandem"]["set_aside"]));
        let Some(documents) = counts.into_iter().find(|count| *count > 0) else {
            continue;
        };
        let mut ids = Vec::new();
        if found.len() < SEARCHED_MAX
            && let Ok(answer) = request::<Value>(
                client,
                "POST",
                &format!("/{}/_search", segment(index)),
                Some(&search(NAMED_MAX)),
            )
            .await
        {
            ids.extend(
                items(&answer["hits"]["hits"])
                    .iter()
                    .map(|hit| text(&hit["_id"]).to_owned()),
            );
        }
        found.push(SetAside {
            index: index.to_owned(),
            documents,
            ids,
        });
    }
    Ok(found)
}

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for SetAside {
        index,
        documents,
        ids,
    } in &facts.set_aside
    {
        let named = if ids.is_empty() {
            String::new()
        } else {
            format!(", such as [{}]", ids.join(", "))
        };
        let message = format!(
            "[{index}] has set aside {} whose fields could not be indexed{named}",
            counted(*documents, "document")
        );
        report
            .add(Severity::Warning, "set_aside", message)
            .advise("They can be read and are replicated. The next release tries them again; report the error in the log. To list them:")
            .request("POST", &format!("/{}/_search", segment(index)), &search(100));
    }
}
