//! Auto-follow rules: `/_plugins/_replication/_autofollow`.

use super::lifecycle::{required_fields_for, unread, use_roles};
use crate::framework::fields::Field;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_common::{Action, Error, Result, Settings};
use tandem_replication::rules::{self, RuleRequest};
use tandem_state::FollowRule;

const CHANGE: &[&[&str]] = &[&["cluster_manager_timeout"]];
const PATH: &str = "/_plugins/_replication/_autofollow";
const PARSER: &str = "AutoFollowRequestParser";
pub(super) const ACTION: Action = Action("cluster:admin/plugins/replication/autofollow/update");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::POST], PATH, ACTION, CHANGE, put),
        Route::new(&[Method::DELETE], PATH, ACTION, CHANGE, delete),
        Route::new(&[Method::POST], "/_plugins/_replication/_autofollow/_pause", ACTION, CHANGE, pause),
        Route::new(&[Method::POST], "/_plugins/_replication/_autofollow/_resume", ACTION, CHANGE, resume),
        Route::new(&[Method::GET], PATH, Action("indices:admin/plugins/replication/autofollow/stats"), &[], list),
    ]
}

async fn put(app: App, call: Call) -> Result<Response> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::put(&app.services, &call.context, request).await?;
    Response::acknowledged(true)
}

async fn delete(app: App, call: Call) -> Result<Response> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::delete(&app.services, &call.context, request).await?;
    Response::acknowledged(true)
}

async fn pause(app: App, call: Call) -> Result<Response> {
    set_paused(app, call, true).await
}

async fn resume(app: App, call: Call) -> Result<Response> {
    set_paused(app, call, false).await
}

async fn set_paused(app: App, call: Call, paused: bool) -> Result<Response> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    rules::pause(&app.services.cluster, &call.context, request, paused).await?;
    Response::acknowledged(true)
}

async fn list(app: App, _call: Call) -> Result<Response> {
    let rules: Vec<Value> = rules::list(&app.services).iter().map(rule_json).collect();
    Response::ok(&json!({"rules": rules}))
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
pub(super) fn read_field(field: &Field<'_>, request: &mut RuleRequest) -> Result<()> {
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
pub(super) fn texts(field: &str, value: Option<&Value>) -> Result<Vec<String>> {
    let wrong = || Error::XContentParse { reason: format!("[{field}] must be a list of names or patterns"), cause: None };
    match value {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::String(one)) => Ok(vec![one.clone()]),
        Some(Value::Array(several)) => several.iter().map(|one| one.as_str().map(str::to_owned).ok_or_else(wrong)).collect(),
        Some(_) => Err(wrong()),
    }
}

pub(super) fn rule_json(rule: &FollowRule) -> Value {
    let mut body = json!({"name": rule.name, "leader_alias": rule.leader_alias, "pattern": rule.pattern});
    if let Some(pattern) = &rule.follower_pattern {
        body["follower_index_pattern"] = pattern.as_str().into();
    }
    if !rule.excludes.is_empty() {
        body["filters"] = json!({"exclude_index": rule.excludes});
    }
    body["settings"] = rule.settings.to_flat_json();
    let kept = &rule.kept;
    for (key, names) in
        [("templates", &rule.templates), ("pipelines", &kept.pipelines), ("scripts", &kept.scripts), ("policies", &kept.policies)]
    {
        if !names.is_empty() {
            body[key] = json!(names);
        }
    }
    if let Some(roles) = &rule.roles {
        body["use_roles"] = json!({"leader_cluster_role": roles.leader, "follower_cluster_role": roles.follower});
    }
    if rule.synchronous {
        body["synchronous"] = true.into();
    }
    if rule.accepts_filtered_source {
        body["accept_filtered_source"] = true.into();
    }
    if rule.paused {
        body["paused"] = true.into();
    }
    body
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_rule_is_read_strictly() {
        let body = r#"{"leader_alias":"a","name":"r","pattern":"l*","filters":{"exclude_index":["l-x*"],"other":1},"settings":{"index":{"priority":2}}}"#;
        let request = read(&Call::of("", body)).unwrap();
        assert_eq!((request.name.as_deref(), request.excludes.as_slice()), (Some("r"), ["l-x*".to_owned()].as_slice()));
        assert_eq!(request.settings.text("index.priority"), Some("2"));
        assert_eq!(read(&Call::of("", "")).unwrap_err().to_string(), "request body is required");
        assert_eq!(read(&Call::of("", r#"{"a":1}"#)).unwrap_err().to_string(), "[1:2] [AutoFollowRequestParser] unknown field [a]");
        assert!(read(&Call::of("", r#"{"pattern":["a"]}"#)).is_err());
        assert!(read(&Call::of("", r#"{"filters":{"exclude_index":[1]}}"#)).is_err());
    }
}
