//! Whether a standby accepts the client certificates that its leader does. By default each cluster
//! trusts only its own CA.

use super::{Kind, Preflight};
use crate::Services;
use serde_json::Value;
use tandem_common::settings::catalogue::HTTP_TRUSTED;
use tandem_common::{Error, Result};

/// Returns a preflight check for each CA of this node, if applications use client certificates.
/// Admin certificates belong to one cluster.
pub(super) fn preflights(services: &Services) -> Vec<Preflight> {
    let state = services.cluster.state();
    let Some(tls) = services.cluster.tls() else {
        return Vec::new();
    };
    let are_used = tls.requires_client_certificates()
        || state
            .security
            .as_ref()
            .is_some_and(|document| signs_in_by_certificate(&document.config));
    if !are_used {
        return Vec::new();
    }
    tls.client_cas()
        .into_iter()
        .map(|ca| Preflight {
            kind: Kind::ClientCa,
            subject: ca.subject_dn,
            wanted: ca.fingerprint,
        })
        .collect()
}

/// Whether a sign-in configuration has an enabled domain of the type `clientcert`.
fn signs_in_by_certificate(config: &Value) -> bool {
    let is_off = |flag: &Value| {
        flag.as_bool() == Some(false)
            || flag
                .as_str()
                .is_some_and(|text| text.eq_ignore_ascii_case("false"))
    };
    config["authc"]
        .as_object()
        .into_iter()
        .flatten()
        .any(|(_, domain)| {
            let kind = domain
                .get("http_authenticator.type")
                .unwrap_or(&domain["http_authenticator"]["type"]);
            kind.as_str() == Some("clientcert")
                && !is_off(&domain["http_enabled"])
                && !is_off(&domain["enabled"])
        })
}

pub(super) fn check(services: &Services, fingerprint: &str) -> Result<()> {
    if services.cluster.tls().is_some_and(|tls| {
        tls.client_cas()
            .iter()
            .any(|ca| ca.fingerprint == fingerprint)
    }) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "this CA is not trusted here; set [{HTTP_TRUSTED}] in both clusters to a file with the CAs of both"
    )))
}
