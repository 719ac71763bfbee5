//! Permission checks. They always pass if security is off, or if the caller is the node itself or
//! has an admin certificate. A remote cluster has the roles that its connection is mapped to. Every
//! refusal is audited.

mod expressions;
mod operators;

pub use crate::authorization::ANY_ACTION;
pub use operators::{may_open_branch, may_read_or_restore, require_restore_as, require_restorer};

use crate::audit;
use crate::authorization::{Authorizer, Grants};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::security::{Restrictions, User, UserKind};
use tandem_common::{Context, Error, Result, Settings, Subject};
use tandem_state::resolve::IndexNames;
use tandem_state::trust::remote_roles;
use tandem_state::{ClusterState, IndexMetadata};

/// The user name under which a role from `use_roles` acts.
pub const REPLICATION_USER: &str = "ccr_user";

/// What a node needs to check permissions. Cheap to clone.
#[derive(Clone)]
pub struct AccessControl {
    /// Has the roles and their mappings.
    pub cluster: ClusterService,
    /// Evaluates roles.
    pub authorizer: Arc<Authorizer>,
    /// The node's own configuration.
    pub settings: Arc<Settings>,
}

/// The caller's permissions, with the cluster state that they were read from. Reuse it for several
/// checks in a row.
pub struct Caller<'a> {
    /// The cluster state.
    pub state: Arc<ClusterState>,
    /// The caller's permissions.
    pub grants: Arc<Grants>,
    context: &'a Context,
}

impl<'a> Caller<'a> {
    /// Looks up the caller of a request. Returns `None` if the caller is exempt from checks.
    pub fn of(access: &AccessControl, context: &'a Context) -> Option<Self> {
        match &context.subject {
            Subject::Everyone | Subject::Node => None,
            Subject::User(user) => {
                (user.kind != UserKind::Admin).then(|| Self::acting_as(access, context, user))
            }
            Subject::RemoteCluster { uuid, name } => {
                let state = access.cluster.state();
                state
                    .security
                    .is_some()
                    .then(|| Self::with_roles(access, context, name, remote_roles(&state, uuid)))
            }
        }
    }

    /// A caller that has exactly these roles, without mappings.
    pub fn with_roles(
        access: &AccessControl,
        context: &'a Context,
        name: &str,
        roles: BTreeSet<String>,
    ) -> Self {
        Self::acting_as(
            access,
            context,
            &User {
                name: name.to_owned(),
                roles,
                kind: UserKind::Injected,
                ..User::default()
            },
        )
    }

    /// A caller that has the permissions of `user`.
    pub fn acting_as(access: &AccessControl, context: &'a Context, user: &User) -> Self {
        let state = access.cluster.state();
        Self {
            grants: access.authorizer.grants(&state, &access.settings, user),
            state,
            context,
        }
    }

    /// Passes if no action is `missing`. `written` is the expression of the request, for the audit
    /// log.
    ///
    /// # Errors
    /// `security_exception`.
    pub fn require(&self, missing: &[&str], written: &[String]) -> Result<()> {
        if missing.is_empty() {
            Ok(())
        } else {
            Err(self.refusal(missing, written))
        }
    }

    fn refusal(&self, missing: &[&str], written: &[String]) -> Error {
        audit::missing_privileges(&self.state, self.context, missing, written);
        self.grants.refusal(missing)
    }

    /// Requires index permissions on one name.
    ///
    /// # Errors
    /// `security_exception`.
    pub fn require_index(&self, actions: &[&str], name: &str) -> Result<()> {
        let missing = lacking(actions, &|action| {
            self.grants.allows(&self.state, action, name)
        });
        if missing.is_empty() {
            Ok(())
        } else {
            Err(self.refusal(&missing, &[name.to_owned()]))
        }
    }

