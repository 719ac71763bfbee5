//! A leader shard that goes on working between any two requests, and a follower's store that checks
//! each write against it.
//!
//! The leader completes operations out of order, refreshes when it likes, has a lagging replica,
//! fails over with a rollback, refuses requests and answers some from no shard. The store fails in
//! the middle of a batch.

use super::super::sides::{
    Answer, Buckets, Hit, Leader, Missing, Poll, Primary, Range, Store, add, covers,
};
use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::{Error, Result};

pub(super) type Documents = BTreeMap<String, Hit>;

pub(super) struct Model(pub(super) RefCell<World>);

#[derive(Default)]
pub(super) struct World {
    random: u64,
    ids: u64,
    /// Of a hundred writes.
    deletes: u64,
    is_refreshing: bool,
    /// Whether the writes and the faults have ended.
    pub(super) is_calm: bool,
    /// By sequence number; an empty source is a delete. A shrunk index begins with several
    /// documents for each number.
    log: Vec<Vec<Hit>>,
    in_flight: BTreeSet<i64>,
    /// The end of the replica's translog.
    replicated: i64,
    checkpoint: i64,
    shown: Documents,
    shown_by_replica: Documents,
    node: u64,
    term: u64,
    pub(super) history: u64,
    /// Whether the statistics lack the commit, as those of a copy that is being deleted do.
    pub(super) hides_commit: bool,
    pub(super) store: Documents,
    /// The first promise that the follower has broken.
    pub(super) broken: Option<String>,
    pub(super) requests: u64,
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let mut world = Self {
            random: seed,
            replicated: -1,
            checkpoint: -1,
            ..Self::default()
        };
        world.ids = [3, 20, 80][world.below(3) as usize];
        world.deletes = [0, 20, 50][world.below(3) as usize];
        world.is_refreshing = world.below(4) > 0;
        let numbers = world.below(20);
        let sources = 1 + world.below(2) * 4;
        for seq_no in 0..numbers {
            let hits = (0..sources)
                .map(|source| world.hit(seq_no as i64, seq_no * sources + source, 1))
                .collect();
            world.log.push(hits);
        }
        world.settle();
        world
    }

    /// SplitMix64.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ (self.random >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % bound
    }

    fn hit(&mut self, seq_no: i64, id: u64, version: i64) -> Hit {
        Hit {
            seq_no,
            id: id.to_string(),
            routing: None,
            version,
            source: self.below(u64::MAX).to_string().into(),
        }
    }

    pub(super) fn max_seq_no(&self) -> i64 {
        self.log.len() as i64 - 1
    }

    /// The last operation on each document among those that `has` accepts.
    fn last_operations(&self, has: impl Fn(i64) -> bool) -> BTreeMap<&str, &Hit> {
        self.log
            .iter()
            .flatten()
            .filter(|hit| has(hit.seq_no))
            .map(|hit| (hit.id.as_str(), hit))
            .collect()
    }

    fn documents(&self, has: impl Fn(i64) -> bool) -> Documents {
        let live = self
            .last_operations(has)
            .into_values()
            .filter(|hit| !hit.source.is_empty());
        live.map(|hit| (hit.id.clone(), hit.clone())).collect()
    }

    fn refresh(&mut self) {
        self.shown = self.documents(|seq_no| !self.in_flight.contains(&seq_no));
    }

    /// Completes and replicates all operations, without a refresh.
    pub(super) fn settle(&mut self) {
        self.in_flight.clear();
        (self.replicated, self.checkpoint) = (self.max_seq_no(), self.max_seq_no());
    }

    /// Replaces every source, as a restore in place may.
    pub(super) fn restore(&mut self) {
        self.log
            .iter_mut()
            .flatten()
            .for_each(|hit| hit.source = "restored".into());
        self.history += 1;
    }

    fn write(&mut self) {
        let id = self.below(self.ids);
        let seq_no = self.max_seq_no() + 1;
        let version = 1 + self.below(5) as i64;
        let mut hit = self.hit(seq_no, id, version);
        if self.below(100) < self.deletes {
            hit.source.clear();
        }
        // Writes to one document take turns.
        if !self
            .in_flight
            .iter()
            .any(|other| self.log[*other as usize][0].id == hit.id)
        {
            self.log.push(vec![hit]);
            self.in_flight.insert(seq_no);
        }
    }

    fn fail_over(&mut self) {
        let kept =
            self.checkpoint + self.below((self.replicated - self.checkpoint + 1) as u64) as i64;
        self.log.truncate((kept + 1) as usize);
        self.settle();
        let refreshed = self.below((kept + 2) as u64) as i64 - 1;
        self.shown = self.documents(|seq_no| seq_no <= refreshed);
        self.shown_by_replica = self.shown.clone();
        // A node that restarts keeps its id.
        self.node += self.below(2);
        self.term += 1;
    }

    /// Lets some time pass.
    pub(super) fn work(&mut self) {
        for _ in 0..if self.is_calm { 0 } else { self.below(8) } {
            match self.below(200) {
                0 => self.fail_over(),
                1..70 => self.write(),
                70..150 if !self.in_flight.is_empty() => {
                    let place = self.below(self.in_flight.len() as u64) as usize;
                    let done = self.in_flight.iter().nth(place).copied().unwrap();
                    self.in_flight.remove(&done);
                }
                150..175 => {
                    self.checkpoint = self.replicated;
                    self.replicated = self
                        .in_flight
                        .first()
                        .map_or(self.max_seq_no(), |first| first - 1);
                }
                175..195 if self.is_refreshing => self.refresh(),
                195.. => self.shown_by_replica = self.documents(|seq_no| seq_no <= self.replicated),
                _ => {}
            }
        }
    }

    fn is_faulty(&mut self) -> bool {
        !self.is_calm && self.below(40) == 0
    }

    fn break_promise(&mut self, what: String) {
        self.broken.get_or_insert(what);
    }

    /// Checks that the store has each document whose last operation is at or below `checkpoint` as
    /// that operation left it.
    pub(super) fn check_through(&mut self, checkpoint: i64) {
        let last = self.last_operations(|_| true);
        let differs = |hit: &&&Hit| {
            hit.seq_no <= checkpoint
                && self.store.get(&hit.id) != Some(**hit).filter(|hit| !hit.source.is_empty())
        };
        if let Some(what) = last
            .values()
            .find(differs)
            .map(|hit| format!("{hit:?} is not applied at checkpoint {checkpoint}"))
        {
            self.break_promise(what);
        }
    }
}

