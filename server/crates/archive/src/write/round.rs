//! One round of the writer: it looks at the primaries, has their packs written, and then writes the
//! mark.
//!
//! A round that fails leaves nothing behind but objects that no mark names. The next one starts
//! over from the newest mark, with the same point from the [`Backlog`].

use super::backlog::{Backlog, Point};
use super::bases::Bases;
use super::chain::{Chain, News};
use super::consistent_point::{self, Confirmed, View, archived};
use super::definitions::{Collected, Collector};
use super::draft::{Draft, has_closed, number_after};
use super::events::{self, Deletes};
use super::flush::{Polled, Rounds};
use super::requests::{Advance, PackOrder, Place, Retain, Wanted, WritePack};
use super::retention::{Due, Expiry};
use super::timeline::{AHEAD_MILLIS_MAX, Opened, config_of};
use super::watch::Watch;
use super::{Job, call, commit, confirm};
use crate::format::keys::{self, HOUR_MILLIS};
use crate::format::{Catalogue, Key, Pack, Timeline, TimelineStore};
use crate::status::Progress;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::{Error, IndexUuid, NodeId, Result, SeqNo, join_all, log};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::command::archive::ArchiveCommand;
use tandem_state::{ClusterState, IndexMetadata};

/// How often an idle cluster writes a mark, which shows that its timeline is alive.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);
/// The size at which a pack takes no more operations.
const PACK_BYTES_MAX: usize = 32 << 20;
/// The same after a failure, so that a node does not compress its whole backlog again and again for
/// a repository that is away.
const TRIAL_BYTES_MAX: usize = 256 << 10;
/// How long a node may take for a pack.
const PACK_LIMIT: Duration = Duration::from_secs(60);
/// How often the nodes are told to move their leases.
const RETAIN_INTERVAL: Duration = Duration::from_secs(10);
/// How long they may take for that.
const RETAIN_LIMIT: Duration = Duration::from_secs(120);

/// How a round has ended.
pub(super) enum Outcome {
    /// The next one is due after the interval.
    Current,
    /// The next one is due at once.
    Behind,
    /// It has written a point that was taken before it began. The next one is due at once.
    Queued,
}

/// The writer of one timeline, for one term of the cluster manager.
pub(super) struct Writer {
    services: CcrServices,
    place: Place,
    record: Timeline,
    store: TimelineStore,
    key: Key,
    /// `None` once this node has been the cluster manager in another term, with perhaps another
    /// writer in between.
    term: Option<u64>,
    chain: Chain,
    collector: Collector,
    /// The definitions of the newest mark.
    definitions: Option<Collected>,
    deletes: Deletes,
    bases: Bases,
    expiry: Expiry,
    watch: Watch,
    /// When it last wrote a mark.
    written_at: Option<Instant>,
    /// Why no mark was written lately.
    obstacle: Option<String>,
    /// Why the last packs were not all written.
    pack_problem: Option<String>,
    /// The nodes that have failed to write their pack for the newest mark.
    failed_nodes: BTreeSet<NodeId>,
    retaining: Option<(Instant, Job<()>)>,
    /// The closed and deleted indices for which the last round has left work to the next.
    pub(super) opening: BTreeSet<IndexUuid>,
}

/// The packs of one round.
struct Written {
    packs: Vec<Pack>,
    outcome: Outcome,
    /// Why any is missing or incomplete.
    problem: Option<String>,
    failed_nodes: BTreeSet<NodeId>,
}

impl Writer {
    pub(super) fn new(services: CcrServices, (opened, record): (Opened, Timeline)) -> Self {
        let Opened {
            place,
            store,
            key,
            term,
            chain,
        } = opened;
        let definitions = Collected::of(&chain.catalogue, &key, &place.timeline);
        Self {
            collector: Collector::new(key.clone(), place.timeline.clone(), definitions.clone()),
            watch: Watch::new(number_after(chain.newest)),
            services,
            place,
            record,
            store,
            key,
            term: Some(term),
            chain,
            definitions,
            deletes: Deletes::default(),
            bases: Bases::default(),
            expiry: Expiry::default(),
            written_at: None,
            obstacle: None,
            pack_problem: None,
            failed_nodes: BTreeSet::new(),
            retaining: None,
            opening: BTreeSet::new(),
        }
    }

