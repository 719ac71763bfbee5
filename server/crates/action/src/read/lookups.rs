//! Resolves the references of a search once for all its shards: documents, stored scripts and
//! cluster settings.

use super::get::{self, GetRequest};
use super::{lookup_search, partly_mapped, permission, shards};
use crate::Services;
use crate::vectors::VectorQueries;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::script::StoredScripts;
use tandem_common::settings::catalogue::{ALLOW_EXPENSIVE_QUERIES, DERIVED_FIELDS};
use tandem_common::{Context, Error, Result, json};
use tandem_query::{Lookup, Query, SearchSource, widen_mixed_floats};
use tandem_state::resolve::{self, IndexNames, Purpose};

/// The maximum number of documents that one search refers to.
const LOOKUPS_MAX: usize = 1_024;
/// The maximum size of those documents together. They are sent to every shard.
const LOOKUP_BYTES_MAX: usize = 100 << 20;

/// Fills `source.resolved` and `source.clauses_max`, for the request and for the filters of the
/// aliases in `names`.
///
/// # Errors
/// A document cannot be read, for example because its index does not exist.
#[tandem_common::boxed]
pub(super) async fn resolve(
    services: &Services,
    context: &Context,
    names: &IndexNames,
    source: &mut SearchSource,
) -> Result<()> {
    services.cluster.check_reads()?;
    let state = services.cluster.state();
    let indices = resolve::indices(&state, names, Purpose::Open)?;
    let filters: Vec<Value> = indices
        .iter()
        .filter_map(|index| shards::alias_filter(&state, names, index))
        .collect();
    let searched: Vec<&str> = indices.iter().map(|index| index.name.as_str()).collect();
    resolve_in(services, context, &searched, &filters, source).await
}

/// As [`resolve`], for known alias filters. A document without an index is looked for in the
/// `searched` indices.
pub(super) async fn resolve_in(
    services: &Services,
    context: &Context,
    searched: &[&str],
    filters: &[Value],
    source: &mut SearchSource,
) -> Result<()> {
    VectorQueries::count(services, searched, source);
    if searched.len() > 1 {
        let state = services.cluster.state();
        let mappings = searched
            .iter()
            .filter_map(|name| state.indices.get(*name))
            .map(|index| &*index.mapping);
        widen_mixed_floats(&mut source.sort, mappings);
    }

    let mut lookups = Vec::new();
    source.visit_queries(&mut |query: &Query| lookups.extend(query.lookups()));
    filters
        .iter()
        .chain(source.sort_filters())
        .for_each(|filter| of_query(filter, &mut lookups));
    if let Some(aggregations) = &source.aggregations {
        aggregations.visit_queries(&mut |query| lookups.extend(query.lookups()));
        aggregations
            .searches()
            .flat_map(SearchSource::sort_filters)
            .for_each(|filter| of_query(filter, &mut lookups));
    }
    let mut scripts = StoredScripts::new();
    let stored = Arc::clone(&services.cluster.state().scripts);
    if !stored.is_empty() {
        let state = services.cluster.state();
        let derived: Vec<_> = searched
            .iter()
            .filter_map(|name| state.indices.get(*name))
            .map(|index| index.mapping.derived())
            .collect();
        let request = serde_json::to_value((&*source, filters, derived))
            .map_err(|error| Error::internal(error.to_string()))?;
        named_scripts(&request, &stored, &mut scripts);
    }
    source.clauses_max = shards::clauses_max(services);
    let partly_mapped = partly_mapped::find(services, context, searched, source)?;
    let resolved = Arc::make_mut(&mut source.resolved);
    resolved.partly_mapped = partly_mapped;
    resolved.scripts = scripts;
    resolved.refuses_expensive = !ALLOW_EXPENSIVE_QUERIES.get(&services.cluster_settings());
    resolved.refuses_derived = !DERIVED_FIELDS.get(&services.cluster_settings());
    let mut bytes = 0;
    for lookup in lookups {
        if resolved.documents.iter().any(|(known, _)| *known == lookup) {
            continue;
        }
        let document = match (&lookup.index, &lookup.search) {
            (Some(index), Some(body)) => Some(
                lookup_search::sources(services, context, index, body, resolved.lookup_depth)
                    .await?,
            ),
            _ => lookup.accept(document(services, context, searched, &lookup).await)?,
        };
        bytes += document.as_ref().map_or(0, bytes::Bytes::len);
        if resolved.documents.len() >= LOOKUPS_MAX || bytes > LOOKUP_BYTES_MAX {
            let reason = format!(
                "a search can refer to at most [{LOOKUPS_MAX}] documents with [{LOOKUP_BYTES_MAX}] bytes in total"
            );
            return Err(Error::illegal_argument(reason));
        }
        resolved
            .documents
            .push((lookup, document.as_deref().map(json::parse).transpose()?));
    }
    Ok(())
}

async fn document(
    services: &Services,
    context: &Context,
    searched: &[&str],
    lookup: &Lookup,
) -> Result<Option<bytes::Bytes>> {
    let named = lookup.index.as_deref();
    let action = if named.is_some() {
        get::GET
    } else {
        permission::SEARCH
    };
    for index in if named.is_some() {
        named.as_slice()
    } else {
        searched
    } {
        let request = GetRequest {
            index: (*index).to_owned(),
            id: lookup.id.clone(),
            routing: lookup.routing.clone(),
            realtime: true,
            linearizable: false,
            refresh: false,
            version: lookup.version,
            preference: None,
            source_filter: None,
            stored_fields: None,
        };
        if let Some(found) = get::read(services, context, action, request).await?.found {
            return Ok(found.source);
        }
    }
    Ok(None)
}

/// Adds the lookups of `value` if it is a query.
fn of_query(value: &Value, lookups: &mut Vec<Lookup>) {
    lookups.extend(Query::parse(value).iter().flat_map(Query::lookups));
}

/// Adds the stored scripts whose ids occur anywhere in `value`. Extra scripts are harmless, so this
/// need not know where a script can appear.
fn named_scripts(value: &Value, stored: &StoredScripts, named: &mut StoredScripts) {
    if named.len() == stored.len() {
        return;
    }
    let mut add = |id: &str| {
        if let Some(script) = stored.get(id) {
            named.entry(id.to_owned()).or_insert_with(|| script.clone());
        }
    };
    match value {
        Value::String(id) => add(id),
        Value::Number(id) => add(&id.to_string()),
        Value::Array(items) => items
            .iter()
            .for_each(|item| named_scripts(item, stored, named)),
        Value::Object(fields)
            if Query::HIDING_OTHERS
                .iter()
                .any(|name| fields.contains_key(*name)) =>
        {
            named.clone_from(stored)
        }
        Value::Object(fields) => fields
            .values()
            .for_each(|field| named_scripts(field, stored, named)),
        Value::Null | Value::Bool(_) => {}
    }
}
