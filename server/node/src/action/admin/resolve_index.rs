//! `indices:admin/resolve/index`: resolves index expressions.

use crate::action::resolve::{self, Purpose};
use crate::action::{IndexNames, IndicesOptions, Services};
use std::collections::BTreeMap;
use tandem_cluster::state::IndexState;
use tandem_common::{Context, Result, pattern};

/// One index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedIndex {
    /// Its name.
    pub name: String,
    /// Its aliases.
    pub aliases: Vec<String>,
    /// `open` or `closed`, and `hidden`.
    pub attributes: Vec<&'static str>,
}

/// The result of resolving an expression.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resolved {
    /// Indices that are named, in the order of their names.
    pub indices: Vec<ResolvedIndex>,
    /// Aliases that are named, with their indices.
    pub aliases: BTreeMap<String, Vec<String>>,
}

/// Resolves the names and patterns of an expression.
///
/// # Errors
/// Never: missing names are left out.
#[tandem_common::boxed]
pub async fn execute(services: &Services, _context: &Context, names: IndexNames) -> Result<Resolved> {
    let state = services.cluster.state();
    let mut options = names.options;
    (options.ignore_unavailable, options.allow_no_indices) = (true, true);
    let mut found = Resolved::default();
    let is_named = |name: &str, is_hidden: bool| {
        let sees = |part: &str| !is_hidden || options.expand_hidden || part.starts_with('.');
        names.names.iter().any(|part| part == name || (part == "_all" || pattern::matches(part, name)) && sees(part))
    };
    // An alias is listed as an alias and not expanded, since its indices may be hidden although it is not.
    let candidates = IndexNames { names: names.names.clone(), options: IndicesOptions { expand_hidden: true, ..options } };
    for index in resolve::indices(&state, &candidates, Purpose::Metadata)? {
        for (alias, _) in index.aliases.iter().filter(|(name, alias)| is_named(name, alias.is_hidden == Some(true))) {
            found.aliases.entry(alias.clone()).or_insert_with(|| state.alias(alias).iter().map(|index| index.name.clone()).collect());
        }
        if is_named(&index.name, index.is_hidden()) {
            let aliases = index.aliases.keys().cloned().collect();
            let mut attributes = vec![if index.state == IndexState::Open { "open" } else { "closed" }];
            attributes.extend(index.is_hidden().then_some("hidden"));
            attributes.sort_unstable();
            found.indices.push(ResolvedIndex { name: index.name.clone(), aliases, attributes });
        }
    }
    Ok(found)
}
