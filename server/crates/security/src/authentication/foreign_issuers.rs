//! Remembers the issuers of validly signed tokens that are not the issuer of their domain's
//! discovery document, for `tandem doctor`.
//!
//! During an upgrade their tokens still sign in, so the operator can list a legitimate one before
//! it is refused.

use super::Authenticator;
use super::config::Method;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_state::ClusterState;

/// How many issuers a node remembers for a domain. With a provider that serves many tenants, a
/// stranger can choose them.
const ISSUERS_MAX: usize = 64;
const ISSUER_CHARS_MAX: usize = 256;

/// The claim `iss` of a token that its domain does not expect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ForeignIssuer {
    /// The claim; empty if the token has none.
    issuer: String,
    /// The issuer of the discovery document; `None` if it names none.
    expected: Option<String>,
}

/// Foreign issuers by the name of their domain.
pub type ForeignIssuers = BTreeMap<String, BTreeSet<ForeignIssuer>>;

impl ForeignIssuer {
    pub(super) fn new(issuer: &str, expected: Option<String>) -> Self {
        Self {
            issuer: issuer.chars().take(ISSUER_CHARS_MAX).collect(),
            expected,
        }
    }
}

impl Authenticator {
    pub(super) fn note_foreign_issuer(&self, domain: &str, issuer: ForeignIssuer) {
        let mut all = self.foreign_issuers.lock();
        let seen = all.entry(domain.to_owned()).or_default();
        if seen.len() < ISSUERS_MAX {
            seen.insert(issuer);
        }
    }

    /// Returns what this node has seen since its start, for each domain that takes its issuer from
    /// a discovery document.
    pub fn foreign_issuers(&self, state: &ClusterState) -> ForeignIssuers {
        let mut found = ForeignIssuers::new();
        let Some(document) = &state.security else {
            return found;
        };
        for domain in &self.compiled(document).config.domains {
            let Method::Token(issuer) = &domain.method else {
                continue;
            };
            if !issuer.discovers_issuer {
                continue;
            }
            let mut seen = self
                .foreign_issuers
                .lock()
                .get(&domain.name)
                .cloned()
                .unwrap_or_default();
            // The domain may have got another provider since.
            let expected = issuer.key_set().and_then(|keys| keys.issuer());
            seen.retain(|foreign| foreign.expected == expected);
            found.insert(domain.name.clone(), seen);
        }
        found
    }
}
