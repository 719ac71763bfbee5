//! The permission check that every request passes before its body is read.
//!
//! A route requires the action that it declares, either as a cluster permission or on the `{index}`
//! of its path. A path without `{index}` means all indices. [`needs`] lists the exceptions. Indices
//! that a body names are checked by the action that reads it.

mod needs;

use super::replication::metrics;
use crate::framework::call::index_parts;
use crate::framework::params::Params;
use crate::framework::respond::Response;
use crate::framework::routes::RouteState;
use needs::{Needs, Reach};
use serde_json::json;
use std::fmt;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_security::access::{self, Caller, lacking};
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// The parameter that asks whether a request would be allowed, without running it.
const DRY_RUN: &str = "perform_permission_check";
const GROUP_REJOIN: &str = "/_plugins/_replication/_group/{name}/_rejoin";
const PROTECT: &str = "cluster:admin/plugins/replication/protect";

/// The parts of a request that the guard checks.
pub(crate) struct GuardedRequest<'a> {
    pub(crate) at: &'a RouteState,
    pub(crate) context: &'a Context,
    pub(crate) params: &'a Params,
    /// The `{index}` of the path; empty if it has none.
    pub(crate) index: &'a str,
    /// The `Accept` header.
    pub(crate) accept: Option<&'a str>,
}

/// The outcome for a request that was not rejected.
pub(crate) enum Verdict {
    /// The request continues to its handler.
    Pass(Option<Scope>),
    /// The request was only a permission check, and this is its response.
    Answered(Response),
}

/// Restricts the `{index}` of a request to the user's permissions. It is applied once the handler
/// has chosen how wildcards expand.
pub(crate) struct Scope {
    services: CcrServices,
    actions: Vec<&'static str>,
    reach: Reach,
}

impl fmt::Debug for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scope")
            .field("actions", &self.actions)
            .finish_non_exhaustive()
    }
}

impl Scope {
    /// Narrows the index expression of a read to the permitted indices. For a write, checks that
    /// all its indices are permitted.
    pub(crate) fn apply(&self, context: &Context, names: IndexNames) -> Result<IndexNames> {
        match self.reach {
            Reach::Cut => access::cut(&self.services.access, context, &self.actions, &names),
            Reach::All | Reach::Follower => {
                access::require_all(&self.services.access, context, &self.actions, &names)
                    .map(|()| names)
            }
            Reach::Searched | Reach::Some => Ok(names),
        }
    }
}

/// Returns the parameters that the guard adds to those of a route.
pub(crate) fn params(at: &RouteState, subject: &Subject) -> &'static [&'static str] {
    if matches!(subject, Subject::User(_)) && !needs::checks_itself(at.path, at.action.0) {
        &[DRY_RUN]
    } else {
        &[]
    }
}

/// Checks a request.
///
/// # Errors
/// `security_exception`.
pub(crate) fn check(asked: GuardedRequest<'_>) -> Result<Verdict> {
    let GuardedRequest {
        at,
        context,
        params,
        ..
    } = asked;
    if !matches!(context.subject, Subject::User(_)) || needs::checks_itself(at.path, at.action.0) {
        return Ok(Verdict::Pass(None));
    }
    let is_dry_run = params.bool(DRY_RUN, false)?;
    let Some(caller) = Caller::of(&at.app.services.access, context) else {
        return if is_dry_run {
            answer(&[])
        } else {
            Ok(Verdict::Pass(None))
        };
    };
    let takes_wildcards = at
        .params
        .iter()
        .any(|names| names.contains(&"expand_wildcards"));
    let mut needs = Needs::of(at.path, at.action.0, takes_wildcards);
    let mut names = IndexNames {
        names: index_parts(asked.index),
        options: options(params, takes_wildcards)?,
    };
    let is_get_index = at.path == "/{index}" && at.action.0 == "indices:admin/get";
    let are_metrics = is_get_index
        && matches!(names.names.as_slice(), [name] if metrics::is_metrics_path(&at.app, context, name, asked.accept));
    if are_metrics {
        needs.cluster.push(metrics::ACTION.0);
    }
    if at.path == "/_analyze" {
        names.names.extend(params.owned("index"));
    }
    // An operator may rejoin the pair. The action asks for the route's permission on any other group.
    if at.path == GROUP_REJOIN && caller.grants.allows_cluster(PROTECT) {
        needs.cluster.clear();
    }
    let mut missing = lacking(&needs.cluster, &|action| {
        caller.grants.allows_cluster(action)
    });
    if !are_metrics && (missing.is_empty() || needs.index != [access::ANY_ACTION]) {
        missing.extend(match needs.reach {
            Reach::Cut | Reach::Searched => caller.missing_for_read(&needs.index, &names),
            Reach::Some if names.names.is_empty() => lacking(&needs.index, &|action| {
                caller.grants.allows_somewhere(action)
            }),
            Reach::All | Reach::Follower | Reach::Some => {
                caller.missing_for_all(&needs.index, &names)
            }
        });
    }
    if is_dry_run {
        if missing.is_empty() && !caller.grants.is_unlimited() && needs.are_incomplete(at.action.0)
        {
            let reason = format!(
                "[{DRY_RUN}] cannot judge this request, because it can name indices that only its execution checks"
            );
            return Err(Error::illegal_argument(reason));
        }
        return answer(&missing);
    }
    caller.require(&missing, &names.names)?;
    if needs.reach == Reach::Follower {
        names
            .names
            .iter()
            .try_for_each(|name| caller.require_whole(&needs.index, name))?;
    }
    let scope = (!needs.index.is_empty()).then(|| Scope {
        services: at.app.services.clone(),
        actions: needs.index,
        reach: needs.reach,
    });
    Ok(Verdict::Pass(scope))
}

/// Returns the options for checking `{index}`. The handler's defaults are not known yet, so
/// wildcards expand as widely as they could.
fn options(params: &Params, takes_wildcards: bool) -> Result<IndicesOptions> {
    // A route with `expand_wildcards` gets its indices through its `Scope`, which checks again with
    // the actual options.
    let expand_hidden = !takes_wildcards
        || params
            .list("expand_wildcards")
            .iter()
            .any(|kind| kind == "hidden" || kind == "all");
    let ignore_unavailable = params.bool("ignore_unavailable", false)?;
    Ok(IndicesOptions {
        ignore_unavailable,
        allow_no_indices: true,
        expand_open: true,
        expand_closed: true,
        expand_hidden,
    })
}

fn answer(missing: &[&str]) -> Result<Verdict> {
    Response::ok(&json!({"accessAllowed": missing.is_empty(), "missingPrivileges": missing}))
        .map(Verdict::Answered)
}
