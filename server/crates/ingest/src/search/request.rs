//! The processors that change a search request.

use super::{Catalogue, Shared, Step, original_size};
use crate::config::{Config, plain_text};
use crate::processors::IngestScript;
use serde_json::{Map, Value as Json, json};
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_query::{Query, SearchSource, TrackTotalHits};
use tandem_script::{NoDocument, Script, Value, contexts};

pub(super) const CATALOGUE: &Catalogue<SearchSource> = &[
    ("filter_query", filter_query),
    ("oversample", oversample),
    ("script", script),
];

fn filter_query(config: &mut Config<'_>) -> Result<Step<SearchSource>> {
    let filter = config.get("query").cloned();
    let filter = filter.ok_or_else(|| {
        Error::illegal_argument(
            "Did not specify the query property in processor of type filter_query",
        )
    })?;
    Query::parse(&filter)?;
    Ok(Box::new(
        move |source: &mut SearchSource, _: &mut Shared| {
            let filtered = |query: &Json| json!({"bool": {"must": [query], "filter": [filter]}});
            let query = match source.query.as_ref().map(Query::to_json) {
                None => json!({"bool": {"filter": [filter]}}),
                Some(mut query) => match query
                    .pointer_mut("/hybrid/queries")
                    .and_then(Json::as_array_mut)
                {
                    // A hybrid query must stay outermost.
                    Some(parts) => {
                        parts.iter_mut().for_each(|part| *part = filtered(part));
                        query
                    }
                    None => filtered(&query),
                },
            };
            source.merge(&Map::from_iter([("query".to_owned(), query)]))
        },
    ))
}

fn oversample(config: &mut Config<'_>) -> Result<Step<SearchSource>> {
    let text = plain_text(config.required("sample_factor")?);
    let factor: f64 = text.parse().map_err(|_| {
        config.refuse(
            "sample_factor",
            &format!("property cannot be converted to a double [{text}]"),
        )
    })?;
    if !(1.0..).contains(&factor) {
        return Err(config.refuse("sample_factor", "Value must be >= 1.0"));
    }
    let attribute = original_size(config)?;
    Ok(Box::new(
        move |source: &mut SearchSource, shared: &mut Shared| {
            let size = source.size();
            let larger = (size as f64 * factor).ceil() as i32;
            shared.attributes.insert(attribute.clone(), size.into());
            source.merge(&Map::from_iter([("size".to_owned(), Json::from(larger))]))
        },
    ))
}

fn script(config: &mut Config<'_>) -> Result<Step<SearchSource>> {
    let script = IngestScript::new(
        Script::from_json(&config.rest().into())?,
        &contexts::SEARCH,
        config.scripts,
    )?;
    Ok(Box::new(
        move |source: &mut SearchSource, shared: &mut Shared| {
            let before = options(source);
            let ctx =
                Value::from_json(&json!({"_source": before, "request_context": shared.attributes}));
            let mut runner = script.runner(&shared.scripts)?;
            runner.set(0, ctx.clone());
            runner.run(&mut NoDocument)?;
            let [Json::Object(mut changed), Json::Object(attributes)] =
                [entry(&ctx, "_source")?, entry(&ctx, "request_context")?]
            else {
                return Err(Error::illegal_argument(
                    "[ctx._source] and [ctx.request_context] must be maps",
                ));
            };
            if let Some(unknown) = changed
                .keys()
                .find(|key| before.get(key.as_str()).is_none())
            {
                return Err(Error::illegal_argument(format!(
                    "Unsupported SearchSourceBuilder property: {unknown}"
                )));
            }
            changed.retain(|key, value| *value != before[key.as_str()]);
            // A failure that is ignored must leave the request as it was.
            let mut next = source.clone();
            next.merge(&changed)?;
            *source = next;
            shared.attributes = attributes;
            Ok(())
        },
    ))
}

fn entry(ctx: &Value, key: &str) -> Result<Json> {
    ctx.get(key).unwrap_or_default().to_json()
}

/// The options that a script can read and set. As in OpenSearch, `from` and `size` are -1 unless
/// the request has them.
fn options(source: &SearchSource) -> Json {
    let number = |value: Option<usize>| value.map_or(json!(-1), Json::from);
    let tracked = source.track_total_hits.map(|track| match track {
        TrackTotalHits::Exact => json!(i32::MAX),
        TrackTotalHits::Off => json!(-1),
        TrackTotalHits::UpTo(limit) => json!(limit),
    });
    json!({
        "from": number(source.from), "size": number(source.size), "explain": source.explain, "version": source.version,
        "seq_no_primary_term": source.seq_no_primary_term, "track_scores": source.track_scores, "track_total_hits": tracked,
        "min_score": source.min_score, "terminate_after": source.terminate_after, "profile": source.profile,
    })
}
