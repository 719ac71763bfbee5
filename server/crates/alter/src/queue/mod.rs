//! Alters the indices of a pattern, an alias or a data stream, one after the other.
//!
//! The request plans all of them, and checks the caller's permissions on each. It stores only their names and its own body. The `driver`
//! plans each index again when its turn comes, and starts an ordinary alter.

pub(crate) mod control;
pub(crate) mod driver;
mod plan;
mod templates;

use crate::plan::is_system;
use crate::shape;
use tandem_action::admin::vector_format;
use tandem_api::alter::AlterRequest;
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::{ClusterState, IndexMetadata, IndexState, index_names};

/// Whether a name stands for several indices, or may. The name of a data stream or an alias that is gone does while its record is kept.
pub(crate) fn is_expression(state: &ClusterState, name: &str) -> bool {
    let names_others = index_names::exists(state, name) || name.contains(['*', ',']) || state.alter_queues.contains_key(name);
    names_others && !state.indices.contains_key(name)
}

/// Returns why an index is left as it is, if it is.
///
/// # Errors
/// The request does not fit the index.
#[tandem_common::boxed]
async fn reason_to_skip(services: &CcrServices, context: &Context, old: &IndexMetadata, request: &AlterRequest) -> Result<Option<String>> {
    if is_system(old) || old.is_branch() {
        return Ok(Some("it is a system index, or belongs to a drill".to_owned()));
    }

    // An index that has the definitions already is not copied for the sake of a pipeline or a newer format. So the same request can be
    // sent again after a failure, and runs no pipeline twice.
    let mut new = shape::new_index(&services.cluster.state(), old, request)?;
    let needs_change = if request.mappings.is_some() || request.settings.is_some() || request.shards.is_some() {
        !shape::changed_definitions(old, &new).is_empty()
    } else {
        vector_format::choose(services, context, &mut new).await;
        request.pipeline.is_some() || !shape::changes(old, &new).is_empty()
    };

    Ok(match (needs_change, old.state) {
        (false, _) => Some(tandem_api::alter::NEEDS_NO_CHANGE.to_owned()),
        (true, IndexState::Close) => Some("it is closed".to_owned()),
        (true, _) => None,
    })
}
