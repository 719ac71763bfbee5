//! Final aggregation results: the response content, and the numbers that pipeline aggregations
//! read.

use super::format::Format;
use super::partial::Key;
use serde_json::{Map, Value};
use std::borrow::Cow;
use tandem_common::budget;
use tandem_mapping::field_types::DateRounding;

/// The final result of one aggregation.
#[derive(Clone, Debug, PartialEq)]
pub struct AggregationResult {
    pub(super) name: String,
    pub(super) meta: Option<Value>,
    pub(super) body: Body,
}

/// The kinds of results.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Body {
    Metric(Metric),
    Hits(TopHits),
    Single(SingleBucket),
    Buckets(BucketList),
}

/// The result of a metric aggregation.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Metric {
    /// The type prefix of the name under `typed_keys`.
    pub(super) typed: &'static str,
    pub(super) fields: Map<String, Value>,
    /// The values by their names in bucket paths. A missing value is NaN.
    pub(super) numbers: Vec<(Cow<'static, str>, f64)>,
}

/// The result of `top_hits`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TopHits {
    pub(super) total: u64,
    pub(super) max_score: Value,
    /// The hits, serialized as JSON.
    pub(super) hits: Vec<String>,
}

/// The result of a single-bucket aggregation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SingleBucket {
    pub(super) typed: &'static str,
    pub(super) doc_count: u64,
    pub(super) subs: Vec<AggregationResult>,
}

/// The result of a multi-bucket aggregation.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct BucketList {
    pub(super) typed: &'static str,
    /// The response fields that precede `buckets`.
    pub(super) fields: Map<String, Value>,
    pub(super) rows: Vec<Row>,
    /// Whether `buckets` is rendered as an object keyed by name instead of an array.
    pub(super) keyed: bool,
    /// How the keys of a date histogram go on.
    pub(super) dates: Option<Box<DateKeys>>,
}

/// The keys of a date histogram: each is `step` intervals of `rounding` after the one before.
#[derive(Clone, Debug)]
pub(super) struct DateKeys {
    pub(super) rounding: DateRounding,
    pub(super) step: usize,
    pub(super) format: Format,
}

impl PartialEq for DateKeys {
    fn eq(&self, other: &Self) -> bool {
        (self.rounding.next(0), self.step, &self.format)
            == (other.rounding.next(0), other.step, &other.format)
    }
}

impl DateKeys {
    /// The empty bucket after the one that begins at `start`.
    pub(super) fn row_after(&self, start: i64) -> Row {
        let next = (0..self.step).fold(start, |start, _| self.rounding.next(start));
        let name = self.format.printer().text(&Key::Long(next));
        let fields = [
            ("key_as_string", name.as_str().into()),
            ("key", next.into()),
            ("doc_count", 0.into()),
        ];
        let fields = fields
            .into_iter()
            .map(|(key, value)| (key.to_owned(), value))
            .collect();
        Row {
            name,
            key: Key::Long(next),
            doc_count: 0,
            fields,
            subs: Vec::new(),
        }
    }
}

/// A bucket with its key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row {
    /// The bucket's name in a keyed response.
    pub(super) name: String,
    pub(super) key: Key,
    pub(super) doc_count: u64,
    /// The response fields other than the sub-aggregations.
    pub(super) fields: Map<String, Value>,
    pub(super) subs: Vec<AggregationResult>,
}

impl Metric {
    /// Creates a single-value result. `None` is rendered as `null`.
    pub(super) fn single(typed: &'static str, value: Option<f64>, text: Option<String>) -> Metric {
        let mut fields = Map::new();
        fields.insert(
            "value".to_owned(),
            value.map_or(Value::Null, super::format::number),
        );
        if value.is_some()
            && let Some(text) = text
        {
            fields.insert("value_as_string".to_owned(), text.into());
        }
        Metric {
            typed,
            fields,
            numbers: vec![("value".into(), value.unwrap_or(f64::NAN))],
        }
    }

    /// Returns the named value.
    pub(super) fn number(&self, name: &str) -> Option<f64> {
        self.numbers
            .iter()
            .find(|(known, _)| known == name)
            .map(|(_, value)| *value)
    }
}

/// The result of resolving a bucket path.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Found {
    /// A number; NaN if the metric has no value.
    Number(f64),
    /// The named aggregation exists, but the path does not select a single number from it.
    Several(String),
    /// No such aggregation.
    Nothing,
}

/// Resolves a path such as `inner>price.avg` in the results of one bucket.
pub(super) fn number_at(answers: &[AggregationResult], path: &str) -> Found {
    budget::spend(1 + answers.len() / 16);
    let (first, rest) = path
        .split_once('>')
        .map_or((path, None), |(first, rest)| (first, Some(rest)));
    let exact = answers.iter().find(|answer| answer.name == first);
    let (answer, property) = match (
        exact,
        first
            .strip_suffix(']')
            .and_then(|inner| inner.split_once('[')),
    ) {
        (Some(answer), _) => (Some(answer), ""),
        (None, Some((name, key))) => (
            answers.iter().find(|answer| answer.name == name),
            key.trim_matches(['\'', '"']),
        ),
        // Aggregation names may contain dots. The longest existing name wins.
        (None, None) => {
            let dots = first
                .match_indices('.')
                .rev()
                .map(|(at, _)| (&first[..at], &first[at + 1..]));
            let mut named = dots.filter_map(|(name, property)| {
                Some((answers.iter().find(|answer| answer.name == name)?, property))
            });
            named
                .next()
                .map_or((None, ""), |(answer, property)| (Some(answer), property))
        }
    };
    let Some(answer) = answer else {
        return Found::Nothing;
    };
    match (&answer.body, rest) {
        (Body::Metric(metric), None) => match metric.number(if property.is_empty() {
            "value"
        } else {
            property
        }) {
            Some(number) => Found::Number(number),
            None => Found::Several(answer.name.clone()),
        },
        (Body::Single(single), None | Some("_count")) => Found::Number(single.doc_count as f64),
        (Body::Single(single), Some(rest)) => number_at(&single.subs, rest),
        (Body::Buckets(buckets), None) if property == "_bucket_count" => {
            Found::Number(buckets.rows.len() as f64)
        }
        (Body::Buckets(buckets), Some("_bucket_count")) => Found::Number(buckets.rows.len() as f64),
        // The path selects one bucket by name.
        (Body::Buckets(buckets), rest) if !property.is_empty() => {
            match buckets.rows.iter().find(|row| row.name == property) {
                Some(row) => row.number(rest.unwrap_or("_count")),
                None => Found::Number(f64::NAN),
            }
        }
        (Body::Metric(_) | Body::Hits(_) | Body::Buckets(_), _) => {
            Found::Several(answer.name.clone())
        }
    }
}

impl Row {
    /// Resolves a path relative to this bucket: `_count`, `_key`, or a sub-aggregation value.
    pub(super) fn number(&self, path: &str) -> Found {
        match path {
            "_count" => Found::Number(self.doc_count as f64),
            "_key" => Found::Number(self.key.number().unwrap_or(f64::NAN)),
            _ => number_at(&self.subs, path),
        }
    }
}
