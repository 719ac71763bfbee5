//! `_analyze`, which returns the tokens that an analyzer produces for a text, and
//! `_refresh_search_analyzers`.

use crate::documents::document::CopiesJson;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::admin::refresh_search_analyzers;
use tandem_action::memory::require_room_for_metadata;
use tandem_action::read::analyze::{self, AnalyzeTextRequest};
use tandem_analysis::{AnalyzeDetail, AnalyzeOutcome, ComponentRef, StageTokens, Token};
use tandem_common::json::{
    Node, NodeValue, ObjectField, failed_exactly_at, parse_tree, text_of, to_bytes,
};
use tandem_common::{Action, Error, Result, budget};
use tandem_state::resolve::IndicesOptions;

/// The name of OpenSearch's parser for this body, as error messages show it.
const PARSER: &str = "analyze_request";

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("indices:admin/analyze");
    let analyzing = ["/_analyze", "/{index}/_analyze"].map(|path| {
        Route::new(
            &[Method::GET, Method::POST],
            path,
            action,
            &[&["index"]],
            analyze,
        )
    });
    let refreshing = [
        "/_plugins/_refresh_search_analyzers",
        "/_plugins/_refresh_search_analyzers/{index}",
        "/_opendistro/_refresh_search_analyzers",
        "/_opendistro/_refresh_search_analyzers/{index}",
    ]
    .map(|path| {
        Route::new(
            &[Method::POST],
            path,
            Action("indices:admin/refresh_search_analyzers"),
            &[],
            refresh,
        )
    });
    analyzing.into_iter().chain(refreshing).collect()
}

async fn refresh(app: App, call: Call) -> Result<Response> {
    let indices = call.indices(IndicesOptions::default())?;
    if indices.names.is_empty() {
        return Err(Error::illegal_argument("Missing indices"));
    }
    let refreshed =
        refresh_search_analyzers::execute(&app.services, &call.context, indices).await?;
    let details: Vec<Value> = refreshed
        .indices
        .iter()
        .map(|(index, names)| json!({"index": index, "refreshed_analyzers": names}))
        .collect();
    Response::ok(
        &json!({"_shards": CopiesJson::of(&refreshed.shards), "successful_refresh_details": details}),
    )
}

async fn analyze(app: App, call: Call) -> Result<Response> {
    if call.body.is_empty() {
        return Err(Error::parse("request body or source parameter is required"));
    }
    let (mut request, attributes) = read(&parse_tree(&call.body)?)?;
    let index = if call.value("index").is_empty() {
        call.params.owned("index")
    } else {
        Some(call.value("index").to_owned())
    };
    request.index = index;
    Response::ok(
        &match analyze::execute(&app.services, &call.context, request).await? {
            AnalyzeOutcome::Tokens(tokens) => {
                json!({"tokens": tokens.iter().map(token).map(Value::Object).collect::<Vec<_>>()})
            }
            AnalyzeOutcome::Detail(detail) => json!({"detail": shown(&detail, &attributes)}),
        },
    )
}

/// Parses a body into a request and the attributes that `explain` should show.
fn read(body: &Node<'_>) -> Result<(AnalyzeTextRequest, Vec<String>)> {
    let mut request = AnalyzeTextRequest::default();
    let mut attributes = Vec::new();
    for field in ObjectField::all(PARSER, body)? {
        if matches!(field.key, "tokenizer" | "filter" | "char_filter") {
            // A definition takes as much here as in the settings of an index. A malformed one gets
            // its error below.
            require_room_for_metadata(&to_bytes(field.node).unwrap_or_default())?;
        }
        match field.key {
            "analyzer" => request.analyze.analyzer = Some(field.text()?.to_owned()),
            "normalizer" => request.analyze.normalizer = Some(field.text()?.to_owned()),
            "field" => request.field = Some(field.text()?.to_owned()),
            "text" => request.analyze.texts = texts(field)?,
            "attributes" => attributes = texts(field)?,
            "tokenizer" => {
                request.analyze.tokenizer =
                    Some(component(field.node).ok_or_else(|| field.wrong_kind())?)
            }
            "filter" => request.analyze.filters = components(field)?,
            "char_filter" => request.analyze.char_filters = components(field)?,
            "explain" => request.analyze.explain = field.flag()?,
            _ => return Err(field.unknown()),
        }
    }
    Ok((request, attributes))
}

/// Parses a string or a list of strings. In a list, numbers and booleans are converted to strings.
fn texts(field: ObjectField<'_>) -> Result<Vec<String>> {
    let NodeValue::Array(items) = &field.node.value else {
        return field.texts();
    };
    let one = |item: &Node<'_>| {
        let (line, column) = item.location;
        let kind = item.kind_name();
        let reason = match item.value {
            NodeValue::Text(_) | NodeValue::Number(_) | NodeValue::Bool(_) => return text_of(item),
            NodeValue::Array(_) => "expected value but got [START_ARRAY]".to_owned(),
            NodeValue::Null | NodeValue::Object(_) | NodeValue::Broken(_) => {
                format!("Can't get text on a {kind} at {line}:{column}")
            }
        };
        Err(failed_exactly_at(
            PARSER,
            field.key,
            item.location,
            Error::IllegalState { reason },
        ))
    };
    items.iter().map(one).collect()
}

fn component(node: &Node<'_>) -> Option<ComponentRef> {
    match &node.value {
        NodeValue::Text(name) => Some(ComponentRef::Name(name.to_string())),
        NodeValue::Object(_) => match node.to_value().ok()? {
            Value::Object(fields) => Some(ComponentRef::Definition(fields)),
            _ => None,
        },
        _ => None,
    }
}

