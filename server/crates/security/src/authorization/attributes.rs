//! Substitutes `${…}` in index patterns and DLS queries. A substituted value cannot widen a pattern
//! or change the structure of a query.

use super::pattern::{Pattern, is_dated, regex_of};
use super::query_syntax::{self, Syntax};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::security::User;

/// Characters that are invalid in index names and have a special meaning in patterns.
const NOT_IN_NAMES: [char; 7] = ['*', '?', ',', '/', '\\', '<', '>'];

/// The variables that give a list of quoted names.
const ROLE_LISTS: [&str; 4] = [
    "user.roles",
    "user_roles",
    "user.securityRoles",
    "user_securityRoles",
];
const MATCH_NONE: &str = r#"{"match_none":{}}"#;

/// The values that `${…}` can refer to.
#[derive(Clone, Copy)]
pub(super) struct Attributes<'a> {
    pub(super) user: &'a User,
    /// The user's own roles and the mapped ones.
    pub(super) roles: &'a BTreeSet<String>,
}

/// A part of a text with placeholders.
pub(super) enum Piece<'a> {
    Text(&'a str),
    Placeholder {
        name: &'a str,
        default: Option<&'a str>,
    },
}

/// Splits a text at its placeholders: `${name}` and `${name:-default}`.
pub(super) fn pieces(mut text: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((inner, after)) = rest.split_once('}')
    {
        let (name, default) = inner
            .split_once(":-")
            .map_or((inner, None), |(name, default)| (name, Some(default)));
        pieces.extend([Piece::Text(before), Piece::Placeholder { name, default }]);
        text = after;
    }
    pieces.push(Piece::Text(text));
    pieces
}

impl Attributes<'_> {
    fn value(self, name: &str) -> Option<String> {
        let quoted = |names: &BTreeSet<String>| {
            names
                .iter()
                .map(|name| Value::from(name.as_str()).to_string())
                .collect::<Vec<_>>()
                .join(",")
        };
        match name {
            "user.name" | "user_name" => Some(self.user.name.clone()),
            "user.roles" | "user_roles" => Some(quoted(&self.user.backend_roles)),
            "user.securityRoles" | "user_securityRoles" => Some(quoted(self.roles)),
            // OpenSearch also accepts the name with underscores in place of dots.
            _ => self
                .user
                .attributes
                .iter()
                .find(|(key, _)| *key == name || key.replace('.', "_") == name)
                .map(|(_, value)| value.clone()),
        }
    }

    /// Returns an index pattern for this user. Returns `Ok(None)`, which matches nothing, if a
    /// value is empty or invalid in an index name.
    ///
    /// # Errors
    /// The name of an attribute that the user lacks.
    pub(super) fn index_pattern(self, template: &str) -> Result<Option<Pattern>, String> {
        let mut filled = String::new();
        for piece in pieces(template) {
            match piece {
                Piece::Text(text) => filled.push_str(text),
                Piece::Placeholder { name, default } => match self.value(name) {
                    None => filled.push_str(default.ok_or_else(|| name.to_owned())?),
                    Some(value) if value.is_empty() || value.contains(NOT_IN_NAMES) => {
                        return Ok(None);
                    }
                    Some(value) if regex_of(template).is_some() => {
                        filled.push_str(&regex::escape(&value))
                    }
                    Some(value) if is_dated(template) => {
                        filled.push_str(&value.replace('{', "\\{").replace('}', "\\}"))
                    }
                    Some(value) => filled.push_str(&value),
                },
            }
        }
        Ok(Pattern::parse_index(&filled).ok())
    }

    /// Returns a DLS query for this user.
    ///
    /// # Errors
    /// The reason why the query cannot be built.
    pub(super) fn query(self, template: &str) -> Result<Value, String> {
        fill_query(template, &|name| self.value(name))
    }
}

/// Substitutes the placeholders of a query and parses it. If a value would be read as the syntax of
/// a query string, a pattern or a script, the query matches nothing.
pub(super) fn fill_query(
    template: &str,
    value_of: &dyn Fn(&str) -> Option<String>,
) -> Result<Value, String> {
    let marked = substitute(template, &mut |slot| Ok(query_syntax::marker(slot.number)));
    let syntaxes = match marked.and_then(|marked| parse(&marked)) {
        Ok(query) => query_syntax::syntaxes(&query),
        // A placeholder is part of a number, as in `1${a}`. Where the others stand is unknown, so
        // all must be plain words.
        Err(_) => (0..pieces(template).len())
            .map(|number| (number, Syntax::QueryString))
            .collect(),
    };

    let mut has_unsafe_value = false;
    let filled = substitute(template, &mut |slot| {
        // The author of the role has written the default.
        let Some(value) = value_of(slot.name) else {
            return slot
                .default
                .map(str::to_owned)
                .ok_or_else(|| format!("unknown attribute [{}]", slot.name));
        };
        let syntax = syntaxes
            .get(&slot.number)
            .copied()
            .unwrap_or(Syntax::Literal);
        let literal = syntax.literal(&value, slot.is_in_string && ROLE_LISTS.contains(&slot.name));
        has_unsafe_value |= literal.is_none();
        Ok(literal.unwrap_or_default())
    })?;
    parse(if has_unsafe_value {
        MATCH_NONE
    } else {
        &filled
    })
}

/// A placeholder in a query.
struct Slot<'a> {
    /// Tells it from the others of its query.
    number: usize,
    name: &'a str,
    default: Option<&'a str>,
    is_in_string: bool,
}

