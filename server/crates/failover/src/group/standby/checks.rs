//! Decides whether a group may have the option `standby`, which reads the password hashes of one
//! cluster and writes the users of the other.

use tandem_action::Services;
use tandem_action::security::caller::require_full_admin;
use tandem_common::settings::catalogue::DUAL_MODE;
use tandem_common::{Context, Error, Result, feature_level};
use tandem_following::roles;
use tandem_state::groups::{Group, GroupOptions, Peer};
use tandem_state::standby::OWN_ADMINISTRATOR;
use tandem_state::{ClusterState, FollowRule};

/// Refuses the fields that do not go with `standby`. Pure.
pub(crate) fn check_options(rule: &FollowRule, options: &GroupOptions) -> Result<()> {
    let conflict = if !options.standby {
        return Ok(());
    } else if rule.follower_pattern.is_some() {
        "a follower_index_pattern: its templates, roles and policies name the indices as the leader does"
    } else if !options.apply_delay.is_zero() {
        "an apply_delay: users and other cluster metadata are not held back"
    } else if !rule.templates.is_empty() || !rule.kept.is_empty() {
        "lists of templates, pipelines, scripts or policies: it takes all of them"
    } else {
        return Ok(());
    };
    Err(Error::invalid_request(format!(
        "a standby group cannot have {conflict}"
    )))
}

/// Checks a request that makes this cluster follow `group`, if that is a standby group: its user,
/// and its follower role.
pub(crate) fn check_request(services: &Services, context: &Context, group: &Group) -> Result<()> {
    if !group.options.standby {
        return Ok(());
    }
    require_full_admin(services, context, "creating or repointing a standby")?;
    roles::require_definitions(services, context, group.rule.roles.as_ref())
}

/// As [`check_request`], for a change of the leader. Between the two clusters of an existing pair it
/// shares nothing new, so it needs no full administrator.
pub(crate) fn check_turn(
    services: &Services,
    context: &Context,
    group: &Group,
    peer: &Peer,
) -> Result<()> {
    let state = services.cluster.state();
    let is_same_pair = state
        .standby_group()
        .is_some_and(|pair| pair.name == group.name && pair.peer.uuid == peer.uuid);
    // An older node that becomes the cluster manager would refuse the steps after the promotion.
    let is_upgraded = state.feature_level >= feature_level::PAIR_OPERATORS;
    if !group.options.standby || !is_same_pair || !is_upgraded {
        return check_request(services, context, group);
    }
    roles::require_definitions(services, context, group.rule.roles.as_ref())
}

/// Checks that this cluster may exchange definitions with `peer`, in either direction. Returns
/// whether it is secured.
///
/// # Errors
/// `peer` is not allowed; security is half on, so that secrets might travel without TLS; `admin` is
/// missing.
pub(crate) fn check_cluster(
    services: &Services,
    state: &ClusterState,
    peer: &Peer,
) -> Result<bool> {
    state.check_standby_consent(peer)?;
    let unfit = |why: String| {
        Error::illegal_argument(format!(
            "cluster [{}] cannot have a standby group: {why}",
            state.cluster_name
        ))
    };
    if peer.uuid == state.cluster_uuid {
        return Err(unfit("it would be its own standby".to_owned()));
    }
    let asks_for_passwords = services.authenticator.is_enabled();
    let only_tls = services
        .cluster
        .tls()
        .is_some_and(|tls| !tls.is_dual_mode());
    match &state.security {
        None if !asks_for_passwords => Ok(false),
        Some(document) if asks_for_passwords && only_tls => {
            match document.users.contains_key(OWN_ADMINISTRATOR) {
                true => Ok(true),
                false => Err(unfit(format!(
                    "it has no user [{OWN_ADMINISTRATOR}] to keep as its own administrator"
                ))),
            }
        }
        _ => Err(unfit(format!(
            "security must be on for all of its nodes, with [{DUAL_MODE}] off, or never have been on"
        ))),
    }
}

/// The error for a secured and an open cluster.
pub(super) fn mixed_security() -> Error {
    Error::illegal_argument(
        "a standby and its leader must both be secured, or both be open: users and their hashes travel only with TLS",
    )
}
