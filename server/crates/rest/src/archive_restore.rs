//! Reading an archive and restoring from it: `/_plugins/_archive/_repository`, `_restores` and
//! `_turn_on`.

mod render;
pub(crate) mod time;

use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use render::{documents_json, events_json, off_json, progress_json, restore_json, timelines_json};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_api::archive::{
    EventsJson, OffJson, ProgressJson, RestoreJson, RestoredDocumentsJson, RestoresJson,
    TimelinesJson, restore_request_digest,
};
use tandem_archive::format::Key;
use tandem_archive::read::coverage::{Coverage, Patience};
use tandem_archive::read::events;
use tandem_archive::read::timelines::{Survey, own_timeline};
use tandem_archive::restore::documents::{self, DocumentsRequest};
use tandem_archive::restore::{self, At, Progress, RestoreRequest};
use tandem_common::civil::DAY_MILLIS;
use tandem_common::json::{self, ObjectField};
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result, Settings, join_all};
use tandem_repository::Repository;
use tandem_security::access;
use tandem_state::archive_restores::Switch;
use time::{parse_time, zone_warning};

const READ: Action = Action("cluster:admin/plugins/archive/get");
const RESTORE: Action = Action("cluster:admin/plugins/archive/restore");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_archive/_repository/{repository}",
            READ,
            &[&["ignore_after"]],
            timelines,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_archive/_repository/{repository}/_events",
            READ,
            &[&["timeline", "from", "to", "ignore_after"]],
            list_events,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_archive/_repository/{repository}/_restore",
            RESTORE,
            &[CLUSTER_MANAGER, &["dry_run", "wait_for_completion"]],
            start,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_archive/_repository/{repository}/_restore_documents",
            RESTORE,
            &[CLUSTER_MANAGER, &["dry_run"]],
            restore_documents,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_archive/_restores",
            READ,
            &[],
            restores,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_archive/_restores/{id}",
            READ,
            &[],
            progress,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_archive/_turn_on",
            RESTORE,
            &[CLUSTER_MANAGER],
            turn_on,
        ),
    ]
}

async fn repository(app: &App, call: &Call) -> Result<Arc<Repository>> {
    let repository = app
        .services
        .repositories
        .get(&app.services.cluster.state(), call.value("repository"))
        .await?;
    match call.params.text("ignore_after") {
        Some(text) => repository.as_of(parse_time(text)?),
        None => Ok(repository),
    }
}

async fn timelines(app: App, call: Call) -> Result<Json<TimelinesJson>> {
    let survey = Survey::of(&repository(&app, &call).await?).await?;
    Json::ok(&timelines_json(
        &survey,
        own_timeline(&app.services.cluster.state()),
    ))
}

async fn list_events(app: App, call: Call) -> Result<Json<EventsJson>> {
    let from = call.params.text("from").map(parse_time).transpose()?;
    let to = call.params.text("to").map(parse_time).transpose()?;
    let timeline = call.params.text("timeline");
    let coverage = if call.params.text("ignore_after").is_some() {
        Coverage::Unknown
    } else {
        Coverage::await_time(
            &app.services,
            &call.context,
            call.value("repository"),
            timeline,
            to,
            Patience::Brief,
        )
        .await?
    };
    let repository = repository(&app, &call).await?;
    let state = app.services.cluster.state();
    let survey = Survey::of(&repository).await?;
    let (newest, earlier) = survey
        .open(repository, timeline, to, own_timeline(&state))
        .await?;
    let to = to.unwrap_or(i64::MAX);
    let end = coverage.end_of(&state, &newest);
    let warning = if to > end {
        coverage.warning(&state, &newest)
    } else {
        None
    };
    let to = to.min(end);
    let from = from
        .unwrap_or_else(|| to.saturating_sub(DAY_MILLIS))
        .max(earlier.last().unwrap_or(&newest).extent.oldest.at_millis);
    let mut found = events::across(&newest, &earlier, from, to).await?;
    found.retain_visible(&app.services.access, &call.context);
    let others = survey.besides(&newest, &earlier);
    Json::ok(&events_json(
        newest.store.timeline,
        (from, to),
        found,
        warning,
        others,
    ))
}

