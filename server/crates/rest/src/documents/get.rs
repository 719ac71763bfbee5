//! Reading documents by their ids: `_doc`, `_source`, `_mget`.

use crate::framework::call::SOURCE;
use crate::framework::errors;
use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use bytes::Bytes;
use http::Method;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use tandem_action::read::get::{self, GetRequest, GetResponse};
use tandem_action::read::mget;
use tandem_action::tenants;
use tandem_action::write::versioning::VersionType;
use tandem_common::env::clock;
use tandem_common::json::token_name;
use tandem_common::{Action, Error, Result, budget};
use tandem_mapping::field_types::{date_math_names, plain_integer};
use tandem_query::SourceFilter;

const READ: &[Method] = &[Method::GET, Method::HEAD];
const SOURCE_ALONE: &[&[&str]] = &[
    SOURCE,
    &[
        "realtime",
        "refresh",
        "routing",
        "preference",
        "timeout",
        "consistency",
    ],
];
const MANY: &[&[&str]] = &[
    SOURCE,
    &[
        "realtime",
        "refresh",
        "routing",
        "preference",
        "stored_fields",
        "timeout",
        "consistency",
    ],
];
const GET: &[&[&str]] = &[
    SOURCE,
    &[
        "realtime",
        "refresh",
        "routing",
        "preference",
        "stored_fields",
        "version",
        "version_type",
        "timeout",
        "consistency",
    ],
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let one = Action("indices:data/read/get");
    let many = Action("indices:data/read/mget");
    vec![
        Route::new(READ, "/{index}/_doc/{id}", one, GET, document),
        Route::new(READ, "/{index}/_source/{id}", one, SOURCE_ALONE, source),
        Route::new(
            &[Method::GET, Method::POST],
            "/_mget",
            many,
            MANY,
            multi_get,
        ),
        Route::new(
            &[Method::GET, Method::POST],
            "/{index}/_mget",
            many,
            MANY,
            multi_get,
        ),
    ]
}

/// The response to a get. `_source` is returned byte for byte as it was indexed.
#[derive(Serialize)]
pub(crate) struct Shown<'a> {
    _index: &'a str,
    _id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    _version: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _seq_no: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _primary_term: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _routing: Option<&'a str>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    _ignored: &'a [String],
    found: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    _source: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    fields: &'a Map<String, Value>,
}

impl<'a> Shown<'a> {
    fn of(got: &'a GetResponse) -> Result<Self> {
        let found = got.found.as_ref();
        Ok(Self {
            _index: &got.index,
            _id: &got.id,
            _version: found.map(|found| found.version),
            _seq_no: found.map(|found| found.seq_no.0),
            _primary_term: found.map(|found| found.primary_term.0),
            _routing: found.and_then(|found| found.routing.as_deref()),
            _ignored: &got.ignored,
            found: found.is_some(),
            _source: found
                .and_then(|found| found.source.as_ref())
                .map(raw)
                .transpose()?,
            fields: &got.fields,
        })
    }
}

/// Wraps a stored source so that it is serialized unchanged.
pub(crate) fn raw(source: &Bytes) -> Result<&RawValue> {
    serde_json::from_slice(source).map_err(|error| Error::Corrupt {
        reason: format!("a stored source is not JSON: {error}"),
    })
}

pub(crate) fn request(call: &Call, id: &str) -> Result<GetRequest> {
    // Only validated: all version types behave the same for reads.
    VersionType::parse(call.params.text("version_type"))?;
    Ok(GetRequest {
        index: call.value("index").to_owned(),
        id: id.to_owned(),
        routing: call.params.owned("routing"),
        realtime: call.params.bool("realtime", true)?,
        linearizable: call.params.text("consistency") == Some("linearizable"),
        refresh: call.params.bool("refresh", false)?,
        version: call.params.long("version")?,
        preference: call.params.owned("preference"),
        source_filter: call.source_filter()?,
        stored_fields: call
            .params
            .text("stored_fields")
            .map(|_| call.params.list("stored_fields")),
    })
}

async fn document(app: App, call: Call) -> Result<Response> {
    let request = request(&call, call.value("id"))?;
    let got = get::execute(&app.services, &call.context, request).await?;
    Response::json(
        if got.found.is_some() { 200 } else { 404 },
        &Shown::of(&got)?,
    )
}

