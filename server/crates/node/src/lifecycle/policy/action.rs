//! A parsed action of a policy.

use super::fields::Fields;
use super::{Shrink, conditions};
use crate::lifecycle::conditions::{Condition, Measure};
use crate::lifecycle::notification::Notification;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_common::json::Options;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{BLOCKS_WRITE, NUMBER_OF_REPLICAS};
use tandem_common::{Error, Result, Settings};
use tandem_script::mustache::Template;

/// The type of each action, and OpenSearch's name for its step.
const TYPES: [(&str, &str); 15] = [
    ("rollover", "attempt_rollover"),
    ("delete", "attempt_delete"),
    ("read_only", "set_read_only"),
    ("read_write", "set_read_write"),
    ("replica_count", "attempt_set_replica_count"),
    ("index_priority", "attempt_set_index_priority"),
    ("force_merge", "attempt_call_force_merge"),
    ("allocation", "attempt_allocation"),
    ("snapshot", "attempt_snapshot"),
    ("alias", "attempt_alias"),
    ("shrink", "attempt_move_shards_step"),
    ("notification", "attempt_notification"),
    ("open", "attempt_open"),
    ("close", "attempt_close"),
    ("stop_replication", "attempt_stop_replication"),
];
/// The actions of OpenSearch that Tandem lacks.
const UNSUPPORTED: [&str; 4] = [
    "rollup",
    "transform",
    "convert_index_to_remote",
    "search_only",
];
const ROLLOVER_MEASURES: [Measure; 4] = [
    Measure::IndexAge,
    Measure::Documents,
    Measure::Size,
    Measure::PrimaryShardSize,
];

#[derive(Debug)]
pub(in crate::lifecycle) struct Action {
    pub(in crate::lifecycle) name: &'static str,
    pub(in crate::lifecycle) step: &'static str,
    pub(in crate::lifecycle) kind: ActionKind,
    /// Counted from the start of the action, including time spent waiting for a condition.
    pub(in crate::lifecycle) timeout: Option<Duration>,
    pub(in crate::lifecycle) retry: Retry,
}

#[derive(Debug)]
pub(in crate::lifecycle) enum ActionKind {
    Rollover(Rollover),
    Delete,
    /// `read_only` and `read_write`.
    WriteBlock(Settings),
    /// `replica_count`, `index_priority` and `allocation`.
    UpdateSettings(Settings),
    ForceMerge(usize),
    Snapshot {
        repository: String,
        name: String,
    },
    /// The alias actions, with the index not yet filled in.
    Alias(Vec<AliasAction>),
    Shrink(Shrink),
    Notification(Notification),
    Open,
    Close,
    StopReplication,
}

#[derive(Debug)]
pub(in crate::lifecycle) struct Rollover {
    /// The rollover is due when all conditions of any one group hold, or if there are no groups.
    pub(in crate::lifecycle) any_of: Vec<Vec<Condition>>,
    pub(in crate::lifecycle) copy_alias: bool,
    pub(in crate::lifecycle) prevent_empty: bool,
}

#[derive(Debug)]
pub(in crate::lifecycle) struct Retry {
    pub(in crate::lifecycle) count: u64,
    backoff: String,
    delay: Duration,
}

impl Action {
    pub(super) fn parse(value: &Value) -> Result<Self> {
        if let Some(name) = UNSUPPORTED.iter().find(|name| value.get(name).is_some()) {
            return Err(Error::illegal_argument(format!(
                "the action [{name}] is not supported"
            )));
        }
        let known: Vec<&str> = TYPES
            .iter()
            .map(|(name, _)| *name)
            .chain(["timeout", "retry"])
            .collect();
        let fields = Fields::of(value, "Actions", &known)?;
        let mut given = TYPES
            .iter()
            .filter_map(|&(name, step)| Some((name, step, fields.get(name)?)));
        let (Some((name, step, parameters)), None) = (given.next(), given.next()) else {
            return Err(Error::illegal_argument(
                "An action must have exactly one type",
            ));
        };
        let retry = Retry::parse(fields.get("retry").unwrap_or(&json!({})))?;
        Ok(Self {
            name,
            step,
            kind: ActionKind::parse(name, parameters)?,
            timeout: fields.time("timeout")?,
            retry,
        })
    }

