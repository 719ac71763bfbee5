//! Bulk replication APIs: start, stop, pause, resume and status for many indices, and the tasks
//! that run them.

use super::autofollow::excludes;
use super::status::statuses_json;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json};
use crate::replication::request::{CHANGE, required_fields_for, unread, use_roles};
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use tandem_action::monitor::tasks::TaskId;
use tandem_api::replication::{BulkBegunJson, BulkTaskJson, FailedIndexJson, StatusesJson};
use tandem_common::{Action, Result};
use tandem_following::bulk::{self, BulkRequest, BulkStatus, Verb};

const PARSER: &str = "BulkReplicationRequestParser";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let post = &[Method::POST];
    let get = &[Method::GET];

    vec![
        Route::typed(
            post,
            "/_plugins/_replication/_bulk_start",
            Action("cluster:admin/plugins/replication/bulk/start"),
            CHANGE,
            async |app, call| begin(app, call, Verb::Start).await,
        ),
        Route::typed(
            post,
            "/_plugins/_replication/_bulk_stop",
            Action("cluster:admin/plugins/replication/bulk/stop"),
            CHANGE,
            async |app, call| begin(app, call, Verb::Stop).await,
        ),
        Route::typed(
            post,
            "/_plugins/_replication/_bulk_pause",
            Action("cluster:admin/plugins/replication/bulk/pause"),
            CHANGE,
            async |app, call| begin(app, call, Verb::Pause).await,
        ),
        Route::typed(
            post,
            "/_plugins/_replication/_bulk_resume",
            Action("cluster:admin/plugins/replication/bulk/resume"),
            CHANGE,
            async |app, call| begin(app, call, Verb::Resume).await,
        ),
        Route::typed(
            get,
            "/_plugins/_replication/_bulk_status",
            Action("indices:admin/plugins/replication/index/status_check"),
            &[&["pattern"]],
            status,
        ),
        // The tasks that the first four routes start.
        Route::typed(
            get,
            "/_plugins/_replication/_task_status/{task_id}",
            Action("cluster:admin/plugins/replication/bulk/status"),
            &[],
            task_status,
        ),
        Route::typed(
            post,
            "/_plugins/_replication/_task_cancel/{task_id}",
            Action("cluster:admin/plugins/replication/bulk/cancel"),
            CHANGE,
            task_cancel,
        ),
    ]
}

async fn begin(app: App, call: Call, verb: Verb) -> Result<Json<BulkBegunJson>> {
    let request = match read_request(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };

    let task = bulk::begin(&app.services, &call.context, verb, request).await?;
    call.context.audit.mark_background();
    Json::ok(&BulkBegunJson {
        acknowledged: true,
        task_id: format!("{}:{}", task.node, task.id),
    })
}

fn read_request(call: &Call) -> Result<BulkRequest> {
    let mut request = BulkRequest::default();
    for field in required_fields_for(call, PARSER, "request body or source parameter is required")?
    {
        match (field.name.as_str(), &field.value) {
            ("pattern", _) => request.pattern = Some(field.text()?),
            ("leader_alias", _) => request.leader_alias = Some(field.text()?),
            ("use_roles", Value::Object(_)) => {
                (request.roles, request.half_roles) = use_roles(&field)?
            }
            ("filters", Value::Object(filters)) => request.excludes = excludes(filters)?,
            ("use_roles" | "filters", _) => return Err(field.wrong_kind()),
            _ => return Err(field.unknown()),
        }
    }

    Ok(request)
}

async fn status(app: App, call: Call) -> Result<Json<StatusesJson>> {
    let Some(pattern) = call.params.get("pattern") else {
        return Ok(Json::refusal(Response::plain(
            400,
            "pattern parameter is required",
        )));
    };
    let found = bulk::status_of(&app.services, &call.context, pattern).await?;
    Json::ok(&statuses_json(&found, false))
}

async fn task_status(app: App, call: Call) -> Result<Json<BulkTaskJson>> {
    let status = bulk::task_status(&app.services, &call.context, call.value("task_id")).await?;
    Json::ok(&bulk_task_json(status))
}

async fn task_cancel(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let id = call.value("task_id");
    if TaskId::parse(id).is_err() {
        return Ok(Json::refusal(Response::plain(
            400,
            "Invalid task_id format",
        )));
    }
    bulk::cancel(&app.services, &call.context, id).await?;
    Json::acknowledged()
}

fn bulk_task_json(status: BulkStatus) -> BulkTaskJson {
    let num_failed = status.failed.len();
    let failed_indices = status
        .failed
        .into_iter()
        .map(|(index, failure_reason)| FailedIndexJson {
            index,
            failure_reason,
        })
        .collect();

    BulkTaskJson {
        operation_type: status.operation_type,
        pattern: status.pattern,
        start_time: status.start_time,
        num_success: status.succeeded,
        num_failed,
        num_pending: status.pending,
        num_cancelled: status.cancelled,
        failed_indices,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_bulk_body_is_parsed_strictly_except_for_its_filters() {
        let request = read_request(&Call::of(
            "",
            r#"{"pattern":"a*","leader_alias":"l","filters":{"exclude_index":["a1"],"x":1}}"#,
        ))
        .unwrap();
        assert_eq!(
            (request.pattern.as_deref(), request.excludes),
            (Some("a*"), vec!["a1".to_owned()])
        );
        assert_eq!(
            read_request(&Call::of("", r#"{"x":1}"#))
                .unwrap_err()
                .to_string(),
            "[1:2] [BulkReplicationRequestParser] unknown field [x]"
        );
    }
}
