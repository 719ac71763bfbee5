//! The processors that change the hits of a search. They see the top-level keys of `_source` and of
//! `fields`.

use super::{Catalogue, Hits, Shared, Step, original_size};
use crate::config::Config;
use serde_json::value::RawValue;
use std::collections::BTreeSet;
use tandem_common::json::Options;
use tandem_common::{Error, Result, json};
use tandem_query::Hit;
use tandem_script::Value;

pub(super) const CATALOGUE: &Catalogue<Hits> = &[
    ("collapse", collapse),
    ("rename_field", rename_field),
    ("rerank", rerank),
    ("sort", sort),
    ("split", split),
    ("truncate_hits", truncate_hits),
];

fn truncate_hits(config: &mut Config<'_>) -> Result<Step<Hits>> {
    let size = config
        .int("target_size")?
        .map(usize::try_from)
        .transpose()
        .map_err(|_| config.refuse("target_size", "Value must be >= 0"))?;
    let attribute = original_size(config)?;
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        let original = || usize::try_from(shared.attributes.get(&attribute)?.as_u64()?).ok();
        let missing = || Error::IllegalState {
            reason: format!("Must specify target_size unless an earlier processor set {attribute}"),
        };
        hits.truncate(size.or_else(original).ok_or_else(missing)?);
        Ok(())
    }))
}

fn collapse(config: &mut Config<'_>) -> Result<Step<Hits>> {
    let field = config.text("field")?;
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        if let Some(other) = &shared.collapsed {
            return Err(Error::IllegalState {
                reason: format!("Cannot collapse on {field}. Results already collapsed on {other}"),
            });
        }
        let mut seen = BTreeSet::new();
        let mut firsts = Vec::with_capacity(hits.len());
        for (_, hit) in hits.iter() {
            let value = match hit
                .fields
                .as_ref()
                .and_then(|fields| fields.get(&field)?.as_array())
                .map(Vec::as_slice)
            {
                Some([only]) => Some(Value::from_json(only)),
                Some([_, _, ..]) => {
                    let reason = format!(
                        "Failed to collapse {}: doc has multiple values for field {field}",
                        hit.id
                    );
                    return Err(Error::IllegalState { reason });
                }
                _ => source_of(hit)?.and_then(|source| source.get(&field)),
            };
            firsts.push(
                seen.insert(
                    value
                        .filter(|value| !value.is_null())
                        .map(|value| value.to_text())
                        .transpose()?,
                ),
            );
        }
        let mut firsts = firsts.into_iter();
        hits.retain(|_| firsts.next().unwrap_or(true));
        Ok(())
    }))
}

fn rename_field(config: &mut Config<'_>) -> Result<Step<Hits>> {
    let field = config.text("field")?;
    let target = config.text("target_field")?;
    let ignore_missing = config.flag("ignore_missing")?;
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        // As in OpenSearch, the field counts as missing only if no earlier hit had it either.
        let mut is_found = ignore_missing;
        for (_, hit) in hits.iter_mut() {
            if let Some(fields) = &mut hit.fields
                && let Some(values) = fields.shift_remove(&field)
            {
                fields.insert(target.clone(), values);
                is_found = true;
            }
            is_found |= edit_source(hit, shared, &|source| {
                source
                    .remove_entry(&field)
                    .map(|value| source.set_entry(&target, value))
                    .transpose()
            })?;
            if !is_found {
                return Err(Error::illegal_argument(format!(
                    "Document with id {} is missing field {field}",
                    hit.id
                )));
            }
        }
        Ok(())
    }))
}

/// `rerank` with `by_field`: a number in the source becomes the score.
fn rerank(config: &mut Config<'_>) -> Result<Step<Hits>> {
    if config.get("ml_opensearch").is_some() {
        return Err(config.refuse(
            "ml_opensearch",
            "is not supported: there are no machine learning models",
        ));
    }
    config.get("context");
    let options = config.map("by_field")?;
    let mut config = Config::new(config.present("by_field", options)?, None);
    let field = config.text("target_field")?;
    let removes_field = config.flag("remove_target_field")?;
    let previous = Some(config.text_or("previous_score_field", "previous_score")?);
    let previous = if config.flag("keep_previous_score")? {
        previous
    } else {
        None
    };
    config.finish("processor [rerank]")?;
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        let (parents, name) = field.rsplit_once('.').unwrap_or(("", &field));
        let parent_in = |source: &Value| {
            parents
                .split_terminator('.')
                .try_fold(source.clone(), |object, key| object.get(key))
        };
        let score_of = |hit: &Hit| -> Result<f32> {
            let value = source_of(hit)?.and_then(|source| parent_in(&source)?.get(name));
            let score = value
                .map(|value| value.to_text())
                .transpose()?
                .and_then(|text| text.parse::<f32>().ok());
            let missing = || {
                Error::illegal_argument(format!(
                    "The field to rerank by [{field}] is not a number in the document [{}]",
                    hit.id
                ))
            };
            score.filter(|score| score.is_finite()).ok_or_else(missing)
        };
        let scores = hits
            .iter()
            .map(|(_, hit)| score_of(hit))
            .collect::<Result<Vec<f32>>>()?;
        for ((_, hit), score) in hits.iter_mut().zip(scores) {
            let before = Value::from_json(&serde_json::json!(hit.score.replace(score)));
            edit_source(hit, shared, &|source| {
                if let Some(parent) = parent_in(source)
                    && removes_field
                {
                    parent.remove_entry(name);
                }
                let kept = previous
                    .as_ref()
                    .map(|key| source.set_entry(key, before.clone()))
                    .transpose()?;
                Ok(if removes_field { Some(()) } else { kept })
            })?;
        }
        hits.sort_by(|(_, a), (_, b)| {
            b.score
                .unwrap_or_default()
                .total_cmp(&a.score.unwrap_or_default())
        });
        Ok(())
    }))
}

