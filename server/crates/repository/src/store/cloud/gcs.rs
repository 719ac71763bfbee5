//! A bucket of Google Cloud Storage.

use super::client::{self, Client, base_of, check_label, url_of};
use super::renewal::outlasting_failures;
use super::transport::{FEW_RETRIES, RETRIES, Server, Transport};
use super::{Variables, unusable};
use crate::store::required;
use object_store::gcp::{GoogleCloudStorage, GoogleCloudStorageBuilder};
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    GCS_CREDENTIALS_FILE, GCS_CREDENTIALS_SOURCE, GCS_ENDPOINT,
};
use tandem_common::{Error, Result, Settings};

/// Opens the bucket. Blocking.
pub(super) fn open(
    settings: &Settings,
    node: &Settings,
    variable: Variables<'_>,
) -> Result<GoogleCloudStorage> {
    let client = Client::of(&client::GCS, settings, node)?;
    let bucket = required(settings, "bucket")?;
    check_label("bucket", bucket, "-._")?;
    let http = client.http()?;
    let builder = GoogleCloudStorageBuilder::new().with_bucket_name(bucket);
    // A builder of its own, because credentials are fetched on another way and with fewer retries.
    let source = builder.clone().with_retry(FEW_RETRIES);
    let source = if client.word(&GCS_CREDENTIALS_SOURCE) == "instance" {
        source.with_http_connector(Transport::to_metadata_service()?)
    } else {
        let file = client
            .text(&GCS_CREDENTIALS_FILE)
            .or_else(|| variable("GOOGLE_APPLICATION_CREDENTIALS"))
            .ok_or_else(|| {
                let file = GCS_CREDENTIALS_FILE.key_for(client.name);
                let source = GCS_CREDENTIALS_SOURCE.key_for(client.name);
                Error::illegal_argument(format!(
                    "there are no credentials: set [{file}], or [{source}] to instance"
                ))
            })?;
        source
            .with_application_credentials(file)
            .with_http_connector(Transport::new(http.clone(), Server::Credentials))
    };
    let mut builder = builder.with_credentials(outlasting_failures(Arc::clone(
        source.build().map_err(unusable)?.credentials(),
    )));
    if let Some(endpoint) = client.text(&GCS_ENDPOINT) {
        builder = builder.with_base_url(&base_of(&url_of(&endpoint, "https")?));
    }
    builder
        .with_retry(RETRIES)
        .with_http_connector(Transport::new(http, Server::Gcs))
        .build()
        .map_err(unusable)
}
