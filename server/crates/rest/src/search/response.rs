//! Renders a search response. `_source` is returned byte for byte as it was indexed.

use crate::App;
use crate::framework::errors;
use crate::framework::params::Params;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ShardsHeader;
use tandem_action::read::contexts::Clusters;
use tandem_action::read::search::{
    PhaseTook, SearchResponse, ShardProfile, SuggestedOptions, SuggestionEntry, TotalHits,
};
use tandem_common::settings::catalogue::PHASE_TOOK_ENABLED;
use tandem_common::{Checkpoint, Result};
use tandem_query::{CorrectionEntry, HitFormat, RenderedAggregations, RenderedHit};

/// The options that change only how a response is written.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ResponseFormat {
    pub(super) total_as_number: bool,
    /// Whether the names of aggregations and suggestions are prefixed with their types.
    pub(super) typed_keys: bool,
    pub(super) phase_took: bool,
}

impl ResponseFormat {
    pub(super) fn of(app: &App, params: &Params) -> Result<Self> {
        Ok(Self {
            total_as_number: params.bool("rest_total_hits_as_int", false)?,
            typed_keys: params.bool("typed_keys", false)?,
            phase_took: params.bool(
                "phase_took",
                PHASE_TOOK_ENABLED.get(&app.services.cluster_settings()),
            )?,
        })
    }
}

/// A search response, with its fields in OpenSearch's order.
#[derive(Serialize)]
pub(super) struct Rendered<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    _scroll_id: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pit_id: Option<&'a str>,
    took: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    phase_took: Option<Value>,
    timed_out: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    terminated_early: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    num_reduce_phases: Option<usize>,
    _shards: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    _clusters: Option<Value>,
    hits: Hits<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    aggregations: Option<RenderedAggregations<'a>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    suggest: BTreeMap<String, Suggestion<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    profile: Option<Value>,
    #[serde(skip_serializing_if = "<[Value]>::is_empty")]
    processor_results: &'a [Value],
    #[serde(skip_serializing_if = "Option::is_none")]
    tandem: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u16>,
}

#[derive(Serialize)]
struct Hits<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    total: Option<Value>,
    max_score: Option<f32>,
    hits: Vec<RenderedHit<'a>>,
}

impl<'a> Rendered<'a> {
    pub(super) fn of(found: &'a SearchResponse, format: ResponseFormat) -> Self {
        let hit_format = HitFormat {
            total_as_number: format.total_as_number,
            named_scores: found.named_queries_score,
        };
        let hits = found
            .hits
            .iter()
            .map(|(index, hit)| RenderedHit::new(index, hit, hit_format))
            .collect();
        let key = |entry: &SuggestionEntry| {
            if format.typed_keys {
                format!("{}#{}", entry.type_name, entry.name)
            } else {
                entry.name.clone()
            }
        };
        Self {
            _scroll_id: found.scroll_id.as_deref(),
            pit_id: found.pit_id.as_deref(),
            took: millis(found.took),
            phase_took: format.phase_took.then(|| phase_took_json(found.phase_took)),
            timed_out: found.timed_out,
            terminated_early: found.terminated_early,
            num_reduce_phases: Some(found.reduce_phases).filter(|phases| *phases > 1),
            _shards: shards_json(&found.shards),
            _clusters: found.clusters.map(clusters_json),
            hits: Hits {
                total: total_json(found.total, format),
                max_score: found.max_score,
                hits,
            },
            aggregations: found
                .aggregations
                .as_deref()
                .map(|part| RenderedAggregations {
                    part,
                    typed_keys: format.typed_keys,
                }),
            suggest: found
                .suggestions
                .iter()
                .map(|entry| (key(entry), Suggestion::of(entry, hit_format)))
                .collect(),
            profile: profile_json(&found.profiles),
            processor_results: &found.processor_results,
            tandem: checkpoints_json(&found.checkpoints),
            status: None,
        }
    }

    /// Adds the status that an item of `_msearch` carries.
    pub(super) fn with_status(self) -> Self {
        Self {
            status: Some(200),
            ..self
        }
    }
}

/// The result of one suggester.
#[derive(Serialize)]
#[serde(untagged)]
enum Suggestion<'a> {
    /// A single entry covers the whole input text.
    Completions([CompletionEntry<'a>; 1]),
    Corrections(&'a [CorrectionEntry]),
}

#[derive(Serialize)]
struct CompletionEntry<'a> {
    text: &'a str,
    offset: u32,
    length: usize,
    options: Vec<CompletionOption<'a>>,
}

#[derive(Serialize)]
struct CompletionOption<'a> {
    text: &'a str,
    #[serde(flatten)]
    hit: RenderedHit<'a>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    contexts: &'a BTreeMap<String, Vec<String>>,
}

