//! `_remote/info`: the connections to other clusters.

use crate::framework::typed::{FailureJson, Json, Named, Nullable, failure_json, response};
use crate::{App, Call};
use schemars::JsonSchema;
use serde::Serialize;
use tandem_action::monitor::remote_info::{self, RemoteInfo};
use tandem_bridge::ConnectionInfo;
use tandem_cluster::transport::RemoteMode;
use tandem_common::Result;

pub(super) async fn info(app: App, call: Call) -> Result<Json<Named<RemoteJson>>> {
    let clusters = remote_info::execute(&app.services, &call.context).await?;
    let connections = tandem_bridge::connection_info(&app.services).await;
    let mut all: Named<RemoteJson> = clusters
        .iter()
        .map(|cluster| (cluster.alias.clone(), RemoteJson::of_cluster(cluster)))
        .collect();
    all.extend(
        connections
            .iter()
            .map(|connection| (connection.alias.clone(), RemoteJson::of_rest(connection))),
    );
    Json::ok(&all)
}

/// A connection to another cluster.
#[response]
pub(super) struct RemoteJson {
    connected: bool,
    mode: &'static str,
    #[serde(flatten)]
    addresses: AddressesJson,
    initial_connect_timeout: Option<String>,
    skip_unavailable: bool,
    tandem: OwnRemoteJson,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum AddressesJson {
    Sniff {
        seeds: Vec<String>,
        num_nodes_connected: u32,
        max_connections_per_cluster: u32,
    },
    Proxy {
        proxy_address: Nullable<String>,
        server_name: String,
        num_proxy_sockets_connected: u32,
        max_proxy_socket_connections: u32,
    },
    Rest {
        url: Vec<String>,
    },
}

/// Figures that OpenSearch does not report.
#[response]
struct OwnRemoteJson {
    connections_made: Option<u64>,
    round_trip_millis: Option<f64>,
    version: Option<String>,
    last_error: Option<FailureJson>,
}

impl RemoteJson {
    fn of_cluster(cluster: &RemoteInfo) -> Self {
        let contact = &cluster.contact;
        let settings = &cluster.settings;
        let made = u32::from(contact.is_connected);
        let most = settings.connections_max;
        let addresses = match settings.mode {
            RemoteMode::Sniff => AddressesJson::Sniff {
                seeds: settings.addresses.clone(),
                num_nodes_connected: made,
                max_connections_per_cluster: most,
            },
            RemoteMode::Proxy => AddressesJson::Proxy {
                proxy_address: settings.addresses.first().cloned(),
                server_name: settings.server_name.clone(),
                num_proxy_sockets_connected: made,
                max_proxy_socket_connections: most,
            },
        };
        Self {
            connected: contact.is_connected,
            mode: settings.mode.as_str(),
            addresses,
            initial_connect_timeout: Some(cluster.initial_connect_timeout.clone()),
            skip_unavailable: settings.skip_unavailable,
            tandem: OwnRemoteJson {
                connections_made: Some(contact.connects),
                round_trip_millis: contact.round_trip.map(|took| took.as_secs_f64() * 1_000.0),
                version: None,
                last_error: contact
                    .failure
                    .as_ref()
                    .map(|(error, at_millis)| failure_json(error, Some(*at_millis))),
            },
        }
    }

    fn of_rest(connection: &ConnectionInfo) -> Self {
        Self {
            connected: connection.version.is_ok(),
            mode: "rest",
            addresses: AddressesJson::Rest {
                url: connection.urls.clone(),
            },
            initial_connect_timeout: None,
            skip_unavailable: false,
            tandem: OwnRemoteJson {
                connections_made: None,
                round_trip_millis: None,
                version: connection.version.as_ref().ok().map(ToString::to_string),
                last_error: connection
                    .version
                    .as_ref()
                    .err()
                    .map(|error| failure_json(error, None)),
            },
        }
    }
}
