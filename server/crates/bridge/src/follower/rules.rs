//! What auto-follow rules and groups need of a REST leader: the list of its indices.

use crate::{Connection, Method, backing};
use tandem_common::Result;
use tandem_following::CcrServices;
use tandem_proto::history as wire;

/// Lists the open indices. A request for the `current` state gets the closed ones too, as if they
/// were open, and the cluster's identity.
pub(crate) async fn list(
    services: &CcrServices,
    connection: &Connection,
    request: &wire::WatchIndicesRequest,
) -> Result<wire::WatchIndicesResponse> {
    let version = super::describe::supported(connection).await?;
    let which = match (request.current, version.has_hidden_indices()) {
        (true, _) => "all",
        (false, true) => "open,hidden",
        (false, false) => "open",
    };
    let target = format!(
        "/_all/_settings/index.uuid,index.hidden?flat_settings=true&expand_wildcards={which}"
    );
    let listed = connection.json(Method::GET, &target, None).await?;
    let state = services.cluster.state();
    let indices = listed
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, index)| wire::WatchedIndex {
            name: backing::name_here(&state, connection.alias(), version, name),
            uuid: index["settings"]["index.uuid"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            is_open: true,
            is_hidden: index["settings"]["index.hidden"] == "true",
            // A start finds out, and is repeated.
            primaries_active: true,
            ..Default::default()
        });
    let mut response = wire::WatchIndicesResponse {
        known: "listed".into(),
        indices: indices.collect(),
        ..Default::default()
    };
    if request.current || request.known.is_empty() {
        let root = connection.json(Method::GET, "/", None).await?;
        response.cluster_uuid = root["cluster_uuid"].as_str().unwrap_or_default().to_owned();
        response.cluster_name = root["cluster_name"].as_str().unwrap_or_default().to_owned();
    }
    Ok(response)
}
