//! A document in a pipeline, and access to its fields by dotted paths.
//!
//! As in OpenSearch, the metadata are entries of the same map as the fields. That map is the `ctx`
//! of scripts.

use bytes::Bytes;
use std::sync::Arc;
use tandem_common::budget::{self, Allowance};
use tandem_common::env::clock;
use tandem_common::json::{self, Node};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_mapping::ParseMode;
use tandem_script::Value;
use tandem_state::{ClusterState, index_names};

/// The key of what Tandem adds to the results of OpenSearch's processors.
const NOTES: &str = "tandem";
/// The keys of the metadata.
pub(crate) const METADATA: [&str; 7] = [
    "_index",
    "_id",
    "_routing",
    "_version",
    "_version_type",
    "_if_seq_no",
    "_if_primary_term",
];

/// The metadata of a document.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// `_index`.
    pub index: String,
    /// `_id`.
    pub id: Option<String>,
    /// `_routing`.
    pub routing: Option<String>,
    /// `_version`.
    pub version: Option<i64>,
    /// `_version_type`.
    pub version_type: Option<String>,
    /// `_if_seq_no`.
    pub if_seq_no: Option<i64>,
    /// `_if_primary_term`.
    pub if_primary_term: Option<i64>,
}

/// A document in a pipeline.
pub struct Document {
    /// The source and the metadata.
    pub(crate) fields: Value,
    /// `_ingest`.
    pub(crate) ingest: Value,
    pub(crate) scripts: Arc<StoredScripts>,
    /// What its processors have allocated.
    allowance: Allowance,
    /// The maps in it that have [`NOTES`].
    annotated: Vec<Value>,
}

