//! `_count`.

use super::request::{QUERY, add_query, add_terminate_after};
use super::response::shards_json;
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::{App, Call};
use serde_json::Map;
use tandem_action::read::count;
use tandem_action::read::search::SearchRequest;
use tandem_common::json::{self, Node, NodeValue};
use tandem_common::{Error, Result};
use tandem_query::SearchSource;
use tandem_state::resolve::IndicesOptions;

pub(super) const COUNT: &[&[&str]] = &[INDICES, QUERY, &["min_score", "consistency"]];

pub(super) async fn count(app: App, call: Call) -> Result<Response> {
    let mut source = count_source(&call.body)?;
    let mut fields = Map::new();
    add_query(&mut fields, &call.params)?;
    add_terminate_after(&mut fields, &call.params)?;
    if let Some(text) = call.params.text("min_score") {
        let score: f64 = text.parse().map_err(|_| Error::IllegalArgument {
            reason: format!("Failed to parse float parameter [min_score] with value [{text}]"),
            cause: Some(Box::new(Error::NumberFormat {
                input: text.to_owned(),
            })),
        })?;
        fields.insert("min_score".into(), score.into());
    }
    source.merge(&fields)?;
    let request = SearchRequest {
        routing: call.params.owned("routing"),
        preference: call.params.owned("preference"),
        ..SearchRequest::new(call.indices(IndicesOptions::default())?, source)
    };
    let counted = count::execute(&app.services, &call.context, request).await?;
    let mut body = Map::from_iter(
        counted
            .terminated_early
            .map(|early| ("terminated_early".to_owned(), early.into())),
    );
    body.insert(
        "count".into(),
        counted.total.map_or(0, |total| total.value).into(),
    );
    body.insert("_shards".into(), shards_json(&counted.shards));
    Response::ok(&body)
}

/// The body of a count, which has a query and nothing else.
pub(crate) fn count_source(body: &[u8]) -> Result<SearchSource> {
    if body.is_empty() {
        return Ok(SearchSource::default());
    }
    let at = |node: &Node<'_>, reason| Error::Parsing {
        reason,
        position: Some(node.location),
        cause: None,
    };
    let failed = |cause: Error| match cause {
        Error::Parsing { .. } => cause,
        // Any other error is reported as a failure to parse the whole body.
        cause => Error::Parsing {
            reason: "Failed to parse".into(),
            position: Some((1, 1)),
            cause: Some(Box::new(cause)),
        },
    };
    let (root, _) = json::parse_partial(body);
    if let NodeValue::Broken(error) = root.value {
        return Err(failed(*error));
    }
    if !root.is_object() {
        return Err(at(
            &root,
            format!("Expected [START_OBJECT] but found [{}]", root.kind_name()),
        ));
    }
    let mut source = SearchSource::default();
    for field in root.fields() {
        let (key, node) = field.map_err(failed)?;
        if key != "query" {
            let location = node.key_location;
            return Err(Error::Parsing {
                reason: format!("request does not support [{key}]"),
                position: Some(location),
                cause: None,
            });
        }
        source.parse_query(node).map_err(failed)?;
    }
    Ok(source)
}
