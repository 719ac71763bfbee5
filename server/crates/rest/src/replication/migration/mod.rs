//! `_migration`: the move from OpenSearch or Elasticsearch, step by step.

pub(super) mod changes;
pub(super) mod push;

use crate::framework::fields::{self, Field};
use crate::framework::params::Params;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, Nullable, response};
use crate::replication::request::CHANGE;
use crate::{App, Call, search};
use http::Method;
use push::keeps_versions;
use serde_json::{Map, Value};
use std::time::Duration;
use tandem_bridge::migrate::compare::{self, Compared, Search};
use tandem_bridge::migrate::{
    self, CutoverRequest, DRAIN_TIMEOUT, IndexStatus, Item, LeftBehind, Plan, RollbackRequest,
    Selection, Status,
};
use tandem_bridge::translate::{Note, Verdict};
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::units::{iso_time, parse_time};
use tandem_common::{Action, Context, Error, Result};
use tandem_node::lifecycle::policies;
use tandem_state::migration::Phase;

const PARSER: &str = "migration";
const STATUS: Action = Action("cluster:monitor/plugins/replication/migration");
const UPDATE: Action = Action("cluster:admin/plugins/replication/migration/update");
const WAITING: &[&[&str]] = &[&["cluster_manager_timeout", "timeout", "wait_for_completion"]];
const ONE: &str = "/_plugins/_replication/_migration/{alias}";
/// How long a request may take that stores every definition of the old cluster.
const COPY_LIMIT: Duration = Duration::from_secs(600);

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    const POST: &[Method] = &[Method::POST];

    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_migration",
            STATUS,
            &[],
            list,
        ),
        Route::typed(
            &[Method::GET],
            ONE,
            STATUS,
            &[&["timeout", "wait_for_completion"]],
            get,
        ),
        Route::typed(&[Method::DELETE], ONE, UPDATE, CHANGE, forget),
        // The steps, in the order in which an operator takes them.
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_plan",
            UPDATE,
            &[],
            plan,
        ),
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_start",
            UPDATE,
            CHANGE,
            start,
        ),
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_compare",
            UPDATE,
            &[],
            compare_searches,
        ),
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_cutover",
            UPDATE,
            WAITING,
            cutover,
        ),
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_rollback",
            UPDATE,
            WAITING,
            rollback,
        ),
        Route::typed(
            POST,
            "/_plugins/_replication/_migration/{alias}/_finish",
            UPDATE,
            WAITING,
            finish,
        ),
    ]
}

fn fields_of(call: &Call) -> Result<Vec<Field<'_>>> {
    if call.body.is_empty() {
        Ok(Vec::new())
    } else {
        fields::of_object(&call.body, PARSER)
    }
}

fn selection(call: &Call) -> Result<Selection> {
    let mut selection = Selection {
        indices: vec!["*".into()],
        definitions: vec!["*".into()],
        skips_refused: false,
        accepts_filtered_source: false,
    };

    let patterns = |field: &Field<'_>| {
        serde_json::from_value::<Vec<String>>(field.value.clone()).map_err(|_| field.wrong_kind())
    };
    for field in fields_of(call)? {
        match field.name.as_str() {
            "indices" => selection.indices = patterns(&field)?,
            "definitions" => selection.definitions = patterns(&field)?,
            "accept_filtered_source" => selection.accepts_filtered_source = field.bool()?,
            "skip_refused" => selection.skips_refused = field.bool()?,
            _ => return Err(field.unknown()),
        }
    }

    Ok(selection)
}

fn drain_timeout(field: &Field<'_>) -> Result<Duration> {
    parse_time(&field.text()?, "drain_timeout")?
        .ok_or_else(|| Error::illegal_argument("[drain_timeout] must have a limit"))
}

/// The context for the work of a request. Its `timeout` is only about the wait afterwards.
fn working(call: &Call) -> Context {
    Context {
        deadline: clock::now() + COPY_LIMIT,
        ..call.context.clone()
    }
}

