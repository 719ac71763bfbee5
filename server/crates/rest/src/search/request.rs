//! Parses the URL and the body of a search.

use crate::Call;
use crate::framework::call::{INDICES, SOURCE};
use crate::framework::params::Params;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::read::search::{SearchRequest, SearchType};
use tandem_common::settings::{parse_bool, split_list};
use tandem_common::{Error, Result};
use tandem_query::{Awaited, SearchSource, TrackTotalHits};
use tandem_state::resolve::IndicesOptions;

pub(super) const QUERY: &[&str] = &[
    "q",
    "df",
    "analyzer",
    "analyze_wildcard",
    "default_operator",
    "lenient",
    "routing",
    "preference",
    "terminate_after",
];
pub(crate) const SEARCH: &[&[&str]] = &[
    INDICES,
    SOURCE,
    QUERY,
    &[
        "suggest_field",
        "suggest_text",
        "suggest_mode",
        "suggest_size",
        "search_pipeline",
        "verbose_pipeline",
        "consistency",
    ],
    &[
        "from",
        "size",
        "sort",
        "docvalue_fields",
        "stored_fields",
        "explain",
        "version",
        "seq_no_primary_term",
        "track_total_hits",
        "track_scores",
        "rest_total_hits_as_int",
        "typed_keys",
        "scroll",
        "search_type",
        "include_named_queries_score",
        "request_cache",
        "timeout",
        "allow_partial_search_results",
        "batched_reduce_size",
        "max_concurrent_shard_requests",
        "pre_filter_shard_size",
        "ccs_minimize_roundtrips",
        "cancel_after_time_interval",
        "phase_took",
        "stats",
        "tandem",
        "wait_for_checkpoint",
        "wait_for_checkpoint_timeout",
    ],
];
/// The default for `wait_for_checkpoint_timeout`.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn parse(call: &Call) -> Result<SearchRequest> {
    let params = &call.params;
    let source = source(call)?;
    at_least(
        params,
        "max_concurrent_shard_requests",
        1,
        "maxConcurrentShardRequests must be >= 1",
    )?;
    flag(params, "ccs_minimize_roundtrips")?;
    // An explicit -1 overrides the cluster setting.
    let never = params
        .get("cancel_after_time_interval")
        .map(|_| Duration::MAX);
    let cancel_after = params.time("cancel_after_time_interval")?.or(never);
    Ok(SearchRequest {
        indices: call.indices(IndicesOptions::default())?,
        source,
        routing: params.owned("routing"),
        preference: params.owned("preference"),
        allow_partial_results: flag(params, "allow_partial_search_results")?,
        search_type: search_type(params.text("search_type"))?,
        scroll: params.time("scroll")?,
        pre_filter_shard_size: at_least(
            params,
            "pre_filter_shard_size",
            1,
            "preFilterShardSize must be >= 1",
        )?,
        batched_reduce_size: at_least(
            params,
            "batched_reduce_size",
            2,
            "batchedReduceSize must be >= 2",
        )?,
        cancel_after,
        pipeline: params.owned("search_pipeline"),
    })
}

fn source(call: &Call) -> Result<SearchSource> {
    let params = &call.params;
    let mut source = SearchSource::parse_text(&call.body)?;
    let mut fields = parameters(params)?;
    fields.extend(
        call.source_parameters()
            .map(|source| ("_source".to_owned(), source)),
    );
    // These two parameters add to the lists of the body.
    let sort = std::mem::take(&mut source.sort);
    let docvalue_fields = std::mem::take(&mut source.docvalue_fields);
    source.merge(&fields)?;
    source.sort.splice(..0, sort);
    source.docvalue_fields.splice(..0, docvalue_fields);
    // A plain number cannot express a lower bound.
    if params.bool("rest_total_hits_as_int", false)?
        && let TrackTotalHits::UpTo(limit) =
            *source.track_total_hits.get_or_insert(TrackTotalHits::Exact)
        && limit < i32::MAX as u64
    {
        let reason = format!(
            "[rest_total_hits_as_int] cannot be used if the tracking of total hits is not accurate, got {limit}"
        );
        return Err(Error::illegal_argument(reason));
    }
    // The Java client writes `true` as the largest integer.
    if source.track_total_hits == Some(TrackTotalHits::UpTo(i32::MAX as u64)) {
        source.track_total_hits = Some(TrackTotalHits::Exact);
    }
    source.named_queries_score = params.bool("include_named_queries_score", false)?;
    source.request_cache = flag(params, "request_cache")?;
    source.reports_checkpoint = wants_checkpoints(params.text("tandem"))?;
    source.awaited = awaited(params)?;
    Ok(source)
}

