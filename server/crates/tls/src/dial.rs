//! The client's side of a handshake. Nothing is sent over a connection before the server's
//! certificate is verified.

use super::authority::NODE_NAMES;
use super::certificate::DNS_NAME;
use super::chain::DeferredVerifier;
use super::port::certified;
use super::trust::Side;
use super::{
    Chain, Issued, PROVIDER, RemoteCertificates, Stream, Tls, advice, names, read_certificates,
    sha256,
};
use crate::http;
use futures::StreamExt as _;
use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::sign::SingleCertAndKey;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use tandem_common::env::net;
use tokio_rustls::{TlsConnector, TlsStream};

/// How many host names of a certificate are resolved at once.
const LOOKUPS_MAX: usize = 8;

/// The certificates that a node accepts from a remote cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteTrust {
    /// The fingerprints of its authorities, or of its nodes' certificates.
    pub fingerprints: Vec<String>,
    /// Its authorities, in PEM.
    pub trusted_cas: String,
    /// The name that is sent and checked instead of the host; may be empty.
    pub server_name: String,
    /// The clusters that this one trusts. If no fingerprints or authorities are set, any of these
    /// clusters is accepted.
    pub known: Vec<RemoteCertificates>,
}

impl RemoteTrust {
    fn is_pinned(&self) -> bool {
        !self.fingerprints.is_empty() || !self.trusted_cas.is_empty()
    }
}

/// How to connect to a transport port, and which peer to expect.
#[derive(Clone, Debug, Default)]
pub enum Dialer {
    /// Without TLS.
    #[default]
    Plain,
    /// A node of this cluster.
    Node(Arc<Tls>),
    /// A node of another cluster.
    Remote(Arc<Tls>, Arc<RemoteTrust>),
    /// A node whose certificate was issued by the authority with this fingerprint. The caller has
    /// no certificate yet.
    Enrolment(String),
    /// Any server. The string is the TLS server name to send, unless it is empty. Pairing messages
    /// carry their own proofs.
    Pairing(String),
}

impl Dialer {
    /// Connects to `host:port`.
    ///
    /// # Errors
    /// The connection fails, or the server's certificate is rejected.
    #[tandem_common::boxed]
    pub async fn connect(&self, address: &str) -> io::Result<Stream> {
        let socket = open(address).await?;
        let (own, server_name) = match self {
            Dialer::Plain => return Ok(Stream::plain(socket)),
            Dialer::Node(tls) => (Some(tls), ""),
            Dialer::Remote(tls, trust) => (Some(tls), trust.server_name.as_str()),
            Dialer::Enrolment(_) => (None, ""),
            Dialer::Pairing(server_name) => (None, server_name.as_str()),
        };
        let host = name_of(if server_name.is_empty() {
            host_of(address)
        } else {
            server_name
        })?;
        let connector = TlsConnector::from(Arc::new(transport_config(own)?));
        let (is_open_node, failure) = match connector.connect(host.clone(), socket).await {
            Ok(stream) => {
                let chain = stream
                    .get_ref()
                    .1
                    .peer_certificates()
                    .and_then(|shown| Chain::new(shown, Side::Server));
                let chain = chain
                    .ok_or_else(|| io::Error::other("the server's certificate cannot be read"))?;
                match self.verify_server(&chain, &host).await {
                    Ok(()) => return Ok(Stream::encrypted(TlsStream::Client(stream))),
                    Err(why) => (false, why),
                }
            }
            Err(error) => (
                true,
                format!("the TLS handshake failed, so the other side may have no TLS ({error})"),
            ),
        };
        match self {
            Dialer::Node(tls) if tls.is_dual_mode() && is_open_node => {
                Ok(Stream::tolerated(open(address).await?, &tls.dual_mode))
            }
            // Two clusters in dual mode continue without TLS until they are paired.
            Dialer::Remote(tls, trust) if tls.is_dual_mode() && !trust.is_pinned() => {
                Ok(Stream::tolerated(open(address).await?, &tls.dual_mode))
            }
            Dialer::Node(tls) if !is_open_node => {
                tls.log_refusal(address, &failure);
                Err(io::Error::other(failure))
            }
            _ => Err(io::Error::other(failure)),
        }
    }

    async fn verify_server(&self, chain: &Chain, host: &ServerName<'static>) -> Result<(), String> {
        match self {
            Dialer::Plain | Dialer::Pairing(_) => Ok(()),
            Dialer::Enrolment(fingerprint) => {
                chain.check_issuer(&pinned(
                    chain.certificates.iter(),
                    std::slice::from_ref(fingerprint),
                ))?;
                if is_generated_node(chain) {
                    Ok(())
                } else {
                    Err(format!("[{}] is not a node", chain.subject_dn()))
                }
            }
            Dialer::Node(tls) => {
                tls.check_node(chain)?;
                // No host check with the cluster's own authority: it certifies no other servers,
                // and a node's address may change at any time.
                if tls.options.needs_authority() {
                    Ok(())
                } else {
                    check_host(tls, chain, host).await
                }
            }
            Dialer::Remote(tls, trust) => verify_remote(tls, trust, chain, host).await,
        }
    }
}

async fn open(address: &str) -> io::Result<net::TcpStream> {
    Ok(net::connect(address)
        .await?
        .metered(net::Direction::Connected))
}

