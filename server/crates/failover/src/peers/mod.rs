//! The other clusters of groups and operations: which connection reaches each (`connections`), and
//! what they ask of each other (`calls`).

pub(crate) mod allowlists;
pub(crate) mod calls;
mod connections;
pub(crate) mod losses;
pub(crate) mod pair;
pub(crate) mod replay;
pub(crate) mod revocation;
pub(crate) mod split_brain;

pub(crate) use connections::{
    connection_for, connection_to, describe, forget, identify, is_replaced, reach,
};

use std::sync::Arc;
use tandem_common::security::User;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_security::forwarded;

/// Returns a user who has just signed in here, as it is sent to the other cluster of the pair.
pub(crate) fn forwarded_user(services: &CcrServices, user: &User) -> Arc<User> {
    Arc::new(forwarded::with_digest(
        &services.access,
        &services.cluster.state(),
        user,
    ))
}

/// Makes an idempotent call, and repeats it once after a connection error: only a call reveals that
/// an idle connection is broken.
pub(crate) async fn retry_once<T, F: Future<Output = Result<T>>>(
    call: impl Fn() -> F,
) -> Result<T> {
    match call().await {
        Err(Error::ConnectTransport { .. }) => call().await,
        outcome => outcome,
    }
}
