//! Gives a standby the definitions of its leader. They are not validated again: the leader has done
//! that, and works with them.

use crate::ClusterState;
use crate::command::Facts;
use crate::command::groups::stale;
use crate::definitions::{Change, Definitions, Kind};
use crate::security::SecurityDocument;
use crate::standby::{OWN_ADMINISTRATOR, OwnEntries};
use std::sync::Arc;
use tandem_common::{Result, feature_level, planted};

/// The built-in roles with which the own administrator may do everything, whatever the leader's
/// role mappings say.
const ADMINISTRATOR_ROLES: [&str; 2] = ["all_access", "security_rest_api_full_access"];

/// Applies the changes, after those of the indices. On error the state is partly changed, so it
/// must be a copy. `is_first` says that the definitions of this cluster are not earlier versions of
/// the leader's, so those that are replaced are kept like deleted ones.
pub(in crate::command) fn take(
    state: &mut ClusterState,
    facts: &mut Facts,
    group: &str,
    changes: &[Change],
    is_first: bool,
) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let followed = state
        .followed_standby_group()
        .filter(|followed| followed.name == group)
        .ok_or_else(|| stale(group))?;
    state.check_standby_consent(&followed.peer)?;
    let own = OwnEntries::of(state);
    let security_before = state.security.as_ref().map(|document| document.version);
    let may_delete = state.feature_level >= feature_level::KEPT_DELETIONS
        && changes
            .iter()
            .any(|change| change.kind != Kind::Member.name());
    let before = may_delete.then(|| Definitions::of_cluster(state));
    for change in changes
        .iter()
        .filter(|change| !own.keeps(&change.kind, &change.name))
    {
        planted!(StandbyKeepsDeleted, {
            if change.text.is_none() {
                continue;
            }
        });
        change.apply(state)?;
    }
    if let Some(document) = state
        .security
        .as_mut()
        .filter(|document| Some(document.version) != security_before)
    {
        free_own_administrator(Arc::make_mut(document));
    }
    if let Some(before) = before {
        super::keep_deleted(state, facts, &before, is_first);
    }
    Ok(())
}

/// Makes the own administrator independent of all that is carried.
pub(in crate::command) fn free_own_administrator(document: &mut SecurityDocument) {
    document.admits_own_administrator = true;
    if let Some(administrator) = document.users.get_mut(OWN_ADMINISTRATOR) {
        for role in ADMINISTRATOR_ROLES.map(str::to_owned) {
            if !administrator.roles.contains(&role) {
                administrator.roles.push(role);
            }
        }
    }
}
