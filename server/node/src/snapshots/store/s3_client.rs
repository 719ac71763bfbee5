//! The endpoint and the credentials of an `s3` repository.
//!
//! Both come from the node: its settings `s3.client.<name>.*`, or the usual `AWS_*` variables. The user who registers a repository chooses
//! only the client, the bucket and the region. The instance metadata service is never queried.

use super::required;
use crate::snapshots::options::flag;
use reqwest::Url;
use rusty_s3::{Bucket, Credentials, UrlStyle};
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{S3_CA_FILE, S3_CREDENTIALS_FILE, S3_ENDPOINT, S3_PATH_STYLE, S3_PROTOCOL, S3_REGION};
use tandem_common::{Error, Result, Settings, blocking};

const DEFAULT_CLIENT: &str = "default";
const DEFAULT_REGION: &str = "us-east-1";

/// The bucket of a repository and the source of its credentials.
pub(super) struct S3Client {
    pub(super) bucket: Bucket,
    /// The PEM file of the certificate authorities.
    pub(super) ca_file: Option<PathBuf>,
    /// The name of the client, which is also the profile in the credentials file.
    name: String,
    credentials_file: Option<PathBuf>,
}

impl S3Client {
    /// Combines the settings of a repository with those of the node. `variable` reads the environment.
    pub(super) fn of(settings: &Settings, node: &Settings, variable: &dyn Fn(&str) -> Option<String>) -> Result<Self> {
        let name = settings.text("client").unwrap_or(DEFAULT_CLIENT);
        if name != DEFAULT_CLIENT && !node.has_below(&format!("s3.client.{name}")) {
            return Err(Error::illegal_argument(format!("Unknown s3 client name [{name}]")));
        }
        let bucket = required(settings, "bucket")?;
        let region = settings.text("region").map(str::to_owned).or_else(|| S3_REGION.explicit_for(name, node));
        let region = region.or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
        let region = region.unwrap_or_else(|| DEFAULT_REGION.to_owned());
        check_label("bucket", bucket, "-._")?;
        check_label("region", &region, "-_")?;
        let protocol = S3_PROTOCOL.explicit_for(name, node).unwrap_or_else(|| S3_PROTOCOL.default_value());
        let own = S3_ENDPOINT.explicit_for(name, node).or_else(|| variable("AWS_ENDPOINT_URL_S3")).or_else(|| variable("AWS_ENDPOINT_URL"));
        let own = own.filter(|text| !text.is_empty());
        let endpoint = url_of(own.as_deref().unwrap_or(&format!("s3.{region}.amazonaws.com")), &protocol)?;
        let asked_protocol = settings.text("protocol").unwrap_or(endpoint.scheme());
        let asked = settings.text("endpoint").map(|text| url_of(text, asked_protocol)).transpose()?;
        if asked_protocol != endpoint.scheme() || asked.is_some_and(|asked| asked != endpoint) {
            let key = S3_ENDPOINT.key_for(name);
            return Err(Error::illegal_argument(format!("the endpoint and its protocol are those of the node setting [{key}]")));
        }
        // With a custom endpoint, only the node may turn path style off: in virtual-hosted style the bucket name would choose the host.
        let in_path = match (S3_PATH_STYLE.explicit_for(name, node), flag(settings, "path_style_access")?) {
            (_, Some(true)) => true,
            (Some(of_node), None) => of_node,
            (of_node, Some(false)) if own.is_some() && of_node != Some(false) => {
                return Err(Error::illegal_argument(format!(
                    "path_style_access can be false only if [{}] is",
                    S3_PATH_STYLE.key_for(name)
                )));
            }
            (_, Some(false)) => false,
            // The certificate of Amazon S3 does not cover a bucket name with a dot.
            (None, None) => own.is_some() || bucket.contains('.'),
        };
        let style = if in_path { UrlStyle::Path } else { UrlStyle::VirtualHost };
        let bucket = Bucket::new(endpoint, style, bucket.to_owned(), region)
            .map_err(|error| Error::illegal_argument(format!("bucket [{bucket}] cannot be addressed: {error}")))?;
        let credentials_file = S3_CREDENTIALS_FILE.explicit_for(name, node).or_else(|| variable("AWS_SHARED_CREDENTIALS_FILE"));
        Ok(Self {
            bucket,
            ca_file: S3_CA_FILE.explicit_for(name, node).map(PathBuf::from),
            name: name.to_owned(),
            credentials_file: credentials_file.map(PathBuf::from),
        })
    }

