//! `_changes`: the operations of an index as a feed that a client can resume.
//!
//! A token holds a position in each shard (`token`). The primary checks it against its lineage
//! before it reads (`shard`), so the feed goes on exactly where it was, or fails. A consumer is a
//! retention lease on each shard.

pub mod shard;
mod token;

use crate::CcrServices;
use futures::future::select_all;
use serde::{Deserialize, Serialize};
use shard::{Limits, Page};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::{Request, ask};
use tandem_common::backoff::{Backoff, retry};
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, budget, join_all};
use tandem_security::access::{self, Caller};
use tandem_state::push::FeedPosition;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{IndexMetadata, IndexState};
use token::Token;

/// The permission to read the feed. No action group for searches includes it.
pub const READ: &str = "indices:data/changes/get";
/// The permission to put and delete consumers.
pub const MANAGE: &str = "indices:data/changes/consumer";
/// The most changes in one answer.
pub const SIZE_MAX: usize = 10_000;
/// The longest wait for a change.
pub const WAIT_MAX: Duration = Duration::from_secs(60);
/// The beginning of the id of a consumer's retention lease.
pub const LEASE_PREFIX: &str = "changes/";
/// The id of the retention lease of a push, which sends the feed to another cluster.
pub const PUSH_LEASE: &str = "push";
/// About the most bytes of documents in one answer.
const BYTES_MAX: usize = 8 << 20;
const NAME_BYTES_MAX: usize = 100;
/// The pauses between attempts to reach a primary.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(500));

/// Where a feed begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Start {
    /// With the next operation.
    Now,
    /// With the live documents.
    Snapshot,
}

impl Start {
    /// Parses `now` or `snapshot`.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "now" => Some(Self::Now),
            "snapshot" => Some(Self::Snapshot),
            _ => None,
        }
    }
}

/// One operation, or one live document of a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The document's id.
    pub id: String,
    /// Its routing, if one was given.
    pub routing: Option<String>,
    /// Its version after the operation.
    pub version: i64,
    /// The operation's sequence number.
    pub seq_no: i64,
    /// The document as it was sent; `None` for a delete.
    pub source: Option<String>,
    /// The position after this change.
    after: FeedPosition,
}

/// A request for changes.
#[derive(Clone, Debug)]
pub struct ReadRequest {
    /// An index, or an alias of one index without a filter.
    pub index: String,
    /// The consumer that acknowledges what precedes `since`.
    pub consumer: Option<String>,
    /// A token, `now` or `snapshot`; by default what the consumer has acknowledged.
    pub since: Option<String>,
    /// The most changes to return.
    pub size: usize,
    /// How long to wait if there are none.
    pub wait: Duration,
}

