//! Renews and removes retention leases, and re-creates them while the history is still retained.

use super::guard::{self, CHANGES, Need};
use super::{elsewhere, shard_of};
use crate::action::Services;
use tandem_common::{Context, Error, Result, SeqNo};
use tandem_proto::history as wire;

/// Advances a retention lease. An expired one is re-created if all operations from its sequence number on are still retained.
///
/// # Errors
/// `retention_lease_not_found_exception` if the lease has expired and its operations are no longer retained.
#[tandem_common::boxed]
pub async fn renew(services: &Services, context: &Context, request: wire::RenewLeaseRequest) -> Result<wire::RenewLeaseResponse> {
    guard::check_lease(services, context, &request.lease_id)?;
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Permission(CHANGES))? {
        return calls.renew_lease(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let retaining = SeqNo(request.retaining_seq_no);
    match shard.renew_lease(&request.lease_id, retaining, &request.lease_source).await {
        Err(Error::RetentionLeaseNotFound { .. }) if shard.history().lowest_retained <= retaining => {
            shard.add_lease(&request.lease_id, retaining, &request.lease_source).await?;
        }
        // The lease has already advanced further. This is a late renewal, which is harmless.
        Err(Error::RetentionLeaseInvalid { .. }) => {}
        other => {
            other?;
        }
    }
    Ok(wire::RenewLeaseResponse {})
}

/// Removes a retention lease. A missing one is not an error.
#[tandem_common::boxed]
pub async fn remove(services: &Services, context: &Context, request: wire::RemoveLeaseRequest) -> Result<wire::RemoveLeaseResponse> {
    guard::check_lease(services, context, &request.lease_id)?;
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.remove_lease(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    match shard.remove_lease(&request.lease_id).await {
        Err(Error::RetentionLeaseNotFound { .. }) => Ok(()),
        other => other,
    }?;
    Ok(wire::RemoveLeaseResponse {})
}
