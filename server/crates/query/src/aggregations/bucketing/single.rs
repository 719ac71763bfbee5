//! The single-bucket aggregations `filter`, `missing` and `global`.

use crate::aggregations::answer::{Body, SingleBucket};
use crate::aggregations::buckets::Counts;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::filter::Filter;
use crate::aggregations::partial::{Partial, Single};
use crate::aggregations::presence::Presence;
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::Query;
use std::ops::Range;
use tandem_common::json::Params;
use tandem_common::{Error, Result};
use tantivy::DocId;

/// `filter`, `missing` or `global` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) enum SingleAggregation {
    Filter(Box<Query>),
    Missing(Box<ValuesParams>),
    Global,
}

impl SingleAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(kind: &str, params: Params<'_>) -> Result<Self> {
        match kind {
            "filter" => Ok(SingleAggregation::Filter(Box::new(Query::read(
                params.node,
            )?))),
            "missing" => {
                let values = ValuesParams::read(&params)?;
                params.finish()?;
                values.check_field()?;
                Ok(SingleAggregation::Missing(Box::new(values)))
            }
            _ => {
                params.finish()?;
                Ok(SingleAggregation::Global)
            }
        }
    }

    fn typed(&self) -> &'static str {
        match self {
            SingleAggregation::Filter(_) => "filter",
            SingleAggregation::Missing(_) => "missing",
            SingleAggregation::Global => "global",
        }
    }
}

/// The final reduce of a single-bucket aggregation.
///
/// # Errors
/// A sub-aggregation fails.
pub(super) fn finish_single(
    typed: &'static str,
    partial: Partial,
    subs: &Tree,
    reducing: &Reducing,
) -> Result<Body> {
    let single = match partial {
        Partial::Single(single) => single,
        _ => Single {
            doc_count: 0,
            subs: subs.nothing(),
        },
    };
    Ok(Body::Single(SingleBucket {
        typed,
        doc_count: single.doc_count,
        subs: subs.finish(single.subs, reducing)?,
    }))
}

impl Aggregation for SingleAggregation {
    fn queries(&self) -> Vec<&Query> {
        if let Self::Filter(query) = self {
            vec![query]
        } else {
            Vec::new()
        }
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let accepts = match self {
            SingleAggregation::Filter(query) => {
                Accepting::Filter(Box::new(Filter::new(query, &building.query)?))
            }
            SingleAggregation::Missing(values) => {
                match values.resolve("missing", Accepts::Anything, building)? {
                    Some(field) => {
                        Accepting::Missing(Box::new(Presence::new(field, &building.memory)))
                    }
                    None => Accepting::All,
                }
            }
            SingleAggregation::Global => match building.parent {
                None => Accepting::All,
                Some(parent) => {
                    let reason = format!(
                        "Aggregation [{}] cannot have a global sub-aggregation [{}]. Global aggregations can only be defined as top level \
                         aggregations",
                        parent.name, building.name
                    );
                    return Err(Error::AggregationExecution {
                        reason,
                        cause: None,
                    });
                }
            },
        };
        Ok(Box::new(SingleCollector {
            accepts,
            subs: Subs::new(subs, building)?,
            counts: Counts::default(),
            chosen: Chosen::default(),
            positions: Vec::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        finish_single(self.typed(), partial, subs, reducing)
    }

    fn sorts(&self) -> Sorts {
        Sorts::Single
    }

    fn is_global(&self) -> bool {
        matches!(self, SingleAggregation::Global)
    }
}

enum Accepting<'s> {
    All,
    Filter(Box<Filter<'s>>),
    Missing(Box<Presence>),
}

struct SingleCollector<'s> {
    accepts: Accepting<'s>,
    subs: Subs<'s>,
    counts: Counts,
    chosen: Chosen,
    positions: Vec<u32>,
}

impl Collector for SingleCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        match &mut self.accepts {
            Accepting::All => {}
            Accepting::Filter(filter) => filter.open(leaf)?,
            Accepting::Missing(presence) => presence.open(leaf)?,
        }
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        match &mut self.accepts {
            Accepting::All => {
                self.counts.add_batch(batch);
                return self.subs.collect(batch);
            }
            Accepting::Filter(filter) => filter.select(batch, &mut self.positions)?,
            Accepting::Missing(presence) => {
                self.positions.clear();
                presence.each(batch, &mut |at, values| {
                    if values == 0 {
                        self.positions.push(at as u32);
                    }
                })?;
            }
        }
        let accepted = self.chosen.select(batch, &self.positions);
        self.counts.add_batch(&accepted);
        self.subs.collect(&accepted)
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        match &self.accepts {
            Accepting::All => {
                self.counts.add(owning, u64::from(docs.end - docs.start));
                self.subs.collect_run(docs, owning)
            }
            Accepting::Missing(presence) if presence.is_full() => Ok(()),
            _ => self.collect_lists(docs, owning),
        }
    }

    fn is_sliceable(&self) -> bool {
        !matches!(&self.accepts, Accepting::Filter(filter) if !filter.is_sliceable())
            && self.subs.are_sliceable()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Single(Single {
            doc_count: self.counts.of(owning),
            subs: self.subs.take(owning)?,
        }))
    }
}
