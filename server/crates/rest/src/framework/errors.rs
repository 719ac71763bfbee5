//! Renders errors as JSON. No other module knows their format.

use serde_json::{Map, Value, json};
use tandem_common::error::ShardFailure;
use tandem_common::{Error, NodeId, budget, escape};

/// A reason or the name of an index may quote a whole body, and a response repeats it for each
/// cause and shard.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// The body of a failed request: `{"error": {…}, "status": n}`.
pub(crate) fn body(error: &Error, with_trace: bool) -> Value {
    let mut inner = Map::new();
    let roots = root_causes(error)
        .into_iter()
        .map(|root| Value::Object(describe(root, false, with_trace)))
        .collect();
    inner.insert("root_cause".into(), roots);
    inner.extend(describe(error, true, with_trace));
    json!({"error": inner, "status": error.status()})
}

/// Renders an error inside a larger response, such as a bulk item or a shard failure.
pub(crate) fn item(error: &Error) -> Value {
    Value::Object(describe(error, true, false))
}

/// One failed shard, as `_shards.failures` and `failed_shards` list it.
pub(crate) fn shard_failure(failure: &ShardFailure) -> Value {
    json!({"shard": failure.shard, "index": failure.index, "node": failure.node, "reason": item(&failure.reason)})
}

fn describe(error: &Error, with_cause: bool, with_trace: bool) -> Map<String, Value> {
    budget::tick();
    let mut fields = Map::new();
    fields.insert("type".into(), error.type_name().into());
    let has_reason = !matches!(error, Error::Thrown { reason, .. } if reason.is_empty());
    fields.insert(
        "reason".into(),
        has_reason.then(|| cut(error.to_string())).into(),
    );
    for (name, value) in error.details() {
        fields.insert(
            name.into(),
            if let Value::String(text) = value {
                cut(text).into()
            } else {
                value
            },
        );
    }
    if let Error::SearchPhaseExecution { phase, failures } = error {
        fields.insert("phase".into(), phase.as_str().into());
        fields.insert("grouped".into(), true.into());
        fields.insert(
            "failed_shards".into(),
            grouped(failures).into_iter().map(shard_failure).collect(),
        );
        if with_cause
            && let Some(first) = failures
                .first()
                .filter(|first| !is_opensearch(&first.reason))
        {
            // OpenSearch wraps an exception that is not one of its own a second time.
            let mut cause = describe(&first.reason, true, with_trace);
            cause.insert(
                "caused_by".into(),
                Value::Object(describe(&first.reason, true, with_trace)),
            );
            fields.insert("caused_by".into(), Value::Object(cause));
        } else if with_cause
            && let Some(cause) = failures
                .first()
                .and_then(|first| hidden_cause(&first.reason))
        {
            fields.insert(
                "caused_by".into(),
                Value::Object(describe(cause, true, with_trace)),
            );
        }
    }
    if with_cause && let Some(cause) = error.cause() {
        fields.insert(
            "caused_by".into(),
            Value::Object(describe(cause, true, with_trace)),
        );
    }
    if with_trace {
        // There is no stack trace, so the chain of causes is shown instead.
        let mut trace = format!("{}[{error}]", error.type_name());
        let mut at = error;
        while let Some(cause) = at.cause() {
            trace.push_str(&format!("\nCaused by: {}[{cause}]", cause.type_name()));
            at = cause;
        }
        fields.insert("stack_trace".into(), cut(trace).into());
    }
    if !error.suppressed().is_empty() {
        let others = error
            .suppressed()
            .iter()
            .map(|other| Value::Object(describe(other, with_cause, with_trace)));
        fields.insert("suppressed".into(), others.collect());
    }
    fields
}

/// Cuts a text of an error to [`TEXT_BYTES_MAX`].
pub(crate) fn cut(text: String) -> String {
    escape::cut(text, TEXT_BYTES_MAX)
}

/// Returns the cause of a failure, unless the failure is its own root cause.
fn hidden_cause(failure: &Error) -> Option<&Error> {
    let is_root = root_causes(failure)
        .first()
        .is_none_or(|root| std::ptr::eq(*root, failure));
    if is_root { None } else { failure.cause() }
}