/// Some changes of an index.
#[derive(Clone, Debug)]
pub struct Changes {
    /// Each with its shard, in order within a shard.
    pub changes: Vec<(u32, Change)>,
    /// The token to go on with.
    pub next: String,
    /// At most this many changes were left.
    pub pending: u64,
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The position at which a feed would begin on a primary. With a lease, it is retained; a lease
    /// that exists stays where it is.
    BeginFeed(uuid: IndexUuid, number: u32, start: Start, lease: Option<String>) -> FeedPosition, "Changes/Begin" => "Changes/Begun" {
        shard::begin(&*services.primary_here(&uuid, number).await?, start, lease.as_deref()).await
    }
    /// The position that a lease retains, if the primary has the lease.
    GetLeased(uuid: IndexUuid, number: u32, lease: String) -> Option<FeedPosition>, "Changes/Leased" => "Changes/Leased" {
        Ok(shard::leased(&*services.primary_here(&uuid, number).await?, &lease))
    }
    /// Moves a lease to a position, and reads from there.
    ReadFeed(uuid: IndexUuid, number: u32, from: FeedPosition, limits: Limits, lease: Option<String>) -> Page, "Changes/Read" => "Changes/Page" {
        let primary = services.primary_here(&uuid, number).await?;
        let state = services.cluster.state();
        // No token can be ahead of a follower that has a history of its own.
        let is_follower = state.replications.values().any(|entry| entry.follower_uuid == uuid && services.source_of(entry).shares_history());
        if is_follower && SeqNo(from.next) > primary.history().global_checkpoint.next() {
            // The token is its leader's, and this copy has not come so far.
            return Ok(Page { changes: Vec::new(), next: from, pending: 0 });
        }
        shard::check(&primary, from)?;
        if let Some(lease) = &lease {
            shard::retain(&primary, lease, from).await?;
        }
        shard::read_acknowledged(&primary, from, limits).await
    }
    /// Waits until a primary has an operation, or the time is up.
    AwaitChange(uuid: IndexUuid, number: u32, seq_no: i64, wait: Duration) -> (), "Changes/Await" => "Changes/Awaited" {
        services.primary_here(&uuid, number).await?.wait_global_checkpoint(SeqNo(seq_no), wait.min(WAIT_MAX)).await;
        Ok(())
    }
    /// Removes a lease. Returns whether the primary had it.
    EndFeed(uuid: IndexUuid, number: u32, lease: String) -> bool, "Changes/End" => "Changes/Ended" {
        match services.primary_here(&uuid, number).await?.remove_lease(&lease).await {
            Err(Error::RetentionLeaseNotFound { .. }) => Ok(false),
            removed => removed.map(|()| true),
        }
    }
}

/// Sends a request to the primary of a shard, and again while that is being replaced.
async fn ask_primary<R>(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    number: u32,
    request: R,
) -> Result<R::Response>
where
    R: Request<Services = CcrServices> + Clone + Sync,
{
    let attempt = || async {
        let state = services.cluster.state();
        let now = state
            .index_by_uuid(&index.uuid)
            .ok_or_else(|| Error::IndexNotFound {
                index: index.name.clone(),
            })?;
        // Its primary would be awaited until the deadline.
        if !state.needs_open_stores(now, number) {
            return Err(Error::IndexClosed {
                index: index.name.clone(),
                uuid: index.uuid.clone(),
            });
        }
        let inactive = || Error::UnavailableShards {
            reason: format!("[{}][{number}] primary shard is not active", index.name),
        };
        let node = state
            .primary_node(&index.uuid, number)
            .ok_or_else(inactive)?;
        ask(
            services,
            context,
            node,
            request.clone(),
            context.remaining(),
        )
        .await
    };
    retry(
        Backoff::new(PAUSES.0, PAUSES.1, Duration::ZERO),
        attempt,
        |error| error.is_retryable() && context.remaining() > PAUSES.1,
    )
    .await
}

/// Sends a request to every primary of an index, and returns the responses in the order of the
/// shards.
pub async fn ask_primaries<R>(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    request: impl Fn(IndexUuid, u32) -> R + Send,
) -> Result<Vec<R::Response>>
where
    R: Request<Services = CcrServices> + Clone + Sync,
{
    let mut asked = Vec::new();
    for number in 0..index.number_of_shards() {
        asked.push(ask_primary(
            services,
            context,
            index,
            number,
            request(index.uuid.clone(), number),
        ));
    }
    join_all(asked).await.into_iter().collect()
}

/// Returns the index whose changes a name stands for.
///
/// # Errors
/// The caller may not see all of its documents and fields, or nobody may.
pub fn readable(
    services: &CcrServices,
    context: &Context,
    name: &str,
    action: &str,
) -> Result<Arc<IndexMetadata>> {
    let index = readable_unfiltered(services, context, name, action)?;
    let (includes, excludes) = index.mapping.source_patterns();
    if includes.is_empty() && excludes.is_empty() {
        Ok(index)
    } else {
        Err(lacks_source(&index))
    }
}

