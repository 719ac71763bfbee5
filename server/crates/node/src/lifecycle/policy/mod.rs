//! A parsed policy: its states with their actions and transitions, and its templates.

mod action;
mod fields;
mod shrink;
#[cfg(test)]
mod tests;

pub(super) use action::{Action, ActionKind, Rollover};
pub(super) use fields::Fields;
pub(super) use shrink::{Shrink, ShrinkTo};

use super::conditions::{Condition, Measure};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_action::snapshots::policies::Schedule;
use tandem_common::json::Options;
use tandem_common::{Error, Result};

/// The `schema_version` of OpenSearch 3.1.
const SCHEMA_VERSION: u32 = 24;

const TRANSITION_MEASURES: [Measure; 7] = [
    Measure::IndexAge,
    Measure::RolloverAge,
    Measure::StateAge,
    Measure::Documents,
    Measure::Size,
    Measure::NoAlias,
    Measure::Cron,
];

/// A valid policy.
#[derive(Debug)]
pub(super) struct Policy {
    pub(super) default_state: String,
    pub(super) states: Vec<State>,
    pub(super) templates: Vec<Template>,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) name: String,
    pub(super) actions: Vec<Action>,
    pub(super) transitions: Vec<Transition>,
}

#[derive(Debug)]
pub(super) struct Transition {
    pub(super) to: String,
    /// `None` for an unconditional transition.
    pub(super) condition: Option<Condition>,
}

/// An `ism_template`.
#[derive(Debug)]
pub(super) struct Template {
    /// A pattern with a leading `-` excludes.
    pub(super) patterns: Vec<String>,
    pub(super) priority: u64,
    /// Indices created before this time do not get the policy. Epoch milliseconds.
    pub(super) since: Option<i64>,
}

impl Policy {
    /// Parses the value of `policy` in a request, or a stored definition.
    pub(super) fn parse(definition: &Value) -> Result<Self> {
        const KNOWN: [&str; 9] = [
            "policy_id",
            "description",
            "last_updated_time",
            "schema_version",
            "error_notification",
            "default_state",
            "states",
            "ism_template",
            "user",
        ];
        let fields = Fields::of(definition, "Policy", &KNOWN)?;
        fields.text("description")?;
        let policy = Self {
            default_state: fields.text("default_state")?,
            states: fields
                .list("states")?
                .unwrap_or_default()
                .iter()
                .map(State::parse)
                .collect::<Result<_>>()?,
            templates: templates_of(definition)
                .iter()
                .map(Template::parse)
                .collect::<Result<_>>()?,
        };
        policy.check_states().map_err(Error::illegal_argument)?;
        Ok(policy)
    }

    fn check_states(&self) -> Result<(), String> {
        let names: BTreeSet<&str> = self
            .states
            .iter()
            .map(|state| state.name.as_str())
            .collect();
        if names.is_empty() {
            return Err("Policy must contain at least one State".into());
        }
        if names.len() < self.states.len() {
            return Err("Policy cannot have duplicate state names".into());
        }
        for state in &self.states {
            if let Some(Transition { to, .. }) = state
                .transitions
                .iter()
                .find(|transition| !names.contains(transition.to.as_str()))
            {
                return Err(format!(
                    "Policy contains a transition in state={} pointing to a nonexistent state={to}",
                    state.name
                ));
            }
        }
        if names.contains(self.default_state.as_str()) {
            Ok(())
        } else {
            Err("Policy must have a valid default state".into())
        }
    }

    pub(super) fn state(&self, name: &str) -> Option<&State> {
        self.states.iter().find(|state| state.name == name)
    }

    /// Returns the definition to store: `sent`, the JSON that `self` was parsed from, with
    /// OpenSearch's defaults filled in. Terraform compares these defaults.
    pub(super) fn definition(&self, id: &str, sent: &Value, now_millis: i64) -> Value {
        let states = self.states.iter().zip(sent["states"].as_array().into_iter().flatten()).map(|(state, sent)| {
            let actions = state.actions.iter().zip(sent["actions"].as_array().into_iter().flatten());
            let actions: Vec<Value> = actions.map(|(action, sent)| action.definition(sent)).collect();
            json!({"name": state.name, "actions": actions, "transitions": sent["transitions"].as_array().cloned().unwrap_or_default()})
        });
        let templates = self.templates.iter().map(|template| {
            json!({"index_patterns": template.patterns, "priority": template.priority, "last_updated_time": template.since.unwrap_or(now_millis)})
        });
        json!({
            "policy_id": id,
            "description": sent["description"],
            "last_updated_time": now_millis,
            "schema_version": SCHEMA_VERSION,
            "error_notification": sent["error_notification"],
            "default_state": self.default_state,
            "states": states.collect::<Vec<_>>(),
            "ism_template": (!sent["ism_template"].is_null()).then(|| templates.collect::<Vec<_>>()),
        })
    }
}

