//! Notifications: messages to webhooks, from lifecycle policies, snapshot policies, and about the cluster's own events.
//!
//! A request goes only to an address of `notifications.webhook.allowlist`, and follows no redirect. The path, the query and the headers of
//! a webhook are its credentials, so they appear in no log or error.

pub mod channels;
pub mod events;
mod message;
pub(crate) mod trial;
mod webhook;

pub use message::Message;
pub use webhook::Webhook;

use super::Services;
use serde_json::Value;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, log};
use tandem_security::access;
use tandem_state::archive_restores::Switch;
use tokio::sync::Semaphore;

/// The permission that the user of a policy needs to send its messages.
const PUBLISH: &str = "cluster:admin/opensearch/notifications/feature/publish";
/// The pause before each further attempt of a message that nobody waits for.
const RETRY_PAUSES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(10), Duration::from_secs(60)];
/// How many such messages may be under way. Further ones are dropped.
static UNDER_WAY: Semaphore = Semaphore::const_new(256);

/// Who gets a message.
#[derive(Clone, Debug)]
pub enum Recipient {
    /// The channel with this id.
    Channel(String),
    /// The `destination` of a lifecycle policy.
    Destination(Box<Webhook>),
}

impl Recipient {
    /// Parses `{"id": …}`.
    pub fn of_channel(channel: &Value) -> Result<Self> {
        let id = channel["id"].as_str().filter(|id| !id.is_empty());
        Ok(Self::Channel(id.ok_or_else(|| Error::illegal_argument("Channel ID is null"))?.to_owned()))
    }

    /// Sends a message once, and returns the status and the text of the answer; `None` for a muted channel, and while a
    /// restore keeps notifications off.
    pub async fn send(&self, services: &Services, context: &Context, message: &Message) -> Result<Option<(u16, String)>> {
        access::require_cluster(&services.access, context, &[PUBLISH])?;
        let webhook = match self {
            Self::Channel(id) => channels::webhook_of(&services.cluster, id)?,
            Self::Destination(webhook) => Some(Webhook::clone(webhook)),
        };
        let Some(webhook) = webhook else { return Ok(None) };
        if services.cluster.state().keeps_off(Switch::Notifications) {
            return Ok(None);
        }
        webhook.send(services, message).await.map(Some)
    }

    /// Sends a message in the background. It is sent again if the receiver cannot be reached, is busy or fails.
    pub fn post(self, services: &Services, context: Context, message: Message) {
        let Ok(permit) = UNDER_WAY.try_acquire() else {
            log::warn!(recipient = ?self, "a notification was dropped, because too many are under way");
            return;
        };
        let own = services.clone();
        services.tasks.spawn("notification", async move {
            let (_permit, mut pauses) = (permit, RETRY_PAUSES.into_iter());
            while let Err(error) = Box::pin(self.send(&own, &context, &message)).await {
                let pause = if error.class().is_refusal() { None } else { pauses.next() };
                let Some(pause) = pause else {
                    log::warn!(recipient = ?self, %error, "a notification was not delivered");
                    return;
                };
                clock::sleep(pause).await;
            }
        });
    }
}
