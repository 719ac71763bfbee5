//! One connection per remote cluster, by its alias; made on first use, remade at the next address after a failure: in `sniff` mode one
//! of the seeds or of the nodes that the cluster itself names, in `proxy` mode the one address that there is.

use super::channels::{Identity, connect};
use super::history_calls::HistoryCalls;
use super::remote_probe::{self, OtherService};
use super::remote_settings::{PREFIX, RemoteMode, RemoteSettings};
use crate::state::ClusterState;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Backoff, Error, Result, Settings};
use tandem_proto::history as wire;
use tonic::codec::CompressionEncoding;
use tonic::transport::Channel;

/// How long to wait after no seed could be reached …
const RECONNECT_WAIT: Duration = Duration::from_millis(500);
/// … and up to how much more, so that nodes that lost a cluster together do not come back together.
const RECONNECT_SPREAD: Duration = Duration::from_millis(500);

/// How often a cluster is asked where its nodes are: those that were there first may all have been replaced, one by one.
const NODES_INTERVAL: Duration = Duration::from_secs(30);

/// How long a node may take to say who it is.
const GREETING_LIMIT: Duration = Duration::from_secs(5);

/// How long a change of the settings waits for the test of its connections.
const TEST_LIMIT: Duration = Duration::from_secs(2);

/// Every remote cluster that the settings name.
#[derive(Clone, Default)]
pub struct RemoteClusters {
    /// What the node's own configuration says; cluster settings win.
    configured: Arc<Settings>,
    open: Arc<Mutex<Open>>,
}

/// The clusters that a version of the state names. Every pull of every follower asks for one, so they are worked out once.
#[derive(Default)]
struct Open {
    version: Option<u64>,
    clusters: BTreeMap<String, Arc<RemoteCluster>>,
}

/// A remote cluster.
pub struct RemoteCluster {
    alias: String,
    settings: RemoteSettings,
    cluster_uuid: String,
    cluster_name: String,
    connection: tokio::sync::Mutex<Connection>,
    contact: Mutex<Contact>,
    nodes: Mutex<Nodes>,
}

#[derive(Default)]
struct Connection {
    channel: Option<(String, Channel)>,
    /// Which address comes next.
    next: usize,
}

/// Where the nodes of the cluster are, as it named them last.
#[derive(Default)]
struct Nodes {
    addresses: Vec<String>,
    /// When it was asked.
    asked: Option<Instant>,
}

impl Nodes {
    /// Every address that may answer, the seeds first.
    fn after(&self, seeds: &[String]) -> Vec<String> {
        let others = self.addresses.iter().filter(|node| !seeds.contains(node));
        seeds.iter().chain(others).cloned().collect()
    }
}

/// How the way to a remote cluster is.
#[derive(Clone, Debug, Default)]
pub struct Contact {
    /// Whether a connection stands, as far as is known.
    pub is_connected: bool,
    /// How many connections were made.
    pub connects: u64,
    /// How long an answer took when the last one was made, or when it was last asked for.
    pub round_trip: Option<Duration>,
    /// What went wrong last, and when, in milliseconds since 1970.
    pub failure: Option<(Error, i64)>,
}

impl RemoteClusters {
    /// Remote clusters whose static part is in `configured` (`cluster.remote.<alias>.seeds`).
    pub fn new(configured: Arc<Settings>) -> Self {
        Self { configured, open: Arc::default() }
    }

    /// The aliases, in order, with their addresses.
    pub fn list(&self, state: &ClusterState) -> Vec<Arc<RemoteCluster>> {
        self.up_to_date(state).clusters.values().cloned().collect()
    }