async fn source(app: App, call: Call) -> Result<Response> {
    if call.params.get("_source") == Some("false") {
        return Err(Error::invalid_request(
            "fetching source can not be disabled",
        ));
    }
    let index = call.value("index").to_owned();
    let id = call.value("id").to_owned();
    let request = request(&call, &id)?;
    let got = get::execute(&app.services, &call.context, request).await?;
    match got.found.as_ref().map(|found| found.source.as_ref()) {
        Some(Some(source)) => Response::ok(&raw(source)?),
        Some(None) => Err(Error::ResourceNotFound {
            reason: format!("Source not found [{index}]/[{id}]"),
        }),
        None => Err(Error::ResourceNotFound {
            reason: format!("Document not found [{index}]/[{id}]"),
        }),
    }
}

async fn multi_get(app: App, call: Call) -> Result<Response> {
    let body = call
        .json()?
        .ok_or_else(|| Error::parse("request body or source parameter is required"))?;
    if !body.is_object() {
        let reason = format!(
            "unexpected token [{}], expected [START_OBJECT]",
            token_name(&body)
        );
        return Err(Error::Parsing {
            reason,
            position: Some((1, 1)),
            cause: None,
        });
    }
    let mut requests = multi_get_requests(&call, &fields::of_object(&call.body, "multi get")?)?;
    tenants::redirect(
        &app.services,
        &call.context,
        requests.iter_mut().map(|request| &mut request.index),
    )?;
    let asked: Vec<(String, String)> = requests
        .iter()
        .map(|request| (request.index.clone(), request.id.clone()))
        .collect();
    let got = mget::execute(&app.services, &call.context, requests).await?;
    let shown: Vec<Box<RawValue>> = got
        .iter()
        .zip(&asked)
        .map(|(one, (index, id))| shown(one, index, id))
        .collect::<Result<_>>()?;
    Response::ok(&Documents { docs: shown })
}

/// The response to `_mget`.
#[derive(Serialize)]
struct Documents {
    docs: Vec<Box<RawValue>>,
}

fn shown(one: &Result<GetResponse>, index: &str, id: &str) -> Result<Box<RawValue>> {
    budget::spend(16);
    let written = match one {
        Ok(got) => serde_json::value::to_raw_value(&Shown::of(got)?),
        Err(error) => {
            let body = errors::body(error, false);
            serde_json::value::to_raw_value(
                &json!({"_index": index, "_id": id, "error": body["error"]}),
            )
        }
    };
    written
        .map_err(|error| Error::internal(format!("an answer cannot be written as JSON: {error}")))
}

