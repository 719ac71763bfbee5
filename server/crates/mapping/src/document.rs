//! Parses a document's source into the values of its leaf fields.

mod completion;
mod flatten;
mod leaf_value;
mod metadata;
mod single_valued;
mod unmapped;

use super::dynamic::Guessed;
use super::field_types::{FieldType, ValueError, is_point_array};
use super::merge::join;
use super::{
    Dynamic, FieldNode, FieldValue, LeafField, Mapping, MappingRules, Nested, NestedDocument, Node,
    ObjectNode, ParseMode, ParsedDocument,
};
use leaf_value::{immense_term, is_immense};
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::sync::LazyLock;
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Fields, Node as Json, NodeValue, parse_with_breaks};
use tandem_common::settings::Settings;
use tandem_common::settings::catalogue::{MAPPING_DEPTH_LIMIT, NESTED_OBJECTS_LIMIT};

/// The maximum rounds of dynamic mapping per document, as new fields can reveal more. Slightly
/// above the default depth limit.
const DYNAMIC_ROUNDS_MAX: usize = 24;

/// A document begins with room for one value in this many bytes of its source, up to
/// `VALUES_EXPECTED`, or for one in each top-level field.
const BYTES_PER_VALUE: usize = 32;
const VALUES_EXPECTED: usize = 32;

/// A placeholder for an unmapped object.
static UNKNOWN_OBJECT: LazyLock<ObjectNode> = LazyLock::new(ObjectNode::default);

/// The limits on parsing a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DocumentLimits {
    /// The maximum nesting of objects and arrays: `index.mapping.depth.limit`.
    pub depth: usize,
    /// The maximum number of nested documents: `index.mapping.nested_objects.limit`.
    pub nested_objects: usize,
}

impl Default for DocumentLimits {
    fn default() -> Self {
        Self::from_settings(&Settings::new())
    }
}

impl DocumentLimits {
    /// Reads the limits from index settings.
    pub fn from_settings(settings: &Settings) -> Self {
        // The parts of a dotted name are read by recursion, like the levels of JSON.
        let depth = MAPPING_DEPTH_LIMIT
            .get(settings)
            .min(tandem_common::json::DEPTH_MAX);
        DocumentLimits {
            depth,
            nested_objects: NESTED_OBJECTS_LIMIT.get(settings),
        }
    }
}

impl Mapping {
    /// Parses a document with the default limits.
    ///
    /// # Errors
    /// Only under [`ParseMode::Strict`]: the source is not a JSON object, or a value does not match
    /// the mapping.
    pub fn parse_document(
        &self,
        id: &str,
        source: &[u8],
        mode: ParseMode,
    ) -> Result<ParsedDocument> {
        self.parse_document_within(id, source, mode, DocumentLimits::default())
    }

    /// Parses a document. `limits` apply only under [`ParseMode::Strict`].
    ///
    /// # Errors
    /// Only under [`ParseMode::Strict`]: the source is not a JSON object, or a value does not match
    /// the mapping.
    pub fn parse_document_within(
        &self,
        id: &str,
        source: &[u8],
        mode: ParseMode,
        limits: DocumentLimits,
    ) -> Result<ParsedDocument> {
        let strict = mode == ParseMode::Strict;
        let (root, broken) = match read_root(source, strict) {
            Ok(root) => root,
            Err(error) if strict => return Err(error),
            // A logged operation cannot be rejected. An unparsable source yields no searchable
            // fields.
            Err(_) => return Ok(ParsedDocument::default()),
        };
        let mut reader = Reader::new(self, id, source, mode, limits);
        reader.root(&root)?;
        // A mapping error precedes the syntax error in the source, so it is reported first.
        if let Some(error) = broken {
            return Err(failed_to_parse(error));
        }
        if strict {
            self.check_timestamp(&reader.out).map_err(failed_to_parse)?;
            reserve_for_copies(&reader.out, source);
        }
        if reader.additions.is_empty() {
            return Ok(reader.out);
        }
        let additions = reader.additions;
        self.parse_with_additions(id, source, &root, (additions, limits))
    }