    fn up_to_date(&self, state: &ClusterState) -> MutexGuard<'_, Open> {
        let mut open = self.open.lock();
        if open.version == Some(state.version) {
            return open;
        }
        let wanted = self.named_by(&state.effective_settings());
        open.clusters.retain(|alias, cluster| wanted.get(alias) == Some(&cluster.settings) && cluster.cluster_uuid == state.cluster_uuid);
        for (alias, settings) in wanted {
            open.clusters.entry(alias.clone()).or_insert_with(|| Arc::new(RemoteCluster::new(state, alias, settings)));
        }
        open.version = Some(state.version);
        open
    }

    fn named_by(&self, cluster_settings: &Settings) -> BTreeMap<String, RemoteSettings> {
        let mut settings = self.configured.under(PREFIX);
        settings.apply(&cluster_settings.under(PREFIX));
        RemoteSettings::all(&settings)
    }

    /// Tests the connections that get new addresses when the cluster settings become `proposed`. A cluster that is down passes.
    ///
    /// # Errors
    /// `illegal_argument_exception` for a connection whose addresses are all REST ports.
    #[tandem_common::boxed]
    pub async fn test_changed(&self, state: &ClusterState, proposed: &Settings) -> Result<()> {
        let present = self.named_by(&state.effective_settings());
        let mut changed = self.named_by(proposed);
        changed.retain(|alias, new| present.get(alias).is_none_or(|old| old.addresses != new.addresses));
        let tests = changed.into_iter().map(|(alias, settings)| RemoteCluster::new(state, alias, settings).test());
        futures::future::try_join_all(tests).await.map(drop)
    }

    /// The remote cluster of this alias.
    ///
    /// # Errors
    /// `no_such_remote_cluster_exception`.
    pub fn get(&self, state: &ClusterState, alias: &str) -> Result<Arc<RemoteCluster>> {
        self.up_to_date(state).clusters.get(alias).cloned().ok_or_else(|| Error::NoSuchRemoteCluster { alias: alias.to_owned() })
    }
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
            OpenFailure::WrongService(service) => Error::unreachable(format!("[{address}] {service}")),
        }
    }
}

impl RemoteCluster {
    fn new(state: &ClusterState, alias: String, settings: RemoteSettings) -> Self {
        Self {
            alias,
            settings,
            cluster_uuid: state.cluster_uuid.clone(),
            cluster_name: state.cluster_name.clone(),
            connection: tokio::sync::Mutex::default(),
            contact: Mutex::default(),
            nodes: Mutex::default(),
        }
    }

    /// Tries every address and logs those that fail; an error when none of them can ever work.
    async fn test(self) -> Result<()> {
        let (alias, addresses) = (&self.alias, &self.settings.addresses);
        let outcomes = futures::future::join_all(addresses.iter().map(|address| clock::timeout(TEST_LIMIT, self.open(address)))).await;
        let mut rest_ports = Vec::new();
        for (address, outcome) in addresses.iter().zip(outcomes) {
            let silent = || OpenFailure::Unavailable(Error::Timeout { reason: format!("[{address}] did not answer in time") });
            let Err(failure) = outcome.unwrap_or_else(|| Err(silent())) else { continue };
            let is_rest_port = matches!(failure, OpenFailure::WrongService(OtherService::Rest { .. }));
            let error = failure.into_error(address);
            tracing::warn!(alias, error = %error.cause().unwrap_or(&error), "cannot connect to a remote cluster");
            rest_ports.extend(is_rest_port.then(|| error.to_string()));
        }
        if rest_ports.len() < addresses.len() {
            return Ok(());
        }
        Err(Error::illegal_argument(format!("cannot connect to remote cluster [{alias}]: {}", rest_ports.join(", "))))
    }

    /// Its alias here.
    pub fn alias(&self) -> &str {
        &self.alias
    }

    /// How it is reached.
    pub fn settings(&self) -> &RemoteSettings {
        &self.settings
    }

    /// How the way there is.
    pub fn contact(&self) -> Contact {
        self.contact.lock().clone()
    }

    /// Asks it who it is, now.
    ///
    /// # Errors
    /// It does not answer.
    #[tandem_common::boxed]
    pub async fn greet(&self) -> Result<()> {
        let calls = self.calls().await?;
        let greeted = self.greeted(&calls).await;
        self.noted(&calls, greeted).await
    }

