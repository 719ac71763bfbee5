//! Gives a standby the definitions of its leader. They are not validated again: the leader has done that, and works with them.

use crate::ClusterState;
use crate::command::Facts;
use crate::command::groups::stale;
use crate::lifecycle::Lifecycle;
use crate::security::SecurityDocument;
use crate::standby::{Change, Definitions, Kind, Member, OWN_ADMINISTRATOR, OwnEntries};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::CREATION_DATE;
use tandem_common::{Error, Result, feature_level, planted};

/// The built-in roles with which the own administrator may do everything, whatever the leader's role mappings say.
const ADMINISTRATOR_ROLES: [&str; 2] = ["all_access", "security_rest_api_full_access"];

/// Applies the changes, after those of the indices. On error the state is partly changed, so it must be a copy. `is_first` says that
/// the definitions of this cluster are not earlier versions of the leader's, so those that are replaced are kept like deleted ones.
pub(in crate::command) fn take(state: &mut ClusterState, facts: &mut Facts, group: &str, changes: &[Change], is_first: bool) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let followed = state.followed_standby_group().filter(|followed| followed.name == group).ok_or_else(|| stale(group))?;
    state.check_standby_consent(&followed.peer)?;
    let (own, security_before) = (OwnEntries::of(state), state.security.as_ref().map(|document| document.version));
    let may_delete =
        state.feature_level >= feature_level::KEPT_DELETIONS && changes.iter().any(|change| change.kind != Kind::Member.name());
    let before = may_delete.then(|| Definitions::of_cluster(state));
    for change in changes.iter().filter(|change| !own.keeps(&change.kind, &change.name)) {
        planted!(StandbyKeepsDeleted, {
            if change.text.is_none() {
                continue;
            }
        });
        if let Some(kind) = Kind::named(&change.kind) {
            set_definition(state, kind, change)?;
        }
    }
    if let Some(document) = state.security.as_mut().filter(|document| Some(document.version) != security_before) {
        free_own_administrator(Arc::make_mut(document));
    }
    if let Some(before) = before {
        super::keep_deleted(state, facts, &before, is_first);
    }
    Ok(())
}

/// Stores or deletes one definition.
pub(super) fn set_definition(state: &mut ClusterState, kind: Kind, change: &Change) -> Result<()> {
    let name = &change.name;
    match kind {
        Kind::User => set(&mut security(state)?.users, change)?,
        Kind::Role => set(&mut security(state)?.roles, change)?,
        Kind::RoleMapping => set(&mut security(state)?.role_mappings, change)?,
        Kind::ActionGroup => set(&mut security(state)?.action_groups, change)?,
        Kind::Tenant => set(&mut security(state)?.tenants, change)?,
        Kind::ApiToken => set(&mut security(state)?.api_tokens, change)?,
        Kind::SignIn => security(state)?.config = read(change)?.unwrap_or_default(),
        Kind::Salt => security(state)?.salt = read(change)?.unwrap_or_default(),
        Kind::ComponentTemplate => set(&mut Arc::make_mut(&mut state.templates).components, change)?,
        Kind::IndexTemplate => set(&mut Arc::make_mut(&mut state.templates).composable, change)?,
        Kind::LegacyTemplate => set(&mut Arc::make_mut(&mut state.templates).legacy, change)?,
        Kind::IngestPipeline => set(&mut state.ingest_pipelines, change)?,
        Kind::AwaitedPipeline if change.text.is_some() => drop(state.awaited_pipelines.insert(name.clone())),
        Kind::AwaitedPipeline => drop(state.awaited_pipelines.remove(name)),
        Kind::SearchPipeline => set(&mut state.search_pipelines, change)?,
        Kind::Script => set(Arc::make_mut(&mut state.scripts), change)?,
        Kind::Policy => {
            let lifecycle = Arc::make_mut(&mut state.lifecycle);
            set(&mut lifecycle.policies, change)?;
            let seq_no = lifecycle.policies.get(name).map(|policy| policy.seq_no);
            count_on_from(lifecycle, seq_no);
        }
        Kind::Member => read(change)?.into_iter().for_each(|member| set_member(state, name, member)),
        Kind::WorkloadGroup => set(&mut state.workload_groups, change)?,
        // An operation has begun since the changes were planned.
        Kind::Repository if state.snapshots.is_in_use(name) => {}
        Kind::Repository => {
            let snapshots = Arc::make_mut(&mut state.snapshots);
            set(&mut snapshots.repositories, change)?;
            if !snapshots.repositories.contains_key(name) {
                snapshots.forget_folder(name);
            }
        }
        Kind::SnapshotPolicy => {
            let snapshots = Arc::make_mut(&mut state.snapshots);
            set(&mut snapshots.policies, change)?;
            snapshots.executions.remove(name);
        }
        Kind::NotificationChannel => set(&mut state.notification_channels, change)?,
        Kind::Setting => match read(change)? {
            Some(value) => state.persistent.insert(name, value),
            None => drop(state.persistent.remove(name)),
        },
        Kind::AnalysisFile => set_file(state, change),
    }
    Ok(())
}

