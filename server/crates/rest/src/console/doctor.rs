//! `GET /_console/doctor`: the findings of `tandem doctor`.
//!
//! The node runs the doctor of the command line. Each of its requests goes through the router and the guard as one of the caller, so the
//! findings hold nothing that the caller could not ask for.

use crate::framework::params::Params;
use crate::framework::respond::{self, View};
use crate::framework::typed::{Json, Named, response};
use crate::{App, Call, Dispatcher};
use axum::body::Body;
use futures::future::BoxFuture;
use http::header::CONTENT_TYPE;
use http_body_util::BodyExt as _;
use std::sync::Arc;
use std::time::Duration;
use tandem_cli::{Finding, Severity, diagnose};
use tandem_common::env::clock;
use tandem_common::security::User;
use tandem_common::{Error, Result, Subject};

/// The default of `max_lag`.
const LAG_MAX: Duration = Duration::from_secs(60);
/// The longest wait for each answer. None is waited for beyond the deadline of the whole request.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(15);

/// What is wrong with the cluster, as far as the caller's permissions show it.
#[response]
pub(super) struct DoctorJson {
    cluster: String,
    problems: usize,
    warnings: usize,
    findings: Vec<DoctorFindingJson>,
    /// What could not be checked, each with the reason.
    not_checked: Named<String>,
}

#[response]
struct DoctorFindingJson {
    severity: &'static str,
    check: &'static str,
    message: String,
    advice: Vec<String>,
    commands: Vec<String>,
}

impl DoctorFindingJson {
    fn of(finding: Finding) -> Self {
        let (severity, check) = (finding.severity.word(), finding.check);
        Self { severity, check, message: finding.message, advice: finding.advice, commands: finding.commands }
    }
}

pub(super) async fn findings(app: App, call: Call) -> Result<Json<DoctorJson>> {
    let lag_max = call.params.time("max_lag")?.unwrap_or(LAG_MAX);
    let user = if let Subject::User(user) = &call.context.subject { Some(Arc::clone(user)) } else { None };
    let (dispatcher, deadline) = (Dispatcher::new(app), call.context.deadline);
    let transport = move |method: String, target: String, body: Vec<u8>| -> BoxFuture<'static, Result<(u16, Vec<u8>)>> {
        let limit = deadline.saturating_duration_since(clock::now()).min(ANSWER_WAIT_MAX);
        let answered = ask(dispatcher.clone(), user.clone(), method, target, body);
        Box::pin(async move {
            let answer = clock::timeout(limit, answered).await;
            answer.unwrap_or_else(|| Err(Error::Timeout { reason: "the node has not answered in time".to_owned() }))
        })
    };
    let diagnosis = diagnose(Arc::new(transport), lag_max).await?;
    let problems = diagnosis.findings.iter().filter(|finding| finding.severity == Severity::Problem).count();
    let warnings = diagnosis.findings.len() - problems;
    let findings = diagnosis.findings.into_iter().map(DoctorFindingJson::of).collect();
    Json::ok(&DoctorJson {
        cluster: diagnosis.cluster,
        problems,
        warnings,
        findings,
        not_checked: diagnosis.not_checked.into_iter().collect(),
    })
}

/// Serves a request of `user`, who has signed in already. Returns the status and the body.
#[tandem_common::boxed]
async fn ask(dispatcher: Dispatcher, user: Option<Arc<User>>, method: String, target: String, body: Vec<u8>) -> Result<(u16, Vec<u8>)> {
    let params = Params::parse(target.split_once('?').map_or("", |(_, query)| query))?;
    let mut view = View::default();
    view.read(&params)?;
    let request = http::Request::builder()
        .method(method.as_str())
        .uri(target.as_str())
        .header(CONTENT_TYPE, "application/json")
        .extension(params)
        .body(())
        .map_err(|error| Error::illegal_argument(error.to_string()))?;
    let (head, ()) = request.into_parts();
    let outcome = dispatcher.route(head, Body::from(body), None, user, None).await;
    let response = respond::response(outcome, &view).await;
    let status = response.status().as_u16();
    let Ok(collected) = response.into_body().collect().await;
    Ok((status, collected.to_bytes().to_vec()))
}