    /// Returns `sent`, the JSON that `self` was parsed from, with OpenSearch's defaults filled in.
    pub(super) fn definition(&self, sent: &Value) -> Value {
        let mut definition = json!({});
        if !sent["timeout"].is_null() {
            definition["timeout"] = sent["timeout"].clone();
        }
        let delay = sent["retry"]["delay"].as_str().unwrap_or("1m");
        definition["retry"] =
            json!({"count": self.retry.count, "backoff": self.retry.backoff, "delay": delay});
        let defaults = match self.name {
            "rollover" => json!({"copy_alias": false}),
            "allocation" => json!({"require": {}, "include": {}, "exclude": {}, "wait_for": false}),
            _ => json!({}),
        };
        let mut parameters = sent[self.name].clone();
        for (key, default) in defaults
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, _)| sent[self.name][key].is_null())
        {
            parameters[key] = default.clone();
        }
        for key in ["message_template", "target_index_name_template"] {
            if let Some(script) = parameters.get_mut(key).and_then(Value::as_object_mut) {
                script.entry("lang").or_insert_with(|| json!("mustache"));
            }
        }
        definition[self.name] = parameters;
        definition
    }
}

impl ActionKind {
    fn parse(name: &str, parameters: &Value) -> Result<Self> {
        let fields = |known: &[&str]| Fields::of(parameters, name, known);
        let number = |key| fields(&[key])?.required(key, Fields::number);
        let setting = |key: &str, value: String| {
            let settings = Settings::from_iter([(key.to_owned(), SettingValue::One(value))]);
            tandem_state::settings::check_overrides(&settings).map(|()| settings)
        };
        Ok(match name {
            "rollover" => Self::Rollover(Rollover::parse(parameters)?),
            "shrink" => Self::Shrink(Shrink::parse(parameters)?),
            "notification" => Self::Notification(Notification::parse(parameters, "Notification")?),
            "replica_count" => Self::UpdateSettings(setting(
                NUMBER_OF_REPLICAS.key,
                number("number_of_replicas")?.to_string(),
            )?),
            "index_priority" => {
                Self::UpdateSettings(setting("index.priority", number("priority")?.to_string())?)
            }
            "allocation" => Self::UpdateSettings(allocation(fields(&[
                "require", "include", "exclude", "wait_for",
            ])?)?),
            "force_merge" => match number("max_num_segments")? {
                0 => {
                    return Err(Error::illegal_argument(
                        "Force merge {max_num_segments} must be greater than 0",
                    ));
                }
                segments => Self::ForceMerge(usize::try_from(segments).unwrap_or(usize::MAX)),
            },
            "snapshot" => {
                let fields = fields(&["repository", "snapshot"])?;
                let name = fields.text("snapshot")?;
                Template::compile(&name)?;
                Self::Snapshot {
                    repository: fields.text("repository")?,
                    name,
                }
            }
            "alias" => match fields(&["actions"])?.list("actions")?.unwrap_or_default() {
                [] => {
                    return Err(Error::illegal_argument(
                        "At least one alias action needs to be specified.",
                    ));
                }
                actions => Self::Alias(actions.iter().map(alias_action).collect::<Result<_>>()?),
            },
            _ => {
                fields(&[])?;
                match name {
                    "delete" => Self::Delete,
                    "open" => Self::Open,
                    "close" => Self::Close,
                    "stop_replication" => Self::StopReplication,
                    _ => Self::WriteBlock(setting(
                        BLOCKS_WRITE.key,
                        (name == "read_only").to_string(),
                    )?),
                }
            }
        })
    }
}

