//! `text_chunking`: splits texts into lists of passages.

mod algorithm;

use super::{Change, change, fail};
use crate::Document;
use crate::config::{Config, plain_text};
use algorithm::Algorithm;
use serde_json::{Map, Value as Json};
use std::sync::Arc;
use tandem_common::json::Options;
use tandem_common::{Result, budget};
use tandem_script::Value;

/// The deepest nesting of objects that `field_map` is followed into.
const DEPTH_MAX: usize = 20;
/// The memory of a passage or a list, without its text.
const VALUE_BYTES: usize = 48;

struct TextChunking {
    field_map: Map<String, Json>,
    algorithm: Algorithm,
    ignore_missing: bool,
}

/// The texts of one input field, none of them empty, and where their passages go.
struct InputField {
    texts: Vec<Arc<str>>,
    parent: Value,
    target: String,
}

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field_map = config
        .present("field_map", config.map("field_map")?)?
        .clone();
    let algorithm = Algorithm::read(config.present("algorithm", config.map("algorithm")?)?)?;
    let chunking = TextChunking {
        field_map,
        algorithm,
        ignore_missing: config.flag("ignore_missing")?,
    };
    change(move |document| chunking.run(document))
}

impl TextChunking {
    fn run(&self, document: &mut Document) -> Result<()> {
        let mut inputs = Vec::new();
        self.collect_inputs(&document.fields, &self.field_map, 1, &mut inputs)?;
        let mut texts_left: usize = inputs.iter().map(|input| input.texts.len()).sum();
        let mut chunks_left = self.algorithm.chunks_max;
        for input in inputs {
            let mut chunks = Vec::new();
            for text in &input.texts {
                texts_left -= 1;
                // Every text gets one passage, also beyond the limit.
                for range in self
                    .algorithm
                    .passages(text, chunks_left.saturating_sub(texts_left).max(1))
                {
                    budget::tick();
                    document.charge(VALUE_BYTES + range.len())?;
                    chunks.push(Value::from(text.get(range).unwrap_or_default()));
                    chunks_left = chunks_left.saturating_sub(1);
                }
            }
            document.charge(VALUE_BYTES + input.target.len())?;
            input
                .parent
                .set_entry(&input.target, Value::list(chunks)?)?;
        }
        Ok(())
    }

    fn collect_inputs(
        &self,
        parent: &Value,
        field_map: &Map<String, Json>,
        depth: usize,
        inputs: &mut Vec<InputField>,
    ) -> Result<()> {
        for (name, target) in field_map {
            budget::tick();
            let value = parent.get(name).unwrap_or_default();
            if value.is_null() && (self.ignore_missing || target.is_object()) {
                continue;
            }
            let Json::Object(inner) = target else {
                inputs.push(InputField {
                    texts: texts_in(name, value)?,
                    parent: parent.clone(),
                    target: plain_text(target),
                });
                continue;
            };
            if depth >= DEPTH_MAX {
                return fail(format!(
                    "map type field [{name}] reaches max depth limit, cannot process it"
                ));
            }
            for object in value
                .items()
                .unwrap_or_else(|| vec![value])
                .iter()
                .filter(|object| object.is_map())
            {
                self.collect_inputs(object, inner, depth + 1, inputs)?;
            }
        }
        Ok(())
    }
}

fn texts_in(name: &str, value: Value) -> Result<Vec<Arc<str>>> {
    let items = match value.items() {
        Some(items) => items,
        None if value.is_null() => Vec::new(),
        None if value.as_str().is_some() => vec![value],
        None => {
            return fail(format!(
                "map type field [{name}] is neither string nor nested type, cannot process it"
            ));
        }
    };
    budget::spend(items.len());
    let texts = items
        .into_iter()
        .filter(|item| item.as_str() != Some(""))
        .map(|item| match item {
            Value::Text(text) => Ok(text),
            Value::Null => fail(format!(
                "list type field [{name}] has null, cannot process it"
            )),
            _ => fail(format!(
                "list type field [{name}] has non string value, cannot process it"
            )),
        });
    texts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Metadata;
    use serde_json::json;
    use tandem_state::ClusterState;

    fn chunked(options: &Json, source: &Json) -> Result<Json> {
        let run = build(&mut Config::new(options.as_object().unwrap(), None))?;
        let source = source.to_string();
        let mut document = Document::new(
            &Document::parse_source(source.as_bytes())?,
            &Metadata::default(),
            &ClusterState::default(),
        )?;
        run(&mut document)?;
        document.fields.to_json()
    }

    #[test]
    fn the_texts_of_a_document_share_the_limit_of_chunks() {
        let mut options = json!({"field_map": {"parts": {"text": "chunks"}}, "algorithm": {"delimiter": {"delimiter": ".", "max_chunk_limit": 4}}});
        let source = json!({"parts": [{"text": ["a.b.c", "", "d.e"]}, {}, {"text": "f.g"}]});
        let result = chunked(&options, &source).unwrap();
        assert_eq!(result["parts"][0]["chunks"], json!(["a.", "b.c", "d.e"]));
        assert_eq!(result["parts"][1], json!({"chunks": []}));
        assert_eq!(result["parts"][2]["chunks"], json!(["f.g"]));
        options["ignore_missing"] = true.into();
        assert_eq!(chunked(&options, &source).unwrap()["parts"][1], json!({}));
        for text in [json!(1), json!(["a", null]), json!([["a"]])] {
            assert!(
                chunked(&options, &json!({"parts": {"text": text}})).is_err(),
                "{text}"
            );
        }
    }
}
