//! The `notification` of a policy: which executions its channel is told of.

use super::definition::{flag, object};
use crate::Services;
use crate::notifications::Recipient;
use crate::notifications::events::Event;
use serde_json::{Value, json};
use tandem_common::{Context, Result};
use tandem_state::snapshot_policies::{Execution, ExecutionStatus, Workflow};

/// Each condition, and whether it is on by default.
const CONDITIONS: [(&str, bool); 4] = [
    ("creation", true),
    ("deletion", false),
    ("failure", false),
    ("time_limit_exceeded", false),
];

pub(super) struct Notification {
    recipient: Recipient,
    conditions: Vec<&'static str>,
}

impl Notification {
    /// Returns `None` for a policy without one.
    pub(super) fn of(policy: &Value) -> Result<Option<Self>> {
        let Some(notification) = policy.get("notification") else {
            return Ok(None);
        };
        object(notification, "notification", &["channel", "conditions"])?;
        let given = &notification["conditions"];
        let mut conditions = Vec::new();
        if !given.is_null() {
            object(given, "conditions", &CONDITIONS.map(|(name, _)| name))?;
        }
        for (name, default) in CONDITIONS {
            if flag(given, name, default)? {
                conditions.push(name);
            }
        }
        Ok(Some(Self {
            recipient: Recipient::of_channel(&notification["channel"])?,
            conditions,
        }))
    }

    /// Tells the channel of an execution that has ended, if it wants to know.
    pub(super) fn tell(
        self,
        services: &Services,
        context: Context,
        policy: &str,
        workflow: Workflow,
        execution: &Execution,
    ) {
        let (condition, kind, title) = match (execution.status, workflow) {
            (ExecutionStatus::Success, Workflow::Creation) => (
                "creation",
                "snapshot_policy_creation",
                "A snapshot policy has taken a snapshot",
            ),
            (ExecutionStatus::Success, Workflow::Deletion) => (
                "deletion",
                "snapshot_policy_deletion",
                "A snapshot policy has deleted snapshots",
            ),
            (ExecutionStatus::Failed, _) => (
                "failure",
                "snapshot_policy_failure",
                "A snapshot policy has failed",
            ),
            (ExecutionStatus::TimeLimitExceeded, _) => (
                "time_limit_exceeded",
                "snapshot_policy_time_limit",
                "A snapshot policy is late",
            ),
            (ExecutionStatus::InProgress | ExecutionStatus::Retrying, _) => return,
        };
        if self.conditions.contains(&condition) {
            let cause = execution
                .cause
                .as_ref()
                .map(|cause| format!(" Cause: {cause}"))
                .unwrap_or_default();
            let text = format!("Policy [{policy}]: {}{cause}", execution.message);
            let details = json!({"policy": policy, "snapshot": execution.snapshot, "reason": execution.cause});
            self.recipient.post(
                services,
                context,
                Event {
                    kind,
                    title,
                    text,
                    details,
                }
                .message(services),
            );
        }
    }
}
