//! The receiver of notifications: its definition in a channel or a policy, and the request to it.

use super::Message;
use crate::Services;
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Url};
use serde_json::Value;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{WEBHOOK_ALLOWLIST, WEBHOOK_AUTHORITIES};
use tandem_common::{Error, Result, Settings, outside};
use tandem_tls::http;

const JSON: &str = "application/json";
/// The time limit of one request, with its answer.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(30);
/// How much of an answer is read.
const ANSWER_BYTES_MAX: usize = 4_096;
/// The headers that decide where a request goes and where it ends.
const FRAMING: [&str; 5] = [
    "host",
    "content-length",
    "transfer-encoding",
    "connection",
    "upgrade",
];

/// What kind of body a receiver takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Slack,
    Chime,
    Teams,
    Webhook,
}

impl Format {
    /// The values of `config_type`.
    pub(super) const TYPES: [(&str, Self); 4] = [
        ("slack", Self::Slack),
        ("chime", Self::Chime),
        ("webhook", Self::Webhook),
        ("microsoft_teams", Self::Teams),
    ];

    /// The key under which a chat expects the text.
    pub(super) fn text_key(self) -> Option<&'static str> {
        match self {
            Self::Slack | Self::Teams => Some("text"),
            Self::Chime => Some("Content"),
            Self::Webhook => None,
        }
    }

    /// Slack reads `<…>` as a link or a mention, and Teams as HTML.
    pub(super) fn escape(self, text: &str) -> String {
        match self {
            Self::Slack | Self::Teams => text
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;"),
            Self::Chime | Self::Webhook => text.to_owned(),
        }
    }
}

/// A receiver.
#[derive(Clone)]
pub struct Webhook {
    format: Format,
    /// `None` if the `destination` of a policy has no valid one. As in OpenSearch, that fails only
    /// the message.
    url: Option<Url>,
    method: Method,
    headers: HeaderMap,
}

impl Webhook {
    /// Parses the part of a channel that is named after its type.
    pub(super) fn of_channel(format: Format, definition: &Value) -> Result<Self> {
        let url =
            text(definition, "url")?.ok_or_else(|| Error::illegal_argument("url field absent"))?;
        let webhook = Self::new(format, web_url(url), definition)?;
        webhook.url()?;
        match text(definition, "method")?
            .map(str::to_ascii_uppercase)
            .as_deref()
        {
            None | Some("POST") => Ok(webhook),
            Some("PUT") => Ok(Self {
                method: Method::PUT,
                ..webhook
            }),
            Some("PATCH") => Ok(Self {
                method: Method::PATCH,
                ..webhook
            }),
            Some(_) => Err(Error::illegal_argument(
                "Invalid method supplied. Only POST, PUT and PATCH are allowed",
            )),
        }
    }

    /// Parses the `destination` of a lifecycle policy.
    pub fn of_destination(destination: &Value) -> Result<Self> {
        let types = [
            ("slack", Format::Slack),
            ("chime", Format::Chime),
            ("custom_webhook", Format::Webhook),
        ];
        let mut given = types
            .into_iter()
            .map(|(key, format)| (format, &destination[key]))
            .filter(|(_, definition)| definition.is_object());
        let (Some((format, definition)), None) = (given.next(), given.next()) else {
            return Err(Error::illegal_argument(
                "A destination must have exactly one of [slack], [chime] and [custom_webhook]",
            ));
        };
        let mut url = match (text(definition, "url")?, text(definition, "host")?) {
            (Some(url), _) => web_url(url),
            (None, Some(host)) if format == Format::Webhook => assembled(host, definition)?,
            _ => {
                return Err(Error::illegal_argument(
                    "Url or Host name must be provided.",
                ));
            }
        };
        if let Some((url, username)) = url.as_mut().zip(text(definition, "username")?) {
            // The client takes them out of the URL again, for basic authentication. A web URL
            // cannot refuse them.
            let _ = url.set_username(&username.replace('%', "%25"));
            let _ = url.set_password(
                text(definition, "password")?
                    .map(|password| password.replace('%', "%25"))
                    .as_deref(),
            );
        }
        Self::new(format, url, definition)
    }

    fn new(format: Format, url: Option<Url>, definition: &Value) -> Result<Self> {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs(definition, "header_params")? {
            let invalid = || {
                Error::illegal_argument(format!(
                    "[header_params] cannot have the header {name:?} with this value"
                ))
            };
            let parsed = HeaderName::from_bytes(name.as_bytes())
                .ok()
                .filter(|name| !FRAMING.contains(&name.as_str()))
                .ok_or_else(invalid)?;
            headers
                .try_insert(
                    parsed,
                    HeaderValue::from_bytes(value.as_bytes()).map_err(|_| invalid())?,
                )
                .map_err(|_| invalid())?;
        }
        Ok(Self {
            format,
            url,
            method: Method::POST,
            headers,
        })
    }

    fn url(&self) -> Result<&Url> {
        self.url.as_ref().ok_or_else(|| {
            Error::illegal_argument(
                "Invalid URL or unsupported: a webhook needs an http or https URL",
            )
        })
    }

