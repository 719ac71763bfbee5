//! The group that the standby creates. An existing group keeps what protection does not depend on,
//! such as settings and the lease.

use super::{GROUP, Links, Request, Share, WithoutStandby};
use crate::admin::{self, GroupRequest};
use crate::peers::calls::{self, Credentials, Replace, Replacement};
use crate::switchover::operator::FOLLOWER_ROLE;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::CLUSTER_READ_ONLY;
use tandem_common::units::format_time;
use tandem_common::{Backoff, Context, Error, Result, Subject, retry};
use tandem_following::CcrServices;
use tandem_following::rules::RuleRequest;
use tandem_state::definitions::{Digests, Mismatch};
use tandem_state::groups::{Failover, FailoverMode, Group, GroupOptions, Peer};
use tandem_state::standby::OWN_ADMINISTRATOR;
use tandem_state::trust::DEFAULT_REMOTE_ROLE;
use tandem_state::{ClusterState, FollowRule, UseRoles};

/// How long a write waits for the standby if writes are to continue. The official clients give up
/// after 10 s.
const ALONE_AFTER: Duration = Duration::from_secs(5);
const LEASE: Duration = Duration::from_secs(6);
/// The `max_loss` of an asynchronous pair, in leases. By the time of an election, the standby is
/// more than one lease behind.
const ASYNC_MAX_LOSS_LEASES: u32 = 5;
/// How long a refused group is retried: not every node of the three clusters may have the new trust
/// and consents yet.
const SETTLE_MAX: Duration = Duration::from_secs(5);
const SETTLE_INTERVAL: Duration = Duration::from_millis(500);
/// The timeout of the replacement of a lost standby, which waits for the voters.
const REPLACE_LIMIT: Duration = Duration::from_secs(40);
/// How many names a warning lists.
const NAMED_MAX: usize = 10;

/// Returns a new group, without its leader and its witness.
pub(super) fn whole_cluster() -> Group {
    let rule = FollowRule {
        pattern: "*".to_owned(),
        saved_objects: true,
        ..FollowRule::default()
    };
    Group::new(GROUP.to_owned(), rule, protecting(GroupOptions::default()))
}

fn protecting(options: GroupOptions) -> GroupOptions {
    GroupOptions {
        synchronous: true,
        standby: true,
        forward_writes: true,
        forward_requests: true,
        ..options
    }
}

/// A group to put.
pub(super) struct Change {
    request: GroupRequest,
    /// Whether the leader has to give up a lost standby first.
    replaces: bool,
}