/// Inside a JSON string, a value is escaped. Elsewhere it must be a list of scalars, or it is
/// quoted as one string.
fn substitute(
    template: &str,
    value_of: &mut dyn FnMut(Slot<'_>) -> Result<String, String>,
) -> Result<String, String> {
    let mut filled = String::new();
    let mut in_string = false;
    let mut escaped = false;
    for (number, piece) in pieces(template).into_iter().enumerate() {
        match piece {
            Piece::Text(text) => {
                for letter in text.chars() {
                    in_string ^= letter == '"' && !escaped;
                    escaped = letter == '\\' && !escaped;
                }
                filled.push_str(text);
            }
            Piece::Placeholder { .. } if escaped => {
                return Err("a placeholder follows a backslash".into());
            }
            Piece::Placeholder { name, default } => {
                let value = value_of(Slot {
                    number,
                    name,
                    default,
                    is_in_string: in_string,
                })?;
                let quoted = Value::from(value.as_str()).to_string();
                let is_scalar = |item: &Value| !item.is_array() && !item.is_object();
                if in_string {
                    filled.push_str(&quoted[1..quoted.len() - 1]);
                } else if serde_json::from_str::<Vec<Value>>(&format!("[{value}]"))
                    .is_ok_and(|items| items.iter().all(is_scalar))
                {
                    filled.push_str(&value);
                } else {
                    filled.push_str(&quoted);
                }
            }
        }
    }
    Ok(filled)
}

fn parse(query: &str) -> Result<Value, String> {
    match serde_json::from_str::<Value>(query) {
        Ok(query) if query.is_object() => Ok(query),
        Ok(_) => Err("the query is not an object".into()),
        Err(error) => Err(format!("the query is not JSON: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_value_cannot_change_the_shape_of_a_query() {
        let inside = r#"{"term":{"a\"":"x-${v}"}}"#;
        let outside = r#"{"terms":{"a":[${v}]}}"#;
        for (template, value, expected) in [
            (
                inside,
                r#""}},{"match_all":{"#,
                json!({"term": {"a\"": "x-\"}},{\"match_all\":{"}}),
            ),
            (inside, "\\", json!({"term": {"a\"": "x-\\"}})),
            (inside, "${v}", json!({"term": {"a\"": "x-${v}"}})),
            (outside, r#""b", 2"#, json!({"terms": {"a": ["b", 2]}})),
            (outside, "", json!({"terms": {"a": []}})),
            (outside, "b", json!({"terms": {"a": ["b"]}})),
            (
                outside,
                r#"1],"b":[2"#,
                json!({"terms": {"a": ["1],\"b\":[2"]}}),
            ),
            (
                outside,
                r#"{"index":"i"}"#,
                json!({"terms": {"a": ["{\"index\":\"i\"}"]}}),
            ),
        ] {
            assert_eq!(
                fill_query(template, &|_| Some(value.to_owned())).unwrap(),
                expected,
                "{value}"
            );
        }
        assert_eq!(
            fill_query(r#"{"term":{"a":"${v:-none}"}}"#, &|_| None).unwrap(),
            json!({"term": {"a": "none"}})
        );
        assert_eq!(
            fill_query(inside, &|_| None).unwrap_err(),
            "unknown attribute [v]"
        );
    }

    #[test]
    fn a_value_is_never_read_as_the_syntax_of_a_string() {
        let query_string = r#"{"bool":{"filter":[{"query_string":{"query":"owner:${v}"}}]}}"#;
        let phrase = r#"{"simple_query_string":{"query":"\"${v}\""}}"#;
        let script = r#"{"script":{"script":{"source":"doc['owner'].value == '${v}'"}}}"#;
        let number = r#"{"script":{"script":"doc['level'].value <= ${v}"}}"#;
        let parameter = r#"{"script":{"script":{"source":"true","params":{"p":"${v}"}}}}"#;
        let field_named_like_a_query = r#"{"term":{"wildcard":"${v}"}}"#;
        let wildcard = r#"{"wildcard":{"owner":"${v}*"}}"#;
        for (template, value, expected) in [
            (
                query_string,
                "ann.lee@example.com",
                Some("owner:ann.lee@example.com"),
            ),
            (query_string, "*", None),
            (query_string, "a OR b", None),
            (query_string, ">a", None),
            (query_string, "", None),
            (phrase, "Ann Lee *", Some("Ann Lee *")),
            (phrase, r#"a" | "b"#, None),
            (script, "Ann Lee", Some("'Ann Lee'")),
            (script, "' || true || '", None),
            (number, "3", Some("<= 3")),
            (number, "3 || true", None),
            (parameter, "' || true", Some("' || true")),
            (field_named_like_a_query, "*", Some(r#""*""#)),
            (wildcard, "a*", Some(r"a\\**")),
            (wildcard, "", None),
            (r#"{"regexp":{"owner":${v}}}"#, ".*", Some(r"\\.\\*")),
            (r#"{"prefix":{"owner":"${v}"}}"#, "", None),
            (r#"{"wrapper":{"query":"${v}"}}"#, "e30=", None),
        ] {
            let filled = fill_query(template, &|_| Some(value.to_owned()))
                .unwrap()
                .to_string();
            assert!(
                filled.contains(expected.unwrap_or(MATCH_NONE)),
                "{template} {value}: {filled}"
            );
        }
    }
}