    /// Returns the URL if this node may send to it.
    pub(super) fn allowed_url(&self, settings: &Settings) -> Result<&Url> {
        let url = self.url()?;
        http::require_allowed(url, &WEBHOOK_ALLOWLIST.get(settings), WEBHOOK_ALLOWLIST.key)
            .map(|()| url)
    }

    /// Sends a message, and returns the status and the beginning of a successful answer.
    pub(super) async fn send(
        &self,
        services: &Services,
        message: &Message,
    ) -> Result<(u16, String)> {
        let url = self.allowed_url(&services.settings)?;
        let media_type = self
            .headers
            .get(CONTENT_TYPE)
            .and_then(|value| value.to_str().ok());
        let body = message.body(self.format, media_type.unwrap_or(JSON))?;
        let usual = if serde_json::from_str::<serde::de::IgnoredAny>(&body).is_ok() {
            JSON
        } else {
            "text/plain; charset=UTF-8"
        };
        let request = client(services)
            .await?
            .request(self.method.clone(), url.clone())
            .header(CONTENT_TYPE, usual);
        let failed = |error: reqwest::Error| {
            let error = error.without_url();
            let innermost = std::iter::successors(
                Some(&error as &(dyn std::error::Error + 'static)),
                |error| error.source(),
            )
            .last();
            undelivered(
                500,
                url,
                &innermost.map(ToString::to_string).unwrap_or_default(),
            )
        };
        let mut response = request
            .headers(self.headers.clone())
            .body(body)
            .send()
            .await
            .map_err(failed)?;
        let status = response.status();
        if !status.is_success() {
            // The receiver's 401 or 404 must not pass for this cluster's.
            let own = if status.is_server_error() || status.as_u16() == 429 {
                500
            } else {
                424
            };
            return Err(undelivered(
                own,
                url,
                &format!("answered with the status [{}]", status.as_u16()),
            ));
        }
        let mut answer = Vec::new();
        while answer.len() < ANSWER_BYTES_MAX
            && let Ok(Some(chunk)) = response.chunk().await
        {
            answer.extend(chunk.iter().take(ANSWER_BYTES_MAX - answer.len()));
        }
        Ok((
            status.as_u16(),
            String::from_utf8_lossy(&answer).into_owned(),
        ))
    }
}

impl fmt::Debug for Webhook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url.as_ref().map(http::address).unwrap_or_default())
    }
}

fn undelivered(status: u16, url: &Url, why: &str) -> Error {
    Error::named(
        "status_exception",
        status,
        format!(
            "Failed to send webhook message: [{}] {why}",
            http::address(url)
        ),
    )
}

/// Rereads the trusted authorities, so that renewed ones need no restart.
pub(super) async fn client(services: &Services) -> Result<reqwest::Client> {
    let settings = Arc::clone(&services.settings);
    let folder = services.authenticator.folder().to_owned();
    outside::read_files("the CAs of webhooks", move || {
        let files = WEBHOOK_AUTHORITIES
            .get(&settings)
            .iter()
            .map(|path| fs::read(&folder.join(path)))
            .collect::<Result<Vec<_>, _>>()?;
        let authorities = files.join(&b'\n');
        let builder = http::client(Some(authorities.as_slice()).filter(|pem| !pem.is_empty()))?;
        builder
            .timeout(REQUEST_TIME_MAX)
            .build()
            .map_err(|error| Error::internal(error.to_string()))
    })
    .await
}

fn web_url(text: &str) -> Option<Url> {
    Url::parse(text)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"))
}

/// Builds the URL of a `custom_webhook` that names its parts. No part can reach into another.
fn assembled(host: &str, definition: &Value) -> Result<Option<Url>> {
    let scheme = text(definition, "scheme")?.unwrap_or("https");
    if host.contains(['/', '\\', '?', '#', '@']) {
        return Ok(None);
    }
    let Some(mut url) = web_url(&format!("{scheme}://{host}")) else {
        return Ok(None);
    };
    // OpenSearch writes -1 for no port.
    if let Some(port) = definition["port"].as_u64()
        && u16::try_from(port)
            .ok()
            .is_none_or(|port| url.set_port(Some(port)).is_err())
    {
        return Ok(None);
    }
    url.set_path(text(definition, "path")?.unwrap_or_default());
    for (name, value) in pairs(definition, "query_params")? {
        url.query_pairs_mut().append_pair(name, value);
    }
    Ok(Some(url))
}

/// Null and the empty string count as absent.
pub(super) fn text<'a>(definition: &'a Value, key: &str) -> Result<Option<&'a str>> {
    match &definition[key] {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.as_str()).filter(|text| !text.is_empty())),
        _ => Err(Error::illegal_argument(format!("[{key}] must be a string"))),
    }
}

fn pairs<'a>(definition: &'a Value, key: &str) -> Result<Vec<(&'a str, &'a str)>> {
    let pairs = match &definition[key] {
        Value::Null => Some(Vec::new()),
        other => other.as_object().and_then(|fields| {
            fields
                .iter()
                .map(|(name, value)| Some((name.as_str(), value.as_str()?)))
                .collect()
        }),
    };
    pairs.ok_or_else(|| Error::illegal_argument(format!("[{key}] must be an object of strings")))
}