    /// Requires index permissions on one name, and that no document or field rule applies to it.
    /// Replication copies whole shards.
    ///
    /// # Errors
    /// `security_exception`.
    pub fn require_whole(&self, actions: &[&str], name: &str) -> Result<()> {
        self.require_index(actions, name)?;
        if !self.grants.restricts(&self.state, name) {
            return Ok(());
        }
        audit::missing_privileges(&self.state, self.context, actions, &[name.to_owned()]);
        Err(Error::named(
            "security_exception",
            403,
            "Cross Cluster Replication is not supported when FLS or DLS or Fieldmasking is activated",
        ))
    }

    /// Requires cluster permissions.
    ///
    /// # Errors
    /// `security_exception`.
    pub fn require_cluster(&self, actions: &[&str]) -> Result<()> {
        self.require(
            &lacking(actions, &|action| self.grants.allows_cluster(action)),
            &[],
        )
    }

    /// Requires that the caller has a role, or has unlimited permissions.
    ///
    /// # Errors
    /// `security_exception`.
    pub fn require_role(&self, role: &str) -> Result<()> {
        if self.grants.roles().contains(role) || self.grants.is_unlimited() {
            return Ok(());
        }
        audit::missing_privileges(&self.state, self.context, &[self.context.action.0], &[]);
        Err(self.grants.unmapped(role))
    }

    /// Returns the actions that the caller lacks to change every index that an expression matches.
    pub fn missing_for_all<'n>(&self, actions: &[&'n str], names: &IndexNames) -> Vec<&'n str> {
        lacking(actions, &|action| {
            expressions::allows_all(&self.state, &self.grants, action, names)
        })
    }

    /// Returns the actions that the caller lacks to read an expression once it is narrowed to the
    /// permitted indices.
    pub fn missing_for_read<'n>(&self, actions: &[&'n str], names: &IndexNames) -> Vec<&'n str> {
        lacking(actions, &|action| {
            expressions::allows_read(&self.state, &self.grants, action, names)
        })
    }
}

/// Returns the actions that are not allowed.
pub fn lacking<'a>(actions: &[&'a str], is_allowed: &dyn Fn(&str) -> bool) -> Vec<&'a str> {
    actions
        .iter()
        .copied()
        .filter(|action| !is_allowed(action))
        .collect()
}

/// Requires cluster permissions.
///
/// # Errors
/// `security_exception`.
pub fn require_cluster(access: &AccessControl, context: &Context, actions: &[&str]) -> Result<()> {
    Caller::of(access, context).map_or(Ok(()), |caller| caller.require_cluster(actions))
}

/// Requires index permissions on one index, alias or data stream, which need not exist. `name` is
/// not a pattern.
///
/// # Errors
/// `security_exception`.
pub fn require_index(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    name: &str,
) -> Result<()> {
    Caller::of(access, context).map_or(Ok(()), |caller| caller.require_index(actions, name))
}

/// Requires that an alias which a snapshot or a template brings is the user's own: it may add that
/// alias, or create an index of that name and write to it. Otherwise it could take the writes of
/// others.
///
/// # Errors
/// `security_exception`.
pub fn require_alias_name(access: &AccessControl, context: &Context, alias: &str) -> Result<()> {
    if allows_index(
        access,
        context,
        &["indices:admin/create", "indices:data/write/index"],
        alias,
    ) {
        return Ok(());
    }
    require_index(access, context, &["indices:admin/aliases"], alias)
}

/// Requires that an action on a name touches no saved objects of others. For requests that need no
/// index permission on that name.
///
/// # Errors
/// `security_exception`.
pub fn refuse_private(
    access: &AccessControl,
    context: &Context,
    action: &str,
    name: &str,
) -> Result<()> {
    match Caller::of(access, context) {
        Some(caller) if caller.grants.is_private(&caller.state, action, name) => {
            caller.require(&[action], &[name.to_owned()])
        }
        _ => Ok(()),
    }
}

/// Requires index permissions on everything that an expression matches. For changes.
///
/// # Errors
/// `security_exception`.
pub fn require_all(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    names: &IndexNames,
) -> Result<()> {
    let Some(caller) = Caller::of(access, context) else {
        return Ok(());
    };
    caller.require(&caller.missing_for_all(actions, names), &names.names)
}

