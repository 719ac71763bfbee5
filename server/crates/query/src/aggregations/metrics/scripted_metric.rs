//! `scripted_metric`: scripts that build a state per bucket and shard, and reduce the states to one
//! value.

use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::filter::SegmentContext;
use crate::scripts::{SegmentScript, ShardScript};
use serde_json::Map;
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tandem_script::{NoDocument, Runner, Script, Value, WireValue, contexts};

/// The bytes that scripts may allocate before the states are first measured.
const UNMEASURED_BYTES_MAX: usize = 1 << 20;

/// `scripted_metric` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct ScriptedMetricAggregation {
    name: String,
    init: Option<Script>,
    map: Script,
    /// This and `reduce` are required, but OpenSearch checks that only on the shards.
    combine: Option<Script>,
    reduce: Option<Script>,
    params: Map<String, serde_json::Value>,
}

impl ScriptedMetricAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let init = params.parsed("init_script", Script::parse)?;
        let map = params.parsed("map_script", Script::parse)?;
        let combine = params.parsed("combine_script", Script::parse)?;
        let reduce = params.parsed("reduce_script", Script::parse)?;
        let shared = params
            .object("params")?
            .map(|node| node.to_value())
            .transpose()?;
        params.finish()?;
        let map = map.ok_or_else(|| Error::illegal_argument("Required [map_script]"))?;
        let params = shared
            .and_then(|shared| shared.as_object().cloned())
            .unwrap_or_default();
        Ok(ScriptedMetricAggregation {
            name: name.to_owned(),
            init,
            map,
            combine,
            reduce,
            params,
        })
    }

    /// Adds the parameters of the aggregation to those of a script.
    fn with_params(&self, script: &Script) -> Result<Script> {
        if let Some(name) = script
            .params
            .keys()
            .find(|name| self.params.contains_key(*name))
        {
            return Err(Error::illegal_argument(format!(
                "Parameter name \"{name}\" used in both aggregation and script parameters"
            )));
        }
        let mut script = script.clone();
        script.params.extend(self.params.clone());
        Ok(script)
    }

    fn required(&self, script: Option<&Script>, role: &str) -> Result<Script> {
        self.with_params(script.ok_or_else(|| {
            Error::illegal_argument(format!("[{role}] must not be null: [{}]", self.name))
        })?)
    }
}

impl Aggregation for ScriptedMetricAggregation {
    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let stored = &building.query.resolved.scripts;
        let combine = self.required(self.combine.as_ref(), "combineScript")?;
        self.required(self.reduce.as_ref(), "reduceScript")?;
        let init = self
            .init
            .as_ref()
            .map(|init| {
                self.with_params(init)?
                    .compile(&contexts::AGGS_INIT, stored)
            })
            .transpose()?;
        Ok(Box::new(ScriptedMetricCollector {
            map: building.compile(&self.with_params(&self.map)?, &contexts::AGGS_MAP)?,
            segment: None,
            combine: combine.compile(&contexts::AGGS_COMBINE, stored)?.runner(),
            states: States {
                init: init.map(|init| init.runner()),
                by_bucket: Vec::new(),
                memory: Arc::clone(&building.memory),
                reserved_bytes: 0,
                unmeasured_bytes: 0,
            },
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let states = match partial {
            Partial::States(states) => states
                .into_iter()
                .map(WireValue::into_value)
                .collect::<Result<_>>()?,
            _ => vec![Value::Null],
        };
        let mut reduce = reducing.runner(
            &self.required(self.reduce.as_ref(), "reduceScript")?,
            &contexts::AGGS_REDUCE,
        )?;
        reduce.set(0, Value::list(states)?);
        let value = reduce.run(&mut NoDocument)?;
        reducing.take(value.estimated_bytes()?)?;
        let numbers = value
            .as_f64()
            .or(value.is_null().then_some(f64::NAN))
            .map(|number| ("value".into(), number))
            .into_iter()
            .collect();
        Ok(Body::Metric(Metric {
            typed: "scripted_metric",
            fields: Map::from_iter([("value".to_owned(), value.to_json()?)]),
            numbers,
        }))
    }

    fn takes_subs(&self) -> bool {
        false
    }
}

struct States {
    init: Option<Runner>,
    /// Null for a bucket that has no state yet.
    by_bucket: Vec<Value>,
    memory: Arc<Memory>,
    reserved_bytes: usize,
    unmeasured_bytes: usize,
}

impl States {
    fn of(&mut self, bucket: u32) -> Result<Value> {
        let bucket = bucket as usize;
        if bucket >= self.by_bucket.len() {
            self.memory.grow(&mut self.by_bucket, bucket + 1)?;
        }
        if self.by_bucket[bucket].is_null() {
            self.by_bucket[bucket] = Value::object([])?;
            if let Some(init) = &mut self.init {
                init.set(0, self.by_bucket[bucket].clone());
                init.run(&mut NoDocument)?;
            }
            self.account(self.by_bucket[bucket].estimated_bytes()?)?;
        }
        Ok(self.by_bucket[bucket].clone())
    }

    /// Measures the states whenever they may have doubled. Most of what a script allocates is not
    /// kept.
    fn account(&mut self, allocated_bytes: usize) -> Result<()> {
        self.unmeasured_bytes += allocated_bytes;
        if self.unmeasured_bytes > self.reserved_bytes.max(UNMEASURED_BYTES_MAX) {
            let bytes = self
                .by_bucket
                .iter()
                .map(Value::estimated_bytes)
                .sum::<Result<usize>>()?;
            self.memory
                .take(bytes.saturating_sub(self.reserved_bytes))?;
            (self.reserved_bytes, self.unmeasured_bytes) = (bytes.max(self.reserved_bytes), 0);
        }
        Ok(())
    }
}

struct ScriptedMetricCollector {
    map: ShardScript,
    segment: Option<SegmentScript>,
    combine: Runner,
    states: States,
}

impl Collector for ScriptedMetricCollector {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.segment = Some(self.map.open(leaf.segment));
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let Some(map) = &mut self.segment else {
            return Ok(());
        };
        for (at, doc) in batch.docs.iter().enumerate() {
            if at == 0 || batch.owning.of(at) != batch.owning.of(at - 1) {
                map.runner.set(0, self.states.of(batch.owning.of(at))?);
            }
            map.run(*doc, batch.score(at))?;
            self.states.account(map.runner.allocated_bytes())?;
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.combine.set(0, self.states.of(owning)?);
        let combined = self.combine.run(&mut NoDocument)?;
        self.states.memory.take(combined.estimated_bytes()?)?;
        Ok(Partial::States(vec![WireValue::of(&combined)?]))
    }
}
