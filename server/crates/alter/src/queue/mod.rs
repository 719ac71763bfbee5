//! Alters the indices of a pattern, an alias or a data stream, one after the other.
//!
//! The request plans all of them, and checks the caller's permissions on each. It stores only their
//! names and its own body. The `driver` plans each index again when its turn comes, and starts an
//! ordinary alter.

pub(crate) mod control;
pub(crate) mod driver;
mod plan;
mod templates;

use crate::plan::is_system;
use crate::shape;
use tandem_action::admin::vector_format;
use tandem_api::alter::AlterRequest;
use tandem_common::Result;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
use tandem_following::CcrServices;
use tandem_state::{ClusterState, IndexMetadata, IndexState, index_names};

/// Whether a name stands for several indices, or may. The name of a data stream or an alias that is
/// gone does while its record is kept.
pub(crate) fn is_expression(state: &ClusterState, name: &str) -> bool {
    let names_others = index_names::exists(state, name)
        || name.contains(['*', ','])
        || state.alter_queues.contains_key(name);
    names_others && !state.indices.contains_key(name)
}

/// Returns why an index is left as it is, if it is.
///
/// # Errors
/// The request does not fit the index.
fn reason_to_skip(
    services: &CcrServices,
    old: &IndexMetadata,
    request: &AlterRequest,
) -> Result<Option<String>> {
    if is_system(old) || old.is_branch() {
        return Ok(Some(
            "it is a system index, or belongs to a drill".to_owned(),
        ));
    }

    let state = services.cluster.state();
    let mut new = shape::new_index(&state, old, request)?;
    let names_definitions =
        request.mappings.is_some() || request.settings.is_some() || request.shards.is_some();
    if let Some(pipeline) = request.pipeline.as_deref() {
        // Any other index is altered, or blocks the plan: to pass it over would leave documents
        // that the pipeline was to change.
        let runs_it = [
            DEFAULT_PIPELINE.text(&old.settings),
            FINAL_PIPELINE.text(&old.settings),
        ]
        .contains(&pipeline);
        // Documents from before the pipeline was set have not been through it.
        let is_as_created = old.settings_version == 1
            && state
                .alters
                .get(&old.name)
                .is_none_or(|alter| alter.target != old.uuid);
        let is_as_wanted =
            runs_it && is_as_created && names_definitions && has_definitions(&state, old, request);
        return Ok(is_as_wanted
            .then(|| "it has the definitions, and its writes go through the pipeline".to_owned()));
    }

    // An index that has the definitions already is not copied for the sake of a newer format. So
    // the same request can be sent again after a failure.
    let needs_change = if names_definitions {
        !has_definitions(&state, old, request)
    } else {
        vector_format::choose(&mut new);
        !shape::changes(old, &new).is_empty()
    };

    Ok(match (needs_change, old.state) {
        (false, _) => Some(tandem_api::alter::NEEDS_NO_CHANGE.to_owned()),
        (true, IndexState::Close) => Some("it is closed".to_owned()),
        (true, _) => None,
    })
}

/// Whether an index has the mapping, the settings and the shards that a request asks for. Pure.
fn has_definitions(state: &ClusterState, old: &IndexMetadata, request: &AlterRequest) -> bool {
    shape::new_index(state, old, request)
        .is_ok_and(|new| shape::changed_definitions(old, &new).is_empty())
}
