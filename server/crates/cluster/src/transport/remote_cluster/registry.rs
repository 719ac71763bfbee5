//! The remote clusters that the settings define. One keeps its connection for as long as its
//! settings and the trust in it stay the same.

use super::{GREETING_LIMIT, RemoteCluster};
use crate::transport::remote_settings::{PREFIX, RemoteSettings};
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result, Settings};
use tandem_proto::history as wire;
use tandem_state::ClusterState;
use tandem_tls::Tls;

/// All remote clusters defined in the settings.
#[derive(Clone, Default)]
pub struct RemoteClusters {
    /// Settings from the node configuration. Cluster settings override them.
    configured: Arc<Settings>,
    tls: Option<Arc<Tls>>,
    open: Arc<Mutex<Open>>,
}

/// The remote clusters of one cluster state version. Cached, because every follower pull looks one
/// up.
#[derive(Default)]
struct Open {
    version: Option<u64>,
    clusters: BTreeMap<String, Arc<RemoteCluster>>,
}

impl RemoteClusters {
    /// Creates the registry. `configured` holds the node's static settings, such as
    /// `cluster.remote.<alias>.seeds`.
    pub fn new(configured: Arc<Settings>) -> Self {
        Self {
            configured,
            tls: None,
            open: Arc::default(),
        }
    }

    /// Makes the connections use TLS, if the node has it.
    #[must_use]
    pub fn with_tls(self, tls: Option<Arc<Tls>>) -> Self {
        Self { tls, ..self }
    }

    /// Returns all remote clusters, sorted by alias.
    pub fn list(&self, state: &ClusterState) -> Vec<Arc<RemoteCluster>> {
        self.up_to_date(state).clusters.values().cloned().collect()
    }

    fn up_to_date(&self, state: &ClusterState) -> MutexGuard<'_, Open> {
        let mut open = self.open.lock();
        if open.version == Some(state.version) {
            return open;
        }
        let wanted = self.named_by(&state.effective_settings());
        let mut before = std::mem::take(&mut open.clusters);
        for (alias, settings) in wanted {
            let cluster = match before.remove(&alias) {
                Some(old) if old.settings == settings && old.is_current(state) => old,
                Some(old) => Arc::new(
                    RemoteCluster::new(state, alias.clone(), settings, self.tls.as_ref())
                        .with_counters_of(&old),
                ),
                None => Arc::new(RemoteCluster::new(
                    state,
                    alias.clone(),
                    settings,
                    self.tls.as_ref(),
                )),
            };
            cluster.load_addresses(state);
            open.clusters.insert(alias, cluster);
        }
        open.version = Some(state.version);
        open
    }

    fn named_by(&self, cluster_settings: &Settings) -> BTreeMap<String, RemoteSettings> {
        let mut settings = self.configured.under(PREFIX);
        settings.apply(&cluster_settings.under(PREFIX));
        RemoteSettings::all(&settings)
    }

    /// Tests the connections that get new addresses when the cluster settings become `proposed`. A
    /// cluster that is down passes.
    ///
    /// # Errors
    /// `illegal_argument_exception` for a connection whose addresses are all REST ports.
    #[tandem_common::boxed]
    pub async fn test_changed(&self, state: &ClusterState, proposed: &Settings) -> Result<()> {
        let present = self.named_by(&state.effective_settings());
        let mut changed = self.named_by(proposed);
        changed.retain(|alias, new| {
            present
                .get(alias)
                .is_none_or(|old| old.addresses != new.addresses)
        });
        let tests = changed.into_iter().map(|(alias, settings)| {
            RemoteCluster::new(state, alias, settings, self.tls.as_ref()).test()
        });
        futures::future::try_join_all(tests).await?;
        Ok(())
    }

    /// Returns the addresses that `alias` would have with the cluster settings `proposed`; `None`
    /// if there would be no such connection.
    pub fn addresses_with(&self, proposed: &Settings, alias: &str) -> Option<Vec<String>> {
        let settings = self.named_by(proposed).remove(alias)?;
        Some(settings.addresses)
    }

    /// Connects to `alias` as it would be with the cluster settings `proposed`, and returns how
    /// that cluster describes itself.
    ///
    /// # Errors
    /// The cluster cannot be reached, is not trusted, or does not trust this one.
    #[tandem_common::boxed]
    pub async fn try_out(
        &self,
        state: &ClusterState,
        proposed: &Settings,
        alias: &str,
    ) -> Result<wire::DescribeClusterResponse> {
        let settings =
            self.named_by(proposed)
                .remove(alias)
                .ok_or_else(|| Error::NoSuchRemoteCluster {
                    alias: alias.to_owned(),
                })?;
        let cluster = RemoteCluster::new(state, alias.to_owned(), settings, self.tls.as_ref());
        let calls = cluster.calls().await?;
        calls.describe_cluster(GREETING_LIMIT).await
    }

    /// Returns an unconnected copy of `remote` that knows only the configured addresses.
    pub fn with_seeds_only(&self, state: &ClusterState, remote: &RemoteCluster) -> RemoteCluster {
        RemoteCluster::new(
            state,
            remote.alias.clone(),
            remote.settings.clone(),
            self.tls.as_ref(),
        )
    }

    /// Returns an unconnected copy of `remote` that knows only what this node would know after a
    /// restart.
    pub fn as_after_restart(&self, state: &ClusterState, remote: &RemoteCluster) -> RemoteCluster {
        let fresh = self.with_seeds_only(state, remote);
        fresh.load_addresses(state);
        fresh
    }

    /// Returns the remote cluster with this alias.
    ///
    /// # Errors
    /// `no_such_remote_cluster_exception`.
    pub fn get(&self, state: &ClusterState, alias: &str) -> Result<Arc<RemoteCluster>> {
        self.up_to_date(state)
            .clusters
            .get(alias)
            .cloned()
            .ok_or_else(|| Error::NoSuchRemoteCluster {
                alias: alias.to_owned(),
            })
    }
}
