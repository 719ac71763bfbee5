//! Rejects a document whose stored query could not be run.

use super::stored::parse_stored;
use crate::Resolved;
use crate::query::QueryContext;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::script::StoredScripts;
use tandem_common::settings::catalogue::PERCOLATE_UNMAPPED_AS_TEXT;
use tandem_common::{Error, Result, Settings};
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{FieldType, FieldValue, Mapping, ParsedDocument};

/// Queries that need documents other than the percolated ones, or that need vector graphs.
const UNSUPPORTED: [&str; 5] = ["has_child", "has_parent", "percolate", "knn", "hybrid"];

/// Checks the queries that documents have in `percolator` fields.
pub struct StoredQueryCheck<'a> {
    /// Has the latest fields, which the searcher of the shard may not have yet.
    empty: ShardSearcher,
    settings: &'a Settings,
    resolved: Arc<Resolved>,
}

impl<'a> StoredQueryCheck<'a> {
    /// Prepares the checks for the shard of `searcher`.
    ///
    /// # Errors
    /// The in-memory index cannot be created.
    pub fn new(
        searcher: &ShardSearcher,
        mapping: Arc<Mapping>,
        settings: &'a Settings,
        scripts: &StoredScripts,
    ) -> Result<Self> {
        let schema = Arc::new(ShardSchema::derive(mapping, None));
        let empty = ShardSearcher::in_memory(
            searcher.shard.clone(),
            schema,
            Arc::clone(&searcher.analysis),
            &["{}".into()],
        )?;
        Ok(Self {
            empty,
            settings,
            resolved: Arc::new(Resolved {
                scripts: scripts.clone(),
                ..Resolved::default()
            }),
        })
    }

    /// Checks one document.
    ///
    /// # Errors
    /// One of its queries is invalid.
    pub fn check(&self, document: &ParsedDocument) -> Result<()> {
        let context = || QueryContext {
            refuses_unmapped: !PERCOLATE_UNMAPPED_AS_TEXT.get(self.settings),
            resolved: Arc::clone(&self.resolved),
            ..QueryContext::new(&self.empty, self.settings, clock::wall_millis())
        };
        let mut values = document
            .nested
            .iter()
            .flat_map(|nested| &nested.values)
            .chain(&document.values);
        let checked = values.try_for_each(|(number, value)| {
            match (value, self.empty.schema.mapping().leaf(*number)) {
                (FieldValue::Packed(words), Some(leaf))
                    if leaf.field_type == FieldType::Percolator =>
                {
                    check_query(words, &context())
                }
                _ => Ok(()),
            }
        });
        checked.map_err(|cause| Error::MapperParsing {
            reason: "failed to parse".to_owned(),
            cause: Some(Box::new(cause)),
        })
    }
}

fn check_query(words: &[u64], context: &QueryContext<'_>) -> Result<()> {
    let query = parse_stored(words.iter().copied())?;
    let mut unsupported = None;
    query.visit(&mut |inner| {
        unsupported =
            unsupported.or(Some(inner.type_name).filter(|name| UNSUPPORTED.contains(name)))
    });
    if let Some(name) = unsupported {
        return Err(Error::illegal_argument(format!(
            "the [{name}] query is unsupported inside a percolator query"
        )));
    }
    let built = query.build(context);
    context.failure.check()?;
    built?;
    Ok(())
}
