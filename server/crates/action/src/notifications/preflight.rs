//! Checks that this node may send to a receiver, without sending anything.

use super::Webhook;
use super::channels::webhook_of;
use super::webhook::client;
use crate::Services;
use serde_json::Value;
use tandem_common::Result;
use tandem_common::settings::catalogue::WEBHOOK_AUTHORITIES;

/// Checks a channel. A muted one passes.
pub(crate) async fn channel(services: &Services, id: &str) -> Result<()> {
    match webhook_of(&services.cluster, id)? {
        Some(webhook) => check(services, &webhook).await,
        None => Ok(()),
    }
}

/// Checks a `destination` of a lifecycle policy.
pub(crate) async fn destination(services: &Services, destination: &Value) -> Result<()> {
    let webhook = Webhook::of_destination(destination)?;
    check(services, &webhook).await
}

#[tandem_common::boxed]
async fn check(services: &Services, webhook: &Webhook) -> Result<()> {
    webhook.allowed_url(&services.settings)?;
    // The authorities of the operating system are always there, and take long to read.
    if !WEBHOOK_AUTHORITIES.get(&services.settings).is_empty() {
        client(services).await?;
    }
    Ok(())
}
