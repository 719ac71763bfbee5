//! Finds the cluster for a command that only the leader of a pair can run. Each command states
//! where it runs as a [`RunsAt`].
//!
//! A command leaves the cluster that it would reach only if the user has named none, and only for a
//! saved context. A context gets nothing but its own credentials, and they go to no other address.
//! It must be of the same user, so that a command gains no rights on its way.

use crate::answer::entries;
use crate::api::{Api, segment};
use crate::client::Access;
use crate::context::{self, Contexts};
use crate::plan::Consent;
use crate::target::Target;
use crate::words::quoted;
use crate::{complain, progress};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_api::overview::API;
use tandem_api::protection::{PAIR_GROUP, ProtectionState, ProtectionStatus};
use tandem_api::replication::GroupJson;
use tandem_common::{Error, Result, join_all, pattern};

/// The options that say where and as whom a command runs. Each takes a value.
const CONNECTION_OPTIONS: [&str; 8] = [
    "--context",
    "--url",
    "--cacert",
    "--user",
    "--password-file",
    "--cert",
    "--key",
    "--data",
];
/// It is longer than a node's own wait for the other cluster.
const STATUS_TIMEOUT: Duration = Duration::from_secs(15);

/// Which cluster of a pair can run a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunsAt<'a> {
    /// The one that it reaches.
    Either,
    /// Only the leader.
    Leader,
    /// The leader, or a standby that the user has named, and that follows no index of these names.
    /// One with a witness takes no name that the pair protects.
    RestorerOf(&'a str),
    /// The same for a restore under these new names, which also stays at a standby that the user
    /// has not named.
    RestorerAs(&'a str),
    /// The leader, unless these indices are the standby's own, as those of a drill are.
    OwnerOf(&'a str),
    /// The same, or a standby that forwards writes.
    WriterOf(&'a str),
}

/// Returns the API of the cluster that is to run a command.
///
/// # Errors
/// As [`target`].
pub(crate) async fn api(given: &Target, runs_at: RunsAt<'_>) -> Result<Api> {
    Box::pin(target(given, runs_at)).await?.api()
}

/// As [`api`] for a restore. A standby can plan one, so a dry run may name it, and is only told
/// where the restore itself would run.
///
/// # Errors
/// As [`target`].
pub(crate) async fn api_for_restore(
    given: &Target,
    runs_at: RunsAt<'_>,
    consent: &Consent,
) -> Result<Api> {
    match Box::pin(target(given, runs_at)).await {
        Err(refusal) if consent.dry_run && given.is_explicit() => {
            let api = given.api()?;
            complain(&refusal.to_string());
            Ok(api)
        }
        found => found?.api(),
    }
}

/// As [`target`] for a command of the leader, but leaves it to a cluster that the user has named to
/// refuse it.
///
/// # Errors
/// As [`target`].
pub(crate) async fn target_unless_named(given: &Target) -> Result<Target> {
    Box::pin(target(
        given,
        if given.is_explicit() {
            RunsAt::Either
        } else {
            RunsAt::Leader
        },
    ))
    .await
}

/// Returns the `given` target, unless that is a standby which cannot run the command, or a cluster
/// that is down. If the user has named no node, returns the saved context of the same pair's leader
/// instead, and says so.
///
/// # Errors
/// The target is such a standby, and the user has named it, the leader has no context, or not
/// exactly one cluster leads.
pub(crate) async fn target(given: &Target, runs_at: RunsAt<'_>) -> Result<Target> {
    if runs_at == RunsAt::Either {
        return Ok(given.clone());
    }
    let api = given.api()?.within(STATUS_TIMEOUT);
    // Only the cluster itself can tell which indices are its own.
    let may_go_to_successor =
        !given.is_explicit() && matches!(runs_at, RunsAt::Leader | RunsAt::RestorerOf(_));
    let status = match progress::during("asking who leads", ProtectionStatus::fetch(&api)).await {
        Ok(Some(status)) if status.group.as_deref() == Some(PAIR_GROUP) => status,
        Err(error) if error.is_unreachable_or_timeout() && may_go_to_successor => {
            let successor =
                progress::during("asking who leads", Box::pin(successor_of_current())).await?;
            return Ok(successor.unwrap_or_else(|| given.clone()));
        }
        // A user who may not read the status gets the cluster's own refusal later.
        _ => return Ok(given.clone()),
    };

    let here = &status.answered_by;
    let leader = &status.leader.name;
    let is_split = status.state == ProtectionState::SplitBrain;
    if is_split && !given.is_explicit() {
        return refuse(format!(
            "two clusters lead. Name one with --context, or see: {}",
            api.command("dr status")
        ));
    }
    if here == leader || is_split {
        return Ok(given.clone());
    }
    if Box::pin(standby_can_run(runs_at, given, &api, &status)).await {
        if matches!(runs_at, RunsAt::RestorerAs(_)) && !given.is_explicit() {
            complain(&format!(
                "this runs at the standby {here}; to run it at the leader {leader}, name that with --context"
            ));
        }
        return Ok(given.clone());
    }
    if status.leader.takes_writes != Some(true) {
        return refuse(format!(
            "{here} knows of no cluster that takes writes. See: {}",
            api.command("dr status")
        ));
    }

    let words = typed_words();
    let own = find_for_user(&status.leader.uuid, &given.resolve()?.1);
    match own
        .clone()
        .or_else(|| context::find_for_uuid(&status.leader.uuid))
    {
        Some(name) if given.is_explicit() => refuse(format!(
            "{here} is the standby of {leader}. Run:\n  tandem {words} --context {}",
            quoted(&name)
        )),
        Some(name) if own.is_none() => refuse_other_user(&name),
        // The address of a context may have passed to another cluster since it was saved.
        Some(name)
            if Box::pin(status_if_leading(&name))
                .await
                .is_some_and(|theirs| theirs.leader.uuid == status.leader.uuid) =>
        {
            complain(&format!(
                "{here} is the standby, so this goes to the leader {leader}, with the context {name}"
            ));
            Ok(saved(&name))
        }
        Some(name) => refuse(format!(
            "{here} is the standby, but the context {name} does not answer as its leader. See: {}",
            api.command("dr status")
        )),
        None => refuse(format!(
            "{here} is the standby. Run this with the address and credentials of {leader}:\n  tandem {words} --url <URL>"
        )),
    }
}

fn refuse<T>(reason: impl std::fmt::Display) -> Result<T> {
    Err(Error::illegal_argument(format!(
        "only the leader can run this, and {reason}"
    )))
}

fn refuse_other_user<T>(context: &str) -> Result<T> {
    refuse(format!(
        "its context {context} is of another user. To run it as that user:\n  tandem {} --context {}",
        typed_words(),
        quoted(context)
    ))
}

fn typed_words() -> String {
    without_connection(
        std::env::args_os()
            .skip(1)
            .map(|word| word.to_string_lossy().into_owned()),
    )
}

/// Returns a saved context of a cluster that signs in as the user of `access`: the usual one, if
/// that does.
fn find_for_user(uuid: &str, access: &Access) -> Option<String> {
    let usual = context::find_for_uuid(uuid);
    let all = Contexts::load().ok()?.contexts;
    let suitable = all
        .into_iter()
        .filter(|(_, saved)| saved.cluster_uuid() == Some(uuid) && saved.has_user_of(access));
    suitable
        .map(|(name, _)| name)
        .min_by_key(|name| usual.as_ref() != Some(name))
}

/// What the standby will not tell counts as a yes, so that the command gets its own answer.
async fn standby_can_run(
    runs_at: RunsAt<'_>,
    given: &Target,
    api: &Api,
    status: &ProtectionStatus,
) -> bool {
    let indices = match runs_at {
        RunsAt::Either => return true,
        RunsAt::Leader => return false,
        RunsAt::RestorerOf(_) if !given.is_explicit() => return false,
        RunsAt::RestorerAs(_) if status.witness.is_none() => return true,
        RunsAt::RestorerOf(indices)
        | RunsAt::RestorerAs(indices)
        | RunsAt::OwnerOf(indices)
        | RunsAt::WriterOf(indices) => indices,
    };
    let Ok(group) = api
        .read::<GroupJson>(&format!("{API}/_group/{PAIR_GROUP}"))
        .await
    else {
        return true;
    };
    if matches!(runs_at, RunsAt::WriterOf(_)) && group.definition.forward_writes {
        return true;
    }
    if matches!(runs_at, RunsAt::RestorerOf(_) | RunsAt::RestorerAs(_)) {
        let (excluded, included): (Vec<&str>, Vec<&str>) =
            indices.split(',').partition(|part| part.starts_with('-'));
        if status.witness.is_some() {
            let exclusions = group
                .definition
                .rule
                .filters
                .map(|filters| filters.exclude_index)
                .unwrap_or_default();
            let is_left_out = |name: &str| {
                exclusions
                    .iter()
                    .any(|exclusion| pattern::matches(exclusion, name))
            };
            return included.iter().all(|name| {
                is_left_out(name) || (name.starts_with('.') && !name.starts_with(".ds-"))
            });
        }
        let is_named = |name: &str| {
            included.iter().any(|part| pattern::matches(part, name))
                && !excluded
                    .iter()
                    .any(|part| pattern::matches(&part[1..], name))
        };
        return !group.indices.iter().any(|member| is_named(member));
    }
    let local = api
        .get(&format!(
            "/{}/_settings/index.uuid?local=true",
            segment(indices)
        ))
        .await
        .unwrap_or_default();
    let mut names = entries(&local).map(|(name, _)| name).peekable();
    names.peek().is_some() && names.all(|name| group.indices.iter().all(|member| member != name))
}

/// Returns the saved context of the one cluster that has taken over from that of the current
/// context, which does not answer.
async fn successor_of_current() -> Result<Option<Target>> {
    let all = Contexts::load()?;
    let Some(current) = &all.current else {
        return Ok(None);
    };
    let lost = all.get(current)?;
    let Some(lost_uuid) = lost.cluster_uuid() else {
        return Ok(None);
    };
    let access = lost.access();
    let context_for =
        |uuid: &str| find_for_user(uuid, &access).or_else(|| context::find_for_uuid(uuid));
    let other_uuids: BTreeSet<&str> = all
        .contexts
        .values()
        .filter_map(|one| one.cluster_uuid())
        .filter(|uuid| *uuid != lost_uuid)
        .collect();
    let others: Vec<(&str, String)> = other_uuids
        .into_iter()
        .filter_map(|uuid| Some((uuid, context_for(uuid)?)))
        .collect();

    let asked: Vec<_> = others
        .iter()
        .map(|(_, name)| status_if_leading(name))
        .collect();
    let mut successors = Vec::new();
    for ((uuid, name), status) in others.iter().zip(join_all(asked).await) {
        let Some(ProtectionStatus {
            leader,
            standby: Some(standby),
            ..
        }) = status
        else {
            continue;
        };
        if leader.uuid == *uuid && standby.uuid == lost_uuid {
            successors.push((name, leader.name));
        }
    }
    let [(name, leader)] = successors.as_slice() else {
        return Ok(None);
    };
    if !all.get(name)?.has_user_of(&access) {
        return refuse_other_user(name);
    }
    complain(&format!(
        "the context {current} does not answer, so this goes to the leader {leader}, with the context {name}"
    ));
    Ok(Some(saved(name)))
}

/// Returns the status at a context, if its cluster is the only one of a pair that takes writes.
async fn status_if_leading(context: &str) -> Option<ProtectionStatus> {
    let api = saved(context).api().ok()?.within(STATUS_TIMEOUT);
    let status = ProtectionStatus::fetch(&api).await.ok()??;
    let leads =
        status.answered_by == status.leader.name && status.leader.takes_writes == Some(true);
    (leads && status.state != ProtectionState::SplitBrain).then_some(status)
}

fn saved(context: &str) -> Target {
    Target {
        context: Some(context.to_owned()),
        ..Target::default()
    }
}

/// Returns the words of a command line for a shell, without the options of the connection and the
/// body, which may hold a password.
fn without_connection(mut words: impl Iterator<Item = String>) -> String {
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let has_value = word
            .split_once('=')
            .is_some_and(|(option, _)| CONNECTION_OPTIONS.contains(&option));
        // In a run of short options, all after the `u` is the user.
        let short_options = word
            .strip_prefix('-')
            .filter(|rest| !rest.starts_with('-'))
            .and_then(|rest| rest.split_once('u'));
        match short_options.filter(|(before, _)| before.chars().all(|option| option == 'y')) {
            Some((before, user)) => {
                if !before.is_empty() {
                    kept.push(format!("-{before}"));
                }
                if user.is_empty() {
                    words.next();
                }
            }
            None if CONNECTION_OPTIONS.contains(&word.as_str()) => drop(words.next()),
            None if has_value => {}
            None if word == "--body" || word.starts_with("--body=") => {
                if word == "--body" {
                    words.next();
                }
                kept.push("--body <BODY>".to_owned());
            }
            None => kept.push(quoted(&word).to_string()),
        }
    }
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_to_type_has_no_address_and_no_password() {
        for (options, kept) in [
            ("--url a -u joe:secret", ""),
            ("--user=joe:secret", ""),
            ("-ujoe:secret", ""),
            ("-yu joe:secret", " -y"),
            ("--body secret", " --body <BODY>"),
        ] {
            let line = format!("archive restore vault --indices a* {options}");
            assert_eq!(
                without_connection(line.split(' ').map(str::to_owned)),
                format!("archive restore vault --indices 'a*'{kept}")
            );
        }
    }
}
