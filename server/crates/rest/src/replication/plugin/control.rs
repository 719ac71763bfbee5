//! Controls the replication of one index: `_start`, `_stop`, `_pause`, `_resume` and `_update`.

use crate::framework::fields::{self, Field};
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json};
use crate::replication::request::{CHANGE, required_fields_for, unread, use_roles};
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use tandem_common::{Action, Error, Result, Settings, json as text};
use tandem_following::api::{self, StartRequest};
use tandem_following::streams;

/// The parameters that `_update` accepts. None of them changes what is updated.
const UPDATE: &[&[&str]] = &[&[
    "cluster_manager_timeout",
    "master_timeout",
    "timeout",
    "expand_wildcards",
    "ignore_unavailable",
    "allow_no_indices",
    "ignore_throttled",
]];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let start_params: &[&[&str]] = &[&["cluster_manager_timeout", "wait_for_restore"]];

    vec![
        Route::typed(
            &[Method::PUT],
            "/_plugins/_replication/{index}/_start",
            Action("indices:admin/plugins/replication/index/start"),
            start_params,
            start,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_stop",
            Action("indices:admin/plugins/replication/index/stop"),
            CHANGE,
            stop,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_pause",
            Action("indices:admin/plugins/replication/index/pause"),
            CHANGE,
            pause,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_resume",
            Action("indices:admin/plugins/replication/index/resume"),
            CHANGE,
            resume,
        ),
        Route::typed(
            &[Method::PUT],
            "/_plugins/_replication/{index}/_update",
            Action("indices:admin/plugins/replication/index/update"),
            UPDATE,
            update,
        ),
    ]
}

