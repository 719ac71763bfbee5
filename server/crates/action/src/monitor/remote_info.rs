//! `cluster:monitor/remote/info`.

use crate::Services;
use std::time::Duration;
use tandem_cluster::transport::{Contact, RemoteSettings};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::INITIAL_CONNECT_TIMEOUT;
use tandem_common::{Context, Result};

/// One remote cluster.
#[derive(Clone, Debug)]
pub struct RemoteInfo {
    /// The remote cluster alias.
    pub alias: String,
    /// The connection settings.
    pub settings: RemoteSettings,
    /// The initial connect timeout from this node's configuration.
    pub initial_connect_timeout: String,
    /// The state of this node's connection to the cluster.
    pub contact: Contact,
}

/// How long a cluster may take to answer before it is shown as not connected.
const GREETING_LIMIT: Duration = Duration::from_secs(1);

/// Probes every configured remote cluster and returns them sorted by alias.
///
/// # Errors
/// Never fails.
#[tandem_common::boxed]
pub async fn execute(services: &Services, _context: &Context) -> Result<Vec<RemoteInfo>> {
    let remotes = services.remotes.list(&services.cluster.state());
    let initial_connect_timeout = INITIAL_CONNECT_TIMEOUT.text(&services.settings);
    let asked = remotes.iter().map(|remote| async move {
        let answered = matches!(
            clock::timeout(GREETING_LIMIT, remote.greet()).await,
            Some(Ok(()))
        );
        let contact = Contact {
            is_connected: answered,
            ..remote.contact()
        };
        RemoteInfo {
            alias: remote.alias().to_owned(),
            settings: remote.settings().clone(),
            initial_connect_timeout: initial_connect_timeout.to_owned(),
            contact,
        }
    });
    Ok(tandem_common::join_all(asked).await)
}