fn sort(config: &mut Config<'_>) -> Result<Step<Hits>> {
    let field = config.text("field")?;
    let order = config.text_or("order", "asc")?;
    let target = config.text_or("target_field", &field)?;
    if order != "asc" && order != "desc" {
        return Err(config.refuse(
            "order",
            &format!("Sort direction [{order}] not recognized. Valid values are: [asc, desc]"),
        ));
    }
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        let sorted = |list: &Value| -> Result<Option<Value>> {
            if list.list_length().is_none() {
                return Ok(None);
            }
            let unordered = |cause| Error::IllegalArgument {
                reason: format!("field [{field}] cannot be sorted"),
                cause: Some(Box::new(cause)),
            };
            let mut items = list.sorted_items().map_err(unordered)?;
            if order == "desc" {
                items.reverse();
            }
            Value::list(items).map(Some)
        };
        hits.iter_mut()
            .try_for_each(|(_, hit)| derive(hit, shared, [&field, &target], &sorted, &sorted))
    }))
}

fn split(config: &mut Config<'_>) -> Result<Step<Hits>> {
    let field = config.text("field")?;
    let separator = config.pattern("separator")?;
    let target = config.text_or("target_field", &field)?;
    let limit = if config.flag("preserve_trailing")? {
        -1
    } else {
        0
    };
    Ok(Box::new(move |hits: &mut Hits, shared: &mut Shared| {
        let parts = |value: &Value| -> Result<Option<Value>> {
            let Some(text) = value.as_str() else {
                return Ok(None);
            };
            Value::list(
                separator
                    .split(text, limit)?
                    .into_iter()
                    .map(Value::from)
                    .collect(),
            )
            .map(Some)
        };
        let of_first = |values: &Value| match parts(&values.item_at(0).unwrap_or_default())? {
            None => Err(Error::illegal_argument(format!(
                "field [{field}] is not a string, cannot split"
            ))),
            some => Ok(some),
        };
        hits.iter_mut()
            .try_for_each(|(_, hit)| derive(hit, shared, [&field, &target], &of_first, &parts))
    }))
}

/// Computes a value from another; `None` leaves the hit as it is.
type Derivation<'a> = &'a dyn Fn(&Value) -> Result<Option<Value>>;

/// Sets a target from a field, in `fields` and in `_source`.
fn derive(
    hit: &mut Hit,
    shared: &Shared,
    [field, target]: [&String; 2],
    of_fields: Derivation<'_>,
    of_source: Derivation<'_>,
) -> Result<()> {
    if let Some(fields) = &mut hit.fields
        && let Some(values) = fields.get(field).map(Value::from_json)
        && let Some(derived) = of_fields(&values)?
    {
        fields.insert(target.clone(), derived.to_json()?);
    }
    let set = |source: &Value| {
        of_source(&source.get(field).unwrap_or_default())?
            .map(|value| source.set_entry(target, value))
            .transpose()
    };
    edit_source(hit, shared, &set).map(|_| ())
}

fn source_of(hit: &Hit) -> Result<Option<Value>> {
    hit.source
        .as_ref()
        .map(|source| json::parse_tree(source.get().as_bytes()).map(|tree| Value::from_node(&tree)))
        .transpose()
}

/// Writes the source back if `edit` returns `Some`, and returns whether it did.
fn edit_source(
    hit: &mut Hit,
    shared: &Shared,
    edit: &dyn Fn(&Value) -> Result<Option<()>>,
) -> Result<bool> {
    shared.check_memory()?;
    let Some(text) = hit.source.as_ref().map(|source| source.get().to_owned()) else {
        return Ok(false);
    };
    let original = json::parse_tree(text.as_bytes())?;
    let source = Value::from_node(&original);
    if edit(&source)?.is_none() {
        return Ok(false);
    }
    let changed: Box<RawValue> = serde_json::from_slice(&source.to_source(Some(&original))?)
        .map_err(|error| Error::internal(error.to_string()))?;
    hit.source = Some(changed);
    Ok(true)
}
