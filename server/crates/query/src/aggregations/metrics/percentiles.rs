//! `percentiles`, `percentile_ranks` and `median_absolute_deviation`: how values are distributed.

use super::Unmapped;
use super::hdr::Hdr;
use super::tdigest::TDigest;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::reading::Doubles;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::json::{Params, java_double};
use tandem_common::{Error, Result};

/// The default `percents`.
const PERCENTS_DEFAULT: [f64; 7] = [1.0, 5.0, 25.0, 50.0, 75.0, 95.0, 99.0];
const COMPRESSION_DEFAULT: f64 = 100.0;
/// The default `compression` of `median_absolute_deviation`, which estimates one median from
/// another.
const COMPRESSION_OF_MEDIAN: f64 = 1_000.0;

/// A t-digest or HDR histogram, with the format of its values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Digest {
    kind: Kind,
    pub(in crate::aggregations) format: Format,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Kind {
    Centroids(TDigest),
    Hdr(Hdr),
}

impl Digest {
    pub(in crate::aggregations) fn merge(&mut self, other: Digest) {
        match (&mut self.kind, other.kind) {
            (Kind::Centroids(mine), Kind::Centroids(theirs)) => mine.merge(theirs),
            (Kind::Hdr(mine), Kind::Hdr(theirs)) => mine.merge(theirs),
            // Cannot happen: both digests come from the same request.
            _ => {}
        }
    }

    fn quantile(&mut self, share: f64) -> f64 {
        match &mut self.kind {
            Kind::Centroids(digest) => digest.quantile(share),
            Kind::Hdr(hdr) => hdr.quantile(share),
        }
    }

    fn rank(&mut self, value: f64) -> f64 {
        match &mut self.kind {
            Kind::Centroids(digest) => digest.rank(value),
            Kind::Hdr(hdr) => hdr.rank(value),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Method {
    Centroids(f64),
    Hdr(u32),
}

#[derive(Clone, Debug, PartialEq)]
enum Shown {
    /// The values at these percentiles.
    Percentiles(Vec<f64>),
    /// The percentile ranks of these values.
    Ranks(Vec<f64>),
    MedianDeviation,
}

/// `percentiles`, `percentile_ranks` or `median_absolute_deviation` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct PercentilesAggregation {
    kind: &'static str,
    values: ValuesParams,
    method: Method,
    shown: Shown,
    keyed: bool,
}

impl PercentilesAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &'static str,
        params: Params<'_>,
    ) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        if kind == "median_absolute_deviation" {
            let compression = params
                .double("compression")?
                .unwrap_or(COMPRESSION_OF_MEDIAN);
            if compression <= 0.0 {
                let cause = Error::illegal_argument(format!(
                    "[compression] must be greater than 0. Found [{compression:?}] in [{name}]"
                ));
                return Err(params.refused("compression", cause));
            }
            params.finish()?;
            values.check_field()?;
            let method = Method::Centroids(compression);
            return Ok(PercentilesAggregation {
                kind,
                values,
                method,
                shown: Shown::MedianDeviation,
                keyed: true,
            });
        }
        let shown = match kind {
            "percentiles" => Shown::Percentiles(read_percents(name, &params)?),
            _ => match params.doubles("values")? {
                Some(values) if !values.is_empty() => Shown::Ranks(sorted(values)),
                Some(_) => {
                    return Err(
                        params.not_built(format!("[values] must not be an empty array: [{name}]"))
                    );
                }
                None => {
                    return Err(params.not_built(format!("[values] must not be null: [{name}]")));
                }
            },
        };
        let method = read_method(&params)?;
        let keyed = params.flag("keyed")?.unwrap_or(true);
        params.finish()?;
        values.check_field()?;
        Ok(PercentilesAggregation {
            kind,
            values,
            method,
            shown,
            keyed,
        })
    }

    fn digest(&self) -> Digest {
        let kind = match self.method {
            Method::Centroids(compression) => Kind::Centroids(TDigest::new(compression)),
            Method::Hdr(digits) => Kind::Hdr(Hdr::new(digits)),
        };
        Digest {
            kind,
            format: Format::Unmapped,
        }
    }

    fn typed(&self) -> &'static str {
        match (self.method, &self.shown) {
            (_, Shown::MedianDeviation) => "median_absolute_deviation",
            (Method::Centroids(_), Shown::Percentiles(_)) => "tdigest_percentiles",
            (Method::Centroids(_), Shown::Ranks(_)) => "tdigest_percentile_ranks",
            (Method::Hdr(_), Shown::Percentiles(_)) => "hdr_percentiles",
            (Method::Hdr(_), Shown::Ranks(_)) => "hdr_percentile_ranks",
        }
    }
}