async fn start(app: App, call: Call) -> Result<Json<RestoreJson>> {
    let (request, unreadable_time) = request_of(&call)?;
    if let Some(error) = unreadable_time {
        return Err(restore::explain_unreadable_time(
            &app.services,
            &call.context,
            &request,
            error,
        )
        .await);
    }
    let waits = call.params.bool("wait_for_completion", false)?;
    if call.params.bool("dry_run", false)? {
        return Json::ok(&restore_json(
            restore::dry_run(&app.services, &call.context, &request).await?,
            None,
        ));
    }
    call.context.audit.mark_background();
    let (id, plan) = restore::start(&app.services, &call.context, &request).await?;
    let progress = if waits {
        restore::completion(&app.services, &call.context, &id).await?
    } else {
        Progress::of(&app.services.cluster.state(), &id)?
    };
    Json::ok(&restore_json(plan, Some(progress)))
}

async fn restore_documents(app: App, call: Call) -> Result<Json<RestoredDocumentsJson>> {
    let request = documents_request_of(&call)?;
    if !request.is_dry_run {
        call.context.audit.mark_background();
    }
    let report = documents::execute(&app.services, &call.context, &request).await?;
    Json::ok(&documents_json(report, request.is_dry_run))
}

async fn restores(app: App, call: Call) -> Result<Json<RestoresJson>> {
    let state = app.services.cluster.read_index(&call.context).await?;
    let estimated = Progress::all(&state)
        .into_iter()
        .map(|progress| progress.with_time_left(&app.services, &call.context));
    let restores = join_all(estimated)
        .await
        .into_iter()
        .map(|progress| visible_progress(&app, &call, progress))
        .collect();
    Json::ok(&RestoresJson {
        restores,
        off: off_json(&state).off,
    })
}

async fn progress(app: App, call: Call) -> Result<Json<ProgressJson>> {
    let state = app.services.cluster.read_index(&call.context).await?;
    let progress = Progress::of(&state, call.value("id"))?;
    Json::ok(&visible_progress(
        &app,
        &call,
        progress.with_time_left(&app.services, &call.context).await,
    ))
}

/// Renders the progress of a restore without the indices on which the caller has no permission.
fn visible_progress(app: &App, call: &Call, mut progress: Progress) -> ProgressJson {
    let sees = |index: &String| access::sees(&app.services.access, &call.context, index);
    progress.failures.retain(|failure| sees(&failure.index));
    progress.usable.retain(sees);
    progress.pending.retain(sees);
    progress_json(progress)
}

async fn turn_on(app: App, call: Call) -> Result<Json<OffJson>> {
    restore::turn_on(&app.services, &call.context, switches_of(&call)?).await?;
    Json::ok(&off_json(&app.services.cluster.state()))
}