/// Returns the innermost OpenSearch exceptions. Those of Java and of the JSON parser do not count.
fn root_causes(error: &Error) -> Vec<&Error> {
    if let Error::SearchPhaseExecution { failures, .. } = error {
        return grouped(failures)
            .into_iter()
            .flat_map(|failure| root_causes(&failure.reason))
            .collect();
    }
    if let Error::SearchPhaseFailed { .. } = error {
        // Its root causes are its shard failures, and there are none.
        return Vec::new();
    }
    let is_shape = |error: &Error| {
        matches!(
            error,
            Error::XContentParse { .. } | Error::NamedObjectNotFound { .. }
        )
    };
    if is_shape(error)
        && let Some(cause) = error.cause().filter(|cause| is_shape(cause))
    {
        return root_causes(cause);
    }
    match error.cause().filter(|cause| is_opensearch(cause)) {
        Some(cause) if is_opensearch(error) || is_shape(error) => root_causes(cause),
        _ => vec![error],
    }
}

/// One failure for each index and kind of error.
fn grouped(failures: &[ShardFailure]) -> Vec<&ShardFailure> {
    let mut groups: Vec<&ShardFailure> = Vec::new();
    for failure in failures {
        let same =
            |known: &&ShardFailure| known.index == failure.index && known.reason == failure.reason;
        if !groups.iter().any(same) {
            groups.push(failure);
        }
    }
    groups
}

fn is_opensearch(error: &Error) -> bool {
    if let Error::Several { first, .. } = error {
        return is_opensearch(first);
    }
    !matches!(
        error,
        Error::IllegalArgument { .. }
            | Error::Thrown { .. }
            | Error::ActionRequestValidation { .. }
            | Error::Validation { .. }
            | Error::XContentParse { .. }
            | Error::NotXContent { .. }
            | Error::JsonParse { .. }
            | Error::NamedObjectNotFound { .. }
            | Error::QuerySyntax { .. }
            | Error::TooManyClauses { .. }
            | Error::TooManyNestedClauses { .. }
            | Error::JsonEof { .. }
            | Error::InputCoercion { .. }
            | Error::StreamConstraints { .. }
            | Error::IllegalState { .. }
            | Error::UnsupportedOperation { .. }
            | Error::NumberFormat { .. }
            | Error::DateTimeParse { .. }
            | Error::DateTime { .. }
            | Error::Rejected { .. }
            | Error::Connect { .. }
            | Error::Io { .. }
            | Error::Corrupt { .. }
    )
}

