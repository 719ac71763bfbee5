//! Serializes queries as OpenSearch does in its error for a negative boost: with every option, and
//! a boost of 1.

use super::match_::MatchOptions;
use super::{Query, text_of};
use serde_json::{Map, Value, json};

/// Pretty-prints a query whose boost is not set yet.
pub(super) fn to_json(query: &Query) -> String {
    let mut out = String::new();
    write(&inner(query), 0, &mut out);
    out
}

pub(super) fn inner(query: &Query) -> Value {
    of_field(query.type_name, query.builder.to_json(query.boost))
}

/// Converts through the shortest decimal form of the `f32`. Widening to `f64` would add digits.
pub(super) fn float(value: f32) -> Value {
    value.to_string().parse::<f64>().unwrap_or_default().into()
}

/// Builds an object from the fields that are set, in order, with `boost` last.
pub(super) fn object<const N: usize>(fields: [(&str, Option<Value>); N], boost: f32) -> Value {
    let present = fields
        .into_iter()
        .filter_map(|(key, value)| value.map(|value| (key.to_owned(), value)));
    present
        .chain([("boost".to_owned(), float(boost))])
        .collect::<Map<_, _>>()
        .into()
}

pub(super) fn of_field(field: &str, options: Value) -> Value {
    json!({ field: options })
}

pub(super) fn list(queries: &[Query]) -> Option<Value> {
    (!queries.is_empty()).then(|| queries.iter().map(inner).collect())
}

pub(super) fn zero_terms(options: &MatchOptions) -> Option<Value> {
    Some(
        if options.zero_terms_all {
            "ALL"
        } else {
            "NONE"
        }
        .into(),
    )
}

/// Formats fields as `title^2.0`, sorted by name.
pub(super) fn weighted(fields: &[(String, f32)]) -> Value {
    let mut shown: Vec<String> = fields
        .iter()
        .map(|(field, boost)| format!("{field}^{}", text_of(&float(*boost))))
        .collect();
    shown.sort();
    shown.into()
}

/// Pretty-prints JSON with OpenSearch's layout.
fn write(value: &Value, depth: usize, out: &mut String) {
    let (open, close, count) = match value {
        Value::Object(fields) => ('{', '}', fields.len()),
        Value::Array(items) => ('[', ']', items.len()),
        Value::String(_) => return out.push_str(&value.to_string()),
        scalar => return out.push_str(&text_of(scalar)),
    };
    out.push(open);
    if count == 0 {
        out.push(' ');
        return out.push(close);
    }
    let line = |position: usize, out: &mut String| {
        out.push_str(if position == 0 { "\n" } else { ",\n" });
        out.push_str(&"  ".repeat(depth + 1));
    };
    match value {
        Value::Object(fields) => {
            for (position, (key, value)) in fields.iter().enumerate() {
                line(position, out);
                out.push_str(&Value::from(key.as_str()).to_string());
                out.push_str(" : ");
                write(value, depth + 1, out);
            }
        }
        Value::Array(items) => {
            for (position, item) in items.iter().enumerate() {
                line(position, out);
                write(item, depth + 1, out);
            }
        }
        _ => {}
    }
    out.push('\n');
    out.push_str(&"  ".repeat(depth));
    out.push(close);
}