    /// Returns the credentials. The file is read each time, so that they can be rotated without a restart.
    pub(super) async fn credentials(&self) -> Result<Credentials> {
        let Some(path) = self.credentials_file.clone() else {
            return Credentials::from_env().ok_or_else(|| {
                let key = S3_CREDENTIALS_FILE.key_for(&self.name);
                Error::illegal_argument(format!("there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or [{key}]"))
            });
        };
        let name = self.name.clone();
        blocking::run(move || read_credentials(&path, &name)).await
    }
}

fn url_of(endpoint: &str, protocol: &str) -> Result<Url> {
    let text = if endpoint.contains("://") { endpoint.to_owned() } else { format!("{protocol}://{endpoint}") };
    Url::parse(&text).map_err(|error| Error::illegal_argument(format!("the endpoint is not valid: {error}")))
}

/// Checks a name that becomes part of a host name or path.
fn check_label(what: &str, text: &str, punctuation: &str) -> Result<()> {
    let plain = text.chars().all(|letter| letter.is_ascii_alphanumeric() || punctuation.contains(letter));
    if plain && text.len() <= 255 && text.starts_with(|first: char| first.is_ascii_alphanumeric()) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!("[{text}] is not a valid {what}")))
}

fn read_credentials(path: &Path, client: &str) -> Result<Credentials> {
    let text = String::from_utf8_lossy(&fs::read(path)?).into_owned();
    profile(&text, client).or_else(|| profile(&text, DEFAULT_CLIENT)).ok_or_else(|| {
        Error::illegal_argument(format!("[{}] has no aws_access_key_id and aws_secret_access_key for [{client}]", path.display()))
    })
}

/// Reads one profile of a credentials file. Lines before the first heading belong to the default profile.
fn profile(text: &str, name: &str) -> Option<Credentials> {
    let (mut section, mut key, mut secret, mut token) = (DEFAULT_CLIENT, None, None, None);
    for line in text.lines().map(str::trim) {
        if let Some(heading) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = heading.trim();
        } else if let Some((field, value)) = line.split_once('=').filter(|_| section == name) {
            match field.trim().to_ascii_lowercase().as_str() {
                "aws_access_key_id" => key = Some(value.trim()),
                "aws_secret_access_key" => secret = Some(value.trim()),
                "aws_session_token" => token = Some(value.trim()),
                _ => {}
            }
        }
    }
    Some(match token {
        Some(token) => Credentials::new_with_token(key?, secret?, token),
        None => Credentials::new(key?, secret?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn address(repository: Value, node: Value) -> Option<String> {
        let client = S3Client::of(&Settings::from_json(&repository).unwrap(), &Settings::from_json(&node).unwrap(), &|_| None);
        client.ok().map(|client| client.bucket.base_url().to_string())
    }

    #[test]
    fn only_the_node_chooses_where_signed_requests_go() {
        let own = || json!({"s3.client.default.endpoint": "store.test:9000", "s3.client.default.protocol": "http"});
        for (repository, node, expected) in [
            (json!({"bucket": "b"}), json!({}), Some("https://b.s3.us-east-1.amazonaws.com/")),
            (json!({"bucket": "b.c", "region": "eu-west-1"}), json!({}), Some("https://s3.eu-west-1.amazonaws.com/b.c/")),
            (json!({"bucket": "b"}), own(), Some("http://store.test:9000/b/")),
            (json!({"bucket": "b", "endpoint": "http://store.test:9000"}), own(), Some("http://store.test:9000/b/")),
            (json!({"bucket": "b", "endpoint": "other.test:9000"}), own(), None),
            (json!({"bucket": "b", "endpoint": "other.test"}), json!({}), None),
            (json!({"bucket": "b", "protocol": "http"}), json!({}), None),
            (json!({"bucket": "b", "path_style_access": false}), own(), None),
            (json!({"bucket": "b", "region": "other.test/"}), json!({}), None),
            (json!({"bucket": "other.test/"}), json!({}), None),
            (json!({"bucket": ".."}), own(), None),
            (json!({"bucket": "b", "client": "unknown"}), own(), None),
        ] {
            assert_eq!(address(repository.clone(), node).as_deref(), expected, "{repository}");
        }
    }

    #[test]
    fn a_client_takes_the_profile_of_its_name() {
        let text = "[default]\naws_access_key_id = a\naws_secret_access_key = b=\n# c\n[west]\naws_access_key_id=c\n\
                    aws_secret_access_key=d\naws_session_token=e\n[half]\naws_access_key_id=f";
        let read = |name| profile(text, name).map(|found| format!("{} {} {:?}", found.key(), found.secret(), found.token()));
        assert_eq!(read("default").as_deref(), Some("a b= None"));
        assert_eq!(read("west").as_deref(), Some("c d Some(\"e\")"));
        assert_eq!((read("half"), read("east")), (None, None));
    }
}
