//! Resolves `indices_boost` to the boost of each index.

use crate::Services;
use crate::read::permission;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Context, Result, pattern};
use tandem_query::SearchSource;
use tandem_security::access;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};

/// The boosts of the indices of this cluster. The first entry that names an index applies.
pub(super) struct Boosts(BTreeMap<String, f32>);

impl Boosts {
    pub(super) fn resolve(
        services: &Services,
        context: &Context,
        source: &SearchSource,
        options: IndicesOptions,
    ) -> Result<Self> {
        let mut boosts = BTreeMap::new();
        for (name, boost) in &source.indices_boost {
            // Narrow the names first: an error for a missing index would reveal which forbidden
            // indices exist.
            let names = access::cut(
                &services.access,
                context,
                &[permission::SEARCH],
                &IndexNames {
                    names: vec![name.clone()],
                    options,
                },
            )?;
            let state = services.cluster.state();
            for index in resolve::indices(&state, &names, Purpose::Open)? {
                boosts.entry(index.name.clone()).or_insert(*boost);
            }
        }
        Ok(Self(boosts))
    }

    /// Returns the source for the shards of an index. An index of another cluster is matched by its
    /// name, with or without `alias:`.
    pub(super) fn apply(&self, source: &Arc<SearchSource>, index: &str) -> Arc<SearchSource> {
        let boost = self.0.get(index).copied().or_else(|| {
            let (_, bare) = index.split_once(':')?;
            let entry = source
                .indices_boost
                .iter()
                .find(|(name, _)| pattern::matches(name, index) || pattern::matches(name, bare));
            entry.map(|(_, boost)| *boost)
        });
        match boost {
            Some(_) => Arc::new(SearchSource {
                index_boost: boost,
                ..SearchSource::clone(source)
            }),
            None => Arc::clone(source),
        }
    }
}
