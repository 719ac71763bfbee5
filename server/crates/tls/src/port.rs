//! Loads the certificates of one port, from files or from the node's own authority.

use super::chain::DeferredVerifier;
use super::options::ClientAuth;
use super::trust::{self, ClientVerifier, Side};
use super::{
    Authority, Chain, Description, Issued, Options, PROVIDER, Port, Trust, advice,
    read_certificates, sha256,
};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use tandem_common::env::{clock, fs};
use tandem_common::settings::catalogue::{ALLOW_DEMO_CERTIFICATES, HTTP_CLIENT_AUTH, HTTP_TRUSTED};
use tandem_common::{Error, Result};

/// The issuer of the certificates that come with OpenSearch. Their keys are published.
const DEMO_ISSUER: &str = "CN=Example Com Inc. Root CA";

/// The certificates that a port uses until the next reload.
#[derive(Debug)]
pub(crate) struct Loaded {
    pub(crate) server: Arc<ServerConfig>,
    pub(crate) own: Arc<CertifiedKey>,
    /// The node's own certificate.
    pub(crate) leaf: Description,
    pub(crate) trusted: Vec<CertificateDer<'static>>,
    /// What the next reload has brought. Open connections find it here.
    pub(crate) successor: OnceLock<Arc<Loaded>>,
}

/// Loads and checks the certificates of `port`. Blocks.
pub(crate) fn load(port: Port, options: &Options, authority: Option<&Authority>) -> Result<Loaded> {
    let (files, trusted_file) = options.files_of(port);
    let own = match (files, authority) {
        (Some(files), _) => {
            let issued = Issued {
                certificate: text(&files.certificate)?,
                key: text(&files.key)?,
            };
            certified(&issued).map_err(|error| {
                refused(
                    &format!(
                        "[{}] with [{}]",
                        files.certificate.display(),
                        files.key.display()
                    ),
                    &error,
                )
            })?
        }
        (None, Some(authority)) => certified(&authority.issue_node(
            &options.name,
            &options.hosts,
            clock::wall_millis(),
            options.lifetime,
        )?)?,
        (None, None) => return Err(Error::internal("there is neither a certificate nor a CA")),
    };
    let trusted = match (trusted_file, authority) {
        (Some(path), _) => read_certificates(&fs::read(path)?)
            .map_err(|error| refused(&format!("[{}]", path.display()), &error))?,
        (None, Some(authority)) => read_certificates(authority.own().certificate.as_bytes())?,
        (None, None) => Vec::new(),
    };
    let leaf = check(port, options, &own, &trusted)
        .map_err(|why| refused(&format!("the {} certificate", port.as_str()), &why))?;
    let server = server_config(port, options, &own, &trusted)?;
    Ok(Loaded {
        server: Arc::new(server),
        own,
        leaf,
        trusted,
        successor: OnceLock::new(),
    })
}

/// A hash of the files of `port`, which changes when they do, and when a certificate in them
/// becomes valid. Blocks.
pub(crate) fn stamp(port: Port, options: &Options) -> String {
    let (files, trusted) = options.files_of(port);
    let paths = files
        .into_iter()
        .flat_map(|files| [&files.certificate, &files.key])
        .chain(trusted);
    let now = clock::wall_millis();
    let of_file = |pem: Vec<u8>| {
        let certificates = CertificateDer::pem_slice_iter(&pem)
            .flatten()
            .filter_map(|certificate| Description::of(&certificate).ok());
        format!(
            "{}+{}",
            sha256(&pem),
            certificates
                .filter(|certificate| certificate.not_before_millis > now)
                .count()
        )
    };
    paths
        .map(|path| of_file(fs::read(path).unwrap_or_default()))
        .collect()
}

