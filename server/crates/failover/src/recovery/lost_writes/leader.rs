//! Takes lost writes to the cluster that leads their index, which compares them with its documents
//! and writes them.

use super::INDEX;
use super::files::CompareWrites;
use super::parts::{self, Obstacles};
use super::verdict::{first_after_fork, is_to_be_written, judge};
use crate::forwarding;
use crate::peers::calls::{CALL_LIMIT, ReplayLost, call};
use crate::peers::replay::{Batch, Conflict, Current, LostWrite, Mode, Outcome, Verdict};
use crate::peers::{describe, forwarded_user, retry_once};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_action::ask::ask;
use tandem_action::write::replay::{self, ConditionalWrite, ReplayRequest};
use tandem_common::settings::catalogue::ALLOWED_FORWARDERS;
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, Subject, feature_level, pattern};
use tandem_following::{CcrServices, roles};
use tandem_indices::ShardKey;
use tandem_indices::history::guard::{CHANGES, Follower};
use tandem_security::{access, forwarded};
use tandem_shard::{IndexShard, Lineage, LoggedKind};
use tandem_state::groups::Peer;
use tandem_state::{IndexMetadata, IndexState, ReplicationEntry, resolve};

/// A batch passes as many clusters as a forwarded write does.
const HOPS_MAX: u32 = 3;
/// The most bytes of the leader's documents that the outcomes of a batch show, besides the first.
const SHOWN_BYTES_MAX: usize = 16 << 20;
/// How many reads of a shard's history look for deletions, and the size of each.
const HISTORY_READS_MAX: usize = 32;
const HISTORY_READ_BYTES: usize = 4 << 20;

/// Returns the outcome of each write, in their order.
///
/// # Errors
/// The leader cannot be reached or refuses; the index is closed or blocked.
#[tandem_common::boxed]
pub(super) async fn submit(
    services: &CcrServices,
    context: &Context,
    batch: Batch,
) -> Result<Vec<Outcome>> {
    let state = services.cluster.state();
    let Some(index) = state
        .indices
        .get(&batch.index)
        .filter(|index| !index.is_branch())
    else {
        if batch.restore.is_some() {
            return Err(Error::IndexNotFound { index: batch.index });
        }
        return Ok(vec![
            Outcome::from(Verdict::Conflict(Conflict::IndexMissing));
            batch.writes.len()
        ]);
    };
    if let Some(entry) = state
        .replications
        .get(&index.name)
        .filter(|entry| entry.follows(index))
    {
        return pass_on(services, context, entry, batch).await;
    }
    if batch.mode == Mode::Write
        && let Some(request) = &batch.restore
    {
        return parts::restore_here(services, context, index, request)
            .await
            .map(|()| Vec::new());
    }
    if index.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        });
    }
    resolve::refuse_blocked(
        &index.name,
        if batch.mode == Mode::Compare {
            state.read_blocks(index)
        } else {
            state.write_blocks(index)
        },
    )?;
    let obstacles = parts::put_lost_fields(services, context, &batch).await;
    let with_fields = services.cluster.state().index_by_uuid(&index.uuid).cloned();
    let index = with_fields.as_ref().unwrap_or(index);
    let mut by_shard: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (position, write) in batch.writes.iter().enumerate() {
        by_shard
            .entry(resolve::shard_of(
                index,
                &write.id,
                write.routing.as_deref(),
            ))
            .or_default()
            .push(position);
    }
    let mut outcomes = BTreeMap::new();
    let mut shown_bytes = 0;
    for (shard, positions) in by_shard {
        let writes: Vec<LostWrite> = positions
            .iter()
            .map(|position| batch.writes[*position].clone())
            .collect();
        let found = on_shard(
            services,
            context,
            (index, shard),
            (&batch, &obstacles),
            writes,
        )
        .await;
        let mut found = found
            .unwrap_or_else(|error| vec![Outcome::from(Verdict::Failed(error)); positions.len()]);
        found
            .iter_mut()
            .for_each(|outcome| limit_source(outcome, &mut shown_bytes));
        outcomes.extend(positions.into_iter().zip(found));
    }
    Ok(outcomes.into_values().collect())
}

