//! `indices:admin/resolve/index`: resolves index expressions.

use crate::Services;
use crate::streams::data_streams::{self, Streams};
use std::collections::BTreeMap;
use tandem_common::{Context, Result, pattern};
use tandem_security::access;
use tandem_state::IndexState;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};

const ACTION: &str = "indices:admin/resolve/index";

/// One index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedIndex {
    /// Its name.
    pub name: String,
    /// Its aliases.
    pub aliases: Vec<String>,
    /// `open` or `closed`, and `hidden`.
    pub attributes: Vec<&'static str>,
    /// The data stream that it belongs to.
    pub data_stream: Option<String>,
}

/// The result of resolving an expression.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Resolved {
    /// Indices that are named, in the order of their names.
    pub indices: Vec<ResolvedIndex>,
    /// Aliases that are named, with their indices.
    pub aliases: BTreeMap<String, Vec<String>>,
    /// Data streams that are named.
    pub data_streams: Streams,
}

/// Resolves the names and patterns of an expression.
///
/// # Errors
/// Never: missing names are left out.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, names: IndexNames) -> Result<Resolved> {
    let state = services.cluster.state();
    let mut options = names.options;
    (options.ignore_unavailable, options.allow_no_indices) = (true, true);
    let is_allowed = |name: &str| access::allows_index(&services.access, context, &[ACTION], name);
    let mut found = Resolved { data_streams: data_streams::matching(&state, &names.names), ..Resolved::default() };
    found.data_streams.retain(|name, _| is_allowed(name));
    let is_named = |name: &str, is_hidden: bool| {
        let sees = |part: &str| !is_hidden || options.expand_hidden || part.starts_with('.');
        names.names.iter().any(|part| part == name || (part == "_all" || pattern::matches(part, name)) && sees(part)) && is_allowed(name)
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
            let data_stream = state.data_stream_of(&index.name).map(|(name, _)| name.clone());
            found.indices.push(ResolvedIndex { name: index.name.clone(), aliases, attributes, data_stream });
        }
    }
    Ok(found)
}