/// `ism_template` is one object or a list.
fn templates_of(definition: &Value) -> &[Value] {
    match &definition["ism_template"] {
        Value::Null => &[],
        Value::Array(several) => several,
        one => std::slice::from_ref(one),
    }
}

impl State {
    fn parse(value: &Value) -> Result<Self> {
        let fields = Fields::of(value, "State", &["name", "actions", "transitions"])?;
        let name = fields.text("name")?;
        let actions: Vec<Action> = fields
            .list("actions")?
            .unwrap_or_default()
            .iter()
            .map(Action::parse)
            .collect::<Result<_>>()?;
        let transitions: Vec<Transition> = fields
            .list("transitions")?
            .unwrap_or_default()
            .iter()
            .map(Transition::parse)
            .collect::<Result<_>>()?;
        let problem = match actions
            .iter()
            .position(|action| matches!(action.kind, ActionKind::Delete))
        {
            _ if name.trim().is_empty() => "State must contain a valid name".to_owned(),
            Some(delete) if delete + 1 < actions.len() => {
                format!("State={name} cannot contain actions after a delete action")
            }
            Some(_) if !transitions.is_empty() => {
                format!("State={name} cannot contain transitions if using delete action")
            }
            _ => {
                return Ok(Self {
                    name,
                    actions,
                    transitions,
                });
            }
        };
        Err(Error::illegal_argument(problem))
    }
}

impl Transition {
    fn parse(value: &Value) -> Result<Self> {
        let fields = Fields::of(value, "Transition", &["state_name", "conditions"])?;
        let to = fields.text("state_name")?;
        let Some(given) = fields.get("conditions") else {
            return Ok(Self {
                to,
                condition: None,
            });
        };
        let mut conditions = conditions(
            Fields::of(given, "Conditions", &TRANSITION_MEASURES.map(Measure::key))?,
            &TRANSITION_MEASURES,
        )?;
        if conditions.len() > 1 {
            return Err(Error::illegal_argument(
                "Cannot provide more than one Transition condition",
            ));
        }
        Ok(Self {
            to,
            condition: conditions.pop(),
        })
    }
}

/// Parses the conditions that are present, out of `measures`.
fn conditions(fields: Fields<'_>, measures: &[Measure]) -> Result<Vec<Condition>> {
    let mut found = Vec::new();
    for &measure in measures {
        let key = measure.key();
        let Some(written) = fields.get(key).cloned() else {
            continue;
        };
        let threshold = match measure {
            Measure::IndexAge | Measure::RolloverAge | Measure::StateAge => {
                u64::try_from(fields.required(key, Fields::time)?.as_millis()).unwrap_or(u64::MAX)
            }
            Measure::NoAlias => fields.flag(key)?.into(),
            Measure::Cron => 0,
            Measure::Documents => fields.required(key, Fields::number)?,
            Measure::Size | Measure::PrimaryShardSize => fields.required(key, Fields::bytes)?,
        };
        if threshold == 0 && measure.needs_statistics() {
            return Err(Error::illegal_argument(format!(
                "[{key}] must be greater than 0"
            )));
        }
        let schedule = (measure == Measure::Cron)
            .then(|| Fields::of(&written, key, &["cron"]).and_then(|_| Schedule::parse(&written)));
        found.push(Condition {
            measure,
            threshold,
            schedule: schedule.transpose()?,
            written,
        });
    }
    Ok(found)
}

impl Template {
    fn parse(value: &Value) -> Result<Self> {
        let fields = Fields::of(
            value,
            "ISMTemplate",
            &["index_patterns", "priority", "last_updated_time"],
        )?;
        let patterns = fields.texts("index_patterns")?.unwrap_or_default();
        if patterns.iter().all(|pattern| pattern.starts_with('-')) {
            return Err(Error::illegal_argument(
                "Requires at least one index pattern",
            ));
        }
        let is_invalid = |pattern: &&String| {
            pattern.is_empty()
                || pattern.starts_with('_')
                || pattern.contains([' ', ',', '#', ':', '/'])
        };
        if let Some(pattern) = patterns.iter().find(is_invalid) {
            return Err(Error::illegal_argument(format!(
                "index_pattern [{pattern}] cannot match an index name"
            )));
        }
        let since = fields
            .number("last_updated_time")?
            .map(|millis| i64::try_from(millis).unwrap_or(i64::MAX));
        Ok(Self {
            patterns,
            priority: fields.number("priority")?.unwrap_or(0),
            since,
        })
    }
}