    async fn greeted(&self, calls: &HistoryCalls) -> Result<()> {
        let began = clock::now();
        self.nodes.lock().asked = Some(began);
        let answer = calls.describe_cluster(GREETING_LIMIT).await?;
        self.contact.lock().round_trip = Some(clock::now().saturating_duration_since(began));
        if self.settings.mode == RemoteMode::Sniff && !answer.addresses.is_empty() {
            self.nodes.lock().addresses = answer.addresses;
        }
        Ok(())
    }

    /// Tries until a connection stands. Everybody who waits here shares the one that is made.
    #[tandem_common::boxed]
    pub async fn reachable(&self) {
        let mut backoff = Backoff::new(RECONNECT_WAIT, RECONNECT_WAIT, RECONNECT_SPREAD);
        while self.channel().await.is_err() {
            clock::sleep(backoff.step()).await;
        }
    }

    /// What an index is.
    #[tandem_common::boxed]
    pub async fn describe_index(&self, request: wire::DescribeIndexRequest, limit: Duration) -> Result<wire::DescribeIndexResponse> {
        self.ask(request, move |calls, request| async move { calls.describe_index(request, limit).await }).await
    }

    /// Operations from a place on.
    #[tandem_common::boxed]
    pub async fn read_operations(&self, request: wire::ReadOperationsRequest, limit: Duration) -> Result<wire::ReadOperationsResponse> {
        self.ask(request, move |calls, request| async move { calls.read_operations(request, limit).await }).await
    }

    /// Moves a lease on.
    #[tandem_common::boxed]
    pub async fn renew_lease(&self, request: wire::RenewLeaseRequest, limit: Duration) -> Result<wire::RenewLeaseResponse> {
        self.ask(request, move |calls, request| async move { calls.renew_lease(request, limit).await }).await
    }

    /// Gives a lease up.
    #[tandem_common::boxed]
    pub async fn remove_lease(&self, request: wire::RemoveLeaseRequest, limit: Duration) -> Result<wire::RemoveLeaseResponse> {
        self.ask(request, move |calls, request| async move { calls.remove_lease(request, limit).await }).await
    }

    /// Which indices there are, once that is news.
    #[tandem_common::boxed]
    pub async fn watch_indices(&self, request: wire::WatchIndicesRequest, limit: Duration) -> Result<wire::WatchIndicesResponse> {
        self.ask(request, move |calls, request| async move { calls.watch_indices(request, limit).await }).await
    }

    /// Keeps a searcher.
    #[tandem_common::boxed]
    pub async fn pin_searcher(&self, request: wire::PinSearcherRequest, limit: Duration) -> Result<wire::PinSearcherResponse> {
        self.ask(request, move |calls, request| async move { calls.pin_searcher(request, limit).await }).await
    }

    /// Lets a searcher go.
    #[tandem_common::boxed]
    pub async fn release_searcher(&self, request: wire::ReleaseSearcherRequest, limit: Duration) -> Result<wire::ReleaseSearcherResponse> {
        self.ask(request, move |calls, request| async move { calls.release_searcher(request, limit).await }).await
    }

    /// The digest of some documents of a kept searcher.
    #[tandem_common::boxed]
    pub async fn digest_range(&self, request: wire::DigestRangeRequest, limit: Duration) -> Result<wire::DigestRangeResponse> {
        self.ask(request, move |calls, request| async move { calls.digest_range(request, limit).await }).await
    }

    /// Up to where a copy shares its history with a shard.
    #[tandem_common::boxed]
    pub async fn compare_history(&self, request: wire::CompareHistoryRequest, limit: Duration) -> Result<wire::CompareHistoryResponse> {
        self.ask(request, move |calls, request| async move { calls.compare_history(request, limit).await }).await
    }

