//! `sampler` and `diversified_sampler`: sub-aggregations see only the top-scoring documents of each
//! shard.

use super::parameter_checks::not_negative;
use super::single::finish_single;
use crate::aggregations::answer::{Body, SingleBucket};
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::keys::Keys;
use crate::aggregations::memory::Memory;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::partial::{Partial, Single};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use crate::query::{QueryContext, parsing_at};
use foldhash::fast::RandomState;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::json::{NodeValue, Params, long_of};
use tandem_common::{Error, Result};
use tandem_index::columns::{NumberColumn, seq_no_of};
use tantivy::{DocId, Score};

/// The default `shard_size`.
const SIZE_DEFAULT: i64 = 100;

/// Limits how many sampled documents may share a value.
#[derive(Clone, Debug)]
struct Diversity {
    values: ValuesParams,
    max_docs_per_value: usize,
    /// Validated, but has no effect on the result.
    execution_hint: Option<String>,
}

/// `sampler` or `diversified_sampler` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct SamplerAggregation {
    shard_size: i64,
    diversity: Option<Diversity>,
}

impl SamplerAggregation {
    /// Parses `sampler`.
    ///
    /// # Errors
    /// An unknown parameter, or a `shard_size` that is not a number.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut shard_size = SIZE_DEFAULT;
        for field in params.node.fields() {
            let (key, value) = field?;
            match (key, &value.value) {
                ("shard_size", NodeValue::Number(_)) => shard_size = long_of(value)?,
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unsupported property \"{key}\" for aggregation \"{name}"),
                    ));
                }
            }
        }
        Ok(SamplerAggregation {
            shard_size,
            diversity: None,
        })
    }

    /// Parses `diversified_sampler`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read_diversified(
        name: &str,
        params: Params<'_>,
    ) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let shard_size = not_negative(&params, "shard_size", "shardSize", name)?;
        let per_value = not_negative(&params, "max_docs_per_value", "maxDocsPerValue", name)?;
        let execution_hint = params.text("execution_hint")?;
        params.finish()?;
        values.check_field()?;
        let max_docs_per_value =
            per_value.map_or(1, |count| usize::try_from(count).unwrap_or(usize::MAX));
        Ok(SamplerAggregation {
            shard_size: shard_size
                .and_then(|size| i64::try_from(size).ok())
                .unwrap_or(SIZE_DEFAULT),
            diversity: Some(Diversity {
                values,
                max_docs_per_value,
                execution_hint,
            }),
        })
    }
}

impl Aggregation for SamplerAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let mut keys = None;
        if let Some(Diversity {
            values,
            execution_hint,
            ..
        }) = &self.diversity
        {
            let field = values.resolve("diversified_sampler", Accepts::Anything, building)?;
            let Some(field) = field else {
                return Ok(Box::new(Unmapped));
            };
            if field.kind == ValuesKind::Text
                && let Some(hint) = execution_hint.as_deref()
                && !["map", "bytes_hash", "global_ordinals"].contains(&hint)
            {
                let reason = format!(
                    "Unknown `execution_hint`: [{hint}], expected any of [map, bytes_hash, global_ordinals]"
                );
                return Err(Error::illegal_argument(reason));
            }
            keys = Some(Keys::new(field, building)?);
        } else if self.shard_size <= 0 && !subs.is_empty() {
            let reason = "numHits must be > 0; please use TotalHitCountCollectorManager if you just need the total hit count";
            return Err(Error::illegal_argument(reason));
        }
        if subs.is_empty() {
            let reason = "Sampler aggregation must be used with child aggregations.".to_owned();
            return Err(Error::AggregationExecution {
                reason,
                cause: None,
            });
        }
        Ok(Box::new(SamplerCollector {
            context: building.query.clone(),
            size: usize::try_from(self.shard_size).unwrap_or_default(),
            per_value: self
                .diversity
                .as_ref()
                .map(|diversity| diversity.max_docs_per_value),
            keys,
            seq_nos: None,
            segment: 0,
            samples: Vec::new(),
            is_shown: false,
            subs: Subs::new(subs, building)?,
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        // An unmapped field gives no sample and no sub-aggregations.
        if self.diversity.is_some() && partial == Partial::Empty {
            return Ok(Body::Single(SingleBucket {
                typed: "sampler",
                doc_count: 0,
                subs: Vec::new(),
            }));
        }
        finish_single("sampler", partial, subs, reducing)
    }

    fn sorts(&self) -> Sorts {
        Sorts::Single
    }

    fn needs_scores(&self) -> bool {
        true
    }
}

/// A document that may be in the sample.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    score: Score,
    /// Breaks score ties: the lower sequence number wins.
    seq_no: i64,
    segment: u32,
    doc: DocId,
    /// The code of the document's value in the diversifying field.
    value: Option<u64>,
}

impl Candidate {
    fn compare(&self, other: &Candidate) -> Ordering {
        let order = |candidate: &Candidate| (candidate.seq_no, candidate.segment, candidate.doc);
        other
            .score
            .total_cmp(&self.score)
            .then_with(|| order(self).cmp(&order(other)))
    }
}

/// The top-scoring documents of an owning bucket.
#[derive(Default)]
struct Sample {
    /// The top documents, plus the candidates added since the last `reduce`.
    list: Vec<Candidate>,
    /// The lowest-ranking document of a full sample.
    worst: Option<Candidate>,
}

impl Sample {
    fn offer(&mut self, candidate: Candidate, size: usize, per_value: Option<usize>) {
        if self
            .worst
            .is_some_and(|worst| worst.compare(&candidate).is_lt())
        {
            return;
        }
        self.list.push(candidate);
        if self.list.len() > size.saturating_mul(2).saturating_add(BLOCK) {
            self.reduce(size, per_value);
        }
    }