/// As [`readable`], for a reader that applies the mapping's filter of `_source` itself. Changes
/// have the source as it was written.
pub fn readable_unfiltered(
    services: &CcrServices,
    context: &Context,
    name: &str,
    action: &str,
) -> Result<Arc<IndexMetadata>> {
    let state = services.cluster.state();
    let found = resolve::indices(
        &state,
        &IndexNames {
            names: vec![name.to_owned()],
            ..IndexNames::default()
        },
        Purpose::Open,
    )?;
    let [index] = found.as_slice() else {
        return Err(Error::illegal_argument(format!(
            "changes are read from one index, and [{name}] stands for [{}]",
            found.len()
        )));
    };
    Caller::of(&services.access, context).map_or(Ok(()), |caller| {
        caller.require_whole(&[action], &index.name)
    })?;
    tandem_security::audit::index_read(&state, context, action, &index.name);
    if index.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        });
    }
    resolve::refuse_blocked(&index.name, state.read_blocks(index))?;
    if index
        .aliases
        .get(name)
        .is_some_and(|alias| alias.filter.is_some() || alias.search_routing.is_some())
    {
        return Err(Error::illegal_argument(format!(
            "alias [{name}] shows a part of [{}], and changes cannot be filtered",
            index.name
        )));
    }
    if !index.mapping.source_enabled() {
        return Err(lacks_source(index));
    }
    Ok(Arc::clone(index))
}

fn lacks_source(index: &IndexMetadata) -> Error {
    Error::illegal_argument(format!(
        "[{}] does not keep the whole [_source], so it has no changes to read",
        index.name
    ))
}

fn lease_of(consumer: &str) -> Result<String> {
    let is_plain = consumer
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if consumer.is_empty() || consumer.len() > NAME_BYTES_MAX || !is_plain {
        return Err(Error::illegal_argument(format!(
            "the name of a consumer has 1 to {NAME_BYTES_MAX} letters, digits, [-], [_] and [.]"
        )));
    }
    Ok(format!("{LEASE_PREFIX}{consumer}"))
}

fn no_consumer(index: &IndexMetadata, consumer: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!(
            "[{}] has no consumer [{consumer}]: it was never put, or is deleted or expired",
            index.name
        ),
    }
}

/// Puts a consumer, and returns its token. One that exists stays where it is.
///
/// # Errors
/// A bad name; the index has too many consumers; a primary is not active.
#[tandem_common::boxed]
pub async fn put_consumer(
    services: &CcrServices,
    context: &Context,
    index: &str,
    consumer: &str,
    start: Start,
) -> Result<String> {
    let index = readable(services, context, index, MANAGE)?;
    let lease = lease_of(consumer)?;
    let leased = ask_primaries(services, context, &index, |uuid, number| {
        GetLeased(uuid, number, lease.clone())
    })
    .await?;
    if leased.iter().any(Option::is_none) {
        // What is left of a consumer that expired on some shards would mix two beginnings.
        ask_primaries(services, context, &index, |uuid, number| {
            EndFeed(uuid, number, lease.clone())
        })
        .await?;
    }
    let positions = ask_primaries(services, context, &index, |uuid, number| {
        BeginFeed(uuid, number, start, Some(lease.clone()))
    })
    .await?;
    Token { turn: 0, positions }.encode()
}

/// Deletes a consumer, which releases the history that it retains.
///
/// # Errors
/// No such index or consumer; a primary is not active.
#[tandem_common::boxed]
pub async fn delete_consumer(
    services: &CcrServices,
    context: &Context,
    index: &str,
    consumer: &str,
) -> Result<()> {
    let index = readable(services, context, index, MANAGE)?;
    let lease = lease_of(consumer)?;
    let had = ask_primaries(services, context, &index, |uuid, number| {
        EndFeed(uuid, number, lease.clone())
    })
    .await?;
    if had.contains(&true) {
        Ok(())
    } else {
        Err(no_consumer(&index, consumer))
    }
}

