//! Says why a certificate or a key is refused, with the `openssl` command that makes a good one.

use super::trust::parse;
use super::{Description, version1};
use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName};

const NEW_KEY: &str =
    "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out node.key";
const KEYS: &str = "RSA of 2048 to 4096 bits, P-256, P-384 or Ed25519";

/// The command that issues a certificate that every port accepts.
fn issue(alternative_name: &str) -> String {
    format!(
        "`openssl req -x509 -sha256 -days 365 -key node.key -CA ca.pem -CAkey ca.key -subj /CN=NAME -addext basicConstraints=CA:FALSE \
         -addext extendedKeyUsage=serverAuth,clientAuth -addext subjectAltName={alternative_name} -out node.pem` issues a good one"
    )
}

/// Explains a failed verification of the chain of `leaf`.
pub(crate) fn refused(leaf: &CertificateDer<'_>, error: &rustls::Error) -> String {
    let (Ok(described), Ok(parsed)) = (Description::of(leaf), parse(leaf)) else {
        return "the certificate cannot be read".to_owned();
    };
    let name = described.name();
    let issuer = &described.issuer_dn;
    let remedy = issue("DNS:HOST");
    let rustls::Error::InvalidCertificate(fault) = error else {
        return format!("the certificate [{name}] is refused: {error}");
    };
    let fault = match fault {
        CertificateError::UnknownIssuer if version1::is(&parsed) => {
            format!(
                "is issued by [{issuer}], which is not trusted, or has name constraints that rule out X.509 version 1"
            )
        }
        CertificateError::UnknownIssuer => {
            return format!(
                "the certificate [{name}] is issued by [{issuer}], which is not trusted"
            );
        }
        CertificateError::Expired
        | CertificateError::ExpiredContext { .. }
        | CertificateError::NotValidYet
        | CertificateError::NotValidYetContext { .. } => {
            match described.check_time(tandem_common::env::clock::wall_millis()) {
                Err(why) => return why,
                Ok(()) => "has an issuer that has expired or is not valid yet".to_owned(),
            }
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "lacks serverAuth or clientAuth in its extendedKeyUsage, and a node needs both"
                .to_owned()
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            format!(
                "is signed with SHA-1, with ECDSA and SHA-512, or by a CA whose key is not {KEYS}"
            )
        }
        CertificateError::BadSignature => {
            format!(
                "is not signed by the trusted CA [{issuer}], or that has an RSA key below 2048 bits"
            )
        }
        _ if parsed.is_ca() => {
            "is that of a CA (CA:TRUE), which counts only if it is self-signed and itself trusted"
                .to_owned()
        }
        other => format!("is refused: {other}"),
    };
    format!("the certificate [{name}] {fault}; {remedy}")
}

/// Explains that a certificate does not name the host that was called.
pub(crate) fn other_host(leaf: &Description, host: &ServerName<'_>) -> String {
    let hosts: Vec<&str> = leaf
        .alternative_names
        .iter()
        .map(|(_, name)| name.as_str())
        .collect();
    let kind = if matches!(host, ServerName::IpAddress(_)) {
        "IP"
    } else {
        "DNS"
    };
    let host = host.to_str();
    let fault = if hosts.is_empty() {
        "has no subjectAltName, so it is".to_owned()
    } else {
        format!("is for [{}],", hosts.join(", "))
    };
    format!(
        "the certificate [{}] {fault} not for [{host}]; {}",
        leaf.name(),
        issue(&format!("{kind}:{host}"))
    )
}

/// Explains that a private key cannot be loaded.
pub(crate) fn unsupported_key() -> String {
    format!(
        "the key is not {KEYS} (P-521 is not supported); `{NEW_KEY}` makes such a key, and {}",
        issue("DNS:HOST")
    )
}
