//! `bucket_sort`: sorts and truncates the buckets of its parent aggregation.

use super::{GapPolicy, Pipeline, lacking};
use crate::aggregations::answer::BucketList;
use crate::aggregations::tree::{Entry, Reducing, Tree};
use crate::sort::{SortOrder, SortSpec};
use serde_json::Value;
use std::cmp::Ordering;
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// `bucket_sort` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct BucketSort {
    sort: Vec<SortSpec>,
    from: usize,
    size: Option<usize>,
    gaps: GapPolicy,
}

impl BucketSort {
    /// # Errors
    /// The parameters are malformed.
    pub(in crate::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        let sort = params
            .get("sort")?
            .map(SortSpec::read)
            .transpose()?
            .unwrap_or_default();
        let from = params.int("from")?.unwrap_or(0);
        let size = params.int("size")?;
        let gaps = GapPolicy::read(&params)?;
        let refused = |key: &str, number: i32, least: &str| {
            Error::illegal_argument(format!("[{key}] must be a {least} integer: [{number}]"))
        };
        let from = usize::try_from(from)
            .map_err(|_| params.refused("from", refused("from", from, "non-negative")))?;
        let size = match size {
            Some(size) if size <= 0 => {
                return Err(params.refused("size", refused("size", size, "positive")));
            }
            size => size.map(|size| size as usize),
        };
        params.finish()?;
        Ok(BucketSort {
            sort,
            from,
            size,
            gaps,
        })
    }
}

impl Pipeline for BucketSort {
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        if parent.is_none() {
            return Some(format!(
                "bucket_sort aggregation [{name}] must be declared inside of another aggregation"
            ));
        }
        if self.sort.is_empty() && self.size.is_none() && self.from == 0 {
            return Some(format!(
                "[{name}] is configured to perform nothing. Please set either of [sort, size, from] to use bucket_sort"
            ));
        }
        self.sort
            .iter()
            .find_map(|spec| lacking(&spec.field, beside))
    }

    fn paths(&self) -> Vec<&str> {
        self.sort
            .iter()
            .map(|spec| &*spec.field)
            .filter(|path| !path.starts_with('_'))
            .collect()
    }

    fn within(
        &self,
        _name: &str,
        _meta: Option<&Value>,
        buckets: &mut BucketList,
        _reducing: &Reducing,
    ) -> Result<()> {
        if !self.sort.is_empty() {
            let mut ranked = Vec::with_capacity(buckets.rows.len());
            for row in buckets.rows.drain(..) {
                let numbers = self.sort.iter().map(|spec| match spec.field.as_str() {
                    "_key" => Ok(f64::NAN),
                    path => self
                        .gaps
                        .number(&row, path)
                        .map(|number| number.unwrap_or(f64::NAN)),
                });
                let numbers = numbers.collect::<Result<Vec<f64>>>()?;
                // A bucket without any of the values is left out.
                if self
                    .sort
                    .iter()
                    .zip(&numbers)
                    .any(|(spec, number)| spec.field == "_key" || !number.is_nan())
                {
                    ranked.push((numbers, row));
                }
            }
            ranked.sort_by(|(a_numbers, a), (b_numbers, b)| {
                let each = self.sort.iter().zip(a_numbers.iter().zip(b_numbers)).map(
                    |(spec, (a_number, b_number))| {
                        let ordering = if spec.field == "_key" {
                            a.key.cmp(&b.key)
                        } else {
                            compare(*a_number, *b_number, spec.order)
                        };
                        if spec.order == SortOrder::Desc {
                            ordering.reverse()
                        } else {
                            ordering
                        }
                    },
                );
                each.into_iter()
                    .find(|ordering| ordering.is_ne())
                    .unwrap_or(Ordering::Equal)
            });
            buckets.rows.extend(ranked.into_iter().map(|(_, row)| row));
        }
        let rows = std::mem::take(&mut buckets.rows);
        buckets.rows = rows
            .into_iter()
            .skip(self.from)
            .take(self.size.unwrap_or(usize::MAX))
            .collect();
        Ok(())
    }
}

/// NaN sorts last in both directions.
fn compare(a: f64, b: f64, order: SortOrder) -> Ordering {
    if a.is_nan() || b.is_nan() {
        let ordering = a.is_nan().cmp(&b.is_nan());
        return if order == SortOrder::Desc {
            ordering.reverse()
        } else {
            ordering
        };
    }
    a.total_cmp(&b)
}
