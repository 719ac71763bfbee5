//! Substitutes `${…}` in index patterns and DLS queries. A substituted value cannot widen a pattern or change the structure of a query.

use super::pattern::{Pattern, is_dated, regex_of};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::security::User;

/// Characters that are invalid in index names and have a special meaning in patterns.
const NOT_IN_NAMES: [char; 7] = ['*', '?', ',', '/', '\\', '<', '>'];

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
    Placeholder { name: &'a str, default: Option<&'a str> },
}

/// Splits a text at its placeholders: `${name}` and `${name:-default}`.
pub(super) fn pieces(mut text: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((inner, after)) = rest.split_once('}')
    {
        let (name, default) = inner.split_once(":-").map_or((inner, None), |(name, default)| (name, Some(default)));
        pieces.extend([Piece::Text(before), Piece::Placeholder { name, default }]);
        text = after;
    }
    pieces.push(Piece::Text(text));
    pieces
}

impl Attributes<'_> {
    fn value(self, name: &str) -> Option<String> {
        let quoted =
            |names: &BTreeSet<String>| names.iter().map(|name| Value::from(name.as_str()).to_string()).collect::<Vec<_>>().join(",");
        match name {
            "user.name" | "user_name" => Some(self.user.name.clone()),
            "user.roles" | "user_roles" => Some(quoted(&self.user.backend_roles)),
            "user.securityRoles" | "user_securityRoles" => Some(quoted(self.roles)),
            // OpenSearch also accepts the name with underscores in place of dots.
            _ => self.user.attributes.iter().find(|(key, _)| *key == name || key.replace('.', "_") == name).map(|(_, value)| value.clone()),
        }
    }

    /// Returns an index pattern for this user. Returns `Ok(None)`, which matches nothing, if a value is empty or invalid in an index name.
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
                    Some(value) if value.is_empty() || value.contains(NOT_IN_NAMES) => return Ok(None),
                    Some(value) if regex_of(template).is_some() => filled.push_str(&regex::escape(&value)),
                    Some(value) if is_dated(template) => filled.push_str(&value.replace('{', "\\{").replace('}', "\\}")),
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

/// Substitutes the placeholders of a query and parses it. Inside a JSON string, a value is escaped. Elsewhere it must be a list of scalars,
/// or it is quoted as one string.
pub(super) fn fill_query(template: &str, value_of: &dyn Fn(&str) -> Option<String>) -> Result<Value, String> {
    let (mut filled, mut in_string, mut escaped) = (String::new(), false, false);
    for piece in pieces(template) {
        match piece {
            Piece::Text(text) => {
                for letter in text.chars() {
                    in_string ^= letter == '"' && !escaped;
                    escaped = letter == '\\' && !escaped;
                }
                filled.push_str(text);
            }
            Piece::Placeholder { .. } if escaped => return Err("a placeholder follows a backslash".into()),
            Piece::Placeholder { name, default } => {
                let value = value_of(name).or_else(|| default.map(str::to_owned)).ok_or_else(|| format!("unknown attribute [{name}]"))?;
                let quoted = Value::from(value.as_str()).to_string();
                let is_scalar = |item: &Value| !item.is_array() && !item.is_object();
                if in_string {
                    filled.push_str(&quoted[1..quoted.len() - 1]);
                } else if serde_json::from_str::<Vec<Value>>(&format!("[{value}]")).is_ok_and(|items| items.iter().all(is_scalar)) {
                    filled.push_str(&value);
                } else {
                    filled.push_str(&quoted);
                }
            }
        }
    }
    match serde_json::from_str::<Value>(&filled) {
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
        let (inside, outside) = (r#"{"term":{"a\"":"x-${v}"}}"#, r#"{"terms":{"a":[${v}]}}"#);
        for (template, value, expected) in [
            (inside, r#""}},{"match_all":{"#, json!({"term": {"a\"": "x-\"}},{\"match_all\":{"}})),
            (inside, "\\", json!({"term": {"a\"": "x-\\"}})),
            (inside, "${v}", json!({"term": {"a\"": "x-${v}"}})),
            (outside, r#""b", 2"#, json!({"terms": {"a": ["b", 2]}})),
            (outside, "", json!({"terms": {"a": []}})),
            (outside, "b", json!({"terms": {"a": ["b"]}})),
            (outside, r#"1],"b":[2"#, json!({"terms": {"a": ["1],\"b\":[2"]}})),
            (outside, r#"{"index":"i"}"#, json!({"terms": {"a": ["{\"index\":\"i\"}"]}})),
        ] {
            assert_eq!(fill_query(template, &|_| Some(value.to_owned())).unwrap(), expected, "{value}");
        }
        assert_eq!(fill_query(r#"{"term":{"a":"${v:-none}"}}"#, &|_| None).unwrap(), json!({"term": {"a": "none"}}));
        assert_eq!(fill_query(inside, &|_| None).unwrap_err(), "unknown attribute [v]");
    }
}
