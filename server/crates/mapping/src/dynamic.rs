//! Dynamic mapping: an unmapped field gets its mapping from a dynamic template, or else from the
//! detected type of its value.

use super::RootOptions;
use super::definition::java_value;
use super::field_types::{DateFormat, FieldType, Rounding};
use regex::Regex;
use serde_json::{Map, Value, json};
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue, is_whole};
use tandem_common::{budget, pattern};

/// The date format that is detected besides the default one when a mapping has no
/// `dynamic_date_formats`.
const SLASH_FORMAT: &str = "yyyy/MM/dd HH:mm:ss||yyyy/MM/dd||epoch_millis";

/// The detected type of a value, with the format that matched if it is a date in a non-default
/// format.
pub(crate) type Guessed = (Guess, Option<String>);

/// A detected type, as `match_mapping_type` matches it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guess {
    Text,
    Long,
    Double,
    Boolean,
    Date,
    Object,
}

impl Guess {
    /// The name in `match_mapping_type`.
    fn template_name(self) -> &'static str {
        match self {
            Guess::Text => "string",
            Guess::Long => "long",
            Guess::Double => "double",
            Guess::Boolean => "boolean",
            Guess::Date => "date",
            Guess::Object => "object",
        }
    }

    /// The type that replaces `{dynamic_type}`.
    fn default_type(self) -> &'static str {
        match self {
            Guess::Text => "text",
            Guess::Long => "long",
            Guess::Double => "float",
            Guess::Boolean => "boolean",
            Guess::Date => "date",
            Guess::Object => "object",
        }
    }
}

/// Returns the mapping of a new field with this detected type, or `None` if the field is not to be
/// added.
pub(crate) fn mapping_for(
    options: &RootOptions,
    name: &str,
    path: &str,
    (guess, format): &Guessed,
    templates_only: bool,
) -> Option<Value> {
    let guess = *guess;
    if let Some(mut found) = from_template(options, name, path, guess) {
        if let (Guess::Date, Some(fields)) = (guess, found.as_object_mut())
            && fields.get("type").is_some_and(|kind| kind == "date")
            && !fields.contains_key("format")
        {
            fields.extend(date_formats(format.as_deref()));
        }
        return Some(found);
    }
    if templates_only {
        return None;
    }
    Some(match guess {
        Guess::Text => {
            json!({"type": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}})
        }
        Guess::Long => json!({"type": "long"}),
        Guess::Double => json!({"type": "float"}),
        Guess::Boolean => json!({"type": "boolean"}),
        Guess::Object => json!({"type": "object"}),
        Guess::Date => {
            let mut fields = date_formats(format.as_deref());
            fields.insert("type".to_owned(), "date".into());
            Value::Object(fields)
        }
    })
}

/// Returns the mapping of a new field if a dynamic template makes it a vector or a point. Its array
/// is then a single value.
pub(crate) fn mapping_for_array(options: &RootOptions, name: &str, path: &str) -> Option<Value> {
    from_template(options, name, path, Guess::Object).filter(|mapping| {
        matches!(
            mapping["type"].as_str(),
            Some("knn_vector" | "geo_point" | "xy_point")
        )
    })
}

/// Whether a dynamic template gives a new field a type whose values are objects.
pub(crate) fn template_takes_objects(options: &RootOptions, name: &str, path: &str) -> bool {
    let mapping = from_template(options, name, path, Guess::Object).unwrap_or_default();
    mapping["type"]
        .as_str()
        .and_then(FieldType::from_name)
        .is_some_and(FieldType::takes_objects)
}

/// Returns the `format` and `print_format` parameters of a detected date; none for the default
/// format.
fn date_formats(format: Option<&str>) -> Map<String, Value> {
    let Some(format) = format else {
        return Map::new();
    };
    let printed = if format == SLASH_FORMAT {
        "yyyy/MM/dd HH:mm:ss"
    } else {
        format
    };
    [("format", format), ("print_format", printed)]
        .map(|(key, value)| (key.to_owned(), value.into()))
        .into_iter()
        .collect()
}

/// The parameters that an object accepts. A template that matches every type may have others as
/// well.
const OF_OBJECTS: [&str; 7] = [
    "type",
    "dynamic",
    "enabled",
    "disable_objects",
    "properties",
    "include_in_parent",
    "include_in_root",
];

/// Detects the type of a value. Returns `None` for a value that has no type of its own.
pub(crate) fn guess(options: &RootOptions, node: &Node<'_>) -> Option<Guessed> {
    Some(match &node.value {
        NodeValue::Null | NodeValue::Broken(_) | NodeValue::Array(_) => return None,
        NodeValue::Bool(_) => (Guess::Boolean, None),
        NodeValue::Number(text) if is_whole(text) => (Guess::Long, None),
        NodeValue::Number(_) => (Guess::Double, None),
        NodeValue::Object(_) => (Guess::Object, None),
        NodeValue::Text(text) => guess_text(options, text),
    })
}

