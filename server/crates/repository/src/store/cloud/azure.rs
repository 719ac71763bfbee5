//! A container of Azure Blob Storage.

use super::client::{self, Client, base_of, check_label, read_secret, url_of};
use super::renewal::outlasting_failures;
use super::transport::{FEW_RETRIES, RETRIES, Server, Transport};
use super::{Variables, s3, token_file, unusable};
use crate::store::required;
use object_store::aws::AmazonS3;
use object_store::azure::{
    AzureAccessKey, AzureConfigKey as Key, MicrosoftAzure, MicrosoftAzureBuilder,
};
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    AZURE_ACCOUNT, AZURE_CREDENTIALS_FILE, AZURE_CREDENTIALS_SOURCE, AZURE_ENDPOINT,
    AZURE_ENDPOINT_SUFFIX, AZURE_METADATA_ENDPOINT,
};
use tandem_common::{Error, Result, Settings};

/// The variables that Azure's workload identity puts into a pod.
const IDENTITY_VARIABLES: [(&str, Key); 4] = [
    ("AZURE_CLIENT_ID", Key::ClientId),
    ("AZURE_TENANT_ID", Key::AuthorityId),
    ("AZURE_FEDERATED_TOKEN_FILE", Key::FederatedTokenFile),
    ("AZURE_AUTHORITY_HOST", Key::AuthorityHost),
];

/// Opens the container, and a client for its deletions. Blocking.
///
/// The library's Azure client deletes only by Blob Batch, which not every kind of account and SAS
/// token allows. Its S3 client sends the plain `DELETE` that all of them do.
pub(super) fn open(
    settings: &Settings,
    node: &Settings,
    variable: Variables<'_>,
) -> Result<(MicrosoftAzure, AmazonS3)> {
    let client = Client::of(&client::AZURE, settings, node)?;
    let container = required(settings, "container")?;
    let unset =
        |key: String| Error::illegal_argument(format!("the node setting [{key}] is missing"));
    let account = client
        .text(&AZURE_ACCOUNT)
        .ok_or_else(|| unset(AZURE_ACCOUNT.key_for(client.name)))?;
    check_label("container", container, "-")?;
    check_label("account", &account, "")?;
    let endpoint = client
        .text(&AZURE_ENDPOINT)
        .unwrap_or_else(|| format!("{account}.blob.{}", client.word(&AZURE_ENDPOINT_SUFFIX)));
    let endpoint = base_of(&url_of(&endpoint, "https")?);
    let builder = MicrosoftAzureBuilder::new()
        .with_account(&account)
        .with_container_name(container);
    let builder = builder.with_endpoint(endpoint.clone());
    let http = client.http()?;
    // A builder of its own, because credentials are fetched on another way and with fewer retries.
    // Its credential type is always set, so that the library never chooses one.
    let source = builder
        .clone()
        .with_retry(FEW_RETRIES)
        .with_http_connector(Transport::new(http.clone(), Server::Credentials));
    let with_variables = |source: MicrosoftAzureBuilder| {
        let given = IDENTITY_VARIABLES
            .into_iter()
            .filter_map(|(name, key)| Some((key, variable(name)?)));
        given.fold(source, |source, (key, value)| {
            source.with_config(key, value)
        })
    };
    let source = match client.word(&AZURE_CREDENTIALS_SOURCE).as_str() {
        "web_identity" => with_variables(source).with_credential_type("workload_identity"),
        "instance" => {
            let endpoint = client
                .text(&AZURE_METADATA_ENDPOINT)
                .map(|endpoint| url_of(&endpoint, "http"))
                .transpose()?;
            let source = endpoint.iter().map(base_of).fold(
                with_variables(source),
                MicrosoftAzureBuilder::with_msi_endpoint,
            );
            source
                .with_credential_type("managed_identity")
                .with_http_connector(Transport::to_metadata_service()?)
        }
        _ => {
            let secret = read_secret(
                &client
                    .text(&AZURE_CREDENTIALS_FILE)
                    .ok_or_else(|| unset(AZURE_CREDENTIALS_FILE.key_for(client.name)))?,
            )?;
            if secret.contains('&') {
                source
                    .with_config(Key::SasKey, secret)
                    .with_credential_type("sas_token")
            } else {
                // The message of the library would quote a part of the key.
                AzureAccessKey::try_new(&secret).map_err(|_| malformed_key())?;
                source
                    .with_access_key(secret)
                    .with_credential_type("access_key")
            }
        }
    };
    let file = if client.word(&AZURE_CREDENTIALS_SOURCE) == "web_identity" {
        variable("AZURE_FEDERATED_TOKEN_FILE")
    } else {
        None
    };
    let credentials = outlasting_failures(token_file::guarded(
        Arc::clone(source.build().map_err(unusable)?.credentials()),
        file,
    ));
    let transport = Transport::new(http, Server::Azure(Arc::clone(&credentials), account));
    let builder = builder
        .with_credentials(credentials)
        .with_skip_signature(true)
        .with_retry(RETRIES);
    let blobs = builder
        .with_http_connector(transport.clone())
        .build()
        .map_err(unusable)?;
    Ok((
        blobs,
        s3::unsigned(&format!("{endpoint}/{container}"), transport)?,
    ))
}

fn malformed_key() -> Error {
    Error::illegal_argument("the credentials file holds neither an account key nor a SAS token")
}