fn allocation(fields: Fields<'_>) -> Result<Settings> {
    let filters: serde_json::Map<String, Value> = ["require", "include", "exclude"]
        .into_iter()
        .filter_map(|kind| Some((kind.to_owned(), fields.get(kind)?.clone())))
        .collect();
    let settings = Settings::from_json(&json!({"index.routing.allocation": filters}))?;
    if settings.is_empty() || !filters.values().all(Value::is_object) {
        return Err(Error::illegal_argument(
            "At least one allocation parameter need to be specified.",
        ));
    }
    tandem_state::settings::check_overrides(&settings).map(|()| settings)
}

fn alias_action(value: &Value) -> Result<AliasAction> {
    const KNOWN: [&str; 9] = [
        "alias",
        "aliases",
        "filter",
        "routing",
        "index_routing",
        "search_routing",
        "is_write_index",
        "is_hidden",
        "must_exist",
    ];
    let action = Fields::of(value, "alias", &["add", "remove"])?;
    let (Some((kind, body)), 1) = (action.all.iter().next(), action.all.len()) else {
        return Err(Error::illegal_argument(
            "An alias action must be either add or remove",
        ));
    };
    if body.get("index").or_else(|| body.get("indices")).is_some() {
        return Err(Error::illegal_argument(
            "Alias action can only work on its applied index so don't accept index/indices parameter.",
        ));
    }
    let fields = Fields::of(body, "alias", &KNOWN)?;
    let aliases: Vec<String> = fields
        .texts("aliases")?
        .into_iter()
        .flatten()
        .chain(fields.optional_text("alias")?.map(str::to_owned))
        .collect();
    aliases::read(
        aliases
            .first()
            .ok_or_else(|| Error::illegal_argument("At least one alias needs to be specified."))?,
        body,
    )?;
    Ok(match kind.as_str() {
        "add" => AliasAction::Add {
            indices: Vec::new(),
            aliases,
            body: body.clone(),
        },
        // The alias is already gone when the step is retried, so it need not exist.
        _ => AliasAction::Remove {
            indices: Vec::new(),
            aliases,
            must_exist: Some(false),
        },
    })
}

impl Rollover {
    fn parse(parameters: &Value) -> Result<Self> {
        let measures = ROLLOVER_MEASURES.map(Measure::key);
        let fields = Fields::of(
            parameters,
            "rollover",
            &[
                &measures[..],
                &["copy_alias", "prevent_empty_rollover", "any_of"],
            ]
            .concat(),
        )?;
        let mut any_of: Vec<Vec<Condition>> = conditions(fields, &ROLLOVER_MEASURES)?
            .into_iter()
            .map(|condition| vec![condition])
            .collect();
        for group in fields.list("any_of")?.unwrap_or_default() {
            match conditions(Fields::of(group, "any_of", &measures)?, &ROLLOVER_MEASURES)? {
                group if group.is_empty() => {
                    return Err(Error::illegal_argument(
                        "A group of [any_of] must have a condition",
                    ));
                }
                group => any_of.push(group),
            }
        }
        let flag = |key| fields.flag(key);
        Ok(Self {
            any_of,
            copy_alias: flag("copy_alias")?,
            prevent_empty: flag("prevent_empty_rollover")?,
        })
    }
}

impl Retry {
    fn parse(value: &Value) -> Result<Self> {
        let fields = Fields::of(value, "ActionRetry", &["count", "backoff", "delay"])?;
        let backoff = fields.text_or("backoff", "exponential")?.to_lowercase();
        if !["exponential", "constant", "linear"].contains(&backoff.as_str()) {
            return Err(Error::illegal_argument(format!(
                "Unknown backoff [{backoff}]: use exponential, constant or linear"
            )));
        }
        Ok(Self {
            count: fields.number("count")?.unwrap_or(3),
            backoff,
            delay: fields.time("delay")?.unwrap_or(Duration::from_secs(60)),
        })
    }

    /// Returns the delay before retry number `retry`, counted from 1.
    pub(in crate::lifecycle) fn delay_before(&self, retry: u32) -> Duration {
        self.delay.saturating_mul(match self.backoff.as_str() {
            "constant" => 1,
            "linear" => retry,
            _ => 2u32.saturating_pow(retry.saturating_sub(1)),
        })
    }
}