async fn list(app: App, call: Call) -> Result<Json<MigrationsJson>> {
    let mut migrations = Vec::new();
    for alias in app.services.cluster.state().migrations.keys() {
        if let Ok(status) = migrate::status(&app.services, &call.context, alias).await {
            migrations.push(MigrationJson::of(alias, status));
        }
    }
    Json::ok(&MigrationsJson {
        connections: tandem_bridge::aliases(&app.services.settings),
        migrations,
    })
}

/// Answers the status, after the wait that the request asks for.
async fn status_response(app: &App, call: &Call, waits: bool) -> Result<Json<MigrationJson>> {
    let alias = call.value("alias");
    if waits {
        let waiting = Context {
            deadline: clock::now() + call.context.timeout,
            ..call.context.clone()
        };
        migrate::wait_until_settled(&app.services, &waiting, alias).await;
    }

    Json::ok(&MigrationJson::of(
        alias,
        migrate::status(&app.services, &call.context, alias).await?,
    ))
}

fn waits(call: &Call) -> Result<bool> {
    call.waits_for_completion()
}

async fn get(app: App, call: Call) -> Result<Json<MigrationJson>> {
    status_response(&app, &call, waits(&call)?).await
}

async fn forget(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    migrate::forget(&app.services, &call.context, call.value("alias")).await?;
    Json::acknowledged()
}

async fn plan(app: App, call: Call) -> Result<Json<MigrationPlanJson>> {
    let selection = selection(&call)?;
    Json::ok(&MigrationPlanJson::of(
        migrate::plan(
            &app.services,
            &call.context,
            call.value("alias"),
            &selection,
            policies::check,
        )
        .await?,
    ))
}

async fn start(app: App, call: Call) -> Result<Json<MigrationPlanJson>> {
    let selection = selection(&call)?;
    Json::ok(&MigrationPlanJson::of(
        migrate::start(
            &app.services,
            &working(&call),
            call.value("alias"),
            &selection,
            policies::check,
        )
        .await?,
    ))
}

async fn cutover(app: App, call: Call) -> Result<Json<MigrationJson>> {
    let waits = waits(&call)?;
    let mut request = CutoverRequest {
        drain_timeout: DRAIN_TIMEOUT,
        pushes: true,
        keeps_versions: false,
        overrides_rollback: false,
    };

    for field in fields_of(&call)? {
        match field.name.as_str() {
            "drain_timeout" => request.drain_timeout = drain_timeout(&field)?,
            "force" => request.overrides_rollback = field.bool()?,
            "push" => request.pushes = field.bool()?,
            "versions" => request.keeps_versions = keeps_versions(&field)?,
            _ => return Err(field.unknown()),
        }
    }

    migrate::cutover(
        &app.services,
        &working(&call),
        call.value("alias"),
        request,
        policies::check,
    )
    .await?;
    status_response(&app, &call, waits).await
}

async fn rollback(app: App, call: Call) -> Result<Json<MigrationJson>> {
    let waits = waits(&call)?;
    let mut request = RollbackRequest {
        drain_timeout: DRAIN_TIMEOUT,
        skips_refused: false,
    };

    for field in fields_of(&call)? {
        match field.name.as_str() {
            "drain_timeout" => request.drain_timeout = drain_timeout(&field)?,
            "skip_refused" => request.skips_refused = field.bool()?,
            _ => return Err(field.unknown()),
        }
    }

    migrate::rollback(&app.services, &working(&call), call.value("alias"), request).await?;
    status_response(&app, &call, waits).await
}

async fn finish(app: App, call: Call) -> Result<Json<MigrationJson>> {
    let waits = waits(&call)?;
    let mut is_forced = false;
    for field in fields_of(&call)? {
        if field.name != "force" {
            return Err(field.unknown());
        }
        is_forced = field.bool()?;
    }

    migrate::finish(
        &app.services,
        &working(&call),
        call.value("alias"),
        is_forced,
    )
    .await?;
    status_response(&app, &call, waits).await
}

