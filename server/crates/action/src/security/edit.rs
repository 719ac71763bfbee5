//! The only way to change the security document: edit a copy, submit the difference, and retry
//! after a concurrent change.

use super::caller::{ADMIN_PERMISSIONS, CONFIG_UPDATE, Caller, expand};
use super::{Refusal, lockout, not_initialized, users};
use crate::Services;
use crate::admin::publish::AwaitApplied;
use crate::ask::ask;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Subject, blocking, feature_level};
use tandem_security::authentication::internal_user;
use tandem_security::authorization::builtin_roles;
use tandem_security::{access, audit};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::security::SecurityCommand;
use tandem_state::security::{Change, SecurityDocument};

/// How often an edit is tried while other nodes change the document.
const ATTEMPTS_MAX: usize = 16;
/// The longest wait for the cluster to commit a change.
const SUBMIT_WAIT: Duration = Duration::from_secs(30);
/// The longest wait for another node to apply a change.
const APPLY_WAIT: Duration = Duration::from_secs(5);

/// Edits a copy of the document. It runs on the blocking pool, so it may hash passwords, and it may
/// run more than once.
pub(super) type Editor =
    Arc<dyn Fn(&mut SecurityDocument) -> Result<Edited, Refusal> + Send + Sync>;

/// The result of an editor.
#[derive(Default)]
pub(super) struct Edited {
    /// Whether the entry is new.
    pub(super) created: bool,
    /// Notes for the user.
    pub(super) notes: Vec<String>,
    /// The operation, type and name of each change. [`edit`] fills it in.
    pub(super) changes: Vec<(&'static str, &'static str, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// An edit by a user of the API.
    Guarded,
    /// The editor has checked that the caller may make exactly this change.
    Trusted,
    /// Only reports the changes.
    DryRun,
}

/// Applies an edit atomically, and waits until the nodes that respond have applied it.
#[tandem_common::boxed]
pub(super) async fn edit(
    services: &Services,
    context: &Context,
    mode: Mode,
    editor: Editor,
) -> Result<Edited, Refusal> {
    let busy = || Error::Timeout {
        reason: "other changes of the security configuration took too long".into(),
    };
    let editing = clock::timeout(context.remaining(), services.authenticator.editing.lock())
        .await
        .ok_or_else(busy)?;
    for _ in 0..ATTEMPTS_MAX {
        let state = services.cluster.read_index(context).await?;
        let before = state.security.clone().ok_or_else(not_initialized)?;
        let editor = Arc::clone(&editor);
        let old = Arc::clone(&before);
        let remembers_users = state.feature_level >= feature_level::FORMER_USERS;
        let work = move || {
            let mut new = SecurityDocument::clone(&old);
            let outcome = editor(&mut new);
            if !remembers_users {
                new.former_users.clone_from(&old.former_users);
            }
            Ok(outcome.map(|edited| (edited, old.changes_to(&new), Arc::new(new))))
        };
        let (mut edited, changes, after) = blocking::run(work).await??;
        if mode == Mode::Guarded
            && changes
                .iter()
                .any(|change| concerns_admin_level(services, [&*before, &*after], change))
        {
            require_full_admin(services, context)?;
        }
        users::check_disabling(&state, &before, &changes)?;
        refuse_lockout(services, context, &state, after).await?;

        let reported = without_implied(&changes);
        edited.changes = reported
            .iter()
            .map(|change| {
                (
                    change.operation(&before),
                    change.target().0,
                    change.target().1.to_owned(),
                )
            })
            .collect();
        if mode == Mode::DryRun {
            return Ok(edited);
        } else if changes.is_empty() {
            // An earlier attempt may have made the change, and timed out before the standby had it.
            drop(editing);
            services
                .cluster
                .wait_for_standby(context, "the security configuration")
                .await?;
            return Ok(edited);
        }
        // Run in a separate task, so that a client cannot keep a change out of the audit log by
        // disconnecting.
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let own = Context {
            warnings: context.warnings.clone(),
            ..Context::with_timeout(context.subject.clone(), context.action, SUBMIT_WAIT)
        };
        let cluster = services.cluster.clone();
        services.tasks.spawn("security-change", async move {
            let command = SecurityCommand::Change {
                version: before.version,
                changes,
            };
            let outcome = cluster
                .submit(&own, Command::Security(Box::new(command)))
                .await;
            // A change that a standby has not confirmed is in effect all the same.
            if outcome
                .as_ref()
                .err()
                .is_none_or(|error| error.is_timeout())
            {
                audit::security_changed(&state, &own, &before, &reported);
            }
            let _ = sender.send(outcome);
        });
        match receiver
            .await
            .map_err(|_| Error::internal("the node is stopping"))?
        {
            Ok(state) => {
                drop(editing);
                let applied = AwaitApplied(state.version);
                let asked: Vec<_> = state
                    .nodes
                    .keys()
                    .map(|node| ask(services, context, node, applied.clone(), APPLY_WAIT))
                    .collect();
                tandem_common::join_all(asked).await;
                return Ok(edited);
            }
            Err(error) if error.is_version_conflict() => {}
            Err(error) => return Err(error.into()),
        }
    }
    Err(Refusal::Status(
        409,
        "The security configuration was changed concurrently; try again.".into(),
    ))
}

/// An admin certificate works whatever the document says, and so does the reset of `admin`, which
/// has no caller.
async fn refuse_lockout(
    services: &Services,
    context: &Context,
    state: &Arc<ClusterState>,
    after: Arc<SecurityDocument>,
) -> Result<(), Refusal> {
    let Subject::User(caller) = &context.subject else {
        return Ok(());
    };
    if services.authenticator.has_admin_dns() {
        return Ok(());
    }
    let caller = Arc::clone(caller);
    let state = Arc::clone(state);
    let settings = Arc::clone(&services.settings);
    blocking::run(move || Ok(lockout::check(&state, &after, &settings, &caller))).await?
}

/// Leaves out the notes about former users that only accompany the creation or deletion of a user.
fn without_implied(changes: &[Change]) -> Vec<Change> {
    let mut changed_users = BTreeSet::new();
    for change in changes {
        if let Change::User(name, _) = change {
            changed_users.insert(name);
        }
    }
    let is_implied = |change: &Change| matches!(change, Change::FormerUser(name, note) if note.is_none() || changed_users.contains(name));
    changes
        .iter()
        .filter(|change| !is_implied(change))
        .cloned()
        .collect()
}

fn require_full_admin(services: &Services, context: &Context) -> Result<(), Refusal> {
    if Caller::of(services, context)?.is_admin(services, context, CONFIG_UPDATE) {
        Ok(())
    } else {
        Err(Refusal::denied())
    }
}

/// Whether only a user with the admin level may turn one document into the other.
pub fn needs_admin_level(
    services: &Services,
    before: &SecurityDocument,
    after: &SecurityDocument,
) -> bool {
    before
        .changes_to(after)
        .iter()
        .any(|change| concerns_admin_level(services, [before, after], change))
}

/// Whether the entry grants or has the admin level, before the change or after it.
fn concerns_admin_level(
    services: &Services,
    documents: [&SecurityDocument; 2],
    change: &Change,
) -> bool {
    documents.into_iter().any(|document| {
        let grants = |permissions: &[String]| {
            expand(document, permissions)
                .iter()
                .any(|action| action.starts_with(ADMIN_PERMISSIONS))
        };
        let role_grants = |name: &String| {
            builtin_roles()
                .get(name)
                .or_else(|| document.roles.get(name))
                .is_some_and(|role| grants(&role.cluster_permissions))
        };
        match change {
            Change::Role(name, _) | Change::RoleMapping(name, _) => role_grants(name),
            Change::ActionGroup(name, _) => grants(std::slice::from_ref(name)),
            Change::User(name, _) => document.users.get(name).is_some_and(|user| {
                access::roles_of(&services.access, &internal_user(name, user))
                    .iter()
                    .any(role_grants)
            }),
            Change::FormerUser(name, _) => document
                .former_users
                .get(name)
                .is_some_and(|former| former.roles().any(role_grants)),
            Change::ApiToken(..)
            | Change::NodesDn(..)
            | Change::Tenant(..)
            | Change::Config(_)
            | Change::Audit(_) => false,
        }
    })
}
