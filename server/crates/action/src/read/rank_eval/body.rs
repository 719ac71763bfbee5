//! Parses the body of `_rank_eval` and renders its templates.

use super::metric::Metric;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_common::json::{self, to_bytes, token_name};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_query::SearchSource;
use tandem_script::Script;
use tandem_script::mustache::{self, Template};

/// The default for a metric's `k`.
const WINDOW: i32 = 10;
/// The default for `max_concurrent_searches`.
const CONCURRENT_SEARCHES: i32 = 10;

/// The parsed request.
pub(super) struct Spec {
    pub(super) requests: Vec<RatedRequest>,
    pub(super) metric: Metric,
    pub(super) concurrent_max: usize,
}

pub(super) struct RatedRequest {
    pub(super) id: String,
    /// The search, or why its template did not yield one.
    pub(super) source: Result<SearchSource>,
    /// Ratings by index and document id.
    pub(super) ratings: BTreeMap<(String, String), i32>,
}

/// The settings shared by all rated requests.
struct Shared {
    templates: BTreeMap<String, Template>,
    budget: mustache::Budget,
    /// The number of hits that the metric looks at.
    window: usize,
}

pub(super) fn parse(body: &[u8], stored: &StoredScripts) -> Result<Spec> {
    let body = json::parse(body)?;
    let body = Object::new(
        "rank_eval",
        &body,
        &["requests", "metric"],
        &["templates", "max_concurrent_searches"],
    )?;
    let (metric, window) =
        metric(&body.value["metric"]).map_err(|cause| body.failed("metric", cause))?;
    let templates = body
        .list("templates")
        .iter()
        .map(|entry| template(entry, stored))
        .collect::<Result<_>>()?;
    let shared = Shared {
        templates,
        budget: mustache::Budget::default(),
        window,
    };
    let requests = match body.list("requests") {
        [] => Err(Error::illegal_argument(
            "Cannot evaluate ranking if no search requests with rated results are provided. Seen: []",
        )),
        requests => requests
            .iter()
            .map(|request| rated_request(request, &shared))
            .collect(),
    };
    let concurrent_max = positive(
        body.scalar("max_concurrent_searches")?
            .unwrap_or(CONCURRENT_SEARCHES),
        "[max_concurrent_searches]",
    )?;
    Ok(Spec {
        requests: requests.map_err(|cause| body.failed("requests", cause))?,
        metric,
        concurrent_max,
    })
}

/// Returns the metric and its window size.
fn metric(value: &Value) -> Result<(Metric, usize)> {
    const THRESHOLD: &str = "relevant_rating_threshold";
    const UNKNOWN: &str = "unknown_doc_rating";
    let only = value
        .as_object()
        .filter(|fields| fields.len() == 1)
        .and_then(|fields| fields.iter().next());
    let (name, value) =
        only.ok_or_else(|| Error::parsing("expected an object with exactly one metric"))?;
    let options = Object { name, value };
    let threshold = options.scalar(THRESHOLD)?.unwrap_or(1);
    let unknown = options.scalar(UNKNOWN)?;
    let flag = |key| options.scalar::<bool>(key).map(Option::unwrap_or_default);
    let (metric, known): (_, &[&str]) = match name.as_str() {
        "precision" => (
            Metric::Precision {
                threshold,
                ignore_unlabeled: flag("ignore_unlabeled")?,
            },
            &["k", THRESHOLD, "ignore_unlabeled"],
        ),
        "recall" => (Metric::Recall { threshold }, &["k", THRESHOLD]),
        "mean_reciprocal_rank" => (Metric::MeanReciprocalRank { threshold }, &["k", THRESHOLD]),
        "dcg" => (
            Metric::DiscountedCumulativeGain {
                normalize: flag("normalize")?,
                unknown,
            },
            &["k", UNKNOWN, "normalize"],
        ),
        "expected_reciprocal_rank" => (
            Metric::ExpectedReciprocalRank {
                maximum: options.required("maximum_relevance")?,
                unknown,
            },
            &["k", UNKNOWN, "maximum_relevance"],
        ),
        _ => {
            return Err(Error::NamedObjectNotFound {
                reason: format!("unknown field [{name}]"),
            });
        }
    };
    Object::new(name, value, &[], known)?;
    if threshold < 0 {
        return Err(Error::illegal_argument(format!(
            "Relevant rating threshold for {name} must be positive integer."
        )));
    }
    Ok((
        metric,
        positive(options.scalar("k")?.unwrap_or(WINDOW), "Window size k")?,
    ))
}

fn positive(number: i32, name: &str) -> Result<usize> {
    usize::try_from(number)
        .ok()
        .filter(|number| *number > 0)
        .ok_or_else(|| Error::illegal_argument(format!("{name} must be positive.")))
}

fn template(value: &Value, stored: &StoredScripts) -> Result<(String, Template)> {
    let entry = Object::new("script_with_id", value, &["id", "template"], &[])?;
    Ok((
        entry.required("id")?,
        Template::of_script(&Script::from_json(&value["template"])?, stored)?,
    ))
}

