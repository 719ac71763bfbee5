//! Reads the options of a processor or a pipeline, with OpenSearch's errors. An option that is `null` counts as missing.

use super::template::Template;
use serde_json::{Map, Value};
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
    read: Vec<&'static str>,
}

impl<'a> Config<'a> {
    pub(crate) fn new(options: &'a Map<String, Value>, scripts: Option<&'a StoredScripts>) -> Self {
        Self { kind: None, tag: None, scripts, options, read: Vec::new() }
    }

    /// Adds this processor's type and tag to an error, unless the error already names a processor.
    pub(crate) fn place(&self, error: Error, property: Option<&str>) -> Error {
        if matches!(error, Error::InProcessor { .. }) {
            return error;
        }
        let [processor_type, tag, property] = [self.kind, self.tag, property].map(|text| text.map(str::to_owned));
        Error::InProcessor { error: Box::new(error), processor_type, tag, property }
    }

    /// Returns the error for an invalid option.
    pub(crate) fn refuse(&self, name: &str, reason: &str) -> Error {
        self.place(Error::parse(format!("[{name}] {reason}")), Some(name))
    }

    /// Returns the error for an option of the wrong type. `expected` describes the right one, such as "a string".
    pub(crate) fn mistyped(&self, name: &str, expected: &str, found: &Value) -> Error {
        self.refuse(name, &format!("property isn't {expected}, but of type [{}]", class_of(found)))
    }

    /// Fails if an option is missing.
    pub(crate) fn present<T>(&self, name: &str, value: Option<T>) -> Result<T> {
        value.ok_or_else(|| self.refuse(name, "required property is missing"))
    }

    pub(crate) fn optional(&mut self, name: &'static str) -> Option<&'a Value> {
        self.read.push(name);
        self.options.get(name).filter(|value| !value.is_null())
    }

    pub(crate) fn required(&mut self, name: &'static str) -> Result<&'a Value> {
        let value = self.optional(name);
        self.present(name, value)
    }

    pub(crate) fn optional_text(&mut self, name: &'static str) -> Result<Option<&'a str>> {
        let value = self.optional(name);
        value.map(|value| value.as_str().ok_or_else(|| self.mistyped(name, "a string", value))).transpose()
    }

    pub(crate) fn text(&mut self, name: &'static str) -> Result<String> {
        let text = self.optional_text(name)?;
        self.present(name, text).map(str::to_owned)
    }

    pub(crate) fn text_or(&mut self, name: &'static str, default: &str) -> Result<String> {
        Ok(self.optional_text(name)?.unwrap_or(default).to_owned())
    }

    pub(crate) fn optional_flag(&mut self, name: &'static str) -> Result<Option<bool>> {
        let value = self.optional(name);
        value.map(|value| value.as_bool().ok_or_else(|| self.mistyped(name, "a boolean", value))).transpose()
    }

    /// An option that is off by default.
    pub(crate) fn flag(&mut self, name: &'static str) -> Result<bool> {
        Ok(self.optional_flag(name)?.unwrap_or(false))
    }

    pub(crate) fn int(&mut self, name: &'static str) -> Result<Option<i32>> {
        let Some(text) = self.optional(name).map(plain_text) else { return Ok(None) };
        text.parse().map(Some).map_err(|_| self.refuse(name, &format!("property cannot be converted to an int [{text}]")))
    }

    pub(crate) fn list(&mut self, name: &'static str) -> Result<Option<&'a [Value]>> {
        let value = self.optional(name);
        value.map(|value| value.as_array().map(Vec::as_slice).ok_or_else(|| self.mistyped(name, "a list", value))).transpose()
    }

    pub(crate) fn map(&mut self, name: &'static str) -> Result<Option<&'a Map<String, Value>>> {
        let value = self.optional(name);
        value.map(|value| value.as_object().ok_or_else(|| self.mistyped(name, "a map", value))).transpose()
    }

    /// A list of strings.
    pub(crate) fn optional_texts(&mut self, name: &'static str) -> Result<Option<Vec<String>>> {
        let items = self.list(name)?;
        items.map(|items| self.strings(name, items)).transpose()
    }

    pub(crate) fn texts(&mut self, name: &'static str) -> Result<Vec<String>> {
        let texts = self.optional_texts(name)?;
        self.present(name, texts)
    }

    /// A string or a list of strings.
    pub(crate) fn one_or_more(&mut self, name: &'static str) -> Result<Option<Vec<String>>> {
        let value = self.optional(name);
        value.map(|value| self.strings(name, value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice))).transpose()
    }

    fn strings(&self, name: &str, items: &[Value]) -> Result<Vec<String>> {
        items.iter().map(|item| item.as_str().map(str::to_owned).ok_or_else(|| self.mistyped(name, "a string", item))).collect()
    }

    pub(crate) fn template(&mut self, name: &'static str) -> Result<Template> {
        Template::new(&self.text(name)?)
    }

    pub(crate) fn optional_template(&mut self, name: &'static str) -> Result<Option<Template>> {
        self.optional_text(name)?.map(Template::new).transpose()
    }

    /// A regular expression.
    pub(crate) fn pattern(&mut self, name: &'static str) -> Result<TextPattern> {
        let text = self.text(name)?;
        TextPattern::new(&text).map_err(|error| self.refuse(name, &format!("Invalid regex pattern. {error}")))
    }

    /// Takes the options that have not been read.
    pub(crate) fn rest(&mut self) -> Map<String, Value> {
        static NOTHING: std::sync::LazyLock<Map<String, Value>> = std::sync::LazyLock::new(Map::new);
        let options = std::mem::replace(&mut self.options, &NOTHING);
        options.iter().filter(|(key, _)| !self.read.contains(&key.as_str())).map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    /// Fails if an option has not been read. `owner` names the object in the error, such as `processor [set]`.
    pub(crate) fn finish(&mut self, owner: &str) -> Result<()> {
        let unknown: Vec<String> = self.rest().into_iter().map(|(key, _)| key).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        let reason = format!("{owner} doesn't support one or more provided configuration parameters [{}]", unknown.join(", "));
        Err(self.place(Error::parse(reason), None))
    }
}

/// Returns a string without quotes, and any other value as JSON.
pub(crate) fn plain_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the Java class that OpenSearch would parse a value into.
pub(crate) fn class_of(value: &Value) -> &'static str {
    tandem_script::Value::from_json_unordered(value).class_name()
}
