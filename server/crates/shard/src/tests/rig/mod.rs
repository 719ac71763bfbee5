//! The crash rig: runs scripts on a recording disk, enumerates possible crash states, and injects
//! faults at every I/O call.
//!
//! - *What it is*: a [`Rig`] runs a script of writes, flushes, lease changes and role changes on a
//!   shard on a test disk. A [`Journal`] records what was acknowledged and when. Each state that a
//!   crash may leave is then opened and checked against the journal.
//! - *Types to know*: [`Rig`], [`Journal`], `scripts::SCRIPTS`.
//! - **Invariants**: a call counts as acknowledged from the position in the disk recording at which
//!   it returned, never earlier. Checks rely only on the journal, not on how the shard works.
//! - *How it fails*: it reports the script, the position, the crash variant and the difference.
//! - *How it is tested*: each bug that is planted by folder must be found by a test here.

/// Returns the formatted message as an error unless the condition holds.
macro_rules! must {
    ($holds:expr, $($text:tt)*) => {
        if !$holds {
            return Err(format!($($text)*));
        }
    };
}

mod copies;
mod crash_states;
mod faults;
mod flips;
mod long_model;
mod planted;
mod scripts;
mod share;

use super::follower::copy;
use super::*;
use std::collections::BTreeMap;
use tandem_common::env::disk::TestDisk;
use tandem_common::planted::cover;

/// A requested operation.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Asked {
    id: String,
    /// `None` for a deletion.
    source: Option<Bytes>,
}

/// An acknowledged operation.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Acknowledged {
    asked: Asked,
    version: i64,
    op_term: u64,
    /// The position in the disk recording when the call returned.
    position: usize,
}

/// A value, such as the lease set, with the positions at which the change to it began and was
/// acknowledged.
#[derive(Clone, Debug)]
struct Stage<T> {
    value: T,
    began: usize,
    acknowledged: Option<usize>,
}

/// The requests and acknowledgements of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    asked: Vec<Asked>,
    acknowledged: BTreeMap<i64, Acknowledged>,
    leases: Vec<Stage<BTreeMap<String, i64>>>,
    terms: Vec<Stage<u64>>,
    histories: Vec<Stage<String>>,
    /// Whether durability is `async`, so that an acknowledged write is guaranteed only after a
    /// later sync.
    asynchronous: bool,
    /// (position, last synced operation) of each sync.
    synced: Vec<(usize, i64)>,
    /// Truncated operations, each with the position from which its truncation is durable.
    cut: Vec<(usize, Asked)>,
}

impl<T: Clone + PartialEq> Stage<T> {
    /// Returns the values allowed after a crash at `position`: the last acknowledged one, and any
    /// whose change had begun since.
    fn possible(stages: &[Stage<T>], position: usize) -> Vec<T> {
        let last = stages
            .iter()
            .rposition(|stage| stage.acknowledged.is_some_and(|at| at <= position))
            .unwrap_or(0);
        stages
            .iter()
            .enumerate()
            .filter(|(at, stage)| *at >= last && stage.began <= position)
            .map(|(_, stage)| stage.value.clone())
            .collect()
    }
}

/// A shard on a test disk.
pub(crate) struct Rig {
    pub(super) place: TestStore,
    pub(super) disk: TestDisk,
    pub(super) shard: Option<Arc<IndexShard>>,
    pub(super) journal: Journal,
    pub(super) primary_term: u64,
    /// How long a write may take before its outcome counts as unknown.
    patience: Duration,
    mapping: Arc<Mapping>,
}

/// The primary term under which checks activate a copy.
const CHECK_TERM: u64 = 1 << 40;

impl Rig {
    /// Creates a rig with an empty folder and no store.
    pub(crate) fn new(settings: &[(&str, &str)]) -> Rig {
        let place = settings
            .iter()
            .fold(TestStore::new(), |place, (key, value)| {
                place.with(key, value)
            });
        let disk = TestDisk::install(place.path()).unwrap();
        cover(place.path());
        let asynchronous = settings.contains(&("index.translog.durability", "async"));
        let stage = |value| Stage {
            value,
            began: 0,
            acknowledged: Some(0),
        };
        let journal = Journal {
            leases: vec![stage(BTreeMap::new())],
            terms: vec![Stage {
                value: 0,
                began: 0,
                acknowledged: Some(0),
            }],
            histories: vec![Stage {
                value: "history".to_owned(),
                began: 0,
                acknowledged: Some(0),
            }],
            asynchronous,
            ..Journal::default()
        };
        Rig {
            place,
            disk,
            shard: None,
            journal,
            primary_term: 0,
            patience: Duration::from_secs(30),
            mapping: Arc::new(Mapping::default()),
        }
    }

