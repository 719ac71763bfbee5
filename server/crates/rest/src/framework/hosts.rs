//! The names under which a node answers.
//!
//! A node on loopback asks for no credentials. A web page can have its own name resolve to
//! `127.0.0.1` (DNS rebinding), and the browser then lets it read the node's answers. Such a
//! request differs from others only by its `Host`.

use super::respond::Response;
use http::header::HOST;
use http::request::Parts;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use tandem_common::env::{fs, net};
use tandem_common::pattern;
use tandem_common::settings::catalogue::{HTTP_ALLOWED_HOSTS, SECURITY_DISABLED};
use tandem_config::Config;
use tandem_tls::Port;

/// Names of this machine that no public DNS server can answer for.
const LOCAL_NAMES: [&str; 4] = [
    "localhost",
    "*.localhost",
    "host.docker.internal",
    "host.containers.internal",
];

/// Who may call a node. The default allows every name.
#[derive(Debug, Default)]
pub struct Hosts {
    /// Lowercase patterns; `None` allows every name.
    allowed: Option<Vec<String>>,
    /// Whether only loopback protects the node, which is no protection from a browser on the same
    /// machine.
    pub(crate) relies_on_loopback: bool,
}

impl Hosts {
    /// Decides for a node whose REST port is `bound`.
    pub fn of(config: &Config, bound: SocketAddr) -> Self {
        let relies_on_loopback = bound.ip().is_loopback() && SECURITY_DISABLED.get(config);
        // With HTTPS, the browser compares the name with the certificate.
        let is_rebindable =
            relies_on_loopback && !config.tls.as_ref().is_some_and(|tls| tls.is_https());
        let listed = HTTP_ALLOWED_HOSTS
            .explicit(config)
            .or_else(|| is_rebindable.then(Vec::new));
        let allowed = listed.map(|listed| {
            listed
                .into_iter()
                .chain(own_names(config))
                .map(|name| name_of(&name))
                .collect()
        });
        Self {
            allowed,
            relies_on_loopback,
        }
    }

    /// Returns the response to a request for a name that is not allowed.
    pub(crate) fn refusal(&self, head: &Parts) -> Option<Response> {
        let allowed = self.allowed.as_ref()?;
        // Browsers always name a host.
        let name = name_of(&authority(head)?);
        if name.is_empty()
            || name.parse::<IpAddr>().is_ok()
            || allowed
                .iter()
                .any(|allowed| pattern::matches(allowed, &name))
        {
            return None;
        }
        let reason = format!(
            "this node does not answer under the host name [{name}]; add it to [{HTTP_ALLOWED_HOSTS}]"
        );
        Some(Response::failure(403, "security_exception", &reason))
    }
}

fn authority(head: &Parts) -> Option<String> {
    let of_header = || {
        head.headers
            .get(HOST)
            .map(|host| String::from_utf8_lossy(host.as_bytes()).into_owned())
    };
    head.uri
        .authority()
        .map(|authority| authority.as_str().to_owned())
        .or_else(of_header)
}

/// Strips the port, the brackets and the zone of an IPv6 address, and the dot of a fully qualified
/// name.
fn name_of(authority: &str) -> String {
    let name = match authority.strip_prefix('[') {
        Some(rest) => rest.split([']', '%']).next(),
        None if authority.parse::<IpAddr>().is_ok() => Some(authority),
        None => authority.split(':').next(),
    };
    name.unwrap_or_default()
        .trim_end_matches('.')
        .to_ascii_lowercase()
}

fn own_names(config: &Config) -> Vec<String> {
    let mut names = LOCAL_NAMES.map(str::to_owned).to_vec();
    names.extend(
        config
            .bind_hosts(Port::Http)
            .into_iter()
            .chain(config.publish_hosts(Port::Http)),
    );
    let Some(machine) = net::host_name() else {
        return names;
    };
    let short = machine.split('.').next().unwrap_or_default();
    names.extend([machine.clone(), short.to_owned(), format!("{short}.local")]);
    // The fully qualified name usually stands only here, on one line with the short one.
    let table = fs::read(Path::new("/etc/hosts")).unwrap_or_default();
    for line in String::from_utf8_lossy(&table).lines() {
        let aliases = || {
            line.split('#')
                .next()
                .unwrap_or_default()
                .split_whitespace()
                .skip(1)
        };
        if aliases().any(|alias| alias == short) {
            names.extend(aliases().map(str::to_owned));
        }
    }
    names
}
