//! The requests that name scrolls and points in time, each of which lives in the cluster that has
//! opened it.

use super::Origin;
use crate::framework::respond::Response;
use crate::framework::routes::Handler;
use crate::search::{cleared_scroll_ids, pit_ids, scroll_id_in_url};
use crate::{App, Call};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_action::read::contexts::is_foreign;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_failover::forwarding::{self, Kind, Purpose};

const SEARCH: &str = "indices:data/read/search";
pub(super) const MULTI_SEARCH: &str = "indices:data/read/msearch";
const NEXT_PAGE: &str = "indices:data/read/scroll";
const CLEAR_SCROLLS: &str = "indices:data/read/scroll/clear";
const DELETE_PITS: &str = "indices:data/read/point_in_time/delete";

/// The actions of these requests.
pub(super) const ACTIONS: [&str; 5] = [SEARCH, MULTI_SEARCH, NEXT_PAGE, CLEAR_SCROLLS, DELETE_PITS];

/// The parts of a body that name a context.
#[derive(Deserialize)]
struct Naming {
    scroll_id: Option<String>,
    pit: Option<Pit>,
}

#[derive(Deserialize)]
struct Pit {
    id: String,
}

/// Returns the ids of the contexts that a request reads. What cannot be parsed has none, and is
/// left to the handler.
pub(super) fn used_ids(call: &Call) -> Vec<String> {
    let read = |json: &[u8]| serde_json::from_slice::<Naming>(json).ok();
    let pit = |json: &[u8]| {
        Some(
            memchr::memmem::find(json, b"\"pit\"")
                .and_then(|_| read(json))?
                .pit?
                .id,
        )
    };
    match call.context.action.0 {
        NEXT_PAGE => read(&call.body)
            .and_then(|body| body.scroll_id)
            .or(scroll_id_in_url(call).map(str::to_owned))
            .into_iter()
            .collect(),
        SEARCH => pit(&call.body).into_iter().collect(),
        MULTI_SEARCH => call
            .body
            .split(|byte| *byte == b'\n')
            .filter_map(pit)
            .collect(),
        _ => Vec::new(),
    }
}

/// Whether requests with this action free contexts.
pub(super) fn frees(action: &str) -> bool {
    action == CLEAR_SCROLLS || action == DELETE_PITS
}

/// Frees each context in the cluster that has it. Those of a cluster that cannot be reached get the
/// answer for contexts that are gone.
#[tandem_common::boxed]
pub(super) async fn free(
    handler: Handler,
    app: App,
    origin: &Origin,
    mut call: Call,
) -> Result<Response> {
    let is_scroll = call.context.action.0 == CLEAR_SCROLLS;
    let (key, ids) = if is_scroll {
        ("scroll_id", cleared_scroll_ids(&call))
    } else {
        ("pit_id", pit_ids(&call, None))
    };
    let state = app.services.cluster.state();
    let (foreign, own): (Vec<String>, Vec<String>) = ids
        .unwrap_or_default()
        .into_iter()
        .partition(|id| is_foreign(&state, id));
    if foreign.is_empty() || origin.uri.path().trim_end_matches('/').ends_with("/_all") {
        return handler(app, call).await;
    }
    let request = forwarding::Request {
        body: body_with(key, foreign)?,
        ..origin.request(&call)
    };
    let purpose = Purpose {
        kind: Kind::Context,
        indices: None,
    };
    let forwarded = forwarding::forward(&app.services, &call.context, &purpose, &request).await;
    let there = match forwarded {
        Ok(Some(response)) => Response::of_relayed(response),
        Err(error) if error.status() < 500 => return Err(error),
        Ok(None) | Err(_) => return handler(app, call).await,
    };
    if own.is_empty() {
        return Ok(there);
    }
    call.body = body_with(key, own)?;
    let freed = Freed::of(&handler(app, call).await?)?.and(Freed::of(&there)?);
    Response::json(if freed.num_freed == Some(0) { 404 } else { 200 }, &freed)
}

fn body_with(key: &str, ids: Vec<String>) -> Result<Bytes> {
    to_bytes(&BTreeMap::from([(key, ids)]))
}

/// The response to a request that clears scrolls, or to one that deletes points in time.
#[derive(Serialize, Deserialize)]
struct Freed {
    #[serde(skip_serializing_if = "Option::is_none")]
    succeeded: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    num_freed: Option<usize>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pits: Vec<Value>,
}

impl Freed {
    fn of(response: &Response) -> Result<Self> {
        serde_json::from_slice(response.json_bytes().unwrap_or_default())
            .map_err(|error| Error::internal(error.to_string()))
    }

    fn and(self, other: Self) -> Self {
        Self {
            succeeded: self
                .succeeded
                .zip(other.succeeded)
                .map(|(here, there)| here && there),
            num_freed: self
                .num_freed
                .zip(other.num_freed)
                .map(|(here, there)| here.saturating_add(there)),
            pits: [self.pits, other.pits].concat(),
        }
    }
}
