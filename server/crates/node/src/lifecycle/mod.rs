//! Index state management: policies that roll over, change and delete indices as they age.
//!
//! - *What it is*: the actions of `_plugins/_ism` ([`policies`], [`managed`]), and the loop on the
//!   cluster manager that runs the policies.
//! - *Types to know*: `Policy` (parsed), `Plan` (what an index does next), and in the cluster state
//!   `ManagedIndex`.
//! - **Invariants**: all progress is in the cluster state, and changes by compare-and-set. An
//!   action records its start before it changes anything, and is idempotent, so a new cluster
//!   manager simply continues.
//! - *How it fails*: an action is retried as its policy specifies, and then its index waits for
//!   `_plugins/_ism/retry`.
//! - *How it is tested*: parsing and plans by table-driven tests; the API by scenarios; followers
//!   and failover by process tests.

mod actions;
mod conditions;
pub mod managed;
mod notification;
mod plan;
pub mod policies;
mod policy;
mod rollover;
mod run;
mod scheduler;
mod shrink;
mod templates;
mod write_index;

pub(crate) use scheduler::start;

use std::sync::Arc;
use tandem_action::Services;
use tandem_common::security::User;
use tandem_common::{Action, Context, Result, Subject};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::lifecycle::LifecycleCommand;

/// The index permission that managing an index needs.
const MANAGE: Action = Action("indices:admin/opensearch/ism/managedindex");

async fn submit(
    services: &Services,
    context: &Context,
    command: LifecycleCommand,
) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .submit(context, Command::Lifecycle(Box::new(command)))
        .await
}

fn user_of(context: &Context) -> Option<User> {
    if let Subject::User(user) = &context.subject {
        Some(User::clone(user))
    } else {
        None
    }
}

/// Returns a background context with the permissions of the stored user, or with those of the node
/// if there is no user.
fn context_of(user: Option<&User>) -> Context {
    Context {
        subject: user.map_or(Subject::Node, |user| Subject::User(Arc::new(user.clone()))),
        ..Context::background(MANAGE)
    }
}
