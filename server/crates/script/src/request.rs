//! A script as specified in a request.

use super::{Compiled, Language, ScriptContext, cache};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fmt;
use tandem_common::json::{self, Node};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};

/// The contexts of the language `expression`.
pub const EXPRESSION_CONTEXTS: [&str; 8] = [
    "aggregation_selector",
    "aggs",
    "bucket_aggregation",
    "field",
    "filter",
    "number_sort",
    "score",
    "terms_set",
];

/// An inline script or a reference to a stored one, with its parameters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Script {
    /// The source. A stored script has one after [`Script::resolve`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The id of a stored script.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The language, if it is given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lang: Option<String>,
    /// The variable `params`.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub params: Map<String, Value>,
    /// The compiler options.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, String>,
}

impl Script {
    /// A Painless script without parameters.
    pub fn inline(source: &str) -> Script {
        Script {
            source: Some(source.to_owned()),
            ..Script::default()
        }
    }

    /// Parses a string, or an object with `source` or `id`.
    ///
    /// # Errors
    /// Unknown, mistyped or contradictory fields.
    pub fn parse(node: &Node<'_>) -> Result<Script> {
        if let Some(source) = node.as_str() {
            return Ok(Script::inline(source));
        }
        json::expect_object("script", node)?;
        let mut script = Script::default();
        for field in node.fields() {
            let (key, value) = field?;
            script.read(key, value)?;
        }
        let reason = match (&script.source, &script.id) {
            (None, None) => {
                "must specify either [source] for an inline script or [id] for a stored script"
                    .to_owned()
            }
            (None, _) if script.lang.is_some() => {
                "illegally specified <lang> for a stored script".to_owned()
            }
            (None, _) if !script.options.is_empty() => {
                "field [options] cannot be specified using a stored script".to_owned()
            }
            _ if script.options.keys().any(|key| key != "content_type") => {
                format!(
                    "illegal compiler options [{}] specified",
                    java_text(&json!(script.options))
                )
            }
            _ => return Ok(script),
        };
        Err(Error::illegal_argument(reason))
    }

    fn read(&mut self, key: &str, value: &Node<'_>) -> Result<()> {
        match (key, value.to_value()?) {
            ("source" | "inline" | "id" | "stored", _)
                if self.source.is_some() || self.id.is_some() =>
            {
                let cause = Error::illegal_argument(
                    "must only use one of [source, id] when specifying a script",
                );
                return Err(json::failed_at("script", key, value.location, cause));
            }
            ("source" | "inline", Value::String(source)) => self.source = Some(source),
            ("source" | "inline", template @ Value::Object(_)) => {
                self.source = Some(template.to_string());
                self.options.insert(
                    "content_type".to_owned(),
                    "application/json; charset=UTF-8".to_owned(),
                );
            }
            ("id" | "stored", Value::String(id)) => self.id = Some(id),
            ("lang", Value::String(lang)) => self.lang = Some(lang),
            ("params", Value::Object(params)) => self.params = params,
            ("options", Value::Object(options)) => self.options.extend(
                options
                    .into_iter()
                    .map(|(key, value)| (key, java_text(&value))),
            ),
            ("source" | "inline" | "id" | "stored" | "lang" | "params" | "options", _) => {
                return Err(json::wrong_kind("script", key, value));
            }
            _ => return Err(json::unknown_field("script", key, value, &[])),
        }
        Ok(())
    }

    /// Like [`Script::parse`].
    ///
    /// # Errors
    /// Unknown, mistyped or contradictory fields.
    pub fn from_json(value: &Value) -> Result<Script> {
        Script::parse(&json::parse_tree(&json::to_bytes(value)?)?)
    }

    /// The request form.
    pub fn to_json(&self) -> Value {
        let mut form = self.id.as_ref().map_or_else(
            || json!({"source": self.source, "lang": self.lang()}),
            |id| json!({"id": id}),
        );
        if self.id.is_none() && !self.options.is_empty() {
            form["options"] = json!(self.options);
        }
        if !self.params.is_empty() {
            form["params"] = Value::Object(self.params.clone());
        }
        form
    }

    /// The language.
    pub fn lang(&self) -> &str {
        self.lang.as_deref().unwrap_or("painless")
    }

    /// Fills in the source and the language of a stored script.
    ///
    /// # Errors
    /// No script has the id.
    pub fn resolve(&self, stored: &StoredScripts) -> Result<Script> {
        let mut script = self.clone();
        if let (None, Some(id)) = (&self.source, &self.id) {
            let missing = || Error::ResourceNotFound {
                reason: format!("unable to find script [{id}] in cluster state"),
            };
            let found = stored.get(id).ok_or_else(missing)?.clone();
            (script.source, script.lang, script.options) =
                (Some(found.source), Some(found.lang), found.options);
        }
        Ok(script)
    }

    /// Compiles the script for a context.
    ///
    /// # Errors
    /// An unknown id, a language that the context does not support, or a compile error.
    pub fn compile(
        &self,
        context: &'static ScriptContext,
        stored: &StoredScripts,
    ) -> Result<Compiled> {
        let script = self.resolve(stored)?;
        let unfit = |what: &str| {
            Error::illegal_argument(format!(
                "{} engine does not know how to handle {what} [{}]",
                script.lang(),
                context.name
            ))
        };
        let language = match script.lang() {
            "painless" => Language::Painless,
            "expression" if EXPRESSION_CONTEXTS.contains(&context.name) => Language::Expression,
            "expression" => return Err(unfit("script context")),
            "mustache" => return Err(unfit("context")),
            lang => {
                return Err(Error::illegal_argument(format!(
                    "script_lang not supported [{lang}]"
                )));
            }
        };
        let program = cache::program(script.code(), language, context)
            .map_err(|fault| fault.compile_error(&script))?;
        Ok(Compiled::new(program, script))
    }

    /// The source of a resolved script.
    pub(crate) fn code(&self) -> &str {
        self.source.as_deref().unwrap_or_default()
    }
}

impl fmt::Display for Script {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let params = java_text(&Value::Object(self.params.clone()));
        if let Some(id) = &self.id {
            return write!(
                out,
                "Script{{type=stored, lang='null', idOrCode='{id}', options=null, params={params}}}"
            );
        }
        let lang = self.lang();
        let source = self.source.as_deref().unwrap_or_default();
        let options = java_text(&json!(self.options));
        write!(
            out,
            "Script{{type=inline, lang='{lang}', idOrCode='{source}', options={options}, params={params}}}"
        )
    }
}

fn java_text(value: &Value) -> String {
    super::Value::from_json_unordered(value)
        .to_text()
        .unwrap_or_default()
}
