//! Finds the type that the `missing` value of an aggregation has in the indices that lack its
//! field.

use crate::Services;
use std::collections::BTreeMap;
use tandem_common::{Context, Result, budget};
use tandem_index::searcher::FieldRules;
use tandem_mapping::{FieldType, LeafField};
use tandem_query::{Restriction, SearchSource};
use tandem_security::access;

/// Returns `source.resolved.partly_mapped`. A field that is hidden from the user counts as
/// unmapped.
pub(super) fn find(
    services: &Services,
    context: &Context,
    searched: &[&str],
    source: &SearchSource,
) -> Result<BTreeMap<String, LeafField>> {
    let mut found = BTreeMap::new();
    let names = match &source.aggregations {
        Some(aggregations) if searched.len() > 1 => aggregations.fields_with_missing(),
        _ => return Ok(found),
    };
    let state = services.cluster.state();
    let indices = || {
        searched
            .iter()
            .inspect(|_| budget::tick())
            .filter_map(|name| state.indices.get(*name))
    };
    for name in names
        .into_iter()
        .filter(|name| indices().any(|index| index.mapping.field(name).is_none()))
    {
        for index in indices() {
            let Some((_, leaf)) = index
                .mapping
                .field(name)
                .filter(|(_, leaf)| has_typed_keys(leaf))
            else {
                continue;
            };
            let restrictions = access::restrictions(&services.access, context, index)?;
            let rules = restrictions
                .as_deref()
                .map(FieldRules::of)
                .transpose()
                .map_err(Restriction::failed)?
                .flatten();
            if rules.is_none_or(|rules| rules.narrow(&index.mapping).field(name).is_some()) {
                found.insert(name.to_owned(), leaf.clone());
                break;
            }
        }
    }
    Ok(found)
}

/// Whether its buckets have other keys than texts, which those of an unmapped field have.
fn has_typed_keys(leaf: &LeafField) -> bool {
    let field_type = leaf.field_type;
    leaf.options().doc_values
        && (field_type.is_number()
            || field_type.is_date()
            || matches!(field_type, FieldType::Boolean | FieldType::Ip))
}
