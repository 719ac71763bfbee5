//! The requests to one shard of a REST leader.

use super::flush::Flush;
use super::fresh::Fresh;
use super::poller::{self, Stats};
use super::sides::{
    Answer, Buckets, Hit, Leader, Poll, Primary, Range, Tally, cannot_follow, covers,
};
use crate::connection::exact_total;
use crate::follower::Memory;
use crate::translate::Product;
use crate::{Body, Connection, Method, encode};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, ErrorClass, IndexUuid, Result, blocking, planted};
use tandem_following::CcrServices;
use tandem_state::document_routing::shard_of;
use tandem_state::{IndexMetadata, ReplicationEntry};

/// The first wait for the global checkpoint, and the longest.
const HOLD_PAUSE_FIRST: Duration = Duration::from_millis(20);
const HOLD_PAUSE_MAX: Duration = Duration::from_secs(1);
/// For how long it is believed that a server does or does not have search pipelines. It may be
/// upgraded.
const PIPELINES_KNOWN_FOR: Duration = Duration::from_secs(300);
/// The longest range that a query has as a list of its numbers.
const LISTED_MAX: i64 = 2;
/// How many routing values are tried to find one that leads to a shard.
const ROUTINGS_MAX: u32 = 1 << 20;
/// The parts of the cluster state that change with the mapping, the settings or the aliases of an
/// index.
pub(super) const VERSIONS: &str = "metadata.indices.*.mapping_version,metadata.indices.*.settings_version,metadata.indices.*.aliases_version";

/// The versions of an index's mapping, settings and aliases. Elasticsearch 6.8 shows none.
pub(super) type Versions = Option<[u64; 3]>;

/// Reads the [`Versions`] from the metadata of an index in the cluster state.
pub(super) fn versions_of(metadata: &Value) -> Versions {
    Some([
        metadata["mapping_version"].as_u64()?,
        metadata["settings_version"].as_u64()?,
        metadata["aliases_version"].as_u64()?,
    ])
}

/// The requests about a leader index that its shards on this node share.
#[derive(Default)]
pub(super) struct LeaderIndex {
    stats: Fresh<Stats>,
    state: Fresh<Value>,
    /// Whether a server that does not tell its release has search pipelines, and when it was asked.
    has_pipelines: Mutex<Option<(bool, Instant)>>,
}

pub(super) struct LeaderShard {
    shared: Arc<LeaderIndex>,
    pub(super) connection: Connection,
    flush: Flush,
    pub(super) index: String,
    pub(super) uuid: IndexUuid,
    number: u32,
    /// A routing value that leads to this shard.
    routing: String,
    /// As of the last look at the cluster state, which follows every read.
    versions: Mutex<Versions>,
    /// Whether a document has been seen to give itself a `_doc_count`. Histograms must then count
    /// values, which takes half as long again.
    has_doc_counts: AtomicBool,
    /// Whether a search was refused, perhaps for a low `index.max_terms_count`. No numbers are
    /// listed then.
    has_refused: AtomicBool,
    /// How long a request about the whole index waits for the other shards to want it too.
    pub(super) gather: Mutex<Duration>,
}

#[derive(Deserialize)]
struct Response {
    #[serde(default)]
    took: u64,
    timed_out: bool,
    #[serde(rename = "_shards")]
    shards: Shards,
    hits: Hits,
    #[serde(default)]
    aggregations: Value,
}

#[derive(Deserialize)]
struct Shards {
    total: u32,
    successful: u32,
}

#[derive(Deserialize)]
struct Hits {
    #[serde(default)]
    total: Value,
    hits: Vec<RawHit>,
}

#[derive(Deserialize)]
struct RawHit {
    #[serde(rename = "_id")]
    id: String,
    #[serde(rename = "_seq_no")]
    seq_no: i64,
    #[serde(rename = "_version")]
    version: i64,
    #[serde(rename = "_routing")]
    routing: Option<String>,
    #[serde(rename = "_source")]
    source: Option<Box<RawValue>>,
}

impl Response {
    /// `value` is `None` if the response lacks it.
    fn answer<T: Default>(&self, value: Option<T>) -> Answer<T> {
        let is_complete = (self.shards.total, self.shards.successful) == (1, 1)
            && !self.timed_out
            && value.is_some();
        Answer {
            value: value.unwrap_or_default(),
            is_complete,
            took: Duration::from_millis(self.took),
        }
    }