fn flag(params: &Params, name: &str) -> Result<Option<bool>> {
    params
        .get(name)
        .map(|_| params.bool(name, false))
        .transpose()
}

/// Parses a number, and fails with `reason` if it is below `least`.
pub(super) fn at_least(
    params: &Params,
    name: &str,
    least: usize,
    reason: &str,
) -> Result<Option<usize>> {
    let checked = |number| {
        usize::try_from(number)
            .ok()
            .filter(|number| *number >= least)
            .ok_or_else(|| Error::illegal_argument(reason))
    };
    params.int(name)?.map(checked).transpose()
}

/// Converts `suggest_field` and its related parameters to a term suggester.
fn add_suggester(body: &mut Map<String, Value>, params: &Params) -> Result<()> {
    let Some(field) = params.text("suggest_field") else {
        return Ok(());
    };
    let mut suggester = json!({"term": {"field": field}});
    if let Some(text) = params.get("suggest_text").or(params.get("q")) {
        suggester["text"] = text.into();
    }
    if let Some(size) = params.int("suggest_size")? {
        suggester["term"]["size"] = size.into();
    }
    if let Some(mode) = params.text("suggest_mode") {
        suggester["term"]["suggest_mode"] = mode.into();
    }
    body.insert("suggest".into(), json!({ field: suggester }));
    Ok(())
}

/// Parses the `tandem` parameter, and returns whether the response should include shard
/// checkpoints.
fn wants_checkpoints(name: Option<&str>) -> Result<bool> {
    match name {
        None => Ok(false),
        Some("checkpoints") => Ok(true),
        Some(other) => Err(Error::illegal_argument(format!(
            "[tandem] can be [checkpoints], not [{other}]"
        ))),
    }
}

/// Parses `wait_for_checkpoint`, the checkpoint tokens of the writes that the search must see, and
/// its timeout.
fn awaited(params: &Params) -> Result<Option<Awaited>> {
    let checkpoints = params
        .list("wait_for_checkpoint")
        .iter()
        .map(|text| text.parse())
        .collect::<Result<Vec<_>>>()?;
    let timeout = params
        .time("wait_for_checkpoint_timeout")?
        .unwrap_or(ARRIVAL_TIMEOUT);
    Ok((!checkpoints.is_empty()).then_some(Awaited {
        checkpoints,
        timeout,
    }))
}

fn search_type(name: Option<&str>) -> Result<SearchType> {
    match name {
        None | Some("query_then_fetch") => Ok(SearchType::QueryThenFetch),
        Some("dfs_query_then_fetch") => Ok(SearchType::DfsQueryThenFetch),
        Some(old @ ("query_and_fetch" | "dfs_query_and_fetch")) => Err(Error::illegal_argument(
            format!("Unsupported search type [{old}]"),
        )),
        Some(other) => Err(Error::illegal_argument(format!(
            "No search type for [{other}]"
        ))),
    }
}

/// Converts `q` and its related parameters to a `query_string` query.
pub(crate) fn add_query(body: &mut Map<String, Value>, params: &Params) -> Result<()> {
    let Some(text) = params.get("q") else {
        return Ok(());
    };
    let mut query = json!({"query": text});
    for (parameter, field) in [
        ("df", "default_field"),
        ("analyzer", "analyzer"),
        ("default_operator", "default_operator"),
    ] {
        if let Some(value) = params.text(parameter) {
            query[field] = value.into();
        }
    }
    for name in ["lenient", "analyze_wildcard"] {
        if params.get(name).is_some() {
            query[name] = params.bool(name, false)?.into();
        }
    }
    body.insert("query".into(), json!({ "query_string": query }));
    Ok(())
}

