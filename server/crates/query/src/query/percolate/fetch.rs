//! What `percolate` adds to a hit: the slots of the documents that its query matches, and their
//! highlights.

use super::stored::parse_stored;
use super::{MemoryIndex, Percolate};
use crate::highlight::{Highlight, Highlighter};
use crate::query::{Query, QueryContext};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

const SLOT_FIELD: &str = "_percolator_document_slot";

/// The `percolate` queries of a search.
pub(crate) struct Percolations<'p> {
    shard: &'p ShardSearcher,
    highlight: Option<&'p Highlight>,
    queries: Vec<Percolated>,
}

struct Percolated {
    /// Set only if the search has several `percolate` queries.
    name: Option<String>,
    path: Arc<str>,
    documents: MemoryIndex,
}

impl<'p> Percolations<'p> {
    pub(crate) fn new(
        context: &QueryContext<'p>,
        query: Option<&Query>,
        highlight: Option<&'p Highlight>,
    ) -> Result<Self> {
        let mut found: Vec<&Percolate> = Vec::new();
        if let Some(query) = query {
            query.visit(&mut |inner| found.extend(inner.downcast::<Percolate>()));
        }
        let prepare = |query: &&Percolate| {
            let name =
                (found.len() > 1).then(|| query.name.as_ref().unwrap_or(&query.field).clone());
            Ok(Percolated {
                name,
                path: query.path(context)?,
                documents: query.documents(context)?,
            })
        };
        Ok(Percolations {
            shard: context.shard,
            highlight,
            queries: found.iter().map(prepare).collect::<Result<_>>()?,
        })
    }

    /// Adds the slots to the `fields` of a hit, and returns its highlights.
    pub(crate) fn add_to(
        &self,
        fields: &mut Map<String, Value>,
        segment: u32,
        doc: DocId,
    ) -> Result<Map<String, Value>> {
        let mut highlights = Map::new();
        for Percolated {
            name,
            path,
            documents,
        } in &self.queries
        {
            let column = self.shard.views()[segment as usize]
                .numbers(self.shard.searcher.segment_reader(segment), path)?;
            let Some(column) = column.filter(|column| column.count(doc) > 0) else {
                continue;
            };
            let query = parse_stored(column.values(doc))?;
            let slots: Vec<usize> = documents
                .search(&|context| query.build_on_shard(context))?
                .into_iter()
                .map(|(slot, _)| slot)
                .collect();
            if slots.is_empty() {
                continue;
            }
            fields.insert(
                name.as_ref().map_or_else(
                    || SLOT_FIELD.to_owned(),
                    |name| format!("{SLOT_FIELD}_{name}"),
                ),
                slots.clone().into(),
            );
            let Some(request) = self.highlight else {
                continue;
            };
            let highlighter = Highlighter::new(&documents.context(), request, Some(&query))?;
            for slot in slots {
                budget::grant(1, budget::Per::Result);
                let prefix: String = name
                    .iter()
                    .cloned()
                    .chain((documents.sources.len() > 1).then(|| slot.to_string()))
                    .map(|part| part + "_")
                    .collect();
                let found = highlighter.highlight(
                    ShardSearcher::TEMPORARY_ID,
                    slot as u32,
                    &documents.sources[slot],
                )?;
                highlights.extend(
                    found
                        .into_iter()
                        .flatten()
                        .map(|(field, fragments)| (format!("{prefix}{field}"), fragments)),
                );
            }
        }
        Ok(highlights)
    }
}
