//! The standby's side: asks for the leader's definitions, and plans how to take them.

use super::checks::{check_cluster, mixed_security};
use tandem_action::Services;
use tandem_common::settings::catalogue::REMOTE_TLS;
use tandem_common::{Error, Result, log};
use tandem_proto::region as wire;
use tandem_security::authorization::builtin_roles;
use tandem_state::ClusterState;
use tandem_state::command::groups::{TakeStep, TakenIndex};
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::groups::Group;
use tandem_state::standby::{Member, Taking};

/// Fills in what a standby says of itself in a call. Returns its definitions; `None` if the group
/// has no option `standby`.
///
/// # Errors
/// This cluster may not be the standby of the group's leader.
pub(crate) fn ask(
    services: &Services,
    state: &ClusterState,
    group: &Group,
    request: &mut wire::WatchGroupRequest,
) -> Result<Option<Definitions>> {
    if !group.options.standby {
        return Ok(None);
    }
    request.is_secured = check_cluster(services, state, &group.peer)?;
    // Whoever answers on a connection without TLS could make itself an administrator here.
    if request.is_secured
        && REMOTE_TLS.explicit_for(&group.rule.leader_alias, &services.cluster_settings())
            == Some(false)
    {
        return Err(mixed_security());
    }
    let own = Definitions::of(state, group);
    request.known_definitions = own.digests().into_iter().collect();
    Ok(Some(own))
}

/// Returns all definitions of the leader, as this cluster is to have them. The response lacks the
/// kinds that are as in `own`.
///
/// # Errors
/// They cannot be read.
pub(crate) fn read(
    state: &ClusterState,
    own: Definitions,
    response: &wire::WatchGroupResponse,
) -> Result<Definitions> {
    // The parser's message may quote a secret.
    let unreadable = |_| Error::Corrupt {
        reason: "the leader's cluster metadata cannot be read".into(),
    };
    let mut there =
        own.with_kinds_of(serde_json::from_slice(&response.definitions).map_err(unreadable)?);
    there.keep_node_filters_of(state);
    Ok(there)
}

/// Logs what a cluster had of its own when it became the standby.
pub(crate) fn log_replaced(group: &Group, replaced: &[String]) {
    for definition in replaced {
        log::warn!(
            group = group.name,
            definition,
            "a standby has replaced or deleted a definition of its own"
        );
    }
}

/// Plans the changes that go into one command with the indices `taken`. The group need not be
/// stored yet. Pure.
pub(crate) fn plan(
    state: &ClusterState,
    group: &Group,
    there: &Definitions,
    taken: &[TakenIndex],
) -> Taking {
    let newcomers = taken
        .iter()
        .filter(|taken| !matches!(taken.step, TakeStep::Update(_)));
    let members = newcomers
        .map(|taken| Member::name(&taken.leader.name, &taken.leader.uuid))
        .collect();
    let role = group.rule.roles.as_ref().map(|roles| &roles.follower);
    let lacking_role = role
        .filter(|role| {
            !builtin_roles().contains_key(*role) && there.get(Kind::Role, role).is_none()
        })
        .cloned();
    Taking {
        lacking_role,
        ..Taking::plan(state, group, there, members)
    }
}
