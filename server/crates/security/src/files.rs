//! Reads and writes OpenSearch's YAML security files. All functions are blocking.

use crate::authentication::passwords;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::{Error, Result};

/// The contents of files, without `_meta`, by type.
pub type Contents = Map<String, Value>;

/// Each type with the name of its file.
pub const FILES: [(&str, &str); 10] = [
    ("config", "config.yml"),
    ("internalusers", "internal_users.yml"),
    ("roles", "roles.yml"),
    ("rolesmapping", "roles_mapping.yml"),
    ("actiongroups", "action_groups.yml"),
    ("tenants", "tenants.yml"),
    ("nodesdn", "nodes_dn.yml"),
    ("audit", "audit.yml"),
    ("allowlist", "allowlist.yml"),
    ("whitelist", "whitelist.yml"),
];

/// Looks up an environment variable.
type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Reads the files that `folder` has.
///
/// # Errors
/// As [`read_file`].
pub fn read_folder(folder: &Path) -> Result<Contents> {
    let mut contents = Contents::new();
    for (kind, name) in FILES {
        if fs::exists(&folder.join(name)) {
            contents.extend(read_file(&folder.join(name), Some(kind))?);
        }
    }
    Ok(contents)
}

/// Reads one file. Its type comes from `kind`, or else from its `_meta`, or else from its name.
///
/// # Errors
/// The file cannot be read, is not YAML, is of another type, or names a variable that is not set.
pub fn read_file(path: &Path, kind: Option<&str>) -> Result<Contents> {
    let named = |reason: String| Error::illegal_argument(format!("[{}]: {reason}", path.display()));
    let (declared, entries) =
        parse(&fs::read(path)?, &|name| std::env::var(name).ok()).map_err(named)?;
    let by_name = FILES
        .iter()
        .find(|(_, name)| path.ends_with(name))
        .map(|(kind, _)| *kind);
    let kind = kind
        .or(declared.as_deref())
        .or(by_name)
        .ok_or_else(|| named("its type is not known; name it".into()))?;
    if let Some(declared) = declared.as_deref().filter(|declared| *declared != kind) {
        return Err(named(format!("its type is [{declared}], not [{kind}]")));
    }
    Ok(Contents::from_iter([(
        kind.to_owned(),
        Value::Object(entries),
    )]))
}

/// Returns the text of the file of one type.
///
/// # Errors
/// The entries cannot be written as YAML.
pub fn to_yaml(kind: &str, entries: &Value) -> Result<String> {
    let mut file = Map::from_iter([(
        "_meta".to_owned(),
        json!({"type": kind, "config_version": 2}),
    )]);
    file.extend(entries.as_object().cloned().unwrap_or_default());
    serde_norway::to_string(&file).map_err(|error| Error::internal(error.to_string()))
}

/// Returns the declared type and the entries.
fn parse(
    bytes: &[u8],
    environment: Environment<'_>,
) -> Result<(Option<String>, Map<String, Value>), String> {
    let text = decode(bytes).ok_or("it is neither UTF-8 nor UTF-16")?;
    let mut yaml: serde_norway::Value = serde_norway::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| error.to_string())?;
    yaml.apply_merge().map_err(|error| error.to_string())?;
    let mut entries = match substitute(
        serde_json::to_value(yaml).map_err(|error| error.to_string())?,
        environment,
    )? {
        Value::Object(entries) => entries,
        Value::Null => Map::new(),
        _ => return Err("it must map names to entries".into()),
    };
    let meta = entries.shift_remove("_meta").unwrap_or_default();
    if !meta["config_version"].is_null() && meta["config_version"] != 2 {
        return Err("only [config_version: 2] is supported".into());
    }
    Ok((meta["type"].as_str().map(str::to_ascii_lowercase), entries))
}

/// Decodes UTF-8 or, as Windows tools write it, UTF-16.
fn decode(bytes: &[u8]) -> Option<String> {
    let unit: fn([u8; 2]) -> u16 = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => u16::from_be_bytes,
        _ => return String::from_utf8(bytes.to_vec()).ok(),
    };
    let (pairs, rest) = bytes.as_chunks::<2>();
    if !rest.is_empty() {
        return None;
    }
    String::from_utf16(&pairs.iter().copied().map(unit).collect::<Vec<_>>()).ok()
}

