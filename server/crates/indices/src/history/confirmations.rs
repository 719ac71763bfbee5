//! Tracks the operations that follower clusters have confirmed to the primaries of this node, and
//! how long writes have waited for them.
//!
//! This state is only in memory, and is reset when a store is reopened or its history changes. A
//! new primary starts with no confirmations.

use super::super::ShardKey;
use super::heartbeats::{Heartbeat, Heartbeats};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, HistoryId, Result, SeqNo};
use tandem_shard::IndexShard;
use tandem_state::synchronous::{FollowerIndex, FollowerPart};
use tokio::sync::{Notify, watch};

/// How often a synchronous follower sends a message when it has nothing to confirm.
pub const HEARTBEAT: Duration = Duration::from_secs(1);
/// A synchronous follower that sends nothing on any stream of its route for this long counts as
/// disconnected.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// The minimum lifetime of a replaced stream. It limits how often two copies of a follower replace
/// each other.
const TURN_MIN: Duration = Duration::from_secs(1);
/// The maximum number of follower indices per shard.
const LINKS_MAX: usize = 1_024;

/// The followers of each local primary.
#[derive(Default)]
pub struct Confirmations {
    shards: Mutex<BTreeMap<ShardKey, Entry>>,
    pub(super) heartbeats: Heartbeats,
    waits: Arc<AtomicU64>,
}

struct Entry {
    shard: Weak<IndexShard>,
    history: HistoryId,
    followers: Arc<ShardFollowers>,
}

/// The followers of one primary.
#[derive(Debug, Default)]
pub struct ShardFollowers {
    links: watch::Sender<Vec<Link>>,
    /// May be locked while `links` is borrowed, but not the other way round.
    waits: Mutex<Waits>,
    /// See [`Confirmations::waits`].
    waits_of_node: Arc<AtomicU64>,
}

/// The latest stream of one follower index. The entry outlives the stream, because the confirmed
/// operations are still on the follower's disk.
#[derive(Clone, Debug)]
pub struct Link {
    /// The follower.
    pub follower: FollowerIndex,
    /// The checkpoint that it has confirmed.
    pub confirmed: SeqNo,
    /// Whether its stream is open.
    pub is_open: bool,
    /// When its last message arrived.
    pub heard: Instant,
    heartbeat: Arc<Heartbeat>,
    /// Makes the stream send a response.
    prompt: Arc<Notify>,
    /// Tells the stream that a later one has taken its place.
    replaced: Arc<Notify>,
    /// Distinguishes this stream from earlier ones of the same follower.
    stream: u64,
}

/// A follower that is waited for.
#[derive(Clone, Copy, Debug)]
pub enum Awaited<'a> {
    /// A synchronous follower, with the key of its part.
    Part(&'a str, &'a FollowerPart),
    /// Any index in the cluster with this name or UUID.
    Cluster(&'a str),
    /// Any follower.
    Any,
}

#[derive(Debug, Default)]
struct Waits {
    /// By the key of a part: when a request first found it disconnected.
    missed: BTreeMap<String, Instant>,
    /// By the key of a part: the oldest and the newest unconfirmed operation that a write has
    /// waited for, and since when.
    unconfirmed: BTreeMap<String, [(SeqNo, Instant); 2]>,
    stats: WaitStats,
}

/// Statistics of writes that wait for followers. The items of one request for one shard count as
/// one write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitStats {
    /// Writes that wait now.
    pub waiting: u64,
    /// Waits that have ended.
    pub count: u64,
    /// How long those took together.
    pub time: Duration,
}

impl Confirmations {
    /// Returns the followers of a local primary.
    pub fn of(&self, shard: &Arc<IndexShard>) -> Arc<ShardFollowers> {
        let key = (shard.shard_id().index_uuid.clone(), shard.shard_id().shard);
        let history = shard.history().history;
        let mut shards = self.shards.lock();
        if let Some(entry) = shards
            .get(&key)
            .filter(|entry| entry.shard.as_ptr() == Arc::as_ptr(shard) && entry.history == history)
        {
            return Arc::clone(&entry.followers);
        }
        let followers = Arc::new(ShardFollowers {
            waits_of_node: Arc::clone(&self.waits),
            ..ShardFollowers::default()
        });
        shards.retain(|_, entry| entry.shard.strong_count() > 0);
        // A late caller with a closed copy must not displace the copy that has replaced it.
        if !shard.is_closed() {
            shards.insert(
                key,
                Entry {
                    shard: Arc::downgrade(shard),
                    history,
                    followers: Arc::clone(&followers),
                },
            );
        }
        followers
    }