/// Renders the failure of one node in a request that went to several.
pub(crate) fn failed_node(node: &NodeId, error: &Error) -> Value {
    json!({"type": "failed_node_exception", "reason": format!("Failed node [{node}]"), "node_id": node, "caused_by": item(error)})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn boxed(error: Error) -> Option<Box<Error>> {
        Some(Box::new(error))
    }

    #[test]
    fn a_long_name_is_cut_wherever_it_is_shown() {
        let shown = body(
            &Error::IndexNotFound {
                index: "a".repeat(2 * TEXT_BYTES_MAX),
            },
            true,
        );
        for key in ["reason", "index", "stack_trace"] {
            assert_eq!(
                shown["error"][key].as_str().unwrap().len(),
                TEXT_BYTES_MAX + "...".len(),
                "{key}"
            );
        }
    }

    #[test]
    fn the_root_cause_is_the_innermost_exception_of_opensearch() {
        let illegal = Error::MapperParsing {
            reason: "failed to parse".into(),
            cause: boxed(Error::illegal_argument("x")),
        };
        let body_of_illegal = body(&illegal, false);
        assert_eq!(
            body_of_illegal["error"]["root_cause"],
            json!([{"type": "mapper_parsing_exception", "reason": "failed to parse"}])
        );
        assert_eq!(
            body_of_illegal["error"]["caused_by"],
            json!({"type": "illegal_argument_exception", "reason": "x"})
        );
        let parse = Error::MapperParsing {
            reason: "failed to parse".into(),
            cause: boxed(Error::parse("deep")),
        };
        assert_eq!(
            body(&parse, false)["error"]["root_cause"],
            json!([{"type": "parse_exception", "reason": "deep"}])
        );
        let shape = Error::XContentParse {
            reason: "[1:35]".into(),
            cause: boxed(Error::parsing("unknown query [query]")),
        };
        assert_eq!(
            body(&shape, false)["error"]["root_cause"][0]["type"],
            "parsing_exception"
        );
        let nested = Error::XContentParse {
            reason: "[1:35]".into(),
            cause: boxed(shape),
        };
        assert_eq!(
            body(&nested, false)["error"]["root_cause"][0]["type"],
            "parsing_exception"
        );
        let cause = Box::new(Error::illegal_argument("value must be >= 0, got -2"));
        let failed = body(
            &Error::SearchPhaseFailed {
                phase: "fetch".into(),
                cause,
            },
            false,
        );
        assert_eq!(
            (
                &failed["error"]["root_cause"],
                &failed["error"]["reason"],
                &failed["status"]
            ),
            (&json!([]), &json!(""), &json!(400))
        );
    }

    #[test]
    fn the_root_cause_of_a_shard_failure_is_shown_with_it() {
        let of = |cause: Error| {
            let reason = Box::new(Error::QueryShard {
                reason: "failed".into(),
                index: "i".into(),
                uuid: tandem_common::IndexUuid("u".into()),
                cause: boxed(cause),
            });
            let failures = vec![ShardFailure {
                shard: 0,
                index: "i".into(),
                node: None,
                reason,
            }];
            body(
                &Error::SearchPhaseExecution {
                    phase: "query".into(),
                    failures,
                },
                false,
            )["error"]["caused_by"]["type"]
                .clone()
        };
        assert_eq!(of(Error::parse("no date")), "parse_exception");
        assert_eq!(of(Error::NumberFormat { input: "x".into() }), Value::Null);
        assert_eq!(of(Error::QuerySyntax { reason: "x".into() }), Value::Null);
    }

    #[test]
    fn further_errors_are_listed_with_the_first_error_and_its_root_cause() {
        let bad = Error::IllegalArgument {
            reason: "bad".into(),
            cause: boxed(Error::NumberFormat { input: "x".into() }),
        };
        let several = Error::all([
            Error::Settings {
                reason: "unknown".into(),
            },
            bad,
        ])
        .unwrap_err();
        let one = r#""type":"settings_exception","reason":"unknown","suppressed":[{"type":"illegal_argument_exception","reason":"bad""#;
        let cause =
            r#","caused_by":{"type":"number_format_exception","reason":"For input string: \"x\""}"#;
        let expected =
            format!(r#"{{"error":{{"root_cause":[{{{one}}}]}}],{one}{cause}}}]}},"status":400}}"#);
        assert_eq!(body(&several, false).to_string(), expected);
        assert_eq!(Error::all([Error::parse("one")]), Err(Error::parse("one")));
    }

    #[test]
    fn a_connection_error_names_the_address_and_the_cause() {
        let body = body(
            &Error::no_connection("127.0.0.1:1", "Connection refused"),
            false,
        );
        let cause = json!({
            "type": "annotated_connect_exception", "reason": "Connection refused: /127.0.0.1:1",
            "caused_by": {"type": "connect_exception", "reason": "Connection refused"},
        });
        let root = json!([{"type": "connect_transport_exception", "reason": "[][127.0.0.1:1] connect_exception"}]);
        assert_eq!(
            (
                &body["error"]["caused_by"],
                &body["error"]["root_cause"],
                &body["status"]
            ),
            (&cause, &root, &json!(500))
        );
    }

    #[test]
    fn an_error_of_an_index_names_it_in_opensearchs_order() {
        let text = body(&Error::IndexNotFound { index: "x".into() }, false).to_string();
        let one = r#""type":"index_not_found_exception","reason":"no such index [x]","index":"x","resource.id":"x","resource.type":"index_or_alias","index_uuid":"_na_""#;
        assert_eq!(
            text,
            format!(r#"{{"error":{{"root_cause":[{{{one}}}],{one}}},"status":404}}"#)
        );
    }

    #[test]
    fn failed_shards_are_grouped_and_the_worst_gives_the_status() {
        let failure = |index: &str, shard| ShardFailure {
            shard,
            index: index.into(),
            node: Some("n".into()),
            reason: Box::new(Error::illegal_argument("Text fields are not optimised")),
        };
        let error = Error::SearchPhaseExecution {
            phase: "query".into(),
            failures: vec![failure("a", 0), failure("a", 1), failure("b", 0)],
        };
        let body = body(&error, false);
        assert_eq!(
            (body["status"].as_u64(), body["error"]["reason"].as_str()),
            (Some(400), Some("all shards failed"))
        );
        assert_eq!(body["error"]["failed_shards"].as_array().unwrap().len(), 2);
        assert_eq!(
            body["error"]["caused_by"]["caused_by"]["type"],
            "illegal_argument_exception"
        );
    }
}