fn rated_request(value: &Value, shared: &Shared) -> Result<RatedRequest> {
    let request = Object::new(
        "request",
        value,
        &["id", "ratings"],
        &["request", "template_id", "params", "summary_fields"],
    )?;
    let id: String = request.required("id")?;
    let summary = match request.list("summary_fields") {
        [] => json!(false),
        fields => json!(fields),
    };
    let overrides = Map::from_iter([
        ("size".to_owned(), json!(shared.window)),
        ("_source".to_owned(), summary),
    ]);
    let params = value["params"]
        .as_object()
        .filter(|params| !params.is_empty());
    let invalid = |reason: &str| Err(Error::illegal_argument(reason));
    let source = match (
        value.get("request"),
        request.scalar::<String>("template_id")?,
        params,
    ) {
        (Some(search), None, None) => Ok(search_source(&to_bytes(search)?, &overrides)?),
        (Some(_), ..) => {
            return invalid(
                "Ambiguous rated request: Set both, verbatim test request and test request template parameters.",
            );
        }
        (None, _, None) => {
            return invalid(
                "Need to set at least test request or test request template parameters.",
            );
        }
        (None, None, _) => {
            return invalid(
                "If template parameters are supplied need to set id of template to apply them to too.",
            );
        }
        (None, Some(name), Some(params)) => {
            let Some(template) = shared.templates.get(&name) else {
                return invalid(&format!("unknown template [{name}] in request [{id}]"));
            };
            search_source(
                template.render_within(params, &shared.budget)?.as_bytes(),
                &overrides,
            )
        }
    };
    Ok(RatedRequest {
        ratings: ratings(request.list("ratings"), &id)?,
        id,
        source,
    })
}

fn ratings(documents: &[Value], request_id: &str) -> Result<BTreeMap<(String, String), i32>> {
    let mut ratings = BTreeMap::new();
    for value in documents {
        let document = Object::new("rated_document", value, &["_index", "_id", "rating"], &[])?;
        if ratings
            .insert(
                (document.required("_index")?, document.required("_id")?),
                document.required("rating")?,
            )
            .is_some()
        {
            let key = json!({"_index": value["_index"], "_id": value["_id"]});
            return Err(Error::illegal_argument(format!(
                "Found duplicate rated document key [{key}] in evaluation request [{request_id}]"
            )));
        }
    }
    Ok(ratings)
}

/// Parses a search, which must not ask for more than ranked hits.
fn search_source(text: &[u8], overrides: &Map<String, Value>) -> Result<SearchSource> {
    const FORBIDDEN: [(&str, &str); 6] = [
        ("aggs", "contain aggregations"),
        ("aggregations", "contain aggregations"),
        ("suggest", "contain a suggest section"),
        ("highlight", "contain a highlighter section"),
        ("explain", "use explain"),
        ("profile", "use profile"),
    ];
    let body = json::parse(text)?;
    if let Some((_, what)) = FORBIDDEN
        .iter()
        .find(|(key, _)| !matches!(body[*key], Value::Null | Value::Bool(false)))
    {
        return Err(Error::illegal_argument(format!(
            "Query in rated requests should not {what}."
        )));
    }
    let mut source = SearchSource::parse_text(text)?;
    source.merge(overrides)?;
    Ok(source)
}

/// A JSON object, with its name for error messages.
struct Object<'a> {
    name: &'a str,
    value: &'a Value,
}

impl<'a> Object<'a> {
    fn new(name: &'a str, value: &'a Value, required: &[&str], optional: &[&str]) -> Result<Self> {
        let malformed = |what: String| Error::XContentParse {
            reason: format!("[{name}] {what}"),
            cause: None,
        };
        let fields = value.as_object().ok_or_else(|| {
            malformed(format!(
                "Expected START_OBJECT but was: {}",
                token_name(value)
            ))
        })?;
        if let Some(unknown) = fields
            .keys()
            .find(|key| !required.iter().chain(optional).any(|known| known == key))
        {
            return Err(malformed(format!("unknown field [{unknown}]")));
        }
        let missing: Vec<&str> = required
            .iter()
            .copied()
            .filter(|key| !fields.contains_key(*key))
            .collect();
        if missing.is_empty() {
            Ok(Self { name, value })
        } else {
            Err(Error::illegal_argument(format!(
                "Required [{}]",
                missing.join(", ")
            )))
        }
    }

    /// A single value counts as a list of one.
    fn list(&self, key: &str) -> &'a [Value] {
        self.value
            .get(key)
            .map(|value| {
                value
                    .as_array()
                    .map_or(std::slice::from_ref(value), Vec::as_slice)
            })
            .unwrap_or_default()
    }

    /// Numbers and booleans may also be written as strings.
    fn scalar<T: std::str::FromStr>(&self, key: &str) -> Result<Option<T>> {
        let value = &self.value[key];
        let parsed = match value {
            Value::Null => return Ok(None),
            Value::String(text) => text.parse().ok(),
            Value::Number(_) | Value::Bool(_) => {
                value.to_string().trim_end_matches(".0").parse().ok()
            }
            Value::Array(_) | Value::Object(_) => None,
        };
        parsed.map(Some).ok_or_else(|| {
            self.failed(
                key,
                Error::illegal_argument(format!("invalid value [{value}]")),
            )
        })
    }

    fn required<T: std::str::FromStr>(&self, key: &str) -> Result<T> {
        self.scalar(key)?
            .ok_or_else(|| Error::illegal_argument(format!("Required [{key}]")))
    }

    fn failed(&self, key: &str, cause: Error) -> Error {
        Error::XContentParse {
            reason: format!("[{}] failed to parse field [{key}]", self.name),
            cause: Some(Box::new(cause)),
        }
    }
}
