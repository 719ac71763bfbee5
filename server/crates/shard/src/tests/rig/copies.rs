//! A randomized fault simulation of three copies of one shard in one process.
//!
//! The test acts as the network and the cluster manager. It delays, duplicates and drops messages,
//! simulates power loss and process crashes, and rebuilds copies from files. It promotes any
//! in-sync copy without telling the old primary, which keeps running until it learns of the new
//! term. After every step, each copy is checked against the acknowledged writes and the other
//! copies.

use super::crash_states::cases_max;
use super::long_model::Dice;
use super::*;
use std::collections::VecDeque;
use std::future::Future;
use std::pin::pin;
use std::task::Poll;
use tandem_common::AllocationId;
use tandem_common::env::disk::Variant;
use tokio::task::JoinHandle;

/// One simulation run per seed.
const SEEDS: std::ops::Range<u64> = 0..24;

/// Steps per run.
const STEPS: usize = 160;

/// The number of copies.
const NODES: usize = 3;

/// The number of distinct document ids.
const IDS: u64 = 12;

/// The limit on in-flight messages per stream.
const IN_FLIGHT_MAX: usize = 5;

/// The limit on concurrent pending writes.
const WRITES_MAX: usize = 12;

/// The index of a copy in `World::copies`.
type Node = usize;

/// The role that a copy believes it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Belief {
    Nothing,
    Primary(u64),
    Replica(u64),
}

impl Belief {
    fn primary_term(self) -> u64 {
        match self {
            Belief::Nothing => 0,
            Belief::Primary(primary_term) | Belief::Replica(primary_term) => primary_term,
        }
    }
}

struct Copy {
    name: AllocationId,
    folder: TempDir,
    disk: TestDisk,
    shard: Arc<IndexShard>,
    belief: Belief,
}

/// A replication request from a primary.
#[derive(Clone, Debug)]
struct Message {
    from: Node,
    to: Node,
    name: AllocationId,
    primary_term: u64,
    previous: SeqNo,
    operations: Vec<LoggedOperation>,
    global: SeqNo,
}

/// A `match_log` request, which may be delivered again later.
#[derive(Clone, Debug)]
struct Question {
    to: Node,
    primary_term: u64,
    lineage: Lineage,
    end: SeqNo,
}

struct Stream {
    next: SeqNo,
    sent: VecDeque<Message>,
}

/// The identity of an operation: op term, document id and source.
type Named = (u64, String, Option<Bytes>);

struct Waiting {
    node: Node,
    outcome: JoinHandle<Result<Vec<(SeqNo, Named)>>>,
}

/// Event counts of a run.
#[derive(Clone, Copy, Debug, Default)]
struct Count {
    acknowledged: usize,
    refused: usize,
    promotions: usize,
    crashes: usize,
    cuts: u64,
    joined: usize,
    rebuilt: usize,
    fenced: usize,
}

struct World {
    seed: u64,
    place: TestStore,
    copies: Vec<Copy>,
    dice: Dice,
    /// The cluster manager's view: primary term, primary and in-sync set.
    primary_term: u64,
    primary: Node,
    in_sync: BTreeSet<Node>,
    streams: BTreeMap<(Node, Node), Stream>,
    /// Messages to deliver late: duplicates, and those in flight when their stream ended.
    late: Vec<Message>,
    asked: Vec<Question>,
    writes: Vec<Waiting>,
    acknowledged: BTreeMap<i64, Named>,
    texts: u64,
    incarnations: u64,
    count: Count,
}

fn named(operation: &LoggedOperation) -> Named {
    let Asked { id, source } = Asked::logged(operation);
    (operation.op_term.0, id, source)
}

/// Returns the operation at `seq_no` of a simulated remote leader. Deterministic.
fn of_leader(seq_no: i64) -> LoggedOperation {
    LoggedOperation {
        seq_no: SeqNo(seq_no),
        op_term: PrimaryTerm(seq_no as u64 / 17 * 1000 + 1),
        mapping_version: 0,
        operation_id: 0,
        version: seq_no + 1,
        id: (seq_no as u64 % IDS).to_string(),
        routing: None,
        fresh: false,
        kind: LoggedKind::Index {
            source: source(&seq_no.to_string()),
        },
    }
}

fn open_at(place: &TestStore, folder: &Path) -> OpenShard {
    OpenShard {
        path: folder.join("shard"),
        ..place.open_shard()
    }
}

