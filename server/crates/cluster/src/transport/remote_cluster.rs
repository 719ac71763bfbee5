//! One connection per remote cluster alias, opened on first use and reopened at the next address
//! after a failure. In `sniff` mode the addresses are the seeds and the nodes that the remote
//! cluster reports. In `proxy` mode there is only one address.

mod registry;

pub use registry::RemoteClusters;

use super::channels::{Identity, connect, connect_remote_when_called};
use super::history_calls::HistoryCalls;
use super::lanes::Lanes;
use super::link::Link;
use super::remote_probe::{self, OtherService};
use super::remote_settings::{RemoteMode, RemoteSettings};
use futures::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::net::ByteCounts;
use tandem_common::{Backoff, Error, Result, feature_level, log, retry};
use tandem_proto::history as wire;
use tandem_proto::shard::{AskRequest, AskResponse};
use tandem_state::ClusterState;
use tandem_state::known_remotes::KnownRemote;
use tandem_state::trust::trusted_clusters;
use tandem_tls::{Dialer, RemoteTrust, Tls};
use tonic::transport::Channel;

/// The backoff after no address could be reached.
const RECONNECT_WAIT: Duration = Duration::from_millis(500);
/// The maximum jitter added to the backoff, so that nodes disconnected together do not all
/// reconnect at once.
const RECONNECT_SPREAD: Duration = Duration::from_millis(500);

/// How long an address may be silent before others are tried beside it, and how many those are.
const HEAD_START: Duration = Duration::from_secs(1);
const PARALLEL_CONNECTS: usize = 16;

/// How often the remote node addresses are fetched again. Over time, all the original nodes may be
/// replaced.
const NODES_INTERVAL: Duration = Duration::from_secs(30);

/// Timeout for the `DescribeCluster` handshake.
const GREETING_LIMIT: Duration = Duration::from_secs(5);

/// Timeout for the connection test during a settings update.
const TEST_LIMIT: Duration = Duration::from_secs(2);

/// A remote cluster.
pub struct RemoteCluster {
    alias: String,
    settings: RemoteSettings,
    dialer: Dialer,
    cluster_uuid: String,
    cluster_name: String,
    connection: tokio::sync::Mutex<Connection>,
    contact: Mutex<Contact>,
    nodes: Mutex<Nodes>,
    /// The connections to nodes that have lost their cluster, while calls are open on them.
    left: Mutex<Vec<Weak<Lanes>>>,
    counts: Arc<ByteCounts>,
}

#[derive(Default)]
struct Connection {
    calls: Option<HistoryCalls>,
    /// When the last attempt to connect failed, and why.
    failure: Option<(Instant, Error)>,
    /// Index of the address to try first, modulo the number of addresses.
    next: usize,
}

/// The node addresses that the remote cluster last reported.
#[derive(Default)]
struct Nodes {
    addresses: Vec<String>,
    /// When the addresses were last requested.
    asked: Option<Instant>,
    /// What the cluster state has, which outlasts a restart.
    stored: Option<Arc<KnownRemote>>,
}

impl Nodes {
    /// Returns all known addresses, seeds first.
    fn after(&self, seeds: &[String]) -> Vec<String> {
        let stored = self
            .stored
            .iter()
            .flat_map(|stored| &stored.addresses)
            .filter(|node| !self.addresses.contains(node));
        let others = self
            .addresses
            .iter()
            .chain(stored)
            .filter(|node| !seeds.contains(node));
        seeds.iter().chain(others).cloned().collect()
    }
}

/// The status of the connection to a remote cluster.
#[derive(Clone, Debug, Default)]
pub struct Contact {
    /// Whether a connection is open, as last observed.
    pub is_connected: bool,
    /// How many connections were made.
    pub connects: u64,
    /// The round-trip time of the last successful `DescribeCluster` request.
    pub round_trip: Option<Duration>,
    /// The last error and its time, in epoch milliseconds.
    pub failure: Option<(Error, i64)>,
}

