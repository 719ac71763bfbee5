//! Starts a restore and polls until it ends, because a load balancer cuts a request that waits that
//! long.

use super::{API, WORK_WAIT_MAX};
use crate::api::{Api, segment};
use crate::output::Page;
use crate::progress::{self, POLL_INTERVAL, Progress, Unit};
use crate::words::{listed, millis};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_api::archive::{
    ProgressJson, RestoreJson, RestorePlanJson, RestoreState, RestoresJson, restore_request_digest,
};
use tandem_common::env::clock;
use tandem_common::{Error, Result, poll_until};

/// How long a restore whose request was cut may take to appear.
const START_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts the restore at `path`.
pub(super) async fn start(api: &Api, path: &str, body: &Value) -> Result<RestoreJson> {
    let patient = api.within(WORK_WAIT_MAX);
    let response = progress::during("starting", patient.request("POST", path, Some(body))).await;
    response.map_err(|error| {
        if is_cut(&error) {
            with_unknown_outcome(api, &error)
        } else {
            error
        }
    })
}

/// Returns the running restore that the same request has started, as after Ctrl-C.
pub(super) async fn find_running(
    api: &Api,
    repository: &str,
    body: &Value,
    timeline: Option<&str>,
) -> Option<ProgressJson> {
    // If the list cannot be read, the plan says what is wrong.
    let listed: RestoresJson = api
        .within(POLL_TIMEOUT)
        .read(&format!("{API}/_restores"))
        .await
        .ok()?;
    let digest = Some(restore_request_digest(body));
    listed.restores.into_iter().find(|restore| {
        let is_same_source = restore.repository == repository
            && timeline.is_none_or(|timeline| timeline == restore.timeline);
        restore.state == RestoreState::Running && is_same_source && restore.request_digest == digest
    })
}

/// Returns the warning that the restored indices have the only copy of their new writes.
pub(super) fn unarchived_writes(api: &Api, restore: &ProgressJson) -> Option<String> {
    if restore.shards == 0 {
        return None;
    }
    let remedy = if restore.archive_on? {
        format!(
            "The archive copies each index first; to see when it has: {}",
            api.command("archive status")
        )
    } else {
        format!(
            "This cluster writes no archive; to start one, in a repository that is not read-only: {}",
            api.command("archive start REPOSITORY")
        )
    };
    Some(format!(
        "Writes to the restored indices are not archived yet. {remedy}"
    ))
}

/// Adds to a page which indices of an unfinished restore are usable, and the time left.
pub(super) fn add_standing(restore: &ProgressJson, page: &mut Page) {
    for (label, names) in [
        ("Usable", &restore.usable_indices),
        ("Not restored yet", &restore.pending_indices),
    ] {
        if let Some(names) = names.as_ref().filter(|names| !names.is_empty()) {
            page.line(&format!("{label}: {}", listed(names)));
        }
    }
    if let Some(left) = restore.time_left_millis {
        page.line(&format!(
            "Time left: about {}",
            millis(left.next_multiple_of(1_000))
        ));
    }
}

/// Polls a restore until it has ended.
pub(super) async fn follow(api: &Api, mut restore: ProgressJson) -> Result<ProgressJson> {
    let path = format!("{API}/_restores/{}", segment(&restore.id));
    let hasty = api.within(POLL_TIMEOUT);
    let deadline = clock::now() + WORK_WAIT_MAX;
    let mut progress = Progress::new("restoring");
    let mut announced = BTreeSet::new();
    while restore.state == RestoreState::Running && clock::now() < deadline {
        let is_first = announced.is_empty();
        let usable: Vec<&String> = restore
            .usable_indices
            .iter()
            .flatten()
            .filter(|name| announced.insert((*name).clone()))
            .collect();
        if !usable.is_empty() {
            progress.note(&format!("usable now: {}", listed(&usable)));
            // The operator may send clients here and leave, long before the outcome is printed.
            if is_first && let Some(warning) = unarchived_writes(api, &restore) {
                progress.note(&warning);
            }
        }

        let shards = Unit::Things("shards");
        match restore.time_left_millis.map(Duration::from_millis) {
            Some(left) => progress.update_with_time_left(
                shards,
                restore.shards_done.into(),
                restore.shards.into(),
                left,
            ),
            None => progress.update(shards, restore.shards_done.into(), restore.shards.into()),
        }
        clock::sleep(POLL_INTERVAL).await;
        restore = hasty
            .poll_as(&path)
            .await
            .map_err(|error| with_unknown_outcome(api, &error))?;
    }
    Ok(restore)
}

/// Restores a whole cluster. The restored users may not include the one who has signed in, who then
/// cannot poll. So the request waits too, and the first to see the end counts.
pub(super) async fn restore_cluster(
    api: &Api,
    path: &str,
    body: &Value,
    plan: &RestorePlanJson,
) -> Result<RestoreJson> {
    let earlier: RestoresJson = api.read(&format!("{API}/_restores")).await?;
    let patient = api.within(WORK_WAIT_MAX);
    let path = format!("{path}?wait_for_completion=true");
    let cut = tokio::select! {
        response = patient.request::<RestoreJson>("POST", &path, Some(body)) => match response {
            Err(error) if is_cut(&error) => error,
            response => return response,
        },
        Ok(Some(ended)) = Box::pin(follow_new(api, &earlier, plan, WORK_WAIT_MAX)) => return Ok(ended),
    };
    Box::pin(follow_new(api, &earlier, plan, START_TIMEOUT))
        .await?
        .ok_or_else(|| with_unknown_outcome(api, &cut))
}

/// Follows the restore of a whole cluster, of which only one can start. Returns `None` if none
/// appears within `timeout`.
async fn follow_new(
    api: &Api,
    earlier: &RestoresJson,
    plan: &RestorePlanJson,
    timeout: Duration,
) -> Result<Option<RestoreJson>> {
    let is_own = |restore: &&ProgressJson| {
        restore.timeline == plan.timeline
            && restore.mark == plan.mark
            && earlier.restores.iter().all(|known| known.id != restore.id)
    };
    let path = format!("{API}/_restores");
    // A refusal ends the polling, so that failed sign-ins lock nobody out.
    let is_done = |listed: &Result<RestoresJson>| {
        listed
            .as_ref()
            .ok()
            .is_none_or(|listed| listed.restores.iter().any(|one| is_own(&one)))
    };
    let listed = progress::during(
        "starting",
        poll_until(
            POLL_INTERVAL,
            timeout,
            || api.poll_as::<RestoresJson>(&path),
            is_done,
        ),
    )
    .await;
    let listed = listed.map_err(|error| with_unknown_outcome(api, &error))?;
    let Some(own) = listed.restores.iter().find(is_own) else {
        return Ok(None);
    };
    Ok(Some(RestoreJson {
        id: Some(own.id.clone()),
        plan: plan.clone(),
        progress: Some(follow(api, own.clone()).await?),
    }))
}

/// Whether the error may come from the way to the node, so that the request may have worked.
fn is_cut(error: &Error) -> bool {
    error.is_unreachable_or_timeout() || matches!(error.status(), 408 | 502..)
}

fn with_unknown_outcome(api: &Api, error: &Error) -> Error {
    let reason = format!(
        "{error}; the restore may be running or done. To see how far it is: {}",
        api.command("archive status")
    );
    Error::named(error.type_name(), error.status(), reason)
}