impl World {
    async fn begin(seed: u64) -> Result<World, String> {
        let place = TestStore::new().with("index.translog.generation_threshold_size", "2kb");
        let place = if seed.is_multiple_of(3) {
            place.with("index.refresh_interval", "-1")
        } else {
            place
        };
        let mut copies = Vec::new();
        for node in 0..NODES {
            let folder = tempfile::tempdir().unwrap();
            let disk = TestDisk::install(folder.path()).unwrap();
            cover(folder.path());
            let shard =
                IndexShard::create(open_at(&place, folder.path()), HistoryId("history".into()))
                    .await
                    .unwrap();
            copies.push(Copy {
                name: AllocationId(format!("copy {node}")),
                folder,
                disk,
                shard,
                belief: Belief::Nothing,
            });
        }
        let mut world = World {
            seed,
            place,
            copies,
            dice: Dice(seed << 32),
            primary_term: 0,
            primary: 0,
            in_sync: BTreeSet::from([0, 1, 2]),
            streams: BTreeMap::new(),
            late: Vec::new(),
            asked: Vec::new(),
            writes: Vec::new(),
            acknowledged: BTreeMap::new(),
            texts: 0,
            incarnations: 0,
            count: Count::default(),
        };
        world.promote(0).await?;
        Ok(world)
    }

    /// Whether the operations come from another cluster.
    fn follows(&self) -> bool {
        self.seed % 4 == 3
    }

    fn any(&mut self) -> Node {
        self.dice.below(NODES as u64) as usize
    }

    fn shard(&self, node: Node) -> Arc<IndexShard> {
        self.copies[node].shard.clone()
    }

    /// Picks a copy that believes it is the primary, usually the real one.
    fn some_primary(&mut self) -> Option<(Node, u64)> {
        let node = if self.dice.below(4) == 0 {
            self.any()
        } else {
            self.primary
        };
        match self.copies[node].belief {
            Belief::Primary(primary_term) => Some((node, primary_term)),
            Belief::Nothing | Belief::Replica(_) => None,
        }
    }

    fn other(&mut self, node: Node) -> Node {
        (node + 1 + self.dice.below(NODES as u64 - 1) as usize) % NODES
    }

    /// Ends the matching streams. Their in-flight messages arrive late or never.
    fn cut_streams(&mut self, touches: impl Fn(Node, Node) -> bool) {
        for (_, stream) in self
            .streams
            .extract_if(.., |(from, to), _| touches(*from, *to))
        {
            self.late.extend(stream.sent);
        }
        while self.late.len() > 20 {
            let at = self.dice.below(self.late.len() as u64) as usize;
            self.late.swap_remove(at);
        }
    }