fn guess_text(options: &RootOptions, text: &str) -> Guessed {
    // Most strings start with a letter and are neither numbers nor dates. Formats that start with a
    // month name must be listed in `dynamic_date_formats`.
    let may_be_date = options.dynamic_date_formats.is_some()
        || text
            .bytes()
            .next()
            .is_some_and(|byte| byte.is_ascii_digit() || byte == b'-');
    let is_long = text.parse::<i64>().is_ok();
    let is_double = is_long || super::field_types::is_double(text);
    if options.numeric_detection == Some(true) && is_double {
        return (if is_long { Guess::Long } else { Guess::Double }, None);
    }
    if is_double || !may_be_date || options.date_detection == Some(false) {
        return (Guess::Text, None);
    }
    match &options.dynamic_date_formats {
        None => {
            if DateFormat::default()
                .parse(text, Rounding::Down, None)
                .is_ok()
            {
                return (Guess::Date, None);
            }
            if text.contains('/') && fits(SLASH_FORMAT, text) {
                return (Guess::Date, Some(SLASH_FORMAT.to_owned()));
            }
        }
        Some(formats) => {
            if let Some(format) = formats.iter().find(|format| fits(format, text)) {
                return (Guess::Date, Some(format.clone()));
            }
        }
    }
    (Guess::Text, None)
}

fn fits(format: &str, text: &str) -> bool {
    // A well-formed but impossible date is detected as a date, and rejected when it is parsed.
    let is_date = |format: DateFormat| {
        matches!(
            format.parse(text, Rounding::Down, None),
            Ok(_) | Err(Error::DateTime { .. })
        )
    };
    DateFormat::new(format).is_ok_and(is_date)
}

fn from_template(options: &RootOptions, name: &str, path: &str, guess: Guess) -> Option<Value> {
    let templates = options.dynamic_templates.as_ref()?;
    let body = templates
        .iter()
        .filter_map(|template| template.as_object()?.values().next()?.as_object())
        .find(|body| template_fits(body, name, path, guess))?;
    let mut mapping = substitute(body.get("mapping")?, name, guess);
    if let Value::Object(fields) = &mut mapping
        && !fields.contains_key("type")
        && !fields.contains_key("properties")
    {
        fields.insert("type".to_owned(), guess.default_type().into());
    }
    if let (Guess::Object, Some(fields)) = (guess, mapping.as_object_mut())
        && fields
            .get("type")
            .is_none_or(|kind| kind == "object" || kind == "nested")
    {
        fields.retain(|key, _| OF_OBJECTS.contains(&key.as_str()));
    }
    Some(mapping)
}

fn template_fits(body: &Map<String, Value>, name: &str, path: &str, guess: Guess) -> bool {
    let regex = body
        .get("match_pattern")
        .is_some_and(|pattern| pattern == "regex");
    let all = |key: &str, wanted: bool, text: &str| {
        let patterns = match body.get(key) {
            None => return true,
            Some(Value::Array(items)) => items.iter().map(java_value).collect::<Vec<_>>(),
            Some(other) => vec![java_value(other)],
        };
        let matches = |pattern: &String| {
            if regex {
                pattern::check_regex_size(pattern).is_ok()
                    && Regex::new(&format!("^(?:{pattern})$"))
                        .is_ok_and(|regex| regex.is_match(text))
            } else {
                pattern::matches(pattern, text)
            }
        };
        patterns.iter().any(matches) == wanted
    };
    let kind = body
        .get("match_mapping_type")
        .and_then(Value::as_str)
        .unwrap_or("*");
    (kind == "*" || kind == guess.template_name())
        && all("match", true, name)
        && all("unmatch", false, name)
        && all("path_match", true, path)
        && all("path_unmatch", false, path)
}

fn substitute(value: &Value, name: &str, guess: Guess) -> Value {
    let variables = [
        ("name}", name),
        ("dynamic_type}", guess.default_type()),
        ("dynamicType}", guess.default_type()),
    ];
    let replace = |text: &str| {
        // The mapping of the field is copied twice more.
        budget::reserve(
            3 * text
                .split('{')
                .filter(|part| part.starts_with("name}"))
                .count()
                * name.len(),
        );
        let mut parts = text.split('{');
        let mut replaced = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let variable = variables
                .iter()
                .find_map(|(variable, value)| Some([*value, part.strip_prefix(variable)?]));
            replaced.extend(variable.unwrap_or(["{", part]));
        }
        replaced
    };
    match value {
        Value::String(text) => replace(text).into(),
        Value::Array(items) => items
            .iter()
            .map(|item| substitute(item, name, guess))
            .collect(),
        Value::Object(fields) => Value::Object(
            fields
                .iter()
                .map(|(key, value)| (replace(key), substitute(value, name, guess)))
                .collect(),
        ),
        other => other.clone(),
    }
}

