//! `_termvectors` and `_mtermvectors`.

use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_action::read::get::GetRequest;
use tandem_action::read::term_vectors::{self, TermVectorsRequest, TermVectorsResponse};
use tandem_action::write::versioning::VersionType;
use tandem_common::{Action, Error, Result, budget};
use tandem_mapping::field_types::plain_integer;
use tandem_query::{TermFilter, TermVectorOptions};

const METHODS: &[Method] = &[Method::GET, Method::POST];
const SHOWN: &[&str] = &[
    "fields",
    "offsets",
    "positions",
    "payloads",
    "term_statistics",
    "termStatistics",
    "field_statistics",
    "fieldStatistics",
];
const GET: &[&str] = &[
    "routing",
    "realtime",
    "preference",
    "version",
    "version_type",
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let one = Action("indices:data/read/tv");
    let many = Action("indices:data/read/mtv");
    vec![
        Route::new(METHODS, "/{index}/_termvectors", one, &[SHOWN, GET], single),
        Route::new(
            METHODS,
            "/{index}/_termvectors/{id}",
            one,
            &[SHOWN, GET],
            single,
        ),
        Route::new(
            METHODS,
            "/_mtermvectors",
            many,
            &[SHOWN, GET, &["ids"]],
            multiple,
        ),
        Route::new(
            METHODS,
            "/{index}/_mtermvectors",
            many,
            &[SHOWN, GET, &["ids"]],
            multiple,
        ),
    ]
}

async fn single(app: App, call: Call) -> Result<Response> {
    let mut request = of_path(&call);
    read_body(&mut request, &call.json()?.unwrap_or_else(|| json!({})))?;
    read_parameters(&mut request, &call)?;
    check(missing(&request))?;
    let id = request.get.id.clone();
    Response::ok(&render(
        &id,
        term_vectors::execute(&app.services, &call.context, request).await?,
    ))
}

async fn multiple(app: App, call: Call) -> Result<Response> {
    let requests = read_many(&call)?;
    let mut reasons = Vec::new();
    for (at, lacks) in requests
        .iter()
        .map(missing)
        .enumerate()
        .filter(|(_, lacks)| !lacks.is_empty())
    {
        reasons.extend(
            lacks
                .into_iter()
                .chain([format!("at multi term vectors for doc {at}")]),
        );
    }
    if requests.is_empty() {
        reasons.push("multi term vectors: no documents requested".to_owned());
    }
    check(reasons)?;
    let asked: Vec<(String, String)> = requests
        .iter()
        .map(|request| (request.get.index.clone(), request.get.id.clone()))
        .collect();
    let results = term_vectors::execute_many(&app.services, &call.context, requests).await;
    let docs = results
        .into_iter()
        .zip(asked)
        .inspect(|_| budget::tick())
        .map(|(result, (index, id))| match result {
            Ok(response) => render(&id, response),
            Err(error) => {
                json!({"_index": index, "_id": id, "error": errors::body(&error, false)["error"]})
            }
        });
    Response::ok(&json!({"docs": docs.collect::<Value>()}))
}

fn render(id: &str, response: TermVectorsResponse) -> Value {
    let mut shown = json!({"_index": response.index});
    if !id.is_empty() {
        shown["_id"] = id.into();
    }
    shown["_version"] = response.version.into();
    shown["found"] = response.vectors.is_some().into();
    shown["took"] = (response.took.as_millis() as u64).into();
    if let Some(vectors) = response.vectors {
        shown["term_vectors"] = vectors.into();
    }
    shown
}

fn missing(request: &TermVectorsRequest) -> Vec<String> {
    let lacks = [
        ("index", request.get.index.is_empty()),
        (
            "id or doc",
            request.get.id.is_empty() && request.artificial.is_none(),
        ),
    ];
    lacks
        .into_iter()
        .filter(|(_, is_missing)| *is_missing)
        .map(|(what, _)| format!("{what} is missing"))
        .collect()
}

fn check(reasons: Vec<String>) -> Result<()> {
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(Error::ActionRequestValidation { reasons })
    }
}

fn of_path(call: &Call) -> TermVectorsRequest {
    let get = GetRequest {
        index: call.value("index").to_owned(),
        id: call.value("id").to_owned(),
        routing: None,
        realtime: true,
        linearizable: false,
        refresh: false,
        version: None,
        preference: None,
        source_filter: None,
        stored_fields: None,
    };
    let options = TermVectorOptions {
        fields: Vec::new(),
        positions: true,
        offsets: true,
        term_statistics: false,
        field_statistics: true,
        per_field_analyzer: BTreeMap::new(),
        filter: None,
    };
    TermVectorsRequest {
        get,
        artificial: None,
        options,
    }
}

fn read_parameters(request: &mut TermVectorsRequest, call: &Call) -> Result<()> {
    request.options.fields.extend(
        call.params
            .list("fields")
            .iter()
            .map(|field| field.trim().to_owned()),
    );
    request.get.realtime = call.params.bool("realtime", true)?;
    request.get.preference = call.params.owned("preference");
    request.get.routing = call.params.owned("routing").or(request.get.routing.take());
    request.get.version = call.params.long("version")?.or(request.get.version);
    VersionType::parse(call.params.text("version_type"))?;
    for name in SHOWN
        .iter()
        .filter(|name| **name != "fields" && call.params.get(name).is_some())
    {
        read_option(request, name, &call.params.bool(name, true)?.into())?;
    }
    Ok(())
}

