//! Parses the body of a policy.

use super::retention::Retention;
use super::schedule::Schedule;
use crate::snapshots::create::{CreateSnapshotRequest, DEFAULT_OPTIONS};
use jiff::tz::TimeZone;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::ids::random_text_id;
use tandem_common::settings::parse_bool;
use tandem_common::settings::split_list;
use tandem_common::units::parse_time;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::{DateFormat, date_math_names, parse_zone};
use tandem_state::resolve::{IndexNames, IndicesOptions};
use tandem_state::snapshot_policies::Workflow;

/// The key in a snapshot's `metadata` that names the policy that took it.
pub(in crate::snapshots) const POLICY_KEY: &str = "sm_policy";
const DEFAULT_DATE_FORMAT: &str = "yyyy-MM-dd'T'HH:mm:ss";
/// The length of the random end of a snapshot's name.
const RANDOM_CHARS: usize = 8;

const STORED_KEYS: [&str; 5] = [
    "description",
    "creation",
    "deletion",
    "snapshot_config",
    "notification",
];
/// Keys that `GET` adds. They are accepted, so that its answer can be sent back.
const DERIVED_KEYS: [&str; 7] = [
    "enabled",
    "name",
    "schema_version",
    "schedule",
    "last_updated_time",
    "enabled_time",
    "user",
];

/// A parsed policy.
pub(super) struct Definition {
    pub(super) creation: Option<Timing>,
    pub(super) deletion: Option<(Timing, Retention)>,
    pub(super) repository: String,
    date_format: DateFormat,
    zone: TimeZone,
    indices: Vec<String>,
    ignore_unavailable: bool,
    include_global_state: bool,
    partial: bool,
    metadata: Map<String, Value>,
}

/// When a workflow runs, and for how long it is waited for.
pub(super) struct Timing {
    pub(super) schedule: Schedule,
    pub(super) time_limit: Option<Duration>,
}

/// Returns what is stored of a request body, with its defaults filled in, and whether the policy is
/// enabled.
pub(super) fn normalized(body: &Value, now_millis: i64) -> Result<(Value, bool)> {
    // OpenSearch's parser walks into an object that it does not know, so clients get by with a
    // wrapper.
    let mut body = ["policy", "sm_policy"]
        .iter()
        .find_map(|key| body.get(key).filter(|inner| inner.is_object()))
        .unwrap_or(body)
        .clone();
    drop_ignored(&mut body);
    let mut stored = object(
        &body,
        "snapshot management policy",
        &[&STORED_KEYS[..], &DERIVED_KEYS[..]].concat(),
    )?
    .clone();
    stored.retain(|key, value| STORED_KEYS.contains(&key.as_str()) && !value.is_null());
    for workflow in ["creation", "deletion"] {
        if let Some(Value::Object(interval)) = stored
            .get_mut(workflow)
            .and_then(|workflow| workflow.pointer_mut("/schedule/interval"))
        {
            interval.entry("start_time").or_insert(now_millis.into());
        }
    }
    let of_creation = stored
        .get("creation")
        .and_then(|creation| creation.get("schedule"))
        .cloned();
    if let Some(Value::Object(deletion)) = stored.get_mut("deletion") {
        if let Some(schedule) = of_creation {
            deletion.entry("schedule").or_insert(schedule);
        }
        if let Some(Value::Object(condition)) = deletion.get_mut("condition") {
            condition.entry("min_count").or_insert(1.into());
        }
    }
    Ok((stored.into(), flag(&body, "enabled", true)?))
}

/// Removes the nulls, and the plain values under unknown keys, which OpenSearch ignores.
fn drop_ignored(body: &mut Value) {
    let known: [(&str, &[&str]); 4] = [
        (
            "",
            &[
                "description",
                "creation",
                "deletion",
                "snapshot_config",
                "notification",
                "enabled",
            ],
        ),
        ("/creation", &["schedule", "time_limit"]),
        (
            "/deletion",
            &["schedule", "time_limit", "condition", "snapshot_pattern"],
        ),
        (
            "/deletion/condition",
            &["max_age", "max_count", "min_count"],
        ),
    ];
    for (pointer, keys) in known {
        if let Some(Value::Object(fields)) = body.pointer_mut(pointer) {
            fields.retain(|key, value| {
                !value.is_null() && (value.is_object() || keys.contains(&key.as_str()))
            });
        }
    }
}