    /// Whether it may go on, rather than look for its timeline anew.
    pub(super) fn is_current(&self, state: &ClusterState) -> bool {
        let Some(config) = state.written_archive() else {
            return false;
        };
        let is_own = config
            .timeline
            .as_ref()
            .is_some_and(|current| current.id == self.place.timeline && current.ended.is_none());
        let is_there = state
            .snapshots
            .repository(&config.repository)
            .is_ok_and(|metadata| **metadata == self.place.metadata);
        let is_on_time = self
            .chain
            .newest
            .is_none_or(|newest| newest.at_millis <= clock::wall_millis() + AHEAD_MILLIS_MAX);
        let has_settings =
            config.repository == self.place.repository && config.key == self.key.text();
        self.term.is_some()
            && !self.must_leave()
            && is_own
            && is_there
            && is_on_time
            && has_settings
    }

    pub(super) fn must_leave(&self) -> bool {
        self.watch.must_leave
    }

    /// Returns the catalogue of the newest mark.
    pub(super) fn catalogue(&self) -> Arc<Catalogue> {
        Arc::clone(&self.chain.catalogue)
    }

    pub(super) fn progress(&self) -> Progress {
        let mut warning = self
            .pack_problem
            .clone()
            .or_else(|| self.bases.problem())
            .or_else(|| self.expiry.problem.clone());
        if warning.is_none() {
            warning = super::files::problem(&self.chain.catalogue);
        }
        let parent = self
            .record
            .parent
            .as_ref()
            .map(|parent| parent.timeline.clone());
        Progress {
            earlier_timeline: if self.chain.floor.is_none() {
                parent
            } else {
                None
            },
            timeline: Some(self.place.timeline.clone()),
            began_millis: Some(self.record.began_millis),
            missing_timeline: self.record.missing_timeline.clone(),
            warning,
            bases_running: self.bases.running(),
            ..self.chain.progress()
        }
    }

    #[tandem_common::boxed]
    pub(super) async fn round(&mut self, backlog: &mut Backlog) -> Result<Outcome> {
        let interval = config_of(&self.services.cluster.state())?.interval;
        if self.services.memory::<Rounds>().take_wants_present() {
            backlog.skip_unrequested();
        }
        let outcome =
            match backlog.next_due(self.chain.held_until_millis, clock::wall_millis(), interval) {
                Some(point) => self.archive_queued(backlog, point).await,
                None => self.archive_present(backlog).await,
            };
        self.obstacle = outcome.as_ref().err().map(ToString::to_string);
        outcome
    }

    #[tandem_common::boxed]
    async fn archive_present(&mut self, backlog: &mut Backlog) -> Result<Outcome> {
        let began = clock::now();
        // Before the state is read, and while no point is queued, so that the mappings of the next
        // mark cover these bases.
        self.bases.collect();
        backlog.begin_poll(&self.services);
        let survey = consistent_point::survey(&self.services, &self.chain.catalogue).await;
        let is_idle = self.is_idle(&survey).await?;
        if is_idle && self.written_at.is_some() {
            self.chain
                .note_held(survey.at_millis, survey.state.position());
        }
        // After a failure only a new mark shows that the repository is back, and replaces one that
        // has landed all the same.
        let is_recent = self.obstacle.is_none()
            && self
                .written_at
                .is_some_and(|at| clock::now() <= at + IDLE_INTERVAL);
        if is_idle && is_recent && self.chain.may_rest(config_of(&survey.state)?.interval) {
            self.services.memory::<Rounds>().end_poll(Polled::Taken);
            self.tend(&survey).await;
            return Ok(Outcome::Current);
        }
        let point = backlog
            .take(&self.services, &self.chain.catalogue, &survey)
            .await?;
        let outcome = self.write_oldest(backlog, &point.confirmed, began).await?;
        self.tend(&point.confirmed.view).await;
        Ok(outcome)
    }