    fn open_at(&self, folder: &Path) -> OpenShard {
        OpenShard {
            path: folder.join("shard"),
            mapping: self.mapping.clone(),
            ..self.place.open_shard()
        }
    }

    fn deadline(&self) -> Instant {
        clock::now() + self.patience
    }

    pub(super) fn shard(&self) -> Result<Arc<IndexShard>> {
        self.shard.clone().ok_or_else(|| Error::ShardNotReady {
            reason: "not open".into(),
        })
    }

    /// Creates an empty store with the history id `history`.
    pub(super) async fn create(&mut self) -> Result<()> {
        self.shard = Some(
            IndexShard::create(self.open_at(self.place.path()), HistoryId("history".into()))
                .await?,
        );
        Ok(())
    }

    pub(super) async fn primary(&mut self) -> Result<()> {
        self.primary_term += 1;
        let primary_term = self.primary_term;
        self.staged_term(primary_term, async |shard| {
            shard
                .activate_primary(PrimaryTerm(primary_term), &alone())
                .await
        })
        .await
    }

    pub(super) async fn follow(&mut self) -> Result<()> {
        self.primary_term += 1;
        let primary_term = self.primary_term;
        self.staged_term(primary_term, async |shard| {
            shard
                .activate_follower(PrimaryTerm(primary_term), &alone())
                .await
        })
        .await
    }

    pub(super) async fn open_for_writes(&mut self, history: &str, primary_term: u64) -> Result<()> {
        self.primary_term = primary_term;
        self.journal.histories.push(Stage {
            value: history.to_owned(),
            began: self.disk.position(),
            acknowledged: None,
        });
        let name = HistoryId(history.to_owned());
        self.staged_term(primary_term, async |shard| {
            shard
                .open_for_writes(name, PrimaryTerm(primary_term), &alone())
                .await
        })
        .await?;
        let position = self.disk.position();
        self.journal.histories.last_mut().unwrap().acknowledged = Some(position);
        Ok(())
    }

    async fn staged_term(
        &mut self,
        value: u64,
        change: impl AsyncFnOnce(&IndexShard) -> Result<()>,
    ) -> Result<()> {
        let shard = self.shard()?;
        self.journal.terms.push(Stage {
            value,
            began: self.disk.position(),
            acknowledged: None,
        });
        change(&shard).await?;
        self.journal.terms.last_mut().unwrap().acknowledged = Some(self.disk.position());
        Ok(())
    }

    fn note(journal: &mut Journal, asked: Asked, result: &WriteResult, position: usize) {
        let WriteResult {
            seq_no,
            op_term,
            version,
            ..
        } = *result;
        let acknowledged = Acknowledged {
            asked,
            version,
            op_term: op_term.0,
            position,
        };
        assert_eq!(
            journal.acknowledged.insert(seq_no.0, acknowledged),
            None,
            "[{seq_no}] was given twice"
        );
    }

    /// Writes a batch as one bulk.
    pub(super) async fn bulk(&mut self, operations: Vec<WriteOperation>) -> Result<()> {
        let shard = self.shard()?;
        let asked: Vec<Asked> = operations.iter().map(Asked::new).collect();
        let parsed = operations
            .into_iter()
            .map(|operation| shard.parse_any(operation))
            .collect();
        self.journal.asked.extend(asked.iter().cloned());
        let results = shard.write(parsed, self.deadline()).await?;
        let position = self.disk.position();
        for (asked, result) in asked.into_iter().zip(results) {
            if let Ok(result) = result {
                Self::note(&mut self.journal, asked, &result, position);
            }
        }
        Ok(())
    }

    pub(super) async fn write(&mut self, operation: WriteOperation) -> Result<()> {
        self.bulk(vec![operation]).await
    }

