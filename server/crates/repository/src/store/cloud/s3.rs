//! A bucket of Amazon S3 or a compatible server: its address, and the signature of its requests.

use super::client::{self, Client, base_of, check_label, url_of};
use super::s3_credentials::Credentials;
use super::transport::{RETRIES, Server, Transport};
use super::versions::Versions;
use super::{Variables, failed, unusable};
use crate::options::flag;
use crate::store::required;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsAuthorizer};
use object_store::client::HttpRequest;
use reqwest::header::{HeaderMap, HeaderValue};
use reqwest::{Method, Url};
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::{S3_ENDPOINT, S3_PATH_STYLE, S3_PROTOCOL, S3_REGION};
use tandem_common::{Error, Result, Settings};

const DEFAULT_REGION: &str = "us-east-1";

/// The settings of a repository that become headers of each new object.
const HEADERS: [(&str, &str); 4] = [
    ("canned_acl", "x-amz-acl"),
    (
        "server_side_encryption_type",
        "x-amz-server-side-encryption",
    ),
    (
        "server_side_encryption_kms_key_id",
        "x-amz-server-side-encryption-aws-kms-key-id",
    ),
    ("storage_class", "x-amz-storage-class"),
];

const KMS_CONTEXT: &str = "server_side_encryption_encryption_context";
const KMS_BUCKET_KEY: &str = "server_side_encryption_bucket_key_enabled";
const OWNER: &str = "expected_bucket_owner";

/// Opens the bucket. Blocking.
pub(super) fn open(
    settings: &Settings,
    node: &Settings,
    variable: Variables<'_>,
) -> Result<(AmazonS3, Versions)> {
    let client = Client::of(&client::S3, settings, node)?;
    let (url, region) = address(settings, &client, variable)?;
    let http = client.http()?;
    let credentials = Credentials::of(&client, &region, &http, variable)?;
    let owner = settings
        .text(OWNER)
        .filter(|text| !text.is_empty())
        .map(|owner| header_value(OWNER, owner))
        .transpose()?;
    let signer = Signer {
        credentials,
        region,
        owner,
        object_headers: object_headers(settings)?,
    };
    let transport = Transport::new(http, Server::S3(signer));
    Ok((
        unsigned(&base_of(&url), transport.clone())?,
        Versions { url, transport },
    ))
}

/// Returns a client that leaves the signing to its transport. `url` already names the bucket, in
/// either style.
pub(super) fn unsigned(url: &str, transport: Transport) -> Result<AmazonS3> {
    AmazonS3Builder::new()
        .with_bucket_name("unused")
        .with_endpoint(url)
        .with_virtual_hosted_style_request(true)
        // With keys, even empty ones, the library has no other source of credentials.
        .with_skip_signature(true)
        .with_access_key_id("")
        .with_secret_access_key("")
        // Google Cloud Storage and some others lack that call.
        .with_disable_bulk_delete(true)
        .with_retry(RETRIES)
        .with_http_connector(transport)
        .build()
        .map_err(unusable)
}

