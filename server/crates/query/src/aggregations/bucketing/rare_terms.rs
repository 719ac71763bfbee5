//! `rare_terms`: a bucket for each term that at most `max_doc_count` documents have.
//!
//! A term that is rare on one shard may be frequent on others. So shards also return their frequent
//! terms, without sub-aggregations.

use super::include::Include;
use super::included::Included;
use super::parameter_checks::whole;
use super::terms::keyed_row;
use crate::aggregations::answer::{Body, BucketList};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::Format;
use crate::aggregations::keys::Keys;
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Bucket, Buckets, Partial};
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use serde_json::Map;
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// The upper limit of `max_doc_count`.
const DOCUMENTS_MAX: i64 = 100;

/// `rare_terms` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct RareTermsAggregation {
    values: ValuesParams,
    max_doc_count: u64,
    include: Include,
}

impl RareTermsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let max_doc_count = whole(&params, "max_doc_count", |count| match count {
            ..=0 => Some(format!(
                "[max_doc_count] must be greater than 0. Found [{count}] in [{name}]"
            )),
            1..=DOCUMENTS_MAX => None,
            _ => Some(format!(
                "[max_doc_count] must be smallerthan {DOCUMENTS_MAX}in [{name}]"
            )),
        })?;
        // The false-positive rate of OpenSearch's cuckoo filter; the result here is exact.
        if params
            .double("precision")?
            .is_some_and(|precision| precision < 0.000_01)
        {
            return Err(params.refused(
                "precision",
                Error::illegal_argument("[precision] must be greater than 0.00001"),
            ));
        }
        let include = Include::read(&params)?;
        params.finish()?;
        values.check_field()?;
        Ok(RareTermsAggregation {
            values,
            max_doc_count: max_doc_count.unwrap_or(1).unsigned_abs(),
            include,
        })
    }
}

impl Aggregation for RareTermsAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let field = self
            .values
            .resolve("rare_terms", Accepts::Anything, building)?;
        let Some(field) = field else {
            return Ok(Box::new(Unmapped));
        };
        if matches!(field.kind, ValuesKind::Double | ValuesKind::Scaled(_)) {
            return Err(Error::illegal_argument(
                "RareTerms aggregation does not support floating point fields.",
            ));
        }
        Ok(Box::new(RareTermsCollector {
            asked: self,
            included: Included::new(&self.include, &field, building)?,
            keys: Keys::new(field, building)?,
            subs: Subs::new(subs, &building.cut())?,
            table: BucketTable::new(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut buckets = if let Partial::Buckets(buckets) = partial {
            buckets
        } else {
            Buckets::default()
        };
        buckets
            .list
            .retain(|bucket| bucket.doc_count <= self.max_doc_count);
        // Ascending doc count. The sort is stable, so ties stay in key order.
        buckets.list.sort_by_key(|bucket| bucket.doc_count);
        reducing.add_buckets(buckets.list.len())?;
        let printer = buckets.format.printer();
        let mut rows = Vec::with_capacity(buckets.list.len());
        for bucket in buckets.list {
            let mut row = keyed_row(&printer, &bucket);
            row.subs = subs.finish(bucket.subs, reducing)?;
            rows.push(row);
        }
        let typed = match buckets.format {
            Format::Unmapped => "sterms",
            Format::Text | Format::Ip => "srareterms",
            _ => "lrareterms",
        };
        Ok(Body::Buckets(BucketList {
            typed,
            fields: Map::new(),
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

struct RareTermsCollector<'s> {
    asked: &'s RareTermsAggregation,
    included: Included,
    keys: Keys,
    subs: Subs<'s>,
    table: BucketTable,
}

impl Collector for RareTermsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.keys.open(leaf)?;
        if let Some(lowest) = self.keys.lowest() {
            self.table.begin_at(lowest);
        }
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.included.read(&mut self.keys, batch)?;
        self.table
            .collect_all(batch, &self.keys.read, &mut self.subs)
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let found = self.table.take(owning);
        let mut list = Vec::with_capacity(found.len());
        for (code, ordinal, doc_count) in found {
            let key = self.keys.key(code);
            list.push(if doc_count <= self.asked.max_doc_count {
                self.subs.bucket(key, (ordinal, doc_count))?
            } else {
                Bucket {
                    key,
                    doc_count,
                    known_error: 0,
                    subs: Vec::new(),
                }
            });
        }
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            format: self.keys.format.clone(),
            ..Buckets::default()
        }))
    }
}
