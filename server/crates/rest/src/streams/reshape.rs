//! The APIs that create a new index from an existing one: `_rollover`, `_shrink`, `_split` and
//! `_clone`.

use crate::framework::call::{CLUSTER_MANAGER, TIMEOUT_MAX};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::indices::{created_json, detached};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::admin::resize::{self, ResizeKind, ResizeRequest};
use tandem_action::streams::read_rollover;
use tandem_action::streams::rollover::{self, RolloverRequest};
use tandem_common::env::clock;
use tandem_common::{Action, Error, Result};
use tandem_mapping::field_types::date_math_names;

const ROLLOVER: &[&[&str]] = &[CLUSTER_MANAGER, &["dry_run", "wait_for_active_shards"]];
const RESIZE: &[&[&str]] = &[
    CLUSTER_MANAGER,
    &[
        "copy_settings",
        "wait_for_active_shards",
        "wait_for_completion",
        "task_execution_timeout",
    ],
];
const PUT_OR_POST: &[Method] = &[Method::PUT, Method::POST];

/// The default of `task_execution_timeout`.
const TASK_TIMEOUT: Duration = Duration::from_secs(3600);

pub(super) fn routes() -> Vec<Route> {
    let rollover_action = Action("indices:admin/rollover");
    let resize_action = Action("indices:admin/resize");
    let resizing = |path, kind| {
        Route::new(
            PUT_OR_POST,
            path,
            resize_action,
            RESIZE,
            move |app, call| resize_index(app, call, kind),
        )
    };
    vec![
        Route::new(
            &[Method::POST],
            "/{index}/_rollover",
            rollover_action,
            ROLLOVER,
            roll_over,
        ),
        Route::new(
            &[Method::POST],
            "/{index}/_rollover/{new_index}",
            rollover_action,
            ROLLOVER,
            roll_over,
        ),
        resizing("/{index}/_shrink/{target}", ResizeKind::Shrink),
        resizing("/{index}/_split/{target}", ResizeKind::Split),
        resizing("/{index}/_clone/{target}", ResizeKind::Clone),
    ]
}

async fn roll_over(app: App, call: Call) -> Result<Response> {
    let request = RolloverRequest {
        target: call.value("index").to_owned(),
        new_index: call.values.get("new_index").cloned(),
        body: read_rollover(&call.body)?,
        dry_run: call.params.bool("dry_run", false)?,
        wait_for_active_shards: call.active_shards()?,
        only_from: None,
    };
    let done = rollover::execute(&app.services, &call.context, request).await?;
    let conditions: Map<String, Value> = done
        .conditions
        .into_iter()
        .map(|(condition, is_met)| (condition, is_met.into()))
        .collect();
    Response::ok(&json!({
        "acknowledged": done.rolled_over, "shards_acknowledged": done.shards_acknowledged,
        "old_index": done.old_index, "new_index": done.new_index,
        "rolled_over": done.rolled_over, "dry_run": done.dry_run, "conditions": conditions,
    }))
}

async fn resize_index(app: App, mut call: Call, kind: ResizeKind) -> Result<Response> {
    if !call.params.bool("copy_settings", true)? {
        return Err(Error::illegal_argument(
            "parameter [copy_settings] can not be explicitly set to [false]",
        ));
    }
    let request = ResizeRequest {
        kind,
        source: call.value("index").to_owned(),
        target: date_math_names(call.value("target").to_owned(), clock::wall_millis)?,
        body: resize::read_body(&call.body)?,
        wait_for_active_shards: call.active_shards()?,
    };
    let verb = match kind {
        ResizeKind::Shrink => "shrink",
        ResizeKind::Split => "split",
        ResizeKind::Clone => "clone",
    };
    let description = format!("{verb} from [{}] to [{}]", request.source, request.target);
    if call.params.bool("wait_for_completion", true)? {
        app.services
            .task_manager
            .describe(call.context.task, || description);
        return Response::ok(&created_json(
            &resize::execute(&app.services, &call.context, request).await?,
        ));
    }
    request.validate()?;
    call.context.timeout = call
        .params
        .time("task_execution_timeout")?
        .unwrap_or(TASK_TIMEOUT)
        .min(TIMEOUT_MAX);
    detached(
        &app,
        &call,
        description,
        move |services, context| async move {
            Ok(created_json(
                &resize::execute(&services, &context, request).await?,
            ))
        },
    )
}
