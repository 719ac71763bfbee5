//! Adds the backend roles of LDAP to a user who has signed in, and decides whether the user can do without them during an outage.
//!
//! Fewer roles do not always mean less access: the missing role may be the one that hides documents or fields.

use super::ldap::DirectoryRoles;
use super::{Authenticator, Compiled, Rejection};
use crate::access::{self, AccessControl};
use std::collections::BTreeSet;
use tandem_common::security::User;
use tandem_state::standby::OWN_ADMINISTRATOR;

impl Authenticator {
    /// # Errors
    /// A directory is down, and the user's answers might differ without its roles. `admin` never depends on a directory.
    #[tandem_common::boxed]
    pub(super) async fn add_directory_roles(&self, access: &AccessControl, compiled: &Compiled, user: &mut User) -> Result<(), Rejection> {
        let mut outages = Vec::new();
        for source in &compiled.config.role_sources {
            match source.roles(user, self.cache_time).await {
                DirectoryRoles::Known(roles) => user.backend_roles.extend(roles),
                DirectoryRoles::Unknown(last) => outages.push(last),
            }
        }

        let is_admin = user.account.is_some() && user.name == OWN_ADMINISTRATOR;
        if !is_admin && outages.into_iter().any(|last| depends_on_directory(access, user, last)) {
            return Err(Rejection::RolesUnknown);
        }
        Ok(())
    }
}

/// `last` are the backend roles that the directory has named for the user before its outage.
fn depends_on_directory(access: &AccessControl, user: &User, last: Option<BTreeSet<String>>) -> bool {
    let held = access::roles_of(access, user);
    let Some(last) = last else {
        let Some(document) = access.cluster.state().security.clone() else { return false };
        let mut restricting = crate::authorization::restricting_group_roles(&document, &access.settings);
        return restricting.any(|role| !held.contains(role));
    };
    let mut as_before = user.clone();
    as_before.backend_roles.extend(last);
    access::roles_of(access, &as_before) != held
}
