//! `indices:admin/resolve/index`: resolves index expressions.

use crate::Services;
use crate::read::contexts::remote;
use crate::streams::data_streams::{self, Streams};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{Context, Result, join_all, log, pattern};
use tandem_security::access;
use tandem_state::IndexState;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};

const ACTION: &str = "indices:admin/resolve/index";

/// One index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolvedIndex {
    /// Its name.
    pub name: String,
    /// Its aliases.
    pub aliases: Vec<String>,
    /// `open` or `closed`, and `hidden`.
    pub attributes: Vec<String>,
    /// The data stream that it belongs to.
    pub data_stream: Option<String>,
}

/// The result of resolving an expression.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Resolved {
    /// Indices that are named, in the order of their names.
    pub indices: Vec<ResolvedIndex>,
    /// Aliases that are named, with their indices.
    pub aliases: BTreeMap<String, Vec<String>>,
    /// Data streams that are named.
    pub data_streams: Streams,
}

impl Resolved {
    /// Adds the names of another cluster that `is_allowed` passes. As in OpenSearch, only the name
    /// of each entry gets the cluster's alias.
    fn add_remote(&mut self, alias: &str, theirs: Self, is_allowed: impl Fn(&str) -> bool) {
        let qualified =
            |name: &str| Some(format!("{alias}:{name}")).filter(|name| is_allowed(name));
        self.indices
            .extend(theirs.indices.into_iter().filter_map(|index| {
                Some(ResolvedIndex {
                    name: qualified(&index.name)?,
                    ..index
                })
            }));
        self.aliases.extend(
            theirs
                .aliases
                .into_iter()
                .filter_map(|(name, indices)| Some((qualified(&name)?, indices))),
        );
        self.data_streams.extend(
            theirs
                .data_streams
                .into_iter()
                .filter_map(|(name, stream)| Some((qualified(&name)?, stream))),
        );
    }
}

/// Resolves the names and patterns of an expression, also those of other clusters. Missing names
/// are left out, and so is a cluster that does not answer, as in OpenSearch.
///
/// # Errors
/// The expression is malformed.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    names: IndexNames,
) -> Result<Resolved> {
    let options = IndicesOptions {
        ignore_unavailable: true,
        allow_no_indices: true,
        ..names.options
    };
    let (local, remotes) = remote::split(services, &names.names);
    let is_only_remote = local.is_empty() && !remotes.is_empty();
    let mut found = if is_only_remote {
        Resolved::default()
    } else {
        in_cluster(
            services,
            context,
            &IndexNames {
                names: local,
                options,
            },
        )?
    };
    let asked: Vec<_> = remotes
        .iter()
        .map(|(cluster, names)| {
            remote::resolve(
                context,
                cluster,
                IndexNames {
                    names: names.clone(),
                    options,
                },
            )
        })
        .collect();
    for (outcome, (cluster, _)) in join_all(asked).await.into_iter().zip(&remotes) {
        match outcome {
            Ok(theirs) => found.add_remote(cluster.alias(), theirs, |name| {
                access::allows_index(&services.access, context, &[ACTION], name)
            }),
            Err(error) => {
                log::warn!(alias = cluster.alias(), %error, "the indices of a remote cluster are left out")
            }
        }
    }
    Ok(found)
}

/// Resolves an expression among the names of this cluster.
pub(crate) fn in_cluster(
    services: &Services,
    context: &Context,
    names: &IndexNames,
) -> Result<Resolved> {
    let state = services.cluster.state();
    let options = names.options;
    let is_allowed = |name: &str| access::allows_index(&services.access, context, &[ACTION], name);
    let mut found = Resolved {
        data_streams: data_streams::matching(&state, &names.names),
        ..Resolved::default()
    };
    found.data_streams.retain(|name, _| is_allowed(name));
    let is_named = |name: &str, is_hidden: bool| {
        let sees = |part: &str| !is_hidden || options.expand_hidden || part.starts_with('.');
        names.names.iter().any(|part| {
            part == name || (part == "_all" || pattern::matches(part, name)) && sees(part)
        }) && is_allowed(name)
    };
    // An alias is listed as an alias and not expanded, since its indices may be hidden although it
    // is not.
    let candidates = IndexNames {
        names: names.names.clone(),
        options: IndicesOptions {
            expand_hidden: true,
            ..options
        },
    };
    for index in resolve::indices(&state, &candidates, Purpose::Metadata)? {
        for (alias, _) in index
            .aliases
            .iter()
            .filter(|(name, alias)| is_named(name, alias.is_hidden == Some(true)))
        {
            found.aliases.entry(alias.clone()).or_insert_with(|| {
                state
                    .alias(alias)
                    .iter()
                    .map(|index| index.name.clone())
                    .collect()
            });
        }
        if is_named(&index.name, index.is_hidden()) {
            let aliases = index.aliases.keys().cloned().collect();
            let mut attributes = vec![if index.state == IndexState::Open {
                "open"
            } else {
                "closed"
            }];
            if index.is_hidden() {
                attributes.push("hidden");
            }
            attributes.sort_unstable();
            let attributes = attributes.into_iter().map(str::to_owned).collect();
            let data_stream = state
                .data_stream_of(&index.name)
                .map(|(name, _)| name.clone());
            found.indices.push(ResolvedIndex {
                name: index.name.clone(),
                aliases,
                attributes,
                data_stream,
            });
        }
    }
    Ok(found)
}