    /// `count` is the JSON pointer to the number of documents in a bucket.
    fn buckets(&self, count: &str) -> Option<Buckets> {
        let bucket = |bucket: &Value| {
            let tally = Tally {
                count: bucket.pointer(count)?.as_u64()?,
                sum: bucket["sum"]["value"].as_f64()? as i128,
            };
            Some((bucket["key"].as_f64()? as i64, tally))
        };
        self.aggregations["h"]["buckets"]
            .as_array()?
            .iter()
            .map(bucket)
            .collect()
    }

    fn into_hits(mut self, ranges: &[Range]) -> Result<Answer<Vec<Hit>>> {
        let hits = std::mem::take(&mut self.hits.hits)
            .into_iter()
            .map(RawHit::into_hit)
            .collect::<Result<Vec<_>>>()?;
        if !hits.is_sorted_by_key(|hit| hit.seq_no)
            || !hits.iter().all(|hit| covers(ranges, hit.seq_no))
        {
            return Err(Error::named(
                "status_exception",
                502,
                "the leader's hits are not those that were asked for",
            ));
        }
        Ok(self.answer(Some(hits)))
    }
}

impl RawHit {
    fn into_hit(self) -> Result<Hit> {
        let Self {
            id,
            seq_no,
            version,
            routing,
            source,
        } = self;
        let Some(source) = source else {
            return Err(cannot_follow(format!(
                "the leader shows document [{id}] without its [_source]"
            )));
        };
        let mut source = String::from(Box::<str>::from(source));
        planted!(
            SourceRewritten,
            source = serde_json::from_str::<Value>(&source)
                .unwrap_or_default()
                .to_string()
        );
        Ok(Hit {
            seq_no,
            id,
            routing,
            version,
            source: Bytes::from(source),
        })
    }
}

impl LeaderShard {
    /// The leader of shard `number` of `follower`, which routes documents as the leader does.
    pub(super) fn new(
        services: &CcrServices,
        entry: &ReplicationEntry,
        follower: &IndexMetadata,
        number: u32,
    ) -> Result<Self> {
        let routing = (0..ROUTINGS_MAX)
            .map(|value| value.to_string())
            .find(|routing| shard_of(follower, routing, None) == number);
        Ok(Self {
            shared: services
                .memory::<Memory>()
                .leader_index(&entry.follower_uuid),
            connection: Connection::get(services, &entry.leader_alias)?,
            flush: Flush {
                services: services.clone(),
                follower: entry.follower_uuid.clone(),
            },
            index: entry.leader_index.clone(),
            uuid: entry.leader_uuid.clone(),
            number,
            routing: routing.ok_or_else(|| {
                cannot_follow(format!("no routing value leads to shard [{number}]"))
            })?,
            versions: Mutex::new(None),
            has_doc_counts: AtomicBool::new(false),
            has_refused: AtomicBool::new(false),
            gather: Mutex::new(Duration::ZERO),
        })
    }

    pub(super) fn versions(&self) -> Versions {
        *self.versions.lock()
    }

    /// Whether a search must turn off the index's default search pipeline. A server without them
    /// refuses the parameter.
    #[tandem_common::boxed]
    async fn has_pipelines(&self) -> Result<bool> {
        planted!(SearchPipelineApplied, return Ok(false));
        let version = self.connection.version().await?;
        if !version.may_be_disguised() {
            return Ok(version.is_at_least(Product::OpenSearch, (2, 9)));
        }
        let known = *self.shared.has_pipelines.lock();
        if let Some((has_pipelines, _)) =
            known.filter(|(_, asked)| asked.elapsed() < PIPELINES_KNOWN_FOR)
        {
            return Ok(has_pipelines);
        }
        let target = format!(
            "/{}/_search?size=0&preference={}",
            encode(&self.index),
            encode(&format!("_shards:{}", self.number))
        );
        let has_pipelines = match self
            .connection
            .fetch(&format!("{target}&search_pipeline=_none"))
            .await
        {
            // The refusal is of the parameter only if the search succeeds without it.
            Err(error) if error.class() == ErrorClass::Invalid => {
                self.connection.fetch(&target).await.map(|_| false)?
            }
            answer => answer.map(|_| true)?,
        };
        *self.shared.has_pipelines.lock() = Some((has_pipelines, clock::now()));
        Ok(has_pipelines)
    }

