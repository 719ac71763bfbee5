//! Requests that come through a trusted proxy: the client's address, and the user that the proxy
//! has signed in.

use super::Request;
use super::config::Section;
use regex::Regex;
use std::net::{IpAddr, SocketAddr};
use tandem_common::security::User;

/// OpenSearch's default: the private, link-local and loopback ranges of IPv4.
const INTERNAL_PROXIES: &str = r"(10|127|192\.168|169\.254|172\.(1[6-9]|2\d|3[01]))(\.\d{1,3})+";

/// The `http.xff` section.
pub(super) struct Proxies {
    trusted: Regex,
    header: String,
}

impl Proxies {
    pub(super) fn parse(xff: Section<'_>) -> Result<Option<Self>, String> {
        if !xff.flag("enabled", false) {
            return Ok(None);
        }
        let trusted = Regex::new(&format!(
            "^(?:{})$",
            xff.text("internalProxies").unwrap_or(INTERNAL_PROXIES)
        ));
        let trusted = trusted.map_err(|_| "[internalProxies] is not a regular expression")?;
        Ok(Some(Self {
            trusted,
            header: xff
                .text("remoteIpHeader")
                .unwrap_or("x-forwarded-for")
                .to_ascii_lowercase(),
        }))
    }

    /// Returns the client's address if `peer` is a trusted proxy that names one.
    pub(super) fn client(&self, peer: IpAddr, request: &dyn Request) -> Option<IpAddr> {
        self.client_in(peer, &request.headers(&self.header))
    }

    /// Each proxy appends the address that it saw, so only the part of the list after the last
    /// untrusted address is reliable.
    fn client_in(&self, peer: IpAddr, headers: &[&str]) -> Option<IpAddr> {
        let mut client = None;
        for hop in headers
            .iter()
            .flat_map(|header| header.split(','))
            .rev()
            .map(str::trim)
        {
            if !self.trusted.is_match(&client.unwrap_or(peer).to_string()) {
                break;
            }
            let address = hop
                .parse::<IpAddr>()
                .or_else(|_| hop.parse::<SocketAddr>().map(|address| address.ip()));
            client = Some(address.ok()?.to_canonical());
        }
        client
    }
}

/// The headers in which a proxy names the user.
pub(super) struct ProxyHeaders {
    user: String,
    roles: String,
    separator: Regex,
    attribute_prefix: Option<String>,
}

impl ProxyHeaders {
    pub(super) fn parse(config: Section<'_>) -> Result<Self, String> {
        let separator = Regex::new(config.text("roles_separator").unwrap_or(","));
        Ok(Self {
            user: config
                .text("user_header")
                .unwrap_or("x-proxy-user")
                .to_ascii_lowercase(),
            roles: config
                .text("roles_header")
                .unwrap_or("x-proxy-roles")
                .to_ascii_lowercase(),
            separator: separator.map_err(|_| "[roles_separator] is not a regular expression")?,
            attribute_prefix: config
                .text("attr_header_prefix")
                .map(str::to_ascii_lowercase),
        })
    }

    /// Returns the user of a request that a trusted proxy has forwarded.
    pub(super) fn user(&self, request: &dyn Request) -> Option<User> {
        let name = request.header(&self.user).filter(|name| !name.is_empty())?;
        let roles = self
            .separator
            .split(request.header(&self.roles).unwrap_or_default())
            .map(str::trim)
            .filter(|role| !role.is_empty());
        let attributes = self
            .attribute_prefix
            .iter()
            .flat_map(|prefix| request.headers_below(prefix))
            .chain([("username", name)]);
        Some(User {
            name: name.to_owned(),
            backend_roles: roles.map(str::to_owned).collect(),
            attributes: attributes
                .map(|(key, value)| (format!("attr.proxy.{key}"), value.to_owned()))
                .collect(),
            ..User::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_cannot_choose_its_address() {
        let proxies = Proxies::parse(Section(&serde_json::json!({"enabled": true})))
            .unwrap()
            .unwrap();
        for (peer, headers, expected) in [
            ("10.0.0.1", vec!["192.0.2.1"], Some("192.0.2.1")),
            (
                "10.0.0.1",
                vec!["10.9.9.9, 192.0.2.1:80", "172.16.0.1"],
                Some("192.0.2.1"),
            ),
            ("10.0.0.1", vec!["nonsense, 192.0.2.1"], Some("192.0.2.1")),
            ("10.0.0.1", vec!["10.0.0.2"], Some("10.0.0.2")),
            ("10.0.0.1", vec!["nonsense"], None),
            ("10.0.0.1", vec![], None),
            ("110.0.0.1", vec!["10.0.0.2"], None),
        ] {
            let client = proxies
                .client_in(peer.parse().unwrap(), &headers)
                .map(|client| client.to_string());
            assert_eq!(client.as_deref(), expected, "{peer} {headers:?}");
        }
    }
}