/// Checks the shape of `dynamic_templates`.
pub(crate) fn check_templates(value: &Value) -> Result<Vec<Value>> {
    let syntax = || {
        Error::mapper_parsing(
            "Dynamic template syntax error. An array of named objects is expected.",
        )
    };
    let Value::Array(templates) = value else {
        return Err(syntax());
    };
    for template in templates {
        let fields = template.as_object().ok_or_else(syntax)?;
        if fields.len() != 1 {
            return Err(Error::mapper_parsing(
                "A dynamic template must be defined with a name",
            ));
        }
        let Some(Value::Object(body)) = fields.values().next() else {
            return Err(syntax());
        };
        for (key, value) in body {
            match key.as_str() {
                "match" | "unmatch" | "path_match" | "path_unmatch"
                    if body
                        .get("match_pattern")
                        .is_some_and(|kind| kind == "regex") =>
                {
                    let patterns = value
                        .as_array()
                        .map_or(std::slice::from_ref(value), Vec::as_slice);
                    patterns
                        .iter()
                        .try_for_each(|regex| pattern::check_regex_size(&java_value(regex)))?;
                }
                "match" | "unmatch" | "path_match" | "path_unmatch" | "mapping" => {}
                "match_pattern" => {
                    if value != "simple" && value != "regex" {
                        let reason =
                            format!("No matching pattern matched on [{}]", java_value(value));
                        return Err(Error::illegal_argument(reason));
                    }
                }
                "match_mapping_type" => {
                    let name = java_value(value);
                    if ![
                        "*", "string", "long", "double", "boolean", "date", "object", "binary",
                    ]
                    .contains(&name.as_str())
                    {
                        let reason = format!(
                            "No field type matched on [{name}], possible values are [object, string, long, double, boolean, date, binary]"
                        );
                        return Err(Error::illegal_argument(reason));
                    }
                }
                _ => {
                    return Err(Error::illegal_argument(format!(
                        "Illegal dynamic template parameter: [{key}]"
                    )));
                }
            }
        }
        let shown = java_value(&Value::Object(body.clone()));
        if !["match", "path_match", "match_mapping_type"]
            .iter()
            .any(|key| body.contains_key(*key))
        {
            return Err(Error::mapper_parsing(format!(
                "template must have match, path_match or match_mapping_type set {shown}"
            )));
        }
        if !body.get("mapping").is_some_and(Value::is_object) {
            return Err(Error::mapper_parsing("template must have mapping set"));
        }
    }
    Ok(templates.iter().map(ordered).collect())
}

/// Returns a template as it is printed: its keys in a fixed order, and its mapping sorted.
fn ordered(template: &Value) -> Value {
    const WORDS: [&str; 7] = [
        "match",
        "path_match",
        "unmatch",
        "path_unmatch",
        "match_mapping_type",
        "match_pattern",
        "mapping",
    ];
    let Some((name, Value::Object(body))) =
        template.as_object().and_then(|fields| fields.iter().next())
    else {
        return template.clone();
    };
    let mut printed = Map::new();
    for word in WORDS {
        match body.get(word) {
            // Absent keys and the default `match_pattern` are not printed.
            None => {}
            Some(value) if word == "match_pattern" && value == "simple" => {}
            Some(value) if word == "mapping" => {
                printed.insert(word.to_owned(), super::definition::sorted(value));
            }
            Some(value) => {
                printed.insert(word.to_owned(), value.clone());
            }
        }
    }
    json!({ name.as_str(): printed })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_catch_all_template_preserves_objects_and_dates() {
        let template = json!({"all": {"match_mapping_type": "*", "mapping": {"type": "{dynamic_type}", "index": false}}});
        let options = RootOptions {
            dynamic_templates: Some(vec![template]),
            ..RootOptions::default()
        };
        let mapped = |value: &str| {
            let guessed = guess(
                &options,
                &tandem_common::json::parse_tree(value.as_bytes()).unwrap(),
            )
            .unwrap();
            mapping_for(&options, "f", "f", &guessed, false).unwrap()
        };
        assert_eq!(mapped(r#"{"a": 1}"#), json!({"type": "object"}));
        assert_eq!(mapped("1.5"), json!({"type": "float", "index": false}));
        assert_eq!(
            mapped(r#""2020-01-02""#),
            json!({"type": "date", "index": false})
        );
        let slashes = json!({"type": "date", "index": false, "format": SLASH_FORMAT, "print_format": "yyyy/MM/dd HH:mm:ss"});
        assert_eq!(mapped(r#""2020/01/02""#), slashes);
    }

    #[test]
    fn variables_are_replaced_and_other_braces_stay() {
        let mapping =
            json!({"{name}": ["{{name}}{dynamicType}", "a{name{dynamic_type}{", "{other}"]});
        assert_eq!(
            substitute(&mapping, "f", Guess::Double),
            json!({"f": ["{f}float", "a{namefloat{", "{other}"]})
        );
    }

    #[test]
    fn bad_templates_are_refused() {
        let reason = |value: Value| check_templates(&value).unwrap_err().to_string();
        assert_eq!(
            reason(json!({"a": 1})),
            "Dynamic template syntax error. An array of named objects is expected."
        );
        assert_eq!(
            reason(json!([{"a": {"mapping": {"type": "nosuch"}}}])),
            "template must have match, path_match or match_mapping_type set {mapping={type=nosuch}}"
        );
        assert_eq!(
            reason(json!([{"a": {"foo": 1, "match": "*", "mapping": {}}}])),
            "Illegal dynamic template parameter: [foo]"
        );
    }
}
