//! Plans a chain: the items of one run for one document, with an update among them.
//!
//! The document is read once. Each later item is planned from the expected result of the write
//! before it, its *predecessor*. The plan counts only if the predecessor is sequenced with that
//! result. Otherwise the chain *breaks*, and the run ends there.

use super::runs::PendingItem;
use super::update::{Planned, Planner};
use super::update_script::UpdateScripts;
use super::{DocumentAction, update_body};
use futures::StreamExt as _;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::KNN_DERIVED_SOURCE;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, budget};
use tandem_index::derived_source::round_vectors;
use tandem_index::stored_document::GetResult;
use tandem_shard::{Condition, IndexShard, WriteKind};
use tandem_state::IndexMetadata;

/// The documents of this many chains are read in one job of the blocking pool. A change of threads
/// costs as much as a read.
const CHAINS_PER_BATCH: usize = 64;
/// How many batches are under way at a time, so that a large bulk does not take the whole pool.
const BATCHES_MAX: usize = 2;
/// Beyond this many bytes, a batch is planned on the blocking pool. On a network thread it would
/// make the node miss its checks.
const INLINE_BYTES_MAX: usize = 256 << 10;
/// After this long, a job leaves its thread to the searches that wait for one.
const TIME_SLICE: Duration = Duration::from_millis(10);
/// A run holds every version of a document. Chains break when the items with a predecessor have
/// read this many bytes.
const CHAINED_BYTES_MAX: usize = 4 << 20;

/// A write from whose expected result later items are planned.
#[derive(Clone, Copy)]
pub(super) struct Predecessor {
    /// Its position in the request.
    pub(super) position: usize,
    /// The version that it is expected to give the document.
    pub(super) version: i64,
}

/// An item of a chain with its plan.
pub(super) struct Link {
    pub(super) pending: PendingItem,
    pub(super) predecessor: Option<Predecessor>,
    /// `None` if the item has to wait for the next run.
    pub(super) planned: Option<Result<Planned>>,
}

/// Plans the chains of one run.
pub(super) struct ChainPlanner {
    pub(super) index: Arc<IndexMetadata>,
    pub(super) shard: u32,
    pub(super) scripts: UpdateScripts,
    pub(super) chained_bytes: AtomicUsize,
}

struct Chain {
    items: VecDeque<PendingItem>,
    /// The document as it was read, or as `predecessor` is expected to leave it.
    document: Result<Option<GetResult>>,
    predecessor: Option<Predecessor>,
}

/// Chains that are planned on the same threads.
struct ChainBatch {
    chains: VecDeque<Chain>,
    links: Vec<Link>,
}

impl ChainPlanner {
    /// Reads the documents, and returns a link for each item, in any order.
    pub(super) async fn plan(
        self,
        shard: &IndexShard,
        chains: Vec<Vec<PendingItem>>,
        deadline: Instant,
    ) -> Vec<Link> {
        let planner = Arc::new(self);
        let batches = futures::stream::iter(chains)
            .chunks(CHAINS_PER_BATCH)
            .map(|chains| Arc::clone(&planner).plan_batch(shard, chains, deadline));
        batches.buffer_unordered(BATCHES_MAX).boxed().concat().await
    }

    async fn plan_batch(
        self: Arc<Self>,
        shard: &IndexShard,
        chains: Vec<Vec<PendingItem>>,
        deadline: Instant,
    ) -> Vec<Link> {
        let ids: Vec<String> = chains
            .iter()
            .map(|items| items[0].item.id.clone())
            .collect();
        let documents = shard.get_many(ids, deadline).await;
        let chains: VecDeque<Chain> = chains
            .into_iter()
            .zip(documents)
            .map(|(items, document)| Chain {
                items: items.into(),
                document,
                predecessor: None,
            })
            .collect();
        let batch = Arc::new(Mutex::new(ChainBatch {
            links: Vec::with_capacity(chains.len()),
            chains,
        }));

        let mut next_lane = self.advance(&mut batch.lock(), None);
        while let Some(lane) = next_lane {
            let planner = Arc::clone(&self);
            let shared = Arc::clone(&batch);
            let advanced = blocking::run_stoppable(lane, move || {
                Ok(planner.advance(&mut shared.lock(), Some(lane)))
            })
            .await;
            next_lane = advanced.unwrap_or_else(|error| {
                batch.lock().fail_rest(&error);
                None
            });
        }
        std::mem::take(&mut batch.lock().links)
    }

