//! Decides whether a set of trusted certificates vouches for a chain. Every connection, in either
//! direction, is judged here.
//!
//! webpki decides, except in two cases that it rules out and that `openssl` produces by default: a
//! self-signed certificate that is itself trusted, and a certificate of X.509 version 1.

use super::{Description, PROVIDER, advice, version1};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore,
    SignatureScheme,
};
use std::sync::Arc;
use x509_parser::certificate::X509Certificate;

/// The side of the connection that presented a certificate.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Side {
    Client,
    Server,
}

/// Trusted certificates.
#[derive(Debug)]
pub(crate) struct Trust {
    certificates: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
}

impl Trust {
    /// Trusts those of the certificates that can be parsed.
    pub(crate) fn of(certificates: Vec<CertificateDer<'static>>) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(certificates.iter().cloned());
        Self {
            certificates,
            roots: Arc::new(roots),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.roots.is_empty()
    }

    /// Checks the issuers, the time and the use of `leaf`, but not its names.
    pub(crate) fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        side: Side,
        time: UnixTime,
    ) -> Result<(), rustls::Error> {
        let parsed = parse(leaf)?;
        let is_pinned = parsed.subject().as_raw() == parsed.issuer().as_raw()
            && self.certificates.iter().any(|own| **own == **leaf);
        if version1::is(&parsed) {
            check_time_and_use(&parsed, side, time)?;
            return if is_pinned {
                Ok(())
            } else {
                version1::verify_issuers(&parsed, others, &self.certificates, side, time)
            };
        }
        let checked = ParsedCertificate::try_from(leaf)?;
        match side {
            _ if is_pinned => check_time_and_use(&parsed, side, time),
            Side::Server => verify_server_cert_signed_by_trust_anchor(
                &checked,
                &self.roots,
                others,
                time,
                PROVIDER.signature_verification_algorithms.all,
            ),
            Side::Client => {
                let verifier = WebPkiClientVerifier::builder_with_provider(
                    Arc::clone(&self.roots),
                    Arc::clone(&PROVIDER),
                )
                .build();
                verifier
                    .map_err(|_| CertificateError::UnknownIssuer)?
                    .verify_client_cert(leaf, others, time)?;
                Ok(())
            }
        }
    }
}

pub(crate) fn parse<'a>(
    der: &'a CertificateDer<'_>,
) -> Result<X509Certificate<'a>, CertificateError> {
    match x509_parser::parse_x509_certificate(der) {
        Ok(([], parsed)) => Ok(parsed),
        _ => Err(CertificateError::BadEncoding),
    }
}

pub(crate) fn check_time_and_use(
    certificate: &X509Certificate<'_>,
    side: Side,
    time: UnixTime,
) -> Result<(), rustls::Error> {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    let validity = certificate.validity();
    let usage = certificate
        .extended_key_usage()
        .map_err(|_| CertificateError::BadEncoding)?;
    let is_for_side = usage.is_none_or(|usage| match side {
        Side::Client => usage.value.client_auth,
        Side::Server => usage.value.server_auth,
    });
    if seconds < validity.not_before.timestamp() {
        Err(CertificateError::NotValidYet.into())
    } else if seconds > validity.not_after.timestamp() {
        Err(CertificateError::Expired.into())
    } else if is_for_side {
        Ok(())
    } else {
        Err(CertificateError::InvalidPurpose.into())
    }
}

/// Whether the certificate is valid for this host name or address. A wildcard stands for one whole
/// label.
pub(crate) fn names(leaf: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    ParsedCertificate::try_from(leaf).is_ok_and(|parsed| verify_server_name(&parsed, host).is_ok())
}

/// A refusal in our words. rustls would print only the name of a variant.
fn refusal(reason: String) -> rustls::Error {
    rustls::Error::Other(OtherError(Arc::new(std::io::Error::other(reason))))
}

type Signed = Result<HandshakeSignatureValid, rustls::Error>;

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.verify(leaf, others, Side::Server, now)
            .map_err(|error| refusal(advice::refused(leaf, &error)))?;
        if names(leaf, host) {
            return Ok(ServerCertVerified::assertion());
        }
        Err(refusal(advice::other_host(
            &Description::of(leaf).unwrap_or_default(),
            host,
        )))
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

/// Verifies the certificates of REST clients.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    trust: Trust,
    subjects: Vec<DistinguishedName>,
    is_mandatory: bool,
}

impl ClientVerifier {
    /// Admits clients without a certificate too.
    pub(crate) fn optional(trust: Trust) -> Self {
        Self {
            subjects: trust.roots.subjects(),
            trust,
            is_mandatory: false,
        }
    }

    pub(crate) fn mandatory(trust: Trust) -> Self {
        Self {
            is_mandatory: true,
            ..Self::optional(trust)
        }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        match self.trust.verify(leaf, others, Side::Client, now) {
            Ok(()) => Ok(ClientCertVerified::assertion()),
            // These errors choose the alert that the client gets, which is all that it learns.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(error))) => Err(refusal(
                advice::refused(leaf, &CertificateError::Other(error).into()),
            )),
            Err(
                error @ rustls::Error::InvalidCertificate(
                    CertificateError::UnsupportedSignatureAlgorithmContext { .. },
                ),
            ) => Err(refusal(advice::refused(leaf, &error))),
            Err(error) => Err(error),
        }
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
