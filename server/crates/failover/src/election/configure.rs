//! Enables, disables and reconfigures automatic failover. Only the holder of the leader lease
//! writes the lead record, so a follower sends its change to the holder.

use super::calls::{self, Call, Configuration};
use super::{background, commit, submit};
use crate::peers;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::MAY_HOLD_WRITES;
use tandem_common::units::format_time;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, ids, log, pattern};
use tandem_following::promote::PROMOTE;
use tandem_following::{CcrServices, roles};
use tandem_protection::fitness::DELAY_MAX;
use tandem_state::ClusterState;
use tandem_state::command::lead::LeadCommand;
use tandem_state::groups::{Failover, FailoverMode, Group, Peer};
use tandem_state::lead::{Change, LEASE_MAX, LEASE_MIN, Mode, Record, Terms};

/// How long the holder may take to store a change on the voters. It may have to wait for the lease
/// of a partitioned node to expire.
pub(super) const CHANGE_LIMIT: Duration = Duration::from_secs(25);
/// The timeout of a call that waits for that.
const CALL_LIMIT: Duration = Duration::from_secs(30);
/// The timeout of a call that only checks.
pub(super) const CHECK_LIMIT: Duration = Duration::from_secs(10);

/// Checks a group that is about to be stored as a follower. Its `options.failover` is what the user
/// asks for.
///
/// # Errors
/// The failover is invalid, a voter cannot be reached or does not agree, or the change is not
/// possible while failover is on.
#[tandem_common::boxed]
pub async fn check(services: &CcrServices, context: &Context, group: &Group) -> Result<()> {
    let state = services.cluster.state();
    let name = &group.name;
    if let Some((candidacy, before)) = state.candidacy(name).zip(state.groups.get(name)) {
        if candidacy.is_holder() {
            return Err(Error::illegal_argument(format!(
                "this cluster holds the leader lease of {}; to make it follow, send _promote to its follower",
                named_group(name)
            )));
        }
        let rule = &group.rule;
        let old = &before.rule;
        if rule.pattern != old.pattern
            || rule.excludes != old.excludes
            || group.peer.uuid != candidacy.other()
        {
            state
                .leads
                .refuse_while_on(name, "change its leader or its patterns")?;
        }
    } else if group.options.failover.is_none() {
        return Ok(());
    }

    // Failover promotes the indices.
    roles::require_each(services, context, PROMOTE, &[group.local_pattern()])?;
    let Some(wish) = &group.options.failover else {
        return Ok(());
    };
    let terms = terms_of(services, context, &state, group, wish).await?;
    ask_peer(services, context, group, terms, CALL_LIMIT, Asking::DryRun).await?;
    Ok(())
}

/// Applies the failover configuration `wish` to a stored group, after [`check`]. `None` disables
/// failover.
///
/// # Errors
/// As [`check`]; the voters have not stored the change in time, in which case they still may.
#[tandem_common::boxed]
pub async fn configure(
    services: &CcrServices,
    context: &Context,
    name: &str,
    wish: Option<Failover>,
) -> Result<()> {
    let state = services.cluster.state();
    let group = state.group(name)?;
    let candidacy = state.candidacy(name);
    let terms = match (&wish, candidacy) {
        (Some(wish), _) => terms_of(services, context, &state, group, wish).await?,
        (None, Some(candidacy)) => Terms {
            mode: Mode::Off,
            ..candidacy.record().terms.clone()
        },
        (None, None) => return Ok(()),
    };
    let witness_alias = wish.and_then(|wish| wish.witnesses.into_iter().next());
    if candidacy.is_some_and(|candidacy| candidacy.is_holder()) {
        // The other candidate may be down, and that may be the reason for the change, so its being
        // unreachable is not an error.
        if terms.mode != Mode::Off
            && let Err(error) = ask_peer(
                services,
                context,
                group,
                terms.clone(),
                CHECK_LIMIT,
                Asking::DryRun,
            )
            .await
            && !error.is_retryable()
        {
            return Err(error);
        }

        as_holder(services, context, name, terms, witness_alias).await?;
        return Ok(());
    }

    if candidacy.is_none() {
        state.followed_group(name)?;
    }

    let record = ask_peer(services, context, group, terms, CALL_LIMIT, Asking::Change).await?;
    match (
        record.filter(|record| record.terms.mode != Mode::Off && record.group == name),
        candidacy,
    ) {
        (Some(record), _) => {
            let command = LeadCommand {
                id: record.id.clone(),
                change: Change::Join(record),
                witness_alias,
            };
            submit(&services.cluster, context, command).await?;
            Ok(())
        }
        // A former leader that is not following yet stays blocked, or both clusters would accept
        // writes.
        (None, Some(candidacy)) if group.is_followed() => {
            commit(services, context, &candidacy.lead.id, Change::Leave).await?;
            Ok(())
        }
        (None, _) => Ok(()),
    }
}