    /// How often a write on this node has been found waiting for a synchronous follower.
    pub fn waits(&self) -> u64 {
        self.waits.load(Ordering::SeqCst)
    }
}

impl Link {
    /// Whether the stream is open, and the heartbeats of a synchronous follower arrive.
    pub fn is_heard(&self) -> bool {
        self.is_open && elapsed(self.alive()) < SILENCE_MAX
    }

    /// When the stream was last known to be alive.
    fn alive(&self) -> Instant {
        if self.is_open {
            self.heartbeat.heard()
        } else {
            self.heard
        }
    }

    /// Makes the follower send a message on this stream, which it does after every response.
    pub fn ask_for_message(&self) {
        self.prompt.notify_one();
    }
}

impl Awaited<'_> {
    /// Whether the confirmations of a link count.
    pub fn counts(&self, link: &Link) -> bool {
        match self {
            Awaited::Part(_, part) if part.state.holds_writes() => link.follower.is(&part.follower),
            Awaited::Part(cluster, _) | Awaited::Cluster(cluster) => link.follower.is_in(cluster),
            Awaited::Any => true,
        }
    }

    /// Returns the highest sequence number that it has confirmed.
    pub fn confirmed(&self, links: &[Link]) -> SeqNo {
        links
            .iter()
            .filter(|link| self.counts(link))
            .map(|link| link.confirmed)
            .max()
            .unwrap_or(SeqNo::NONE)
    }

    /// Whether it has a stream. Only synchronous followers send heartbeats.
    fn is_connected(&self, links: &[Link]) -> bool {
        links.iter().any(|link| {
            self.counts(link)
                && if matches!(self, Awaited::Part(..)) {
                    link.is_heard()
                } else {
                    link.is_open
                }
        })
    }

    /// Returns its name for an error.
    pub fn name(&self) -> &str {
        match self {
            Awaited::Part(key, part) => part.shown(key),
            Awaited::Cluster(cluster) => cluster,
            Awaited::Any => "any",
        }
    }
}

fn elapsed(since: Instant) -> Duration {
    clock::now().saturating_duration_since(since)
}

impl ShardFollowers {
    /// Returns a receiver that wakes at each message of a follower.
    pub fn watch(&self) -> watch::Receiver<Vec<Link>> {
        self.links.subscribe()
    }

    /// Registers a stream in place of earlier ones of the same follower, discards their
    /// confirmations, and tells them to end.
    ///
    /// # Errors
    /// The shard has too many followers.
    pub(super) fn connect(
        self: &Arc<Self>,
        follower: FollowerIndex,
        confirmed: SeqNo,
        heartbeat: Arc<Heartbeat>,
    ) -> Result<Connection> {
        let mut stream = None;
        let prompt = Arc::<Notify>::default();
        let replaced = Arc::<Notify>::default();
        self.links.send_modify(|links| {
            let next = links.iter().map(|link| link.stream + 1).max().unwrap_or(0);
            let is_full = links.len() >= LINKS_MAX;
            links
                .iter()
                .filter(|link| link.follower.is(&follower))
                .for_each(|link| link.replaced.notify_one());
            links.retain(|link| !link.follower.is(&follower) && (link.is_open || !is_full));
            if links.len() < LINKS_MAX {
                let heartbeat = Arc::clone(&heartbeat);
                let prompt = Arc::clone(&prompt);
                let replaced = Arc::clone(&replaced);
                links.push(Link {
                    follower,
                    confirmed,
                    is_open: true,
                    heard: heartbeat.hear(),
                    heartbeat,
                    prompt,
                    replaced,
                    stream: next,
                });
                stream = Some(next);
            }
        });
        let stream = stream.ok_or_else(|| Error::Rejected {
            reason: format!("[{LINKS_MAX}] indices follow this shard already"),
        })?;
        Ok(Connection {
            followers: Arc::clone(self),
            stream,
            opened: clock::now(),
            heartbeat,
            prompt,
            replaced,
        })
    }

