//! `children` and `parent`: follow a relation of the `join` field.
//!
//! Related documents may be in any segment. So collection only records the parent ids of each
//! bucket. The documents on the other side of the relation are visited when the first result is
//! taken.

use super::single::finish_single;
use crate::aggregations::answer::Body;
use crate::aggregations::buckets::Counts;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::memory::Memory;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::partial::{Partial, Single};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::filter::SegmentContext;
use crate::global_ordinals::{GlobalOrdinals, SegmentOrdinals};
use crate::query::join::{Bits, Join, bits_of};
use crate::query::parsing_at;
use crate::sort::keys::index_error;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::Params;
use tandem_index::columns::BLOCK;
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;

/// `children` or `parent` with the name of the child relation.
#[derive(Debug)]
pub(in crate::aggregations) struct JoinAggregation {
    leads_to_parent: bool,
    child: String,
}

impl JoinAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// No `type`, or another parameter.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &str,
        params: Params<'_>,
    ) -> Result<Self> {
        let mut child = None;
        for field in params.node.fields() {
            let (key, value) = field?;
            match (key, value.as_str()) {
                ("type", Some(text)) => child = Some(text.to_owned()),
                (_, Some(_)) => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unknown key for a VALUE_STRING in [{name}]: [{key}]."),
                    ));
                }
                (_, None) => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unexpected token {} in [{name}].", value.kind_name()),
                    ));
                }
            }
        }
        let missing = || {
            parsing_at(
                params.close(),
                format!("Missing [child_type] field for {kind} aggregation [{name}]"),
            )
        };
        Ok(JoinAggregation {
            leads_to_parent: kind == "parent",
            child: child.ok_or_else(missing)?,
        })
    }
}

impl Aggregation for JoinAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let shard = building.query.shard;
        let Some(join) = Join::to_children(shard, &self.child) else {
            return Ok(Box::new(Unmapped));
        };
        let parent = join.name_term(&join.parent);
        let child = join.name_term(&self.child);
        let (from, to) = if self.leads_to_parent {
            (child, parent)
        } else {
            (parent, child)
        };
        let ordinals = GlobalOrdinals::of(shard, &join.id_column)?;
        building
            .memory
            .take(ordinals.count as usize * size_of::<u32>())?;
        Ok(Box::new(JoinCollector {
            shard,
            from,
            to,
            last_bucket: vec![u32::MAX; ordinals.count as usize],
            ordinals,
            segment: None,
            links: Vec::new(),
            subs: Subs::new(subs, building)?,
            counts: Counts::default(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        finish_single(
            if self.leads_to_parent {
                "parent"
            } else {
                "children"
            },
            partial,
            subs,
            reducing,
        )
    }

    fn sorts(&self) -> Sorts {
        Sorts::Single
    }
}

struct JoinCollector<'s> {
    shard: &'s ShardSearcher,
    /// The relation names of the incoming documents, and of those to aggregate.
    from: Term,
    to: Term,
    ordinals: Arc<GlobalOrdinals>,
    /// The documents of the current segment that have the name `from`, and their parent ids.
    segment: Option<(Bits, SegmentOrdinals)>,
    /// Pairs of the global ordinal of a parent id and a bucket that has it.
    links: Vec<(u32, u32)>,
    /// The bucket that each ordinal was last linked to, which avoids most duplicate links.
    last_bucket: Vec<u32>,
    subs: Subs<'s>,
    counts: Counts,
    memory: Arc<Memory>,
}

impl JoinCollector<'_> {
    fn side(
        &self,
        leaf: SegmentContext<'_>,
        name: &Term,
    ) -> Result<Option<(Bits, SegmentOrdinals)>> {
        let Some(ordinals) = self.ordinals.open(self.shard, leaf.segment)? else {
            return Ok(None);
        };
        Ok(Some((
            bits_of(leaf.segment, name).map_err(index_error)?,
            ordinals,
        )))
    }

    /// Collects each document of the other side into the buckets that have its parent id.
    fn follow_links(&mut self) -> Result<()> {
        let mut links = std::mem::take(&mut self.links);
        let mut first_link = std::mem::take(&mut self.last_bucket);
        links.sort_unstable();
        links.dedup();
        for (position, (ordinal, _)) in links.iter().enumerate().rev() {
            first_link[*ordinal as usize] = position as u32;
        }
        let mut chosen = Chosen::default();
        for leaf in SegmentContext::all(self.shard) {
            let Some((docs, ordinals)) = self.side(leaf, &self.to)? else {
                continue;
            };
            self.subs.open(leaf)?;
            for first in (0..leaf.segment.max_doc()).step_by(BLOCK) {
                chosen.clear();
                for doc in docs
                    .within(first..first + BLOCK as u32)
                    .filter(|doc| !leaf.segment.is_deleted(*doc))
                {
                    let Some(ordinal) = ordinals.of(doc) else {
                        continue;
                    };
                    let following = links
                        .get(first_link[ordinal] as usize..)
                        .unwrap_or_default();
                    for (_, bucket) in following
                        .iter()
                        .take_while(|(linked, _)| *linked as usize == ordinal)
                    {
                        self.counts.add(*bucket, 1);
                        chosen.push_doc(doc, *bucket, Some(1.0));
                    }
                }
                self.subs.collect(&chosen.batch())?;
            }
        }
        Ok(())
    }
}

impl Collector for JoinCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.segment = self.side(leaf, &self.from)?;
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let Some((docs, ordinals)) = &self.segment else {
            return Ok(());
        };
        let before = self.links.len();
        for (at, doc) in batch
            .docs
            .iter()
            .enumerate()
            .filter(|(_, doc)| docs.has(**doc))
        {
            let bucket = batch.owning.of(at);
            if let Some(ordinal) = ordinals.of(*doc)
                && self
                    .last_bucket
                    .get_mut(ordinal)
                    .is_some_and(|last| std::mem::replace(last, bucket) != bucket)
            {
                self.links.push((ordinal as u32, bucket));
            }
        }
        self.memory
            .take((self.links.len() - before) * size_of::<(u32, u32)>())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        if !self.links.is_empty() {
            self.follow_links()?;
        }
        Ok(Partial::Single(Single {
            doc_count: self.counts.of(owning),
            subs: self.subs.take(owning)?,
        }))
    }
}
