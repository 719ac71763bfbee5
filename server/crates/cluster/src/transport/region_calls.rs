//! The client of a remote cluster's `Region` service: moments, votes and forwarded writes.
//!
//! Calls are never retried here. A lease is timed from when its request was sent, and a write may
//! already have been applied, so only the caller can decide to retry.

use super::channels::unary;
use super::history_calls::HistoryCalls;
use super::link::Link;
use super::remote_cluster::RemoteCluster;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_proto::region as wire;
use tandem_proto::region::RegionClient;

type Client = RegionClient;

impl RemoteCluster {
    /// Asks the leader of a group for a moment.
    #[tandem_common::boxed]
    pub async fn take_moment(
        &self,
        request: wire::TakeMomentRequest,
        limit: Duration,
    ) -> Result<wire::TakeMomentResponse> {
        self.call_region(limit, request, async |mut client: Client, request| {
            client.take_moment(request).await
        })
        .await
    }

    /// Long-polls the leader of a group for its metadata.
    #[tandem_common::boxed]
    pub async fn watch_group(
        &self,
        request: wire::WatchGroupRequest,
        limit: Duration,
    ) -> Result<wire::WatchGroupResponse> {
        self.call_region(limit, request, async |mut client: Client, request| {
            client.watch_group(request).await
        })
        .await
    }

    /// Asks a voter to renew the lead.
    #[tandem_common::boxed]
    pub async fn renew(
        &self,
        request: wire::RenewRequest,
        limit: Duration,
    ) -> Result<wire::RenewResponse> {
        self.call_over(
            HistoryCalls::link_for_votes,
            limit,
            request,
            async |mut client: Client, request| client.renew(request).await,
        )
        .await
    }

    /// Asks a voter for its vote in a new epoch.
    #[tandem_common::boxed]
    pub async fn take(
        &self,
        request: wire::TakeRequest,
        limit: Duration,
    ) -> Result<wire::TakeResponse> {
        self.call_over(
            HistoryCalls::link_for_votes,
            limit,
            request,
            async |mut client: Client, request| client.take(request).await,
        )
        .await
    }

    /// Sends the writes for one shard to the leader of its index.
    #[tandem_common::boxed]
    pub async fn forward(
        &self,
        request: wire::ForwardRequest,
        limit: Duration,
    ) -> Result<wire::ForwardResponse> {
        self.call_region(limit, request, async |mut client: Client, request| {
            client.forward(request).await
        })
        .await
    }

    /// Asks the other cluster for its part in an operation.
    #[tandem_common::boxed]
    pub async fn operate(
        &self,
        request: wire::OperateRequest,
        limit: Duration,
    ) -> Result<wire::OperateResponse> {
        self.call_region(limit, request, async |mut client: Client, request| {
            client.operate(request).await
        })
        .await
    }

    /// Has the other cluster of a standby group run a REST request, or catch up.
    #[tandem_common::boxed]
    pub async fn relay(
        &self,
        request: wire::RelayRequest,
        limit: Duration,
    ) -> Result<wire::RelayResponse> {
        self.call_region(limit, request, async |mut client: Client, request| {
            client.relay(request).await
        })
        .await
    }

    /// Makes one call. `limit` includes the time to connect.
    async fn call_region<Q, A>(
        &self,
        limit: Duration,
        message: Q,
        rpc: impl AsyncFnOnce(
            Client,
            tonic::Request<Q>,
        ) -> std::result::Result<tonic::Response<A>, tonic::Status>,
    ) -> Result<A> {
        self.call_over(|calls| calls.link.clone(), limit, message, rpc)
            .await
    }

    async fn call_over<Q, A>(
        &self,
        choose_link: fn(&HistoryCalls) -> Link,
        limit: Duration,
        message: Q,
        rpc: impl AsyncFnOnce(
            Client,
            tonic::Request<Q>,
        ) -> std::result::Result<tonic::Response<A>, tonic::Status>,
    ) -> Result<A> {
        let alias = self.alias();
        let deadline = clock::now() + limit;
        let connections_before = self.contact().connects;
        let connected = clock::timeout(limit, self.calls()).await;
        let calls = connected.unwrap_or_else(|| {
            Err(Error::unreachable(format!(
                "[{alias}] cannot be reached in time"
            )))
        })?;
        let left = deadline.saturating_duration_since(clock::now());
        let link = choose_link(&calls).with_compressed_requests();
        // A long poll or a forwarded write would otherwise stay with a silent node until the
        // connection's keepalive fails.
        let outcome = tokio::select! {
            biased;
            outcome = unary(link, calls.address(), &calls.identity, left, message, rpc) => outcome,
            error = self.until_silent(&calls) => Err(error),
        };
        // Over a long distance, the handshakes leave the first call too little time. The next one
        // must not begin them again.
        if calls.connection > connections_before && matches!(outcome, Err(Error::Timeout { .. })) {
            return outcome;
        }
        self.noted(&calls, outcome).await
    }
}