    /// Parses again with the new fields added to the mapping, because two values of one new field
    /// may conflict.
    fn parse_with_additions(
        &self,
        id: &str,
        source: &[u8],
        root: &[(std::borrow::Cow<'_, str>, Json<'_>)],
        (additions, limits): (Map<String, Value>, DocumentLimits),
    ) -> Result<ParsedDocument> {
        let mut update = additions;
        for _ in 0..DYNAMIC_ROUNDS_MAX {
            let body = serde_json::json!({"properties": update});
            let extended = self.merge(&body, &MappingRules::unlimited())?;
            let mut reader = Reader::new(&extended, id, source, ParseMode::Strict, limits);
            reader.root(root)?;
            if reader.additions.is_empty() {
                reader.out.dynamic_update = Some(body);
                return Ok(reader.out);
            }
            update.append(&mut reader.additions);
        }
        Err(Error::mapper_parsing("failed to parse"))
    }
}

/// As [`join`], without a copy for a top-level name.
fn path_of<'n>(parent: &str, name: &'n str) -> std::borrow::Cow<'n, str> {
    if parent.is_empty() {
        name.into()
    } else {
        join(parent, name).into()
    }
}

fn failed_to_parse(cause: Error) -> Error {
    Error::MapperParsing {
        reason: "failed to parse".to_owned(),
        cause: Some(Box::new(cause)),
    }
}

fn too_deep(limit: usize) -> Error {
    failed_to_parse(Error::parse(format!(
        "The depth of the field has exceeded the allowed limit of [{limit}]. \
         This limit can be set by changing the [index.mapping.depth.limit] index level setting."
    )))
}

/// Returns the top-level fields up to the first syntax error, and that error.
fn read_root(source: &[u8], strict: bool) -> Result<(Fields<'_>, Option<Error>)> {
    if source.iter().find(|byte| !byte.is_ascii_whitespace()) != Some(&b'{') {
        return Err(failed_to_parse(Error::NotXContent {
            reason: "Compressor detection can only be called on some xcontent bytes or compressed xcontent bytes".to_owned(),
        }));
    }
    let (root, broken) = parse_with_breaks(source);
    match (root.value, broken) {
        (_, Some(error)) if !strict => Err(failed_to_parse(error)),
        (NodeValue::Object(fields), broken) => Ok((fields, broken)),
        (_, broken) => Ok((Vec::new(), broken)),
    }
}

struct Reader<'m> {
    mapping: &'m Mapping,
    id: &'m str,
    source: &'m [u8],
    mode: ParseMode,
    limits: DocumentLimits,
    out: ParsedDocument,
    /// The values of the documents that enclose the current nested document, outermost first.
    around: Vec<Vec<(u32, FieldValue)>>,
    /// New fields by their full path.
    additions: Map<String, Value>,
    /// The type detected for the last value of each new field. Cached because the items of an array
    /// mostly share a type.
    guessed: HashMap<String, Option<Guessed>>,
}

/// An object being read.
#[derive(Clone, Copy)]
struct ObjectContext<'p> {
    object: &'p ObjectNode,
    path: &'p str,
    dynamic: Dynamic,
    depth: usize,
}

impl<'m> Reader<'m> {
    fn new(
        mapping: &'m Mapping,
        id: &'m str,
        source: &'m [u8],
        mode: ParseMode,
        limits: DocumentLimits,
    ) -> Self {
        // A logged operation already passed the limit in force when it was written.
        let limits = if mode == ParseMode::Strict {
            limits
        } else {
            DocumentLimits {
                depth: tandem_common::json::DEPTH_MAX,
                nested_objects: usize::MAX,
            }
        };
        Reader {
            mapping,
            id,
            source,
            mode,
            limits,
            out: ParsedDocument::default(),
            around: Vec::new(),
            additions: Map::new(),
            guessed: HashMap::new(),
        }
    }

    fn is_strict(&self) -> bool {
        self.mode == ParseMode::Strict
    }

    /// Whether a field or object existed when the operation was sequenced.
    fn is_known(&self, since_version: u64) -> bool {
        match self.mode {
            ParseMode::Strict | ParseMode::Stored => true,
            ParseMode::Replay(version) => since_version <= version,
        }
    }

