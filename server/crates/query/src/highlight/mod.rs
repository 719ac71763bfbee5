//! Highlighting: the fragments of a hit's fields in which the query matches.
//!
//! - *What it is*: a field's values are analyzed again, the tokens with terms of the query are kept
//!   and matched, and one of three highlighters (`unified`, `plain`, `fvh`) cuts and ranks the
//!   fragments.
//! - *Types to know*: [`Highlight`], [`Highlighter`].
//! - **Invariants**: offsets and sizes count UTF-16 code units. The index is read once per fetch,
//!   to expand the query, and never per hit.
//! - *How it fails*: an option that does not fit the field, or a text above
//!   `index.highlight.max_analyzed_offset`, fails the shard.
//! - *How it is tested*: `scenarios/search/highlight.yaml` and
//!   `scripts/compare/compare_features/highlight.py`, both against OpenSearch.

mod boundaries;
mod field;
mod fvh;
mod matcher;
mod plain;
mod request;
mod text;
mod unified;
mod values;

pub use request::Highlight;

use super::SourceFilter;
use super::query::{Query, QueryContext};
use field::FieldHighlighter;
use serde_json::{Map, Value};
use std::cell::LazyCell;
use tandem_common::{Result, budget, pattern};
use tandem_mapping::{FieldType, LeafField};
use values::Document;

/// The highlighters of all requested fields, for the hits of one shard.
pub(crate) struct Highlighter<'h> {
    fields: Vec<FieldHighlighter<'h>>,
    /// The mapping's `_source` filter.
    kept: SourceFilter,
}

impl<'h> Highlighter<'h> {
    /// Resolves the requested fields and the leaves of `query`.
    ///
    /// # Errors
    /// An option that does not fit its field, or a query that does not fit the mapping.
    pub(crate) fn new(
        context: &QueryContext<'h>,
        request: &Highlight,
        query: Option<&Query>,
    ) -> Result<Self> {
        let mapping = context.shard.schema.mapping();
        let of_search = query
            .map(|query| query.sought(context))
            .transpose()?
            .unwrap_or_default();
        let own = request.fields.iter().map(|(_, options)| {
            options
                .query
                .as_ref()
                .map(|query| query.sought(context))
                .transpose()
        });
        let own = own.collect::<Result<Vec<_>>>()?;
        let mut chosen = Vec::new();
        for name in mapping.leaves().iter().map(|leaf| &*leaf.path) {
            let resolved = LazyCell::new(|| mapping.field(name).map(|(_, leaf)| leaf));
            // The last entry that names a field decides its options.
            let entry = request.fields.iter().rposition(|(requested, options)| {
                budget::tick();
                pattern::matches(requested, name)
                    && resolved.is_some_and(|leaf| {
                        !requested.contains('*') || fits_pattern(leaf, &options.highlighter)
                    })
            });
            chosen.extend(entry.and_then(|entry| Some((entry, name, (*resolved)?))));
        }
        chosen.sort_by_key(|(entry, ..)| *entry);
        let fields = chosen.into_iter().map(|(entry, name, leaf)| {
            FieldHighlighter::new(
                context,
                name,
                leaf,
                &request.fields[entry].1,
                own[entry].as_ref().unwrap_or(&of_search),
            )
        });
        let fields = fields.collect::<Result<_>>()?;
        Ok(Highlighter {
            fields,
            kept: SourceFilter::of_mapping(mapping),
        })
    }

    /// Returns the fragments of one hit by field, or `None` if there are none. `id` and `doc` name
    /// the hit in errors.
    ///
    /// # Errors
    /// A text that is too long to be analyzed.
    pub(crate) fn highlight(
        &self,
        id: &str,
        doc: u32,
        source: &[u8],
    ) -> Result<Option<Map<String, Value>>> {
        let kept = self.kept.apply(source)?;
        let document = Document::new(id, doc, source, &kept);
        let mut highlights = Map::new();
        for field in &self.fields {
            let fragments = field.fragments(&document)?;
            if !fragments.is_empty() {
                highlights.insert(field.name.to_owned(), fragments.into());
            }
        }
        Ok(Some(highlights).filter(|highlights| !highlights.is_empty()))
    }
}

/// Whether a pattern selects this field for the highlighter of that name.
fn fits_pattern(leaf: &LeafField, highlighter: &str) -> bool {
    matches!(
        leaf.field_type,
        FieldType::Text | FieldType::Keyword | FieldType::MatchOnlyText
    ) && !leaf.is_collated()
        && (highlighter != "fvh" || fvh::can_highlight(leaf))
}
