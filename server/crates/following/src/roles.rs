//! The follower's side of `use_roles`: who may start a replication under which role, and whether
//! the role still allows it.

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::Services;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result, Subject};
use tandem_indices::history::guard::VALIDATE;
use tandem_security::access::{ANY_ACTION, Caller, REPLICATION_USER};
use tandem_state::alter::final_name;
use tandem_state::standby::holds_saved_objects;
use tandem_state::{IndexMetadata, UseRoles};

/// The permission to start a replication.
pub const START: &str = "indices:admin/plugins/replication/index/start";
/// The permission to write what was pulled.
const CHANGES: &str = "indices:data/write/plugins/replication/changes";
/// The permission to store the leader's templates, ingest pipelines, stored scripts and policies.
pub const PUT_DEFINITIONS: &str = "cluster:admin/plugins/replication/definitions/put";

/// Returns the roles to store with a new replication or rule. Without security they are ignored.
///
/// # Errors
/// `security_exception`: they are missing, or the user does not have the follower role.
pub fn to_store(
    services: &Services,
    context: &Context,
    given: Option<UseRoles>,
) -> Result<Option<UseRoles>> {
    match &context.subject {
        Subject::User(_) => {}
        // An auto-follow rule passes on the roles that were checked when it was created.
        Subject::Node => return Ok(given),
        Subject::Everyone | Subject::RemoteCluster { .. } => return Ok(None),
    }
    let mandatory = |side: &str| {
        Error::named(
            "security_exception",
            403,
            format!("{side} roles are mandatory for replication"),
        )
    };
    let roles = given
        .filter(|roles| !roles.follower.is_empty())
        .ok_or_else(|| mandatory("Follower"))?;
    if roles.leader.is_empty() {
        return Err(mandatory("Leader"));
    }
    Caller::of(&services.access, context)
        .map_or(Ok(()), |caller| caller.require_role(&roles.follower))?;
    Ok(Some(roles))
}

/// The follower role as a caller. `None` for a replication that began without security.
fn follower_role<'a>(
    services: &Services,
    context: &'a Context,
    roles: Option<&UseRoles>,
) -> Option<Caller<'a>> {
    roles.map(|roles| {
        Caller::with_roles(
            &services.access,
            context,
            REPLICATION_USER,
            BTreeSet::from([roles.follower.clone()]),
        )
    })
}

/// Requires that both the user and the follower role may start replication for this index name or
/// rule pattern.
pub fn require_start(
    services: &Services,
    context: &Context,
    roles: Option<&UseRoles>,
    follower: &str,
) -> Result<()> {
    for caller in Caller::of(&services.access, context)
        .into_iter()
        .chain(follower_role(services, context, roles))
    {
        caller.require_whole(&[VALIDATE], follower)?;
        caller.require_whole(&[START], follower)?;
    }
    Ok(())
}

/// Requires that the follower role may write what is pulled.
pub fn require_changes(
    services: &Services,
    roles: Option<&UseRoles>,
    follower: &str,
) -> Result<()> {
    if roles.is_none() {
        return Ok(());
    }
    // A `.held-` index is authorized under its final name.
    let state = services.cluster.state();
    // No role short of `all_access` reaches the saved objects. The administrator who put the group
    // has allowed this.
    if holds_saved_objects(follower) && state.is_standby_member(follower) {
        return Ok(());
    }
    let follower = final_name(
        state
            .indices
            .get(follower)
            .map_or(follower, |index| index.wanted_name()),
    );
    let context = Context::background(tandem_common::Action(CHANGES));
    follower_role(services, &context, roles)
        .map_or(Ok(()), |role| role.require_whole(&[CHANGES], follower))
}

/// Removes the aliases of a leader index through which its follower would join the indices of
/// others: those that the follower role cannot replicate to.
pub fn drop_foreign_aliases(
    services: &Services,
    roles: Option<&UseRoles>,
    follower: &str,
    leader: &mut IndexMetadata,
) {
    let context = Context::background(tandem_common::Action(CHANGES));
    let Some(Caller { state, grants, .. }) = follower_role(services, &context, roles) else {
        return;
    };
    // Dashboards moves the alias of a tenant to a new index when it migrates, and no follower role
    // reaches the old one.
    let is_carried = |name: &str| {
        holds_saved_objects(follower) && holds_saved_objects(name) && state.is_standby_member(name)
    };
    let mut holders: BTreeMap<&String, Vec<&str>> = BTreeMap::new();
    for index in state
        .indices
        .values()
        .take_while(|_| !leader.aliases.is_empty())
    {
        for alias in index
            .aliases
            .keys()
            .filter(|alias| leader.aliases.contains_key(*alias))
        {
            holders.entry(alias).or_default().push(&index.name);
        }
    }
    leader.aliases.retain(|alias, _| {
        let Some(holders) = holders.get(alias) else {
            return true;
        };
        holders.contains(&follower)
            || holders
                .iter()
                .all(|name| is_carried(name) || grants.allows(&state, CHANGES, name))
            || grants.allows(&state, "indices:admin/aliases", alias)
    });
}

/// Requires that the follower role may store the leader's definitions.
pub fn require_definitions(
    services: &Services,
    context: &Context,
    roles: Option<&UseRoles>,
) -> Result<()> {
    follower_role(services, context, roles)
        .map_or(Ok(()), |role| role.require_cluster(&[PUT_DEFINITIONS]))
}

/// Requires the user's permission on each of these followers. The refusal names none of them.
pub fn require_each(
    services: &Services,
    context: &Context,
    action: &str,
    followers: &[String],
) -> Result<()> {
    context
        .audit
        .add_indices(followers.iter().filter(|name| !name.contains('*')));
    let Some(caller) = Caller::of(&services.access, context) else {
        return Ok(());
    };
    followers
        .iter()
        .try_for_each(|follower| caller.require_whole(&[action], follower))
}

/// The role to name in a call to the leader.
pub fn leader_role(roles: Option<&UseRoles>) -> String {
    roles.map(|roles| roles.leader.clone()).unwrap_or_default()
}

/// The user to name in a call to the leader, which maps it by its own role mappings. Empty for a
/// background task.
pub fn user_of(context: &Context) -> Result<Bytes> {
    if let Subject::User(user) = &context.subject {
        to_bytes(&**user)
    } else {
        Ok(Bytes::new())
    }
}

/// Returns whether the status or statistics of an index may be shown to the caller.
pub fn shown<'a>(services: &Services, context: &'a Context) -> impl Fn(&str) -> bool + use<'a> {
    let caller = Caller::of(&services.access, context);
    let action = if context
        .action
        .0
        .starts_with("indices:admin/plugins/replication/")
    {
        context.action.0
    } else {
        ANY_ACTION
    };
    move |index| {
        caller
            .as_ref()
            .is_none_or(|caller| caller.grants.allows(&caller.state, action, index))
    }
}
