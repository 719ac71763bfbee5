//! Parses a `knn` query.

use super::KnnQuery;
use crate::query::{
    Common, Query, flag, number, parsing_at, single_field, unknown_field, whole, wrong_kind,
};
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result};

const K_MAX: usize = 10_000;
const KEYS: [&str; 9] = [
    "vector",
    "k",
    "min_score",
    "max_distance",
    "filter",
    "ignore_unmapped",
    "expand_nested_docs",
    "method_parameters",
    "rescore",
];

pub(in crate::query) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let (name, options) =
        single_field("knn", body, &mut common)?.ok_or_else(|| requires("fieldName"))?;
    if !options.is_object() {
        return Err(parsing_at(
            options.location,
            format!(
                "[knn] unknown token [{}] after [{name}]",
                options.kind_name()
            ),
        ));
    }
    let mut query = KnnQuery {
        field: name.to_owned(),
        ..KnnQuery::default()
    };
    for field in options.fields() {
        let (key, value) = field?;
        match key {
            "vector" if value.is_array() => query.vector = elements(value)?,
            "k" => query.k = Some(usize::try_from(whole(value)?).unwrap_or(0)),
            "min_score" => query.min_score = Some(number(value)? as f32),
            "max_distance" => query.max_distance = Some(number(value)? as f32),
            "filter" if value.is_object() => {
                query.filter = Some((Query::parse_at(value, depth + 1)?, value.to_value()?))
            }
            "ignore_unmapped" => query.ignore_unmapped = flag(value)?,
            "expand_nested_docs" => query.expand_nested_docs = flag(value)?,
            "method_parameters" if value.is_object() => query.ef_search = Some(ef_search(value)?),
            "rescore" => {
                query.oversample_factor = oversample_factor(value)?;
                query.skips_rescoring = query.oversample_factor.is_none();
            }
            _ if KEYS.contains(&key) => return Err(wrong_kind("knn", key, value)),
            _ if common.take(key, value)? => {}
            _ => return Err(unknown_field("knn", key, value, &KEYS)),
        }
    }
    validate(&query)?;
    common.query("knn", query)
}

fn elements(array: &Node<'_>) -> Result<Vec<f32>> {
    let NodeValue::Array(items) = &array.value else {
        return Ok(Vec::new());
    };
    let mut vector = Vec::with_capacity(items.len());
    for item in array.items() {
        let item = item?;
        if let NodeValue::Number(text) = &item.value
            && let Ok(element) = text.parse::<f32>()
            && element.is_finite()
        {
            vector.push(element);
        } else {
            vector.push(number(item)? as f32);
        }
    }
    Ok(vector)
}

fn requires(what: &str) -> Error {
    Error::illegal_argument(format!("[knn] requires {what}"))
}

fn validate(query: &KnnQuery) -> Result<()> {
    if query.vector.is_empty() {
        return Err(requires("query vector"));
    }
    match (query.k, query.min_score, query.max_distance) {
        (Some(1..=K_MAX), None, None) => Ok(()),
        (Some(_), None, None) => Err(requires(&format!("k to be in the range (0, {K_MAX}]"))),
        (None, Some(score), None) if score <= 0.0 => Err(requires("minScore to be greater than 0")),
        (None, Some(_), None) | (None, None, Some(_)) => query
            .oversample_factor
            .map_or(Ok(()), |_| Err(requires("k for rescore"))),
        _ => Err(requires("exactly one of k, distance or score to be set")),
    }
}

fn ef_search(parameters: &Node<'_>) -> Result<usize> {
    let mut ef = Err(parsing_at(
        parameters.location,
        "[method_parameters] cannot be empty",
    ));
    for field in parameters.fields() {
        let (key, value) = field?;
        if key != "ef_search" {
            return Err(parsing_at(
                value.location,
                format!("[knn] unknown method parameter found [{key}]"),
            ));
        }
        ef = usize::try_from(whole(value)?)
            .ok()
            .filter(|ef| *ef > 0)
            .ok_or_else(|| requires("ef_search to be greater than 0"));
    }
    ef
}

fn oversample_factor(rescore: &Node<'_>) -> Result<Option<f64>> {
    if !rescore.is_object() {
        return Ok(flag(rescore)?.then_some(1.0));
    }
    let mut factor = 1.0;
    for field in rescore.fields() {
        factor = match field? {
            ("oversample_factor", value) => number(value)?,
            (key, value) => {
                return Err(unknown_field("rescore", key, value, &["oversample_factor"]));
            }
        };
    }
    if (1.0..=100.0).contains(&factor) {
        Ok(Some(factor))
    } else {
        Err(requires("oversample_factor to be in the range [1, 100]"))
    }
}
