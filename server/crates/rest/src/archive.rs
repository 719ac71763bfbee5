//! Starts, flushes, stops and describes the archive of this cluster: `/_plugins/_archive`.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use std::time::Duration;
use tandem_action::snapshots::restore::PreparedRestore;
use tandem_api::archive::{
    ArchiveBasesJson, ArchiveFlushedJson, ArchiveGapJson, ArchiveLackJson, ArchiveLastCheckJson,
    ArchiveStartedJson, ArchiveStatusJson,
};
use tandem_archive::control::{self, Flushed, StartRequest, Started};
use tandem_archive::status::{self, Status};
use tandem_archive::write;
use tandem_common::env::clock;
use tandem_common::units::{format_time, iso_time, parse_time};
use tandem_common::{Action, Error, Result};
use tandem_state::archive::{Check, KeyText};
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};

const ARCHIVE: &str = "/_plugins/_archive";
const CHANGE: &[&[&str]] = &[&["cluster_manager_timeout"]];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::PUT],
            ARCHIVE,
            Action("cluster:admin/plugins/archive/start"),
            CHANGE,
            start,
        ),
        Route::typed(
            &[Method::DELETE],
            ARCHIVE,
            Action("cluster:admin/plugins/archive/stop"),
            CHANGE,
            stop,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_archive/_flush",
            Action("cluster:admin/plugins/archive/flush"),
            &[],
            flush,
        ),
        Route::typed(
            &[Method::GET],
            ARCHIVE,
            Action("cluster:monitor/plugins/archive/status"),
            &[],
            get,
        ),
    ]
}

fn read(body: &Value) -> Result<StartRequest> {
    let wrong = || {
        Error::illegal_argument(
            "the body may only have the texts [repository] and [key], the times [interval], [retention] and [check_every], and the flags \
             [encrypt], [new_timeline] and [dry_run]",
        )
    };
    let finite = |time: &str, key: &str| {
        parse_time(time, key)?
            .ok_or_else(|| Error::illegal_argument(format!("[{key}] cannot be [-1]")))
    };
    let mut request = StartRequest::default();
    for (key, value) in body.as_object().ok_or_else(wrong)? {
        match (key.as_str(), value) {
            ("repository", Value::String(name)) => request.repository = Some(name.clone()),
            ("key", Value::String(text)) => request.key = Some(KeyText(text.clone())),
            ("interval", Value::String(time)) => request.interval = Some(finite(time, key)?),
            ("retention", Value::String(time)) => request.retention = Some(finite(time, key)?),
            ("check_every", Value::String(time)) => {
                request.check_every = Some(parse_time(time, key)?)
            }
            ("encrypt", Value::Bool(flag)) => request.encrypt = Some(*flag),
            ("new_timeline", Value::Bool(flag)) => request.new_timeline = *flag,
            ("dry_run", Value::Bool(flag)) => request.dry_run = *flag,
            _ => return Err(wrong()),
        }
    }
    Ok(request)
}

async fn start(app: App, call: Call) -> Result<Json<ArchiveStartedJson>> {
    let request = read(&call.required_json()?)?;
    let dry_run = request.dry_run;
    if dry_run {
        call.context.audit.mark_dry_run();
    }
    let Started {
        settings,
        key_id,
        made_key,
        timelines,
        other_key_ids,
        notes,
    } = control::start(&app.services, &call.context, request).await?;
    Json::ok(&ArchiveStartedJson {
        acknowledged: !dry_run,
        dry_run,
        repository: settings.repository,
        interval: format_time(settings.interval),
        retention: format_time(settings.retention),
        retention_millis: settings.retention.as_millis() as u64,
        check_every: period(settings.check_every),
        key_id,
        key: made_key.map(|key| key.0),
        timelines,
        other_key_ids: other_key_ids.into_iter().collect(),
        encrypted: Some(settings.encrypt),
        notes: Some(notes),
    })
}

async fn stop(app: App, call: Call) -> Result<Json<ArchiveFlushedJson>> {
    Json::ok(&archive_flushed_json(
        control::stop(&app.services, &call.context).await?,
    ))
}

async fn flush(app: App, call: Call) -> Result<Json<ArchiveFlushedJson>> {
    Json::ok(&archive_flushed_json(Some(
        control::flush(&app.services, &call.context).await?,
    )))
}

/// Lets the archive take the last writes of the indices that a request is about to delete. A wrong
/// name is left to the deletion to refuse.
pub(crate) async fn before_deletion(
    app: &App,
    call: &mut Call,
    names: &IndexNames,
    purpose: Purpose,
) {
    let indices =
        resolve::indices(&app.services.cluster.state(), names, purpose).unwrap_or_default();
    write::flush::before_deletion(&app.services, &mut call.context, &indices).await;
}

