//! TLS.

/// The verified certificate of a REST client. The listener puts it into the extensions of each request of the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCertificate {
    /// The subject, as RFC 2253 writes it: `CN=kirk,OU=client,O=client,L=test,C=de`.
    pub subject_dn: String,
}