impl Definition {
    pub(super) fn parse(stored: &Value) -> Result<Self> {
        let config = &stored["snapshot_config"];
        let repository = text(config, "repository")?.filter(|name| !name.is_empty());
        let repository = repository.ok_or_else(|| {
            Error::illegal_argument("Must provide the repository in snapshot config.")
        })?;
        let creation = stored
            .get("creation")
            .map(|creation| Timing::parse(creation, "creation", &[]))
            .transpose()?;
        let deletion = match stored.get("deletion") {
            Some(deletion) => Some((
                Timing::parse(deletion, "deletion", &["condition", "snapshot_pattern"])?,
                Retention::parse(deletion)?,
            )),
            None if creation.is_none() => {
                return Err(Error::illegal_argument(
                    "Must provide the creation or the deletion configuration.",
                ));
            }
            None => None,
        };
        let indices = match &config["indices"] {
            Value::Array(names) => names
                .iter()
                .map(Value::as_str)
                .collect::<Option<Vec<_>>>()
                .map(|names| names.join(",")),
            Value::Null => Some(String::new()),
            other => other.as_str().map(str::to_owned),
        };
        let indices =
            indices.ok_or_else(|| Error::illegal_argument("[indices] must be a string"))?;
        let metadata = match &config["metadata"] {
            Value::Null => Map::new(),
            other => other.as_object().cloned().ok_or_else(|| {
                Error::illegal_argument("malformed metadata, should be an object")
            })?,
        };
        let zone = text(config, "date_format_timezone")?.or(text(config, "timezone")?);
        Ok(Self {
            creation,
            deletion,
            repository: repository.to_owned(),
            date_format: DateFormat::new(
                text(config, "date_format")?.unwrap_or(DEFAULT_DATE_FORMAT),
            )?,
            zone: zone.map_or(Ok(TimeZone::UTC), parse_zone)?,
            indices: split_list(&indices),
            ignore_unavailable: flag(config, "ignore_unavailable", false)?,
            include_global_state: flag(config, "include_global_state", true)?,
            partial: flag(config, "partial", false)?,
            metadata,
        })
    }

    pub(super) fn timing(&self, workflow: Workflow) -> Option<&Timing> {
        match workflow {
            Workflow::Creation => self.creation.as_ref(),
            Workflow::Deletion => self.deletion.as_ref().map(|(timing, _)| timing),
        }
    }

    /// Makes a new name for a snapshot that the policy takes at this time.
    pub(super) fn snapshot_name(&self, policy: &str, millis: i64) -> String {
        let random: String = random_text_id()
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .take(RANDOM_CHARS)
            .collect();
        format!(
            "{policy}-{}-{random}",
            self.date_format.print_in(millis, &self.zone)
        )
        .to_lowercase()
    }

    /// Returns the request for a snapshot that is due at this time.
    pub(super) fn request(
        &self,
        policy: &str,
        snapshot: &str,
        millis: i64,
    ) -> Result<CreateSnapshotRequest> {
        let mut metadata = self.metadata.clone();
        metadata.insert(POLICY_KEY.to_owned(), json!(policy));
        let names = self
            .indices
            .iter()
            .map(|name| date_math_names(name.clone(), || millis))
            .collect::<Result<_>>()?;
        Ok(CreateSnapshotRequest {
            repository: self.repository.clone(),
            snapshot: snapshot.to_owned(),
            indices: IndexNames {
                names,
                options: IndicesOptions {
                    ignore_unavailable: self.ignore_unavailable,
                    ..DEFAULT_OPTIONS
                },
            },
            include_global_state: self.include_global_state,
            partial: self.partial,
            metadata: Some(metadata.into()),
            wait_for_completion: false,
        })
    }
}

impl Timing {
    fn parse(workflow: &Value, what: &str, further_keys: &[&str]) -> Result<Self> {
        object(
            workflow,
            what,
            &[&["schedule", "time_limit"][..], further_keys].concat(),
        )?;
        Ok(Self {
            schedule: Schedule::parse(&workflow["schedule"])?,
            time_limit: time(workflow, "time_limit")?,
        })
    }
}

/// Checks that a value is an object with none but these keys.
pub(super) fn object<'a>(
    value: &'a Value,
    what: &str,
    keys: &[&str],
) -> Result<&'a Map<String, Value>> {
    let fields = value
        .as_object()
        .ok_or_else(|| Error::illegal_argument(format!("[{what}] must be an object")))?;
    match fields.keys().find(|key| !keys.contains(&key.as_str())) {
        Some(key) => Err(Error::illegal_argument(format!(
            "Invalid field: [{key}] found in {what}."
        ))),
        None => Ok(fields),
    }
}

pub(super) fn text<'a>(fields: &'a Value, key: &str) -> Result<Option<&'a str>> {
    match &fields[key] {
        Value::Null => Ok(None),
        other => other
            .as_str()
            .map(Some)
            .ok_or_else(|| Error::illegal_argument(format!("[{key}] must be a string"))),
    }
}

pub(super) fn time(fields: &Value, key: &str) -> Result<Option<Duration>> {
    Ok(text(fields, key)?
        .map(|text| parse_time(text, key))
        .transpose()?
        .flatten())
}

/// Reads a whole number above zero, which may be given as a string.
pub(super) fn positive(fields: &Value, key: &str) -> Result<Option<i64>> {
    let value = &fields[key];
    match value.as_i64().or_else(|| value.as_str()?.parse().ok()) {
        Some(number) if number > 0 => Ok(Some(number)),
        _ if value.is_null() => Ok(None),
        _ => Err(Error::illegal_argument(format!(
            "{key} should be bigger than 0."
        ))),
    }
}

pub(super) fn flag(fields: &Value, key: &str, default: bool) -> Result<bool> {
    match &fields[key] {
        Value::Null => Ok(default),
        Value::String(text) => parse_bool(text),
        other => parse_bool(&other.to_string()),
    }
}
