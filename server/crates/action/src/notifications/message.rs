//! The body of a notification, in the form that its receiver takes. A name or a reason never
//! becomes syntax. Pure.

use super::webhook::Format;
use serde_json::{Map, Value, json};
use tandem_common::{Result, budget};
use tandem_script::mustache::Template;

/// What a notification says.
#[derive(Clone, Debug)]
pub enum Message {
    /// A text for people.
    Text {
        /// The title.
        title: String,
        /// The text.
        text: String,
    },
    /// The template of a policy, with the value of `ctx`.
    Template {
        /// The title, if any.
        title: Option<&'static str>,
        /// The template of the text.
        template: Template,
        /// The value of its variable `ctx`.
        ctx: Value,
    },
    /// An object with `title` and `message`. A chat gets these two, and any other webhook all of
    /// it.
    Event(Value),
}

impl Message {
    /// Returns the body of a request. `media_type` is the content type that the webhook's headers
    /// name, or JSON.
    pub(super) fn body(&self, format: Format, media_type: &str) -> Result<String> {
        let Some(key) = format.text_key() else {
            return match self {
                Self::Text { text, .. } => Ok(text.clone()),
                Self::Template { template, ctx, .. } => template
                    .clone()
                    .for_media_type(media_type)
                    .render(&variables(ctx.clone())),
                Self::Event(event) => Ok(event.to_string()),
            };
        };
        let mut body = json!({key: self.text(format)?});
        // A workflow of Teams shows only cards. The text is for flows that read it, and for the
        // former connectors.
        if format == Format::Teams {
            body["type"] = "message".into();
            body["attachments"] = json!([card(&self.text(Format::Webhook)?)]);
        }
        Ok(body.to_string())
    }

    /// Returns the title and the text, escaped for a chat.
    fn text(&self, format: Format) -> Result<String> {
        let (title, text) = match self {
            Self::Text { title, text } => (Some(format.escape(title)), format.escape(text)),
            Self::Event(event) => {
                let part = |key: &str| format.escape(event[key].as_str().unwrap_or_default());
                (Some(part("title")), part("message"))
            }
            Self::Template {
                title,
                template,
                ctx,
            } => (
                title.map(str::to_owned),
                template
                    .clone()
                    .for_media_type("text/plain")
                    .render(&variables(escaped(ctx, format)))?,
            ),
        };
        Ok(title
            .into_iter()
            .chain([text])
            .collect::<Vec<_>>()
            .join("\n\n"))
    }
}

fn variables(ctx: Value) -> Map<String, Value> {
    Map::from_iter([("ctx".to_owned(), ctx)])
}

/// Returns an Adaptive Card with a block for each line. A `TextRun`, unlike a `TextBlock`, is not
/// read as Markdown.
fn card(text: &str) -> Value {
    let block = |line: &str| {
        budget::tick();
        json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]})
    };
    let blocks: Vec<Value> = text
        .lines()
        .filter(|line| !line.trim().is_empty())
        .map(block)
        .collect();
    let content = json!({"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.2", "body": blocks});
    json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": content})
}

/// Escapes every string of a value for a chat.
fn escaped(value: &Value, format: Format) -> Value {
    let mut value = value.clone();
    let mut pending = vec![&mut value];
    while let Some(value) = pending.pop() {
        budget::tick();
        match value {
            Value::String(text) => *text = format.escape(text),
            Value::Array(items) => pending.extend(items),
            Value::Object(fields) => pending.extend(fields.values_mut()),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_stays_text() {
        let body = |source: &str, format, media_type| {
            let message = Message::Template {
                title: None,
                template: Template::compile(source).unwrap(),
                ctx: json!({"a": "\"<!here>&"}),
            };
            message.body(format, media_type).unwrap()
        };
        assert_eq!(
            body(r#"{"a":"{{ctx.a}}"}"#, Format::Webhook, "application/json"),
            r#"{"a":"\"<!here>&"}"#
        );
        assert_eq!(
            body("<!here> {{ctx.a}}", Format::Slack, "application/json"),
            r#"{"text":"<!here> \"&lt;!here&gt;&amp;"}"#
        );
        assert_eq!(
            body("{{ctx.a}}", Format::Chime, "application/json"),
            r#"{"Content":"\"<!here>&"}"#
        );
        assert!(
            !body(
                "a={{ctx.a}}",
                Format::Webhook,
                "application/x-www-form-urlencoded"
            )
            .contains('&')
        );
    }
}