    /// Writes a document whose new fields are added to the mapping first.
    pub(super) async fn write_dynamic(&mut self, id: &str, text: &str) -> Result<()> {
        let shard = self.shard()?;
        let operation = operation(
            id,
            WriteKind::Index {
                source: text.to_owned().into(),
            },
            Condition::None,
        );
        let asked = Asked::new(&operation);
        let mut parsed = shard.parse(operation).unwrap();
        if let Some(update) = parsed.dynamic_update().cloned() {
            let rules = tandem_mapping::MappingRules::from_settings(&Settings::new());
            self.mapping = Arc::new(shard.mapping().merge(&update, &rules).unwrap());
            shard.set_mapping(self.mapping.clone());
            parsed = shard.parse(parsed.into_operation()).unwrap();
        }
        self.journal.asked.push(asked.clone());
        let result = shard
            .write(vec![parsed], self.deadline())
            .await?
            .pop()
            .unwrap()?;
        Self::note(&mut self.journal, asked, &result, self.disk.position());
        Ok(())
    }

    /// Appends operations from a leader.
    pub(super) async fn replicate(&mut self, operations: Vec<LoggedOperation>) -> Result<()> {
        let shard = self.shard()?;
        self.journal
            .asked
            .extend(operations.iter().map(Asked::logged));
        shard
            .append_replicated(operations.clone(), self.deadline())
            .await?;
        let position = self.disk.position();
        for operation in &operations {
            let entry = Acknowledged {
                asked: Asked::logged(operation),
                version: operation.version,
                op_term: operation.op_term.0,
                position,
            };
            self.journal
                .acknowledged
                .entry(operation.seq_no.0)
                .or_insert(entry);
        }
        Ok(())
    }

    /// Adds or renews a lease, or removes it if `retaining` is `None`. Records the resulting lease
    /// set.
    pub(super) async fn lease(&mut self, id: &str, retaining: Option<i64>) -> Result<()> {
        let shard = self.shard()?;
        let mut value = self.journal.leases.last().unwrap().value.clone();
        let had = value.contains_key(id);
        match retaining {
            Some(retaining) => value.insert(id.to_owned(), retaining),
            None => value.remove(id),
        };
        self.journal.leases.push(Stage {
            value,
            began: self.disk.position(),
            acknowledged: None,
        });
        match retaining {
            Some(retaining) if had => shard
                .renew_lease(id, SeqNo(retaining), "ccr")
                .await
                .map(|_| ())?,
            Some(retaining) => shard
                .add_lease(id, SeqNo(retaining), "ccr")
                .await
                .map(|_| ())?,
            None => shard.remove_lease(id).await?,
        }
        self.journal.leases.last_mut().unwrap().acknowledged = Some(self.disk.position());
        Ok(())
    }

    pub(super) async fn refresh(&mut self) -> Result<()> {
        self.shard()?.refresh().await
    }

    pub(super) async fn flush(&mut self) -> Result<()> {
        self.shard()?.flush().await
    }

    pub(super) async fn merge(&mut self) -> Result<()> {
        self.shard()?.force_merge(1).await
    }

    pub(super) async fn trim(&mut self) -> Result<()> {
        self.shard()?.trim_history().await
    }

    /// Drops the shard as in a process crash, and reopens it.
    pub(super) async fn restart(&mut self) -> Result<()> {
        self.shard = None;
        let deadline = soon();
        self.shard = Some(loop {
            match IndexShard::open(self.open_at(self.place.path())).await {
                Err(Error::ShardNotReady { .. }) if clock::now() < deadline => {
                    tokio::task::yield_now().await
                }
                other => break other?,
            }
        });
        Ok(())
    }

    /// Truncates the translog above the global checkpoint, as a copy does when it diverges from a
    /// new primary.
    pub(super) async fn truncate(&mut self) -> Result<()> {
        let shard = self.shard()?;
        let committed = shard.history().global_checkpoint;
        shard.truncate_above(committed).await?;
        let position = self.disk.position();
        let above = self.journal.acknowledged.split_off(&committed.next().0);
        self.journal.cut.extend(
            above
                .into_values()
                .map(|operation| (position, operation.asked)),
        );
        Ok(())
    }

    /// Treats every readable operation as acknowledged, including those whose write failed because
    /// of a fault.
    pub(super) async fn note_shown(&mut self) -> Result<()> {
        let shard = self.shard()?;
        let operations = shard
            .operations(shard.history().lowest_retained, usize::MAX)
            .await?;
        let position = self.disk.position();
        for operation in operations {
            let asked = Asked::logged(&operation);
            let shown = Acknowledged {
                asked,
                version: operation.version,
                op_term: operation.op_term.0,
                position,
            };
            self.journal
                .acknowledged
                .entry(operation.seq_no.0)
                .or_insert(shown);
        }
        Ok(())
    }