/// Returns the URL of the bucket, and its region.
fn address(
    settings: &Settings,
    client: &Client<'_>,
    variable: Variables<'_>,
) -> Result<(Url, String)> {
    let name = client.name;
    let bucket = required(settings, "bucket")?;
    let region = settings
        .text("region")
        .map(str::to_owned)
        .or_else(|| client.text(&S3_REGION));
    let region = region
        .or_else(|| variable("AWS_REGION"))
        .or_else(|| variable("AWS_DEFAULT_REGION"));
    let region = region.unwrap_or_else(|| DEFAULT_REGION.to_owned());
    check_label("bucket", bucket, "-._")?;
    check_label("region", &region, "-_")?;
    let own = S3_ENDPOINT
        .explicit_for(name, client.node)
        .or_else(|| variable("AWS_ENDPOINT_URL_S3"))
        .or_else(|| variable("AWS_ENDPOINT_URL"));
    let own = own.filter(|text| !text.is_empty());
    let mut endpoint = url_of(
        own.as_deref()
            .unwrap_or(&format!("s3.{region}.amazonaws.com")),
        &client.word(&S3_PROTOCOL),
    )?;
    let asked_protocol = settings.text("protocol").unwrap_or(endpoint.scheme());
    let asked = settings
        .text("endpoint")
        .map(|text| url_of(text, asked_protocol))
        .transpose()?;
    if asked_protocol != endpoint.scheme() || asked.is_some_and(|asked| asked != endpoint) {
        let key = S3_ENDPOINT.key_for(name);
        return Err(Error::illegal_argument(format!(
            "the endpoint and its protocol are those of the node setting [{key}]"
        )));
    }
    // With a custom endpoint, only the node may turn path style off: in virtual-hosted style the
    // bucket name would choose the host.
    let in_path = match (
        S3_PATH_STYLE.explicit_for(name, client.node),
        flag(settings, "path_style_access")?,
    ) {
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
    let url = if in_path {
        endpoint.join(&format!("{bucket}/"))
    } else {
        let host = format!("{bucket}.{}", endpoint.host_str().unwrap_or_default());
        endpoint.set_host(Some(&host)).map(|()| endpoint)
    };
    Ok((
        url.map_err(|error| {
            Error::illegal_argument(format!("bucket [{bucket}] cannot be addressed: {error}"))
        })?,
        region,
    ))
}

fn object_headers(settings: &Settings) -> Result<HeaderMap> {
    let encrypted = flag(settings, "server_side_encryption")? == Some(true);
    let mut headers = HeaderMap::new();
    for (key, header) in HEADERS {
        let value = match (key, settings.text(key).filter(|text| !text.is_empty())) {
            ("server_side_encryption_type", None) if encrypted => "AES256".to_owned(),
            (_, None) | ("server_side_encryption_type", Some("bucket_default")) => continue,
            ("storage_class", Some(class)) => class.to_ascii_uppercase(),
            (_, Some(value)) => value.to_owned(),
        };
        // Objects in an archive class cannot be read back by a request.
        if ["GLACIER", "DEEP_ARCHIVE"].contains(&value.as_str()) {
            return Err(unsupported(key, &value));
        }
        headers.insert(header, header_value(key, &value)?);
    }
    // S3 refuses these with any other encryption, and OpenSearch leaves them out then.
    if settings
        .text("server_side_encryption_type")
        .is_some_and(|kind| kind.starts_with("aws:kms"))
    {
        if let Some(context) = kms_context(settings) {
            headers.insert(
                "x-amz-server-side-encryption-context",
                header_value(KMS_CONTEXT, &STANDARD.encode(context))?,
            );
        }
        if let Some(enabled) = flag(settings, KMS_BUCKET_KEY)? {
            headers.insert(
                "x-amz-server-side-encryption-bucket-key-enabled",
                header_value(KMS_BUCKET_KEY, &enabled.to_string())?,
            );
        }
    }
    Ok(headers)
}

/// Returns the encryption context as JSON. It is given as such a text, or as an object.
fn kms_context(settings: &Settings) -> Option<String> {
    let prefix = format!("{KMS_CONTEXT}.");
    let pairs: Map<String, Value> = settings
        .keys_under(&prefix)
        .filter_map(|name| {
            Some((
                name.to_owned(),
                settings.text(&format!("{prefix}{name}"))?.into(),
            ))
        })
        .collect();
    let text = settings
        .text(KMS_CONTEXT)
        .filter(|text| !text.is_empty())
        .map(str::to_owned);
    text.or_else(|| (!pairs.is_empty()).then(|| Value::Object(pairs).to_string()))
}

fn header_value(key: &str, value: &str) -> Result<HeaderValue> {
    if !value.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(unsupported(key, value));
    }
    HeaderValue::from_str(value).map_err(|_| unsupported(key, value))
}

