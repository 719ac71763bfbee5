//! The standby's side: asks for the leader's definitions, and plans how to take them.

use super::checks::{check_cluster, mixed_security};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_action::Services;
use tandem_common::settings::catalogue::REMOTE_TLS;
use tandem_common::{Error, Result, log};
use tandem_proto::region as wire;
use tandem_security::authorization::builtin_roles;
use tandem_state::ClusterState;
use tandem_state::command::groups::{TakeStep, TakenIndex};
use tandem_state::groups::Group;
use tandem_state::standby::{Change, Definitions, Difference, Kind, Member, Mismatch, OwnEntries};

/// Fills in what a standby says of itself in a call. Returns its definitions; `None` if the group has no option `standby`.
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
    if request.is_secured && REMOTE_TLS.explicit_for(&group.rule.leader_alias, &services.cluster_settings()) == Some(false) {
        return Err(mixed_security());
    }
    let own = Definitions::of(state, group);
    request.known_definitions = own.digests().into_iter().collect();
    Ok(Some(own))
}

/// Returns all definitions of the leader. `sent` lacks the kinds that are as in `own`.
///
/// # Errors
/// They cannot be read.
pub(crate) fn read(own: Definitions, sent: &[u8]) -> Result<Definitions> {
    // The parser's message may quote a secret.
    let sent = serde_json::from_slice(sent).map_err(|_| Error::Corrupt { reason: "the leader's definitions cannot be read".into() })?;
    Ok(own.with_kinds_of(sent))
}

/// How a standby gets the definitions of its leader.
#[derive(Default)]
pub(crate) struct Taking {
    pub(crate) changes: Vec<Change>,
    /// The definitions of this cluster that are changed or deleted.
    pub(crate) replaced: Vec<String>,
    /// Whether a repository is left as it is for now, because an operation uses it.
    pub(crate) is_deferred: bool,
    /// The follower role, if the leader lacks it and so could not follow under it.
    lacking_role: Option<String>,
}

impl Taking {
    /// For a request that makes this cluster the standby: returns the definitions that are replaced.
    ///
    /// # Errors
    /// The group could not run in the other direction.
    pub(crate) fn checked(self, group: &Group) -> Result<Vec<String>> {
        let Some(role) = self.lacking_role else { return Ok(self.replaced) };
        let leader = &group.peer.name;
        Err(Error::illegal_argument(format!("cluster [{leader}] lacks the role [{role}], under which it follows after a failover")))
    }
}

/// Logs what a cluster had of its own when it became the standby.
pub(crate) fn log_replaced(group: &Group, replaced: &[String]) {
    for definition in replaced {
        log::warn!(group = group.name, definition, "a standby has replaced or deleted a definition of its own");
    }
}

/// Plans the changes that go into one command with the indices `taken`. The group need not be stored yet. Pure.
pub(crate) fn plan(state: &ClusterState, group: &Group, there: &Definitions, taken: &[TakenIndex]) -> Taking {
    let mut after = state.clone();
    after.groups.insert(group.name.clone(), Arc::new(group.clone()));
    let (own, mut taking) = (OwnEntries::of(&after), Taking::default());
    let is_named = |path: &String| state.analysis_files_named(state.indices.values().map(|index| &*index.settings)).contains(path);
    let newcomers = taken.iter().filter(|taken| !matches!(taken.step, TakeStep::Update(_)));
    let mut members: BTreeSet<String> = newcomers.map(|taken| Member::name(&taken.leader.name, &taken.leader.uuid)).collect();
    for Difference { kind, name, mismatch } in there.differences(&Definitions::of(state, group)) {
        match Kind::named(&kind) {
            _ if own.keeps(&kind, &name) => {}
            Some(Kind::Member) => members.extend((mismatch == Mismatch::Changed).then_some(name)),
            Some(Kind::Repository) if state.snapshots.is_in_use(&name) => taking.is_deferred = true,
            Some(Kind::AnalysisFile) if mismatch == Mismatch::Extra && is_named(&name) => {}
            _ => {
                taking.changes.push(there.change(&kind, &name));
                taking.replaced.extend((mismatch != Mismatch::Missing).then(|| Difference { kind, name, mismatch }.to_string()));
            }
        }
    }
    taking.changes.extend(members.iter().map(|name| there.change(Kind::Member.name(), name)));
    let role = group.rule.roles.as_ref().map(|roles| &roles.follower);
    taking.lacking_role = role.filter(|role| !builtin_roles().contains_key(*role) && there.get(Kind::Role, role).is_none()).cloned();
    taking
}