/// Changes the failover of a group on either side, for a client.
///
/// # Errors
/// As [`configure`].
#[tandem_common::boxed]
pub async fn reconfigure(
    services: &CcrServices,
    context: &Context,
    name: &str,
    wish: Failover,
) -> Result<()> {
    let state = services.cluster.state();
    roles::require_each(
        services,
        context,
        PROMOTE,
        &[state.group(name)?.local_pattern()],
    )?;
    if state.candidacy(name).is_none() {
        // The leader may not know the group yet. Putting it tells the leader, and checks the
        // permissions there.
        return Err(Error::illegal_argument(format!(
            "{} has no failover to change; put the group on its follower with [failover]",
            named_group(name)
        )));
    }
    configure(services, context, name, Some(wish)).await
}

/// Switches the failover of a group off on either side, for a client. With `accept_two_leaders` no
/// other cluster is asked.
///
/// # Errors
/// As [`configure`].
#[tandem_common::boxed]
pub async fn switch_off(
    services: &CcrServices,
    context: &Context,
    name: &str,
    accept_two_leaders: bool,
) -> Result<()> {
    let state = services.cluster.state();
    let group = state.group(name)?;
    roles::require_each(services, context, PROMOTE, &[group.local_pattern()])?;
    if accept_two_leaders && let Some(candidacy) = state.candidacy(name) {
        log::warn!(
            group = name,
            "failover is switched off without the voters, on request; two clusters may take writes"
        );
        let change = if group.is_followed() {
            Change::Leave
        } else {
            Change::ForceOff
        };
        commit(services, context, &candidacy.lead.id, change).await?;
        return Ok(());
    }
    configure(services, context, name, None).await
}

/// Stores `terms` on the voters. This cluster must lead the group. Returns the record unless
/// failover was already off.
pub(super) async fn as_holder(
    services: &CcrServices,
    context: &Context,
    name: &str,
    terms: Terms,
    witness_alias: Option<String>,
) -> Result<Option<Arc<Record>>> {
    let state = services.cluster.read_index(context).await?;
    let group = state.group(name)?;
    // The follower may not know the newest terms, so disabling failover changes only the mode.
    let present = if terms.mode == Mode::Off {
        state.leads.record(name)
    } else {
        None
    };
    let mut terms = present.map_or(terms, |record| Terms {
        mode: Mode::Off,
        ..record.terms.clone()
    });
    terms.maintenance_until_millis = if terms.mode == Mode::Automatic {
        state.maintenance_until(name, clock::wall_millis())
    } else {
        None
    };

    let id = match state.candidacy(name) {
        Some(candidacy) if candidacy.is_holder() => {
            Record {
                terms: terms.clone(),
                old_witness: None,
                ..candidacy.record().clone()
            }
            .check()?;
            check_lease(candidacy.record(), &terms)?;
            candidacy.lead.id.clone()
        }
        None if terms.mode == Mode::Off => return Ok(None),
        None if !group.is_followed() => {
            let me = Peer {
                uuid: state.cluster_uuid.clone(),
                name: state.cluster_name.clone(),
            };
            let record = Record::first(
                ids::random_text_id(),
                name.to_owned(),
                me,
                group.peer.clone(),
                terms.clone(),
            );
            record.check()?;
            let id = record.id.clone();
            commit(services, context, &id, Change::Join(Arc::new(record))).await?;
            id
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "cluster [{}] does not lead {}",
                state.cluster_name,
                named_group(name)
            )));
        }
    };

    log::info!(
        group = name,
        mode = terms.mode.as_str(),
        witness = terms.witness.name,
        "changing the failover of a replication group"
    );
    store_terms(services, context, name, id, terms, witness_alias)
        .await
        .map(Some)
}

