//! `weighted_avg`: the mean of one field, weighted by another.

use super::Unmapped;
use super::moments::Sum;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::Format;
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::reading::Doubles;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// The numerator and denominator of a weighted mean.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Weighted {
    sum: Sum,
    weight: Sum,
    format: Format,
}

impl Weighted {
    pub(in crate::aggregations) fn merge(&mut self, other: &Weighted) {
        self.sum.add_sum(other.sum);
        self.weight.add_sum(other.weight);
    }

    fn mean(&self) -> f64 {
        self.sum.value / self.weight.value
    }
}

/// `weighted_avg` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct WeightedAvgAggregation {
    value: ValuesParams,
    weight: ValuesParams,
}

impl WeightedAvgAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        let inner = |key: &'static str| -> Result<ValuesParams> {
            let node = params
                .object(key)?
                .ok_or_else(|| Error::illegal_argument(format!("Required [{key}]")))?;
            let inner = params.inner("weighted_avg", node)?;
            let values = ValuesParams::read(&inner)?;
            inner.finish()?;
            values.check_field()?;
            Ok(values)
        };
        let mut value = inner("value")?;
        let weight = inner("weight")?;
        value.format = params.text("format")?.or(value.format);
        params.text("value_type")?;
        params.finish()?;
        Ok(WeightedAvgAggregation { value, weight })
    }
}

impl Aggregation for WeightedAvgAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let resolve =
            |values: &ValuesParams| values.resolve("weighted_avg", Accepts::Numbers, building);
        let (Some(value), Some(weight)) = (resolve(&self.value)?, resolve(&self.weight)?) else {
            return Ok(Box::new(Unmapped));
        };
        let format = value.format.clone();
        let now_millis = building.query.now_millis;
        let values = Doubles::new(value, now_millis)?;
        let weights = Doubles::new(weight, now_millis)?;
        Ok(Box::new(WeightedCollector {
            values,
            weights,
            format,
            found: Vec::new(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let weighted = if let Partial::Weighted(weighted) = partial {
            weighted
        } else {
            Weighted::default()
        };
        let value = Some(weighted.mean()).filter(|mean| mean.is_finite());
        let text = value.and_then(|value| weighted.format.printer().number(value));
        Ok(Body::Metric(Metric::single("weighted_avg", value, text)))
    }

    fn sorts(&self) -> Sorts {
        Sorts::Number
    }

    fn number(&self, partial: &Partial, name: &str) -> Option<f64> {
        let Partial::Weighted(weighted) = partial else {
            return Some(f64::NAN);
        };
        (name == "value").then(|| weighted.mean())
    }
}

struct WeightedCollector {
    values: Doubles,
    weights: Doubles,
    format: Format,
    found: Vec<Weighted>,
    memory: Arc<Memory>,
}

impl Collector for WeightedCollector {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.values.open(leaf)?;
        self.weights.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.values.read(batch)?;
        self.weights.read(batch)?;
        let weights = &self.weights.read;
        let mut next = 0;
        for (at, value) in self.values.read.at.iter().zip(&self.values.read.values) {
            while weights.at.get(next).is_some_and(|found| found < at) {
                next += 1;
            }
            // A value without a weight does not count.
            if weights.at.get(next) != Some(at) {
                continue;
            }
            if weights.at.get(next + 1) == Some(at) {
                let reason = "Encountered more than one weight for a single document. Use a script to combine multiple weights-per-doc into a single value.";
                return Err(Error::AggregationExecution {
                    reason: reason.to_owned(),
                    cause: None,
                });
            }
            let weight = weights.values.get(next).copied().unwrap_or_default();
            let owning = batch.owning.of(*at as usize) as usize;
            if self.found.len() <= owning {
                self.memory.grow(&mut self.found, owning + 1)?;
            }
            if let Some(weighted) = self.found.get_mut(owning) {
                weighted.sum.add(value * weight);
                weighted.weight.add(weight);
            }
        }
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self
            .found
            .get_mut(owning as usize)
            .map(std::mem::take)
            .unwrap_or_default();
        Ok(Partial::Weighted(Weighted {
            format: self.format.clone(),
            ..found
        }))
    }
}
