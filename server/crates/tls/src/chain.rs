//! The certificate chain that a peer has presented, and its verification.

use super::trust::{self, Side};
use super::{Description, PROVIDER, Trust, advice, version1};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, SignatureScheme};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_common::env::clock;

/// How the nodes of another cluster are recognized.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RemoteCertificates {
    /// The authorities that issue their certificates, in PEM. Empty: those that this node trusts
    /// for its own cluster.
    pub trusted_cas: String,
    /// The patterns of their subjects.
    pub nodes_dn: Vec<String>,
}

/// The certificate chain of a peer that has proved that it holds the leaf certificate's key.
/// Nothing else is verified yet.
#[derive(Clone, Debug)]
pub struct Chain {
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    pub(crate) leaf: Description,
    side: Side,
    /// The time of the handshake. A connection may outlive the certificate that opened it.
    shown_millis: i64,
}

impl Chain {
    /// Returns `None` if there is no parsable certificate.
    pub(crate) fn new(certificates: &[CertificateDer<'static>], side: Side) -> Option<Self> {
        let leaf = Description::of(certificates.first()?).ok()?;
        Some(Self {
            certificates: certificates.to_vec(),
            leaf,
            side,
            shown_millis: clock::wall_millis(),
        })
    }

    /// The subject of the peer's own certificate.
    pub fn subject_dn(&self) -> &str {
        &self.leaf.subject_dn
    }

    pub(crate) fn check_time(&self) -> Result<(), String> {
        self.leaf.check_time(self.shown_millis)
    }

    /// Checks that one of `authorities` has issued the certificate for this use, and that it is
    /// valid.
    pub(crate) fn check_issuer(
        &self,
        authorities: &[CertificateDer<'static>],
    ) -> Result<(), String> {
        self.check_time()?;
        let (leaf, others) = self
            .certificates
            .split_first()
            .ok_or("there is no certificate")?;
        let time =
            UnixTime::since_unix_epoch(Duration::from_millis(self.shown_millis.unsigned_abs()));
        Trust::of(authorities.to_vec())
            .verify(leaf, others, self.side, time)
            .map_err(|error| advice::refused(leaf, &error))
    }

    /// Whether the certificate is valid for this host name or address.
    pub(crate) fn names(&self, host: &ServerName<'_>) -> bool {
        self.certificates
            .first()
            .is_some_and(|leaf| trust::names(leaf, host))
    }
}

/// Lets a handshake of the transport port succeed with any certificate whose key the peer holds.
///
/// Trust depends on the cluster state, changes while a connection is open, and may need a DNS
/// lookup, so the [`Chain`] is verified after the handshake. This also lets a rejected peer learn
/// the reason.
#[derive(Debug)]
pub(crate) struct DeferredVerifier;

type Signed = Result<HandshakeSignatureValid, rustls::Error>;

impl ServerCertVerifier for DeferredVerifier {
    fn verify_server_cert(
        &self,
        _leaf: &CertificateDer<'_>,
        _others: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        version1::verify_tls12_signature(message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        version1::verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER
            .signature_verification_algorithms
            .supported_schemes()
    }
}

impl ClientCertVerifier for DeferredVerifier {
    /// A node that joins with a token has no certificate yet.
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _leaf: &CertificateDer<'_>,
        _others: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        version1::verify_tls12_signature(message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        version1::verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER
            .signature_verification_algorithms
            .supported_schemes()
    }
}
