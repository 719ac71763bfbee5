//! `top_hits`: collects and fetches the top docs of each bucket.

use super::nested_hits::{Located, NestedHits};
use crate::search::aggregations::answer::{Body, TopHits};
use crate::search::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::search::aggregations::memory::Memory;
use crate::search::aggregations::params::Params;
use crate::search::aggregations::partial::Partial;
use crate::search::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::search::collect::{Best, Candidate};
use crate::search::fetch::{Hit, fetch_phase};
use crate::search::filter::SegmentContext;
use crate::search::key_reader::KeyReader;
use crate::search::query::QueryContext;
use crate::search::query_phase::{TopDoc, sort_top_docs};
use crate::search::sort::{SortSpec, SortValue};
use crate::search::sort_keys::SortKey;
use crate::search::source::SearchSource;
use crate::shard::columns::{NumberColumn, seq_no_of};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::cmp::Ordering;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The default `size`.
const SIZE_DEFAULT: usize = 3;

/// The top hits of a bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Hits {
    total: u64,
    max_score: Option<f32>,
    /// Best first.
    list: Vec<TopHit>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct TopHit {
    sort: Vec<SortValue>,
    score: f32,
    /// Ties are broken by shard, then by rank within the shard.
    shard: (String, u32),
    rank: u32,
    /// The serialized hit.
    json: String,
}

/// `top_hits` with its parameters.
#[derive(Debug)]
pub(in crate::search::aggregations) struct TopHitsAggregation {
    name: String,
    source: SearchSource,
    sort: Vec<SortSpec>,
}

impl TopHitsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::search::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        let mut source = SearchSource::parse(&params.node.to_value()?)?;
        source.size = source.size.or(Some(SIZE_DEFAULT));
        let sort = if source.sort.is_empty() { vec![SortSpec::by("_score")] } else { source.sort.clone() };
        Ok(TopHitsAggregation { name: params.name.to_owned(), source, sort })
    }

    /// Whether hits include scores: the sort is by `_score` alone, or `track_scores` is set.
    fn shows_scores(&self) -> bool {
        let by_score = matches!(self.sort.as_slice(), [spec] if spec.field == "_score");
        by_score || self.source.track_scores
    }

    fn limit(&self) -> usize {
        self.source.from() + self.source.size()
    }

    fn compare(&self, a: &TopHit, b: &TopHit) -> Ordering {
        let by_values = self.sort.iter().zip(a.sort.iter().zip(&b.sort)).map(|(spec, (a, b))| spec.compare(a, b));
        let first = by_values.into_iter().find(|ordering| ordering.is_ne());
        first.unwrap_or_else(|| (&a.shard, a.rank).cmp(&(&b.shard, b.rank)))
    }
}

