//! Mappings: field types, document parsing, dynamic mapping and merging.
//!
//! - *What it is*: the mapping of one index, as plain data without tantivy or I/O.
//! - *Types to know*: [`Mapping`], [`LeafField`], [`ParsedDocument`], [`MappingRules`].
//! - **Invariants**: a field never changes its type, and keeps the mapping version that added it.
//!   Leaf fields are numbered in the order in which they were added, and no number is reused.
//! - *How it fails*: [`tandem_common::Error::MapperParsing`] for a bad mapping or document,
//!   [`tandem_common::Error::IllegalArgument`] for a mapping that conflicts with the existing one.
//! - *How it is tested*: table tests.
#![warn(missing_docs)]

mod capabilities;
pub mod compose;
mod definition;
mod derived;
mod disable_objects;
pub mod distance;
mod document;
mod dynamic;
mod feature_level;
mod field_mapping;
pub mod field_types;
pub mod geometry;
mod leaf;
mod merge;
mod narrow;
mod parameter_values;
mod paths;
mod render;
mod rules;
mod shared;
mod star_tree;
mod timestamp;

pub use capabilities::FieldCapability;
pub use derived::{DerivedField, DerivedFields};
pub use document::DocumentLimits;
pub use feature_level::{
    PLAIN_PATH_BYTES_MAX, is_loosely_written, level_3_feature, level_12_feature, plugin_analyzers,
};
pub use field_types::{FieldType, RangeBounds};
pub use leaf::{IndexOptions, LeafField, LeafOptions};
pub use rules::{ANALYSIS_LANGUAGES, ANALYZERS_ADDED, ANALYZERS_BUILT_IN, MappingRules};
pub use timestamp::{TIMESTAMP_FIELD, timestamp_layers};

use indexmap::IndexMap;
use paths::NodeRef;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::sync::Arc;
use tandem_common::settings::token_rule::TokenRule;

/// The mapping of an index at one version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Mapping {
    /// Incremented by each change; 0 before the first.
    pub version: u64,
    /// Every leaf, by its number.
    leaves: Vec<LeafField>,
    /// The objects and fields, by name.
    root: ObjectNode,
    /// The root-level options next to `properties`.
    options: RootOptions,
    /// Index-level defaults for parsing values.
    #[serde(default)]
    value_defaults: ValueDefaults,
    /// Whether tokens at one position count once in the length of a field, as in Lucene. Indices
    /// from before feature level 7 count each. It never changes, or equal documents would score
    /// differently, and is kept here because the mapping goes wherever the segments go.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    discounts_overlaps: bool,
    /// The rule for tokens, which is kept in the same way.
    #[serde(default, skip_serializing_if = "TokenRule::is_original")]
    token_rule: TokenRule,
    /// Whether the segments have the vector format of feature level 12. It is kept in the same way.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    compact_vectors: bool,
}

/// Defaults for fields that do not set these options, taken from the index settings at creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValueDefaults {
    /// `index.mapping.ignore_malformed`: malformed values are skipped.
    pub ignore_malformed: bool,
    /// `index.mapping.coerce`: strings are converted to numbers, and fractions are truncated for
    /// integer fields.
    pub coerce: bool,
    /// `index.knn`: vectors are searched through graphs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub knn: bool,
}

impl Default for ValueDefaults {
    fn default() -> Self {
        ValueDefaults {
            ignore_malformed: false,
            coerce: true,
            knn: false,
        }
    }
}

/// The root-level options of a mapping. `None` means unset.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct RootOptions {
    meta: Option<Value>,
    routing_required: bool,
    field_names_enabled: Option<bool>,
    source_enabled: Option<bool>,
    source_includes: Vec<String>,
    source_excludes: Vec<String>,
    dynamic_date_formats: Option<Vec<String>>,
    dynamic_templates: Option<Vec<Value>>,
    date_detection: Option<bool>,
    numeric_detection: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    timestamp_field: Option<String>,
    #[serde(default, skip_serializing_if = "DerivedFields::is_empty")]
    derived: DerivedFields,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    composite: Option<Value>,
}

/// How unmapped fields are handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Dynamic {
    /// Add them to the mapping.
    True,
    /// Keep them in `_source` without indexing them.
    False,
    /// Reject the document.
    Strict,
    /// Reject the document unless a dynamic template matches.
    StrictAllowTemplates,
    /// Keep them in `_source` without indexing them, unless a dynamic template matches.
    FalseAllowTemplates,
}

impl Dynamic {
    fn name(self) -> &'static str {
        match self {
            Dynamic::True => "true",
            Dynamic::False => "false",
            Dynamic::Strict => "strict",
            Dynamic::StrictAllowTemplates => "strict_allow_templates",
            Dynamic::FalseAllowTemplates => "false_allow_templates",
        }
    }
}