/// Returns the changes after a token.
///
/// # Errors
/// 410 if the index does not continue the token, or no longer has the operations after it.
#[tandem_common::boxed]
pub async fn read(
    services: &CcrServices,
    context: &Context,
    request: ReadRequest,
) -> Result<Changes> {
    let index = readable(services, context, &request.index, READ)?;
    let lease = request.consumer.as_deref().map(lease_of).transpose()?;
    let token = first_token(services, context, &index, &request).await?;
    let shards = token.positions.len();
    let limits = Limits {
        count: request.size.div_ceil(shards),
        bytes: BYTES_MAX / shards,
    };
    let from = |number: u32| token.positions[number as usize];
    let read = |uuid, number| ReadFeed(uuid, number, from(number), limits, lease.clone());
    let mut pages = ask_primaries(services, context, &index, read).await?;
    if !request.wait.is_zero()
        && pages
            .iter()
            .all(|page| page.changes.is_empty() && page.pending == 0)
    {
        let longer = Context {
            deadline: context.deadline + request.wait,
            ..context.clone()
        };
        let mut waits = Vec::new();
        for number in 0..index.number_of_shards() {
            let wait = AwaitChange(index.uuid.clone(), number, from(number).next, request.wait);
            waits.push(Box::pin(ask_primary(
                services, &longer, &index, number, wait,
            )));
        }
        // However the wait ends, the next read tells what there is to tell.
        clock::timeout(request.wait, select_all(waits)).await;
        // A role may have been taken away meanwhile.
        readable(services, context, &request.index, READ)?;
        pages = ask_primaries(services, &longer, &index, read).await?;
    }
    merge(token, pages, request.size)
}

async fn first_token(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    request: &ReadRequest,
) -> Result<Token> {
    let mut leased = None;
    if let Some(consumer) = &request.consumer {
        let lease = lease_of(consumer)?;
        // Whoever may put a consumer may bring one back with its token, as in a cluster that was
        // just promoted.
        if request.since.is_none()
            || !access::allows_index(&services.access, context, &[MANAGE], &index.name)
        {
            let found = ask_primaries(services, context, index, |uuid, number| {
                GetLeased(uuid, number, lease.clone())
            })
            .await?;
            leased = Some(
                found
                    .into_iter()
                    .collect::<Option<Vec<_>>>()
                    .ok_or_else(|| no_consumer(index, consumer))?,
            );
        }
    }
    let Some(since) = &request.since else {
        return Ok(Token {
            turn: 0,
            positions: leased
                .ok_or_else(|| Error::invalid_request("since or consumer is required"))?,
        });
    };
    match Start::named(since) {
        None => Token::decode(since, index),
        Some(_) if request.consumer.is_some() => Err(Error::invalid_request(
            "a consumer goes on with a token; put it to begin anew",
        )),
        Some(start) => {
            let positions = ask_primaries(services, context, index, |uuid, number| {
                BeginFeed(uuid, number, start, None)
            })
            .await?;
            Ok(Token { turn: 0, positions })
        }
    }
}

/// Takes up to `size` changes from the pages of all shards. The shard that goes first changes, so
/// that none starves. Pure.
fn merge(mut token: Token, pages: Vec<Page>, size: usize) -> Result<Changes> {
    let mut pages: Vec<(u32, Page)> = (0..).zip(pages).collect();
    let first = token.turn % pages.len();
    pages.rotate_left(first);
    let mut changes = Vec::new();
    let mut pending = 0;
    for (number, page) in pages {
        budget::spend(page.changes.len());
        let position = &mut token.positions[number as usize];
        let room = size - changes.len();
        let left = page.changes.len().saturating_sub(room);
        pending += page.pending + left as u64;
        for change in page.changes.into_iter().take(room) {
            *position = change.after;
            changes.push((number, change));
        }
        if left == 0 {
            *position = page.next;
        }
    }
    token.turn = first + usize::from(pending > 0);
    Ok(Changes {
        changes,
        next: token.encode()?,
        pending,
    })
}
