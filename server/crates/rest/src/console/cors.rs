//! The CORS policy, for the consoles in `console.clusters` and the origins in `http.cors.*`.
//!
//! A console never gets `Access-Control-Allow-Credentials`. It has only the credentials that its
//! user has typed in for this cluster.

use crate::framework::hosts::Hosts;
use crate::framework::respond::Response;
use http::Method;
use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
    ACCESS_CONTROL_REQUEST_METHOD, HeaderMap, HeaderName, HeaderValue, ORIGIN, VARY,
    WWW_AUTHENTICATE,
};
use http::request::Parts;
use tandem_action::Services;
use tandem_common::Settings;
use tandem_common::settings::catalogue::{
    CORS_ALLOW_CREDENTIALS, CORS_ALLOW_HEADERS, CORS_ALLOW_METHODS, CORS_ALLOW_ORIGIN,
    CORS_ENABLED, CORS_MAX_AGE,
};
use tandem_common::settings::origins::AllowedOrigins;

/// The media types that a browser sends to another origin without a preflight request.
const FORM_TYPES: [&str; 4] = [
    "",
    "text/plain",
    "application/x-www-form-urlencoded",
    "multipart/form-data",
];
/// How long a console may cache a preflight response. Short, because `console.clusters` can change
/// at any time.
const CONSOLE_MAX_AGE_SECONDS: i64 = 60;

/// The CORS policy of a node.
pub(crate) struct Cors {
    services: Services,
    console: Grant,
    /// `None` unless `http.cors.enabled` is set.
    configured: Option<(AllowedOrigins, Grant)>,
}

/// What an allowed origin may do.
struct Grant {
    methods: String,
    headers: String,
    max_age_seconds: i64,
    has_credentials: bool,
}

/// The policy's decision on one request.
#[derive(Default)]
pub(crate) struct Verdict {
    /// The response to a preflight request, or a rejection. If set, the request is not dispatched.
    pub(crate) answer: Option<Response>,
    headers: Vec<(HeaderName, HeaderValue)>,
    hides_challenge: bool,
}

impl Cors {
    /// Reads `http.cors.*`. `console.clusters` is read for each request.
    pub(crate) fn new(services: Services) -> Self {
        let console = Grant {
            methods: "HEAD,GET,POST,PUT,PATCH,DELETE".to_owned(),
            headers: "Authorization,Content-Type".to_owned(),
            max_age_seconds: CONSOLE_MAX_AGE_SECONDS,
            has_credentials: false,
        };
        Self {
            configured: configured(&services.settings),
            console,
            services,
        }
    }

    /// Checks the head of a request against the policy.
    pub(crate) fn judge(&self, head: &Parts, hosts: &Hosts) -> Verdict {
        // A challenge would make the browser ask for a password, keep it, and add it to the
        // requests of other sites.
        let mut verdict = Verdict {
            hides_challenge: header(head, "x-requested-with") == "tandem-console",
            ..Verdict::default()
        };
        let Some(origin) = head.headers.get(ORIGIN) else {
            verdict.answer =
                (hosts.relies_on_loopback && is_embedded_elsewhere(head)).then(refusal);
            return verdict;
        };
        let origin = origin.to_str().unwrap_or_default();
        let is_preflight = head.method == Method::OPTIONS
            && head.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
        let is_console = super::listed_origins(&self.services)
            .iter()
            .any(|listed| is_same_origin(listed, origin));
        let configured = self
            .configured
            .as_ref()
            .filter(|(allowed, _)| allowed.contains(origin));
        let (shown_origin, grant) = match configured {
            Some((AllowedOrigins::Any, grant)) if !grant.has_credentials => ("*", grant),
            Some((_, grant)) => (origin, grant),
            None if is_console => (origin, &self.console),
            None => {
                // A form post needs no preflight request, and the browser may add a client
                // certificate or a cached password to it (CSRF).
                let is_guarded = match self.services.authenticator.is_enabled() {
                    true => is_form_post(head),
                    false => {
                        (hosts.relies_on_loopback || is_form_post(head))
                            && !is_extension(head, origin)
                    }
                };
                verdict.answer = ((is_guarded || self.configured.is_some())
                    && !is_own_page(head, origin))
                .then(refusal);
                return verdict;
            }
        };
        verdict.add(ACCESS_CONTROL_ALLOW_ORIGIN, shown_origin);
        verdict.add(VARY, "Origin");
        verdict.add(ACCESS_CONTROL_EXPOSE_HEADERS, "Warning");
        if grant.has_credentials {
            verdict.add(ACCESS_CONTROL_ALLOW_CREDENTIALS, "true");
        }
        if is_preflight {
            verdict.answer = Some(Response::text(""));
            verdict.add(ACCESS_CONTROL_MAX_AGE, &grant.max_age_seconds.to_string());
            // An origin that is in both settings may do what either allows.
            for grant in configured
                .map(|(_, grant)| grant)
                .into_iter()
                .chain(is_console.then_some(&self.console))
            {
                verdict.add(ACCESS_CONTROL_ALLOW_METHODS, &grant.methods);
                verdict.add(ACCESS_CONTROL_ALLOW_HEADERS, &grant.headers);
            }
        }
        verdict
    }
}

