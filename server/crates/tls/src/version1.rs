//! Certificates of X.509 version 1, which `openssl x509 -req` makes without an extension file, and
//! which webpki does not parse.
//!
//! Such a certificate has no extensions. So it names no host, and it never counts as an
//! intermediate authority.

use super::PROVIDER;
use super::trust::{Side, check_time_and_use, parse};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{
    CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, crypto};
use x509_parser::asn1_rs::{Any, FromDer as _};
use x509_parser::certificate::X509Certificate;
use x509_parser::x509::{SubjectPublicKeyInfo, X509Version};

/// The most intermediate authorities that a peer may send along.
const INTERMEDIATES_MAX: usize = 8;

pub(crate) fn is(certificate: &X509Certificate<'_>) -> bool {
    certificate.version() == X509Version::V1 && certificate.extensions().is_empty()
}

/// Follows the issuers of `leaf` through `others` to one of the `trusted` certificates.
pub(crate) fn verify_issuers(
    leaf: &X509Certificate<'_>,
    others: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
    side: Side,
    time: UnixTime,
) -> Result<(), rustls::Error> {
    // An old root may be of version 1 itself.
    let anchors: Vec<_> = trusted
        .iter()
        .filter_map(|der| parse(der).ok())
        .filter(|anchor| anchor.is_ca() || is(anchor))
        .collect();
    // webpki's parser refuses unknown critical extensions.
    let sent = others
        .iter()
        .take(INTERMEDIATES_MAX)
        .filter(|der| ParsedCertificate::try_from(*der).is_ok());
    let intermediates: Vec<_> = sent
        .filter_map(|der| parse(der).ok())
        .filter(|one| one.is_ca() && check_time_and_use(one, side, time).is_ok())
        .collect();
    let mut current = leaf;
    for below in 0..=intermediates.len() {
        if anchors
            .iter()
            .any(|anchor| has_issued(anchor, current, below))
        {
            return Ok(());
        }
        current = intermediates
            .iter()
            .find(|issuer| has_issued(issuer, current, below))
            .ok_or(CertificateError::UnknownIssuer)?;
    }
    Err(CertificateError::UnknownIssuer.into())
}

/// Whether `issuer` has signed `issued`, and may do so with `below` intermediate authorities under
/// it. An authority with name constraints never may, because they are not evaluated here.
fn has_issued(issuer: &X509Certificate<'_>, issued: &X509Certificate<'_>, below: usize) -> bool {
    let is_allowed = || {
        let length_max = issuer
            .basic_constraints()
            .ok()?
            .and_then(|constraints| constraints.value.path_len_constraint);
        let signs = issuer
            .key_usage()
            .ok()?
            .is_none_or(|usage| usage.value.key_cert_sign());
        Some(
            signs
                && length_max.is_none_or(|most| below <= most as usize)
                && issuer.name_constraints().ok()?.is_none(),
        )
    };
    if issuer.subject().as_raw() != issued.issuer().as_raw() || is_allowed() != Some(true) {
        return false;
    }
    let algorithm = split(issued.as_raw())
        .and_then(|(fields, _)| split(split(fields)?.1))
        .map(|(algorithm, _)| algorithm);
    let all = PROVIDER
        .signature_verification_algorithms
        .all
        .iter()
        .copied();
    let fitting = all.filter(|one| Some(one.signature_alg_id().as_ref()) == algorithm);
    issued.signature_algorithm == issued.tbs_certificate.signature
        && has_signed(
            issuer.public_key(),
            fitting,
            issued.tbs_certificate.as_ref(),
            &issued.signature_value.data,
        )
}

fn has_signed(
    key: &SubjectPublicKeyInfo<'_>,
    algorithms: impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let kind = split(key.raw)
        .and_then(|(fields, _)| split(fields))
        .map(|(kind, _)| kind);
    let mut fitting = algorithms.filter(|one| Some(one.public_key_alg_id().as_ref()) == kind);
    fitting.any(|one| {
        one.verify_signature(&key.subject_public_key.data, message, signature)
            .is_ok()
    })
}

/// Returns the contents of the first DER value, and what follows that value.
fn split(der: &[u8]) -> Option<(&[u8], &[u8])> {
    Any::from_der(der)
        .ok()
        .map(|(rest, value)| (value.data, rest))
}

type Signed = Result<HandshakeSignatureValid, rustls::Error>;

/// Checks the signature of a TLS 1.2 handshake by a certificate of any version.
pub(crate) fn verify_tls12_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Signed {
    let supported = &PROVIDER.signature_verification_algorithms;
    let Some(parsed) = parse(leaf).ok().filter(is) else {
        return crypto::verify_tls12_signature(message, leaf, signed, supported);
    };
    let of_scheme = supported
        .mapping
        .iter()
        .filter(|(scheme, _)| *scheme == signed.scheme)
        .flat_map(|(_, all)| all.iter().copied());
    if has_signed(parsed.public_key(), of_scheme, message, signed.signature()) {
        return Ok(HandshakeSignatureValid::assertion());
    }
    Err(CertificateError::BadSignature.into())
}

/// Checks the signature of a TLS 1.3 handshake by a certificate of any version.
pub(crate) fn verify_tls13_signature(
    message: &[u8],
    leaf: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Signed {
    let supported = &PROVIDER.signature_verification_algorithms;
    let Some(parsed) = parse(leaf).ok().filter(is) else {
        return crypto::verify_tls13_signature(message, leaf, signed, supported);
    };
    crypto::verify_tls13_signature_with_raw_key(
        message,
        &SubjectPublicKeyInfoDer::from(parsed.public_key().raw),
        signed,
        supported,
    )
}
