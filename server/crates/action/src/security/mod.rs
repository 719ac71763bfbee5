//! The security API: reads and changes the security document, and creates it with the cluster.
//!
//! Every change goes through [`edit::edit`], which keeps callers below the admin level from gaining
//! it, and administrators from locking themselves out. No function here returns a hash or a key,
//! except [`transfer::export`].

pub mod account;
mod bootstrap;
pub mod caller;
pub mod configs;
mod edit;
mod entries;
mod lockout;
pub mod reset;
pub mod resources;
pub mod service_accounts;
mod shape;
pub mod tenancy;
pub mod tokens;
pub mod transfer;
mod users;

pub use bootstrap::given_password;
pub use bootstrap::open;
pub use edit::needs_admin_level;
pub use entries::Kind;
pub use users::LiveTokens;

use super::Services;
use super::ask::{STATS_TIMEOUT, ask};
use serde_json::Value;
use std::fmt;
use std::sync::Arc;
use tandem_common::{Context, Error, Result};
use tandem_state::security::SecurityDocument;

/// The outcome of a change, in OpenSearch's words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// 200 or 201.
    pub status: u16,
    /// What was done.
    pub message: String,
}

impl Reply {
    fn ok(message: impl Into<String>) -> Self {
        Self {
            status: 200,
            message: message.into(),
        }
    }
}

/// An error of the security API. OpenSearch renders these differently from its usual errors.
#[derive(Clone, Debug, PartialEq)]
pub enum Refusal {
    /// An HTTP status with a message.
    Status(u16, String),
    /// A bad body: the reason, and the keys that it concerns.
    Body(String, Vec<(String, Value)>),
    /// A failure of the cluster.
    Failed(Box<Error>),
}

impl Refusal {
    fn bad(message: impl Into<String>) -> Self {
        Self::Status(400, message.into())
    }

    /// The refusal for a caller below the admin level.
    pub fn denied() -> Self {
        Self::Status(403, "Access denied".into())
    }

    /// The refusal of a body for a reason that needs no details.
    pub fn body(reason: impl Into<String>) -> Self {
        Self::Body(reason.into(), Vec::new())
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self::Failed(Box::new(error))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(_, message) => f.write_str(message),
            Self::Body(reason, details) => {
                f.write_str(reason)?;
                details.iter().try_for_each(|(key, value)| {
                    write!(f, ", {key}: {}", value.get("keys").unwrap_or(value))
                })
            }
            Self::Failed(error) => write!(f, "{error}"),
        }
    }
}

/// Clears the cached credentials of one user, or of all, on every node.
///
/// # Errors
/// A node did not confirm it.
#[tandem_common::boxed]
pub async fn flush_cache(
    services: &Services,
    context: &Context,
    user: Option<String>,
) -> Result<()> {
    let state = services.cluster.state();
    let request = FlushCredentials(user);
    let asked: Vec<_> = state
        .nodes
        .keys()
        .map(|node| ask(services, context, node, request.clone(), STATS_TIMEOUT))
        .collect();
    tandem_common::join_all(asked).await.into_iter().collect()
}

/// Starts the background tasks, once the node has joined its cluster.
pub fn start(services: &Services) {
    if !services.authenticator.is_enabled() {
        return;
    }
    let own = services.clone();
    services.tasks.spawn("security", async move {
        Box::pin(bootstrap::run(&own)).await;
        Box::pin(reset::watch(&own)).await;
    });
}

/// Starts fetching the keys of token issuers. It does not wait for the join, because a node without
/// a cluster signs users in too.
pub fn start_key_refresh(services: &Services) {
    if services.authenticator.is_enabled() {
        let own = services.clone();
        services.tasks.spawn("provider-keys", async move {
            own.authenticator.refresh_keys(&own.cluster).await
        });
    }
}

/// Returns this node's copy of the document.
fn document(services: &Services) -> Result<Arc<SecurityDocument>, Refusal> {
    services
        .cluster
        .state()
        .security
        .clone()
        .ok_or_else(not_initialized)
}

fn not_initialized() -> Refusal {
    Refusal::Status(500, "Security index not initialized".into())
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Clears the cached credentials of one user, or of all.
    FlushCredentials(user: Option<String>) -> (), "Security/FlushCache" => "Security/Done" {
        services.authenticator.flush(user.as_deref());
        Ok(())
    }
}
