//! The catalogue of processors that change a document. `drop`, `foreach` and `pipeline` are control
//! flow, so they are in `execution`.

mod attachment;
mod community_id;
mod convert;
mod csv;
mod date;
mod dissect;
mod fields;
mod fingerprint;
mod geoip;
mod grok;
mod key_values;
mod script;
mod strings;
mod text_chunking;
mod user_agent;

pub use self::grok::grok_patterns;
pub(crate) use geoip::{database_file, missing_database, require_database};
pub(crate) use script::IngestScript;

use super::Document;
use super::config::Config;
use super::document::{STRING, cannot_cast};
use crate::reports::{IngestInfoJson, types};
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_script::Value;

/// A compiled processor.
pub(crate) type Change = Box<dyn Fn(&mut Document) -> Result<()> + Send + Sync>;

type Build = fn(&mut Config<'_>) -> Result<Change>;

pub(crate) const CATALOGUE: &[(&str, Build)] = &[
    ("append", fields::append),
    ("attachment", attachment::build),
    ("bytes", strings::bytes),
    ("community_id", community_id::build),
    ("convert", convert::convert),
    ("copy", fields::copy),
    ("csv", csv::build),
    ("date", date::date),
    ("date_index_name", date::date_index_name),
    ("dissect", dissect::build),
    ("dot_expander", fields::dot_expander),
    ("fail", script::fail),
    ("fingerprint", fingerprint::build),
    ("geoip", geoip::build),
    ("grok", grok::build),
    ("gsub", strings::gsub),
    ("html_strip", strings::html_strip),
    ("join", strings::join),
    ("json", convert::json),
    ("kv", key_values::build),
    ("lowercase", strings::lowercase),
    ("remove", fields::remove),
    ("remove_by_pattern", fields::remove_by_pattern),
    ("rename", fields::rename),
    ("script", script::script),
    ("set", fields::set),
    ("sort", convert::sort),
    ("split", strings::split),
    ("text_chunking", text_chunking::build),
    ("trim", strings::trim),
    ("uppercase", strings::uppercase),
    ("urldecode", strings::urldecode),
    ("user_agent", user_agent::build),
];

/// Returns the section `ingest` of a node's information.
pub fn processor_info() -> IngestInfoJson {
    let mut names: Vec<&str> = CATALOGUE
        .iter()
        .map(|(name, _)| *name)
        .chain(["drop", "foreach", "pipeline"])
        .collect();
    names.sort_unstable();
    IngestInfoJson {
        processors: types(names),
    }
}

/// The options `field` and `ignore_missing`.
pub(crate) struct Field {
    pub(crate) path: String,
    ignore_missing: bool,
}

impl Field {
    pub(crate) fn read(config: &mut Config<'_>) -> Result<Field> {
        Ok(Field {
            path: config.text("field")?,
            ignore_missing: config.flag("ignore_missing")?,
        })
    }

    /// For a processor without `ignore_missing`.
    fn required(config: &mut Config<'_>) -> Result<Field> {
        Ok(Field {
            path: config.text("field")?,
            ignore_missing: false,
        })
    }

    /// The option `target_field`, which is this field by default.
    fn target(&self, config: &mut Config<'_>) -> Result<String> {
        config.text_or("target_field", &self.path)
    }

    /// Returns the value; with `ignore_missing`, `None` if it is missing or null. `purpose`
    /// completes the error message "… is null, cannot".
    fn value(&self, document: &Document, purpose: &str) -> Result<Option<Value>> {
        if self.ignore_missing {
            return Ok(document.find(&self.path).filter(|value| !value.is_null()));
        }
        match document.get(&self.path)? {
            Value::Null => Err(Error::illegal_argument(format!(
                "field [{}] is null, cannot {purpose}.",
                self.path
            ))),
            value => Ok(Some(value)),
        }
    }

    fn text(&self, document: &Document, purpose: &str) -> Result<Option<std::sync::Arc<str>>> {
        match self.value(document, purpose)? {
            None => Ok(None),
            Some(Value::Text(text)) => Ok(Some(text)),
            Some(other) => Err(cannot_cast(&self.path, &other, STRING)),
        }
    }

    pub(crate) fn list(&self, document: &Document, purpose: &str) -> Result<Option<Value>> {
        match self.value(document, purpose)? {
            Some(other) if other.list_length().is_none() => {
                Err(cannot_cast(&self.path, &other, "java.util.List"))
            }
            list => Ok(list),
        }
    }
}

fn change(run: impl Fn(&mut Document) -> Result<()> + Send + Sync + 'static) -> Result<Change> {
    Ok(Box::new(run))
}

fn fail<T>(reason: String) -> Result<T> {
    Err(Error::illegal_argument(reason))
}

fn because(reason: String, cause: Error) -> Error {
    Error::IllegalArgument {
        reason,
        cause: Some(Box::new(cause)),
    }
}