/// Serves a follower. It has checked its user; here its connection is checked, as for the
/// operations that it pulls and the writes that it forwards.
///
/// # Errors
/// As [`submit`]; the follower may not read or write the index.
#[tandem_common::boxed]
pub(crate) async fn answer(
    services: &CcrServices,
    context: &Context,
    batch: Batch,
) -> Result<Vec<Outcome>> {
    let state = services.cluster.state();
    Follower::of(&services.access, context, &batch.role, &[])?.require(CHANGES, &batch.index)?;
    if let Subject::RemoteCluster { uuid, name } = &context.subject
        && batch.mode != Mode::Compare
        && state.security.is_some()
    {
        let is_named = ALLOWED_FORWARDERS
            .get(&state)
            .iter()
            .any(|one| pattern::matches(one, name) || pattern::matches(one, uuid));
        if !is_named
            || access::require_index(&services.access, context, &[INDEX], &batch.index).is_err()
        {
            let reason = format!(
                "cluster [{name}] may not write to [{}] of its leader [{}]. There, add it to [{ALLOWED_FORWARDERS}], and give its \
                 connection a role that may write the index",
                batch.index, state.cluster_name
            );
            return Err(Error::named("security_exception", 403, reason));
        }
    }
    if let Some(user) = &batch.user {
        forwarded::admit(&services.access, context, user)?;
    }
    let runs_as_user = batch.restore.is_some() && state.security.is_some();
    let user = if runs_as_user {
        batch.user.as_ref()
    } else {
        None
    };
    let as_user = user
        .map(|user| forwarding::admit_user(services, context, user))
        .transpose()?;
    submit(
        services,
        as_user.as_ref().unwrap_or(context),
        Batch {
            user: None,
            ..batch
        },
    )
    .await
}

async fn pass_on(
    services: &CcrServices,
    context: &Context,
    entry: &ReplicationEntry,
    mut batch: Batch,
) -> Result<Vec<Outcome>> {
    let alias = entry.leader_alias.as_str();
    let count = batch.writes.len();
    let refusal = |why: &str| {
        Error::illegal_argument(format!(
            "lost writes cannot be taken to the leader [{alias}]: {why}"
        ))
    };
    if !services.source_of(entry).shares_history() {
        return Err(refusal("it shares no history with this cluster"));
    }
    if batch.hops >= HOPS_MAX {
        return Err(refusal("they have passed too many clusters"));
    }
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    let leader = retry_once(|| describe(&remote, CALL_LIMIT)).await?;
    let uuid = if entry.leader_cluster.is_empty() {
        leader.cluster_uuid
    } else {
        entry.leader_cluster.clone()
    };
    if let Subject::User(user) = &context.subject
        && batch.restore.is_none()
        && services
            .cluster
            .state()
            .followed_standby_group()
            .is_some_and(|group| group.peer.uuid == uuid)
    {
        batch.user = Some(forwarded_user(services, user));
    }
    let peer = Peer {
        uuid,
        name: leader.cluster_name,
    };
    let batch = Batch {
        index: entry.leader_index.clone(),
        role: roles::leader_role(entry.roles.as_ref()),
        hops: batch.hops + 1,
        ..batch
    };
    let outcomes = call(
        services,
        (alias, &peer),
        ReplayLost(Box::new(batch)),
        context.remaining(),
    )
    .await?;
    if outcomes.len() == count {
        Ok(outcomes)
    } else {
        Err(refusal("it has not answered for each of them"))
    }
}

#[tandem_common::boxed]
async fn on_shard(
    services: &CcrServices,
    context: &Context,
    (index, shard): (&Arc<IndexMetadata>, u32),
    (batch, obstacles): (&Batch, &Obstacles),
    writes: Vec<LostWrite>,
) -> Result<Vec<Outcome>> {
    let key = (index.uuid.clone(), shard);
    let mut outcomes = compare(services, context, &key, writes.clone()).await?;
    writes
        .iter()
        .zip(&mut outcomes)
        .for_each(|(write, outcome)| obstacles.hold_back(write, outcome));
    let is_chosen = |position: &usize| {
        batch.mode != Mode::Compare && is_to_be_written(&outcomes[*position], batch.overwrite)
    };
    let chosen: Vec<usize> = (0..outcomes.len()).filter(is_chosen).collect();
    let results = if batch.mode == Mode::Write && !chosen.is_empty() {
        let level = services.cluster.state().feature_level;
        let writes = chosen
            .iter()
            .map(|position| {
                conditional(
                    &writes[*position],
                    outcomes[*position].current.as_ref(),
                    level,
                )
            })
            .collect();
        let request = ReplayRequest {
            index: Arc::clone(index),
            shard,
            writes,
            may_add_fields: batch.may_add_fields,
        };
        replay::execute(services, context, request).await?
    } else {
        vec![Ok(()); chosen.len()]
    };
    let mut raced = Vec::new();
    for (position, result) in chosen.into_iter().zip(results) {
        outcomes[position] = Outcome::from(match result {
            Ok(()) => Verdict::Written,
            Err(Error::VersionConflict { .. }) => {
                raced.push(position);
                Verdict::Conflict(Conflict::Changed)
            }
            Err(error) => Verdict::Failed(error),
        });
    }
    if !raced.is_empty() {
        // The write that came between may be the same one, from another replay. Otherwise the user
        // wants to see it.
        let again: Vec<LostWrite> = raced
            .iter()
            .map(|position| writes[*position].clone())
            .collect();
        let again = compare(services, context, &key, again)
            .await
            .unwrap_or_default();
        for (position, outcome) in raced
            .into_iter()
            .zip(again)
            .filter(|(_, outcome)| outcome.verdict != Verdict::Ready)
        {
            outcomes[position] = outcome;
        }
    }
    Ok(outcomes)
}

