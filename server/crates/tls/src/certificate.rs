//! Reads certificates, and describes them.

use super::{hex, sha256};
use base64::Engine as _;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use tandem_common::{Error, Result};
use x509_parser::extensions::GeneralName;
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

/// The parsed fields of a certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Description {
    /// The subject, in RFC 2253 format.
    pub subject_dn: String,
    /// The issuer, in RFC 2253 format.
    pub issuer_dn: String,
    /// The subject alternative names, each with its type tag from RFC 5280.
    pub alternative_names: Vec<(u8, String)>,
    /// The serial number, in decimal.
    pub serial_number: String,
    /// The start of its validity, in epoch milliseconds.
    pub not_before_millis: i64,
    /// The end of its validity, in epoch milliseconds.
    pub not_after_millis: i64,
    /// The SHA-256 of the certificate, in hexadecimal.
    pub fingerprint: String,
}

/// The type tag of a DNS name among the subject alternative names.
pub(crate) const DNS_NAME: u8 = 2;
/// The type tag of a registered object identifier among the subject alternative names.
pub(crate) const REGISTERED_ID: u8 = 8;

impl Description {
    /// Describes a certificate in DER.
    ///
    /// # Errors
    /// The bytes are not an X.509 certificate.
    pub fn of(der: &[u8]) -> Result<Self> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der).map_err(|error| {
            Error::illegal_argument(format!("a certificate cannot be read: {error}"))
        })?;
        let extension = parsed.subject_alternative_name().ok().flatten();
        let alternative_names = extension
            .iter()
            .flat_map(|names| &names.value.general_names)
            .filter_map(alternative_name)
            .collect();
        Ok(Self {
            subject_dn: distinguished_name(parsed.subject()),
            issuer_dn: distinguished_name(parsed.issuer()),
            alternative_names,
            serial_number: parsed.tbs_certificate.serial.to_string(),
            not_before_millis: parsed
                .validity()
                .not_before
                .timestamp()
                .saturating_mul(1_000),
            not_after_millis: parsed
                .validity()
                .not_after
                .timestamp()
                .saturating_mul(1_000),
            fingerprint: sha256(der),
        })
    }

    /// Returns the alternative names of one kind.
    pub(crate) fn names_of(&self, kind: u8) -> impl Iterator<Item = &str> {
        self.alternative_names
            .iter()
            .filter(move |(found, _)| *found == kind)
            .map(|(_, name)| name.as_str())
    }

    /// The DNS names that identify a certificate without a subject. `localhost` is in many
    /// certificates, so it counts only if it is alone.
    fn identifying_hosts(&self) -> Vec<String> {
        // Any other character could pass for a further part of a subject.
        let is_host = |name: &&str| {
            name.bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte))
        };
        let all: Vec<String> = self
            .names_of(DNS_NAME)
            .filter(is_host)
            .map(str::to_ascii_lowercase)
            .collect();
        let own: Vec<String> = all
            .iter()
            .filter(|name| name.split('.').next() != Some("localhost"))
            .cloned()
            .collect();
        if own.is_empty() { all } else { own }
    }

    /// The subjects that `nodes_dn` is compared with: the certificate's own or, if that is empty,
    /// `CN=<name>` for each DNS name.
    pub(crate) fn subjects(&self) -> Vec<String> {
        if self.subject_dn.is_empty() {
            return self
                .identifying_hosts()
                .iter()
                .map(|host| format!("CN={host}"))
                .collect();
        }
        vec![self.subject_dn.clone()]
    }

    /// Whether one of its subjects matches one of the patterns.
    pub(crate) fn is_among(&self, patterns: &[String]) -> bool {
        super::names::matches(patterns, &self.subject_dn)
            || self
                .subjects()
                .iter()
                .any(|subject| super::names::matches(patterns, subject))
    }

    /// What messages call the certificate.
    pub(crate) fn name(&self) -> String {
        self.subjects().into_iter().next().unwrap_or_default()
    }

    /// Checks that the certificate is valid at that time.
    pub(crate) fn check_time(&self, millis: i64) -> std::result::Result<(), String> {
        if (self.not_before_millis..=self.not_after_millis).contains(&millis) {
            return Ok(());
        }
        let [from, to] =
            [self.not_before_millis, self.not_after_millis].map(tandem_common::units::iso_time);
        Err(format!(
            "the certificate [{}] is valid only from {from} to {to}",
            self.name()
        ))
    }
}

/// Reads every certificate of a PEM text.
///
/// # Errors
/// The text is malformed or holds no certificate.
pub fn read_certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>> {
    let read: std::result::Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let certificates = read
        .ok()
        .filter(|all| !all.is_empty())
        .ok_or_else(|| Error::illegal_argument("no PEM certificate was found"))?;
    for certificate in &certificates {
        Description::of(certificate)?;
    }
    Ok(certificates)
}

/// Parses a SHA-256 fingerprint in upper or lower case, with or without colons.
pub fn fingerprint_of(text: &str) -> Option<String> {
    let digits = text.trim().replace(':', "").to_ascii_lowercase();
    (digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(digits)
}

/// Writes certificates as PEM.
pub(crate) fn to_pem(certificates: &[CertificateDer<'static>]) -> String {
    let block = |certificate: &CertificateDer<'static>| {
        let text = base64::engine::general_purpose::STANDARD.encode(certificate);
        let lines: Vec<_> = text
            .as_bytes()
            .chunks(64)
            .map(String::from_utf8_lossy)
            .collect();
        format!(
            "-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n",
            lines.join("\n")
        )
    };
    certificates.iter().map(block).collect()
}

fn alternative_name(name: &GeneralName<'_>) -> Option<(u8, String)> {
    Some(match name {
        GeneralName::RFC822Name(text) => (1, (*text).to_owned()),
        GeneralName::DNSName(text) => (DNS_NAME, (*text).to_owned()),
        GeneralName::URI(text) => (6, (*text).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let address = <[u8; 4]>::try_from(*bytes)
                .map(IpAddr::from)
                .or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            (7, address.ok()?.to_string())
        }
        GeneralName::RegisteredID(id) => (REGISTERED_ID, id.to_id_string()),
        _ => return None,
    })
}

/// RFC 2253 writes the parts in the reverse of their order in the certificate.
fn distinguished_name(name: &X509Name<'_>) -> String {
    let mut parts: Vec<String> = name
        .iter()
        .map(|part| part.iter().map(attribute).collect::<Vec<_>>().join("+"))
        .collect();
    parts.reverse();
    parts.join(",")
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let id = attribute.attr_type().to_id_string();
    let key = match id.as_str() {
        "2.5.4.3" => "CN",
        "2.5.4.6" => "C",
        "2.5.4.7" => "L",
        "2.5.4.8" => "ST",
        "2.5.4.9" => "STREET",
        "2.5.4.10" => "O",
        "2.5.4.11" => "OU",
        "0.9.2342.19200300.100.1.1" => "UID",
        "0.9.2342.19200300.100.1.25" => "DC",
        "1.2.840.113549.1.9.1" => "EMAILADDRESS",
        other => other,
    };
    let Ok(value) = attribute.as_str() else {
        return format!("{key}=#{}", hex(attribute.as_slice()));
    };
    let mut text = format!("{key}=");
    for letter in value.chars() {
        match letter {
            ',' | '+' | '"' | '\\' | '<' | '>' | ';' | '=' => text.extend(['\\', letter]),
            _ if letter.is_control() => text.push_str(&format!("\\{:02X}", u32::from(letter))),
            _ => text.push(letter),
        }
    }
    text
}