/// Why no connection to an address was made.
enum OpenFailure {
    Unavailable(Error),
    WrongService(OtherService),
}

impl OpenFailure {
    fn into_error(self, address: &str) -> Error {
        match self {
            OpenFailure::Unavailable(error) => error,
            OpenFailure::WrongService(service) => {
                Error::unreachable(format!("[{address}] {service}"))
            }
        }
    }
}

impl RemoteCluster {
    fn new(
        state: &ClusterState,
        alias: String,
        settings: RemoteSettings,
        tls: Option<&Arc<Tls>>,
    ) -> Self {
        let tls = if settings.is_plain { None } else { tls };
        let dialer = tls.map_or(Dialer::Plain, |tls| {
            let trust = RemoteTrust {
                fingerprints: settings.fingerprints.clone(),
                trusted_cas: settings.trusted_cas.clone(),
                server_name: settings.server_name.clone(),
                known: trusted_clusters(state)
                    .values()
                    .map(|cluster| cluster.certificates.clone())
                    .collect(),
            };
            Dialer::Remote(Arc::clone(tls), Arc::new(trust))
        });
        Self {
            alias,
            settings,
            dialer,
            cluster_uuid: state.cluster_uuid.clone(),
            cluster_name: state.cluster_name.clone(),
            connection: tokio::sync::Mutex::default(),
            contact: Mutex::default(),
            nodes: Mutex::default(),
            left: Mutex::default(),
            counts: Arc::default(),
        }
    }