impl Document {
    /// Parses a source.
    ///
    /// # Errors
    /// The source is not a JSON object.
    pub fn parse_source(source: &[u8]) -> Result<Node<'_>> {
        if source.trim_ascii_start().first() != Some(&b'{') {
            let reason = "Compressor detection can only be called on some xcontent bytes or compressed xcontent bytes".to_owned();
            return Err(Error::NotXContent { reason });
        }
        json::parse_tree(source).map_err(|cause| Error::Parse {
            reason: "Failed to parse content to map".into(),
            cause: Some(Box::new(cause)),
        })
    }

    /// Creates a document from a source.
    ///
    /// # Errors
    /// The source is not an object.
    pub fn new(source: &Node<'_>, metadata: &Metadata, state: &ClusterState) -> Result<Document> {
        let fields = Value::from_node(source);
        let ingest = Value::new_map();
        fields.set_entry("_index", metadata.index.as_str().into())?;
        fields.set_entry("_id", metadata.id.as_deref().into())?;
        let optional: [Value; 5] = [
            metadata.routing.as_deref().into(),
            metadata.version.into(),
            metadata.version_type.as_deref().into(),
            metadata.if_seq_no.into(),
            metadata.if_primary_term.into(),
        ];
        for (key, value) in METADATA[2..]
            .iter()
            .zip(optional)
            .filter(|(_, value)| !value.is_null())
        {
            fields.set_entry(key, value)?;
        }
        ingest.set_entry("timestamp", Value::date_millis(clock::wall_millis()))?;
        Ok(Document {
            fields,
            ingest,
            scripts: Arc::clone(&state.scripts),
            allowance: Allowance::UNUSED,
            annotated: Vec::new(),
        })
    }

    /// Returns `_index`.
    ///
    /// # Errors
    /// It is missing or not a string.
    pub fn index(&self) -> Result<String> {
        let index = self.fields.get("_index").unwrap_or_default();
        index
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| Error::illegal_argument("metadata field [_index] must be a string"))
    }

    /// Removes the metadata from the fields.
    ///
    /// # Errors
    /// One of them has a wrong type.
    pub fn take_metadata(&mut self) -> Result<Metadata> {
        let index = self.index()?;
        self.fields.remove_entry("_index");
        let take = |key: &str| {
            self.fields
                .remove_entry(key)
                .filter(|value| !value.is_null())
        };
        let text = |key: &str| match take(key) {
            Some(value) if value.as_str().is_none() && value.as_i64().is_none() => {
                Err(cannot_cast(key, &value, STRING))
            }
            value => value.map(|value| value.to_text()).transpose(),
        };
        let number = |key: &str| {
            let read = |value: Value| {
                value
                    .as_i64()
                    .or_else(|| value.as_str()?.parse().ok())
                    .ok_or_else(|| cannot_cast(key, &value, NUMBER))
            };
            take(key).map(read).transpose()
        };
        Ok(Metadata {
            index,
            id: text("_id")?,
            routing: text("_routing")?,
            version: number("_version")?,
            version_type: text("_version_type")?,
            if_seq_no: number("_if_seq_no")?,
            if_primary_term: number("_if_primary_term")?,
        })
    }

    /// Serializes the fields as JSON. A number that is unchanged from `original` keeps its original
    /// text.
    ///
    /// # Errors
    /// The document is too large, or a script has stored an object that JSON cannot represent.
    pub fn source(&self, original: Option<&Node<'_>>) -> Result<Bytes> {
        self.fields.to_source(original).map(Bytes::from)
    }

    /// Like [`Document::source`], without Tandem's notes if the mapping of `index` refuses the
    /// document with them.
    ///
    /// # Errors
    /// As for [`Document::source`].
    pub fn source_for(
        &self,
        state: &ClusterState,
        index: &str,
        original: &Node<'_>,
    ) -> Result<Bytes> {
        let source = self.source(Some(original))?;
        let is_refused = || {
            index_names::write_index(state, index).is_ok_and(|index| {
                index
                    .mapping
                    .parse_document("id", &source, ParseMode::Strict)
                    .is_err()
            })
        };
        if self.annotated.is_empty() || !is_refused() {
            return Ok(source);
        }
        for map in &self.annotated {
            map.remove_entry(NOTES);
        }
        self.source(Some(original))
    }

    /// Adds a note to a map that is or becomes a part of the document.
    pub(crate) fn annotate(&mut self, map: &Value, key: &str, text: &str) -> Result<()> {
        let notes = Value::new_map();
        notes.set_entry(key, text.into())?;
        self.annotated.push(map.clone());
        map.set_entry(NOTES, notes)
    }

    /// Counts memory that a processor has allocated.
    pub(crate) fn charge(&mut self, bytes: usize) -> Result<()> {
        self.allowance = self.allowance.plus(bytes);
        if self.allowance.is_exceeded() {
            let reason = format!(
                "the processors of the document have exceeded their limit of [{}] bytes of memory",
                Allowance::BYTES_MAX
            );
            return Err(Error::illegal_argument(reason));
        }
        Ok(())
    }

    /// Returns the map in which a path starts, the keys that lead to its parent, and its last key.
    fn locate<'p>(
        &self,
        path: &'p str,
    ) -> Result<(Value, impl Iterator<Item = &'p str> + use<'p>, &'p str)> {
        if path.is_empty() {
            return Err(Error::illegal_argument("path cannot be null nor empty"));
        }
        let (root, rest) = match path.strip_prefix("_ingest.") {
            Some(rest) => (&self.ingest, rest),
            None => (&self.fields, path.strip_prefix("_source.").unwrap_or(path)),
        };
        let rest = rest.trim_end_matches('.');
        if rest.is_empty() {
            return Err(Error::illegal_argument(format!(
                "path [{path}] is not valid"
            )));
        }
        let (parents, last) = rest
            .rsplit_once('.')
            .map_or((None, rest), |(parents, last)| (Some(parents), last));
        Ok((
            root.clone(),
            parents.into_iter().flat_map(|parents| parents.split('.')),
            last,
        ))
    }

    /// Returns a field, or `None` if it is missing.
    pub(crate) fn find(&self, path: &str) -> Option<Value> {
        let (root, parents, last) = self.locate(path).ok()?;
        parents
            .chain([last])
            .try_fold(root, |parent, key| match parent.list_length() {
                Some(_) => parent.item_at(key.parse().ok()?),
                None if parent.is_map() => parent.get(key),
                None => None,
            })
    }

    /// Returns a field, or an error that names the missing part of the path.
    pub(crate) fn get(&self, path: &str) -> Result<Value> {
        let (root, parents, last) = self.locate(path)?;
        parents
            .chain([last])
            .try_fold(root, |parent, key| child(&parent, key, path))
    }

    /// Sets a field, creating any missing parent maps.
    ///
    /// # Errors
    /// A parent is not a map, or the document has grown too large.
    pub fn set(&mut self, path: &str, value: Value) -> Result<()> {
        self.charge(value.estimated_bytes()?)?;
        self.put(path, value)
    }

    /// Like [`Document::set`], for a value whose memory is already charged or that was already part
    /// of the document.
    pub(crate) fn put(&mut self, path: &str, value: Value) -> Result<()> {
        self.charge(path.len())?;
        let (mut parent, parents, last) = self.locate(path)?;
        for key in parents {
            if parent.is_map() && parent.get(key).is_none() {
                self.charge(MAP_BYTES)?;
                parent.set_entry(key, Value::new_map())?;
            }
            parent = child(&parent, key, path)?;
        }
        if parent.is_map() {
            return parent.set_entry(last, value);
        }
        let kind = match parent.list_length() {
            Some(length) => return parent.set_item(position(last, length, path)?, value),
            None if parent.is_null() => "null parent".to_owned(),
            None => format!("parent object of type [{}]", class_of(&parent)),
        };
        Err(Error::illegal_argument(format!(
            "cannot set [{last}] with {kind} as part of path [{path}]"
        )))
    }

    /// Appends values to a field, converting it to a list. A single value stays a scalar if all new
    /// values are skipped as duplicates.
    pub(crate) fn append(
        &mut self,
        path: &str,
        values: Vec<Value>,
        duplicates: Duplicates,
    ) -> Result<()> {
        let Some(known) = self.find(path) else {
            return self.set(path, Value::list(values)?);
        };
        let is_list = known.list_length().is_some();
        let list = if is_list {
            known
        } else {
            Value::list(vec![known])?
        };
        for value in values {
            budget::spend(if duplicates == Duplicates::Keep {
                1
            } else {
                list.list_length().unwrap_or(1)
            });
            if duplicates == Duplicates::Keep || !list.has_item(&value) {
                self.charge(value.estimated_bytes()?)?;
                list.push_item(value)?;
            }
        }
        if is_list || (duplicates == Duplicates::Skip && list.list_length() == Some(1)) {
            Ok(())
        } else {
            self.put(path, list)
        }
    }

    /// Removes a field, and returns it.
    pub(crate) fn remove(&mut self, path: &str) -> Option<Value> {
        let (root, mut parents, last) = self.locate(path).ok()?;
        let parent = parents
            .try_fold(root, |parent, key| child(&parent, key, path))
            .ok()?;
        if parent.is_map() {
            parent.remove_entry(last)
        } else {
            parent.remove_item(last.parse().ok()?)
        }
    }
}