/// Requires index permissions on a part of an expression that names another cluster, such as
/// `west:logs-*`.
///
/// # Errors
/// `security_exception` unless one of the user's patterns covers it, and no document or field rule
/// may apply.
pub fn require_remote(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    part: &str,
) -> Result<()> {
    let Some(caller) = Caller::of(access, context) else {
        return Ok(());
    };
    caller.require(
        &lacking(actions, &|action| {
            expressions::allows_remote(&caller.grants, action, part)
        }),
        &[part.to_owned()],
    )
}

/// Narrows the wildcards of an expression to the indices that the user may read. Names of remote
/// indices are checked as by [`require_remote`], and left unchanged.
///
/// # Errors
/// `security_exception` for an explicit name that is not allowed, or if nothing is left and
/// `allow_no_indices` is off.
pub fn cut(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    names: &IndexNames,
) -> Result<IndexNames> {
    let Some(caller) = Caller::of(access, context) else {
        return Ok(names.clone());
    };
    caller.require(&caller.missing_for_read(actions, names), &names.names)?;
    expressions::cut(&caller.state, &caller.grants, actions, names)
        .ok_or_else(|| caller.refusal(actions, &names.names))
}

/// Whether the user has these permissions on an index, alias or data stream. For filtering lists;
/// nothing is audited.
pub fn allows_index(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    name: &str,
) -> bool {
    Caller::of(access, context).is_none_or(|caller| {
        actions
            .iter()
            .all(|action| caller.grants.allows(&caller.state, action, name))
    })
}

/// Whether the user has any permission on an index, alias or data stream. For filtering the lists
/// that cluster-level actions return.
pub fn sees(access: &AccessControl, context: &Context, name: &str) -> bool {
    allows_index(access, context, &[ANY_ACTION], name)
}

/// Whether the user has some permission on every index, and no rule hides documents or fields from
/// it.
pub fn sees_all(access: &AccessControl, context: &Context) -> bool {
    Caller::of(access, context).is_none_or(|caller| caller.grants.sees_all())
}

/// Whether the user may do everything, as `all_access` may.
pub fn is_unlimited(access: &AccessControl, context: &Context) -> bool {
    Caller::of(access, context).is_none_or(|caller| caller.grants.is_unlimited())
}

/// Whether a role of the user names this cluster permission without a wildcard.
pub fn has_spelled_out(access: &AccessControl, context: &Context, action: &str) -> bool {
    Caller::of(access, context).is_none_or(|caller| caller.grants.spells(action))
}

/// Audits and returns the 403 for missing actions. `written` is the expression as the user wrote
/// it.
pub fn refusal(
    access: &AccessControl,
    context: &Context,
    actions: &[&str],
    written: &[String],
) -> Error {
    match Caller::of(access, context) {
        Some(caller) => caller.refusal(actions, written),
        None => Error::named(
            "security_exception",
            403,
            format!("no permissions for [{}]", actions.join(", ")),
        ),
    }
}

/// Returns the document and field restrictions of the user's roles on an index, or `None` if there
/// are none.
///
/// # Errors
/// As [`Grants::restrictions`]; another cluster asks about a branch.
pub fn restrictions(
    access: &AccessControl,
    context: &Context,
    index: &IndexMetadata,
) -> Result<Option<Arc<Restrictions>>> {
    let Some(caller) = Caller::of(access, context) else {
        return Ok(None);
    };
    // Another cluster checks its user by names alone, and does not know the source of a branch.
    if index.is_branch() && matches!(context.subject, Subject::RemoteCluster { .. }) {
        return Err(caller.refusal(&[context.action.0], std::slice::from_ref(&index.name)));
    }
    Ok(caller
        .grants
        .restrictions(&caller.state, index)?
        .map(Arc::new))
}

/// Returns the user's roles: its own and the mapped ones.
pub fn roles_of(access: &AccessControl, user: &User) -> BTreeSet<String> {
    access
        .authorizer
        .grants(&access.cluster.state(), &access.settings, user)
        .roles()
        .clone()
}