    /// Returns for how long a follower has been known to be disconnected, or `None` if it is
    /// connected. For a synchronous follower this counts from the first request that missed it,
    /// otherwise from `began`.
    pub fn missed_for(
        &self,
        awaited: Awaited<'_>,
        links: &[Link],
        began: Instant,
    ) -> Option<Duration> {
        if awaited.is_connected(links) {
            return None;
        }
        let heard = links
            .iter()
            .filter(|link| awaited.counts(link))
            .map(Link::alive)
            .max();
        let Awaited::Part(key, _) = awaited else {
            return Some(elapsed(heard.map_or(began, |heard| heard.max(began))));
        };
        let mut waits = self.waits.lock();
        let missed = waits
            .missed
            .entry(key.to_owned())
            .or_insert_with(clock::now);
        if heard.is_some_and(|heard| heard > *missed) {
            *missed = clock::now();
        }
        Some(elapsed(*missed))
    }

    /// Records that a write waits for the part `key` to confirm `seq_no`.
    pub fn note_unconfirmed(&self, key: &str, seq_no: SeqNo, confirmed: SeqNo) {
        let new = (seq_no, clock::now());
        let mut waits = self.waits.lock();
        // Counted under the lock, so that a report that follows the count sees the wait.
        self.waits_of_node.fetch_add(1, Ordering::SeqCst);
        let Some([oldest, newest]) = waits.unconfirmed.get_mut(key) else {
            waits.unconfirmed.insert(key.to_owned(), [new, new]);
            return;
        };
        if oldest.0 <= confirmed {
            *oldest = if newest.0 > confirmed { *newest } else { new };
        }
        if newest.0 < seq_no {
            *newest = new;
        }
    }

    /// Returns how long the follower `key` has left an operation unconfirmed, even if the client of
    /// that write has timed out.
    pub fn unconfirmed_for(&self, key: &str, confirmed: SeqNo) -> Option<Duration> {
        let waits = self.waits.lock();
        waits
            .unconfirmed
            .get(key)?
            .iter()
            .find(|(seq_no, _)| *seq_no > confirmed)
            .map(|(_, since)| elapsed(*since))
    }

    /// Counts a waiting write until the guard is dropped.
    pub fn waiting(&self) -> Waiting<'_> {
        self.waits.lock().stats.waiting += 1;
        Waiting {
            followers: self,
            began: clock::now(),
        }
    }

    /// Returns the statistics of waits.
    pub fn stats(&self) -> WaitStats {
        self.waits.lock().stats
    }
}

/// An open stream. Dropping it marks the follower as disconnected.
pub(super) struct Connection {
    followers: Arc<ShardFollowers>,
    stream: u64,
    opened: Instant,
    pub(super) heartbeat: Arc<Heartbeat>,
    /// Notified when the stream must send a response.
    pub(super) prompt: Arc<Notify>,
    replaced: Arc<Notify>,
}

impl Connection {
    /// Records a message of the follower.
    pub(super) fn confirm(&self, confirmed: SeqNo) {
        self.change(|link| {
            (link.confirmed, link.heard) = (link.confirmed.max(confirmed), self.heartbeat.hear())
        });
    }

    /// Waits until the stream must end, because a later one has taken its place and its
    /// confirmations no longer count. The later one may come from a deposed primary of the
    /// follower, so the present primary has to open a new stream.
    pub(super) async fn wait_until_replaced(&self) {
        self.replaced.notified().await;
        clock::sleep(TURN_MIN.saturating_sub(elapsed(self.opened))).await;
    }

    fn change(&self, change: impl FnOnce(&mut Link)) {
        self.followers.links.send_if_modified(|links| {
            links
                .iter_mut()
                .find(|link| link.stream == self.stream)
                .map(change)
                .is_some()
        });
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.change(|link| (link.heard, link.is_open) = (link.alive(), false));
    }
}