/// An object: fields under a common name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct ObjectNode {
    /// `None` inherits from the parent.
    dynamic: Option<Dynamic>,
    /// Whether the object's fields are parsed.
    enabled: bool,
    /// `disable_objects`, if it was given. If it is true, all children are fields, and their names
    /// may have dots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    disable_objects: Option<bool>,
    /// Set for the `nested` type.
    nested: Option<Nested>,
    /// The mapping version that added it.
    since_version: u64,
    /// Sorted by name. Hashed, because every key of every document is looked up.
    children: IndexMap<String, Node, foldhash::fast::RandomState>,
}

/// The options of a `nested` object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Nested {
    /// Whether the values are also indexed in the parent document.
    include_in_parent: bool,
    /// Whether the values are also indexed in the root document.
    include_in_root: bool,
}

impl Default for ObjectNode {
    fn default() -> Self {
        ObjectNode {
            dynamic: None,
            enabled: true,
            disable_objects: None,
            nested: None,
            since_version: 0,
            children: IndexMap::default(),
        }
    }
}

/// A node of the mapping tree.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Node {
    /// Fields under a common name.
    Object(ObjectNode),
    /// A field.
    Field(FieldNode),
}

/// A field's leaf number and its multi-fields. The type and options are in the `LeafField`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct FieldNode {
    leaf: u32,
    fields: BTreeMap<String, FieldNode>,
}

/// How strictly a document is parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseMode {
    /// On the primary, before the operation is sequenced. Invalid values are errors, and new fields
    /// are reported.
    Strict,
    /// For applying a translog operation under the mapping version recorded with it. Never fails:
    /// invalid values are skipped and listed as ignored, and fields newer than that version count
    /// as unmapped.
    Replay(u64),
    /// For stored fields. Like `Replay`, but all mapped fields count, and values keep their
    /// original precision.
    Stored,
}

/// A value ready for indexing. Documents have many values, so the large, rare variants are boxed.
#[derive(Clone, Debug, PartialEq)]
pub enum FieldValue {
    /// Text to analyze, or a keyword.
    Text(String),
    /// An integer, or a date in epoch milliseconds.
    Long(i64),
    /// A floating-point number.
    Double(f64),
    /// True or false.
    Bool(bool),
    /// An unsigned integer, or a geo point encoded in 64 bits.
    Unsigned(u64),
    /// An IP address.
    Ip(Ipv6Addr),
    /// The tokens of all values of a field, already analyzed.
    Words(Vec<PositionedToken>),
    /// Follows the values of a multi-valued text field: the position gap between them.
    PositionGap(usize),
    /// A leaf of a flat object, with its path.
    Flat(String),
    /// An input of a `completion` field.
    Suggestion(Box<Suggestion>),
    /// The bounds of a range.
    Range(Box<RangeBounds>),
    /// A vector, shape or stored query, encoded as consecutive values of a column.
    Packed(Box<[u64]>),
}

/// An input of a `completion` field.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Suggestion {
    /// The text.
    pub input: String,
    /// The weight that ranks the suggestion.
    pub weight: u32,
    /// The indexed terms, one for each combination of synonyms; empty until the input has been
    /// analyzed.
    pub entries: Vec<String>,
    /// Its encoded context values. Each term is indexed once per context value, with that value as
    /// its prefix.
    pub contexts: Vec<String>,
}

/// A token with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PositionedToken {
    /// The term text.
    pub text: String,
    /// The position, from 0.
    pub position: usize,
    /// The position length.
    pub length: usize,
}

/// A parsed document: the values of its leaves.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ParsedDocument {
    /// Pairs of leaf number and value, in source order. A leaf may occur several times.
    pub values: Vec<(u32, FieldValue)>,
    /// The nested documents, children before their parents.
    pub nested: Vec<NestedDocument>,
    /// Paths whose values were left out (`_ignored`).
    pub ignored: Vec<String>,
    /// The document's `_doc_count`, if it has one.
    pub doc_count: Option<i64>,
    /// The join field in which the document names a parent.
    pub child_in: Option<Arc<str>>,
    /// The mapping update (`{"properties": …}`) required to index this document. If set, `values`
    /// refers to the extended mapping, not the current one: parse the document again after the
    /// update is applied.
    pub dynamic_update: Option<Value>,
}

/// One value of a nested object.
#[derive(Clone, Debug, PartialEq)]
pub struct NestedDocument {
    /// The path of the object.
    pub path: Arc<str>,
    /// As in [`ParsedDocument`].
    pub values: Vec<(u32, FieldValue)>,
}

/// The result of resolving a path.
#[derive(Clone, Copy, Debug)]
pub enum Resolved<'a> {
    /// A field or sub-field, with its number.
    Leaf(u32, &'a LeafField),
    /// An object with fields below it.
    Object,
}