fn sorted(mut values: Vec<f64>) -> Vec<f64> {
    values.sort_by(f64::total_cmp);
    values
}

fn read_percents(name: &str, params: &Params<'_>) -> Result<Vec<f64>> {
    let Some(percents) = params.doubles("percents")? else {
        return Ok(PERCENTS_DEFAULT.to_vec());
    };
    if percents.is_empty() {
        return Err(params.not_built(format!("[percents] must not be empty: [{name}]")));
    }
    if let Some(wrong) = percents
        .iter()
        .find(|percent| !(0.0..=100.0).contains(*percent))
    {
        return Err(params.not_built(format!(
            "percent must be in [0,100], got [{wrong:?}]: [{name}]"
        )));
    }
    Ok(sorted(percents))
}

/// Parses `tdigest` or `hdr`.
fn read_method(params: &Params<'_>) -> Result<Method> {
    let digest = params.object("tdigest")?;
    let hdr = params.object("hdr")?;
    if digest.is_some() && hdr.is_some() {
        return Err(params.not_built("Only one percentiles method should be declared.".to_owned()));
    }
    if let Some(node) = hdr {
        return read_hdr(&params.inner("hdr", node)?)
            .map_err(|cause| params.failed("hdr", node, cause));
    }
    let Some(node) = digest else {
        return Ok(Method::Centroids(COMPRESSION_DEFAULT));
    };
    read_digest(&params.inner("tdigest", node)?)
        .map_err(|cause| params.failed("tdigest", node, cause))
}

fn read_hdr(params: &Params<'_>) -> Result<Method> {
    const KEY: &str = "number_of_significant_value_digits";
    let digits = params.int(KEY)?.unwrap_or(3);
    params.check_known()?;
    match u32::try_from(digits) {
        Ok(digits @ 0..=5) => Ok(Method::Hdr(digits)),
        _ => Err(params.refused(
            KEY,
            Error::illegal_argument("[numberOfSignificantValueDigits] must be between 0 and 5"),
        )),
    }
}

fn read_digest(params: &Params<'_>) -> Result<Method> {
    let compression = params.double("compression")?.unwrap_or(COMPRESSION_DEFAULT);
    params.check_known()?;
    if compression < 0.0 {
        let reason =
            format!("[compression] must be greater than or equal to 0. Found [{compression:?}]");
        return Err(params.refused("compression", Error::illegal_argument(reason)));
    }
    Ok(Method::Centroids(compression))
}

