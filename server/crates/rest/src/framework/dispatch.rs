//! The request handling that all routes share, wrapped around axum's router.

use super::body::{self, Shared};
use super::hosts::Hosts;
use super::params::{Params, decode};
use super::path_params::PathParams;
use super::respond::{Outcome, Response, View, response};
use super::routes::router;
use crate::App;
use crate::console::Cors;
use crate::security::{self, Connection, Door};
use axum::Router;
use axum::extract::OriginalUri;
use bytes::Bytes;
use futures::FutureExt as _;
use http::header::{CONNECTION, CONTENT_ENCODING, HeaderMap, HeaderValue};
use http::request::Parts;
use http::{Request, Uri, Version};
use http_body::Body;
use http_body_util::Full;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use tandem_action::Services;
use tandem_common::security::User;
use tandem_common::{Error, Result, Subject, log};
use tower::ServiceExt as _;

/// OpenSearch's limit on the first line of a request.
const URI_BYTES_MAX: usize = 4_096;

/// The largest body that is read and discarded for a client that has not signed in. A larger one,
/// or one of unknown length, closes the connection.
const STRANGER_BODY_BYTES_MAX: u64 = 64 << 10;

/// A placeholder for an empty path segment, which the router cannot match. No real segment equals
/// it, because percent-escapes are validated first.
const EMPTY_SEGMENT: &str = "%";

/// The REST dispatcher, which serves all routes of one node. Cheap to clone.
#[derive(Clone)]
pub struct Dispatcher {
    router: Router,
    services: Services,
    head_bytes_max: usize,
    /// `None` on a node without security.
    secured: Option<Arc<Services>>,
    cors: Arc<Cors>,
    hosts: Arc<Hosts>,
    path_params: Arc<PathParams>,
}

impl Dispatcher {
    /// Builds the router for `app`.
    pub fn new(app: App) -> Self {
        let secured = app
            .services
            .authenticator
            .is_enabled()
            .then(|| Arc::new(Services::clone(&app.services)));
        let mut routes = crate::routes();
        routes.retain(|route| secured.is_some() || !route.action.0.starts_with(security::ACTIONS));
        let cors = Arc::new(Cors::new(Services::clone(&app.services)));
        Self {
            path_params: Arc::new(PathParams::new(&routes)),
            router: router(&app, routes),
            services: Services::clone(&app.services),
            head_bytes_max: app.head_bytes_max,
            secured,
            cors,
            hosts: Arc::default(),
        }
    }

    /// Restricts the names and the pages that may call the node.
    pub fn answering_for(self, hosts: Hosts) -> Self {
        Self {
            hosts: Arc::new(hosts),
            ..self
        }
    }

    /// Returns the maximum size of a request's headers, in bytes.
    pub(crate) fn head_bytes_max(&self) -> usize {
        self.head_bytes_max
    }

    /// Handles one request within a budget of its own. Errors and panics become error responses.
    pub async fn handle<B>(&self, request: Request<B>) -> http::Response<Full<Bytes>>
    where
        B: Body<Data = Bytes> + Unpin + Send + 'static,
        B::Error: Into<axum::BoxError>,
    {
        self.services
            .budget()
            .count(std::pin::pin!(self.respond(request)))
            .await
    }

