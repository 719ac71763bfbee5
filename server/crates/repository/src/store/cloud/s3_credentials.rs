//! The credentials of an S3 client: keys, or those of a role.

use super::client::{Client, DEFAULT_CLIENT, base_of, url_of};
use super::renewal::outlasting_failures;
use super::transport::{FEW_RETRIES, Server, Transport};
use super::{Variables, failed, token_file, unusable};
use object_store::aws::{
    AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential, AwsCredentialProvider,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{
    S3_CREDENTIALS_FILE, S3_CREDENTIALS_SOURCE, S3_IDENTITY_TOKEN_FILE, S3_METADATA_ENDPOINT,
    S3_ROLE_ARN, S3_ROLE_SESSION_NAME, S3_STS_ENDPOINT,
};
use tandem_common::{Error, Result, outside};

#[derive(Debug)]
pub(super) enum Credentials {
    /// A credentials file, and the profile to prefer. The file is read each time, so that keys can
    /// be rotated without a restart.
    File(PathBuf, String),
    Variables(Arc<AwsCredential>),
    /// The library renews these before they expire.
    Role(AwsCredentialProvider),
    /// The client of this name has none. A node that never uses the repository may still register
    /// it.
    Missing(String),
}

impl Credentials {
    /// `http` is the client that reaches the token service. Blocking.
    pub(super) fn of(
        client: &Client<'_>,
        region: &str,
        http: &reqwest::Client,
        variable: Variables<'_>,
    ) -> Result<Self> {
        // As in OpenSearch, naming a token file asks for web identity.
        let implied = client
            .text(&S3_IDENTITY_TOKEN_FILE)
            .map(|_| "web_identity".to_owned());
        let source = client
            .text(&S3_CREDENTIALS_SOURCE)
            .or(implied)
            .unwrap_or_default()
            .to_ascii_lowercase();
        let lacks = |what: &str| {
            Error::illegal_argument(format!(
                "[{}] is [{source}], which needs {what}",
                S3_CREDENTIALS_SOURCE.key_for(client.name)
            ))
        };
        let builder = AmazonS3Builder::new()
            .with_bucket_name("unused")
            .with_region(region)
            .with_retry(FEW_RETRIES);
        let mut file: Option<String> = None;
        // The library turns to the instance metadata service unless all keys of another source are
        // set, so each is checked here.
        let builder = match source.as_str() {
            "web_identity" => {
                let token = client
                    .text(&S3_IDENTITY_TOKEN_FILE)
                    .or_else(|| variable("AWS_WEB_IDENTITY_TOKEN_FILE"));
                file.clone_from(&token);
                let role = client
                    .text(&S3_ROLE_ARN)
                    .or_else(|| variable("AWS_ROLE_ARN"));
                let session = client
                    .text(&S3_ROLE_SESSION_NAME)
                    .or_else(|| variable("AWS_ROLE_SESSION_NAME"));
                let endpoint = client
                    .text(&S3_STS_ENDPOINT)
                    .or_else(|| variable("AWS_ENDPOINT_URL_STS"));
                // A repository may name the region. One such as `s3` would send the token to a
                // bucket, so only `eu-west-1` and its like count.
                let is_region = region.split('-').count() >= 3
                    && region
                        .split('-')
                        .next()
                        .is_some_and(|area| area.len() == 2 && area != "s3")
                    && region
                        .bytes()
                        .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
                let default = || {
                    if is_region {
                        format!("sts.{region}.amazonaws.com")
                    } else {
                        "sts.amazonaws.com".to_owned()
                    }
                };
                let endpoint = url_of(&endpoint.unwrap_or_else(default), "https")?;
                builder
                    .with_config(
                        Key::WebIdentityTokenFile,
                        token.ok_or_else(|| {
                            lacks("identity_token_file or AWS_WEB_IDENTITY_TOKEN_FILE")
                        })?,
                    )
                    .with_config(
                        Key::RoleArn,
                        role.ok_or_else(|| lacks("role_arn or AWS_ROLE_ARN"))?,
                    )
                    .with_config(
                        Key::RoleSessionName,
                        session.unwrap_or_else(|| "tandem".to_owned()),
                    )
                    .with_config(Key::StsEndpoint, endpoint.as_str())
                    .with_http_connector(Transport::new(http.clone(), Server::Credentials))
            }
            "container" => {
                let full = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                    .zip(variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"));
                file = full.as_ref().map(|(_, token)| token.clone());
                let builder = match (variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), full) {
                    (Some(path), _) => {
                        builder.with_config(Key::ContainerCredentialsRelativeUri, path)
                    }
                    (None, Some((url, token))) => builder
                        .with_config(
                            Key::ContainerCredentialsFullUri,
                            url_of(&url, "http")?.as_str(),
                        )
                        .with_config(Key::ContainerAuthorizationTokenFile, token),
                    (None, None) => {
                        return Err(lacks(
                            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, or AWS_CONTAINER_CREDENTIALS_FULL_URI with \
                             AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
                        ));
                    }
                };
                builder.with_http_connector(Transport::to_metadata_service()?)
            }
            "instance" => {
                let endpoint = client
                    .text(&S3_METADATA_ENDPOINT)
                    .or_else(|| variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"));
                let endpoint = endpoint
                    .map(|endpoint| url_of(&endpoint, "http"))
                    .transpose()?;
                let builder = endpoint
                    .iter()
                    .map(base_of)
                    .fold(builder, AmazonS3Builder::with_metadata_endpoint);
                builder.with_http_connector(Transport::to_metadata_service()?)
            }
            _ => return Ok(Self::keys(client, variable)),
        };
        let provider = token_file::guarded(
            Arc::clone(builder.build().map_err(unusable)?.credentials()),
            file,
        );
        Ok(Self::Role(outlasting_failures(provider)))
    }

    fn keys(client: &Client<'_>, variable: Variables<'_>) -> Self {
        if let Some(path) = client
            .text(&S3_CREDENTIALS_FILE)
            .or_else(|| variable("AWS_SHARED_CREDENTIALS_FILE"))
        {
            return Self::File(path.into(), client.name.to_owned());
        }
        match variable("AWS_ACCESS_KEY_ID").zip(variable("AWS_SECRET_ACCESS_KEY")) {
            Some((key_id, secret_key)) => Self::Variables(Arc::new(AwsCredential {
                key_id,
                secret_key,
                token: variable("AWS_SESSION_TOKEN"),
            })),
            None => Self::Missing(client.name.to_owned()),
        }
    }

    pub(super) async fn get(&self) -> Result<Arc<AwsCredential>> {
        match self {
            Self::File(path, name) => {
                let target = path.display().to_string();
                let path = path.clone();
                let name = name.clone();
                outside::read_files(&target, move || {
                    read_credentials(&path, &name).map(Arc::new)
                })
                .await
            }
            Self::Variables(credential) => Ok(Arc::clone(credential)),
            Self::Role(provider) => provider.get_credential().await.map_err(failed),
            Self::Missing(name) => Err(Error::illegal_argument(format!(
                "there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or [{}]; for a role, set [{}] to \
                 web_identity, container or instance",
                S3_CREDENTIALS_FILE.key_for(name),
                S3_CREDENTIALS_SOURCE.key_for(name)
            ))),
        }
    }
}

fn read_credentials(path: &Path, client: &str) -> Result<AwsCredential> {
    let text = String::from_utf8_lossy(&fs::read(path)?).into_owned();
    profile(&text, client)
        .or_else(|| profile(&text, DEFAULT_CLIENT))
        .ok_or_else(|| {
            Error::illegal_argument(format!(
                "[{}] has no aws_access_key_id and aws_secret_access_key for [{client}]",
                path.display()
            ))
        })
}

/// Reads one profile of a credentials file. Lines before the first heading belong to the default
/// profile.
fn profile(text: &str, name: &str) -> Option<AwsCredential> {
    let mut section = DEFAULT_CLIENT;
    let mut key = None;
    let mut secret = None;
    let mut token = None;
    for line in text.lines().map(str::trim) {
        if let Some(heading) = line
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            section = heading.trim();
        } else if section == name
            && let Some((field, value)) = line.split_once('=')
        {
            let value = Some(value.trim().to_owned());
            match field.trim().to_ascii_lowercase().as_str() {
                "aws_access_key_id" => key = value,
                "aws_secret_access_key" => secret = value,
                "aws_session_token" => token = value,
                _ => {}
            }
        }
    }
    Some(AwsCredential {
        key_id: key?,
        secret_key: secret?,
        token,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_takes_the_profile_of_its_name() {
        let text = "[default]\naws_access_key_id = a\naws_secret_access_key = b=\n# c\n[west]\naws_access_key_id=c\n\
                    aws_secret_access_key=d\naws_session_token=e\n[half]\naws_access_key_id=f";
        let read = |name| {
            profile(text, name)
                .map(|found| format!("{} {} {:?}", found.key_id, found.secret_key, found.token))
        };
        assert_eq!(read("default").as_deref(), Some("a b= None"));
        assert_eq!(read("west").as_deref(), Some("c d Some(\"e\")"));
        assert_eq!((read("half"), read("east")), (None, None));
    }
}
