//! Data stream support for the write path.

use super::data_streams;
use crate::Services;
use crate::admin::create_index::{self, CreateIndexRequest};
use crate::write::{DocumentAction, DocumentWrite};
use tandem_common::{Context, Error, Result, Settings};
use tandem_state::{ClusterState, index_names};

/// Auto-creates the target of a write as a data stream or an index, depending on its template.
/// Tolerates a concurrent creation.
///
/// # Errors
/// The errors of creating an index or a data stream.
#[tandem_common::boxed]
pub async fn auto_create(services: &Services, context: &Context, name: &str) -> Result<()> {
    let state = services.cluster.state();
    let failure = if state
        .templates
        .for_stream(state.name_for_templates(name))
        .is_ok()
    {
        data_streams::create_permitted(services, context, name)
            .await
            .err()
    } else {
        let request = CreateIndexRequest {
            index: name.to_owned(),
            ..CreateIndexRequest::default()
        };
        create_index::execute(services, context, request)
            .await
            .err()
    };
    match failure {
        None => return Ok(()),
        Some(Error::ResourceAlreadyExists { index, .. }) if index == name => {}
        Some(Error::AlreadyExists { .. }) => {}
        Some(error) => return Err(error),
    }
    // The error may arrive before this node has applied the other request's change.
    services
        .cluster
        .wait_until(context, |state| index_names::exists(state, name))
        .await;
    Ok(())
}

/// Returns the settings that templates give the index or data stream which a write to `name`
/// creates.
pub fn settings_for_new(state: &ClusterState, name: &str) -> Settings {
    state
        .templates
        .layers(state.name_for_templates(name), false)
        .settings
}

/// Keeps data streams append-only: new documents go to the stream, and changes to the backing index
/// that has the document.
///
/// # Errors
/// `illegal_argument_exception`.
pub fn check_write(state: &ClusterState, write: &DocumentWrite) -> Result<()> {
    let name = &write.index;
    if state.data_streams.contains_key(name) {
        if !matches!(write.action, DocumentAction::Create { .. }) {
            return Err(Error::illegal_argument(
                "only write ops with an op_type of create are allowed in data streams",
            ));
        }
        if write.routing.is_some() {
            return Err(Error::illegal_argument(format!(
                "index request targeting data stream [{name}] specifies a custom routing. target the backing indices directly or remove the \
                 custom routing."
            )));
        }
        return Ok(());
    }
    let Some((stream, _)) = state.data_stream_of(name) else {
        return Ok(());
    };
    let append = match write.action {
        DocumentAction::Create { .. } => "op_type=create",
        DocumentAction::Index { .. } if write.versioning.if_seq_no.is_none() => {
            "op_type=index and no if_primary_term and if_seq_no set"
        }
        _ => return Ok(()),
    };
    Err(Error::illegal_argument(format!(
        "index request with {append} targeting backing indices is disallowed, target corresponding data stream [{stream}] instead"
    )))
}