impl Aggregation for PercentilesAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let field = self.values.resolve(self.kind, Accepts::Numbers, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        if self.shown == Shown::MedianDeviation
            && matches!(
                field.kind,
                ValuesKind::Date | ValuesKind::Nanos | ValuesKind::Boolean
            )
        {
            return Err(self.values.unsupported(self.kind, &building.query));
        }
        let format = field.format.clone();
        let values = Doubles::new(field, building.query.now_millis)?;
        Ok(Box::new(DigestCollector {
            asked: self,
            values,
            format,
            found: Vec::new(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let mut digest = if let Partial::Digest(digest) = partial {
            digest
        } else {
            self.digest()
        };
        let printer = digest.format.printer();
        let pairs: Vec<(f64, f64)> = match &self.shown {
            Shown::MedianDeviation => {
                let value = Some(median_deviation(&mut digest)).filter(|value| !value.is_nan());
                let text = value.and_then(|value| printer.number(value));
                return Ok(Body::Metric(Metric::single(self.typed(), value, text)));
            }
            Shown::Percentiles(percents) => percents
                .iter()
                .map(|percent| (*percent, digest.quantile(percent / 100.0)))
                .collect(),
            Shown::Ranks(values) => values
                .iter()
                .map(|value| (*value, digest.rank(*value) * 100.0))
                .collect(),
        };
        let mut fields = Map::new();
        fields.insert(
            "values".to_owned(),
            if self.keyed {
                by_name(&pairs, &printer)
            } else {
                as_list(&pairs, &printer)
            },
        );
        let numbers = pairs
            .iter()
            .map(|(key, value)| (java_double(*key).into(), *value));
        // A bucket path may write `99.0` as `99`.
        let short = pairs
            .iter()
            .filter(|(key, _)| key.fract() == 0.0)
            .map(|(key, value)| (format!("{key}").into(), *value));
        Ok(Body::Metric(Metric {
            typed: self.typed(),
            fields,
            numbers: numbers.chain(short).collect(),
        }))
    }

    fn sorts(&self) -> Sorts {
        if self.shown == Shown::MedianDeviation {
            Sorts::Number
        } else {
            Sorts::Numbers
        }
    }

    fn number(&self, partial: &Partial, name: &str) -> Option<f64> {
        let mut digest = if let Partial::Digest(digest) = partial {
            digest.clone()
        } else {
            self.digest()
        };
        let wanted = name.parse::<f64>();
        match &self.shown {
            Shown::MedianDeviation => (name == "value").then(|| median_deviation(&mut digest)),
            Shown::Percentiles(known) => wanted
                .ok()
                .filter(|percent| known.contains(percent))
                .map(|percent| digest.quantile(percent / 100.0)),
            Shown::Ranks(known) => wanted
                .ok()
                .filter(|value| known.contains(value))
                .map(|value| digest.rank(value) * 100.0),
        }
    }
}

fn shown(value: f64) -> Value {
    if value.is_nan() {
        Value::Null
    } else {
        number(value)
    }
}

fn by_name(pairs: &[(f64, f64)], printer: &Printer) -> Value {
    let mut out = Map::new();
    for (key, value) in pairs {
        let name = java_double(*key);
        let text = if value.is_nan() {
            None
        } else {
            printer
                .number(*value)
                .map(|text| (format!("{name}_as_string"), text.into()))
        };
        out.insert(name, shown(*value));
        out.extend(text);
    }
    out.into()
}

fn as_list(pairs: &[(f64, f64)], printer: &Printer) -> Value {
    let entry = |(key, value): &(f64, f64)| {
        let mut entry = json!({"key": number(*key), "value": shown(*value)});
        if !value.is_nan()
            && let Some(text) = printer.number(*value)
        {
            entry["value_as_string"] = text.into();
        }
        entry
    };
    pairs.iter().map(entry).collect()
}

/// Returns the median absolute deviation from the median.
fn median_deviation(digest: &mut Digest) -> f64 {
    let median = digest.quantile(0.5);
    let Kind::Centroids(values) = &digest.kind else {
        return f64::NAN;
    };
    values.deviations(median).quantile(0.5)
}

struct DigestCollector<'s> {
    asked: &'s PercentilesAggregation,
    values: Doubles,
    format: Format,
    /// Each digest with the most bytes that it has had, which are reserved. Its buffer is freed and
    /// grows again all the time.
    found: Vec<Option<(Digest, usize)>>,
    memory: Arc<Memory>,
}

impl Collector for DigestCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.values.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.values.read(batch)?;
        for (at, value) in self.values.read.at.iter().zip(&self.values.read.values) {
            let owning = batch.owning.of(*at as usize) as usize;
            if self.found.len() <= owning {
                self.found.resize_with(owning + 1, || None);
            }
            let Some(slot) = self.found.get_mut(owning) else {
                continue;
            };
            let (digest, reserved) = slot.get_or_insert_with(|| (self.asked.digest(), 0));
            match &mut digest.kind {
                Kind::Centroids(digest) => {
                    digest.add(*value, 1.0);
                    if digest.bytes() > *reserved {
                        self.memory.take(digest.bytes() - *reserved)?;
                        *reserved = digest.bytes();
                    }
                }
                Kind::Hdr(_) if *value < 0.0 => {
                    let reason = format!(
                        "The value {value:?} is out of bounds for histogram: Negative values cannot be recorded"
                    );
                    return Err(Error::ArrayIndexOutOfBounds { reason });
                }
                Kind::Hdr(hdr) => {
                    if hdr.add(*value) {
                        self.memory.take(48)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.found.get_mut(owning as usize).and_then(Option::take);
        let mut digest = found.map_or_else(|| self.asked.digest(), |(digest, _)| digest);
        digest.format = self.format.clone();
        if let Kind::Centroids(digest) = &mut digest.kind {
            digest.compress();
        }
        Ok(Partial::Digest(digest))
    }
}