fn unsupported(key: &str, value: &str) -> Error {
    Error::illegal_argument(format!("[{value}] is not supported as [{key}]"))
}

/// Signs each attempt anew, so that none carries credentials that have expired meanwhile.
#[derive(Debug)]
pub(super) struct Signer {
    credentials: Credentials,
    region: String,
    /// The account that must own the bucket.
    owner: Option<HeaderValue>,
    object_headers: HeaderMap,
}

impl Signer {
    /// `sha256` is the digest of the body, if it is known.
    pub(super) async fn sign(
        &self,
        request: &mut HttpRequest,
        sha256: Option<&[u8]>,
    ) -> Result<()> {
        let query = request.uri().query().unwrap_or_default();
        if (request.method() == Method::PUT && query.is_empty())
            || (request.method() == Method::POST && query.starts_with("uploads"))
        {
            request.headers_mut().extend(self.object_headers.clone());
        }
        if let Some(owner) = &self.owner {
            request
                .headers_mut()
                .insert("x-amz-expected-bucket-owner", owner.clone());
        }
        authorize(&self.credentials, ("s3", &self.region), request, sha256).await
    }
}

/// Adds Signature Version 4 for a service in a region.
pub(super) async fn authorize(
    credentials: &Credentials,
    (service, region): (&str, &str),
    request: &mut HttpRequest,
    sha256: Option<&[u8]>,
) -> Result<()> {
    let credential = credentials.get().await?;
    // The library panics on text that cannot be in a header.
    if [&credential.key_id]
        .into_iter()
        .chain(&credential.token)
        .any(|text| !text.bytes().all(|byte| byte.is_ascii_graphic()))
    {
        return Err(Error::illegal_argument(
            "the access key or the session token has a character that is not allowed",
        ));
    }
    AwsAuthorizer::new(&credential, service, region)
        .try_authorize(request, sha256)
        .map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn bucket_url(repository: &Value, node: &Value) -> Option<String> {
        let repository = Settings::from_json(repository).unwrap();
        let node = Settings::from_json(node).unwrap();
        let client = Client::of(&client::S3, &repository, &node).ok()?;
        address(&repository, &client, &|_| None)
            .ok()
            .map(|(url, _)| url.to_string())
    }

    #[test]
    fn only_the_node_chooses_where_signed_requests_go() {
        let own = || json!({"s3.client.default.endpoint": "store.test:9000", "s3.client.default.protocol": "http"});
        for (repository, node, expected) in [
            (
                json!({"bucket": "b"}),
                json!({}),
                Some("https://b.s3.us-east-1.amazonaws.com/"),
            ),
            (
                json!({"bucket": "b.c", "region": "eu-west-1"}),
                json!({}),
                Some("https://s3.eu-west-1.amazonaws.com/b.c/"),
            ),
            (
                json!({"bucket": "b"}),
                own(),
                Some("http://store.test:9000/b/"),
            ),
            (
                json!({"bucket": "b", "endpoint": "http://store.test:9000"}),
                own(),
                Some("http://store.test:9000/b/"),
            ),
            (
                json!({"bucket": "b", "endpoint": "other.test:9000"}),
                own(),
                None,
            ),
            (
                json!({"bucket": "b", "endpoint": "other.test"}),
                json!({}),
                None,
            ),
            (json!({"bucket": "b", "protocol": "http"}), json!({}), None),
            (
                json!({"bucket": "b", "path_style_access": false}),
                own(),
                None,
            ),
            (
                json!({"bucket": "b", "region": "other.test/"}),
                json!({}),
                None,
            ),
            (json!({"bucket": "other.test/"}), json!({}), None),
            (json!({"bucket": ".."}), own(), None),
            (json!({"bucket": "b", "client": "unknown"}), own(), None),
        ] {
            assert_eq!(
                bucket_url(&repository, &node).as_deref(),
                expected,
                "{repository}"
            );
        }
    }
}