fn components(field: ObjectField<'_>) -> Result<Vec<ComponentRef>> {
    if field.node.is_object() {
        return Ok(component(field.node).into_iter().collect());
    }
    let NodeValue::Array(items) = &field.node.value else {
        return Err(field.wrong_kind());
    };
    let one = |item: &Node<'_>| {
        component(item).ok_or_else(|| {
            let (line, column) = item.location;
            let kind = item.kind_name();
            let reason =
                format!("[{line}:{column}] Expected [VALUE_STRING] or [START_OBJECT], got {kind}");
            failed_exactly_at(
                PARSER,
                field.key,
                item.location,
                Error::XContentParse {
                    reason,
                    cause: None,
                },
            )
        })
    };
    items.iter().map(one).collect()
}

fn token(token: &Token) -> Map<String, Value> {
    let mut shown = Map::new();
    shown.insert("token".into(), token.text.as_str().into());
    shown.insert("start_offset".into(), token.start_offset.into());
    shown.insert("end_offset".into(), token.end_offset.into());
    shown.insert("type".into(), token.kind.name().into());
    shown.insert("position".into(), token.position.into());
    if token.position_length > 1 {
        shown.insert("positionLength".into(), token.position_length.into());
    }
    shown
}

/// A token with its attributes, all of them or those that were asked for.
fn explained(stage: &StageTokens, attributes: &[String]) -> Value {
    let tokens = stage.tokens.iter().map(|found| {
        let mut shown = token(found);
        shown.remove("positionLength");
        let bytes: Vec<String> = found
            .text
            .bytes()
            .inspect(|_| budget::tick())
            .map(|byte| format!("{byte:x}"))
            .collect();
        let all = [
            ("bytes", Some(Value::from(format!("[{}]", bytes.join(" "))))),
            ("keyword", stage.shows_keyword.then(|| found.keyword.into())),
            ("positionLength", Some(found.position_length.into())),
            ("termFrequency", Some(found.frequency.into())),
        ];
        let of_dictionary = found
            .morpheme
            .iter()
            .flat_map(|morpheme| morpheme.attributes());
        let mut all: Vec<_> = all
            .into_iter()
            .chain(of_dictionary.map(|(name, value)| (name, Some(Value::from(value)))))
            .collect();
        all.sort_by_key(|(name, _)| *name);
        for (name, value) in all {
            if let Some(value) = value
                && (attributes.is_empty()
                    || attributes
                        .iter()
                        .any(|wanted| wanted.eq_ignore_ascii_case(name)))
            {
                shown.insert(name.into(), value);
            }
        }
        Value::Object(shown)
    });
    json!({"name": stage.name, "tokens": tokens.collect::<Vec<_>>()})
}

fn shown(detail: &AnalyzeDetail, attributes: &[String]) -> Value {
    match detail {
        AnalyzeDetail::Analyzer(stage) => {
            json!({"custom_analyzer": false, "analyzer": explained(stage, attributes)})
        }
        AnalyzeDetail::Custom {
            char_filters,
            tokenizer,
            filters,
        } => {
            let char_filters: Vec<Value> = char_filters
                .iter()
                .map(|(name, texts)| json!({"name": name, "filtered_text": texts}))
                .collect();
            let mut shown = Map::new();
            shown.insert("custom_analyzer".into(), true.into());
            shown.insert("charfilters".into(), char_filters.into());
            shown.insert("tokenizer".into(), explained(tokenizer, attributes));
            if !filters.is_empty() {
                shown.insert(
                    "tokenfilters".into(),
                    filters
                        .iter()
                        .map(|stage| explained(stage, attributes))
                        .collect(),
                );
            }
            Value::Object(shown)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(body: &str) -> String {
        read(&parse_tree(body.as_bytes()).unwrap())
            .unwrap_err()
            .to_string()
    }

    #[test]
    fn malformed_bodies_are_rejected_with_the_error_location() {
        for (body, reason) in [
            (
                r#"{"text": 5}"#,
                "[1:10] [analyze_request] text doesn't support values of type: VALUE_NUMBER",
            ),
            (
                r#"{"text": ["a", 1, null]}"#,
                "[1:19] [analyze_request] failed to parse field [text]",
            ),
            (
                r#"{"filter": [5]}"#,
                "[1:13] [analyze_request] failed to parse field [filter]",
            ),
            (
                r#"{"filter": "x"}"#,
                "[1:12] [analyze_request] filter doesn't support values of type: VALUE_STRING",
            ),
            (
                r#"{"foo": 1}"#,
                "[1:2] [analyze_request] unknown field [foo]",
            ),
            (
                "[1]",
                "[1:1] [analyze_request] Expected START_OBJECT but was: START_ARRAY",
            ),
        ] {
            assert_eq!(refusal(body), reason, "{body}");
        }
    }

    #[test]
    fn a_body_says_what_to_analyze_and_how() {
        let body = r#"{"text": ["a", 1, true], "tokenizer": "keyword", "filter": ["x", {"type": "y"}], "explain": true, "attributes": "k"}"#;
        let (request, attributes) = read(&parse_tree(body.as_bytes()).unwrap()).unwrap();
        assert_eq!(request.analyze.texts, ["a", "1", "true"]);
        assert_eq!(request.analyze.filters.len(), 2);
        assert!(request.analyze.explain);
        assert_eq!(attributes, ["k"]);
    }
}
