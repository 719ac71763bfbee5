//! `knn`: the documents of a shard whose vectors are nearest to the query's.
//!
//! The search runs while the query is built. Enclosing queries see a fixed list of documents with
//! scores.

mod filter;
mod found;
mod nearest;
mod parse;

pub(super) use parse::parse;

use super::{Built, Query, QueryBuilder, QueryContext, nothing};
use crate::source::{SearchSource, TRACK_TOTAL_HITS_DEFAULT, TrackTotalHits};
use found::FoundQuery;
use nearest::Nearest;
use serde_json::Value;
use tandem_common::settings::catalogue::{INDEX_KNN, KNN_EF_SEARCH, MAX_RESULT_WINDOW};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::{SpaceType, VectorDataType, VectorEngine, VectorOptions};

#[derive(Debug, Default)]
struct KnnQuery {
    field: String,
    vector: Vec<f32>,
    /// Exactly one of `k`, `min_score` and `max_distance` is set.
    k: Option<usize>,
    min_score: Option<f32>,
    max_distance: Option<f32>,
    /// The filter, with its JSON.
    filter: Option<(Query, Value)>,
    ef_search: Option<usize>,
    /// Widens the search to this multiple of `k`.
    oversample_factor: Option<f64>,
    /// With `"rescore": false`, the quantized vectors alone select the hits.
    skips_rescoring: bool,
    ignore_unmapped: bool,
    expand_nested_docs: bool,
}

/// The option that limits the hits of a `knn` query.
#[derive(Clone, Copy, Debug)]
pub enum KnnLimit {
    /// `k`
    K,
    /// `min_score`
    MinScore,
    /// `max_distance`
    MaxDistance,
}

impl Query {
    /// Returns the field of a `knn` query.
    pub(crate) fn knn_field(&self) -> Option<&str> {
        self.downcast::<KnnQuery>().map(|knn| knn.field.as_str())
    }

    /// Returns the limit of a `knn` query, and whether it has a filter.
    pub fn knn(&self) -> Option<(KnnLimit, bool)> {
        let knn = self.downcast::<KnnQuery>()?;
        let limit = match (knn.min_score, knn.max_distance) {
            (Some(_), _) => KnnLimit::MinScore,
            (_, Some(_)) => KnnLimit::MaxDistance,
            _ => KnnLimit::K,
        };
        Some((limit, knn.filter.is_some()))
    }
}

impl QueryBuilder for KnnQuery {
    fn children(&self) -> Vec<&Query> {
        self.filter.iter().map(|(filter, _)| filter).collect()
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let name = &self.field;
        let schema = &context.shard.schema;
        let mapped = schema.mapping().field(name);
        if mapped.is_none() && self.ignore_unmapped {
            return Ok(nothing());
        }
        let found = mapped.and_then(|(number, leaf)| {
            schema
                .leaf_field(number)
                .zip(leaf.options().vector.as_ref())
        });
        let (field, options) = found.ok_or_else(|| {
            Error::illegal_argument(format!("Field '{name}' is not knn_vector type."))
        })?;
        if !INDEX_KNN.get(context.settings) {
            return Err(Error::illegal_argument(format!(
                "Field '{name}' is not built for ANN search."
            )));
        }
        self.check(options)?;
        let ef = self
            .ef_search
            .or(options.ef_search)
            .unwrap_or_else(|| KNN_EF_SEARCH.get(context.settings));
        // The engine `lucene` takes the inner product itself as the distance.
        let is_negated =
            options.space == SpaceType::InnerProduct && options.engine == VectorEngine::Lucene;
        let nearest = Nearest {
            query: self,
            context,
            field,
            space: options.space,
            limit: self.k.unwrap_or_else(|| self.radial_limit(context)),
            ef: ef
                .max((self.k.unwrap_or(1) as f64 * self.oversample_factor.unwrap_or(1.0)) as usize),
            max_distance: self
                .max_distance
                .map(|distance| if is_negated { -distance } else { distance }),
        };
        Ok(Box::new(FoundQuery::new(name, nearest.find()?)))
    }
}

impl KnnQuery {
    /// Returns how many of the documents within the radius must be found.
    ///
    /// A search that only ranks them by their distance needs those that it may show or count, and
    /// one more to know that its total is a lower bound. Anything else that is done with them would
    /// be wrong without all.
    fn radial_limit(&self, context: &QueryContext<'_>) -> usize {
        let all = usize::MAX;
        let Some(search) = context.search else {
            return all;
        };
        if !self.is_only_ranked_by(search) {
            return all;
        }

        let counted = match search.track_total_hits {
            Some(TrackTotalHits::Exact) => return all,
            Some(TrackTotalHits::Off) => 0,
            Some(TrackTotalHits::UpTo(limit)) => limit,
            None => TRACK_TOTAL_HITS_DEFAULT,
        };
        let counted = usize::try_from(counted).unwrap_or(all);
        counted
            .max(MAX_RESULT_WINDOW.get(context.settings))
            .saturating_add(1)
    }

    /// Whether this is the whole query of a search that neither filters, sorts, groups nor
    /// aggregates its matches.
    fn is_only_ranked_by(&self, search: &SearchSource) -> bool {
        let whole_query = search.query.as_ref().and_then(Query::downcast::<KnnQuery>);
        whole_query.is_some_and(|query| std::ptr::eq(query, self))
            && search.aggregations.is_none()
            && search.sort.is_empty()
            && search.search_after.is_none()
            && search.scroll.is_none()
            && search.slice.is_none()
            && search.post_filter.is_none()
            && search.alias_filter.is_none()
            && search.collapse.is_none()
            && search.min_score.is_none()
    }

    fn check(&self, options: &VectorOptions) -> Result<()> {
        let refuse = |reason: &str| Err(Error::illegal_argument(reason));
        let is_binary = options.data_type == VectorDataType::Binary;
        let given = self.vector.len() * if is_binary { 8 } else { 1 };
        let dimension = options.dimension;
        if given != dimension {
            return refuse(&format!(
                "Query vector has invalid dimension: {given}. Dimension should be: {dimension}"
            ));
        }
        if is_binary && self.k.is_none() {
            return refuse("Binary data type does not support radial search");
        }
        if options.space != SpaceType::InnerProduct {
            if self.min_score.is_some_and(|score| score > 1.0) {
                return refuse("[knn] requires score to be in the range [0, 1]");
            }
            if self.max_distance.is_some_and(|distance| distance < 0.0) {
                return refuse("[knn] requires distance to be non-negative");
            }
        }
        options.check(&self.vector)
    }
}
