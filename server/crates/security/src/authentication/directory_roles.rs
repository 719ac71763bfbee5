//! Adds the backend roles of LDAP to a user who has signed in, and decides whether the user can do
//! without them during an outage.
//!
//! Fewer roles do not always mean less access: the missing role may be the one that hides documents
//! or fields.

use super::ldap::DirectoryRoles;
use super::{Authenticator, Compiled, Rejection};
use crate::access::{self, AccessControl};
use crate::authorization::{ANY_ACTION, restricting_group_roles};
use std::collections::BTreeSet;
use tandem_common::security::User;
use tandem_state::standby::OWN_ADMINISTRATOR;

impl Authenticator {
    /// # Errors
    /// A directory is down, and the user's answers might differ without its roles. `admin` never
    /// depends on a directory.
    #[tandem_common::boxed]
    pub(super) async fn add_directory_roles(
        &self,
        access: &AccessControl,
        compiled: &Compiled,
        user: &mut User,
    ) -> Result<(), Rejection> {
        let mut outages = Vec::new();
        for source in &compiled.config.role_sources {
            match source.roles(user, self.cache_time).await {
                DirectoryRoles::Known(roles) => user.backend_roles.extend(roles),
                DirectoryRoles::Unknown(last) => outages.push(last),
            }
        }

        let is_admin = user.account.is_some() && user.name == OWN_ADMINISTRATOR;
        if !is_admin
            && outages
                .into_iter()
                .any(|last| depends_on_directory(access, user, last))
        {
            return Err(Rejection::RolesUnknown);
        }
        Ok(())
    }
}

/// `last` are the backend roles that the directory has named for the user before its outage.
fn depends_on_directory(
    access: &AccessControl,
    user: &User,
    last: Option<BTreeSet<String>>,
) -> bool {
    let held = access::roles_of(access, user);
    let Some(last) = last else {
        return may_lack_restriction(access, user, &held);
    };
    let mut as_before = user.clone();
    as_before.backend_roles.extend(last);
    access::roles_of(access, &as_before) != held
}

/// Whether a group could put a document or field rule on an index that the user may use with the
/// roles that it holds.
fn may_lack_restriction(access: &AccessControl, user: &User, held: &BTreeSet<String>) -> bool {
    let state = access.cluster.state();
    let Some(document) = &state.security else {
        return false;
    };
    let restricting = restricting_group_roles(document, &access.settings);
    let lacking: BTreeSet<String> = restricting
        .filter(|role| !held.contains(*role))
        .cloned()
        .collect();
    if lacking.is_empty() {
        return false;
    }

    let grants = access.authorizer.grants(&state, &access.settings, user);
    let in_every_group = User {
        roles: lacking.clone(),
        ..user.clone()
    };
    let restricted = access
        .authorizer
        .grants(&state, &access.settings, &in_every_group);
    let is_local_index_ruled = state
        .indices
        .keys()
        .any(|name| grants.allows(&state, ANY_ACTION, name) && restricted.restricts(&state, name));

    // The indices of other clusters are not known here, so their patterns decide.
    let has_remote_pattern = |name: &String| {
        let entries = document
            .roles
            .get(name)
            .into_iter()
            .flat_map(|role| &role.index_permissions);
        entries
            .flat_map(|entry| &entry.index_patterns)
            .any(|pattern| pattern.contains(':'))
    };
    let reads_every_cluster =
        grants.covers("indices:data/read/search", "*:*") && restricted.may_restrict("remote:*");
    is_local_index_ruled
        || reads_every_cluster
        || held.iter().chain(&lacking).any(has_remote_pattern)
}
