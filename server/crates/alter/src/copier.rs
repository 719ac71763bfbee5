//! Reads the feed of the old index, and sends it to the primaries of the new one.
//!
//! A batch is never sent twice. Any error ends the attempt, and the next one fences what may still
//! be under way.

use crate::primaries::{ApplyBatch, GetDocuments, GetTombstones};
use crate::sink::{Batch, places_alike};
use crate::{live_index, shape, submit};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_action::admin::put_mapping;
use tandem_action::ask::ask;
use tandem_action::write::staged::CopiedDocument;
use tandem_common::{Context, Error, ErrorKind, NodeId, Result, join_all, json};
use tandem_following::CcrServices;
use tandem_following::changes::shard::Limits;
use tandem_following::changes::{BeginFeed, ReadFeed, Start, ask_primaries};
use tandem_state::alter::Alter;
use tandem_state::command::alter::{AlterChange, AlterCommand};
use tandem_state::resolve::shard_of;
use tandem_state::{ClusterState, IndexMetadata};

/// The most changes and bytes of one round, over all shards.
pub(crate) const ROUND_CHANGES: usize = 4_000;
const ROUND_BYTES: usize = 4 << 20;
/// More refused documents fail the run, because the cluster state lists them.
const REFUSED_MAX: usize = 1_000;
/// How many of them one attempt tries again. They take turns.
const RETRIED_MAX: usize = 100;

/// Returns the id of the retention lease on the old index.
pub(crate) fn lease(alter: &Alter) -> String {
    format!("alter/{}", alter.target)
}

/// One attempt of the driver.
pub(crate) struct Copier<'a> {
    pub(crate) services: &'a CcrServices,
    pub(crate) context: &'a Context,
    pub(crate) alter: &'a mut Alter,
    pub(crate) old: Arc<IndexMetadata>,
    pub(crate) new: Arc<IndexMetadata>,
    /// Whether each round ends with all of the new index searchable.
    pub(crate) refreshes: bool,
}

/// What a round has done.
pub(crate) struct Round {
    pub(crate) changes: usize,
    /// At most this many were left when it read them.
    pub(crate) pending: u64,
}