impl Aggregation for TopHitsAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(&'s self, _subs: &'s Tree, building: &CollectorContext<'s>) -> Result<Box<dyn Collector + 's>> {
        if self.limit() == 0 {
            let reason = "numHits must be > 0; please use TotalHitCountCollectorManager if you just need the total hit count";
            return Err(Error::illegal_argument(reason));
        }
        let window = building.memory.limits().hits_max;
        if self.limit() > window {
            let limit = self.limit();
            return Err(Error::illegal_argument(format!(
                "Top hits result window is too large, the top hits aggregator [{}]'s from + size must be less than or equal to: \
                 [{window}] but was [{limit}]. This limit can be set by changing the [index.max_inner_result_window] index level setting.",
                self.name
            )));
        }
        let context = building.query.clone();
        let keys = self.sort.iter().map(|spec| SortKey::resolve(&context, spec)).collect::<Result<Vec<_>>>()?;
        Ok(Box::new(TopHitsCollector {
            asked: self,
            context,
            keys,
            readers: Vec::new(),
            seq_nos: None,
            segment: 0,
            open: Vec::new(),
            found: Vec::new(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn merge(&self, into: &mut Partial, other: Partial, _subs: &Tree) -> Result<()> {
        let (Partial::Hits(hits), Partial::Hits(other)) = (into, other) else { return Ok(()) };
        hits.total += other.total;
        hits.max_score = match (hits.max_score, other.max_score) {
            (Some(a), Some(b)) => Some(a.max(b)),
            (a, b) => a.or(b),
        };
        hits.list.extend(other.list);
        hits.list.sort_by(|a, b| self.compare(a, b));
        hits.list.truncate(self.limit());
        Ok(())
    }

    fn finish(&self, partial: Partial, _subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let hits = if let Partial::Hits(hits) = partial { hits } else { Hits::default() };
        let shown: Vec<String> = hits.list.into_iter().skip(self.source.from()).take(self.source.size()).map(|hit| hit.json).collect();
        reducing.take(shown.iter().map(String::len).sum::<usize>() * TREE_BYTES)?;
        let max_score = score_json(hits.max_score.filter(|_| self.shows_scores()));
        Ok(Body::Hits(TopHits { total: hits.total, max_score, hits: shown }))
    }

    fn needs_scores(&self) -> bool {
        self.source.track_scores || self.sort.iter().any(|spec| spec.field == "_score")
    }
}

/// A filtered or pretty-printed response uses about this many bytes of memory per byte of JSON.
const TREE_BYTES: usize = 12;

/// Memory is reserved up front for at most this many hits per bucket, because buckets rarely have more.
const USUAL_HITS: usize = 10;

/// Converts a score to JSON without the extra digits that widening to `f64` would add.
fn score_json(score: Option<f32>) -> Value {
    score.and_then(|score| score.to_string().parse::<f64>().ok()).map_or(Value::Null, Value::from)
}

#[derive(Serialize)]
struct ShownHit<'h> {
    #[serde(flatten)]
    metadata: Map<String, Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _source: Option<&'h RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fields: Option<&'h Map<String, Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sort: Option<&'h [Value]>,
}

/// A bucket's results so far. `top_docs` excludes the current segment's candidates.
#[derive(Default)]
struct Found {
    total: u64,
    max_score: Option<f32>,
    top_docs: Vec<TopDoc>,
}

struct TopHitsCollector<'s> {
    asked: &'s TopHitsAggregation,
    context: QueryContext<'s>,
    keys: Vec<SortKey<'s>>,
    readers: Vec<KeyReader>,
    seq_nos: Option<Arc<NumberColumn>>,
    segment: u32,
    /// Each bucket's candidates in the current segment. Their sort keys are segment-local.
    open: Vec<Option<Best>>,
    found: Vec<Found>,
    memory: Arc<Memory>,
}

impl TopHitsCollector<'_> {
    /// Merges the current segment's candidates into the top docs, with sort values that compare across segments.
    fn close(&mut self) {
        for (best, found) in self.open.iter_mut().zip(&mut self.found) {
            let Some(best) = best.take() else { continue };
            for candidate in best.into_candidates() {
                found.top_docs.push(TopDoc {
                    shard_position: 0,
                    segment: self.segment,
                    doc: candidate.doc,
                    score: Some(candidate.score),
                    sort: self.readers.iter().map(|reader| reader.value(candidate.doc, candidate.score)).collect(),
                    seq_no: candidate.seq_no,
                });
            }
            sort_top_docs(&self.asked.sort, &mut found.top_docs);
            found.top_docs.truncate(self.asked.limit());
        }
    }

    /// Returns the root document and nested identity of each top doc that is a nested document.
    fn locate(&self, top_docs: &[TopDoc]) -> Result<Vec<Option<Located>>> {
        let mut opened = HashMap::new();
        let mut located = Vec::with_capacity(top_docs.len());
        for top_doc in top_docs {
            let segment = self.context.shard.searcher.segment_reader(top_doc.segment);
            if let Entry::Vacant(entry) = opened.entry(top_doc.segment) {
                entry.insert(NestedHits::open(&self.context, segment)?);
            }
            located.push(opened.get(&top_doc.segment).and_then(|hits| hits.as_ref()).map(|hits| hits.locate(top_doc.doc)));
        }
        Ok(located)
    }

    fn shown(&self, hit: &Hit, top_doc: &TopDoc, nested: Option<&Located>) -> Result<String> {
        let mut out = Map::new();
        out.insert("_index".to_owned(), self.context.shard.shard.index.as_str().into());
        if !hit.id.is_empty() {
            out.insert("_id".to_owned(), hit.id.as_str().into());
        }
        let mut put = |key: &str, value: Option<Value>| out.extend(value.map(|value| (key.to_owned(), value)));
        put("_version", hit.version.map(Value::from));
        put("_seq_no", hit.seq_no.map(Value::from));
        put("_primary_term", hit.primary_term.map(Value::from));
        put("_nested", nested.map(Located::to_json));
        put("_score", Some(score_json(top_doc.score.filter(|_| self.asked.shows_scores()))));
        put("_routing", hit.routing.clone().map(Value::from));
        let part = nested.zip(hit.source.as_deref()).map(|(nested, source)| nested.source_in(source)).transpose()?;
        let shown = ShownHit {
            metadata: out,
            _source: part.as_deref().or(hit.source.as_deref()),
            fields: hit.fields.as_ref(),
            sort: (!self.asked.source.sort.is_empty()).then_some(&hit.sort),
        };
        serde_json::to_string(&shown).map_err(|error| Error::internal(error.to_string()))
    }
}

impl Collector for TopHitsCollector<'_> {
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.close();
        self.segment = place.ord;
        self.readers = self.keys.iter().map(|key| key.reader(&self.context, place.segment)).collect::<Result<_>>()?;
        self.seq_nos = place.view.numbers(place.segment, "_seq_no")?;
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        for (at, doc) in batch.docs.iter().enumerate() {
            let owning = batch.owning.of(at) as usize;
            if self.found.len() <= owning {
                let each = 256 + self.asked.limit().min(USUAL_HITS) * (size_of::<Candidate>() + size_of::<TopDoc>());
                self.memory.take((owning + 1 - self.found.len()) * each)?;
                self.found.resize_with(owning + 1, Found::default);
                self.open.resize_with(owning + 1, || None);
            }
            let score = batch.scores.get(at).copied().unwrap_or(f32::NAN);
            let (Some(found), Some(best)) = (self.found.get_mut(owning), self.open.get_mut(owning)) else { continue };
            found.total += 1;
            if !score.is_nan() {
                found.max_score = Some(found.max_score.map_or(score, |max| max.max(score)));
            }
            let best = best.get_or_insert_with(|| Best::new(self.asked.limit()));
            let keys = self.keys.iter().zip(&self.readers).map(|(key, reader)| key.key(reader, *doc, score)).collect();
            let seq_no = seq_no_of(self.seq_nos.as_deref(), *doc);
            best.offer(Candidate { keys, seq_no, segment: self.segment, doc: *doc, score });
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.close();
        let Some(found) = self.found.get_mut(owning as usize).map(std::mem::take) else { return Ok(Partial::Empty) };
        let nested = self.locate(&found.top_docs)?;
        let whole = |(top_doc, nested): (&TopDoc, &Option<Located>)| match nested {
            Some(nested) => TopDoc { doc: nested.document, ..top_doc.clone() },
            None => top_doc.clone(),
        };
        let documents: Vec<TopDoc> = found.top_docs.iter().zip(&nested).map(whole).collect();
        let hits = fetch_phase(self.context.shard, &self.asked.source, &documents, self.context.now_millis, self.context.settings)?;
        let shard = &self.context.shard.shard;
        let top = |((rank, hit), (top_doc, nested)): ((u32, &Hit), (&TopDoc, &Option<Located>))| {
            Ok(TopHit {
                sort: top_doc.sort.clone(),
                score: top_doc.score.unwrap_or_default(),
                shard: (shard.index.clone(), shard.shard),
                rank,
                json: self.shown(hit, top_doc, nested.as_ref())?,
            })
        };
        let list: Vec<TopHit> = (0..).zip(&hits).zip(found.top_docs.iter().zip(&nested)).map(top).collect::<Result<_>>()?;
        self.memory.take(list.iter().map(|hit| hit.json.len() + 2 * size_of::<TopHit>()).sum())?;
        Ok(Partial::Hits(Hits { total: found.total, max_score: found.max_score, list }))
    }
}