    pub(super) async fn close(&mut self) -> Result<()> {
        self.shard()?.close().await
    }

    /// Opens the folder left by a crash at `position`, and checks it against the journal.
    pub(crate) async fn check(&self, folder: &Path, position: usize) -> Result<(), String> {
        cover(folder);
        let shard = match IndexShard::open(self.open_at(folder)).await {
            Ok(shard) => shard,
            Err(error) => return Err(format!("it does not open: {error}")),
        };
        self.journal.check(&shard, position).await
    }
}

impl Asked {
    fn new(operation: &WriteOperation) -> Asked {
        let source = match &operation.kind {
            WriteKind::Index { source }
            | WriteKind::Create { source }
            | WriteKind::IndexNew { source } => Some(source.clone()),
            WriteKind::Delete => None,
        };
        Asked {
            id: operation.id.clone(),
            source,
        }
    }

    fn logged(operation: &LoggedOperation) -> Asked {
        let source = match &operation.kind {
            LoggedKind::Index { source } => Some(source.clone()),
            LoggedKind::Delete => None,
        };
        Asked {
            id: operation.id.clone(),
            source,
        }
    }
}

impl Journal {
    /// Records that operations up to `last` were visible at `position`, so they must survive any
    /// later crash.
    fn shown_until(&mut self, position: usize, last: i64) {
        self.synced.push((position, last));
    }

    /// For `async` durability: records that all operations acknowledged so far are durable from
    /// `position` on.
    fn synced_until(&mut self, position: usize) {
        let last = self.acknowledged.keys().next_back().copied();
        self.synced.extend(last.map(|last| (position, last)));
    }

    /// Returns the last operation that must survive a crash at `position`.
    fn last_guaranteed(&self, position: usize) -> Option<i64> {
        let synced = self
            .synced
            .iter()
            .filter(|(at, _)| *at <= position)
            .map(|(_, last)| *last)
            .max();
        let acknowledged = self
            .acknowledged
            .iter()
            .filter(|(_, operation)| operation.position <= position && !self.asynchronous);
        synced.max(acknowledged.map(|(seq_no, _)| *seq_no).max())
    }

    /// Counts the acknowledgements up to `position`. An identical crash state with the same count
    /// needs no second check.
    fn promises(&self, position: usize) -> usize {
        fn count<T>(stages: &[Stage<T>], position: usize) -> usize {
            stages
                .iter()
                .filter(|stage| stage.acknowledged.is_some_and(|at| at <= position))
                .count()
        }
        let operations = self
            .acknowledged
            .values()
            .filter(|operation| operation.position <= position)
            .count();
        let synced = self.synced.iter().filter(|(at, _)| *at <= position).count();
        operations
            + synced
            + count(&self.leases, position)
            + count(&self.terms, position)
            + count(&self.histories, position)
    }

    /// Returns the operations that `check` itself may write, so that a later check can accept them.
    fn after_a_check(&self) -> Vec<Asked> {
        let ids = self
            .asked
            .iter()
            .map(|asked| asked.id.clone())
            .chain(["first".to_owned()]);
        ids.map(|id| Asked {
            id,
            source: Some(source("after the crash")),
        })
        .collect()
    }

