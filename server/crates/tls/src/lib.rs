//! TLS for the REST port and the transport port.
//!
//! - *What it is*: the certificates of a node, generated or read from files; handshakes; and peer
//!   verification.
//! - *Types to know*: [`Tls`], [`Dialer`], [`Stream`], [`Chain`], [`Authority`], [`Folder`].
//! - **Invariants**: on the transport port a handshake proves only that the peer holds the key of
//!   its certificate; the certificate is verified right after it, before any call. New certificates
//!   apply to new connections, so a reload breaks none.
//! - *How it fails*: at startup, with an error that names the file or setting; a failed reload
//!   keeps the old certificates.
//! - *How it is tested*: unit tests, and `cluster-tests/tests/it/tls`.
#![warn(missing_docs)]

mod accept;
mod admission;
mod advice;
mod authority;
mod certificate;
mod chain;
mod dial;
mod folder;
pub mod http;
pub mod names;
mod options;
mod port;
mod secrets;
mod service;
mod stream;
mod trust;
mod version1;

pub use accept::Caller;
pub use authority::{Authority, Issued};
pub use certificate::{Description, fingerprint_of, read_certificates};
pub use chain::{Chain, RemoteCertificates};
pub use dial::{Dialer, RemoteTrust, connect_https};
pub use folder::{Folder, PASSWORD_FILE};
pub use options::{Options, Port};
pub use port::certified;
pub use secrets::{JoinToken, PairingKey};
pub use service::Tls;
pub use stream::Stream;
pub(crate) use trust::Trust;

use rustls::crypto::CryptoProvider;
use std::sync::{Arc, LazyLock};

/// The verified certificate of a REST client. The listener puts it into the extensions of each
/// request of the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCertificate {
    /// The subject, in RFC 2253 format: `CN=kirk,OU=client,O=client,L=test,C=de`.
    pub subject_dn: String,
}

#[allow(
    deprecated,
    reason = "rustls prefers aws-lc for its post-quantum key exchange, but that needs cmake to build"
)]
pub(crate) static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));

/// The crypto provider of every TLS connection.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::clone(&PROVIDER)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the SHA-256 of `bytes`, in hex.
pub fn sha256(bytes: &[u8]) -> String {
    hex(ring::digest::digest(&ring::digest::SHA256, bytes).as_ref())
}

fn random_hex(bytes: usize) -> String {
    let mut random = vec![0; bytes];
    tandem_common::env::rng::fill(&mut random);
    hex(&random)
}