impl Verdict {
    fn add(&mut self, name: HeaderName, value: &str) {
        self.headers
            .extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
    }

    /// Amends the headers of the response.
    pub(crate) fn apply(self, headers: &mut HeaderMap) {
        if self.hides_challenge {
            headers.remove(WWW_AUTHENTICATE);
        }
        for (name, value) in self.headers {
            headers.append(name, value);
        }
    }
}

fn configured(settings: &Settings) -> Option<(AllowedOrigins, Grant)> {
    let allowed = AllowedOrigins::parse(&CORS_ALLOW_ORIGIN.get(settings)).ok()?;
    let grant = Grant {
        methods: CORS_ALLOW_METHODS.get(settings).to_ascii_uppercase(),
        headers: CORS_ALLOW_HEADERS.get(settings),
        max_age_seconds: CORS_MAX_AGE.get(settings),
        has_credentials: CORS_ALLOW_CREDENTIALS.get(settings),
    };
    CORS_ENABLED.get(settings).then_some((allowed, grant))
}

fn header<'a>(head: &'a Parts, name: &str) -> &'a str {
    head.headers
        .get(name)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default()
}

/// Compares origins, treating `localhost` and `127.0.0.1` as equal because users type either.
fn is_same_origin(listed: &str, origin: &str) -> bool {
    let spelled = |origin: &str| origin.replacen("://localhost:", "://127.0.0.1:", 1);
    spelled(listed) == spelled(origin)
}

/// Whether the page came from this node. Behind a proxy that rewrites `Host`, only the browser
/// knows.
fn is_own_page(head: &Parts, origin: &str) -> bool {
    match header(head, "sec-fetch-site") {
        "" => {
            let host = head
                .uri
                .authority()
                .map_or_else(|| header(head, "host"), |authority| authority.as_str());
            // A page of another origin cannot add this header without a preflight request.
            let hosts = [host, header(head, "x-forwarded-host")];
            origin.split_once("://").is_some_and(|(_, authority)| {
                hosts
                    .iter()
                    .any(|host| authority.eq_ignore_ascii_case(host))
            })
        }
        site => site == "same-origin",
    }
}

/// Whether the request is from a browser extension that the user has given access to this host.
fn is_extension(head: &Parts, origin: &str) -> bool {
    header(head, "sec-fetch-site") != "cross-site"
        && origin
            .split_once("://")
            .is_some_and(|(scheme, _)| scheme.ends_with("-extension"))
}

/// Whether a page of another origin loads the URL as an image, a script or a frame. Such a request
/// names no origin, and can carry a body in its `source` parameter. A link that opens in a tab is
/// none of these.
fn is_embedded_elsewhere(head: &Parts) -> bool {
    matches!(header(head, "sec-fetch-site"), "cross-site" | "same-site")
        && header(head, "sec-fetch-dest") != "document"
}

fn refusal() -> Response {
    let reason = "requests from this origin are not allowed; see [http.cors.allow-origin] and [console.clusters]";
    Response::failure(403, "security_exception", reason)
}

fn is_form_post(head: &Parts) -> bool {
    let media_type = header(head, "content-type")
        .split(';')
        .next()
        .unwrap_or_default()
        .trim();
    head.method == Method::POST
        && FORM_TYPES
            .iter()
            .any(|form| form.eq_ignore_ascii_case(media_type))
}