fn conditional(write: &LostWrite, current: Option<&Current>, level: u32) -> ConditionalWrite {
    ConditionalWrite {
        id: write.id.clone(),
        routing: write.routing.clone(),
        source: write.source.clone().map(Bytes::from),
        replaces: current.map(|current| (SeqNo(current.seq_no), PrimaryTerm(current.primary_term))),
        version: (level >= feature_level::REPLAYED_VERSIONS).then_some(write.version),
    }
}

async fn compare(
    services: &CcrServices,
    context: &Context,
    key: &ShardKey,
    writes: Vec<LostWrite>,
) -> Result<Vec<Outcome>> {
    let node = services
        .cluster
        .state()
        .primary(&key.0, key.1)
        .filter(|copy| copy.is_started())
        .and_then(|copy| copy.node.clone());
    let node = node.ok_or_else(|| Error::NoShardAvailable {
        reason: format!("the primary of shard [{}] is not active", key.1),
    })?;
    ask(
        services,
        context,
        &node,
        CompareWrites(key.clone(), writes),
        context.remaining(),
    )
    .await
}

/// Compares writes with the documents of a primary on this node.
#[tandem_common::boxed]
pub(super) async fn compare_here(
    services: &CcrServices,
    context: &Context,
    key: &ShardKey,
    writes: &[LostWrite],
) -> Result<Vec<Outcome>> {
    let (shard, _) = services.indices.active_primary(key)?;
    let lineage = shard.history().lineage;
    let mut outcomes = Vec::with_capacity(writes.len());
    let mut shown_bytes = 0;
    for write in writes {
        let current = shard
            .get(&write.id, true, context.deadline)
            .await?
            .map(|found| Current {
                seq_no: found.seq_no.0,
                primary_term: found.op_term.0,
                version: found.version,
                source: Some(String::from_utf8_lossy(&found.source).into_owned()),
            });
        let mut outcome = Outcome {
            verdict: judge(write, current.as_ref(), &lineage),
            current,
        };
        limit_source(&mut outcome, &mut shown_bytes);
        outcomes.push(outcome);
    }
    find_deletions(&shard, &lineage, writes, &mut outcomes).await?;
    Ok(outcomes)
}

/// Makes a conflict of each lost creation, unless the leader's whole history since the fork shows no
/// deletion of its id.
#[tandem_common::boxed]
async fn find_deletions(
    shard: &IndexShard,
    lineage: &Lineage,
    writes: &[LostWrite],
    outcomes: &mut [Outcome],
) -> Result<()> {
    let mut creations: Vec<(&str, SeqNo, &mut Outcome)> = Vec::new();
    for (write, outcome) in writes.iter().zip(outcomes) {
        if outcome.verdict == Verdict::Ready && outcome.current.is_none() {
            creations.push((
                write.id.as_str(),
                SeqNo(first_after_fork(write, lineage)),
                outcome,
            ));
        }
    }
    let Some(mut from) = creations.iter().map(|(_, first, _)| *first).min() else {
        return Ok(());
    };
    let end = shard.history().global_checkpoint;
    let mut deletions: BTreeMap<String, SeqNo> = BTreeMap::new();
    // Every operation from here to `from` has been read.
    let mut read_since = from;
    let ids: BTreeSet<&str> = creations.iter().map(|(id, ..)| *id).collect();
    for _ in 0..HISTORY_READS_MAX {
        let lowest_retained = shard.history().lowest_retained;
        if lowest_retained > from {
            from = lowest_retained;
            read_since = lowest_retained;
        }
        if from > end {
            break;
        }
        for operation in shard.operations(from, HISTORY_READ_BYTES).await? {
            from = operation.seq_no.next();
            if operation.kind == LoggedKind::Delete && ids.contains(operation.id.as_str()) {
                deletions.insert(operation.id, operation.seq_no);
            }
        }
    }

    for (id, first, outcome) in creations {
        let is_history_whole = first >= read_since && from > end;
        let is_deleted = deletions.get(id).is_some_and(|seq_no| *seq_no >= first);
        if is_deleted || !is_history_whole {
            outcome.verdict = Verdict::Conflict(Conflict::Deleted);
        }
    }
    Ok(())
}

/// Keeps the leader's source only for a conflict, and only while there is room.
fn limit_source(outcome: &mut Outcome, shown_bytes: &mut usize) {
    let is_shown =
        matches!(outcome.verdict, Verdict::Conflict(_)) && *shown_bytes < SHOWN_BYTES_MAX;
    if let Some(current) = &mut outcome.current {
        if !is_shown {
            current.source = None;
        }
        *shown_bytes += current.source.as_ref().map_or(0, String::len);
    }
}
