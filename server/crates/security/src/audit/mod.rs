//! The audit log.
//!
//! - *What it is*: one JSON line on standard error for each refusal, sign-in, administrative
//!   change, and read of a watched index.
//! - *Types to know*: [`AuditedChange`], [`RequestLine`], and one function for each other kind of
//!   event.
//! - **Invariants**: a line holds names, but no value of a request, and thus no secret. Log levels
//!   do not apply to it. Events that an outsider can cause are rate-limited, and the next line
//!   counts the suppressed ones. Changes are never suppressed.
//! - *How it fails*: a line that cannot be written is lost; the request goes on.
//! - *How it is tested*: unit tests of the filter and the limit; process tests read the log.

mod actions;
mod change;
mod event;
mod reads;

pub use actions::is_audited;
pub use change::{AuditedChange, ChangeOutcome};
pub use reads::{index_read, watches_reads};

use event::{Category, Event};
use serde_json::{Value, json};
use std::net::IpAddr;
use tandem_common::audit_trail::{AuditDetails, Forwarding};
use tandem_common::security::User;
use tandem_common::{Context, Subject};
use tandem_state::ClusterState;
use tandem_state::security::{Change, SecurityDocument};

/// The attribute of an impersonated user that holds the name of the real user.
pub(crate) const IMPERSONATED_BY: &str = "attr.impersonation.by";

/// The REST request that an event is about.
#[derive(Clone, Copy, Debug)]
pub struct RequestLine<'a> {
    /// The method.
    pub method: &'a str,
    /// The path, without the query.
    pub path: &'a str,
}

/// The audit configuration of a new cluster.
pub fn default_config() -> Value {
    json!({
        "enabled": true,
        "audit": {
            "enable_rest": true,
            "disabled_rest_categories": [],
            "enable_transport": true,
            "disabled_transport_categories": [],
            "ignore_users": [],
            "ignore_requests": [],
        },
        "compliance": {"enabled": true, "internal_config": true, "write_ignore_users": []},
    })
}

/// Records that a request was refused for lack of these actions. `indices` is the expression as the
/// user wrote it.
pub fn missing_privileges(
    state: &ClusterState,
    context: &Context,
    actions: &[&str],
    indices: &[String],
) {
    let mut event = Event::new(Category::MissingPrivileges)
        .subject(&context.subject)
        .text("audit_request_privilege", &actions.join(","));
    if !indices.is_empty() {
        event = event.list("audit_trace_indices", indices);
    }
    event
        .text("audit_transport_request_type", context.action.0)
        .record(state);
}

/// Records a refused TLS handshake or gRPC call.
pub fn refused_peer(address: Option<IpAddr>, reason: &str) {
    Event::new(Category::SslException)
        .address(address)
        .text("audit_request_exception_stacktrace", reason)
        .write();
}

/// Records a request whose sender could not be signed in.
pub(crate) fn failed_login(
    state: &ClusterState,
    line: RequestLine<'_>,
    address: Option<IpAddr>,
    name: Option<&str>,
    reason: &str,
) {
    let event = Event::new(Category::FailedLogin)
        .request(line)
        .address(address);
    event
        .text(event::USER, name.unwrap_or("<NONE>"))
        .text("audit_reason", reason)
        .record(state);
}

/// Records a request with a header that only the cluster itself may set.
pub(crate) fn bad_headers(state: &ClusterState, line: RequestLine<'_>, address: Option<IpAddr>) {
    Event::new(Category::BadHeaders)
        .request(line)
        .address(address)
        .record(state);
}

/// Records a sign-in through `domain`.
pub(crate) fn authenticated(
    state: &ClusterState,
    line: RequestLine<'_>,
    user: &User,
    domain: &str,
) {
    Event::new(Category::Authenticated)
        .request(line)
        .user(user)
        .text("audit_authentication_domain", domain)
        .record(state);
}

/// Records a refused attempt to impersonate `target`.
pub(crate) fn refused_impersonation(
    state: &ClusterState,
    line: RequestLine<'_>,
    user: &User,
    target: &str,
) {
    let event = Event::new(Category::MissingPrivileges)
        .request(line)
        .user(user);
    event
        .text(
            "audit_request_privilege",
            &format!("impersonate as [{target}]"),
        )
        .record(state);
}

/// Records changes of the security document. `state` is the state before the changes, so that
/// disabling the audit log is still logged.
pub fn security_changed(
    state: &ClusterState,
    context: &Context,
    before: &SecurityDocument,
    changes: &[Change],
) {
    for change in changes {
        let (kind, name) = change.target();
        let event = Event::new(Category::SecurityWrite)
            .subject(&context.subject)
            .text("audit_request_privilege", context.action.0);
        let event = event
            .text("audit_trace_doc_id", kind)
            .text("audit_security_entry", name);
        event
            .text("audit_compliance_operation", change.operation(before))
            .record(state);
    }
}

/// Records that the security document was exported with its secrets.
pub fn security_exported(state: &ClusterState, context: &Context) {
    Event::new(Category::SecurityRead)
        .subject(&context.subject)
        .text("audit_request_privilege", context.action.0)
        .record(state);
}

impl Event {
    /// Adds the fields that say which request the event belongs to.
    fn origin(self, details: &AuditDetails) -> Self {
        let mut event = self.value("audit_request_id", details.request_id);
        if let Some((method, path)) = &details.request_line {
            event = event.request(RequestLine { method, path });
        }
        match details.forwarding {
            Some(Forwarding::Sent) => event.text("audit_forwarding", "sent"),
            Some(Forwarding::Received) => event.text("audit_forwarding", "received"),
            None => event,
        }
    }

    fn subject(self, subject: &Subject) -> Self {
        match subject {
            Subject::User(user) => self.user(user),
            Subject::RemoteCluster { name, .. } => {
                self.text(event::USER, &format!("remote:{name}"))
            }
            Subject::Node => self.text(event::USER, "<NODE>"),
            Subject::Everyone => self.text(event::USER, "<NONE>"),
        }
    }
}
