//! Mustache templates, with OpenSearch's functions `toJson`, `join` and `url`.
//!
//! Rendering is bounded in output and in steps, because nested sections multiply. Partials are not
//! supported.

mod parse;
mod render;

pub use render::Budget;

use super::Script;
use serde_json::{Map, Value};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};

/// The name of the language.
pub const LANG: &str = "mustache";
/// The script option that selects how variables are escaped.
pub const CONTENT_TYPE_OPTION: &str = "content_type";

/// A compiled template.
#[derive(Clone, Debug)]
pub struct Template {
    parts: Vec<Part>,
    escape: Escape,
}

#[derive(Clone, Debug)]
enum Part {
    Text(String),
    /// `{{name}}`.
    Variable(String),
    /// `{{{name}}}` or `{{&name}}`.
    RawVariable(String),
    /// `{{#name}}`.
    Section(String, Vec<Part>),
    /// `{{^name}}`.
    InvertedSection(String, Vec<Part>),
    ToJson(String),
    Join {
        name: String,
        delimiter: String,
    },
    Url(Vec<Part>),
}

#[derive(Clone, Copy, Debug)]
enum Escape {
    Json,
    Url,
    None,
}

impl Template {
    /// Compiles a template whose variables are escaped for JSON strings.
    ///
    /// # Errors
    /// `script_exception` for a syntax error.
    pub fn compile(source: &str) -> Result<Self> {
        let parts = parse::parse(source).map_err(|reason| {
            let cause = Some(Box::new(Error::named(
                "mustache_exception",
                400,
                reason.clone(),
            )));
            Error::Named {
                name: "script_exception".into(),
                status: 400,
                reason,
                cause,
            }
        })?;
        Ok(Self {
            parts,
            escape: Escape::Json,
        })
    }

    /// Compiles an inline or stored script as a template.
    ///
    /// # Errors
    /// A missing stored script, another language, an unknown content type, or a syntax error.
    pub fn of_script(script: &Script, stored: &StoredScripts) -> Result<Self> {
        let resolved = script.resolve(stored)?;
        if let Some(lang) = resolved.lang.as_deref().filter(|lang| *lang != LANG) {
            return Err(Error::illegal_argument(format!(
                "a template must be written in [{LANG}], not in [{lang}]"
            )));
        }
        let escape = match resolved
            .options
            .get(CONTENT_TYPE_OPTION)
            .and_then(|content_type| content_type.split(';').next())
        {
            None | Some("application/json") => Escape::Json,
            Some("application/x-www-form-urlencoded") => Escape::Url,
            Some("text/plain") => Escape::None,
            Some(other) => {
                return Err(Error::illegal_argument(format!(
                    "No encoder found for MIME type [{other}]"
                )));
            }
        };
        Ok(Self {
            escape,
            ..Self::compile(resolved.source.as_deref().unwrap_or_default())?
        })
    }

    /// Makes the template escape its variables for a text of this media type: for JSON, for a form,
    /// or not at all.
    #[must_use]
    pub fn for_media_type(self, media_type: &str) -> Self {
        let escape = match media_type
            .split(';')
            .next()
            .unwrap_or_default()
            .trim()
            .to_ascii_lowercase()
            .as_str()
        {
            "application/x-www-form-urlencoded" => Escape::Url,
            other if other.ends_with("json") => Escape::Json,
            _ => Escape::None,
        };
        Self { escape, ..self }
    }

    /// Returns the names that the template looks up, so that a caller can leave other parameters
    /// out.
    pub fn names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        let mut pending = Vec::from_iter(&self.parts);
        while let Some(part) = pending.pop() {
            match part {
                Part::Text(_) => {}
                Part::Variable(name)
                | Part::RawVariable(name)
                | Part::ToJson(name)
                | Part::Join { name, .. } => names.push(name.as_str()),
                Part::Section(name, parts) | Part::InvertedSection(name, parts) => {
                    names.push(name.as_str());
                    pending.extend(parts);
                }
                Part::Url(parts) => pending.extend(parts),
            }
        }
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Renders the template. Missing variables render as nothing.
    ///
    /// # Errors
    /// The output or the number of steps exceeds its limit.
    pub fn render(&self, params: &Map<String, Value>) -> Result<String> {
        self.render_within(params, &Budget::default())
    }

    /// Renders one of several templates that share the limits.
    ///
    /// # Errors
    /// The budget is used up.
    pub fn render_within(&self, params: &Map<String, Value>, budget: &Budget) -> Result<String> {
        render::render(self, params, budget)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn render(source: &str, params: &Value) -> Result<String> {
        Template::compile(source)?.render(params.as_object().unwrap())
    }

    #[test]
    fn nested_sections_cannot_multiply_without_bound() {
        let params = json!({"list": vec![0; 100], "text": "x".repeat(1 << 20)});
        let nested = |depth, inner| {
            format!(
                "{}{inner}{}",
                "{{#list}}".repeat(depth),
                "{{/list}}".repeat(depth)
            )
        };
        for (source, limit) in [
            (nested(8, ""), "steps"),
            (nested(2, "{{{text}}}"), "bytes"),
            (nested(10_000, ""), "levels"),
        ] {
            assert!(
                render(&source, &params)
                    .unwrap_err()
                    .to_string()
                    .contains(limit),
                "{limit}"
            );
        }
    }

    #[test]
    fn malformed_tags_are_errors() {
        for source in [
            "{{",
            "{{}}",
            "{{{a}}",
            "{{#a}}",
            "{{/a}}",
            "{{#a}}{{/b}}",
            "{{=}}",
            "{{= a =}}",
            "{{>a}}",
            "{{#join}}{{/join}}",
        ] {
            assert_eq!(
                render(source, &json!({})).unwrap_err().status(),
                400,
                "{source}"
            );
        }
    }
}