async fn verify_remote(
    tls: &Tls,
    trust: &RemoteTrust,
    chain: &Chain,
    host: &ServerName<'static>,
) -> Result<(), String> {
    if trust.fingerprints.contains(&chain.leaf.fingerprint) {
        return chain.check_time();
    }
    let read = |pem: &str| read_certificates(pem.as_bytes()).unwrap_or_default();
    let own = tls.transport.load().trusted.clone();
    let authorities = if trust.is_pinned() {
        let known: Vec<_> = trust
            .known
            .iter()
            .flat_map(|known| read(&known.trusted_cas))
            .collect();
        [
            pinned(
                chain.certificates.iter().chain(&known).chain(&own),
                &trust.fingerprints,
            ),
            read(&trust.trusted_cas),
        ]
        .concat()
    } else {
        own
    };
    let is_known = trust
        .known
        .iter()
        .any(|known| tls.is_of_remote(chain, known));
    if is_known && !trust.is_pinned() {
        return Ok(());
    }
    chain
        .check_issuer(&authorities)
        .map_err(|why| format!("{why}; `tandem remote add` pairs two clusters"))?;
    if is_known || is_generated_node(chain) {
        Ok(())
    } else {
        check_host(tls, chain, host).await
    }
}

fn is_generated_node(chain: &Chain) -> bool {
    names::matches(&[NODE_NAMES.to_owned()], chain.subject_dn())
}

fn pinned<'a>(
    certificates: impl Iterator<Item = &'a CertificateDer<'static>>,
    fingerprints: &[String],
) -> Vec<CertificateDer<'static>> {
    certificates
        .filter(|certificate| fingerprints.contains(&sha256(certificate)))
        .cloned()
        .collect()
}

/// Nodes connect by address, so a certificate also matches if one of its host names resolves to
/// that address.
async fn check_host(tls: &Tls, chain: &Chain, host: &ServerName<'static>) -> Result<(), String> {
    if !tls.options.verifies_hostname || chain.names(host) {
        return Ok(());
    }
    if let (true, ServerName::IpAddress(address)) = (tls.options.resolves_hostname, host)
        && names_address(tls, chain, IpAddr::from(*address)).await
    {
        return Ok(());
    }
    Err(advice::other_host(&chain.leaf, host))
}

async fn names_address(tls: &Tls, chain: &Chain, address: IpAddr) -> bool {
    let (wildcards, names): (Vec<String>, Vec<String>) = chain
        .leaf
        .names_of(DNS_NAME)
        .map(str::to_owned)
        .partition(|name| name.contains('*'));
    if any_resolves_to(names, address).await {
        return true;
    }
    if wildcards.is_empty() {
        return false;
    }
    // A wildcard cannot be resolved, so look for a name that it covers. The owner of an address
    // chooses its reverse name, so that one must resolve back to the address like any other.
    let covered = |mut names: Vec<String>| {
        names.retain(|name| name_of(name).is_ok_and(|name| chain.names(&name)));
        names
    };
    let seeds = covered(
        tls.options
            .seed_hosts
            .iter()
            .map(|seed| host_of(seed).to_owned())
            .collect(),
    );
    if any_resolves_to(seeds, address).await {
        return true;
    }
    let reverse = net::reverse_lookup(address).await;
    any_resolves_to(covered(reverse.into_iter().collect()), address).await
}

async fn any_resolves_to(names: Vec<String>, address: IpAddr) -> bool {
    let lookups: Vec<_> = names
        .into_iter()
        .map(|name| resolves_to(name, address))
        .collect();
    futures::stream::iter(lookups)
        .buffer_unordered(LOOKUPS_MAX)
        .any(std::future::ready)
        .await
}

async fn resolves_to(name: String, address: IpAddr) -> bool {
    net::resolve_all(&format!("{name}:0"))
        .await
        .unwrap_or_default()
        .iter()
        .any(|found| found.ip() == address)
}

fn transport_config(own: Option<&Arc<Tls>>) -> io::Result<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(Arc::clone(&PROVIDER))
        .with_protocol_versions(&[&rustls::version::TLS13]);
    let builder = builder
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(DeferredVerifier));
    let mut config = match own {
        Some(tls) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(
            Arc::clone(&tls.transport.load().own),
        ))),
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Connects to a REST port at `host:port`. The server must have a certificate for that host from
/// one of the authorities in `trusted_pem`, or else from one that the system trusts.
///
/// # Errors
/// The connection fails, the certificates cannot be parsed, or the server is not trusted.
#[tandem_common::boxed]
pub async fn connect_https(
    address: &str,
    trusted_pem: Option<&[u8]>,
    own: Option<&Issued>,
) -> io::Result<Stream> {
    let mut config = http::tls_config(trusted_pem).map_err(io::Error::other)?;
    if let Some(own) = own {
        config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(
            certified(own).map_err(io::Error::other)?,
        ));
    }
    let host = name_of(host_of(address))?;
    let socket = net::connect(address).await?;
    let stream = TlsConnector::from(Arc::new(config))
        .connect(host, socket)
        .await?;
    Ok(Stream::encrypted(TlsStream::Client(stream)))
}

fn host_of(address: &str) -> &str {
    address
        .rsplit_once(':')
        .map_or(address, |(host, _)| host)
        .trim_start_matches('[')
        .trim_end_matches(']')
}

fn name_of(host: &str) -> io::Result<ServerName<'static>> {
    ServerName::try_from(host.to_owned())
        .map_err(|_| io::Error::other(format!("[{host}] is not a host name")))
}
