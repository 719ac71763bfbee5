//! Fetches the keys of token issuers in the background. A standby may see no token until its leader
//! is lost, and the provider with it.

use super::Authenticator;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Error, Result, join_all};
use tandem_state::ClusterState;

/// How often the task looks whether a fetch is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Authenticator {
    /// Keeps the published keys of all domains fresh, until the node stops.
    #[tandem_common::boxed]
    pub async fn refresh_keys(&self, cluster: &ClusterService) {
        let mut states = cluster.watch();
        loop {
            let document = states.borrow_and_update().security.clone();
            let config = document.map(|document| Arc::clone(&self.compiled(&document).config));
            let mut refreshes = Vec::new();
            if let Some(config) = &config {
                for (_, keys) in config.key_sets() {
                    refreshes.push(keys.refresh());
                }
            }
            let has_key_sets = !refreshes.is_empty();
            join_all(refreshes).await;

            tokio::select! {
                biased;
                changed = states.changed() => if changed.is_err() { return },
                () = clock::sleep(POLL_INTERVAL), if has_key_sets => {}
            }
        }
    }

    /// Requires that this node has keys for the tokens of a domain.
    ///
    /// # Errors
    /// It has fetched none, or none within their lifetime.
    #[tandem_common::boxed]
    pub async fn require_keys(&self, state: &ClusterState, domain: &str) -> Result<()> {
        let Some(document) = &state.security else {
            return Ok(());
        };
        let compiled = self.compiled(document);
        let Some((_, keys)) = compiled
            .config
            .key_sets()
            .into_iter()
            .find(|(name, _)| *name == domain)
        else {
            return Ok(());
        };
        match keys.why_no_keys().await {
            Some(reason) => Err(Error::illegal_argument(format!(
                "has no keys of its provider from the last 24 hours: {reason}"
            ))),
            None => Ok(()),
        }
    }
}