    async fn search(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        mut body: Value,
    ) -> Result<Response> {
        let only = node
            .map(|node| format!("|_only_nodes:{node}"))
            .unwrap_or_default();
        let preference = encode(&format!("_shards:{}{only}", self.number));
        let pipeline = if self.has_pipelines().await? {
            "&search_pipeline=_none"
        } else {
            ""
        };
        // With `filter_path` the leader would parse and rewrite each source.
        let target = format!(
            "/{}/_search?preference={preference}&allow_partial_search_results=false&request_cache=false{pipeline}",
            encode(&self.index)
        );
        let listed_max = if self.has_refused.load(Ordering::Relaxed) {
            0
        } else {
            LISTED_MAX
        };
        body["query"] = json!({"constant_score": {"filter": {"bool": {"should": clauses(ranges, listed_max)}}}});
        let reply = self
            .connection
            .send(Method::POST, &target, Body::from(&body))
            .await?;
        self.has_refused
            .fetch_or(reply.status == 400, Ordering::Relaxed);
        blocking::run(move || reply.json()).await
    }
}

/// Each delete leaves a gap, and the leader looks each clause up in every segment. So the ranges of
/// at most `listed_max` numbers share one clause. Pure.
fn clauses(ranges: &[Range], listed_max: i64) -> Vec<Value> {
    let (short, long): (Vec<Range>, Vec<Range>) = ranges
        .iter()
        .cloned()
        .partition(|range| (0..listed_max).contains(&(*range.end() - *range.start())));
    let each = long.iter().map(|range| match *range.end() {
        i64::MAX => json!({"range": {"_seq_no": {"gte": range.start()}}}),
        end => json!({"range": {"_seq_no": {"gte": range.start(), "lte": end}}}),
    });
    let numbers: Vec<i64> = short.into_iter().flatten().collect();
    let terms = (!numbers.is_empty())
        .then(|| Value::from_iter([("terms", Value::from_iter([("_seq_no", numbers)]))]));
    each.chain(terms).collect()
}

impl Leader for LeaderShard {
    async fn poll(&self) -> Result<Poll> {
        let gather = *self.gather.lock();
        self.shared
            .stats
            .get(gather, poller::poll_index(&self.connection, &self.index))
            .await?
            .shard(&self.index, &self.uuid, self.number)
    }

    async fn primary(&self) -> Result<Primary> {
        let index = &self.index;
        let number = self.number;
        let parts = format!("{VERSIONS},metadata.indices.*.primary_terms,routing_table");
        let target = format!(
            "/_cluster/state/metadata,routing_table/{}?filter_path={parts}",
            encode(index)
        );
        let gather = *self.gather.lock();
        let state = self
            .shared
            .state
            .get(gather, self.connection.fetch(&target))
            .await?;
        let metadata = &state["metadata"]["indices"][index];
        let key = number.to_string();
        let mut copies = state["routing_table"]["indices"][index]["shards"][&key]
            .as_array()
            .into_iter()
            .flatten();
        let node = copies
            .find(|copy| poller::is_active_primary(copy))
            .and_then(|copy| copy["node"].as_str());
        let Some((node, term)) = node.zip(metadata["primary_terms"][&key].as_u64()) else {
            // The statistics tell whether the index is gone or closed.
            self.poll().await?;
            return Err(poller::no_primary(index, number));
        };
        *self.versions.lock() = versions_of(metadata);
        Ok(Primary {
            node: node.to_owned(),
            term,
        })
    }

    async fn refresh(&self, node: &str) -> Result<()> {
        // Unlike `_refresh`, this needs only the right to read.
        let index = encode(&self.index);
        let preference = encode(&format!("_only_nodes:{node}"));
        let target = format!(
            "/{index}/_doc/0?routing={}&preference={preference}&refresh=true&realtime=false&_source=false",
            self.routing
        );
        let reply = self
            .connection
            .send(Method::GET, &target, Body::None)
            .await?;
        let is_absent = reply.status == 404
            && serde_json::from_slice::<Value>(&reply.body)
                .is_ok_and(|body| body["found"] == false);
        if !is_absent {
            reply.success()?;
        }
        Ok(())
    }