fn multi_get_requests(call: &Call, body: &[Field<'_>]) -> Result<Vec<GetRequest>> {
    let mut requests = Vec::new();
    let mut reasons = Vec::new();
    for field in body {
        let misplaced = |reason: String| Error::Parsing {
            reason,
            position: Some(field.node.location),
            cause: None,
        };
        let token = token_name(&field.value);
        let items = match (field.name.as_str(), &field.value) {
            ("docs" | "ids", Value::Array(items)) => items,
            (other, Value::Array(_)) => {
                return Err(misplaced(format!(
                    "unknown key [{other}] for a {token}, expected [docs] or [ids]"
                )));
            }
            _ => {
                return Err(misplaced(format!(
                    "unexpected token [{token}], expected [FIELD_NAME] or [START_ARRAY]"
                )));
            }
        };
        for item in items {
            budget::spend(16);
            let wanted = if field.name == "ids" {
                Wanted::of_id(item)?
            } else {
                Wanted::read(item)?
            };
            let (request, missing) = wanted.request(call)?;
            reasons.extend(
                missing
                    .into_iter()
                    .map(|what| format!("{what} is missing for doc {}", requests.len())),
            );
            requests.push(request);
        }
    }
    if requests.is_empty() {
        reasons.push("no documents to get".to_owned());
    }
    if reasons.is_empty() {
        Ok(requests)
    } else {
        Err(Error::ActionRequestValidation { reasons })
    }
}

/// One entry of an `_mget` request. An empty index name or id counts as given, not as missing.
#[derive(Default)]
struct Wanted {
    index: Option<String>,
    id: Option<String>,
    routing: Option<String>,
    version: Option<i64>,
    source_filter: Option<SourceFilter>,
    stored_fields: Option<Vec<String>>,
}

impl Wanted {
    fn of_id(item: &Value) -> Result<Self> {
        match item {
            Value::Null | Value::Array(_) | Value::Object(_) => Err(Error::illegal_argument(
                "ids array element should only contain ids",
            )),
            id => Ok(Wanted {
                id: Some(id_text(id)),
                ..Wanted::default()
            }),
        }
    }

    fn read(item: &Value) -> Result<Self> {
        let Value::Object(fields) = item else {
            return Err(Error::illegal_argument(
                "docs array element should include an object",
            ));
        };
        let mut wanted = Wanted::default();
        for (name, value) in fields {
            let unknown = |name: &str| {
                Err(Error::parse(format!(
                    "failed to parse multi get request. unknown field [{name}]"
                )))
            };
            match (name.as_str(), value) {
                ("fields", _) => {
                    let reason =
                        "Unsupported field [fields] used, expected [stored_fields] instead"
                            .to_owned();
                    return Err(Error::Parsing {
                        reason,
                        position: None,
                        cause: None,
                    });
                }
                (_, Value::Null) => {}
                ("_source", value) => wanted.source_filter = Some(source_filter(value)?),
                (_, Value::Object(inner)) => return unknown(inner.keys().next().unwrap_or(name)),
                ("stored_fields", Value::Array(names)) => {
                    wanted.stored_fields = Some(names.iter().map(id_text).collect())
                }
                ("stored_fields", name) => wanted.stored_fields = Some(vec![id_text(name)]),
                ("_index", value) => {
                    wanted.index = Some(date_math_names(id_text(value), clock::wall_millis)?)
                }
                ("_id", value) => wanted.id = Some(id_text(value)),
                ("routing", value) => wanted.routing = Some(id_text(value)),
                ("version", value) => {
                    let text = id_text(value);
                    let version = plain_integer(&text).parse().map_err(|_| {
                        Error::illegal_argument(format!("For input string: \"{text}\""))
                    })?;
                    wanted.version = Some(version);
                }
                ("version_type", value) => {
                    VersionType::parse(Some(&id_text(value)))?;
                }
                (other, _) => return unknown(other),
            }
        }
        Ok(wanted)
    }

    /// Returns the get request for this entry, and the names of any missing required fields.
    fn request(self, call: &Call) -> Result<(GetRequest, Vec<&'static str>)> {
        let usual = request(call, "")?;
        let index = self
            .index
            .or_else(|| Some(usual.index.clone()).filter(|index| !index.is_empty()));
        let missing = [
            index.is_none().then_some("index"),
            self.id.is_none().then_some("id"),
        ];
        let request = GetRequest {
            index: index.unwrap_or_default(),
            id: self.id.unwrap_or_default(),
            routing: self.routing.or(usual.routing),
            version: self.version,
            source_filter: self.source_filter.or(usual.source_filter),
            stored_fields: self.stored_fields.or(usual.stored_fields),
            ..usual
        };
        Ok((request, missing.into_iter().flatten().collect()))
    }
}

/// Parses the `_source` of an `_mget` entry. The strings "true" and "false" count as booleans here.
fn source_filter(value: &Value) -> Result<SourceFilter> {
    match value {
        Value::Number(_) => Err(Error::parse(format!(
            "illegal type for _source: [{}]",
            token_name(value)
        ))),
        Value::String(text) if text == "true" || text == "false" => {
            SourceFilter::parse(&Value::Bool(text == "true"))
        }
        value => SourceFilter::parse(value),
    }
}

/// Converts a value to a string. For an array, uses its last element.
fn id_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.last().map(id_text).unwrap_or_default(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_action::read::get::FoundDocument;
    use tandem_common::{PrimaryTerm, SeqNo};

    #[test]
    fn the_source_is_returned_unchanged() {
        let found = FoundDocument {
            version: 1,
            seq_no: SeqNo(0),
            primary_term: PrimaryTerm(1),
            routing: None,
            source: Some(Bytes::from_static(b"{ \"a\" : 1.0 }")),
        };
        let got = GetResponse {
            index: "i".into(),
            id: "1".into(),
            found: Some(found),
            fields: Map::new(),
            ignored: Vec::new(),
        };
        let text = serde_json::to_string(&Shown::of(&got).unwrap()).unwrap();
        assert_eq!(
            text,
            r#"{"_index":"i","_id":"1","_version":1,"_seq_no":0,"_primary_term":1,"found":true,"_source":{ "a" : 1.0 }}"#
        );
        let missing = GetResponse {
            index: "i".into(),
            id: "1".into(),
            found: None,
            fields: Map::new(),
            ignored: Vec::new(),
        };
        assert_eq!(
            serde_json::to_string(&Shown::of(&missing).unwrap()).unwrap(),
            r#"{"_index":"i","_id":"1","found":false}"#
        );
    }
}