    fn root(&mut self, fields: &[(std::borrow::Cow<'_, str>, Json<'_>)]) -> Result<()> {
        let mapping = self.mapping;
        if !mapping.root.enabled {
            return Ok(());
        }
        let context = ObjectContext {
            object: &mapping.root,
            path: "",
            dynamic: mapping.root.dynamic.unwrap_or(Dynamic::True),
            depth: 0,
        };
        let expected = (self.source.len() / BYTES_PER_VALUE)
            .min(VALUES_EXPECTED)
            .max(fields.len());
        self.out
            .values
            .reserve(expected.min(mapping.leaves().len()));
        self.fields(fields, context)?;
        self.add_path_contexts()
    }

    fn fields(
        &mut self,
        fields: &[(std::borrow::Cow<'_, str>, Json<'_>)],
        context: ObjectContext<'_>,
    ) -> Result<()> {
        if context.depth > 0 && context.depth >= self.limits.depth {
            return self.refuse(|| too_deep(self.limits.depth));
        }
        for (key, value) in fields {
            if let NodeValue::Broken(_) = value.value {
                // The input ends here, and the key may be incomplete.
                return Ok(());
            }
            if context.path.is_empty() && self.is_metadata(key, value)? {
                continue;
            }
            if key.contains('.') || (context.object.has_dotted_names() && !key.is_empty()) {
                self.dotted(key, value, context)?;
            } else if key.is_empty() {
                self.refuse(|| {
                    failed_to_parse(Error::illegal_argument(
                        "field name cannot be an empty string",
                    ))
                })?;
            } else {
                self.entry(key, key, value, context)?;
            }
        }
        Ok(())
    }

    /// Fails with `error` in strict mode; does nothing otherwise.
    fn refuse(&self, error: impl FnOnce() -> Error) -> Result<()> {
        if self.is_strict() {
            Err(error())
        } else {
            Ok(())
        }
    }

    fn does_not_fit(&self, path: &str, type_name: &str, value: &Json<'_>, cause: Error) -> Error {
        // A value that contains a syntax error has no preview.
        let preview = value.to_value().is_ok().then(|| value.preview());
        self.does_not_fit_as(path, type_name, preview.as_deref(), cause)
    }

    fn does_not_fit_as(
        &self,
        path: &str,
        type_name: &str,
        preview: Option<&str>,
        cause: Error,
    ) -> Error {
        let id = self.id;
        let shown = match preview {
            Some(preview) => format!("Preview of field's value: '{preview}'"),
            None => "Could not parse field value preview,".to_owned(),
        };
        Error::MapperParsing {
            reason: format!(
                "failed to parse field [{path}] of type [{type_name}] in document with id '{id}'. {shown}"
            ),
            cause: Some(Box::new(cause)),
        }
    }

    /// Parses a dotted key: `a.b.c` is the field `c` in the object `a.b`.
    fn dotted(&mut self, key: &str, value: &Json<'_>, context: ObjectContext<'_>) -> Result<()> {
        // Java's `split` drops trailing empty parts.
        let name = key.trim_end_matches('.');
        let mut parts = 0_usize;
        if let Some(blank) = name
            .split('.')
            .inspect(|_| parts += 1)
            .find(|part| is_blank(part))
        {
            let reason = match blank {
                _ if name.is_empty() => {
                    "field name cannot contain only the character [.]".to_owned()
                }
                "" => format!(
                    "object field starting or ending with a [.] makes object resolution ambiguous: [{key}]"
                ),
                _ => format!("object field cannot contain only whitespace: ['{key}']"),
            };
            return self.refuse(|| failed_to_parse(Error::illegal_argument(reason)));
        }
        if parts + context.depth > self.limits.depth + 1 {
            return self.refuse(|| too_deep(self.limits.depth));
        }
        if value.is_null() && self.mapping.resolve(&join(context.path, key)).is_none() {
            return self.unknown_null(key, context);
        }
        self.descend(name, key, value, context)
    }

