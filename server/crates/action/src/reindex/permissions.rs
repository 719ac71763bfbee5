//! The permission checks of a task. They fail early, before anything is written. Each search and
//! bulk request is also checked on its own.

use super::{ByScrollRequest, Operation};
use crate::Services;
use std::collections::BTreeSet;
use tandem_common::{Context, Error, Result, Subject};
use tandem_security::access;
use tandem_state::index_names;

pub(super) const SEARCH: &str = "indices:data/read/search";
pub(super) const SCROLL: &str = "indices:data/read/scroll";
const BULK: &str = tandem_common::Action::BULK.0;
const INDEX: &str = "indices:data/write/index";
const DELETE: &str = "indices:data/write/delete";

/// Checks the source and the destination that a request names.
pub(super) fn check(
    services: &Services,
    context: &Context,
    request: &ByScrollRequest,
) -> Result<()> {
    let indices = &request.search.indices;
    access::require_cluster(
        &services.access,
        context,
        if request.remote.is_some() {
            &[BULK]
        } else {
            &[SCROLL, BULK]
        },
    )?;
    match &request.operation {
        Operation::Reindex(destination) => {
            if request.remote.is_none() {
                access::cut(&services.access, context, &[SEARCH], indices)?;
            }
            access::require_index(
                &services.access,
                context,
                &[INDEX],
                destination.index.as_deref().unwrap_or_default(),
            )
        }
        Operation::Update(_) => {
            access::require_all(&services.access, context, &[SEARCH, INDEX], indices)?;
            // The task reports a missing index.
            let sources = request
                .local_sources(&services.cluster.state())
                .unwrap_or_default();
            let names: BTreeSet<&str> = sources.iter().map(|index| index.name.as_str()).collect();
            refuse_writing_back(services, context, &names, &names)
        }
        Operation::Delete => {
            access::require_all(&services.access, context, &[SEARCH, DELETE], indices)
        }
    }
}

/// Fails if a target is one of the indices in `read` and the user's roles hide a part of it. The
/// write would replace documents with the user's partial view of them.
pub(super) fn refuse_writing_back(
    services: &Services,
    context: &Context,
    read: &BTreeSet<&str>,
    targets: &BTreeSet<&str>,
) -> Result<()> {
    if !matches!(context.subject, Subject::User(_)) {
        return Ok(());
    }
    let state = services.cluster.state();
    for index in targets
        .iter()
        .filter_map(|name| index_names::write_index(&state, name).ok())
    {
        if read.contains(index.name.as_str())
            && access::restrictions(&services.access, context, index)?.is_some()
        {
            return Err(Error::named(
                "security_exception",
                500,
                "Update is not supported when FLS or DLS or Fieldmasking is activated",
            ));
        }
    }
    Ok(())
}
