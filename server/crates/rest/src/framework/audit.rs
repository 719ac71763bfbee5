//! Audits a request that the guard has passed, whether a client or the other cluster has sent it.

use super::call::index_parts;
use super::respond::Response;
use crate::forwarding::Origin;
use crate::{App, Call};
use tandem_common::audit_trail::{AuditDetails, AuditTrail, Forwarding};
use tandem_common::{Error, Result, Subject};
use tandem_security::audit::{self, AuditedChange, ChangeOutcome};

/// Gives the request a trail if it needs one. Returns its record if it is a change.
pub(super) fn begin(app: &App, origin: &Origin, call: &mut Call) -> Option<Box<AuditedChange>> {
    if !matches!(call.context.subject, Subject::User(_)) {
        return None;
    }
    let state = app.services.cluster.state();
    let is_change = audit::is_audited(origin.method.as_str(), call.context.action.0);
    if !is_change && !audit::watches_reads(&state) {
        return None;
    }
    let path = origin.uri.path();
    // A pipeline or a group may be named `_plan` too.
    let is_plan = path.ends_with("/_plan") && call.values.values().all(|value| value != "_plan");
    let names = call
        .values
        .iter()
        .filter(|(kind, _)| !matches!(**kind, "index" | "provided_index"));
    call.context.audit = AuditTrail::new(AuditDetails {
        request_id: call.context.task,
        request_line: Some((origin.method.to_string(), path.to_owned())),
        expression: index_parts(call.value("index")),
        subjects: names.map(|(kind, name)| format!("{kind}:{name}")).collect(),
        // Only the routes that have a dry run accept the parameter.
        is_dry_run: is_plan || matches!(call.params.bool("dry_run", false), Ok(true)),
        is_background: matches!(call.params.bool("wait_for_completion", true), Ok(false)),
        forwarding: origin.is_forwarded.then_some(Forwarding::Received),
        ..AuditDetails::default()
    });
    is_change.then(|| Box::new(AuditedChange::begin(&state, &call.context)))
}

/// Records a change with its response.
pub(super) fn end(mut change: AuditedChange, result: &Result<Response>) {
    let status = result.as_ref().map_or_else(Error::status, Response::status);
    change.add_number("audit_response_status", status.into());
    if let Err(error) = result {
        change.add_error(error);
    }
    let body = result
        .as_ref()
        .ok()
        .and_then(Response::json_bytes)
        .unwrap_or_default();
    let outcome = match status {
        500.. => ChangeOutcome::Unknown,
        400..500 => ChangeOutcome::Refused,
        _ if change.trail().with(|details| details.is_dry_run) == Some(true) => {
            ChangeOutcome::Success
        }
        _ if body.starts_with(br#"{"acknowledged":false"#) => ChangeOutcome::Unacknowledged,
        _ if change.trail().with(|details| details.is_background) == Some(true) => {
            ChangeOutcome::Started
        }
        _ => ChangeOutcome::Success,
    };
    change.end(outcome);
}
