//! Sorting by `_script`.

use super::columns::{pick_double, pick_end};
use super::key_reader::key_of_double;
use super::keys::text_of;
use super::{Computed, SortMode, SortOrder, SortSpec, SortValue};
use crate::failure::Failure;
use crate::query::scoring::required;
use crate::query::{QueryContext, failed_at, unknown_field};
use crate::scripts::{SegmentScript, ShardScript};
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_script::{Script, Value, contexts};
use tantivy::{DocId, Score};

const NAME: &str = "_script";
/// How many bytes of a string go into each `u64` of its sort key.
const WORD_BYTES: usize = 7;

/// The options of a `_script` sort.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ScriptSort {
    script: Script,
    is_text: bool,
}

impl ScriptSort {
    pub(crate) fn read(options: &Node<'_>) -> Result<SortSpec> {
        let mut spec = SortSpec::by(NAME);
        let mut script = None;
        let mut is_text = None;
        for field in options.fields() {
            let (key, node) = field?;
            let failed = |cause| failed_at(NAME, key, node.location, cause);
            match key {
                "script" => script = Some(Script::parse(node).map_err(failed)?),
                "type" => match text_of(&node.to_value()?).to_lowercase().as_str() {
                    name @ ("number" | "string") => is_text = Some(name == "string"),
                    other => {
                        return Err(failed(Error::illegal_argument(format!(
                            "Unknown ScriptSortType [{other}]"
                        ))));
                    }
                },
                _ if spec.take_shared(key, node).map_err(failed)? => {}
                _ => {
                    return Err(unknown_field(
                        NAME,
                        key,
                        node,
                        &["script", "type", "order", "mode", "nested"],
                    ));
                }
            }
        }
        let (script, is_text) = script
            .zip(is_text)
            .ok_or_else(|| required(options, &["script", "type"]))?;
        if let Some(mode) = options.get("mode")
            && is_text
            && !matches!(spec.mode, Some(SortMode::Min | SortMode::Max))
        {
            let reason = format!(
                "script sort of type [string] doesn't support mode [{}]",
                mode.as_str().unwrap_or_default()
            );
            return Err(failed_at(
                NAME,
                "mode",
                mode.location,
                Error::illegal_argument(reason),
            ));
        }
        Ok(SortSpec {
            computed: Some(Box::new(Computed::Script(ScriptSort { script, is_text }))),
            ..spec
        })
    }

    pub(crate) fn to_json(&self) -> serde_json::Value {
        serde_json::json!({"script": self.script.to_json(), "type": if self.is_text { "string" } else { "number" }})
    }

    pub(crate) fn compile(&self, context: &QueryContext<'_>) -> Result<ShardScript> {
        ShardScript::compile(
            context,
            &self.script,
            if self.is_text {
                &contexts::STRING_SORT
            } else {
                &contexts::NUMBER_SORT
            },
        )
    }

    pub(crate) fn open(
        &self,
        context: &QueryContext<'_>,
        script: SegmentScript,
        spec: &SortSpec,
    ) -> ScriptKeys {
        let mode = spec.effective_mode();
        let failure = context.failure.clone();
        ScriptKeys {
            script: RefCell::new(script),
            is_text: self.is_text,
            is_ascending: spec.order == SortOrder::Asc,
            mode,
            failure,
        }
    }
}

/// The results of a script for the documents of one segment.
pub(crate) struct ScriptKeys {
    script: RefCell<SegmentScript>,
    pub(crate) is_text: bool,
    is_ascending: bool,
    mode: SortMode,
    failure: Failure,
}

impl ScriptKeys {
    /// Returns the key of a number, or the first `u64` of the key of a string.
    pub(crate) fn key(&self, docs: &[DocId], score: Score) -> u64 {
        if self.is_text {
            self.words(self.text(docs, score).as_deref())
                .next()
                .unwrap_or(0)
        } else {
            key_of_double(self.number(docs, score))
        }
    }

    pub(crate) fn value(&self, docs: &[DocId], score: Score) -> SortValue {
        if !self.is_text {
            return SortValue::Double(self.number(docs, score));
        }
        self.text(docs, score)
            .map_or(SortValue::Null, |text| SortValue::Text(text.to_string()))
    }

    /// Returns the whole key of a string. A missing one sorts last.
    pub(crate) fn words<'t>(&self, text: Option<&'t str>) -> impl Iterator<Item = u64> + use<'t> {
        let missing = text
            .is_none()
            .then_some(if self.is_ascending { u64::MAX } else { 0 });
        text.into_iter().flat_map(words_of).chain(missing)
    }

    fn number(&self, docs: &[DocId], score: Score) -> f64 {
        let numbers = docs
            .iter()
            .filter_map(|doc| self.run(|script| script.number(*doc, score)));
        match pick_double(numbers, self.mode) {
            // Java sorts every NaN above infinity, whatever its sign.
            Some(number) if number.is_nan() => f64::NAN,
            Some(number) => number,
            None if self.is_ascending => f64::MAX,
            None => f64::MIN,
        }
    }

    fn text(&self, docs: &[DocId], score: Score) -> Option<Arc<str>> {
        let text = |doc: &DocId| {
            self.run(|script| match script.run(*doc, score)? {
                Value::Null => Ok(None),
                Value::Text(text) => Ok(Some(text)),
                other => Ok(Some(other.to_text()?.into())),
            })?
        };
        pick_end(docs.iter().filter_map(text), self.mode)
    }

    fn run<T>(&self, run: impl FnOnce(&mut SegmentScript) -> Result<T>) -> Option<T> {
        if self.failure.is_recorded() {
            return None;
        }
        run(&mut self.script.borrow_mut())
            .map_err(|error| self.failure.record(error))
            .ok()
    }
}

/// Encodes a string as 64-bit words that sort in the same order as the string. Each word holds up
/// to seven bytes and their count, and the last word is never full. So no encoding is a prefix of
/// another. The words can therefore be inverted for a descending sort, or followed by the words of
/// the next sort key.
fn words_of(text: &str) -> impl Iterator<Item = u64> + '_ {
    let full = text.as_bytes().chunks_exact(WORD_BYTES);
    let rest = full.remainder();
    full.chain([rest]).map(|bytes| {
        let mut word = [0; WORD_BYTES + 1];
        word[..bytes.len()].copy_from_slice(bytes);
        word[WORD_BYTES] = bytes.len() as u8 + 1;
        u64::from_be_bytes(word)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_order_strings_in_both_directions_whatever_follows_them() {
        let texts = [
            "",
            "\0",
            "a",
            "abcdef",
            "abcdefg",
            "abcdefg\0",
            "abcdefgh",
            "abcdefghijklmn",
            "abcdefghijklmno",
            "b",
            "é",
        ];
        for pair in texts.windows(2) {
            assert!(
                words_of(pair[0]).chain([u64::MAX]).lt(words_of(pair[1])),
                "{pair:?}"
            );
            assert!(
                words_of(pair[0])
                    .map(|word| !word)
                    .gt(words_of(pair[1]).map(|word| !word).chain([u64::MAX])),
                "{pair:?}"
            );
        }
    }
}
