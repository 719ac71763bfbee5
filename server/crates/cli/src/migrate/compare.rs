//! `tandem migrate compare`: reads searches from a file, and has the server send them to both
//! clusters.

use super::Migration;
use crate::answer::{items, text};
use crate::output::{Page, Tone, trouble_if};
use crate::progress::{Progress, Unit};
use crate::words::{counted, millis};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;
use tandem_common::env::fs;
use tandem_common::{Error, Result};

/// How many searches go into one request.
const AT_ONCE: usize = 50;

pub(super) async fn run(migration: &Migration, file: &Path) -> Result<ExitCode> {
    let bytes = fs::read(file)?;
    let mut searches = Vec::new();
    let mut seen = BTreeSet::new();
    let mut unread = Vec::new();
    for (number, line) in (1u64..)
        .zip(String::from_utf8_lossy(&bytes).lines())
        .filter(|(_, line)| !line.trim().is_empty())
    {
        match search_of(line) {
            // A slow log has a search once for each shard.
            Some(search) if seen.insert(search.to_string()) => searches.push((number, search)),
            Some(_) => {}
            None => unread.push(number),
        }
    }
    if searches.is_empty() {
        return Err(Error::illegal_argument(format!(
            r#"{} has no line of {{"index": ..., "body": ...}} or of a slow log"#,
            file.display()
        )));
    }
    let mut outcomes = Vec::new();
    let mut progress = Progress::new("Comparing");
    for some in searches.chunks(AT_ONCE) {
        progress.update(
            Unit::Things("searches"),
            outcomes.len() as u64,
            searches.len() as u64,
        );
        let answer = migration
            .post(
                "_compare",
                &json!({"searches": some.iter().map(|(_, search)| search).collect::<Vec<_>>()}),
            )
            .await?;
        for ((line, search), outcome) in some.iter().zip(items(&answer["searches"])) {
            let mut outcome = outcome.clone();
            (outcome["line"], outcome["index"]) = (json!(line), search["index"].clone());
            outcomes.push(outcome);
        }
    }
    drop(progress);
    let different = outcomes
        .iter()
        .filter(|outcome| !outcome["difference"].is_null())
        .count();
    let close = outcomes
        .iter()
        .filter(|outcome| !outcome["unequal_estimate"].is_null())
        .count();
    let is_incomplete = !unread.is_empty()
        || outcomes.len() < searches.len()
        || outcomes
            .iter()
            .any(|outcome| !outcome["refused_by_both"].is_null());
    let same = outcomes.len() - different - close;
    let json = json!({"same": same, "close": close, "different": different, "unread_lines": unread, "searches": outcomes});
    migration.output.print(&json, &page(&json));
    Ok(trouble_if(different > 0 || is_incomplete))
}

fn page(compared: &Value) -> Page {
    let row = |outcome: &Value| {
        let (tone, result) = match (
            outcome["difference"].as_str(),
            outcome["refused_by_both"].as_str(),
            outcome["overlap"].as_f64(),
        ) {
            (Some(difference), ..) => (Tone::Bad, difference.to_owned()),
            (_, Some(reason), _) => (Tone::Warning, format!("both refuse it: {reason}")),
            _ if outcome["unequal_estimate"].is_string() => (
                Tone::Warning,
                format!("close; {}", text(&outcome["unequal_estimate"])),
            ),
            (.., Some(overlap)) => (
                Tone::Plain,
                format!("same; {:.0}% of the top hits in common", overlap * 100.0),
            ),
            _ => (Tone::Plain, "same".to_owned()),
        };
        let took = |key: &str| outcome[key].as_u64().map(millis).unwrap_or_default();
        (
            tone,
            vec![
                outcome["line"].to_string(),
                text(&outcome["index"]).to_owned(),
                took("old_took_millis"),
                took("new_took_millis"),
                result,
            ],
        )
    };
    let mut page = Page::default();
    page.table(
        &["LINE", "INDEX", "OLD", "NEW", "RESULT"],
        &items(&compared["searches"])
            .iter()
            .map(row)
            .collect::<Vec<_>>(),
    );
    page.gap();
    if let [first, ..] = items(&compared["unread_lines"]) {
        let lines = counted(items(&compared["unread_lines"]).len() as u64, "line");
        page.toned(
            Tone::Warning,
            &format!(r#"{lines} without a search, first line {first}; one has "index" and "body", and nothing else"#),
        );
    }
    let refused = items(&compared["searches"])
        .iter()
        .filter(|outcome| !outcome["refused_by_both"].is_null())
        .count();
    if refused > 0 {
        page.toned(Tone::Warning, &format!("{refused} of those that count as the same were refused by both, so nothing was compared"));
    }
    let close = if compared["close"] == 0 {
        String::new()
    } else {
        format!(", {} with estimates that are only close", compared["close"])
    };
    page.line(&format!(
        "{} same, {} different{close}",
        compared["same"], compared["different"]
    ));
    page
}

/// Reads a line of our own format, of a slow log in JSON, or of one in text.
fn search_of(line: &str) -> Option<Value> {
    let (index, body) = match serde_json::from_str::<Value>(line) {
        // What stands beside the body, such as a query, would not be sent.
        Ok(own)
            if own["index"].is_string()
                && own["body"].is_object()
                && own.as_object()?.len() == 2 =>
        {
            (own["index"].as_str()?.to_owned(), own["body"].clone())
        }
        Ok(entry) => {
            let field = |name: &str| {
                entry[name]
                    .as_str()
                    .or_else(|| entry[format!("elasticsearch.slowlog.{name}")].as_str())
            };
            let source = field("source")?;
            // Elasticsearch 8 escapes it twice.
            let body = leading_json(source).or_else(|| {
                leading_json(&serde_json::from_str::<String>(&format!("\"{source}\"")).ok()?)
            })?;
            (
                field("message")?
                    .strip_prefix('[')?
                    .split_once(']')?
                    .0
                    .to_owned(),
                body,
            )
        }
        Err(_) => {
            let (head, rest) = line.split_once(" took[")?;
            let (head, _shard) = head.rsplit_once("][")?;
            (
                head.rsplit_once('[')?.1.to_owned(),
                leading_json(rest.split_once("source[")?.1)?,
            )
        }
    };
    Some(json!({"index": index, "body": body}))
}

fn leading_json(text: &str) -> Option<Value> {
    serde_json::Deserializer::from_str(text)
        .into_iter::<Value>()
        .next()?
        .ok()
        .filter(Value::is_object)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_is_read_from_each_format() {
        for line in [
            r#"{"index": "orders", "body": {"size": 1}}"#,
            r#"{"type": "index_search_slowlog", "message": "[orders][0]", "source": "{\"size\":1}"}"#,
            r#"{"elasticsearch.slowlog.message": "[orders][0]", "elasticsearch.slowlog.source": "{\\\"size\\\":1}"}"#,
            r#"[2026-01-05T10:00:00,000][WARN ][i.s.s.query] [n1] [orders][2] took[3ms], total_shards[3], source[{"size":1}], id[],"#,
        ] {
            assert_eq!(
                search_of(line),
                Some(json!({"index": "orders", "body": {"size": 1}})),
                "{line}"
            );
        }
        for line in [
            "[n1] started",
            r#"{"index": "a"}"#,
            r#"{"index": "a", "query": {}}"#,
            r#"{"index": "a", "body": {}, "size": 1}"#,
        ] {
            assert_eq!(search_of(line), None, "{line}");
        }
    }
}
