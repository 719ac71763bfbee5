//! `indices:monitor/data_stream/stats`: the size and the latest timestamp of data streams.

use super::data_streams;
use crate::monitor::copy_stats::copy_stats;
use crate::monitor::stats;
use crate::read::search::{self, SearchRequest};
use crate::{Services, ShardsHeader};
use serde_json::json;
use tandem_common::{Context, Result, Subject, log};
use tandem_query::SearchSource;
use tandem_state::resolve::{IndexNames, IndicesOptions};
use tandem_state::streams::DataStream;
use tandem_state::{ClusterState, IndexMetadata};

const STATS: &str = "indices:monitor/data_stream/stats";

/// The statistics of one data stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamStats {
    /// Its name.
    pub name: String,
    /// The number of its backing indices.
    pub backing_indices: usize,
    /// The bytes of all open copies.
    pub store_bytes: u64,
    /// The highest timestamp that a search finds, in epoch milliseconds; 0 without one.
    pub maximum_timestamp: i64,
}

/// Returns the statistics of the streams that match the names and patterns. The header counts shard
/// copies.
///
/// # Errors
/// `index_not_found_exception` for a name that no stream has.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    names: &[String],
) -> Result<(ShardsHeader, Vec<StreamStats>)> {
    let state = services.cluster.state();
    let streams = data_streams::readable(services, context, &state, names, STATS)?;
    // The user's permission for these statistics has been checked. It does not cover the internal
    // requests, so they run as the node.
    let context = &Context {
        subject: Subject::Node,
        ..context.clone()
    };
    let mut header = ShardsHeader::default();
    let mut all = Vec::new();
    for (name, stream) in streams {
        let options = IndicesOptions {
            ignore_unavailable: true,
            ..IndicesOptions::default()
        };
        let backing = IndexNames {
            names: vec![name.clone()],
            options,
        };
        let (copies, indices) =
            stats::execute(services, context, backing.clone(), true, false).await?;
        header.total += copies.total;
        header.successful += copies.successful;
        let store_bytes = stats::sum_of(indices.iter().flat_map(|index| &index.copies))
            .map_or(0, |sum| sum.index_bytes());
        let maximum_timestamp = latest(services, context, backing, &stream)
            .await
            .unwrap_or_else(|error| {
                log::debug!(data_stream = name, %error, "the latest timestamp is not known");
                0
            });
        all.push(StreamStats {
            name,
            backing_indices: stream.indices.len(),
            store_bytes,
            maximum_timestamp,
        });
    }
    Ok((header, all))
}

async fn latest(
    services: &Services,
    context: &Context,
    backing: IndexNames,
    stream: &DataStream,
) -> Result<i64> {
    let order = json!({stream.timestamp_field.as_str(): {"order": "desc", "numeric_type": "date"}});
    let source = SearchSource::parse(
        &json!({"size": 1, "_source": false, "track_total_hits": false, "sort": [order]}),
    )?;
    let request = SearchRequest {
        pipeline: Some("_none".to_owned()),
        ..SearchRequest::new(backing, source)
    };
    let found = search::execute(services, context, request).await?;
    Ok(found
        .hits
        .first()
        .and_then(|(_, hit)| hit.sort.first()?.as_i64())
        .unwrap_or(0))
}

/// The documents of an index and their size, without replicas and translogs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) docs: u64,
    pub(crate) bytes: u64,
}

/// Sums over the primaries of an index. Skips those that do not respond.
pub(crate) async fn contents(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    index: &IndexMetadata,
) -> Contents {
    let mut sum = Contents::default();
    for ((node, (uuid, shard)), copy) in
        copy_stats(services, context, vec![index.uuid.clone()]).await
    {
        if state
            .primary(&uuid, shard)
            .is_some_and(|primary| primary.node.as_ref() == Some(&node))
        {
            sum.docs += copy.stats.docs;
            // The commit file of an empty shard must not meet a size condition.
            if copy.stats.segments > 0 {
                sum.bytes += copy.stats.index_bytes();
            }
        }
    }
    sum
}
