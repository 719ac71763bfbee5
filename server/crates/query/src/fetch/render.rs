//! A hit as it appears in a response.

use super::{Hit, HitOrigin, InnerHits};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The URL parameters that change how hits are rendered.
#[derive(Clone, Copy, Debug, Default)]
pub struct HitFormat {
    /// `rest_total_hits_as_int`
    pub total_as_number: bool,
    /// `include_named_queries_score`
    pub named_scores: bool,
}

/// Serializes a hit with OpenSearch's keys, in its order. An unfiltered `_source` is written byte
/// for byte as it was indexed.
#[derive(Clone, Copy, Debug)]
pub struct RenderedHit<'h> {
    index: &'h str,
    hit: &'h Hit,
    origin: Option<&'h HitOrigin>,
    format: HitFormat,
}

#[derive(Serialize)]
struct RenderedInnerHits<'h> {
    hits: RenderedHits<'h>,
}

#[derive(Serialize)]
struct RenderedHits<'h> {
    #[serde(skip_serializing_if = "Option::is_none")]
    total: Option<Value>,
    max_score: Option<f32>,
    hits: Vec<RenderedHit<'h>>,
}

impl<'h> RenderedHit<'h> {
    /// Renders a hit of `index`.
    pub fn new(index: &'h str, hit: &'h Hit, format: HitFormat) -> Self {
        RenderedHit {
            index,
            hit,
            origin: hit.origin.as_deref(),
            format,
        }
    }

    fn inner(&self, inner: &'h InnerHits) -> (&'h str, RenderedInnerHits<'h>) {
        let total = match inner.total {
            total if self.format.total_as_number => Some(total.map_or(json!(-1), Value::from)),
            total => total.map(|value| json!({"value": value, "relation": inner.relation})),
        };
        let hits = inner
            .hits
            .iter()
            .map(|(index, hit)| match index.is_empty() {
                true => RenderedHit { hit, ..*self },
                false => RenderedHit::new(index, hit, self.format),
            });
        (
            &inner.name,
            RenderedInnerHits {
                hits: RenderedHits {
                    total,
                    max_score: inner.max_score,
                    hits: hits.collect(),
                },
            },
        )
    }
}

fn optional<M: SerializeMap>(
    map: &mut M,
    key: &str,
    value: Option<impl Serialize>,
) -> Result<(), M::Error> {
    value.map_or(Ok(()), |value| map.serialize_entry(key, &value))
}

impl Serialize for RenderedHit<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let hit = self.hit;
        let mut map = serializer.serialize_map(None)?;
        if hit.explanation.is_some()
            && let Some(origin) = self.origin
        {
            map.serialize_entry("_shard", &origin.shard)?;
            map.serialize_entry("_node", &origin.node)?;
        }
        map.serialize_entry("_index", self.index)?;
        optional(&mut map, "_id", (!hit.id.is_empty()).then_some(&hit.id))?;
        optional(&mut map, "_nested", hit.nested.as_ref())?;
        optional(&mut map, "_version", hit.version)?;
        optional(&mut map, "_seq_no", hit.seq_no)?;
        optional(&mut map, "_primary_term", hit.primary_term)?;
        map.serialize_entry("_score", &hit.score)?;
        optional(&mut map, "_routing", hit.routing.as_ref())?;
        optional(
            &mut map,
            "_ignored",
            (!hit.ignored.is_empty()).then_some(&hit.ignored),
        )?;
        optional(&mut map, "_source", hit.source.as_ref())?;
        optional(&mut map, "fields", hit.fields.as_ref())?;
        optional(&mut map, "highlight", hit.highlight.as_ref())?;
        optional(
            &mut map,
            "sort",
            (!hit.sort.is_empty()).then_some(&hit.sort),
        )?;
        if !hit.matched_queries.is_empty() {
            let matched = hit
                .matched_queries
                .iter()
                .map(|(name, score)| (name, *score));
            if self.format.named_scores {
                map.serialize_entry("matched_queries", &matched.collect::<BTreeMap<_, _>>())?;
            } else {
                map.serialize_entry(
                    "matched_queries",
                    &matched.map(|(name, _)| name).collect::<Vec<_>>(),
                )?;
            }
        }
        optional(&mut map, "_explanation", hit.explanation.as_ref())?;
        if !hit.inner_hits.is_empty() {
            map.serialize_entry(
                "inner_hits",
                &hit.inner_hits
                    .iter()
                    .map(|inner| self.inner(inner))
                    .collect::<BTreeMap<_, _>>(),
            )?;
        }
        map.end()
    }
}
