//! `_explain` and `_validate/query`: explain or validate a query without running a search.

use super::{add_query, count_source};
use crate::documents::get;
use crate::framework::call::{INDICES, SOURCE};
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use tandem_action::read::explain::{self, ExplainRequest};
use tandem_action::read::get::{FoundDocument, GetResponse};
use tandem_action::read::validate::{self, ValidateRequest, Validation};
use tandem_common::{Action, Error, Result, budget};
use tandem_query::SearchSource;
use tandem_state::resolve::IndicesOptions;

const QUERY: &[&str] = &[
    "q",
    "df",
    "analyzer",
    "analyze_wildcard",
    "default_operator",
    "lenient",
];
const EXPLAIN: &[&[&str]] = &[
    SOURCE,
    QUERY,
    &["routing", "parent", "preference", "stored_fields"],
];
const VALIDATE: &[&[&str]] = &[INDICES, QUERY, &["explain", "rewrite", "all_shards"]];
const GET_OR_POST: &[Method] = &[Method::GET, Method::POST];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let validating = Action("indices:admin/validate/query");
    vec![
        Route::new(
            GET_OR_POST,
            "/{index}/_explain/{id}",
            Action("indices:data/read/explain"),
            EXPLAIN,
            explain,
        ),
        Route::new(
            GET_OR_POST,
            "/_validate/query",
            validating,
            VALIDATE,
            validate,
        ),
        Route::new(
            GET_OR_POST,
            "/{index}/_validate/query",
            validating,
            VALIDATE,
            validate,
        ),
    ]
}

/// Parses the query in the body, or else in `q`.
fn query_source(call: &Call) -> Result<SearchSource> {
    let mut source = count_source(&call.body)?;
    if source.query.is_none() {
        let mut fields = Map::new();
        add_query(&mut fields, &call.params)?;
        source.merge(&fields)?;
    }
    Ok(source)
}

#[derive(Serialize)]
struct Explained<'a> {
    _index: &'a str,
    _id: &'a str,
    matched: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    explanation: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    get: Option<Embedded<'a>>,
}

#[derive(Serialize)]
struct Embedded<'a> {
    _seq_no: i64,
    _primary_term: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    _routing: Option<&'a str>,
    found: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    _source: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    fields: &'a Map<String, Value>,
}

impl<'a> Embedded<'a> {
    fn of(got: &'a GetResponse, found: &'a FoundDocument) -> Result<Self> {
        Ok(Embedded {
            _seq_no: found.seq_no.0,
            _primary_term: found.primary_term.0,
            _routing: found.routing.as_deref(),
            found: true,
            _source: found.source.as_ref().map(get::raw).transpose()?,
            fields: &got.fields,
        })
    }
}

async fn explain(app: App, call: Call) -> Result<Response> {
    let mut document = get::request(&call, call.value("id"))?;
    document.routing = document.routing.or_else(|| call.params.owned("parent"));
    let response = explain::execute(
        &app.services,
        &call.context,
        ExplainRequest {
            document,
            source: query_source(&call)?,
        },
    )
    .await?;
    let shown = Explained {
        _index: &response.index,
        _id: call.value("id"),
        matched: response.matched,
        explanation: response.explanation.as_deref(),
        get: response
            .document
            .as_ref()
            .and_then(|got| Some(Embedded::of(got, got.found.as_ref()?)))
            .transpose()?,
    };
    Response::json(
        if shown.explanation.is_some() {
            200
        } else {
            404
        },
        &shown,
    )
}

async fn validate(app: App, call: Call) -> Result<Response> {
    let explains = call.params.bool("explain", false)?;
    let all_shards = call.params.bool("all_shards", false)?;
    let is_detailed = call.params.bool("rewrite", false)? || explains || all_shards;
    let source = match query_source(&call) {
        Ok(source) if source.query.is_none() && !call.body.is_empty() => {
            return Err(Error::invalid_request("query cannot be null"));
        }
        Ok(source) => source,
        Err(error) if explains => {
            return Response::ok(&json!({"valid": false, "error": detailed(&error)}));
        }
        Err(_) => return Response::ok(&json!({"valid": false})),
    };
    let indices = call.indices(IndicesOptions {
        allow_no_indices: false,
        ..IndicesOptions::default()
    })?;
    let response = validate::execute(
        &app.services,
        &call.context,
        ValidateRequest {
            indices,
            source,
            all_shards,
        },
    )
    .await?;
    let shards = &response.shards;
    let validations = &response.validations;
    let mut body = json!({
        "_shards": {"total": shards.total, "successful": shards.successful, "failed": shards.failed},
        "valid": validations.iter().all(|validation| validation.outcome.is_ok()),
    });
    if !shards.failures.is_empty() {
        body["_shards"]["failures"] = shards.failures.iter().map(errors::shard_failure).collect();
    }
    if is_detailed && !validations.is_empty() {
        let shown = |Validation { shard, outcome }: &Validation| {
            budget::tick();
            let fields = [
                ("index", shard.as_ref().map(|(index, _)| json!(index))),
                (
                    "shard",
                    if all_shards {
                        shard.as_ref().map(|(_, number)| json!(number))
                    } else {
                        None
                    },
                ),
                ("valid", Some(outcome.is_ok().into())),
                (
                    "error",
                    outcome.as_ref().err().map(|error| detailed(error).into()),
                ),
                (
                    "explanation",
                    outcome.as_ref().ok().map(|description| json!(description)),
                ),
            ];
            fields
                .into_iter()
                .filter_map(|(key, value)| Some((key, value?)))
                .collect::<Value>()
        };
        body["explanations"] = validations.iter().map(shown).collect();
    }
    Response::ok(&body)
}

/// Prints an error with its causes as OpenSearch's exceptions print themselves:
/// `ParsingException[a]; nested: …[b];`
fn detailed(error: &Error) -> String {
    let one = |error: &Error| {
        let mut class = String::new();
        for mut word in error.type_name().split('_').map(str::chars) {
            class.extend(word.next().map(|first| first.to_ascii_uppercase()));
            class.extend(word);
        }
        format!("{class}[{}]", errors::cut(error.to_string()))
    };
    let chain: Vec<String> = std::iter::successors(Some(error), |error| error.cause())
        .map(one)
        .collect();
    let index = if let Error::QueryShard { index, uuid, .. } = error {
        format!("[{index}/{uuid}] ")
    } else {
        String::new()
    };
    format!(
        "{index}{}{}",
        chain.join("; nested: "),
        if chain.len() > 1 { ";" } else { "" }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_detailed_text_of_a_long_error_is_cut() {
        let text = detailed(&Error::illegal_argument("a".repeat(4 << 20)));
        assert!(
            text.len() < 2 << 20
                && text.starts_with("IllegalArgumentException[aaa")
                && text.ends_with("a...]")
        );
    }
}
