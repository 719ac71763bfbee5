//! `indices:data/read/point_in_time/*`: the lifecycle of a point in time. A search with `pit` reads
//! it.

use super::contexts::{
    self, ContextRequest, ContextResponse, Kind, OpenRequest, PitInfo, Reader, Step,
};
use super::permission;
use crate::monitor::segments::ShardSegments;
use crate::{Services, ShardsHeader};
use futures::future::try_join_all;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_security::access;
use tandem_state::resolve::IndexNames;

/// A request for a point in time.
#[derive(Clone, Debug)]
pub struct CreatePitRequest {
    /// The indices.
    pub indices: IndexNames,
    /// How long it lives after its last use.
    pub keep_alive: Duration,
    /// Only the shards of these routing values.
    pub routing: Option<String>,
    /// Which copies.
    pub preference: Option<String>,
    /// Whether it is created although some shards fail.
    pub allow_partial: bool,
}

/// Creates a point in time.
///
/// # Errors
/// No such index, a limit is exceeded, or shards fail.
#[tandem_common::boxed]
pub async fn create(
    services: &Services,
    context: &Context,
    request: CreatePitRequest,
) -> Result<(PitInfo, ShardsHeader)> {
    let CreatePitRequest {
        indices,
        keep_alive,
        routing,
        preference,
        allow_partial,
    } = request;
    let indices = access::cut(
        &services.access,
        context,
        &[Kind::PointInTime.action()],
        &indices,
    )?;
    let kind = Kind::PointInTime;
    kind.check_keep_alive(services, keep_alive)?;
    let request = OpenRequest {
        kind,
        keep_alive: Some(keep_alive),
        indices,
        routing,
        preference,
        slice: None,
        awaited: None,
        cluster: None,
    };
    let opened = contexts::open(services, context, request).await?;
    let shards = ShardsHeader::of(opened.readers.len(), opened.failures.clone());
    if shards.failed > 0 && (shards.successful == 0 || !allow_partial) {
        return Err(Error::SearchPhaseExecution {
            phase: "create_pit".into(),
            failures: shards.failures,
        });
    }
    let pit = PitInfo {
        id: contexts::encode_id(&opened.readers)?.into(),
        creation_millis: clock::wall_millis(),
        keep_alive,
    };
    // Other clusters do not list it: its id contains aliases that only this cluster knows.
    let local = contexts::by_node(&opened.readers)
        .into_iter()
        .filter(|(host, _)| host.cluster.is_none());
    try_join_all(local.map(|(host, ids)| {
        host.ask(
            services,
            context,
            ContextRequest::Register(ids, pit.clone()),
        )
    }))
    .await?;
    opened.keep();
    Ok((pit, shards))
}

/// Lists the points in time that the user may see on the nodes that respond, oldest first.
#[tandem_common::boxed]
pub async fn list(services: &Services, context: &Context) -> Vec<PitInfo> {
    let mut found = BTreeMap::new();
    for response in contexts::ask_all(services, context, ContextRequest::PointsInTime).await {
        if let Ok(ContextResponse::PointsInTime(pits)) = response {
            found.extend(
                pits.into_iter()
                    .map(|pit| ((pit.creation_millis, pit.id.to_string()), pit)),
            );
        }
    }
    found.into_values().collect()
}

/// Deletes points in time, and returns for each id whether all its nodes responded. The single id
/// `_all` deletes all of them.
///
/// # Errors
/// No id, or a malformed one.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    ids: Vec<String>,
) -> Result<Vec<(String, bool)>> {
    let is_all = ids == ["_all"];
    let mut deleted = Vec::new();
    for id in expanded(services, context, ids).await? {
        let responses = contexts::free(services, context, &readers_of(&id)?).await;
        permission::none_refused(&responses)?;
        deleted.push((id, responses.iter().all(Result::is_ok)));
    }
    if is_all {
        // These were opened by other clusters.
        contexts::ask_all(
            services,
            context,
            ContextRequest::FreeAll(Kind::PointInTime),
        )
        .await;
    }
    Ok(deleted)
}

/// Returns the segments that points in time hold. Leaves out the contexts that are gone.
///
/// # Errors
/// No id, or a malformed one.
#[tandem_common::boxed]
pub async fn segments(
    services: &Services,
    context: &Context,
    ids: Vec<String>,
) -> Result<Vec<ShardSegments>> {
    let state = services.cluster.state();
    let mut found = Vec::new();
    for id in expanded(services, context, ids).await? {
        for reader in readers_of(&id)? {
            let segments = match reader.run(services, context, Step::Segments).await {
                Ok(ContextResponse::Segments(segments)) => segments,
                Err(error) if permission::is_refusal(&error) => return Err(error),
                _ => continue,
            };
            let index = reader.qualified_index();
            let shard = reader.shard;
            let node = reader.host.node;
            let copies = state
                .indices
                .get(&index)
                .map(|index| state.copies(&index.uuid, shard))
                .unwrap_or_default();
            let primary = copies
                .iter()
                .any(|copy| copy.primary && copy.node.as_ref() == Some(&node));
            found.push(ShardSegments {
                index,
                shard,
                primary,
                node,
                segments,
            });
        }
    }
    Ok(found)
}

async fn expanded(services: &Services, context: &Context, ids: Vec<String>) -> Result<Vec<String>> {
    match ids.as_slice() {
        [] => Err(Error::invalid_request("no pit ids specified")),
        [all] if all == "_all" => Ok(list(services, context)
            .await
            .iter()
            .map(|pit| pit.id.to_string())
            .collect()),
        _ => Ok(ids),
    }
}

pub(super) fn readers_of(id: &str) -> Result<Vec<Reader>> {
    contexts::decode_id(Kind::PointInTime, id)
        .ok_or_else(|| Error::illegal_argument(format!("invalid id: [{id}]")))
}
