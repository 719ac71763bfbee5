//! Parses the body of `_reindex`, and the fields that the by-query calls share with it.

use serde_json::{Map, Value};
use std::time::Duration;
use tandem_action::read::search::SearchRequest;
use tandem_action::reindex::{ByScrollRequest, Destination, Operation, Remote, Routing};
use tandem_action::write::versioning::VersionType;
use tandem_common::env::clock;
use tandem_common::json::{self, Node, ObjectField};
use tandem_common::settings::split_list;
use tandem_common::{Error, Result, units};
use tandem_mapping::field_types::{date_math_names, plain_integer};
use tandem_query::SearchSource;
use tandem_script::Script;

const OBJECT: &[&str] = &["START_OBJECT"];
const STRING: &[&str] = &["VALUE_STRING"];
const NUMBER: &[&str] = &["VALUE_NUMBER", "VALUE_STRING"];

/// The keys of an object, each with the kinds of value that it takes.
type Keys = [(&'static str, &'static [&'static str])];

const REINDEX: &Keys = &[
    ("source", OBJECT),
    ("dest", OBJECT),
    ("script", OBJECT),
    ("conflicts", STRING),
    ("max_docs", NUMBER),
    ("size", NUMBER),
];
const DESTINATION: &Keys = &[
    ("index", STRING),
    ("op_type", STRING),
    ("version_type", STRING),
    ("routing", STRING),
    ("pipeline", STRING),
];

pub(super) fn reindex(body: &[u8]) -> Result<ByScrollRequest> {
    let mut request = super::request(
        Operation::Reindex(Destination::default()),
        SearchRequest::default(),
    );
    read_object(
        "reindex",
        &json::parse_tree(body)?,
        REINDEX,
        &mut |key, node| {
            match key {
                "source" => source(&mut request, node.to_value()?)?,
                "dest" => request.operation = Operation::Reindex(destination(node)?),
                "script" => request.script = Some(Script::parse(node)?),
                "conflicts" => {
                    request.proceeds_on_conflict = proceeds(node.as_str().unwrap_or_default())?
                }
                _ => limit(&mut request, integer(&node.to_value()?)?)?,
            }
            Ok(())
        },
    )?;
    Ok(request)
}

/// Reads an object with the errors of OpenSearch's object parser.
fn read_object(
    name: &str,
    node: &Node<'_>,
    keys: &Keys,
    take: &mut dyn FnMut(&str, &Node<'_>) -> Result<()>,
) -> Result<()> {
    for field in ObjectField::all(name, node)? {
        let Some((_, kinds)) = keys.iter().find(|(known, _)| *known == field.key) else {
            let known: Vec<&str> = keys.iter().map(|(known, _)| *known).collect();
            return Err(json::unknown_field(name, field.key, field.node, &known));
        };
        if !kinds.contains(&field.node.kind_name()) {
            return Err(field.wrong_kind());
        }
        take(field.key, field.node)
            .map_err(|cause| json::failed_exactly_at(name, field.key, field.node.close, cause))?;
    }
    Ok(())
}

fn source(request: &mut ByScrollRequest, source: Value) -> Result<()> {
    let Value::Object(mut fields) = source else {
        return Ok(());
    };
    let mut names = match fields.shift_remove("index") {
        None => Vec::new(),
        Some(Value::String(names)) => split_list(&names),
        Some(Value::Array(names)) => names.iter().map(text).collect(),
        Some(other) => {
            return Err(Error::illegal_argument(format!(
                "Expected [index] to be a list or a string but was [{other}]"
            )));
        }
    };
    if let Some(given) = fields.shift_remove("remote") {
        let mut remote = remote(given)?;
        remote.search = fields.clone();
        // The remote server reads these, in its own dialect.
        fields.retain(|key, _| key != "query" && key != "sort");
        request.remote = Some(remote);
    } else {
        names = names
            .into_iter()
            .map(|name| date_math_names(name, clock::wall_millis))
            .collect::<Result<_>>()?;
    }
    request.search.indices.names = names;
    request.search.source = SearchSource::parse(&fields.into())?;
    Ok(())
}

/// Errors name fields and never their values, which may be secret.
fn remote(given: Value) -> Result<Remote> {
    let Value::Object(mut fields) = given else {
        return Err(Error::illegal_argument("Expected [remote] to be an object"));
    };
    let host = take_string(&mut fields, "host")?;
    let mut remote = Remote::at(&host.ok_or_else(|| {
        Error::illegal_argument("[host] must be specified to reindex from a remote cluster")
    })?)?;
    remote.username = take_string(&mut fields, "username")?;
    remote.password = take_string(&mut fields, "password")?;
    if remote.password.is_some() && remote.username.is_none() {
        return Err(Error::illegal_argument(
            "reindex from remote source included password but not username",
        ));
    }
    remote.socket_timeout =
        take_time(&mut fields, "socket_timeout")?.unwrap_or(remote.socket_timeout);
    remote.connect_timeout =
        take_time(&mut fields, "connect_timeout")?.unwrap_or(remote.connect_timeout);
    if let Some(headers) = fields.shift_remove("headers") {
        let header =
            |(name, value): (&String, &Value)| Some((name.clone(), value.as_str()?.to_owned()));
        let headers: Option<Vec<_>> = headers
            .as_object()
            .and_then(|headers| headers.iter().map(header).collect());
        remote.headers = headers.ok_or_else(|| {
            Error::illegal_argument("Expected [headers] to be an object containing strings")
        })?;
    }
    if !fields.is_empty() {
        let unknown: Vec<&str> = fields.keys().map(String::as_str).collect();
        return Err(Error::illegal_argument(format!(
            "Unsupported fields in [remote]: [{}]",
            unknown.join(",")
        )));
    }
    Ok(remote)
}

fn take_string(fields: &mut Map<String, Value>, key: &str) -> Result<Option<String>> {
    match fields.shift_remove(key) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(_) => Err(Error::illegal_argument(format!(
            "Expected [{key}] to be a string"
        ))),
    }
}

/// Reads a timeout. 0 and -1 mean the longest that a request may wait.
fn take_time(fields: &mut Map<String, Value>, key: &str) -> Result<Option<Duration>> {
    let longest = crate::framework::call::TIMEOUT_MAX;
    let Some(text) = take_string(fields, key)? else {
        return Ok(None);
    };
    Ok(Some(
        units::parse_time(&text, key)?
            .filter(|time| !time.is_zero())
            .map_or(longest, |time| time.min(longest)),
    ))
}

fn destination(node: &Node<'_>) -> Result<Destination> {
    let mut destination = Destination::default();
    read_object("dest", node, DESTINATION, &mut |key, value| {
        match (key, value.as_str().unwrap_or_default()) {
            ("index", name) => {
                destination.index = Some(date_math_names(name.to_owned(), clock::wall_millis)?)
            }
            ("op_type", kind) if kind.eq_ignore_ascii_case("create") => destination.creates = true,
            ("op_type", kind) if kind.eq_ignore_ascii_case("index") => destination.creates = false,
            ("op_type", kind) => {
                return Err(Error::illegal_argument(format!(
                    "opType must be 'create' or 'index', found: [{kind}]"
                )));
            }
            ("version_type", kind) => destination.version_type = VersionType::parse(Some(kind))?,
            ("routing", "keep") => destination.routing = Routing::Keep,
            ("routing", "discard" | "=") => destination.routing = Routing::Discard,
            ("routing", other) => {
                destination.routing = other
                    .strip_prefix('=')
                    .map_or(Routing::Invalid, |set| Routing::Set(set.to_owned()))
            }
            (_, pipeline) => destination.pipeline = Some(pipeline.to_owned()),
        }
        Ok(())
    })?;
    Ok(destination)
}

/// Parses the script of `_update_by_query`.
pub(super) fn script(value: &Value) -> Result<Script> {
    match value {
        Value::Object(fields)
            if !["source", "inline", "id"]
                .iter()
                .any(|key| fields.contains_key(*key)) =>
        {
            Err(Error::parse(
                "Expected one of [source] or [id] fields, but found none",
            ))
        }
        Value::Object(_) | Value::String(_) => Script::from_json(value),
        _ => Err(Error::illegal_argument(
            "Script value should be a String or a Map",
        )),
    }
}

/// Parses `conflicts`.
pub(super) fn proceeds(conflicts: &str) -> Result<bool> {
    match conflicts {
        "proceed" => Ok(true),
        "abort" => Ok(false),
        other => Err(Error::illegal_argument(format!(
            "conflicts may only be \"proceed\" or \"abort\" but was [{other}]"
        ))),
    }
}

/// Sets `max_docs`, which a request may give in several places.
pub(super) fn limit(request: &mut ByScrollRequest, max_docs: i32) -> Result<()> {
    let negative = |_| {
        Error::illegal_argument(format!(
            "[max_docs] parameter cannot be negative, found [{max_docs}]"
        ))
    };
    let max_docs = u64::try_from(max_docs).map_err(negative)?;
    match request.max_docs.replace(max_docs) {
        Some(other) if other != max_docs => Err(Error::illegal_argument(format!(
            "[max_docs] set to two different values [{other}] and [{max_docs}]"
        ))),
        _ => Ok(()),
    }
}

pub(super) fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn integer(value: &Value) -> Result<i32> {
    let input = text(value);
    plain_integer(&input)
        .parse()
        .map_err(|_| Error::NumberFormat {
            input: input.clone(),
        })
}