    /// Keeps the top documents only.
    fn reduce(&mut self, size: usize, per_value: Option<usize>) {
        self.list.sort_unstable_by(Candidate::compare);
        if let Some(per_value) = per_value {
            let mut counts: HashMap<Option<u64>, usize, RandomState> = HashMap::default();
            self.list.retain(|candidate| {
                let count = counts.entry(candidate.value).or_default();
                *count += 1;
                *count <= per_value
            });
        }
        self.list.truncate(size);
        self.worst = if self.list.len() == size {
            self.list.last().copied()
        } else {
            None
        };
    }
}

struct SamplerCollector<'s> {
    context: QueryContext<'s>,
    size: usize,
    per_value: Option<usize>,
    keys: Option<Keys>,
    seq_nos: Option<Arc<NumberColumn>>,
    /// The ordinal of the current segment.
    segment: u32,
    samples: Vec<Sample>,
    /// Whether the samples have been replayed to the sub-aggregations.
    is_shown: bool,
    subs: Subs<'s>,
    memory: Arc<Memory>,
}

impl SamplerCollector<'_> {
    /// Replays the samples to the sub-aggregations, once all documents are collected.
    fn show(&mut self) -> Result<()> {
        let mut all: Vec<(u32, DocId, u32, Score)> = Vec::new();
        for (owning, sample) in (0..).zip(&mut self.samples) {
            sample.reduce(self.size, self.per_value);
            all.extend(
                sample
                    .list
                    .iter()
                    .map(|candidate| (candidate.segment, candidate.doc, owning, candidate.score)),
            );
        }
        all.sort_unstable_by_key(|(segment, doc, owning, _)| (*segment, *doc, *owning));
        let leaves: Vec<SegmentContext<'_>> = SegmentContext::all(self.context.shard).collect();
        for documents in all.chunk_by(|a, b| a.0 == b.0) {
            let Some(leaf) = documents
                .first()
                .and_then(|(segment, ..)| leaves.get(*segment as usize))
            else {
                continue;
            };
            self.subs.open(*leaf)?;
            for block in documents.chunks(BLOCK) {
                let mut chosen = Chosen::default();
                block.iter().for_each(|(_, doc, owning, score)| {
                    chosen.push_doc(*doc, *owning, Some(*score))
                });
                self.subs.collect(&chosen.batch())?;
            }
        }
        Ok(())
    }
}

impl Collector for SamplerCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.segment = leaf.ord;
        self.seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
        self.keys.iter_mut().try_for_each(|keys| keys.open(leaf))
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let mut positions: &[u32] = &[];
        let mut codes: &[u64] = &[];
        if let Some(keys) = &mut self.keys {
            keys.read(batch)?;
            (positions, codes) = (keys.read.at.as_slice(), keys.read.values.as_slice());
        }
        let mut next = 0;
        for (at, doc) in batch.docs.iter().enumerate() {
            let first = next;
            while positions
                .get(next)
                .is_some_and(|position| *position as usize == at)
            {
                next += 1;
            }
            if next > first + 1 {
                return Err(Error::illegal_argument(
                    "Sample diversifying key must be a single valued-field",
                ));
            }
            let value = if next > first {
                codes.get(first).copied()
            } else {
                None
            };
            let owning = batch.owning.of(at) as usize;
            if self.samples.len() <= owning {
                self.memory
                    .take((owning + 1 - self.samples.len()) * size_of::<Sample>())?;
                self.samples.resize_with(owning + 1, Sample::default);
            }
            let Some(sample) = self.samples.get_mut(owning) else {
                continue;
            };
            if sample.list.len() == sample.list.capacity() {
                // The vector doubles its capacity when it grows.
                self.memory
                    .take(sample.list.len().max(4) * size_of::<Candidate>())?;
            }
            let score = batch.scores.get(at).copied().unwrap_or(1.0);
            let seq_no = seq_no_of(self.seq_nos.as_deref(), *doc);
            sample.offer(
                Candidate {
                    score,
                    seq_no,
                    segment: self.segment,
                    doc: *doc,
                    value,
                },
                self.size,
                self.per_value,
            );
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        if !self.is_shown {
            self.is_shown = true;
            self.show()?;
        }
        let doc_count = self
            .samples
            .get(owning as usize)
            .map_or(0, |sample| sample.list.len() as u64);
        Ok(Partial::Single(Single {
            doc_count,
            subs: self.subs.take(owning)?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_keeps_the_top_docs_within_the_limit_per_value() {
        // Each score occurs four times, with one of five values.
        let candidates = (0..4_000_u32).map(|doc| {
            let score = (doc.wrapping_mul(7_919) % 1_000) as f32;
            Candidate {
                score,
                seq_no: i64::from(doc),
                segment: 0,
                doc,
                value: Some(u64::from(doc % 5)),
            }
        });
        for (size, per_value) in [
            (10, None),
            (10, Some(1)),
            (7, Some(3)),
            (0, None),
            (10, Some(0)),
        ] {
            let mut sample = Sample::default();
            let mut all = Sample::default();
            for candidate in candidates.clone() {
                sample.offer(candidate, size, per_value);
                all.list.push(candidate);
            }
            sample.reduce(size, per_value);
            all.reduce(size, per_value);
            let docs = |sample: &Sample| {
                sample
                    .list
                    .iter()
                    .map(|candidate| candidate.doc)
                    .collect::<Vec<_>>()
            };
            assert_eq!(docs(&sample), docs(&all), "{size} {per_value:?}");
            assert_eq!(
                sample.list.len(),
                per_value.map_or(size, |per_value| size.min(per_value * 5))
            );
        }
    }
}