impl Mapping {
    /// The fields whose malformed values in `source` were ignored, as `_ignored` lists them.
    pub fn ignored_in(&self, source: &[u8]) -> Vec<String> {
        let is_lenient = |leaf: &LeafField| {
            leaf.options()
                .ignore_malformed
                .unwrap_or(self.value_defaults.ignore_malformed)
        };
        if !self.leaves.iter().any(is_lenient) {
            return Vec::new();
        }
        let mut ignored = self
            .parse_document("", source, ParseMode::Stored)
            .unwrap_or_default()
            .ignored;
        ignored.retain(|path| self.field(path).is_some_and(|(_, leaf)| is_lenient(leaf)));
        ignored
    }

    /// Every leaf, by its number.
    pub fn leaves(&self) -> &[LeafField] {
        &self.leaves
    }

    /// Whether tokens at one position count once in the length of a field.
    pub fn discounts_overlaps(&self) -> bool {
        self.discounts_overlaps
    }

    /// Returns a copy for an index that counts field lengths as given.
    pub fn discounting_overlaps(&self, discounts_overlaps: bool) -> Mapping {
        Mapping {
            discounts_overlaps,
            ..self.clone()
        }
    }

    /// The rule by which the index makes tokens.
    pub fn token_rule(&self) -> TokenRule {
        self.token_rule
    }

    /// Returns the mapping for an index with this rule for tokens.
    pub fn with_token_rule(self, token_rule: TokenRule) -> Mapping {
        Mapping { token_rule, ..self }
    }

    /// Whether it has a `knn_vector` field.
    pub fn has_vectors(&self) -> bool {
        self.leaves
            .iter()
            .any(|leaf| leaf.field_type == FieldType::KnnVector)
    }

    /// Whether vectors are cut out of the stored source, and may be quantized. Release 0.11 cannot
    /// read such segments.
    pub fn compact_vectors(&self) -> bool {
        self.compact_vectors
    }

    /// Returns the mapping for an index with or without [compact vectors](Self::compact_vectors).
    pub fn with_compact_vectors(self, compact_vectors: bool) -> Mapping {
        Mapping {
            compact_vectors,
            ..self
        }
    }

    /// Returns a copy with the rules of `other` for field lengths and tokens. It has compact
    /// vectors if either has, because a resync may leave a follower with segments of both.
    pub fn with_rules_of(&self, other: &Mapping) -> Mapping {
        self.discounting_overlaps(other.discounts_overlaps)
            .with_token_rule(other.token_rule)
            .with_compact_vectors(self.compact_vectors || other.compact_vectors)
    }

    /// The leaf with this number.
    pub fn leaf(&self, number: u32) -> Option<&LeafField> {
        self.leaves.get(usize::try_from(number).ok()?)
    }

