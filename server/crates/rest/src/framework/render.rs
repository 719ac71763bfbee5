//! Renders responses: compact JSON, pretty JSON with OpenSearch's indentation, YAML, and
//! human-readable values.

use serde::Serialize;
use serde_json::Value;
use serde_json::ser::{CompactFormatter, Formatter, PrettyFormatter};
use std::io::{self, Write};
use std::time::Duration;
use tandem_common::json::{Fields, Node, NodeValue, Output, java_double};
pub(crate) use tandem_common::units::iso_time;
use tandem_common::units::{format_bytes, format_time};
use tandem_common::{Error, Result, budget};

/// Writes a double as Java does, such as `1.0E10`. Only the notation tells a client that a value is
/// a double.
fn write_double<W: ?Sized + Write>(writer: &mut W, value: f64) -> io::Result<()> {
    let size = value.abs();
    // In this range Rust and Java print the same, and Rust's way does not allocate.
    if size == 0.0 || (1e-3..1e7).contains(&size) {
        return CompactFormatter.write_f64(writer, value);
    }
    writer.write_all(java_double(value).as_bytes())
}

struct PlainFormatter;

impl Formatter for PlainFormatter {
    fn write_f64<W: ?Sized + Write>(&mut self, writer: &mut W, value: f64) -> io::Result<()> {
        write_double(writer, value)
    }
}

/// Indents by two spaces, puts a space before each colon, and prints empty containers as `{ }` and
/// `[ ]`.
struct OpenSearchFormatter {
    inner: PrettyFormatter<'static>,
    empty: bool,
}

impl Formatter for OpenSearchFormatter {
    fn begin_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.empty = true;
        self.inner.begin_array(writer)
    }

    fn end_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        if std::mem::take(&mut self.empty) {
            writer.write_all(b" ")?;
        }
        self.inner.end_array(writer)
    }

    fn begin_array_value<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        first: bool,
    ) -> io::Result<()> {
        self.empty = false;
        self.inner.begin_array_value(writer, first)
    }

    fn end_array_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.inner.end_array_value(writer)
    }

    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.empty = true;
        self.inner.begin_object(writer)
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        if std::mem::take(&mut self.empty) {
            writer.write_all(b" ")?;
        }
        self.inner.end_object(writer)
    }

    fn begin_object_key<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        first: bool,
    ) -> io::Result<()> {
        self.empty = false;
        self.inner.begin_object_key(writer, first)
    }

    fn begin_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b" : ")
    }

    fn end_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.inner.end_object_value(writer)
    }
}

fn write_with<F: Formatter>(value: &impl Serialize, formatter: F) -> serde_json::Result<Vec<u8>> {
    let mut output = Output::default();
    value.serialize(&mut serde_json::Serializer::with_formatter(
        &mut output,
        formatter,
    ))?;
    Ok(output.0)
}

/// Anything as compact JSON.
///
/// # Errors
/// The value cannot be serialized, such as a map with non-string keys.
pub(crate) fn json(value: &impl Serialize) -> serde_json::Result<Vec<u8>> {
    write_with(value, PlainFormatter)
}

/// Compact JSON.
pub(crate) fn compact(value: &Value) -> Vec<u8> {
    json(value).expect("a JSON value serializes into memory")
}

/// Renders pretty-printed JSON with a trailing newline.
///
/// # Errors
/// The tree was parsed from malformed JSON.
pub(crate) fn pretty(value: &Node<'_>) -> Result<Vec<u8>> {
    let formatter = OpenSearchFormatter {
        inner: PrettyFormatter::with_indent(b"  "),
        empty: false,
    };
    let mut bytes =
        write_with(value, formatter).map_err(|error| Error::internal(error.to_string()))?;
    bytes.push(b'\n');
    Ok(bytes)
}

/// Renders a value as YAML, with every string quoted.
pub(crate) fn yaml(value: &Node<'_>) -> Vec<u8> {
    let mut text = String::from("---");
    match &value.value {
        NodeValue::Object(fields) if !fields.is_empty() => yaml_fields(fields, 0, false, &mut text),
        NodeValue::Array(items) if !items.is_empty() => yaml_items(items, 0, &mut text),
        _ => yaml_scalar(value, &mut text),
    }
    text.push('\n');
    text.into_bytes()
}

/// Renders the value of a field or an item. A list has the indentation of its key, and an object
/// one level more.
fn yaml_inner(value: &Node<'_>, depth: usize, text: &mut String) {
    budget::tick();
    match &value.value {
        NodeValue::Object(fields) if !fields.is_empty() => {
            yaml_fields(fields, depth + 1, false, text)
        }
        NodeValue::Array(items) if !items.is_empty() => yaml_items(items, depth, text),
        _ => yaml_scalar(value, text),
    }
}

fn yaml_fields(fields: &Fields<'_>, depth: usize, mut on_item: bool, text: &mut String) {
    for (name, value) in fields {
        if !std::mem::take(&mut on_item) {
            text.push('\n');
            text.push_str(&"  ".repeat(depth));
        }
        let plain = !name.is_empty()
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '/'));
        match plain && !name.starts_with('-') {
            true => text.push_str(name),
            false => text.push_str(&Value::from(&**name).to_string()),
        }
        text.push(':');
        yaml_inner(value, depth, text);
    }
}

