//! Resolves names that a follower cannot resolve by itself: a write alias, for which
//! `is_write_index` is off in the follower, and an index that does not exist yet.

use super::{PAUSE_MIN, attempt, client_patience, destination, guarded, is_given_up};
use crate::Services;
use crate::write::bulk::{self, Batch};
use crate::write::{DocumentAction, DocumentWrite};
use std::collections::BTreeMap;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, poll_until};
use tandem_proto::region as message;
use tandem_security::forwarded::OUTDATED_USER;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// The names that a client gave and that this cluster lacks, by position. Any of them may be in a
/// branch of the leader, and a former leader learns that only while it holds the write, after a
/// pipeline may have chosen another index.
#[derive(Default)]
pub(in crate::write) struct UnknownNames(BTreeMap<usize, String>);

impl UnknownNames {
    /// Collects them. The pipelines must not have run yet.
    pub(in crate::write) fn of(state: &ClusterState, batch: &Batch) -> Self {
        let mut exists = BTreeMap::new();
        let mut unknown = BTreeMap::new();
        for (position, write) in batch
            .writes
            .iter()
            .enumerate()
            .filter(|(position, _)| !batch.settled.contains_key(position))
        {
            if !*exists
                .entry(&write.index)
                .or_insert_with(|| index_names::exists(state, &write.index))
            {
                unknown.insert(position, write.index.clone());
            }
        }
        Self(unknown)
    }

    pub(in crate::write) fn get(&self, position: usize) -> Option<&str> {
        self.0.get(&position).map(String::as_str)
    }

    /// Refuses the write at `position` if it was meant for a branch, as far as `state` knows.
    pub(in crate::write) fn check(&self, state: &ClusterState, position: usize) -> Result<()> {
        self.get(position)
            .map_or(Ok(()), |name| state.refuse_former_branch(name))
    }
}

/// Makes the names of a request resolvable in this cluster. It runs before the ingest pipelines,
/// which depend on the index.
#[tandem_common::boxed]
pub(in crate::write) async fn prepare(services: &Services, context: &Context, batch: &mut Batch) {
    let state = services.cluster.state();
    let mut created: BTreeMap<String, Result<()>> = BTreeMap::new();
    for (position, write) in batch.writes.iter_mut().enumerate() {
        if state.indices.contains_key(&write.index) || batch.settled.contains_key(&position) {
            continue;
        }

        // The name is checked before an alias is replaced by its index.
        if let Err(error) = state.refuse_former_branch(&write.index) {
            batch.settled.insert(position, Err(error));
            continue;
        }

        // A pipeline may choose another index. Then the index is created after the pipelines, as
        // for any write.
        let creates = write.pipeline.is_none()
            && !write.require_alias
            && !matches!(write.action, DocumentAction::Delete);
        if creates
            && !created.contains_key(&write.index)
            && !index_names::exists(&state, &write.index)
        {
            let outcome = match group_for_new(&state, &write.index) {
                Some(_) => bulk::auto_create(services, context, &write.index, None).await,
                None => Ok(()),
            };
            created.insert(write.index.clone(), outcome);
        }

        let outcome = match created.get(&write.index) {
            Some(outcome) => outcome.clone(),
            None => resolve_write_alias(&state, write),
        };
        if let Err(error) = outcome {
            batch.settled.insert(position, Err(error));
        }
    }
}

/// Resolves an alias that has no local write index to the follower of the leader's write index.
fn resolve_write_alias(state: &ClusterState, write: &mut DocumentWrite) -> Result<()> {
    if index_names::write_index(state, &write.index).is_ok() {
        return Ok(());
    }
    let Some(index) = state
        .alias(&write.index)
        .into_iter()
        .find(|index| is_leaders_write_index(state, index, &write.index))
    else {
        return Ok(());
    };
    if let Some(alias) = index.aliases.get(&write.index) {
        write.routing = alias.routing_for(&write.index, write.routing.take())?;
    }
    write.index.clone_from(&index.name);
    write.require_alias = false;
    Ok(())
}

