//! Decides whether a user may read an index, and which of its documents and fields are hidden.
//!
//! An action first narrows its expression with `access::cut`, so that a forbidden index looks like
//! a missing one. Then every request to a shard gets its restriction from [`admit`], which
//! authorizes the concrete index again.

use super::lookups;
use crate::Services;
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::json::to_bytes;
use tandem_common::security::Restrictions;
use tandem_common::{Context, Error, Result, Subject};
use tandem_query::Restriction;
use tandem_security::{access, audit};
use tandem_state::IndexMetadata;

/// The permission to search an index.
pub(super) const SEARCH: &str = "indices:data/read/search";

/// Requires `action` on an index, and returns the user's document and field restrictions on it.
///
/// # Errors
/// `security_exception`.
pub(super) async fn admit(
    services: &Services,
    context: &Context,
    action: &str,
    index: &IndexMetadata,
) -> Result<Option<Arc<Restriction>>> {
    access::require_index(&services.access, context, &[action], &index.name)?;
    audit::index_read(&services.cluster.state(), context, action, &index.name);
    match access::restrictions(&services.access, context, index)? {
        Some(rules) => resolved(services, context, index, rules).await.map(Some),
        None => Ok(None),
    }
}

/// Resolves the lookups in the queries of a role. This runs as the node, because the user may not
/// be allowed to read those documents.
#[tandem_common::boxed]
async fn resolved(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    rules: Arc<Restrictions>,
) -> Result<Arc<Restriction>> {
    let mut search = Restriction::references_of(&rules).map_err(Restriction::failed)?;
    if !rules.dls.is_empty() {
        let as_node = Context {
            subject: Subject::Node,
            ..context.clone()
        };
        lookups::resolve_in(services, &as_node, &[&index.name], &[], &mut search)
            .await
            .map_err(Restriction::failed)?;
        Arc::make_mut(&mut search.resolved).refuses_expensive = false;
    }
    Ok(Arc::new(Restriction {
        rules,
        resolved: search.resolved,
    }))
}

/// Whether an error concerns the user rather than a shard, so that it fails the whole request.
pub(super) fn is_refusal(error: &Error) -> bool {
    error.is_security_refusal()
}

/// Fails with the first refusal among the answers of several nodes.
pub(super) fn none_refused<T>(responses: &[Result<T>]) -> Result<()> {
    responses
        .iter()
        .filter_map(|response| response.as_ref().err())
        .find(|error| is_refusal(error))
        .map_or(Ok(()), |error| Err(error.clone()))
}

/// Encodes a restriction for a request to another node; empty for none.
pub(super) fn to_wire(restriction: Option<&Arc<Restriction>>) -> Result<Bytes> {
    restriction.map_or_else(|| Ok(Bytes::new()), to_bytes)
}

pub(super) fn from_wire(bytes: &Bytes) -> Result<Option<Arc<Restriction>>> {
    if bytes.is_empty() {
        Ok(None)
    } else {
        crate::decode::decode(bytes).map(Some)
    }
}
