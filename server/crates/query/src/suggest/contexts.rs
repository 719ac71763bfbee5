//! The `contexts` of a completion request: the category values and geohash cells to match, and
//! their boosts.

use super::weights::prefix_end;
use crate::source::text_of;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::json::{Node, ObjectField, parse_tree};
use tandem_common::{Error, Result, budget};
use tandem_mapping::LeafField;
use tandem_mapping::field_types::{CompletionContext, GeoPoint, geohash, split_completion_context};
use tantivy::termdict::TermDictionary;

/// Maps entry prefixes to their boosts; `None` for a field without contexts.
pub(super) struct ContextFilter(Option<BTreeMap<String, u32>>);

impl ContextFilter {
    pub(super) fn new(leaf: &LeafField, requested: Option<&Value>) -> Result<Self> {
        let contexts = &leaf.options().contexts;
        if contexts.is_empty() {
            let unexpected = |_| {
                Err(Error::illegal_argument(format!(
                    "suggester [{}] doesn't expect any context",
                    leaf.path
                )))
            };
            return requested.map_or(Ok(ContextFilter(None)), unexpected);
        }
        let json = requested.map_or_else(|| "{}".to_owned(), Value::to_string);
        let tree = parse_tree(json.as_bytes())?;
        let mut boosts = BTreeMap::new();
        for field in ObjectField::all("contexts", &tree)? {
            let context = CompletionContext::named(contexts, field.key)?;
            for clause in if field.node.is_array() {
                field.node.items().collect::<Result<_>>()?
            } else {
                vec![field.node]
            } {
                match context.precision {
                    Some(precision) => boosts.extend(read_geo(context, precision, clause)?),
                    None => boosts.extend([read_category(context, clause)?]),
                }
            }
        }
        if boosts.is_empty() {
            return Err(Error::illegal_argument(
                "Missing mandatory contexts in context query",
            ));
        }
        Ok(ContextFilter(Some(boosts)))
    }

    /// Returns the matching contexts of a segment as entry prefixes. Each has the boost of the
    /// longest clause that matches it.
    pub(super) fn matching(&self, dictionary: &TermDictionary) -> Result<BTreeMap<String, u32>> {
        let Some(boosts) = &self.0 else {
            return Ok(BTreeMap::from([(String::new(), 0)]));
        };
        let mut matching = BTreeMap::new();
        for (start, boost) in boosts {
            let mut next = start.clone().into_bytes();
            loop {
                budget::tick();
                let mut terms = dictionary
                    .range()
                    .ge(&next)
                    .lt(prefix_end(start.as_bytes()))
                    .into_stream()?;
                let entry = terms
                    .next()
                    .and_then(|(entry, _)| std::str::from_utf8(entry).ok());
                let Some((whole, _, _)) = entry.and_then(split_completion_context) else {
                    break;
                };
                matching.insert(whole.to_owned(), *boost);
                next = prefix_end(whole.as_bytes());
            }
        }
        Ok(matching)
    }
}

fn read_category(context: &CompletionContext, clause: &Node<'_>) -> Result<(String, u32)> {
    let invalid = || Error::XContentParse {
        reason: "category context must be a string, number or boolean".to_owned(),
        cause: None,
    };
    let mut value = clause;
    let mut boost = 1;
    let mut is_prefix = false;
    for field in ObjectField::all("category", clause).unwrap_or_default() {
        match field.key {
            "context" => value = field.node,
            "boost" => boost = read_boost(field).map_err(|_| invalid())?,
            "prefix" => is_prefix = field.flag()?,
            _ => return Err(invalid()),
        }
    }
    if value.is_object() || value.is_array() || value.is_null() {
        return Err(invalid());
    }
    let value = text_of(&value.to_value()?);
    Ok((
        if is_prefix {
            context.start_of(&value)
        } else {
            context.encode(&value)
        },
        boost,
    ))
}

fn read_geo(
    context: &CompletionContext,
    indexed: usize,
    clause: &Node<'_>,
) -> Result<Vec<(String, u32)>> {
    let mut point = clause.to_value()?;
    let mut boost = 1;
    let mut precision = indexed;
    let mut neighbours = Vec::new();
    if let Value::Object(fields) = &mut point {
        fields.retain(|key, _| key == "lat" || key == "lon");
    }
    for field in ObjectField::all("geo", clause).unwrap_or_default() {
        let read_precision = |node: &Node<'_>| {
            geohash::read_precision(&node.to_value()?).map_err(|cause| field.failed(cause))
        };
        match field.key {
            "lat" | "lon" => {}
            "context" => point = field.object(|node| node.to_value())?,
            "boost" => boost = read_boost(field)?,
            "precision" => precision = read_precision(field.node)?.min(indexed),
            "neighbours" if field.node.is_array() => {
                neighbours = field
                    .node
                    .items()
                    .map(|it| read_precision(it?))
                    .collect::<Result<_>>()?
            }
            "neighbours" => neighbours = vec![read_precision(field.node)?],
            _ => return Err(field.unknown()),
        }
    }
    let point = GeoPoint::read(&point, true)?;
    let mut cells = vec![geohash::encode(point, precision)];
    if neighbours.is_empty() && precision == indexed {
        cells.extend(geohash::around(point, precision));
    }
    cells.extend(
        neighbours
            .into_iter()
            .filter(|length| *length < precision)
            .flat_map(|length| geohash::around(point, length)),
    );
    Ok(cells
        .iter()
        .map(|cell| (context.start_of(cell), boost))
        .collect())
}

fn read_boost(field: ObjectField<'_>) -> Result<u32> {
    u32::try_from(field.integer()?)
        .ok()
        .filter(|boost| *boost > 0)
        .ok_or_else(|| field.invalid("boost must be greater than 0"))
}