    async fn respond<B>(&self, request: Request<B>) -> http::Response<Full<Bytes>>
    where
        B: Body<Data = Bytes> + Unpin + Send + 'static,
        B::Error: Into<axum::BoxError>,
    {
        let (head, body) = request.into_parts();
        let mut body = Shared::new(body);
        let method = head.method.clone();
        let uri = head.uri.clone();
        let version = head.version;
        let mut view = View::of_headers(&method, &head.headers);
        let mut is_stranger = self.secured.is_some();
        let mut verdict = self.cors.judge(&head, &self.hosts);
        let served = match self.hosts.refusal(&head).or(verdict.answer.take()) {
            Some(answer) => Ok(Ok(answer)),
            None => {
                AssertUnwindSafe(self.answer(head, body.clone(), &mut view, &mut is_stranger))
                    .catch_unwind()
                    .await
            }
        };
        let outcome = served.unwrap_or_else(|_| {
            log::error!(%method, path = uri.path(), "a request panicked");
            Err(Error::internal("the request failed unexpectedly"))
        });
        let mut response = response(outcome, &view).await;
        verdict.apply(response.headers_mut());
        // Some probes answer 503 on every healthy standby.
        if !uri.path().starts_with("/_health/") {
            self.services
                .metric_history
                .count_response(response.status().as_u16());
        }
        // Drain an unread body so that it is not parsed as the next request. Most clients send all
        // of it before they read the response.
        let is_drained = (!is_stranger || is_small(&body)) && body::drain(&mut body).await;
        if !is_drained && version < Version::HTTP_2 {
            response
                .headers_mut()
                .insert(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }

    async fn answer<B>(
        &self,
        mut head: Parts,
        body: Shared<B>,
        view: &mut View,
        is_stranger: &mut bool,
    ) -> Result<Response>
    where
        B: Body<Data = Bytes> + Unpin + Send + 'static,
        B::Error: Into<axum::BoxError>,
    {
        if let Some(refusal) = self.refuse_long(&head.uri, &head.headers) {
            return Ok(refusal);
        }
        let query = if crate::console::reads_own_query(head.uri.path()) {
            None
        } else {
            head.uri.query()
        };
        let mut params = Params::parse(query.unwrap_or_default())?;
        view.read(&params)?;
        if let Some(rewritten) = self.path_params.rewrite(&head.method, &head.uri, &params) {
            params = Params::parse(rewritten.query().unwrap_or_default())?;
            head.uri = rewritten;
        }
        let Ok(routed) = routed(&head.uri) else {
            return Ok(Response::refusal(
                400,
                "invalid uri has been requested".into(),
                false,
            ));
        };
        let mut user = None;
        let mut connection = None;
        if let Some(services) = &self.secured {
            let door = Door {
                head: &head,
                params: &params,
                path: routed.as_ref().unwrap_or(&head.uri).path(),
            };
            connection = door.connection();
            match security::sign_in(services, &door).await {
                Ok(Some(signed_in)) => {
                    if let Some(name) = &signed_in.parameter {
                        params = params_without(&head.uri, name)?;
                    }
                    (user, *is_stranger) = (Some(signed_in.user), false);
                }
                Ok(None) if is_small(&body) && !head.headers.contains_key(CONTENT_ENCODING) => {}
                Ok(None) => {
                    return Ok(Response::refusal(
                        413,
                        "a request without credentials may have only a small, plain body".into(),
                        true,
                    ));
                }
                Err(refusal) => return Ok(refusal),
            }
        }
        head.extensions.insert(params);
        self.route(head, axum::body::Body::new(body), routed, user, connection)
            .await
    }

    /// Handles a request that another cluster has forwarded for `user`, within a budget of its own.
    /// `head` has its [`Params`].
    #[tandem_common::boxed]
    pub(crate) async fn answer_forwarded(
        &self,
        head: Parts,
        body: Bytes,
        user: Option<Arc<User>>,
    ) -> Result<Response> {
        if self.secured.is_some() != user.is_some() {
            return Err(Error::Forbidden {
                reason: "[FORBIDDEN] only one of the two clusters is secured".into(),
            });
        }
        let routed = routed(&head.uri)?;
        let answered =
            AssertUnwindSafe(self.route(head, body.into(), routed, user, None)).catch_unwind();
        let outcome = self.services.budget().count(Box::pin(answered)).await;
        outcome.unwrap_or_else(|_| Err(Error::internal("the request failed unexpectedly")))
    }

    /// Passes a request to its handler. `routed` is its URI for the router, if that is another.
    /// `head` has its [`Params`].
    pub(crate) async fn route(
        &self,
        mut head: Parts,
        body: axum::body::Body,
        routed: Option<Uri>,
        user: Option<Arc<User>>,
        connection: Option<Connection>,
    ) -> Result<Response> {
        head.extensions
            .insert(user.map_or(Subject::Everyone, Subject::User));
        if let Some(routed) = routed {
            head.extensions
                .insert(OriginalUri(std::mem::replace(&mut head.uri, routed)));
        }
        let served = self.router.clone().oneshot(Request::from_parts(head, body));
        let served = match connection {
            Some(connection) => Box::pin(connection.around(served)).await,
            None => served.await,
        };
        let outcome = served.map(|mut response| response.extensions_mut().remove::<Outcome>());
        match outcome {
            Ok(Some(Outcome(outcome))) => outcome,
            Ok(None) => Err(Error::internal("the router answered by itself")),
        }
    }

    fn refuse_long(&self, uri: &Uri, headers: &HeaderMap) -> Option<Response> {
        if uri
            .path_and_query()
            .is_some_and(|uri| uri.as_str().len() > URI_BYTES_MAX)
        {
            let reason = format!("An HTTP line is larger than {URI_BYTES_MAX} bytes.");
            return Some(Response::failure(
                400,
                "too_long_http_line_exception",
                &reason,
            ));
        }
        let head_bytes: usize = headers
            .iter()
            .map(|(name, value)| name.as_str().len() + value.len())
            .sum();
        let reason = || format!("HTTP header is larger than {} bytes.", self.head_bytes_max);
        (head_bytes > self.head_bytes_max)
            .then(|| Response::failure(400, "too_long_http_header_exception", &reason()))
    }
}

fn is_small(body: &impl Body) -> bool {
    body.is_end_stream()
        || body
            .size_hint()
            .upper()
            .is_some_and(|bytes| bytes <= STRANGER_BODY_BYTES_MAX)
}

/// Parses the query without the parameter `name`.
fn params_without(uri: &Uri, name: &str) -> Result<Params> {
    let pairs = uri
        .query()
        .unwrap_or_default()
        .split('&')
        .filter(|pair| pair.split('=').next() != Some(name));
    Params::parse(&pairs.collect::<Vec<_>>().join("&"))
}

/// Normalizes `uri` for the router: strips trailing slashes, and replaces empty inner segments with
/// [`EMPTY_SEGMENT`]. Returns `None` if nothing changes.
///
/// # Errors
/// A broken percent-encoding.
fn routed(uri: &Uri) -> Result<Option<Uri>> {
    let path = uri.path();
    decode(path, false)?;
    if path == "/" || !(path.ends_with('/') || path.contains("//")) {
        return Ok(None);
    }
    let inside = path.strip_prefix('/').unwrap_or(path).trim_end_matches('/');
    let spelled: Vec<&str> = match inside {
        "" => Vec::new(),
        inside => inside
            .split('/')
            .map(|segment| {
                if segment.is_empty() {
                    EMPTY_SEGMENT
                } else {
                    segment
                }
            })
            .collect(),
    };
    Uri::try_from(format!("/{}", spelled.join("/")))
        .map(Some)
        .map_err(|error| Error::illegal_argument(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::super::routes::Route;
    use super::*;
    use crate::Call;
    use http::Method;
    use http_body_util::BodyExt as _;
    use tandem_common::Action;
    use tandem_config::Config;
    use tandem_node::{Addresses, Node};

    async fn panic_on_request(_app: App, call: Call) -> Result<Response> {
        assert_ne!(call.value("what"), "panic", "asked for");
        Ok(Response::text(call.value("what")))
    }

    #[tokio::test]
    async fn a_panic_fails_only_its_own_request() {
        let folder = tempfile::tempdir().unwrap();
        let config = Config::of([("path.data", folder.path().to_str().unwrap())]).unwrap();
        let addresses = Addresses {
            http: "127.0.0.1:1".parse().unwrap(),
            transport: "127.0.0.1:2".parse().unwrap(),
        };
        let node = Node::open(config, addresses).await.unwrap();
        node.join().await;
        let app = App {
            services: node.services().clone(),
            content_bytes_max: 1 << 20,
            head_bytes_max: 16 << 10,
        };
        let routes = vec![Route::new(
            &[Method::GET],
            "/do/{what}",
            Action("test"),
            &[],
            panic_on_request,
        )];
        let door = Dispatcher {
            router: router(&app, routes),
            ..Dispatcher::new(app)
        };
        for (path, status, text) in [
            ("/do/panic", 500, "the request failed unexpectedly"),
            ("/do/a%2Fb/", 200, "a/b"),
        ] {
            let response = door
                .handle(Request::get(path).body(Full::<Bytes>::default()).unwrap())
                .await;
            assert_eq!(response.status(), status, "{path}");
            let body = response.into_body().collect().await.unwrap().to_bytes();
            assert!(String::from_utf8_lossy(&body).contains(text), "{body:?}");
        }
        node.stop().await;
    }

    #[test]
    fn the_router_sees_no_empty_segment_and_no_slash_at_the_end() {
        let routed = |path: &'static str| {
            routed(&Uri::from_static(path)).map(|uri| uri.map(|uri| uri.to_string()))
        };
        for (path, expected) in [
            ("/", None),
            ("/i/_doc/a%2Fb+c?x=/", None),
            ("//", Some("/")),
            ("/i/_doc//?x", Some("/i/_doc")),
            ("//_search", Some("/%/_search")),
            (
                "/_plugins/_replication//_status",
                Some("/_plugins/_replication/%/_status"),
            ),
        ] {
            assert_eq!(routed(path).unwrap().as_deref(), expected, "{path}");
        }
        for path in ["/%", "/%zz", "/a/%f", "/%ff"] {
            assert!(routed(path).is_err(), "{path}");
        }
    }
}
