//! Signs requests to Amazon's services other than S3, with the credentials of an
//! `s3.client.<name>`.

use super::client::{self, Client};
use super::s3;
use super::s3_credentials::Credentials;
use bytes::Bytes;
use object_store::client::HttpRequest;
use tandem_common::{Error, Result, Settings};

/// Adds Signature Version 4 to requests.
#[derive(Debug)]
pub struct AwsSigner {
    credentials: Credentials,
    service: &'static str,
    region: String,
}

impl AwsSigner {
    /// Uses the source of credentials that the `node` settings give to the S3 client `name`.
    /// Blocking.
    ///
    /// # Errors
    /// There is no such client, or its settings are incomplete.
    pub fn new(node: &Settings, name: &str, service: &'static str, region: &str) -> Result<Self> {
        if !region
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        {
            return Err(Error::illegal_argument(format!(
                "[{region}] is not a region"
            )));
        }
        let mut choice = Settings::new();
        choice.set("client", name.to_owned());
        let client = Client::of(&client::S3, &choice, node)?;
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        Ok(Self {
            credentials: Credentials::of(&client, region, &client.http()?, &variable)?,
            service,
            region: region.to_owned(),
        })
    }

    /// Signs `request`, whose body is `body`.
    ///
    /// # Errors
    /// There are no usable credentials.
    pub async fn sign(&self, request: &mut reqwest::Request, body: Bytes) -> Result<()> {
        let mut signed = HttpRequest::new(body.into());
        *signed.method_mut() = request.method().clone();
        *signed.uri_mut() = request
            .url()
            .as_str()
            .parse()
            .map_err(|_| Error::illegal_argument("the URL cannot be signed"))?;
        *signed.headers_mut() = request.headers().clone();
        s3::authorize(
            &self.credentials,
            (self.service, &self.region),
            &mut signed,
            None,
        )
        .await?;
        *request.headers_mut() = std::mem::take(signed.headers_mut());
        Ok(())
    }
}