/// Replaces variables in keys and strings. Runs after parsing, so that a value with quotes or `#`
/// stays one value.
fn substitute(value: Value, environment: Environment<'_>) -> Result<Value, String> {
    Ok(match value {
        Value::String(text) => {
            let replaced = replace_variables(&text, environment)?;
            match replaced.parse::<bool>() {
                Ok(flag) if replaced != text => Value::Bool(flag),
                _ => Value::String(replaced),
            }
        }
        Value::Array(items) => Value::Array(
            items
                .into_iter()
                .map(|item| substitute(item, environment))
                .collect::<Result<_, _>>()?,
        ),
        Value::Object(fields) => {
            let mut replaced = Map::new();
            for (key, inner) in fields {
                replaced.insert(
                    replace_variables(&key, environment)?,
                    substitute(inner, environment)?,
                );
            }
            Value::Object(replaced)
        }
        other => other,
    })
}

/// Replaces `${env.X}`, `${env.X:-default}`, `${envbc.X}` (a hash of it) and `${envbase64.X}`
/// (decoded). `${user.name}` and the like stay.
fn replace_variables(text: &str, environment: Environment<'_>) -> Result<String, String> {
    let mut parts = text.split("${");
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let variable = part
            .split_once('}')
            .and_then(|(inside, rest)| Some((inside.split_once('.')?, rest)));
        let Some(((form @ ("env" | "envbc" | "envbase64"), name), rest)) = variable else {
            replaced.extend(["${", part]);
            continue;
        };
        let (name, default) = name
            .split_once(":-")
            .map_or((name, None), |(name, default)| {
                (name, Some(default.to_owned()))
            });
        let value = environment(name)
            .filter(|value| !value.is_empty())
            .or(default)
            .ok_or_else(|| format!("the variable {name} is not set"))?;
        replaced += &match form {
            "envbc" => passwords::hash(&value).map_err(|error| error.to_string())?,
            "envbase64" => STANDARD
                .decode(value)
                .ok()
                .and_then(|bytes| String::from_utf8(bytes).ok())
                .ok_or_else(|| format!("{name} is not base64"))?,
            _ => value,
        };
        replaced += rest;
    }
    Ok(replaced)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn environment(name: &str) -> Option<String> {
        (name == "SET").then(|| "a: \"b\" #c".to_owned())
    }

    #[test]
    fn a_file_is_read_in_any_encoding() {
        let text = "---\r\n# ${env.MISSING}\r\n_meta:\r\n  type: \"roles\"\r\n  config_version: 2\r\nü: &one\r\n  a: ${env.SET}\r\n7:\r\n  <<: *one\r\n  \
                    b: \"${env.MISSING:-x}-${user.name}\"\r\n";
        let expected =
            json!({"ü": {"a": "a: \"b\" #c"}, "7": {"a": "a: \"b\" #c", "b": "x-${user.name}"}});
        for text in [text.to_owned(), format!("\u{feff}{text}")] {
            let wide =
                |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
            for bytes in [
                text.as_bytes().to_vec(),
                wide(u16::to_le_bytes),
                wide(u16::to_be_bytes),
            ] {
                let (kind, entries) = parse(&bytes, &environment).unwrap();
                assert_eq!(
                    (kind.as_deref(), &Value::Object(entries)),
                    (Some("roles"), &expected)
                );
            }
        }
        assert_eq!(
            Value::Object(
                parse(
                    to_yaml("roles", &expected).unwrap().as_bytes(),
                    &environment
                )
                .unwrap()
                .1
            ),
            expected
        );
        assert!(
            parse(b"# only a comment\n", &environment)
                .unwrap()
                .1
                .is_empty()
        );
    }

    #[test]
    fn content_that_would_be_lost_is_an_error() {
        for text in [
            "a: 1\na: 2",
            "a: ${env.MISSING}",
            "- a",
            "_meta: {config_version: 1}",
            "a: [1",
        ] {
            assert!(parse(text.as_bytes(), &environment).is_err(), "{text}");
        }
    }
}