    fn descend(
        &mut self,
        name: &str,
        key: &str,
        value: &Json<'_>,
        context: ObjectContext<'_>,
    ) -> Result<()> {
        if context.object.has_dotted_names() {
            return self.flatten(name, value, context, 0);
        }
        let Some((first, rest)) = name.split_once('.') else {
            return self.entry(name, key, value, context);
        };
        let path = path_of(context.path, first);
        let known = context
            .object
            .children
            .get(first)
            .filter(|node| self.node_is_known(node));
        match known {
            Some(Node::Object(object)) => {
                if !object.enabled {
                    return Ok(());
                }
                if object.nested.is_some() {
                    let last = rest.rsplit('.').next().unwrap_or_default();
                    return self.refuse(|| {
                        Error::mapper_parsing(format!(
                            "Cannot add a value for field [{last}] since one of the intermediate objects is mapped as a nested object: [{path}]"
                        ))
                    });
                }
                let dynamic = object.dynamic.unwrap_or(context.dynamic);
                self.descend(
                    rest,
                    key,
                    value,
                    ObjectContext {
                        object,
                        path: &path,
                        dynamic,
                        depth: context.depth + 1,
                    },
                )
            }
            Some(Node::Field(field)) => {
                let kind = self
                    .mapping
                    .leaf(field.leaf)
                    .map_or("unknown", |leaf| leaf.field_type.name());
                let whole = format!("{path}.{rest}");
                self.refuse(|| {
                    Error::mapper_parsing(format!(
                        "Could not dynamically add mapping for field [{whole}]. \
                         Existing mapping for [{path}] must be of type object but found [{kind}]."
                    ))
                })
            }
            None => {
                if value.is_absent()
                    || !self.may_add(first, &path, context)?
                    || self.skips_object(first, &path, context)
                {
                    return Ok(());
                }
                self.descend(
                    rest,
                    key,
                    value,
                    ObjectContext {
                        object: &UNKNOWN_OBJECT,
                        path: &path,
                        dynamic: context.dynamic,
                        depth: context.depth + 1,
                    },
                )
            }
        }
    }

    fn node_is_known(&self, node: &Node) -> bool {
        match node {
            Node::Object(object) => self.is_known(object.since_version),
            Node::Field(field) => self
                .mapping
                .leaf(field.leaf)
                .is_some_and(|leaf| self.is_known(leaf.since_version)),
        }
    }

    fn entry(
        &mut self,
        name: &str,
        key: &str,
        value: &Json<'_>,
        context: ObjectContext<'_>,
    ) -> Result<()> {
        match context
            .object
            .children
            .get(name)
            .filter(|node| self.node_is_known(node))
        {
            Some(Node::Object(object)) => self.object(object, (name, Some(key)), value, context, 0),
            Some(Node::Field(field)) => self.field(field, value, 0),
            None => self.unknown(name, value, context, 0),
        }
    }

    fn object(
        &mut self,
        object: &ObjectNode,
        (name, key): (&str, Option<&str>),
        value: &Json<'_>,
        parent: ObjectContext<'_>,
        array_depth: usize,
    ) -> Result<()> {
        let path = path_of(parent.path, name);
        match &value.value {
            // Array depth is checked even for a disabled object.
            NodeValue::Array(_) if array_depth >= self.limits.depth => self.array_too_deep(),
            NodeValue::Array(items) => items.iter().try_for_each(|item| self.object(object, (name, None), item, parent, array_depth + 1)),
            _ if !object.enabled => Ok(()),
            NodeValue::Null | NodeValue::Broken(_) => Ok(()),
            NodeValue::Object(fields) => {
                let dynamic = object.dynamic.unwrap_or(parent.dynamic);
                let context = ObjectContext { object, path: &path, dynamic, depth: parent.depth + 1 };
                match object.nested {
                    None => self.fields(fields, context),
                    Some(nested) => self.nested(fields, context, nested),
                }
            }
            NodeValue::Bool(_) | NodeValue::Number(_) | NodeValue::Text(_) => self.refuse(|| {
                // An array item has no field name.
                let key = key.unwrap_or("null");
                Error::mapper_parsing(format!(
                    "object mapping for [{path}] tried to parse field [{key}] as object, but found a concrete value"
                ))
            }),
        }
    }

    fn swap_with_around(&mut self, depth: usize) {
        if let Some(around) = self.around.get_mut(depth) {
            std::mem::swap(around, &mut self.out.values);
        }
    }