    #[tandem_common::boxed]
    async fn archive_queued(&mut self, backlog: &mut Backlog, point: Point) -> Result<Outcome> {
        let began = clock::now();
        let mut confirmed = point.confirmed;
        let present = consistent_point::survey(&self.services, &self.chain.catalogue).await;
        consistent_point::revalidate(
            &self.services,
            &self.chain.catalogue,
            &mut confirmed.view,
            &present,
        )
        .await;
        debug_assert!(
            consistent_point::fits(&self.chain.catalogue, &confirmed.view, &present),
            "operations would be read from a former primary"
        );
        // A deposed cluster manager must not write its whole backlog.
        confirmed.term = confirm(&self.services).await?;
        self.write_oldest(backlog, &confirmed, began).await?;
        self.tend(&present).await;
        Ok(Outcome::Queued)
    }

    /// Writes the mark of the oldest point in `backlog`. The point stays for another mark if that
    /// can bring operations which this one lacks.
    async fn write_oldest(
        &mut self,
        backlog: &mut Backlog,
        confirmed: &Confirmed,
        began: Instant,
    ) -> Result<Outcome> {
        let services = self.services.clone();
        let outcome = backlog
            .during(&services, self.write_mark(confirmed))
            .await?;
        backlog.note_duration(clock::now().saturating_duration_since(began));
        if matches!(outcome, Outcome::Current)
            && let Some(point) = backlog.pop()
            && point.held_until_millis > self.chain.held_until_millis
        {
            self.chain
                .note_held(point.held_until_millis, confirmed.view.state.position());
        }
        Ok(outcome)
    }

    async fn is_idle(&mut self, survey: &View) -> Result<bool> {
        let definitions = self.collector.collect(&survey.state).await?;
        let draft = Draft::new(&self.chain.catalogue, self.chain.newest, survey)
            .with_deleted(&survey.state);
        if !draft.wanted().is_empty() {
            return Ok(false);
        }
        let mut catalogue = draft.finish(&[], &self.bases.stored);
        definitions.put_into(&mut catalogue);
        Ok(self.chain.has(&catalogue)
            && !self
                .chain
                .has_missed(survey, &catalogue, config_of(&survey.state)?.interval))
    }

    #[tandem_common::boxed]
    async fn write_mark(&mut self, confirmed: &Confirmed) -> Result<Outcome> {
        self.term = self.term.filter(|term| *term == confirmed.term);
        let view = &confirmed.view;
        let present = self.services.cluster.state();
        if !self.is_current(&present) {
            return Err(Error::IllegalState {
                reason: "the settings of the archive or the cluster manager have changed".into(),
            });
        }
        let definitions = self.collector.collect(&view.state).await?;
        let draft =
            Draft::new(&self.chain.catalogue, self.chain.newest, view).with_deleted(&present);
        let Written {
            packs,
            outcome,
            problem,
            failed_nodes,
        } = self.write_packs(draft.wanted(), view.at_millis).await;
        let mut catalogue = draft.finish(&packs, &self.bases.stored);
        definitions.put_into(&mut catalogue);
        self.pack_problem = problem;
        let mut events = events::of_indices(
            &self.chain.catalogue,
            &catalogue,
            &self.services.memory::<Rounds>().secured(),
        );
        events.extend(
            self.definitions
                .iter()
                .flat_map(|before| events::of_definitions(before, &definitions)),
        );
        let mut events: Vec<_> = events.into_iter().map(|kind| (kind, None)).collect();
        events.extend(self.deletes.events(
            &self.chain.catalogue,
            self.chain.newest,
            &packs,
            &view.state,
        ));
        let silence = if self.written_at.is_some() {
            "the repository or a node was slow"
        } else {
            "the archive was not running"
        };
        let obstacle = self.obstacle.clone().unwrap_or_else(|| silence.to_owned());
        let may_be_floor = !self.bases.renews_unchanged_shard(&catalogue);
        let news = News {
            catalogue,
            packs,
            events,
            obstacle,
            may_be_floor,
            tag: rng::next_u64() as u32,
        };
        let (mark, catalogue) = self.chain.next(confirmed, config_of(&present)?, news);
        if mark.id.is_full {
            self.watch.own.insert(mark.id);
        }
        self.store
            .write(&mark.id.key(&self.place.timeline), mark.clone())
            .await?;
        self.deletes.note(&self.chain.catalogue, &mark, &view.state);
        self.chain.extend(&mark, catalogue);
        super::pack_indices::write(&self.services, &self.store, self.chain.take_pack_index());
        (self.definitions, self.written_at) = (Some(definitions), Some(clock::now()));
        // The repository has taken the mark, so a pack that has failed may have met the end of an
        // outage.
        let has_new_failure = !failed_nodes.is_subset(&self.failed_nodes);
        self.failed_nodes = failed_nodes;
        Ok(if has_new_failure {
            Outcome::Behind
        } else {
            outcome
        })
    }

