//! `GET /_console/doctor`: the findings of `tandem doctor`.
//!
//! Each request of the doctor goes through the router and the guard as one of the caller, so the
//! findings hold nothing that the caller could not ask for.

use crate::framework::call::TIMEOUT_MAX;
use crate::framework::params::Params;
use crate::framework::respond::{self, View};
use crate::framework::typed::Json;
use crate::{App, Call, Dispatcher};
use axum::body::Body;
use http::header::CONTENT_TYPE;
use http_body_util::BodyExt as _;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_api::client::{Client, refusal};
use tandem_api::doctor::{ANSWER_TIMEOUT, DoctorJson, total_timeout};
use tandem_common::Action;
use tandem_common::env::clock;
use tandem_common::security::User;
use tandem_common::{Error, Result, Subject};

/// Any user may ask, because each check needs its own permission.
pub(crate) const ACTION: Action = Action("console:doctor/get");
/// The default of `max_lag`.
const LAG_MAX: Duration = Duration::from_secs(60);

/// This node's REST API, as the caller may use it.
struct LocalClient {
    dispatcher: Dispatcher,
    user: Option<Arc<User>>,
    answer_timeout: Duration,
    /// No answer is waited for beyond this.
    deadline: clock::Instant,
}

pub(super) async fn findings(app: App, call: Call) -> Result<Json<DoctorJson>> {
    let lag_max = call.params.time("max_lag")?.unwrap_or(LAG_MAX);
    let answer_timeout = call
        .params
        .time("answer_timeout")?
        .unwrap_or(ANSWER_TIMEOUT)
        .min(TIMEOUT_MAX);
    let user = if let Subject::User(user) = &call.context.subject {
        Some(Arc::clone(user))
    } else {
        None
    };
    let client = LocalClient {
        dispatcher: Dispatcher::new(app),
        user,
        answer_timeout,
        deadline: clock::now() + total_timeout(answer_timeout),
    };
    Json::ok(&tandem_doctor::diagnose(&client, lag_max).await?)
}

#[tandem_common::boxed]
impl Client for LocalClient {
    async fn fetch(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Vec<u8>> {
        let timeout = self
            .deadline
            .saturating_duration_since(clock::now())
            .min(self.answer_timeout);
        let body = body
            .map(|body| body.to_string().into_bytes())
            .unwrap_or_default();
        let answer = clock::timeout(
            timeout,
            ask(&self.dispatcher, self.user.clone(), method, path, body),
        )
        .await;
        let (status, body) = answer.unwrap_or_else(|| {
            Err(Error::Timeout {
                reason: "the node has not answered in time".to_owned(),
            })
        })?;
        if status < 400 {
            Ok(body)
        } else {
            Err(refusal(status, &body))
        }
    }
}

/// Serves a request of `user`, who has signed in already. Returns the status and the body.
#[tandem_common::boxed]
async fn ask(
    dispatcher: &Dispatcher,
    user: Option<Arc<User>>,
    method: &str,
    target: &str,
    body: Vec<u8>,
) -> Result<(u16, Vec<u8>)> {
    let params = Params::parse(target.split_once('?').map_or("", |(_, query)| query))?;
    let mut view = View::default();
    view.read(&params)?;
    let request = http::Request::builder()
        .method(method)
        .uri(target)
        .header(CONTENT_TYPE, "application/json")
        .extension(params)
        .body(())
        .map_err(|error| Error::illegal_argument(error.to_string()))?;
    let (head, ()) = request.into_parts();
    let outcome = dispatcher
        .route(head, Body::from(body), None, user, None)
        .await;
    let response = respond::response(outcome, &view).await;
    let status = response.status().as_u16();
    let Ok(collected) = response.into_body().collect().await;
    Ok((status, collected.to_bytes().to_vec()))
}