    /// Returns what is stored about the cluster behind this connection.
    pub fn known<'a>(&self, state: &'a ClusterState) -> Option<&'a Arc<KnownRemote>> {
        state
            .known_remotes
            .get(&self.alias)
            .filter(|known| known.seeds == self.settings.addresses)
    }

    fn load_addresses(&self, state: &ClusterState) {
        if self.settings.mode == RemoteMode::Sniff {
            self.nodes.lock().stored = self.known(state).cloned();
        }
    }

    /// Continues the counters of `replaced`. The bytes are shared and not copied, because a long
    /// poll may still be open there.
    fn with_counters_of(self, replaced: &Self) -> Self {
        let contact = Contact {
            connects: replaced.contact.lock().connects,
            ..Contact::default()
        };
        Self {
            contact: Mutex::new(contact),
            counts: Arc::clone(&replaced.counts),
            ..self
        }
    }

    /// Whether this cluster's UUID and its trusted clusters are unchanged since the connection was
    /// set up.
    fn is_current(&self, state: &ClusterState) -> bool {
        let trusts_same = match &self.dialer {
            Dialer::Remote(_, trust) => trust.known.iter().eq(trusted_clusters(state)
                .values()
                .map(|cluster| &cluster.certificates)),
            _ => true,
        };
        trusts_same && self.cluster_uuid == state.cluster_uuid
    }

    /// Tries the first addresses and logs the failures. Returns an error only if all are REST
    /// ports, which can never work.
    async fn test(self) -> Result<()> {
        const TESTED_MAX: usize = 32;
        let alias = &self.alias;
        let addresses = &self.settings.addresses[..self.settings.addresses.len().min(TESTED_MAX)];
        let outcomes = tandem_common::join_all(
            addresses
                .iter()
                .map(|address| clock::timeout(TEST_LIMIT, self.open(address, &self.counts))),
        )
        .await;
        let mut rest_ports = Vec::new();
        for (address, outcome) in addresses.iter().zip(outcomes) {
            let silent = || {
                OpenFailure::Unavailable(Error::Timeout {
                    reason: format!("[{address}] did not answer in time"),
                })
            };
            let Err(failure) = outcome.unwrap_or_else(|| Err(silent())) else {
                continue;
            };
            let is_rest_port = matches!(
                failure,
                OpenFailure::WrongService(OtherService::Rest { .. })
            );
            let error = failure.into_error(address);
            log::warn!(alias, error = %error.cause().unwrap_or(&error), "cannot connect to a remote cluster");
            if is_rest_port {
                rest_ports.push(error.to_string());
            }
        }
        if rest_ports.len() < addresses.len() {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "cannot connect to remote cluster [{alias}]: {}",
            rest_ports.join(", ")
        )))
    }

    /// Returns the local alias of the remote cluster.
    pub fn alias(&self) -> &str {
        &self.alias
    }

    /// Returns the connection settings.
    pub fn settings(&self) -> &RemoteSettings {
        &self.settings
    }

    /// Returns the connection status.
    pub fn contact(&self) -> Contact {
        self.contact.lock().clone()
    }

    /// Returns the bytes that the connections of this node to the cluster have carried.
    pub fn byte_counts(&self) -> &ByteCounts {
        &self.counts
    }

    /// Sends a `DescribeCluster` request and updates the connection status.
    ///
    /// # Errors
    /// The remote cluster is unreachable, or the request fails.
    #[tandem_common::boxed]
    pub async fn greet(&self) -> Result<()> {
        let calls = self.calls().await?;
        let greeted = self.greeted(&calls).await;
        self.noted(&calls, greeted).await?;
        Ok(())
    }

    /// Returns the feature level that the cluster tells; 0 before level 11.
    async fn greeted(&self, calls: &HistoryCalls) -> Result<u32> {
        let began = clock::now();
        self.nodes.lock().asked = Some(began);
        let response = calls.describe_cluster(GREETING_LIMIT).await?;
        let is_seed = self
            .settings
            .addresses
            .iter()
            .any(|seed| seed == calls.address());
        if !is_seed
            && self
                .nodes
                .lock()
                .stored
                .as_ref()
                .is_some_and(|stored| stored.cluster_uuid != response.cluster_uuid)
        {
            return Err(Error::unreachable(format!(
                "[{}] belongs to cluster [{}] now",
                calls.address(),
                response.cluster_name
            )));
        }
        self.contact.lock().round_trip = Some(clock::now().saturating_duration_since(began));
        if self.settings.mode == RemoteMode::Sniff && !response.addresses.is_empty() {
            self.nodes.lock().addresses = response.addresses;
        }
        Ok(response.feature_level)
    }

    /// Refuses a cluster that is too old. It counts as unreachable, so whatever needs it keeps
    /// trying until it is upgraded.
    fn refuse_too_old(&self, level: u32) -> Result<()> {
        if level < feature_level::OLDEST_PEER {
            return Err(Error::unreachable(feature_level::too_old(&format!(
                "remote cluster [{}]",
                self.alias
            ))));
        }
        Ok(())
    }

    /// Waits until a connection is open, retrying with backoff. All waiters share that connection.
    #[tandem_common::boxed]
    pub async fn reachable(&self) {
        _ = retry(
            Backoff::new(RECONNECT_WAIT, RECONNECT_WAIT, RECONNECT_SPREAD),
            || self.connected(),
            |_| true,
        )
        .await;
    }

    /// Returns the metadata of a remote index.
    #[tandem_common::boxed]
    pub async fn describe_index(
        &self,
        request: wire::DescribeIndexRequest,
        limit: Duration,
    ) -> Result<wire::DescribeIndexResponse> {
        self.ask(request, move |calls, request| async move {
            calls.describe_index(request, limit).await
        })
        .await
    }

    /// Reads a shard's operations, starting at a sequence number.
    #[tandem_common::boxed]
    pub async fn read_operations(
        &self,
        request: wire::ReadOperationsRequest,
        limit: Duration,
    ) -> Result<wire::ReadOperationsResponse> {
        self.ask(request, move |calls, request| async move {
            calls.read_operations(request, limit).await
        })
        .await
    }

    /// Changes or queries whether the writes of the remote cluster wait for this one.
    #[tandem_common::boxed]
    pub async fn change_synchronous(
        &self,
        request: wire::ChangeSynchronousRequest,
        limit: Duration,
    ) -> Result<wire::ChangeSynchronousResponse> {
        self.ask(request, move |calls, request| async move {
            calls.change_synchronous(request, limit).await
        })
        .await
    }

    /// Renews and advances a retention lease.
    #[tandem_common::boxed]
    pub async fn renew_lease(
        &self,
        request: wire::RenewLeaseRequest,
        limit: Duration,
    ) -> Result<wire::RenewLeaseResponse> {
        self.ask(request, move |calls, request| async move {
            calls.renew_lease(request, limit).await
        })
        .await
    }

    /// Removes a retention lease.
    #[tandem_common::boxed]
    pub async fn remove_lease(
        &self,
        request: wire::RemoveLeaseRequest,
        limit: Duration,
    ) -> Result<wire::RemoveLeaseResponse> {
        self.ask(request, move |calls, request| async move {
            calls.remove_lease(request, limit).await
        })
        .await
    }

    /// Long-polls for a change in the list of remote indices.
    #[tandem_common::boxed]
    pub async fn watch_indices(
        &self,
        request: wire::WatchIndicesRequest,
        limit: Duration,
    ) -> Result<wire::WatchIndicesResponse> {
        self.ask(request, move |calls, request| async move {
            calls.watch_indices(request, limit).await
        })
        .await
    }

    /// Pins a searcher on a remote shard.
    #[tandem_common::boxed]
    pub async fn pin_searcher(
        &self,
        request: wire::PinSearcherRequest,
        limit: Duration,
    ) -> Result<wire::PinSearcherResponse> {
        self.ask(request, move |calls, request| async move {
            calls.pin_searcher(request, limit).await
        })
        .await
    }

    /// Releases a pinned searcher.
    #[tandem_common::boxed]
    pub async fn release_searcher(
        &self,
        request: wire::ReleaseSearcherRequest,
        limit: Duration,
    ) -> Result<wire::ReleaseSearcherResponse> {
        self.ask(request, move |calls, request| async move {
            calls.release_searcher(request, limit).await
        })
        .await
    }

    /// Returns the digest of a range of documents in a pinned searcher.
    #[tandem_common::boxed]
    pub async fn digest_range(
        &self,
        request: wire::DigestRangeRequest,
        limit: Duration,
    ) -> Result<wire::DigestRangeResponse> {
        self.ask(request, move |calls, request| async move {
            calls.digest_range(request, limit).await
        })
        .await
    }

    /// Finds the last operation that a local copy shares with a remote shard.
    #[tandem_common::boxed]
    pub async fn compare_history(
        &self,
        request: wire::CompareHistoryRequest,
        limit: Duration,
    ) -> Result<wire::CompareHistoryResponse> {
        self.ask(request, move |calls, request| async move {
            calls.compare_history(request, limit).await
        })
        .await
    }

    /// Sends one step of a cross-cluster search.
    #[tandem_common::boxed]
    pub async fn search(&self, request: AskRequest, limit: Duration) -> Result<AskResponse> {
        self.ask(request, move |calls, request| async move {
            calls.search(request, limit).await
        })
        .await
    }

    /// Sends an idempotent request, with one retry after a connection error: only a request reveals
    /// that a node is gone, and another node can serve it.
    async fn ask<Q: Clone, A, F: Future<Output = Result<A>>>(
        &self,
        request: Q,
        call: impl Fn(HistoryCalls, Q) -> F,
    ) -> Result<A> {
        let calls = self.calls().await?;
        match self
            .noted(&calls, Box::pin(call(calls.clone(), request.clone())).await)
            .await
        {
            Err(Error::ConnectTransport { .. }) => {
                let calls = self.calls().await?;
                self.noted(&calls, Box::pin(call(calls.clone(), request)).await)
                    .await
            }
            outcome => outcome,
        }
    }

    /// Returns a client for related calls that must go to the same remote node. Pass their results
    /// to [`Self::noted`].
    ///
    /// # Errors
    /// No address can be reached.
    #[tandem_common::boxed]
    pub async fn calls(&self) -> Result<HistoryCalls> {
        let calls = self.connected().await?;
        let asked = self.nodes.lock().asked;
        let is_old = asked
            .is_none_or(|asked| clock::now().saturating_duration_since(asked) > NODES_INTERVAL);
        if is_old && self.settings.mode == RemoteMode::Sniff {
            // Ignore a failure: the caller's own request will detect an unresponsive node.
            self.greeted(&calls).await.ok();
        }
        Ok(calls)
    }

    fn calls_over(&self, address: String, channel: Channel) -> HistoryCalls {
        let identity = Identity {
            cluster_uuid: self.cluster_uuid.clone(),
            cluster_name: self.cluster_name.clone(),
            is_member: false,
        };
        HistoryCalls::new(
            address,
            Link::new(channel, self.settings.compression),
            identity,
        )
    }

    /// Returns `outcome` unchanged. If the node was unreachable or timed out, drops the connection
    /// so that the next call reconnects.
    pub async fn noted<A>(&self, calls: &HistoryCalls, outcome: Result<A>) -> Result<A> {
        if let Some(error) = outcome
            .as_ref()
            .err()
            .filter(|error| error.is_unreachable_or_timeout())
        {
            self.forget(calls, error).await;
        }
        outcome
    }

    /// Makes the next calls go to another node, because the present one has lost its cluster. Open
    /// calls go on, since that node may be the best that is left.
    #[tandem_common::boxed]
    pub async fn turn_to_another_node(&self) {
        let has_others = self.settings.mode != RemoteMode::Sniff
            || self.nodes.lock().after(&self.settings.addresses).len() > 1;
        if !has_others {
            return;
        }
        let calls = self.connection.lock().await.calls.clone();
        let Some(calls) = calls else { return };
        self.forget(
            &calls,
            &Error::unreachable(format!("[{}] has no cluster manager", calls.address())),
        )
        .await;

        let mut left = self.left.lock();
        left.retain(|lanes| lanes.strong_count() > 0);
        left.extend(calls.lanes.as_ref().map(Arc::downgrade));
    }

    /// Ends the calls that are still open at the nodes which this one has turned from, now that a
    /// sound node has answered.
    pub fn abandon_left_nodes(&self) {
        let left = std::mem::take(&mut *self.left.lock());
        left.iter()
            .filter_map(Weak::upgrade)
            .for_each(|lanes| lanes.silence.abandon());
    }

    /// Returns an error once the node behind `calls` has fallen silent while another node of its
    /// cluster answers. The caller has a call open there, and passes the error to [`Self::noted`].
    #[tandem_common::boxed]
    pub async fn until_silent(&self, calls: &HistoryCalls) -> Error {
        let Some(lanes) = &calls.lanes else {
            return std::future::pending().await;
        };
        let another_answers = || async {
            let mut others = self.nodes.lock().after(&self.settings.addresses);
            // A proxy passes a new connection to another node.
            others.retain(|address| {
                address != calls.address() || self.settings.mode != RemoteMode::Sniff
            });
            self.open_any(&others, 0, &self.counts).await.is_ok()
        };
        lanes.silence.until_given_up(another_answers).await;
        Error::unreachable(format!(
            "[{}] is silent or cut off, while another node of its cluster answers",
            calls.address()
        ))
    }

    async fn connected(&self) -> Result<HistoryCalls> {
        let began = clock::now();
        let mut connection = self.connection.lock().await;
        if let Some(open) = &connection.calls {
            return Ok(open.clone());
        }
        // All who have waited for an attempt share its failure. There may be one for each shard.
        if let Some((_, error)) = connection.failure.as_ref().filter(|(at, _)| *at > began) {
            return Err(error.clone());
        }
        let addresses = self.nodes.lock().after(&self.settings.addresses);
        let counts = ByteCounts::part_of(&self.counts);
        let (address, channel) = self
            .open_any(&addresses, connection.next, &counts)
            .await
            .inspect_err(|error| {
                self.contact.lock().failure = Some((error.clone(), clock::wall_millis()));
                connection.failure = Some((clock::now(), error.clone()));
            })?;
        let mut calls = self.calls_over(address.clone(), channel.clone());
        let ping_schedule = self.settings.ping_schedule;
        let dialer = self.dialer.clone();
        let of_lanes = Arc::clone(&counts);
        let connect = move || {
            connect_remote_when_called(
                &address,
                ping_schedule,
                dialer.clone(),
                Arc::clone(&of_lanes),
            )
        };
        let mut contact = self.contact.lock();
        calls.lanes = Some(Arc::new(Lanes::new(
            channel,
            contact.round_trip.unwrap_or_default(),
            counts,
            Box::new(connect),
        )?));
        contact.is_connected = true;
        contact.connects += 1;
        calls.connection = contact.connects;
        Ok(connection.calls.insert(calls).clone())
    }

    /// Tries the addresses in turn, from the one at index `first`. Silent ones do not hold up the
    /// rest, since a vote cannot wait for them.
    #[tandem_common::boxed]
    async fn open_any(
        &self,
        addresses: &[String],
        first: usize,
        counts: &Arc<ByteCounts>,
    ) -> Result<(String, Channel)> {
        let mut waiting = addresses
            .iter()
            .cycle()
            .skip(first % addresses.len().max(1))
            .take(addresses.len());
        let mut last = Error::unreachable(format!("[{}] has no seeds", self.alias));
        let mut attempts = FuturesUnordered::new();
        let mut more = 1;
        loop {
            for address in waiting.by_ref().take(more) {
                attempts.push(async move { (address, self.open(address, counts).await) });
            }
            match clock::timeout(HEAD_START, attempts.next()).await {
                Some(Some((address, Ok(channel)))) => return Ok((address.clone(), channel)),
                Some(Some((address, Err(failure)))) => last = failure.into_error(address),
                Some(None) => return Err(last),
                None => more = PARALLEL_CONNECTS,
            }
        }
    }

    /// Connects to `address` and checks that the node responds to the handshake, and that its
    /// cluster is not too old.
    async fn open(&self, address: &str, counts: &Arc<ByteCounts>) -> Result<Channel, OpenFailure> {
        let counts = Some(Arc::clone(counts));
        let channel = connect(
            address,
            self.settings.ping_schedule,
            self.dialer.clone(),
            counts,
        )
        .await
        .map_err(OpenFailure::Unavailable)?;
        let calls = self.calls_over(address.to_owned(), channel.clone());
        match self.greeted(&calls).await {
            Ok(level) => self
                .refuse_too_old(level)
                .map(|()| channel)
                .map_err(OpenFailure::Unavailable),
            Err(error @ Error::ConnectTransport { .. }) => {
                Err(Box::pin(remote_probe::identify(address))
                    .await
                    .map_or(OpenFailure::Unavailable(error), OpenFailure::WrongService))
            }
            Err(error) => Err(OpenFailure::Unavailable(error)),
        }
    }

    /// Drops the connection of `failed`, but not a newer one: the calls of a broken connection fail
    /// one after another.
    async fn forget(&self, failed: &HistoryCalls, error: &Error) {
        let mut connection = self.connection.lock().await;
        if connection
            .calls
            .take_if(|open| open.connection == failed.connection)
            .is_some()
        {
            // Another address than the first may have answered, and the next connection must not
            // begin with that.
            let addresses = self.nodes.lock().after(&self.settings.addresses);
            connection.next = addresses
                .iter()
                .position(|address| address == failed.address())
                .unwrap_or(connection.next)
                + 1;

            let mut contact = self.contact.lock();
            contact.is_connected = false;
            contact.failure = Some((error.clone(), clock::wall_millis()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_that_the_cluster_names_come_after_the_seeds() {
        let nodes = Nodes {
            addresses: ["b:1", "a:1", "c:1"].map(str::to_owned).to_vec(),
            ..Nodes::default()
        };
        assert_eq!(nodes.after(&["a:1".to_owned()]), ["a:1", "b:1", "c:1"]);
    }
}
