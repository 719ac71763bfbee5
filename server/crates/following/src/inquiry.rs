//! Asks a leader about its index, briefly: one that is down must not hold up a promotion.

use super::CcrServices;
use super::leader::describe_request;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_proto::history::DescribeIndexResponse;
use tandem_state::{ClusterState, ReplicationEntry};

/// The timeout for asking the leader about an index.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(1);

/// Whether the leader's cluster answers a question about its index.
#[tandem_common::boxed]
pub(crate) async fn does_leader_answer(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
) -> bool {
    is_answer(describe_leader(services, state, entry).await.as_ref())
}

pub(crate) fn is_answer(described: Option<&Result<DescribeIndexResponse>>) -> bool {
    matches!(described, Some(Ok(_) | Err(Error::IndexNotFound { .. })))
}

/// Asks the leader about its index. Returns `None` if there is no connection, or no answer in time.
pub(crate) async fn describe_leader(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
) -> Option<Result<DescribeIndexResponse>> {
    let remote = services.remotes.get(state, &entry.leader_alias).ok()?;
    clock::timeout(
        DESCRIBE_LIMIT,
        remote.describe_index(describe_request(state, entry), DESCRIBE_LIMIT),
    )
    .await
}
