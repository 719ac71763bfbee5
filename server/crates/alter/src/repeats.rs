//! Keeps a pipeline from running twice on the documents of an index. Definitions show whether an index was altered, but only the records
//! of earlier alters show that a pipeline has run on it.

use tandem_api::alter::AlterRequest;
use tandem_state::alter_queue::AlterQueue;
use tandem_state::{ClusterState, IndexMetadata};

/// Why a queue skips such an index. The next queue of that name learns from it what the replaced record has known.
pub(crate) const PIPELINE_HAS_RUN: &str = "it has been through this pipeline";

/// Returns the blocker for a request that would run its pipeline on an index for the second time. Pure.
pub(crate) fn blocker(state: &ClusterState, index: &IndexMetadata, request: &AlterRequest) -> Option<String> {
    let pipeline = request.pipeline.as_deref()?;
    if request.again || !has_run(state, index, pipeline) {
        return None;
    }
    Some(format!("the index has been through pipeline [{pipeline}] in an earlier alter; [again] runs it once more"))
}

fn has_run(state: &ClusterState, index: &IndexMetadata, pipeline: &str) -> bool {
    let last = state.alters.get(&index.name);
    if last.is_some_and(|alter| alter.target == index.uuid && alter.options.pipeline.as_deref() == Some(pipeline)) {
        return true;
    }
    state.alter_queues.values().any(|queue| has_altered(queue, index) && pipeline_of(queue).as_deref() == Some(pipeline))
}

fn pipeline_of(queue: &AlterQueue) -> Option<String> {
    serde_json::from_str::<AlterRequest>(&queue.request).ok()?.pipeline
}

/// Whether a queue, or one that it has continued, has altered this index, and not an earlier one of its name.
fn has_altered(queue: &AlterQueue, index: &IndexMetadata) -> bool {
    let before = queue.skipped.iter().filter(|(_, reason)| reason == PIPELINE_HAS_RUN).map(|(name, _)| name);
    index.creation_date <= queue.started_millis && queue.altered.iter().chain(before).any(|name| *name == index.name)
}