    /// Parses one value of a nested object into a nested document, which precedes its parent.
    fn nested(
        &mut self,
        fields: &[(std::borrow::Cow<'_, str>, Json<'_>)],
        context: ObjectContext<'_>,
        nested: Nested,
    ) -> Result<()> {
        if self.out.nested.len() + self.around.len() >= self.limits.nested_objects {
            let limit = self.limits.nested_objects;
            return self.refuse(|| {
                Error::mapper_parsing(format!(
                    "The number of nested documents has exceeded the allowed limit of [{limit}]. \
                     This limit can be set by changing the [index.mapping.nested_objects.limit] index level setting."
                ))
            });
        }
        self.around.push(std::mem::take(&mut self.out.values));
        let read = self.fields(fields, context);
        let own = std::mem::replace(&mut self.out.values, self.around.pop().unwrap_or_default());
        read?;
        let mapping = self.mapping;
        let is_included = |(number, _): &&(u32, FieldValue)| {
            mapping
                .leaf(*number)
                .is_some_and(|leaf| !leaf.field_type.is_single_valued())
        };
        let included = || {
            own.iter()
                .filter(is_included)
                .inspect(|_| budget::tick())
                .cloned()
        };
        if nested.include_in_parent {
            self.out.values.extend(included());
        }
        // If the parent is the root document, do not add the values twice.
        let is_root_parent = self.around.is_empty();
        if nested.include_in_root && !(is_root_parent && nested.include_in_parent) {
            self.around
                .first_mut()
                .unwrap_or(&mut self.out.values)
                .extend(included());
        }
        self.out.nested.push(NestedDocument {
            path: context.path.into(),
            values: own,
        });
        Ok(())
    }

    fn array_too_deep(&self) -> Result<()> {
        let limit = self.limits.depth;
        self.refuse(|| {
            failed_to_parse(Error::parse(format!(
                "The depth of the nested array field has exceeded the allowed limit of [{limit}]. \
                 This limit can be set by changing the [index.mapping.depth.limit] index level setting."
            )))
        })
    }

    fn field(&mut self, field: &FieldNode, value: &Json<'_>, array_depth: usize) -> Result<()> {
        budget::tick();
        let mapping = self.mapping;
        let Some(leaf) = mapping.leaf(field.leaf) else {
            return Ok(());
        };
        if let NodeValue::Array(items) = &value.value
            && !is_one_value(leaf.field_type, items)
        {
            if array_depth >= self.limits.depth {
                return self.array_too_deep();
            }
            for item in items {
                self.field(field, item, array_depth + 1)?;
            }
            return Ok(());
        }
        if !self.is_known(leaf.since_version) {
            return Ok(());
        }
        self.leaf(field.leaf, leaf, value, array_depth)?;
        for sub in field.fields.values() {
            self.field(
                sub,
                self.multi_field_value(leaf, sub.leaf, value),
                array_depth,
            )?;
        }
        if !value.is_absent() {
            for target in &leaf.copy_to {
                self.copy_to(target, value)?;
            }
        }
        Ok(())
    }

    fn copy_to(&mut self, target: &str, value: &Json<'_>) -> Result<()> {
        let mapping = self.mapping;
        match mapping
            .field_node(target)
            .and_then(|node| Some((node, mapping.leaf(node.leaf)?)))
        {
            Some((node, leaf)) if self.is_known(leaf.since_version) => {
                // Copy into the root or nested document that owns the target field.
                let depth = if self.around.is_empty() {
                    0
                } else {
                    mapping.nested_depth(target)
                };
                if depth < self.around.len() {
                    self.swap_with_around(depth);
                }
                let copied = self.leaf_with_multi_fields(node, leaf, value);
                if depth < self.around.len() {
                    self.swap_with_around(depth);
                }
                copied
            }
            Some(_) => Ok(()),
            None => {
                let dynamic = mapping.root.dynamic.unwrap_or(Dynamic::True);
                let context = ObjectContext {
                    object: &UNKNOWN_OBJECT,
                    path: "",
                    dynamic,
                    depth: 0,
                };
                if self.may_add(target, target, context)? {
                    self.unknown(target, value, context, 0)?;
                }
                Ok(())
            }
        }
    }

    /// Indexes a copied value. The `copy_to` of its target does not apply to it.
    fn leaf_with_multi_fields(
        &mut self,
        node: &FieldNode,
        leaf: &LeafField,
        value: &Json<'_>,
    ) -> Result<()> {
        budget::tick();
        self.leaf(node.leaf, leaf, value, 0)?;
        for sub in node.fields.values() {
            self.field(sub, self.multi_field_value(leaf, sub.leaf, value), 0)?;
        }
        Ok(())
    }

