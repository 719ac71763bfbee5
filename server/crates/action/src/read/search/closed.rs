//! Gives a search that has raced with `_close` the answer that it would have got a moment later.
//!
//! The shards of such an index fail in any phase, each with another error: not ready, missing, or
//! without its reader context.

use super::{SearchRequest, SearchResponse};
use crate::Services;
use crate::read::copies::is_closed;
use tandem_common::{Error, Result};

/// Replaces the outcome of a search by `index_closed_exception`, if shards have failed because
/// their index was closed meanwhile.
pub(super) fn explain(
    services: &Services,
    request: &SearchRequest,
    outcome: Result<SearchResponse>,
) -> Result<SearchResponse> {
    let failures = match &outcome {
        Ok(response) => &response.shards.failures,
        Err(Error::SearchPhaseExecution { failures, .. }) => failures,
        Err(_) => return outcome,
    };
    if failures.is_empty() {
        return outcome;
    }

    // A pattern leaves a closed index out, and so does `ignore_unavailable`. Then the hits of the
    // other indices stand.
    let names = &request.indices;
    let is_required = |index: &str| {
        outcome.is_err()
            || (!names.options.ignore_unavailable && names.names.iter().any(|name| name == index))
    };
    let state = services.cluster.state();
    let mut failed = failures
        .iter()
        .filter(|failure| is_required(&failure.index))
        .filter_map(|failure| state.indices.get(&failure.index));
    match failed.find(|index| is_closed(&state, &index.uuid)) {
        Some(index) => Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        }),
        None => outcome,
    }
}
