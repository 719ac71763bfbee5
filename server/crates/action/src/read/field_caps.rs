//! `indices:data/read/field_caps`: merges the capabilities of fields across indices.

use super::contexts::remote;
use super::msearch;
use super::shard_read::{self, ShardRead};
use crate::Services;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::security::Restrictions;
use tandem_common::{Context, Error, Result, Settings, join_all};
use tandem_index::searcher::{FieldRules, ShardSearcher};
use tandem_mapping::{FieldCapability, Mapping};
use tandem_query::{Query, Restriction, SearchSource};
use tandem_security::access;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{IndexMetadata, IndexState};

/// The fields to describe.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FieldCapsRequest {
    /// The indices.
    pub indices: IndexNames,
    /// Field names and wildcard patterns.
    pub fields: Vec<String>,
    /// Whether indices that lack a field are listed under the type `unmapped`.
    pub include_unmapped: bool,
    /// A query. Indices in which it cannot match are left out.
    pub index_filter: Option<Value>,
}

impl FieldCapsRequest {
    /// Leaves only the indices whose fields the user may list.
    pub(super) fn cut(self, services: &Services, context: &Context) -> Result<Self> {
        Ok(Self {
            indices: access::cut(
                &services.access,
                context,
                &[IndexFilter::ACTION],
                &self.indices,
            )?,
            ..self
        })
    }
}

/// The merged capabilities.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FieldCapsResponse {
    /// The names of the indices, sorted.
    pub indices: Vec<Arc<str>>,
    /// The capabilities by field and type.
    pub fields: BTreeMap<String, BTreeMap<String, MergedCapability>>,
}

/// One field in all indices that give it the same type. The lists are sorted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MergedCapability {
    /// The indices.
    pub indices: Vec<Arc<str>>,
    /// Those in which it is not indexed.
    pub non_searchable: Vec<Arc<str>>,
    /// Those in which it cannot be aggregated.
    pub non_aggregatable: Vec<Arc<str>>,
    /// The distinct values of each key of `meta`.
    pub meta: BTreeMap<String, BTreeSet<String>>,
}

/// Describes the fields.
///
/// # Errors
/// No fields, no such index, or an invalid filter.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: FieldCapsRequest,
) -> Result<FieldCapsResponse> {
    if request.fields.is_empty() {
        return Err(Error::illegal_argument(
            "specified fields can't be null or empty",
        ));
    }
    if let Some(filter) = &request.index_filter {
        SearchSource::parse(&json!({"query": filter}))?;
    }
    let request = request.cut(services, context)?;
    let (local, remotes) = remote::split(services, &request.indices.names);
    let part = |names| FieldCapsRequest {
        indices: IndexNames {
            names,
            options: request.indices.options,
        },
        ..request.clone()
    };
    let is_only_remote = local.is_empty() && !remotes.is_empty();
    let mut response = if is_only_remote {
        FieldCapsResponse::default()
    } else {
        in_cluster(services, context, part(local)).await?
    };
    let asked: Vec<_> = remotes
        .iter()
        .map(|(cluster, names)| remote::field_caps(context, cluster, part(names.clone())))
        .collect();
    for (outcome, (cluster, _)) in join_all(asked).await.into_iter().zip(&remotes) {
        match outcome {
            Ok(theirs) => response.add_remote(cluster.alias(), theirs),
            Err(_) if cluster.settings().skip_unavailable => {}
            Err(error) => return Err(error),
        }
    }
    if request.include_unmapped {
        return blocking::run_stoppable(Lane::Short, move || Ok(response.with_unmapped())).await;
    }
    Ok(response)
}

/// Describes the mapped fields of this cluster's indices.
pub(super) async fn in_cluster(
    services: &Services,
    context: &Context,
    request: FieldCapsRequest,
) -> Result<FieldCapsResponse> {
    let mut indices = resolve::indices(
        &services.cluster.state(),
        &request.indices,
        Purpose::Metadata,
    )?;
    // As in OpenSearch, a closed index is left out even if it is named.
    indices.retain(|index| index.state == IndexState::Open);
    indices.sort_by(|a, b| a.name.cmp(&b.name));
    if let Some(query) = request.index_filter {
        let filter = IndexFilter {
            query,
            now_millis: clock::wall_millis(),
        };
        let mut kept = Vec::new();
        for batch in indices.chunks(msearch::concurrency(&services.cluster, None)) {
            let asked: Vec<_> = batch
                .iter()
                .map(|index| filter.keep(services, context, index))
                .collect();
            kept.extend(join_all(asked).await.into_iter().flatten());
        }
        indices = kept;
    }
    let mut described = Vec::with_capacity(indices.len());
    for index in indices {
        access::require_index(
            &services.access,
            context,
            &[IndexFilter::ACTION],
            &index.name,
        )?;
        let rules = access::restrictions(&services.access, context, &index)?;
        described.push((index, rules));
    }
    blocking::run_stoppable(Lane::Short, move || {
        FieldCapsResponse::of(&described, &request.fields)
    })
    .await
}