fn read_many(call: &Call) -> Result<Vec<TermVectorsRequest>> {
    let mut template = of_path(call);
    read_parameters(&mut template, call)?;
    let mut ids = call.params.list("ids");
    let mut requests = Vec::new();
    for (key, value) in object(&call.json()?.unwrap_or_else(|| json!({})))? {
        match (key.as_str(), value) {
            ("docs", Value::Array(docs)) => {
                for doc in docs {
                    budget::tick();
                    let mut request = template.clone();
                    read_body(&mut request, doc)?;
                    requests.push(request);
                }
            }
            ("ids", Value::Array(items)) => ids.extend(items.iter().map(text)),
            ("parameters", Value::Object(_)) => read_body(&mut template, value)?,
            (_, Value::Array(_)) => {
                return Err(Error::parse(format!(
                    "no parameter named [{key}] and type ARRAY"
                )));
            }
            (_, Value::Object(_)) => {
                return Err(Error::parse(format!(
                    "no parameter named [{key}] and type OBJECT"
                )));
            }
            _ => {
                return Err(Error::parse(format!(
                    "_mtermvectors: Parameter [{key}] not supported"
                )));
            }
        }
    }
    for id in ids {
        budget::tick();
        template.get.id = id;
        requests.push(template.clone());
    }
    Ok(requests)
}

fn malformed(what: &str) -> Error {
    Error::parse(format!("failed to parse term vectors request. {what}"))
}

fn read_body(request: &mut TermVectorsRequest, body: &Value) -> Result<()> {
    object(body)?
        .iter()
        .try_for_each(|(key, value)| read_option(request, key, value))?;
    if request.artificial.is_some() && !request.get.id.is_empty() {
        return Err(malformed(
            "either [id] or [doc] can be specified, but not both!",
        ));
    }
    Ok(())
}

fn read_option(request: &mut TermVectorsRequest, key: &str, value: &Value) -> Result<()> {
    let TermVectorsRequest {
        get,
        artificial,
        options,
    } = request;
    match key {
        "_index" => get.index = text(value),
        "_id" => get.id = text(value),
        "routing" => get.routing = Some(text(value)),
        "version" => get.version = Some(integer(value)?),
        // All version types behave the same for reads.
        "version_type" => VersionType::parse(Some(&text(value))).map(|_| ())?,
        "doc" => *artificial = Some(value.clone()),
        "fields" => {
            options.fields = value
                .as_array()
                .ok_or_else(|| malformed("field [fields] must be an array"))?
                .iter()
                .map(text)
                .collect()
        }
        "offsets" => options.offsets = flag(value)?,
        "positions" => options.positions = flag(value)?,
        // No token has a payload.
        "payloads" => flag(value).map(|_| ())?,
        "term_statistics" | "termStatistics" => options.term_statistics = flag(value)?,
        "field_statistics" | "fieldStatistics" => options.field_statistics = flag(value)?,
        "per_field_analyzer" | "perFieldAnalyzer" if value.is_null() => {}
        "per_field_analyzer" | "perFieldAnalyzer" => {
            options.per_field_analyzer = object(value)?
                .iter()
                .map(|(field, analyzer)| (field.clone(), text(analyzer)))
                .collect();
        }
        "filter" => options.filter = Some(read_filter(value)?),
        "dfs" => {
            return Err(Error::illegal_argument(
                "distributed frequencies is not supported anymore for term vectors",
            ));
        }
        _ => return Err(malformed(&format!("unknown field [{key}]"))),
    }
    Ok(())
}

fn read_filter(value: &Value) -> Result<TermFilter> {
    let mut filter = TermFilter::default();
    for (key, value) in object(value)? {
        let limit = match key.as_str() {
            "max_num_terms" => &mut filter.terms_max,
            "min_term_freq" => &mut filter.term_freq.0,
            "max_term_freq" => &mut filter.term_freq.1,
            "min_doc_freq" => &mut filter.doc_freq.0,
            "max_doc_freq" => &mut filter.doc_freq.1,
            "min_word_length" => &mut filter.word_length.0,
            "max_word_length" => &mut filter.word_length.1,
            _ => {
                return Err(malformed(&format!(
                    "the field [{key}] is not valid for filter parameter for term vector request"
                )));
            }
        };
        *limit = usize::try_from(integer(value)?).unwrap_or(0);
    }
    Ok(filter)
}

fn object(value: &Value) -> Result<&Map<String, Value>> {
    value
        .as_object()
        .ok_or_else(|| malformed(&format!("expected an object but found [{value}]")))
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

fn integer(value: &Value) -> Result<i64> {
    plain_integer(&text(value))
        .parse()
        .map_err(|_| Error::NumberFormat { input: text(value) })
}

fn flag(value: &Value) -> Result<bool> {
    let text = text(value);
    text.parse().map_err(|_| {
        Error::illegal_argument(format!(
            "Failed to parse value [{text}] as only [true] or [false] are allowed."
        ))
    })
}