fn read<T: DeserializeOwned>(change: &Change) -> Result<Option<T>> {
    // The parser's message may quote a secret.
    let unreadable = |_| Error::Corrupt { reason: format!("the leader's {} [{}] cannot be read", change.kind, change.name) };
    change.text.as_ref().map(|text| serde_json::from_slice(text.as_bytes()).map_err(unreadable)).transpose()
}

fn set<T: DeserializeOwned>(entries: &mut BTreeMap<String, T>, change: &Change) -> Result<()> {
    match read(change)? {
        Some(entry) => entries.insert(change.name.clone(), entry),
        None => entries.remove(&change.name),
    };
    Ok(())
}

/// Returns the security document for a change.
fn security(state: &mut ClusterState) -> Result<&mut SecurityDocument> {
    let open = || Error::illegal_argument("a cluster without security cannot take the users of its leader");
    let document = Arc::make_mut(state.security.as_mut().ok_or_else(open)?);
    document.version += 1;
    Ok(document)
}

/// Makes the own administrator independent of all that is carried.
fn free_own_administrator(document: &mut SecurityDocument) {
    document.admits_own_administrator = true;
    if let Some(administrator) = document.users.get_mut(OWN_ADMINISTRATOR) {
        for role in ADMINISTRATOR_ROLES.map(str::to_owned) {
            if !administrator.roles.contains(&role) {
                administrator.roles.push(role);
            }
        }
    }
}

/// Keeps the numbers that this cluster gives out after a promotion above those of its leader.
fn count_on_from(lifecycle: &mut Lifecycle, taken: Option<u64>) {
    lifecycle.next_seq_no = lifecycle.next_seq_no.max(taken.map_or(0, |taken| taken.saturating_add(1)));
}

/// Does nothing if the leader index is not followed.
fn set_member(state: &mut ClusterState, key: &str, member: Member) {
    let Some((name, leader_uuid)) = key.split_once('/').filter(|(name, _)| state.is_standby_member(name)) else { return };
    let Some(entry) = state.replications.get(name).filter(|entry| entry.leader_uuid.as_str() == leader_uuid) else { return };
    let Some(index) = state.indices.get_mut(name).filter(|index| entry.follows(index)) else { return };
    if index.creation_date != member.creation_date || index.rollover_info != member.rollover_info {
        let index = Arc::make_mut(index);
        (index.creation_date, index.rollover_info) = (member.creation_date, member.rollover_info);
        Arc::make_mut(&mut index.settings).set(CREATION_DATE.key, member.creation_date.to_string());
    }
    let lifecycle = Arc::make_mut(&mut state.lifecycle);
    lifecycle.managed.retain(|uuid, _| *uuid != index.uuid && state.routing.contains_key(uuid));
    lifecycle.removed.remove(&index.uuid);
    lifecycle.removed.extend(member.is_removed.then(|| index.uuid.clone()));
    count_on_from(lifecycle, member.managed.as_ref().map(|managed| managed.revision));
    lifecycle.managed.extend(member.managed.map(|managed| (index.uuid.clone(), managed)));
}

fn set_file(state: &mut ClusterState, change: &Change) {
    if let Some(text) = &change.text {
        Arc::make_mut(&mut state.analysis_files).copies.insert(change.name.clone(), Arc::clone(text));
    } else if !state.analysis_files_named(state.indices.values().map(|index| &*index.settings)).contains(&change.name) {
        // An index that still names the file, such as a retired one, could not be opened without it.
        Arc::make_mut(&mut state.analysis_files).copies.remove(&change.name);
    }
}
