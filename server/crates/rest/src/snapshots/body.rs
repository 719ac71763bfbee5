//! Parses the request bodies of `_snapshot`. As in OpenSearch, only a restore refuses unknown keys.

use crate::Call;
use serde_json::Value;
use tandem_action::snapshots::create::{CreateSnapshotRequest, DEFAULT_OPTIONS};
use tandem_action::snapshots::restore::RestoreRequest;
use tandem_common::env::clock;
use tandem_common::settings::{parse_bool, split_list};
use tandem_common::{Error, Result, Settings};
use tandem_mapping::field_types::date_math_names;
use tandem_state::archive::KeyText;
use tandem_state::resolve::{IndexNames, IndicesOptions};
use tandem_state::snapshots::RepositoryMetadata;

const RESTORE_KEYS: [&str; 21] = [
    // These two matter only for snapshots of a remote store.
    "source_remote_store_repository",
    "source_remote_translog_repository",
    "indices",
    "ignore_unavailable",
    "allow_no_indices",
    "expand_wildcards",
    "ignore_throttled",
    "partial",
    "settings",
    "include_global_state",
    "include_aliases",
    "rename_pattern",
    "rename_replacement",
    "rename_alias_pattern",
    "rename_alias_replacement",
    "index_settings",
    "ignore_index_settings",
    "storage_type",
    "key",
    "alias_write_index_policy",
    // A restored backing index joins its data stream either way.
    "attach_to_data_stream",
];

pub(super) fn repository(body: &Value) -> Result<RepositoryMetadata> {
    let kind = match body.get("type") {
        None | Some(Value::Null) => return Err(Error::invalid_request("type is missing")),
        Some(Value::String(kind)) => kind.clone(),
        Some(other) => other.to_string(),
    };
    if body.get("crypto_settings").is_some() {
        return Err(Error::illegal_argument(
            "[crypto_settings] is not supported; use the encryption of the store",
        ));
    }
    Ok(RepositoryMetadata {
        kind,
        settings: settings(
            body,
            "settings",
            "Malformed settings section, should include an inner object",
        )?,
    })
}

pub(super) fn create(call: &Call) -> Result<CreateSnapshotRequest> {
    let body = call.json_map()?.unwrap_or_default();
    let metadata = body
        .get("metadata")
        .filter(|metadata| !metadata.is_null())
        .cloned();
    if metadata
        .as_ref()
        .is_some_and(|metadata| !metadata.is_object())
    {
        return Err(Error::illegal_argument(
            "malformed metadata, should be an object",
        ));
    }
    Ok(CreateSnapshotRequest {
        repository: call.value("repository").to_owned(),
        snapshot: date_math_names(call.value("snapshot").to_owned(), clock::wall_millis)?,
        indices: indices(&body, DEFAULT_OPTIONS)?,
        include_global_state: flag(&body, "include_global_state", true)?,
        partial: flag(&body, "partial", false)?,
        metadata,
        wait_for_completion: call.waits_for_completion()?,
    })
}

pub(super) fn restore(call: &Call) -> Result<RestoreRequest> {
    let body = call.json_map()?.unwrap_or_default();
    if let Some(key) = body.as_object().and_then(|fields| {
        fields
            .keys()
            .find(|key| !RESTORE_KEYS.contains(&key.as_str()))
    }) {
        return Err(Error::illegal_argument(format!("Unknown parameter {key}")));
    }
    match text(&body, "storage_type")? {
        None | Some("local") => {}
        Some("remote_snapshot") => {
            return Err(Error::illegal_argument(
                "storage_type [remote_snapshot] is not supported",
            ));
        }
        Some(other) => {
            return Err(Error::illegal_argument(format!(
                "Invalid storage_type: {other}"
            )));
        }
    }
    let strips_write_index = match text(&body, "alias_write_index_policy")?
        .map(str::to_lowercase)
        .as_deref()
    {
        None | Some("preserve") => false,
        Some("strip_write_index") => true,
        Some(other) => {
            let reason = format!(
                "Unknown alias_write_index_policy [{other}]. Valid values are: [PRESERVE, STRIP_WRITE_INDEX]"
            );
            return Err(Error::illegal_argument(reason));
        }
    };
    let rule = |pattern: &str, replacement: &str| -> Result<Option<(String, String)>> {
        Ok(text(&body, pattern)?
            .map(str::to_owned)
            .zip(text(&body, replacement)?.map(str::to_owned)))
    };
    Ok(RestoreRequest {
        repository: call.value("repository").to_owned(),
        snapshot: call.value("snapshot").to_owned(),
        indices: indices(&body, DEFAULT_OPTIONS)?,
        rename: rule("rename_pattern", "rename_replacement")?,
        rename_aliases: rule("rename_alias_pattern", "rename_alias_replacement")?,
        index_settings: settings(&body, "index_settings", "malformed index_settings section")?
            .with_index_prefix(),
        ignore_index_settings: list(&body, "ignore_index_settings")?,
        include_aliases: flag(&body, "include_aliases", true)?,
        strips_write_index,
        include_global_state: flag(&body, "include_global_state", false)?,
        partial: flag(&body, "partial", false)?,
        wait_for_completion: call.waits_for_completion()?,
        key: key(&body)?,
    })
}

