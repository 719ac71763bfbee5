//! Serves the writes that a follower cluster forwards.
//!
//! The follower has authorized its user. This module authorizes the follower itself: it must be
//! among the allowed forwarders, and the roles of its connection must allow each write. A standby's
//! copy of the user must also be current.

use super::destination::Destination;
use super::{attempt, by_query, left_out, names};
use crate::Services;
use crate::write::permissions::Permissions;
use crate::write::shard_bulk::{Outcome, ShardBulk};
use crate::write::{bulk, wire};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::ALLOWED_FORWARDERS;
use tandem_common::{Context, Error, Result, Subject, pattern};
use tandem_indices::history::guard::Follower;
use tandem_proto::region as message;
use tandem_security::{access, forwarded};
use tandem_state::{index_names, resolve};

/// The leader times out up to this long before the caller, so that the leader's error still reaches
/// the caller.
const ANSWER_MARGIN: Duration = Duration::from_millis(500);

/// Handles a forwarded request on any node of the called cluster.
///
/// # Errors
/// The caller may not forward, the index is gone, the message cannot be read, or memory is short.
/// Nothing was written in these cases. Failures of documents are in the response.
#[tandem_common::boxed]
pub async fn answer(
    services: &Services,
    context: &Context,
    request: message::ForwardRequest,
) -> Result<message::ForwardResponse> {
    require_forwarder(services, context)?;

    // This error makes the caller turn to another node.
    let stopping = || {
        Error::unreachable(format!(
            "node [{}] is stopping",
            services.cluster.local_node().name
        ))
    };
    let _in_flight = services
        .drain
        .begin_forwarded_write()
        .ok_or_else(stopping)?;

    if !request.user.is_empty() {
        let user = serde_json::from_slice(&request.user)
            .map_err(|_| Error::illegal_argument("the user of a forwarded write cannot be read"))?;
        forwarded::admit(&services.access, context, &user)?;
    }

    let context = &Context {
        deadline: context.deadline - ANSWER_MARGIN.min(context.remaining() / 10),
        ..context.clone()
    };
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;

    let Some(write) = request.write else {
        return create(services, context, &request.index, &request.path)
            .await
            .map(|()| message::ForwardResponse::default());
    };

    let Some(index) = state
        .indices
        .get(&request.index)
        .filter(|index| index.uuid.to_string() == write.index_uuid)
    else {
        access::require_index(
            &services.access,
            context,
            &[access::ANY_ACTION],
            &request.index,
        )?;
        let uuid = tandem_common::IndexUuid(write.index_uuid);
        state.refuse_altered(&uuid)?;
        if state
            .index_by_uuid(&uuid)
            .is_some_and(|index| index.is_staged())
        {
            return Err(Error::ShardNotReady {
                reason: "this node has not seen the switch of the index yet".to_owned(),
            });
        }
        return Err(Error::IndexNotFound {
            index: request.index,
        });
    };

    // A request that may predate a promotion writes nothing. The response tells the caller the
    // current count.
    let promotions = state.group_of(index).map_or(0, |group| group.promotions);
    if request.promotions < promotions {
        return Ok(message::ForwardResponse {
            write: None,
            promotions,
        });
    }

    if !request.by_query.is_empty() {
        by_query::accept(services, context, index, &request.by_query).await?;
    }

    let mut memory = services.enter(context.action);
    memory.grow(
        write
            .items
            .iter()
            .map(|item| item.source.len() as u64)
            .sum(),
    )?;
    let (context, mut bulk, wait_for) = wire::bulk_from_wire(context, Arc::clone(index), write)?;
    let context = &context;

    let mut permissions = Permissions::new(services, context);
    let mut outcomes = refuse_items(&mut permissions, &mut bulk);
    if !bulk.items.is_empty() {
        // Adding fields needs two permissions: the user's, which the follower has checked, and the
        // follower's, which is checked here.
        bulk.fixed_mapping |= !permissions.may_add_fields(&index.name);
        let destination = Destination::of(&state, index, bulk.shard);
        outcomes.extend(
            attempt::make(
                services,
                context,
                &state,
                &destination,
                bulk,
                wait_for.as_deref(),
                &request.path,
            )
            .await
            .outcomes,
        );
    }

    Ok(message::ForwardResponse {
        write: Some(wire::response_to_wire(context, outcomes)?),
        promotions,
    })
}

fn require_forwarder(services: &Services, context: &Context) -> Result<()> {
    Follower::of(&services.access, context, "", &[])?;
    let Subject::RemoteCluster { uuid, name } = &context.subject else {
        return Ok(());
    };

    let state = services.cluster.state();
    if ALLOWED_FORWARDERS
        .get(&state)
        .iter()
        .any(|allowed| pattern::matches(allowed, name) || pattern::matches(allowed, uuid))
    {
        return Ok(());
    }

    let leader = &state.cluster_name;
    Err(Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{ALLOWED_FORWARDERS}] of cluster [{leader}]"
        ),
    })
}

/// Removes the unauthorized items from `bulk`, and returns their outcomes.
fn refuse_items(permissions: &mut Permissions<'_>, bulk: &mut ShardBulk) -> Vec<Outcome> {
    let mut refused = Vec::new();
    for (position, mut item) in std::mem::take(&mut bulk.items) {
        let belongs_here = !item.id.is_empty()
            && resolve::shard_of(&bulk.index, &item.id, item.routing.as_deref()) == bulk.shard;
        let routed = if belongs_here {
            Ok(())
        } else {
            Err(Error::illegal_argument(format!(
                "document [{}] does not belong to shard [{}]",
                item.id, bulk.shard
            )))
        };

        let allowed = permissions.require_write(&item.action, &bulk.index.name);
        match allowed
            .and_then(|()| permissions.check_restrictions(&bulk.index, &item.action))
            .and(routed)
        {
            Ok(()) => {
                // Trust that an id is auto-generated only from nodes of this cluster, whose
                // timestamps distinguish a retry from a first attempt.
                item.generated = false;
                bulk.items.push((position, item));
            }
            Err(error) => refused.push((position, Err(error))),
        }
    }
    refused
}

/// Auto-creates an index as a write in this cluster would.
async fn create(services: &Services, context: &Context, name: &str, path: &[String]) -> Result<()> {
    bulk::require_auto_create(services, context, name)?;

    let state = services.cluster.state();
    // The caller may not know the prefix yet, and would wait in vain for the index.
    if state.drill_over(name).is_some() {
        let here = &state.cluster_name;
        return Err(Error::illegal_argument(format!(
            "[{name}] is in the branch of a drill in cluster [{here}]; send the write there"
        )));
    }

    if !index_names::exists(&state, name) {
        match names::group_for_new(&state, name) {
            Some(group) => names::create_on_leader(services, context, group, name, path).await?,
            None => bulk::create_here(services, context, name).await?,
        }
    }

    left_out::require_followed(&services.cluster.state(), name)
}