/// Asks a shard whether a query may match in it.
#[derive(Serialize, Deserialize)]
pub(super) struct IndexFilter {
    query: Value,
    now_millis: i64,
}

impl IndexFilter {
    /// Returns the index unless every shard rules the query out.
    async fn keep(
        &self,
        services: &Services,
        context: &Context,
        index: &Arc<IndexMetadata>,
    ) -> Option<Arc<IndexMetadata>> {
        for shard in 0..index.number_of_shards() {
            if shard_read::execute(services, context, (index, shard), None, self)
                .await
                .unwrap_or(true)
            {
                return Some(Arc::clone(index));
            }
        }
        None
    }
}

impl ShardRead for IndexFilter {
    const NAME: &'static str = "index_filter";
    const ACTION: &'static str = "indices:data/read/field_caps";
    type Response = bool;

    fn run(self, searcher: &ShardSearcher, settings: &Settings) -> Result<bool> {
        Ok(Query::parse(&self.query)
            .ok()
            .is_none_or(|query| query.can_match(searcher, settings, self.now_millis)))
    }
}

impl FieldCapsResponse {
    fn of(
        indices: &[(Arc<IndexMetadata>, Option<Arc<Restrictions>>)],
        patterns: &[String],
    ) -> Result<Self> {
        let mut response = Self::default();
        for (index, restrictions) in indices {
            let name = Arc::from(index.name.as_str());
            let rules = restrictions
                .as_deref()
                .map(FieldRules::of)
                .transpose()
                .map_err(Restriction::failed)?
                .flatten();
            let narrowed = rules.as_ref().map(|rules| rules.narrow(&index.mapping));
            let mapping: &Mapping = narrowed.as_ref().unwrap_or(&index.mapping);
            for (field, mut capability) in mapping.capabilities(patterns) {
                capability.searchable &= !rules.as_ref().is_some_and(|rules| {
                    mapping
                        .field(&field)
                        .is_some_and(|(_, leaf)| rules.masks(leaf))
                });
                response
                    .fields
                    .entry(field)
                    .or_default()
                    .entry(capability.type_name.to_owned())
                    .or_default()
                    .add(&name, capability);
            }
            response.indices.push(name);
        }
        Ok(response)
    }

    fn add_remote(&mut self, alias: &str, remote: Self) {
        let append = |own: &mut Vec<Arc<str>>, theirs: Vec<Arc<str>>| {
            own.extend(
                theirs
                    .iter()
                    .map(|index| Arc::from(format!("{alias}:{index}"))),
            );
            own.sort();
        };
        append(&mut self.indices, remote.indices);
        for (field, types) in remote.fields {
            let own_types = self.fields.entry(field).or_default();
            for (type_name, theirs) in types {
                let own = own_types.entry(type_name).or_default();
                append(&mut own.indices, theirs.indices);
                append(&mut own.non_searchable, theirs.non_searchable);
                append(&mut own.non_aggregatable, theirs.non_aggregatable);
                theirs
                    .meta
                    .into_iter()
                    .for_each(|(key, values)| own.meta.entry(key).or_default().extend(values));
            }
        }
    }

    fn with_unmapped(mut self) -> Self {
        for types in self.fields.values_mut() {
            let mapped: BTreeSet<Arc<str>> = types
                .values()
                .flat_map(|merged| &merged.indices)
                .cloned()
                .collect();
            for index in self.indices.iter().filter(|index| !mapped.contains(*index)) {
                types
                    .entry("unmapped".to_owned())
                    .or_default()
                    .add(index, FieldCapability::default());
            }
        }
        self
    }
}

impl MergedCapability {
    fn add(&mut self, index: &Arc<str>, capability: FieldCapability) {
        self.indices.push(Arc::clone(index));
        if !capability.searchable {
            self.non_searchable.push(Arc::clone(index));
        }
        if !capability.aggregatable {
            self.non_aggregatable.push(Arc::clone(index));
        }
        for (key, value) in capability.meta {
            self.meta.entry(key).or_default().insert(value);
        }
    }
}
