//! Delivers the cluster's events from the cluster state, so that the next cluster manager goes on
//! with them. An event arrives twice if the manager changes between its delivery and its removal.

use super::events::ACTION;
use super::{LATE_PAUSE, Message, RETRY_PAUSES, Recipient};
use crate::Services;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, IndexUuid, Reconciler, feature_level, log};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::outbox::OutboxCommand;
use tandem_state::notifications::UnsentEvent;

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a node checks whether it has become the cluster manager, if no state arrives.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// Queues an event for a channel. What the cluster state cannot take is sent from this node's
/// memory.
pub(super) fn add(services: &Services, channel: String, message: Value) {
    let event = UnsentEvent {
        channel,
        message,
        at_millis: clock::wall_millis(),
    };
    let own = services.clone();
    services.tasks.spawn("notification-event", async move {
        let is_known = own.cluster.state().feature_level >= feature_level::UNSENT_EVENTS;
        if is_known && event.message.to_string().len() <= MESSAGE_BYTES_MAX {
            let id = IndexUuid::random().to_string();
            if commit(&own, OutboxCommand::Add(id, event.clone())).await {
                return;
            }
        }
        Recipient::Channel(event.channel).post(
            &own,
            Context::background(ACTION),
            Message::Event(event.message),
        );
    });
}

/// Keeps a delivery running for each unsent event while this node is the cluster manager.
pub(super) fn start(services: &Services) {
    let own = services.clone();
    let mut deliveries = Reconciler::restarting(&services.tasks, "notification-delivery");
    services.tasks.spawn("notification-outbox", async move {
        let reconcile = |state: &ClusterState| {
            let mut wanted = Vec::new();
            if own.cluster.is_manager() {
                wanted.extend(
                    state
                        .unsent_events
                        .iter()
                        .map(|(id, event)| (id.clone(), Arc::clone(event))),
                );
            }
            deliveries.reconcile(wanted, |id: &String, event: Arc<UnsentEvent>| {
                deliver(own.clone(), id.clone(), event)
            });
            POLL_INTERVAL
        };
        own.cluster.for_each_state(reconcile).await;
    });
}

/// Runs until the cluster state no longer has the event.
async fn deliver(services: Services, id: String, event: Arc<UnsentEvent>) {
    let recipient = Recipient::Channel(event.channel.clone());
    let message = Message::Event(event.message.clone());
    let mut pauses = RETRY_PAUSES.into_iter();
    while let Err(error) =
        Box::pin(recipient.send(&services, &Context::background(ACTION), &message)).await
    {
        if error.class().is_refusal() || clock::wall_since(event.at_millis) >= DELIVERY_TIMEOUT {
            log::warn!(?recipient, %error, "a notification was not delivered");
            break;
        }
        clock::sleep(pauses.next().unwrap_or(LATE_PAUSE)).await;
    }

    // A task that ended would be started again, and would send the event once more.
    loop {
        commit(&services, OutboxCommand::Remove(id.clone())).await;
        clock::sleep(POLL_INTERVAL).await;
    }
}

/// Returns whether the command is known to be applied.
#[tandem_common::boxed]
async fn commit(services: &Services, command: OutboxCommand) -> bool {
    let context = Context::background(ACTION).within(COMMIT_TIMEOUT);
    services
        .cluster
        .submit(&context, Command::Outbox(Box::new(command)))
        .await
        .is_ok()
}
