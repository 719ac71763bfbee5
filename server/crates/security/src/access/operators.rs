//! What an operator may do with data that it may not read. A role must spell out these cluster
//! permissions, so that `cluster:*` grants none of them.

use super::{
    AccessControl, Caller, allows_index, has_spelled_out, is_unlimited, refusal, sees_all,
};
use tandem_common::{Context, Result};
use tandem_state::drills::DEFAULT_PREFIX;

const OPEN_BRANCH: &str = "cluster:admin/plugins/replication/rehearsal/open";
const RESTORE: &str = "cluster:admin/plugins/archive/restore";
const RESTORE_INDEX: &str = "indices:admin/plugins/archive/restore";
const SEARCH: &str = "indices:data/read/search";

/// With a free choice, a user could open the branch under a pattern that it may read.
const DRILL_PREFIXES: [&str; 2] = [DEFAULT_PREFIX, "drill-"];

/// The actions that show the documents of an index, or bring them under another name.
const REVEALING: [&str; 9] = [
    SEARCH,
    "indices:data/read/get",
    "indices:data/read/mget[shard]",
    "indices:data/read/explain",
    "indices:data/read/tv",
    "indices:data/read/plugins/replication/changes",
    "indices:data/changes/get",
    "indices:data/write/update",
    "indices:admin/aliases",
];

/// Whether the user may open the branch of a drill under this prefix without a permission on its
/// documents.
pub fn may_open_branch(access: &AccessControl, context: &Context, prefix: &str) -> bool {
    DRILL_PREFIXES.contains(&prefix) && has_spelled_out(access, context, OPEN_BRANCH)
}

/// Requires a user who may restore indices from an archive. A plan can name any index, and a
/// restore can shed document and field rules.
///
/// # Errors
/// `security_exception`.
pub fn require_restorer(access: &AccessControl, context: &Context) -> Result<()> {
    if is_unlimited(access, context)
        || (has_spelled_out(access, context, RESTORE) && sees_all(access, context))
    {
        return Ok(());
    }
    Err(refusal(access, context, &[RESTORE], &[]))
}

/// Whether the user may learn what has happened to the documents under a name, which need not
/// exist. Nothing is audited.
pub fn may_read_or_restore(access: &AccessControl, context: &Context, name: &str) -> bool {
    [SEARCH, RESTORE_INDEX]
        .iter()
        .any(|action| allows_index(access, context, &[action], name))
}

/// Requires that the user may restore the archived index `source` as `target`, and gains no access
/// to its documents by that name.
///
/// # Errors
/// `security_exception`.
pub fn require_restore_as(
    access: &AccessControl,
    context: &Context,
    source: &str,
    target: &str,
) -> Result<()> {
    let Some(caller) = Caller::of(access, context).filter(|caller| !caller.grants.is_unlimited())
    else {
        return Ok(());
    };
    caller.require_index(&[RESTORE_INDEX], source)?;
    caller.require_index(&[RESTORE_INDEX], target)?;
    if source != target
        && REVEALING
            .iter()
            .any(|action| caller.grants.allows(&caller.state, action, target))
    {
        caller.require_index(&[SEARCH], source)?;
    }
    Ok(())
}