/// The same for indices that it is about to close.
pub(crate) async fn before_close(app: &App, call: &mut Call, names: &IndexNames) {
    let indices = resolve::indices(
        &app.services.cluster.state(),
        names,
        Purpose::WithoutStreams,
    )
    .unwrap_or_default();
    write::flush::before_close(&app.services, &mut call.context, &indices).await;
}

/// The same for the closed indices that the restore of a snapshot replaces. Usually the archive has
/// all of them already.
pub(crate) async fn before_snapshot_restore(
    app: &App,
    call: &mut Call,
    restore: &mut PreparedRestore,
) {
    let replaced = restore.replaced(&app.services.cluster.state());
    if !write::flush::before_close(&app.services, &mut call.context, &replaced).await {
        restore.keep_for_archive(&app.services.cluster.state(), &replaced);
    }
}

/// Returns an expression for whatever has these names, also if it is closed or hidden.
pub(crate) fn any_named(names: &[String]) -> IndexNames {
    let options = IndicesOptions {
        ignore_unavailable: true,
        expand_closed: true,
        expand_hidden: true,
        ..IndicesOptions::default()
    };
    IndexNames {
        names: names.to_vec(),
        options,
    }
}

async fn get(app: App, call: Call) -> Result<Json<ArchiveStatusJson>> {
    let status = status::get(&app.services, &call.context)
        .await
        .visible_to(&app.services.access, &call.context);
    let problems = status::problems(
        &status,
        &app.services.cluster.state().cluster_name,
        clock::wall_millis(),
    );
    let Status {
        phase,
        config,
        key_id,
        progress,
        last_check,
        ..
    } = status;
    let gap = |(from_millis, to_millis, reason): (i64, i64, String)| ArchiveGapJson {
        from: iso_time(from_millis),
        to: iso_time(to_millis),
        from_millis,
        to_millis,
        reason,
    };
    let config = config.as_ref();
    Json::ok(&ArchiveStatusJson {
        state: phase,
        repository: config.map(|config| config.repository.clone()),
        interval: config.map(|config| format_time(config.interval)),
        interval_millis: config.map(|config| config.interval.as_millis() as u64),
        retention: config.map(|config| format_time(config.retention)),
        retention_millis: config.map(|config| config.retention.as_millis() as u64),
        check_every: config.map(|config| period(config.check_every)),
        check_every_millis: config
            .and_then(|config| config.check_every)
            .map(|time| time.as_millis() as u64),
        key_id,
        encrypted: config.map(|config| config.encrypt),
        timeline: progress
            .timeline
            .or_else(|| Some(config?.timeline.as_ref()?.id.clone())),
        timeline_began_millis: progress.began_millis,
        earlier_timeline: progress.earlier_timeline,
        missing_timeline: progress.missing_timeline,
        mark: progress.mark,
        restorable_from: progress.restorable_from_millis.map(iso_time),
        restorable_from_millis: progress.restorable_from_millis,
        restorable_to: progress.restorable_to_millis.map(iso_time),
        restorable_to_millis: progress.restorable_to_millis,
        behind_millis: progress
            .restorable_to_millis
            .map(|millis| clock::wall_since(millis).as_millis() as u64),
        queued_restore_points: Some(progress.queued.map_or(0, |queued| queued.count)),
        lacking: progress
            .lacking
            .into_iter()
            .map(|(index, reason)| ArchiveLackJson { index, reason })
            .collect(),
        gaps: progress.gaps.into_iter().map(gap).collect(),
        error: progress.error,
        warning: progress.warning,
        bases: ArchiveBasesJson {
            running: progress.bases_running,
            size_in_bytes: progress.base_bytes,
            replay_operations: progress.replay_operations,
        },
        last_check: last_check.map(archive_last_check_json),
        problems: Some(problems),
    })
}

fn period(time: Option<Duration>) -> String {
    time.map_or_else(|| "-1".to_owned(), format_time)
}

fn archive_flushed_json(flushed: Option<Flushed>) -> ArchiveFlushedJson {
    let complete = flushed.as_ref().map(|flushed| flushed.problem.is_none());
    ArchiveFlushedJson {
        acknowledged: true,
        complete,
        problem: flushed.and_then(|flushed| flushed.problem),
    }
}

fn archive_last_check_json(
    Check {
        at_millis,
        mark,
        shards,
        documents,
        took_millis,
        problem,
        ..
    }: Check,
) -> ArchiveLastCheckJson {
    ArchiveLastCheckJson {
        at: iso_time(at_millis),
        at_millis,
        mark,
        shards,
        documents,
        took_millis,
        problem,
    }
}