/// A guard that counts one waiting write.
pub struct Waiting<'a> {
    followers: &'a ShardFollowers,
    began: Instant,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let stats = &mut self.followers.waits.lock().stats;
        stats.waiting -= 1;
        stats.count += 1;
        stats.time += elapsed(self.began);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::synchronous::PartState;

    fn west(index_uuid: &str) -> FollowerIndex {
        FollowerIndex {
            cluster_uuid: "w".into(),
            cluster_name: "west".into(),
            index: "i".into(),
            index_uuid: index_uuid.into(),
        }
    }

    fn confirmed(followers: &ShardFollowers, awaited: Awaited<'_>) -> i64 {
        awaited.confirmed(&followers.links.borrow()).0
    }

    #[test]
    fn a_new_stream_discards_the_confirmations_of_earlier_ones() {
        let followers = Arc::<ShardFollowers>::default();
        let old = followers
            .connect(west("a"), SeqNo(3), Arc::default())
            .unwrap();
        old.confirm(SeqNo(9));
        let new = followers
            .connect(west("a"), SeqNo(5), Arc::default())
            .unwrap();
        old.confirm(SeqNo(12));
        drop(old);
        assert_eq!(confirmed(&followers, Awaited::Any), 5);
        assert!(Awaited::Any.is_connected(&followers.links.borrow()));
        drop(new);
        assert_eq!(confirmed(&followers, Awaited::Cluster("west")), 5);
        assert!(!Awaited::Any.is_connected(&followers.links.borrow()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_ends_after_its_turn_when_its_follower_opens_another() {
        let followers = Arc::<ShardFollowers>::default();
        let connect = |index_uuid| {
            followers
                .connect(west(index_uuid), SeqNo(0), Arc::default())
                .unwrap()
        };
        let other = connect("b");
        let old = connect("a");
        let new = connect("a");
        let began = clock::now();
        assert!(
            clock::timeout(2 * TURN_MIN, old.wait_until_replaced())
                .await
                .is_some()
        );
        assert!(elapsed(began) >= TURN_MIN);
        for kept in [other, new] {
            assert!(
                clock::timeout(2 * TURN_MIN, kept.wait_until_replaced())
                    .await
                    .is_none()
            );
        }
    }

    #[test]
    fn another_index_of_the_cluster_does_not_stand_in_for_a_complete_follower() {
        let followers = Arc::<ShardFollowers>::default();
        let _other = followers
            .connect(west("b"), SeqNo(7), Arc::default())
            .unwrap();
        let part = |state, uuid| FollowerPart {
            state,
            follower: west(uuid),
            ..FollowerPart::default()
        };
        assert_eq!(
            confirmed(
                &followers,
                Awaited::Part("west", &part(PartState::Complete, "a"))
            ),
            -1
        );
        assert_eq!(
            confirmed(
                &followers,
                Awaited::Part("west", &part(PartState::Complete, ""))
            ),
            -1
        );
        assert_eq!(
            confirmed(
                &followers,
                Awaited::Part("west", &part(PartState::Complete, "b"))
            ),
            7
        );
        assert_eq!(
            confirmed(
                &followers,
                Awaited::Part("west", &part(PartState::Alone, "a"))
            ),
            7
        );
        assert_eq!(confirmed(&followers, Awaited::Cluster("south")), -1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_on_one_stream_keeps_the_others_of_its_route_heard() {
        let (shards, shared): ([Arc<ShardFollowers>; 3], Arc<Heartbeat>) = Default::default();
        let connect =
            |at: usize, heartbeat| shards[at].connect(west("a"), SeqNo(0), heartbeat).unwrap();
        let streams = [
            connect(0, Arc::clone(&shared)),
            connect(1, shared),
            connect(2, Arc::default()),
        ];
        let heard = || {
            shards
                .each_ref()
                .map(|shard| shard.links.borrow()[0].is_heard())
        };
        clock::sleep(SILENCE_MAX).await;
        assert_eq!(heard(), [false; 3]);
        streams[0].confirm(SeqNo(0));
        assert_eq!(heard(), [true, true, false]);
    }

    #[test]
    fn a_wait_counts_until_its_operation_is_confirmed() {
        let followers = ShardFollowers::default();
        assert!(followers.unconfirmed_for("west", SeqNo(0)).is_none());
        followers.note_unconfirmed("west", SeqNo(3), SeqNo(0));
        followers.note_unconfirmed("west", SeqNo(5), SeqNo(0));
        assert!(followers.unconfirmed_for("west", SeqNo(4)).is_some());
        assert!(followers.unconfirmed_for("west", SeqNo(5)).is_none());
        followers.note_unconfirmed("west", SeqNo(8), SeqNo(4));
        assert_eq!(
            followers.waits.lock().unconfirmed["west"].map(|(seq_no, _)| seq_no.0),
            [5, 8]
        );
    }
}
