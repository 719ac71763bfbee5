//! The OpenID clients as which the console signs people in.
//!
//! The browser runs the authorization code flow with the provider, and then sends its token like
//! any other client. So a node keeps no session and no client secret, and all of this is public.

use super::Authenticator;
use super::config::{Method, Section};
use super::provider::Endpoints;
use serde::Serialize;
use tandem_state::ClusterState;

pub(super) const CLIENT_ID: &str = "console_client_id";
const DEFAULT_SCOPE: &str = "openid profile email";

/// The console's registration at a provider.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Registration {
    client_id: String,
    scope: String,
}

/// A way to sign in that the console offers.
#[derive(Debug, Serialize)]
pub struct ConsoleClient {
    domain: String,
    #[serde(flatten)]
    registration: Registration,
    /// `None` while this node has no discovery document that names them.
    pub provider: Option<Endpoints>,
}

impl Registration {
    /// Returns `None` if the domain names no client.
    pub(super) fn parse(config: Section<'_>) -> Option<Self> {
        let client_id = config.text(CLIENT_ID)?.to_owned();
        let mut scope = config.list("console_scope").join(" ");
        if scope.is_empty() {
            DEFAULT_SCOPE.clone_into(&mut scope);
        } else if !scope.split(' ').any(|word| word == "openid") {
            // Without it there is no ID token, and so no nonce to check.
            scope.insert_str(0, "openid ");
        }
        Some(Self { client_id, scope })
    }
}

impl Authenticator {
    /// Returns the clients of the console, in the order of their domains.
    #[tandem_common::boxed]
    pub async fn console_clients(&self, state: &ClusterState) -> Vec<ConsoleClient> {
        let mut clients = Vec::new();
        let Some(document) = &state.security else {
            return clients;
        };
        if !self.enabled {
            return clients;
        }
        let compiled = self.compiled(document);
        for domain in &compiled.config.domains {
            if let Method::Token(issuer) = &domain.method
                && let Some(registration) = &issuer.console
                && let Some(keys) = issuer.key_set()
            {
                let provider = keys.endpoints().await;
                clients.push(ConsoleClient {
                    domain: domain.name.clone(),
                    registration: registration.clone(),
                    provider,
                });
            }
        }
        clients
    }
}
