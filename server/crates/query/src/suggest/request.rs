//! Parses the `suggest` section of a search.

use super::completion::CompletionOptions;
use super::phrase_options::PhraseOptions;
use super::spelling::SpellingOptions;
use super::wire::WireRequest;
use crate::query::parsing_at;
use crate::source::text_of;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result, budget};

pub(super) const SIZE_DEFAULT: usize = 5;

/// The maximum number of options in one entry.
pub(super) const SIZE_MAX: usize = 10_000;

/// One entry of `suggest`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "WireRequest", try_from = "WireRequest")]
pub struct SuggestRequest {
    /// Its name in the response.
    pub name: String,
    /// The text, prefix or regular expression.
    pub text: Option<String>,
    pub(super) is_regex: bool,
    pub(super) common: Common,
    pub(super) suggester: Suggester,
    /// The options as they were given.
    json: Value,
}

#[derive(Clone, Debug)]
pub(super) enum Suggester {
    Term(SpellingOptions),
    Phrase(Box<PhraseOptions>),
    Completion(CompletionOptions),
}

/// The options of all suggesters.
#[derive(Clone, Debug, Default)]
pub(super) struct Common {
    pub(super) field: String,
    pub(super) analyzer: Option<String>,
    size: Option<usize>,
    shard_size: Option<usize>,
}

impl Common {
    /// Returns false if `field` is not one of these options.
    pub(super) fn take(&mut self, field: ObjectField<'_>) -> Result<bool> {
        match field.key {
            "field" => self.field = field.text()?.to_owned(),
            "analyzer" => self.analyzer = Some(field.text()?.to_owned()),
            "size" => self.size = Some(at_least(1, field, "size must be positive")?.min(SIZE_MAX)),
            "shard_size" => {
                self.shard_size = Some(at_least(1, field, "size must be positive")?.min(SIZE_MAX))
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(super) fn size(&self) -> usize {
        self.size.unwrap_or(SIZE_DEFAULT)
    }

    pub(super) fn shard_size(&self) -> usize {
        self.shard_size.unwrap_or(self.size().max(SIZE_DEFAULT))
    }
}

impl SuggestRequest {
    /// Parses `suggest` into its entries, ordered by name.
    pub(crate) fn read(node: &Node<'_>) -> Result<Vec<SuggestRequest>> {
        let mut requests = Vec::new();
        let mut global_text = None;
        for field in node.fields() {
            let (name, entry) = field?;
            if entry.is_object() {
                requests.push(Self::read_entry(name, entry)?);
            } else if name == "text" {
                global_text = Some(text_of(&entry.to_value()?));
            } else {
                return Err(Error::illegal_argument(format!(
                    "[suggest] does not support [{name}]"
                )));
            }
        }
        for request in &mut requests {
            budget::tick();
            request.text = request.text.take().or_else(|| global_text.clone());
        }
        requests.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(requests)
    }

    pub(super) fn read_entry(name: &str, entry: &Node<'_>) -> Result<SuggestRequest> {
        let mut text = None;
        let mut regex = None;
        let mut found = None;
        let mut common = Common::default();
        for field in entry.fields() {
            let (key, value) = field?;
            match key {
                _ if value.is_object() => {
                    found = Some((read_suggester(key, value, &mut common)?, value.to_value()?))
                }
                "text" | "prefix" if !value.is_array() => text = Some(text_of(&value.to_value()?)),
                "regex" if !value.is_array() => regex = Some(text_of(&value.to_value()?)),
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!("suggestion does not support [{key}]"),
                    ));
                }
            }
        }
        let (suggester, json) = found.ok_or_else(|| Error::parse("missing suggestion object"))?;
        if common.field.is_empty() {
            return Err(Error::parse("the required field option [field] is missing"));
        }
        let is_regex = text.is_none() && regex.is_some();
        Ok(SuggestRequest {
            name: name.to_owned(),
            text: text.or(regex),
            is_regex,
            common,
            suggester,
            json,
        })
    }

    /// Returns the entry that [`SuggestRequest::read`] parses into this request.
    pub(crate) fn to_json(&self) -> (String, Value) {
        budget::tick();
        let text = self.text.as_deref().map(|text| {
            (
                if self.is_regex { "regex" } else { "text" },
                Value::from(text),
            )
        });
        (
            self.name.clone(),
            text.into_iter()
                .chain([(self.type_name(), self.json.clone())])
                .collect(),
        )
    }

    /// Whether it asks the completion suggester.
    pub fn is_completion(&self) -> bool {
        matches!(self.suggester, Suggester::Completion(_))
    }

    /// Returns the name of the suggester, which `typed_keys` puts before the name of the entry.
    pub fn type_name(&self) -> &'static str {
        match self.suggester {
            Suggester::Term(_) => "term",
            Suggester::Phrase(_) => "phrase",
            Suggester::Completion(_) => "completion",
        }
    }

    /// Returns the id of the stored template that `collate` refers to.
    pub fn template(&self) -> Option<&str> {
        self.json.pointer("/collate/query/id")?.as_str()
    }
}

fn read_suggester(name: &str, body: &Node<'_>, common: &mut Common) -> Result<Suggester> {
    let (line, column) = body.location;
    match name {
        "term" => super::term::read(body, common).map(Suggester::Term),
        "phrase" => PhraseOptions::read(body, common)
            .map(Box::new)
            .map(Suggester::Phrase),
        "completion" => CompletionOptions::read(body, common).map(Suggester::Completion),
        _ => Err(Error::NamedObjectNotFound {
            reason: format!("[{line}:{column}] unknown field [{name}]"),
        }),
    }
}

/// Reads an integer, and fails with `reason` if it is below `minimum`.
pub(super) fn at_least(minimum: usize, field: ObjectField<'_>, reason: &str) -> Result<usize> {
    field
        .size()?
        .filter(|size| *size >= minimum)
        .ok_or_else(|| Error::illegal_argument(reason))
}

/// Reads a float, and fails with `reason` unless it `is_valid`.
pub(super) fn float(
    field: ObjectField<'_>,
    is_valid: fn(f32) -> bool,
    reason: &str,
) -> Result<f32> {
    Some(field.number()? as f32)
        .filter(|number| is_valid(*number))
        .ok_or_else(|| Error::illegal_argument(reason))
}

/// `path` is like `[phrase][collate]`.
pub(super) fn unsupported(path: &str, field: ObjectField<'_>) -> Error {
    parsing_at(
        field.node.location,
        format!("suggester{path} doesn't support field [{}]", field.key),
    )
}
