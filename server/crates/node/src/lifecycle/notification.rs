//! The action `notification`, and the `error_notification` of a policy.

use super::policy::Fields;
use serde_json::{Value, json};
use tandem_action::notifications::{Message, Recipient, Webhook};
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_script::mustache::{self, Template};
use tandem_state::IndexMetadata;
use tandem_state::lifecycle::Progress;

pub(super) const ACTION_TITLE: &str = "Index Management-ISM-Notification Action";
pub(super) const ERROR_TITLE: &str = "Index Management-ISM-Error Notification";

#[derive(Debug)]
pub(super) struct Notification {
    pub(super) recipient: Recipient,
    template: Template,
}

impl Notification {
    pub(super) fn parse(value: &Value, owner: &str) -> Result<Self> {
        let fields = Fields::of(
            value,
            owner,
            &["destination", "channel", "message_template"],
        )?;
        let recipient = match (fields.get("destination"), fields.get("channel")) {
            (Some(destination), None) => {
                Recipient::Destination(Box::new(Webhook::of_destination(destination)?))
            }
            (None, Some(channel)) => Recipient::of_channel(channel)?,
            _ => {
                return Err(Error::illegal_argument(format!(
                    "{owner} must contain either a destination or a channel"
                )));
            }
        };
        let template = template(fields, "message_template")?;
        Ok(Self {
            recipient,
            template: template.ok_or_else(|| {
                Error::illegal_argument(format!("{owner} message template is null"))
            })?,
        })
    }

    /// Returns the message about an index. As in OpenSearch, only a channel gets the title.
    pub(super) fn message(
        &self,
        title: &'static str,
        index: &IndexMetadata,
        policy: &str,
        progress: &Progress,
    ) -> Message {
        let mut ctx = names_of(index);
        (ctx["policy_id"], ctx["index_creation_date"], ctx["info"]) = (
            json!(policy),
            json!(index.creation_date),
            progress.info.clone(),
        );
        ctx["state"] = json!(
            progress
                .state
                .as_ref()
                .map(|(name, start_time)| json!({"name": name, "start_time": start_time}))
        );
        (ctx["action"], ctx["step"], ctx["rolled_over"]) = (
            json!(progress.action),
            json!(progress.step),
            json!(progress.rolled_over),
        );
        let title = matches!(self.recipient, Recipient::Channel(_)).then_some(title);
        Message::Template {
            title,
            template: self.template.clone(),
            ctx,
        }
    }
}

/// The part of `ctx` that every template of a policy has.
pub(super) fn names_of(index: &IndexMetadata) -> Value {
    json!({"index": index.name, "index_uuid": index.uuid, "indexUuid": index.uuid})
}

/// Compiles a script of a policy, which is a Mustache template: an object with `source`, or that
/// text alone.
pub(super) fn template(fields: Fields<'_>, key: &str) -> Result<Option<Template>> {
    let Some(script) = fields.get(key) else {
        return Ok(None);
    };
    if let Some(source) = script.as_str() {
        return Template::compile(source).map(Some);
    }
    let script = Fields::of(script, key, &["source", "lang", "options", "params"])?;
    if script
        .optional_text("lang")?
        .is_some_and(|lang| lang != mustache::LANG)
    {
        return Err(Error::illegal_argument(format!(
            "[{key}] must be a mustache script"
        )));
    }
    Template::compile(&script.text("source")?).map(Some)
}
