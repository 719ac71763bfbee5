//! The filter of a search among nested vectors, whose clauses may be about the nested documents or
//! about their roots.

use crate::filter::{Filter, Order, SegmentContext};
use crate::query::bool::BoolQuery;
use crate::query::{Bits, Query, QueryContext};
use serde_json::Value;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits};
use tantivy::DocId;

/// Selects the documents whose vectors may match.
pub(super) enum VectorFilter {
    /// A filter on the documents that hold the vectors.
    Own(Filter),
    /// A filter on their root documents.
    Roots(Filter),
    /// A `bool` query that names nested fields. Each of its clauses may be of either kind.
    Bool {
        required: Vec<VectorFilter>,
        excluded: Vec<VectorFilter>,
        optional: Vec<VectorFilter>,
        optional_min: usize,
    },
}

impl VectorFilter {
    /// `json` is that of `query`.
    ///
    /// # Errors
    /// The query does not fit the index.
    pub(super) fn of(context: &QueryContext<'_>, query: &Query, json: &Value) -> Result<Self> {
        let scope = context
            .scope
            .filter(|path| names_field_below(json, &format!("{path}.")));
        if let (Some(boolean), Some(_)) = (query.downcast::<BoolQuery>(), scope) {
            let clauses = |key: &str, queries: &[Query]| {
                // A `bool` may spell a key in two ways, and then has the clauses of both, in order.
                let is_key =
                    |given: &str| given == key || (given == "mustNot" && key == "must_not");
                let given = json["bool"]
                    .as_object()
                    .into_iter()
                    .flatten()
                    .filter(|(given, _)| is_key(given));
                let each = given.flat_map(|(_, given)| {
                    given
                        .as_array()
                        .map_or(std::slice::from_ref(given), Vec::as_slice)
                });
                queries
                    .iter()
                    .zip(each)
                    .map(|(query, json)| Self::of(context, query, json))
                    .collect::<Result<Vec<_>>>()
            };
            let mut required = clauses("must", &boolean.must)?;
            required.extend(clauses("filter", &boolean.filter)?);
            let excluded = clauses("must_not", &boolean.must_not)?;
            let optional = clauses("should", &boolean.should)?;
            return Ok(VectorFilter::Bool {
                required,
                excluded,
                optional,
                optional_min: boolean.minimum_should()?,
            });
        }
        let filter = Filter::of(
            context.shard,
            &*query.build(&QueryContext {
                scope,
                ..context.clone()
            })?,
        )?
        .cacheable();
        Ok(if context.scope.is_some() && scope.is_none() {
            VectorFilter::Roots(filter)
        } else {
            VectorFilter::Own(filter)
        })
    }

    /// Returns a bit for each document of a segment. It is set for those of `docs` that are live
    /// and match, and may be for others.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn matches(
        &self,
        leaf: SegmentContext<'_>,
        docs: &[DocId],
        roots: Option<&Bits>,
    ) -> Result<Vec<BlockBits>> {
        let blocks = (leaf.segment.max_doc() as usize).div_ceil(BLOCK);
        let read = |filter: &Filter| -> Result<Vec<BlockBits>> {
            let mut matches = filter.open(leaf, Order::Ascending)?;
            let mut bits = vec![[0; BLOCK / 64]; blocks];
            let mut block = matches.next(0);
            while block < blocks {
                bits[block] = matches.block(block)?;
                block = matches.next(block + 1);
            }
            Ok(bits)
        };
        let selected = |is_selected: &dyn Fn(DocId) -> bool| {
            let mut bits = vec![[0; BLOCK / 64]; blocks];
            for doc in docs.iter().filter(|doc| is_selected(**doc)) {
                bits.as_flattened_mut()[*doc as usize / 64] |= 1 << (doc % 64);
            }
            bits
        };
        match self {
            VectorFilter::Own(filter) => read(filter),
            VectorFilter::Roots(filter) => {
                let found = read(filter)?;
                Ok(selected(&|doc| {
                    has(&found, roots.map_or(doc, |roots| roots.next(doc)))
                }))
            }
            VectorFilter::Bool {
                required,
                excluded,
                optional,
                optional_min,
            } => {
                let each = |filters: &[Self]| {
                    filters
                        .iter()
                        .map(|filter| filter.matches(leaf, docs, roots))
                        .collect::<Result<Vec<_>>>()
                };
                let required = each(required)?;
                let excluded = each(excluded)?;
                let optional = each(optional)?;
                Ok(selected(&|doc| {
                    let count = |found: &[Vec<BlockBits>]| {
                        found.iter().filter(|bits| has(bits, doc)).count()
                    };
                    !leaf.segment.is_deleted(doc)
                        && count(&required) == required.len()
                        && count(&excluded) == 0
                        && count(&optional) >= *optional_min
                }))
            }
        }
    }
}

pub(super) fn has(blocks: &[BlockBits], doc: DocId) -> bool {
    blocks
        .as_flattened()
        .get(doc as usize / 64)
        .is_some_and(|word| word >> (doc % 64) & 1 == 1)
}

/// Whether a filter names a field with this prefix outside of `nested` queries. If so it selects
/// nested documents, otherwise roots.
fn names_field_below(filter: &Value, prefix: &str) -> bool {
    let is_below = |name: &Value| name.as_str().is_some_and(|name| name.starts_with(prefix));
    let is_qualified = |word: &str| {
        word.contains(':')
            && word
                .trim_start_matches(['(', '+', '-', '!'])
                .starts_with(prefix)
    };
    match filter {
        Value::Object(fields) => fields.iter().any(|(key, value)| match key.as_str() {
            name if name.starts_with(prefix) => true,
            "nested" => false,
            "field" | "default_field" | "fields" if is_below(value) => true,
            "fields"
                if value
                    .as_array()
                    .is_some_and(|names| names.iter().any(is_below)) =>
            {
                true
            }
            "query_string"
                if value["query"]
                    .as_str()
                    .is_some_and(|text| text.split_whitespace().any(is_qualified)) =>
            {
                true
            }
            _ => names_field_below(value, prefix),
        }),
        Value::Array(items) => items.iter().any(|item| names_field_below(item, prefix)),
        _ => false,
    }
}