/// Reads the key of an encrypted snapshot.
pub(super) fn key(body: &Value) -> Result<Option<KeyText>> {
    Ok(text(body, "key")?.map(|key| KeyText(key.to_owned())))
}

/// Reads `indices` and the options that go with it.
pub(super) fn indices(body: &Value, defaults: IndicesOptions) -> Result<IndexNames> {
    let mut options = IndicesOptions {
        ignore_unavailable: flag(body, "ignore_unavailable", defaults.ignore_unavailable)?,
        allow_no_indices: flag(body, "allow_no_indices", defaults.allow_no_indices)?,
        ..defaults
    };
    let kinds = list(body, "expand_wildcards")?;
    if let Some(unknown) = kinds
        .iter()
        .find(|kind| !["open", "closed", "hidden", "all", "none"].contains(&kind.as_str()))
    {
        return Err(Error::illegal_argument(format!(
            "No valid expand wildcard value [{unknown}]"
        )));
    }
    if !kinds.is_empty() {
        let has = |wanted: &str| kinds.iter().any(|kind| kind == wanted || kind == "all");
        (
            options.expand_open,
            options.expand_closed,
            options.expand_hidden,
        ) = (has("open"), has("closed"), has("hidden"));
    }
    let names = list(body, "indices")?
        .into_iter()
        .map(|name| date_math_names(name, clock::wall_millis))
        .collect::<Result<_>>()?;
    Ok(IndexNames { names, options })
}

/// Reads a boolean, which may be given as a string.
pub(super) fn flag(body: &Value, key: &str, default: bool) -> Result<bool> {
    let parsed = match body.get(key) {
        None | Some(Value::Null) => Ok(default),
        Some(Value::Bool(flag)) => Ok(*flag),
        Some(Value::String(text)) => parse_bool(text),
        Some(other) => parse_bool(&other.to_string()),
    };
    parsed.map_err(|cause| Error::IllegalArgument {
        reason: format!("Could not convert [{key}] to boolean"),
        cause: Some(Box::new(cause)),
    })
}

fn text<'a>(body: &'a Value, key: &str) -> Result<Option<&'a str>> {
    body.get(key)
        .map(|value| {
            value
                .as_str()
                .ok_or_else(|| Error::illegal_argument(format!("malformed {key}")))
        })
        .transpose()
}

/// Reads an array of strings, or one string with commas.
fn list(body: &Value, key: &str) -> Result<Vec<String>> {
    let found = match body.get(key) {
        None => Some(Vec::new()),
        Some(Value::String(text)) => Some(split_list(text)),
        Some(Value::Array(items)) => items
            .iter()
            .map(|item| item.as_str().map(str::to_owned))
            .collect(),
        Some(_) => None,
    };
    found.ok_or_else(|| {
        Error::illegal_argument(format!(
            "malformed {key} section, should be an array of strings"
        ))
    })
}

fn settings(body: &Value, key: &str, malformed: &str) -> Result<Settings> {
    match body.get(key) {
        None => Ok(Settings::new()),
        Some(object @ Value::Object(_)) => Settings::from_json(object),
        Some(_) => Err(Error::illegal_argument(malformed)),
    }
}