    /// Asks something that may be asked twice: a node that is gone shows only now, and another one knows the answer, too.
    async fn ask<Q: Clone, A, F: Future<Output = Result<A>>>(&self, request: Q, call: impl Fn(HistoryCalls, Q) -> F) -> Result<A> {
        let calls = self.calls().await?;
        match self.noted(&calls, Box::pin(call(calls.clone(), request.clone())).await).await {
            Err(Error::ConnectTransport { .. }) => {
                let calls = self.calls().await?;
                self.noted(&calls, Box::pin(call(calls.clone(), request)).await).await
            }
            outcome => outcome,
        }
    }

    /// Several calls to one of its nodes, which belong together. What comes of them is to be [`Self::noted`].
    ///
    /// # Errors
    /// No seed can be reached.
    #[tandem_common::boxed]
    pub async fn calls(&self) -> Result<HistoryCalls> {
        let (address, channel) = self.channel().await?;
        let calls = self.calls_over(address, channel);
        let asked = self.nodes.lock().asked;
        let is_old = asked.is_none_or(|asked| clock::now().saturating_duration_since(asked) > NODES_INTERVAL);
        if is_old && self.settings.mode == RemoteMode::Sniff {
            // Should it not answer, the call that is to come finds out.
            self.greeted(&calls).await.ok();
        }
        Ok(calls)
    }

    fn calls_over(&self, address: String, channel: Channel) -> HistoryCalls {
        let identity = Identity { cluster_uuid: self.cluster_uuid.clone(), cluster_name: self.cluster_name.clone(), is_member: false };
        HistoryCalls::new(address, channel, identity).encoded(self.settings.compress.then_some(CompressionEncoding::Gzip))
    }

    /// Passes an outcome on; a node that could not be reached, or was silent, is not asked again next time.
    pub async fn noted<A>(&self, calls: &HistoryCalls, outcome: Result<A>) -> Result<A> {
        if let Some(error) = outcome.as_ref().err().filter(|error| error.is_unreachable_or_timeout()) {
            self.forget(calls.address(), error).await;
        }
        outcome
    }

    async fn channel(&self) -> Result<(String, Channel)> {
        let mut connection = self.connection.lock().await;
        if let Some(open) = &connection.channel {
            return Ok(open.clone());
        }
        let mut last = Error::unreachable(format!("[{}] has no seeds", self.alias));
        let addresses = self.nodes.lock().after(&self.settings.addresses);
        for attempt in 0..addresses.len() {
            let address = &addresses[(connection.next + attempt) % addresses.len()];
            match self.open(address).await {
                Ok(channel) => {
                    connection.channel = Some((address.clone(), channel.clone()));
                    let mut contact = self.contact.lock();
                    contact.is_connected = true;
                    contact.connects += 1;
                    return Ok((address.clone(), channel));
                }
                Err(failure) => last = failure.into_error(address),
            }
        }
        self.contact.lock().failure = Some((last.clone(), clock::wall_millis()));
        Err(last)
    }

    /// A connection to a node that answers.
    async fn open(&self, address: &str) -> Result<Channel, OpenFailure> {
        let channel = connect(address, self.settings.ping_schedule).await.map_err(OpenFailure::Unavailable)?;
        match self.greeted(&self.calls_over(address.to_owned(), channel.clone())).await {
            Ok(()) => Ok(channel),
            Err(error @ Error::ConnectTransport { .. }) => {
                Err(Box::pin(remote_probe::identify(address)).await.map_or(OpenFailure::Unavailable(error), OpenFailure::WrongService))
            }
            Err(error) => Err(OpenFailure::Unavailable(error)),
        }
    }

    async fn forget(&self, address: &str, error: &Error) {
        let mut connection = self.connection.lock().await;
        if connection.channel.as_ref().is_some_and(|(open, _)| open == address) {
            connection.channel = None;
            connection.next += 1;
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
        let nodes = Nodes { addresses: ["b:1", "a:1", "c:1"].map(str::to_owned).to_vec(), asked: None };
        assert_eq!(nodes.after(&["a:1".to_owned()]), ["a:1", "b:1", "c:1"]);
    }
}
