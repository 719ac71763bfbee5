//! The values of a derived field.
//!
//! What the script emits becomes a small document with that one field, under a mapping of its own.
//! Queries, highlighters and formats then treat it as any other field.

use super::{SegmentScript, ShardScript};
use crate::fetch::source_path::{flattened, values_at};
use crate::query::{MemoryIndex, QueryContext};
use bytes::Bytes;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::json::parse_tree;
use tandem_common::settings::catalogue::{DERIVED_FIELDS, INDEX_DERIVED_FIELDS};
use tandem_common::{Error, Result};
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::DateFormat;
use tandem_mapping::{DerivedField, FieldValue, Mapping, ParseMode};
use tandem_script::{Script, contexts};
use tantivy::{DocId, SegmentReader};

/// How many documents are looked at to infer the type of a subfield.
const SAMPLE_MAX: usize = 150;

/// A derived field, or a subfield of a derived `object`, on one shard.
pub(crate) struct Derived {
    pub(crate) name: String,
    emitter: Emitter,
    type_name: String,
    /// An index without values, whose mapping has only this field.
    pub(crate) template: MemoryIndex,
}

/// The script, and the part of what it emits that is the field.
struct Emitter {
    script: ShardScript,
    path: Option<String>,
    ignore_malformed: bool,
}

impl std::fmt::Debug for Derived {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Derived({}, {:?})", self.name, self.emitter.script)
    }
}

impl QueryContext<'_> {
    /// Finds a derived field. A mapped field of that name comes first, then the search's
    /// definition, then the mapping's.
    pub(crate) fn derived_field<'n>(
        &self,
        name: &'n str,
    ) -> Option<(&DerivedField, Option<&'n str>)> {
        let mapping = self.shard.schema.mapping();
        let found = self
            .derived
            .find(name)
            .or_else(|| self.shard.derived.find(name))?;
        if mapping.resolve(name).is_some() {
            return None;
        }
        Some(found)
    }
}

impl Derived {
    /// Returns `None` if the field is not derived.
    pub(crate) fn find(context: &QueryContext<'_>, name: &str) -> Result<Option<Self>> {
        let Some((field, path)) = context.derived_field(name) else {
            return Ok(None);
        };
        context.check_expensive("[derived field] queries cannot be executed when 'search.allow_expensive_queries' is set to false.")?;
        if context.resolved.refuses_derived || !INDEX_DERIVED_FIELDS.get(context.settings) {
            let settings = format!("'{}' or '{}'", INDEX_DERIVED_FIELDS.key, DERIVED_FIELDS.key);
            return Err(Error::named(
                "exception",
                400,
                format!("[derived field] queries cannot be executed when {settings} is false."),
            ));
        }
        let script = ShardScript::compile(
            context,
            &Script::from_json(&field.script)?,
            &contexts::DERIVED_FIELD,
        )?;
        let emitter = Emitter {
            script,
            path: path.map(str::to_owned),
            ignore_malformed: field.ignore_malformed,
        };
        let type_name = match path {
            None => field.type_name.clone(),
            Some(path) => field
                .properties
                .get(path)
                .cloned()
                .map_or_else(|| emitter.inferred_type(), Ok)?,
        };
        let schema = ShardSchema::derive(Arc::new(field.as_mapping(name, &type_name)?), None);
        let template = MemoryIndex::new(context, Arc::new(schema), vec![without_values()])?;
        Ok(Some(Derived {
            name: name.to_owned(),
            emitter,
            type_name,
            template,
        }))
    }

    pub(crate) fn open(&self, segment: &SegmentReader) -> SegmentScript {
        self.emitter.script.open(segment)
    }

    pub(crate) fn script(&self) -> &ShardScript {
        &self.emitter.script
    }

    /// Returns the values of a document as a source for the template's mapping, and as that mapping
    /// parses them.
    pub(crate) fn read(
        &self,
        script: &mut SegmentScript,
        doc: DocId,
    ) -> Result<(Bytes, Vec<FieldValue>)> {
        let mut values = self.emitter.values(script, doc)?;
        if self.type_name == "date" {
            // The field's own format might misread a number.
            let as_text = |value: Value| {
                value
                    .as_i64()
                    .map_or(value, |millis| DateFormat::default().print(millis).into())
            };
            values = values.into_iter().map(as_text).collect();
        }
        let source = Bytes::from(json!({&self.name: values}).to_string());
        match self.template.index.schema.mapping().parse_document(
            ShardSearcher::TEMPORARY_ID,
            &source,
            ParseMode::Strict,
        ) {
            Ok(parsed) => Ok((
                source,
                parsed.values.into_iter().map(|(_, value)| value).collect(),
            )),
            Err(_) if self.emitter.ignore_malformed => Ok((without_values(), Vec::new())),
            Err(cause) => {
                let reason = format!(
                    "the script of the derived field [{}] emitted a value that is no [{}]",
                    self.name, self.type_name
                );
                Err(Error::IllegalArgument {
                    reason,
                    cause: Some(Box::new(cause)),
                })
            }
        }
    }
}

/// The source of a document for which nothing was emitted.
pub(crate) fn without_values() -> Bytes {
    Bytes::from_static(b"{}")
}

impl Emitter {
    fn values(&self, script: &mut SegmentScript, doc: DocId) -> Result<Vec<Value>> {
        let outcome = script.run(doc, 0.0);
        let emitted = script.document.take_emitted();
        outcome?;
        let Some(path) = &self.path else {
            return Ok(emitted);
        };
        let mut values = Vec::new();
        for object in &emitted {
            let text = object
                .as_str()
                .map_or_else(|| object.to_string(), str::to_owned);
            let at_path = parse_tree(text.as_bytes()).and_then(|root| {
                root.to_value()?;
                flattened(values_at(&root, path), |_| false)
                    .into_iter()
                    .map(|node| node.to_value())
                    .collect::<Result<Vec<_>>>()
            });
            values.extend(if self.ignore_malformed {
                at_path.unwrap_or_default()
            } else {
                at_path?
            });
        }
        Ok(values)
    }

    /// The type that dynamic mapping gives to the first value found.
    fn inferred_type(&self) -> Result<String> {
        let mut left = SAMPLE_MAX;
        for segment in self.script.shard.searcher.segment_readers() {
            let mut script = self.script.open(segment);
            for doc in segment.doc_ids_alive().take(left) {
                left -= 1;
                // The search may never look at this document, so its error does not count.
                let Some(value) = self
                    .values(&mut script, doc)
                    .unwrap_or_default()
                    .into_iter()
                    .next()
                else {
                    continue;
                };
                let parsed = Mapping::default().parse_document(
                    "",
                    json!({"value": value}).to_string().as_bytes(),
                    ParseMode::Strict,
                )?;
                if let Some(name) = parsed
                    .dynamic_update
                    .as_ref()
                    .and_then(|update| update["properties"]["value"]["type"].as_str())
                {
                    return Ok(name.to_owned());
                }
            }
        }
        Ok("keyword".to_owned())
    }
}