    /// Checks a shard that was opened after a crash at `position`.
    async fn check(&self, shard: &IndexShard, position: usize) -> Result<(), String> {
        let failed = |error: Error| format!("it answers with an error: {error}");
        let last = self.last_guaranteed(position);
        let history = shard.history();
        let end = history.max_seq_no.0;
        must!(
            last.is_none_or(|last| end >= last),
            "the log ends at [{end}], operation [{last:?}] was acknowledged"
        );
        must!(
            history.global_checkpoint.0 <= end,
            "the global checkpoint lies above the log"
        );
        let histories = Stage::possible(&self.histories, position);
        must!(
            histories.contains(&history.history.0),
            "it belongs to history [{}], not one of {histories:?}",
            history.history.0
        );
        let highest = shard.inner.log.highest_term().0;
        let terms = Stage::possible(&self.terms, position);
        must!(
            terms.iter().any(|primary_term| highest >= *primary_term),
            "it has seen term [{highest}], not one of {terms:?}"
        );
        let leases: BTreeMap<String, i64> = shard
            .leases()
            .into_iter()
            .map(|lease| (lease.id, lease.retaining_seq_no.0))
            .collect();
        let possible = Stage::possible(&self.leases, position);
        must!(
            possible.contains(&leases),
            "its leases are {leases:?}, not one of {possible:?}"
        );
        let lowest = history.lowest_retained.0;
        for (id, retaining) in &leases {
            must!(
                lowest <= *retaining,
                "the log begins at [{lowest}], lease [{id}] keeps [{retaining}]"
            );
        }
        let refreshed = shard.searcher().checkpoint.0;
        let global = history.global_checkpoint.0;
        must!(
            refreshed <= global,
            "the index is at [{refreshed}], above the global checkpoint [{global}]"
        );
        shard
            .activate_primary(PrimaryTerm(CHECK_TERM), &alone())
            .await
            .map_err(failed)?;
        let mut states: BTreeMap<String, (i64, i64, u64, Option<Bytes>)> = BTreeMap::new();
        for (seq_no, operation) in self.acknowledged.range(..lowest) {
            let state = (
                operation.version,
                *seq_no,
                operation.op_term,
                operation.asked.source.clone(),
            );
            states.insert(operation.asked.id.clone(), state);
        }
        must!(
            self.acknowledged.range(..lowest).count() as i64 == lowest,
            "operations below [{lowest}] were dropped unacknowledged"
        );
        let mut next = lowest;
        while next <= end {
            let operations = shard
                .operations(SeqNo(next), 1 << 20)
                .await
                .map_err(failed)?;
            must!(!operations.is_empty(), "the log has a gap at [{next}]");
            for operation in operations {
                must!(
                    operation.seq_no.0 == next,
                    "the log has [{}] where [{next}] should be",
                    operation.seq_no
                );
                let asked = Asked::logged(&operation);
                match self.acknowledged.get(&next) {
                    // Ignore later acknowledgements: at `position`, this sequence number may have
                    // held an operation that was then truncated.
                    Some(expected) if expected.position <= position => {
                        let same = expected.asked == asked && expected.version == operation.version;
                        must!(
                            same && expected.op_term == operation.op_term.0,
                            "[{next}] is {operation:?}, expected {expected:?}"
                        );
                    }
                    _ => must!(
                        self.asked.contains(&asked),
                        "[{next}] was never asked for: {operation:?}"
                    ),
                }
                let is_back = self
                    .cut
                    .iter()
                    .any(|(at, cut)| *at <= position && *cut == asked);
                must!(!is_back, "[{next}] was cut off and is back: {operation:?}");
                states.insert(
                    asked.id,
                    (operation.version, next, operation.op_term.0, asked.source),
                );
                next += 1;
            }
        }
        shard.refresh().await.map_err(failed)?;
        must!(
            shard.searcher().checkpoint.0 == end,
            "the index ends at [{}], the log at [{end}]",
            shard.searcher().checkpoint
        );
        for (id, (version, seq_no, op_term, source)) in &states {
            for realtime in [true, false] {
                let found = shard.get(id, realtime, soon()).await.map_err(failed)?;
                let found = found
                    .map(|found| (found.version, found.seq_no.0, found.op_term.0, found.source));
                let expected = source
                    .clone()
                    .map(|source| (*version, *seq_no, *op_term, source));
                must!(
                    found == expected,
                    "document [{id}] (realtime {realtime}) is {found:?}, expected {expected:?}"
                );
            }
        }
        let live = states.values().filter(|state| state.3.is_some()).count() as u64;
        must!(
            shard.stats().docs == live,
            "the index has [{}] documents, expected [{live}]",
            shard.stats().docs
        );
        // The shard must accept new writes. The version of a deleted document continues as long as
        // its tombstone is retained.
        let (id, before) = states
            .iter()
            .next()
            .map_or(("first", 0), |(id, state)| (id.as_str(), state.0));
        let written = shard
            .one(index(id, "after the crash"))
            .await
            .map_err(failed)?;
        must!(
            written.seq_no.0 == end + 1,
            "the next operation is [{}], not [{}]",
            written.seq_no,
            end + 1
        );
        let forgotten = states
            .get(id)
            .is_some_and(|state| state.3.is_none() && state.1 < lowest);
        must!(
            forgotten || written.version == before + 1,
            "the next version is [{}], not [{}]",
            written.version,
            before + 1
        );
        Ok(())
    }
}
