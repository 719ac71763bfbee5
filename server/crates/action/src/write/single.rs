//! `indices:data/write/{index,delete,update}`: one document, by the same path as a bulk of one.

use super::bulk::{self, BulkRequest, Origin};
use super::{DocumentWrite, WriteResponse, WriteResult};
use crate::{RefreshPolicy, Services, ShardsHeader};
use tandem_common::{Context, Error, Result};

/// One document to write.
#[derive(Clone, Debug)]
pub struct SingleWriteRequest {
    /// The document.
    pub write: DocumentWrite,
    /// When it becomes searchable.
    pub refresh: RefreshPolicy,
    /// `all`, or a number of copies that must be active first.
    pub wait_for_active_shards: Option<String>,
}

/// Writes the document. Deleting a missing document returns `not_found`, not an error.
///
/// # Errors
/// Any error that a bulk request reports for one item.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: SingleWriteRequest,
) -> Result<WriteResponse> {
    let bulk = BulkRequest {
        items: vec![request.write],
        refresh: request.refresh,
        wait_for_active_shards: request.wait_for_active_shards,
    };
    let mut bulk_response = bulk::run(services, context, bulk, Origin::Single).await?;
    let item = bulk_response
        .items
        .pop()
        .ok_or_else(|| Error::internal("the document was not answered for"))?;
    let mut response = item.outcome?;

    // Unlike in a bulk request, a single noop reports zero shards.
    if response.result == WriteResult::Noop {
        response.shards = ShardsHeader::default();
    }
    Ok(response)
}