impl Change {
    /// Returns the change unless the group is as it should be, and adds its steps to `share`. Pure.
    pub(super) fn plan(
        state: &ClusterState,
        context: &Context,
        request: &Request,
        links: &Links,
        share: &mut Share,
    ) -> Option<Self> {
        let here = &state.cluster_name;
        let leader = &request.leader.cluster_name;
        let own = state.groups.get(GROUP);
        let before = own.map_or_else(whole_cluster, |own| Group::clone(own));
        if before.is_paused() {
            share.obstacles.push(format!(
                "Replication is paused. At {here}: tandem replication resume --all"
            ));
        }

        let mut options = protecting(before.options.clone());
        let choice = request
            .without_standby
            .or(request.standby.without_standby)
            .or(request.leader.without_standby);
        options.synchronous = !request.is_asynchronous();
        options.refuse_stale_reads = options.synchronous;
        options.refuse_writes_if_replaced = true;
        let falls_back = options.synchronous && choice == Some(WithoutStandby::Continue);
        options.alone_after.limit =
            falls_back.then(|| before.options.alone_after.limit.unwrap_or(ALONE_AFTER));

        // The voters say whether there is failover. A request that was cut off may have stored only
        // the requested options.
        let record = state.candidacy(GROUP).map(|candidacy| candidacy.record());
        let has_failover = request.witness.as_ref().is_none_or(|witness| {
            record.is_some_and(|record| {
                record.is_automatic()
                    && record.terms.rejoin
                    && record.terms.witness.uuid == witness.cluster_uuid
            })
        });
        let is_known = own.is_some()
            && request.leader.facts.group.is_some()
            && before.rule.leader_alias == links.peer_alias;
        if is_known && has_failover && options == before.options {
            return None;
        }

        if own.is_none() || !before.options.standby {
            share.warnings.extend(losses(state, context, request));
        }

        let waiting = match options.alone_after.limit {
            _ if !options.synchronous => {
                format!("Writes do not wait for {here}, so a failover loses the latest")
            }
            Some(limit) => format!(
                "Without {here}, writes continue after {}",
                format_time(limit)
            ),
            None => format!("Without {here}, writes stop"),
        };
        share.steps.push(format!(
            "{here} follows all of {leader}, and forwards writes. {waiting}."
        ));
        if own.is_some() && options.refuse_stale_reads && !before.options.refuse_stale_reads {
            share.steps.push("A cluster that is out of sync forwards reads to the leader, or answers them with 503.".to_owned());
        }
        if own.is_some()
            && options.refuse_writes_if_replaced
            && !before.options.refuse_writes_if_replaced
        {
            share.steps.push("Without automatic failover, a leader that hears that its standby has taken over refuses writes.".to_owned());
        }
        if own.is_some() && before.options.synchronous && !options.synchronous {
            share.warnings.push(format!(
                "The pair is synchronous now. Afterwards {here} may lack acknowledged writes."
            ));
        }

        let lease = record.map_or(LEASE, |record| record.terms.lease);
        let max_loss = match record {
            Some(record) if options.synchronous == before.options.synchronous => {
                record.terms.max_loss
            }
            _ if options.synchronous => Duration::ZERO,
            _ => lease * ASYNC_MAX_LOSS_LEASES,
        };
        if let Some(witness) = &request.witness {
            let bound = if max_loss.is_zero() {
                String::new()
            } else {
                format!(", unless it is more than {} behind", format_time(max_loss))
            };
            share.steps.push(format!(
                "{here} takes over by itself if {leader} is lost and {} agrees{bound}.",
                witness.cluster_name
            ));
        }

        // The timestamp is set when the group is stored.
        options.alone_after.set_millis = 0;
        options.failover = links.witness_alias.clone().map(|alias| Failover {
            mode: FailoverMode::Automatic,
            witnesses: vec![alias],
            lease,
            max_loss,
            rejoin: true,
        });

        let FollowRule {
            pattern,
            excludes,
            settings,
            roles,
            ..
        } = FollowRule::clone(&before.rule);
        let rule = RuleRequest {
            leader_alias: Some(links.peer_alias.clone()),
            name: Some(GROUP.to_owned()),
            pattern: Some(pattern),
            excludes,
            settings,
            roles: roles.or_else(|| {
                Some(UseRoles {
                    leader: DEFAULT_REMOTE_ROLE.to_owned(),
                    follower: FOLLOWER_ROLE.to_owned(),
                })
            }),
            ..RuleRequest::default()
        };
        let lifts_read_only = state.standby_group().is_none() && CLUSTER_READ_ONLY.get(state);
        Some(Self {
            request: GroupRequest {
                rule,
                options,
                lifts_read_only,
                ..GroupRequest::default()
            },
            replaces: request.replaced().is_some(),
        })
    }

    #[tandem_common::boxed]
    pub(super) async fn apply(
        self,
        services: &CcrServices,
        context: &Context,
        leader: &Peer,
    ) -> Result<()> {
        let deadline = clock::now() + SETTLE_MAX;
        let is_early = |_: &Error| clock::now() < deadline;
        retry(
            Backoff::constant(SETTLE_INTERVAL),
            || self.put(services, context, leader),
            is_early,
        )
        .await
    }

    #[tandem_common::boxed]
    async fn put(&self, services: &CcrServices, context: &Context, leader: &Peer) -> Result<()> {
        if self.replaces {
            let rule = &self.request.rule;
            let asked = Replacement {
                group: GROUP.to_owned(),
                credentials: Credentials::of(context, rule.roles.as_ref())?,
                is_dry_run: false,
            };
            calls::call(
                services,
                (rule.leader_alias.as_deref().unwrap_or_default(), leader),
                Replace(asked),
                REPLACE_LIMIT,
            )
            .await?;
        }
        admin::put(services, context, self.request.clone()).await?;
        Ok(())
    }
}

/// Returns the cluster metadata that this cluster loses by becoming a standby. Pure.
fn losses(state: &ClusterState, context: &Context, request: &Request) -> Vec<String> {
    let here = &state.cluster_name;
    let leader = &request.leader.cluster_name;
    let mut warnings = Vec::new();
    let differences = request
        .leader
        .facts
        .definitions
        .as_ref()
        .map(|there| there.differences(&Digests::of(state)))
        .unwrap_or_default();
    let own = differences.iter().filter(|one| {
        one.mismatch != Mismatch::Missing && !(one.kind == "users" && one.name == OWN_ADMINISTRATOR)
    });
    let own: Vec<String> = own
        .map(|one| format!("{} ({})", one.name, one.kind))
        .collect();
    if !own.is_empty() {
        warnings.push(format!("This cluster metadata of {here} is replaced or deleted, and can be restored for a day: {}.", listed(&own)));
    }
    if let Subject::User(user) = &context.subject
        && user.name != OWN_ADMINISTRATOR
    {
        let name = &user.name;
        warnings.push(format!(
            "Only {OWN_ADMINISTRATOR} stays a user of {here}'s own. {name} then signs in there as in {leader}, or not at all."
        ));
    }
    warnings
}

pub(super) fn listed(names: &[String]) -> String {
    match names.split_at_checked(NAMED_MAX) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ => names.join(", "),
    }
}
