//! Notifications: messages to webhooks, from lifecycle policies, snapshot policies, and about the
//! cluster's own events.
//!
//! A request goes only to an address of `notifications.webhook.allowlist`, and follows no redirect.
//! The path, the query and the headers of a webhook are its credentials, so they appear in no log
//! or error.

pub mod channels;
pub mod events;
pub mod lost_writes;
mod message;
mod outbox;
pub(crate) mod preflight;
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
const RETRY_PAUSES: [Duration; 3] = [
    Duration::from_secs(1),
    Duration::from_secs(10),
    Duration::from_secs(60),
];
/// The pause between the attempts after those, which go on for a day.
const LATE_PAUSE: Duration = Duration::from_secs(120);
const LATE_ATTEMPTS: usize = 720;
/// How many such messages may be under way. Further ones are dropped.
const UNDER_WAY_MAX: usize = 2_048;
/// The room that late attempts leave, so that a receiver that is down does not keep messages from
/// the others.
const ROOM_FOR_NEW: usize = 256;
static UNDER_WAY: Semaphore = Semaphore::const_new(UNDER_WAY_MAX);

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
        Ok(Self::Channel(
            id.ok_or_else(|| Error::illegal_argument("Channel ID is null"))?
                .to_owned(),
        ))
    }

    /// Sends a message once, and returns the status and the text of the answer; `None` for a muted
    /// channel, and while a restore keeps notifications off.
    pub async fn send(
        &self,
        services: &Services,
        context: &Context,
        message: &Message,
    ) -> Result<Option<(u16, String)>> {
        access::require_cluster(&services.access, context, &[PUBLISH])?;
        let webhook = match self {
            Self::Channel(id) => channels::webhook_of(&services.cluster, id)?,
            Self::Destination(webhook) => Some(Webhook::clone(webhook)),
        };
        let Some(webhook) = webhook else {
            return Ok(None);
        };
        if services.cluster.state().keeps_off(Switch::Notifications) {
            return Ok(None);
        }
        webhook.send(services, message).await.map(Some)
    }

    /// Sends a message in the background. It is sent again if the receiver cannot be reached, is
    /// busy or fails.
    pub fn post(self, services: &Services, context: Context, message: Message) {
        let Ok(permit) = UNDER_WAY.try_acquire() else {
            log::warn!(recipient = ?self, "a notification was dropped, because too many are under way");
            return;
        };
        let own = services.clone();
        services.tasks.spawn("notification", async move {
            let _permit = permit;
            let mut retries = 0;
            while let Err(error) = Box::pin(self.send(&own, &context, &message)).await {
                let Some(pause) =
                    pause_before_retry(&error, retries, UNDER_WAY.available_permits())
                else {
                    log::warn!(recipient = ?self, %error, "a notification was not delivered");
                    return;
                };
                clock::sleep(pause).await;
                retries += 1;
            }
        });
    }
}

/// Returns the pause before a message is sent again; `None` to give it up. `room` is how many more
/// messages may be under way. Pure.
fn pause_before_retry(error: &Error, retries: usize, room: usize) -> Option<Duration> {
    if error.class().is_refusal() {
        return None;
    }
    match RETRY_PAUSES.get(retries) {
        Some(pause) => Some(*pause),
        None => (retries < RETRY_PAUSES.len() + LATE_ATTEMPTS && room >= ROOM_FOR_NEW)
            .then_some(LATE_PAUSE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_waits_a_day_for_its_receiver_unless_newer_ones_need_the_room() {
        let down = Error::Timeout {
            reason: "no answer".to_owned(),
        };
        let waited = |error: &Error, room: usize| {
            (0..)
                .map_while(|retries| pause_before_retry(error, retries, room))
                .sum::<Duration>()
        };

        assert!(waited(&down, UNDER_WAY_MAX) >= Duration::from_secs(24 * 60 * 60));
        assert_eq!(waited(&down, 0), Duration::from_secs(71));
        assert_eq!(
            waited(&Error::illegal_argument("not allowed"), UNDER_WAY_MAX),
            Duration::ZERO
        );
    }
}