/// Asks this cluster's election task to put `terms` into the record `id`, and waits until a quorum
/// has stored them.
pub(super) async fn store_terms(
    services: &CcrServices,
    context: &Context,
    name: &str,
    id: String,
    terms: Terms,
    witness_alias: Option<String>,
) -> Result<Arc<Record>> {
    submit(
        &services.cluster,
        context,
        LeadCommand {
            id: id.clone(),
            change: Change::Want(terms.clone()),
            witness_alias,
        },
    )
    .await?;

    let stored = |state: &ClusterState| {
        let record = &state.leads.votes.get(&id)?.record;
        let is_done = match state.candidacy(name) {
            Some(candidacy) => {
                terms.mode != Mode::Off && candidacy.is_settled() && record.old_witness.is_none()
            }
            None => true,
        };
        (is_done && record.terms == terms).then(|| Arc::clone(record))
    };

    let waiting = background(CHANGE_LIMIT.min(context.remaining()));
    let late = || {
        format!(
            "a quorum of voters has not stored the failover of {} in time; it still may",
            named_group(name)
        )
    };
    services
        .cluster
        .wait_for(&waiting, stored)
        .await
        .ok_or_else(|| Error::Timeout { reason: late() })
}

/// Checks that this cluster accepts `other` as the second candidate, and reaches it and the
/// witness. Returns the alias of the witness.
pub(crate) async fn check_here(
    services: &CcrServices,
    other: &Peer,
    witness: &Peer,
) -> Result<String> {
    check_consent(&services.cluster.state(), other)?;
    let needed = |error: Error| {
        Error::illegal_argument(format!(
            "failover needs connections to the other cluster and the witness: {error}"
        ))
    };
    peers::connection_to(services, other, CHECK_LIMIT)
        .await
        .map_err(needed)?;
    let witness = peers::connection_to(services, witness, CHECK_LIMIT)
        .await
        .map_err(needed)?;
    calls::call(&witness, &Call::Probe, CHECK_LIMIT).await?;
    Ok(witness.alias().to_owned())
}

/// Checks that this cluster reaches a witness, and may use it.
pub(crate) async fn check_witness(
    services: &CcrServices,
    witness: &Peer,
    limit: Duration,
) -> Result<()> {
    let remote = peers::connection_to(services, witness, limit).await?;
    calls::call(&remote, &Call::Probe, limit).await?;
    Ok(())
}

/// The other candidate can stop this cluster's writes, so it needs the same permission as a
/// synchronous follower.
pub(super) fn check_consent(state: &ClusterState, other: &Peer) -> Result<()> {
    if is_among(other, &MAY_HOLD_WRITES.get(state)) {
        return Ok(());
    }
    let name = &other.name;
    let here = &state.cluster_name;
    Err(Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] failover needs cluster [{name}] to be among [{MAY_HOLD_WRITES}] of cluster [{here}]"
        ),
    })
}

/// Validates a requested configuration, and identifies its witness.
async fn terms_of(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    wish: &Failover,
) -> Result<Terms> {
    let alias = check_wish(group, wish)?;
    check_consent(state, &group.peer)?;

    let remote = services.remotes.get(state, alias)?;
    let unreachable = |error: Error| {
        Error::illegal_argument(format!("the witness [{alias}] cannot be reached: {error}"))
    };
    let witness = peers::identify(services, &remote, CHECK_LIMIT)
        .await
        .map_err(unreachable)?;
    if witness.uuid == state.cluster_uuid
        || witness.uuid == group.peer.uuid
        || group.peer.uuid == state.cluster_uuid
    {
        return Err(Error::illegal_argument(
            "the leader, the follower and the witness of a group must be three different clusters",
        ));
    }
    calls::call(&remote, &Call::Probe, CHECK_LIMIT).await?;

    let record = state.leads.record(&group.name);
    let terms = Terms {
        mode: if wish.mode == FailoverMode::Automatic {
            Mode::Automatic
        } else {
            Mode::Observe
        },
        witness,
        lease: wish.lease,
        max_loss: wish.max_loss,
        rejoin: wish.rejoin,
        roles: group
            .rule
            .roles
            .clone()
            .or_else(|| record?.terms.roles.clone()),
        // The holder fills it in.
        maintenance_until_millis: None,
    };

    record.map_or(Ok(()), |record| check_lease(record, &terms))?;
    if !group.options.synchronous && terms.max_loss <= terms.binding() {
        let name = &group.name;
        let least = terms.binding().as_secs() + 1;
        context.warnings.extend([format!("[{name}] never fails over by itself: it is not synchronous, and max_loss is below [{least}s]")]);
    }
    Ok(terms)
}