/// What [`Document::append`] does with a value that the field already has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Duplicates {
    Keep,
    Skip,
}

/// The estimated memory of a map with one entry.
const MAP_BYTES: usize = 256;
pub(crate) const STRING: &str = "java.lang.String";
const NUMBER: &str = "java.lang.Number";

fn child(parent: &Value, key: &str, path: &str) -> Result<Value> {
    let reason = match parent.list_length() {
        Some(length) => {
            return Ok(parent
                .item_at(position(key, length, path)?)
                .unwrap_or_default());
        }
        None if parent.is_null() => format!("cannot resolve [{key}] from null"),
        None if !parent.is_map() => format!(
            "cannot resolve [{key}] from object of type [{}]",
            class_of(parent)
        ),
        None => match parent.get(key) {
            Some(value) => return Ok(value),
            None => format!("field [{key}] not present"),
        },
    };
    Err(Error::illegal_argument(format!(
        "{reason} as part of path [{path}]"
    )))
}

fn position(key: &str, length: usize, path: &str) -> Result<usize> {
    let number: i32 = key.parse().map_err(|_| Error::IllegalArgument {
        reason: format!(
            "[{key}] is not an integer, cannot be used as an index as part of path [{path}]"
        ),
        cause: Some(Box::new(Error::NumberFormat {
            input: key.to_owned(),
        })),
    })?;
    usize::try_from(number).ok().filter(|position| *position < length).ok_or_else(|| {
        Error::illegal_argument(format!("[{number}] is out of bounds for array with length [{length}] as part of path [{path}]"))
    })
}

/// Returns the Java class that a value has in OpenSearch.
pub(crate) fn class_of(value: &Value) -> &'static str {
    if value.is_map() {
        "java.util.HashMap"
    } else {
        value.class_name()
    }
}

/// Returns the error for a field that cannot be cast to a Java class.
pub(crate) fn cannot_cast(path: &str, value: &Value, class: &str) -> Error {
    Error::illegal_argument(format!(
        "field [{path}] of type [{}] cannot be cast to [{class}]",
        class_of(value)
    ))
}
