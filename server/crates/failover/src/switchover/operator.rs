//! Lets an operator turn a pair around without being able to read its documents.
//!
//! The steps of a switchover or rejoin need the roles that replication runs under, in both
//! clusters. An operator's request names nothing but the pair, so its steps may run with more
//! permissions than the operator has. Any other peer still needs a full administrator.

use super::plan::{OperationRequest, Selection, Submitted};
use std::sync::Arc;
use tandem_common::security::{User, UserKind};
use tandem_common::{Action, Context, Subject};
use tandem_following::CcrServices;
use tandem_following::promote::PROMOTE;
use tandem_security::access::Caller;
use tandem_state::ClusterState;
use tandem_state::trust::DEFAULT_REMOTE_ROLE;

/// The permission of the routes that operate a pair.
pub(crate) const PROTECT: Action = Action("cluster:admin/plugins/replication/protect");
/// The role under which the standby of a pair follows.
pub(crate) const FOLLOWER_ROLE: &str = "cross_cluster_replication_follower_full_access";

/// Returns the context in which an operator's request runs; `None` for any other request or user.
pub(super) fn context_for(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &OperationRequest,
) -> Option<Context> {
    let pair = state.standby_group()?;
    let names_pair = matches!(&request.selection, Selection::Group(name) if *name == pair.name);
    let names_connection = request.leader_alias.is_some() || request.follower_alias.is_some();
    let names_other_roles = request.roles.as_ref().is_some_and(|roles| {
        roles.leader != DEFAULT_REMOTE_ROLE || roles.follower != FOLLOWER_ROLE
    });
    if !names_pair || names_connection || names_other_roles {
        return None;
    }

    let Subject::User(user) = &context.subject else {
        return None;
    };
    let grants = Caller::of(&services.access, context)?.grants;
    let is_operator = grants.allows_cluster(PROTECT.0)
        && grants.covers(PROMOTE, "*")
        && !grants.may_restrict("*");
    if !is_operator || grants.is_unlimited() {
        return None;
    }

    // The name stays, for the audit log and the record of the operation.
    let acting = User {
        name: user.name.clone(),
        roles: ["all_access".to_owned()].into(),
        kind: UserKind::Injected,
        ..User::default()
    };
    Some(Context {
        subject: Subject::User(Arc::new(acting)),
        ..context.clone()
    })
}

/// Takes out of a plan the warnings that can quote users, roles or data, since it was made with more
/// permissions than its reader has.
pub(super) fn withhold_details(planned: &mut Submitted) {
    let warnings = &mut Arc::make_mut(&mut planned.operation).warnings;
    for (kind, text) in planned.warning_types.iter().zip(warnings) {
        if matches!(*kind, "missing" | "left_out") {
            "Something will be missing afterwards. See `tandem dr status`; an administrator sees all details.".clone_into(text);
        }
    }
}
