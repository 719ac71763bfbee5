//! Renders aggregation results as JSON. They are serialized directly, so that `_source` in
//! `top_hits` is passed through verbatim.

use super::answer::{AggregationResult, Body, BucketList, Row, TopHits};
use serde::ser::{Error as _, Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::collections::HashMap;

/// A serializable view of aggregation results, or of a part of them.
pub struct Rendered<'a, T: ?Sized = [AggregationResult]> {
    /// The results to serialize.
    pub part: &'a T,
    /// Whether aggregation names are prefixed with their types.
    pub typed_keys: bool,
}

impl<T: ?Sized> Rendered<'_, T> {
    fn of<'p, P>(&self, part: &'p P) -> Rendered<'p, P> {
        Rendered {
            part,
            typed_keys: self.typed_keys,
        }
    }

    fn name<'n>(&self, answer: &'n AggregationResult) -> Cow<'n, str> {
        let typed = match &answer.body {
            Body::Metric(metric) => metric.typed,
            Body::Hits(_) => "top_hits",
            Body::Single(single) => single.typed,
            Body::Buckets(buckets) => buckets.typed,
        };
        if self.typed_keys {
            format!("{typed}#{}", answer.name).into()
        } else {
            answer.name.as_str().into()
        }
    }

    /// Serializes a bucket's fields and sub-aggregations. A sub-aggregation replaces a field of the
    /// same name.
    fn bucket<'f, S: Serializer>(
        &self,
        fields: impl Iterator<Item = (&'f str, &'f Value)>,
        subs: &[AggregationResult],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        for (key, value) in
            fields.filter(|(key, _)| self.typed_keys || subs.iter().all(|sub| sub.name != *key))
        {
            map.serialize_entry(key, value)?;
        }
        for sub in subs {
            map.serialize_entry(&self.name(sub), &self.of(sub))?;
        }
        map.end()
    }
}

impl Serialize for Rendered<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.bucket(std::iter::empty(), self.part, serializer)
    }
}

impl Serialize for Rendered<'_, Row> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.bucket(
            self.part.fields.iter().map(entry),
            &self.part.subs,
            serializer,
        )
    }
}

impl Serialize for Rendered<'_, AggregationResult> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut meta = self.part.meta.iter().map(|meta| ("meta", meta));
        match &self.part.body {
            Body::Metric(metric) => {
                serializer.collect_map(meta.chain(metric.fields.iter().map(entry)))
            }
            Body::Single(single) => self.bucket(
                meta.next()
                    .into_iter()
                    .chain([("doc_count", &single.doc_count.into())]),
                &single.subs,
                serializer,
            ),
            Body::Hits(hits) => {
                let mut map = serializer.serialize_map(None)?;
                meta.try_for_each(|(key, value)| map.serialize_entry(key, value))?;
                map.serialize_entry("hits", hits)?;
                map.end()
            }
            Body::Buckets(buckets) => {
                let mut map = serializer.serialize_map(None)?;
                let before = buckets
                    .fields
                    .iter()
                    .map(entry)
                    .filter(|(key, _)| *key != "interval");
                meta.chain(before)
                    .try_for_each(|(key, value)| map.serialize_entry(key, value))?;
                map.serialize_entry("buckets", &self.of(buckets))?;
                // The `interval` of `auto_date_histogram` comes after the buckets.
                if let Some(interval) = buckets.fields.get("interval") {
                    map.serialize_entry("interval", interval)?;
                }
                map.end()
            }
        }
    }
}

impl Serialize for Rendered<'_, BucketList> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rows = &self.part.rows;
        if !self.part.keyed {
            return serializer.collect_seq(rows.iter().map(|row| self.of(row)));
        }
        // If several buckets have the same name, the last one wins.
        let mut last: HashMap<_, _> = rows.iter().map(|row| (&row.name, self.of(row))).collect();
        serializer.collect_map(rows.iter().filter_map(|row| last.remove_entry(&row.name)))
    }
}

impl Serialize for TopHits {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let hits: serde_json::Result<Vec<&RawValue>> = self
            .hits
            .iter()
            .map(|hit| serde_json::from_str(hit))
            .collect();
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("total", &json!({"value": self.total, "relation": "eq"}))?;
        map.serialize_entry("max_score", &self.max_score)?;
        map.serialize_entry("hits", &hits.map_err(S::Error::custom)?)?;
        map.end()
    }
}

fn entry<'f>((key, value): (&'f String, &'f Value)) -> (&'f str, &'f Value) {
    (key, value)
}