    /// Has each node write one pack.
    async fn write_packs(&self, wanted: BTreeMap<NodeId, Vec<Wanted>>, at_millis: i64) -> Written {
        let folder = keys::packs(
            &self.place.timeline,
            self.chain.time_for(at_millis).div_euclid(HOUR_MILLIS),
        );
        let mut asked = Vec::new();
        for (node, wanted) in &wanted {
            let key = keys::new_in(&folder, number_after(self.chain.newest));
            let bytes_max = if self.obstacle.is_some() || self.failed_nodes.contains(node) {
                TRIAL_BYTES_MAX
            } else {
                PACK_BYTES_MAX
            };
            let order = PackOrder {
                place: self.place.clone(),
                key,
                bytes_max,
                wanted: wanted.clone(),
            };
            asked.push(call(&self.services, node, WritePack(order), PACK_LIMIT));
        }
        let mut packs = Vec::new();
        let mut outcome = Outcome::Current;
        let mut problem = None;
        let mut failed_nodes = BTreeSet::new();
        let answers = join_all(asked).await;
        for (node, answer) in wanted.keys().zip(answers) {
            match answer {
                Ok(packed) => {
                    if packed.is_full {
                        outcome = Outcome::Behind;
                    }
                    problem = problem.or(packed.problem);
                    packs.extend(Some(packed.pack).filter(|pack| !pack.blocks.is_empty()));
                }
                Err(error) => {
                    problem = Some(error.to_string());
                    failed_nodes.insert(node.clone());
                }
            }
        }
        Written {
            packs,
            outcome,
            problem: problem.map(|problem| format!("operations were not written: {problem}")),
            failed_nodes,
        }
    }

    /// Does what follows from the newest mark. Nothing here fails the round.
    #[tandem_common::boxed]
    async fn tend(&mut self, view: &View) {
        let catalogue = &*self.chain.catalogue;
        let state = &view.state;
        self.bases.reconcile(
            &self.services,
            &self.place,
            (catalogue, number_after(self.chain.newest)),
            view,
        );
        if let Some(config) = state.written_archive() {
            let due = Due::of(self.chain.floor, catalogue, &self.record, config);
            self.expiry
                .reconcile(&self.services, &self.store, due, config.retention);
        }
        let closed = closed_and_lacking(state, catalogue);
        self.opening = closed
            .iter()
            .filter(|uuid| {
                state
                    .index_by_uuid(uuid)
                    .is_some_and(|index| is_opening(view, index))
            })
            .cloned()
            .collect();
        if closed != state.archive.kept_open
            && let Err(error) = commit(&self.services, ArchiveCommand::KeepOpen(closed)).await
        {
            log::debug!(%error, "the closed indices were not opened for the archive");
        }
        self.purge_deleted(view).await;
        self.retain(view);
        self.watch.reconcile(
            &self.services,
            &self.store,
            self.chain.floor,
            self.chain.catalogue.floors.first().copied(),
        );
    }