    fn write(&mut self) {
        let Some((node, _)) = self.some_primary() else {
            return;
        };
        if self.writes.len() >= WRITES_MAX {
            return;
        }
        let shard = self.shard(node);
        let count = 1 + self.dice.below(4);
        let follows = self.follows();
        let operations: Vec<WriteOperation> = (0..count).map(|_| self.operation()).collect();
        let writing = async move {
            if follows {
                let from = shard.stats().max_seq_no + 1;
                let operations: Vec<LoggedOperation> =
                    (from..from + count as i64).map(of_leader).collect();
                let reached = shard.append_replicated(operations.clone(), soon()).await?;
                let done = operations
                    .into_iter()
                    .filter(|operation| operation.seq_no <= reached);
                return Ok(done
                    .map(|operation| (operation.seq_no, named(&operation)))
                    .collect());
            }
            let asked: Vec<Asked> = operations.iter().map(Asked::new).collect();
            let parsed = operations
                .into_iter()
                .map(|operation| shard.parse_any(operation))
                .collect();
            let results = shard.write(parsed, soon()).await?;
            let done = asked
                .into_iter()
                .zip(results)
                .filter_map(|(asked, result)| {
                    let result = result.ok()?;
                    Some((result.seq_no, (result.op_term.0, asked.id, asked.source)))
                });
            Ok(done.collect())
        };
        #[expect(
            clippy::disallowed_methods,
            reason = "a test that waits for the outcome itself"
        )]
        let outcome = tokio::spawn(writing);
        self.writes.push(Waiting { node, outcome });
    }

    fn operation(&mut self) -> WriteOperation {
        self.texts += 1;
        let id = self.dice.below(IDS).to_string();
        match self.dice.below(4) {
            0 => delete(&id),
            _ => index(&id, &self.texts.to_string()),
        }
    }

    /// Records the results of finished writes.
    async fn note_answers(&mut self) -> Result<(), String> {
        for _ in 0..self.dice.below(8) {
            tokio::task::yield_now().await;
        }
        for waiting in std::mem::take(&mut self.writes) {
            if !waiting.outcome.is_finished() {
                self.writes.push(waiting);
                continue;
            }
            match waiting.outcome.await {
                Ok(Ok(results)) => {
                    for (SeqNo(seq_no), named) in results {
                        self.count.acknowledged += 1;
                        let before = self.acknowledged.insert(seq_no, named.clone());
                        must!(
                            before.is_none_or(|before| before == named),
                            "[{seq_no}] was acknowledged twice, differently"
                        );
                    }
                }
                Ok(Err(Error::ShardNotReady { .. } | Error::HistoryMismatch { .. })) => {
                    self.count.refused += 1
                }
                // Concurrent writes fetch the same range from the leader.
                Ok(Err(Error::IllegalState { .. })) if self.follows() => self.count.refused += 1,
                other => {
                    return Err(format!(
                        "a write on copy {} ends with {other:?}",
                        waiting.node
                    ));
                }
            }
        }
        Ok(())
    }

    /// Promotes an in-sync copy, as the cluster manager would. The other copies are not told yet.
    async fn promote(&mut self, node: Node) -> Result<(), String> {
        self.count.promotions += 1;
        self.primary_term += 1 + self.dice.below(2);
        self.primary = node;
        self.cut_streams(|from, _| from == node);
        let primary_term = PrimaryTerm(self.primary_term);
        let others = self
            .in_sync
            .iter()
            .filter(|other| **other != node)
            .map(|other| self.copies[*other].name.clone())
            .collect();
        let shard = self.shard(node);
        let activated = match self.follows() {
            true => shard.activate_follower(primary_term, &others).await,
            false => shard.activate_primary(primary_term, &others).await,
        };
        activated.map_err(|error| format!("promotion: {error}"))?;
        self.copies[node].belief = Belief::Primary(self.primary_term);
        Ok(())
    }

    async fn promote_any(&mut self) -> Result<(), String> {
        let at = self.dice.below(self.in_sync.len() as u64) as usize;
        let node = self.in_sync.iter().copied().nth(at).unwrap();
        self.promote(node).await
    }

    async fn ask(&mut self, question: Question) -> Result<Option<SeqNo>, String> {
        let Question {
            to,
            primary_term,
            lineage,
            end,
        } = question;
        let shard = self.shard(to);
        let before = self.shard(to).inner.log.cuts();
        let matched = shard
            .match_log(PrimaryTerm(primary_term), &lineage, end)
            .await;
        self.count.cuts += shard.inner.log.cuts() - before;
        match matched {
            Ok(matched) => Ok(Some(matched)),
            Err(Error::IllegalState { .. } | Error::ShardNotReady { .. })
                if self.copies[to].belief != Belief::Replica(primary_term) =>
            {
                self.count.fenced += 1;
                Ok(None)
            }
            Err(error) => Err(format!(
                "the match of copy {to} under term {primary_term}: {error}"
            )),
        }
    }

    /// Opens a stream from a primary to another copy, which thereby learns the primary term.
    async fn connect(&mut self, from: Node, to: Node) -> Result<(), String> {
        let Belief::Primary(primary_term) = self.copies[from].belief else {
            return Ok(());
        };
        self.cut_streams(|one, other| (one, other) == (from, to));
        let history = self.shard(from).history();
        if self.copies[to].belief.primary_term() < primary_term {
            self.cut_streams(|one, _| one == to);
            self.shard(to)
                .activate_replica(PrimaryTerm(primary_term))
                .await
                .map_err(|error| format!("copy {to} hears of {primary_term}: {error}"))?;
            self.copies[to].belief = Belief::Replica(primary_term);
        }
        let question = Question {
            to,
            primary_term,
            lineage: history.lineage,
            end: history.max_seq_no,
        };
        if self.asked.len() < 6 {
            self.asked.push(question.clone());
        }
        if let Some(matched) = self.ask(question).await? {
            self.shard(from).track_copy(&self.copies[to].name, matched);
            self.streams.insert(
                (from, to),
                Stream {
                    next: matched.next(),
                    sent: VecDeque::new(),
                },
            );
        }
        Ok(())
    }

    async fn send(&mut self, from: Node, to: Node) -> Result<(), String> {
        let Belief::Primary(primary_term) = self.copies[from].belief else {
            return Ok(());
        };
        let bytes_max = self.dice.below(1200) as usize;
        let shard = self.shard(from);
        let Some(stream) = self
            .streams
            .get_mut(&(from, to))
            .filter(|stream| stream.sent.len() < IN_FLIGHT_MAX)
        else {
            return Ok(());
        };
        let operations = shard
            .operations_for_copy(stream.next, bytes_max)
            .await
            .map_err(|error| format!("reading for a copy: {error}"))?;
        let previous = SeqNo(stream.next.0 - 1);
        stream.next = operations
            .last()
            .map_or(stream.next, |last| last.seq_no.next());
        let name = self.copies[to].name.clone();
        let global = shard.history().global_checkpoint;
        stream.sent.push_back(Message {
            from,
            to,
            name,
            primary_term,
            previous,
            operations,
            global,
        });
        Ok(())
    }

    /// Delivers one message. The response may be lost.
    async fn deliver(&mut self, message: Message) -> Result<(), String> {
        let Message {
            from,
            to,
            name,
            primary_term,
            previous,
            operations,
            global,
        } = message;
        if self.copies[to].name != name {
            return Ok(());
        }
        let shard = self.shard(to);
        let belief = self.copies[to].belief;
        let end = operations.last().map_or(previous, |last| last.seq_no);
        let answer = {
            let mut appending = pin!(shard.append_as_replica(
                PrimaryTerm(primary_term),
                previous,
                operations,
                global,
                soon()
            ));
            let first =
                std::future::poll_fn(|context| Poll::Ready(appending.as_mut().poll(context))).await;
            match first {
                Poll::Ready(answer) => answer,
                Poll::Pending => {
                    // Appended, and perhaps not durable yet.
                    self.check_copy(to)?;
                    if self.dice.below(8) == 0 {
                        self.cut_streams(|one, other| (one, other) == (from, to));
                        return Ok(());
                    }
                    appending.await
                }
            }
        };
        match answer {
            Ok(progress) => {
                must!(
                    belief == Belief::Replica(primary_term),
                    "copy {to}, which is {belief:?}, obeys term {primary_term}"
                );
                must!(
                    progress.local_checkpoint >= end,
                    "copy {to} answers {progress:?} to operations up to [{end}]"
                );
                if self.copies[from].belief == Belief::Primary(primary_term)
                    && self.dice.below(5) > 0
                {
                    self.shard(from)
                        .update_copy_checkpoint(&name, progress.local_checkpoint);
                }
                if self.dice.below(40) == 0 {
                    return self.crash(to).await;
                }
            }
            // An earlier message was lost, the term is stale, or the copy must be matched again.
            Err(Error::IllegalState { .. } | Error::ShardNotReady { .. }) => {
                self.count.fenced += usize::from(belief.primary_term() > primary_term);
                self.cut_streams(|one, other| (one, other) == (from, to));
            }
            Err(error) => {
                return Err(format!(
                    "copy {to} answers a message of term {primary_term}: {error}"
                ));
            }
        }
        Ok(())
    }

    /// Delivers the next message of a stream, or a delayed one. May queue a duplicate for later.
    async fn receive(&mut self, from: Node, to: Node) -> Result<(), String> {
        let late = !self.late.is_empty() && self.dice.below(6) == 0;
        let message = if late {
            let at = self.dice.below(self.late.len() as u64) as usize;
            Some(self.late.swap_remove(at))
        } else {
            self.streams
                .get_mut(&(from, to))
                .and_then(|stream| stream.sent.pop_front())
        };
        let Some(message) = message else {
            return Ok(());
        };
        if self.dice.below(5) == 0 {
            self.late.push(message.clone());
        }
        self.deliver(message).await
    }

    /// Sends and delivers several batches of operations from one copy to another.
    async fn pump(&mut self, from: Node, to: Node) -> Result<(), String> {
        for _ in 0..IN_FLIGHT_MAX {
            self.send(from, to).await?;
            while let Some(message) = self
                .streams
                .get_mut(&(from, to))
                .and_then(|stream| stream.sent.pop_front())
            {
                self.deliver(message).await?;
            }
        }
        Ok(())
    }

    /// The primary marks a copy in sync and reports that to the cluster manager.
    async fn join(&mut self, node: Node) -> Result<(), String> {
        let Belief::Primary(primary_term) = self.copies[self.primary].belief else {
            return Ok(());
        };
        if node == self.primary
            || primary_term != self.primary_term
            || !self.streams.contains_key(&(self.primary, node))
        {
            return Ok(());
        }
        let primary = self.primary;
        let shard = self.shard(self.primary);
        let name = self.copies[node].name.clone();
        let limit = Duration::from_millis(self.dice.below(3) * 100);
        let (came, pumped) = tokio::join!(shard.bring_in_sync(&name, limit), async {
            if limit.is_zero() {
                Ok(())
            } else {
                self.pump(primary, node).await
            }
        });
        pumped?;
        let known = self.copies[node].name == name
            && self.primary == primary
            && self.copies[primary].belief == Belief::Primary(primary_term);
        if came && known {
            self.count.joined += usize::from(self.in_sync.insert(node));
        }
        Ok(())
    }

    /// The primary asks the cluster manager to remove a copy from the in-sync set.
    fn fail_copy(&mut self, node: Node) {
        let Belief::Primary(primary_term) = self.copies[self.primary].belief else {
            return;
        };
        if node != self.primary && primary_term == self.primary_term {
            self.in_sync.remove(&node);
            self.shard(self.primary)
                .remove_copy(&self.copies[node].name);
        }
    }

    /// Simulates the death of a copy's process: its streams end and its pending writes get no
    /// response.
    async fn end_process(&mut self, node: Node) {
        self.cut_streams(|from, to| from == node || to == node);
        for waiting in self
            .writes
            .extract_if(.., |waiting| waiting.node == node)
            .collect::<Vec<_>>()
        {
            waiting.outcome.abort();
            let _ended = waiting.outcome.await;
        }
        self.copies[node].belief = Belief::Nothing;
    }

    async fn crash(&mut self, node: Node) -> Result<(), String> {
        self.count.crashes += 1;
        let mut replay = self.copies[node].disk.replay();
        replay.advance(replay.len());
        let variants = Variant::all(self.dice.below(1 << 30));
        let variant = variants[self.dice.below(variants.len() as u64) as usize];
        let folder = tempfile::tempdir().unwrap();
        replay.state(variant).write_to(folder.path()).unwrap();
        self.end_process(node).await;
        let disk = TestDisk::install(folder.path()).unwrap();
        cover(folder.path());
        let opened = IndexShard::open(open_at(&self.place, folder.path())).await;
        let shard = opened
            .map_err(|error| format!("copy {node} does not open after {variant:?}: {error}"))?;
        let copy = &mut self.copies[node];
        (copy.shard, copy.disk, copy.folder) = (shard, disk, folder);
        if node == self.primary {
            self.promote_any().await
        } else {
            Ok(())
        }
    }

    /// Rebuilds a copy that is not in sync from the primary's files and retained translog.
    async fn rebuild(&mut self, node: Node) -> Result<(), String> {
        if node == self.primary || self.in_sync.contains(&node) {
            return Ok(());
        }
        let Belief::Primary(_) = self.copies[self.primary].belief else {
            return Ok(());
        };
        self.count.rebuilt += 1;
        self.end_process(node).await;
        self.incarnations += 1;
        let source = self.shard(self.primary);
        let failed = |what: &str, error: Error| format!("rebuilding copy {node}, {what}: {error}");
        let lease = source
            .acquire_commit()
            .await
            .map_err(|error| failed("flush", error))?;
        let folder = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        cover(folder.path());
        let incoming = copy(&lease, folder.path()).await;
        let history = source.history();
        let path = folder.path().join("shard");
        let mut log = CopiedLog::create(
            &path,
            &history.lineage,
            history.lowest_retained,
            source.leases(),
        )
        .unwrap();
        let end = lease.checkpoint.max(SeqNo(
            history.global_checkpoint.0 - self.dice.below(3) as i64,
        ));
        while log.max_seq_no() < end {
            let operations = source
                .operations(log.max_seq_no().next(), 500)
                .await
                .map_err(|error| failed("log", error))?;
            log.append(
                operations
                    .into_iter()
                    .filter(|operation| operation.seq_no <= end)
                    .collect(),
            )
            .unwrap();
        }
        log.finish().map_err(|error| failed("log", error))?;
        let made = IndexShard::create_from_files(
            open_at(&self.place, folder.path()),
            lease.describe(),
            incoming,
        )
        .await;
        let shard = made.map_err(|error| failed("opening", error))?;
        must!(
            shard.history().lowest_retained == history.lowest_retained,
            "a rebuilt copy does not have the whole history"
        );
        source.remove_copy(&self.copies[node].name);
        let name = AllocationId(format!("copy {node}, again {}", self.incarnations));
        self.copies[node] = Copy {
            name,
            folder,
            disk,
            shard,
            belief: Belief::Nothing,
        };
        Ok(())
    }

    async fn step(&mut self) -> Result<(), String> {
        let from = self.some_primary().map_or(self.primary, |(node, _)| node);
        let to = self.other(from);
        match self.dice.below(100) {
            0..=24 => self.write(),
            25..=39 => self.send(from, to).await?,
            40..=59 => self.receive(from, to).await?,
            60..=66 => self.pump(from, to).await?,
            67..=77 => self.connect(from, to).await?,
            78..=81 => self.join(to).await?,
            82 | 83 => self.fail_copy(to),
            84 | 85 => self.promote_any().await?,
            86 => self.crash(from).await?,
            87 | 88 => self.crash(to).await?,
            89 => self.rebuild(to).await?,
            90 | 91 if !self.asked.is_empty() => {
                let at = self.dice.below(self.asked.len() as u64) as usize;
                let question = self.asked.swap_remove(at);
                self.ask(question).await?;
            }
            92 | 93 => self
                .shard(to)
                .flush()
                .await
                .map_err(|error| format!("flush: {error}"))?,
            94 | 95 => {
                let shard = self.shard(to);
                let global = shard.history().global_checkpoint;
                shard
                    .refresh_at(global, soon())
                    .await
                    .map_err(|error| format!("refresh: {error}"))?;
                must!(
                    shard.searcher().checkpoint >= global,
                    "copy {to} did not refresh up to [{global}]"
                );
            }
            _ => {
                let end = self.shard(from).history().max_seq_no;
                let shard = self.shard(from);
                let written = shard
                    .inner
                    .wait(soon(), "the log", |progress| progress.local >= end)
                    .await;
                written.map_err(|error| format!("the log of copy {from}: {error}"))?;
            }
        }
        self.note_answers().await
    }

    /// Checks the invariants of a single copy.
    fn check_copy(&self, node: Node) -> Result<(), String> {
        let shard = &self.copies[node].shard;
        must!(
            shard.failure().is_none(),
            "copy {node} has failed: {:?}",
            shard.failure()
        );
        // Read the checkpoints from lowest to highest, so that concurrent progress cannot fail the
        // comparisons.
        let refreshed = shard.searcher().checkpoint;
        let (local, global) = {
            let progress = shard.inner.progress.borrow();
            (progress.local, progress.global)
        };
        let end = shard.inner.log.max_seq_no();
        must!(
            refreshed <= global,
            "the index of copy {node} is at [{refreshed}], above its global checkpoint [{global}]"
        );
        must!(
            global <= local,
            "the global checkpoint [{global}] of copy {node} lies above its local one [{local}]"
        );
        must!(
            local <= end,
            "the local checkpoint [{local}] of copy {node} lies above its log's end [{end}]"
        );
        Ok(())
    }

    fn log_of(&self, node: Node) -> Result<(SeqNo, Vec<LoggedOperation>), String> {
        let log = &self.copies[node].shard.inner.log;
        let global = self.copies[node].shard.history().global_checkpoint;
        let found = log
            .read(SeqNo(0), log.max_seq_no(), usize::MAX)
            .map_err(|error| format!("the log of copy {node}: {error}"))?;
        Ok((
            global,
            found.into_iter().map(Arc::unwrap_or_clone).collect(),
        ))
    }

    fn check(&self) -> Result<(), String> {
        let mut logs = Vec::new();
        for node in 0..NODES {
            self.check_copy(node)?;
            logs.push(self.log_of(node)?);
        }
        for (node, (_, log)) in logs
            .iter()
            .enumerate()
            .filter(|(node, _)| self.in_sync.contains(node))
        {
            for (seq_no, expected) in &self.acknowledged {
                let held = log.get(*seq_no as usize).map(named);
                must!(
                    held.as_ref() == Some(expected),
                    "[{seq_no}] was acknowledged as {expected:?}, copy {node} has {held:?}"
                );
            }
        }
        for (node, (global, log)) in logs.iter().enumerate() {
            for (other, (other_global, other_log)) in logs.iter().enumerate().take(node) {
                let both = usize::try_from(global.min(other_global).0 + 1).unwrap();
                must!(
                    log[..both] == other_log[..both],
                    "copies {other} and {node} differ below [{both}], which is committed on both"
                );
            }
        }
        Ok(())
    }

    /// Connects all copies to the primary and replicates until they converge, then checks that they
    /// are equal.
    async fn heal(&mut self) -> Result<(), String> {
        let primary = self.primary;
        let deadline = soon();
        let mut others: Vec<Node> = (0..NODES).filter(|node| *node != primary).collect();
        for node in &others {
            self.connect(primary, *node).await?;
        }
        loop {
            for node in &others {
                if !self.streams.contains_key(&(primary, *node)) {
                    self.connect(primary, *node).await?;
                }
                self.pump(primary, *node).await?;
                self.join(*node).await?;
            }
            if self.primary != primary {
                // `deliver` can still inject a crash after a response.
                return Box::pin(self.heal()).await;
            }
            self.note_answers().await?;
            let end = self.shard(primary).history().max_seq_no;
            let level = |node: Node| self.copies[node].shard.history().global_checkpoint == end;
            if self.in_sync.len() == NODES && self.writes.is_empty() && (0..NODES).all(level) {
                break;
            }
            must!(clock::now() < deadline, "the copies do not become equal");
        }
        self.check()?;
        others.push(primary);
        let mut found: Vec<(Lineage, Vec<LoggedOperation>, Vec<Option<GetResult>>)> = Vec::new();
        for node in others {
            let shard = self.shard(node);
            shard
                .refresh_at(shard.history().max_seq_no, soon())
                .await
                .map_err(|error| format!("the last refresh: {error}"))?;
            let mut documents = Vec::new();
            for id in 0..IDS {
                documents.push(
                    shard
                        .get(&id.to_string(), false, soon())
                        .await
                        .map_err(|error| error.to_string())?,
                );
            }
            found.push((shard.history().lineage, self.log_of(node)?.1, documents));
        }
        must!(
            found.windows(2).all(|two| two[0] == two[1]),
            "the copies are not equal in the end"
        );
        Ok(())
    }
}