/// Returns the alias of the witness. Pure.
fn check_wish<'a>(group: &Group, wish: &'a Failover) -> Result<&'a str> {
    let problem = match wish.witnesses.as_slice() {
        _ if !(LEASE_MIN..=LEASE_MAX).contains(&wish.lease) => {
            format!(
                "[failover.lease] must be between [{}] and [{}]",
                format_time(LEASE_MIN),
                format_time(LEASE_MAX)
            )
        }
        _ if group.rule.follower_pattern.is_some() => {
            "failover needs the same index names in both clusters".to_owned()
        }
        _ if wish.mode == FailoverMode::Automatic && group.options.apply_delay > DELAY_MAX => {
            format!(
                "a follower with an [apply_delay] of more than [{}] cannot take over by itself",
                format_time(DELAY_MAX)
            )
        }
        [alias] => return Ok(alias),
        _ => "[failover.witnesses] must name exactly one connection".to_owned(),
    };
    Err(Error::invalid_request(problem))
}

fn check_lease(record: &Record, terms: &Terms) -> Result<()> {
    if terms.lease >= record.terms.lease {
        return Ok(());
    }
    let lease = format_time(record.terms.lease);
    Err(Error::illegal_argument(format!(
        "[failover.lease] cannot be lowered from [{lease}] while failover is on; switch it off first"
    )))
}

#[derive(Clone, Copy, PartialEq)]
enum Asking {
    DryRun,
    Change,
}

async fn ask_peer(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    terms: Terms,
    limit: Duration,
    asking: Asking,
) -> Result<Option<Arc<Record>>> {
    let remote = peers::connection_to(services, &group.peer, CHECK_LIMIT).await?;
    let user = String::from_utf8_lossy(&roles::user_of(context)?).into_owned();
    let asked = Configuration {
        group: group.name.clone(),
        terms,
        user,
        is_dry_run: asking == Asking::DryRun,
        tries_rejoin: false,
    };
    calls::call(&remote, &Call::Configure(Box::new(asked)), limit).await
}

/// Whether one of the patterns matches the name or the UUID of a cluster.
pub(crate) fn is_among(cluster: &Peer, patterns: &[String]) -> bool {
    patterns
        .iter()
        .any(|one| pattern::matches(one, &cluster.name) || pattern::matches(one, &cluster.uuid))
}

pub(super) fn no_failover(group: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!("{} has no failover", named_group(group)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failover_needs_one_witness_a_lease_in_range_and_a_short_delay() {
        let lease = Duration::from_secs(6);
        let wish = || Failover {
            mode: FailoverMode::Automatic,
            witnesses: vec!["w".into()],
            lease,
            max_loss: Duration::ZERO,
            rejoin: true,
        };
        let mut group = Group::default();
        assert_eq!(check_wish(&group, &wish()).unwrap(), "w");
        assert!(
            check_wish(
                &group,
                &Failover {
                    witnesses: Vec::new(),
                    ..wish()
                }
            )
            .is_err()
        );
        assert!(
            check_wish(
                &group,
                &Failover {
                    witnesses: vec!["a".into(), "b".into()],
                    ..wish()
                }
            )
            .is_err()
        );
        assert!(
            check_wish(
                &group,
                &Failover {
                    lease: Duration::from_millis(999),
                    ..wish()
                }
            )
            .is_err()
        );
        group.options.apply_delay = DELAY_MAX * 2;
        assert!(check_wish(&group, &wish()).is_err());
        assert!(
            check_wish(
                &group,
                &Failover {
                    mode: FailoverMode::Observe,
                    ..wish()
                }
            )
            .is_ok()
        );
    }
}
