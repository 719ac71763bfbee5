//! `top_hits`: collects and fetches the top docs of each bucket.

use crate::aggregations::answer::{Body, TopHits};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::fetch::{Fetcher, Hit, HitFormat, HitOrigin, RenderedHit, Selector};
use crate::filter::SegmentContext;
use crate::query::{QueryContext, parsing_at};
use crate::query_phase::{Rescoring, TopDoc, Windows, sort_top_docs};
use crate::sort::key_reader::KeyReader;
use crate::sort::keys::{SortKey, all_keys, keys_from};
use crate::sort::{SortSpec, SortValue};
use crate::source::SearchSource;
use crate::top_docs::collect::{Best, Candidate};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::cmp::Ordering;
use std::sync::Arc;
use tandem_common::json::Params;
use tandem_common::{Error, Result, budget};
use tandem_index::columns::{BLOCK, NumberColumn, seq_no_of};
use tandem_index::searcher::ShardSearcher;

/// The default `size`.
const SIZE_DEFAULT: usize = 3;

const KEYS: [&str; 13] = [
    "from",
    "size",
    "explain",
    "version",
    "seq_no_primary_term",
    "track_scores",
    "stored_fields",
    "docvalue_fields",
    "fields",
    "script_fields",
    "sort",
    "_source",
    "highlight",
];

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
pub(in crate::aggregations) struct TopHitsAggregation {
    name: String,
    source: SearchSource,
    sort: Vec<SortSpec>,
}

impl TopHitsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        if let Some((key, value)) = params
            .node
            .fields()
            .flatten()
            .find(|(key, _)| !KEYS.contains(key))
        {
            return Err(parsing_at(
                value.location,
                format!("Unknown key for a {} in [{key}].", value.kind_name()),
            ));
        }
        let mut source = SearchSource::parse(&params.node.to_value()?)?;
        source.size = source.size.or(Some(SIZE_DEFAULT));
        let sort = if source.sort.is_empty() {
            vec![SortSpec::by("_score")]
        } else {
            source.sort.clone()
        };
        Ok(TopHitsAggregation {
            name: params.name.to_owned(),
            source,
            sort,
        })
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
        let by_values = self
            .sort
            .iter()
            .zip(a.sort.iter().zip(&b.sort))
            .map(|(spec, (a, b))| spec.compare(a, b));
        let first = by_values.into_iter().find(|ordering| ordering.is_ne());
        first.unwrap_or_else(|| (&a.shard, a.rank).cmp(&(&b.shard, b.rank)))
    }
}