/// Runs one simulation. Returns its event counts or the first violation.
async fn live(seed: u64, steps: usize) -> Result<Count, String> {
    let mut world = World::begin(seed).await?;
    for step in 0..steps {
        let context = |detail: String| format!("seed {seed}, step {step}: {detail}");
        world.step().await.map_err(context)?;
        world.check().map_err(context)?;
    }
    world
        .heal()
        .await
        .map_err(|detail| format!("seed {seed}, in the end: {detail}"))?;
    Ok(world.count)
}

/// Runs one simulation per seed and returns the first violation.
pub(super) async fn search(seeds: std::ops::Range<u64>) -> Result<(), String> {
    let mut total = Count::default();
    for seed in seeds {
        let count = live(seed, cases_max(STEPS)).await?;
        total.acknowledged += count.acknowledged;
        total.refused += count.refused;
        total.promotions += count.promotions;
        total.crashes += count.crashes;
        total.cuts += count.cuts;
        total.joined += count.joined;
        total.rebuilt += count.rebuilt;
        total.fenced += count.fenced;
    }
    eprintln!("{total:?}");
    let Count {
        acknowledged,
        refused,
        promotions,
        crashes,
        cuts,
        joined,
        rebuilt,
        fenced,
    } = total;
    let all = [
        acknowledged,
        refused,
        promotions,
        crashes,
        usize::try_from(cuts).unwrap_or(0),
        joined,
        rebuilt,
        fenced,
    ];
    must!(
        all.iter().all(|count| *count > 0),
        "something never happened: {total:?}"
    );
    Ok(())
}

#[tokio::test]
async fn nightly_copies_agree_whatever_happens() {
    search(SEEDS)
        .await
        .unwrap_or_else(|detail| panic!("{detail}"));
}
