//! Reads the options of a processor or a pipeline, with OpenSearch's errors. An option that is
//! `null` counts as missing.

use super::template::Template;
use serde_json::{Map, Value};
use std::cell::RefCell;
use tandem_common::json::Options;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_script::TextPattern;

/// The options of one processor, and which of them have been read.
pub(crate) struct Config<'a> {
    /// The type of the processor.
    pub(crate) kind: Option<&'a str>,
    pub(crate) tag: Option<&'a str>,
    /// Set during validation of a definition, to check that the stored scripts it names exist.
    pub(crate) scripts: Option<&'a StoredScripts>,
    options: &'a Map<String, Value>,
    read: RefCell<Vec<String>>,
}

impl<'a> Options<'a> for Config<'a> {
    const LIST: &'static str = "a list";
    const QUOTED_FLAGS: bool = false;

    fn get(&self, name: &str) -> Option<&'a Value> {
        self.read.borrow_mut().push(name.to_owned());
        self.options.get(name).filter(|value| !value.is_null())
    }

    fn mistyped(&self, name: &str, expected: &str, found: &Value) -> Error {
        self.refuse(
            name,
            &format!(
                "property isn't {expected}, but of type [{}]",
                class_of(found)
            ),
        )
    }

    fn missing(&self, name: &str) -> Error {
        self.refuse(name, "required property is missing")
    }
}

impl<'a> Config<'a> {
    pub(crate) fn new(options: &'a Map<String, Value>, scripts: Option<&'a StoredScripts>) -> Self {
        Self {
            kind: None,
            tag: None,
            scripts,
            options,
            read: RefCell::default(),
        }
    }

    /// Adds this processor's type and tag to an error, unless the error already names a processor.
    pub(crate) fn place(&self, error: Error, property: Option<&str>) -> Error {
        if matches!(error, Error::InProcessor { .. }) {
            return error;
        }
        let [processor_type, tag, property] =
            [self.kind, self.tag, property].map(|text| text.map(str::to_owned));
        Error::InProcessor {
            error: Box::new(error),
            processor_type,
            tag,
            property,
        }
    }

    /// Returns the error for an invalid option.
    pub(crate) fn refuse(&self, name: &str, reason: &str) -> Error {
        self.place(Error::parse(format!("[{name}] {reason}")), Some(name))
    }

    pub(crate) fn required(&self, name: &str) -> Result<&'a Value> {
        self.present(name, self.get(name))
    }

    pub(crate) fn int(&self, name: &str) -> Result<Option<i32>> {
        let Some(text) = self.get(name).map(plain_text) else {
            return Ok(None);
        };
        text.parse().map(Some).map_err(|_| {
            self.refuse(
                name,
                &format!("property cannot be converted to an int [{text}]"),
            )
        })
    }

    /// A list of strings.
    pub(crate) fn optional_texts(&self, name: &str) -> Result<Option<Vec<String>>> {
        self.list(name)?
            .map(|items| self.strings(name, items))
            .transpose()
    }

    pub(crate) fn texts(&self, name: &str) -> Result<Vec<String>> {
        self.present(name, self.optional_texts(name)?)
    }

    /// A string or a list of strings.
    pub(crate) fn one_or_more(&self, name: &str) -> Result<Option<Vec<String>>> {
        let value = self.get(name);
        value
            .map(|value| {
                self.strings(
                    name,
                    value
                        .as_array()
                        .map_or(std::slice::from_ref(value), Vec::as_slice),
                )
            })
            .transpose()
    }

    fn strings(&self, name: &str, items: &[Value]) -> Result<Vec<String>> {
        items
            .iter()
            .map(|item| {
                item.as_str()
                    .map(str::to_owned)
                    .ok_or_else(|| self.mistyped(name, "a string", item))
            })
            .collect()
    }

    pub(crate) fn template(&self, name: &str) -> Result<Template> {
        Template::new(&self.text(name)?)
    }

    pub(crate) fn optional_template(&self, name: &str) -> Result<Option<Template>> {
        self.optional_text(name)?.map(Template::new).transpose()
    }

    /// A regular expression.
    pub(crate) fn pattern(&self, name: &str) -> Result<TextPattern> {
        let text = self.text(name)?;
        TextPattern::new(&text)
            .map_err(|error| self.refuse(name, &format!("Invalid regex pattern. {error}")))
    }

    /// Takes the options that have not been read.
    pub(crate) fn rest(&mut self) -> Map<String, Value> {
        static NOTHING: std::sync::LazyLock<Map<String, Value>> =
            std::sync::LazyLock::new(Map::new);
        let options = std::mem::replace(&mut self.options, &NOTHING);
        options
            .iter()
            .filter(|(key, _)| !self.read.borrow().contains(*key))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    }

    /// Fails if an option has not been read. `owner` names the object in the error, such as
    /// `processor [set]`.
    pub(crate) fn finish(&mut self, owner: &str) -> Result<()> {
        let unknown: Vec<String> = self.rest().into_iter().map(|(key, _)| key).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        let reason = format!(
            "{owner} doesn't support one or more provided configuration parameters [{}]",
            unknown.join(", ")
        );
        Err(self.place(Error::parse(reason), None))
    }
}

/// Returns a string without quotes, and any other value as JSON.
pub(crate) fn plain_text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the Java class that OpenSearch would parse a value into.
pub(crate) fn class_of(value: &Value) -> &'static str {
    tandem_script::Value::from_json_unordered(value).class_name()
}