fn searches(call: &Call) -> Result<Vec<Search>> {
    let read_search = |search: &Value| {
        let has_only_known_keys = search
            .as_object()?
            .keys()
            .all(|key| key == "index" || key == "body");
        let index = search["index"].as_str()?;
        if !has_only_known_keys || index.is_empty() {
            return None;
        }

        let body = match search.get("body") {
            None => Value::Object(Map::new()),
            Some(body) if body.is_object() => body.clone(),
            Some(_) => return None,
        };
        Some(Search {
            index: index.to_owned(),
            body,
        })
    };

    let mut searches = None;
    for field in fields_of(call)? {
        if field.name != "searches" {
            return Err(field.unknown());
        }
        searches = field
            .value
            .as_array()
            .and_then(|searches| searches.iter().map(read_search).collect());
    }

    searches.ok_or_else(|| {
        Error::invalid_request(
            "searches must be a list of objects with [index] and [body], and nothing else",
        )
    })
}

async fn compare_searches(app: App, call: Call) -> Result<Json<ComparisonJson>> {
    let searches = searches(&call)?;
    let alias = call.value("alias").to_owned();
    let context = call.context.clone();
    let app = &app;

    // This cluster's side of each comparison goes through the handler of `_search`, as a client's
    // would.
    let here = |Search { index, body }| {
        let values = [("index", index)].into();
        let context = call.context.clone();
        let permit = call.permit.split();
        async move {
            let call = Call {
                values,
                params: Params::default(),
                body: to_bytes(&body)?,
                context,
                accept: None,
                scope: None,
                permit,
            };
            search::search_json(app, call).await
        }
    };
    let compared = Box::pin(compare::compare(
        &app.services,
        &context,
        &alias,
        &searches,
        here,
    ))
    .await?;

    let different = compared
        .iter()
        .filter(|search| search.difference.is_some())
        .count();
    let close = compared
        .iter()
        .filter(|search| search.unequal_estimate.is_some())
        .count();
    Json::ok(&ComparisonJson {
        same: compared.len() - different - close,
        close,
        different,
        searches: compared.into_iter().map(ComparedJson::of).collect(),
    })
}

/// What a migration would do, with the number of items of each verdict.
#[response]
struct MigrationPlanJson {
    server: String,
    same: usize,
    translated: usize,
    without_effect: usize,
    refused: usize,
    items: Vec<PlanItemJson>,
    left_behind: Vec<LeftBehindJson>,
    warnings: Vec<String>,
}

impl MigrationPlanJson {
    fn of(
        Plan {
            server,
            items,
            left_behind,
            warnings,
        }: Plan,
    ) -> Self {
        let count = |verdict: Verdict| items.iter().filter(|item| item.verdict == verdict).count();
        let [same, translated, without_effect, refused] = [
            Verdict::Same,
            Verdict::Translated,
            Verdict::WithoutEffect,
            Verdict::Refused,
        ]
        .map(count);

        let items = items.into_iter().map(PlanItemJson::of).collect();
        let left_behind = left_behind.into_iter().map(LeftBehindJson::of).collect();
        Self {
            server,
            same,
            translated,
            without_effect,
            refused,
            items,
            left_behind,
            warnings,
        }
    }
}

/// The things of one kind that stay in the old cluster. There is no `count` if that does not list
/// them.
#[response]
struct LeftBehindJson {
    kind: &'static str,
    count: Option<u64>,
    names: Vec<String>,
    advice: String,
}

impl LeftBehindJson {
    fn of(
        LeftBehind {
            kind,
            count,
            names,
            advice,
        }: LeftBehind,
    ) -> Self {
        Self {
            kind,
            count,
            names,
            advice,
        }
    }
}

/// An index or a definition of the old cluster.
#[response]
struct PlanItemJson {
    kind: &'static str,
    name: String,
    #[schemars(with = "String")]
    verdict: Verdict,
    documents: Option<u64>,
    size_in_bytes: Option<u64>,
    notes: Vec<NoteJson>,
}

#[response]
struct NoteJson {
    #[schemars(with = "String")]
    verdict: Verdict,
    subject: String,
    reason: String,
}