    /// Purges the deleted indices of which the newest mark has all. The next mark then tells a
    /// restore where to find them.
    async fn purge_deleted(&mut self, view: &View) {
        let catalogue = &self.chain.catalogue;
        for index in view.state.kept_for_archive() {
            let is_lacking = catalogue
                .positions
                .get(&index.uuid)
                .is_some_and(|position| position.lacks.is_some());
            if !is_lacking || is_opening(view, index) {
                self.opening.insert(index.uuid.clone());
            }
        }

        let finished: BTreeSet<IndexUuid> = catalogue.finished_deletions().cloned().collect();
        if !finished.is_empty()
            && let Err(error) = commit(&self.services, ArchiveCommand::PurgeDeleted(finished)).await
        {
            log::debug!(%error, "deleted indices that the archive has are purged later");
        }
    }

    /// Moves the leases up to the archive. Only a shard that it has caught up with gets a new one:
    /// a replica may not have what is further back.
    fn retain(&mut self, view: &View) {
        if let Some((at, job)) = &mut self.retaining
            && (clock::now() < *at + RETAIN_INTERVAL || job.ended().is_none())
        {
            return;
        }
        let mut by_node = BTreeMap::<NodeId, Vec<(ShardKey, SeqNo)>>::new();
        let mut behind = by_node.clone();
        for (uuid, shard, _, position) in self.chain.catalogue.shards() {
            let key = (uuid.clone(), shard);
            let Some((node, seen)) = view.seen.get(&key) else {
                continue;
            };
            if seen.checkpoint == position {
                by_node
                    .entry(node.clone())
                    .or_default()
                    .push((key, position.seq_no.next()));
            } else if seen.continues {
                behind
                    .entry(node.clone())
                    .or_default()
                    .push((key, position.seq_no.next()));
            }
        }
        let services = self.services.clone();
        let moving = async move {
            let asked: Vec<_> = by_node
                .iter()
                .map(|(node, shards)| call(&services, node, Retain(shards.clone()), RETAIN_LIMIT))
                .collect();
            let retained = join_all(asked).await;
            let asked: Vec<_> = behind
                .iter()
                .map(|(node, shards)| call(&services, node, Advance(shards.clone()), RETAIN_LIMIT))
                .collect();
            join_all(asked)
                .await
                .into_iter()
                .chain(retained)
                .collect::<Result<()>>()
        };
        self.retaining = Some((
            clock::now(),
            Job::spawn(&self.services, "archive-retain", moving),
        ));
    }
}

/// Returns the closed indices of which the archive does not have all yet.
fn closed_and_lacking(state: &ClusterState, catalogue: &Catalogue) -> BTreeSet<IndexUuid> {
    archived(state)
        .filter(|index| !state.is_replicable(index) && !has_closed(catalogue, index))
        .map(|index| index.uuid.clone())
        .collect()
}

/// Whether a closed index has all its primaries, and one of them has not yet told where it ends.
fn is_opening(view: &View, index: &IndexMetadata) -> bool {
    let has_told = |shard: u32| {
        let seen = view.seen.get(&(index.uuid.clone(), shard));
        let metadata = index.shards.get(shard as usize);
        seen.zip(metadata).is_some_and(|((_, seen), metadata)| {
            seen.is_settled && seen.primary_term == metadata.primary_term
        })
    };
    let has_primaries = (0..index.number_of_shards())
        .all(|shard| view.state.primary_node(&index.uuid, shard).is_some());
    has_primaries && !(0..index.number_of_shards()).all(has_told)
}
