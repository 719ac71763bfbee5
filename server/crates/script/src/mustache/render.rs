//! Renders a parsed template with its parameters.

use super::{Escape, Part, Template};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use tandem_common::json::java_double;
use tandem_common::{Error, Result};

/// The maximum output of one request.
const OUTPUT_BYTES_MAX: usize = 16 << 20;
/// The maximum number of tags, list items and scope lookups in one request.
const STEPS_MAX: usize = 5_000_000;
/// Looking up a long name costs one more step per this many bytes.
const NAME_BYTES_PER_STEP: usize = 32;

/// What the templates of one request have used of their limits.
#[derive(Debug, Default)]
pub struct Budget {
    bytes: AtomicUsize,
    steps: AtomicUsize,
}

struct Renderer<'a> {
    /// The parameters and the values of the enclosing sections, innermost last.
    scopes: Vec<Cow<'a, Value>>,
    escape: Escape,
    output: String,
    budget: &'a Budget,
}

pub(super) fn render(
    template: &Template,
    params: &Map<String, Value>,
    budget: &Budget,
) -> Result<String> {
    let params = Value::Object(params.clone());
    let mut renderer = Renderer {
        scopes: vec![Cow::Borrowed(&params)],
        escape: template.escape,
        output: String::new(),
        budget,
    };
    renderer.parts(&template.parts)?;
    Ok(renderer.output)
}

impl<'a> Renderer<'a> {
    fn parts(&mut self, parts: &[Part]) -> Result<()> {
        self.spend(1 + parts.len())?;
        parts.iter().try_for_each(|part| self.part(part))
    }

    fn part(&mut self, part: &Part) -> Result<()> {
        match part {
            Part::Text(text) => self.write(text),
            Part::Variable(name) => self.variable(name, self.escape),
            Part::RawVariable(name) => self.variable(name, Escape::None),
            Part::Section(name, parts) => match self.find(name)? {
                Cow::Borrowed(Value::Array(items)) => items
                    .iter()
                    .try_for_each(|item| self.section(Cow::Borrowed(item), parts)),
                value if is_falsy(&value) => Ok(()),
                value => self.section(value, parts),
            },
            Part::InvertedSection(name, parts) => match self.find(name)? {
                value if is_falsy(&value) => self.parts(parts),
                _ => Ok(()),
            },
            Part::ToJson(name) => match self.find(name)?.as_ref() {
                value @ (Value::Array(_) | Value::Object(_)) => self.write(&value.to_string()),
                scalar => self.write(&text_of(scalar)),
            },
            Part::Join { name, delimiter } => self.join(name, delimiter),
            Part::Url(parts) => {
                let start = self.output.len();
                self.parts(parts)?;
                let inner = self.output.split_off(start);
                self.write(&url_encoded(&inner))
            }
        }
    }

    fn section(&mut self, scope: Cow<'a, Value>, parts: &[Part]) -> Result<()> {
        self.scopes.push(scope);
        self.parts(parts)?;
        self.scopes.pop();
        Ok(())
    }

    fn variable(&mut self, name: &str, escape: Escape) -> Result<()> {
        let text = text_of(self.find(name)?.as_ref());
        match escape {
            Escape::None => self.write(&text),
            Escape::Url => self.write(&url_encoded(&text)),
            Escape::Json => {
                let quoted = Value::String(text).to_string();
                self.write(&quoted[1..quoted.len() - 1])
            }
        }
    }

    /// As in OpenSearch, the items are not escaped, and anything but a list renders as its name.
    fn join(&mut self, name: &str, delimiter: &str) -> Result<()> {
        let Cow::Borrowed(Value::Array(items)) = self.find(name)? else {
            return self.write(name);
        };
        self.spend(items.len())?;
        for (position, item) in items.iter().enumerate() {
            self.write(if position == 0 { "" } else { delimiter })?;
            self.write(&text_of(item))?;
        }
        Ok(())
    }

    /// Looks up a name from the innermost scope outwards. A missing name is null.
    fn find(&mut self, name: &str) -> Result<Cow<'a, Value>> {
        self.spend(self.scopes.len() * (1 + name.len() / NAME_BYTES_PER_STEP))?;
        if name == "." {
            return Ok(self.scopes.last().cloned().unwrap_or_default());
        }
        let found = self.scopes.iter().rev().find_map(|scope| match scope {
            Cow::Borrowed(value) => in_value(value, name),
            Cow::Owned(_) => None,
        });
        Ok(found.unwrap_or_default())
    }

    fn write(&mut self, text: &str) -> Result<()> {
        if self.budget.bytes.fetch_add(text.len(), Relaxed) + text.len() > OUTPUT_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the rendered template exceeds the limit of [{OUTPUT_BYTES_MAX}] bytes"
            )));
        }
        self.output.push_str(text);
        Ok(())
    }

    fn spend(&self, steps: usize) -> Result<()> {
        tandem_common::budget::spend(steps);
        if self.budget.steps.fetch_add(steps, Relaxed) + steps > STEPS_MAX {
            return Err(Error::illegal_argument(format!(
                "rendering the template exceeds the limit of [{STEPS_MAX}] steps"
            )));
        }
        Ok(())
    }
}

/// Follows a dotted path. A list has its positions and `size` as keys.
fn in_value<'a>(value: &'a Value, path: &str) -> Option<Cow<'a, Value>> {
    match (value, path.split_once('.')) {
        (Value::Object(fields), _) if fields.contains_key(path) => {
            fields.get(path).map(Cow::Borrowed)
        }
        (Value::Object(fields), Some((key, rest))) => in_value(fields.get(key)?, rest),
        (Value::Array(items), None) if path == "size" => Some(Cow::Owned(items.len().into())),
        (Value::Array(items), None) => items.get(path.parse::<usize>().ok()?).map(Cow::Borrowed),
        (Value::Array(items), Some((position, rest))) => {
            in_value(items.get(position.parse::<usize>().ok()?)?, rest)
        }
        _ => None,
    }
}

fn is_falsy(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}

/// Formats the value of a variable. OpenSearch shows a list as a map from positions to items.
fn text_of(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Array(items) => java_map(items.iter().enumerate()),
        other => java_text(other),
    }
}

/// Formats a value as Java's `toString` does.
fn java_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) if number.is_f64() => {
            java_double(number.as_f64().unwrap_or_default())
        }
        Value::Array(items) => format!(
            "[{}]",
            items.iter().map(java_text).collect::<Vec<_>>().join(", ")
        ),
        Value::Object(fields) => java_map(fields.iter()),
        other => other.to_string(),
    }
}

fn java_map<'a>(entries: impl Iterator<Item = (impl std::fmt::Display, &'a Value)>) -> String {
    format!(
        "{{{}}}",
        entries
            .map(|(key, value)| format!("{key}={}", java_text(value)))
            .collect::<Vec<_>>()
            .join(", ")
    )
}

/// Encodes text as `application/x-www-form-urlencoded`.
fn url_encoded(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b' ' => encoded.push('+'),
            _ if byte.is_ascii_alphanumeric() || b".-*_".contains(&byte) => {
                encoded.push(char::from(byte))
            }
            _ => encoded.push_str(&format!("%{byte:02X}")),
        }
    }
    encoded
}
