//! The node settings that the clients of all object stores have: `<type>.client.<name>.*`.

use reqwest::{Proxy, Url};
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::settings::Setting;
use tandem_common::settings::catalogue::{
    AZURE_CA_FILE, AZURE_PROXY_CREDENTIALS_FILE, AZURE_PROXY_HOST, AZURE_PROXY_PORT,
    AZURE_PROXY_TYPE, GCS_CA_FILE, GCS_PROXY_CREDENTIALS_FILE, GCS_PROXY_HOST, GCS_PROXY_PORT,
    GCS_PROXY_TYPE, S3_CA_FILE, S3_PROXY_CREDENTIALS_FILE, S3_PROXY_HOST, S3_PROXY_PORT,
    S3_PROXY_TYPE,
};
use tandem_common::{Error, Result, Settings};
use tandem_tls::http;

pub(super) const DEFAULT_CLIENT: &str = "default";

/// The settings of one type of store that say how its servers are reached.
pub(super) struct Network {
    kind: &'static str,
    ca_file: Setting<String>,
    proxy_type: Setting<String>,
    proxy_host: Setting<String>,
    proxy_port: Setting<u32>,
    proxy_credentials: Setting<String>,
}

pub(super) const S3: Network = Network {
    kind: "s3",
    ca_file: S3_CA_FILE,
    proxy_type: S3_PROXY_TYPE,
    proxy_host: S3_PROXY_HOST,
    proxy_port: S3_PROXY_PORT,
    proxy_credentials: S3_PROXY_CREDENTIALS_FILE,
};

pub(super) const GCS: Network = Network {
    kind: "gcs",
    ca_file: GCS_CA_FILE,
    proxy_type: GCS_PROXY_TYPE,
    proxy_host: GCS_PROXY_HOST,
    proxy_port: GCS_PROXY_PORT,
    proxy_credentials: GCS_PROXY_CREDENTIALS_FILE,
};

pub(super) const AZURE: Network = Network {
    kind: "azure",
    ca_file: AZURE_CA_FILE,
    proxy_type: AZURE_PROXY_TYPE,
    proxy_host: AZURE_PROXY_HOST,
    proxy_port: AZURE_PROXY_PORT,
    proxy_credentials: AZURE_PROXY_CREDENTIALS_FILE,
};

/// The client that a repository names.
pub(super) struct Client<'a> {
    pub(super) name: &'a str,
    pub(super) node: &'a Settings,
    network: &'a Network,
}

impl<'a> Client<'a> {
    pub(super) fn of(
        network: &'a Network,
        repository: &'a Settings,
        node: &'a Settings,
    ) -> Result<Self> {
        let kind = network.kind;
        let name = repository.text("client").unwrap_or(DEFAULT_CLIENT);
        if name != DEFAULT_CLIENT && !node.has_below(&format!("{kind}.client.{name}")) {
            return Err(Error::illegal_argument(format!(
                "Unknown {kind} client name [{name}]"
            )));
        }
        Ok(Self {
            name,
            node,
            network,
        })
    }

    /// Reads a setting of this client, unless it is unset or empty.
    pub(super) fn text(&self, setting: &Setting<String>) -> Option<String> {
        setting
            .explicit_for(self.name, self.node)
            .filter(|text| !text.is_empty())
    }

    /// Reads a setting that is one of some words.
    pub(super) fn word(&self, setting: &Setting<String>) -> String {
        self.text(setting)
            .unwrap_or_else(|| setting.default_value())
            .to_ascii_lowercase()
    }

    /// Builds the HTTP client for the store and its token service. Blocking.
    pub(super) fn http(&self) -> Result<reqwest::Client> {
        let trusted = self
            .text(&self.network.ca_file)
            .map(|path| fs::read(Path::new(&path)))
            .transpose()?;
        let builder = self.proxy()?.into_iter().fold(
            http::client(trusted.as_deref())?,
            reqwest::ClientBuilder::proxy,
        );
        builder
            .build()
            .map_err(|error| Error::internal(error.to_string()))
    }

    fn proxy(&self) -> Result<Option<Proxy>> {
        let Network {
            proxy_type,
            proxy_host,
            proxy_port,
            proxy_credentials,
            ..
        } = self.network;
        let scheme = self.word(proxy_type);
        if scheme == "direct" {
            return Ok(None);
        }
        let Some(host) = self.text(proxy_host) else {
            return Ok(None);
        };
        let port = proxy_port
            .explicit_for(self.name, self.node)
            .unwrap_or_else(|| proxy_port.default_value());
        let malformed = |_| {
            Error::illegal_argument(format!("[{}] is not a host", proxy_host.key_for(self.name)))
        };
        let proxy = Proxy::all(format!("{scheme}://{host}:{port}")).map_err(malformed)?;
        let Some(path) = self.text(proxy_credentials) else {
            return Ok(Some(proxy));
        };
        let text = read_secret(&path)?;
        let (user, password) = text
            .split_once(':')
            .ok_or_else(|| Error::illegal_argument(format!("[{path}] must hold user:password")))?;
        Ok(Some(proxy.basic_auth(user, password)))
    }
}

/// Reads a file that holds one secret. Blocking.
pub(super) fn read_secret(path: &str) -> Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(Path::new(path))?)
        .trim()
        .to_owned())
}

/// Parses an endpoint, which may lack its protocol. The library panics on a URL that it cannot
/// parse.
pub(super) fn url_of(endpoint: &str, protocol: &str) -> Result<Url> {
    let text = if endpoint.contains("://") {
        endpoint.to_owned()
    } else {
        format!("{protocol}://{endpoint}")
    };
    Url::parse(&text)
        .map_err(|error| Error::illegal_argument(format!("the endpoint is not valid: {error}")))
}

/// Returns an endpoint as the library takes it: without a slash at its end.
pub(super) fn base_of(url: &Url) -> String {
    url.as_str().trim_end_matches('/').to_owned()
}

/// Checks a name that becomes part of a host name or path.
pub(super) fn check_label(what: &str, text: &str, punctuation: &str) -> Result<()> {
    let plain = text
        .chars()
        .all(|letter| letter.is_ascii_alphanumeric() || punctuation.contains(letter));
    if plain && text.len() <= 255 && text.starts_with(|first: char| first.is_ascii_alphanumeric()) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "[{text}] is not a valid {what}"
    )))
}