    /// Resolves `path` to a field or object, following aliases. Multi-fields are addressed as
    /// `title.keyword`.
    pub fn resolve(&self, path: &str) -> Option<Resolved<'_>> {
        // The parent ids of a join field are leaves outside the tree.
        self.resolve_in_tree(path).or_else(|| {
            path.contains('#')
                .then(|| self.resolve_field(path))
                .flatten()
        })
    }

    fn resolve_in_tree(&self, path: &str) -> Option<Resolved<'_>> {
        let NodeRef::Field(field) = self.root.find(path)? else {
            return Some(Resolved::Object);
        };
        let leaf = self.leaf(field.leaf)?;
        match leaf.alias_target() {
            None => Some(Resolved::Leaf(field.leaf, leaf)),
            // An alias never points to another alias.
            Some(target) => self.resolve_field(target),
        }
    }

    /// Returns the node of the field or multi-field at `path`, following an alias.
    fn field_node(&self, path: &str) -> Option<&FieldNode> {
        let NodeRef::Field(field) = self.root.find(path)? else {
            return None;
        };
        // An alias never points to another alias.
        self.leaf(field.leaf)?
            .alias_target()
            .map_or(Some(field), |target| self.field_node(target))
    }

    /// Returns the path of the parent, if `path` is that of a multi-field. Under `disable_objects`,
    /// `a` and `a.b` may be unrelated.
    pub fn multi_field_parent<'p>(&self, path: &'p str) -> Option<&'p str> {
        let (parent, name) = path.rsplit_once('.')?;
        self.field_node(parent)?
            .fields
            .contains_key(name)
            .then_some(parent)
    }

    /// Returns the non-alias field at `path`.
    fn resolve_field(&self, path: &str) -> Option<Resolved<'_>> {
        let number = u32::try_from(
            self.leaves
                .iter()
                .position(|leaf| *leaf.path == *path && leaf.field_type != FieldType::Alias)?,
        )
        .ok()?;
        self.leaf(number).map(|leaf| Resolved::Leaf(number, leaf))
    }

    /// Returns the field or multi-field at `path`, following aliases.
    pub fn field(&self, path: &str) -> Option<(u32, &LeafField)> {
        match self.resolve(path)? {
            Resolved::Leaf(number, leaf) => Some((number, leaf)),
            Resolved::Object => None,
        }
    }

    /// Returns the `flat_object` field that contains `path`, and the rest of the path: `labels` and
    /// `app.name` for `labels.app.name`.
    pub fn flat_field<'p>(&self, path: &'p str) -> Option<(u32, &LeafField, &'p str)> {
        self.enclosing_field(path, FieldType::FlatObject)
    }

    /// Returns the `rank_features` field that contains `path`, and the name of the feature.
    pub fn feature_field<'p>(&self, path: &'p str) -> Option<(u32, &LeafField, &'p str)> {
        self.enclosing_field(path, FieldType::RankFeatures)
    }

    /// Returns the `join` field. A mapping has at most one.
    pub fn join_field(&self) -> Option<(u32, &LeafField)> {
        (0..)
            .zip(&self.leaves)
            .find(|(_, leaf)| leaf.field_type == FieldType::Join)
    }

    fn enclosing_field<'p>(
        &self,
        path: &'p str,
        field_type: FieldType,
    ) -> Option<(u32, &LeafField, &'p str)> {
        // Without the bound, a name of many parts takes quadratic time.
        path.match_indices('.')
            .take(definition::DEPTH_MAX + 1)
            .find_map(|(at, _)| {
                let (number, leaf) = self.field(path.get(..at)?)?;
                (leaf.field_type == field_type).then_some((number, leaf, path.get(at + 1..)?))
            })
    }

    /// Returns the target of an alias, or else the leaf itself.
    pub fn resolve_alias<'m>(&'m self, leaf: &'m LeafField) -> Option<&'m LeafField> {
        match leaf.alias_target() {
            None => Some(leaf),
            Some(target) => self.field(target).map(|(_, leaf)| leaf),
        }
    }

    /// The leaves below an object, sub-fields included.
    pub fn fields_under<'a>(&'a self, object: &str) -> impl Iterator<Item = &'a LeafField> {
        let prefix = format!("{object}.");
        self.leaves
            .iter()
            .filter(move |leaf| leaf.path.starts_with(&prefix))
    }

    /// The paths of the nested objects, outer ones before inner ones.
    pub fn nested_paths(&self) -> Vec<String> {
        fn collect(object: &ObjectNode, path: &str, found: &mut Vec<String>) {
            for (name, child) in &object.children {
                if let Node::Object(inner) = child {
                    let path = merge::join(path, name);
                    if inner.nested.is_some() {
                        found.push(path.clone());
                    }
                    collect(inner, &path, found);
                }
            }
        }
        let mut found = Vec::new();
        collect(&self.root, "", &mut found);
        found
    }

    /// Whether `path` is a nested object.
    pub fn is_nested(&self, path: &str) -> bool {
        let mut object = &self.root;
        for name in path.split('.') {
            match object.children.get(name) {
                Some(Node::Object(inner)) => object = inner,
                _ => return false,
            }
        }
        object.nested.is_some()
    }

    /// Returns the number of nested objects along `path`.
    fn nested_depth(&self, path: &str) -> usize {
        let mut depth = 0;
        let mut object = &self.root;
        for name in path.split('.') {
            match object.children.get(name) {
                Some(Node::Object(inner)) => object = inner,
                _ => break,
            }
            depth += usize::from(object.nested.is_some());
        }
        depth
    }

    /// Returns the innermost nested object along `path`.
    fn nested_scope(&self, path: &str) -> Option<String> {
        let mut object = &self.root;
        let mut scope = None;
        for (at, name) in path
            .match_indices('.')
            .map(|(at, _)| at)
            .chain([path.len()])
            .zip(path.split('.'))
        {
            match object.children.get(name) {
                Some(Node::Object(inner)) => object = inner,
                _ => break,
            }
            if object.nested.is_some() {
                scope = path.get(..at).map(str::to_owned);
            }
        }
        scope
    }

    /// Whether documents must come with a routing.
    pub fn routing_required(&self) -> bool {
        self.options.routing_required
    }

    /// Whether searches and gets return the source (`_source.enabled`).
    pub fn source_enabled(&self) -> bool {
        self.options.source_enabled.unwrap_or(true)
    }

    /// Returns `_source.includes` and `_source.excludes`. Both are empty if the whole source is
    /// kept.
    pub fn source_patterns(&self) -> (&[String], &[String]) {
        (&self.options.source_includes, &self.options.source_excludes)
    }
}
