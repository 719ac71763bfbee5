//! Adds a remote cluster in one step: pairs with it if there is a code, tests the connection, and
//! only then stores the settings.

use super::{pairing, trusted};
use crate::Services;
use crate::admin::cluster_settings;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::{check_remotes, with_port};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    REMOTE_FINGERPRINTS, REMOTE_MODE, REMOTE_PROXY_ADDRESS, REMOTE_SEEDS, REMOTE_SERVER_NAME,
};
use tandem_common::{Context, Error, Result, Settings};
use tandem_tls::Dialer;

/// How many addresses a request may name.
const ADDRESSES_MAX: usize = 16;
/// The timeout of the probe that checks whether an address uses TLS.
const PROBE_LIMIT: Duration = Duration::from_secs(2);

/// The remote cluster to add.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AddRemote {
    /// Its name in this cluster.
    pub alias: String,
    /// Some of its nodes.
    pub seeds: Vec<String>,
    /// The one address through which it is reached, instead of seeds.
    pub proxy_address: Option<String>,
    /// The name that the proxy routes by.
    pub server_name: Option<String>,
    /// The pairing code that it generated.
    pub code: Option<String>,
    /// The roles that it gets in this cluster.
    pub roles: Option<BTreeSet<String>>,
}

/// The identity of the added cluster.
#[derive(Debug)]
pub struct Added {
    /// Its name.
    pub cluster_name: String,
    /// Its UUID.
    pub cluster_uuid: String,
}

/// Adds the remote cluster.
///
/// # Errors
/// `pairing_required_exception` if it has TLS and no code was given; a wrong code; it cannot be
/// reached. No setting is changed then.
#[tandem_common::boxed]
pub async fn add(services: &Services, context: &Context, request: AddRemote) -> Result<Added> {
    let alias = request.alias.as_str();
    if alias.is_empty() || alias.contains(['.', ':', '*', ',', ' ']) {
        return Err(Error::illegal_argument(format!(
            "[{alias}] cannot be the alias of a remote cluster"
        )));
    }
    if request.seeds.is_empty() == request.proxy_address.is_none()
        || request.seeds.len() > ADDRESSES_MAX
    {
        return Err(Error::illegal_argument(format!(
            "either [proxy_address] or up to {ADDRESSES_MAX} [seeds] must be given"
        )));
    }
    if request.roles.is_some() && request.code.is_none() {
        return Err(Error::illegal_argument("[roles] needs a pairing [code]"));
    }
    let addresses: Vec<String> = request
        .seeds
        .iter()
        .chain(&request.proxy_address)
        .map(|host| with_port(host))
        .collect();
    let is_proxy = request.proxy_address.is_some();
    let mut changes = Map::new();
    changes.insert(
        REMOTE_MODE.key_for(alias),
        json!(is_proxy.then_some("proxy")),
    );
    changes.insert(
        REMOTE_SEEDS.key_for(alias),
        json!((!is_proxy).then_some(&addresses)),
    );
    let proxy_address = if is_proxy { addresses.first() } else { None };
    changes.insert(REMOTE_PROXY_ADDRESS.key_for(alias), json!(proxy_address));
    changes.insert(
        REMOTE_SERVER_NAME.key_for(alias),
        json!(request.server_name),
    );
    // Validate before the code is consumed.
    proposed(&services.cluster, &changes)?;
    let server_name = request.server_name.clone().unwrap_or_default();
    if let Some(code) = &request.code {
        let certificates = pairing::redeem(
            services,
            context,
            (addresses.as_slice(), server_name.as_str()),
            code,
            request.roles.clone(),
        )
        .await?;
        changes.insert(
            REMOTE_FINGERPRINTS.key_for(alias),
            json!(trusted::fingerprints(&certificates)),
        );
    }
    let state = services.cluster.state();
    let settings = proposed(&services.cluster, &changes)?;
    let described = match services.remotes.try_out(&state, &settings, alias).await {
        Ok(described) => described,
        Err(error) => {
            let why = error.cause().unwrap_or(&error).to_string();
            if request.code.is_none()
                && services.cluster.tls().is_some()
                && speaks_tls(&addresses, server_name).await
            {
                let reason = format!(
                    "[{alias}] needs a pairing code, which `tandem remote invite` shows at that cluster: {why}"
                );
                return Err(Error::named("pairing_required_exception", 400, reason));
            }
            return Err(Error::illegal_argument(format!(
                "cannot connect to remote cluster [{alias}]: {why}"
            )));
        }
    };
    cluster_settings::update(services, context, json!({"persistent": changes})).await?;
    Ok(Added {
        cluster_name: described.cluster_name,
        cluster_uuid: described.cluster_uuid,
    })
}

/// Returns the validated remote cluster settings after `changes`.
fn proposed(cluster: &ClusterService, changes: &Map<String, Value>) -> Result<Settings> {
    let mut settings = cluster.state().persistent.under("cluster.remote.");
    settings.apply(&Settings::from_json(&Value::Object(changes.clone()))?);
    check_remotes(&settings)?;
    Ok(settings)
}

async fn speaks_tls(addresses: &[String], server_name: String) -> bool {
    let dialer = Dialer::Pairing(server_name);
    for address in addresses {
        if matches!(
            clock::timeout(PROBE_LIMIT, dialer.connect(address)).await,
            Some(Ok(_))
        ) {
            return true;
        }
    }
    false
}
