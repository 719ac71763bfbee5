//! `script_fields`: values that scripts compute for each hit.

use super::{SegmentScript, ShardScript};
use crate::query::{QueryContext, parsing_at};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::HashMap;
use tandem_common::json::Node;
use tandem_common::settings::catalogue::MAX_SCRIPT_FIELDS;
use tandem_common::{Error, Result};
use tandem_script::{Script, contexts};
use tantivy::DocId;

/// The `script_fields` of a search.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScriptFields(Vec<ScriptField>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct ScriptField {
    name: String,
    script: Script,
    ignore_failure: bool,
}

impl ScriptField {
    fn read(name: &str, node: &Node<'_>) -> Result<Self> {
        if !node.is_object() {
            return Err(parsing_at(
                node.location,
                format!(
                    "Expected [START_OBJECT] in [{name}] but found [{}]",
                    node.kind_name()
                ),
            ));
        }
        let mut script = None;
        let mut ignore_failure = false;
        for field in node.fields() {
            match field? {
                ("script", value) if !value.is_array() => script = Some(Script::parse(value)?),
                ("ignore_failure", value) => ignore_failure = value.flag()?,
                (key, value) => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unknown key for a {} in [{key}].", value.kind_name()),
                    ));
                }
            }
        }
        let script = script.ok_or_else(|| {
            parsing_at(
                node.close,
                format!("the script field [{name}] requires a [script]"),
            )
        })?;
        Ok(ScriptField {
            name: name.to_owned(),
            script,
            ignore_failure,
        })
    }
}

impl ScriptFields {
    pub(crate) fn read(node: &Node<'_>) -> Result<Self> {
        node.fields()
            .map(|field| field.and_then(|(name, node)| ScriptField::read(name, node)))
            .collect::<Result<_>>()
            .map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn to_json(&self) -> Value {
        let entry = |field: &ScriptField| {
            (
                field.name.clone(),
                json!({"script": field.script.to_json(), "ignore_failure": field.ignore_failure}),
            )
        };
        self.0.iter().map(entry).collect()
    }

    /// # Errors
    /// A script does not compile, or there are more than `index.max_script_fields`.
    pub(crate) fn compile(&self, context: &QueryContext<'_>) -> Result<FieldScripts> {
        let count = self.0.len();
        let limit = MAX_SCRIPT_FIELDS.get(context.settings);
        if count > limit {
            return Err(Error::illegal_argument(format!(
                "Trying to retrieve too many script_fields. Must be less than or equal to: [{limit}] but was [{count}]. \
                 This limit can be set by changing the [index.max_script_fields] index level setting."
            )));
        }
        let compile = |field: &ScriptField| {
            let script = ShardScript::compile(context, &field.script, &contexts::FIELD)?;
            Ok(FieldScript {
                name: field.name.clone(),
                ignore_failure: field.ignore_failure,
                script,
                segments: HashMap::new(),
            })
        };
        self.0
            .iter()
            .map(compile)
            .collect::<Result<_>>()
            .map(FieldScripts)
    }
}

/// The compiled `script_fields` for one shard.
pub(crate) struct FieldScripts(Vec<FieldScript>);

struct FieldScript {
    name: String,
    ignore_failure: bool,
    script: ShardScript,
    segments: HashMap<u32, SegmentScript>,
}

impl FieldScripts {
    /// Adds the values for one hit to its `fields`. If `source` is not given, it is loaded when a
    /// script needs it.
    pub(crate) fn add_to(
        &mut self,
        fields: &mut Map<String, Value>,
        segment: u32,
        doc: DocId,
        source: Option<&[u8]>,
    ) -> Result<()> {
        let source = if self.0.is_empty() {
            None
        } else {
            source.map(Bytes::copy_from_slice)
        };
        for FieldScript {
            name,
            ignore_failure,
            script,
            segments,
        } in &mut self.0
        {
            let script = segments
                .entry(segment)
                .or_insert_with(|| script.open(script.shard.searcher.segment_reader(segment)));
            script.document.source.clone_from(&source);
            let values = match script
                .run(doc, 0.0)
                .and_then(|value| value.to_json().map(|json| (json, value.is_array())))
            {
                // The elements of a collection become the field's values, but an array counts as
                // one value.
                Ok((Value::Array(values), false)) => values,
                Ok((value, _)) => vec![value],
                Err(_) if *ignore_failure => continue,
                Err(error) => return Err(error),
            };
            if !values.is_empty() {
                fields.entry(name.as_str()).or_insert(Value::Array(values));
            }
        }
        Ok(())
    }
}