/// Returns an `at` that cannot be read apart, because its refusal names a time that suits the rest
/// of the request.
fn request_of(call: &Call) -> Result<(RestoreRequest, Option<Error>)> {
    let body = call.required_body()?;
    let tree = json::parse_tree(&body)?;
    let mut request = RestoreRequest {
        repository: call.value("repository").to_owned(),
        ..RestoreRequest::default()
    };
    let mut at = None;
    let mut pattern = None;
    let mut replacement = None;
    let mut unreadable_time = None;
    for field in ObjectField::all("restore", &tree)? {
        // An empty list must not turn into a restore of everything.
        let names = |names: Vec<String>| {
            if names.is_empty() {
                Err(field.invalid("it must not be empty"))
            } else {
                Ok(names)
            }
        };
        match field.key {
            "at" => {
                at = Some(match field.node.as_str() {
                    Some("latest") => At::Latest,
                    Some("now") => At::Now,
                    Some("before_deletion") => At::BeforeDeletion,
                    _ => time_of(&field, &mut request.warnings)
                        .map(At::Time)
                        .unwrap_or_else(|error| {
                            unreadable_time = Some(error);
                            At::Latest
                        }),
                });
            }
            "ignore_after" => {
                request.ignore_after_millis = Some(time_of(&field, &mut request.warnings)?)
            }
            "timeline" => request.timeline = Some(field.text()?.to_owned()),
            "mark" => request.mark = Some(whole_number(&field)?.unsigned_abs()),
            "key" => request.key = Some(Key::parse(field.text()?)?),
            "without_key" => request.without_key = field.flag()?,
            "indices" => {
                request.indices = names(
                    field
                        .texts()?
                        .iter()
                        .flat_map(|text| split_list(text))
                        .collect(),
                )?
            }
            "definitions" => request.definitions = names(field.texts()?)?,
            "rename_pattern" => pattern = Some(field.text()?.to_owned()),
            "rename_replacement" => replacement = Some(field.text()?.to_owned()),
            "include_aliases" => request.include_aliases = Some(field.flag()?),
            "overwrite" => request.overwrite = field.flag()?,
            "partial" => request.partial = field.flag()?,
            "index_settings" => {
                request.index_settings = field
                    .object(|node| Settings::from_json(&node.to_value()?))?
                    .with_index_prefix()
            }
            "ignore_index_settings" => request.ignore_index_settings = field.texts()?,
            _ => return Err(field.unknown()),
        }
    }
    if pattern.is_some() != replacement.is_some() {
        return Err(Error::illegal_argument(
            "[rename_pattern] and [rename_replacement] need each other",
        ));
    }
    let at = at.or(request.mark.map(|_| At::Latest));
    let at = at.ok_or_else(|| {
        Error::illegal_argument("[at] is missing: give a time, [latest] or [before_deletion]")
    })?;
    let digest = Some(restore_request_digest(&tree.to_value()?));
    Ok((
        RestoreRequest {
            at,
            digest,
            rename: pattern.zip(replacement),
            ..request
        },
        unreadable_time,
    ))
}

fn documents_request_of(call: &Call) -> Result<DocumentsRequest> {
    let body = call.required_body()?;
    let tree = json::parse_tree(&body)?;
    let mut selection = RestoreRequest {
        repository: call.value("repository").to_owned(),
        at: At::BeforeDeletion,
        ..RestoreRequest::default()
    };
    let mut task = None;
    for field in ObjectField::all("restore_documents", &tree)? {
        match field.key {
            "at" if field.node.as_str() == Some("before_deletion") => {}
            "at" => selection.at = At::Time(time_of(&field, &mut selection.warnings)?),
            "indices" => {
                selection.indices = field
                    .texts()?
                    .iter()
                    .flat_map(|text| split_list(text))
                    .collect()
            }
            "key" => selection.key = Some(Key::parse(field.text()?)?),
            "task" => task = Some(field.text()?.to_owned()),
            _ => return Err(field.unknown()),
        }
    }
    if selection.indices.is_empty() {
        return Err(Error::illegal_argument(
            "[indices] is missing: name the indices, aliases or data streams that have lost documents",
        ));
    }
    Ok(DocumentsRequest {
        selection,
        task,
        is_dry_run: call.params.bool("dry_run", false)?,
    })
}

fn whole_number(field: &ObjectField<'_>) -> Result<i64> {
    field
        .node
        .to_value()?
        .as_i64()
        .filter(|number| *number >= 0)
        .ok_or_else(|| field.wrong_kind())
}

fn time_of(field: &ObjectField<'_>, warnings: &mut Vec<String>) -> Result<i64> {
    let Some(text) = field.node.as_str() else {
        return whole_number(field);
    };
    warnings.extend(zone_warning(text));
    parse_time(text)
}

/// Returns the `parts` of the body. The default is all.
fn switches_of(call: &Call) -> Result<BTreeSet<Switch>> {
    let mut switches = BTreeSet::from(Switch::ALL);
    if call.body.is_empty() {
        return Ok(switches);
    }
    let tree = json::parse_tree(&call.body)?;
    for field in ObjectField::all("turn_on", &tree)? {
        if field.key != "parts" {
            return Err(field.unknown());
        }
        let unknown = |name: &String| {
            field.invalid(format!(
                "[{name}] is not among [{}]",
                Switch::ALL.map(Switch::name).join(", ")
            ))
        };
        let named = |name: &String| {
            Switch::ALL
                .into_iter()
                .find(|switch| switch.name() == name)
                .ok_or_else(|| unknown(name))
        };
        switches = field.texts()?.iter().map(named).collect::<Result<_>>()?;
    }
    Ok(switches)
}