    fn leaf(
        &mut self,
        number: u32,
        leaf: &LeafField,
        value: &Json<'_>,
        array_depth: usize,
    ) -> Result<()> {
        match self.read(number, leaf, value, array_depth) {
            // An immense term is an indexing error, not a field parsing error.
            Ok(Some(FieldValue::Text(text)))
                if leaf.field_type == FieldType::Keyword && is_immense(leaf, &text) =>
            {
                self.refuse(|| immense_term(&leaf.path, &text))?;
                self.ignore(leaf);
            }
            Ok(Some(found)) => self.out.values.push((number, found)),
            Ok(None) => {}
            Err(misfit) => {
                let is_object =
                    matches!(value.value, NodeValue::Object(_)) && !leaf.field_type.is_spatial();
                let index_wide = self.mapping.value_defaults.ignore_malformed;
                let asked = leaf
                    .options()
                    .ignore_malformed
                    .unwrap_or(index_wide && leaf.field_type.takes_index_wide_leniency());
                let lenient =
                    asked && misfit.ignorable && (!is_object || leaf.field_type.is_range());
                if index_wide && !lenient {
                    // `index.mapping.ignore_malformed` also drops all other malformed values,
                    // without listing them in `_ignored`.
                    return Ok(());
                }
                if self.is_strict() && !lenient {
                    return Err(self.misfit(leaf, value, misfit));
                }
                self.ignore(leaf);
            }
        }
        Ok(())
    }

    fn misfit(&self, leaf: &LeafField, value: &Json<'_>, misfit: ValueError) -> Error {
        match leaf.field_type {
            field_type if field_type.is_spatial() => Error::MapperParsing {
                reason: format!(
                    "failed to parse field [{}] of type [{}]",
                    leaf.path,
                    field_type.name()
                ),
                cause: Some(Box::new(*misfit.cause)),
            },
            FieldType::Completion
            | FieldType::Alias
            | FieldType::Join
            | FieldType::RankFeatures
            | FieldType::Percolator => failed_to_parse(*misfit.cause),
            field_type => {
                let type_name = if field_type == FieldType::TokenCount {
                    "integer"
                } else {
                    field_type.name()
                };
                match misfit.shown {
                    Some(shown) => {
                        self.does_not_fit_as(&leaf.path, type_name, Some(&shown), *misfit.cause)
                    }
                    None => self.does_not_fit(
                        &leaf.path,
                        type_name,
                        &self.as_read(leaf, value),
                        *misfit.cause,
                    ),
                }
            }
        }
    }

    fn ignore(&mut self, leaf: &LeafField) {
        if !self.out.ignored.iter().any(|known| **known == *leaf.path) {
            self.out.ignored.push(leaf.path.to_string());
        }
    }
}

/// Multi-fields, `copy_to`, `null_value`, flat objects and contexts can give a document far more
/// text than its source has. Indexing copies that again, when the write can no longer be refused.
fn reserve_for_copies(document: &ParsedDocument, source: &[u8]) {
    const UNCOUNTED_BYTES_MAX: usize = 1 << 20;
    const COPIES: usize = 2;
    let values = document
        .nested
        .iter()
        .flat_map(|nested| &nested.values)
        .chain(&document.values);
    let length = |(_, value): &(u32, FieldValue)| match value {
        FieldValue::Text(text) | FieldValue::Flat(text) => text.len(),
        FieldValue::Suggestion(suggestion) => suggestion.contexts.iter().map(String::len).sum(),
        _ => 0,
    };
    let bytes: usize = values.map(length).sum();
    if bytes > source.len() + UNCOUNTED_BYTES_MAX {
        budget::reserve(COPIES * (bytes - source.len()));
    }
}

/// Whether an array is a single value of the type.
fn is_one_value(field_type: FieldType, items: &[Json<'_>]) -> bool {
    match field_type {
        FieldType::GeoPoint | FieldType::XyPoint => is_point_array(items),
        _ => matches!(field_type, FieldType::KnnVector | FieldType::RankFeatures),
    }
}

/// Whether a name is blank according to Java's `trim`, for which a no-break space is not
/// whitespace.
fn is_blank(name: &str) -> bool {
    name.bytes().all(|byte| byte <= b' ')
}

#[cfg(test)]
#[path = "document_tests.rs"]
mod tests;