    /// Plans items on a thread of `lane`, or on a network thread. Returns the lane for the rest, if
    /// there is one.
    fn advance(&self, batch: &mut ChainBatch, lane: Option<Lane>) -> Option<Lane> {
        let until = clock::now() + TIME_SLICE;
        let mut bytes = 0;
        while let Some(chain) = batch.chains.front_mut() {
            let Some(pending) = chain.items.front() else {
                batch.chains.pop_front();
                continue;
            };

            let predecessor = chain.predecessor;
            let document_bytes = chain.found().map_or(0, |found| found.source.len());
            bytes += document_bytes
                + if let DocumentAction::Update(update) = &pending.item.action {
                    update.body.len()
                } else {
                    0
                };
            if lane.is_none() && bytes > INLINE_BYTES_MAX {
                return Some(Lane::Short);
            }
            if predecessor.is_some()
                && self
                    .chained_bytes
                    .fetch_add(document_bytes, Ordering::Relaxed)
                    > CHAINED_BYTES_MAX
            {
                chain.defer_rest(&mut batch.links);
                continue;
            }

            let plan = || {
                self.plan_item(pending, chain, lane)
                    .map(|planned| planned.map(|planned| self.with_stored_vectors(planned, chain)))
            };
            let Some(mut planned) = budget::guarded(plan).transpose() else {
                return Some(Lane::Requests);
            };

            // An `if_seq_no` cannot be checked before the predecessor has its sequence number.
            if predecessor.is_some() && matches!(planned, Err(Error::VersionConflict { .. })) {
                chain.defer_rest(&mut batch.links);
                continue;
            }

            let Some(pending) = chain.items.pop_front() else {
                continue;
            };
            let will_conflict = chain.found().is_some()
                && matches!(pending.item.action, DocumentAction::Create { .. });
            if let Ok(Planned::Write {
                kind,
                condition,
                routing,
                ..
            }) = &mut planned
            {
                if predecessor.is_some() && matches!(pending.item.action, DocumentAction::Update(_))
                {
                    // The predecessor has no sequence number yet. The sequencer checks its expected
                    // version instead.
                    *condition = Condition::None;
                }
                chain.expect_write(pending.position, kind, *condition, routing.clone());
            }
            batch.links.push(Link {
                pending,
                predecessor,
                planned: Some(planned),
            });

            if will_conflict {
                chain.defer_rest(&mut batch.links);
            }
            if lane.is_some() && clock::now() >= until {
                return lane;
            }
        }
        None
    }

    /// Rounds the vectors of a write as the shard will, if the response or a later item shows them.
    fn with_stored_vectors(&self, mut planned: Planned, chain: &Chain) -> Planned {
        if let Planned::Write {
            kind: WriteKind::Index { source } | WriteKind::Create { source },
            shown,
            ..
        } = &mut planned
            && (shown.is_some() || chain.items.len() > 1)
            && self.index.mapping.compact_vectors()
            && KNN_DERIVED_SOURCE.get(&self.index.settings)
            && let Some(rounded) = round_vectors(&self.index.mapping, source)
        {
            if let Some(shown) = shown {
                shown.source.clone_from(&rounded);
            }
            *source = rounded;
        }
        planned
    }

    /// Returns `None` for a script outside [`Lane::Requests`].
    fn plan_item(
        &self,
        pending: &PendingItem,
        chain: &Chain,
        lane: Option<Lane>,
    ) -> Result<Option<Planned>> {
        let item = &pending.item;
        let DocumentAction::Update(body) = &item.action else {
            let operation = item.clone().into_operation(0)?;
            return Ok(Some(Planned::Write {
                kind: operation.kind,
                condition: operation.condition,
                routing: operation.routing,
                shown: None,
            }));
        };

        let found = chain.document.clone()?;
        let update = update_body::parse_item(body, item.condition != Condition::None)?;
        if update.script.is_some()
            && (found.is_some() || update.scripted_upsert)
            && lane != Some(Lane::Requests)
        {
            return Ok(None);
        }
        Planner {
            index: &self.index,
            shard: self.shard,
            item,
            scripts: &self.scripts,
        }
        .plan(update, found)
        .map(Some)
    }
}

impl Chain {
    fn found(&self) -> Option<&GetResult> {
        self.document.as_ref().ok()?.as_ref()
    }

    /// Makes a write the predecessor of the remaining items. The version is wrong after a
    /// tombstone, which then breaks the chain.
    fn expect_write(
        &mut self,
        position: usize,
        kind: &WriteKind,
        condition: Condition,
        routing: Option<String>,
    ) {
        let before = self
            .predecessor
            .map(|predecessor| predecessor.version)
            .or(self.found().map(|found| found.version));
        let version = match condition {
            Condition::External(version)
            | Condition::ExternalOrEqual(version)
            | Condition::Copied(version) => version,
            Condition::Restored { version, .. } => version,
            Condition::Replayed { version, .. } if before == Some(version) => version,
            Condition::Replayed { version, .. } => {
                before.unwrap_or(0).saturating_add(1).max(version)
            }
            Condition::None | Condition::IfSeqNo { .. } => before.unwrap_or(0).saturating_add(1),
        };
        self.predecessor = Some(Predecessor { position, version });

        self.document = Ok(match kind {
            WriteKind::Index { source }
            | WriteKind::Create { source }
            | WriteKind::IndexNew { source } => Some(GetResult {
                version,
                seq_no: SeqNo::UNASSIGNED,
                op_term: PrimaryTerm(0),
                routing,
                source: source.clone(),
            }),
            WriteKind::Delete => None,
        });
    }

    fn defer_rest(&mut self, links: &mut Vec<Link>) {
        links.extend(self.items.drain(..).map(|pending| Link {
            pending,
            predecessor: None,
            planned: None,
        }));
    }
}

impl ChainBatch {
    fn fail_rest(&mut self, error: &Error) {
        let rest = self.chains.drain(..).flat_map(|chain| chain.items);
        self.links.extend(rest.map(|pending| Link {
            pending,
            predecessor: None,
            planned: Some(Err(error.clone())),
        }));
    }
}
