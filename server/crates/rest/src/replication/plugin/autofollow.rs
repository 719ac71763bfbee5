//! Auto-follow rules: `/_plugins/_replication/_autofollow`.

use crate::framework::fields::Field;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, non_empty};
use crate::replication::request::{CHANGE, required_fields_for, unread, use_roles};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value};
use tandem_api::replication::{FiltersJson, RolesJson, RuleJson, RuleOptionsJson, RulesJson};
use tandem_common::{Action, Error, Result, Settings};
use tandem_following::rules::{self, RuleRequest};
use tandem_state::{FollowRule, UseRoles};

const PATH: &str = "/_plugins/_replication/_autofollow";
const PARSER: &str = "AutoFollowRequestParser";
pub(crate) const ACTION: Action = Action("cluster:admin/plugins/replication/autofollow/update");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::POST], PATH, ACTION, CHANGE, put),
        Route::typed(&[Method::DELETE], PATH, ACTION, CHANGE, delete),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_autofollow/_pause",
            ACTION,
            CHANGE,
            pause,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_autofollow/_resume",
            ACTION,
            CHANGE,
            resume,
        ),
        Route::typed(
            &[Method::GET],
            PATH,
            Action("indices:admin/plugins/replication/autofollow/stats"),
            &[],
            list,
        ),
    ]
}

async fn put(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::put(&app.services, &call.context, request).await?;
    Json::acknowledged()
}

async fn delete(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::delete(&app.services, &call.context, request).await?;
    Json::acknowledged()
}

async fn pause(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    set_paused(app, call, true).await
}

async fn resume(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    set_paused(app, call, false).await
}

async fn set_paused(app: App, call: Call, paused: bool) -> Result<Json<AcknowledgedJson>> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::pause(&app.services.cluster, &call.context, request, paused).await?;
    Json::acknowledged()
}

async fn list(app: App, _call: Call) -> Result<Json<RulesJson>> {
    Json::ok(&RulesJson {
        rules: rules::list(&app.services).iter().map(rule_json).collect(),
    })
}

fn read(call: &Call) -> Result<RuleRequest> {
    let mut request = RuleRequest::default();
    for field in required_fields_for(call, PARSER, "request body is required")? {
        read_field(&field, &mut request)?;
    }
    Ok(request)
}

/// Reads one field of a rule into `request`.
///
/// # Errors
/// The field is unknown, or its value is of the wrong kind.
pub(crate) fn read_field(field: &Field<'_>, request: &mut RuleRequest) -> Result<()> {
    match (field.name.as_str(), &field.value) {
        ("leader_alias", _) => request.leader_alias = Some(field.text()?),
        ("name", _) => request.name = Some(field.text()?),
        ("pattern", _) => request.pattern = Some(field.text()?),
        ("follower_index_pattern", _) => request.follower_pattern = Some(field.text()?),
        ("settings", Value::Object(_)) => request.settings = Settings::from_json(&field.value)?,
        ("use_roles", Value::Object(_)) => (request.roles, request.half_roles) = use_roles(field)?,
        ("filters", Value::Object(filters)) => request.excludes = excludes(filters)?,
        ("templates", names) => request.templates = texts("templates", Some(names))?,
        ("pipelines", names) => request.kept.pipelines = texts("pipelines", Some(names))?,
        ("scripts", names) => request.kept.scripts = texts("scripts", Some(names))?,
        ("policies", names) => request.kept.policies = texts("policies", Some(names))?,
        ("accept_filtered_source", _) => request.accepts_filtered_source = field.bool()?,
        ("synchronous", _) => request.synchronous = field.bool()?,
        ("settings" | "use_roles" | "filters", _) => return Err(field.wrong_kind()),
        _ => return Err(field.unknown()),
    }

    Ok(())
}

/// The patterns in `filters.exclude_index`; other filters are ignored.
///
/// # Errors
/// The value is neither a string nor a list of strings.
pub(super) fn excludes(filters: &Map<String, Value>) -> Result<Vec<String>> {
    texts("exclude_index", filters.get("exclude_index"))
}

/// Reads a name or a list of names.
pub(crate) fn texts(field: &str, value: Option<&Value>) -> Result<Vec<String>> {
    let wrong = || Error::XContentParse {
        reason: format!("[{field}] must be a list of names or patterns"),
        cause: None,
    };

    match value {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::String(name)) => Ok(vec![name.clone()]),
        Some(Value::Array(names)) => names
            .iter()
            .map(|name| name.as_str().map(str::to_owned).ok_or_else(wrong))
            .collect(),
        Some(_) => Err(wrong()),
    }
}

fn rule_json(rule: &FollowRule) -> RuleJson {
    RuleJson {
        name: rule.name.clone(),
        leader_alias: rule.leader_alias.clone(),
        pattern: rule.pattern.clone(),
        follower_index_pattern: rule.follower_pattern.clone(),
        options: rule_options_json(rule),
        paused: rule.paused.then_some(true),
    }
}

pub(crate) fn rule_options_json(rule: &FollowRule) -> RuleOptionsJson {
    let roles = |UseRoles { leader, follower }: UseRoles| RolesJson {
        leader_cluster_role: leader,
        follower_cluster_role: follower,
    };

    RuleOptionsJson {
        filters: non_empty(rule.excludes.clone())
            .map(|exclude_index: Vec<String>| FiltersJson { exclude_index }),
        settings: rule.settings.to_flat_json(),
        templates: non_empty(rule.templates.clone()),
        pipelines: non_empty(rule.kept.pipelines.clone()),
        scripts: non_empty(rule.kept.scripts.clone()),
        policies: non_empty(rule.kept.policies.clone()),
        use_roles: rule.roles.clone().map(roles),
        synchronous: rule.synchronous.then_some(true),
        accept_filtered_source: rule.accepts_filtered_source.then_some(true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_rule_is_read_strictly() {
        let body = r#"{"leader_alias":"a","name":"r","pattern":"l*","filters":{"exclude_index":["l-x*"],"other":1},"settings":{"index":{"priority":2}}}"#;
        let request = read(&Call::of("", body)).unwrap();
        assert_eq!(
            (request.name.as_deref(), request.excludes.as_slice()),
            (Some("r"), ["l-x*".to_owned()].as_slice())
        );
        assert_eq!(request.settings.text("index.priority"), Some("2"));
        assert_eq!(
            read(&Call::of("", "")).unwrap_err().to_string(),
            "request body is required"
        );
        assert_eq!(
            read(&Call::of("", r#"{"a":1}"#)).unwrap_err().to_string(),
            "[1:2] [AutoFollowRequestParser] unknown field [a]"
        );
        assert!(read(&Call::of("", r#"{"pattern":["a"]}"#)).is_err());
        assert!(read(&Call::of("", r#"{"filters":{"exclude_index":[1]}}"#)).is_err());
    }
}
