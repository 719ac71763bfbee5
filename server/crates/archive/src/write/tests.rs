//! The decisions of the writer, on one index with one shard.

use super::bases::due;
use super::chain::{Chain, News};
use super::consistent_point::{Confirmed, View};
use super::draft::{Draft, NewBase};
use super::inheritance::inherit;
use super::requests::{Seen, SeenFork};
use super::retention::needed_from;
use crate::format::{
    Base, Block, Catalogue, Mark, Pack, Position, ShardLog, ShardPosition, Span, StoredBase,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::planted::{self, Bug};
use tandem_common::{
    AllocationId, HistoryId, IndexUuid, NodeId, PrimaryTerm, SeqNo, feature_level,
};
use tandem_indices::ShardKey;
use tandem_state::archive::{ArchiveConfig, KeyText};
use tandem_state::retired::{Retired, RetiredReason};
use tandem_state::{
    ClusterState, IndexMetadata, IndexOrigin, IndexRouting, IndexState, ShardMetadata,
};

const TERM: PrimaryTerm = PrimaryTerm(1);

/// A writer without a cluster or a repository. Each round takes a second.
#[derive(Default)]
struct Rig {
    chain: Chain,
    marks: Vec<Mark>,
    bases: BTreeMap<ShardKey, NewBase>,
    millis: i64,
    /// The version of the cluster state.
    version: u64,
    drops_packs: bool,
    is_inconsistent: bool,
    /// When the index was deleted. It is kept for the archive since.
    deleted_millis: Option<i64>,
}

fn config() -> ArchiveConfig {
    ArchiveConfig {
        repository: "r".into(),
        is_on: true,
        interval: Duration::from_secs(1),
        retention: Duration::from_secs(10),
        kept_until_millis: 0,
        check_every: None,
        key: KeyText(String::new()),
        encrypt: false,
        timeline: None,
    }
}

fn delete(state: &mut ClusterState, at_millis: i64) {
    let deleted = Retired {
        index: "a".into(),
        group: String::new(),
        reason: RetiredReason::Deleted,
        at_millis,
        leader: None,
        expires: true,
        aliases: BTreeMap::new(),
        awaits: Vec::new(),
        switch: None,
        awaits_archive: true,
        has_lost_writes: false,
    };
    state.retired.insert(key().0, Arc::new(deleted));
    Arc::make_mut(&mut state.archive).config = Some(config());

    let index = Arc::make_mut(state.indices.get_mut("a").unwrap());
    index.state = IndexState::Close;
    let routing = IndexRouting {
        index: "a".into(),
        shards: Vec::new(),
    };
    state.routing.insert(key().0, Arc::new(routing));
}

fn key() -> ShardKey {
    (IndexUuid("u".into()), 0)
}

/// A primary that continues the archive, and whose translog is not whole.
fn at(seq_no: i64) -> Seen {
    let checkpoint = ShardPosition {
        seq_no: SeqNo(seq_no),
        op_term: TERM,
    };
    let history = HistoryId("h".into());
    Seen {
        checkpoint,
        primary_term: TERM,
        history,
        continues: true,
        has_whole_log: false,
        is_settled: false,
        forks: Vec::new(),
        deleted_documents: None,
    }
}

fn state() -> ClusterState {
    let index = IndexMetadata {
        name: "a".into(),
        uuid: key().0,
        creation_date: 1,
        state: IndexState::Open,
        settings: Arc::default(),
        settings_version: 1,
        mapping: Arc::default(),
        aliases: BTreeMap::new(),
        aliases_version: 1,
        origin: IndexOrigin::Empty,
        shards: vec![ShardMetadata {
            primary_term: TERM,
            in_sync: [AllocationId("c".into())].into(),
            history: HistoryId("h".into()),
        }],
        rollover_info: BTreeMap::new(),
        own_filters: Vec::new(),
        shared_settings: Default::default(),
        overridden_values: Default::default(),
        stays_replicated: false,
    };
    ClusterState {
        indices: [("a".to_owned(), Arc::new(index))].into_iter().collect(),
        ..ClusterState::default()
    }
}

impl Rig {
    /// Begins with a mark that has the shard from its first operation up to number 9.
    fn begun() -> Self {
        let mut rig = Self::default();
        rig.round(Some(Seen {
            has_whole_log: true,
            ..at(9)
        }));
        rig
    }

    fn view(&self, seen: Option<Seen>) -> View {
        let seen = seen
            .map(|seen| (key(), (NodeId("n".into()), seen)))
            .into_iter()
            .collect();
        let mut state = ClusterState {
            version: self.version,
            feature_level: feature_level::ARCHIVE,
            ..state()
        };
        state.note_proposer(1);
        if let Some(at_millis) = self.deleted_millis {
            delete(&mut state, at_millis);
        }
        View {
            state: Arc::new(state),
            at_millis: self.millis,
            seen,
        }
    }

    /// Writes a mark, and returns why it lacks the index.
    fn round(&mut self, seen: Option<Seen>) -> Option<String> {
        self.millis += 1_000;
        let confirmed = Confirmed {
            view: self.view(seen),
            term: 1,
            is_consistent: !self.is_inconsistent,
        };
        let draft = Draft::new(&self.chain.catalogue, self.chain.newest, &confirmed.view)
            .with_deleted(&confirmed.view.state);
        let wanted = draft
            .wanted()
            .into_values()
            .flatten()
            .filter(|_| !self.drops_packs);
        let spans = wanted.map(|one| Span {
            index: one.shard.0,
            shard: 0,
            first: one.first,
            last: one.last,
            op_term: TERM,
            deletes: 0,
        });
        let block = Block {
            offset: 0,
            length: 0,
            sha256: String::new(),
            spans: spans.collect(),
        };
        let packs = vec![Pack {
            key: String::new(),
            blocks: vec![block],
        }];
        let news = News {
            catalogue: draft.finish(&packs, &self.bases),
            packs,
            events: Vec::new(),
            obstacle: "away".into(),
            may_be_floor: true,
            tag: 0,
        };
        let (mark, catalogue) = self.chain.next(&confirmed, &config(), news);
        self.chain.extend(&mark, catalogue);
        self.marks.push(mark);
        assert_eq!(
            self.read(self.marks.len()),
            *self.chain.catalogue,
            "a reader gets what the writer knows"
        );
        self.position()
            .lacks
            .as_ref()
            .map(|lack| lack.reason.clone())
    }

    /// Returns the catalogue of the mark with this number.
    fn read(&self, number: usize) -> Catalogue {
        let mut catalogue = Catalogue::default();
        self.marks[..number]
            .iter()
            .for_each(|mark| catalogue.apply(mark));
        catalogue
    }

    fn position(&self) -> &Position {
        &self.chain.catalogue.positions[&key().0]
    }

    fn log(&self) -> ShardLog {
        self.chain.catalogue.logs[&key().0][0].clone()
    }

    fn store_base(&mut self, checkpoint: i64) {
        let base = Base::Stored(StoredBase {
            record: "b".into(),
            checkpoint: SeqNo(checkpoint),
            bytes: 1,
            deleted_documents: None,
        });
        let log = ShardLog {
            base,
            since: self.marks.len() as u64 + 1,
            ..self.log()
        };
        self.bases.insert(
            key(),
            NewBase {
                replaces: self.log(),
                log,
            },
        );
    }
}

#[test]
fn a_mark_lacks_an_index_unless_it_has_all_that_its_primary_has_committed() {
    for (seen, drops_packs, expected) in [
        (Some(at(20)), false, None),
        (
            Some(at(20)),
            true,
            Some("has operations that are not in the archive yet"),
        ),
        (None, false, Some("has no active primary")),
        (Some(at(5)), false, Some("has no active primary")),
        (
            Some(Seen {
                primary_term: PrimaryTerm(0),
                ..at(20)
            }),
            false,
            Some("has no active primary"),
        ),
        (
            Some(Seen {
                continues: false,
                ..at(20)
            }),
            false,
            Some("waits for its base"),
        ),
        (
            Some(Seen {
                history: HistoryId("forked".into()),
                ..at(20)
            }),
            false,
            Some("waits for its base"),
        ),
    ] {
        let mut rig = Rig {
            drops_packs,
            ..Rig::begun()
        };
        assert_eq!(
            rig.round(seen.clone()),
            expected.map(|fault| format!("shard [0] {fault}")),
            "{seen:?}"
        );
        assert!(
            rig.position()
                .lacks
                .iter()
                .all(|lack| lack.whole_at == Some(rig.marks[0].id))
        );
    }
}

#[test]
fn a_shard_that_began_with_documents_counts_from_the_mark_that_covers_its_base() {
    let mut rig = Rig::default();
    assert!(rig.round(Some(at(9))).is_some());
    assert_eq!(due(&rig.chain.catalogue, &rig.view(None)).len(), 1);
    rig.store_base(15);
    assert!(
        rig.round(Some(at(12))).is_some(),
        "the base is above this mark"
    );
    assert_eq!(rig.round(Some(at(15))), None);
    assert!(due(&rig.chain.catalogue, &rig.view(None)).is_empty());
    assert_eq!(
        planted::with(Bug::BaseSkipped, || Rig::default().round(Some(at(9)))).is_none(),
        cfg!(debug_assertions)
    );
}

#[test]
fn a_base_of_a_history_that_the_shard_has_left_is_void() {
    let mut rig = Rig::begun();
    rig.store_base(9);
    assert!(
        rig.round(Some(Seen {
            history: HistoryId("restored".into()),
            ..at(20)
        }))
        .is_some()
    );
    assert_eq!(rig.log().base, Base::Awaited(None));
}

#[test]
fn only_a_silence_that_may_hide_something_is_a_gap() {
    for (silent_millis, seq_no, version, is_gap) in [
        (2_000, 20, 2, false),
        (9_000, 20, 0, true),
        (9_000, 9, 2, true),
        (900_000, 9, 0, false),
    ] {
        let mut rig = Rig::begun();
        rig.round(Some(at(9)));
        (rig.millis, rig.version) = (rig.millis + silent_millis, version);
        rig.round(Some(at(seq_no)));
        assert_eq!(
            rig.marks[2].gap.as_ref().map(|gap| gap.from_millis),
            is_gap.then_some(2_000),
            "{silent_millis}"
        );
    }
}

#[test]
fn only_a_consistent_point_makes_a_time_restorable_or_lets_the_writer_rest() {
    let mut rig = Rig::begun();
    for (is_inconsistent, restorable_to) in [(true, 1_000), (true, 1_000), (false, 4_000)] {
        rig.is_inconsistent = is_inconsistent;
        rig.round(Some(at(20)));
        assert_eq!(
            rig.chain.progress().restorable_to_millis,
            Some(restorable_to)
        );
        assert_eq!(rig.chain.may_rest(Duration::from_secs(1)), !is_inconsistent);
    }
    assert!(
        !rig.chain.may_rest(Duration::from_secs(300)),
        "no mark names that interval"
    );
}

#[test]
fn what_the_floor_needs_does_not_expire_and_the_floor_has_every_index() {
    let mut rig = Rig::begun();
    for seq_no in 10..40 {
        if seq_no == 12 {
            rig.store_base(11);
        }
        rig.round(Some(at(seq_no)));
    }
    let floor = rig.chain.floor.unwrap();
    assert_eq!((floor.number, floor.is_full), (21, true));
    let catalogue = rig.read(21);
    assert_eq!(
        needed_from(&catalogue, floor),
        4,
        "the first pack above the base"
    );
    assert_eq!(
        planted::with(Bug::NeededPackExpired, || needed_from(&catalogue, floor)) > 4,
        cfg!(debug_assertions)
    );
    for _ in 0..40 {
        rig.round(None);
    }
    assert_eq!(
        rig.chain.floor.map(|floor| floor.number),
        Some(26),
        "the time without the index counts as one step"
    );
}

#[test]
fn a_deleted_index_that_cannot_be_read_keeps_nothing_from_expiring_and_is_archived_anew_if_it_returns()
 {
    let mut rig = Rig::begun();
    rig.deleted_millis = Some(rig.millis);
    for _ in 0..30 {
        assert!(rig.round(None).is_some());
    }
    let floor = rig.chain.floor.unwrap();
    assert!(floor.number > 15, "{floor:?}");
    assert_eq!(
        needed_from(&rig.read(floor.number as usize), floor),
        floor.number
    );
    assert_eq!(rig.chain.progress().restorable_to_millis, Some(rig.millis));

    assert_eq!(
        rig.round(Some(Seen {
            has_whole_log: true,
            is_settled: true,
            ..at(20)
        })),
        None
    );
    assert_eq!(rig.log().since, 32);
    assert_eq!(rig.chain.catalogue.finished_deletions().count(), 1);
}

#[test]
fn a_clock_that_jumps_ahead_does_not_use_up_the_retention() {
    let mut rig = Rig::begun();
    for seq_no in 10..20 {
        rig.round(Some(at(seq_no)));
    }
    rig.millis += 1_000_000_000;
    rig.round(Some(at(20)));
    assert_eq!(
        rig.chain.floor.map(|floor| floor.number),
        Some(6),
        "of the full marks 1, 6 and 11"
    );
}

/// Returns the writer of a promoted standby, whose parent has a base at operation 11 and ends at
/// operation 20.
fn promoted() -> Rig {
    let mut parent = Rig::begun();
    parent.store_base(11);
    parent.round(Some(at(20)));
    let mut rig = Rig::default();
    rig.chain.catalogue = Arc::new(inherit(
        &state(),
        "parent",
        parent.marks[1].id,
        &parent.chain.catalogue,
    ));
    rig
}

#[test]
fn a_promoted_primary_inherits_just_what_it_is_proven_to_share() {
    let fork = |seq_no: i64| SeenFork {
        parent: HistoryId("h".into()),
        last_shared: at(seq_no).checkpoint,
        is_retained: true,
    };
    let other_term = ShardPosition {
        seq_no: SeqNo(15),
        op_term: PrimaryTerm(7),
    };
    // The fork, whether the primary continues operation 20, and the ends of what is inherited;
    // `None` if it needs a base.
    for (fork, continues, expected) in [
        (fork(20), true, Some(vec![20])),
        (fork(25), true, Some(vec![20])),
        (fork(25), false, None),
        (fork(15), false, Some(vec![15])),
        (fork(11), false, Some(vec![])),
        (fork(10), false, None),
        (
            SeenFork {
                is_retained: false,
                ..fork(15)
            },
            false,
            None,
        ),
        (
            SeenFork {
                last_shared: other_term,
                ..fork(15)
            },
            false,
            None,
        ),
        (
            SeenFork {
                parent: HistoryId("unrelated".into()),
                ..fork(20)
            },
            true,
            None,
        ),
    ] {
        let mut rig = promoted();
        assert!(rig.round(None).is_some() && rig.log().is_provisional);
        let lack = rig.round(Some(Seen {
            history: HistoryId("promoted".into()),
            forks: vec![fork.clone()],
            continues,
            ..at(30)
        }));
        let ends: Vec<i64> = rig.log().inherited.iter().map(|part| part.last.0).collect();
        if lack.is_none() {
            assert_eq!(
                rig.marks[1].packs[0].spans().next().unwrap().first.0,
                ends.last().unwrap_or(&11) + 1
            );
            assert_eq!(rig.log().base_history().as_str(), "h");
        }
        assert_eq!(lack.is_none().then_some(ends), expected, "{fork:?}");
    }
}
