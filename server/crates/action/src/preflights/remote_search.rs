//! Whether a third cluster lets a standby search what it lets the leader search. Only that cluster
//! knows both roles, so it compares them.

use crate::Services;
use crate::read::contexts::remote;
use tandem_common::{Context, Error, Result, Subject};
use tandem_security::access::Caller;
use tandem_state::IndexMetadata;
use tandem_state::trust::remote_roles;

/// The permissions that the requests of cross-cluster search need.
const ACTIONS: [&str; 4] = [
    "indices:data/read/search",
    "indices:data/read/point_in_time/create",
    "indices:data/read/field_caps",
    "indices:admin/resolve/index",
];

/// Fails if the cluster behind `alias` allows this one less than the cluster with the UUID
/// `leader`.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &Services,
    context: &Context,
    alias: &str,
    leader: &str,
) -> Result<()> {
    let cluster = services.remotes.get(&services.cluster.state(), alias)?;
    let lacking = remote::lacking_beside(context, &cluster, leader)
        .await?
        .join(", ");
    if lacking.is_empty() {
        return Ok(());
    }
    let reason = format!(
        "its roles for this cluster allow [{lacking}] on fewer indices, documents or fields than those for the leader"
    );
    Err(Error::Forbidden { reason })
}

/// In the third cluster: returns the actions by which the cluster with the UUID `other` reads more
/// than the calling one. It names no index, since the caller may not see it.
pub(crate) fn lacking_beside(services: &Services, context: &Context, other: &str) -> Vec<String> {
    let (Subject::RemoteCluster { name, .. }, Some(own)) =
        (&context.subject, Caller::of(&services.access, context))
    else {
        return Vec::new();
    };
    let state = &*own.state;
    let theirs =
        Caller::with_roles(&services.access, context, name, remote_roles(state, other)).grants;
    let hides_more = |index: &IndexMetadata| {
        let rules = own.grants.restrictions(state, index).ok();
        !matches!(rules, Some(None)) && rules != theirs.restrictions(state, index).ok()
    };
    let lacks = |action: &str| {
        let mut searchable = state
            .indices
            .values()
            .filter(|index| !index.is_branch() && !index.is_staged() && !state.is_retired(index));
        searchable.any(|index| {
            theirs.allows(state, action, &index.name)
                && (!own.grants.allows(state, action, &index.name) || hides_more(index))
        })
    };
    ACTIONS
        .into_iter()
        .filter(|action| lacks(action))
        .map(str::to_owned)
        .collect()
}