impl<'a> Suggestion<'a> {
    fn of(entry: &'a SuggestionEntry, format: HitFormat) -> Self {
        let completions = match &entry.options {
            SuggestedOptions::Completions(completions) => completions,
            SuggestedOptions::Corrections(entries) => return Self::Corrections(entries),
        };
        let options = completions.iter().map(|option| CompletionOption {
            text: &option.text,
            hit: RenderedHit::new(&option.index, &option.hit, format),
            contexts: &option.contexts,
        });
        let length = entry.text.encode_utf16().count();
        Self::Completions([CompletionEntry {
            text: &entry.text,
            offset: 0,
            length,
            options: options.collect(),
        }])
    }
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

fn clusters_json(Clusters { total, skipped }: Clusters) -> Value {
    json!({"total": total, "successful": total - skipped, "skipped": skipped})
}

fn phase_took_json(took: PhaseTook) -> Value {
    let (query, dfs_query) = if took.dfs.is_some() {
        (0, millis(took.query))
    } else {
        (millis(took.query), 0)
    };
    json!({
        "dfs_pre_query": millis(took.dfs.unwrap_or_default()), "query": query, "fetch": millis(took.fetch),
        "dfs_query": dfs_query, "expand": millis(took.expand), "can_match": 0,
    })
}

/// Network times are not measured, but typed clients require them.
fn profile_json(profiles: &[ShardProfile]) -> Option<Value> {
    let mut shards = BTreeMap::new();
    for ShardProfile {
        node,
        index,
        shard,
        profile,
    } in profiles
    {
        let id = format!("[{node}][{index}][{shard}]");
        let mut entry = json!({"id": id, "inbound_network_time_in_millis": 0, "outbound_network_time_in_millis": 0});
        profile
            .as_object()
            .into_iter()
            .flatten()
            .for_each(|(key, value)| entry[key] = value.clone());
        shards.insert(id, entry);
    }
    (!shards.is_empty()).then(|| json!({"shards": shards.into_values().collect::<Value>()}))
}

/// Renders the `_shards` header of a search. It counts shards, not copies.
pub(super) fn shards_json(shards: &ShardsHeader) -> Value {
    let mut header = json!({"total": shards.total, "successful": shards.successful, "skipped": shards.skipped, "failed": shards.failed});
    if !shards.failures.is_empty() {
        header["failures"] = shards.failures.iter().map(errors::shard_failure).collect();
    }
    header
}

/// Renders the checkpoint of each shard that responded. The shard searched exactly the operations
/// of its history up to that checkpoint.
fn checkpoints_json(checkpoints: &[(String, u32, Checkpoint)]) -> Option<Value> {
    let each = checkpoints.iter().map(|(index, shard, state)| {
        json!({"index": index, "shard": shard, "history_id": state.history.to_string(), "checkpoint": state.seq_no.0})
    });
    (!checkpoints.is_empty()).then(|| json!({"checkpoints": each.collect::<Value>()}))
}

fn total_json(total: Option<TotalHits>, format: ResponseFormat) -> Option<Value> {
    match total {
        _ if format.total_as_number => Some(total.map_or(json!(-1), |total| total.value.into())),
        total => total.map(|total| json!({"value": total.value, "relation": total.relation})),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_query::{Hit, TotalRelation};

    #[test]
    fn an_answer_has_opensearchs_order_and_short_scores() {
        let hit = Hit {
            id: "1".into(),
            score: Some(0.595_341_15),
            source: serde_json::from_str("{ \"a\":1.0}").ok(),
            sort: vec![json!(5)],
            ..Hit::default()
        };
        let found = SearchResponse {
            took: Duration::from_millis(3),
            timed_out: false,
            terminated_early: None,
            shards: ShardsHeader {
                total: 1,
                successful: 1,
                ..ShardsHeader::default()
            },
            total: Some(TotalHits {
                value: 1,
                relation: TotalRelation::Equal,
            }),
            max_score: None,
            hits: vec![("i".to_owned(), hit)],
            ..SearchResponse::default()
        };
        assert_eq!(
            serde_json::to_string(&Rendered::of(&found, ResponseFormat::default())).unwrap(),
            r#"{"took":3,"timed_out":false,"_shards":{"total":1,"successful":1,"skipped":0,"failed":0},"hits":{"total":{"value":1,"relation":"eq"},"max_score":null,"hits":[{"_index":"i","_id":"1","_score":0.59534115,"_source":{ "a":1.0},"sort":[5]}]}}"#
        );
    }
}