/// Applies `terminate_after`, which must not be negative here, unlike in a body. 0 keeps the value
/// of the body.
pub(super) fn add_terminate_after(body: &mut Map<String, Value>, params: &Params) -> Result<()> {
    if let Some(number) = params.int("terminate_after")?.filter(|number| *number != 0) {
        if number < 0 {
            return Err(Error::illegal_argument("terminateAfter must be > 0"));
        }
        body.insert("terminate_after".into(), number.into());
    }
    Ok(())
}

/// Converts URL parameters to body fields. They override those of the body.
fn parameters(params: &Params) -> Result<Map<String, Value>> {
    let mut fields = Map::new();
    let body = &mut fields;
    add_query(body, params)?;
    add_suggester(body, params)?;
    add_terminate_after(body, params)?;
    for name in ["from", "size"] {
        if let Some(number) = params.int(name)? {
            body.insert(name.into(), number.into());
        }
    }
    for name in [
        "explain",
        "version",
        "seq_no_primary_term",
        "track_scores",
        "verbose_pipeline",
    ] {
        if params.get(name).is_some() {
            body.insert(name.into(), params.bool(name, false)?.into());
        }
    }
    if let Some(timeout) = params.text("timeout") {
        body.insert("timeout".into(), timeout.into());
    }
    for name in ["stored_fields", "docvalue_fields", "stats"] {
        if params.get(name).is_some() {
            body.insert(name.into(), params.list(name).into());
        }
    }
    if let Some(text) = params.get("track_total_hits") {
        let value = match text.parse::<i64>() {
            Ok(number) if number < -1 => {
                let reason = format!(
                    "[track_total_hits] parameter must be positive or equals to -1, got {number}"
                );
                return Err(Error::illegal_argument(reason));
            }
            Ok(number) => number.into(),
            Err(_) => parse_bool(if text.is_empty() { "true" } else { text })?.into(),
        };
        body.insert("track_total_hits".into(), value);
    }
    if let Some(sort) = params.text("sort") {
        let keys: Vec<Value> = split_list(sort)
            .iter()
            .filter_map(|key| sort_key(key))
            .collect();
        if !keys.is_empty() {
            body.insert("sort".into(), keys.into());
        }
    }
    Ok(fields)
}

/// Parses `field`, `field:asc` or `field:desc`. As in OpenSearch, a key with any other suffix is
/// ignored.
fn sort_key(key: &str) -> Option<Value> {
    match key.rsplit_once(':') {
        None => Some(key.into()),
        Some((field, order @ ("asc" | "desc"))) => Some(json!({ field: { "order": order } })),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(query: &str) -> Value {
        parameters(&Params::parse(query).unwrap()).unwrap().into()
    }

    #[test]
    fn url_parameters_map_to_body_fields_and_override_them() {
        assert_eq!(
            read("size=2&sort=n:desc,m,x:up&track_total_hits=5&version&explain=false"),
            json!({"size": 2, "explain": false, "version": true, "track_total_hits": 5, "sort": [{"n": {"order": "desc"}}, "m"]})
        );
        let mut source = SearchSource::parse_text(br#"{"size": 9, "from": 3}"#).unwrap();
        source
            .merge(&parameters(&Params::parse("size=2").unwrap()).unwrap())
            .unwrap();
        assert_eq!((source.size, source.from), (Some(2), Some(3)));
        assert_eq!(
            read("q=brown&df=title&lenient"),
            json!({"query": {"query_string": {"query": "brown", "default_field": "title", "lenient": true}}})
        );
        for (query, reason) in [
            (
                "size=x",
                "Failed to parse int parameter [size] with value [x]",
            ),
            ("terminate_after=-1", "terminateAfter must be > 0"),
            (
                "track_total_hits=-2",
                "[track_total_hits] parameter must be positive or equals to -1, got -2",
            ),
        ] {
            assert_eq!(
                parameters(&Params::parse(query).unwrap())
                    .unwrap_err()
                    .to_string(),
                reason
            );
        }
    }
}
