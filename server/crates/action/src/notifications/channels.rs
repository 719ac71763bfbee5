//! `cluster:admin/opensearch/notifications/*`: stores and tests channels.

use super::webhook::{Format, text};
use super::{Message, Webhook};
use crate::Services;
use crate::admin::publish::publish;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, ids};
use tandem_state::command::Command;
use tandem_state::command::notifications::{ChannelCommand, not_found};
use tandem_state::notifications::Channel;

/// The largest definition of a channel, as JSON. Every node keeps all of them in memory.
const CHANNEL_BYTES_MAX: usize = 16 << 10;
const ID_BYTES_MAX: usize = 512;

/// The values of `config_type`.
pub fn types() -> [&'static str; 4] {
    Format::TYPES.map(|(name, _)| name)
}

/// Creates a channel from the body of a request, and returns its id.
///
/// # Errors
/// The definition is invalid, or the id is taken.
#[tandem_common::boxed]
pub async fn create(services: &Services, context: &Context, body: &Value) -> Result<String> {
    let id = text(body, "config_id")?.map_or_else(ids::random_text_id, str::to_owned);
    if id.len() > ID_BYTES_MAX
        || !id
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
    {
        return Err(Error::illegal_argument(format!(
            "[config_id] must have at most {ID_BYTES_MAX} letters, digits, '-', '_' and '.'"
        )));
    }
    let command = ChannelCommand::Create(id.clone(), parse(services, context, &body["config"])?);
    commit(services, context, command).await.map(|()| id)
}

/// Replaces a channel.
///
/// # Errors
/// The definition is invalid or of another type; no such channel.
#[tandem_common::boxed]
pub async fn update(services: &Services, context: &Context, id: &str, body: &Value) -> Result<()> {
    commit(
        services,
        context,
        ChannelCommand::Update(id.to_owned(), parse(services, context, &body["config"])?),
    )
    .await
}

/// Deletes channels.
///
/// # Errors
/// One of them does not exist; none is deleted then.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, ids: Vec<String>) -> Result<()> {
    commit(services, context, ChannelCommand::Delete(ids)).await
}

async fn commit(services: &Services, context: &Context, command: ChannelCommand) -> Result<()> {
    publish(services, context, Command::Channel(Box::new(command))).await?;
    Ok(())
}

/// Returns a channel.
///
/// # Errors
/// There is none with this id.
pub fn get(cluster: &ClusterService, id: &str) -> Result<Arc<Channel>> {
    cluster
        .state()
        .notification_channels
        .get(id)
        .cloned()
        .ok_or_else(|| not_found(id))
}

/// The title of a test message.
pub fn test_title(id: &str) -> String {
    format!("Test Message Title-{id}")
}

/// Sends a test message from this node, and returns the status and the text of the answer.
///
/// # Errors
/// No such channel; it is muted or not allowed; the receiver has not taken the message.
#[tandem_common::boxed]
pub async fn test(services: &Services, id: &str) -> Result<(u16, String)> {
    let webhook = webhook_of(&services.cluster, id)?
        .ok_or_else(|| Error::named("status_exception", 423, "The channel is muted"))?;
    webhook
        .send(
            services,
            &Message::Text {
                title: test_title(id),
                text: format!("Test message content body for config id {id}"),
            },
        )
        .await
}

/// Returns the receiver of a channel; `None` while it is muted.
pub(super) fn webhook_of(cluster: &ClusterService, id: &str) -> Result<Option<Webhook>> {
    let channel = get(cluster, id)?;
    (channel.config["is_enabled"] == true)
        .then(|| receiver(&channel.config).map(|(_, webhook)| webhook))
        .transpose()
}

fn receiver(config: &Value) -> Result<(&str, Webhook)> {
    let kind = text(config, "config_type")?
        .ok_or_else(|| Error::illegal_argument("config_type field absent"))?;
    let unknown = || {
        Error::illegal_argument(format!(
            "config_type [{kind}] is not supported; the types are [{}]",
            types().join(", ")
        ))
    };
    let (_, format) = Format::TYPES
        .into_iter()
        .find(|(name, _)| *name == kind)
        .ok_or_else(unknown)?;
    Ok((kind, Webhook::of_channel(format, &config[kind])?))
}

/// Validates a `config`, and fills in its defaults. As in OpenSearch, unknown keys are dropped.
fn parse(services: &Services, context: &Context, config: &Value) -> Result<Channel> {
    if !config.is_object() {
        return Err(Error::illegal_argument("config field absent"));
    }
    if config.to_string().len() > CHANNEL_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a channel must not be larger than {CHANNEL_BYTES_MAX} bytes"
        )));
    }
    let name =
        text(config, "name")?.ok_or_else(|| Error::illegal_argument("name is null or empty"))?;
    let is_enabled = match &config["is_enabled"] {
        Value::Null => true,
        other => other
            .as_bool()
            .or_else(|| other.as_str()?.parse().ok())
            .ok_or_else(|| Error::illegal_argument("[is_enabled] must be a boolean"))?,
    };
    let (kind, webhook) = receiver(config)?;
    let mut definition = json!({"url": config[kind]["url"]});
    if kind == "webhook" {
        definition["header_params"] = config[kind]["header_params"]
            .as_object()
            .cloned()
            .unwrap_or_default()
            .into();
        definition["method"] = text(&config[kind], "method")?
            .unwrap_or("POST")
            .to_ascii_uppercase()
            .into();
    }
    // Each node has its own list, and may get the entry later.
    context.warnings.extend(
        webhook
            .allowed_url(&services.settings)
            .err()
            .map(|error| format!("no message can be sent yet: {error}")),
    );
    let description = text(config, "description")?.unwrap_or_default();
    let config = json!({"name": name, "description": description, "config_type": kind, "is_enabled": is_enabled, kind: definition});
    let now = clock::wall_millis();
    Ok(Channel {
        config,
        created_millis: now,
        updated_millis: now,
    })
}
