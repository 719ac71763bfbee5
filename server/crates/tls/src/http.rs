//! The HTTP client for servers that are not nodes: object stores, `url` repositories, reindex from
//! remote, OpenID providers, webhooks.

use crate::Trust;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::net;
use tandem_common::{Error, Result, pattern};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts a client that trusts the certificate authorities in `trusted_pem`, or else those of the
/// operating system.
///
/// It follows no redirect and uses no proxy, so a request reaches only the host that was checked
/// against an allowlist.
///
/// # Errors
/// `trusted_pem` holds no certificate.
pub fn client(trusted_pem: Option<&[u8]>) -> Result<reqwest::ClientBuilder> {
    let builder = reqwest::Client::builder()
        .tls_backend_preconfigured(tls_config(trusted_pem)?)
        .dns_resolver(Arc::new(Resolver));
    Ok(builder
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .connect_timeout(CONNECT_TIMEOUT))
}

/// The client's own resolver would wait for the name server on the blocking pool.
struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            Ok(Box::new(
                net::resolve_server(&format!("{}:0", name.as_str()))
                    .await?
                    .into_iter(),
            ) as Addrs)
        })
    }
}

/// Parses the URL of a server: `http` or `https`, a host, and optionally a port and a path.
///
/// # Errors
/// Any other form. The error does not quote the text, which may hold a password.
pub fn server_url(text: &str) -> Result<reqwest::Url> {
    let is_plain = |url: &reqwest::Url| {
        ["http", "https"].contains(&url.scheme())
            && url.query().is_none()
            && url.fragment().is_none()
            && !text.contains('@')
    };
    let url = reqwest::Url::parse(text).ok().filter(is_plain);
    url.ok_or_else(|| {
        Error::illegal_argument(
            "a URL must be of the form http(s)://host(:port)(/path), without credentials",
        )
    })
}

/// Returns the `host:port` that a request to `url` connects to.
pub fn address(url: &reqwest::Url) -> String {
    format!(
        "{}:{}",
        url.host_str().unwrap_or_default(),
        url.port_or_known_default().unwrap_or_default()
    )
}

/// Requires that a request to `url` connects to an address in `allowlist`, the patterns of the
/// setting `key`.
///
/// # Errors
/// `illegal_argument_exception`.
pub fn require_allowed(url: &reqwest::Url, allowlist: &[String], key: &str) -> Result<()> {
    let address = address(url);
    if allowlist
        .iter()
        .any(|allowed| pattern::matches(&allowed.to_lowercase(), &address))
    {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "[{address}] not allowlisted in {key}"
    )))
}

/// The TLS configuration of [`client`], for other protocols.
///
/// # Errors
/// `trusted_pem` holds no certificate.
pub fn tls_config(trusted_pem: Option<&[u8]>) -> Result<rustls::ClientConfig> {
    let trust = Trust::of(match trusted_pem {
        Some(pem) => CertificateDer::pem_slice_iter(pem).flatten().collect(),
        None => rustls_native_certs::load_native_certs().certs,
    });
    if trusted_pem.is_some() && trust.is_empty() {
        return Err(Error::illegal_argument(
            "the trusted certificate authorities hold no PEM certificate",
        ));
    }
    let versions = rustls::ClientConfig::builder_with_provider(crate::provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| Error::internal(error.to_string()))?;
    Ok(versions
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(trust))
        .with_no_client_auth())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::blocking;
    use tandem_common::env::clock;

    #[test]
    fn looking_up_a_name_takes_no_thread_of_the_blocking_pool() {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .max_blocking_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let (release, held) = std::sync::mpsc::channel::<()>();
        let connections = async move {
            let listener = net::listen(([127, 0, 0, 1], 0).into()).await.unwrap();
            let address = format!("localhost:{}", listener.local_addr().unwrap().port());
            let request = client(None)
                .unwrap()
                .build()
                .unwrap()
                .get(format!("http://{address}"))
                .send();
            let all = async {
                // The listener hangs up, which ends the request.
                let _ = tokio::join!(request, async { drop(listener.accept().await) });
                net::connect(&address).await.unwrap();
                net::connect_to_server(&address).await.unwrap();
                net::resolve(&address).await.unwrap();
            };
            let ended = clock::timeout(Duration::from_secs(20), all).await;
            drop(release);
            ended
        };
        let (_, ended) = runtime.block_on(futures::future::join(
            blocking::run(move || Ok(held.recv())),
            connections,
        ));
        assert!(ended.is_some());
    }
}
