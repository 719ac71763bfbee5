//! A JSON document. It is edited as text, since parsing would round a number of many digits.

use super::metadata::{self, ID, INDEX, ROUTING, SOURCE};
use indexmap::IndexMap;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::borrow::Cow;
use tandem_common::budget;

/// `index.mapping.depth.limit`.
pub(crate) const DEPTH_MAX: usize = 20;
/// What a search adds to a hit.
const OF_THE_SEARCH: [&str; 7] = [
    "sort",
    "fields",
    "highlight",
    "inner_hits",
    "matched_queries",
    "found",
    "_explanation",
];

type Members<'a> = IndexMap<String, &'a RawValue>;

#[derive(Default)]
pub(crate) struct Document<'a> {
    /// What is stored, as text and parsed.
    pub(crate) source: Cow<'a, str>,
    pub(crate) fields: Map<String, Value>,
    pub(crate) id: Option<String>,
    pub(crate) routing: Option<String>,
    /// The index that it was exported from.
    pub(crate) index: Option<String>,
    /// The names of the members that are not stored.
    pub(crate) left_out: Vec<String>,
    /// The reserved names, apart from `_source`, of members that are stored under others.
    pub(crate) renamed: Vec<String>,
    /// Whether it has a `_source` that is renamed, or merged with fields beside it.
    pub(crate) is_reshaped: bool,
}

/// Parses an object that nothing follows.
pub(crate) fn object(text: &str) -> Result<Map<String, Value>, String> {
    budget::spend(text.len() / 16);
    let (tree, error) = tandem_common::json::parse_with_breaks(text.as_bytes());
    match error.map_or_else(|| tree.to_value(), Err) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) => Err("it is not a JSON object".to_owned()),
        Err(error) => Err(super::json::fault(
            text,
            error.to_string().lines().next().unwrap_or_default(),
        )),
    }
}

fn members(text: &str) -> Option<Members<'_>> {
    serde_json::from_str(text).ok()
}

/// Returns a value as an id: a string without its quotes, MongoDB's `{"$oid": …}` without its
/// wrapper, and anything else as JSON.
fn id_of(value: &RawValue) -> Option<String> {
    match serde_json::from_str(value.get()).ok()? {
        Value::Null => None,
        Value::String(text) => Some(text).filter(|text| !text.is_empty()),
        Value::Number(_) => Some(value.get().to_owned()),
        other => {
            let is_wrapper = other.as_object().is_some_and(|object| object.len() == 1);
            let wrapped = if is_wrapper {
                other["$oid"].as_str()
            } else {
                None
            };
            Some(wrapped.map_or_else(|| other.to_string(), str::to_owned))
        }
    }
}

impl<'a> Document<'a> {
    /// Takes the metadata out of a document, and the document out of a search hit.
    pub(crate) fn read(text: &'a str) -> Result<Self, String> {
        let fields = object(text)?;
        if !fields.keys().any(|name| metadata::is_special(name)) {
            return Ok(Self {
                source: Cow::Borrowed(text),
                fields,
                ..Self::default()
            });
        }
        let outer = members(text).ok_or("it is not strict JSON")?;
        let inner = outer.get(SOURCE).and_then(|source| members(source.get()));
        let has_source = inner.is_some();
        let mut document = Self {
            index: outer.get(INDEX).copied().and_then(id_of),
            ..Self::default()
        };
        let is_hit = has_source || outer.contains_key(INDEX);
        let is_data =
            |name: &String| !name.starts_with('_') && !OF_THE_SEARCH.contains(&name.as_str());
        let is_reshaped = outer.contains_key(SOURCE) && (!has_source || outer.keys().any(is_data));
        let has_values = |name: &&str| {
            has_source
                && fields
                    .get(*name)
                    .and_then(Value::as_object)
                    .is_some_and(|values| values.keys().any(|key| key != ROUTING))
        };
        document.left_out.extend(
            ["fields", "highlight", "inner_hits"]
                .into_iter()
                .filter(has_values)
                .map(str::to_owned),
        );
        let beside = outer.into_iter().filter(|(name, _)| {
            !has_source || (name != SOURCE && !OF_THE_SEARCH.contains(&name.as_str()))
        });
        let mut kept = Members::new();
        let inner = inner.into_iter().flatten().map(|member| (member, false));
        for ((name, value), is_hit) in beside.map(|member| (member, is_hit)).chain(inner) {
            match name.as_str() {
                ID => document.id = document.id.or_else(|| id_of(value)),
                ROUTING => document.routing = document.routing.or_else(|| id_of(value)),
                _ if metadata::is_left_out(&name, is_hit) => document.left_out.push(name),
                _ => {
                    if name != SOURCE && metadata::is_special(&name) {
                        document.renamed.push(name.clone());
                    }
                    kept.insert(metadata::usable_name(name), value);
                }
            }
        }
        let stored_routing = if has_source {
            fields.get("fields").map(|stored| &stored[ROUTING])
        } else {
            None
        };
        let routing = document.routing.or_else(|| {
            stored_routing?
                .as_str()
                .or(stored_routing?[0].as_str())
                .map(str::to_owned)
        });
        let source = serde_json::to_string(&kept).map_err(|error| error.to_string())?;
        Ok(Self {
            fields: object(&source)?,
            source: Cow::Owned(source),
            routing,
            is_reshaped,
            ..document
        })
    }

    /// Returns the value of a field as an id.
    pub(crate) fn id_in(&self, path: &str) -> Option<String> {
        let outer = members(&self.source)?;
        if let Some(value) = outer.get(path) {
            return id_of(value);
        }
        let mut parts = path.split('.');
        let first = *outer.get(parts.next()?)?;
        id_of(parts.try_fold(first, |parent, part| {
            members(parent.get())?.get(part).copied()
        })?)
    }
}

/// Calls `visit` with the path and the text of each value in `json` that is neither an object nor
/// an array, at the paths that `leads` allows.
pub(crate) fn visit_texts<'a>(
    json: &'a str,
    path: &str,
    depth: usize,
    leads: &dyn Fn(&str) -> bool,
    visit: &mut dyn FnMut(&str, &'a str),
) {
    budget::spend(1 + json.len() / 64);
    match json.as_bytes().first() {
        _ if depth > 2 * DEPTH_MAX => {}
        Some(b'[') => {
            for item in serde_json::from_str::<Vec<&RawValue>>(json).unwrap_or_default() {
                visit_texts(item.get(), path, depth + 1, leads, visit);
            }
        }
        Some(b'{') => {
            for (name, value) in members(json).unwrap_or_default() {
                let path = if path.is_empty() {
                    name
                } else {
                    format!("{path}.{name}")
                };
                if leads(&path) {
                    visit_texts(value.get(), &path, depth + 1, leads, visit);
                }
            }
        }
        _ => visit(path, json),
    }
}