/// Whether the leader of `index` was the write index of `alias` when its metadata was last copied,
/// or else in the newest consistent point.
fn is_leaders_write_index(state: &ClusterState, index: &IndexMetadata, alias: &str) -> bool {
    let group = state
        .group_of_follower(&index.name)
        .filter(|group| group.options.forward_writes);
    if group.is_some_and(|group| group.takes_metadata() && !group.may_hold_back()) {
        return index
            .aliases
            .get(alias)
            .is_some_and(|alias| alias.writes_when_promoted);
    }
    let point = group.and_then(|group| group.points.newest());
    let position = point
        .zip(state.replications.get(&index.name))
        .and_then(|(point, entry)| point.indices.get(&entry.leader_uuid));
    position.is_some_and(|position| position.write_aliases.iter().any(|name| name == alias))
}

/// Returns the forwarding group that would follow a new leader index of this name under the same
/// name.
pub fn group_for_new<'a>(state: &'a ClusterState, name: &str) -> Option<&'a Group> {
    let takes = |group: &Group| {
        group.is_followed()
            && group.options.forward_writes
            && group.covers_name(name)
            && group.rule.follower_of(name).as_deref() == Some(name)
    };
    state
        .groups
        .values()
        .map(|group| &**group)
        .find(|group| takes(group) && !state.is_drill_name(name))
}

/// Auto-creates an index in the cluster that leads its group, or else here. With `forward_requests`
/// it waits for a failover, like the write.
#[tandem_common::boxed]
pub(in crate::write) async fn create_missing(
    services: &Services,
    context: &Context,
    name: &str,
    asked: Option<&str>,
) -> Result<()> {
    let patience = client_patience(&services.cluster.state(), context, name)
        .unwrap_or_default()
        .min(context.remaining());
    let is_settled = |outcome: &Result<()>| {
        !outcome.as_ref().is_err_and(|error| {
            matches!(error.status(), 503 | 504) && error.type_name() != OUTDATED_USER
        }) || is_given_up(services, context, name, PAUSE_MIN)
    };
    poll_until(
        PAUSE_MIN,
        patience,
        || create_once(services, context, name, asked),
        is_settled,
    )
    .await
}

#[tandem_common::boxed]
async fn create_once(
    services: &Services,
    context: &Context,
    name: &str,
    asked: Option<&str>,
) -> Result<()> {
    let state = services.cluster.state();
    if let Some(asked) = asked {
        state.refuse_former_branch(asked)?;
    }

    let Some(group) = group_for_new(&state, name) else {
        return bulk::create_here(services, context, name).await;
    };
    // A call to a lost leader may hang.
    let is_followed = |now: &ClusterState| now.followed_group(&group.name).is_ok();
    let changed = || Error::NothingWritten {
        reason: format!("the leader of [{name}] is changing"),
    };
    let creating = services.cluster.while_holds(
        create_on_leader(services, context, group, name, &[]),
        is_followed,
        changed,
    );
    guarded(services, context, name, creating)
        .await
        .unwrap_or_else(|why| Err(attempt::not_sent(&group.rule.leader_alias, why)))
}

/// Asks the leader of `group` to auto-create an index, and waits until it is followed here.
///
/// # Errors
/// The leader refuses or cannot be reached; the follower index does not appear in time.
#[tandem_common::boxed]
pub(super) async fn create_on_leader(
    services: &Services,
    context: &Context,
    group: &Group,
    name: &str,
    path: &[String],
) -> Result<()> {
    services.cluster.state().refuse_former_branch(name)?;
    let unavailable = |why: &str| Error::NothingWritten {
        reason: format!(
            "[{name}] is not followed by {} {why}",
            named_group(&group.name)
        ),
    };
    if group.is_paused() {
        return Err(unavailable("while that is paused"));
    }

    let path = destination::extended(
        path,
        &services.cluster.state().cluster_uuid,
        &group.peer.uuid,
    )?;
    let user = attempt::user_for(
        services,
        context,
        &services.cluster.state(),
        &group.peer.uuid,
    )?;
    let remote = attempt::connect(services, context, &group.rule.leader_alias).await?;
    let request = message::ForwardRequest {
        index: name.to_owned(),
        write: None,
        path,
        promotions: group.promotions,
        by_query: String::new(),
        user,
    };
    attempt::call(context, &remote, request).await?;

    let followed = services
        .cluster
        .wait_for(context, |state| {
            index_names::write_index(state, name).ok().map(|_| ())
        })
        .await;
    followed.ok_or_else(|| unavailable("yet"))
}