    async fn read(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        size: usize,
    ) -> Result<Answer<Vec<Hit>>> {
        // An index without a mapping does not know even this field.
        let sort = json!([{"_seq_no": {"unmapped_type": "long"}}]);
        let mut body = json!({"size": size, "sort": sort, "version": true, "seq_no_primary_term": true, "track_total_hits": false});
        // Unless it is asked for the whole source, OpenSearch may leave the vectors out.
        body["_source"] = true.into();
        self.search(node, ranges, body).await?.into_hits(ranges)
    }

    async fn count(&self, node: Option<&str>, range: Range) -> Result<Answer<u64>> {
        let response = self
            .search(node, &[range], json!({"size": 0, "track_total_hits": true}))
            .await?;
        Ok(response.answer(exact_total(&response.hits.total)))
    }

    async fn histogram(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        interval: i64,
    ) -> Result<Answer<Buckets>> {
        let histogram = json!({"field": "_seq_no", "interval": interval, "min_doc_count": 1});
        let sum = json!({"sum": {"sum": {"field": "_seq_no"}}});
        let mut body = json!({"size": 0, "track_total_hits": true, "aggs": {"h": {"histogram": histogram, "aggs": sum}}});
        if !self.has_doc_counts.load(Ordering::Relaxed) {
            let response = self.search(node, ranges, body.clone()).await?;
            let buckets = response.buckets("/doc_count");
            let total = exact_total(&response.hits.total);
            if buckets.as_ref().is_none_or(|buckets| {
                Some(buckets.values().map(|tally| tally.count).sum()) == total
            }) {
                return Ok(response.answer(buckets));
            }
            self.has_doc_counts.store(true, Ordering::Relaxed);
        }
        body["aggs"]["h"]["aggs"]["count"] = json!({"value_count": {"field": "_seq_no"}});
        let response = self.search(node, ranges, body).await?;
        Ok(response.answer(response.buckets("/count/value")))
    }

    async fn pause(&self, attempt: u32) {
        self.flush
            .run_if_due(&self.connection, &self.index, attempt)
            .await;
        clock::sleep(
            HOLD_PAUSE_FIRST
                .saturating_mul(1 << attempt.min(16))
                .min(HOLD_PAUSE_MAX),
        )
        .await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::planted::Bug;

    fn read(shards: &str, hits: &str) -> Result<Vec<Hit>> {
        let text = format!(
            r#"{{"took":1,"timed_out":false,"_shards":{shards},"hits":{{"hits":[{hits}]}}}}"#
        );
        serde_json::from_str::<Response>(&text)
            .unwrap()
            .into_hits(&[3..=9])?
            .complete()
    }

    const ONE_SHARD: &str = r#"{"total":1,"successful":1}"#;

    #[test]
    fn a_source_keeps_its_bytes() {
        let source = r#"{"b": 1.10, "a": 0.12345678901234567890123, "c": "\u00e9"}"#;
        let is_kept = || {
            read(
                ONE_SHARD,
                &format!(r#"{{"_id":"1","_seq_no":3,"_version":1,"_source":{source}}}"#),
            )
            .unwrap()[0]
                .source
                == source
        };
        assert!(is_kept());
        assert!(!cfg!(debug_assertions) || !planted::with(Bug::SourceRewritten, is_kept));
    }

    #[test]
    fn short_ranges_share_a_clause() {
        let range = |bounds: Value| json!({"range": {"_seq_no": bounds}});
        let expected = [
            range(json!({"gte": 6, "lte": 8})),
            range(json!({"gte": 10})),
            json!({"terms": {"_seq_no": [1, 3, 4]}}),
        ];
        assert_eq!(
            clauses(&[1..=1, 3..=4, 6..=8, 10..=i64::MAX], LISTED_MAX),
            expected
        );
    }

    #[test]
    fn answers_that_could_lose_a_document_are_errors() {
        let hit = |seq_no: i64| {
            format!(r#"{{"_id":"1","_seq_no":{seq_no},"_version":1,"_source":{{}}}}"#)
        };
        assert_eq!(read(ONE_SHARD, "").unwrap(), []);
        assert!(read(r#"{"total":0,"successful":0}"#, "").is_err());
        assert!(read(r#"{"total":2,"successful":2}"#, "").is_err());
        assert!(read(ONE_SHARD, &hit(2)).is_err());
        assert!(read(ONE_SHARD, &format!("{},{}", hit(5), hit(4))).is_err());
        assert!(read(ONE_SHARD, r#"{"_id":"1","_seq_no":3,"_version":1}"#).is_err());
    }
}
