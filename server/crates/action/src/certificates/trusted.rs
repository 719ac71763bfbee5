//! Lists, describes and removes the clusters that may call this one.

use crate::Services;
use serde::Deserialize;
use std::collections::BTreeSet;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, Result};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::trust::TrustCommand;
use tandem_state::trust::{TrustedCluster, default_remote_roles, trusted_clusters};
use tandem_tls::{Description, RemoteCertificates, names, read_certificates};

/// The longest UUID or name of a cluster, in bytes.
const NAME_BYTES_MAX: usize = 256;
/// The largest size of the authorities and subjects of one cluster.
const CERTIFICATES_BYTES_MAX: usize = 32 << 10;

/// A partial update of a trusted cluster. Absent fields are unchanged.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Change {
    /// Its cluster name.
    pub name: Option<String>,
    /// Its authorities, in PEM.
    pub trusted_cas: Option<String>,
    /// The patterns of the subjects of its nodes.
    pub nodes_dn: Option<Vec<String>>,
    /// Its roles here.
    pub roles: Option<BTreeSet<String>>,
    /// The fingerprints of the authorities, as GET returns them. They are derived, and accepted
    /// only so that a GET response can be sent back.
    pub fingerprints: Option<Vec<String>>,
}

/// Returns the UUID of the trusted cluster that has `id` as its UUID or name.
///
/// # Errors
/// Several have that name.
pub fn find(state: &ClusterState, id: &str) -> Result<Option<String>> {
    let clusters = trusted_clusters(state);
    if clusters.contains_key(id) {
        return Ok(Some(id.to_owned()));
    }
    let mut named = clusters
        .iter()
        .filter(|(_, cluster)| cluster.name == id)
        .map(|(uuid, _)| uuid.clone());
    match (named.next(), named.next()) {
        (found, None) => Ok(found),
        _ => Err(Error::illegal_argument(format!(
            "several trusted clusters are called [{id}]; name one by its UUID"
        ))),
    }
}

/// Changes a trusted cluster, or trusts the cluster with the UUID `id`. Returns whether it is new.
///
/// # Errors
/// The authorities or the subjects are invalid.
#[tandem_common::boxed]
pub async fn put(services: &Services, context: &Context, id: &str, change: Change) -> Result<bool> {
    let state = services.cluster.state();
    let uuid = find(&state, id)?.unwrap_or_else(|| id.to_owned());
    let known = trusted_clusters(&state).get(&uuid).cloned();
    let is_new = known.is_none();
    let old = known.unwrap_or_else(|| TrustedCluster {
        name: uuid.clone(),
        roles: default_remote_roles(),
        ..TrustedCluster::default()
    });
    let certificates = RemoteCertificates {
        trusted_cas: change.trusted_cas.unwrap_or(old.certificates.trusted_cas),
        nodes_dn: change.nodes_dn.unwrap_or(old.certificates.nodes_dn),
    };
    let cluster = TrustedCluster {
        name: change.name.unwrap_or(old.name),
        certificates,
        roles: change.roles.unwrap_or(old.roles),
    };
    check(&uuid, &cluster)?;
    services
        .cluster
        .submit(
            context,
            Command::Trust(Box::new(TrustCommand::Put { uuid, cluster })),
        )
        .await?;
    Ok(is_new)
}

/// Stops trusting a cluster, including on its open connections. Returns whether it was trusted.
///
/// # Errors
/// Several clusters have that name.
#[tandem_common::boxed]
pub async fn remove(cluster: &ClusterService, context: &Context, id: &str) -> Result<bool> {
    let Some(uuid) = find(&cluster.state(), id)? else {
        return Ok(false);
    };
    cluster
        .submit(
            context,
            Command::Trust(Box::new(TrustCommand::Remove { uuid })),
        )
        .await?;
    Ok(true)
}

/// Returns the fingerprints of the authorities of a cluster.
pub fn fingerprints(certificates: &RemoteCertificates) -> Vec<String> {
    let authorities = read_certificates(certificates.trusted_cas.as_bytes()).unwrap_or_default();
    authorities
        .iter()
        .filter_map(|authority| Some(Description::of(authority).ok()?.fingerprint))
        .collect()
}

/// Returns the fingerprints of the CAs in a PEM text, sorted.
pub fn ca_fingerprints(pem: &str) -> BTreeSet<String> {
    fingerprints(&RemoteCertificates {
        trusted_cas: pem.to_owned(),
        nodes_dn: Vec::new(),
    })
    .into_iter()
    .collect()
}

/// Whether the nodes of a trusted cluster may have this subject.
pub fn allows_subject(cluster: &TrustedCluster, subject: &str) -> bool {
    names::matches(&cluster.certificates.nodes_dn, subject)
}

/// Checks the CAs of another cluster, which may be none.
///
/// # Errors
/// The text is too long, holds a key, or is not PEM.
pub fn check_cas(trusted_cas: &str) -> Result<()> {
    if trusted_cas.len() > CERTIFICATES_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "[trusted_cas] has at most [{CERTIFICATES_BYTES_MAX}] bytes"
        )));
    }
    if trusted_cas.contains("PRIVATE KEY") {
        return Err(Error::illegal_argument("[trusted_cas] holds a private key"));
    }
    if !trusted_cas.is_empty() {
        read_certificates(trusted_cas.as_bytes())?;
    }
    Ok(())
}

pub(super) fn roles_or_default(roles: Option<BTreeSet<String>>) -> BTreeSet<String> {
    roles.unwrap_or_else(default_remote_roles)
}

pub(super) fn check(uuid: &str, cluster: &TrustedCluster) -> Result<()> {
    let RemoteCertificates {
        trusted_cas,
        nodes_dn,
    } = &cluster.certificates;
    if uuid.is_empty() || uuid.len().max(cluster.name.len()) > NAME_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "the UUID and the name of a cluster have at most [{NAME_BYTES_MAX}] bytes"
        )));
    }
    if trusted_cas.len() + nodes_dn.iter().map(String::len).sum::<usize>() > CERTIFICATES_BYTES_MAX
    {
        return Err(Error::illegal_argument(format!(
            "[trusted_cas] and [nodes_dn] have at most [{CERTIFICATES_BYTES_MAX}] bytes"
        )));
    }
    if nodes_dn.is_empty() {
        return Err(Error::illegal_argument(format!(
            "[nodes_dn] must name the subjects of the nodes of the cluster with the UUID [{uuid}]"
        )));
    }
    check_cas(trusted_cas)?;
    names::check(nodes_dn)
}