impl Aggregation for TopHitsAggregation {
    fn search(&self) -> Option<&SearchSource> {
        Some(&self.source)
    }

    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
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
        let keys = self
            .sort
            .iter()
            .map(|spec| SortKey::resolve(&context, spec))
            .collect::<Result<Vec<_>>>()?;
        let rescored = if self.source.is_by_score() {
            context.search
        } else {
            None
        };
        let rescoring = Rescoring::new(&context, rescored.map_or(&[], |search| &search.rescore))?;
        Ok(Box::new(TopHitsCollector {
            asked: self,
            context,
            fetcher: None,
            step: budget::Step::new("loading the top hits of a shard"),
            limit: rescoring.needed(self.limit()),
            rescoring,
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
        let (Partial::Hits(hits), Partial::Hits(other)) = (into, other) else {
            return Ok(());
        };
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
        let hits = if let Partial::Hits(hits) = partial {
            hits
        } else {
            Hits::default()
        };
        let shown: Vec<String> = hits
            .list
            .into_iter()
            .skip(self.source.from())
            .take(self.source.size())
            .map(|hit| hit.json)
            .collect();
        reducing.take(shown.iter().map(String::len).sum::<usize>() * TREE_BYTES)?;
        let max_score = if self.shows_scores() {
            hits.max_score
        } else {
            None
        };
        let max_score = score_json(max_score);
        Ok(Body::Hits(TopHits {
            total: hits.total,
            max_score,
            hits: shown,
        }))
    }

    fn needs_scores(&self) -> bool {
        self.source.track_scores
            || self
                .sort
                .iter()
                .any(|spec| spec.field == "_score" || spec.field == "_script")
    }
}

/// A filtered or pretty-printed response uses about this many bytes of memory per byte of JSON.
const TREE_BYTES: usize = 12;

/// Memory is reserved up front for at most this many hits per bucket, because buckets rarely have
/// more.
const USUAL_HITS: usize = 10;

/// From this many documents of one block on, the sort keys of the whole block are read at once.
const DENSE: usize = 48;

/// Converts a score to JSON without the extra digits that widening to `f64` would add.
fn score_json(score: Option<f32>) -> Value {
    score
        .and_then(|score| score.to_string().parse::<f64>().ok())
        .map_or(Value::Null, Value::from)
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
    /// Created for the first bucket that has hits.
    fetcher: Option<Fetcher<'s>>,
    /// The time that all buckets have for their hits.
    step: budget::Step,
    /// The rescorers of the search, which also apply to each bucket that is sorted by score.
    rescoring: Rescoring<'s>,
    /// How many top docs a bucket collects.
    limit: usize,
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
    /// Merges the current segment's candidates into the top docs, with sort values that compare
    /// across segments.
    fn close(&mut self) {
        for (best, found) in self.open.iter_mut().zip(&mut self.found) {
            let Some(best) = best.take() else { continue };
            found.top_docs.extend(
                best.into_candidates()
                    .iter()
                    .map(|candidate| TopDoc::of(candidate, &self.readers)),
            );
            sort_top_docs(&self.asked.sort, &mut found.top_docs);
            found.top_docs.truncate(self.limit);
        }
    }

    fn fetch(&mut self, top_docs: &[TopDoc], windows: Windows) -> Result<Vec<Hit>> {
        let selector = self.context.search.map(Selector::of).unwrap_or_default();
        self.step.run(|| match &mut self.fetcher {
            Some(fetcher) => fetcher.fetch(top_docs, windows),
            none => {
                budget::grant(
                    self.context.shard.searcher.num_docs() as usize,
                    budget::Per::Document,
                );
                none.insert(Fetcher::new(
                    self.context.clone(),
                    &self.asked.source,
                    selector,
                )?)
                .fetch(top_docs, windows)
            }
        })
    }

    fn render(&self, mut hit: Hit) -> Result<String> {
        budget::tick();
        if !self.asked.shows_scores() {
            hit.score = None;
        }
        if self.asked.source.is_by_score() {
            hit.sort.clear();
        }
        let ShardSearcher { shard, node, .. } = self.context.shard;
        if hit.explanation.is_some()
            && let Some(node) = node.as_ref()
        {
            hit.origin = Some(Box::new(HitOrigin {
                shard: format!("[{}][{}]", shard.index, shard.shard),
                node: node.to_string(),
            }));
        }
        let format = HitFormat {
            named_scores: self
                .context
                .search
                .is_some_and(|search| search.named_queries_score),
            ..HitFormat::default()
        };
        serde_json::to_string(&RenderedHit::new(
            &self.context.shard.shard.index,
            &hit,
            format,
        ))
        .map_err(|error| Error::internal(error.to_string()))
    }
}

impl Collector for TopHitsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.close();
        self.segment = leaf.ord;
        self.readers = self
            .keys
            .iter()
            .map(|key| key.reader(&self.context, leaf.segment))
            .collect::<Result<_>>()?;
        self.seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let first = self
            .keys
            .first()
            .zip(self.readers.first())
            .filter(|(_, reader)| reader.text_script().is_none());
        let blocks = if batch.docs.len() >= DENSE {
            first.and_then(|(key, reader)| key.blocks(reader).zip(batch.block()))
        } else {
            None
        };
        let first_keys = blocks.map(|(blocks, block)| {
            let mut keys = [0; BLOCK];
            blocks.read(block, &mut keys);
            keys
        });
        for (at, doc) in batch.docs.iter().enumerate() {
            let owning = batch.owning.of(at) as usize;
            if self.found.len() <= owning {
                let each = 256
                    + self.limit.min(USUAL_HITS) * (size_of::<Candidate>() + size_of::<TopDoc>());
                self.memory.take((owning + 1 - self.found.len()) * each)?;
                self.found.resize_with(owning + 1, Found::default);
                self.open.resize_with(owning + 1, || None);
            }
            let score = batch.scores.get(at).copied().unwrap_or(f32::NAN);
            let (Some(found), Some(best)) = (self.found.get_mut(owning), self.open.get_mut(owning))
            else {
                continue;
            };
            found.total += 1;
            if !score.is_nan() {
                found.max_score = Some(found.max_score.map_or(score, |max| max.max(score)));
            }
            let best = best.get_or_insert_with(|| Best::new(self.limit));
            let read = first_keys.as_ref().map(|keys| keys[*doc as usize % BLOCK]);
            let first_key =
                read.or_else(|| first.map(|(key, reader)| key.key(reader, *doc, score)));
            if first_key.is_some_and(|key| best.refuses(key)) {
                continue;
            }
            let seq_no = seq_no_of(self.seq_nos.as_deref(), *doc);
            let keys = match first_key {
                Some(key) if self.keys.len() == 1 && best.refuses_from(key, seq_no) => continue,
                Some(key) => keys_from(key, &self.keys, &self.readers, *doc, score),
                None => all_keys(&self.keys, &self.readers, *doc, score),
            };
            best.offer(Candidate {
                keys,
                seq_no,
                segment: self.segment,
                doc: *doc,
                score,
            });
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.close();
        let Some(mut found) = self.found.get_mut(owning as usize).map(std::mem::take) else {
            return Ok(Partial::Empty);
        };
        let windows = self
            .rescoring
            .apply(&mut found.top_docs, &mut found.max_score)?;
        found.top_docs.truncate(self.asked.limit());
        if !windows.is_empty() {
            found.top_docs.iter_mut().for_each(|top_doc| {
                top_doc.sort = top_doc.score.map(SortValue::Float).into_iter().collect()
            });
        }
        let hits = self.fetch(&found.top_docs, windows)?;
        let shard = &self.context.shard.shard;
        let top = |((rank, hit), top_doc): ((u32, Hit), &TopDoc)| {
            Ok(TopHit {
                sort: top_doc.sort.to_vec(),
                score: top_doc.score.unwrap_or_default(),
                shard: (shard.index.clone(), shard.shard),
                rank,
                json: self.render(hit)?,
            })
        };
        let list: Vec<TopHit> = (0..)
            .zip(hits)
            .zip(&found.top_docs)
            .map(top)
            .collect::<Result<_>>()?;
        self.memory.take(
            list.iter()
                .map(|hit| hit.json.len() + 2 * size_of::<TopHit>())
                .sum(),
        )?;
        Ok(Partial::Hits(Hits {
            total: found.total,
            max_score: found.max_score,
            list,
        }))
    }
}
