//! Authenticates a REST request, before it is routed and before its body is read.

use super::Response;
use crate::framework::params::Params;
use http::header::{AUTHORIZATION, RETRY_AFTER, WWW_AUTHENTICATE};
use http::request::Parts;
use http::{HeaderMap, Method};
use std::net::{IpAddr, SocketAddr};
use tandem_action::Services;
use tandem_cluster::ClusterService;
use tandem_security::audit::RequestLine;
use tandem_security::authentication::{Rejection, Request, SignedIn};
use tandem_tls::PeerCertificate;

tokio::task_local! {
    /// Set while a route of the security API is served. No other handler needs to know the
    /// connection.
    static CONNECTION: Connection;
}

/// The connection details that `authinfo` and `whoami` report besides the user.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connection {
    pub(super) port: u16,
    pub(super) certificate: Option<String>,
    pub(super) tenant: Option<String>,
}

impl Connection {
    pub(super) fn current() -> Self {
        CONNECTION.try_with(Clone::clone).unwrap_or_default()
    }

    /// Makes this the current connection while `handler` runs.
    pub(crate) fn around<F: Future>(self, handler: F) -> impl Future<Output = F::Output> {
        CONNECTION.scope(self, handler)
    }
}

/// The head of a request that a secured node must authenticate.
pub(crate) struct Door<'a> {
    pub(crate) head: &'a Parts,
    pub(crate) params: &'a Params,
    /// The path as the router will see it.
    pub(crate) path: &'a str,
}

impl Door<'_> {
    /// Returns the connection if the request is for the security API.
    pub(crate) fn connection(&self) -> Option<Connection> {
        below_security(self.path).map(|_| Connection {
            port: self
                .head
                .extensions
                .get::<SocketAddr>()
                .map_or(0, SocketAddr::port),
            certificate: self.certificate().map(str::to_owned),
            tenant: requested_tenant(&self.head.headers),
        })
    }

    /// Whether the request needs no authentication. These exceptions expose no other route: none
    /// has the method OPTIONS, and a literal path takes precedence over every pattern.
    fn is_open(&self) -> bool {
        self.head.method == Method::OPTIONS
            || matches!(self.path, "/_health/live" | "/_health/ready")
            || matches!(below_security(self.path), Some("health" | "whoami"))
            || crate::console::is_open(self.path)
    }

    /// Whether a load balancer may be asking if this cluster leads a group: the request brings no
    /// password.
    fn asks_for_leader(&self) -> bool {
        let group = self
            .path
            .strip_prefix("/_plugins/_replication/_group/")
            .and_then(|rest| rest.strip_suffix("/_leader"));
        group.is_some_and(|name| !name.contains('/'))
            && matches!(self.head.method, Method::GET | Method::HEAD)
            && !self.head.headers.contains_key(AUTHORIZATION)
    }
}

/// Returns the tenant of Dashboards that a request names.
pub(crate) fn requested_tenant(headers: &HeaderMap) -> Option<String> {
    let bytes = headers
        .get("securitytenant")
        .or_else(|| headers.get("security_tenant"))?
        .as_bytes();
    // Node.js, and so Dashboards, writes headers in Latin-1.
    Some(
        String::from_utf8(bytes.to_vec())
            .unwrap_or_else(|_| bytes.iter().copied().map(char::from).collect()),
    )
}

fn below_security(path: &str) -> Option<&str> {
    path.strip_prefix("/_plugins/_security/")
        .or_else(|| path.strip_prefix("/_opendistro/_security/"))
}

/// Returns the user, or `None` for a request that needs none.
///
/// # Errors
/// The response that rejects the request.
pub(crate) async fn sign_in(
    services: &Services,
    door: &Door<'_>,
) -> Result<Option<SignedIn>, Response> {
    if door.path == "/_health/ready" && services.cluster.state().security.is_none() {
        return Err(refusal(&services.cluster, Rejection::NotInitialized));
    }
    // Without credentials there is no attempt, which would be audited at each health check. A
    // parameter may be a token.
    let is_bare =
        || door.certificate().is_none() && door.params.iter().all(|(name, _)| name == "index");
    if door.is_open() || (door.asks_for_leader() && is_bare()) {
        return Ok(None);
    }
    let signed_in = services
        .authenticator
        .sign_in(&services.access, &services.tasks, door)
        .await;
    signed_in.map(Some).or_else(|rejection| {
        if door.asks_for_leader() {
            Ok(None)
        } else {
            Err(refusal(&services.cluster, rejection))
        }
    })
}

fn refusal(cluster: &ClusterService, rejection: Rejection) -> Response {
    match rejection {
        Rejection::NotInitialized => {
            let why = if cluster.manager_known() {
                ""
            } else {
                " Cluster manager not present"
            };
            Response::plain(503, format!("OpenSearch Security not initialized.{why}"))
                .with_header(RETRY_AFTER, "1")
        }
        Rejection::Basic => Response::plain(401, "Unauthorized")
            .with_header(WWW_AUTHENTICATE, "Basic realm=\"OpenSearch Security\""),
        Rejection::Bearer => Response::plain(401, "")
            .with_header(WWW_AUTHENTICATE, "Bearer realm=\"OpenSearch Security\""),
        Rejection::Failed => Response::plain(401, "Authentication finally failed"),
        Rejection::Busy => Response::plain(429, "Too many passwords wait to be checked")
            .with_header(RETRY_AFTER, "1"),
        Rejection::RolesUnknown => {
            Response::plain(503, "The roles of the user cannot be read from LDAP")
                .with_header(RETRY_AFTER, "10")
        }
        Rejection::Forbidden(reason) => Response::failure(403, "security_exception", &reason),
    }
}

impl Request for Door<'_> {
    fn line(&self) -> RequestLine<'_> {
        RequestLine {
            method: self.head.method.as_str(),
            path: self.path,
        }
    }

    fn headers(&self, name: &str) -> Vec<&str> {
        self.head.headers.get_all(name).iter().map(text).collect()
    }

    fn headers_below(&self, prefix: &str) -> Vec<(&str, &str)> {
        self.head
            .headers
            .iter()
            .filter_map(|(name, value)| Some((name.as_str().strip_prefix(prefix)?, text(value))))
            .collect()
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.params.get(name)
    }

    fn peer(&self) -> Option<IpAddr> {
        self.head.extensions.get::<SocketAddr>().map(SocketAddr::ip)
    }

    fn certificate(&self) -> Option<&str> {
        self.head
            .extensions
            .get::<PeerCertificate>()
            .map(|certificate| certificate.subject_dn.as_str())
    }
}

fn text(value: &http::HeaderValue) -> &str {
    std::str::from_utf8(value.as_bytes()).unwrap_or_default()
}