fn yaml_items(items: &[Node<'_>], depth: usize, text: &mut String) {
    for item in items {
        text.push('\n');
        text.push_str(&"  ".repeat(depth));
        text.push('-');
        match &item.value {
            NodeValue::Object(fields) if !fields.is_empty() => {
                text.push(' ');
                yaml_fields(fields, depth + 1, true, text);
            }
            _ => yaml_inner(item, depth + 1, text),
        }
    }
}

/// Scalars, `{}` and `[]` are written as in JSON.
fn yaml_scalar(value: &Node<'_>, text: &mut String) {
    text.push(' ');
    text.push_str(&serde_json::to_string(value).unwrap_or_default());
}

/// `human`: adds a human-readable field next to every `…_in_bytes`, `…_in_millis` and date.
pub(crate) fn add_human_twins(node: &mut Node<'_>) {
    match &mut node.value {
        NodeValue::Object(fields) => {
            let is_new = |(twin, _): &(String, String)| fields.iter().all(|(name, _)| name != twin);
            let twins: Vec<_> = fields
                .iter()
                .map(|(name, inner)| human_twin(name, inner).filter(is_new))
                .collect();
            for ((name, mut inner), twin) in std::mem::take(fields).into_iter().zip(twins) {
                fields.extend(
                    twin.map(|(twin, text)| (twin.into(), NodeValue::Text(text.into()).into())),
                );
                // The fields of a document are the user's, whatever they are called.
                if name != "_source" {
                    add_human_twins(&mut inner);
                }
                fields.push((name, inner));
            }
        }
        NodeValue::Array(items) => items.iter_mut().for_each(add_human_twins),
        _ => {}
    }
}

fn human_twin(name: &str, node: &Node<'_>) -> Option<(String, String)> {
    if node.is_object() || node.is_array() {
        return None;
    }
    let value = node.to_value().ok()?;
    match name {
        "start_time_in_millis" => {
            return Some(("start_time".to_owned(), iso_time(value.as_i64()?)));
        }
        "running_time_in_nanos" | "total_wait_time_in_nanos" => {
            return Some((
                name.replace("_in_nanos", ""),
                format_time(Duration::from_nanos(value.as_u64()?)),
            ));
        }
        _ => {}
    }
    if let Some(base) = name.strip_suffix("_in_bytes") {
        return Some((base.to_owned(), format_bytes(value.as_u64()?)));
    }
    if let Some(base) = name
        .strip_suffix("_in_millis")
        .or_else(|| (name == "task_max_waiting_in_queue_millis").then(|| &name[..name.len() - 7]))
    {
        let millis = value.as_u64()?;
        let text = if millis == 0 {
            "0s".to_owned()
        } else {
            format_time(Duration::from_millis(millis))
        };
        return Some((base.to_owned(), text));
    }
    match name {
        "active_shards_percent_as_number" => Some((
            "active_shards_percent".to_owned(),
            format!("{:.1}%", value.as_f64()?),
        )),
        "creation_date" => Some((
            "creation_date_string".to_owned(),
            iso_time(value.as_str()?.parse().ok()?),
        )),
        "created" if value.is_string() => {
            Some(("created_string".to_owned(), crate::root::VERSION.to_owned()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::json::parse_tree;

    fn pretty(value: &Value) -> Vec<u8> {
        super::pretty(&parse_tree(&compact(value)).unwrap()).unwrap()
    }

    fn yaml(value: &Value) -> Vec<u8> {
        super::yaml(&parse_tree(&compact(value)).unwrap())
    }

    fn with_human_twins(value: Value) -> Value {
        let text = compact(&value);
        let mut root = parse_tree(&text).unwrap();
        add_human_twins(&mut root);
        root.to_value().unwrap()
    }

    #[test]
    fn pretty_is_indented_as_opensearch_does_it() {
        let value = json!({"a": {}, "b": [], "c": {"d": [1, "x"]}});
        assert_eq!(
            String::from_utf8(pretty(&value)).unwrap(),
            "{\n  \"a\" : { },\n  \"b\" : [ ],\n  \"c\" : {\n    \"d\" : [\n      1,\n      \"x\"\n    ]\n  }\n}\n"
        );
        assert_eq!(pretty(&json!({})), b"{ }\n");
    }

    #[test]
    fn floats_are_written_as_in_java() {
        let value = json!([1.0, 0.5, 1e20, -1.5e-7, 12_345_678.0, 100]);
        assert_eq!(
            String::from_utf8(compact(&value)).unwrap(),
            "[1.0,0.5,1.0E20,-1.5E-7,1.2345678E7,100]"
        );
    }

    #[test]
    fn yaml_quotes_texts_and_indents_objects() {
        let value = json!({"took": 2, "hits": {"total": {"value": 1}, "hits": [{"_id": "1", "_source": {"t": "a b"}}, "x"], "none": []}});
        assert_eq!(
            String::from_utf8(yaml(&value)).unwrap(),
            "---\ntook: 2\nhits:\n  total:\n    value: 1\n  hits:\n  - _id: \"1\"\n    _source:\n      t: \"a b\"\n  - \"x\"\n  none: []\n"
        );
        assert_eq!(
            String::from_utf8(yaml(&json!([{"index": "a"}]))).unwrap(),
            "---\n- index: \"a\"\n"
        );
        assert_eq!(yaml(&json!([])), b"--- []\n");
    }

    #[test]
    fn sizes_and_times_get_a_human_readable_field() {
        let value = with_human_twins(
            json!({"size_in_bytes": 2048, "took_in_millis": 1500, "index": {"creation_date": "1795500523400"}}),
        );
        assert_eq!(
            value.to_string(),
            r#"{"size":"2kb","size_in_bytes":2048,"took":"1.5s","took_in_millis":1500,"index":{"creation_date_string":"2026-11-24T06:08:43.400Z","creation_date":"1795500523400"}}"#
        );
        let own = json!({"start": "now", "start_in_millis": 5});
        assert_eq!(
            with_human_twins(own.clone()),
            own,
            "a twin of its own stays"
        );
    }
}
