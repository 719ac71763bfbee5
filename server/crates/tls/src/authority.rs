//! The certificate authority that a cluster generates for itself. Every node holds its key, and
//! issues its own certificates.

use super::certificate::to_pem;
use super::{Description, random_hex, read_certificates, sha256};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};

const DAY: Duration = Duration::from_secs(24 * 3_600);
/// Only an operator replaces the authority, because clients have pinned it.
const AUTHORITY_LIFETIME: Duration = DAY.saturating_mul(30 * 365);
/// Certificates are backdated by this much, for machines whose clocks are behind.
const CLOCK_SKEW_MAX: Duration = DAY;
const ORGANIZATION: &str = "Tandem";
/// The subjects of the certificates that are issued to nodes.
pub(crate) const NODE_NAMES: &str = "CN=*,OU=node,O=Tandem";

/// A certificate with its private key, both in PEM.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Issued {
    /// The certificate, followed by that of its issuer.
    pub certificate: String,
    /// The private key.
    pub key: String,
}

impl fmt::Debug for Issued {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Issued").finish_non_exhaustive()
    }
}

/// A certificate authority with its key. During a rotation its certificate is followed by that of
/// the other authority, which is trusted too.
#[derive(Clone, Debug)]
pub struct Authority {
    own: Issued,
    fingerprint: String,
    /// What follows an issued certificate, in PEM.
    chain: String,
}

impl Authority {
    /// Generates a new authority.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn generate() -> Result<Self> {
        // Clients that trust several clusters find an authority by its name.
        let mut params = params(
            &format!("Tandem CA {}", random_hex(6)),
            "authority",
            &[],
            clock::wall_millis(),
            AUTHORITY_LIFETIME,
        )?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = new_key()?;
        Self::of(Issued {
            certificate: params.self_signed(&key).map_err(failed)?.pem(),
            key: key.serialize_pem(),
        })
    }

    /// Loads an existing authority.
    ///
    /// # Errors
    /// The certificate or the key cannot be read.
    pub fn of(own: Issued) -> Result<Self> {
        let mut chain = read_certificates(own.certificate.as_bytes())?;
        let first = chain
            .first()
            .map(|first| Description::of(first))
            .transpose()?
            .unwrap_or_default();
        if first.subject_dn == first.issuer_dn {
            chain.truncate(1);
        }
        let authority = Self {
            own,
            fingerprint: first.fingerprint,
            chain: to_pem(&chain),
        };
        authority.issuer()?;
        Ok(authority)
    }

    /// Its certificate and its key.
    pub fn own(&self) -> &Issued {
        &self.own
    }

    /// The SHA-256 of its certificate.
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// The SHA-256 of each certificate that it trusts, its own first.
    pub fn trusted_fingerprints(&self) -> Vec<String> {
        read_certificates(self.own.certificate.as_bytes())
            .unwrap_or_default()
            .iter()
            .map(|certificate| sha256(certificate))
            .collect()
    }

    /// Issues the certificate of a node, valid until `lifetime` after `from_millis`.
    ///
    /// # Errors
    /// A host is not ASCII.
    pub fn issue_node(
        &self,
        name: &str,
        hosts: &[String],
        from_millis: i64,
        lifetime: Duration,
    ) -> Result<Issued> {
        let usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        self.issue(params(name, "node", hosts, from_millis, lifetime)?, usages)
    }

    /// Issues a certificate for a REST client, with the subject `CN=<name>,OU=client,O=Tandem`. It
    /// is never accepted as a node certificate.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn issue_client(&self, name: &str, lifetime: Duration) -> Result<Issued> {
        self.issue(
            params(name, "client", &[], clock::wall_millis(), lifetime)?,
            vec![ExtendedKeyUsagePurpose::ClientAuth],
        )
    }

    fn issue(
        &self,
        mut params: CertificateParams,
        usages: Vec<ExtendedKeyUsagePurpose>,
    ) -> Result<Issued> {
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = usages;
        params.use_authority_key_identifier_extension = true;
        let key = new_key()?;
        let certificate = params.signed_by(&key, &self.issuer()?).map_err(failed)?;
        Ok(Issued {
            certificate: certificate.pem() + &self.chain,
            key: key.serialize_pem(),
        })
    }

    fn issuer(&self) -> Result<Issuer<'static, KeyPair>> {
        let unreadable =
            |_| Error::illegal_argument("the certificate authority or its key cannot be read");
        Issuer::from_ca_cert_pem(
            &self.own.certificate,
            KeyPair::from_pem(&self.own.key).map_err(unreadable)?,
        )
        .map_err(unreadable)
    }
}

fn params(
    name: &str,
    unit: &str,
    hosts: &[String],
    from_millis: i64,
    lifetime: Duration,
) -> Result<CertificateParams> {
    let mut params = CertificateParams::new(hosts.to_vec()).map_err(failed)?;
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::OrganizationName, ORGANIZATION);
    params
        .distinguished_name
        .push(DnType::OrganizationalUnitName, unit);
    params.distinguished_name.push(DnType::CommonName, name);
    let from = rcgen::date_time_ymd(1970, 1, 1)
        + Duration::from_secs((from_millis / 1_000).unsigned_abs());
    params.not_before = from - CLOCK_SKEW_MAX;
    params.not_after = from + lifetime.min(AUTHORITY_LIFETIME);
    Ok(params)
}

/// Generates a P-256 key: every client supports that curve, and its handshakes are cheap.
fn new_key() -> Result<KeyPair> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(failed)
}

fn failed(error: rcgen::Error) -> Error {
    Error::illegal_argument(format!("a certificate cannot be made: {error}"))
}

#[cfg(test)]
mod tests {
    use super::super::names;
    use super::*;

    fn described(issued: &Issued) -> Description {
        Description::of(&read_certificates(issued.certificate.as_bytes()).unwrap()[0]).unwrap()
    }

    #[test]
    fn a_certificate_has_the_requested_attributes() {
        let hosts = ["a.example".to_owned(), "::1".to_owned()];
        let node = described(
            &Authority::generate()
                .unwrap()
                .issue_node("a", &hosts, 1_800_000_000_000, DAY)
                .unwrap(),
        );
        assert_eq!(node.subject_dn, "CN=a,OU=node,O=Tandem");
        assert_eq!(
            node.alternative_names,
            [(2, hosts[0].clone()), (7, hosts[1].clone())]
        );
        assert_eq!(node.not_after_millis, 1_800_086_400_000);
    }

    #[test]
    fn a_client_certificate_never_passes_as_a_node_certificate() {
        let client = described(
            &Authority::generate()
                .unwrap()
                .issue_client("x,OU=node,O=Tandem", DAY)
                .unwrap(),
        );
        assert_eq!(
            client.subject_dn,
            "CN=x\\,OU\\=node\\,O\\=Tandem,OU=client,O=Tandem"
        );
        assert!(!names::matches(
            &[NODE_NAMES.to_owned()],
            &client.subject_dn
        ));
    }
}