impl PlanItemJson {
    fn of(
        Item {
            kind,
            name,
            verdict,
            documents,
            size_in_bytes,
            notes,
            ..
        }: Item,
    ) -> Self {
        let notes = notes
            .into_iter()
            .map(
                |Note {
                     verdict,
                     subject,
                     reason,
                 }| NoteJson {
                    verdict,
                    subject,
                    reason,
                },
            )
            .collect();

        Self {
            kind,
            name,
            verdict,
            documents,
            size_in_bytes,
            notes,
        }
    }
}

#[response]
struct MigrationsJson {
    connections: Vec<String>,
    migrations: Vec<MigrationJson>,
}

/// A migration and its progress.
#[response]
struct MigrationJson {
    alias: String,
    #[schemars(with = "String")]
    phase: Phase,
    settled: bool,
    since: String,
    started_at: String,
    patterns: Vec<String>,
    definitions: Vec<String>,
    accept_filtered_source: Option<bool>,
    push: bool,
    copied_documents: u64,
    total_documents: u64,
    time_left_millis: Option<u64>,
    detail: Option<String>,
    failure: Option<String>,
    warnings: Option<Vec<String>>,
    indices: Vec<MigratedIndexJson>,
}

impl MigrationJson {
    fn of(
        alias: &str,
        Status {
            migration,
            indices,
            time_left,
        }: Status,
    ) -> Self {
        let refused = migration.ledger.refused.iter();
        let warnings: Vec<String> = refused
            .map(|(subject, reason)| format!("the old cluster has refused {subject}: {reason}"))
            .collect();

        Self {
            alias: alias.to_owned(),
            phase: migration.phase,
            settled: migration.phase.is_settled(),
            since: iso_time(migration.since_millis),
            started_at: iso_time(migration.started_millis),
            patterns: migration.patterns.clone(),
            definitions: migration.definitions.clone(),
            accept_filtered_source: migration.accepts_filtered_source.then_some(true),
            push: migration.pushes,
            copied_documents: indices.iter().map(|index| index.copied_documents).sum(),
            total_documents: indices.iter().map(|index| index.total_documents).sum(),
            time_left_millis: time_left.and_then(|left| u64::try_from(left.as_millis()).ok()),
            detail: migration.detail.clone(),
            failure: migration.failure.clone(),
            warnings: Some(warnings).filter(|warnings| !warnings.is_empty()),
            indices: indices.into_iter().map(MigratedIndexJson::of).collect(),
        }
    }
}

#[response]
struct MigratedIndexJson {
    index: String,
    state: &'static str,
    reason: Option<String>,
    copied_documents: u64,
    total_documents: u64,
    write_lag_millis: Option<u64>,
    delete_lag_millis: Option<u64>,
    pending_operations: Option<u64>,
}

impl MigratedIndexJson {
    fn of(status: IndexStatus) -> Self {
        let IndexStatus {
            index,
            state,
            reason,
            copied_documents,
            total_documents,
            write_lag_millis,
            delete_lag_millis,
            pending_operations,
        } = status;

        Self {
            index,
            state,
            reason,
            copied_documents,
            total_documents,
            write_lag_millis,
            delete_lag_millis,
            pending_operations,
        }
    }
}

/// The outcomes of the same searches in the old cluster and in this one.
#[response]
struct ComparisonJson {
    same: usize,
    close: usize,
    different: usize,
    searches: Vec<ComparedJson>,
}

#[response]
struct ComparedJson {
    difference: Option<String>,
    unequal_estimate: Option<String>,
    overlap: Option<f64>,
    refused_by_both: Option<String>,
    old_took_millis: Nullable<u64>,
    new_took_millis: Nullable<u64>,
}

impl ComparedJson {
    fn of(
        Compared {
            difference,
            unequal_estimate,
            overlap,
            refused_by_both,
            old_took_millis,
            new_took_millis,
        }: Compared,
    ) -> Self {
        Self {
            difference,
            unequal_estimate,
            overlap,
            refused_by_both,
            old_took_millis,
            new_took_millis,
        }
    }
}
