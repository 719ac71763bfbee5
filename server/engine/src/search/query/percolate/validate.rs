//! Rejects a document whose stored query could not be run.

use super::stored::parse_stored;
use crate::search::Resolved;
use crate::search::query::{QueryBuilder, QueryContext};
use crate::shard::schema::ShardSchema;
use crate::shard::{IndexShard, ParsedOperation, ShardSearcher};
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::mapping::{FieldType, FieldValue};
use tandem_common::script::StoredScripts;
use tandem_common::settings::catalogue::PERCOLATE_UNMAPPED_AS_TEXT;
use tandem_common::{Error, Result, Settings};

/// Queries that need documents other than the percolated ones, or that need vector graphs.
const UNSUPPORTED: [&str; 5] = ["has_child", "has_parent", "percolate", "knn", "hybrid"];

/// Replaces each operation that has an invalid query in a `percolator` field with its error.
///
/// # Errors
/// The in-memory index cannot be created.
pub fn check_stored_queries(
    shard: &IndexShard,
    settings: &Settings,
    scripts: &StoredScripts,
    operations: &mut [Result<ParsedOperation>],
) -> Result<()> {
    // The shard's searcher may not have the latest fields yet.
    let mapping = shard.mapping();
    let schema = Arc::new(ShardSchema::derive(Arc::clone(&mapping), None));
    let empty = ShardSearcher::in_memory(shard.shard_id().clone(), schema, Arc::clone(shard.analysis()), &["{}".into()])?;
    let resolved = Arc::new(Resolved { scripts: scripts.clone(), ..Resolved::default() });
    let context = || QueryContext {
        refuses_unmapped: !PERCOLATE_UNMAPPED_AS_TEXT.get(settings),
        resolved: Arc::clone(&resolved),
        ..QueryContext::new(&empty, settings, clock::wall_millis())
    };
    for operation in operations {
        let Some(document) = operation.as_ref().ok().and_then(ParsedOperation::document) else { continue };
        let mut values = document.nested.iter().flat_map(|nested| &nested.values).chain(&document.values);
        let checked = values.try_for_each(|(number, value)| match (value, mapping.leaf(*number)) {
            (FieldValue::Packed(words), Some(leaf)) if leaf.field_type == FieldType::Percolator => check_query(words, &context()),
            _ => Ok(()),
        });
        if let Err(cause) = checked {
            *operation = Err(Error::MapperParsing { reason: "failed to parse".to_owned(), cause: Some(Box::new(cause)) });
        }
    }
    Ok(())
}

fn check_query(words: &[u64], context: &QueryContext<'_>) -> Result<()> {
    let query = parse_stored(words.iter().copied())?;
    let mut unsupported = None;
    query.visit(&mut |inner| {
        unsupported = unsupported.or(inner.builder().map(QueryBuilder::name).filter(|name| UNSUPPORTED.contains(name)))
    });
    if let Some(name) = unsupported {
        return Err(Error::illegal_argument(format!("the [{name}] query is unsupported inside a percolator query")));
    }
    let built = query.build(context);
    context.failure.check().and(built.map(drop))
}