impl Copier<'_> {
    pub(crate) async fn submit(&self, change: AlterChange) -> Result<Arc<ClusterState>> {
        let command = AlterCommand::Change {
            target: self.alter.target.clone(),
            revision: Some(self.alter.revision),
            change,
        };
        submit(self.services, self.context, command).await
    }

    /// Begins the feed, and copies the tombstones from before it, which keep late writes with
    /// external versions out.
    #[tandem_common::boxed]
    pub(crate) async fn begin(&mut self) -> Result<()> {
        let lease = lease(self.alter);
        let begin = |uuid, shard| BeginFeed(uuid, shard, Start::Snapshot, Some(lease.clone()));
        let positions = ask_primaries(self.services, self.context, &self.old, begin).await?;
        let is_alike = places_alike(&self.old, &self.new);
        for (shard, position) in (0..).zip(&positions) {
            let node = self.primary_node(&self.old, shard)?;
            let mut after = String::new();
            loop {
                let request = GetTombstones(self.old.uuid.clone(), shard, position.next - 1, after);
                let tombstones = ask(
                    self.services,
                    self.context,
                    &node,
                    request,
                    self.context.remaining(),
                )
                .await?;
                let Some(last) = tombstones.last() else { break };
                after = last.id.clone();
                let mut batches = self.empty_batches();
                // A tombstone does not know its routing.
                for batch in batches
                    .iter_mut()
                    .filter(|batch| !is_alike || batch.shard == shard)
                {
                    batch.documents.clone_from(&tombstones);
                }
                self.send(batches).await?;
            }
        }
        self.alter.progress.positions = positions;
        Ok(())
    }

    /// Moves the retention leases to the positions, which must be the committed ones.
    #[tandem_common::boxed]
    pub(crate) async fn renew_leases(&self) -> Result<()> {
        let limits = Limits { count: 1, bytes: 1 };
        let renew = |uuid, shard: u32| {
            ReadFeed(
                uuid,
                shard,
                self.alter.progress.positions[shard as usize],
                limits,
                Some(lease(self.alter)),
            )
        };
        ask_primaries(self.services, self.context, &self.old, renew).await?;
        Ok(())
    }

    /// Applies about `count` changes, and none after the operations `ends`.
    #[tandem_common::boxed]
    pub(crate) async fn round(&mut self, count: usize, ends: Option<&[i64]>) -> Result<Round> {
        let from = self.alter.progress.positions.clone();
        let read = |uuid, shard: u32| {
            let position = from[shard as usize];
            let left = ends.map_or(usize::MAX, |ends| {
                usize::try_from(ends[shard as usize] + 1 - position.next).unwrap_or(0)
            });
            ReadFeed(
                uuid,
                shard,
                position,
                Limits {
                    count: count.div_ceil(from.len()).min(left),
                    bytes: ROUND_BYTES / from.len(),
                },
                None,
            )
        };
        let pages = ask_primaries(self.services, self.context, &self.old, read).await?;
        let positions = pages.iter().map(|page| page.next).collect();
        let round = Round {
            changes: pages.iter().map(|page| page.changes.len()).sum(),
            pending: pages.iter().map(|page| page.pending).sum(),
        };
        let mut batches = self.empty_batches();
        let is_alike = places_alike(&self.old, &self.new);
        let mut copied = 0;
        for (shard, page) in (0u32..).zip(pages) {
            let mut seen = BTreeSet::new();
            let mut latest: Vec<_> = page
                .changes
                .into_iter()
                .rev()
                .filter(|change| seen.insert(change.id.clone()))
                .collect();
            while let Some(change) = latest.pop() {
                let is_first_copy = change.seq_no < from[shard as usize].next;
                copied += u64::from(is_first_copy);
                let document = CopiedDocument {
                    shard,
                    id: change.id,
                    routing: change.routing,
                    version: change.version,
                    source: change.source,
                };
                if is_first_copy || is_alike {
                    self.place(&mut batches, document);
                } else {
                    self.place_and_evict(&mut batches, document);
                }
            }
        }
        self.send(batches).await?;
        let progress = &mut self.alter.progress;
        progress.positions = positions;
        progress.copied += copied;
        progress.changes += round.changes as u64 - copied;
        Ok(round)
    }

    /// Applies the changes up to exactly the operations `ends`.
    #[tandem_common::boxed]
    pub(crate) async fn copy_up_to(&mut self, ends: &[i64]) -> Result<()> {
        while self
            .alter
            .progress
            .positions
            .iter()
            .zip(ends)
            .any(|(position, end)| position.next != end + 1)
        {
            if self.round(ROUND_CHANGES, Some(ends)).await?.changes == 0 {
                return Err(Error::ShardNotReady {
                    reason: "a primary has not committed its last operations yet".to_owned(),
                });
            }
        }
        Ok(())
    }

    /// Tries refused documents again: their pipeline, a limit or the other document of a collision
    /// may have changed.
    #[tandem_common::boxed]
    pub(crate) async fn retry_refused(&mut self) -> Result<()> {
        let refused = &self.alter.progress.refused;
        let Some(shard) = refused.first().map(|first| first.shard) else {
            return Ok(());
        };
        let ids = refused
            .iter()
            .filter(|one| one.shard == shard)
            .take(RETRIED_MAX)
            .map(|one| one.id.clone())
            .collect();
        let request = GetDocuments(self.old.uuid.clone(), shard, ids);
        let node = self.primary_node(&self.old, shard)?;
        let mut batches = self.empty_batches();
        for document in ask(
            self.services,
            self.context,
            &node,
            request,
            self.context.remaining(),
        )
        .await?
        {
            self.place_and_evict(&mut batches, document);
        }
        self.send(batches).await
    }

    /// Gives the new index the fields that the old one has gained.
    #[tandem_common::boxed]
    async fn carry_mapping(&mut self) -> Result<()> {
        let old = live_index(self.services, &self.alter.source)?;
        if old.mapping.version == self.alter.progress.mapping_version {
            return Ok(());
        }
        let changes: serde_json::Value = json::parse(self.alter.options.mappings.as_bytes())?;
        let mut wanted = shape::overlaid(
            old.mapping.to_json(),
            &changes.as_object().cloned().unwrap_or_default(),
        );
        let new = live_index(self.services, &self.alter.target)?;
        shape::drop_retyped(&mut wanted, &new.mapping.to_json());
        put_mapping::add_fields(self.services, self.context, &new, &wanted).await?;
        self.alter.progress.mapping_version = old.mapping.version;
        Ok(())
    }

    fn empty_batches(&self) -> Vec<Batch> {
        let batch = |shard| Batch {
            target: self.new.uuid.clone(),
            shard,
            revision: self.alter.revision,
            state_version: 0,
            documents: Vec::new(),
            elsewhere: Vec::new(),
            refreshes: self.refreshes,
        };
        (0..self.new.number_of_shards()).map(batch).collect()
    }

    fn place(&self, batches: &mut [Batch], document: CopiedDocument) {
        batches[shard_of(&self.new, &document.id, document.routing.as_deref()) as usize]
            .documents
            .push(document);
    }

    /// Also tells the other shards, of which one may have the document under an earlier routing.
    fn place_and_evict(&self, batches: &mut [Batch], document: CopiedDocument) {
        let shard = shard_of(&self.new, &document.id, document.routing.as_deref());
        for batch in batches.iter_mut().filter(|batch| batch.shard != shard) {
            batch.elsewhere.push(CopiedDocument {
                id: document.id.clone(),
                routing: None,
                source: None,
                ..document
            });
        }
        self.place(batches, document);
    }

    fn primary_node(&self, index: &IndexMetadata, shard: u32) -> Result<NodeId> {
        let inactive = || Error::UnavailableShards {
            reason: format!("[{}][{shard}] primary shard is not active", index.name),
        };
        self.services
            .cluster
            .state()
            .primary_node(&index.uuid, shard)
            .cloned()
            .ok_or_else(inactive)
    }

    #[tandem_common::boxed]
    async fn send(&mut self, mut batches: Vec<Batch>) -> Result<()> {
        self.carry_mapping().await?;
        batches.retain(|batch| {
            batch.refreshes || !batch.documents.is_empty() || !batch.elsewhere.is_empty()
        });
        let mut refused = self.alter.progress.refused.clone();
        if !refused.is_empty() {
            let sent: BTreeSet<_> = batches
                .iter()
                .flat_map(|batch| &batch.documents)
                .map(|one| (one.shard, one.id.as_str()))
                .collect();
            refused.retain(|one| !sent.contains(&(one.shard, one.id.as_str())));
        }
        let nodes = batches
            .iter()
            .map(|batch| self.primary_node(&self.new, batch.shard))
            .collect::<Result<Vec<_>>>()?;
        let state_version = self.services.cluster.state().version;
        let mut asked = Vec::new();
        for (batch, node) in batches.into_iter().zip(&nodes) {
            asked.push(ask(
                self.services,
                self.context,
                node,
                ApplyBatch(Batch {
                    state_version,
                    ..batch
                }),
                self.context.remaining(),
            ));
        }
        for response in join_all(asked).await {
            refused.extend(response?);
        }
        if refused.len() > REFUSED_MAX {
            // The positions stay before this round, so nothing is skipped even if the run should go
            // on.
            let room = REFUSED_MAX.saturating_sub(self.alter.progress.refused.len());
            self.alter
                .progress
                .refused
                .extend(refused.into_iter().rev().take(room));
            return Err(ErrorKind::TooManyRefused.because(format!(
                "the new index refuses more than [{REFUSED_MAX}] documents"
            )));
        }
        self.alter.progress.refused = refused;
        Ok(())
    }
}