/// Reads a certificate with its key.
///
/// # Errors
/// One of them cannot be read, the key is of an unsupported kind, or it is not that of the
/// certificate.
pub fn certified(issued: &Issued) -> Result<Arc<CertifiedKey>> {
    let chain = read_certificates(issued.certificate.as_bytes())?;
    if issued.key.contains("ENCRYPTED") {
        return Err(Error::illegal_argument(
            "the key is encrypted; `openssl pkcs8 -topk8 -nocrypt` writes it without a password",
        ));
    }
    let key = PrivateKeyDer::from_pem_slice(issued.key.as_bytes())
        .map_err(|_| Error::illegal_argument("no PEM key was found"))?;
    let key = PROVIDER
        .key_provider
        .load_private_key(key)
        .map_err(|_| Error::illegal_argument(advice::unsupported_key()))?;
    // `CertifiedKey::from_der` makes this comparison too, but cannot parse version 1.
    let is_key_of = |leaf: &CertificateDer<'_>| {
        trust::parse(leaf).is_ok_and(|leaf| {
            key.public_key()
                .is_none_or(|public| public.as_ref() == leaf.public_key().raw)
        })
    };
    if !chain.first().is_some_and(is_key_of) {
        return Err(Error::illegal_argument(
            "the key is not that of the certificate",
        ));
    }
    Ok(Arc::new(CertifiedKey::new(chain, key)))
}

/// Refuses a certificate that every peer would refuse, so that a bad reload cannot cut a node off.
fn check(
    port: Port,
    options: &Options,
    own: &CertifiedKey,
    trusted: &[CertificateDer<'static>],
) -> std::result::Result<Description, String> {
    let chain = |side| Chain::new(&own.cert, side).ok_or_else(|| "it cannot be read".to_owned());
    let served = chain(Side::Server)?;
    served.check_time()?;
    if served.leaf.issuer_dn.contains(DEMO_ISSUER) && !options.allows_demo {
        return Err(format!(
            "it is a demo certificate of OpenSearch, whose key is public, and [{ALLOW_DEMO_CERTIFICATES}] is not true"
        ));
    }
    if port == Port::Transport {
        served.check_issuer(trusted)?;
        chain(Side::Client)?.check_issuer(trusted)?;
    }
    Ok(served.leaf)
}

fn server_config(
    port: Port,
    options: &Options,
    own: &Arc<CertifiedKey>,
    trusted: &[CertificateDer<'static>],
) -> Result<ServerConfig> {
    let (versions, verifier, protocols): (_, Arc<dyn ClientCertVerifier>, _) = match port {
        Port::Http => (
            options.http_versions.clone(),
            http_verifier(options, trusted)?,
            vec![b"h2".to_vec(), b"http/1.1".to_vec()],
        ),
        Port::Transport => (
            vec![&rustls::version::TLS13],
            Arc::new(DeferredVerifier),
            vec![b"h2".to_vec()],
        ),
    };
    let builder = ServerConfig::builder_with_provider(Arc::clone(&PROVIDER))
        .with_protocol_versions(&versions);
    let builder = builder
        .map_err(|error| refused("the versions of TLS", &error))?
        .with_client_cert_verifier(verifier);
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(own))));
    config.alpn_protocols = protocols;
    if port == Port::Transport {
        // Disable session resumption, so that every connection presents its certificate.
        config.send_tls13_tickets = 0;
    }
    Ok(config)
}

fn http_verifier(
    options: &Options,
    trusted: &[CertificateDer<'static>],
) -> Result<Arc<dyn ClientCertVerifier>> {
    let trust = Trust::of(trusted.to_vec());
    match options.client_auth {
        ClientAuth::None => Ok(WebPkiClientVerifier::no_client_auth()),
        ClientAuth::Optional if trusted.is_empty() => Ok(WebPkiClientVerifier::no_client_auth()),
        _ if trust.is_empty() => Err(Error::Settings {
            reason: format!("[{HTTP_CLIENT_AUTH}] needs a CA in [{HTTP_TRUSTED}]"),
        }),
        ClientAuth::Optional => Ok(Arc::new(ClientVerifier::optional(trust))),
        ClientAuth::Require => Ok(Arc::new(ClientVerifier::mandatory(trust))),
    }
}

fn text(path: &Path) -> Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

fn refused(what: &str, why: &dyn std::fmt::Display) -> Error {
    Error::Settings {
        reason: format!("{what} cannot be used: {why}"),
    }
}