impl Model {
    fn request(&self) -> Result<RefMut<'_, World>> {
        let mut world = self.0.borrow_mut();
        world.requests += 1;
        world.work();
        if world.is_faulty() {
            Err(Error::named("status_exception", 429, "refused"))
        } else {
            Ok(world)
        }
    }

    fn search<T: Default>(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        reduce: impl FnOnce(Vec<Hit>) -> T,
    ) -> Result<Answer<T>> {
        let mut world = self.request()?;
        if world.is_faulty() {
            return Ok(Answer {
                value: T::default(),
                is_complete: false,
                took: Duration::ZERO,
            });
        }
        let is_primary = match node {
            Some(node) => node == world.node.to_string(),
            None => world.below(2) == 0,
        };
        let shown = if is_primary {
            &world.shown
        } else {
            &world.shown_by_replica
        };
        let mut hits: Vec<Hit> = shown
            .values()
            .filter(|hit| covers(ranges, hit.seq_no))
            .cloned()
            .collect();
        hits.sort_by_key(|hit| hit.seq_no);
        Ok(Answer {
            value: reduce(hits),
            is_complete: true,
            took: Duration::ZERO,
        })
    }
}

fn buckets(numbers: impl Iterator<Item = i64>, interval: i64) -> Buckets {
    let mut buckets = Buckets::new();
    numbers.for_each(|number| add(&mut buckets, interval, number));
    buckets
}

impl Leader for Model {
    async fn poll(&self) -> Result<Poll> {
        let world = self.request()?;
        let node = world.node.to_string();
        let history = if world.hides_commit {
            String::new()
        } else {
            world.history.to_string()
        };
        Ok(Poll {
            node,
            history,
            checkpoint: world.checkpoint,
            max_seq_no: world.max_seq_no(),
            documents: 0,
        })
    }

    async fn primary(&self) -> Result<Primary> {
        self.request().map(|world| Primary {
            node: world.node.to_string(),
            term: world.term,
        })
    }

    async fn refresh(&self, node: &str) -> Result<()> {
        let mut world = self.request()?;
        if node == world.node.to_string() {
            world.refresh();
        }
        Ok(())
    }

    async fn read(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        size: usize,
    ) -> Result<Answer<Vec<Hit>>> {
        self.search(node, ranges, |hits| hits.into_iter().take(size).collect())
    }

    async fn count(&self, node: Option<&str>, range: Range) -> Result<Answer<u64>> {
        self.search(node, &[range], |hits| hits.len() as u64)
    }

    async fn histogram(
        &self,
        node: Option<&str>,
        ranges: &[Range],
        interval: i64,
    ) -> Result<Answer<Buckets>> {
        self.search(node, ranges, |hits| {
            buckets(hits.iter().map(|hit| hit.seq_no), interval)
        })
    }

    async fn pause(&self, _: u32) {
        self.0.borrow_mut().work();
    }
}

impl Store for Model {
    async fn histogram(&self, ranges: &[Range], interval: i64) -> Result<Buckets> {
        Ok(buckets(
            self.0
                .borrow()
                .store
                .values()
                .map(|hit| hit.seq_no)
                .filter(|origin| covers(ranges, *origin)),
            interval,
        ))
    }

    async fn index(&self, hits: &[Hit]) -> Result<()> {
        let mut world = self.0.borrow_mut();
        for hit in hits {
            if world.is_faulty() {
                return Err(Error::Timeout {
                    reason: "not stored".into(),
                });
            }
            if hit.seq_no > world.checkpoint || !world.log[hit.seq_no as usize].contains(hit) {
                world.break_promise(format!("{hit:?} can be undone, or was"));
            }
            if world
                .store
                .insert(hit.id.clone(), hit.clone())
                .is_some_and(|before| before.seq_no > hit.seq_no)
            {
                world.break_promise(format!("{hit:?} replaces a newer version"));
            }
        }
        Ok(())
    }

    async fn delete(&self, missing: &Missing) -> Result<()> {
        let mut world = self.0.borrow_mut();
        let is_missing =
            |hit: &&Hit| covers(&missing.ranges, hit.seq_no) && !missing.except.contains(&hit.id);
        let deleted: Vec<Hit> = world.store.values().filter(is_missing).cloned().collect();
        for hit in deleted {
            if world.is_faulty() {
                return Err(Error::Timeout {
                    reason: "not stored".into(),
                });
            }
            let deletes_it = |other: &Hit| {
                other.id == hit.id
                    && other.source.is_empty()
                    && (hit.seq_no..=world.checkpoint).contains(&other.seq_no)
            };
            if !world.log.iter().flatten().any(deletes_it) {
                world.break_promise(format!("{hit:?} is deleted although the leader has it"));
            }
            world.store.remove(&hit.id);
        }
        Ok(())
    }
}
