//! The record of one change: who asked for which action on what, and how it ended.

use super::actions;
use super::event::{Category, Event, LIST_ITEMS_MAX};
use std::sync::Arc;
use tandem_common::audit_trail::{AuditDetails, AuditTrail, Forwarding};
use tandem_common::{Action, Context, Error, Result};
use tandem_state::ClusterState;
use tandem_state::security::SecurityDocument;

/// How a change has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    /// It is done.
    Success,
    /// It goes on in the background.
    Started,
    /// The response does not acknowledge it.
    Unacknowledged,
    /// The response is a 4xx.
    Refused,
    /// Its work has failed or was cancelled, perhaps after a part of it.
    Failure,
    /// It may take effect or not, as after a timeout.
    Unknown,
}

impl ChangeOutcome {
    fn name(self) -> &'static str {
        match self {
            Self::Success => "success",
            Self::Started => "started",
            Self::Unacknowledged => "unacknowledged",
            Self::Refused => "refused",
            Self::Failure => "failure",
            Self::Unknown => "unknown",
        }
    }
}

/// A change in progress. It is recorded when it is dropped, so a client that hangs up cannot keep
/// it out of the log.
pub struct AuditedChange {
    /// The configuration from before the change, which may turn the log off.
    security: Option<Arc<SecurityDocument>>,
    context: Context,
    outcome: ChangeOutcome,
    error_type: Option<String>,
    numbers: Vec<(&'static str, u64)>,
}

impl AuditedChange {
    /// Begins the record of a request, or of work that outlives it.
    pub fn begin(state: &ClusterState, context: &Context) -> Self {
        Self {
            security: state.security.clone(),
            context: context.clone(),
            outcome: ChangeOutcome::Unknown,
            error_type: None,
            numbers: Vec::new(),
        }
    }

    /// Begins the record of what a policy does for the user of `context`.
    pub fn by_policy(
        state: &ClusterState,
        context: &Context,
        action: Action,
        policy: &str,
    ) -> Self {
        let audit = AuditTrail::new(AuditDetails {
            request_id: context.task,
            ..AuditDetails::default()
        });
        audit.add_subject("policy", policy);
        Self::begin(
            state,
            &Context {
                action,
                audit,
                ..context.clone()
            },
        )
    }

    /// Begins the record of what the other cluster of a pair asks for outside REST, for the user of
    /// `context`.
    pub fn from_peer(state: &ClusterState, context: &Context, action: Action) -> Self {
        let details = AuditDetails {
            request_id: context.task,
            forwarding: Some(Forwarding::Received),
            ..AuditDetails::default()
        };
        Self::begin(
            state,
            &Context {
                action,
                audit: AuditTrail::new(details),
                ..context.clone()
            },
        )
    }

    /// The trail that takes the subjects of the change.
    pub fn trail(&self) -> &AuditTrail {
        &self.context.audit
    }

    /// Adds a numeric field.
    pub fn add_number(&mut self, field: &'static str, number: u64) {
        self.numbers.push((field, number));
    }

    /// Adds the type of an error. Its reason is left out, because it may quote the request.
    pub fn add_error(&mut self, error: &Error) {
        self.error_type = Some(error.type_name().to_owned());
    }

    /// Records the change.
    pub fn end(mut self, outcome: ChangeOutcome) {
        if outcome == ChangeOutcome::Failure {
            // The line of the response must not contradict this one.
            self.trail().mark_failed();
        }
        self.outcome = outcome;
    }

    /// Records the result of background work.
    pub fn end_with<T>(mut self, result: &Result<T>) {
        let Err(error) = result else {
            return self.end(ChangeOutcome::Success);
        };
        self.add_error(error);
        self.end(if error.status() < 500 {
            ChangeOutcome::Failure
        } else {
            ChangeOutcome::Unknown
        });
    }
}

impl Drop for AuditedChange {
    fn drop(&mut self) {
        let Some(security) = &self.security else {
            return;
        };
        let Context {
            subject,
            action,
            audit,
            ..
        } = &self.context;
        let details = audit.with(|details| details.clone()).unwrap_or_default();
        let outcome = if details.has_failed {
            ChangeOutcome::Failure
        } else {
            self.outcome
        };
        let category = if outcome == ChangeOutcome::Refused {
            Category::ChangeRefused
        } else {
            actions::category(action.0)
        };
        let mut event = Event::new(category)
            .origin(&details)
            .subject(subject)
            .text("audit_request_privilege", action.0)
            .text("audit_outcome", outcome.name())
            .value("audit_dry_run", details.is_dry_run)
            .list("audit_trace_indices", &details.expression);
        if let Some(error_type) = &self.error_type {
            event = event.text("audit_error_type", error_type);
        }
        for (field, number) in &self.numbers {
            event = event.value(field, *number);
        }
        // Log collectors cut long lines, so many names take several.
        let indices = Vec::from_iter(details.indices);
        let subjects = Vec::from_iter(details.subjects);
        for line in 0..indices
            .len()
            .max(subjects.len())
            .div_ceil(LIST_ITEMS_MAX)
            .max(1)
        {
            let first = line * LIST_ITEMS_MAX;
            let part = event.clone().list(
                "audit_trace_resolved_indices",
                indices.get(first..).unwrap_or_default(),
            );
            part.list("audit_subjects", subjects.get(first..).unwrap_or_default())
                .record_under(security);
        }
    }
}