async fn start(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let request = match start_request(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    streams::start(&app.services, &call.context, request).await?;
    Json::acknowledged()
}

async fn stop(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    const PARSER: &str = "StopReplicationRequestParser";

    // The body may be there, but has no fields.
    match optional_fields(&call, PARSER) {
        Ok(fields) => fields
            .first()
            .map_or(Ok(()), |field| Err(field.unknown()))?,
        Err(error) => return unread(error),
    }

    let index = call.value("index");
    if index.is_empty() {
        return Err(Error::Replication {
            reason: "Error deleting replication metadata".into(),
        });
    }

    streams::stop(&app.services, &call.context, index).await?;
    Json::acknowledged()
}

async fn pause(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    const PARSER: &str = "PauseReplicationRequestParser";
    let fields = match optional_fields(&call, PARSER) {
        Ok(fields) => fields,
        Err(error) => return unread(error),
    };

    let mut reason = None;
    for field in fields {
        match field.name.as_str() {
            "reason" => reason = Some(field.text()?),
            _ => return Err(field.unknown()),
        }
    }

    streams::pause(&app.services, &call.context, call.value("index"), reason).await?;
    Json::acknowledged()
}

async fn resume(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    const PARSER: &str = "ResumeReplicationRequestParser";
    let fields = match optional_fields(&call, PARSER) {
        Ok(fields) => fields,
        Err(error) => return unread(error),
    };

    let mut force = false;
    for field in fields {
        match field.name.as_str() {
            "force_resume" => force = field.bool()?,
            _ => return Err(field.unknown()),
        }
    }

    streams::resume(&app.services, &call.context, call.value("index"), force).await?;
    Json::acknowledged()
}

async fn update(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    if call.body.is_empty() {
        return Err(Error::parse("request body is required"));
    }

    let body = match text::parse(&call.body) {
        Ok(body) => body,
        Err(error) => return unread(error),
    };

    // The settings are at the top level or under `settings`. In the second case, other keys are
    // ignored.
    let settings = match &body {
        Value::Object(fields) => fields
            .get("settings")
            .filter(|inner| inner.is_object())
            .unwrap_or(&body),
        // An empty array means no settings.
        Value::Array(items) if items.is_empty() => &Value::Null,
        _ => {
            return Err(Error::XContentParse {
                reason: "settings must be an object".into(),
                cause: None,
            });
        }
    };

    api::update(
        &app.services.cluster,
        &call.context,
        call.value("index"),
        Settings::from_json(settings)?,
    )
    .await?;
    Json::acknowledged()
}

fn optional_fields<'c>(call: &'c Call, parser: &'static str) -> Result<Vec<Field<'c>>> {
    if call.body.is_empty() {
        Ok(Vec::new())
    } else {
        fields::of_object(&call.body, parser)
    }
}

fn required_fields<'c>(call: &'c Call, parser: &'static str) -> Result<Vec<Field<'c>>> {
    required_fields_for(call, parser, "request body or source parameter is required")
}

fn start_request(call: &Call) -> Result<StartRequest> {
    const PARSER: &str = "FollowIndexRequestParser";
    let mut request = StartRequest {
        follower_index: call.value("index").to_owned(),
        wait_for_restore: call.params.bool("wait_for_restore", false)?,
        ..StartRequest::default()
    };

    for field in required_fields(call, PARSER)? {
        match (field.name.as_str(), &field.value) {
            ("leader_alias", _) => request.leader_alias = Some(field.text()?),
            ("leader_index", _) => request.leader_index = Some(field.text()?),
            ("accept_filtered_source", _) => request.accepts_filtered_source = field.bool()?,
            ("settings", Value::Object(_)) => request.settings = Settings::from_json(&field.value)?,
            ("use_roles", Value::Object(_)) => {
                (request.roles, request.half_roles) = use_roles(&field)?
            }
            ("settings" | "use_roles", _) => return Err(field.wrong_kind()),
            _ => return Err(field.unknown()),
        }
    }

    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;

    fn call(body: &str) -> Call {
        Call {
            values: HashMap::from([("index", "f".to_owned())]),
            ..Call::of("", body)
        }
    }

    fn refusal(body: &str) -> String {
        start_request(&call(body)).unwrap_err().to_string()
    }

    #[tokio::test]
    async fn the_body_of_start_is_read_strictly() {
        let request =
            start_request(&call(r#"{"leader_alias":"a","leader_index":"l","settings":{"index":{"number_of_replicas":0}},"use_roles":{}}"#))
                .unwrap();
        assert_eq!(
            (
                request.leader_alias.as_deref(),
                request.leader_index.as_deref(),
                request.half_roles
            ),
            (Some("a"), Some("l"), false)
        );
        assert_eq!(request.settings.text("index.number_of_replicas"), Some("0"));
        let body = r#"{"leader_alias":"a","leader_index":"leader_1","foo":1}"#;
        assert_eq!(
            refusal(body),
            "[1:47] [FollowIndexRequestParser] unknown field [foo]"
        );
        assert_eq!(
            refusal("[]"),
            "[1:1] [FollowIndexRequestParser] Expected START_OBJECT but was: START_ARRAY"
        );
        assert_eq!(refusal(""), "request body or source parameter is required");
        assert!(
            refusal(r#"{"leader_alias":5}"#)
                .contains("leader_alias doesn't support values of type: VALUE_NUMBER")
        );
        assert!(
            start_request(&call(r#"{"use_roles":{"leader_cluster_role":"r"}}"#))
                .unwrap()
                .half_roles
        );
        let numbered = r#"{"use_roles":{"leader_cluster_role":1,"follower_cluster_role":"r"}}"#;
        let refused = start_request(&call(numbered)).unwrap_err();
        assert_eq!(
            refused.to_string(),
            "[1:37] [FollowIndexRequestParser] failed to parse field [use_roles]"
        );
        let cause = "[1:37] [UseRolesParser] leader_cluster_role doesn't support values of type: VALUE_NUMBER";
        assert_eq!(
            refused.cause().map(ToString::to_string).as_deref(),
            Some(cause)
        );
    }
}
