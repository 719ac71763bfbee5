//! Options that may be Mustache templates over the document.

use super::Document;
use serde_json::{Map, Value as Json};
use tandem_common::Result;
use tandem_script::{Value, mustache};

/// A text, which is a template if it contains `{{`.
pub(crate) enum Template {
    Constant(String),
    /// A compiled template, and the names that it looks up.
    Mustache(mustache::Template, Vec<String>),
}

impl Template {
    pub(crate) fn new(text: &str) -> Result<Template> {
        if !text.contains("{{") {
            return Ok(Template::Constant(text.to_owned()));
        }
        let template = mustache::Template::compile(text)?;
        let names = template.names().into_iter().map(str::to_owned).collect();
        Ok(Template::Mustache(template, names))
    }

    /// Renders the template and charges the result to the document. For options with many
    /// templates, whose results are all in memory at once.
    pub(crate) fn render_charged(&self, document: &mut Document) -> Result<String> {
        let text = self.render(document)?;
        document.charge(text.len())?;
        Ok(text)
    }

    pub(crate) fn render(&self, document: &Document) -> Result<String> {
        let (template, names) = match self {
            Template::Constant(text) => return Ok(text.clone()),
            Template::Mustache(template, names) => (template, names),
        };
        let mut model = Map::new();
        for name in names {
            let (first, rest) = name
                .split_once('.')
                .map_or((name.as_str(), None), |(first, rest)| (first, Some(rest)));
            match first {
                "_ingest" => pick_below(&document.ingest, first, rest, &mut model)?,
                "_source" => pick_below(&document.fields, first, rest, &mut model)?,
                _ => pick(&document.fields, name, &mut model)?,
            }
        }
        template.render(&model)
    }
}

/// Copies the value at `path` from a map into the model, so that the rest of the document needs no
/// conversion.
fn pick(map: &Value, path: &str, model: &mut Map<String, Json>) -> Result<()> {
    if let Some(value) = map.get(path) {
        return pick_below(&value, path, None, model);
    }
    let Some((first, rest)) = path.split_once('.') else {
        return Ok(());
    };
    map.get(first)
        .map_or(Ok(()), |value| pick_below(&value, first, Some(rest), model))
}

fn pick_below(
    value: &Value,
    key: &str,
    rest: Option<&str>,
    model: &mut Map<String, Json>,
) -> Result<()> {
    let rest = if value.is_map() { rest } else { None };
    let Some(rest) = rest else {
        model.insert(key.to_owned(), value.to_json()?);
        return Ok(());
    };
    let inner = model.entry(key).or_insert_with(|| Json::Object(Map::new()));
    inner
        .as_object_mut()
        .map_or(Ok(()), |inner| pick(value, rest, inner))
}

/// A value whose strings and keys may be templates.
pub(crate) enum ValueTemplate {
    Scalar(Value),
    Text(Template),
    List(Vec<ValueTemplate>),
    Map(Vec<(Template, ValueTemplate)>),
}

impl ValueTemplate {
    pub(crate) fn new(value: &Json) -> Result<ValueTemplate> {
        Ok(match value {
            Json::String(text) => ValueTemplate::Text(Template::new(text)?),
            Json::Array(items) => ValueTemplate::List(
                items
                    .iter()
                    .map(ValueTemplate::new)
                    .collect::<Result<_>>()?,
            ),
            Json::Object(fields) => {
                let entries = fields
                    .iter()
                    .map(|(key, value)| Ok((Template::new(key)?, ValueTemplate::new(value)?)));
                ValueTemplate::Map(entries.collect::<Result<_>>()?)
            }
            scalar => ValueTemplate::Scalar(Value::from_json(scalar)),
        })
    }

    /// Renders a new value, which shares no list or map with any other value.
    pub(crate) fn render(&self, document: &mut Document) -> Result<Value> {
        match self {
            ValueTemplate::Scalar(value) => Ok(value.clone()),
            ValueTemplate::Text(template) => template.render_charged(document).map(Value::from),
            ValueTemplate::List(items) => Value::list(
                items
                    .iter()
                    .map(|item| item.render(document))
                    .collect::<Result<_>>()?,
            ),
            ValueTemplate::Map(entries) => {
                let map = Value::new_map();
                for (key, value) in entries {
                    map.set_entry(&key.render_charged(document)?, value.render(document)?)?;
                }
                Ok(map)
            }
        }
    }
}
